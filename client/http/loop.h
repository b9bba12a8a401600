/* Waits for descriptors, and calls their owners. All of madkv-http runs in this one thread. */
#ifndef MADKV_HTTP_LOOP_H
#define MADKV_HTTP_LOOP_H

#include <stdint.h>

/* The owner of a descriptor. It must live until the descriptor is closed, and no `wake` may free
 * one. */
struct loop_source {
    void (*wake)(void *owner); /* called when the descriptor is ready; NULL: the wait only ends */
    void *owner;               /* its argument */
};

/* Returns a loop, which is a descriptor of epoll. A failure ends the program. */
int loop_open(void);
/* events: as of epoll_ctl. Returns false if the kernel has no room; errno says why. */
bool loop_add(int loop, int descriptor, uint32_t events, struct loop_source *source);
/* Waits up to that time, and wakes the sources that are ready. Returns true if there were any. */
bool loop_turn(int loop, int timeout_ms);
/* Milliseconds of CLOCK_MONOTONIC, which is the clock of timers in Go, Java and Node. */
int64_t loop_now_ms(void);

#endif
