/* Settles the deals (wire/deal.h) that were under way in the states of a backup, so that the backup
 * holds all of a command over several partitions or none of it.
 *
 * A state may keep a part of a deal whose END had not come yet. That part takes effect here exactly
 * if the state of the deal's home has the deal as open. This is right for the states of one pause
 * (smr/pause.h), because a conductor acts on answers only, and a paused group gives none:
 *
 *   - If the home's state has the decision, each other state has its part, kept or ended.
 *   - If a state has ended its part with yes, the home's state has the decision.
 *   - If the home's state has forgotten the deal, each other state has ended its part.
 *
 * The pairs of kept keys are set aside while the others pass, and come out when all images are
 * known. Pairs of hash slots that their partition does not own (wire/move.h) are left out. One thread. */
#ifndef MADKV_TOOLS_ADMIN_SETTLE_H
#define MADKV_TOOLS_ADMIN_SETTLE_H

#include "server/kv_share.h"
#include "smr/image.h"
#include "tools/admin/archive.h"

struct settle;

struct settle *settle_new(uint32_t partition_count);
void settle_free(struct settle **settle);

/* How a partition began; before its image. A partition that is not named so owns no slot. */
void settle_found(struct settle *self, const struct kv_founding *founding);
/* Takes the image of the partition image->group, before any of its pairs. False: the image is
 * malformed. */
bool settle_take_image(struct settle *self, const struct smr_image *image);
/* Once all images are there. Whether the states are of a moment at which each hash slot had one
 * owner among them, and they have the home of each deal that keeps a key. */
bool settle_is_whole(const struct settle *self);
/* Instead, for states of different moments, before any pairs: a slot with several owners stays with
 * the one that took it last, and one without goes to the partition that was taking it. False: none
 * of the states has some slot. */
bool settle_choose_owners(struct settle *self);
/* Writes a list of pairs (smr_snapshot_put) to the file of their partition, but sets aside those
 * that a deal may change. Returns an exit status, as archive_file_write does. */
int settle_write(struct settle *self, struct archive_file *file, struct span pairs);

/* Once all images and pairs are there: visits what the keys that were set aside, or are new, hold
 * after the decided deals, keys ascending. Once for each partition. */
void settle_visit(struct settle *self, uint32_t partition, smr_base_visit *visit, void *context);
/* Instead: appends those pairs to the partition's file, and makes it durable. Returns an exit
 * status. */
int settle_end_file(struct settle *self, struct archive_file *file);

#endif
