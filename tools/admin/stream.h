/* The state of one partition on its way from the replica that gives it into a file: pieces of a
 * snapshot (smr/receiver.h), asked for one after the other. The image comes first: it names the
 * keys that deals keep. One thread. */
#ifndef MADKV_TOOLS_ADMIN_STREAM_H
#define MADKV_TOOLS_ADMIN_STREAM_H

#include "client/link.h"
#include "smr/pace.h"
#include "smr/snapshot.h"
#include "tools/admin/settle.h"

enum stream_state {
    STREAM_IMAGE, /* it comes */
    STREAM_PAIRS, /* the image is there, and the pairs come */
    STREAM_DONE,  /* all is there, and fits */
    STREAM_LOST, /* the replica has this state no more, or is gone: the backup has to begin again */
    STREAM_FAILED, /* the file cannot be written; a line said so */
};

struct stream {
    enum stream_state state;   /* how far it is */
    struct smr_mark at;        /* which state, and how far its pairs have come */
    wire_replica giver;        /* who has it */
    struct client_link *link;  /* to the giver */
    struct archive_file *file; /* where the pairs go, ... */
    struct settle *settle;     /* ... but for those of deals under way */
    struct wire_writer image;  /* as far as it has come */
    wire_time asked_at;        /* the last question was sent; 0: none is open */
    wire_time heard_at;        /* the last piece came, or this was begun */
    wire_time ask_at;          /* the next question is sent */
    struct smr_pace pace;      /* whether clients are at work there */
    wire_time look_at;         /* that is asked then */
};

/* The caller has filled in giver, file, settle and which state it is. address: of the giver's clients.
 * Returns an exit status; anything but 0: a line said why, and there is nothing to free. */
int stream_begin(struct stream *self, const char *address);
/* Takes what has come, and asks for more. next_at: of all streams together, when the next question
 * may be sent; moved on by what came at `rate` bytes a second. */
void stream_work(struct stream *self, wire_time *next_at, uint64_t rate);
void stream_end(struct stream *self);

#endif
