#include "tools/admin/survey.h"

#include <stdlib.h>

#include "tools/admin/retry.h"

enum { SERVERS_MS = 2000, AGAIN_MS = 50 };

const char status_partial_text[] = "answers only in part: it is overloaded, or its disk stalls";

/* --- asking ----------------------------------------------------------------------------------- */

/* Asks the nodes whose answers are partial once more. A new answer replaces the old one, also if the
 * node is silent now. Returns false if there was none. */
static bool ask_partial_again(const struct client_node *nodes, size_t count, int64_t timeout_ms,
                              struct client_status *answers)
{
    struct client_node *late = wire_calloc(count, sizeof *late);
    struct client_status *again = wire_calloc(count, sizeof *again);
    size_t late_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (status_is_partial(&answers[i]))
            late[late_count++] = nodes[i];
    }
    client_status_of(late, late_count, timeout_ms, again);
    for (size_t i = 0, next = 0; i < count; i++) {
        if (status_is_partial(&answers[i])) {
            wire_writer_free(&answers[i].figures);
            answers[i] = again[next++];
        }
    }
    free(late);
    free(again);
    return late_count > 0;
}

static void ask_until_complete(const struct client_node *nodes, size_t count, int64_t timeout_ms,
                               struct client_status *answers)
{
    client_status_of(nodes, count, timeout_ms, answers);
    struct retry retry = {.pause_ms = AGAIN_MS,
                          .deadline = client_clock() + STATUS_COMPLETE_MS * WIRE_MS};
    while (ask_partial_again(nodes, count, timeout_ms, answers) && retry_wait(&retry))
        continue;
}

/* --- one node --------------------------------------------------------------------------------- */

struct client_status status_ask(struct client_node node, int64_t timeout_ms)
{
    struct client_status status = {0};
    ask_until_complete(&node, 1, timeout_ms, &status);
    return status;
}

struct client_status status_ask_once(struct client_node node, int64_t timeout_ms)
{
    struct client_status status = {0};
    client_status_of(&node, 1, timeout_ms, &status);
    return status;
}

bool status_is_complete(const struct client_status *status)
{
    return status_has(status, "proposer.state") && status_has(status, "acceptor.chosen_slot") &&
           status_has(status, "applier.applied_slot");
}

bool status_is_partial(const struct client_status *status)
{
    return status != NULL && status->error == WIRE_OK && !status_is_complete(status);
}

/* --- many nodes ------------------------------------------------------------------------------- */

static struct survey ask(const struct client_node *nodes, uint32_t group_count, uint8_t group_size,
                         int64_t timeout_ms)
{
    size_t count = (size_t)group_count * group_size;
    struct survey self = {group_count, group_size, wire_calloc(count, sizeof *self.answers)};
    ask_until_complete(nodes, count, timeout_ms, self.answers);
    return self;
}

void survey_free(struct survey *self)
{
    for (uint32_t i = 0; i < self->group_count * self->group_size; i++)
        wire_writer_free(&self->answers[i].figures);
    free(self->answers);
}

struct survey survey_managers(const struct admin *admin, uint64_t cluster)
{
    struct client_node nodes[WIRE_REPLICA_COUNT_MAX];
    for (size_t i = 0; i < admin->managers.count; i++)
        nodes[i] = (struct client_node){admin->managers.texts[i], cluster, WIRE_GROUP_MANAGERS,
                                        WIRE_NO_REPLICA, 0};
    return ask(nodes, 1, (uint8_t)admin->managers.count, STATUS_MS);
}

struct survey survey_servers(const struct wire_shape *shape, uint32_t count)
{
    uint8_t rf = shape->map.server_rf;
    struct client_node *nodes = wire_calloc((size_t)count * rf, sizeof *nodes);
    for (uint32_t i = 0; i < count * rf; i++)
        nodes[i] = client_node_of(shape, i / rf, (wire_replica)(i % rf));
    struct survey self = ask(nodes, count, rf, SERVERS_MS);
    uint32_t heard = 0;
    while (heard < count && survey_best(&self, heard) != NULL)
        heard++;
    if (heard < count) { /* a late answer is more likely than a whole partition that is down */
        survey_free(&self);
        self = ask(nodes, count, rf, SERVERS_MS);
    }
    free(nodes);
    return self;
}

struct survey survey_cluster(const struct wire_shape *shape, int rounds)
{
    uint32_t count = wire_map_partition_count(&shape->map);
    while (wire_shape_address(shape, count, 0) != NULL)
        count++;
    for (;;) {
        struct survey self = survey_servers(shape, count);
        uint32_t heard = 0;
        while (heard < shape->map.server_count && self.answers[heard].error == WIRE_OK)
            heard++;
        if (heard == shape->map.server_count || --rounds <= 0)
            return self;
        survey_free(&self);
    }
}

const struct client_status *survey_replica(const struct survey *self, uint32_t group,
                                           wire_replica replica)
{
    if (group >= self->group_count || replica >= self->group_size)
        return NULL;
    const struct client_status *status = &self->answers[group * self->group_size + replica];
    return status->error == WIRE_OK ? status : NULL;
}

const struct client_status *survey_newest(const struct survey *self, uint32_t group)
{
    const struct client_status *newest = survey_replica(self, group, 0);
    for (wire_replica i = 1; i < self->group_size; i++) {
        if (status_applied(survey_replica(self, group, i)) > status_applied(newest))
            newest = survey_replica(self, group, i);
    }
    return newest;
}

const struct client_status *survey_best(const struct survey *self, uint32_t group)
{
    const struct client_status *best = survey_newest(self, group);
    for (wire_replica i = 0; i < self->group_size; i++) {
        const struct client_status *replica = survey_replica(self, group, i);
        if (status_leads(replica))
            return replica;
        best = best == NULL ? replica : best;
    }
    return best;
}

uint64_t survey_figure(const struct survey *self, uint32_t group, const char *name)
{
    return status_number(survey_best(self, group), name, 0);
}

uint64_t survey_sum(const struct survey *self, uint32_t group, const char *name)
{
    uint64_t sum = 0;
    for (wire_replica i = 0; i < self->group_size; i++)
        sum += status_number(survey_replica(self, group, i), name, 0);
    return sum;
}
