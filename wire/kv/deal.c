#include "wire/kv/deal.h"

#include "wire/base/codec.h"

/* --- names ------------------------------------------------------------------------------------ */

/* Names a deal within its home. Reigns count from 1. */
static void code_id(struct wire_codec codec, uint64_t *reign, uint64_t *number)
{
    wire_code_u64(codec, reign);
    WIRE_EXPECT(codec, *reign != 0);
    wire_code_u64(codec, number);
}

static void code_deal(struct wire_codec codec, struct wire_deal *deal)
{
    WIRE_CODE_UINT(codec, deal->home, WIRE_PARTITION_COUNT_MAX - 1);
    code_id(codec, &deal->reign, &deal->number);
}

WIRE_ENCODER(wire_deal_write, wire_deal, code_deal)

struct wire_deal wire_deal_read(struct wire_reader *in)
{
    struct wire_deal deal = {0};
    code_deal(wire_reading(in), &deal);
    return deal;
}

static void code_partitions(struct wire_codec codec, struct wire_partitions *partitions)
{
    for (size_t i = 0; i < WIRE_PARTITIONS_VALUES; i++)
        wire_code_u64(codec, &partitions->bits[i]);
}

WIRE_ENCODER(wire_partitions_write, wire_partitions, code_partitions)

struct wire_partitions wire_partitions_read(struct wire_reader *in)
{
    struct wire_partitions partitions = {0};
    code_partitions(wire_reading(in), &partitions);
    return partitions;
}

/* A list has `count` values, and `more` if they are in use. Returns true if it has those. */
static bool code_longer_array(struct wire_codec codec, uint32_t count, uint32_t more, bool is_used)
{
    uint32_t values = wire_code_any_array(codec, is_used ? count + more : count);
    WIRE_EXPECT(codec, values == count || values == count + more);
    return values > count;
}

static void code_reservation(struct wire_codec codec, uint64_t *reservation, uint64_t number)
{
    wire_code_u64(codec, reservation);
    WIRE_EXPECT(codec, *reservation != 0 && number - *reservation <= WIRE_MEMBERS_MAX);
}

static void code_dependencies(struct wire_codec codec, struct wire_dependencies *dependencies)
{
    wire_code_u64(codec, &dependencies->of_all);
    wire_code_u64(codec, &dependencies->of_guards);
}

/* --- TRY, WITHDRAW ---------------------------------------------------------------------------- */

static void code_try(struct wire_codec codec, struct wire_try *try)
{
    bool has_reservation = code_longer_array(codec, 5, 1, try->reservation != 0);
    code_deal(codec, &try->deal);
    wire_code_bool(codec, &try->patient);
    wire_code_bin(codec, &try->part, WIRE_LARGE_COMMAND_BYTES_MAX);
    if (has_reservation)
        code_reservation(codec, &try->reservation, try->deal.number);
}

WIRE_ENCODER(wire_try_encode, wire_try, code_try)

enum wire_error wire_try_decode(struct span bytes, struct wire_try *try, struct wire_check *part)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_try read = {0};
    code_try(wire_reading(&in), &read);
    if (wire_read_end(&in) != WIRE_OK || wire_check_decode(read.part, part) != WIRE_OK)
        return WIRE_MALFORMED;
    *try = read;
    return WIRE_OK;
}

static void code_tried(struct wire_codec codec, enum wire_tried *said, struct span *checked,
                       struct wire_dependencies *dependencies)
{
    bool depends = code_longer_array(codec, 2, 2, dependencies->of_all != 0);
    WIRE_CODE_UINT(codec, *said, WIRE_TRIED_COUNT - 1);
    wire_code_bin(codec, checked, WIRE_RESULT_BYTES_MAX);
    if (depends)
        code_dependencies(codec, dependencies);
}

void wire_tried_encode(enum wire_tried said, struct span checked,
                       struct wire_dependencies dependencies, struct wire_writer *out)
{
    code_tried(wire_writing(out), &said, &checked, &dependencies);
}

void wire_tried_add_dependencies(struct span bytes, struct wire_dependencies *sum)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_dependencies read = {0};
    code_tried(wire_reading(&in), &(enum wire_tried){0}, &(struct span){0}, &read);
    sum->of_all |= read.of_all;
    sum->of_guards |= read.of_guards;
}

struct wire_reader wire_tried_open(struct span bytes, enum wire_tried *said,
                                   enum wire_check_outcome *outcome, size_t *which)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct span checked = {0};
    code_tried(wire_reading(&in), said, &checked, &(struct wire_dependencies){0});
    bool ok = wire_read_end(&in) == WIRE_OK;
    *outcome = WIRE_CHECK_HELD;
    *which = 0;
    if (!ok || *said == WIRE_TRIED_BUSY)
        return (struct wire_reader){.bad = !ok || checked.size > 0};
    struct wire_reader items = wire_checked_open(checked, outcome, which);
    items.bad = items.bad || (*said == WIRE_TRIED_YES) != (*outcome == WIRE_CHECK_HELD);
    return items;
}

static void code_withdrawal(struct wire_codec codec, struct wire_withdrawal *withdrawal)
{
    uint32_t count = wire_code_any_array(codec, (uint32_t)withdrawal->count);
    WIRE_EXPECT(codec, count > 0 && count <= WIRE_WITHDRAW_TRIES_MAX);
    if (codec.reads)
        withdrawal->count = count;
    for (size_t i = 0; i < count && i < WIRE_WITHDRAW_TRIES_MAX; i++)
        wire_code_u64(codec, &withdrawal->ids[i]);
}

WIRE_ENCODER(wire_withdrawal_encode, wire_withdrawal, code_withdrawal)
WIRE_DECODER(wire_withdrawal_decode, wire_withdrawal, code_withdrawal)

/* --- DECIDE ----------------------------------------------------------------------------------- */

static void code_decide(struct wire_codec codec, struct wire_decide *decide)
{
    bool is_member =
        code_longer_array(codec, 8 + WIRE_PARTITIONS_VALUES, 3, decide->reservation != 0);
    code_id(codec, &decide->reign, &decide->number);
    code_partitions(codec, &decide->partitions);
    WIRE_CODE_UINT(codec, decide->outcome, WIRE_CHECK_OUTCOMES - 1);
    WIRE_CODE_UINT(codec, decide->which, WIRE_CHECK_KEYS_MAX - 1);
    wire_code_bin(codec, &decide->guards, WIRE_CHECK_KEYS_MAX);
    wire_code_bin(codec, &decide->effects, WIRE_CHECK_KEYS_MAX);
    wire_code_bin(codec, &decide->items, WIRE_LARGE_COMMAND_BYTES_MAX);
    wire_code_bin(codec, &decide->part, WIRE_LARGE_COMMAND_BYTES_MAX);
    if (!is_member)
        return;
    code_reservation(codec, &decide->reservation, decide->number);
    code_dependencies(codec, &decide->dependencies);
}

WIRE_ENCODER(wire_decide_encode, wire_decide, code_decide)

/* Returns how many guards or effects are the home's own. A byte above 1 makes the reader bad. */
static size_t count_own(struct span places, struct wire_reader *in)
{
    size_t own = 0;
    for (size_t i = 0; i < places.size; i++) {
        own += places.data[i];
        in->bad = in->bad || places.data[i] > 1;
    }
    return own;
}

static bool has_items(struct span items, size_t count)
{
    struct wire_reader in = wire_reader_of(items);
    struct wire_item item;
    size_t found = 0;
    while (wire_checked_next(&in, &item))
        found++;
    return wire_read_end(&in) == WIRE_OK && found == count;
}

/* Returns true if the home's part and the others' items together cover each guard and effect. */
static bool decide_fits(const struct wire_decide *decide, const struct wire_check *part,
                        struct wire_reader *in)
{
    size_t guards = count_own(decide->guards, in), effects = count_own(decide->effects, in),
           items = 0;
    if (decide->outcome == WIRE_CHECK_HELD || decide->outcome == WIRE_CHECK_NOT_HELD)
        items = decide->guards.size - guards;
    if (decide->outcome == WIRE_CHECK_HELD)
        items += decide->effects.size - effects;
    return !in->bad && guards == part->guard_count && effects == part->effect_count &&
           decide->guards.size + decide->effects.size > 0 && has_items(decide->items, items);
}

enum wire_error wire_decide_decode(struct span bytes, struct wire_decide *decide,
                                   struct wire_check *part)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_decide read = {0};
    code_decide(wire_reading(&in), &read);
    part->guard_count = part->effect_count = 0;
    if (wire_read_end(&in) != WIRE_OK ||
        (read.part.size > 0 && wire_check_decode(read.part, part) != WIRE_OK) ||
        !decide_fits(&read, part, &in))
        return WIRE_MALFORMED;
    *decide = read;
    return WIRE_OK;
}

/* --- END, BEGIN, FORGET ----------------------------------------------------------------------- */

static void code_end(struct wire_codec codec, struct wire_deal *deal, bool *yes)
{
    wire_code_array(codec, 4);
    code_deal(codec, deal);
    wire_code_bool(codec, yes);
}

void wire_end_encode(const struct wire_deal *deal, bool yes, struct wire_writer *out)
{
    code_end(wire_writing(out), (struct wire_deal *)deal, &yes);
}

enum wire_error wire_end_decode(struct span bytes, struct wire_deal *deal, bool *yes)
{
    struct wire_reader in = wire_reader_of(bytes);
    code_end(wire_reading(&in), deal, yes);
    return wire_read_end(&in);
}

/* BEGIN, its answer and the answer to HOW are each a list of one number. */
static void code_single(struct wire_codec codec, uint64_t *number)
{
    wire_code_array(codec, 1);
    wire_code_u64(codec, number);
}

void wire_begin_encode(uint64_t life, struct wire_writer *out)
{
    code_single(wire_writing(out), &life);
}

enum wire_error wire_begin_decode(struct span bytes, uint64_t *life)
{
    struct wire_reader in = wire_reader_of(bytes);
    code_single(wire_reading(&in), life);
    return wire_read_end(&in);
}

void wire_begun_encode(uint64_t reign, struct wire_writer *out)
{
    wire_begin_encode(reign, out);
}

enum wire_error wire_begun_decode(struct span bytes, uint64_t *reign)
{
    return wire_begin_decode(bytes, reign) == WIRE_OK && *reign != 0 ? WIRE_OK : WIRE_MALFORMED;
}

/* Returns the number of deals. Only a writer looks at `count`. */
static size_t code_forget(struct wire_codec codec, struct wire_deal *deals, size_t count)
{
    uint32_t values = wire_code_any_array(codec, 2 * (uint32_t)count);
    WIRE_EXPECT(codec, values % 2 == 0 && values / 2 <= WIRE_FORGET_DEALS_MAX);
    count = codec.reads && codec.in->bad ? 0 : values / 2;
    for (size_t i = 0; i < count; i++) {
        if (codec.reads)
            deals[i].home = 0;
        code_id(codec, &deals[i].reign, &deals[i].number);
    }
    return count;
}

void wire_forget_encode(const struct wire_deal *deals, size_t count, struct wire_writer *out)
{
    code_forget(wire_writing(out), (struct wire_deal *)deals, count);
}

enum wire_error wire_forget_decode(struct span bytes, struct wire_deal *deals, size_t *count)
{
    struct wire_reader in = wire_reader_of(bytes);
    *count = code_forget(wire_reading(&in), deals, 0);
    return wire_read_end(&in);
}

/* --- HOW, DEALS ------------------------------------------------------------------------------- */

static void code_how(struct wire_codec codec, uint64_t *reign, uint64_t *number)
{
    wire_code_array(codec, 2);
    code_id(codec, reign, number);
}

void wire_how_encode(uint64_t reign, uint64_t number, struct wire_writer *out)
{
    code_how(wire_writing(out), &reign, &number);
}

enum wire_error wire_how_decode(struct span bytes, uint64_t *reign, uint64_t *number)
{
    struct wire_reader in = wire_reader_of(bytes);
    code_how(wire_reading(&in), reign, number);
    return wire_read_end(&in);
}

void wire_decision_encode(enum wire_decision decision, struct wire_writer *out)
{
    wire_begin_encode(decision, out);
}

enum wire_error wire_decision_decode(struct span bytes, enum wire_decision *decision)
{
    uint64_t number = 0;
    if (wire_begin_decode(bytes, &number) != WIRE_OK || number >= WIRE_DECISION_COUNT)
        return WIRE_MALFORMED;
    *decision = (enum wire_decision)number;
    return WIRE_OK;
}

/* The head of the answer to DEALS; the deals follow in the same array. */
static void code_deals(struct wire_codec codec, uint64_t *reign, size_t *open, size_t *prepared)
{
    uint32_t values =
        wire_code_any_array(codec, codec.reads ? 0 : 3 + (uint32_t)(*open + *prepared));
    wire_code_u64(codec, reign);
    WIRE_CODE_UINT(codec, *open, UINT32_MAX);
    WIRE_CODE_UINT(codec, *prepared, UINT32_MAX);
    WIRE_EXPECT(codec, values == 3 + *open + *prepared);
}

static void code_known_deal(struct wire_codec codec, struct wire_known_deal *deal)
{
    wire_code_array(codec, 4 + WIRE_PARTITIONS_VALUES);
    code_deal(codec, &deal->deal);
    code_partitions(codec, &deal->partitions);
    wire_code_u64(codec, &deal->age_ms);
}

void wire_deals_begin(struct wire_writer *out, uint64_t reign, size_t open, size_t prepared)
{
    code_deals(wire_writing(out), &reign, &open, &prepared);
}

void wire_deals_add(struct wire_writer *out, const struct wire_known_deal *deal)
{
    code_known_deal(wire_writing(out), (struct wire_known_deal *)deal);
}

struct wire_reader wire_deals_open(struct span bytes, uint64_t *reign, size_t *open,
                                   size_t *prepared)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_known_deal deal;
    code_deals(wire_reading(&in), reign, open, prepared);
    struct wire_reader deals = in;
    size_t count = 0;
    while (wire_deals_next(&deals, &deal))
        count++;
    in.bad = wire_read_end(&deals) != WIRE_OK || *open + *prepared != count;
    return in;
}

WIRE_ITERATOR(wire_deals_next, wire_known_deal, code_known_deal)
