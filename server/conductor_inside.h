/* Inside the conductor: its structures, and what its files offer each other. Nobody else includes
 * it.
 *
 *     conductor.c        events, clients' calls, leadership
 *     conductor_deal.c   deals: TRY, DECIDE, END
 *     conductor_look.c   reads at one moment: looking twice
 *     conductor_known.c  deals that others have left: reigns, what is open and what is kept here */
#ifndef MADKV_SERVER_CONDUCTOR_INSIDE_H
#define MADKV_SERVER_CONDUCTOR_INSIDE_H

#include <sys/queue.h>

#include "server/caller.h"
#include "server/conductor.h"
#include "server/mover.h"
#include "server/parts.h"
#include "wire/histogram.h"
#include "wire/random.h"

enum {
    CALLS_MAX = 512,  /* clients' calls under way; more: BUSY */
    DEALS_MAX = 1024, /* deals, ended ones included whose parts are not; more wait */
    PATIENT_FROM = 4, /* the fourth deal for a call */
    LOOKS_MAX = 3,    /* comparisons of a read; then it is a deal */
    SEEN_MAX = 1024,  /* kept parts that are remembered until the next look */
};
#define SILENCE (500 * WIRE_MS) /* of a partition that is not far, then a deal comes to nothing */
#define PATIENCE_MAX (2 * WIRE_SECOND) /* with a slow one */
#define CALL_TIME                                                                                  \
    (20 * WIRE_SECOND)            /* then a call is BUSY: sooner than the API takes it for lost */
#define PAUSE_MIN (5 * WIRE_MS)   /* between two deals for a call, at first */
#define PAUSE_MAX (250 * WIRE_MS) /* ... and at last */
#define KEPT_TIME (50 * WIRE_MS)  /* what is kept for longer is asked about */
#define WATCH (100 * WIRE_MS)     /* between two looks for partitions that are silent */
#define AGAIN (5 * WIRE_MS)       /* what found no place among the calls under way is tried again */

/* What a call on another group is for: the context of each. */
enum talk_kind {
    TALK_PART,   /* of a deal: struct part */
    TALK_KNOWN,  /* which deals are known here */
    TALK_FORGET, /* those that are ended */
    TALK_PING,   /* whether a partition answers at all */
    TALK_KINDS
};

struct talk {
    enum talk_kind kind; /* says what it is part of */
    uint32_t partition;  /* where it goes */
    bool open;           /* under way */
    bool waits;          /* its answer may take long: it stands in line there */
    wire_time since;     /* it was asked */
    uint64_t term;       /* of this conductor then */
};

/* A client's call. */
struct errand {
    TAILQ_ENTRY(errand) link; /* in self->errands, oldest first */
    uint64_t tag;             /* the API's name for it */
    bool reads;               /* it changes nothing */
    wire_time since;          /* it came */
    wire_time due;            /* of the next deal, if there is none */
    bool looked;              /* looking did not answer it */
    bool waits;               /* for a reign */
    unsigned tries;           /* deals so far */
    struct deal *deal;        /* the one under way, or NULL */
    struct parts parts;       /* what it asks for */
};

enum deal_phase {
    DEAL_LOOKS,   /* all parts are read, twice; none is kept */
    DEAL_TRIES,   /* the parts are asked for */
    DEAL_DECIDES, /* DECIDE is with the API */
    DEAL_ENDS,    /* the parts are ended, `yes` or not */
    DEAL_ASKS,    /* another home is asked what became of it */
};

enum part_state {
    PART_IDLE,   /* nothing was asked of it */
    PART_ASKED,  /* the answer to TRY, LOOK or HOW is awaited */
    PART_SAID,   /* it has answered; see `said` */
    PART_ENDING, /* the answer to END is awaited */
    PART_ENDED,  /* it keeps nothing of this deal any more */
};

struct part {
    struct talk talk;      /* first */
    struct deal *deal;     /* whose */
    enum part_state state; /* see there */
    bool keeps;            /* it has said yes, or may have */
    bool held;             /* it kept them until END */
    enum wire_tried said;  /* to TRY */
    struct buf *answer;    /* to TRY or LOOK, or NULL */
};

struct deal {
    TAILQ_ENTRY(deal) link; /* in self->deals */
    struct wire_deal name;  /* as all partitions know it */
    enum deal_phase phase;  /* see there */
    struct errand *errand;  /* for which call; NULL: none any more */
    bool patient;           /* takes its parts in order */
    bool yes;               /* of ENDS: how */
    bool forgets;           /* of ENDS: it is open here until all parts have ended */
    bool failed;       /* a partition does not know deals, or, of LOOKS, not all it was asked for */
    unsigned looks;    /* of LOOKS: how often all parts have been read */
    bool changed;      /* of LOOKS: something is not as it was the time before */
    size_t part_count; /* how many */
    struct part parts[]; /* by partition, ascending */
};

/* How a partition answers. */
struct line {
    unsigned open;      /* calls whose answer should not take long */
    unsigned waiting;   /* calls that stand in line there */
    wire_time heard;    /* the last answer, or when the first of them was asked */
    wire_time patience; /* a partition that says nothing for so long is silent; a slow one is given
                           more */
};

struct conductor {
    struct wire_sender self;   /* how it signs towards the API */
    uint32_t partition;        /* own one */
    struct wire_table founded; /* stands in for the managers' table until the caller has that */
    bool is_divided;           /* there are other partitions, or there were */
    struct mover *mover;       /* shares the caller */
    struct caller caller;      /* speaks with all groups, the own one included */
    struct wire_random random; /* for pauses */
    struct smr_out *out;       /* of the event at hand ... */
    wire_time now;             /* ... and its time */

    bool leads;          /* this replica does */
    uint64_t term;       /* counts its beginnings and ends */
    uint64_t life;       /* of this process, for BEGIN */
    uint64_t reign;      /* 0: none has begun */
    bool wants_reign;    /* a call waits for one */
    wire_time begin_due; /* BEGIN is not ordered again before: each one begins another reign */
    uint64_t number;     /* of the last deal */
    struct talk talks[TALK_KINDS]; /* those that are no parts, one at a time */

    TAILQ_HEAD(, errand) errands; /* clients' calls, oldest first */
    size_t errand_count;          /* how many */
    TAILQ_HEAD(, deal) deals;     /* in no order */
    size_t deal_count;            /* how many */
    struct line *lines;           /* by partition */
    wire_time silence;            /* SILENCE, as configured */
    wire_time retry;              /* some call found no place; WIRE_NEVER: none did */
    wire_time
        watch_due; /* of the next look for silent partitions; WIRE_NEVER: nothing is awaited */

    wire_time known_due;     /* of the next question which deals are known here */
    uint64_t known_reign;    /* the own reign when it was asked */
    struct wire_deal *seen;  /* kept at the last one, in order ... */
    struct wire_deal *fresh; /* ... and room for the next one */
    size_t seen_count;       /* how many */
    struct wire_deal ended[WIRE_FORGET_DEALS_MAX]; /* to be forgotten */
    size_t ended_count;                            /* how many */
    size_t forgetting;                             /* of them, those that FORGET has under way */
    wire_time forget_due; /* of the next FORGET, if there is something to forget */

    struct wire_writer body, inner;                  /* scratch */
    struct parts_room room;                          /* likewise */
    uint64_t decided, busy, silent, looked, settled; /* counters: see conductor_figures */
    struct wire_histogram call_us;                   /* from a call's coming here to its end */
};

/* --- conductor.c --- */
/* Calls the talk's partition. False: there is no place; it is to be tried again soon. */
bool conductor_ask(struct conductor *self, struct talk *talk, enum wire_call_kind kind,
                   enum wire_kv_op op, struct span value);
/* Ends a client's call. */
void conductor_answer(struct conductor *self, struct errand *errand, enum wire_status status,
                      struct span answer);
/* Another deal for it, after a pause. */
void conductor_try_again(struct conductor *self, struct errand *errand);
void conductor_drop_errand(struct conductor *self, struct errand *errand);
/* Has that ordered in the client's name; errand NULL: in nobody's, and once. */
void conductor_order(struct conductor *self, const struct errand *errand, struct span command);
/* A partition has refused keys, or is silent: its hash slots may have moved. */
void conductor_doubt_table(struct conductor *self);
/* Whether a call ended because the partition does not own its keys any more. */
bool conductor_has_moved(const struct client_done *done);
/* Whether calls on it have been waiting for too long. */
bool conductor_is_silent(const struct conductor *self, uint32_t partition);

/* --- conductor_deal.c --- */
/* parts: a bit for each. NULL: there is no room for more. */
struct deal *deal_new(struct conductor *self, const struct wire_deal *name, enum deal_phase phase,
                      const struct wire_partitions *parts);
void deal_free(struct conductor *self, struct deal *deal);
/* A deal for that call, which has none. */
void deal_begin(struct conductor *self, struct errand *errand);
/* Does what is due. May free the deal. */
void deal_pump(struct conductor *self, struct deal *deal);
/* A part has answered; result as in client_done. May free the deal. */
void deal_hear(struct conductor *self, struct part *part, const struct client_done *done);
/* What became of its DECIDE. May free the deal. */
void deal_ordered(struct conductor *self, struct deal *deal, const struct wire_message *result);
/* A partition is silent: the calls that wait for it are BUSY. */
void deal_silence(struct conductor *self, uint32_t partition);
/* It will never be decided: what is kept for it is ended. May free the deal. */
void deal_drop(struct conductor *self, struct deal *deal);
/* Looks for partitions that are silent. True: the deal still waits for some. May free it. */
bool deal_watch(struct conductor *self, struct deal *deal);
/* What all parts have said, in `answers`. */
size_t deal_answers(const struct deal *deal, struct parts_answer answers[2 * WIRE_CHECK_KEYS_MAX]);

/* --- conductor_look.c --- */
/* Reads all parts, if it may. False: the call is to be a deal. */
bool look_begin(struct conductor *self, struct errand *errand);
void look_pump(struct conductor *self, struct deal *look);
void look_hear(struct conductor *self, struct part *part, const struct client_done *done);

/* --- conductor_known.c --- */
/* This replica leads from now on, or not. */
void known_lead(struct conductor *self);
/* Another reign is to begin: then whatever the last one has left undecided never will be. */
void known_renew(struct conductor *self);
/* Does what is due: a reign is needed, or what others have left is to be looked at. */
void known_pump(struct conductor *self);
wire_time known_deadline(const struct conductor *self);
/* A part of another partition's deal has come in. */
void known_part(struct conductor *self);
/* BEGIN was ordered, or refused. */
void known_begun(struct conductor *self, const struct wire_message *result);
void known_hear(struct conductor *self, struct talk *talk, const struct client_done *done);
/* The home of a deal has answered. May free the deal. */
void known_fate(struct conductor *self, struct part *part, const struct client_done *done);
/* All have ended that deal. */
void known_ended(struct conductor *self, const struct wire_deal *name);
/* Looks at what is known here, at the latest after so long. */
void known_look_within(struct conductor *self, wire_time time);

#endif
