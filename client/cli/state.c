#include "client/cli/state.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/net/service.h"
#include "client/net/survey.h"

struct state {
    struct wire_address given[WIRE_REPLICA_COUNT_MAX]; /* the servers of a service without managers */
    struct client_survey survey;                       /* owns its handle */
};

struct state *state_new(const struct madkv *kv)
{
    struct state *self = wire_calloc(1, sizeof *self);
    memcpy(self->given, client_service_of(kv)->addresses, sizeof self->given);
    self->survey = (struct client_survey){client_service_open_cluster(kv), STATE_MAP_MS, STATE_ASK_MS, .given = self->given,
                                          .given_count = client_service_of(kv)->core.server_count};
    return self;
}

void state_free(struct state **state)
{
    client_survey_free(&(*state)->survey);
    client_cluster_close(&(*state)->survey.cluster);
    free(*state);
    *state = NULL;
}

/* Returns NULL if that node is down. */
static const struct client_status *status_of(const struct state *self, size_t node)
{
    const struct client_status *answer = &self->survey.answers[node];
    return client_status_is_of(answer, self->survey.nodes[node]) ? answer : NULL;
}

static size_t server_rf(const struct state *self)
{
    return self->survey.given_count > 0 ? self->survey.given_count : self->survey.shape.map.server_rf;
}

/* Whether the group of `count` nodes from `first` on does not work; then why. */
static bool group_trouble(const struct state *self, size_t first, size_t count, const char *name,
                          char text[STATE_TEXT_BYTES])
{
    size_t up = 0, needed = count / 2 + 1;
    bool led = false, full = false;
    for (size_t i = first; i < first + count; i++) {
        const struct client_status *node = status_of(self, i);
        up += node != NULL;
        led |= status_leads(node);
        if (status_has(node, "acceptor.voters")) /* seats that join have no vote yet */
            needed = (size_t)status_number(node, "acceptor.voters", 0) / 2 + 1;
        needed = status_has(node, "chain.epoch") ? 1 : needed; /* one member of a chain may go on alone */
        full |= status_number(node, "proposer.full", 0) != 0;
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
    if (self->survey.manager_count > 0 && group_trouble(self, 0, self->survey.manager_count, "managers", text))
        return true;
    for (size_t first = self->survey.manager_count; first < self->survey.count;
         first += server_rf(self)) {
        char name[24];
        snprintf(name, sizeof name, "s%zu", (first - self->survey.manager_count) / server_rf(self));
        if (group_trouble(self, first, server_rf(self), name, text))
            return true;
    }
    return false;
}

const char *state_ask(struct state *self, char text[STATE_TEXT_BYTES])
{
    size_t down = 0;
    client_survey_ask(&self->survey);
    for (size_t i = 0; i < self->survey.count; i++)
        down += status_of(self, i) == NULL;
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
    self->survey.shape_due = 0; /* the user has asked, so the list must be current */
    client_survey_ask(&self->survey);
    for (size_t i = 0; i < self->survey.count; i++) {
        char line[WIRE_ADDRESS_TEXT_MAX + 80], name[WIRE_NODE_TEXT_MAX];
        size_t server = i - self->survey.manager_count;
        struct span role = status_text(status_of(self, i), "proposer.state");
        if (i < self->survey.manager_count)
            wire_node_text(WIRE_GROUP_MANAGERS, (wire_replica)i, name);
        else
            wire_node_text((uint32_t)(server / server_rf(self)),
                           (wire_replica)(server % server_rf(self)), name);
        snprintf(line, sizeof line, "%-6s %-22s %s %.*s", name, self->survey.nodes[i].address,
                 status_of(self, i) != NULL ? "up" : "DOWN", (int)(role.size < 16 ? role.size : 16),
                 (const char *)role.data);
        say(argument, line);
    }
}
