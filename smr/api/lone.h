/* Detects that the only load is one sequential client.
 *
 * Such a client waits for each step of its call while the processors are idle, so the threads poll
 * instead of sleeping (actors/runtime/runtime.c). The API observes calls over short periods, and
 * the verdict on one period holds for the next. Pure, of one thread. */
#ifndef MADKV_SMR_LONE_H
#define MADKV_SMR_LONE_H

#include "wire/log/message.h"

enum { SMR_LONE_CALLS = 4 }; /* fewer calls in a period count as idle */
#define SMR_LONE_PERIOD (20 * WIRE_MS)

struct smr_lone {
    wire_time ends;            /* when the current period ends */
    struct wire_client client; /* the first caller in this period */
    uint32_t calls;            /* calls in this period */
    bool is_shared;            /* another client called, or a call came while others were open */
    bool is_lone;              /* as the last period showed */
};

/* A call of that client has come in, while so many others are open. */
void smr_lone_hear(struct smr_lone *self, wire_time now, const struct wire_client *client,
                   size_t others);

#endif
