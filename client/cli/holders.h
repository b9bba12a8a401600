/* `madkv-client holders NAME`: a line on stdout for each holder of a lock. One thread. */
#ifndef MADKV_CLIENT_HOLDERS_H
#define MADKV_CLIENT_HOLDERS_H

#include "client/cli/show.h"

/* Follows the lock until `limit` lines are printed (0: for ever), or the watch fails. Says on
 * stderr what went wrong, and returns the exit status. */
int holders_run(struct madkv *kv, const char *name, enum show_form form, uint64_t limit);

#endif
