/* One scan from the command line: `madkv-client --manager_addrs A scan --prefix p`. One thread. */
#ifndef MADKV_CLIENT_LIST_H
#define MADKV_CLIENT_LIST_H

#include "client/cli/line.h"
#include "client/madkv.h"
#include "client/cli/show.h"

/* Makes the scan and prints its pairs to stdout while they come, so that it never holds all of
 * them. Returns the exit status; what goes wrong is a line on stderr. */
int list_run(struct madkv *kv, const struct line_call *call, enum show_form form);
/* Likewise, but prints only the number of its keys. */
int list_count(struct madkv *kv, const struct line_call *call, enum show_form form);

#endif
