/* Starts a thread that blocks all signals but those of its own faults, so that `main` gets them. */
#ifndef MADKV_ACTORS_THREAD_H
#define MADKV_ACTORS_THREAD_H

#include <pthread.h>

/* 0 or an errno. */
int thread_begin(pthread_t *thread, void *(*run)(void *), void *with);

#endif
