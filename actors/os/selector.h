/* Waits for input on descriptors and answers as poll does. poll looks at each descriptor in each
 * call; a selector tells the kernel of them once (epoll), so silent ones cost nothing.
 *
 * Thread: one at a time. */
#ifndef MADKV_ACTORS_SELECTOR_H
#define MADKV_ACTORS_SELECTOR_H

#include <poll.h>
#include <stddef.h>

#include "actors/os/bell.h"
#include "wire/base/types.h"

/* A wait of so long or longer may end up to a millisecond late, which saves a system call. */
#define SELECTOR_LONG_WAIT (10 * WIRE_MS)

/* The descriptor of an item that never has input. */
#define SELECTOR_NONE (-2)

struct selector {
    int set; /* of epoll */
};

/* False: the system refuses; errno says why. */
bool selector_open(struct selector *self);
void selector_close(struct selector *self);

/* Adds the descriptors that it does not have yet. They must stay open while it waits for them.
 * Returns false with errno if the system refuses. */
bool selector_add(struct selector *self, const struct pollfd *items, size_t count);
/* Likewise for an open bell, whose ring then counts as input, once. */
bool selector_add_bell(struct selector *self, const struct bell *bell);

/* Waits until a descriptor has input, a signal comes or `timeout` is over; 0 does not wait. items:
 * all that were added, in any order; each gets its revents. Returns true if there is input. */
bool selector_wait(const struct selector *self, struct pollfd *items, size_t count,
                   wire_time timeout);

#endif
