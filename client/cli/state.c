#include "client/cli/state.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/net/ask.h"
#include "client/net/clock.h"
#include "client/net/service.h"
#include "wire/base/figures.h"
#include "wire/cluster/map.h"

#define MAP_AGAIN (10 * WIRE_SECOND) /* a map that nobody gave, or whose servers are down, is asked for again then */

struct state {
    struct client_service given; /* the managers, or the servers of a service without them */
    size_t manager_count;        /* 0: a service without managers */
    struct wire_map map;         /* as the managers gave it; empty: they have not */
    const char *nodes[WIRE_REPLICA_COUNT_MAX +
                      WIRE_SERVER_COUNT_MAX]; /* those given, then those of the map */
    size_t node_count;                        /* how many */
    size_t server_rf;                         /* of the servers; 0: not known */
    uint64_t cluster;                         /* see state_stay_with */
    wire_time map_deadline;                   /* do not ask for the map before */
    struct client_asker *asker;               /* of all nodes */
    struct client_status *answers;            /* of the last round, by node; owned */
};

static void forget_nodes(struct state *self)
{
    for (size_t i = 0; i < self->node_count; i++)
        wire_writer_free(&self->answers[i].figures);
    free(self->answers);
    client_asker_free(&self->asker);
}

static void list_nodes(struct state *self)
{
    size_t given = self->given.count;
    self->node_count = given + self->map.server_count;
    for (size_t i = 0; i < self->node_count; i++)
        self->nodes[i] = i < given ? self->given.addresses[i].text : self->map.servers[i - given].address;
    self->answers = wire_calloc(self->node_count, sizeof *self->answers);
    self->asker = client_asker_new(self->nodes, self->node_count);
}

struct state *state_new(const char *manager_addrs, const char *server_addrs)
{
    struct state *self = wire_calloc(1, sizeof *self);
    client_service_parse(&self->given, manager_addrs, server_addrs);
    self->manager_count = self->given.core.manager_count;
    self->server_rf = self->given.core.server_count;
    self->map_deadline = self->manager_count == 0 ? WIRE_NEVER : 0;
    list_nodes(self);
    return self;
}

void state_free(struct state **state)
{
    struct state *self = *state;
    *state = NULL;
    if (self == NULL)
        return;
    forget_nodes(self);
    wire_map_free(&self->map);
    free(self);
}

void state_stay_with(struct state *self, uint64_t cluster)
{
    self->cluster = cluster;
}

static bool is_own(const struct state *self, uint64_t cluster)
{
    return self->cluster == 0 || cluster == 0 || cluster == self->cluster;
}

/* --- the map ---------------------------------------------------------------------------------- */

/* They are asked already: their connections stay, and who is down is not waited for anew. */
static bool is_known(const struct state *self, const struct wire_map *map)
{
    bool known = self->server_rf == map->server_rf &&
                 self->node_count == self->manager_count + map->server_count;
    for (size_t i = 0; i < map->server_count && known; i++)
        known = strcmp(self->nodes[self->manager_count + i], map->servers[i].address) == 0;
    return known;
}

static void learn_map(struct state *self)
{
    struct wire_map map = {0};
    enum wire_map_verdict verdict = WIRE_MAP_NOT_FOUNDED;
    self->map_deadline = client_clock() + MAP_AGAIN;
    if (client_read_map(self->nodes, self->manager_count, false, STATE_MAP_MS, &verdict,
                        &map) != WIRE_OK ||
        verdict != WIRE_MAP_OK || !is_own(self, map.cluster) || is_known(self, &map)) {
        wire_map_free(&map);
        return;
    }
    forget_nodes(self);
    wire_map_free(&self->map);
    self->map = map;
    self->server_rf = map.server_rf;
    list_nodes(self);
}

/* --- judging ---------------------------------------------------------------------------------- */

static bool is_up(const struct state *self, size_t node)
{
    const struct client_status *answer = &self->answers[node];
    return answer->error == WIRE_OK && is_own(self, client_status_cluster(answer));
}

static bool find_figure(const struct state *self, size_t node, const char *name, struct wire_figure *figure)
{
    return is_up(self, node) && wire_figure_find(wire_writer_span(&self->answers[node].figures), name, figure);
}

/* What the node says its proposer does; empty: nothing. */
static struct span role_of(const struct state *self, size_t node)
{
    struct wire_figure figure;
    return find_figure(self, node, "proposer.state", &figure) ? figure.text : span_text("");
}

/* Of a chain one member may go on alone. */
static bool is_in_chain(const struct state *self, size_t node)
{
    struct wire_figure figure;
    return find_figure(self, node, "chain.epoch", &figure);
}

/* It leads a group whose disks have no room. */
static bool refuses_writes(const struct state *self, size_t node)
{
    struct wire_figure figure;
    return find_figure(self, node, "proposer.full", &figure) && figure.number != 0;
}

/* Whether the group of `count` nodes from `first` on does not work; then why. */
static bool group_trouble(const struct state *self, size_t first, size_t count, const char *name,
                          char text[STATE_TEXT_BYTES])
{
    size_t up = 0, needed = count / 2 + 1;
    bool led = false, full = false;
    struct wire_figure voters;
    for (size_t i = first; i < first + count; i++) {
        up += is_up(self, i);
        led |= span_equal(role_of(self, i), span_text("leading"));
        if (find_figure(self, i, "acceptor.voters", &voters)) /* seats that join have no vote yet */
            needed = (size_t)voters.number / 2 + 1;
        needed = is_in_chain(self, i) ? 1 : needed;
        full |= refuses_writes(self, i);
    }
    if (up < needed)
        snprintf(text, STATE_TEXT_BYTES, "%s stopped", name);
    else if (!led)
        snprintf(text, STATE_TEXT_BYTES, "no leader in %s", name);
    else if (full)
        snprintf(text, STATE_TEXT_BYTES, "disks of %s full", name);
    return up < needed || !led || full;
}

static bool any_trouble(const struct state *self, char text[STATE_TEXT_BYTES])
{
    if (self->manager_count > 0 && group_trouble(self, 0, self->manager_count, "managers", text))
        return true;
    for (size_t first = self->manager_count; self->server_rf > 0 && first < self->node_count;
         first += self->server_rf) {
        char name[24];
        snprintf(name, sizeof name, "s%zu", (first - self->manager_count) / self->server_rf);
        if (group_trouble(self, first, self->server_rf, name, text))
            return true;
    }
    return false;
}

/* None is known, or one was down when last asked: perhaps they are elsewhere, of a cluster founded anew. */
static bool needs_map(const struct state *self)
{
    bool needed = self->server_rf == 0;
    for (size_t i = self->manager_count; i < self->node_count; i++)
        needed |= !is_up(self, i);
    return needed && client_clock() >= self->map_deadline;
}

static void ask_all(struct state *self)
{
    if (needs_map(self))
        learn_map(self);
    client_asker_round(self->asker, STATE_ASK_MS, self->answers);
    if (!client_order_managers(self->given.addresses, &self->manager_count, self->answers))
        return;
    forget_nodes(self);
    self->given.count = self->manager_count;
    list_nodes(self);
    client_asker_round(self->asker, STATE_ASK_MS, self->answers);
}

const char *state_ask(struct state *self, char text[STATE_TEXT_BYTES])
{
    size_t down = 0;
    ask_all(self);
    for (size_t i = 0; i < self->node_count; i++)
        down += !is_up(self, i);
    if (any_trouble(self, text))
        return text;
    if (down > 0)
        snprintf(text, STATE_TEXT_BYTES, "%zu down", down);
    else
        snprintf(text, STATE_TEXT_BYTES, "ok");
    return text;
}

void state_list(struct state *self, void (*say)(void *argument, const char *line), void *argument)
{
    if (self->map_deadline != WIRE_NEVER)
        self->map_deadline = 0; /* somebody wants to know now */
    ask_all(self);
    for (size_t i = 0; i < self->node_count; i++) {
        char line[WIRE_ADDRESS_TEXT_MAX + 80], name[WIRE_NODE_TEXT_MAX];
        size_t server = i - self->manager_count;
        struct span role = role_of(self, i);
        if (i < self->manager_count)
            wire_node_text(WIRE_GROUP_MANAGERS, (wire_replica)i, name);
        else
            wire_node_text((uint32_t)(server / self->server_rf),
                           (wire_replica)(server % self->server_rf), name);
        snprintf(line, sizeof line, "%-6s %-22s %s %.*s", name, self->nodes[i],
                 is_up(self, i) ? "up" : "DOWN", (int)(role.size < 16 ? role.size : 16),
                 (const char *)role.data);
        say(argument, line);
    }
}
