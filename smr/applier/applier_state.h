/* What the files applier*.c share. No other file includes it. */
#ifndef MADKV_SMR_APPLIER_STATE_H
#define MADKV_SMR_APPLIER_STATE_H

#include "smr/applier/applier.h"
#include "smr/calls.h"
#include "smr/events.h"
#include "smr/applier/image.h"
#include "smr/applier/pause.h"
#include "smr/applier/session.h"
#include "smr/lag/steps.h"
#include "wire/log/batch.h"
#include "wire/base/histogram.h"

struct waiting_read {
    uint64_t tag;     /* the API's name for it */
    wire_slot index;  /* answered once this is applied, ... */
    wire_slot after;  /* ... and this one, which is later if the machine has put it off */
    uint64_t until;   /* as in READ_AT */
    uint64_t tries;   /* how often the machine has said "not now" */
    bool follows;     /* as in READ_AT: this replica does not lead */
    bool scans;       /* it may read much */
    uint64_t time_ms; /* log time when it came, as in smr_machine_ops.query */
    struct buf *body; /* the query */
};

/* A chosen slot that came before its turn. */
struct early_slot {
    wire_slot slot;    /* which */
    uint64_t at;       /* as CHOSEN said ... */
    uint64_t made;     /* ... likewise */
    bool is_behind;    /* ... likewise */
    struct buf *batch; /* NULL: an empty place */
};

/* A batch while it is applied. */
struct open_batch {
    struct buf *bytes;        /* NULL: the applier is between two batches */
    struct wire_batch rest;   /* its commands that are still to be applied */
    struct smr_moment moment; /* of the first of them */
    uint64_t step_ms;         /* the log time that it added */
    uint64_t features;        /* in use before it */
    bool is_ours;             /* this process answers its calls */
    bool has_yielded;         /* its last command has ended the step */
    bool has_empty_command;   /* so far */
};

/* What the applier keeps for the comparison of replicas. */
struct digests {
    struct wire_digest_body newest; /* slot 0: none was taken */
    uint64_t batch;                 /* checksum of the last applied batch; 0: unknown */
    uint64_t log;                   /* running hash of the batches of this interval; 0: unknown */
    bool has_interval_ended;        /* the next batch begins another interval */
    wire_time repeat_at;            /* when to send the newest one again */
    wire_slot idle_slot;            /* `applied` when it was last sent again */
};

/* What the state has room for. Zero-initialised: everything. */
struct applier_limit {
    bool is_full;             /* it cannot grow */
    uint64_t value_bytes_max; /* it has no room for larger values; 0: it has */
};

struct applier {
    struct wire_sender self;       /* how it signs */
    uint64_t life;                 /* see smr_life */
    struct smr_machine machine;    /* the state */
    struct smr_sessions *sessions; /* likewise */
    uint64_t log_time_ms;          /* replicated: the sum of the batches' elapsed times */
    struct smr_authorship last;    /* replicated: who made the last batches */
    wire_time timed_at;            /* log time had that value by this local time; 0: unknown */
    uint64_t features;             /* likewise: in use in the group (wire/log/feature.h) */
    struct smr_pause pause;        /* likewise: in force in the group */
    struct smr_kept_answers kept;  /* answers held back during the pause */
    struct digests digests;        /* see applier_digest.c */
    struct smr_calls held;       /* commands that the machine told "not now", to be ordered again */
    uint64_t turns;              /* the machine's, as it last said */
    bool turned;                 /* `turns` has changed since `held` was checked */
    wire_time told_preferred_at; /* when PREFERRED was last sent */
    uint8_t told_preferred;      /* the value that it had */
    uint8_t preferred; /* part of the state: 1 + the replica that is to lead; 0: any may */
    bool
        has_one_reader; /* only an elected leader may read without a time limit; not so in a chain or QuePaxa */
    wire_time tick_due;     /* when a paused group needs its next tick; WIRE_NEVER: none */
    wire_time freeze_until; /* a backup blocks applying until the freeze, or this time */
    wire_slot given_slot;   /* the last one whose state was frozen for a backup */
    wire_time unread_until; /* no checkpoint begins before, so that the last one can be read */
    wire_slot applied;      /* all slots up to it are in the state */
    struct open_batch open; /* the next slot, if a part of it is in the state, too */
    wire_slot foreign;      /* last applied slot that this process may not have proposed */
    struct early_slot early[WIRE_FEED_SLOTS]; /* by slot modulo size; none is further ahead */
    wire_slot reported;                       /* last APPLIED sent */
    size_t unreported_bytes;                  /* of batches applied since */
    wire_time flush;                          /* see smr/config.h */
    wire_time company;                        /* see smr/config.h */
    wire_slot saved;                          /* all slots up to it are in a durable checkpoint */
    wire_slot reported_saved;                 /* as the last APPLIED said */
    struct smr_checkpointing checkpointing;   /* when to begin one */
    size_t log_bytes;                         /* of batches applied since the last freeze */
    uint8_t replica_count;                    /* r */
    bool froze;                               /* a checkpoint was begun in this life */
    bool is_behind;              /* many slots are chosen that are still to be applied */
    bool awaits_flush;           /* the next checkpoint is frozen, and waits for the own log */
    struct buf *image;           /* of the checkpoint being written; NULL: none is */
    wire_time look_at;           /* when to check the free disk space next */
    size_t looked_bytes;         /* unsaved_bytes() at the last look */
    uint64_t room;               /* free bytes of the disk, as of then, and ... */
    uint64_t reserved;           /* ... the part of them that the base has allocated already */
    uint64_t need;               /* free bytes that the next checkpoint needs */
    uint64_t spare;              /* free bytes in the base's file beyond that need */
    struct smr_base_space space; /* as of then; all 0 if the base has no file */
    struct applier_limit reported_limit; /* as the last APPLIED said */
    uint64_t saved_live;     /* the machine's live_bytes in the last durable checkpoint ... */
    uint64_t frozen_live;    /* ... and in the one being written */
    bool has_shrunk;         /* the base could give disk space back after a checkpoint */
    bool in_a_hurry;         /* the disk has little room: begin a checkpoint now */
    bool refused;            /* the last checkpoint found no room */
    bool is_idle;            /* the checkpointer has answered the last request */
    uint64_t attempt;        /* the number of that request */
    wire_slot frozen;        /* the slot of the checkpoint being written */
    size_t frozen_bytes;     /* its changed bytes */
    size_t image_size;       /* of the last checkpoint's image */
    wire_time retry;         /* when to request that checkpoint again */
    wire_slot installing;    /* the snapshot that becomes the base just now; 0: none */
    wire_time install_retry; /* when to repeat INSTALL */
    bool pressed;            /* the API was told to refuse writes */
    bool starved;            /* the reason: the disk is too full for a larger checkpoint */
    bool reads_first;        /* reads had the first turn when the API last made room */
    bool serves;             /* see smr_applier_serve */
    bool has_gathered;     /* reads wait for the end of this step, to wait for the disk together */
    uint64_t scanned;      /* the machine's scanned_bytes, as it last said */
    uint64_t step_scanned; /* of them, in this step */
    uint64_t call_scanned; /* of them, for the call whose result is next */
    wire_time gap;         /* between two writes, as the API was told; 0: none */
    uint64_t frozen_commands;       /* counters.applied_commands at the last freeze */
    wire_time checkpoint_took;      /* the last one */
    wire_time index_at;             /* the machine reads nothing more into its index before */
    wire_time pressed_at;           /* when the API was last told */
    wire_time chore_due;            /* when the next chore is due; WIRE_NEVER: there is none */
    uint64_t divisions;             /* the machine's count when DIVISION was last sent */
    wire_time divided_at;           /* when that was */
    wire_slot chore_slot;           /* `applied` when the last chore was requested */
    size_t session_count_max;       /* see smr/config.h */
    const char *broken;             /* why this process cannot go on; NULL: it can */
    wire_time report_deadline;      /* when to repeat APPLIED: a full queue may have dropped it */
    struct waiting_read *reads;     /* in order of arrival */
    size_t read_count;              /* how many */
    size_t read_capacity;           /* room at reads */
    uint64_t given;                 /* bytes of answers, in this life ... */
    uint64_t taken;                 /* ... of them, those that the API has taken */
    size_t untaken_max;             /* see smr/config.h */
    wire_time given_at;             /* the last of them that found room was given */
    wire_time busy_until;           /* until then, clients other than watchers count as active */
    wire_time watch_turn;           /* no watch is woken before */
    uint64_t watch_work;            /* the machine's for watches, as it last said */
    struct wire_writer answer;      /* scratch */
    wire_time now;                  /* of the message at hand; results carry it */
    wire_time frozen_at;            /* when the checkpoint being written was begun */
    wire_time saved_at;             /* when the last one became durable; 0: none in this life */
    struct wire_histogram learn_us; /* stage of a call: from chosen to here */
    struct wire_histogram checkpoint_us; /* from freezing a state to its being durable */
    struct smr_events events;            /* what happened lately */
    struct smr_steps steps;              /* of this thread */
    struct smr_counters counters;
};

/* Bytes of changes that no durable checkpoint holds yet. */
static inline size_t applier_unsaved_bytes(const struct applier *self)
{
    if (self->machine.base == NULL)
        return 0;
    return self->frozen_bytes + smr_summarize(&self->machine).unsaved_bytes;
}

/* Returns true if the checkpoint under way has found no room. */
static inline bool applier_is_failing(const struct applier *self)
{
    return self->image != NULL && self->refused;
}

/* Smaller answers need no room: the API's limit of open calls bounds their sum. */
static inline bool applier_is_large(const struct applier *self, const struct buf *answer)
{
    return buf_span(answer).size > self->untaken_max / (2 * (size_t)WIRE_API_CALLS_MAX);
}

/* --- applier_slots.c: chosen slots, put in order ---------------------------------------------- */

void applier_receive_chosen(struct applier *self, const struct wire_message *message,
                            struct smr_out *out);
/* Goes on with the open batch, and applies the slots that came early and are next in order now. */
void applier_apply_early(struct applier *self, struct smr_out *out);
void applier_drop_early(struct applier *self);

/* --- applier_batch.c -------------------------------------------------------------------------- */

/* Makes the next slot the open batch. */
void applier_open_batch(struct applier *self, struct buf *bytes);
/* Applies the rest of the open batch. Returns false if it stays open, because the API must first
 * take its large answers. Until it is closed, the state is that of no slot: reads may use it, but
 * no checkpoint and no digest. */
bool applier_apply_batch(struct applier *self, struct smr_out *out);
void applier_tell_features(struct applier *self, struct smr_out *out);
/* Sends the API the RESULT of a call, and returns that message. */
struct wire_message *applier_send_result(struct applier *self, struct smr_out *out, uint64_t tag,
                                         enum wire_status status, struct buf *body);

/* --- applier_digest.c: hashes that replicas compare ------------------------------------------- */

/* Returns a hash of the whole replicated state. */
uint64_t applier_state_digest(const struct applier *self);
/* Call after each batch. step_ms: the log time that it added. */
void applier_digest_batch(struct applier *self, struct span bytes, uint64_t step_ms,
                          bool has_empty_command, struct smr_out *out);
/* Sends the acceptor the newest digest again, once a second. */
void applier_repeat_digest(struct applier *self, wire_time now, struct smr_out *out);

/* --- applier_checkpoint.c --------------------------------------------------------------------- */

void applier_checkpoint_if_due(struct applier *self, wire_time now, struct smr_out *out);
void applier_try_again(struct applier *self, wire_time now, struct smr_out *out);
void applier_freeze_for_backup(struct applier *self, wire_time now, struct smr_out *out);
void applier_receive_checkpointed(struct applier *self, wire_time now,
                                  const struct wire_message *message, struct smr_out *out);
void applier_receive_order(struct applier *self, wire_time now, const struct wire_message *message,
                           struct smr_out *out);
void applier_receive_flushed(struct applier *self, wire_time now, wire_slot slot,
                             struct smr_out *out);
void applier_receive_save(struct applier *self, wire_time now, const struct wire_message *message,
                          struct smr_out *out);

/* --- applier_room.c: room for unsaved changes ------------------------------------------------- */

void applier_look_for_room(struct applier *self, wire_time now);
/* The machine's live_bytes, or 0 if it has no pairs. */
uint64_t applier_live_bytes(const struct applier *self);
/* The base now holds a checkpoint with so much live data. */
void applier_note_saved_live(struct applier *self, uint64_t live_bytes);
/* Bytes in the base's file that new pairs can use. */
uint64_t applier_reusable_bytes(const struct applier *self);
bool applier_must_wait(struct applier *self);
struct applier_limit applier_limit_of(const struct applier *self);
/* Returns the free bytes of the disk that the log has to leave to the next checkpoint. */
uint64_t applier_unreserved_need(const struct applier *self);
/* Returns true if a checkpoint that is only to make room would take more than it frees. */
bool applier_spares_view(const struct applier *self);
void applier_press(struct applier *self, wire_time now, struct smr_out *out);
/* Returns true if the API was told to slow or refuse writes until a checkpoint is done. */
bool applier_holds_writes_back(const struct applier *self);
/* Returns how long the last checkpoint took, or the present one so far if that is longer. */
wire_time applier_checkpoint_time(const struct applier *self, wire_time now);

/* --- applier_restore.c ------------------------------------------------------------------------ */

void applier_restore(struct applier *self);
void applier_receive_staged(struct applier *self, wire_time now, const struct wire_message *message,
                            struct smr_out *out);
void applier_send_install(struct applier *self, wire_time now, wire_slot slot, bool yes,
                          struct smr_out *out);
void applier_receive_installed(struct applier *self, const struct wire_message *message,
                               struct smr_out *out);

/* --- applier_pause.c: a paused group (smr/applier/pause.h) -------------------------------------------- */

/* PAUSE and RESUME. Returns what the answer has as `session`. */
uint64_t applier_pause(struct applier *self, const struct smr_moment *moment,
                       const struct wire_command *command);
/* Ends a pause that has timed out by log time. */
void applier_expire_pause(struct applier *self);
/* Sends the answer to a command, or keeps it back. */
void applier_answer(struct applier *self, const struct wire_command *command,
                    const struct smr_kept_answer *answer, struct smr_out *out);
/* Sends what was kept back, unless the group is still paused. */
void applier_answer_kept(struct applier *self, struct smr_out *out);
/* While the group is paused something is ordered now and then, so that log time moves on. */
void applier_tick(struct applier *self, wire_time now, struct smr_out *out);

/* --- applier_chores.c ------------------------------------------------------------------------- */

/* Asks the API for the machine's next chore, if one is due. */
void applier_do_chore(struct applier *self, wire_time now, struct smr_out *out);
/* Has the machine go on with its index, if it has work and has rested. */
void applier_index(struct applier *self, wire_time now);
/* Returns when to do so next; WIRE_NEVER: it has no work. */
wire_time applier_index_deadline(const struct applier *self);
/* Sends the API the machine's division when it has changed, and once a second. */
void applier_tell_division(struct applier *self, wire_time now, struct smr_out *out);

/* --- applier_prefer.c: a preferred leader (smr/proposer/prefer.c) ----------------------------- */

enum wire_status applier_prefer(struct applier *self, const struct wire_command *command);
/* Tells the proposer which replica it is, if that has changed, and now and then. */
void applier_tell_preferred(struct applier *self, wire_time now, struct smr_out *out);

/* --- applier_figures.c ------------------------------------------------------------------------ */

void applier_figures(const void *role, wire_time now, struct wire_writer *out);

/* --- applier_held.c: calls that the machine told "not now" ------------------------------------ */

/* Holds a command that this replica proposed, to order it again later. */
void applier_hold(struct applier *self, const struct wire_command *command);
/* SUBMIT of the API: orders a command although the disk is full, or refuses it. */
void applier_receive_appeal(struct applier *self, const struct wire_message *message,
                            struct smr_out *out);
/* Tells the machine that the session table has refused the command for good. */
void applier_drop(struct applier *self, const struct wire_command *command);
/* Returns true if the command's predecessor is among the newest `count` held ones. No replicated
 * state may depend on this. */
bool applier_holds_predecessor(const struct applier *self, const struct wire_command *command,
                               size_t count);
/* Call after each command. Retries the waiting reads if the machine has released something. */
void applier_take_turn(struct applier *self, struct smr_out *out);
/* Call after each batch. Orders again the held commands that may go on. */
void applier_order_held(struct applier *self, struct smr_out *out);
/* Sends a blocked read through the log if that gets it a turn, and then returns true. */
bool applier_order_read(struct applier *self, const struct waiting_read *read, struct smr_out *out);

/* --- applier_watch.c: queries that wait for a change ------------------------------------------ */

/* Tells the machine's watches that `applied` has changed. */
void applier_reach(struct applier *self);
/* Notes that a client is active, unless the read is a watch. */
void applier_note_read(struct applier *self, struct span query);
/* PARK. */
void applier_park(struct applier *self, const struct wire_message *message);
/* Hands some due watches back to the API, as the pacing allows. */
void applier_wake_watches(struct applier *self, wire_time now, struct smr_out *out);
/* When to do so next; WIRE_NEVER: there is none. */
wire_time applier_watch_deadline(const struct applier *self);

/* --- applier_reads.c -------------------------------------------------------------------------- */

/* READ_AT: answers the query, or keeps it until it can be answered. */
void applier_receive_read(struct applier *self, const struct wire_message *message,
                          struct smr_out *out);
/* Answers the waiting reads that can be answered now; also amid a batch. */
void applier_answer_waiting(struct applier *self, struct smr_out *out);
/* Returns true if the API has taken enough answers for the applier to give another. The size of an
 * answer is unknown in advance. */
bool applier_has_room(const struct applier *self);
/* Call it after the machine has run a call. */
void applier_count_scans(struct applier *self);
/* Returns true if this step has scanned enough. Further scans wait until the applier has taken its
 * other messages. */
bool applier_yields(const struct applier *self);
/* The API has taken the answers up to there. */
void applier_make_room(struct applier *self, uint64_t taken, struct smr_out *out);

#endif
