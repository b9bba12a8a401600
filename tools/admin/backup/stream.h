/* Copies the state of one partition from a replica, the giver, into a file. It asks for the pieces
 * of a snapshot (smr/snapshot/receiver.h) one after the other. The image comes first, as it names
 * the keys that transactions have locked. */
#ifndef MADKV_TOOLS_ADMIN_STREAM_H
#define MADKV_TOOLS_ADMIN_STREAM_H

#include "client/net/link.h"
#include "smr/snapshot/pace.h"
#include "smr/snapshot/snapshot.h"
#include "tools/admin/replay/start.h"

enum stream_state {
    STREAM_IMAGE,  /* receiving the image */
    STREAM_PAIRS,  /* receiving the pairs */
    STREAM_DONE,   /* received and checked */
    STREAM_LOST,   /* the giver or its state is gone: the backup must begin again */
    STREAM_FAILED, /* writing the file failed, and that was reported */
};

struct stream {
    enum stream_state state;      /* how far it is */
    wire_incarnation incarnation; /* of the partition; a backup's image does not name it */
    struct smr_mark at;           /* which state, and how far its pairs have come */
    wire_replica giver;           /* the replica that sends the state */
    struct client_link *link;     /* to the giver */
    struct archive_file *file;    /* takes the pairs */
    struct settle *settle;        /* takes the pairs of unfinished transactions */
    struct piece *start;          /* takes what a replay needs beside the file; may be NULL */
    struct wire_writer image;     /* the bytes received so far */
    wire_time asked_at;           /* when the open request was sent; 0: none is open */
    size_t unfinished;            /* bytes of the next message at the last look */
    wire_time heard_at;           /* when a part of a piece last arrived, or the stream began */
    wire_time ask_at;             /* when to send the next request */
    struct smr_pace pace;         /* tracks whether the giver serves clients */
    wire_slot applied;            /* by its last STATUS */
    wire_time working_at; /* when a STATUS last showed it at the state, or on its way there */
    wire_time look_at;    /* when to ask the giver for its STATUS again */
    wire_time looked_at;  /* when the open one of those requests was sent; 0: none is open */
    bool has_told;        /* it has said that the giver's checkpoint fails */
};

/* Connects to the giver's client address. The caller has set incarnation, at, giver, file and
 * settle. Returns an exit status; on failure it has said why, and there is nothing to free. */
int stream_begin(struct stream *self, const char *address);
/* Handles the messages that have arrived, and asks for more. All streams share *next_at, the
 * earliest time for a request. Each piece advances it, to keep to `rate` bytes a second. */
void stream_work(struct stream *self, wire_time *next_at, uint64_t rate);
void stream_end(struct stream *self);

#endif
