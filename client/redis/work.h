/* A command of a Redis client on its way through the store: pure, calls out, answers in.
 *
 * The table of commands (kinds.c) says of each what it does to the pairs of its keys, as a function
 * on pairs in memory. That function also writes the answer. The store is asked in rounds:
 *
 *   DIRECT   one call that does it all: the table says which. What the store answers is what was
 *            there before, and with that the function makes the answer.
 *   READ     where there is no such call, or where it came to something else than was hoped for:
 *            the pairs with their versions. If the function changes nothing of them, that is all.
 *   WRITE    what it changed, on the condition that every pair still has its version. If one has
 *            not: READ again.
 *   MARK     before that, for pairs from before their partition used versions: they get one.
 *
 *   LIST     before all that: a page of keys, for a command on all of them (walk.h).
 *
 * So EXEC is nothing else than several functions on the same pairs. A round is split into parts, a
 * call each, by partition and by size; a command that is to happen at once as a whole has one part
 * that changes something. */
#ifndef MADKV_CLIENT_REDIS_WORK_H
#define MADKV_CLIENT_REDIS_WORK_H

#include <sys/queue.h>

#include "client/core.h"
#include "client/redis/lacks.h"
#include "client/redis/statement.h"
#include "client/redis/walk.h"
#include "wire/check.h"
#include "wire/hash.h"

#define WORK_VALUES_MAX                                                                            \
    ((size_t)64 * 1024 * 1024) /* bytes that the store answers to one; more: an error */
#define WORK_NO_PAIR UINT32_MAX
#define WORK_MEMBERS_MAX 64 /* of a work for several */
#define WORK_PARTS_MAX 16   /* calls of one command in flight */

/* What the store is asked about a pair in this round. */
struct ask {
    bool has_guard, has_effect;   /* which of the below hold */
    bool gets;                    /* the value, too */
    enum wire_guard_kind guard;   /* see wire/check.h */
    enum wire_effect_kind effect; /* likewise */
    struct span value;            /* of PUT */
    int64_t amount;               /* of ADD */
    uint64_t life;                /* of PUT, ADD and LIVE */
};

struct pair {
    struct span key;    /* points into a statement */
    uint64_t hash;      /* of it */
    bool found;         /* there is one; as the functions leave it */
    struct span value;  /* likewise, if it was asked for */
    uint64_t life;      /* likewise: milliseconds, or WIRE_LIFE_EVER */
    bool was_found;     /* as the store had it */
    bool has_new_value; /* the functions set it */
    bool has_new_life;  /* likewise */
    uint64_t version;   /* in the store; 0: none, or from before there were versions */
    bool is_watched;    /* since WATCH nothing may have changed ... */
    uint64_t watched;   /* ... its version; 0: it was not there */
    struct ask ask;     /* of this round */
    uint32_t next;      /* in the same part */
};

/* What a WATCH found. */
struct watch {
    uint8_t key[WIRE_KEY_BYTES_MAX];
    size_t size;      /* of the key */
    uint64_t version; /* 0: it was not there */
};

/* One call of a round. */
struct part {
    struct work *work; /* whose */
    uint32_t first;    /* its pairs */
    uint32_t last;     /* likewise */
    uint32_t count;    /* how many */
    size_t effects;    /* that they ask for */
    size_t bytes;      /* of their keys and new values */
    struct part *with; /* of GETs: the next one in the same call (gather.h) ... */
    uint32_t gathered; /* ... and the queue it came from, plus 1; 0: it is not under way */
};

enum work_round { WORK_BEGIN, WORK_LIST, WORK_DIRECT, WORK_READ, WORK_MARK, WORK_WRITE };

struct session;
struct named_key;
struct script_line;

/* Of a script that waits for others on the same keys (script_lines.h). */
struct turn {
    TAILQ_ENTRY(work) link;   /* among those that wait */
    struct script_line *line; /* where, or has its turn; NULL: nowhere */
    bool is_alone;            /* it runs by itself */
    bool is_joined;           /* a work for several has its command */
};

/* Where a work with a script is, once its pairs are read. */
enum work_errand {
    WORK_AT_HOME, /* it has not been run on them */
    WORK_AWAY,    /* the process for scripts has it (work_script.h) */
    WORK_BACK,    /* the pairs are as the script left them */
};

struct work {
    void *owner;             /* the caller's */
    struct statement **said; /* one, or those between MULTI and EXEC; owned */
    size_t said_count;       /* how many */
    struct watch *watches;   /* of EXEC; owned, as keys point into it */
    struct session *session; /* that commands without keys answer to */
    bool is_exec;            /* the answer is a list; all happens at once */
    bool is_3;               /* version 3 of the protocol */
    bool counts;             /* for DBSIZE and INFO: it waits for work_tell_count */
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

    enum work_errand errand; /* see above */
    struct named_key *named; /* keys of pairs that no statement names; owned */
    struct lacks *lacks;     /* commands that its scripts could not use; owned. NULL: none */
    struct turn turn;        /* see above */
    struct work **members;   /* of a work for several: whose each statement is; owned. Else NULL */
    bool has_latecomers;     /* its pairs were read before some of these came */

    enum work_round round;       /* see above */
    struct part *parts;          /* its calls */
    uint32_t part_count;         /* how many */
    uint32_t begun, ended;       /* of them */
    uint32_t partitions;         /* as the parts were made for */
    const char *fault;           /* why the round cannot be asked; NULL: it can */
    bool is_apart;               /* a part per pair: together their values were too large */
    bool is_broken;              /* a call came to something else than was hoped for */
    bool has_applied;            /* a part that changes something succeeded */
    bool has_happened;           /* EXEC did: its answer is that of its commands */
    enum client_outcome outcome; /* the worst of the parts' */
    enum client_reason reason;   /* of that one */
    struct buf **kept;           /* what values point into */
    uint32_t kept_count;         /* how many */
    size_t kept_bytes;           /* of them */
    struct wire_writer answer;   /* of READ, until it is known to hold */

    struct pair one_pair;       /* most commands need no more */
    struct part one_part;       /* likewise */
    struct buf *one_kept;       /* likewise */
    struct statement *one_said; /* likewise */
};

/* What the machine needs from outside at each step. */
struct work_place {
    uint32_t partitions;            /* by the cluster map; 0: there is none yet */
    const struct wire_shape *shape; /* of the cluster; NULL: its table is the founded one */
    wire_time now;                  /* as deadlines count */
    struct wire_writer *room;       /* scratch, for the body of a call */
};

/* The partition of a key, below place->partitions, which is not 0. */
static inline uint32_t work_place_owner(const struct work_place *place, struct span key)
{
    return place->shape != NULL ? wire_shape_owner(place->shape, key)
                                : wire_map_partition(wire_hash_slot(key), place->partitions);
}

/* Takes a statement. */
struct work *work_new(struct statement *said, bool is_3, uint64_t unix_ms);
/* Takes what stood between MULTI and EXEC, and the watches. */
struct work *work_new_exec(struct statement **said, size_t count, struct watch *watches,
                           size_t watch_count, bool is_3, uint64_t unix_ms);
/* Runs the scripts of several for the same keys: of this one, and of others that join. All have to
 * stay. Their answers go to each one's `answer`; its own is empty, or an error. */
struct work *work_new_joined(struct work *member);
/* Also while it is away, before the order is written; not if it has WORK_MEMBERS_MAX. */
void work_join(struct work *self, struct work *member);
/* Whether a script of it is to be run now (work_script.h). */
static inline bool work_is_away(const struct work *self)
{
    return self->errand == WORK_AWAY;
}
/* On all keys. */
struct work *work_new_walk(struct statement *said, struct cursors *cursors, bool is_3);
/* Which pair has that key of the store; pair_count or more: none. */
uint32_t work_find_key(const struct work *self, struct span key);
/* Begins what an EXEC has of these. */
void work_add_walks(struct work *self, struct cursors *cursors);
/* What work->counts waits for: the number of pairs in the store; below 0: nobody knows it. */
void work_tell_count(struct work *self, int64_t pairs);
void work_free(struct work **self);

/* Whether work_step is due: nothing was asked yet, or all that was asked in this round has an
 * answer. */
bool work_is_due(const struct work *self);
/* Begins the next round. True: there is none, and the answer was appended to `out`. */
bool work_step(struct work *self, const struct work_place *place, struct wire_writer *out);
/* The next call of the round, if there is one now. Its context is to come back with its end. */
bool work_next_call(struct work *self, const struct work_place *place, struct client_call *call);
/* What is left of its time for a call; 0: it has no end. */
wire_time work_time_left(const struct work *self, wire_time now);
/* A call has ended. Takes the result. */
void work_take(struct client_done *done);
/* Whose call it was. */
static inline struct work *work_of(const struct client_done *done)
{
    return ((const struct part *)done->context)->work;
}
/* Whether a script of it used keys that no command names. */
static inline bool work_has_unnamed(const struct work *self)
{
    return self->named != NULL;
}
/* Whether b must wait for a: they share a key that one of them changes, or may: a script that names
 * no keys may use any. */
bool work_collides(const struct work *a, const struct work *b);
/* Memory that it takes. */
size_t work_bytes(const struct work *self);

/* --- for the functions of the table ----------------------------------------------------------- */

/* A statement being run. */
struct run {
    struct work *work;                /* of which; a command without keys may have none */
    struct session *session;          /* the client of a command without keys; NULL in a script */
    const struct statement *said;     /* the statement */
    const struct resp_answer *answer; /* where its answer goes */
};

/* Which pair has that key; WORK_NO_PAIR: none. */
uint32_t work_find_pair(const struct work *self, struct span key);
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
/* Bytes that stay as long as the work does. */
uint8_t *run_bytes(const struct run *run, size_t size);

#endif
