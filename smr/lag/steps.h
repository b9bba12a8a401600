/* How long a role's thread stood still while work waited for it.
 *
 * A role notes the time of each of its steps. A thread that is only busy steps all the time, however
 * long its queue is. So the time without a step measures the machine and not the load, and a leader
 * can be compared with its idle followers. */
#ifndef MADKV_SMR_LAG_STEPS_H
#define MADKV_SMR_LAG_STEPS_H

#include "smr/out.h"

#define SMR_STEPS_GAP_MIN (2 * WIRE_MS) /* a shorter time between two steps is no pause */

struct smr_steps {
    wire_time last;      /* the newest step */
    wire_time gap_from;  /* the newest pause began ... */
    wire_time gap_until; /* ... and ended then */
};

static inline void smr_steps_note(struct smr_steps *self, wire_time now)
{
    if (now - self->last >= SMR_STEPS_GAP_MIN) {
        self->gap_from = self->last;
        self->gap_until = now;
    }
    self->last = now;
}

/* The step at hand does so much work that it may take that much longer. */
static inline void smr_steps_excuse(struct smr_steps *self, wire_time time)
{
    self->last += time;
}

/* Returns the part of the newest pause that lies after `since`, when some work became due. */
static inline wire_time smr_steps_waited(const struct smr_steps *self, wire_time since)
{
    return wire_time_max(self->gap_until - wire_time_max(self->gap_from, since), 0);
}

/* Answers a PING of the own proposer, and returns the PONG. */
static inline struct wire_message *smr_steps_answer(const struct smr_steps *self,
                                                    const struct wire_sender *sender,
                                                    const struct wire_message *ping,
                                                    struct smr_out *out)
{
    struct wire_message *m = smr_out_tell(out, sender, WIRE_MESSAGE_PONG, WIRE_ROLE_PROPOSER);
    m->pong.at = ping->ping.at;
    m->pong.waited = (uint64_t)smr_steps_waited(self, (wire_time)ping->ping.at);
    return m;
}

#endif
