#include <inttypes.h>
#include <stdio.h>

#include "manager/map_machine.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_features.h"

enum { CLIENTS = 32 };

static struct sim *life; /* for `put`, whose context is the node */

static struct wire_listed client_of(unsigned index)
{
    struct wire_listed client = {.right = WIRE_RIGHT_WRITE, .key.bytes = {(uint8_t)index}};
    snprintf(client.name, sizeof client.name, "c%u", index);
    return client;
}

/* The clients that a node admits if it has this list, and the file of that version. */
static uint64_t admitted(const struct sim *sim, const struct wire_access *access, uint64_t version)
{
    struct wire_list file = {.cluster = access->cluster, .version = version};
    uint64_t clients = 0;
    for (unsigned i = 0; i < CLIENTS; i++) {
        const struct wire_listed client = client_of(i);
        if ((sim->access.listed[version] >> i & 1) != 0)
            wire_list_add(&file, &client);
    }
    struct wire_list list = wire_access_merge(access, &file, WIRE_TRUST_UNORDERED);
    for (size_t i = 0; i < list.count; i++)
        clients |= UINT64_C(1) << list.clients[i].key.bytes[0];
    wire_list_free(&list);
    wire_list_free(&file);
    return clients;
}

void sim_access_order(struct sim *sim)
{
    const struct sim_access *self = &sim->access;
    if (!sim->admin.changes_access || sim->now >= sim->faults_end ||
        self->version + 1 == SIM_ACCESS_VERSIONS || !sim_chance(sim, 200))
        return;
    const uint64_t old = sim_below(sim, self->version + 1);
    const uint64_t seen = sim_chance(sim, 200) ? old : self->version;
    uint64_t clients = self->listed[sim_chance(sim, 300) ? old : self->version];
    for (int i = self->version == 0 ? 0 : CLIENTS - 2; i < CLIENTS; i++)
        clients ^= UINT64_C(1) << sim_below(sim, CLIENTS);
    struct wire_access wanted = {.cluster = SIM_CLUSTER, .version = seen + 1};
    struct wire_writer list = {0}, body = {0};
    const enum wire_access_op op = sim_chance(sim, 500) ? WIRE_ACCESS_SET : WIRE_ACCESS_PUT;
    for (unsigned i = 0; i < CLIENTS; i++) {
        struct wire_access_entry entry = {.client = client_of(i)};
        entry.client.date = op == WIRE_ACCESS_SET ? sim_below(sim, seen + 2) : 0;
        if ((clients >> i & 1) != 0)
            wire_access_add(&wanted, &entry);
    }
    wire_access_encode(&wanted, &list);
    wire_access_call_encode(&(struct wire_access_call){op, seen, wire_writer_span(&list)}, &body);
    sim_call_managers(sim, &body);
    wire_writer_free(&list);
    wire_access_free(&wanted);
}

/* Takes note of a new version, and compares a known one with its note. */
static void check(struct sim *sim, const struct wire_access *access)
{
    struct sim_access *self = &sim->access;
    const uint64_t version = access->version;
    uint64_t listed = 0;
    for (size_t i = 0; i < access->count; i++)
        listed |= (uint64_t)!access->entries[i].is_removed
                  << access->entries[i].client.key.bytes[0];
    if (version == self->version + 1) {
        const uint64_t gone = self->listed[self->version] & ~listed;
        self->listed[version] = listed;
        self->removed[version] = self->removed[self->version] | gone;
        self->version = version;
        wire_writer_clear(&self->lists[version]);
        wire_access_encode(access, &self->lists[version]);
        sim_features_note("access");
        sim->happenings->keys_removed += gone != 0;
    }
    if (version > self->version || listed != self->listed[version])
        sim_fail(sim, "version %" PRIu64 " of the access list is not the one that was applied",
                 version);
    if ((listed & self->removed[version]) != 0)
        sim_fail(sim, "a removed key is back in version %" PRIu64 " of the access list", version);
}

void sim_access_follow(struct sim *sim, const struct sim_node *manager)
{
    const struct wire_access *access = map_machine_access(manager->machine);
    /* A manager that died amid its step may have stored a version of a later slot. */
    if (access->version < sim->access.followed)
        sim_fail(sim, "%s has lost versions of the access list", manager->name);
    sim->access.followed = access->version;
    check(sim, access);
}

/* As actors/net/key_list.c does. The node may have the file of any version. */
static void put(void *context, const struct wire_access *access)
{
    struct sim_node *node = context;
    const struct wire_access stored = {.cluster = SIM_CLUSTER, .version = node->dir.access_version};
    check(life, access);
    if (!wire_access_is_newer(access, &stored))
        return;
    if (access->version < stored.version)
        sim_fail(life, "%s goes back to an older access list", node->name);
    node->dir.access_version = access->version;
    for (uint64_t file = 1; file <= access->version; file++) {
        if (admitted(life, access, file) != life->access.listed[access->version])
            sim_fail(life, "%s admits other clients with the file of version %" PRIu64, node->name,
                     file);
    }
}

struct wire_access_store sim_access_store(struct sim *sim, struct sim_node *node)
{
    life = sim;
    return (struct wire_access_store){.put = sim->admin.changes_access ? put : NULL,
                                      .context = node};
}

bool sim_access_is_behind(const struct sim *sim, const struct sim_node *node)
{
    bool follows = node->group == WIRE_GROUP_MANAGERS || node->conductor.ops != NULL;
    return follows && node->dir.access_version != sim->access.version;
}

struct wire_access sim_access_stored(const struct sim *sim, const struct sim_node *node)
{
    struct wire_access access = {0};
    const struct wire_writer *list = &sim->access.lists[node->dir.access_version];
    if (list->size > 0 && wire_access_decode(wire_writer_span(list), &access) != WIRE_OK)
        sim_fail(sim, "%s: its stored access list does not decode", node->name);
    return access;
}

void sim_access_rebuild(struct sim *sim, uint64_t version)
{
    sim->access.version = sim->access.followed = version;
}

void sim_access_free(struct sim *sim)
{
    for (int i = 0; i < SIM_ACCESS_VERSIONS; i++)
        wire_writer_free(&sim->access.lists[i]);
}
