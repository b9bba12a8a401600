/* What core_watch.c and core_place.c share, and offer the other files of the core. */
#ifndef MADKV_CLIENT_CORE_WATCH_INSIDE_H
#define MADKV_CLIENT_CORE_WATCH_INSIDE_H

#include "client/core/core_inside.h"
#include "client/core/core_watch.h"

/* A watch's state for one partition. It has a request, or a page, or waits for a resume. */
struct watch_part {
    struct wire_place place;   /* with the next two: the progress after the last event taken */
    bool listed;               /* see struct wire_progress */
    struct wire_writer cursor; /* likewise */
    struct request *request;   /* the question under way, or NULL */
    struct buf *page;          /* an answer whose events are not all taken, or NULL */
    struct wire_news news;     /* the page's remaining events */
    bool is_page_current;      /* the part is current once the page is taken */
    bool is_current;           /* it has caught up since the watch began, was reset or synced */
    bool asks_goal;            /* its question only asks for `goal` */
    struct wire_place goal;    /* it is current from this place on; position 0: that is not known */
    bool has_answered;         /* the partition has answered at least once */
    wire_time stalls_at;       /* an answer is overdue from then on; 0: it awaits none */
    wire_replica replica;      /* is asked next if all answer reads; WIRE_NO_REPLICA: any */
    unsigned tried;            /* a bit for each replica that was asked since the first CUT */
};

struct watch {
    uint64_t id;              /* as client_core_watch returned it */
    uint32_t index;           /* in core->watches; its number at the servers */
    struct wire_topic topic;  /* points at key */
    bool keys_only;           /* as it was given */
    bool from_now;            /* likewise */
    void *context;            /* likewise */
    wire_time told_at;        /* the deadline pauses from then until the caller resumes */
    wire_time deadline;       /* for the first answers; WIRE_NEVER: none, or they came */
    struct watch_part *parts; /* by partition; of a single key just that of its owner */
    uint32_t part_count;      /* 0: there is neither a map nor a place yet */
    uint64_t route;           /* where its keys lay when the parts were made (core_watch.c) */
    uint32_t reading;         /* the part whose events are being taken */
    struct buf *lent;         /* the page of the last event taken */
    bool is_lost;             /* the next event is RESET */
    bool owes_current;        /* CURRENT comes once all parts are */
    bool is_told;             /* a DONE went out, and the caller has not resumed */
    bool has_failed;          /* it asks no more */
    uint8_t key[];            /* or prefix */
};

static inline struct wire_progress watch_progress(const struct watch_part *part)
{
    return (struct wire_progress){part->place, part->listed, wire_writer_span(&part->cursor)};
}

/* --- core_watch.c --- */
/* NULL: there is none. */
struct watch *watch_find(const struct client_core *core, uint64_t id);
/* Replaces the watch's parts with `count` new ones, without progress. */
void watch_make_parts(struct watch *watch, uint32_t count);
void watch_set_progress(struct watch_part *part, const struct wire_progress *progress);
/* Call it before sending the question: chooses its replica, its mode and its timeout. */
void watch_aim(struct client_core *core, struct group *group, struct request *request);
/* That replica has answered the question, which is freed or sent again. */
void watch_answered(struct client_core *core, struct request *request, wire_replica from,
                    struct buf *payload);
/* Fails the watch: tells the caller, and sends no more questions. */
void watch_fail(struct client_core *core, struct watch *watch, enum client_reason reason);
/* A server has refused the question with WRONG_GROUP. If the question expected all hash slots of
 * servers without managers, asks again without that, and returns true. */
bool watch_ask_plainly(struct client_core *core, struct request *request);
/* The partition has refused the question, since its hash slots are not those that the client
 * expects. */
void watch_moved(struct client_core *core, struct request *request);
/* Drops all questions, before the groups go. */
void watches_evict(struct client_core *core);
/* Call it once the groups are known: sends the questions that are due. */
void watches_house(struct client_core *core);
/* Fails those whose deadline has passed; returns the next deadline. */
wire_time watches_time_out(struct client_core *core);
void watches_free(struct client_core *core);

/* --- core_place.c --- */
/* Gives a new watch the parts of that place, which has no fault. */
void place_restore(struct watch *watch, const char *text);

#endif
