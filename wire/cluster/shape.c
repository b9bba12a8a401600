#include "wire/cluster/shape.h"

#include <assert.h>
#include <stdlib.h>

#include "wire/base/codec.h"

enum {
    SHAPE_VALUES = 14, /* as wire_shape_encode writes them, without the life cycles */
    ERRAND_VALUES = 5, /* as programs of commit 3015e02 have them ... */
    FENCE_VALUES = 2 + WIRE_PARTITIONS_VALUES, /* ... then must fence, fences, empty partitions */
    RESHAPE_VALUES = 7,  /* op, orders, replicas, partitions, rate_mb, is fresh, seats */
    CLAIMING_VALUES = 4, /* op, cluster, partition, generation */
    MOVED_VALUES = 6,    /* those, id, is owned */
};

struct wire_shape wire_shape_copy(const struct wire_shape *self)
{
    struct wire_shape copy = *self;
    copy.map = (struct wire_map){0};
    copy.seats = (struct wire_seats){0};
    copy.claims = wire_calloc(self->claim_count + 1, sizeof *copy.claims);
    wire_map_copy(&copy.map, &self->map);
    for (uint32_t i = 0; i < self->seats.count; i++)
        wire_seats_put(&copy.seats, &self->seats.seats[i]);
    for (uint32_t i = 0; i < self->claim_count; i++)
        copy.claims[i] = self->claims[i];
    return copy;
}

void wire_shape_free(struct wire_shape *self)
{
    wire_map_free(&self->map);
    wire_seats_free(&self->seats);
    free(self->claims);
    *self = (struct wire_shape){0};
}

void wire_shape_of_map(struct wire_shape *self, struct wire_map *map)
{
    *self = (struct wire_shape){.map = *map};
    *map = (struct wire_map){0};
    self->founded_replicas = self->wished_replicas = self->map.server_rf;
    self->founded_partitions = self->wished_partitions = wire_map_partition_count(&self->map);
    if (self->founded_partitions > 0)
        wire_table_found(&self->table, self->founded_partitions);
    self->goal = self->table;
}

uint32_t wire_shape_owner(const struct wire_shape *self, struct span key)
{
    return wire_table_partition(&self->table, key, self->has_tags);
}

struct wire_migration *wire_shape_claim(const struct wire_shape *self, uint32_t partition)
{
    for (uint32_t i = 0; i < self->claim_count; i++) {
        if (self->claims[i].source == partition || self->claims[i].target == partition)
            return &self->claims[i];
    }
    return NULL;
}

bool wire_shape_is_moving(const struct wire_shape *self)
{
    return self->claim_count > 0 || !wire_table_equal(&self->table, &self->goal);
}

const char *wire_shape_address(const struct wire_shape *self, uint32_t partition,
                               wire_replica replica)
{
    if (wire_map_has(&self->map, partition, replica))
        return self->map.servers[partition * self->map.server_rf + replica].address;
    const struct wire_seat *seat = wire_seats_find(&self->seats, partition, replica);
    return seat == NULL || seat->api[0] == '\0' ? NULL : seat->api;
}

/* --- migrations ------------------------------------------------------------------------------- */

static void code_migration(struct wire_codec codec, uint32_t partitions,
                           struct wire_migration *migration)
{
    wire_code_array(codec, 4);
    wire_code_u64(codec, &migration->id);
    WIRE_CODE_UINT(codec, migration->source, partitions - 1);
    WIRE_CODE_UINT(codec, migration->target, partitions - 1);
    wire_code_slots(codec, &migration->slots);
    WIRE_EXPECT(codec, migration->id != 0 && migration->source != migration->target);
}

static void read_migrations(struct wire_reader *in, uint32_t partitions, struct wire_shape *self)
{
    uint32_t count = wire_read_array(in);
    if (count > partitions / 2)
        in->bad = true;
    if (count == 0 || in->bad)
        return;
    self->claims = wire_calloc(count, sizeof *self->claims);
    self->claim_count = count;
    for (uint32_t i = 0; i < count; i++)
        code_migration(wire_reading(in), partitions, &self->claims[i]);
}

/* --- the shape -------------------------------------------------------------------------------- */

/* Leaves out trailing zeros. */
static void write_bygone(const struct wire_shape *self, struct wire_writer *out)
{
    uint32_t count = WIRE_PARTITION_COUNT_MAX;
    while (count > 0 && self->bygone[count - 1] == 0)
        count--;
    wire_write_array(out, count);
    for (uint32_t i = 0; i < count; i++)
        wire_write_uint(out, self->bygone[i]);
}

static void read_bygone(struct wire_reader *in, struct wire_shape *self)
{
    uint32_t count = wire_read_array(in);
    if (count > WIRE_PARTITION_COUNT_MAX)
        in->bad = true;
    for (uint32_t i = 0; i < count && !in->bad; i++)
        self->bygone[i] = (uint32_t)wire_read_uint(in, UINT32_MAX);
}

/* Released clients refuse a map with QuePaxa. So the map says MultiPaxos, which they can call alike, and the protocol
 * stands among the values that they skip. */
void wire_shape_encode(const struct wire_shape *self, struct wire_writer *out)
{
    struct wire_writer map = {0};
    bool has_managers = self->managers.version != 0;
    assert(self->has_lifecycles || !has_managers);
    struct wire_map shown = self->map;
    /* Every answer of the managers has the life cycles. */
    bool is_quepaxa = shown.protocol == WIRE_PROTOCOL_QUEPAXA && self->has_lifecycles;
    if (is_quepaxa)
        shown.protocol = WIRE_PROTOCOL_MULTIPAXOS;
    wire_map_answer_encode(WIRE_MAP_OK, &shown, &map);
    wire_write_array(out, SHAPE_VALUES + self->has_lifecycles + (has_managers || is_quepaxa) +
                              is_quepaxa);
    wire_write_bin(out, wire_writer_span(&map));
    wire_write_uint(out, self->orders);
    wire_write_uint(out, self->founded_replicas);
    wire_write_uint(out, self->founded_partitions);
    wire_write_bool(out, self->founded_tags);
    wire_write_uint(out, self->wished_replicas);
    wire_write_uint(out, self->wished_partitions);
    wire_write_uint(out, self->rate_mb);
    wire_write_bool(out, self->has_tags);
    wire_table_write(&self->table, out);
    wire_table_write(&self->goal, out);
    wire_write_array(out, self->claim_count);
    for (uint32_t i = 0; i < self->claim_count; i++)
        code_migration(wire_writing(out), WIRE_PARTITION_COUNT_MAX, &self->claims[i]);
    wire_seats_encode(&self->seats, out);
    write_bygone(self, out);
    if (self->has_lifecycles)
        wire_lifecycles_write(self->lifecycles, out);
    if ((has_managers || is_quepaxa) && wire_code_optional(wire_writing(out), has_managers))
        wire_managers_write(&self->managers, out);
    if (is_quepaxa)
        wire_write_uint(out, WIRE_PROTOCOL_QUEPAXA);
    wire_writer_free(&map);
}

/* Returns the map's number of partitions, or 1 if the reader is bad. */
static uint32_t read_map(struct wire_reader *in, struct wire_map *map)
{
    enum wire_map_verdict verdict = WIRE_MAP_NOT_FOUNDED;
    struct span bytes = wire_read_bin(in, UINT32_MAX);
    if (in->bad || wire_map_answer_decode(bytes, &verdict, map) != WIRE_OK ||
        verdict != WIRE_MAP_OK)
        in->bad = true;
    return in->bad ? 1 : wire_map_partition_count(map);
}

/* From 1 to max. */
static uint32_t read_count(struct wire_reader *in, uint32_t max)
{
    uint32_t count = (uint32_t)wire_read_uint(in, max);
    if (count == 0)
        in->bad = true;
    return count;
}

bool wire_shape_read(struct wire_reader *in, struct wire_shape *self)
{
    *self = (struct wire_shape){0};
    uint32_t later = wire_code_open_array(wire_reading(in), SHAPE_VALUES);
    uint32_t partitions = read_map(in, &self->map);
    self->orders = wire_read_uint(in, UINT64_MAX);
    self->founded_replicas = (uint8_t)read_count(in, WIRE_REPLICA_COUNT_MAX);
    self->founded_partitions = read_count(in, WIRE_PARTITION_COUNT_MAX);
    self->founded_tags = wire_read_bool(in);
    self->wished_replicas = (uint8_t)read_count(in, self->map.server_rf);
    self->wished_partitions = read_count(in, partitions);
    self->rate_mb = (uint32_t)wire_read_uint(in, UINT32_MAX);
    self->has_tags = wire_read_bool(in);
    wire_table_read(in, partitions, &self->table);
    wire_table_read(in, partitions, &self->goal);
    read_migrations(in, partitions, self);
    wire_seats_read(in, &self->seats);
    read_bygone(in, self);
    self->has_lifecycles = later > 0;
    if (self->has_lifecycles)
        wire_lifecycles_read(in, self->lifecycles);
    if (later > 1 && wire_code_optional(wire_reading(in), true))
        self->managers = wire_managers_read(in);
    if (later > 2)
        self->map.protocol = (enum wire_protocol)wire_read_uint(in, WIRE_PROTOCOLS - 1);
    wire_read_skip(in, later > 3 ? later - 3 : 0);
    if (in->bad)
        wire_shape_free(self);
    return !in->bad;
}

/* --- calls ------------------------------------------------------------------------------------ */

static uint32_t values_of(enum wire_shape_op op)
{
    if (op == WIRE_SHAPE_RESHAPE || op == WIRE_SHAPE_MANAGERS)
        return RESHAPE_VALUES;
    if (op == WIRE_SHAPE_REBUILD)
        return 2;
    if (op == WIRE_SHAPE_MOVED)
        return MOVED_VALUES;
    if (op == WIRE_SHAPE_FENCED)
        return CLAIMING_VALUES + 1;
    return wire_shape_op_has_errand(op) ? CLAIMING_VALUES : 1;
}

static void code_fences(struct wire_codec codec, struct wire_fences *fences)
{
    if (codec.reads)
        wire_fences_read(codec.in, fences);
    else
        wire_fences_write(fences, codec.out);
}

static void code_call(struct wire_codec codec, struct wire_shape_call *call)
{
    uint32_t values = wire_code_any_array(codec, values_of(call->op));
    WIRE_CODE_UINT(codec, call->op, WIRE_SHAPE_OPS - 1);
    WIRE_EXPECT(codec, call->op >= WIRE_SHAPE_GET && values == values_of(call->op));
    if (call->op == WIRE_SHAPE_REBUILD)
        wire_code_bin(codec, &call->state, (size_t)WIRE_COMMAND_BYTES_MAX);
    if (call->op == WIRE_SHAPE_RESHAPE || call->op == WIRE_SHAPE_MANAGERS) {
        wire_code_u64(codec, &call->orders);
        WIRE_CODE_UINT(codec, call->replicas, UINT8_MAX);
        wire_code_u32(codec, &call->partitions);
        wire_code_u32(codec, &call->rate_mb);
        wire_code_bool(codec, &call->is_fresh);
        if (codec.reads)
            wire_seats_read(codec.in, &call->seats);
        else
            wire_seats_encode(&call->seats, codec.out);
    }
    if (wire_shape_op_has_errand(call->op)) {
        wire_code_u64(codec, &call->cluster);
        wire_code_u32(codec, &call->partition);
        wire_code_u32(codec, &call->generation);
    }
    if (call->op == WIRE_SHAPE_MOVED) {
        wire_code_u64(codec, &call->id);
        wire_code_bool(codec, &call->is_owned);
    }
    if (call->op == WIRE_SHAPE_FENCED)
        code_fences(codec, &call->fences);
}

WIRE_ENCODER(wire_shape_call_encode, wire_shape_call, code_call)
WIRE_OWNING_DECODER(wire_shape_call_decode, wire_shape_call, code_call)

void wire_shape_call_free(struct wire_shape_call *call)
{
    wire_seats_free(&call->seats);
    *call = (struct wire_shape_call){0};
}

enum wire_shape_op wire_shape_op_of(struct span bytes)
{
    struct wire_shape_call call;
    if (wire_shape_call_decode(bytes, &call) != WIRE_OK)
        return WIRE_SHAPE_OPS;
    enum wire_shape_op op = call.op;
    wire_shape_call_free(&call);
    return op;
}

/* --- answers ---------------------------------------------------------------------------------- */

/* Returns true if a shape or an errand follows. */
static bool code_answer(struct wire_codec codec, struct wire_shape_answer *answer)
{
    wire_code_array(codec, 4);
    wire_code_tag(codec, WIRE_SHAPE_ANSWER);
    WIRE_CODE_UINT(codec, answer->verdict, WIRE_SHAPE_VERDICTS - 1);
    wire_code_u32(codec, &answer->group);
    WIRE_CODE_UINT(codec, answer->replica, UINT8_MAX);
    return answer->verdict != WIRE_SHAPE_NOT_FOUNDED;
}

void wire_shape_answer_encode(const struct wire_shape_answer *answer,
                              const struct wire_shape *shape, struct wire_writer *out)
{
    if (code_answer(wire_writing(out), (struct wire_shape_answer *)answer))
        wire_shape_encode(shape, out);
}

enum wire_error wire_shape_answer_decode(struct span bytes, struct wire_shape_answer *answer,
                                         struct wire_shape *shape)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_shape_answer said = {0};
    struct wire_shape read = {0};
    if (code_answer(wire_reading(&in), &said))
        wire_shape_read(&in, &read);
    if (wire_read_end(&in) != WIRE_OK) {
        wire_shape_free(&read);
        return WIRE_MALFORMED;
    }
    *answer = said;
    *shape = read;
    return WIRE_OK;
}

static void code_errand(struct wire_codec codec, struct wire_errand *errand)
{
    uint32_t values = wire_code_any_array(codec, ERRAND_VALUES + FENCE_VALUES);
    bool has_fences = values >= ERRAND_VALUES + FENCE_VALUES;
    WIRE_EXPECT(codec, values >= ERRAND_VALUES);
    if (wire_code_optional(codec, errand->migration.id != 0))
        code_migration(codec, WIRE_PARTITION_COUNT_MAX, &errand->migration);
    wire_code_bool(codec, &errand->is_wanted);
    wire_code_bool(codec, &errand->is_due);
    wire_code_bool(codec, &errand->has_tags);
    wire_code_u32(codec, &errand->rate_mb);
    if (!has_fences) {
        wire_code_skip(codec, values > ERRAND_VALUES ? values - ERRAND_VALUES : 0);
        return;
    }
    wire_code_bool(codec, &errand->must_fence);
    code_fences(codec, &errand->fences);
    for (size_t i = 0; i < WIRE_PARTITIONS_VALUES; i++)
        wire_code_u64(codec, &errand->empty.bits[i]);
    wire_code_skip(codec, values - ERRAND_VALUES - FENCE_VALUES);
}

void wire_errand_answer_encode(const struct wire_shape_answer *answer,
                               const struct wire_errand *errand, struct wire_writer *out)
{
    if (code_answer(wire_writing(out), (struct wire_shape_answer *)answer))
        code_errand(wire_writing(out), (struct wire_errand *)errand);
}

enum wire_error wire_errand_answer_decode(struct span bytes, struct wire_shape_answer *answer,
                                          struct wire_errand *errand)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_shape_answer said = {0};
    struct wire_errand read = {0};
    if (code_answer(wire_reading(&in), &said))
        code_errand(wire_reading(&in), &read);
    if (wire_read_end(&in) != WIRE_OK)
        return WIRE_MALFORMED;
    *answer = said;
    *errand = read;
    return WIRE_OK;
}
