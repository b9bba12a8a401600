/* Whether one client alone is at work, call after call and never two at once.
 *
 * Such a client waits for each step of its call while the processors are idle, so the threads that work for it need not
 * sleep between two steps (actors/runtime.c). Calls are watched over short periods; what one period showed holds for the
 * next. Pure, of one thread. */
#ifndef MADKV_SMR_LONE_H
#define MADKV_SMR_LONE_H

#include "wire/message.h"

enum { SMR_LONE_CALLS = 4 }; /* in a period, or the client is not at work */
#define SMR_LONE_PERIOD (20 * WIRE_MS)

struct smr_lone {
    wire_time ends;            /* the period */
    struct wire_client client; /* made its first call */
    uint32_t calls;            /* in it */
    bool is_shared;            /* another client called, or a call came while others were open */
    bool is_lone;              /* as the last period showed */
};

/* A call of that client has come in, while so many others are open. */
void smr_lone_hear(struct smr_lone *self, wire_time now, const struct wire_client *client,
                   size_t others);

#endif
