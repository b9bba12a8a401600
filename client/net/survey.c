#include "client/net/survey.h"

#include <stdlib.h>

#include "wire/base/hash.h"

#define SHAPE_AGAIN (10 * WIRE_SECOND) /* after the managers gave none */

static const struct client_core *core_of(const struct client_survey *self)
{
    return client_net_core(client_cluster_net(self->cluster));
}

static void free_nodes(struct client_survey *self)
{
    for (size_t i = 0; i < self->count; i++)
        wire_writer_free(&self->answers[i].figures);
    free(self->answers);
    free(self->nodes);
    wire_shape_free(&self->shape);
}

void client_survey_free(struct client_survey *self)
{
    free_nodes(self);
    client_asker_free(&self->asker);
}

/* --- the shape -------------------------------------------------------------------------------- */

static void learn_shape(struct client_survey *self)
{
    const enum wire_error error = client_cluster_learn(self->cluster, self->shape_ms);
    self->shape_due = error == WIRE_OK ? WIRE_NEVER : client_clock() + SHAPE_AGAIN;
    self->shape_problem = error == WIRE_OK          ? NULL
                          : error == WIRE_NOT_FOUND ? "no cluster is founded yet"
                          : error != WIRE_FAILED    ? "what they say of the servers makes no sense"
                          : client_ask_refusal() != NULL  ? "they refuse this key, or require one"
                          : client_ask_stranger() != NULL ? "another cluster answers"
                                                          : "they do not name the servers";
}

static bool has_moved(const struct wire_shape *shape, const struct wire_seat *seat)
{
    const struct wire_seat *known = wire_seats_find(&shape->seats, seat->group, seat->replica);
    return wire_map_has(&shape->map, seat->group, seat->replica) &&
           (known == NULL || known->number < seat->number) &&
           strcmp(wire_shape_address(shape, seat->group, seat->replica), seat->api) != 0;
}

/* Returns true if that manager has a newer shape. */
static bool is_outdated(const struct wire_shape *shape, const struct client_status *manager)
{
    const uint64_t orders = status_number(manager, "map.orders", 0);
    const uint64_t seats =
        status_number(manager, "map.server_rf", 0) * status_number(manager, "map.partitions", 0);
    struct wire_reader figures = wire_reader_of(wire_writer_span(&manager->figures));
    struct wire_figure figure;
    struct wire_seat seat;
    bool is_newer = client_status_cluster(manager) != shape->map.cluster ||
                    orders > shape->orders ||
                    (orders > 0 && orders == shape->orders && seats != shape->map.server_count);
    while (!is_newer && wire_figure_next(&figures, &figure))
        is_newer = wire_seat_of_figure(&figure, &seat) && has_moved(shape, &seat);
    return is_newer && client_status_cluster(manager) != 0;
}

/* --- the nodes -------------------------------------------------------------------------------- */

static void list_nodes(struct client_survey *self)
{
    const char *managers[WIRE_REPLICA_COUNT_MAX];
    free_nodes(self);
    self->shape = client_cluster_shape(self->cluster);
    self->managers = *client_core_managers(core_of(self));
    if (client_core_has_managers(core_of(self)))
        self->manager_count = client_managers_order(&self->managers, managers);
    const uint8_t rf = self->shape.map.server_rf;
    const size_t servers =
        rf == 0 || self->skips_servers ? self->given_count : self->shape.map.server_count;
    self->count = self->manager_count + servers;
    self->nodes = wire_calloc(self->count + 1, sizeof *self->nodes);
    self->answers = wire_calloc(self->count + 1, sizeof *self->answers);
    struct client_node *next = self->nodes;
    const uint64_t cluster = client_cluster_id(self->cluster);
    for (size_t i = 0; i < self->manager_count; i++)
        *next++ =
            (struct client_node){managers[i], cluster, WIRE_GROUP_MANAGERS, WIRE_NO_REPLICA, 0};
    for (uint32_t i = 0; i < servers; i++)
        *next++ = rf != 0 ? client_node_of(&self->shape, i / rf, (wire_replica)(i % rf))
                          : (struct client_node){self->given[i].text, cluster, CLIENT_ANY_PARTITION,
                                                 WIRE_NO_REPLICA, 0};
}

static void ask_nodes(struct client_survey *self)
{
    const char **addresses = wire_calloc(self->count + 1, sizeof *addresses);
    uint64_t hash = 1;
    for (size_t i = 0; i < self->count; i++)
        hash = wire_hash_seeded(span_text(addresses[i] = self->nodes[i].address), hash);
    if (hash != self->asker_hash) {
        client_asker_free(&self->asker);
        self->asker = client_asker_new(addresses, self->count);
        self->asker_hash = hash;
    }
    free(addresses);
    client_asker_want(self->asker, self->wants);
    client_net_rest(client_cluster_net(self->cluster), false); /* the nodes count their clients */
    client_asker_round(self->asker, self->status_ms, self->answers);
}

/* Without a shape, the first server that answers names the cluster, or else the first manager. */
static void settle(struct client_survey *self)
{
    for (size_t i = 0; i < self->count && self->shape.map.cluster == 0; i++) {
        const size_t node = (self->manager_count + i) % self->count;
        if (client_status_is_of(&self->answers[node], self->nodes[node]))
            client_net_settle(client_cluster_net(self->cluster),
                              client_status_cluster(&self->answers[node]));
    }
}

static void tell_core(struct client_survey *self, const char *address,
                      const struct client_status *answer, wire_time asked)
{
    if (answer->error == WIRE_OK && answer->sender.role == WIRE_ROLE_API)
        client_net_hear_status(client_cluster_net(self->cluster),
                               &(struct client_heard){address, answer->sender,
                                                      wire_writer_span(&answer->figures), asked});
}

/* Returns true if no manager answers, or if one is silent at an address that only others have named.
 * A given address may be the only one that works from here, as with a tunnel. */
static bool misses_managers(const struct client_survey *self)
{
    size_t silent = 0;
    for (size_t i = 0; i < self->manager_count; i++) {
        if (client_status_is_of(&self->answers[i], self->nodes[i]))
            continue;
        silent++;
        if (self->managers.moves[i] == 0 &&
            client_managers_place(&self->managers, (wire_replica)i) >= self->managers.given_count)
            return true;
    }
    return silent == self->manager_count;
}

static void ask_former_addresses(struct client_survey *self)
{
    const char *addresses[CLIENT_MANAGER_PLACES];
    struct client_status answers[CLIENT_MANAGER_PLACES] = {0};
    const wire_time asked = client_clock();
    const size_t count = self->managers.count;
    for (size_t i = 0; i < count; i++)
        addresses[i] = self->managers.places[i].address;
    client_status_many(addresses, count, self->status_ms, answers);
    for (size_t i = 0; i < count; i++) {
        tell_core(self, addresses[i], &answers[i], asked);
        wire_writer_free(&answers[i].figures);
    }
}

static bool have_managers_moved(const struct client_survey *self)
{
    const char *now[WIRE_REPLICA_COUNT_MAX];
    bool have_moved =
        client_managers_order(client_core_managers(core_of(self)), now) != self->manager_count;
    for (size_t i = 0; i < self->manager_count && !have_moved; i++)
        have_moved = strcmp(now[i], self->nodes[i].address) != 0;
    return have_moved;
}

/* Returns true if the answers show that other nodes are to be asked. */
static bool ask_once(struct client_survey *self)
{
    bool is_old = false;
    if (client_core_has_managers(core_of(self)) && !self->skips_servers &&
        client_clock() >= self->shape_due)
        learn_shape(self);
    list_nodes(self);
    const wire_time asked = client_clock();
    ask_nodes(self);
    settle(self);
    for (size_t i = 0; i < self->count; i++) {
        const struct client_status *answer = &self->answers[i];
        tell_core(self, self->nodes[i].address, answer, asked);
        if (answer->error == WIRE_OK && !client_status_is_of(answer, self->nodes[i])) {
            client_asker_hang_up(self->asker,
                                 self->nodes[i].address); /* its name may be right soon */
        } else if (answer->error == WIRE_OK && i < self->manager_count) {
            is_old |= (self->shape_problem == NULL || status_leads(answer)) &&
                      self->shape.map.cluster != 0 && is_outdated(&self->shape, answer);
        }
    }
    if (self->manager_count == 0)
        return false;
    if (misses_managers(self) && self->managers.count > self->manager_count)
        ask_former_addresses(self);
    is_old |=
        self->nodes[0].cluster != 0 && self->nodes[0].cluster != client_cluster_id(self->cluster);
    if (is_old)
        self->shape_due = 0;
    return is_old || have_managers_moved(self);
}

void client_survey_ask(struct client_survey *self)
{
    if (ask_once(self))
        ask_once(self);
}
