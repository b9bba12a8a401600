/* The state of a role, which the files role*.c share. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_ROLE_INSIDE_H
#define MADKV_CLIENT_REDIS_ENGINE_ROLE_INSIDE_H

#include "client/redis/engine/rules/role.h"
#include "wire/base/random.h"

enum role_state { ROLE_FOLLOWING, ROLE_CLAIMING, ROLE_LOADING, ROLE_STARTING, ROLE_SERVING };

enum role_round {
    ROUND_IDLE,
    ROUND_CUTTING,
    ROUND_POSTPONED, /* it is oversized, and is cut again after the snapshot under way */
    ROUND_COMMITTING,
    ROUND_PENDING, /* it is oversized, and its records wait for the switch to its snapshot */
    ROUND_UNDOING,
};

enum role_snapshot_step {
    SNAPSHOT_NONE,
    SNAPSHOT_WRITING,   /* the engine writes it */
    SNAPSHOT_UPLOADING, /* its pieces go to the store */
    SNAPSHOT_SWITCHING, /* the manifest that names it is on its way */
};

struct role_snapshot {
    enum role_snapshot_step step; /* how far it is */
    wire_time retry_at;           /* none begins earlier */
    bool follows_failure;         /* the last one failed, or did not fit */
    uint64_t round;               /* the round whose cut began it, counted from 1 as view.rounds */
    uint64_t offset;              /* of the log file at its moment; a record ends there */
    bool is_placed;               /* the records up to `offset` are written; then: */
    uint64_t first_record;        /* the first one behind it */
    uint64_t skipped_bytes;       /* of all before that one */
    wire_time work;               /* term.work at its moment */
    uint64_t size;                /* of UPLOADING: bytes of the snapshot */
    uint64_t uploaded;            /* likewise: pieces so far */
};

/* The deletion of garbage on full disks. */
struct role_relief {
    uint64_t call;               /* reads the manifest, or deletes; 0: none */
    bool deletes;                /* which of the two */
    wire_time at;                /* the next reading is due */
    struct engine_value guard;   /* the manifest as it was read; empty: it has to be read */
    struct engine_manifest left; /* its kept_piece and kept_record count up */
};

/* All that belongs to one time as the owner, from the claim on. */
struct role_term {
    struct engine_value token;       /* the owner pair */
    struct engine_manifest manifest; /* as stored, or as the call in flight writes it */
    struct engine_head head;         /* likewise */
    wire_time claimed_at;            /* when the claim was sent */
    struct engine_value state;       /* the state pair, as the last call has written it */
    enum engine_stage stage;         /* the stage in that pair */
    uint64_t claim_call;             /* each such member is a call in flight; 0: none */

    uint64_t lease_call;             /* renews the lease */
    wire_time renew_at;              /* the next one is due */
    struct engine_figures figures;   /* as the engine last told them */
    struct engine_figures published; /* as they were last sent to the store */
    uint64_t figures_call;           /* does that */

    uint64_t load_call;       /* reads pieces or records */
    wire_time load_at;        /* the next one is due */
    struct calls_fetch fetch; /* those that are left */
    uint64_t loaded_bytes;    /* of the snapshot */
    wire_time started_at;     /* when the engine was told to start */

    enum role_round round;  /* how far it is */
    bool wants_round;       /* although no reply may be held */
    uint64_t round_call;    /* writes a record, or checks the guards */
    uint64_t next_record;   /* above head.end only within a group */
    uint64_t log_begin;     /* bytes of the log file before it are in the stored snapshot */
    uint64_t folder_bytes;  /* config.folder_bytes, or more if this owner has loaded more */
    bool is_oversized;      /* the round fits only with a new snapshot (role.h) */
    uint64_t position;      /* bytes of the log file before it are in records */
    uint64_t cut;           /* size of the log file at the last ping */
    wire_time waits_since;  /* for the store, or for a snapshot */
    wire_time gather_until; /* the next cut waits at most so long for the last round's clients */
    bool is_abandoned;      /* see role_abandon */
    wire_time work;         /* about so long a replay of the log takes */

    struct role_snapshot snapshot; /* the one under way */
    uint64_t upkeep_call;          /* writes the manifest, and pieces or deletions with it */
    wire_time upkeep_at;           /* when that was sent; without one: when the next is due */
    uint64_t old_record;           /* records before it may be deleted */
    uint64_t aging_record;         /* becomes `old_record` ... */
    wire_time aged_at;             /* ... at this time */
    struct engine_head recent; /* an earlier head, less than keep_bytes before the current one */
    uint64_t surplus_record;   /* more than keep_bytes follow the records before it */
};

struct role {
    struct role_config config;     /* as given */
    struct role_view view;         /* for the caller */
    enum role_state state;         /* changes only in role_become */
    struct wire_random random;     /* makes tokens */
    wire_time now;                 /* of the event at hand */
    wire_time deadline;            /* during role_work: the earliest time that is not due yet */
    uint64_t look_call;            /* of a follower: reads owner, manifest and head */
    uint64_t search_call;          /* looks for records before an engine is founded */
    uint64_t found_call;           /* founds it without a claim */
    uint64_t alarm_call;           /* writes the stage ENGINE_FORWARDS */
    wire_time alarm_at;            /* that call is due, if there is still no owner */
    enum engine_stage next_stage;  /* the stage that a claim writes, by the last look */
    uint64_t resign_call;          /* removes the owner pair */
    wire_time looked_at;           /* when the last look ended */
    wire_time claim_at;            /* no claim is made earlier */
    struct role_news news;         /* as last told */
    bool asks_restore;             /* role_take_restore is to come */
    bool is_restored;              /* no restore can be under way any more */
    struct role_relief relief;     /* of any state */
    bool has_existed;              /* pairs of the engine were seen, so it is never founded anew */
    bool has_warned;               /* that this process cannot become the owner */
    bool has_said_wait;            /* a line has told that it waits for a restore or an import */
    bool is_ending;                /* it claims no more */
    struct role_term term;         /* zero while following */
    TAILQ_HEAD(, outbox) outboxes; /* of an owner's links */
    struct wire_writer record;     /* scratch: the next record */
    uint8_t chunk[ENGINE_CHUNK_BYTES]; /* scratch: bytes of a file */
};

/* --- role.c ----------------------------------------------------------------------------------- */

void role_become(struct role *self, enum role_state state);
/* Returns true if that time has come. Else role_work will be called again by then. */
bool role_is_due(struct role *self, wire_time at);
/* Begins a call that holds only while this process is the owner. */
void role_require_token(struct role *self);
/* Returns true if the call held. Else the process is no longer the owner. */
bool role_has_held(struct role *self, const struct calls_answer *answer);
void role_say(struct role *self, bool is_warning, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Stops being the owner, if it is one. */
void role_resign(struct role *self);
/* Stops being the owner, and lets the other processes claim first. */
void role_give_up(struct role *self, const char *why);
/* Stops being the owner, and ends the process. */
void role_fail(struct role *self, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* --- role_state.c ----------------------------------------------------------------------------- */

/* Adds the owner's state pair to the call. */
void role_put_state(struct role *self, enum engine_stage stage);
/* Adds to the call that resigns what the state pair has to say afterwards. */
void role_leave_state(struct role *self);
/* A look has found neither an owner, nor a manifest, nor a head. */
void role_take_absence(struct role *self);
/* Takes the state pair of a look, after view.owner. can_own: this process could claim. */
void role_take_state(struct role *self, struct span stored, bool can_own);

/* --- role_load.c ------------------------------------------------------------------------------ */

void role_begin_load(struct role *self);
void role_work_on_load(struct role *self);
void role_take_load(struct role *self, struct calls_answer *answer);
/* The engine runs, and the manifest names its version. */
void role_begin_serving(struct role *self);

/* --- role_round.c ----------------------------------------------------------------------------- */

void role_work_on_round(struct role *self);
void role_take_round(struct role *self, const struct calls_answer *answer);
/* The store has the whole round. */
void role_release(struct role *self);

/* --- role_snapshot.c -------------------------------------------------------------------------- */

/* Returns true if the next round should ask the engine for a snapshot. */
bool role_needs_snapshot(struct role *self);
/* The next ping asks the engine for a snapshot. */
void role_begin_snapshot(struct role *self);
/* Returns true if the folder holds the stored snapshot and the log up to the cut. */
bool role_cut_fits(const struct role *self);
/* Sets view.is_full. */
void role_note_if_full(struct role *self);
/* Returns true if the manifest is about to switch to a snapshot. No round begins meanwhile. */
bool role_is_switching(const struct role *self);
/* Returns true if commands have to wait for the snapshot under way, which shortens the log. */
bool role_is_crowded(const struct role *self);
/* Call it whenever all bytes before term.position are in stored records. */
void role_place_snapshot(struct role *self);
/* Sends the effects that were added to the call, together with the next manifest. */
void role_write_manifest(struct role *self, struct engine_manifest next);
void role_work_on_upkeep(struct role *self);
void role_take_upkeep(struct role *self, const struct calls_answer *answer);

/* --- role_relief.c ---------------------------------------------------------------------------- */

void role_work_on_relief(struct role *self);
void role_take_relief(struct role *self, struct calls_answer *answer);

#endif
