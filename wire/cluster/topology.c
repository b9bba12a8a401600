#include "wire/cluster/topology.h"

#include <stdio.h>

#include "wire/base/address.h"
#include "wire/base/codec.h"
#include "wire/base/hash.h"

enum { TOPOLOGY_VALUES = 3, SUMMARY_VALUES = 4 };

void wire_topology_free(struct wire_topology *self)
{
    wire_seats_free(&self->managers);
    wire_shape_free(&self->shape);
    self->manager_count = 0;
}

void wire_topology_encode(const struct wire_topology *self, struct wire_writer *out)
{
    wire_write_array(out, TOPOLOGY_VALUES);
    wire_write_uint(out, self->manager_count);
    wire_seats_encode(&self->managers, out);
    if (self->shape.map.cluster == 0)
        wire_write_nil(out);
    else
        wire_shape_encode(&self->shape, out);
}

static void read_managers(struct wire_reader *in, struct wire_seats *managers)
{
    wire_seats_read(in, managers);
    for (uint32_t i = 0; i < managers->count; i++) {
        const struct wire_seat *seat = &managers->seats[i];
        in->bad |= seat->group != WIRE_GROUP_MANAGERS || seat->api[0] == '\0';
    }
}

enum wire_error wire_topology_decode(struct span bytes, struct wire_topology *self)
{
    struct wire_reader in = wire_reader_of(bytes);
    *self = (struct wire_topology){0};
    uint32_t later = wire_code_open_array(wire_reading(&in), TOPOLOGY_VALUES);
    self->manager_count = (uint8_t)wire_read_uint(&in, WIRE_REPLICA_COUNT_MAX);
    read_managers(&in, &self->managers);
    if (!wire_read_nil(&in))
        wire_shape_read(&in, &self->shape);
    wire_read_skip(&in, later);
    if (wire_read_end(&in) == WIRE_OK)
        return WIRE_OK;
    wire_topology_free(self);
    return WIRE_MALFORMED;
}

uint64_t wire_topology_hash(const struct wire_shape *shape)
{
    struct wire_writer bytes = {0};
    wire_table_write(&shape->table, &bytes);
    wire_write_bool(&bytes, shape->has_tags);
    for (uint32_t i = 0; i < shape->map.server_count; i++)
        wire_write_bin(&bytes, span_text(shape->map.servers[i].address));
    uint64_t hash = wire_hash(wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    return hash;
}

const char *wire_topology_founded_at(const struct wire_shape *shape, uint32_t partition,
                                     wire_replica replica)
{
    const struct wire_seat *moved = wire_seats_find(&shape->seats, partition, replica);
    bool is_moved = moved != NULL && moved->number > 0;
    return is_moved ? moved->founded : wire_shape_address(shape, partition, replica);
}

/* --- the summary ------------------------------------------------------------------------------ */

uint64_t wire_topology_digest(const struct wire_shape *shape)
{
    struct wire_writer bytes = {0};
    wire_seats_encode(&shape->seats, &bytes);
    wire_write_uint(&bytes, shape->managers.version);
    for (uint32_t i = 0; i < wire_map_partition_count(&shape->map); i++)
        wire_write_uint(&bytes, shape->bygone[i]);
    uint64_t digest = wire_hash_seeded(wire_writer_span(&bytes), wire_topology_hash(shape));
    wire_writer_free(&bytes);
    return digest;
}

void wire_summary_encode(const struct wire_summary *self, struct wire_writer *out)
{
    wire_write_array(out, SUMMARY_VALUES);
    wire_write_uint(out, self->digest);
    wire_write_uint(out, self->version);
    wire_write_uint(out, self->manager_count);
    wire_seats_encode(&self->managers, out);
}

enum wire_error wire_summary_decode(struct span bytes, struct wire_summary *self)
{
    struct wire_reader in = wire_reader_of(bytes);
    *self = (struct wire_summary){0};
    uint32_t later = wire_code_open_array(wire_reading(&in), SUMMARY_VALUES);
    self->digest = wire_read_uint(&in, UINT64_MAX);
    self->version = (uint32_t)wire_read_uint(&in, UINT32_MAX);
    self->manager_count = (uint8_t)wire_read_uint(&in, WIRE_REPLICA_COUNT_MAX);
    read_managers(&in, &self->managers);
    wire_read_skip(&in, later);
    if (wire_read_end(&in) == WIRE_OK)
        return WIRE_OK;
    wire_seats_free(&self->managers);
    *self = (struct wire_summary){0};
    return WIRE_MALFORMED;
}

/* --- figures ---------------------------------------------------------------------------------- */

#define FIGURE_PREFIX "manager_"

static const char *figure_name(wire_replica manager, char name[WIRE_FIGURE_NAME_MAX])
{
    snprintf(name, WIRE_FIGURE_NAME_MAX, FIGURE_PREFIX "%u.address", manager);
    return name;
}

void wire_topology_figure(const struct wire_seat *manager, struct wire_writer *out)
{
    char name[WIRE_FIGURE_NAME_MAX];
    wire_figure_text(out, figure_name(manager->replica, name), manager->api);
}

/* False: the figures give no address for that manager. */
static bool find_address(struct span figures, struct wire_seat *manager)
{
    char name[WIRE_FIGURE_NAME_MAX], text[WIRE_ADDRESS_TEXT_MAX];
    struct wire_figure figure;
    struct wire_address address;
    const char *problem;
    if (!wire_figure_find(figures, figure_name(manager->replica, name), &figure) ||
        !figure.is_text || figure.text.size >= sizeof text)
        return false;
    snprintf(text, sizeof text, "%.*s", (int)figure.text.size, (const char *)figure.text.data);
    if (wire_address_parse(text, &address, &problem) != WIRE_OK)
        return false;
    memcpy(manager->api, address.text, sizeof manager->api);
    return true;
}

/* The figures from the first one about a manager on. Hundreds of others may come before it. */
static struct span skip_to_managers(struct span figures)
{
    const struct span prefix = span_text(FIGURE_PREFIX);
    struct wire_reader in = wire_reader_of(figures);
    struct wire_figure figure;
    for (const uint8_t *at = in.at; wire_figure_next(&in, &figure); at = in.at) {
        if (figure.name.size >= prefix.size &&
            span_equal(span_of(figure.name.data, prefix.size), prefix))
            return span_of(at, (size_t)(in.end - at));
    }
    return span_of(NULL, 0);
}

struct wire_seats wire_topology_managers(struct span figures)
{
    struct wire_seats managers = {0};
    struct span addresses = skip_to_managers(figures);
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX && addresses.size > 0; i++) {
        struct wire_seat manager = {.group = WIRE_GROUP_MANAGERS, .replica = i};
        if (find_address(addresses, &manager))
            wire_seats_put(&managers, &manager);
    }
    struct wire_reader in = wire_reader_of(figures);
    struct wire_figure figure;
    struct wire_seat moved;
    while (wire_figure_next(&in, &figure)) {
        if (wire_seat_of_figure(&figure, &moved) && moved.group == WIRE_GROUP_MANAGERS &&
            moved.api[0] != '\0')
            wire_seats_put(&managers, &moved);
    }
    return managers;
}
