/* One record of all that a role knows of a peer.
 *
 * Each fact is about the peer's seat, its disk or its process, and is valid only as long as that
 * is. smr_peer_become is the one place that drops facts. All roles use the names of disk and
 * process (smr/peers.h); only the keeper fills the rest. */
#ifndef MADKV_SMR_PEER_H
#define MADKV_SMR_PEER_H

#include "wire/base/types.h"

/* What the peer said about the own disk (smr/keeper/birth.c). */
struct birth_answer {
    bool given;                  /* it has said something */
    bool recorded;               /* it has written that disk down */
    bool votes;                  /* it remembers all it ever said */
    struct wire_ballot promised; /* by it */
    wire_slot highest;           /* up to which it voted */
};

/* How far a disk is. Neither field ever falls. */
struct position {
    struct wire_ballot promised; /* its promise */
    wire_slot chosen;            /* it holds all slots up to this one */
};

/* The peer's last COMPARED (smr/keeper/history.c). */
struct peer_history {
    uint64_t start;           /* of the process that sent it; 0: there was none */
    uint64_t serial;          /* of the answer */
    struct position position; /* as it said */
    uint64_t quoted;          /* the own answer that its last question repeated, counted from 1 */
};

/* The program that the peer runs (smr/keeper/programs.c). */
struct peer_program {
    bool has_answered; /* it said which features it knows, or showed that it knows none */
    uint64_t known;    /* these; 0 before that */
    bool is_asked;     /* a question is unanswered */
    bool is_probed;    /* so is the BIRTH that went with it */
    unsigned ignored;  /* questions in a row of which it answered only the BIRTH */
    wire_time ask_at;  /* its messages cause no further question before then */
    bool is_reported;  /* the log has said that it is too old */
};

/* How the peer's data compare with the own ones (smr/keeper/compare.c). */
struct peer_verdict {
    bool has_answered;   /* it has sent a COMPARED */
    bool is_witness;     /* by the last one */
    wire_slot same;      /* the newest slot after which both had the same state */
    wire_slot different; /* a later one at which they differ; 0: none is known */
};

/* The peer's last answer to a replica in doubt (smr/keeper/doubt.c). */
struct peer_report {
    wire_time asked_at;    /* when the question was sent; 0: there was no answer */
    wire_time sound_since; /* likewise of the first of a row of sound answers; 0: it is not */
    uint8_t soundness;     /* enum wire_soundness */
    bool has_gone_back;    /* as in its marks */
    wire_slot chosen;      /* it holds all slots up to this one */
    wire_slot highest;     /* up to which it voted */
};

struct smr_peer {
    uint32_t named;       /* the highest generation that any vote has named for this seat */
    uint64_t least_start; /* the lowest start that was let in from this seat; 0: none was */

    struct wire_birth birth; /* the newest known disk; generation 0: none is known */
    struct smr_peer_disk {
        struct birth_answer answer;
        struct peer_history history;
    } disk;

    uint64_t start; /* the newest known process on that disk; 0: none is known */
    struct smr_peer_process {
        struct peer_program program;
        struct peer_verdict verdict;
        struct peer_report report;
    } process;
};

/* From now on the peer speaks from that disk and start. Drops what was known of others. */
void smr_peer_become(struct smr_peer *self, struct wire_birth birth, uint64_t start);

#endif
