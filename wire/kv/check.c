#include "wire/kv/check.h"

#include "wire/base/codec.h"
#include "wire/base/hash.h"
#include "wire/log/feature.h"

enum { GUARD_VALUES = 4, EFFECT_VALUES = 5, ITEM_VALUES = 4 };

/* --- the command ------------------------------------------------------------------------------ */

static const char *guard_fault(const struct wire_guard *guard)
{
    if (guard->kind >= WIRE_GUARD_KINDS)
        return "there is no such guard";
    if (!wire_kv_key_ok(guard->key))
        return "a key is 1 to 511 bytes";
    return guard->value.size > (size_t)WIRE_VALUE_BYTES_MAX ? "a value is at most 1 MiB" : NULL;
}

const char *wire_effect_fault(const struct wire_effect *effect)
{
    if (effect->kind >= WIRE_EFFECT_KINDS)
        return "there is no such effect";
    if (!wire_kv_key_ok(effect->key))
        return "a key is 1 to 511 bytes";
    if (effect->life > WIRE_LIFE_MS_MAX && effect->life != WIRE_LIFE_KEEP)
        return "a key lives at most 100 years";
    return wire_kv_value_ok(effect->value) ? NULL : "a value is at most 1 MiB";
}

/* Uses a hash table, since comparing each two of 1,024 keys would take milliseconds. */
static bool changes_key_twice(const struct wire_check *check)
{
    uint16_t table[2 * WIRE_CHECK_KEYS_MAX]; /* the index of an effect plus one; 0: free */
    const size_t size = 2 * check->effect_count;
    memset(table, 0, size * sizeof *table);
    for (size_t i = 0; i < check->effect_count; i++) {
        const struct wire_effect *effect = &check->effects[i];
        if (!wire_effect_changes(effect->kind))
            continue;
        size_t at = wire_hash(effect->key) % size;
        for (; table[at] != 0; at = (at + 1) % size)
            if (span_equal(check->effects[table[at] - 1].key, effect->key))
                return true;
        table[at] = (uint16_t)(i + 1);
    }
    return false;
}

/* Returns the encoded range of that guard or effect, or NULL. index: as of wire_check_key. */
static const struct span *range_at(const struct wire_check *check, size_t index)
{
    if (index < check->guard_count)
        return check->guards[index].kind == WIRE_GUARD_RANGE ? &check->guards[index].value : NULL;
    const struct wire_effect *effect = &check->effects[index - check->guard_count];
    return effect->kind == WIRE_EFFECT_SCAN ? &effect->value : NULL;
}

/* A range counts with its two keys, whatever a coordinator adds to it: this corrects *bytes. */
static const char *ranges_fault(const struct wire_check *check, size_t *bytes)
{
    struct wire_digest room = {.count = WIRE_RANGE_KEYS_MAX, .bytes = WIRE_RANGE_BYTES_MAX};
    struct wire_range range;
    struct span key;
    size_t count = 0;
    for (size_t i = 0; wire_check_key(check, i, &key); i++) {
        const struct span *value = range_at(check, i);
        if (value == NULL)
            continue;
        if (wire_range_decode(*value, &range) != WIRE_OK || !span_equal(range.bounds.from, key))
            return "a range is malformed";
        if (++count > WIRE_CHECK_RANGES_MAX)
            return "a transaction has at most 256 ranges";
        if (!wire_digest_subtract(&room, &range.digest))
            return "the ranges of a transaction cover at most 20,000 keys and 64 MiB";
        if (i >= check->guard_count && wire_check_changes(check))
            return "a one-shot transaction that scans cannot write";
        *bytes -= value->size - range.bounds.from.size - range.bounds.to.size;
    }
    return NULL;
}

const char *wire_check_fault(const struct wire_check *check)
{
    const char *fault = NULL;
    size_t bytes = 0;
    struct span key;
    if (check->guard_count > WIRE_CHECK_KEYS_MAX || check->effect_count > WIRE_CHECK_KEYS_MAX)
        return "at most 1,024 guards and 1,024 effects go into one command";
    if (check->guard_count + check->effect_count == 0)
        return "there is neither a guard nor an effect";
    for (size_t i = 0; i < check->guard_count && fault == NULL; i++) {
        fault = guard_fault(&check->guards[i]);
        bytes += check->guards[i].value.size;
    }
    for (size_t i = 0; i < check->effect_count && fault == NULL; i++) {
        fault = wire_effect_fault(&check->effects[i]);
        bytes += check->effects[i].value.size;
    }
    for (size_t i = 0; wire_check_key(check, i, &key); i++)
        bytes += key.size;
    if (fault == NULL && check->effect_count > 1 && changes_key_twice(check))
        fault = "a key is changed at most once in one command";
    if (fault == NULL)
        fault = ranges_fault(check, &bytes);
    if (fault == NULL && bytes > WIRE_CHECK_BYTES_MAX)
        fault = "all keys and values of one transaction together are at most 1 MiB and 32 KiB";
    return fault;
}

bool wire_check_changes(const struct wire_check *check)
{
    for (size_t i = 0; i < check->effect_count; i++)
        if (wire_effect_changes(check->effects[i].kind))
            return true;
    return false;
}

bool wire_check_is_renewal(const struct wire_check *check)
{
    const struct wire_effect *effect = check->effects;
    return check->guard_count == 1 && check->effect_count == 1 && effect->renews &&
           effect->life != WIRE_LIFE_EVER && span_equal(effect->key, check->guards[0].key);
}

bool wire_check_key(const struct wire_check *check, size_t index, struct span *key)
{
    if (index < check->guard_count)
        *key = check->guards[index].key;
    else if (index - check->guard_count < check->effect_count)
        *key = check->effects[index - check->guard_count].key;
    else
        return false;
    return true;
}

bool wire_check_next_range(const struct wire_check *check, size_t *index, struct wire_range *range)
{
    const struct span *value = NULL;
    while (value == NULL && *index < check->guard_count + check->effect_count)
        value = range_at(check, (*index)++);
    if (value != NULL)
        *range = wire_range_of(*value);
    return value != NULL;
}

bool wire_check_is_range(const struct wire_check *check, size_t index)
{
    return range_at(check, index) != NULL;
}

bool wire_check_has_ranges(const struct wire_check *check)
{
    struct wire_range range;
    return wire_check_next_range(check, &(size_t){0}, &range);
}

uint64_t wire_check_needs(const struct wire_check *check)
{
    bool needs_ranges = check->guard_count > WIRE_SMALL_CHECK_KEYS_MAX ||
                        check->effect_count > WIRE_SMALL_CHECK_KEYS_MAX;
    for (size_t i = 0; i < check->guard_count; i++)
        needs_ranges |= check->guards[i].kind == WIRE_GUARD_RANGE;
    uint64_t needs = needs_ranges ? WIRE_FEATURE_RANGES : 0;
    for (size_t i = 0; i < check->effect_count; i++)
        needs |= wire_effect_types[check->effects[i].kind].needs;
    return needs;
}

/* An array of *count guards or effects, of so many values each. */
static void code_count(struct wire_codec codec, size_t *count, uint32_t values)
{
    uint32_t size = wire_code_any_array(codec, (uint32_t)*count * values);
    WIRE_EXPECT(codec, size % values == 0 && size / values <= WIRE_CHECK_KEYS_MAX);
    if (codec.reads && !codec.in->bad)
        *count = size / values;
}

/* A LIVE that renews has the lowest amount. */
static void code_amount(struct wire_codec codec, struct wire_effect *effect)
{
    if (codec.reads) {
        effect->amount = (int64_t)wire_read_uint(codec.in, UINT64_MAX);
        effect->renews = effect->kind == WIRE_EFFECT_LIVE && effect->amount == INT64_MIN;
    } else {
        wire_write_uint(codec.out, (uint64_t)(effect->renews ? INT64_MIN : effect->amount));
    }
}

static void code_check(struct wire_codec codec, struct wire_check *check)
{
    wire_code_array(codec, 2);
    code_count(codec, &check->guard_count, GUARD_VALUES);
    for (size_t i = 0; i < check->guard_count; i++) {
        struct wire_guard *guard = &check->guards[i];
        WIRE_CODE_UINT(codec, guard->kind, WIRE_GUARD_KINDS - 1);
        wire_code_key(codec, &guard->key);
        wire_code_u64(codec, &guard->version);
        wire_code_value(codec, &guard->value);
    }
    code_count(codec, &check->effect_count, EFFECT_VALUES);
    for (size_t i = 0; i < check->effect_count; i++) {
        struct wire_effect *effect = &check->effects[i];
        WIRE_CODE_UINT(codec, effect->kind, WIRE_EFFECT_KINDS - 1);
        wire_code_key(codec, &effect->key);
        wire_code_value(codec, &effect->value);
        code_amount(codec, effect);
        wire_code_u64(codec, &effect->life);
    }
}

WIRE_ENCODER(wire_check_encode, wire_check, code_check)

enum wire_error wire_check_decode(struct span bytes, struct wire_check *check)
{
    struct wire_reader in = wire_reader_of(bytes);
    check->guard_count = check->effect_count = 0; /* to zero all of it would cost too much */
    code_check(wire_reading(&in), check);
    return wire_read_end(&in) == WIRE_OK && wire_check_fault(check) == NULL ? WIRE_OK
                                                                            : WIRE_MALFORMED;
}

struct span wire_check_first_key(struct span bytes)
{
    struct wire_reader in = wire_reader_of(bytes);
    wire_read_array(&in);
    if (wire_read_array(&in) == 0) /* no guards */
        wire_read_array(&in);
    wire_read_uint(&in, UINT8_MAX);
    return wire_read_bin(&in, WIRE_KEY_BYTES_MAX);
}

/* --- the answer ------------------------------------------------------------------------------- */

bool wire_guard_holds(const struct wire_guard *guard, const struct wire_item *item)
{
    switch (guard->kind) {
    case WIRE_GUARD_ABSENT:
        return !item->found;
    case WIRE_GUARD_VERSION:
        return item->found && item->version == guard->version;
    case WIRE_GUARD_VALUE:
        return item->found && span_equal(item->value, guard->value);
    default:
        return item->found;
    }
}

void wire_checked_begin(struct wire_writer *out, enum wire_check_outcome outcome, size_t which,
                        size_t items)
{
    wire_write_array(out, 2 + (uint32_t)items * ITEM_VALUES);
    wire_write_uint(out, outcome);
    wire_write_uint(out, which);
}

static void code_item(struct wire_codec codec, struct wire_item *item)
{
    wire_code_bool(codec, &item->found);
    wire_code_u64(codec, &item->version);
    wire_code_u64(codec, &item->life);
    if (!wire_code_optional(codec, item->has_value))
        return;
    if (codec.reads)
        item->has_value = true;
    wire_code_bin(codec, &item->value, WIRE_RANGE_PAGE_BYTES);
}

void wire_checked_add(struct wire_writer *out, const struct wire_item *item)
{
    code_item(wire_writing(out), (struct wire_item *)item);
}

struct wire_reader wire_checked_open(struct span bytes, enum wire_check_outcome *outcome,
                                     size_t *which)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_item item;
    uint32_t values = wire_read_array(&in);
    *outcome = (enum wire_check_outcome)wire_read_uint(&in, WIRE_CHECK_OUTCOMES - 1);
    *which = (size_t)wire_read_uint(&in, WIRE_CHECK_KEYS_MAX);
    struct wire_reader items = in;
    uint32_t count = 0;
    while (wire_checked_next(&items, &item))
        count++;
    in.bad = in.bad || wire_read_end(&items) != WIRE_OK || values != 2 + count * ITEM_VALUES;
    return in;
}

WIRE_ITERATOR(wire_checked_next, wire_item, code_item)
