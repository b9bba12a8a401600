#include "wire/log/record.h"

#include "wire/log/batch.h"
#include "wire/log/feature.h"
#include "wire/base/hash.h"

enum {
    SEAL_BYTES = 9, /* format and checksum of the small records */
    FLAG_LEARNED = 1,
    PLACE_3_BYTES = 16,
};

void wire_slot_record_encode(const struct wire_slot_record *record,
                             uint8_t prefix[WIRE_SLOT_RECORD_PREFIX])
{
    memset(prefix, 0, WIRE_SLOT_RECORD_PREFIX);
    prefix[0] = WIRE_RECORD_FORMAT;
    prefix[1] = record->learned ? FLAG_LEARNED : 0;
    prefix[2] = record->ballot.replica;
    wire_put_u32(prefix + 4, (uint32_t)record->batch.size);
    wire_put_u64(prefix + 8, record->slot);
    wire_put_u64(prefix + 16, record->ballot.round);
    wire_put_u64(prefix + 24, wire_batch_checksum(record->batch));
    wire_put_u64(prefix + 32, wire_hash(span_of(prefix, 32)));
}

static bool is_known(unsigned format)
{
    return format == WIRE_RECORD_FORMAT || format == WIRE_RECORD_FORMAT_BEFORE;
}

static bool prefix_checks(struct span bytes)
{
    return bytes.size >= WIRE_SLOT_RECORD_PREFIX && is_known(bytes.data[0]) &&
           wire_hash(span_of(bytes.data, 32)) == wire_get_u64(bytes.data + 32);
}

enum wire_error wire_slot_record_skim(struct span bytes, struct wire_slot_record *record, size_t *size)
{
    const uint8_t *at = bytes.data;
    if (!prefix_checks(bytes) || wire_get_u32(at + 4) > bytes.size - WIRE_SLOT_RECORD_PREFIX)
        return WIRE_DAMAGED;
    *record = (struct wire_slot_record){
        .slot = wire_get_u64(at + 8),
        .ballot = {.round = wire_get_u64(at + 16), .replica = at[2]},
        .learned = (at[1] & FLAG_LEARNED) != 0,
        .batch = span_of(at + WIRE_SLOT_RECORD_PREFIX, wire_get_u32(at + 4)),
    };
    *size = WIRE_SLOT_RECORD_PREFIX + record->batch.size;
    return WIRE_OK;
}

enum wire_error wire_slot_record_find(struct span bytes, struct wire_slot_record *record, size_t *size)
{
    struct wire_slot_record found;
    if (wire_slot_record_skim(bytes, &found, size) != WIRE_OK || wire_batch_check(found.batch) != WIRE_OK ||
        wire_batch_checksum(found.batch) != wire_get_u64(bytes.data + 24))
        return WIRE_DAMAGED;
    *record = found;
    return WIRE_OK;
}

enum wire_error wire_slot_record_decode(struct span bytes, wire_slot slot,
                                        struct wire_slot_record *record)
{
    struct wire_slot_record found;
    size_t size;
    if (wire_slot_record_find(bytes, &found, &size) != WIRE_OK || size != bytes.size ||
        found.slot != slot)
        return WIRE_DAMAGED;
    *record = found;
    return WIRE_OK;
}

/* Leaves room for the seal; what follows is sealed by seal_end. */
static size_t seal_begin(struct wire_writer *out)
{
    static const uint8_t room[SEAL_BYTES];
    size_t begin = out->size;
    wire_write_raw(out, span_of(room, sizeof room));
    return begin;
}

static void seal_end(struct wire_writer *out, size_t begin)
{
    uint8_t *at = out->data + begin;
    struct span body = span_of(at + SEAL_BYTES, out->size - begin - SEAL_BYTES);
    at[0] = WIRE_RECORD_FORMAT;
    wire_put_u64(at + 1, wire_hash(body));
}

static bool seal_checks(struct span bytes)
{
    return bytes.size >= SEAL_BYTES &&
           wire_hash(span_of(bytes.data + SEAL_BYTES, bytes.size - SEAL_BYTES)) ==
               wire_get_u64(bytes.data + 1);
}

/* oldest: the first format in which such a record says the same; last: the one after which it does not. */
static struct wire_reader seal_open(struct span bytes, unsigned oldest, unsigned last)
{
    if (!seal_checks(bytes) || bytes.data[0] < oldest || bytes.data[0] > last)
        return (struct wire_reader){.bad = true};
    return wire_reader_of(span_of(bytes.data + SEAL_BYTES, bytes.size - SEAL_BYTES));
}

unsigned wire_record_format(struct span bytes)
{
    unsigned format = seal_checks(bytes) ? bytes.data[0] : 0;
    return format >= WIRE_RECORD_FORMAT_NOTED && format <= WIRE_RECORD_FORMAT_NEWEST ? WIRE_RECORD_FORMAT : format;
}

uint8_t wire_record_format_for(uint64_t features)
{
    if ((features & ~(uint64_t)WIRE_FEATURES_FORMAT_11) != 0)
        return WIRE_RECORD_FORMAT_SORTED;
    if ((features & ~(uint64_t)WIRE_FEATURES_FORMAT_10) != 0)
        return WIRE_RECORD_FORMAT_ONLY_VOTER;
    if ((features & ~(uint64_t)WIRE_FEATURES_FORMAT_9) != 0)
        return WIRE_RECORD_FORMAT_ORIGIN;
    if ((features & ~(uint64_t)WIRE_FEATURES_FORMAT_8) != 0)
        return WIRE_RECORD_FORMAT_LARGE_PARTS;
    if ((features & ~(uint64_t)WIRE_FEATURES_FORMAT_6) != 0)
        return WIRE_RECORD_FORMAT_RUNS;
    return (features & ~(uint64_t)WIRE_FEATURES_FORMAT_4) != 0 ? WIRE_RECORD_FORMAT_NOTED : WIRE_RECORD_FORMAT;
}

void wire_hard_state_encode(const struct wire_hard_state *state, struct wire_writer *out)
{
    size_t begin = seal_begin(out);
    wire_write_ballot(out, state->promised);
    wire_write_uint(out, state->chosen);
    wire_write_uint(out, state->cut);
    wire_write_bool(out, state->admitted);
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        wire_write_uint(out, state->births[i].generation);
        wire_write_uint(out, state->births[i].nonce);
    }
    if (state->electorate.voters != 0)
        wire_electorate_write(out, &state->electorate);
    seal_end(out, begin);
    if (state->electorate.voters != 0)
        out->data[begin] = WIRE_RECORD_FORMAT_ELECTORATE;
}

enum wire_error wire_hard_state_decode(struct span bytes, struct wire_hard_state *state)
{
    bool has_electorate = bytes.size > 0 && bytes.data[0] == WIRE_RECORD_FORMAT_ELECTORATE;
    struct wire_reader in =
        seal_open(bytes, WIRE_RECORD_FORMAT_BEFORE, has_electorate ? WIRE_RECORD_FORMAT_ELECTORATE : WIRE_RECORD_FORMAT);
    struct wire_hard_state read = {0};
    read.promised = wire_read_ballot(&in);
    read.chosen = wire_read_uint(&in, UINT64_MAX / 2);
    read.cut = wire_read_uint(&in, UINT64_MAX / 2);
    read.admitted = wire_read_bool(&in);
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        read.births[i].generation = (uint32_t)wire_read_uint(&in, UINT32_MAX);
        read.births[i].nonce = wire_read_uint(&in, UINT64_MAX);
    }
    if (has_electorate)
        read.electorate = wire_electorate_read(&in);
    if (wire_read_end(&in) != WIRE_OK)
        return WIRE_DAMAGED;
    *state = read;
    return WIRE_OK;
}

void wire_mark_encode(const struct wire_mark *mark, struct wire_writer *out)
{
    size_t begin = seal_begin(out);
    wire_write_uint(out, mark->mark);
    wire_write_uint(out, mark->begin);
    wire_write_uint(out, mark->slots);
    wire_write_uint(out, mark->sum);
    seal_end(out, begin);
}

enum wire_error wire_mark_decode(struct span bytes, struct wire_mark *mark)
{
    struct wire_reader in = seal_open(bytes, WIRE_RECORD_FORMAT, WIRE_RECORD_FORMAT);
    struct wire_mark read;
    read.mark = wire_read_uint(&in, UINT64_MAX);
    read.begin = wire_read_uint(&in, UINT64_MAX / 2);
    read.slots = wire_read_uint(&in, UINT64_MAX);
    read.sum = wire_read_uint(&in, UINT64_MAX);
    if (wire_read_end(&in) != WIRE_OK)
        return WIRE_DAMAGED;
    *mark = read;
    return WIRE_OK;
}

void wire_journal_head_encode(const struct wire_journal_head *head, struct wire_writer *out)
{
    size_t begin = seal_begin(out);
    wire_write_uint(out, head->marks[0]);
    wire_write_uint(out, head->marks[1]);
    wire_write_uint(out, head->bytes);
    wire_write_uint(out, head->start);
    seal_end(out, begin);
}

enum wire_error wire_journal_head_decode(struct span bytes, struct wire_journal_head *head)
{
    struct wire_reader in = seal_open(bytes, WIRE_RECORD_FORMAT, WIRE_RECORD_FORMAT);
    struct wire_journal_head read;
    read.marks[0] = wire_read_uint(&in, UINT64_MAX);
    read.marks[1] = wire_read_uint(&in, UINT64_MAX);
    read.bytes = wire_read_uint(&in, UINT64_MAX / 2);
    read.start = wire_read_uint(&in, UINT64_MAX / 2);
    if (wire_read_end(&in) != WIRE_OK)
        return WIRE_DAMAGED;
    *head = read;
    return WIRE_OK;
}

/* Before there were several segments it was the mark alone. */
enum wire_error wire_mark_3_decode(struct span bytes, struct wire_mark_3 *mark)
{
    struct wire_reader in = seal_open(bytes, WIRE_RECORD_FORMAT_BEFORE, WIRE_RECORD_FORMAT_BEFORE);
    struct wire_mark_3 read = {.mark = wire_read_uint(&in, UINT64_MAX)};
    if (wire_read_more(&in)) {
        read.segment = (uint32_t)wire_read_uint(&in, UINT32_MAX);
        read.begin = (uint32_t)wire_read_uint(&in, UINT32_MAX);
    }
    if (wire_read_end(&in) != WIRE_OK)
        return WIRE_DAMAGED;
    *mark = read;
    return WIRE_OK;
}

bool wire_place_3_decode(struct span bytes, struct wire_place_3 *place)
{
    if (bytes.size != PLACE_3_BYTES || wire_get_u64(bytes.data) > UINT32_MAX)
        return false;
    *place = (struct wire_place_3){.offset = wire_get_u32(bytes.data),
                                   .segment = wire_get_u32(bytes.data + 8),
                                   .size = wire_get_u32(bytes.data + 12)};
    return true;
}

enum { TAGGED = 2 * WIRE_PARTITION_COUNT_MAX }; /* added to the partitions of an identity that has tags */

void wire_identity_raise_format(struct wire_identity *identity, uint8_t format)
{
    if (format > WIRE_RECORD_FORMAT && format > identity->format)
        identity->format = format;
}

/* The lowest format that holds all fields of the identity, and is at least the one that it demands. */
static uint8_t identity_format(const struct wire_identity *identity)
{
    uint8_t format = identity->has_tags ? WIRE_RECORD_FORMAT_NOTED : WIRE_RECORD_FORMAT;
    if (identity->keepers != 0)
        format = WIRE_RECORD_FORMAT_ELECTORATE;
    if (identity->incarnation != 0 || identity->is_founder)
        format = WIRE_RECORD_FORMAT_LIFE_CYCLE;
    if (identity->protocol == WIRE_PROTOCOL_QUEPAXA)
        format = WIRE_RECORD_FORMAT_LARGE_PARTS;
    return identity->format > format ? identity->format : format;
}

void wire_identity_encode(const struct wire_identity *identity, struct wire_writer *out)
{
    uint8_t format = identity_format(identity);
    bool has_keepers = format >= WIRE_RECORD_FORMAT_ELECTORATE;
    size_t begin = seal_begin(out);
    wire_write_uint(out, identity->cluster);
    wire_write_uint(out, identity->topology);
    wire_write_uint(out, identity->group);
    wire_write_uint(out, identity->replica);
    wire_write_uint(out, identity->replica_count);
    wire_write_uint(out, identity->partitions + (identity->has_tags ? TAGGED : 0));
    wire_write_uint(out, identity->birth.generation);
    wire_write_uint(out, identity->birth.nonce);
    wire_write_uint(out, identity->start);
    if (identity->protocol != WIRE_PROTOCOL_MULTIPAXOS || has_keepers)
        wire_write_uint(out, identity->protocol);
    if (has_keepers)
        wire_write_uint(out, identity->keepers);
    if (identity->incarnation != 0 || identity->is_founder)
        wire_write_uint(out, identity->incarnation);
    if (identity->is_founder)
        wire_write_uint(out, 1);
    seal_end(out, begin);
    out->data[begin] = format;
}

enum wire_error wire_identity_decode(struct span bytes, struct wire_identity *identity)
{
    struct wire_reader in = seal_open(bytes, WIRE_RECORD_FORMAT_BEFORE, WIRE_RECORD_FORMAT_NEWEST);
    struct wire_identity read = {0};
    wire_identity_raise_format(&read, in.bad ? 0 : bytes.data[0]);
    bool may_have_tags = read.format >= WIRE_RECORD_FORMAT_NOTED;
    read.cluster = wire_read_uint(&in, UINT64_MAX);
    read.topology = wire_read_uint(&in, UINT64_MAX);
    read.group = (uint32_t)wire_read_uint(&in, UINT32_MAX);
    read.replica = (wire_replica)wire_read_uint(&in, UINT8_MAX);
    read.replica_count = (uint8_t)wire_read_uint(&in, UINT8_MAX);
    uint32_t partitions = (uint32_t)wire_read_uint(&in, (may_have_tags ? TAGGED : 0) + WIRE_PARTITION_COUNT_MAX);
    read.partitions = partitions % TAGGED;
    read.has_tags = partitions >= TAGGED;
    in.bad |= read.partitions > WIRE_PARTITION_COUNT_MAX;
    read.birth.generation = (uint32_t)wire_read_uint(&in, UINT32_MAX);
    read.birth.nonce = wire_read_uint(&in, UINT64_MAX);
    read.start = wire_read_uint(&in, UINT64_MAX / 2);
    read.protocol = wire_read_more(&in)
                        ? (enum wire_protocol)wire_read_uint(&in, WIRE_PROTOCOLS - 1)
                        : WIRE_PROTOCOL_MULTIPAXOS;
    bool has_keepers = read.format >= WIRE_RECORD_FORMAT_ELECTORATE;
    read.keepers = has_keepers ? (uint8_t)wire_read_uint(&in, WIRE_REPLICA_COUNT_MAX) : 0;
    if (read.format >= WIRE_RECORD_FORMAT_LIFE_CYCLE && wire_read_more(&in))
        read.incarnation = (wire_incarnation)wire_read_uint(&in, UINT16_MAX);
    if (read.format >= WIRE_RECORD_FORMAT_LIFE_CYCLE && wire_read_more(&in))
        read.is_founder = wire_read_uint(&in, 1) != 0;
    if (wire_read_end(&in) != WIRE_OK)
        return WIRE_DAMAGED;
    *identity = read;
    return WIRE_OK;
}
