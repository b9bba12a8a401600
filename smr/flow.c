#include "smr/flow.h"

enum { SMALL_CALL_BYTES = 16 * 1024 };

void smr_flow_init(struct smr_flow *self)
{
    *self = (struct smr_flow){.window = SMR_FLOW_WINDOW_FIRST, .quickest = WIRE_NEVER};
}

void smr_flow_begin(struct smr_flow *self)
{
    self->slot = 0;
}

void smr_flow_note_sent(struct smr_flow *self, wire_time now, wire_slot slot, size_t flight_bytes)
{
    if (flight_bytes >= SMR_FLOW_WINDOW_MIN)
        self->busy_until = now + SMR_FLOW_BUSY_TIME;
    if (self->slot != 0)
        return;
    self->slot = slot;
    self->sent_at = now;
    self->bytes = flight_bytes;
}

static size_t clamp(size_t bytes, size_t least, size_t most)
{
    return bytes < least ? least : bytes > most ? most : bytes;
}

/* A link may let a burst through faster than it goes on, so the window at most doubles. */
void smr_flow_note_chosen(struct smr_flow *self, wire_time now, wire_slot chosen, wire_time delay)
{
    if (self->slot == 0 || chosen < self->slot)
        return;
    wire_time took = wire_time_max(now - self->sent_at, 1);
    self->slot = 0;
    self->quickest = wire_time_min(self->quickest, took);
    if (self->bytes < SMR_FLOW_WINDOW_MIN / 2)
        return; /* few bytes say nothing about a link's rate */
    wire_time allowed = self->quickest + delay;
    size_t fits = (size_t)((wire_time)self->bytes * allowed / took);
    self->window = clamp(fits, took <= allowed ? self->window : SMR_FLOW_WINDOW_MIN,
                         clamp(2 * self->window, 0, (size_t)WIRE_WINDOW_BYTES));
}

void smr_flow_fit_room(struct smr_flow *self, uint64_t value_bytes_max)
{
    if (value_bytes_max < self->window)
        self->window = clamp((size_t)value_bytes_max, SMR_FLOW_WINDOW_MIN, self->window);
}

/* The oldest call stays first, so that none starves. */
static void put_small_calls_first(struct smr_calls *queue)
{
    struct smr_calls large = {0};
    for (size_t i = 0, count = queue->count; i < count; i++) {
        struct smr_call call = smr_calls_pop(queue);
        smr_calls_push(i == 0 || call.body->size <= SMALL_CALL_BYTES ? queue : &large, &call);
        buf_unref(&call.body);
    }
    smr_calls_move(&large, queue);
    smr_calls_free(&large);
}

void smr_flow_choose_calls(const struct smr_flow *self, struct smr_calls *queue)
{
    assert(queue->count > 0);
    queue->batch_bytes_max = queue->calls[queue->first].body->size + self->window;
    if (queue->bytes > self->window)
        put_small_calls_first(queue);
}
