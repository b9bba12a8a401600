/* Live migration of hash slots, by iterative pre-copy with a short write freeze at the end. A
 * *move* passes slots from one partition, the *source*, to another, the *target*.
 *
 * Each partition knows its *share*, the slots that it owns, by its own log. The source gives before
 * the target takes, so a slot never has two owners. The target's leader drives a move
 * (server/coordinator/mover.h), and server/machine/kv_move.h has the rules for the state.
 *
 *     MOVE    plain    [step, id, ...]                      answer   share
 *     COPY    command  [id, copies, page]                   answer   share
 *     PAGE    query    [id, bytes, bookmark]                answer   share, page
 *     SHARE   query    no bytes                             answer   share
 *
 * Each is the body of an op of its own (wire/kv/kv.h). MOVE and COPY need the feature SLOTS, which
 * the first move asks for. Any client may ask SHARE; older servers answer MALFORMED.
 *
 * The managers (wire/cluster/shape.h)
 *   - name each move with an id above all earlier ones, and keep a partition in one move at a time.
 *     The leaders of all partitions ask for their ERRAND once a second.
 *   - keep source and target in use until MOVED. An emptied partition then retires
 *     (wire/kv/lifecycle.h): until it is absent, others may ask it for its commit decisions.
 *   - turn tags on only while there is one partition. Its servers need no command for that: they
 *     own all keys under either rule, and learn the rule with their first move.
 *   - tell a new disk how its partition began, the same for all of its replicas for ever
 *     (server/machine/kv_machine.h): as one of the founded partitions, with or without tags; or later, also
 *     when it was emptied and founded anew, and then it owns nothing.
 *   - let no partition move whose servers keep their data in memory only: after a restart it would
 *     own its founded slots again.
 *
 * A client
 *   - finds WIRE_MOVED as the payload of a WRONG_GROUP from a partition that has taken part in a
 *     move, began later, or has tags. That refusal is in the session table: the call was not
 *     applied and never will be under that number, even if it was in doubt. The client learns the
 *     shape and sends the call to the owner under a new number, also a CHECK whose keys lie apart.
 *     The table follows some milliseconds behind the servers, so the same refusal may come again.
 *     A WRONG_GROUP without that payload settles no doubt.
 *   - sends a write that is in doubt to the same partition until it has an answer, whatever the
 *     table says meanwhile.
 *   - ends an ask (client_core_ask) that gets WIRE_MOVED as FAILED, WRONG_GROUP, and learns the
 *     shape before it fails an ask for a partition that it does not know. Movers and conductors
 *     rely on both.
 *   - names in each SCAN, and in each WATCH of a prefix, the share that it expects of the
 *     partition: `share` is wire_slots_hash of it. A partition with another share refuses,
 *     unless a SCAN expects all slots and stays within one key or tag of that partition. 0, as
 *     older clients ask, means the founded share, and a later partition always refuses it: send 0
 *     only while the cluster has never had another number of partitions. WIRE_SHARE_ANY is for a
 *     client without a table. After a refusal a scan drops the pages that it has not merged, and
 *     goes on behind the last key that it returned.
 *   - begins a watch anew, with RESET, when its key has another owner, or the share of a partition
 *     that its prefix watches has changed. A place from before a move of its keys is answered CUT.
 *
 * Backups and salvage: a state may hold *foreign* pairs, whose slots it does not own. They are to
 * be left out, but for the moment between GIVE and OWN, when no partition owns the slots: then the
 * target, in the phase TAKES, has them all. kv_store_share reads the share of an image.
 *
 * Figures. kv.records, kv.bytes and kv.expiring_records count own pairs only.
 *     kv.slots                   owned
 *     kv.foreign_records         copies that are not owned yet, or given and not yet purged
 *     kv.parting_calls           of the last hour of log time, with keys in several hash slots ...
 *     kv.parting_calls_tagged    ... and those of them whose keys would part even with tags
 *     move.phase                 text: none, offers, gave, takes, took; the next five unless none
 *     move.id, move.partition, move.slots     which move, with which partition, of how many slots
 *     move.read_bytes, move.total_bytes       of a target: how much of the source it has read
 *     mover.waits                text, at the target's leader: what holds the move up, or "nothing"
 *     mover.moves, mover.broken_off, mover.held_us_max    since this process began */
#ifndef MADKV_WIRE_MOVE_H
#define MADKV_WIRE_MOVE_H

#include "wire/base/slots.h"

/* The payload of a WRONG_GROUP that settles a call. */
#define WIRE_MOVED span_text("moved")
/* In place of the hash of a share: whatever the partition owns. */
#define WIRE_SHARE_ANY UINT64_MAX

/* Some pairs of a state, counted. */
struct wire_tally {
    uint64_t records;  /* how many */
    uint64_t bytes;    /* of their keys and stored values */
    uint64_t expiring; /* those with an expiry */
};

/* A key by value. Zero-initialised it lies before all keys. */
struct wire_cursor {
    uint16_t size;                     /* bytes */
    uint8_t bytes[WIRE_KEY_BYTES_MAX]; /* the last key that is done */
};

static inline struct span wire_cursor_key(const struct wire_cursor *self)
{
    return span_of(self->bytes, self->size);
}

void wire_cursor_set(struct wire_cursor *self, struct span key);

/* A renewal copies the pairs that expire within so much of the source's log time. */
enum { WIRE_RENEW_AHEAD_MS = 10000 };

/* How far a copy is. It goes once over all pairs of the source, the *walk*, and in between over the
 * keys that changed during a *round*. After a RENEW it goes over the pairs that expire soon, in the
 * order of their expiries: the *renewal*. Zero-initialised it has not begun. */
struct wire_bookmark {
    struct wire_cursor walked;  /* the walk has passed this key */
    bool has_walked;            /* it has passed all keys */
    uint64_t round;             /* the last round whose keys are being copied, or are copied */
    bool is_amid_round;         /* some are left, ... */
    struct wire_cursor noted;   /* ... behind this one */
    bool is_renewing;           /* there was a RENEW. Since then all pairs were copied ... */
    uint64_t renewed_ms;        /* ... that expire before this log time of the source, ... */
    struct wire_cursor renewed; /* ... or at that time, up to this key */
};

/* A partition's phase in the last move that it knows of. */
#define WIRE_MOVE_PHASES(X)                                                                        \
    X(NONE, "none")     /* there was none, or it was broken off */                                 \
    X(OFFERS, "offers") /* source: it still owns the slots, and notes their changes */             \
    X(GAVE, "gave")     /* source: they are gone for good */                                       \
    X(TAKES, "takes")   /* target: it collects copies, and shows none of them */                   \
    X(TOOK, "took")     /* target: it owns the slots */

enum wire_move_phase {
#define X(name, text) WIRE_PHASE_##name,
    WIRE_MOVE_PHASES(X)
#undef X
        WIRE_PHASE_COUNT
};

const char *wire_move_phase_text(enum wire_move_phase phase);

/* What a partition owns, and how its last move stands. */
struct wire_share {
    struct wire_slots owned;    /* it answers for the keys of these slots */
    bool tags;                  /* the rule that gives a key its slot */
    struct wire_tally foreign;  /* pairs of other slots that it holds */
    uint64_t id;                /* of the move; 0: there was none */
    enum wire_move_phase phase; /* see there */
    uint32_t other;             /* the target of a source, and the source of a target */
    struct wire_slots moving;   /* the slots of the move */

    uint64_t round;       /* OFFERS: rounds that are closed */
    uint64_t noted_keys;  /* OFFERS: keys that have changed since ... */
    uint64_t noted_bytes; /* ... and their bytes, with the values that they first got */
    uint64_t version;     /* GAVE: an upper bound on the versions of the moved pairs */
    uint64_t time_ms;     /* GAVE: its log time at GIVE */

    uint64_t copies;               /* TAKES: COPYs that took effect */
    struct wire_bookmark bookmark; /* TAKES: behind the last of them */
    uint64_t read_bytes;           /* TAKES: of the source's pairs that the walk has passed ... */
    uint64_t total_bytes;          /* ... and of all of them */

    /* These are computed for each answer; 0 in an image. */
    uint64_t open_deals; /* transactions committed here, and not yet ended everywhere */
    uint64_t kept_ms;    /* OFFERS: 1 + the age of the oldest lock on a moving key; 0: none */
    uint64_t wait_ms;    /* log time that OWN still has to wait; after COPY: that it would */
};

/* One value. The reader goes bad on anything else. */
void wire_share_write(const struct wire_share *share, struct wire_writer *out);
void wire_share_read(struct wire_reader *in, struct wire_share *self);
/* The answer of MOVE, COPY and SHARE. WIRE_OK or WIRE_MALFORMED. */
enum wire_error wire_share_decode(struct span bytes, struct wire_share *share);

/* --- MOVE ------------------------------------------------------------------------------------- */

/* A step that does not fit the state changes nothing; the answer shows that. */
enum wire_move_step {
    WIRE_MOVE_OFFER, /* source: note the keys that change in these slots */
    WIRE_MOVE_NOTE,  /* source: close a round, and hold writes to the slots or let them go */
    WIRE_MOVE_GIVE,  /* source: give the slots away, if the target has copied every change */
    WIRE_MOVE_TAKE,  /* target: collect copies of these slots */
    WIRE_MOVE_OWN,   /* target: the source has given them */
    WIRE_MOVE_DROP,  /* either: abort the move; at the target only after the source */
    WIRE_MOVE_PURGE, /* either: remove some foreign pairs that no move needs. Has no id */
    WIRE_MOVE_RENEW, /* target: a renewal begins. Needs the feature WAITS */
    WIRE_MOVE_STEPS
};

struct wire_move {
    enum wire_move_step step; /* which */
    uint64_t id;              /* of the move, from the managers */
    uint32_t other;           /* OFFER, TAKE: as in the share */
    struct wire_slots slots;  /* OFFER, TAKE: which; at least one */
    bool tags;                /* OFFER, TAKE: the cluster's rule */
    union {
        uint64_t round;  /* NOTE: the round to close, or the last closed one; GIVE: it is copied */
        uint64_t copies; /* RENEW: as in the target's share; else the step does not count */
    };
    uint64_t hold_ms;         /* NOTE: log time for which writes wait; 0: they go on */
    struct wire_tally copied; /* GIVE: the target's copies */
    uint64_t version;         /* OWN: as in the source's share */
    uint64_t time_ms;         /* OWN: likewise */
};

void wire_move_encode(const struct wire_move *move, struct wire_writer *out);
/* WIRE_OK or WIRE_MALFORMED. */
enum wire_error wire_move_decode(struct span bytes, struct wire_move *move);

/* --- PAGE, COPY ------------------------------------------------------------------------------- */

/* What the source has under a key. */
struct wire_moved_pair {
    struct span key;   /* which */
    bool is_there;     /* false: the target removes its copy */
    struct span value; /* if it is there */
    uint64_t version;  /* likewise; 0: none */
    uint64_t expiry;   /* likewise, in the source's log time, maybe past; 0: it stays */
};

struct wire_page {
    struct wire_bookmark behind; /* the target's bookmark after this page */
    uint64_t time_ms;            /* the source's log time when it read them */
    uint64_t read_bytes;         /* of the pairs that the walk passed for them, moving or not */
    uint64_t total_bytes;        /* of all pairs of the source */
    struct span pairs;           /* wire_moved_pair_add */
};

void wire_moved_pair_add(const struct wire_moved_pair *pair, struct wire_writer *out);
/* The next pair; false at the end or when the list is bad. */
bool wire_moved_pair_next(struct wire_reader *list, struct wire_moved_pair *pair);

/* The body of PAGE. */
struct wire_page_ask {
    uint64_t id;                   /* of the move */
    uint64_t read_bytes;           /* the page ends once the source has read so many */
    struct wire_bookmark bookmark; /* it begins there */
};

void wire_page_ask_encode(const struct wire_page_ask *ask, struct wire_writer *out);
/* WIRE_OK or WIRE_MALFORMED. */
enum wire_error wire_page_ask_decode(struct span bytes, struct wire_page_ask *ask);

/* Its answer. The page counts only if the share OFFERS under that id. */
void wire_page_answer_encode(const struct wire_share *share, const struct wire_page *page,
                             struct wire_writer *out);
/* Checks the pairs, too. Returns WIRE_OK or WIRE_MALFORMED. Spans point into bytes. */
enum wire_error wire_page_answer_decode(struct span bytes, struct wire_share *share,
                                        struct wire_page *page);

struct wire_copy {
    uint64_t id;           /* of the move */
    uint64_t copies;       /* the target's, before the page was read; else the COPY is ignored */
    struct wire_page page; /* as the source gave it */
};

void wire_copy_encode(const struct wire_copy *copy, struct wire_writer *out);
/* As wire_page_answer_decode. */
enum wire_error wire_copy_decode(struct span bytes, struct wire_copy *copy);

#endif
