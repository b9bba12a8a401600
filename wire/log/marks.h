/* A replica's marks: what it has learned about its own data, and must not forget in a restart.
 *
 *     [disk, doubt, is_copy, has_gone_back, opponents, least start, slot, accuser's nonce, accuser's start]
 *
 * They lie in a file beside the log, which earlier releases ignore. A replica without marks has no
 * such file. */
#ifndef MADKV_WIRE_LOG_MARKS_H
#define MADKV_WIRE_LOG_MARKS_H

#include "wire/base/pack.h"
#include "wire/base/types.h"

/* Why a replica neither votes nor serves (smr/keeper/doubt.c). */
enum wire_doubt {
    WIRE_DOUBT_NONE,
    WIRE_DOUBT_OUTDATED, /* its disk went back in time */
    WIRE_DOUBT_DIVERGED, /* its data differ from those of a majority */
};

#define WIRE_MARKS_NO_REFILL UINT64_MAX /* a slot that no peer ever holds */

struct wire_marks {
    uint64_t disk; /* the nonce of the identity that they were stored under; 0: the next one */
    enum wire_doubt doubt;
    bool is_copy;       /* its state came from a peer, and not all peers have confirmed it */
    bool has_gone_back; /* this disk has lately replaced an outdated one */
    uint32_t opponents; /* a bit for each seat that has shown other data, and not the same since */
    uint64_t least_start;   /* of a doubt: each later process has a higher start */
    wire_slot slot;         /* of a doubt: a peer that is to refill it must hold this slot */
    uint64_t accuser_nonce; /* of OUTDATED: the disk that remembered more; 0: none did */
    uint64_t accuser_start; /* the process on that disk */
};

void wire_marks_encode(const struct wire_marks *marks, struct wire_writer *out);
/* Returns WIRE_OK or WIRE_MALFORMED. */
enum wire_error wire_marks_decode(struct span bytes, struct wire_marks *marks);

#endif
