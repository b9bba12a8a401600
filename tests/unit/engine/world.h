/* Three madkv-redis of one engine, from a seed: real roles, outboxes and recalls around a model of
 * the store and of Redis.
 *
 * The engine's state is its history: the bytes of all changes so far. A snapshot holds the whole
 * history, and each reply names the history that its command saw. Each term has one link with one
 * client, which survives its owner. After every step these must hold:
 *   - The store can be loaded, and its history only grows, unless the owner undoes a late round.
 *   - Its snapshot and its log fit into a folder.
 *   - No command enters the engine during a late round.
 *   - Only the owner changes the manifest.
 *   - An owner starts its engine on exactly that history.
 *   - A reply names a part of that history, and no shorter one than it was when the command left.
 *   - A client gets its replies in order, and misses none before one that it gets.
 *   - After its recall a client has the replies to exactly those of its writes that are in it. */
#ifndef MADKV_TESTS_ENGINE_WORLD_H
#define MADKV_TESTS_ENGINE_WORLD_H

#include "client/redis/engine/rules/recall.h"
#include "client/redis/engine/rules/role.h"
#include "tests/unit/engine/store.h"
#include "wire/base/random.h"

#define WORLD_NAME "jobs"
#define WORLD_LEASE (2 * WIRE_SECOND)
#define WORLD_KEEP_TIME (3 * WIRE_SECOND)

enum { WORLD_PROCESSES = 3, WORLD_CALLS_MAX = 256, WORLD_CLIENTS_MAX = 512, WORLD_ASKED_MAX = 4 };

enum world_fault {
    FAULT_NONE,
    FAULT_REFUSED, /* the call fails, and is not applied */
    FAULT_UNKNOWN, /* it is applied, but its answer does not say so */
    FAULT_DELAYED, /* its answer says "unknown" at once, and it is applied later */
    FAULT_LATE,    /* it is applied only after more than a lease */
    FAULT_SLOW,    /* it is applied late, but within a lease */
    FAULT_CRASH,   /* its process is killed while it is on its way */
    FAULTS
};

struct world_call {
    struct client_done done; /* its id and, once applied, its answer */
    struct buf *key, *value; /* of the call */
    struct process *process; /* that waits for it; NULL: a client, or none */
    uint64_t token;          /* of that process, if it was the owner; else 0 */
    enum world_fault fault;  /* that it meets */
    bool is_applied, is_answered;
    wire_time apply_at; /* not earlier */
};

/* The client of one term. */
struct client {
    struct outbox outbox;            /* at the owner */
    struct inbox inbox;              /* at its own madkv-redis */
    struct recall recall;            /* runs once the link is lost and the owner is fenced */
    struct engine_value token;       /* of that owner */
    size_t taken;                    /* bytes of the inbox that were checked */
    struct outbox_ranges spared;     /* its replies to reads */
    uint64_t replies, write_replies; /* that it has got */
    bool is_lost, is_done;           /* its owner stopped; its recall ended */
    bool is_excused;                 /* a restore has undone what it knew */
    uint64_t excused_bytes;          /* that were released before it */
};

struct command {
    bool writes;
    size_t change_bytes, reply_bytes; /* sizes of what it causes */
    uint64_t floor;                   /* size of the stored history when it was relayed */
};

/* A Redis. It may write a reply before the change, but both before it answers a ping. */
struct redis {
    struct wire_writer history; /* the snapshot that it loaded, then its log */
    size_t loaded;              /* bytes of that snapshot */
    size_t flushed;             /* bytes of the history that are in its files */
    struct wire_writer replies; /* made, and not read by the owner yet */
    size_t written;             /* bytes of those that the owner can read */
    struct command asked[WORLD_ASKED_MAX];
    size_t asked_count;
    uint64_t reply_count; /* so far */
    bool is_starting, has_ping, rewrites, has_pong, has_new_file, is_rewriting;
    size_t snapshot_bytes; /* of the history, in the snapshot that it writes */
};

struct process {
    struct world *world;
    struct role *role;
    struct calls calls;
    struct engine_version version;
    struct redis redis;
    struct client *client;      /* of its current term; NULL: none */
    bool only_forwards;         /* counts from its next start */
    bool asks_restore;          /* its role waits for the answer */
    wire_time stopped_until;    /* as by SIGSTOP */
    unsigned warnings;          /* lines so far */
    char line[ROLE_LINE_BYTES]; /* the last one */
};

/* How often things happened, over all worlds. */
struct world_counts {
    uint64_t terms, replies, recalled, groups, snapshots, oversized, restores, undone;
};

struct world {
    struct wire_random random;
    wire_time now;
    struct engine_keys *keys;
    struct store store, backup;
    struct wire_writer truth; /* the stored history */
    size_t told_bytes;        /* of it, that replies have named */
    struct process processes[WORLD_PROCESSES];
    struct world_call calls[WORLD_CALLS_MAX];
    size_t call_count;
    uint64_t last_call;
    struct calls client_calls;
    struct client clients[WORLD_CLIENTS_MAX];
    size_t client_count;

    bool has_work;                     /* clients send commands */
    bool has_large;                    /* some changes and replies take several records */
    bool packs;                        /* snapshots leave out the zeros of changes */
    bool fails_snapshots;              /* Redis writes none */
    bool has_faults;                   /* calls, engines and processes fail at random */
    bool has_restores;                 /* the store goes back to a backup now and then */
    bool is_full;                      /* the store holds back calls that need room */
    bool is_restoring;                 /* the managers say so */
    uint64_t folder_bytes, keep_bytes; /* of the roles, from their next start */
    bool may_fail;                     /* a role may end its process; the store may have a gap */
    uint64_t faulty_call;              /* this one meets ... */
    enum world_fault fault;            /* ... that fault */
};

extern struct world_counts world_counts;

struct world *world_new(uint64_t seed);
void world_free(struct world **self);
void world_run(struct world *self, unsigned steps);
/* Ends all faults, and runs until an owner answers, all recalls are done, and garbage is gone. */
void world_heal(struct world *self);
/* Runs until a process serves, and returns it. */
struct process *world_await_owner(struct world *self);
/* Kills the process, and starts it again. */
void world_restart(struct process *process);
struct engine_manifest world_manifest(struct world *self);

#endif
