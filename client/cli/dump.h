/* Dumps all pairs into a text file, and loads them from one. One thread.
 *
 *     PUT fruit apple
 *     PUT my\x20picture \x01\x02
 *     PUT seat taken 29500
 *     STOP
 *
 * With --lives, the line of a key that expires has one more field: the milliseconds that it has
 * left.
 *
 * A line is a call with escapes (client/cli/line.h), so people and other tools read and write such
 * files. STOP says that nothing is missing. A dump that lacks a partition ends with `PARTIAL 1365`
 * instead: the number of hash slots whose keys are missing. A dump holds each pair as it was at
 * some moment while it was made; two may be of different moments, unless it is made at once. */
#ifndef MADKV_CLIENT_DUMP_H
#define MADKV_CLIENT_DUMP_H

#include "client/cli/dump_text.h"
#include "client/cli/line.h"
#include "client/madkv.h"

/* Writes the pairs of a scan to a new file, or to stdout if path is NULL. Returns the exit status.
 * A file that did not become complete is removed. lives: also write the TTLs. options: those of kv.
 * If they name servers that are one partition of several, the dump is partial and the status is
 * 1. */
int dump_run(struct madkv *kv, const struct madkv_options *options, const struct line_call *scan,
             bool lives, const char *path);

/* Like dump_run, but all pairs are of one moment. That needs the servers' checkpoints, which
 * clients cannot read, so this process execs `madkv-admin dump`. Returns only if that fails.
 * prefix: NULL for all keys. */
int dump_run_at_once(const char *manager_addrs, const char *prefix, bool lives, const char *path);

/* Puts all pairs of a file, or of stdin if path is NULL, with as many calls in flight as there may
 * be. It stops at the first line that is wrong or whose call fails, and says how to go on: with
 * that line as first_line, which is 1 for all of the file. Returns the exit status. */
int load_run(struct madkv *kv, const char *path, uint64_t first_line);

#endif
