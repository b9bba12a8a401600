/* A run from its start to its result: starts the threads, watches over them, merges what they
 * measured.
 *
 * A run ends early when somebody asks for it (bench_run_interrupt) or when no operation has been
 * answered for BENCH_PATIENCE though some are under way; the result so far is kept and marked. A
 * failover is over long before. */
#ifndef MADKV_TOOLS_BENCH_RUN_H
#define MADKV_TOOLS_BENCH_RUN_H

#include "tools/bench/worker.h"

#define BENCH_WHY_BYTES 256
#define BENCH_PATIENCE (10 * WIRE_SECOND) /* without an answer: the service is dead */

enum bench_end {
    BENCH_DONE,        /* all was done */
    BENCH_DEAD,        /* the service does not answer */
    BENCH_INTERRUPTED, /* by a signal */
    BENCH_REFUSED,     /* the system has no more sockets, threads or processes */
    BENCH_BROKEN,      /* a client is of no more use: its program failed, or it gets no sockets */
};

/* Runs the plan and adds to the result. `progress` (may be NULL): what to call the run in a line on
 * stderr that shows how it goes. For all but DONE the result is partial, and `why` (of BENCH_WHY_BYTES) a
 * line for people. */
enum bench_end bench_run(const struct bench_plan *plan, const char *progress,
                         struct bench_result *result, char *why);

#define BENCH_BURST_HELP "count from the start, while the clients connect"
#define BENCH_RECONNECT_HELP "each operation has a new client"
#define BENCH_TTL_HELP "each write, also of the load, is a put with this TTL; 0: no TTL"
#define BENCH_SECONDS_MIN 0.001 /* of a run */

/* Makes the run that is under way, or the next one, end. For signal handlers. */
void bench_run_interrupt(void);

#endif
