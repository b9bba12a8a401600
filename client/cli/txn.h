/* `madkv-client txn`: one transaction from stdin. One thread.
 *
 *     if value stock 5              conditions: all have to hold
 *     if absent order/7
 *     put order/7 'two apples'      calls: all happen at once, or none does
 *     incr stock -2
 *     commit
 *
 * Nothing is sent before `commit`, so an input that was cut short changes nothing. */
#ifndef MADKV_CLIENT_TXN_H
#define MADKV_CLIENT_TXN_H

#include "client/cli/show.h"

/* For --help. */
#define TXN_HELP                                                                                   \
    "lines of txn, with quotes as in a shell (with -w escaped: with escapes):\n"                   \
    "  conditions: if absent k, if present k, if value k v, if version k n, if range TOKEN\n"      \
    "  calls: put k v [--ttl SECONDS], delete k, incr k [n], get k; the last line: commit\n"       \
    "  without writes also: scan [from to] [--prefix P] [--limit N] [--keys] [--reverse].\n"       \
    "  It prints a TOKEN, which holds while the scanned keys stay as they are.\n"

/* Reads the transaction, makes it, and prints its answers. Returns the exit status. */
int txn_run(struct madkv *kv, enum show_form form);

#endif
