/* Watches at the applier: the machine parks them, and those that are due go back to the API to be
 * read (smr/api/api_watch.c).
 *
 * They go back at a pace. One change may wake ten thousand watchers, and their answers would stand
 * in every queue before those of other clients. So while others are at work only a few go at a
 * time, and fewer where their answers are costly. A watcher that has to wait loses nothing: its
 * answer brings all that came meanwhile. */
#include "smr/applier/applier_state.h"

#define BUSY_TIME (20 * WIRE_MS) /* others are at work for so long after a batch or a read */
#define BUSY_TURN (2 * WIRE_MS)  /* between two turns then */
#define IDLE_TURN (WIRE_MS / 4)  /* else */

enum {
    BUSY_SHARE = 4,     /* watches in a turn while others are at work; more if there are ... */
    TURNS_MAX = 1000,   /* ... too many for so many turns, as clients would ask again */
    IDLE_SHARE = 32,    /* else */
    BYTES_PER_US = 128, /* of the machine's work for watchers while others are at work */
};

void applier_reach(struct applier *self)
{
    const struct smr_watch_ops *ops = self->machine.ops->watches;
    if (ops != NULL)
        ops->reach(self->machine.self, self->applied);
    self->busy_until = self->now + BUSY_TIME;
}

void applier_note_read(struct applier *self, struct span query)
{
    if (!smr_is_watch(self->machine.ops, query))
        self->busy_until = self->now + BUSY_TIME;
}

void applier_park(struct applier *self, const struct wire_message *message)
{
    self->machine.ops->watches->park(self->machine.self, self->now, (uint32_t)message->park.seat,
                                     message->park.tag, message->payload);
    self->counters.watches++;
}

/* Delays the next turn by the cost of the answers since the last call. */
static void pay_for_answers(struct applier *self, wire_time now)
{
    uint64_t work = self->machine.ops->watches->work(self->machine.self);
    if (now < self->busy_until)
        self->watch_turn += (wire_time)((work - self->watch_work) / BYTES_PER_US);
    self->watch_work = work;
}

void applier_wake_watches(struct applier *self, wire_time now, struct smr_out *out)
{
    const struct smr_watch_ops *ops = self->machine.ops->watches;
    if (ops == NULL)
        return;
    pay_for_answers(self, now);
    size_t due = ops->due(self->machine.self, now);
    if (due == 0 || now < self->watch_turn)
        return;
    bool is_busy = now < self->busy_until;
    size_t share = is_busy ? BUSY_SHARE + due / TURNS_MAX : IDLE_SHARE;
    self->watch_turn = now + (is_busy ? BUSY_TURN : IDLE_TURN);
    for (size_t i = 0; i < share && i < due; i++) {
        wire_writer_clear(&self->answer);
        struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_WOKEN, WIRE_ROLE_API);
        m->woken.tag = ops->take(self->machine.self, &self->answer);
        m->payload = wire_writer_take(&self->answer);
    }
}

wire_time applier_watch_deadline(const struct applier *self)
{
    const struct smr_watch_ops *ops = self->machine.ops->watches;
    wire_time due = ops == NULL ? WIRE_NEVER : ops->deadline(self->machine.self);
    return due > self->watch_turn ? due : self->watch_turn;
}
