#include "tools/admin/survey.h"

#include <stdlib.h>

#include "tools/admin/retry.h"
#include "wire/base/figures.h"

enum { SERVERS_MS = 2000, AT_ONCE = 128, AGAIN_MS = 50 };

const char status_partial_text[] = "answers only in part: it is overloaded, or its disk stalls";

/* --- asking ----------------------------------------------------------------------------------- */

/* Asks the nodes whose answers are partial once more. A new answer replaces the old one, also if the
 * node is silent now. */
static void ask_partial_again(const char *const *addresses, size_t count, int64_t timeout_ms,
                              struct client_status *answers)
{
    const char *late[AT_ONCE];
    struct client_status again[AT_ONCE];
    size_t places[AT_ONCE], late_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (!status_is_partial(&answers[i]))
            continue;
        late[late_count] = addresses[i];
        again[late_count] = answers[i];
        places[late_count++] = i;
    }
    client_status_many(late, late_count, timeout_ms, again);
    for (size_t i = 0; i < late_count; i++)
        answers[places[i]] = again[i];
}

static bool any_is_partial(const struct client_status *answers, size_t count)
{
    bool any = false;
    for (size_t i = 0; i < count; i++)
        any |= status_is_partial(&answers[i]);
    return any;
}

/* Asks up to AT_ONCE nodes until no answer is partial, or STATUS_COMPLETE_MS have passed. */
static void ask_until_complete(const char *const *addresses, size_t count, int64_t timeout_ms,
                               struct client_status *answers)
{
    client_status_many(addresses, count, timeout_ms, answers);
    struct retry retry = {.pause_ms = AGAIN_MS,
                          .deadline = client_clock() + STATUS_COMPLETE_MS * WIRE_MS};
    while (any_is_partial(answers, count) && retry_wait(&retry))
        ask_partial_again(addresses, count, timeout_ms, answers);
}

/* --- one node --------------------------------------------------------------------------------- */

struct client_status status_ask(const char *address, int64_t timeout_ms)
{
    struct client_status status = {.error = WIRE_FAILED};
    if (address[0] != '\0')
        ask_until_complete(&address, 1, timeout_ms, &status);
    return status;
}

struct client_status status_ask_once(const char *address, int64_t timeout_ms)
{
    struct client_status status = {.error = WIRE_FAILED};
    if (address[0] != '\0')
        client_status_many(&address, 1, timeout_ms, &status);
    return status;
}

static bool find(const struct client_status *status, const char *name, struct wire_figure *figure)
{
    return status != NULL && status->error == WIRE_OK &&
           wire_figure_find(wire_writer_span(&status->figures), name, figure);
}

bool status_has(const struct client_status *status, const char *name)
{
    return find(status, name, &(struct wire_figure){0});
}

uint64_t status_number(const struct client_status *status, const char *name, uint64_t otherwise)
{
    struct wire_figure figure;
    return find(status, name, &figure) && !figure.is_text ? figure.number : otherwise;
}

struct span status_text(const struct client_status *status, const char *name)
{
    struct wire_figure figure;
    return find(status, name, &figure) && figure.is_text ? figure.text : span_text("");
}

uint64_t status_applied(const struct client_status *status)
{
    return status_number(status, "applier.applied_slot", 0);
}

bool status_leads(const struct client_status *status)
{
    return span_equal(status_text(status, "proposer.state"), span_text("leading"));
}

bool status_is_complete(const struct client_status *status)
{
    return status_has(status, "proposer.state") && status_has(status, "acceptor.chosen_slot") &&
           status_has(status, "applier.applied_slot");
}

/* At a port for peers the acceptor answers alone, and asking again would not change that. */
bool status_is_partial(const struct client_status *status)
{
    return status != NULL && status->error == WIRE_OK && status->sender.role == WIRE_ROLE_API &&
           !status_is_complete(status);
}

/* --- many nodes ------------------------------------------------------------------------------- */

static struct survey ask(const char *const *addresses, uint32_t group_count, uint8_t group_size,
                         int64_t timeout_ms)
{
    size_t count = (size_t)group_count * group_size;
    struct survey self = {group_count, group_size, wire_calloc(count, sizeof *self.answers)};
    for (size_t i = 0; i < count; i += AT_ONCE)
        ask_until_complete(addresses + i, count - i < AT_ONCE ? count - i : AT_ONCE, timeout_ms,
                           self.answers + i);
    return self;
}

void survey_free(struct survey *self)
{
    for (uint32_t i = 0; i < self->group_count * self->group_size; i++)
        wire_writer_free(&self->answers[i].figures);
    free(self->answers);
}

struct survey survey_managers(const struct admin *admin)
{
    return ask(admin->managers.texts, 1, (uint8_t)admin->managers.count, STATUS_MS);
}

struct survey survey_servers(const struct wire_shape *shape, uint32_t count)
{
    uint8_t rf = shape->map.server_rf;
    const char **addresses = wire_calloc((size_t)count * rf, sizeof *addresses);
    for (uint32_t i = 0; i < count * rf; i++) {
        addresses[i] = wire_shape_address(shape, i / rf, (wire_replica)(i % rf));
        if (addresses[i] == NULL) /* an emptied partition never had that replica */
            addresses[i] = wire_shape_address(shape, i / rf, 0);
    }
    struct survey self = ask(addresses, count, rf, SERVERS_MS);
    uint32_t heard = 0;
    while (heard < count && survey_best(&self, heard) != NULL)
        heard++;
    if (heard < count) { /* a late answer is more likely than a whole partition that is down */
        survey_free(&self);
        self = ask(addresses, count, rf, SERVERS_MS);
    }
    free(addresses);
    return self;
}

/* Marks the answers of wrong nodes as failed. Returns true if all servers in use answered. */
static bool check_senders(struct survey *self, const struct wire_shape *shape)
{
    bool has_all = true;
    for (uint32_t i = 0; i < self->group_count * self->group_size; i++) {
        const struct wire_sender *sender = &self->answers[i].sender;
        if (sender->cluster != shape->map.cluster || sender->group != i / self->group_size ||
            sender->replica != i % self->group_size ||
            sender->incarnation != shape->lifecycles[sender->group].incarnation)
            self->answers[i].error = WIRE_FAILED;
        has_all &= i >= shape->map.server_count || self->answers[i].error == WIRE_OK;
    }
    return has_all;
}

struct survey survey_cluster(const struct wire_shape *shape, int rounds)
{
    uint32_t count = wire_map_partition_count(&shape->map);
    while (wire_shape_address(shape, count, 0) != NULL)
        count++;
    for (;;) {
        struct survey self = survey_servers(shape, count);
        if (check_senders(&self, shape) || --rounds <= 0)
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
