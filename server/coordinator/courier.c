#include "server/coordinator/courier.h"

#include <stdlib.h>
#include "server/coordinator/caller.h"
#include "smr/plan.h"
#include "wire/base/figures.h"

#define COURIER_TRY (250 * WIRE_MS) /* then another manager is asked, unless they are far */
#define COURIER_TRIES 3             /* so long a question is asked */
static_assert(COURIER_TRIES > 1, "a question does not end with who does not answer it");
#define COURIER_OPEN_MAX 32 /* questions under way; more: dropped, and the forwarder asks again */

struct courier {
    struct wire_sender self; /* how it signs towards the forwarder */
    struct caller caller;    /* finds the manager that leads */
    wire_time patience;      /* with a question */
    struct {
        uint64_t call;       /* the caller's name for it; 0: free place */
        uint64_t number;     /* of a PULSE; 0: it is a CONSULT */
    } open[COURIER_OPEN_MAX];
    uint64_t questions, answers, dropped; /* so far */
};

/* Managers of another cluster, or of a released version, have no plan. */
static void pass_plan(struct courier *self, struct span result, struct smr_out *out)
{
    struct wire_plan_answer answer;
    if (wire_plan_answer_decode(result, &answer) != WIRE_OK || answer.cluster != self->self.cluster ||
        answer.partition != self->self.group)
        return;
    smr_plan_tell(&self->self, &answer.plan, out);
}

static void answer(struct courier *self, const struct client_done *done, struct smr_out *out)
{
    for (int i = 0; i < COURIER_OPEN_MAX; i++) {
        if (self->open[i].call != done->call)
            continue;
        self->open[i].call = 0;
        if (done->outcome != CLIENT_OK || done->result == NULL) {
            self->dropped++;
            return;
        }
        self->answers++;
        if (self->open[i].number == 0) {
            pass_plan(self, buf_span(done->result), out);
            return;
        }
        struct wire_message *m = smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_VIEW,
                                              WIRE_ROLE_PROPOSER, self->self.replica);
        m->view.number = self->open[i].number;
        m->payload = buf_ref(done->result);
        return;
    }
}

static void carry_out(struct courier *self, struct smr_out *out)
{
    struct client_done done;
    while (caller_next(&self->caller, &done, out))
        answer(self, &done, out);
}

static void ask(struct courier *self, wire_time now, enum wire_call_kind kind, struct span body, uint64_t number)
{
    int place = 0;
    while (place < COURIER_OPEN_MAX && self->open[place].call != 0)
        place++;
    self->questions++;
    if (place == COURIER_OPEN_MAX) {
        self->dropped++;
        return;
    }
    struct client_ask question = {.kind = kind, .body = body, .timeout = self->patience};
    uint64_t call = caller_ask(&self->caller, now, &question);
    assert(call != 0);
    self->open[place].call = call;
    self->open[place].number = number;
}

static void consult(struct courier *self, wire_time now, const struct wire_consult_body *wanted)
{
    struct wire_writer body = {0};
    const struct wire_electorate_call call = {.op = (enum wire_electorate_op)wanted->op,
                                              .cluster = self->self.cluster,
                                              .partition = self->self.group,
                                              .electorate = wanted->about,
                                              .incarnation = self->self.incarnation};
    wire_electorate_call_encode(&call, &body);
    ask(self, now, call.op == WIRE_ELECTORATE_ASK ? WIRE_CALL_READ : WIRE_CALL_PLAIN, wire_writer_span(&body), 0);
    wire_writer_free(&body);
}

static void courier_receive(void *role, wire_time now, const struct wire_message *m,
                            struct smr_out *out)
{
    struct courier *self = role;
    struct client_endpoint from = {WIRE_GROUP_MANAGERS, m->sender.replica};
    if (m->type == WIRE_MESSAGE_PULSE && m->sender.role == WIRE_ROLE_PROPOSER)
        ask(self, now, WIRE_CALL_READ, buf_span(m->payload), m->pulse.number);
    else if (m->type == WIRE_MESSAGE_CONSULT && m->sender.role == WIRE_ROLE_PROPOSER)
        consult(self, now, &m->consult);
    else if (m->type == WIRE_MESSAGE_PLAN && m->sender.role == WIRE_ROLE_CONDUCTOR)
        client_core_count_managers(self->caller.core, m->plan.seats);
    else
        caller_receive(&self->caller, now, from, m);
    carry_out(self, out);
}

static void courier_wake(void *role, wire_time now, struct smr_out *out)
{
    struct courier *self = role;
    caller_wake(&self->caller, now);
    carry_out(self, out);
}

static wire_time courier_deadline(const void *role)
{
    return caller_deadline(&((const struct courier *)role)->caller);
}

static void courier_figures(const void *role, wire_time now, struct wire_writer *out)
{
    const struct courier *self = role;
    (void)now;
    wire_figure_number(out, "courier.questions", self->questions);
    wire_figure_number(out, "courier.answers", self->answers);
    wire_figure_number(out, "courier.dropped", self->dropped);
}

static void courier_destroy(void *role)
{
    struct courier *self = role;
    caller_free(&self->caller);
    free(self);
}

struct smr_role courier_new(const struct smr_config *config, const char *const *managers,
                            size_t manager_count)
{
    static const struct smr_role_ops ops = {
        .name = "courier",
        .receive = courier_receive,
        .wake = courier_wake,
        .deadline = courier_deadline,
        .figures = courier_figures,
        .destroy = courier_destroy,
    };
    struct courier *self = wire_calloc(1, sizeof *self);
    /* The manager that leads may have to ask the others before it answers. */
    wire_time try_timeout = COURIER_TRY + 2 * config->timing.far;
    const struct client_core_config core = {.managers = managers,
                                            .manager_count = manager_count,
                                            .seed = config->seed,
                                            .try_timeout = try_timeout,
                                            .keeps_list = true};
    self->patience = COURIER_TRIES * try_timeout;
    self->self = config->self;
    self->self.role = WIRE_ROLE_COURIER;
    caller_init(&self->caller, &core, WIRE_ROLE_MANAGER);
    return (struct smr_role){.ops = &ops, .self = self};
}
