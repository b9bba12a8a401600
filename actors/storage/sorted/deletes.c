/* A checkpoint's deletes. Where many of them remove all keys of a range, it cuts that range out of the
 * older runs, and writes no tombstones. That needs no disk space, frees the records at once, and leaves
 * nothing for scans to pass. It judges the deletes in blocks. */
#include "actors/storage/sorted/sorted_private.h"
#include "smr/machine.h"

enum { SLICES_A_KEY = 4 };

/* A cut copies the list, and may add a slice to each run. So the longer the list is, the more keys a cut
 * must remove. A short disk needs each cut, since tombstones take room. */
static bool is_block_full(const struct sorted *self)
{
    const size_t count = self->deletes.count;
    return count % self->sizes.cut_keys == 0 &&
           (count >= self->list->count / SLICES_A_KEY || sorted_is_short(self));
}

static struct span next_key(struct wire_reader *keys)
{
    return wire_read_more(keys) ? wire_read_bin(keys, SORTED_KEY_BYTES_MAX) : span_of(NULL, 0);
}

static void end_range(struct sorted_deletes *deletes)
{
    if (deletes->from.size > 0) {
        wire_write_bin(&deletes->ranges, sorted_key_span(&deletes->from));
        wire_write_bin(&deletes->ranges, sorted_key_span(&deletes->to));
    }
    deletes->from.size = 0;
}

void sorted_deletes_flush(struct sorted *self)
{
    struct sorted_deletes *deletes = &self->deletes;
    struct wire_reader keys = wire_reader_of(wire_writer_span(&deletes->keys));
    const struct span none = span_of(NULL, 0);
    end_range(deletes);
    for (struct span key; (key = next_key(&keys)).size > 0;)
        sorted_output_add(self, &self->change, key, none, smr_pair_hash(key, none));
    wire_writer_clear(&deletes->keys);
    deletes->count = 0;
}

/* Returns true if the block has each pair's key from there up to its last one. Damage counts as a key
 * that stays. */
static bool removes_all(const struct sorted *self, struct span from, bool after, struct span last)
{
    const struct sorted_table *table = &self->list->tables[SORTED_PAIRS];
    const struct sorted_walk walk = {.from = from,
                                     .after = after,
                                     .read_ahead = self->disk.ops->read_ahead,
                                     .context = self->disk.self};
    struct wire_reader keys = wire_reader_of(wire_writer_span(&self->deletes.keys));
    struct span key = next_key(&keys);
    const struct sorted_record *record;
    struct sorted_cursor cursor;
    sorted_cursor_open(&cursor, table->runs, table->count, &walk);
    for (; (record = sorted_cursor_record(&cursor)) != NULL && span_compare(record->key, last) <= 0;
         sorted_cursor_next(&cursor)) {
        while (span_compare(key, record->key) < 0)
            key = next_key(&keys);
        if (record->value.size > 0 && !span_equal(key, record->key))
            return false;
    }
    return !cursor.is_damaged;
}

void sorted_deletes_add(struct sorted *self, struct span key)
{
    struct sorted_deletes *deletes = &self->deletes;
    wire_write_bin(&deletes->keys, key);
    deletes->count++;
    if (!is_block_full(self))
        return;
    if (deletes->from.size == 0 || !removes_all(self, sorted_key_span(&deletes->to), true, key)) {
        struct wire_reader keys = wire_reader_of(wire_writer_span(&deletes->keys));
        const struct span first = next_key(&keys);
        if (!removes_all(self, first, false, key)) {
            sorted_deletes_flush(self);
            return;
        }
        end_range(deletes);
        sorted_key_set(&deletes->from, first);
    }
    sorted_key_set(&deletes->to, key);
    wire_writer_clear(&deletes->keys);
    deletes->count = 0;
}

bool sorted_deletes_end(struct sorted *self, struct sorted_draft *draft)
{
    struct sorted_deletes *deletes = &self->deletes;
    struct wire_reader ranges = wire_reader_of(wire_writer_span(&deletes->ranges));
    struct sorted_area area = {.table = SORTED_PAIRS};
    bool is_sound = true;
    while (draft != NULL && (area.from = next_key(&ranges)).size > 0) {
        area.to = next_key(&ranges);
        area.newest = draft->facts.sequence - 1;
        is_sound &= sorted_draft_cut(draft, &area);
        sorted_merge_forget(self, &area);
    }
    wire_writer_free(&deletes->keys);
    wire_writer_free(&deletes->ranges);
    deletes->count = deletes->from.size = 0;
    return is_sound;
}
