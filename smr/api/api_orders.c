/* Orders of an operator (ADMIN): one at a time, handed to the sibling that carries it out. */
#include "smr/api/api_state.h"
#include "wire/cli/words.h"

enum { ORDER_PATIENCE_MS = 5000 }; /* then an order has failed; longer than a hand-over may take */

static void answer_order(struct api *self, const struct wire_client *client, uint64_t client_tag,
                         enum wire_admin_outcome outcome, struct smr_out *out)
{
    struct wire_message *m =
        smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_ADMIN_DONE, WIRE_ROLE_CLIENT, 0);
    m->client = *client;
    m->admin_done.tag = client_tag;
    m->admin_done.outcome = (uint8_t)outcome;
    m->admin_done.leader = ballot_is_none(self->leader) ? WIRE_NO_REPLICA : self->leader.replica;
    m->admin_done.ballot = self->leader;
}

/* The role that carries out an order. Only a leader takes those for the proposer. */
static enum wire_role role_for(uint8_t action)
{
    return action == WIRE_ADMIN_CHECKPOINT  ? WIRE_ROLE_APPLIER
           : action == WIRE_ADMIN_KEEP      ? WIRE_ROLE_ACCEPTOR
           : action == WIRE_ADMIN_BOOTSTRAP ? WIRE_ROLE_ACCEPTOR
           : action == WIRE_ADMIN_FINALIZE  ? WIRE_ROLE_ACCEPTOR
           : action == WIRE_ADMIN_VERIFY    ? WIRE_ROLE_STREAMER
                                            : WIRE_ROLE_PROPOSER;
}

/* Returns WIRE_ADMIN_DONE if the order may be carried out. */
static enum wire_admin_outcome judge_order(const struct api *self, const struct wire_message *m)
{
    bool only_reads = m->admin.action == WIRE_ADMIN_VERIFY;
    bool disturbs = !only_reads && m->admin.action != WIRE_ADMIN_BOOTSTRAP;
    if (!wire_right_allows((enum wire_right)m->client.right,
                           only_reads ? WIRE_RIGHT_READ : WIRE_RIGHT_ADMIN))
        return WIRE_ADMIN_DENIED;
    if (m->client.right == WIRE_RIGHT_KEYLESS && !self->allow_admin && disturbs)
        return WIRE_ADMIN_NOT_ALLOWED;
    if (m->admin.action >= WIRE_ADMIN_ACTIONS || !api_means_us(self, m))
        return WIRE_ADMIN_MALFORMED;
    if (role_for(m->admin.action) == WIRE_ROLE_PROPOSER && !self->leading)
        return WIRE_ADMIN_NOT_LEADER;
    return self->order.open ? WIRE_ADMIN_BUSY : WIRE_ADMIN_DONE;
}

/* Any reader may order VERIFY, which changes nothing, so it could push other orders out of the log. */
static void audit(struct api *self, wire_time now, const struct wire_message *m,
                  struct smr_out *out)
{
    static const struct {
        const char *text;
        bool names_replica;
    } orders[WIRE_ADMIN_ACTIONS] = {
        [WIRE_ADMIN_STEP_DOWN] = {"orders this leader to step down", false},
        [WIRE_ADMIN_MOVE_LEADER] = {"orders a transfer of leadership to ", true},
        [WIRE_ADMIN_CHECKPOINT] = {"orders a checkpoint", false},
        [WIRE_ADMIN_PREFER] = {"sets the preferred leader to ", true},
        [WIRE_ADMIN_KEEP] = {"orders this replica to keep the data of ", true},
        [WIRE_ADMIN_BOOTSTRAP] = {"orders a bootstrap", false},
        [WIRE_ADMIN_FINALIZE] = {"closes the way back to earlier releases", false},
    };
    char node[WIRE_NODE_TEXT_MAX] = "none";
    if (orders[m->admin.action].text == NULL)
        return;
    if (m->admin.replica != WIRE_NO_REPLICA)
        wire_node_text(self->self.group, m->admin.replica, node);
    wire_writer_clear(&self->scratch);
    wire_write_format(&self->scratch, "%s%s", orders[m->admin.action].text,
                      orders[m->admin.action].names_replica ? node : "");
    smr_audit_order(&self->audit, now, &m->client, wire_writer_span(&self->scratch), out);
}

void api_receive_order(struct api *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out)
{
    enum wire_admin_outcome outcome = judge_order(self, m);
    bool prefers = m->admin.action == WIRE_ADMIN_PREFER;
    if (outcome == WIRE_ADMIN_DONE && prefers)
        outcome = api_judge_preference(self, now, m->admin.replica, out);
    if (outcome != WIRE_ADMIN_DONE) {
        self->counters.orders_refused++;
        answer_order(self, &m->client, m->admin.tag, outcome, out);
        return;
    }
    self->counters.orders++;
    audit(self, now, m, out);
    self->order = (struct order){.open = true,
                                 .tag = self->order.tag + 1,
                                 .deadline = now + ORDER_PATIENCE_MS * WIRE_MS,
                                 .client = m->client,
                                 .client_tag = m->admin.tag};
    if (prefers) {
        api_order_preference(self, now, m->admin.replica, out);
        return;
    }
    if (m->admin.action == WIRE_ADMIN_FINALIZE) {
        self->compatible_with = NULL;
        smr_quest_offer(&self->quest, self->machine->features);
    }
    struct wire_message *s =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_ADMIN, role_for(m->admin.action));
    s->admin = m->admin;
    s->admin.tag = self->order.tag;
}

void api_end_order(struct api *self, enum wire_admin_outcome outcome, struct smr_out *out)
{
    assert(self->order.open);
    self->order.open = false;
    answer_order(self, &self->order.client, self->order.client_tag, outcome, out);
}

void api_receive_order_done(struct api *self, const struct wire_message *m, struct smr_out *out)
{
    if (self->order.open && m->admin_done.tag == self->order.tag)
        api_end_order(self, (enum wire_admin_outcome)m->admin_done.outcome, out);
    else
        self->counters.results_unclaimed++;
}
