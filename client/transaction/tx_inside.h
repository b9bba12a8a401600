/* What the files of a transaction share. No other file includes it. */
#ifndef MADKV_CLIENT_TX_INSIDE_H
#define MADKV_CLIENT_TX_INSIDE_H

#include "client/transaction/tx.h"
#include "client/transaction/tx_table.h"
#include "wire/base/random.h"
#include "wire/kv/snapshot.h"

/* How much of the earlier runs' queries a read takes along. An answer that is too large lowers it. */
enum tx_prefetch {
    TX_PREFETCH_ALL,
    TX_PREFETCH_KEYS, /* ranges without values: that is enough to make a new snapshot certain */
    TX_PREFETCH_NONE,
};

/* A *query* is a key or an encoded SCAN. */
struct tx_run {
    struct tx_table conditions; /* kind, version and value */
    struct tx_table reads;      /* keys that the function has seen: value and version */
    struct tx_table ranges;     /* ranges likewise, by their start: key, and the guard as value */
    uint64_t range_keys, range_bytes; /* that those guards cover */
    struct tx_table writes;           /* kind, value, amount and life */
    struct tx_table asked;            /* the function's queries */
    struct tx_table fetched;          /* queries with their answers, all of the run's moment */
    size_t prefetched;                /* so many of those came with the snapshot */
    enum tx_prefetch prefetch;
    struct tx_table contended; /* keys at which other transactions queue */
    struct buf *views;         /* of its snapshot; NULL: it has none */
    wire_time fetched_at;      /* when the last read of the present was answered */
    wire_time renewed_at;      /* when it last asked the leaders to keep the snapshot */
    const char *loss;          /* why it has just lost a snapshot, for people; or NULL */
    bool has_paused;           /* for so long that its snapshot may have ended */
    bool is_outdated;          /* the last answer from the snapshot has old values */
    bool stays;                /* at its moment: it has failed to move to the present */
    unsigned present_reads;    /* calls that have checked the earlier reads */
    uint64_t guard_cost;       /* keys that these have checked */
    wire_time since;           /* when the function began */
    bool reads_present;        /* it opens no snapshot merely to save work */
    bool has_conflict, is_committing;
};

/* The read at hand. */
struct tx_reading {
    enum tx_status (*advance)(struct tx *self); /* goes on after each answer */
    struct tx_table given;                      /* the keys; or the range, and its rest as value */
    struct tx_table sent;                       /* the queries of the call under way */
    size_t wanted;                              /* the first so many of them are no prefetch */
    size_t wanted_max;                          /* more were too large for one answer */
    enum wire_read_mode mode;                   /* of that call */
    bool is_checked;          /* the snapshot was asked about its prefetched values */
    bool renews;              /* that call is to reach all partitions */
    struct wire_writer pairs; /* the result */
};

struct tx_retry {
    unsigned runs;            /* that have begun */
    unsigned lost_commits;    /* how many */
    unsigned vain_runs;       /* since it last added a turn, or paused */
    bool tries_present;       /* the next run reads the present */
    bool has_remedy;          /* the next run does something new against the conflict */
    wire_time pause;          /* that is due before the next run */
    wire_time pause_max;      /* of the next pause */
    wire_time notice_at;      /* or WIRE_NEVER */
    struct wire_writer cause; /* of the last conflict, in words */
    struct tx_table turns;  /* keys for which each run takes a turn; ascending, against deadlocks */
    struct tx_table joined; /* of those, the ones whose queue it is in, in the same order */
    size_t kept;            /* it leaves all but so many of those queues */
    size_t granted;         /* turns that the next run has so far */
    wire_time held_since;   /* it has had turns since then; WIRE_NEVER: it has none */
    wire_time out_until;    /* it takes no turn before */
    unsigned long_losses; /* runs that it has lost in these turns, once it had held them for long */
    uint64_t ticket, hold_ms; /* as in struct wire_turn */
    bool is_ending;           /* no run follows */
};

struct tx {
    wire_time now, deadline;
    struct wire_random random;
    bool is_old_service;      /* a server has refused READ */
    bool wants_snapshot;      /* the next read without one opens one */
    bool needs_all;           /* a snapshot of one partition has not been enough */
    struct tx_table expected; /* the queries of earlier runs */
    struct tx_run run;
    struct tx_reading reading;
    struct tx_retry retry;

    struct tx_step step;
    enum tx_status (*hear)(struct tx *self, struct span answer); /* takes the step's answer */
    size_t sent_conditions;          /* the run had so many when the step was made */
    size_t which;                    /* as in struct tx_report */
    struct wire_writer problem, key; /* likewise */
    struct wire_writer body, inner;  /* scratch */
    struct wire_writer made;         /* of wire_effect_apply */
    struct wire_check check;         /* of the last call; it comes last, and is not zeroed */
};

/* An answer to a LOOK or a CHECK. */
struct tx_checked {
    enum wire_check_outcome outcome;
    size_t which;
    struct wire_reader items;
};

/* --- tx.c: guards and calls --- */
void tx_run_clear(struct tx_run *run);
/* Notes the problem, and returns the status. */
enum tx_status tx_fail(struct tx *self, enum tx_status status, const char *problem);
enum tx_status tx_bad_answer(struct tx *self);
/* Returns TX_OK if the commit has room for so many more guards. */
enum tx_status tx_need_guards(struct tx *self, size_t more);
/* These begin self->check: with the conditions, and with those and the guards of all reads. */
void tx_guard_conditions(struct tx *self);
void tx_guard_all(struct tx *self);
/* Makes a step of self->check. mode: of a READ. */
enum tx_status tx_send(struct tx *self, enum wire_kv_op op, enum wire_read_mode mode,
                       enum tx_status (*hear)(struct tx *self, struct span answer));
/* Lets the step's call fail after that time, so that `hear` gets no bytes. */
void tx_make_advice(struct tx *self, wire_time timeout);
struct tx_checked tx_open_checked(struct span answer);
/* That guard of tx_guard_all has failed. */
enum tx_status tx_blame(struct tx *self, size_t which);

/* --- tx_write.c --- */
struct wire_effect tx_effect_of(const struct tx_entry *write);
/* Applies a write to *content, whose value is then good until the next such call. */
enum tx_status tx_apply(struct tx *self, struct wire_effect write, struct wire_content *content);

/* --- tx_retry.c --- */
/* Ends the run, since that entry of `reads` or `ranges` has changed. Returns TX_CONFLICT. */
enum tx_status tx_lose(struct tx *self, const struct tx_entry *read, bool at_write);
/* Ends the run if its commit would jump a queue. Returns true then. */
bool tx_yields(struct tx *self);

#endif
