#include "wire/cluster/map.h"

#include <stdlib.h>
#include "wire/base/codec.h"
#include "wire/base/hash.h"

enum {
    FOUND_VALUES = 5,    /* op, cluster, server_rf, protocol, count; then the addresses */
    REGISTER_VALUES = 6, /* op, cluster, partition, replica, generation, nonce */
    GET_VALUES = 1,      /* op */
    ANSWER_VALUES = 5,   /* verdict, cluster, server_rf, protocol, count; then the servers */
    SERVER_VALUES = 3,   /* address, generation, nonce */
    TAGGED = 8,          /* added to the op of FOUND and REGISTER in a cluster that is founded with key tags */
};

const char *wire_protocol_text(enum wire_protocol protocol)
{
    static const char *const texts[WIRE_PROTOCOLS] = {
        [WIRE_PROTOCOL_MULTIPAXOS] = "multipaxos",
        [WIRE_PROTOCOL_CHAIN] = "chain",
        [WIRE_PROTOCOL_RAFT] = "raft",
        [WIRE_PROTOCOL_QUEPAXA] = "quepaxa",
    };
    assert((unsigned)protocol < WIRE_PROTOCOLS);
    return texts[protocol];
}

bool wire_protocol_parse(const char *text, enum wire_protocol *protocol)
{
    for (int i = 0; i < WIRE_PROTOCOLS; i++) {
        if (strcmp(text, wire_protocol_text((enum wire_protocol)i)) != 0)
            continue;
        *protocol = (enum wire_protocol)i;
        return true;
    }
    return false;
}

void wire_map_free(struct wire_map *map)
{
    free(map->servers);
    *map = (struct wire_map){0};
}

void wire_map_copy(struct wire_map *to, const struct wire_map *from)
{
    if (to == from)
        return;
    wire_map_free(to);
    *to = *from;
    to->servers = NULL;
    if (from->server_count == 0)
        return;
    to->servers = wire_calloc(from->server_count, sizeof *to->servers);
    memcpy(to->servers, from->servers, from->server_count * sizeof *to->servers);
}

static bool is_factor(uint64_t server_rf)
{
    return server_rf % 2 == 1 && server_rf <= WIRE_REPLICA_COUNT_MAX;
}

/* Cluster, factor and count, in a call or answer whose array has `values` elements, of which `before` are no servers and
 * the rest are servers of `each` values. A reader allocates the servers only when what is there can hold them: at most
 * WIRE_SERVER_COUNT_MAX, and one per byte of input. */
static void code_topology(struct wire_codec codec, struct wire_map *map, uint32_t values, uint32_t before, uint32_t each)
{
    wire_code_u64(codec, &map->cluster);
    WIRE_CODE_UINT(codec, map->server_rf, WIRE_REPLICA_COUNT_MAX);
    WIRE_CODE_UINT(codec, map->protocol, WIRE_PROTOCOLS - 1);
    WIRE_CODE_UINT(codec, map->server_count, WIRE_SERVER_COUNT_MAX);
    if (!codec.reads)
        return;
    bool legal = map->cluster != 0 && is_factor(map->server_rf) && map->server_count > 0 &&
                 map->server_count % map->server_rf == 0 &&
                 map->server_count / map->server_rf <= WIRE_PARTITION_COUNT_MAX;
    bool none = map->cluster == 0 && map->server_rf == 0 && map->protocol == 0 &&
                map->server_count == 0;
    WIRE_EXPECT(codec, (legal || none) && values == before + each * map->server_count);
    if (codec.in->bad)
        map->server_count = 0;
    if (map->server_count > 0)
        map->servers = wire_calloc(map->server_count, sizeof *map->servers);
}

static void code_address(struct wire_codec codec, char address[WIRE_ADDRESS_TEXT_MAX])
{
    wire_code_address(codec, address);
    WIRE_EXPECT(codec, address[0] != '\0');
}

/* --- calls ----------------------------------------------------------------------------------- */

static uint32_t values_of(const struct wire_map_call *call)
{
    if (call->op == WIRE_MAP_FOUND)
        return FOUND_VALUES + call->map.server_count;
    if (call->op != WIRE_MAP_REGISTER)
        return GET_VALUES;
    return REGISTER_VALUES + (call->stamp != 0 ? 3 : call->is_quepaxa ? 2 : call->incarnation != 0);
}

static void code_call(struct wire_codec codec, struct wire_map_call *call)
{
    uint32_t values = wire_code_any_array(codec, values_of(call));
    unsigned op = call->op + (call->has_tags ? TAGGED : 0);
    WIRE_CODE_UINT(codec, op, TAGGED + WIRE_MAP_REGISTER);
    if (codec.reads) {
        call->op = (enum wire_map_op)(op % TAGGED);
        call->has_tags = op >= TAGGED;
    }
    if (call->op == WIRE_MAP_FOUND) {
        code_topology(codec, &call->map, values, FOUND_VALUES, 1);
        WIRE_EXPECT(codec, call->map.cluster != 0);
        for (uint32_t i = 0; i < call->map.server_count; i++)
            code_address(codec, call->map.servers[i].address);
    } else if (call->op == WIRE_MAP_REGISTER) {
        wire_code_u64(codec, &call->cluster);
        wire_code_u32(codec, &call->partition);
        WIRE_CODE_UINT(codec, call->replica, UINT8_MAX);
        wire_code_birth(codec, &call->birth);
        WIRE_EXPECT(codec, call->birth.generation != 0);
        if (values > REGISTER_VALUES)
            WIRE_CODE_UINT(codec, call->incarnation, UINT16_MAX);
        if (values == REGISTER_VALUES + 2)
            wire_code_tag(codec, WIRE_PROTOCOL_QUEPAXA);
        if (codec.reads)
            call->is_quepaxa = values == REGISTER_VALUES + 2;
        if (values > REGISTER_VALUES + 2) {
            wire_code_bool(codec, &call->is_quepaxa);
            wire_code_u32(codec, &call->stamp);
        }
    }
    WIRE_EXPECT(codec, call->op < WIRE_MAP_OPS && values == values_of(call));
}

WIRE_ENCODER(wire_map_call_encode, wire_map_call, code_call)
WIRE_OWNING_DECODER(wire_map_call_decode, wire_map_call, code_call)

void wire_map_call_free(struct wire_map_call *call)
{
    wire_map_free(&call->map);
    *call = (struct wire_map_call){0};
}

/* --- answers --------------------------------------------------------------------------------- */

static void code_answer(struct wire_codec codec, enum wire_map_verdict *verdict, struct wire_map *map)
{
    uint32_t values = wire_code_any_array(codec, ANSWER_VALUES + SERVER_VALUES * map->server_count);
    WIRE_CODE_UINT(codec, *verdict, WIRE_MAP_VERDICTS - 1);
    code_topology(codec, map, values, ANSWER_VALUES, SERVER_VALUES);
    for (uint32_t i = 0; i < map->server_count; i++) {
        code_address(codec, map->servers[i].address);
        wire_code_birth(codec, &map->servers[i].birth);
    }
    /* A map comes with every verdict but one. */
    WIRE_EXPECT(codec, (*verdict == WIRE_MAP_NOT_FOUNDED) == (map->cluster == 0));
}

void wire_map_answer_encode(enum wire_map_verdict verdict, const struct wire_map *map,
                            struct wire_writer *out)
{
    code_answer(wire_writing(out), &verdict, map == NULL ? &(struct wire_map){0} : (struct wire_map *)map);
}

enum wire_error wire_map_answer_decode(struct span bytes, enum wire_map_verdict *verdict,
                                       struct wire_map *map)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_map read = {0};
    enum wire_map_verdict said = WIRE_MAP_OK;
    code_answer(wire_reading(&in), &said, &read);
    if (wire_read_end(&in) != WIRE_OK) {
        wire_map_free(&read);
        return WIRE_MALFORMED;
    }
    *verdict = said;
    *map = read;
    return WIRE_OK;
}

uint64_t wire_map_topology(uint8_t manager_count, const struct wire_map *map)
{
    struct wire_writer text = {0};
    wire_write_uint(&text, manager_count);
    wire_write_uint(&text, map->server_rf);
    if (map->protocol != WIRE_PROTOCOL_MULTIPAXOS)
        wire_write_uint(&text, map->protocol);
    for (uint32_t i = 0; i < map->server_count; i++)
        wire_write_bin(&text, span_text(map->servers[i].address));
    uint64_t hash = wire_hash(wire_writer_span(&text));
    wire_writer_free(&text);
    return hash == 0 ? 1 : hash;
}
