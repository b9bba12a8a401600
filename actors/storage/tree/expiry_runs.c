#include "actors/storage/tree/expiry_runs.h"

#include <arpa/inet.h>

#include "actors/storage/lmdb/database.h"
#include "actors/storage/records/state_record.h"
#include "wire/base/hash.h"

/* --- blocks ----------------------------------------------------------------------------------- */

struct span expiry_block_key(uint32_t run, uint32_t block, uint8_t room[EXPIRY_KEY_BYTES])
{
    const uint32_t numbers[] = {htonl(run), htonl(block)};
    memcpy(room, numbers, EXPIRY_KEY_BYTES);
    return span_of(room, EXPIRY_KEY_BYTES);
}

static int read_block(MDB_txn *txn, MDB_dbi table, const struct expiry_run *run, struct span *block)
{
    uint8_t room[EXPIRY_KEY_BYTES];
    struct state_record record;
    MDB_val key = database_val(expiry_block_key(run->number, run->first, room));
    MDB_val found;
    int code = mdb_get(txn, table, &key, &found);
    if (code != 0)
        return code;
    if (!state_record_open(database_span(key), database_span(found), &record))
        return MDB_CORRUPTED;
    *block = record.value;
    return 0;
}

void expiry_entry_encode(struct smr_expiry entry, struct wire_writer *block)
{
    uint8_t front[EXPIRY_ENTRY_BYTES];
    wire_put_u64(front, entry.time_ms);
    wire_put_u32(front + sizeof(uint64_t), (uint32_t)entry.key.size);
    wire_write_raw(block, span_of(front, sizeof front));
    wire_write_raw(block, entry.key);
}

static int decode_entry(struct expiry_source *source)
{
    size_t key_at = (size_t)source->rest.offset + EXPIRY_ENTRY_BYTES;
    if (key_at > source->block.size)
        return MDB_CORRUPTED;
    const uint8_t *front = source->block.data + source->rest.offset;
    source->entry.time_ms = wire_get_u64(front);
    source->entry.key = span_of(front + EXPIRY_ENTRY_BYTES, wire_get_u32(front + sizeof(uint64_t)));
    return source->entry.key.size <= source->block.size - key_at ? 0 : MDB_CORRUPTED;
}

/* --- the list --------------------------------------------------------------------------------- */

void expiry_list_encode(const struct expiry_list *self, struct wire_writer *out)
{
    wire_write_bool(out, self->is_whole);
    wire_write_bin(out, span_of(self->key, self->key_size));
    wire_write_uint(out, self->count);
    for (const struct expiry_run *run = self->runs; run < self->runs + self->count; run++) {
        wire_write_uint(out, run->number);
        wire_write_uint(out, run->first);
        wire_write_uint(out, run->offset);
        wire_write_uint(out, run->end);
        wire_write_uint(out, run->sources);
    }
}

int expiry_list_load(struct expiry_list *self, MDB_txn *txn, MDB_dbi table)
{
    struct span bytes;
    *self = (struct expiry_list){0};
    int code = table == 0 ? MDB_NOTFOUND : read_block(txn, table, &(struct expiry_run){0}, &bytes);
    if (code != 0)
        return code;
    struct wire_reader in = wire_reader_of(bytes);
    self->is_whole = wire_read_bool(&in);
    struct span key = wire_read_bin(&in, sizeof self->key);
    self->key_size = key.size;
    if (key.size > 0)
        memcpy(self->key, key.data, key.size);
    self->count = (uint32_t)wire_read_uint(&in, EXPIRY_RUNS_MAX);
    for (uint32_t i = 0; i < self->count; i++) {
        self->runs[i].number = (uint32_t)wire_read_uint(&in, UINT32_MAX);
        self->runs[i].first = (uint32_t)wire_read_uint(&in, UINT32_MAX);
        self->runs[i].offset = (uint32_t)wire_read_uint(&in, UINT32_MAX);
        self->runs[i].end = (uint32_t)wire_read_uint(&in, UINT32_MAX);
        self->runs[i].sources = (uint32_t)wire_read_uint(&in, i);
    }
    return wire_read_end(&in) == WIRE_OK ? 0 : MDB_CORRUPTED;
}

/* --- all entries in order --------------------------------------------------------------------- */

static bool has_ended(const struct expiry_source *source)
{
    return source->rest.first >= source->rest.end;
}

static int enter_block(const struct expiry_cursor *self, struct expiry_source *source)
{
    if (has_ended(source))
        return 0;
    int code = read_block(self->txn, self->table, &source->rest, &source->block);
    if (code != 0)
        return code == MDB_NOTFOUND ? MDB_CORRUPTED : code;
    return decode_entry(source);
}

static int pass_entry(const struct expiry_cursor *self, struct expiry_source *source)
{
    source->rest.offset += (uint32_t)(EXPIRY_ENTRY_BYTES + source->entry.key.size);
    if (source->rest.offset < source->block.size)
        return decode_entry(source);
    source->rest.first++;
    source->rest.offset = 0;
    return enter_block(self, source);
}

/* A binary search finds the last block that does not begin behind `after`. */
static int seek(const struct expiry_cursor *self, struct expiry_source *source,
                struct smr_expiry after)
{
    int code = enter_block(self, source);
    for (uint32_t high = source->rest.end; code == 0 && source->rest.first + 1 < high;) {
        struct expiry_source middle = *source;
        middle.rest.first += (high - middle.rest.first) / 2;
        middle.rest.offset = 0;
        code = enter_block(self, &middle);
        if (code == 0 && smr_expiry_compare(middle.entry, after) <= 0)
            *source = middle;
        else
            high = middle.rest.first;
    }
    while (code == 0 && !has_ended(source) && smr_expiry_compare(source->entry, after) <= 0)
        code = pass_entry(self, source);
    return code;
}

int expiry_cursor_open(struct expiry_cursor *self, const struct expiry_run *runs, uint32_t count,
                       struct smr_expiry after)
{
    int code = 0;
    for (self->count = 0; self->count < count && code == 0; self->count++) {
        self->sources[self->count] = (struct expiry_source){.rest = runs[self->count]};
        code = seek(self, &self->sources[self->count], after);
    }
    return code;
}

/* There are only a few runs, so a heap would gain nothing. */
int expiry_cursor_next(struct expiry_cursor *self, struct smr_expiry *entry, bool *is_odd)
{
    struct expiry_source *end = self->sources + self->count;
    struct expiry_source *least = NULL;
    for (struct expiry_source *source = self->sources; source < end; source++)
        if (!has_ended(source) &&
            (least == NULL || smr_expiry_compare(source->entry, least->entry) < 0))
            least = source;
    if (least == NULL)
        return MDB_NOTFOUND;
    if (least->rest.offset == 0)
        read_ahead_note(&self->ahead, least->block.data);
    *entry = least->entry;
    *is_odd = true;
    int code = pass_entry(self, least);
    for (struct expiry_source *source = least + 1; source < end && code == 0; source++) {
        if (has_ended(source) || smr_expiry_compare(source->entry, *entry) != 0)
            continue;
        *is_odd = !*is_odd;
        code = pass_entry(self, source);
    }
    return code;
}
