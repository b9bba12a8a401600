/* Commands that no client sends: the machine's chores, ticks of log time, and the overseer's wishes. */
#include "smr/api_state.h"

/* Their tags. Indexes in the table of calls never get this high. */
#define OVERSEER_TAG UINT32_MAX
#define CHORE_TAG (UINT32_MAX - 1)

static void order_own(struct api *self, wire_time now, uint64_t tag, struct span body,
                      struct smr_out *out)
{
    assert(self->leading);
    assert(self->machine->classify(body) == SMR_BODY_PLAIN);
    api_submit(self, now, &(struct wire_command){.kind = WIRE_CALL_PLAIN, .tag = tag, .body = body},
               out);
}

/* For the sake of log time while the group is paused (smr/pause.h). Under tag 0, like a leader's own opening: no client
 * waits for it. A leader that can have nothing ordered does not lead for long, so few pile up. */
static void order_tick(struct api *self, wire_time now, struct smr_out *out)
{
    if (self->leading)
        api_submit(self, now, &(struct wire_command){.kind = WIRE_CALL_RESUME}, out);
}

/* One at a time: while nothing can be ordered they would pile up. */
void api_receive_chore(struct api *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out)
{
    if (buf_span(m->payload).size == 0) {
        order_tick(self, now, out);
    } else if (self->leading && !self->chore_open) {
        self->chore_open = true;
        order_own(self, now, CHORE_TAG, buf_span(m->payload), out);
    }
}

/* True: the answer is to a chore, and nobody waits for it. */
static bool take_chore(struct api *self, uint64_t tag)
{
    self->chore_open = self->chore_open && tag != CHORE_TAG;
    return tag == CHORE_TAG;
}

void api_oversee(struct api *self, wire_time now, struct smr_out *out)
{
    if (self->overseer.ops == NULL || !self->leading || self->wish_open)
        return;
    struct wire_writer body = {0};
    self->overseer.ops->wish(self->overseer.self, now, &body);
    if (body.size > 0) {
        uint64_t tag = (uint64_t)++self->wish_number << 32 | OVERSEER_TAG;
        order_own(self, now, tag, wire_writer_span(&body), out);
        self->wish_open = true;
    }
    wire_writer_free(&body);
}

static void end_wish(struct api *self, wire_time now, enum wire_status status, struct span answer)
{
    assert(self->wish_open && self->overseer.ops != NULL);
    self->wish_open = false;
    self->overseer.ops->done(self->overseer.self, now, status, answer);
}

/* True: the answer is to the overseer's command. */
static bool take_wish(struct api *self, wire_time now, uint64_t tag, enum wire_status status,
                      struct buf *payload)
{
    if ((uint32_t)tag != OVERSEER_TAG)
        return false;
    if (self->wish_open && (uint32_t)(tag >> 32) == self->wish_number) {
        end_wish(self, now, status, buf_span(payload));
    } else {
        self->counters.results_unclaimed++;
    }
    return true;
}

bool api_take_own(struct api *self, wire_time now, uint64_t tag, enum wire_status status,
                  struct buf *payload, struct smr_out *out)
{
    return take_chore(self, tag) || take_wish(self, now, tag, status, payload) ||
           api_take_preference(self, tag, status, out);
}

void api_doubt_own(struct api *self, wire_time now)
{
    self->chore_open = false;
    if (self->wish_open)
        end_wish(self, now, WIRE_STATUS_IN_DOUBT, span_of(NULL, 0));
}
