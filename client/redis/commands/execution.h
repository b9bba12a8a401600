/* A command of a Redis client on its way through the store. Pure: calls go out, answers come in.
 *
 * The table of commands (command.h) has a function for each, which works on pairs in memory and
 * writes the answer. The execution asks the store in rounds:
 *
 *   DIRECT   One call does it all; the table says which. The store answers what was there before,
 *            and the function makes the answer from that.
 *   READ     If there is no such call, or it had another outcome: reads the pairs with their
 *            versions. If the function changes nothing, that is all.
 *   WRITE    Writes the changes, if every pair still has its version (optimistic concurrency
 *            control). Otherwise READ again, after a wait for its turn (key_lines.h).
 *   LIST     Comes first: a page of keys, for a command on all keys (walk.h).
 *   HISTORY  An absent key has no version. So WATCH notes the partition's place in its history of
 *            changes, and EXEC first asks whether the key was written since that place.
 *
 * So EXEC is several functions on the same pairs. A round has parts, one call each. A round that
 * must be atomic has one part, which the store makes a transaction if its keys are in several
 * partitions. */
#ifndef MADKV_CLIENT_REDIS_EXECUTION_H
#define MADKV_CLIENT_REDIS_EXECUTION_H

#include <sys/queue.h>

#include "client/core/core.h"
#include "client/redis/base/lacks.h"
#include "client/redis/commands/statement.h"
#include "client/redis/commands/walk.h"
#include "wire/kv/check.h"
#include "wire/base/hash.h"

#define EXECUTION_VALUES_MAX                                                                       \
    ((size_t)64 * 1024 * 1024) /* bytes that the store answers to one; more: an error */
/* An execution may always take FLOOR bytes. It gets more, up to VALUES_MAX for the values that it
 * reads and as much for its answer and new values, only while all clients take less than ALL_MAX. */
#define EXECUTION_FLOOR_BYTES ((size_t)4 * 1024 * 1024)
#define EXECUTION_ALL_BYTES_MAX ((size_t)256 * 1024 * 1024)
#define EXECUTION_TOO_MANY_KEYS                                                                    \
    "LIMIT nothing was changed: MULTI, WATCH, MSETNX and scripts take at most 1024 keys; a "       \
    "pipeline without MULTI takes any number"
#define EXECUTION_NO_PAIR UINT32_MAX
#define EXECUTION_MEMBERS_MAX 64 /* of an execution for several */
#define EXECUTION_PARTS_MAX 16   /* calls of one command in flight */

/* What the store is asked about a pair in this round. */
struct ask {
    bool has_guard, has_effect; /* which of the below hold */
    bool gets;                  /* the value, too */
    bool follows; /* of HISTORY: the changes since pair->place, or the present place */
    enum wire_guard_kind guard;   /* see wire/kv/check.h */
    enum wire_effect_kind effect; /* likewise */
    struct span value;            /* of PUT */
    int64_t amount;               /* of ADD */
    uint64_t life;                /* of PUT, ADD and LIVE */
};

struct pair {
    struct span key;           /* points into a statement */
    uint64_t hash;             /* of it */
    bool found;                /* there is one; as the functions leave it */
    struct span value;         /* likewise, if it was asked for */
    uint64_t life;             /* likewise: milliseconds, or WIRE_LIFE_EVER */
    bool was_found;            /* as the store had it */
    bool has_new_value;        /* the functions set it */
    bool has_new_life;         /* likewise */
    uint64_t version;          /* in the store; 0: none, or from before there were versions */
    const struct watch *watch; /* of EXEC: the pair must still be as WATCH found it; or NULL */
    struct span place;         /* of HISTORY: as client_core_place writes it; no bytes: none */
    struct ask ask;            /* of this round */
    uint32_t next;             /* in the same part */
};

/* What a WATCH found. */
struct watch {
    uint8_t key[WIRE_KEY_BYTES_MAX];
    size_t size;       /* of the key */
    bool found;        /* the key was there */
    uint64_t version;  /* of a key that was there */
    struct buf *place; /* of an absent key, as in struct pair; NULL: its servers keep no history */
};

/* Frees an array of watches; *watches may be NULL. */
void execution_free_watches(struct watch **watches, size_t count);

/* One call of a round. */
struct part {
    struct execution *execution; /* whose */
    uint32_t first;              /* its pairs */
    uint32_t last;               /* likewise */
    uint32_t count;              /* how many */
    size_t effects;              /* that they ask for */
    size_t bytes;                /* of their keys and new values */
    bool spans;                  /* their keys may be in several partitions */
    uint64_t call;               /* the caller's name for its call; 0 at first */
    struct part *with;           /* of GETs: the next one in the same call (gather.h) ... */
    uint32_t gathered; /* ... and the queue it came from, plus 1; 0: it is not under way */
};

enum execution_round {
    EXECUTION_BEGIN,
    EXECUTION_LIST,
    EXECUTION_HISTORY,
    EXECUTION_DIRECT,
    EXECUTION_READ,

    EXECUTION_WRITE
};

struct session;
struct named_key;
struct key_line;

/* An execution's place among others that write the same keys (key_lines.h). */
struct turn {
    TAILQ_ENTRY(execution) link; /* among those that wait */
    struct key_line *line;       /* where, or has its turn; NULL: nowhere */
    bool is_alone;               /* it runs by itself */
    bool is_joined;              /* an execution for several has its command */
};

/* Where an execution with a script is, once its pairs are read. */
enum script_state {
    EXECUTION_AT_HOME, /* it has not been run on them */
    EXECUTION_AWAY,    /* the process for scripts has it (execution_script.h) */
    EXECUTION_BACK,    /* the pairs are as the script left them */
};

struct execution {
    void *owner;             /* the caller's */
    struct statement **said; /* one, or those between MULTI and EXEC; owned */
    size_t said_count;       /* how many */
    struct watch *watches;   /* of EXEC; owned, as keys point into it */
    size_t watch_count;      /* how many */
    struct session *session; /* that commands without keys answer to */
    bool is_exec;            /* the answer is a list; all happens at once */
    bool is_3;               /* version 3 of the protocol */
    bool counts;             /* for DBSIZE and INFO: it waits for execution_tell_count */
    int64_t pair_total;      /* what that told */
    uint64_t unix_ms;        /* time of day when it began */
    wire_time deadline;      /* no further round after it; WIRE_NEVER */

    struct walk *walk;   /* of SCAN and others on all keys: the one at hand; else NULL */
    struct walk **walks; /* of EXEC, by statement; NULL: it has none */
    size_t walked;       /* of these, so many are over ... */
    size_t listed_bytes; /* ... and have found keys of so many bytes */
    wire_time timeout;   /* of each round of these; 0: none */

    struct pair *pairs;  /* of all keys, each once */
    uint32_t pair_count; /* how many */
    uint32_t *table;     /* pairs by hash, where there are many; else NULL */
    uint32_t table_size; /* a power of two */

    enum script_state script_state; /* see above */
    struct named_key *named;        /* keys of pairs that no statement names; owned */
    struct lacks *lacks;            /* commands that its scripts could not use; owned. NULL: none */
    struct turn turn;               /* see above */
    struct execution *
        *members; /* of an execution for several: whose each statement is; owned. Else NULL */
    bool has_latecomers; /* its pairs were read before some of these came */
    bool is_batch;       /* its members are consecutive commands of one connection (batch.h) */
    bool is_stepwise;    /* of a batch of reads: its parts go one after the other */
    bool is_single;      /* it joins no batch */
    bool sends_texts;    /* the process for scripts lacked the text of one of its scripts */

    enum execution_round round; /* see above */
    struct part *parts;         /* its calls */
    uint32_t part_count;        /* how many */
    uint32_t begun, ended;      /* of them */
    uint32_t partitions;        /* as the parts were made for */
    const struct pair *lost;    /* of WRITE: another write has changed this pair; NULL: none */
    const char *fault;          /* the error that ends it, with its code; NULL: none */
    bool is_apart;              /* a part per pair: together their values were too large */
    bool is_split;     /* the servers cannot run it as one transaction: it goes part by part */
    bool is_touched;   /* of EXEC: a watched key was written, though it may be absent again */
    bool is_broken;    /* a call came to something else than was hoped for */
    bool has_applied;  /* a part that changes something succeeded */
    bool has_happened; /* EXEC did: its answer is that of its commands */
    enum client_outcome outcome; /* the worst of the parts' */
    enum client_reason reason;   /* of that one */
    struct buf *denial;          /* its result, for client_reason_explain; owned */
    struct buf **kept;           /* what values point into */
    uint32_t kept_count;         /* how many */
    size_t kept_bytes;           /* of them */
    struct wire_writer answer;   /* of READ, until it is known to hold */
    struct resp_budget budget;   /* of that answer and the new values */
    bool is_short; /* the budget is below EXECUTION_VALUES_MAX: other clients take too much */

    struct pair one_pair;       /* most commands need no more */
    struct part one_part;       /* likewise */
    struct buf *one_kept;       /* likewise */
    struct statement *one_said; /* likewise */
};

/* What the machine needs from outside at each step. */
struct execution_place {
    uint32_t partitions;            /* by the cluster map; 0: there is none yet */
    const struct wire_shape *shape; /* of the cluster; NULL: its table is the founded one */
    wire_time now;                  /* as deadlines count */
    struct wire_writer *room;       /* scratch, for the body of a call */
    size_t taken;                   /* bytes of memory that all clients take */
};

/* The partition of a key, below place->partitions, which is not 0. */
static inline uint32_t execution_place_owner(const struct execution_place *place, struct span key)
{
    return place->shape != NULL ? wire_shape_owner(place->shape, key)
                                : wire_map_partition(wire_hash_slot(key), place->partitions);
}

/* Takes a statement. */
struct execution *execution_new(struct statement *said, bool is_3, uint64_t unix_ms);
/* Takes what stood between MULTI and EXEC, and the watches. */
struct execution *execution_new_exec(struct statement **said, size_t count, struct watch *watches,
                                     size_t watch_count, bool is_3, uint64_t unix_ms);
/* Runs the scripts of several for the same keys: of this one, and of others that join. All have to
 * stay. Their answers go to each one's `answer`; its own is empty, or an error. */
struct execution *execution_new_joined(struct execution *member);
/* Also while it is away, before the order is written; not if it has EXECUTION_MEMBERS_MAX. */
void execution_join(struct execution *self, struct execution *member);
/* An execution for several has ended: tells each member which of its pairs changed. After that
 * the members do not depend on it, and may be freed or run by themselves. */
void execution_hand_back(struct execution *self);
/* Whether a script of it is to be run now (execution_script.h). */
static inline bool execution_is_away(const struct execution *self)
{
    return self->script_state == EXECUTION_AWAY;
}
/* On all keys. */
struct execution *execution_new_walk(struct statement *said, struct cursors *cursors, bool is_3);
/* Which pair has that key of the store; EXECUTION_NO_PAIR: none. */
uint32_t execution_find_key(const struct execution *self, struct span key);
/* Begins what an EXEC has of these. */
void execution_add_walks(struct execution *self, struct cursors *cursors);
/* What execution->counts waits for: the number of pairs in the store; below 0: nobody knows it. */
void execution_tell_count(struct execution *self, int64_t pairs);
void execution_free(struct execution **self);

/* Whether execution_step is due: nothing was asked yet, or all that was asked in this round has an
 * answer. */
bool execution_is_due(const struct execution *self);
/* Begins the next round. True: there is none, and the answer was appended to `out`. */
bool execution_step(struct execution *self, const struct execution_place *place,
                    struct wire_writer *out);
/* Gives up a WRITE round that has failed or not begun, and frees the values that were read. The
 * next step reads again. */
void execution_give_way(struct execution *self);
/* The next call of the round, if there is one now. Its context is to come back with its end. A GET
 * may stand for several keys, and goes to gather.h. A WATCH is a call as lanes.h describes it. */
bool execution_next_call(struct execution *self, const struct execution_place *place,
                         struct client_call *call);
/* Returns true if the next call would be the first of a round that may change pairs. */
bool execution_begins_to_write(const struct execution *self);
/* If it has not begun, or has a call to make, it makes none, and fails as if that call had. why: a
 * sentence in place of the reason's, or NULL. */
void execution_give_up(struct execution *self, enum client_reason reason, const char *why);
/* What is left of its time for a call; 0: it has no end. */
wire_time execution_time_left(const struct execution *self, wire_time now);
/* A call has ended. Takes the result. */
void execution_take(struct client_done *done);
/* Of a GET for several pairs (gather.h), before execution_take: takes an item of a LOOK's answer for
 * each pair. Returns false if items are missing. */
bool execution_take_values(const struct part *part, struct wire_reader *items);
/* Whose call it was. */
static inline struct execution *execution_of(const struct client_done *done)
{
    return ((const struct part *)done->context)->execution;
}
/* Returns true if its last round failed as it does at servers without transactions. */
static inline bool execution_met_older(const struct execution *self)
{
    return self->reason == CLIENT_REASON_APART || self->reason == CLIENT_REASON_OLDER;
}
/* Whether a script of it used keys that no command names. */
static inline bool execution_has_unnamed(const struct execution *self)
{
    return self->named != NULL;
}
/* Returns true if one of its statements has one of these flags (enum command_flag). */
bool execution_has_flag(const struct execution *self, unsigned flags);
/* The memory of its statements and pairs. */
size_t execution_bytes(const struct execution *self);
/* The memory of what it has read, and of its answer. */
size_t execution_read_bytes(const struct execution *self);

/* --- for the functions of the table ----------------------------------------------------------- */

/* A statement being run. */
struct run {
    struct execution *execution;      /* of which; a command without keys may have none */
    struct session *session;          /* the client of a command without keys; NULL in a script */
    const struct statement *said;     /* the statement */
    const struct resp_answer *answer; /* where its answer goes */
};

/* The pair of the command's key number `index`, from 0. */
struct pair *run_pair(const struct run *run, size_t index);
size_t run_pair_count(const struct run *run);
static inline struct span run_word(const struct run *run, size_t index)
{
    return run->said->words[index];
}
/* life: WIRE_LIFE_EVER, WIRE_LIFE_KEEP or milliseconds. */
void run_set(struct pair *pair, struct span value, uint64_t life);
void run_set_life(struct pair *pair, uint64_t life);
void run_remove(struct pair *pair);
/* Returns bytes for one new value, which stay as long as the execution does. They count against its
 * budget, which the caller looks at before the next command runs. */
uint8_t *run_bytes(const struct run *run, size_t size);

#endif
