#include "wire/kv/move.h"

#include "wire/base/codec.h"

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

static void code_cursor(struct wire_codec codec, struct wire_cursor *self)
{
    struct span key = wire_cursor_key(self);
    wire_code_bin(codec, &key, WIRE_KEY_BYTES_MAX);
    if (codec.reads)
        wire_cursor_set(self, key);
}

static void code_tally(struct wire_codec codec, struct wire_tally *self)
{
    wire_code_array(codec, 3);
    wire_code_u64(codec, &self->records);
    wire_code_u64(codec, &self->bytes);
    wire_code_u64(codec, &self->expiring);
}

static void code_bookmark(struct wire_codec codec, struct wire_bookmark *self)
{
    enum {
        VALUES = 5,
        RENEWING_VALUES = 7
    }; /* programs without the feature WAITS know the first */
    uint32_t values = wire_code_any_array(codec, self->is_renewing ? RENEWING_VALUES : VALUES);
    WIRE_EXPECT(codec, values == VALUES || values == RENEWING_VALUES);
    code_cursor(codec, &self->walked);
    wire_code_bool(codec, &self->has_walked);
    wire_code_u64(codec, &self->round);
    wire_code_bool(codec, &self->is_amid_round);
    code_cursor(codec, &self->noted);
    if (values != RENEWING_VALUES)
        return;
    if (codec.reads)
        self->is_renewing = true;
    WIRE_CODE_UINT(codec, self->renewed_ms, TIME_MS_MAX);
    code_cursor(codec, &self->renewed);
}

/* --- shares ----------------------------------------------------------------------------------- */

static void code_share(struct wire_codec codec, struct wire_share *self)
{
    uint32_t later = wire_code_open_array(codec, 19);
    wire_code_slots(codec, &self->owned);
    wire_code_bool(codec, &self->tags);
    code_tally(codec, &self->foreign);
    wire_code_u64(codec, &self->id);
    WIRE_CODE_UINT(codec, self->phase, WIRE_PHASE_COUNT - 1);
    WIRE_CODE_UINT(codec, self->other, WIRE_PARTITION_COUNT_MAX - 1);
    wire_code_slots(codec, &self->moving);
    wire_code_u64(codec, &self->round);
    wire_code_u64(codec, &self->noted_keys);
    wire_code_u64(codec, &self->noted_bytes);
    wire_code_u64(codec, &self->version);
    WIRE_CODE_UINT(codec, self->time_ms, TIME_MS_MAX);
    wire_code_u64(codec, &self->copies);
    code_bookmark(codec, &self->bookmark);
    wire_code_u64(codec, &self->read_bytes);
    wire_code_u64(codec, &self->total_bytes);
    wire_code_u64(codec, &self->open_deals);
    WIRE_CODE_UINT(codec, self->kept_ms, TIME_MS_MAX);
    WIRE_CODE_UINT(codec, self->wait_ms, TIME_MS_MAX);
    wire_code_skip(codec, later);
}

WIRE_ENCODER(wire_share_write, wire_share, code_share)
WIRE_DECODER(wire_share_decode, wire_share, code_share)

void wire_share_read(struct wire_reader *in, struct wire_share *self)
{
    *self = (struct wire_share){0};
    code_share(wire_reading(in), self);
}

/* --- MOVE ------------------------------------------------------------------------------------- */

static bool names_slots(enum wire_move_step step)
{
    return step == WIRE_MOVE_OFFER || step == WIRE_MOVE_TAKE;
}

static void code_move(struct wire_codec codec, struct wire_move *move)
{
    wire_code_array(codec, 10);
    WIRE_CODE_UINT(codec, move->step, WIRE_MOVE_STEPS - 1);
    wire_code_u64(codec, &move->id);
    WIRE_CODE_UINT(codec, move->other, WIRE_PARTITION_COUNT_MAX - 1);
    if (wire_code_optional(codec, names_slots(move->step)))
        wire_code_slots(codec, &move->slots);
    wire_code_bool(codec, &move->tags);
    wire_code_u64(codec, &move->round);
    WIRE_CODE_UINT(codec, move->hold_ms, WIRE_HOLD_WRITES_MS_MAX);
    code_tally(codec, &move->copied);
    wire_code_u64(codec, &move->version);
    WIRE_CODE_UINT(codec, move->time_ms, TIME_MS_MAX);
    WIRE_EXPECT(codec, (move->id == 0) == (move->step == WIRE_MOVE_PURGE));
    WIRE_EXPECT(codec, names_slots(move->step) == (wire_slots_count(&move->slots) > 0));
}

WIRE_ENCODER(wire_move_encode, wire_move, code_move)
WIRE_DECODER(wire_move_decode, wire_move, code_move)

/* --- pages ------------------------------------------------------------------------------------ */

static void code_pair(struct wire_codec codec, struct wire_moved_pair *pair)
{
    wire_code_array(codec, 4);
    wire_code_key(codec, &pair->key);
    wire_code_optional_value(codec, &pair->is_there, &pair->value);
    wire_code_u64(codec, &pair->version);
    WIRE_CODE_UINT(codec, pair->expiry, TIME_MS_MAX);
}

WIRE_ENCODER(wire_moved_pair_add, wire_moved_pair, code_pair)
WIRE_ITERATOR(wire_moved_pair_next, wire_moved_pair, code_pair)

static bool are_pairs(struct span bytes)
{
    struct wire_reader pairs = wire_reader_of(bytes);
    struct wire_moved_pair pair;
    while (wire_moved_pair_next(&pairs, &pair))
        continue;
    return wire_read_end(&pairs) == WIRE_OK;
}

static void code_page(struct wire_codec codec, struct wire_page *self)
{
    wire_code_array(codec, 5);
    code_bookmark(codec, &self->behind);
    WIRE_CODE_UINT(codec, self->time_ms, TIME_MS_MAX);
    wire_code_u64(codec, &self->read_bytes);
    wire_code_u64(codec, &self->total_bytes);
    wire_code_bin(codec, &self->pairs, WIRE_CHECK_BYTES_MAX);
    WIRE_EXPECT(codec, are_pairs(self->pairs));
}

static void code_ask(struct wire_codec codec, struct wire_page_ask *ask)
{
    wire_code_array(codec, 3);
    wire_code_u64(codec, &ask->id);
    wire_code_u64(codec, &ask->read_bytes);
    code_bookmark(codec, &ask->bookmark);
}

WIRE_ENCODER(wire_page_ask_encode, wire_page_ask, code_ask)
WIRE_DECODER(wire_page_ask_decode, wire_page_ask, code_ask)

void wire_page_answer_encode(const struct wire_share *share, const struct wire_page *page,
                             struct wire_writer *out)
{
    wire_share_write(share, out);
    code_page(wire_writing(out), (struct wire_page *)page);
}

enum wire_error wire_page_answer_decode(struct span bytes, struct wire_share *share,
                                        struct wire_page *page)
{
    struct wire_reader in = wire_reader_of(bytes);
    *page = (struct wire_page){0};
    wire_share_read(&in, share);
    code_page(wire_reading(&in), page);
    return wire_read_end(&in);
}

static void code_copy(struct wire_codec codec, struct wire_copy *copy)
{
    wire_code_array(codec, 3);
    wire_code_u64(codec, &copy->id);
    wire_code_u64(codec, &copy->copies);
    code_page(codec, &copy->page);
}

WIRE_ENCODER(wire_copy_encode, wire_copy, code_copy)
WIRE_DECODER(wire_copy_decode, wire_copy, code_copy)
