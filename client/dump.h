/* All pairs into a file of text, and back out of one. One thread.
 *
 *     PUT fruit apple
 *     PUT my\x20picture \x01\x02
 *     PUT seat taken 29500
 *     STOP
 *
 * Where lives were asked for, the line of a key that expires has one more field: the milliseconds
 * that it has left.
 *
 * A line is a call with escapes (client/line.h), so people and other tools read and write such
 * files. STOP says that nothing is missing. A dump holds each pair as it was at some moment while
 * it was made; two may be of different moments, unless it is made at once. */
#ifndef MADKV_CLIENT_DUMP_H
#define MADKV_CLIENT_DUMP_H

#include "client/dump_text.h"
#include "client/line.h"
#include "client/madkv.h"

/* Writes the pairs of a scan to a new file, or to stdout if path is NULL. Returns the exit status.
 * A file that did not become complete is removed. lives: of keys that expire, too. */
int dump_run(struct madkv *kv, const struct line_call *scan, bool lives, const char *path);

/* Likewise all pairs as of one moment. That takes the servers' checkpoints, which no client reads,
 * so this process becomes `madkv-admin dump`. It returns only if that fails. prefix: NULL: all
 * keys. */
int dump_run_at_once(const char *manager_addrs, const char *prefix, bool lives, const char *path);

/* Puts all pairs of a file, or of stdin if path is NULL, with as many calls in flight as there may
 * be. It stops at the first line that is wrong or whose call fails, and says how to go on: with
 * that line as first_line, which is 1 for all of the file. Returns the exit status. */
int load_run(struct madkv *kv, const char *path, uint64_t first_line);

#endif
