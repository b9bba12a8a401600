/* Threads that wait for the disk side by side. They start at the first use, and sleep between uses.
 * One thread, the owner's, calls these functions. */
#ifndef MADKV_ACTORS_WORKERS_H
#define MADKV_ACTORS_WORKERS_H

#include <stddef.h>

struct workers;

typedef void workers_job(void *context, size_t index);

/* Calls `job` once for each index below `count`, in any order and on any of the threads, and returns
 * when all calls have. The caller takes part, so it also works if no thread can start. *workers: NULL
 * at first. */
void workers_run(struct workers **workers, workers_job *job, void *context, size_t count);
void workers_end(struct workers **workers);

#endif
