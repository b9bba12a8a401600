/* Receiving a snapshot (smr/snapshot.h): which piece to ask for, how to know it, and whether all pieces fit together.
 * Replicas and guests (smr/fetch.h) and backups (tools/admin/stream.h) all do it this way. Each decides for itself whom it
 * asks, when, and where the pairs go.
 *
 * `at` says how far the pairs have come. `image` is the image so far while its pieces are wanted, and NULL while pairs are. */
#ifndef MADKV_SMR_RECEIVER_H
#define MADKV_SMR_RECEIVER_H

#include "smr/snapshot.h"

/* Fills in a SNAPSHOT_ASK for the next piece, but for `peer` and `from`. */
void smr_receiver_ask(const struct smr_mark *at, const struct wire_writer *image,
                      struct wire_message *ask);
/* Whether the piece answers that question. While `at` names no snapshot, any of slot `from` or later does. */
bool smr_receiver_is_next(const struct smr_mark *at, const struct wire_writer *image,
                          wire_slot from, const struct wire_snapshot_body *piece);
/* Moves on behind the next piece; the caller stores its pairs. False: it is malformed, and nothing has moved. */
bool smr_receiver_take(struct smr_mark *at, struct wire_writer *image,
                       const struct wire_message *piece);
/* Why a whole image does not belong to that snapshot, or NULL: it does. The pairs count once all are there. */
const char *smr_receiver_find_fault(const struct smr_mark *at, struct span image,
                                    const struct smr_machine_ops *machine);

#endif
