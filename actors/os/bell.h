/* Wakes a thread, with a system call only if it sleeps.
 *
 * The sleeper calls bell_arm, checks for work once more, and then waits for the descriptor. The
 * other thread publishes its work with an atomic write, and then calls bell_ring. So either that
 * last check finds the work, or the bell rings.
 *
 * Threads: any may ring, from zero-initialisation until bell_close. */
#ifndef MADKV_ACTORS_BELL_H
#define MADKV_ACTORS_BELL_H

#include <stdatomic.h>

struct bell {
    atomic_bool is_armed; /* its thread sleeps, or is about to */
    bool is_open;         /* it has ... */
    int descriptor;       /* ... an eventfd that nobody reads: wait for its edges */
};

/* Does nothing if it is open. Returns false with errno if the system refuses. */
bool bell_open(struct bell *self);
void bell_close(struct bell *self);

/* The bell must be open. */
void bell_arm(struct bell *self);
void bell_disarm(struct bell *self);
void bell_ring(struct bell *self);

#endif
