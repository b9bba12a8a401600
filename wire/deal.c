#include "wire/deal.h"

enum { WORDS = WIRE_PARTITION_COUNT_MAX / 64 };

/* --- names ------------------------------------------------------------------------------------ */

void wire_deal_write(const struct wire_deal *deal, struct wire_writer *out)
{
    wire_write_uint(out, deal->home);
    wire_write_uint(out, deal->reign);
    wire_write_uint(out, deal->number);
}

/* No leader has reign 0. */
static uint64_t read_reign(struct wire_reader *in)
{
    uint64_t reign = wire_read_uint(in, UINT64_MAX);
    in->bad = in->bad || reign == 0;
    return reign;
}

struct wire_deal wire_deal_read(struct wire_reader *in)
{
    struct wire_deal deal = {.home = (uint32_t)wire_read_uint(in, WIRE_PARTITION_COUNT_MAX - 1)};
    deal.reign = read_reign(in);
    deal.number = wire_read_uint(in, UINT64_MAX);
    return deal;
}

static void write_partitions(const struct wire_partitions *partitions, struct wire_writer *out)
{
    for (size_t i = 0; i < WORDS; i++)
        wire_write_uint(out, partitions->bits[i]);
}

static struct wire_partitions read_partitions(struct wire_reader *in)
{
    struct wire_partitions partitions;
    for (size_t i = 0; i < WORDS; i++)
        partitions.bits[i] = wire_read_uint(in, UINT64_MAX);
    return partitions;
}

/* --- TRY -------------------------------------------------------------------------------------- */

void wire_try_encode(const struct wire_try *try, struct wire_writer *out)
{
    wire_write_array(out, 5);
    wire_deal_write(&try->deal, out);
    wire_write_bool(out, try->patient);
    wire_write_bin(out, try->part);
}

enum wire_error wire_try_decode(struct span bytes, struct wire_try *try, struct wire_check *part)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_try read = {0};
    wire_read_array_of(&in, 5);
    read.deal = wire_deal_read(&in);
    read.patient = wire_read_bool(&in);
    read.part = wire_read_bin(&in, WIRE_COMMAND_BYTES_MAX);
    if (wire_read_end(&in) != WIRE_OK || wire_check_decode(read.part, part) != WIRE_OK)
        return WIRE_MALFORMED;
    *try = read;
    return WIRE_OK;
}

void wire_tried_encode(enum wire_tried said, struct span checked, struct wire_writer *out)
{
    wire_write_array(out, 2);
    wire_write_uint(out, said);
    wire_write_bin(out, checked);
}

struct wire_reader wire_tried_open(struct span bytes, enum wire_tried *said,
                                   enum wire_check_outcome *outcome, size_t *which)
{
    struct wire_reader in = wire_reader_of(bytes);
    wire_read_array_of(&in, 2);
    *said = (enum wire_tried)wire_read_uint(&in, WIRE_TRIED_COUNT - 1);
    struct span checked = wire_read_bin(&in, WIRE_RESULT_BYTES_MAX);
    bool ok = wire_read_end(&in) == WIRE_OK;
    *outcome = WIRE_CHECK_HELD;
    *which = 0;
    if (!ok || *said == WIRE_TRIED_BUSY)
        return (struct wire_reader){.bad = !ok || checked.size > 0};
    struct wire_reader items = wire_checked_open(checked, outcome, which);
    items.bad = items.bad || (*said == WIRE_TRIED_YES) != (*outcome == WIRE_CHECK_HELD);
    return items;
}

/* --- DECIDE ----------------------------------------------------------------------------------- */

void wire_decide_encode(const struct wire_decide *decide, struct wire_writer *out)
{
    wire_write_array(out, 8 + WORDS);
    wire_write_uint(out, decide->reign);
    wire_write_uint(out, decide->number);
    write_partitions(&decide->partitions, out);
    wire_write_uint(out, decide->outcome);
    wire_write_uint(out, decide->which);
    wire_write_bin(out, decide->guards);
    wire_write_bin(out, decide->effects);
    wire_write_bin(out, decide->items);
    wire_write_bin(out, decide->part);
}

/* How many are own; any other byte than 0 and 1: the reader is bad. */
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

/* Whether own part, places and items fit each other. */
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
    wire_read_array_of(&in, 8 + WORDS);
    read.reign = read_reign(&in);
    read.number = wire_read_uint(&in, UINT64_MAX);
    read.partitions = read_partitions(&in);
    read.outcome = (enum wire_check_outcome)wire_read_uint(&in, WIRE_CHECK_OUTCOMES - 1);
    read.which = (size_t)wire_read_uint(&in, WIRE_CHECK_KEYS_MAX - 1);
    read.guards = wire_read_bin(&in, WIRE_CHECK_KEYS_MAX);
    read.effects = wire_read_bin(&in, WIRE_CHECK_KEYS_MAX);
    read.items = wire_read_bin(&in, WIRE_COMMAND_BYTES_MAX);
    read.part = wire_read_bin(&in, WIRE_COMMAND_BYTES_MAX);
    part->guard_count = part->effect_count = 0;
    if (wire_read_end(&in) != WIRE_OK ||
        (read.part.size > 0 && wire_check_decode(read.part, part) != WIRE_OK) ||
        !decide_fits(&read, part, &in))
        return WIRE_MALFORMED;
    *decide = read;
    return WIRE_OK;
}

/* --- END, BEGIN, FORGET ----------------------------------------------------------------------- */

void wire_end_encode(const struct wire_deal *deal, bool yes, struct wire_writer *out)
{
    wire_write_array(out, 4);
    wire_deal_write(deal, out);
    wire_write_bool(out, yes);
}

enum wire_error wire_end_decode(struct span bytes, struct wire_deal *deal, bool *yes)
{
    struct wire_reader in = wire_reader_of(bytes);
    wire_read_array_of(&in, 4);
    *deal = wire_deal_read(&in);
    *yes = wire_read_bool(&in);
    return wire_read_end(&in);
}

void wire_begin_encode(uint64_t life, struct wire_writer *out)
{
    wire_write_array(out, 1);
    wire_write_uint(out, life);
}

enum wire_error wire_begin_decode(struct span bytes, uint64_t *life)
{
    struct wire_reader in = wire_reader_of(bytes);
    wire_read_array_of(&in, 1);
    *life = wire_read_uint(&in, UINT64_MAX);
    return wire_read_end(&in);
}

void wire_begun_encode(uint64_t reign, struct wire_writer *out)
{
    wire_begin_encode(reign, out);
}

enum wire_error wire_begun_decode(struct span bytes, uint64_t *reign)
{
    enum wire_error error = wire_begin_decode(bytes, reign);
    return error == WIRE_OK && *reign == 0 ? WIRE_MALFORMED : error;
}

void wire_forget_encode(const struct wire_deal *deals, size_t count, struct wire_writer *out)
{
    wire_write_array(out, 2 * (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        wire_write_uint(out, deals[i].reign);
        wire_write_uint(out, deals[i].number);
    }
}

enum wire_error wire_forget_decode(struct span bytes, struct wire_deal *deals, size_t *count)
{
    struct wire_reader in = wire_reader_of(bytes);
    uint32_t values = wire_read_array(&in);
    if (values % 2 != 0 || values / 2 > WIRE_FORGET_DEALS_MAX)
        return WIRE_MALFORMED;
    *count = values / 2;
    for (size_t i = 0; i < *count; i++) {
        deals[i] = (struct wire_deal){.reign = read_reign(&in)};
        deals[i].number = wire_read_uint(&in, UINT64_MAX);
    }
    return wire_read_end(&in);
}

/* --- HOW, DEALS ------------------------------------------------------------------------------- */

void wire_how_encode(uint64_t reign, uint64_t number, struct wire_writer *out)
{
    wire_write_array(out, 2);
    wire_write_uint(out, reign);
    wire_write_uint(out, number);
}

enum wire_error wire_how_decode(struct span bytes, uint64_t *reign, uint64_t *number)
{
    struct wire_reader in = wire_reader_of(bytes);
    wire_read_array_of(&in, 2);
    *reign = read_reign(&in);
    *number = wire_read_uint(&in, UINT64_MAX);
    return wire_read_end(&in);
}

void wire_fate_encode(enum wire_fate fate, struct wire_writer *out)
{
    wire_write_array(out, 1);
    wire_write_uint(out, fate);
}

enum wire_error wire_fate_decode(struct span bytes, enum wire_fate *fate)
{
    struct wire_reader in = wire_reader_of(bytes);
    wire_read_array_of(&in, 1);
    *fate = (enum wire_fate)wire_read_uint(&in, WIRE_FATE_COUNT - 1);
    return wire_read_end(&in);
}

void wire_deals_begin(struct wire_writer *out, uint64_t reign, size_t open, size_t kept)
{
    wire_write_array(out, 3 + (uint32_t)(open + kept));
    wire_write_uint(out, reign);
    wire_write_uint(out, open);
    wire_write_uint(out, kept);
}

void wire_deals_add(struct wire_writer *out, const struct wire_known_deal *deal)
{
    wire_write_array(out, 4 + WORDS);
    wire_deal_write(&deal->deal, out);
    write_partitions(&deal->partitions, out);
    wire_write_uint(out, deal->age_ms);
}

struct wire_reader wire_deals_open(struct span bytes, uint64_t *reign, size_t *open, size_t *kept)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_known_deal deal;
    uint32_t values = wire_read_array(&in);
    *reign = wire_read_uint(&in, UINT64_MAX);
    *open = (size_t)wire_read_uint(&in, UINT32_MAX);
    *kept = (size_t)wire_read_uint(&in, UINT32_MAX);
    struct wire_reader deals = in;
    uint32_t count = 0;
    while (wire_deals_next(&deals, &deal))
        count++;
    in.bad =
        in.bad || wire_read_end(&deals) != WIRE_OK || values != 3 + count || *open + *kept != count;
    return in;
}

bool wire_deals_next(struct wire_reader *deals, struct wire_known_deal *deal)
{
    if (!wire_read_more(deals))
        return false;
    wire_read_array_of(deals, 4 + WORDS);
    deal->deal = wire_deal_read(deals);
    deal->partitions = read_partitions(deals);
    deal->age_ms = wire_read_uint(deals, UINT64_MAX);
    return !deals->bad;
}
