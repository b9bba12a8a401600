/* What an actor says about itself: STATUS. */
#include "actors/runtime/actor_private.h"

#include <assert.h>
#include <stdio.h>

#include "actors/os/clock.h"
#include "actors/os/process.h"
#include "wire/base/figures.h"
#include "wire/cluster/topology.h"

static void route_figures(const struct actor *self, enum wire_role to, wire_replica replica,
                          struct wire_writer *out)
{
    const struct actor_route *route = &self->routes[to][replica];
    if (route->handle == NULL)
        return;
    char prefix[WIRE_FIGURE_NAME_MAX];
    if (to == WIRE_ROLE_CLIENT)
        snprintf(prefix, sizeof prefix, "%s.to_clients", self->role.ops->name);
    else
        snprintf(prefix, sizeof prefix, "%s.to_%s_%u", self->role.ops->name, wire_role_text(to),
                 replica);
    wire_figure_number_of(out, prefix, "sent_messages", route->sent);
    if (!route->is_sibling)
        wire_figure_number_of(out, prefix, "sent_bytes", route->sent_bytes);
    wire_figure_number_of(out, prefix, "refused_messages", route->refused);
}

/* The first so many seats have their addresses in the flags. */
static uint64_t listed_seats(const struct actor *self)
{
    wire_replica count = 0;
    while (count < WIRE_REPLICA_COUNT_MAX && self->reach.listed[count] != NULL)
        count++;
    return count;
}

/* Where each peer is taken to be, and how long it has said nothing, or since the start. */
static void peer_figures(const struct actor *self, wire_time now, struct wire_writer *out)
{
    char name[WIRE_FIGURE_NAME_MAX];
    if (self->reach.p2p_listen != NULL)
        wire_figure_text(out, "peers.listen", self->reach.p2p_listen);
    if (self->reach.is_elastic)
        wire_figure_number(out, "peers.listed_seats", listed_seats(self));
    for (wire_replica peer = 0; peer < self->seats; peer++) {
        const struct link *link = self->routes[WIRE_ROLE_ACCEPTOR][peer].link;
        if (link == NULL)
            continue;
        wire_time since = link->heard_at == 0 ? self->started : link->heard_at;
        snprintf(name, sizeof name, "peer_%u.silent_ms", peer);
        wire_figure_number(out, name, (uint64_t)((now - since) / WIRE_MS));
        snprintf(name, sizeof name, "peer_%u.address", peer);
        wire_figure_text(out, name, link->dial.address);
    }
}

/* The acceptor gives them, because it also answers at the port for peers. */
static void manager_figures(const struct actor *self, struct wire_writer *out)
{
    struct wire_seats managers = places_managers();
    wire_figure_number(out, "peers.port_is_open", self->reach.p2p_listen != NULL && !self->reach.opens_port);
    for (uint32_t i = 0; i < managers.count; i++)
        wire_topology_figure(&managers.seats[i], out);
    wire_seats_free(&managers);
}

static char *round_name(const char *role, char text[WIRE_FIGURE_NAME_MAX])
{
    snprintf(text, WIRE_FIGURE_NAME_MAX, "%s.round_us", role);
    return text;
}

static void shell_figures(const struct actor *self, wire_time now, struct wire_writer *out)
{
    const char *name = self->role.ops->name;
    char text[WIRE_FIGURE_NAME_MAX];
    wire_figure_number_of(out, name, "rounds", self->rounds);
    wire_figure_number_of(out, name, "received_messages", self->received[FRAMES_MESSAGE]);
    wire_figure_number_of(out, name, "relinks", self->relinked);
    for (int i = FRAMES_MESSAGE + 1; i < FRAMES_OUTCOME_COUNT; i++) {
        snprintf(text, sizeof text, "dropped_%s_messages",
                 frames_outcome_text((enum frames_outcome)i));
        wire_figure_number_of(out, name, text, self->received[i]);
    }
    for (int to = 0; to < WIRE_ROLE_COUNT; to++)
        for (wire_replica r = 0; r < WIRE_REPLICA_COUNT_MAX; r++)
            route_figures(self, (enum wire_role)to, r, out);
    if (self->asks_peers)
        peer_figures(self, now, out);
    if (self->self.group == WIRE_GROUP_MANAGERS && self->self.role == WIRE_ROLE_ACCEPTOR)
        manager_figures(self, out);
    wire_histogram_figures(&self->round_us, round_name(name, text), out);
    if (self->door != NULL)
        door_figures(self->door, out);
    if (self->log.ops == NULL)
        return;
    smr_events_figures(&self->events, "log", now, out);
    wire_histogram_figures(&self->commit_us, "log.commit_us", out);
    wire_figure_number(out, "log.full", self->full);
    wire_figure_number(out, "log.low", self->room != SMR_ROOM_ENOUGH);
    wire_figure_number(out, "log.held_messages", self->held.count);
    wire_figure_number_of(out, name, "dropped_full_messages", self->dropped_full);
    if (self->log_figures != NULL)
        self->log_figures(self->log_figures_self, out);
}

struct wire_message actor_status(struct actor *self, const struct wire_message *ask)
{
    struct wire_writer figures = {0};
    wire_time now = clock_now();
    self->role.ops->figures(self->role.self, now, &figures);
    shell_figures(self, now, &figures);
    struct wire_message answer = {.type = WIRE_MESSAGE_STATUS, .sender = self->self};
    answer.status.tag = ask->status_ask.tag;
    answer.payload = wire_writer_take(&figures);
    wire_writer_free(&figures);
    return answer;
}

void actor_answer_status(struct actor *self, const struct wire_message *ask)
{
    struct wire_message answer = actor_status(self, ask);
    actor_send(self, ask->sender.role, ask->sender.replica, &answer);
    wire_message_clear(&answer);
}

/* The actor that has the log cannot answer while its disk hangs, so the API reports the age of its
 * round. Only the disk blocks that actor: in a flush, a read, or a look at the free space. */
static void log_wait_figure(const struct actor *self, wire_time now, struct wire_writer *out)
{
    for (size_t i = 0; i < self->socket_count; i++) {
        const struct actor *sibling = self->sockets[i].sibling;
        if (sibling == NULL || sibling->log.ops == NULL)
            continue;
        wire_time began = actor_round_began(sibling);
        wire_figure_number(out, "log.waiting_us", began < now ? (uint64_t)(now - began) : 0);
    }
}

void actor_extend_status(struct actor *self, struct wire_message *status)
{
    struct wire_writer figures = {0};
    wire_write_raw(&figures, buf_span(status->payload));
    shell_figures(self, clock_now(), &figures);
    log_wait_figure(self, clock_now(), &figures);
    process_figures(&figures);
    wire_message_clear(status);
    status->payload = wire_writer_take(&figures);
    wire_writer_free(&figures);
}
