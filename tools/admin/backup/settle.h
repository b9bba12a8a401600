/* Settles the transactions (deals, wire/kv/deal.h) that were unfinished in the states of a backup,
 * so that the backup holds each transaction completely or not at all.
 *
 * A state may hold a prepared part whose END had not arrived. That part takes effect here if, and
 * only if, the state of the coordinating partition (the home) holds the decision to commit. This is
 * correct for the states of one pause (smr/applier/pause.h), because a coordinator acts only on
 * answers, and a paused group gives none:
 *
 *   - If the home's state has the decision, each other state has its part, prepared or committed.
 *   - If a state has committed its part, the home's state has the decision.
 *   - If the home's state has forgotten the transaction, each other state has ended its part.
 *
 * Pairs with locked keys are set aside, and written once all images are known. The backup omits
 * pairs in hash slots that their partition does not own (wire/kv/move.h), and parts whose home the
 * operator has named as lost. */
#ifndef MADKV_TOOLS_ADMIN_SETTLE_H
#define MADKV_TOOLS_ADMIN_SETTLE_H

#include "server/store/kv_share.h"
#include "smr/applier/image.h"
#include "tools/admin/backup/archive.h"

struct settle;

/* lost: partitions whose states will not come. */
struct settle *settle_new(uint32_t partition_count, const struct wire_partitions *lost);
void settle_free(struct settle **settle);

/* Registers how a partition was founded. Call it before settle_take_image. Without this call the
 * partition owns no hash slot. */
void settle_found(struct settle *self, const struct kv_founding *founding);
/* Takes the image of the partition image->group, before any of its pairs. Returns false if the
 * image is malformed. */
bool settle_take_image(struct settle *self, const struct smr_image *image);
/* Returns the highest version that a partition can have issued up to that slot. Needs its image. */
uint64_t settle_version(const struct settle *self, uint32_t partition, wire_slot slot);
/* Needs all images. Returns true if each hash slot has exactly one owner, and the home of each
 * prepared part is present or lost. The `excused` hash slots need no owner. */
bool settle_is_whole(const struct settle *self, const struct wire_slots *excused);
/* Replaces settle_is_whole for states of different moments; call it before any pairs. A hash slot
 * with several owners stays with the latest. One without an owner goes to the partition that was
 * taking it. Returns how many hash slots are in no state. */
uint32_t settle_choose_owners(struct settle *self);
/* After that: a partition whose image is lost gets all hash slots that are in no state. */
void settle_adopt_slots(struct settle *self, uint32_t partition);
/* Returns true if a state gave such missing hash slots to a partition that is neither present nor
 * lost. */
bool settle_has_forgotten(const struct settle *self);
/* Fills in the archive's tags, lost partitions, missing hash slots and undecided parts. The owners
 * must be settled. */
void settle_describe(const struct settle *self, struct archive *archive);
/* Writes a list of pairs (smr_snapshot_put) to the file of their partition, but sets aside those
 * that a transaction may change. Returns an exit status, as archive_file_write does. */
int settle_write(struct settle *self, struct archive_file *file, struct span pairs);

/* Returns the list of pairs that the last settle_write has kept out of the file. */
struct span settle_rest(const struct settle *self);

/* Applies the committed transactions, and visits the pairs that were set aside or are new, keys
 * ascending. Call it once for each partition, after all images and pairs. */
void settle_visit(struct settle *self, uint32_t partition, smr_base_visit *visit, void *context);
/* Replaces settle_visit: appends those pairs to the partition's file, and makes it durable. Returns
 * an exit status. */
int settle_end_file(struct settle *self, struct archive_file *file);

#endif
