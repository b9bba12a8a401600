/* `madkv-client watch`, and the shell's: a line on stdout for each event. One thread. */
#ifndef MADKV_CLIENT_WATCH_H
#define MADKV_CLIENT_WATCH_H

#include "client/cli/show.h"

/* Watches the call's key, or else its prefix, until the call's limit of lines is printed, the watch
 * fails, or the library's descriptor hangs up. place_path: NULL, or the file that keeps the place
 * from run to run. Says on stderr what went wrong, and returns the exit status. */
int watch_run(struct madkv *kv, const struct line_call *call, enum show_form form,
              const char *place_path);

#endif
