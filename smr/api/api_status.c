/* STATUS: what the actors of a replica say about themselves, put together for a client. */
#include "smr/api/api_state.h"
#include "wire/auth/prefix.h"
#include "wire/base/version.h"

enum {
    SIBLINGS = 7,      /* actors whose figures are put together ... */
    LONG_SIBLINGS = 2, /* ... of them, those that may be at work for long */
    PATIENCE_MS = 300, /* then the answer goes out without a role that is stuck */
    LONG_MS = 40,      /* the wait for those slow roles once all others have answered */
};

static const char *const plain_operations[] = {"write", "read", NULL};

static const char *const *operations_of(const struct api *self)
{
    return self->machine->operations == NULL ? plain_operations : self->machine->operations;
}

void api_status_finish(struct api *self, struct status_ask *ask, struct smr_out *out)
{
    struct wire_message *m =
        smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_STATUS, WIRE_ROLE_CLIENT, 0);
    m->client = ask->client;
    m->status.tag = ask->client_tag;
    m->payload = wire_writer_take(&ask->text);
    ask->open = false;
}

static void latency_figures(const struct api *self, struct wire_writer *out)
{
    const char *const *operations = operations_of(self);
    for (int i = 0; i < SMR_OPERATIONS_MAX && operations[i] != NULL; i++) {
        wire_histogram_figures_of(&self->took[i], "op", operations[i], out);
    }
    wire_histogram_figures(&self->apply_us, "stage.apply_us", out);
}

void api_own_figures(const struct api *self, wire_time now, struct wire_writer *out)
{
    wire_figure_number(out, "replica.cluster", self->self.cluster);
    wire_figure_number(out, "replica.incarnation", self->self.incarnation);
    wire_figure_number(out, "replica.group", self->self.group);
    wire_figure_number(out, "replica.id", self->self.replica);
    wire_figure_number(out, "replica.birth_generation", self->self.birth.generation);
    wire_figure_number(out, "replica.start", self->self.start);
    wire_figure_text(out, "replica.version", wire_version);
    if (self->compatible_with != NULL)
        wire_figure_text(out, "replica.compatible_with", self->compatible_with);
    wire_figure_text(out, "replica.protocol", wire_protocol_text(self->protocol));
    wire_figure_number(out, "api.open_calls", self->open_count);
    wire_figure_number(out, "api.open_bytes", self->open_bytes);
    wire_figure_number(out, "api.watches", self->watches.count);
    wire_figure_number(out, "api.open_calls_max", self->load.calls_max);
    api_queue_figures(self, now, out);
    wire_figure_number(out, "api.allow_admin", self->allow_admin);
    wire_figure_number(out, "api.features_known", self->machine->features);
    wire_figure_number(out, "api.features_offered", self->quest.offered);
    if (self->leading)
        wire_figure_number(out, "api.leading_ms",
                           (uint64_t)((now - self->leading_since) / WIRE_MS));
    api_health_figures(self, now, out);
    if (self->overseer.ops != NULL)
        self->overseer.ops->figures(self->overseer.self, out);
    smr_counters_figures(&self->counters, "api", out);
    latency_figures(self, out);
    smr_events_figures(&self->events, "api", now, out);
}

static const enum wire_role siblings[SIBLINGS] = {
    WIRE_ROLE_PROPOSER, WIRE_ROLE_ACCEPTOR, WIRE_ROLE_APPLIER,  WIRE_ROLE_CHECKPOINTER,
    WIRE_ROLE_STREAMER, WIRE_ROLE_COURIER,  WIRE_ROLE_CONDUCTOR};

/* Only a replica of a chain has a courier. */
static bool has_sibling(const struct api *self, enum wire_role role)
{
    return role == WIRE_ROLE_COURIER     ? self->protocol == WIRE_PROTOCOL_CHAIN
           : role == WIRE_ROLE_CONDUCTOR ? self->conducts > 0
                                         : true;
}

static unsigned sibling_count(const struct api *self)
{
    unsigned count = 0;
    for (int i = 0; i < SIBLINGS; i++)
        count += has_sibling(self, siblings[i]);
    return count;
}

void api_status_ask(struct api *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out)
{
    struct status_ask *ask = NULL;
    for (int i = 0; i < STATUS_ASKS_MAX && ask == NULL; i++) {
        if (!self->asks[i].open)
            ask = &self->asks[i];
    }
    if (ask == NULL) {
        self->counters.requests_refused++;
        return;
    }
    if ((m->status_ask.tag & WIRE_STATUS_PROVE) != 0)
        api_prove_health(self, now, out);
    ask->open = true;
    ask->tag = ++self->status_tag;
    ask->answers = ask->long_answers = 0;
    ask->deadline = now + PATIENCE_MS * WIRE_MS;
    ask->client = m->client;
    ask->client_tag = m->status_ask.tag;
    wire_writer_clear(&ask->text);
    api_own_figures(self, now, &ask->text);
    if ((m->status_ask.tag & WIRE_STATUS_ACTIVITY) != 0 && self->activity != NULL)
        smr_activity_figures(self->activity, now, &m->client, &ask->text);
    for (int i = 0; i < SIBLINGS; i++) {
        if (!has_sibling(self, siblings[i]))
            continue;
        struct wire_message *s =
            smr_out_tell(out, &self->self, WIRE_MESSAGE_STATUS_ASK, siblings[i]);
        s->status_ask.tag = ask->tag;
    }
}

/* These roles do not answer while they write a checkpoint or a piece of a snapshot. */
static bool works_long(uint8_t role)
{
    return role == WIRE_ROLE_CHECKPOINTER || role == WIRE_ROLE_STREAMER;
}

static void add_figures(struct status_ask *ask, struct span figures)
{
    struct wire_reader in = wire_reader_of(figures);
    struct wire_figure figure;
    if (ask->client.prefix[0] == '\0' || figures.data == NULL) {
        wire_write_raw(&ask->text, figures);
        return;
    }
    for (const uint8_t *begin = in.at; wire_figure_next(&in, &figure); begin = in.at) {
        if (!span_equal(figure.name, span_text(WIRE_PREFIX_HIDDEN_FIGURE)))
            wire_write_raw(&ask->text, span_of(begin, (size_t)(in.at - begin)));
    }
}

void api_status_answer(struct api *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out)
{
    for (int i = 0; i < STATUS_ASKS_MAX; i++) {
        struct status_ask *ask = &self->asks[i];
        if (!ask->open || ask->tag != m->status.tag)
            continue;
        add_figures(ask, buf_span(m->payload));
        ask->answers++;
        ask->long_answers += works_long(m->sender.role);
        if (ask->answers == sibling_count(self))
            api_status_finish(self, ask, out);
        else if (ask->answers - ask->long_answers == sibling_count(self) - LONG_SIBLINGS &&
                 now + LONG_MS * WIRE_MS < ask->deadline)
            ask->deadline = now + LONG_MS * WIRE_MS;
    }
}
