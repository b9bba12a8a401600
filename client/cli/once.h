/* One call from the command line: `madkv-client --manager_addrs A get k`. One thread. */
#ifndef MADKV_CLIENT_ONCE_H
#define MADKV_CLIENT_ONCE_H

#include "client/madkv.h"
#include "client/cli/show.h"
#include "wire/base/pack.h"

/* For --help. */
#define ONCE_HELP                                                                                                      \
    "one call:\n"                                                                                                      \
    "  madkv-client get k             its value; nothing if there is no such key\n"                                     \
    "  madkv-client put k v           sets k: in a pipe found or not_found, whether it had a value\n"                   \
    "  madkv-client swap k v          sets k: the value before\n"                                                       \
    "  madkv-client delete k          removes k: found or not_found\n"                                                  \
    "  madkv-client delete --prefix P removes all keys that begin so: how many\n"                                      \
    "  madkv-client scan [from to]    a line `key value` for each key, or for those from `from` to `to`, in order\n"    \
    "  madkv-client count [from to]   the number of these keys\n"                                                      \
    "  madkv-client cas k old new     sets k to new if its value is old: swapped or not_swapped\n"                      \
    "  madkv-client create k v        sets k if there is no such key: created or not_created\n"                         \
    "  madkv-client incr k [n]        adds n, or 1, to the whole number that k is: the sum; no key counts as 0\n"       \
    "  madkv-client where k           the partition that owns k, its leader, and the leader's address\n"                \
    "  madkv-client watch [k]         a line for each pair, CURRENT, then a line for each change; of k, or of all keys\n" \
    "  madkv-client txn               one transaction from stdin: committed and its answers, or not_committed\n"        \
    "  madkv-client lock k -- CMD...  runs the command while it holds the lock k; $MADKV_FENCE is the fencing token\n"  \
    "  madkv-client lease k v -- CMD  keeps k at v while the command runs, and then removes it\n"                       \
    "  madkv-client holders k         watches the lock k: a line for each holder; an empty one while it has none\n"     \
    "  madkv-client dump [FILE]       all pairs as text, complete if its last line is STOP\n"                            \
    "  madkv-client load [FILE]       puts what such a text says\n"                                                     \
    "  A dash for v or new: the value comes from stdin. After -- a word may begin with a dash.\n"

#define DETAILS_HELP \
    "lock, lease: hold k until all processes of the command have ended. If k is being lost,\n" \
    "  or madkv-client is killed, those get SIGTERM, and SIGKILL a tenth of the TTL later.\n" \
    "  The command gets $MADKV_MANAGER_ADDRS and $MADKV_KEY_FILE.\n" \
    "watch: the file of --place is written after each line, and serves one process. Only\n" \
    "  kill -9 or a power failure can repeat a line.\n" \
    "dump: each line is PUT k v with escapes, and with --lives a TTL in milliseconds; without\n" \
    "  it keys come back with no TTL. Versions are not kept. A dump that lacks a partition\n" \
    "  ends with PARTIAL in place of STOP, and load then ends with status 1.\n" \
    "load: overwrites existing keys. It stops at the first bad line; --line goes on there.\n" \
    "where: waits 2 s for the managers, unless --timeout is given.\n"

/* What flags say of the call. */
struct once_flags {
    const struct madkv_options *options; /* those of the service */
    enum show_form form; /* how its answer is printed */
    const char *prefix;  /* of scan, watch, dump and delete: only keys that begin so; NULL: all */
    uint64_t limit;      /* of scan, watch and holders: at most so many lines; 0: any number */
    bool keys_only;      /* likewise: without the values */
    bool reverse;        /* of scan: from the highest key down */
    const char *place;   /* of a watch: the file that keeps its place; NULL: none */
    bool lives;          /* of dump: with what is left of the lives of keys */
    bool at_once;        /* of dump: all pairs as of one moment */
    uint64_t line;       /* of load: the first line that is loaded, from 1 */
    uint64_t life_ms;    /* of put, create and cas: the TTL, 0: no expiry; of lock and lease: 0: the default */
    const char *holder;  /* of lock: its holder's name; NULL: the default */
    bool tries_once;     /* of lock: it does not wait for other holders */
};

/* Makes the call that the words are (upper or lower case, without STOP) and prints its answer to
 * stdout. Returns the exit status.
 * Words that are no call: one line on stderr and status 2. */
int once_run(struct madkv *kv, int count, char **words, const struct once_flags *flags);
/* Does the same for `lock` and `lease`. They fork, so the caller has no handle open. */
int once_hold(int count, char **words, const struct once_flags *flags);

#endif
