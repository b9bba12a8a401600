/* The ways into an engine and out of it: --engine_import and --engine_export. Each blocks, says
 * one line, and returns the exit status. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_TRANSFER_H
#define MADKV_CLIENT_REDIS_ENGINE_TRANSFER_H

#include "client/net/net.h"
#include "client/redis/engine/rules/calls.h"
#include "client/redis/engine/settings.h"

#define TRANSFER_FILES "appendonlydir" /* the folder in which Redis looks for its files */
/* Begins a comment in the manifest of an export; the size of its log follows. A Redis that runs on
 * the export only appends to that log. */
#define TRANSFER_LOG_SIZE "# bytes of the log at the export: "

/* Calls on the pairs of one engine, one at a time. */
struct transfer {
    const struct engine_settings *settings; /* the program's flags */
    wire_time timeout;                      /* time limit of each call; 0: none */
    struct client_net *net;                 /* the connections to the store */
    struct calls calls;                     /* builds the next call */
    struct client_done done;                /* the last call's end; it owns the answer's values */
    int status;                             /* exit status of the first failure */
};

int transfer_run(const struct engine_settings *settings, const struct client_net_config *net,
                 wire_time timeout);

/* --- for the files beside this one ------------------------------------------------------------ */

void transfer_import(struct transfer *transfer);
void transfer_export(struct transfer *transfer);
/* Waits for the call that was submitted, and puts its end into self->done. Returns false, and
 * fails, if the store did not answer it. */
bool transfer_wait(struct transfer *self);
/* Sends the call that was built, and waits as transfer_wait does. */
struct calls_answer transfer_call(struct transfer *self);
/* Says the line, unless an earlier failure has. Returns false. */
bool transfer_fail(struct transfer *self, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
