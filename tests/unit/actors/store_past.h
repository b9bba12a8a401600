/* What was asked of a store in all its lives, and whether it still has what it answered.
 *
 *   - It has what the last commit that was answered left, or all of one that was tried since and not answered: never
 *     a part of one.
 *   - A directory that was born again has nothing else. The count of its starts has grown.
 *
 * It lies in memory that a process shares with its children, each of which is a life. What is not so ends the
 * child with one line. */
#ifndef MADKV_TESTS_ACTORS_STORE_PAST_H
#define MADKV_TESTS_ACTORS_STORE_PAST_H

#include "actors/storage/log/store_private.h"

enum {
    PAST_SLOTS = 600,   /* of a log */
    PAST_TRIES = 20,    /* of a commit until one is answered, at most */
    PAST_PEER = 2,      /* the replica whose births are heard of */
    PAST_REFUTED = 50,  /* exit status of a life that found something else */
};

/* What happened in all lives. */
#define PAST_TALLY(X)                                                                              \
    X(lives, "lives")                                                                              \
    X(powers, "losses of power")                                                                   \
    X(openings, "deaths while opening")                                                            \
    X(failures, "ends for a disk that failed")                                                     \
    X(refusals, "starts refused for a disk that failed")                                           \
    X(commits, "commits")                                                                          \
    X(short_commits, "commits by one flush")                                                       \
    X(changes, "transactions of the tables")                                                       \
    X(fulls, "commits put off for want of room")                                                   \
    X(replayed, "commits found in the journal")                                                    \
    X(unanswered, "commits there that were not answered")                                          \
    X(births, "births")

struct past_vote {
    uint64_t round;    /* of its ballot; 0: no vote */
    uint64_t checksum; /* of its batch */
    bool learned;      /* known chosen */
};

/* What a log holds. */
struct past_ledger {
    struct wire_hard_state state;           /* promises, births and bars */
    uint64_t generation;                    /* of its directory's birth */
    struct past_vote votes[PAST_SLOTS + 1]; /* by slot; those that were cut are kept */
};

struct past {
    struct past_ledger answered;          /* as the last commit that was answered left the log */
    struct past_ledger tried[PAST_TRIES]; /* as those that were tried since would have left it */
    size_t try_count;                     /* how many */
    struct past_ledger asked;             /* as it is if all that was put since is durable */
    uint64_t start;                       /* the last one that was answered, as the directory counts them */
    bool opening;                         /* this life has not opened it yet */
    struct past_tally {
#define X(name, text) uint64_t name;
        PAST_TALLY(X)
#undef X
    } tally;
};

/* Shared with all children from now on; NULL: no memory. */
struct past *past_new(void);
/* Nothing was asked of the store yet; the tally goes on. */
void past_begin(struct past *self);

/* All that was put is about to be committed; fewer than PAST_TRIES times in a row. */
void past_try(struct past *self);
/* It is answered. */
void past_answer(struct past *self, bool by_one_flush);

/* Compares with what an open store holds; that is what counts from here on. */
void past_check(struct past *self, struct store *store);
/* The store is open: its start is a new one, and the rest as past_check says. */
void past_check_start(struct past *self, struct store *store);

/* Says what is wrong and ends the process. */
[[noreturn]] void past_refute(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints the tally. False: something in it never happened, and is named. */
bool past_report(const struct past *self);

#endif
