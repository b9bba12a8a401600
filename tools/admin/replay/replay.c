#include "tools/admin/replay/replay.h"

#include <inttypes.h>

#include "actors/os/disk.h"
#include "client/net/clock.h"
#include "server/machine/kv_machine.h"
#include "server/store/kv_store.h"
#include "smr/applier/applier.h"
#include "smr/snapshot/snapshot.h"
#include "tools/admin/replay/scratch.h"
#include "wire/cli/say.h"

enum {
    READER = 200,              /* no replica's number, so the applier treats no call as its own */
    UNSAVED_BYTES = 128 << 20, /* of all replays together, as a machine counts them */
    ROOM_SHARE = 8,            /* they take at most one such part of the disk's free bytes */
    HISTORY_BYTES = 1 << 16,   /* no watcher reads it */
};

/* The disk holds saved changes beside the pairs that they replace, until the next merge. */
void replay_open(struct replay *self, const char *directory, const struct kv_founding *founding,
                 uint32_t sharers)
{
    const uint64_t share = disk_free_bytes(directory) / ROOM_SHARE;
    const size_t unsaved_bytes = share < UNSAVED_BYTES ? (size_t)share : UNSAVED_BYTES;
    *self = (struct replay){.base = scratch_new(directory),
                            .founding = *founding,
                            .unsaved_bytes_max = unsaved_bytes / sharers};
}

void replay_expect(struct replay *self, const struct smr_totals *totals)
{
    self->base->ops->announce(self->base->self, totals->pairs, totals->bytes);
}

void replay_put(struct replay *self, struct span key, struct span value)
{
    smr_totals_add(&self->totals, key, value);
    self->base->ops->put(self->base->self, key, value);
}

static void end_applier(struct replay *self)
{
    if (self->applier.ops != NULL)
        self->applier.ops->destroy(self->applier.self);
    self->applier.ops = NULL;
    smr_out_free(&self->out);
}

void replay_close(struct replay *self)
{
    end_applier(self);
    scratch_free(&self->base);
    *self = (struct replay){0};
}

/* --- applying --------------------------------------------------------------------------------- */

static bool count_pair(void *totals, struct span key, struct span value)
{
    smr_totals_add(totals, key, value);
    return true;
}

/* The sum of all puts is too high if one has replaced another. Only then are the pairs read again. */
static bool has_pairs_of(struct replay *self, const struct smr_image *image)
{
    if (image != NULL && kv_store_fits(image->part, &self->totals))
        return true;
    self->totals = (struct smr_totals){0};
    self->base->ops->scan(self->base->self, span_of(NULL, 0), false, count_pair, &self->totals);
    return image == NULL ? self->totals.pairs == 0 : kv_store_fits(image->part, &self->totals);
}

bool replay_begin(struct replay *self, uint64_t cluster, struct span image)
{
    struct smr_config config = {.self = {.cluster = cluster,
                                         .group = self->founding.partition,
                                         .replica = READER,
                                         .incarnation = self->founding.incarnation,
                                         .birth.generation = 1},
                                .replica_count = 1,
                                .timing = smr_timing_default(),
                                .checkpointing = {.changed_bytes = SIZE_MAX / 4,
                                                  .log_bytes = SIZE_MAX,
                                                  .slots = UINT64_MAX,
                                                  .unsaved_bytes_max = SIZE_MAX / 2}};
    struct smr_image first = {0};
    if (image.size > 0 && smr_image_decode(image, &first) != WIRE_OK)
        return false;
    config.timing.flush = 0; /* there is no acceptor to wait for */
    self->base->ops->commit(self->base->self, image);
    self->is_whole = has_pairs_of(self, image.size == 0 ? NULL : &first);
    self->machine = kv_machine_found(self->base, &self->founding);
    kv_machine_bound_history(self->machine, HISTORY_BYTES);
    self->applier = smr_applier_new(&config, self->machine);
    self->first_slot = self->applied = smr_applier_applied(self->applier);
    return self->applied == first.applied;
}

static void feed(struct replay *self, struct wire_message message)
{
    message.sender.replica = READER;
    smr_out_clear(&self->out);
    self->applier.ops->receive(self->applier.self, client_clock(), &message, &self->out);
}

/* Plays the checkpointer. */
static void save(struct replay *self)
{
    feed(self, (struct wire_message){.type = WIRE_MESSAGE_ADMIN,
                                     .admin = {.action = WIRE_ADMIN_CHECKPOINT}});
    for (size_t i = 0; i < self->out.count; i++) {
        const struct wire_message *order = &self->out.effects[i].message;
        if (!smr_is_send(self->out.effects[i].kind) || order->type != WIRE_MESSAGE_CHECKPOINT)
            continue;
        self->machine.ops->save(self->machine.self, buf_span(order->payload));
        feed(self, (struct wire_message){.type = WIRE_MESSAGE_CHECKPOINTED,
                                         .checkpointed = {.slot = order->checkpoint.slot,
                                                          .attempt = order->checkpoint.attempt}});
        return;
    }
}

void replay_apply(struct replay *self, struct buf *batch)
{
    feed(self, (struct wire_message){.type = WIRE_MESSAGE_CHOSEN,
                                     .chosen = {.slot = ++self->applied},
                                     .payload = batch});
    assert(smr_applier_applied(self->applier) == self->applied);
    if (smr_summarize(&self->machine).unsaved_bytes >= self->unsaved_bytes_max)
        save(self);
}

void replay_apply_behind_hole(struct replay *self, wire_slot slot, struct buf *batch)
{
    smr_applier_skip_to(self->applier, slot, buf_span(batch));
    self->applied = slot - 1;
    replay_apply(self, batch);
}

/* Returns the bytes that *image points into, or NULL for a state without one. */
static struct buf *read_image(const struct replay *self, struct smr_image *image)
{
    struct buf *bytes = self->base->ops->image(self->base->self);
    *image = (struct smr_image){0};
    const bool is_sound = bytes == NULL || smr_image_decode(buf_span(bytes), image) == WIRE_OK;
    assert(is_sound && image->applied == self->applied);
    return bytes;
}

void replay_end(struct replay *self, struct settle *settle)
{
    struct smr_image image;
    save(self);
    end_applier(self);
    struct buf *bytes = read_image(self, &image);
    settle_found(settle, &self->founding);
    const bool is_taken = bytes == NULL || settle_take_image(settle, &image);
    assert(is_taken); /* the machine has read or written it */
    self->pause_id = image.pause.id;
    buf_unref(&bytes);
}

/* --- writing ---------------------------------------------------------------------------------- */

struct writing {
    struct settle *settle;
    struct archive_file *file;
    struct wire_writer block; /* pairs that are not written yet */
    struct smr_totals totals; /* of all pairs so far */
    int status;
};

static void write_block(struct writing *self)
{
    if (self->status == WIRE_EXIT_OK)
        self->status = settle_write(self->settle, self->file, wire_writer_span(&self->block));
    wire_writer_clear(&self->block);
    wire_say_fleeting("writing partition %" PRIu32 ": %" PRIu64 " MB", self->file->partition,
                      self->totals.bytes / 1000000);
}

static bool write_pair(void *context, struct span key, struct span value)
{
    struct writing *self = context;
    smr_snapshot_put(&self->block, key, value);
    smr_totals_add(&self->totals, key, value);
    if (self->block.size >= (size_t)WIRE_PIECE_BYTES)
        write_block(self);
    return self->status == WIRE_EXIT_OK;
}

int replay_write(struct replay *self, struct settle *settle, struct archive_file *file)
{
    struct writing writing = {.settle = settle, .file = file};
    struct smr_image image;
    struct buf *bytes = read_image(self, &image);
    scratch_drain(self->base, write_pair, &writing);
    write_block(&writing);
    wire_writer_free(&writing.block);
    file->part.slot = file->part.known = image.applied;
    file->part.log_time_ms = image.log_time_ms;
    file->part.version = settle_version(settle, file->partition, image.applied);
    if (writing.status == WIRE_EXIT_OK && self->is_whole && bytes != NULL &&
        !kv_store_fits(image.part, &writing.totals)) {
        wire_say("partition %" PRIu32 ": its pairs are not those of its state and log",
                 file->partition);
        writing.status = WIRE_EXIT_STORAGE;
    }
    buf_unref(&bytes);
    return writing.status;
}
