/* Receiving a snapshot (smr/snapshot/snapshot.h): which piece to ask for, how to recognise it, and
 * whether all pieces fit together. Replicas and guests (smr/snapshot/fetch.h) and backups
 * (tools/admin/backup/stream.h) share this code. Each decides whom to ask, when, and where the
 * pairs go.
 *
 * `at` says how far the pairs have come. `image` holds the image so far while its pieces are being
 * fetched, and is NULL while pairs are. */
#ifndef MADKV_SMR_RECEIVER_H
#define MADKV_SMR_RECEIVER_H

#include "smr/snapshot/snapshot.h"

/* Fills in a SNAPSHOT_ASK for the next piece, but for `peer` and `from`. */
void smr_receiver_ask(const struct smr_mark *at, const struct wire_writer *image,
                      struct wire_message *ask);
/* Returns true if the piece answers that SNAPSHOT_ASK. While `at` names no snapshot, any snapshot
 * of slot `from` or later will do. */
bool smr_receiver_is_next(const struct smr_mark *at, const struct wire_writer *image,
                          wire_slot from, const struct wire_snapshot_body *piece);
/* Advances past the next piece; the caller stores its pairs. Returns false, and changes nothing, if
 * the piece is malformed. */
bool smr_receiver_take(struct smr_mark *at, struct wire_writer *image,
                       const struct wire_message *piece);
/* Returns why a whole image does not belong to that snapshot, or NULL if it does. Checks the pairs'
 * totals, too, once all pairs have come. */
const char *smr_receiver_find_fault(const struct smr_mark *at, struct span image,
                                    const struct smr_machine_ops *machine);

#endif
