/* The life cycle of a partition, as the managers log it (manager/lifecycle.h).
 *
 *     unused -> starting -> serving <-> draining -> retiring -> absent -> starting ...
 *
 *     starting   It waits for the ordered number of voters, and for its fences. It gets no slots.
 *     serving    It may own hash slots.
 *     draining   The operator has ordered fewer partitions. The opposite order ends this stage.
 *     retiring   It owns no slots. Other partitions may hold locks for its transactions.
 *     absent     No partition needs it: its servers can be stopped.
 *
 * Each start makes a new *incarnation* with an empty log. Messages, snapshots, directories and
 * transactions carry that number, so an incarnation never answers for another one. Founded
 * partitions have incarnation 0, like all that managers of commit 3015e02 started.
 *
 * A partition retires without its own help, so its servers may be dead. Every other partition logs
 * a *fence*: from then on it refuses to prepare (TRY) transactions which that incarnation
 * coordinates. Once it also holds no lock for them, it tells the managers. When all have done so,
 * each of those transactions has ended everywhere or can never commit.
 *
 *     FENCE   plain command of a partition   [fences]     answer   [fences]
 *
 * The answer has 0 for each coordinator that still has a lock behind its fence. FENCE needs the
 * feature LIFE_CYCLE. tests/unit/server/deal_model.c tries every order of these events. */
#ifndef MADKV_WIRE_LIFECYCLE_H
#define MADKV_WIRE_LIFECYCLE_H

#include "wire/base/limits.h"
#include "wire/base/pack.h"

#define WIRE_STAGES(X)                                                                             \
    X(UNUSED, "unused")                                                                            \
    X(STARTING, "starting")                                                                        \
    X(SERVING, "serving")                                                                          \
    X(DRAINING, "draining")                                                                        \
    X(RETIRING, "retiring")                                                                        \
    X(ABSENT, "absent")

enum wire_stage {
#define X(name, text) WIRE_STAGE_##name,
    WIRE_STAGES(X)
#undef X
        WIRE_STAGE_COUNT
};

const char *wire_stage_text(enum wire_stage stage);

/* One below the largest number, so that a fence can stand above it. */
#define WIRE_INCARNATION_MAX (UINT16_MAX - 1)

/* Zero-initialised: the partition never existed. */
struct wire_lifecycle {
    wire_incarnation incarnation; /* the newest one */
    uint8_t stage;                /* enum wire_stage */
    uint8_t awaited; /* while it retires: the lowest partition that has not reported its fence */
};

/* One value, for all partitions. */
void wire_lifecycles_write(const struct wire_lifecycle all[WIRE_PARTITION_COUNT_MAX],
                           struct wire_writer *out);
/* `all` must be zero. The reader goes bad on anything else than such a value. */
void wire_lifecycles_read(struct wire_reader *in,
                          struct wire_lifecycle all[WIRE_PARTITION_COUNT_MAX]);

/* Zero-initialised: there is no fence. */
struct wire_fences {
    /* By coordinating partition: the incarnations below this number have ended. */
    wire_incarnation below[WIRE_PARTITION_COUNT_MAX];
};

/* Returns true if no fence of `other` is higher than that of `self`. */
bool wire_fences_cover(const struct wire_fences *self, const struct wire_fences *other);
bool wire_fences_are_none(const struct wire_fences *self);

/* One value. The reader goes bad on anything else. */
void wire_fences_write(const struct wire_fences *self, struct wire_writer *out);
void wire_fences_read(struct wire_reader *in, struct wire_fences *self);
/* The body of FENCE, and its answer. Returns WIRE_OK or WIRE_MALFORMED. */
enum wire_error wire_fences_decode(struct span bytes, struct wire_fences *fences);

#endif
