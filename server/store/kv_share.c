#include "server/store/kv_share.h"

#include "wire/base/figures.h"
#include "wire/base/hash.h"

enum { SHARE_VALUES = 10 };

static uint32_t first_slot(uint32_t partition, uint32_t partitions)
{
    return (partition * WIRE_HASH_SLOT_COUNT + partitions - 1) / partitions;
}

/* Returns the slots that wire_table_found gives the partition. Builds no table, since the model
 * checkers create millions of machines. */
static struct wire_slots founded_slots(const struct kv_founding *founding)
{
    struct wire_slots slots = {0};
    if (founding->partition >= founding->partitions)
        return slots;
    uint32_t slot = first_slot(founding->partition, founding->partitions);
    uint32_t end = first_slot(founding->partition + 1, founding->partitions);
    for (; slot < end && slot % 8 != 0; slot++)
        wire_slots_add(&slots, slot);
    memset(slots.bits + slot / 8, 0xff, (end - slot) / 8);
    for (slot += (end - slot) / 8 * 8; slot < end; slot++)
        wire_slots_add(&slots, slot);
    return slots;
}

void kv_share_init(struct kv_share *self, const struct kv_founding *founding)
{
    *self = (struct kv_share){.now = {.owned = founded_slots(founding), .tags = founding->tags},
                              .founding = *founding};
    kv_share_revise(self);
}

void kv_share_forget_notes(struct kv_share *self)
{
    kv_tree_clear(&self->open);
    kv_tree_clear(&self->closed);
    self->now.noted_keys = self->now.noted_bytes = 0;
}

void kv_share_revise(struct kv_share *self)
{
    struct wire_slots founded = founded_slots(&self->founding);
    self->owns_all = wire_slots_count(&self->now.owned) == WIRE_HASH_SLOT_COUNT;
    self->owns_none = wire_slots_count(&self->now.owned) == 0;
    self->is_as_founded = self->founding.partition < self->founding.partitions &&
                          wire_slots_equal(&self->now.owned, &founded);
    self->hash = wire_slots_hash(&self->now.owned, self->now.tags);
    self->revision++;
}

bool kv_share_is_expected(const struct kv_share *self, uint64_t share)
{
    return share == 0 ? self->is_as_founded : share == self->hash || share == WIRE_SHARE_ANY;
}

/* --- changes of pairs ------------------------------------------------------------------------- */

void kv_share_note(struct kv_share *self, struct span key, size_t bytes)
{
    assert(self->now.phase == WIRE_PHASE_OFFERS);
    if (!kv_share_moves(self, key) || kv_tree_find(&self->open, key) != NULL)
        return;
    kv_tree_put(&self->open, NULL, key, span_of(NULL, 0));
    self->now.noted_keys++;
    self->now.noted_bytes += key.size + bytes;
}

/* Stops at 0: a source got its count from the target, and a count from the network may be too
 * low. */
static void recount(uint64_t *count, uint64_t before, uint64_t after)
{
    *count = (*count > before ? *count - before : 0) + after;
}

void kv_share_recount(struct kv_share *self, const struct wire_tally *before,
                      const struct wire_tally *after)
{
    recount(&self->now.foreign.records, before->records, after->records);
    recount(&self->now.foreign.bytes, before->bytes, after->bytes);
    recount(&self->now.foreign.expiring, before->expiring, after->expiring);
}

/* --- in a checkpoint -------------------------------------------------------------------------- */

/* Encodes all but the keys of `open` and `closed`. */
static void encode_head(const struct kv_share *self, struct wire_writer *out)
{
    wire_write_array(out, SHARE_VALUES + self->now.bookmark.is_renewing);
    wire_share_write(&self->now, out);
    wire_write_uint(out, self->version_offset);
    wire_write_uint(out, self->foreign_hash);
    wire_write_uint(out, self->held_until_ms);
    wire_write_uint(out, self->soonest_ms);
    wire_write_uint(out, (uint64_t)self->lag_ms);
    wire_write_bool(out, self->is_purging);
    wire_write_bin(out, wire_cursor_key(&self->purged));
    if (self->now.bookmark.is_renewing)
        wire_write_uint(out, (uint64_t)self->renewed_lag_ms);
}

static void encode_keys(const struct kv_tree *keys, struct wire_writer *out)
{
    wire_write_array(out, (uint32_t)keys->count);
    for (const struct kv_record *record = kv_tree_seek(keys, span_of(NULL, 0), false);
         record != NULL; record = kv_tree_next(record))
        wire_write_bin(out, record->key);
}

void kv_share_encode(const struct kv_share *self, struct wire_writer *out)
{
    encode_head(self, out);
    encode_keys(&self->open, out);
    encode_keys(&self->closed, out);
}

static void decode_keys(struct kv_tree *keys, struct wire_reader *in)
{
    for (uint32_t left = wire_read_array(in); left > 0 && !in->bad; left--) {
        struct span key = wire_read_bin(in, WIRE_KEY_BYTES_MAX);
        in->bad |= key.size == 0;
        if (!in->bad)
            kv_tree_set(keys, key, span_of(NULL, 0));
    }
}

bool kv_share_decode(struct kv_share *self, struct span bytes)
{
    struct wire_reader in = wire_reader_of(bytes);
    const struct kv_founding founding = self->founding;
    uint64_t revision = self->revision;
    kv_share_forget_notes(self);
    kv_share_init(self, &founding);
    self->revision += revision;
    if (bytes.size == 0)
        return true;
    uint32_t values = wire_read_array(&in);
    wire_share_read(&in, &self->now);
    in.bad |= values != (uint32_t)SHARE_VALUES + self->now.bookmark.is_renewing;
    self->version_offset = wire_read_uint(&in, UINT64_MAX);
    self->foreign_hash = wire_read_uint(&in, UINT64_MAX);
    self->held_until_ms = wire_read_uint(&in, UINT64_MAX);
    self->soonest_ms = wire_read_uint(&in, UINT64_MAX);
    self->lag_ms = (int64_t)wire_read_uint(&in, UINT64_MAX);
    self->is_purging = wire_read_bool(&in);
    wire_cursor_set(&self->purged, wire_read_bin(&in, WIRE_KEY_BYTES_MAX));
    if (self->now.bookmark.is_renewing)
        self->renewed_lag_ms = (int64_t)wire_read_uint(&in, UINT64_MAX);
    decode_keys(&self->open, &in);
    decode_keys(&self->closed, &in);
    kv_share_revise(self);
    return wire_read_end(&in) == WIRE_OK && kv_share_has_changed(self) &&
           self->now.noted_keys == self->open.count;
}

uint64_t kv_share_digest(const struct kv_share *self, uint64_t digest)
{
    struct wire_writer all = {0};
    encode_head(self, &all);
    wire_write_uint(&all, kv_tree_digest(&self->open));
    wire_write_uint(&all, kv_tree_digest(&self->closed));
    digest = wire_hash_seeded(wire_writer_span(&all), digest);
    wire_writer_free(&all);
    return digest;
}

void kv_share_figures(const struct kv_share *self, struct wire_writer *out)
{
    const struct wire_share *now = &self->now;
    wire_figure_number(out, "kv.slots", wire_slots_count(&now->owned));
    wire_figure_number(out, "kv.foreign_records", now->foreign.records);
    wire_figure_text(out, "move.phase", wire_move_phase_text(now->phase));
    if (now->phase == WIRE_PHASE_NONE)
        return;
    wire_figure_number(out, "move.id", now->id);
    wire_figure_number(out, "move.partition", now->other);
    wire_figure_number(out, "move.slots", wire_slots_count(&now->moving));
    wire_figure_number(out, "move.read_bytes", now->read_bytes);
    wire_figure_number(out, "move.total_bytes", now->total_bytes);
}
