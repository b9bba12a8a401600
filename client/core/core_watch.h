/* Watches of the client core (core.h): a key or a prefix, whose pairs and then changes come as
 * events. One question at a time is under way to each partition (wire/kv/watch.h).
 *
 *     watch --> a DONE with the op WATCH --> take events --> resume --> the next DONE ...
 *
 * A partition is asked again only when the caller has taken its last page and resumed. So a slow
 * caller costs one page for each partition here, and no server keeps a queue for it. */
#ifndef MADKV_CLIENT_CORE_WATCH_H
#define MADKV_CLIENT_CORE_WATCH_H

#include "client/core/core.h"
#include "wire/kv/watch.h"

/* Timeout of a watch's request, on top of the time that it may wait for changes. */
#define CLIENT_WATCH_PATIENCE (3 * WIRE_SECOND)

struct client_watching {
    struct wire_topic topic; /* legal (wire_topic_ok); copied */
    bool keys_only;          /* values are left out, as if they were empty */
    bool from_now;           /* no pairs are listed, neither at first nor after RESET */
    const char *place;       /* where to resume, checked by client_place_fault; or NULL */
    wire_time timeout;       /* it fails unless each partition has answered by then; 0: never */
    void *context;           /* handed back with each DONE */
};

/* The first four are those of enum wire_event_kind. */
enum client_event_kind {
    CLIENT_EVENT_PAIR,
    CLIENT_EVENT_PUT,
    CLIENT_EVENT_REMOVED,
    CLIENT_EVENT_EXPIRED,
    CLIENT_EVENT_CURRENT, /* all changes answered before the watch, RESET or sync were delivered */
    CLIENT_EVENT_RESET,   /* changes were missed: forget all pairs; the watch begins anew */
};

struct client_event {
    enum client_event_kind kind; /* which */
    struct wire_event told;      /* of the first four kinds; good until the next event or resume */
    uint32_t partition;          /* likewise: which one told it */
};

/* Begins a watch. Returns its id, which no call shares; 0 if WIRE_CLIENT_WATCHES_MAX are open, or
 * the core is closed. A DONE that is not OK is the watch's last one. */
uint64_t client_core_watch(struct client_core *core, wire_time now,
                           const struct client_watching *watching, struct client_out *out);
/* Ends a watch, also one that has failed. Returns false if there is no such watch. */
bool client_core_unwatch(struct client_core *core, uint64_t id);
/* Whether it was begun and not ended. */
bool client_core_has_watch(const struct client_core *core, uint64_t id);
/* Returns true if a partition's answer to the watch is overdue, or the core has no map. */
bool client_core_is_stalled(const struct client_core *core, wire_time now, uint64_t id);
/* Returns the number of open watches that have not failed. */
size_t client_core_watching(const struct client_core *core);

/* Returns true once a watch of a prefix has had an answer from servers that are one partition of
 * several. Only a core with needs_all_slots finds that out. */
bool client_core_watches_part(const struct client_core *core);

/* Takes the next event. False: none is waiting. */
bool client_core_next_event(struct client_core *core, uint64_t id, struct client_event *event);
/* The caller is ready for the next DONE. Events that it has not taken come with that one. */
void client_core_resume(struct client_core *core, wire_time now, uint64_t id,
                        struct client_out *out);
/* Asks for one more CURRENT: after all changes that were answered to any client before now. Several
 * requests before it comes get the same one. */
void client_core_sync(struct client_core *core, wire_time now, uint64_t id, struct client_out *out);

/* Appends the place just behind the last event taken: hex digits and a NUL. False: there is no such
 * watch. */
bool client_core_place(const struct client_core *core, uint64_t id, struct wire_writer *text);
/* Returns NULL, or why a watch of that topic cannot resume from the place in `text`. White space
 * around the place is ignored. */
const char *client_place_fault(struct wire_topic topic, const char *text);

#endif
