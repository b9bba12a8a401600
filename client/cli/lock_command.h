/* `madkv-client lock NAME -- COMMAND`: a command that runs on one machine at a time. One thread. */
#ifndef MADKV_CLIENT_LOCK_COMMAND_H
#define MADKV_CLIENT_LOCK_COMMAND_H

#include "client/madkv.h"

/* Waits for the lock, at most for the time-out of `options`, and runs the command (words up to a
 * NULL) while it renews the lock. If the lock is lost, it kills the command and all processes that
 * the command started. ttl_ms: 0 is the library's default. Returns the command's exit status, or
 * one of this program after a line on stderr. */
int lock_command_run(const struct madkv_options *options, const char *name, uint64_t ttl_ms,
                     char *const *command);

#endif
