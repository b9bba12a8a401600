#include "client/net/cluster.h"

#include <stdio.h>
#include <stdlib.h>

struct client_cluster {
    struct client_net *net;       /* the core and its connections */
    struct client_cache *cache;   /* one reference, or NULL */
    const struct wire_keys *keys; /* of the process, when the connections were opened */
};

static thread_local char refusal[WIRE_KEYS_PROBLEM_BYTES], stranger[CLIENT_HOME_TEXT_BYTES];

struct client_cluster *client_cluster_open(const struct client_net_config *config)
{
    struct client_cluster *self = wire_calloc(1, sizeof *self);
    struct client_net_config own = *config;
    own.core.is_tool = true;
    self->net = client_net_new(&own);
    self->cache = own.cache == NULL ? NULL : client_cache_ref(own.cache);
    return self;
}

struct client_cluster *client_cluster_open_at(const char *const *managers, size_t count, bool aloud,
                                              bool is_hurried)
{
    return client_cluster_open(
        &(struct client_net_config){.core = {.managers = managers, .manager_count = count},
                                    .notice = aloud ? client_say_notice : NULL,
                                    .waits_for_key = !is_hurried});
}

void client_cluster_close(struct client_cluster **cluster)
{
    if (*cluster == NULL)
        return;
    client_net_destroy(&(*cluster)->net);
    client_cache_unref(&(*cluster)->cache);
    free(*cluster);
    *cluster = NULL;
}

struct client_net *client_cluster_net(struct client_cluster *self)
{
    client_net_rest(self->net, self->keys == wire_keys_default());
    self->keys = wire_keys_default();
    return self->net;
}

uint64_t client_cluster_id(struct client_cluster *self)
{
    return client_home_cluster(client_core_home(client_net_core(client_cluster_net(self))));
}

struct wire_shape client_cluster_shape(struct client_cluster *self)
{
    const struct wire_shape *shape = client_core_shape(client_net_core(client_cluster_net(self)));
    return shape == NULL ? (struct wire_shape){0} : wire_shape_copy(shape);
}

/* --- asking ----------------------------------------------------------------------------------- */

const char *client_ask_refusal(void)
{
    return refusal[0] == '\0' ? NULL : refusal;
}

const char *client_ask_stranger(void)
{
    return stranger[0] == '\0' ? NULL : stranger;
}

static void note_failure(const struct client_net *net, const struct client_done *done)
{
    if (done->reason == CLIENT_REASON_KEY)
        snprintf(refusal, sizeof refusal, "%s", client_net_refusal(net));
    else if (done->reason == CLIENT_REASON_DENIED || done->reason == CLIENT_REASON_PREFIX)
        snprintf(refusal, sizeof refusal, "%s", wire_admin_outcome_text(WIRE_ADMIN_DENIED));
    else if (done->reason != CLIENT_REASON_NONE && done->result != NULL)
        snprintf(stranger, sizeof stranger, "%s",
                 client_reason_explain(done->reason, done->result));
}

void client_cluster_ask(struct client_cluster *self, const struct client_ask *asks, size_t count,
                        struct client_done *dones)
{
    client_cluster_ask_timed(self, asks, count, dones, NULL);
}

void client_cluster_ask_timed(struct client_cluster *self, const struct client_ask *asks,
                              size_t count, struct client_done *dones, wire_time *ended_at)
{
    struct client_net *net = client_cluster_net(self);
    refusal[0] = stranger[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        struct client_ask ask = asks[i];
        ask.context = &dones[i];
        const uint64_t call = client_net_ask(net, &ask);
        assert(call != 0);
    }
    for (size_t i = 0; i < count; i++) {
        struct client_done done;
        const enum client_net_event event = client_net_wait(net, WIRE_NEVER, &done);
        assert(event == CLIENT_NET_DONE);
        *(struct client_done *)done.context = done;
        if (ended_at != NULL)
            ended_at[(struct client_done *)done.context - dones] = client_clock();
        note_failure(net, &done);
    }
    client_net_rest(net, true);
}

enum wire_error client_cluster_call(struct client_cluster *self, enum wire_call_kind kind,
                                    struct span body, int64_t timeout_ms,
                                    struct wire_writer *answer)
{
    const struct client_ask ask = {kind, body,
                                   .timeout = timeout_ms < 0 ? 0 : timeout_ms * WIRE_MS + 1};
    struct client_done done = {0};
    client_cluster_ask(self, &ask, 1, &done);
    if (done.outcome == CLIENT_OK && answer != NULL)
        wire_write_raw(answer, buf_span(done.result));
    buf_unref(&done.result);
    switch (done.reason) {
    case CLIENT_REASON_NONE:
        return WIRE_OK;
    case CLIENT_REASON_REFUSED:
    case CLIENT_REASON_OLDER:
        return WIRE_MALFORMED;
    case CLIENT_REASON_BAD_ANSWER:
        return WIRE_DAMAGED;
    case CLIENT_REASON_NOT_FOUNDED:
        return WIRE_NOT_FOUND;
    default:
        return WIRE_FAILED;
    }
}

enum wire_error client_cluster_learn(struct client_cluster *self, int64_t timeout_ms)
{
    return client_cluster_call(self, WIRE_CALL_TOPOLOGY, span_text(""), timeout_ms, NULL);
}

enum wire_error client_cluster_plan(struct client_cluster *self, uint64_t cluster,
                                    uint32_t partition, int64_t timeout_ms, struct wire_plan *plan)
{
    const struct wire_electorate_call call = {
        .op = WIRE_ELECTORATE_ASK, .cluster = cluster, .partition = partition};
    struct wire_writer body = {0}, bytes = {0};
    struct wire_plan_answer answer;
    wire_electorate_call_encode(&call, &body);
    enum wire_error error =
        client_cluster_call(self, WIRE_CALL_READ, wire_writer_span(&body), timeout_ms, &bytes);
    if (error == WIRE_OK && wire_plan_answer_decode(wire_writer_span(&bytes), &answer) != WIRE_OK)
        error = WIRE_DAMAGED;
    if (error == WIRE_OK && answer.cluster == 0)
        error = WIRE_NOT_FOUND;
    if (error == WIRE_OK)
        *plan = answer.plan;
    wire_writer_free(&body);
    wire_writer_free(&bytes);
    return error;
}

enum wire_error client_cluster_moves(struct client_cluster *self, int64_t timeout_ms,
                                     struct wire_seats *seats)
{
    const struct wire_seat_call call = {.op = WIRE_SEAT_LIST};
    struct wire_writer body = {0}, answer = {0};
    enum wire_seat_verdict verdict;
    *seats = (struct wire_seats){0};
    wire_seat_call_encode(&call, &body);
    enum wire_error error =
        client_cluster_call(self, WIRE_CALL_READ, wire_writer_span(&body), timeout_ms, &answer);
    if (error == WIRE_OK &&
        wire_seat_answer_decode(wire_writer_span(&answer), &verdict, seats) != WIRE_OK)
        error = WIRE_DAMAGED;
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return error == WIRE_MALFORMED ? WIRE_OK : error;
}

/* --- on a handle of its own ------------------------------------------------------------------- */

enum wire_error client_ask(const char *const *managers, size_t count, enum wire_call_kind kind,
                           struct span body, int64_t timeout_ms, struct wire_writer *answer)
{
    struct client_cluster *self = client_cluster_open_at(managers, count, true, timeout_ms >= 0);
    const enum wire_error error = client_cluster_call(self, kind, body, timeout_ms, answer);
    client_cluster_close(&self);
    return error;
}

enum wire_error client_read_shape(const char *const *managers, size_t count, bool aloud,
                                  int64_t timeout_ms, struct wire_shape *shape)
{
    struct client_cluster *self = client_cluster_open_at(managers, count, aloud, timeout_ms >= 0);
    const enum wire_error error = client_cluster_learn(self, timeout_ms);
    *shape = client_cluster_shape(self);
    client_cluster_close(&self);
    return error == WIRE_NOT_FOUND ? WIRE_OK : error;
}
