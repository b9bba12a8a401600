#include "wire/move.h"

#include "wire/kv.h"

enum {
    BOOKMARK_VALUES = 5,
    TALLY_VALUES = 3,
    SHARE_VALUES = 19,
    MOVE_VALUES = 10,
    PAIR_VALUES = 4,
    PAGE_VALUES = 5,
};

/* Sums and differences of log times stay within 63 bits. */
#define TIME_MS_MAX (UINT64_MAX / 8)

const char *wire_move_phase_text(enum wire_move_phase phase)
{
    static const char *const texts[] = {
#define X(name, text) [WIRE_PHASE_##name] = (text),
        WIRE_MOVE_PHASES(X)
#undef X
    };
    assert(phase < WIRE_PHASE_COUNT);
    return texts[phase];
}

void wire_cursor_set(struct wire_cursor *self, struct span key)
{
    assert(key.size <= sizeof self->bytes);
    self->size = (uint16_t)key.size;
    if (key.size > 0)
        memcpy(self->bytes, key.data, key.size);
}

static uint64_t read_number(struct wire_reader *in)
{
    return wire_read_uint(in, UINT64_MAX);
}

static void write_tally(const struct wire_tally *self, struct wire_writer *out)
{
    wire_write_array(out, TALLY_VALUES);
    wire_write_uint(out, self->records);
    wire_write_uint(out, self->bytes);
    wire_write_uint(out, self->expiring);
}

static void read_tally(struct wire_reader *in, struct wire_tally *self)
{
    wire_read_array_of(in, TALLY_VALUES);
    self->records = read_number(in);
    self->bytes = read_number(in);
    self->expiring = read_number(in);
}

static void write_bookmark(const struct wire_bookmark *self, struct wire_writer *out)
{
    wire_write_array(out, BOOKMARK_VALUES);
    wire_write_bin(out, wire_cursor_key(&self->walked));
    wire_write_bool(out, self->has_walked);
    wire_write_uint(out, self->round);
    wire_write_bool(out, self->is_amid_round);
    wire_write_bin(out, wire_cursor_key(&self->noted));
}

static void read_bookmark(struct wire_reader *in, struct wire_bookmark *self)
{
    wire_read_array_of(in, BOOKMARK_VALUES);
    wire_cursor_set(&self->walked, wire_read_bin(in, WIRE_KEY_BYTES_MAX));
    self->has_walked = wire_read_bool(in);
    self->round = read_number(in);
    self->is_amid_round = wire_read_bool(in);
    wire_cursor_set(&self->noted, wire_read_bin(in, WIRE_KEY_BYTES_MAX));
}

/* --- shares ----------------------------------------------------------------------------------- */

void wire_share_write(const struct wire_share *self, struct wire_writer *out)
{
    wire_write_array(out, SHARE_VALUES);
    wire_slots_write(&self->owned, out);
    wire_write_bool(out, self->tags);
    write_tally(&self->foreign, out);
    wire_write_uint(out, self->id);
    wire_write_uint(out, self->phase);
    wire_write_uint(out, self->other);
    wire_slots_write(&self->moving, out);
    wire_write_uint(out, self->round);
    wire_write_uint(out, self->noted_keys);
    wire_write_uint(out, self->noted_bytes);
    wire_write_uint(out, self->version);
    wire_write_uint(out, self->time_ms);
    wire_write_uint(out, self->copies);
    write_bookmark(&self->bookmark, out);
    wire_write_uint(out, self->read_bytes);
    wire_write_uint(out, self->total_bytes);
    wire_write_uint(out, self->open_deals);
    wire_write_uint(out, self->kept_ms);
    wire_write_uint(out, self->wait_ms);
}

void wire_share_read(struct wire_reader *in, struct wire_share *self)
{
    uint32_t values = wire_read_array(in);
    in->bad |= values < SHARE_VALUES;
    wire_slots_read(in, &self->owned);
    self->tags = wire_read_bool(in);
    read_tally(in, &self->foreign);
    self->id = read_number(in);
    self->phase = (enum wire_move_phase)wire_read_uint(in, WIRE_PHASE_COUNT - 1);
    self->other = (uint32_t)wire_read_uint(in, WIRE_PARTITION_COUNT_MAX - 1);
    wire_slots_read(in, &self->moving);
    self->round = read_number(in);
    self->noted_keys = read_number(in);
    self->noted_bytes = read_number(in);
    self->version = read_number(in);
    self->time_ms = wire_read_uint(in, TIME_MS_MAX);
    self->copies = read_number(in);
    read_bookmark(in, &self->bookmark);
    self->read_bytes = read_number(in);
    self->total_bytes = read_number(in);
    self->open_deals = read_number(in);
    self->kept_ms = wire_read_uint(in, TIME_MS_MAX);
    self->wait_ms = wire_read_uint(in, TIME_MS_MAX);
    if (!in->bad)
        wire_read_skip(in, values - SHARE_VALUES); /* of a later version */
}

enum wire_error wire_share_decode(struct span bytes, struct wire_share *share)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_share read;
    wire_share_read(&in, &read);
    if (wire_read_end(&in) != WIRE_OK)
        return WIRE_MALFORMED;
    *share = read;
    return WIRE_OK;
}

/* --- MOVE ------------------------------------------------------------------------------------- */

static bool names_slots(enum wire_move_step step)
{
    return step == WIRE_MOVE_OFFER || step == WIRE_MOVE_TAKE;
}

void wire_move_encode(const struct wire_move *move, struct wire_writer *out)
{
    wire_write_array(out, MOVE_VALUES);
    wire_write_uint(out, move->step);
    wire_write_uint(out, move->id);
    wire_write_uint(out, move->other);
    if (names_slots(move->step))
        wire_slots_write(&move->slots, out);
    else
        wire_write_nil(out);
    wire_write_bool(out, move->tags);
    wire_write_uint(out, move->round);
    wire_write_uint(out, move->hold_ms);
    write_tally(&move->copied, out);
    wire_write_uint(out, move->version);
    wire_write_uint(out, move->time_ms);
}

enum wire_error wire_move_decode(struct span bytes, struct wire_move *move)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_move read = {0};
    wire_read_array_of(&in, MOVE_VALUES);
    read.step = (enum wire_move_step)wire_read_uint(&in, WIRE_MOVE_STEPS - 1);
    read.id = read_number(&in);
    read.other = (uint32_t)wire_read_uint(&in, WIRE_PARTITION_COUNT_MAX - 1);
    if (!wire_read_nil(&in))
        wire_slots_read(&in, &read.slots);
    read.tags = wire_read_bool(&in);
    read.round = read_number(&in);
    read.hold_ms = wire_read_uint(&in, WIRE_HOLD_WRITES_MS_MAX);
    read_tally(&in, &read.copied);
    read.version = read_number(&in);
    read.time_ms = wire_read_uint(&in, TIME_MS_MAX);
    if (wire_read_end(&in) != WIRE_OK || (read.id == 0) != (read.step == WIRE_MOVE_PURGE) ||
        names_slots(read.step) != (wire_slots_count(&read.slots) > 0))
        return WIRE_MALFORMED;
    *move = read;
    return WIRE_OK;
}

/* --- pages ------------------------------------------------------------------------------------ */

void wire_moved_pair_add(const struct wire_moved_pair *pair, struct wire_writer *pairs)
{
    wire_write_array(pairs, PAIR_VALUES);
    wire_write_bin(pairs, pair->key);
    if (pair->is_there)
        wire_write_bin(pairs, pair->value);
    else
        wire_write_nil(pairs);
    wire_write_uint(pairs, pair->version);
    wire_write_uint(pairs, pair->expiry);
}

bool wire_moved_pair_next(struct wire_reader *pairs, struct wire_moved_pair *pair)
{
    if (!wire_read_more(pairs))
        return false;
    *pair = (struct wire_moved_pair){0};
    wire_read_array_of(pairs, PAIR_VALUES);
    pair->key = wire_read_bin(pairs, WIRE_KEY_BYTES_MAX);
    pair->is_there = !wire_read_nil(pairs);
    if (pair->is_there)
        pair->value = wire_read_bin(pairs, (size_t)WIRE_VALUE_BYTES_MAX);
    pair->version = read_number(pairs);
    pair->expiry = wire_read_uint(pairs, TIME_MS_MAX);
    pairs->bad |= !wire_kv_key_ok(pair->key);
    return !pairs->bad;
}

static void write_page(const struct wire_page *self, struct wire_writer *out)
{
    wire_write_array(out, PAGE_VALUES);
    write_bookmark(&self->behind, out);
    wire_write_uint(out, self->time_ms);
    wire_write_uint(out, self->read_bytes);
    wire_write_uint(out, self->total_bytes);
    wire_write_bin(out, self->pairs);
}

static void read_page(struct wire_reader *in, struct wire_page *self)
{
    struct wire_moved_pair pair;
    wire_read_array_of(in, PAGE_VALUES);
    read_bookmark(in, &self->behind);
    self->time_ms = wire_read_uint(in, TIME_MS_MAX);
    self->read_bytes = read_number(in);
    self->total_bytes = read_number(in);
    self->pairs = wire_read_bin(in, WIRE_CHECK_BYTES_MAX);
    struct wire_reader pairs = wire_reader_of(self->pairs);
    while (wire_moved_pair_next(&pairs, &pair))
        continue;
    in->bad |= wire_read_end(&pairs) != WIRE_OK;
}

void wire_page_ask_encode(const struct wire_page_ask *ask, struct wire_writer *out)
{
    wire_write_array(out, 3);
    wire_write_uint(out, ask->id);
    wire_write_uint(out, ask->read_bytes);
    write_bookmark(&ask->bookmark, out);
}

enum wire_error wire_page_ask_decode(struct span bytes, struct wire_page_ask *ask)
{
    struct wire_reader in = wire_reader_of(bytes);
    wire_read_array_of(&in, 3);
    ask->id = read_number(&in);
    ask->read_bytes = read_number(&in);
    read_bookmark(&in, &ask->bookmark);
    return wire_read_end(&in);
}

void wire_page_answer_encode(const struct wire_share *share, const struct wire_page *page,
                             struct wire_writer *out)
{
    wire_share_write(share, out);
    write_page(page, out);
}

enum wire_error wire_page_answer_decode(struct span bytes, struct wire_share *share,
                                        struct wire_page *page)
{
    struct wire_reader in = wire_reader_of(bytes);
    wire_share_read(&in, share);
    read_page(&in, page);
    return wire_read_end(&in);
}

void wire_copy_encode(const struct wire_copy *copy, struct wire_writer *out)
{
    wire_write_array(out, 3);
    wire_write_uint(out, copy->id);
    wire_write_uint(out, copy->copies);
    write_page(&copy->page, out);
}

enum wire_error wire_copy_decode(struct span bytes, struct wire_copy *copy)
{
    struct wire_reader in = wire_reader_of(bytes);
    wire_read_array_of(&in, 3);
    copy->id = read_number(&in);
    copy->copies = read_number(&in);
    read_page(&in, &copy->page);
    return wire_read_end(&in);
}
