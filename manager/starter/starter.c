/* The steps stand in the order in which they run. Each one ends with `then`, which names a task and
 * the step that takes its result. */
#include "manager/starter/starter.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "smr/config.h"
#include "wire/cli/say.h"
#include "wire/cluster/topology.h"

enum {
    PEERS_MS = 500,    /* timeout for all peers together */
    SERVERS_MS = 1000, /* likewise for the servers */
};

static const char remedy[] =
    "if most managers lost their disks, use 'madkv-admin rebuild', or else 'madkv-admin salvage'";

typedef enum start_task step_fn(struct starter *self);

static step_fn check_founders, find_original, check_original, ask_servers;
static step_fn check_rebuilds, judge_rebuilt, judge_new, take_birth, note_voters, serve;

static enum start_task then(struct starter *self, enum start_task task, step_fn *next)
{
    self->next = next;
    return task;
}

static enum start_task ask(struct starter *self, uint32_t count, int64_t timeout_ms, step_fn *next)
{
    self->address_count = count;
    self->timeout_ms = timeout_ms;
    return then(self, START_ASK, next);
}

__attribute__((format(printf, 3, 4))) static enum start_task
refuse(struct starter *self, enum wire_exit status, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    self->refusal = wire_say_format(format, arguments);
    va_end(arguments);
    self->status = status;
    return START_REFUSE;
}

/* Returns true if no other manager is certain to hold this one's data. */
static bool is_alone(const struct starter *self)
{
    uint8_t keepers = self->identity.keepers;
    return (keepers != 0 ? keepers : self->flags.replica_count) == 1 && self->flags.replica == 0;
}

/* --- the peers -------------------------------------------------------------------------------- */

static bool is_manager(const struct client_status *answer, wire_replica replica)
{
    return answer->error == WIRE_OK && answer->sender.group == WIRE_GROUP_MANAGERS &&
           answer->sender.replica == replica;
}

static enum start_task ask_peers(struct starter *self)
{
    const struct start_flags *flags = &self->flags;
    bool is_new = self->identity.birth.generation == 0;
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        const struct wire_seat *seat =
            wire_seats_find(&flags->shape->seats, WIRE_GROUP_MANAGERS, i);
        bool has_moved = !is_new && seat != NULL && seat->p2p[0] != '\0';
        self->addresses[i] = has_moved ? seat->p2p : flags->peers[i];
    }
    self->addresses[flags->replica] = NULL;
    return ask(self, WIRE_REPLICA_COUNT_MAX, PEERS_MS, is_new ? check_founders : find_original);
}

static enum start_task check_founders(struct starter *self)
{
    unsigned others = 0;
    for (wire_replica i = 0; i < self->flags.replica_count; i++) {
        const struct client_status *peer = &self->answers[i];
        if (is_manager(peer, i) && peer->sender.cluster != self->identity.topology &&
            ++others == smr_quorum(self->flags.replica_count))
            return refuse(self, WIRE_EXIT_TOPOLOGY,
                          "--peer_addrs: '%s' is given for m.%u, but m.%u of another cluster, or "
                          "with other flags about the cluster, answers there",
                          self->addresses[i], i, i);
    }
    return then(self, START_OPEN, ask_servers);
}

/* The flags may name no host, but each peer knows where clients find this manager. A manager in
 * doubt may be the original, and its peers may name a clone that ran while it was silent. */
static enum start_task find_original(struct starter *self)
{
    if (self->is_in_doubt)
        return then(self, START_OPEN, ask_servers);
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        self->addresses[i] = NULL;
        if (!is_manager(&self->answers[i], i))
            continue;
        struct wire_seats named =
            wire_topology_managers(wire_writer_span(&self->answers[i].figures));
        const struct wire_seat *own =
            wire_seats_find(&named, WIRE_GROUP_MANAGERS, self->flags.replica);
        if (own != NULL)
            self->addresses[i] = memcpy(self->places[i], own->api, sizeof own->api);
        wire_seats_free(&named);
    }
    return ask(self, WIRE_REPLICA_COUNT_MAX, PEERS_MS, check_original);
}

/* A process on another disk is no reason to end: this directory may replace it. */
static enum start_task check_original(struct starter *self)
{
    for (uint32_t i = 0; i < self->address_count; i++) {
        const struct wire_sender *there = &self->answers[i].sender;
        if (is_manager(&self->answers[i], self->flags.replica) &&
            birth_equal(there->birth, self->identity.birth))
            return refuse(self, WIRE_EXIT_IDENTITY,
                          "this replica is running already, at %s, with another copy of "
                          "'%s'; stop that process first",
                          self->addresses[i], self->flags.backer_path);
    }
    return then(self, START_OPEN, ask_servers);
}

/* --- the servers ------------------------------------------------------------------------------ */

/* What the servers say about their managers. */
struct witness {
    uint64_t cluster;  /* the servers' cluster; 0: no server answers */
    uint64_t rebuilds; /* the highest count of rebuilds (wire/cluster/managers.h) */
};

/* A manager without data looks for servers of any cluster, at the addresses of its flags. */
static const struct wire_map *asked_map(const struct starter *self)
{
    const struct wire_map *known = &self->flags.shape->map;
    bool has_cluster = self->state.admitted ? known->cluster != 0 : self->is_rebuilt;
    return has_cluster ? known : &self->flags.founding->map;
}

static enum start_task ask_servers(struct starter *self)
{
    const struct wire_map *map = asked_map(self);
    uint32_t count = map->server_count < START_ASKED_MAX ? map->server_count : START_ASKED_MAX;
    for (uint32_t i = 0; i < count; i++)
        self->addresses[i] = map->servers[i].address;
    if (self->state.admitted)
        return ask(self, count, SERVERS_MS, check_rebuilds);
    if (self->is_rebuilt)
        return ask(self, count, SERVERS_MS, judge_rebuilt);
    return self->flags.shape->managers.version != 0 ? judge_new(self)
                                                    : ask(self, count, SERVERS_MS, judge_new);
}

/* Counts the servers of the map's cluster; if the map names none, those of any but `ignored`. */
static struct witness find_witness(const struct starter *self, uint64_t ignored)
{
    const struct wire_map *map = asked_map(self);
    struct witness found = {0};
    for (uint32_t i = 0; i < self->address_count; i++) {
        const struct client_status *answer = &self->answers[i];
        const struct wire_sender *there = &answer->sender;
        struct wire_figure rebuilds;
        if (answer->error != WIRE_OK || there->role != WIRE_ROLE_API ||
            there->group != i / map->server_rf || there->cluster == 0 ||
            (map->cluster != 0 ? there->cluster != map->cluster : there->cluster == ignored))
            continue;
        found.cluster = there->cluster;
        if (wire_figure_find(wire_writer_span(&answer->figures), "topology.rebuilds", &rebuilds) &&
            rebuilds.number > found.rebuilds)
            found.rebuilds = rebuilds.number;
    }
    return found;
}

static enum start_task check_rebuilds(struct starter *self)
{
    if (find_witness(self, 0).rebuilds <= self->flags.founding->rebuilds)
        return take_birth(self);
    return refuse(self, WIRE_EXIT_IDENTITY,
                  "backer_path '%s' is out of date: the managers were rebuilt since; start this "
                  "manager on an empty directory, if the cluster still has it",
                  self->flags.backer_path);
}

/* A directory that `rebuild` made is good only until the servers have met rebuilt managers. */
static enum start_task judge_rebuilt(struct starter *self)
{
    const struct wire_shape *shape = self->flags.shape;
    struct witness found = find_witness(self, 0);
    bool is_silent = found.cluster != shape->map.cluster;
    const char *why =
        is_silent ? "no server of that cluster answers" : "the servers have met newer managers";
    self->has_predecessor = is_silent || found.rebuilds >= shape->managers.rebuilds;
    if (self->has_predecessor && self->flags.replica_count == 1)
        return refuse(self, WIRE_EXIT_IDENTITY,
                      "backer_path '%s' was made by 'madkv-admin rebuild', but %s: start the "
                      "servers, and repeat that command",
                      self->flags.backer_path, why);
    if (self->has_predecessor)
        smr_out_say(&self->lines, false,
                    "%s, so this manager rebuilds nothing, and waits for its peers", why);
    return take_birth(self);
}

/* A manager must not bootstrap a cluster over the servers of another. But managers that keep
 * nothing bootstrap the same cluster again, whose id is their hash. */
static enum start_task judge_new(struct starter *self)
{
    const struct wire_shape *shape = self->flags.shape;
    bool has_changed = shape->managers.version != 0;
    uint64_t cluster = has_changed
                           ? shape->map.cluster
                           : find_witness(self, founding_hash(self->flags.founding)).cluster;
    self->has_predecessor = cluster != 0;
    if (self->has_predecessor && is_alone(self))
        return refuse(self, WIRE_EXIT_IDENTITY,
                      "backer_path '%s' holds no cluster, but the servers run cluster %016" PRIx64
                      ": start this manager on its own directory; %s",
                      self->flags.backer_path, cluster, remedy);
    if (self->has_predecessor && !has_changed)
        smr_out_say(&self->lines, false,
                    "the servers run cluster %016" PRIx64
                    ", so this manager founds none, and waits for peers that have it; %s",
                    cluster, remedy);
    self->awaits_bootstrap = self->flags.awaits_bootstrap && !self->has_predecessor &&
                             self->identity.birth.generation <= 1;
    if (self->awaits_bootstrap)
        smr_out_say(&self->lines, false,
                    "this manager has no data, and waits for peers that have some; for a new, "
                    "empty cluster, run 'madkv-admin bootstrap'");
    return take_birth(self);
}

bool starter_has_found_servers(const struct starter *self)
{
    assert(self->awaits_bootstrap);
    return find_witness(self, founding_hash(self->flags.founding)).cluster != 0;
}

/* --- the directory ---------------------------------------------------------------------------- */

static enum start_task take_birth(struct starter *self)
{
    if (self->identity.birth.generation != 0)
        return note_voters(self);
    self->identity.birth =
        (struct wire_birth){.generation = 1, .nonce = wire_random_next(&self->random)};
    return then(self, START_PUT_IDENTITY, note_voters);
}

/* Once the group has changed, the flags no longer say how many managers vote. The voters come
 * before the admission, since they decide whether this manager is alone. */
static enum start_task note_voters(struct starter *self)
{
    const struct wire_managers *managers = &self->flags.shape->managers;
    if (managers->version != 0 && self->state.electorate.voters == 0) {
        assert(managers->electorate.voters != 0);
        self->state.electorate = managers->electorate;
        return then(self, START_PUT_STATE, note_voters);
    }
    if (self->state.admitted || self->has_predecessor || self->awaits_bootstrap || !is_alone(self))
        return serve(self);
    self->state.admitted = true;
    return then(self, START_PUT_STATE, serve);
}

static enum start_task serve(struct starter *self)
{
    assert(self->identity.birth.generation != 0);
    assert(!self->state.admitted || !self->has_predecessor);
    return START_SERVE;
}

/* --- the role --------------------------------------------------------------------------------- */

void starter_init(struct starter *self, const struct start_flags *flags, uint64_t seed)
{
    *self = (struct starter){.flags = *flags, .next = ask_peers, .random = {seed}};
}

void starter_free(struct starter *self)
{
    for (int i = 0; i < START_ASKED_MAX; i++)
        wire_writer_free(&self->answers[i].figures);
    buf_unref(&self->refusal);
    smr_out_free(&self->lines);
}

enum start_task starter_step(struct starter *self)
{
    step_fn *step = self->next;
    self->next = NULL;
    enum start_task task = step(self);
    assert((task == START_REFUSE) == (self->refusal != NULL));
    assert((task >= START_SERVE) == (self->next == NULL));
    return task;
}
