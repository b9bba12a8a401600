#include "wire/kv/kv.h"

#include "wire/kv/check.h"
#include "wire/kv/deal.h"
#include "wire/log/feature.h"
#include "wire/kv/fill.h"
#include "wire/kv/lifecycle.h"
#include "wire/kv/move.h"
#include "wire/kv/snapshot.h"
#include "wire/kv/turn.h"
#include "wire/kv/watch.h"

/* The column `needs` of the table. */
enum {
    NEEDS_NOTHING = 0,
    NEEDS_VERSIONS = WIRE_FEATURE_VERSIONS,
    NEEDS_BACKUP = NEEDS_VERSIONS | WIRE_FEATURE_BACKUP,
    NEEDS_DEALS = NEEDS_VERSIONS | WIRE_FEATURE_DEALS,
    NEEDS_FENCES = NEEDS_DEALS | WIRE_FEATURE_LIFE_CYCLE,
    /* Pairs that move, and their calls, may need any feature that the source uses. */
    NEEDS_SLOTS = NEEDS_DEALS | WIRE_FEATURE_ANY_BYTES | WIRE_FEATURE_SLOTS,
    NEEDS_WAITS = WIRE_FEATURE_WAITS,
};

const struct wire_kv_operation wire_kv_operations[WIRE_KV_OPS] = {
#define X(NAME, name, kind, right, needs, family, form, answer, handler)                                               \
    {WIRE_KV_KIND_##kind, WIRE_KV_FAMILY_##family, WIRE_KV_FORM_##form, WIRE_KV_ANSWER_##answer, NEEDS_##needs},
    WIRE_KV_OPERATIONS(X)
#undef X
};

static_assert(WIRE_KV_OPS <= WIRE_KV_ANY, "an op leaves the bit WIRE_KV_ANY free");

static uint8_t is_no_text(uint8_t c)
{
    return (uint8_t)((c == ' ') | (c == 0) | ((uint8_t)(c - '\t') <= '\r' - '\t'));
}

/* Looks at every byte, so that compilers make vectors of it: values are long, and almost all are fine. The last block
 * overlaps the one before, which spares a key the loop over single bytes. */
bool wire_kv_is_text(struct span bytes)
{
    enum { BLOCK = 16 };
    uint8_t bad = 0;
    const size_t whole = bytes.size < BLOCK ? bytes.size : (bytes.size - 1) / BLOCK * BLOCK;
    for (size_t i = 0; i < whole; i++)
        bad |= is_no_text(bytes.data[i]);
    for (size_t i = 0; bytes.size >= BLOCK && i < BLOCK; i++)
        bad |= is_no_text(bytes.data[bytes.size - BLOCK + i]);
    return bad == 0 && bytes.size > 0;
}

static uint32_t call_values(enum wire_kv_op op)
{
    switch (wire_kv_operation(op)->form) {
    case WIRE_KV_FORM_PAIR:
        return 3;
    case WIRE_KV_FORM_RANGE:
        return 4;
    default:
        return 2;
    }
}

/* SCAN has two more in its longer form, a third if it names a share, and a fourth if it is in reverse. */
enum { LONG_SCAN_VALUES = 6, SHARE_SCAN_VALUES = 7, REVERSE_SCAN_VALUES = 8 };

static uint32_t encoded_values(const struct wire_kv_call *call)
{
    if (call->op == WIRE_KV_SCAN && (call->reverse || call->share != 0))
        return call->reverse ? REVERSE_SCAN_VALUES : SHARE_SCAN_VALUES;
    return call->op == WIRE_KV_SCAN && (call->limit != 0 || call->keys_only) ? LONG_SCAN_VALUES : call_values(call->op);
}

static bool is_all_text(const struct wire_kv_call *call)
{
    if (wire_kv_has_form(call->op))
        return true;
    return wire_kv_is_text(call->key) && (call_values(call->op) == 2 || wire_kv_is_text(call->value));
}

/* The features that a call needs, apart from its check and its size. */
static uint64_t needs_of(struct span body, const struct wire_kv_call *call)
{
    enum wire_kv_op op = wire_kv_op_of(body);
    uint64_t needs = wire_kv_operation(op)->needs;
    struct wire_move move;
    struct wire_fill fill;
    if (wire_kv_is_any(body) && wire_kv_is_read(op))
        return 0;
    if (wire_kv_is_any(body) && !wire_kv_has_form(op))
        return needs | WIRE_FEATURE_ANY_BYTES;
    if (op == WIRE_KV_MOVE && wire_move_decode(call->value, &move) == WIRE_OK && move.step == WIRE_MOVE_RENEW)
        return WIRE_FEATURE_WAITS;
    const bool is_fill = op == WIRE_KV_FILL && call->value.size <= WIRE_COMMAND_BYTES_MAX &&
                         wire_fill_decode(call->value, &fill) == WIRE_OK;
    return is_fill && !wire_fill_names_era(&fill) ? needs | WIRE_FEATURE_RESTORE : needs;
}

void wire_kv_call_encode(const struct wire_kv_call *call, struct wire_writer *out)
{
    const uint32_t values = encoded_values(call);
    wire_write_array(out, values);
    wire_write_uint(out, is_all_text(call) && !call->peeks && !call->is_optional ? call->op : call->op | WIRE_KV_ANY);
    wire_write_bin(out, wire_kv_has_form(call->op) ? call->value : call->key);
    if (call_values(call->op) >= 3)
        wire_write_bin(out, call->value);
    if (call->op == WIRE_KV_SCAN)
        wire_write_bool(out, call->after);
    if (values >= LONG_SCAN_VALUES) {
        wire_write_uint(out, call->limit);
        wire_write_bool(out, call->keys_only);
    }
    if (values >= SHARE_SCAN_VALUES)
        wire_write_uint(out, call->share);
    if (values == REVERSE_SCAN_VALUES)
        wire_write_bool(out, true);
}

/* The writer borrows the buf's bytes, and never has to grow. */
struct buf *wire_kv_call_to_buf(const struct wire_kv_call *call)
{
    enum { FRAMING_BYTES = 48 }; /* an array, two bins, three numbers and three bools take 41 at most */
    struct wire_writer out = {.capacity = call->key.size + call->value.size + FRAMING_BYTES};
    struct buf *buf = buf_new(out.capacity, &out.data);
    wire_kv_call_encode(call, &out);
    assert(out.data == buf->data);
    buf->size = out.size;
    return buf;
}

void wire_question_encode(const struct wire_question *question, struct wire_writer *out)
{
    struct wire_writer body = {0};
    wire_question_write(question, &body);
    wire_kv_call_encode(&(struct wire_kv_call){.op = WIRE_KV_WATCH, .value = wire_writer_span(&body)}, out);
    wire_writer_free(&body);
}

bool wire_kv_sweep_next(struct wire_reader *keys, struct span *key)
{
    if (!wire_read_more(keys))
        return false;
    *key = wire_read_bin(keys, WIRE_KEY_BYTES_MAX);
    keys->bad = keys->bad || !wire_kv_key_ok(*key);
    return !keys->bad;
}

static enum wire_error judge_sweep(struct span body)
{
    struct wire_reader keys = wire_reader_of(body);
    struct span key;
    size_t count = 0;
    while (wire_kv_sweep_next(&keys, &key))
        count++;
    return count > WIRE_SWEEP_KEYS_MAX ? WIRE_MALFORMED : wire_read_end(&keys);
}

/* Gives the call the first key of its body. */
static enum wire_error judge_check(struct wire_kv_call *call, struct wire_check *check)
{
    struct wire_read read = {0};
    enum wire_error error = call->op == WIRE_KV_READ ? wire_read_decode(call->value, &read, check)
                                                     : wire_check_decode(call->value, check);
    if (error != WIRE_OK || read.mode == WIRE_READ_SINCE || wire_check_changes(check) != (call->op == WIRE_KV_CHECK))
        return WIRE_MALFORMED;
    struct wire_range range;
    for (size_t i = 0; wire_check_next_range(check, &i, &range);)
        if (range.share != 0) /* only a coordinator splits a range */
            return WIRE_MALFORMED;
    return wire_check_key(check, 0, &call->key) ? WIRE_OK : WIRE_MALFORMED;
}

static enum wire_error judge_turn(struct wire_kv_call *call)
{
    struct wire_turn turn = {0};
    enum wire_error error = wire_turn_decode(call->value, &turn);
    call->key = turn.key;
    return error;
}

static enum wire_error judge_part(struct wire_kv_call *call, struct wire_check *part)
{
    struct wire_try try = {0};
    struct wire_decide decide = {0};
    enum wire_error error = call->op == WIRE_KV_TRY ? wire_try_decode(call->value, &try, part)
                                                    : wire_decide_decode(call->value, &decide, part);
    call->needs |= try.reservation != 0 || decide.reservation != 0 ? WIRE_FEATURE_HOT_KEYS : 0;
    return error;
}

/* Of a call whose value has a form of its own. */
static enum wire_error judge_body(struct wire_kv_call *call, struct wire_check *check)
{
    struct span body = call->value;
    struct wire_deal deals[WIRE_FORGET_DEALS_MAX];
    uint64_t reign, number;
    size_t count;
    bool yes;
    switch (call->op) {
    case WIRE_KV_CHECK:
    case WIRE_KV_LOOK:
    case WIRE_KV_READ:
        return judge_check(call, check);
    case WIRE_KV_READ_PART:
        return wire_read_decode(body, &(struct wire_read){0}, check);
    case WIRE_KV_TURN:
        return judge_turn(call);
    case WIRE_KV_SWEEP:
        return judge_sweep(body);
    case WIRE_KV_FILL:
        return wire_fill_decode(body, &(struct wire_fill){0});
    case WIRE_KV_TRY:
    case WIRE_KV_DECIDE:
        return judge_part(call, check);
    case WIRE_KV_END:
        return wire_end_decode(body, deals, &yes);
    case WIRE_KV_BEGIN:
        return wire_begin_decode(body, &number);
    case WIRE_KV_FORGET:
        return wire_forget_decode(body, deals, &count);
    case WIRE_KV_WITHDRAW:
        return wire_withdrawal_decode(body, &(struct wire_withdrawal){0});
    case WIRE_KV_HOW:
        return wire_how_decode(body, &reign, &number);
    case WIRE_KV_WATCH:
        return wire_question_decode(body, &(struct wire_question){0});
    case WIRE_KV_MOVE:
        return wire_move_decode(body, &(struct wire_move){0});
    case WIRE_KV_COPY:
        return wire_copy_decode(body, &(struct wire_copy){0});
    case WIRE_KV_PAGE:
        return wire_page_ask_decode(body, &(struct wire_page_ask){0});
    case WIRE_KV_FENCE:
        return wire_fences_decode(body, &(struct wire_fences){0});
    default:
        return body.size == 0 ? WIRE_OK : WIRE_MALFORMED;
    }
}

enum wire_error wire_kv_call_decode(struct span bytes, struct wire_kv_call *call)
{
    struct wire_check check;
    return wire_kv_call_decode_with(bytes, call, &check);
}

enum wire_error wire_kv_call_decode_with(struct span bytes, struct wire_kv_call *call, struct wire_check *check)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_kv_call read = {0};
    uint32_t values = wire_read_array(&in);
    unsigned code = (unsigned)wire_read_uint(&in, WIRE_KV_ANY | (WIRE_KV_ANY - 1));
    read.op = (enum wire_kv_op)(code & ~(unsigned)WIRE_KV_ANY);
    bool long_scan = read.op == WIRE_KV_SCAN && values >= LONG_SCAN_VALUES && values <= REVERSE_SCAN_VALUES;
    if (in.bad || read.op >= WIRE_KV_OPS || (values != call_values(read.op) && !long_scan))
        return WIRE_MALFORMED;
    if (wire_kv_has_form(read.op)) {
        read.peeks = read.op == WIRE_KV_LOOK && (code & WIRE_KV_ANY) != 0;
        read.value = wire_read_bin(&in, WIRE_LARGE_COMMAND_BYTES_MAX);
        if (wire_read_end(&in) != WIRE_OK || judge_body(&read, check) != WIRE_OK)
            return WIRE_MALFORMED;
        read.needs |= needs_of(bytes, &read) | (bytes.size > WIRE_COMMAND_BYTES_MAX ? WIRE_FEATURE_RANGES : 0);
        read.needs |= wire_kv_has_check(read.op) ? wire_check_needs(check) : 0;
        read.is_optional = (read.needs & WIRE_FEATURE_RANGES) != 0 && wire_kv_is_optional(bytes);
        *call = read;
        return WIRE_OK;
    }
    read.key = wire_read_bin(&in, WIRE_KEY_BYTES_MAX);
    bool ok = wire_kv_key_ok(read.key);
    if (read.op == WIRE_KV_SCAN) {
        read.value = wire_read_bin(&in, WIRE_KEY_BYTES_MAX);
        read.after = wire_read_bool(&in);
        read.limit = long_scan ? wire_read_uint(&in, UINT64_MAX) : 0;
        read.keys_only = long_scan && wire_read_bool(&in);
        read.share = values >= SHARE_SCAN_VALUES ? wire_read_uint(&in, UINT64_MAX) : 0;
        read.needs |= values == REVERSE_SCAN_VALUES ? WIRE_FEATURE_RANGES : 0;
        read.reverse = values == REVERSE_SCAN_VALUES && wire_read_bool(&in);
        ok = ok && wire_kv_key_ok(read.value);
    } else if (values == 3) {
        read.value = wire_read_bin(&in, WIRE_VALUE_BYTES_MAX);
        ok = ok && wire_kv_value_ok(read.value);
    }
    if (!ok || wire_read_end(&in) != WIRE_OK || ((code & WIRE_KV_ANY) == 0 && !is_all_text(&read)))
        return WIRE_MALFORMED;
    read.needs |= needs_of(bytes, &read);
    *call = read;
    return WIRE_OK;
}

struct span wire_kv_first_key(struct span body)
{
    const enum wire_kv_op op = wire_kv_op_of(body);
    struct wire_reader in = wire_reader_of(body);
    wire_read_array(&in);
    wire_read_uint(&in, UINT8_MAX);
    if (op == WIRE_KV_CHECK || op == WIRE_KV_LOOK)
        return wire_check_first_key(wire_read_bin(&in, WIRE_LARGE_COMMAND_BYTES_MAX));
    return wire_kv_has_one_key(op) ? wire_read_bin(&in, WIRE_KEY_BYTES_MAX) : span_of(NULL, 0);
}

static bool answers_value(enum wire_kv_op op)
{
    return wire_kv_operation(op)->answer == WIRE_KV_ANSWER_VALUE;
}

void wire_kv_answer_encode(enum wire_kv_op op, const struct wire_kv_answer *answer,
                           struct wire_writer *out)
{
    wire_write_array(out, 1);
    if (!answers_value(op))
        wire_write_bool(out, answer->found);
    else if (answer->found)
        wire_write_bin(out, answer->value);
    else
        wire_write_nil(out);
}

enum wire_error wire_kv_answer_decode(enum wire_kv_op op, struct span bytes,
                                      struct wire_kv_answer *answer)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_kv_answer read = {0};
    if (wire_kv_operation(op)->answer == WIRE_KV_ANSWER_OWN) {
        read.value = bytes;
        *answer = read;
        return WIRE_OK; /* its own decoder judges it */
    }
    if (wire_kv_operation(op)->answer == WIRE_KV_ANSWER_CHECKED) {
        enum wire_check_outcome outcome;
        size_t which;
        read.value = bytes;
        *answer = read;
        return wire_checked_open(bytes, &outcome, &which).bad ? WIRE_MALFORMED : WIRE_OK;
    }
    uint32_t values = wire_read_array(&in);
    if (values == 0)
        return WIRE_MALFORMED;
    if (!answers_value(op)) {
        read.found = wire_read_bool(&in);
    } else if (!wire_read_nil(&in)) {
        read.found = true;
        read.value = wire_read_bin(&in, WIRE_VALUE_BYTES_MAX);
    }
    wire_read_skip(&in, values - 1); /* of a later version */
    if (wire_read_end(&in) != WIRE_OK)
        return WIRE_MALFORMED;
    *answer = read;
    return WIRE_OK;
}

void wire_kv_page_begin(struct wire_writer *out, bool more, uint32_t pairs)
{
    wire_write_array(out, 1 + 2 * pairs);
    wire_write_bool(out, more);
}

void wire_kv_page_add(struct wire_writer *out, struct span key, struct span value)
{
    wire_write_bin(out, key);
    wire_write_bin(out, value);
}

/* Walks a copy of the reader over the pairs: a page that was cut is no shorter page, as the pairs
 * that are missing would pass for absent. */
static bool has_pairs(struct wire_reader in, uint32_t pairs)
{
    struct span key;
    struct span value;
    for (uint32_t i = 0; i < pairs; i++) {
        if (!wire_kv_page_next(&in, &key, &value))
            return false;
    }
    return wire_read_end(&in) == WIRE_OK;
}

struct wire_reader wire_kv_page_open(struct span bytes, bool *more)
{
    struct wire_reader in = wire_reader_of(bytes);
    uint32_t values = wire_read_array(&in);
    *more = wire_read_bool(&in);
    if (values % 2 != 1 || !has_pairs(in, values / 2)) {
        in.bad = true;
        *more = false;
    }
    return in;
}

bool wire_kv_page_next(struct wire_reader *page, struct span *key, struct span *value)
{
    if (!wire_read_more(page))
        return false;
    *key = wire_read_bin(page, WIRE_KEY_BYTES_MAX);
    *value = wire_read_bin(page, WIRE_VALUE_BYTES_MAX);
    return !page->bad;
}
