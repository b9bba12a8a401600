/* One descriptor for a foreign event loop. It is readable when any added descriptor is, or when a
 * set time has come. One thread. */
#ifndef MADKV_CLIENT_ALARM_H
#define MADKV_CLIENT_ALARM_H

#include "wire/base/types.h"

struct client_alarm; /* an epoll set with a clock in it */

/* NULL: the process is out of descriptors. */
struct client_alarm *client_alarm_new(void);
/* *self becomes NULL; NULL is ignored. */
void client_alarm_destroy(struct client_alarm **self);
/* Belongs to the alarm; to be waited on, never read. */
int client_alarm_descriptor(const struct client_alarm *self);

void client_alarm_add(struct client_alarm *self, int descriptor);
/* Call it before the descriptor is closed. */
void client_alarm_remove(struct client_alarm *self, int descriptor);
/* Makes the alarm readable from `when` (client_clock) until it is set again. A past time rings at
 * once, and WIRE_NEVER not at all. The alarm may ring once too early, at a time that was set
 * before. */
void client_alarm_set(struct client_alarm *self, wire_time when);

#endif
