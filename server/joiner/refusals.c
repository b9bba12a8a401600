#include "server/joiner/refusals.h"

#include <inttypes.h>
#include <stdarg.h>

#include "server/store/kv_founding.h"
#include "wire/cli/say.h"

bool join_refuse(struct joiner *self, enum wire_exit status, const char *format, ...)
{
    va_list arguments;
    assert(self->refusal == NULL);
    va_start(arguments, format);
    self->refusal = wire_say_format(format, arguments);
    va_end(arguments);
    self->status = status;
    return true;
}

bool join_refuses_answer(struct joiner *self)
{
    enum wire_error error = self->result.error;
    if (error == WIRE_OK || (error == WIRE_FAILED && self->timeout_ms >= 0))
        return false;
    return join_refuse(self, WIRE_EXIT_FAILED, "the managers' answer is malformed: %s",
                       error == WIRE_DAMAGED ? "it does not decode" : wire_error_text(error));
}

/* After a resize the flags need not name all peers: the directory or the managers know them. */
static bool refuses_peers(struct joiner *self, uint64_t cluster)
{
    const struct wire_shape *shape = &self->shape;
    uint8_t count = self->flags.replica_count;
    bool has_joined = cluster != 0 || self->starts_over;
    if (count == shape->map.server_rf ||
        (shape->orders > 0 && (has_joined || count >= shape->founded_replicas)))
        return false;
    return join_refuse(self, WIRE_EXIT_TOPOLOGY,
                       "--peer_addrs: names %u other replicas, but the managers %s groups of %u, "
                       "so it must name %u others",
                       count - 1U, shape->orders == 0 ? "founded" : "have", shape->map.server_rf,
                       shape->map.server_rf - 1U);
}

static bool refuses_seat(struct joiner *self)
{
    const struct wire_map *map = &self->shape.map;
    if (self->flags.partition >= wire_map_partition_count(map))
        return join_refuse(
            self, WIRE_EXIT_TOPOLOGY,
            "--partition_id: %" PRIu32 " is not one of the %" PRIu32 " %s", self->flags.partition,
            wire_map_partition_count(map),
            self->shape.orders == 0
                ? "partitions that the managers founded"
                : "partitions that the cluster has now; madkv-admin partitions adds one");
    if (self->flags.replica >= map->server_rf)
        return join_refuse(
            self, WIRE_EXIT_TOPOLOGY,
            "--replica_id: %u is not one of the %u replicas that a partition has now",
            self->flags.replica, map->server_rf);
    return false;
}

bool join_refuses_flags(struct joiner *self, uint64_t cluster)
{
    const struct join_flags *flags = &self->flags;
    const struct wire_map *map = &self->shape.map;
    if (cluster != 0 && cluster != map->cluster)
        return join_refuse(self, WIRE_EXIT_IDENTITY,
                           "backer_path '%s' belongs to cluster %016" PRIx64
                           ", these managers founded "
                           "%016" PRIx64 "; name its own managers, or if they lost their "
                           "disks, save its data with 'madkv-admin salvage'",
                           join_path(self), cluster, map->cluster);
    if (map->protocol != flags->protocol)
        return join_refuse(
            self, WIRE_EXIT_TOPOLOGY,
            "--protocol: given '%s', but the managers founded a cluster of --protocol %s",
            wire_protocol_text(flags->protocol), wire_protocol_text(map->protocol));
    bool may_idle =
        cluster != 0 && wire_shape_address(&self->shape, flags->partition, flags->replica) != NULL;
    return refuses_peers(self, cluster) || (!may_idle && refuses_seat(self));
}

/* An empty state owns the hash slots that its partition began with. Returns true if that is right. */
static bool has_founded_share(const struct wire_shape *shape, uint32_t partition)
{
    struct kv_founding founding = kv_founding_in(shape, partition);
    struct kv_share founded;
    struct wire_slots owned;
    kv_share_init(&founded, &founding);
    wire_table_slots(&shape->table, partition, &owned);
    return wire_shape_claim(shape, partition) == NULL &&
           wire_slots_equal(&owned, &founded.now.owned) &&
           (shape->has_tags == shape->founded_tags || founded.owns_all || founded.owns_none);
}

bool join_refuses_memory(struct joiner *self)
{
    const struct wire_shape *shape = &self->shape;
    if (self->flags.backer_path != NULL || shape->orders == 0)
        return false;
    if (!wire_shape_is_moving(shape) && shape->wished_partitions == shape->founded_partitions &&
        shape->wished_replicas == shape->founded_replicas &&
        has_founded_share(shape, self->flags.partition))
        return false;
    return join_refuse(
        self, WIRE_EXIT_TOPOLOGY,
        "--backer_path: given 'none', but this cluster has changed its size; expected a directory");
}

bool join_refuses_old_disk(struct joiner *self)
{
    uint32_t known = join_registered(self).generation;
    uint32_t own = self->identity.birth.generation;
    if (self->starts_over && join_had_disk(self))
        return join_refuse(
            self, WIRE_EXIT_IDENTITY,
            "backer_path '%s' is out of date: partition s%" PRIu32
            " has begun anew, and this replica was started from another directory since; "
            "give it that one, or an empty directory",
            join_path(self), self->flags.partition);
    if (!self->starts_over && known > own)
        return join_refuse(self, WIRE_EXIT_IDENTITY,
                           "backer_path '%s' is out of date: it is disk %" PRIu32
                           " of this replica, which "
                           "was started from disk %" PRIu32
                           " since; give it that one, or an empty directory; if no replica of "
                           "the group starts, madkv-admin salvage saves its data",
                           join_path(self), own, known);
    return false;
}

/* A server without a directory forgets everything at each end on purpose. */
bool join_refuses_loss(struct joiner *self)
{
    if (self->shape.orders > 0 && !has_founded_share(&self->shape, self->flags.partition))
        return join_refuse(self, WIRE_EXIT_IDENTITY,
                           "this replica, alone in its group, has lost the log that says which "
                           "hash slots have moved; set --backer_path to its old directory, or "
                           "restore a backup into a new cluster");
    if (self->plan.wish == 1 && self->plan.seats > 1 && !self->flags.accept_data_loss)
        return join_refuse(self, WIRE_EXIT_IDENTITY,
                           "this replica has become the only voter of its group, and served before "
                           "from another directory than '%s'; set --backer_path to that directory; "
                           "else save what the other replicas hold with madkv-admin salvage, or "
                           "give --accept_data_loss to lose all the partition's data",
                           join_path(self));
    if (self->plan.wish > 1)
        return join_refuse(self, WIRE_EXIT_IDENTITY,
                           "this replica is the only voter of its group, and served before from "
                           "another directory than '%s'; set --backer_path to that directory; else "
                           "save what the other replicas hold with madkv-admin salvage, or order "
                           "'madkv-admin replicas 1 --no_wait' and give --accept_data_loss",
                           join_path(self));
    if (self->flags.backer_path != NULL && !self->flags.accept_data_loss)
        return join_refuse(self, WIRE_EXIT_IDENTITY,
                           "this replica, alone in its group, served before from another directory "
                           "than '%s', and would lose all its data with this one; set "
                           "--backer_path to that directory, or give --accept_data_loss",
                           join_path(self));
    return false;
}
