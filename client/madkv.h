/* MadKV's client library: put, swap, get, delete, scan, check, watch, lock and lease on a replicated, partitioned
 * key-value store.
 *
 * Calls block until they have an answer, however many replicas die meanwhile, unless a time-out
 * was asked for; madkv_start begins many at once. Put, swap, get and delete are linearizable per
 * key and take effect at most once; a call that may or may not have taken effect says so
 * (MADKV_UNKNOWN) and is never reported as failed.
 *
 * Keys are 1 to 511 bytes, values up to 1 MiB, also none; both may hold any bytes. A partition takes white space,
 * NUL and empty values only once all of its replicas were up with a version that knows them: until then calls
 * with such keys and values fail there, and say so. Arguments are copied. Results belong to the handle and are
 * valid until the next call on it, other than madkv_start. A pointer that only receives a result may be NULL, unless that
 * result is a handle or a lock, which the program has to close.
 *
 * A handle belongs to one thread at a time; a process may have many, and threads that call at the same time want one
 * each. The library starts a thread for each handle that takes locks or leases, and others for looking up hosts that are
 * given by name, all of whose addresses it tries. They run no code of the program.
 * It touches neither signals nor stdio; writing to the network never raises SIGPIPE. A program may close it with dlclose
 * at any moment after madkv_close. If memory runs out, the call ends with MADKV_HUNG_UP.
 *
 *     struct madkv_options options = {.manager_addrs = "127.0.0.1:3666,127.0.0.1:3667"};
 *     struct madkv *kv;
 *     const char *problem;
 *     bool found;
 *     if (madkv_open(&options, &kv, &problem) != MADKV_OK)
 *         errx(1, "%s", problem);
 *     if (madkv_put(kv, "k", 1, "v", 1, &found) != MADKV_OK)
 *         errx(1, "%s", madkv_problem(kv));
 *     madkv_close(&kv);
 */
#ifndef MADKV_H
#define MADKV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The version that a program is compiled against; the one that it runs with, madkv_version says. */
#define MADKV_VERSION_MAJOR 0
#define MADKV_VERSION_MINOR 7
#define MADKV_VERSION_PATCH 0

struct madkv; /* a client of one cluster */

/* How a call ended. */
enum madkv_outcome {
    MADKV_OK = 0,  /* done; the results are filled in */
    MADKV_FAILED,  /* not applied, and never will be */
    MADKV_UNKNOWN, /* may or may not have been applied, and may still be; never of get and scan */
    MADKV_INVALID, /* an argument is not legal; nothing was sent */
    MADKV_HUNG_UP, /* the watched descriptor hung up, or memory ran out; a write may or may not be
                    * applied. Only madkv_close makes sense now */
    MADKV_FULL,    /* of madkv_start: MADKV_CALLS_MAX calls are in flight, or the call's queue is full; madkv_wait first.
                    * Of madkv_watch: MADKV_WATCHES_MAX are open. Of madkv_lease_start: MADKV_LEASES_MAX are open */
    MADKV_LATE,    /* of madkv_wait: no call has ended in that time. Of madkv_lock_acquire: the lock stayed taken */
    MADKV_IDLE,    /* of madkv_wait: no call is in flight, and no watch or lease is open */
};

/* Zero is the default of each. Without any addresses those of the managers are taken from MADKV_MANAGER_ADDRS in the
 * environment. */
struct madkv_options {
    const char *manager_addrs; /* host:port, comma-separated; one that is up leads to the others */
    const char *server_addrs;  /* instead: the replicas of a service that has no managers */
    int64_t timeout_ms;        /* a call gives up after it; 0: never */
    void (*notice)(void *argument, const char *line); /* NULL, or told when the service cannot be
                                                       * reached, why, and when it can be again; who
                                                       * is ahead, once a lock has waited a second; and
                                                       * that a watch sees one partition of several */
    void *notice_argument;                            /* passed to notice */
    bool watch;  /* a call ends with MADKV_HUNG_UP when `watched` hangs up or fails */
    int watched; /* a descriptor, e.g. the output that answers are for */
};

/* Bytes that belong to the handle; NULL and 0 if there are none. Not a string: no NUL at the end.
 */
struct madkv_bytes {
    const char *data; /* the first */
    size_t size;      /* how many */
};

/* A client; nothing is connected before the first call. MADKV_OK: *kv is the caller's, to be
 * closed. MADKV_INVALID: *kv is NULL and *problem a static text that says what is
 * wrong. MADKV_FAILED: likewise, for lack of memory.
 *
 * After a fork both processes may go on with it, whatever the parent's threads were doing: the child then has
 * connections of its own. Calls that were in flight and watches stay the parent's, and so does the descriptor (madkv_descriptor). */
enum madkv_outcome madkv_open(const struct madkv_options *options, struct madkv **kv,
                              const char **problem);
/* Makes the client speak with the key in that file, which `madkv-admin keys add` made. Call it before the first call
 * on the handle. MADKV_INVALID: the key is as it was, and madkv_problem says what is wrong.
 *
 * madkv_open has taken the file that MADKV_KEY_FILE in the environment names, or systemd's credential madkv.key, if
 * there is one; its text about a bad file is good until the thread's next madkv_open. Calls fail while a majority of a
 * group refuses the key. */
enum madkv_outcome madkv_use_key(struct madkv *kv, const char *key_file);
/* Names the only cluster that the client may use, by the 16 hex digits that `madkv-admin status` shows. With "any" it joins
 * whichever cluster answers; with "" it stays with the first one. madkv_open has taken MADKV_CLUSTER from the environment,
 * or else "". Call it before the first call and before madkv_clone. MADKV_INVALID: madkv_problem says what is wrong.
 *
 * Calls fail, and name both clusters, once only another cluster has answered for 3 seconds; watches and locks wait. The
 * client follows a completed restore of its cluster, unless that cluster has answered it since the restore. */
enum madkv_outcome madkv_expect_cluster(struct madkv *kv, const char *cluster);
/* Another client of the model's cluster, with the model's key: it reads no file and no variable of the environment. The two
 * share what they learn of the cluster, so it needs no manager if the model has reached one.
 * options: NULL for those of the model; their addresses are ignored. Any thread may call it while another one makes calls
 * on the model, and so may a child after a fork. MADKV_OK: *kv is the caller's, to be closed. MADKV_INVALID: *kv is NULL,
 * because the model is NULL or the time-out is out of range. MADKV_FAILED: likewise, for lack of memory. */
enum madkv_outcome madkv_clone(const struct madkv *model, const struct madkv_options *options, struct madkv **kv);
/* Never waits for the service. *kv becomes NULL; NULL is ignored. */
void madkv_close(struct madkv **kv);
/* Sets the time-out of the calls that begin from now on; 0: none. MADKV_INVALID: it is out of range. */
enum madkv_outcome madkv_set_timeout(struct madkv *kv, int64_t timeout_ms);
/* The partition of a key, by the handle's last map of the cluster; -1: no call has fetched one yet. */
int madkv_partition(const struct madkv *kv, const void *key, size_t key_size);

/* Sets the value of a key. *found: there was one before. */
enum madkv_outcome madkv_put(struct madkv *kv, const void *key, size_t key_size, const void *value,
                             size_t value_size, bool *found);
/* Sets the value of a key; *old is the one before, if *found. */
enum madkv_outcome madkv_swap(struct madkv *kv, const void *key, size_t key_size, const void *value,
                              size_t value_size, bool *found, struct madkv_bytes *old);
/* The value of a key, if *found. */
enum madkv_outcome madkv_get(struct madkv *kv, const void *key, size_t key_size, bool *found,
                             struct madkv_bytes *value);
/* Removes a key. *found: there was a value. */
enum madkv_outcome madkv_delete(struct madkv *kv, const void *key, size_t key_size, bool *found);
/* Removes all keys that begin with the prefix, of 1 to 511 bytes, one by one: a key that is written meanwhile may stay.
 * *count: how many are known to be removed, also after a failure. MADKV_UNKNOWN: some keys may be left; call it again. */
enum madkv_outcome madkv_delete_prefix(struct madkv *kv, const void *prefix, size_t prefix_size, uint64_t *count);
/* The pairs with from <= key <= to in byte order; take them with madkv_next. Each pair, and the
 * absence of each other key, is linearizable on its own; the whole is no snapshot. */
enum madkv_outcome madkv_scan(struct madkv *kv, const void *from, size_t from_size, const void *to,
                              size_t to_size);
/* The next pair of the last scan; false at its end. Good until the next call other than this. */
bool madkv_next(struct madkv *kv, struct madkv_bytes *key, struct madkv_bytes *value);

/* Which pairs madkv_scan_with finds: all, but for those that something here leaves out. */
struct madkv_range {
    const void *from;    /* no keys before it */
    size_t from_size;    /* its bytes; 0: there is none; likewise below */
    const void *to;      /* no keys behind it */
    size_t to_size;      /* its bytes */
    const void *prefix;  /* only keys that begin so */
    size_t prefix_size;  /* its bytes */
    const void *after;   /* neither this key nor any before it */
    size_t after_size;   /* its bytes */
    uint64_t limit;      /* at most so many pairs; 0: any number */
    bool keys_only;      /* the values are left out, as if they were empty */
    bool one_page;        /* no more than about 256 KiB of each partition, but a pair if there is one */
};

/* Scans a range as madkv_scan does. So a program holds no more than a page of it at a time:
 *
 *     struct madkv_range range = {.prefix = "user:", .prefix_size = 5, .one_page = true};
 *     struct madkv_bytes key, value;
 *     do {
 *         if (madkv_scan_with(kv, &range) != MADKV_OK)
 *             errx(1, "%s", madkv_problem(kv));
 *         while (madkv_next(kv, &key, &value)) {
 *             printf("%.*s\n", (int)key.size, key.data);
 *             range.after = key.data;
 *             range.after_size = key.size;
 *         }
 *     } while (madkv_more(kv));
 */
enum madkv_outcome madkv_scan_with(struct madkv *kv, const struct madkv_range *range);
/* The same from the highest key down. `after` then leaves out its key and all higher ones. */
enum madkv_outcome madkv_scan_reverse(struct madkv *kv, const struct madkv_range *range);
/* Counts the keys that a scan finds, up to its limit. No value is sent. */
enum madkv_outcome madkv_count(struct madkv *kv, const struct madkv_range *range, uint64_t *count);
/* Whether the last scan ended early, for its limit or its page, with pairs left behind its last one. */
bool madkv_more(const struct madkv *kv);

/* --- one-shot transactions ---------------------------------------------------------------------
 *
 * madkv_check does all of its effects at once if all of its guards hold, and else none. That is compare-and-set,
 * a counter, a lock, a queue: see the examples. Up to MADKV_TRANSACTION_MAX guards and as many effects, whose
 * keys may be in any partitions. An effect finds what was there before the command, and a key is
 * changed at most once.
 *
 * Each pair has a version, which is higher whenever the pair is written, also after it was removed; so it tells
 * whether anybody else changed it, and serves as a fencing token. Pairs that were written before the partition
 * used versions have version 0. A new partition uses them from the beginning. One that an older version of the
 * service served does so once all its replicas are upgraded.
 *
 *     struct madkv_guard same = {.kind = MADKV_HAS_VERSION, .key = "k", .key_size = 1, .version = seen};
 *     struct madkv_effect put = {.kind = MADKV_DO_PUT, .key = "k", .key_size = 1, .value = "2", .value_size = 1};
 *     struct madkv_checked checked;
 *     if (madkv_check(kv, &same, 1, &put, 1, &checked) == MADKV_OK && checked.end != MADKV_HELD)
 *         puts("somebody else changed it");
 */
#define MADKV_TRANSACTION_MAX 1024 /* guards of one transaction, and as many effects */
#define MADKV_CHECK_MAX 64 /* the limit of servers up to version 0.3.0 */

enum madkv_guard_kind {
    MADKV_ABSENT,      /* there is no such key */
    MADKV_PRESENT,     /* there is */
    MADKV_HAS_VERSION, /* there is, and it has this version */
    MADKV_HAS_VALUE,   /* there is, and it has this value */
    MADKV_SAME_RANGE,  /* a range has not changed; madkv_range_guard makes this guard */
};

struct madkv_guard {
    enum madkv_guard_kind kind; /* which condition */
    const void *key;            /* on which key */
    size_t key_size;            /* its bytes */
    uint64_t version;           /* of HAS_VERSION */
    const void *value;          /* of HAS_VALUE */
    size_t value_size;          /* its bytes */
};

enum madkv_effect_kind {
    MADKV_DO_GET,    /* answer the value */
    MADKV_DO_PUT,    /* set it */
    MADKV_DO_DELETE, /* remove the key */
    MADKV_DO_ADD,    /* add to the whole number that the value is, in decimal; no key counts as 0 */
    MADKV_DO_LIVE,   /* set the TTL of a key that is there, and leave its value */
    MADKV_DO_SCAN,   /* answer a page of a range; madkv_range_effect makes this effect */
};

/* A pair's TTL. The service counts it down, never too fast, and pauses while the partition has no
 * leader. */
#define MADKV_EVER 0          /* This value means that it stays until it is removed. */
#define MADKV_KEEP UINT64_MAX /* as long as the pair before it would have */

struct madkv_effect {
    enum madkv_effect_kind kind; /* what is done */
    const void *key;             /* to which key */
    size_t key_size;             /* its bytes */
    const void *value;           /* of DO_PUT */
    size_t value_size;           /* its bytes */
    int64_t amount;              /* of DO_ADD */
    uint64_t life_ms;            /* of DO_PUT, DO_ADD and DO_LIVE: milliseconds, MADKV_EVER or MADKV_KEEP */
};

enum madkv_end {
    MADKV_HELD,         /* all guards held, and all effects happened */
    MADKV_NOT_HELD,     /* guard `which` did not hold; nothing has changed, as in the next three cases */
    MADKV_NO_NUMBER,    /* effect `which` adds to what is no whole number of 64 bits */
    MADKV_OUT_OF_RANGE, /* the sum of effect `which` is none */
    MADKV_TOO_LARGE,    /* the values that are to be answered, or to get a TTL, are too large together */
};

struct madkv_checked {
    enum madkv_end end; /* what came of it */
    size_t which;       /* counts from 0; of MADKV_HELD 0 */
};

/* What came of each effect of a check that held, or is there of the key of each guard of one that did not. Of
 * madkv_get_item: what is there. */
struct madkv_item {
    bool found;               /* the key was there before */
    uint64_t version;         /* that it has now; 0: none */
    uint64_t life_ms;         /* that it has left; MADKV_EVER: no end */
    bool has_value;           /* of madkv_get_item, DO_GET and guard `which`, if found; and of DO_ADD: the sum */
    struct madkv_bytes value; /* the value then */
};

/* Runs a one-shot transaction. Without an effect that changes something, it reads all keys at one moment. */
enum madkv_outcome madkv_check(struct madkv *kv, const struct madkv_guard *guards, size_t guard_count,
                               const struct madkv_effect *effects, size_t effect_count,
                               struct madkv_checked *checked);
/* The next item of the last check, in the order of its effects or guards; false at the end. Good until the next
 * call other than this. */
bool madkv_next_item(struct madkv *kv, struct madkv_item *item);
/* madkv_get, with all that is known of the pair. Unlike madkv_check it does not begin the use of versions, which are
 * 0 until then, and works with every version of the service. */
enum madkv_outcome madkv_get_item(struct madkv *kv, const void *key, size_t key_size, struct madkv_item *item);

/* --- ranges in transactions --------------------------------------------------------------------
 *
 * A check that writes nothing may read ranges, at the same moment as its keys. The item of such an effect has a page of
 * up to 2 MiB as its value. A guard that is made from the page holds while the range has the same keys, and none of them
 * was written. A check has at most 256 ranges, and its guards cover at most 20,000 keys and 64 MiB.
 * madkv_transact, below, takes these steps for a program. */

/* Holds the bytes of one effect or guard, which is good for as long as its room is unchanged. */
struct madkv_range_room {
    unsigned char bytes[1280];
};

struct madkv_page {
    struct madkv_bytes rest; /* the pairs that were not taken yet */
    bool ends_early;         /* once madkv_page_next has returned false: the range may have more pairs */
};

/* Returns an effect that reads the range. If a key of the range is too long, madkv_check refuses it.
 * `one_page` is ignored. */
struct madkv_effect madkv_range_effect(const struct madkv_range *range, bool reverse, struct madkv_range_room *room);
/* page: the value of that effect's item, or a copy of it. Keys and values point into it. */
struct madkv_page madkv_page_open(struct madkv_bytes page);
/* Takes the next pair. Returns false at the end, and then leaves *key and *value as they are. */
bool madkv_page_next(struct madkv_page *page, struct madkv_bytes *key, struct madkv_bytes *value);
/* Guards the whole range, or up to the page's last key if that ends early. If `last` is one of these keys, the guard ends
 * there; else pass NULL and 0. If the bytes are no page, madkv_check refuses the guard. */
struct madkv_guard madkv_range_guard(struct madkv_bytes page, const void *last, size_t last_size,
                                     struct madkv_range_room *room);

/* --- transactions that run a function ----------------------------------------------------------
 *
 * madkv_transact calls a function, which reads and writes by the madkv_tx functions, and commits its writes at once.
 * The function sees one moment, and its own writes. If another client changes what it has read before the commit, nothing
 * is written and the function runs again. Transactions are strictly serializable.
 *
 *     static bool take_job(struct madkv_tx *tx, void *argument)
 *     {
 *         struct madkv_range first = {.prefix = "jobs/", .prefix_size = 5, .limit = 1};
 *         struct madkv_page pairs;
 *         struct madkv_bytes key, job;
 *         if (madkv_tx_scan(tx, &first, false, &pairs) != MADKV_TX_OK || !madkv_page_next(&pairs, &key, &job))
 *             return false;
 *         madkv_tx_delete(tx, key.data, key.size);
 *         madkv_tx_put(tx, "current", 7, job.data, job.size, MADKV_EVER);
 *         return true;
 *     }
 */
struct madkv_tx;

/* Nothing is written, except with OK, and perhaps with UNKNOWN and HUNG_UP. */
enum madkv_tx_status {
    MADKV_TX_OK,
    MADKV_TX_PENDING,      /* only after madkv_tx_open: the program has to carry out a step */
    MADKV_TX_CONFLICT,     /* the function should return; it will run again */
    MADKV_TX_NOT_HELD,     /* a guard of madkv_tx_require does not hold */
    MADKV_TX_INVALID,      /* an argument is not legal, or the transaction passes a limit */
    MADKV_TX_NO_NUMBER,    /* it adds to a value that is no whole number of 64 bits, or the sum is none */
    MADKV_TX_OUT_OF_RANGE, /* the amounts for one key do not fit 64 bits together */
    MADKV_TX_TIMEOUT,      /* conflicts have lasted for the whole time-out */
    MADKV_TX_FAILED,       /* this and the next two: a call has ended with that enum madkv_outcome */
    MADKV_TX_UNKNOWN,
    MADKV_TX_HUNG_UP,
    MADKV_TX_CANCELLED,    /* the function has returned false */
};

/* As a TTL in madkv_tx_put and madkv_tx_add: a new key gets it, and a key that exists keeps its own. A check refuses it. */
#define MADKV_IF_NEW(life_ms) ((uint64_t)(life_ms) | (uint64_t)1 << 62)

/* Returns true to commit. After a conflict or an error the result does not count, and all further calls fail. So the
 * function needs to check only its reads. */
typedef bool madkv_tx_function(struct madkv_tx *tx, void *argument);
/* The handle's time-out limits each call, and ends the new runs. madkv_problem explains any status but MADKV_TX_OK. */
enum madkv_tx_status madkv_transact(struct madkv *kv, madkv_tx_function *function, void *argument);

/* The results of these three are good until the function returns. A read that fails finds nothing. */
enum madkv_tx_status madkv_tx_get(struct madkv_tx *tx, const void *key, size_t key_size, bool *found,
                                  struct madkv_bytes *value);
/* *pairs has those of the keys that exist, in their order; take them with madkv_page_next. */
enum madkv_tx_status madkv_tx_get_many(struct madkv_tx *tx, const struct madkv_bytes *keys, size_t count,
                                       struct madkv_page *pairs);
/* *pairs has the whole range, up to its limit. */
enum madkv_tx_status madkv_tx_scan(struct madkv_tx *tx, const struct madkv_range *range, bool reverse,
                                   struct madkv_page *pairs);
/* These three are like the effects of madkv_check. They read nothing, so they cause no conflict. */
enum madkv_tx_status madkv_tx_put(struct madkv_tx *tx, const void *key, size_t key_size, const void *value,
                                  size_t value_size, uint64_t life_ms);
enum madkv_tx_status madkv_tx_delete(struct madkv_tx *tx, const void *key, size_t key_size);
enum madkv_tx_status madkv_tx_add(struct madkv_tx *tx, const void *key, size_t key_size, int64_t amount,
                                  uint64_t life_ms);
/* Commits only if these guards hold, such as madkv_lock_guard. They replace those of an earlier call in this run. */
enum madkv_tx_status madkv_tx_require(struct madkv_tx *tx, const struct madkv_guard *guards, size_t count);

/* An event loop, or a binding for another language, takes the place of madkv_transact:
 *
 *     madkv_tx_open
 *     do madkv_tx_begin, the reads and writes, and madkv_tx_commit, while one of them ends with MADKV_TX_CONFLICT
 *     madkv_tx_end, which lets the next transaction have its turn; its requests need no answers
 *     madkv_tx_close
 *
 * These never block, and an error ends only its own call. After MADKV_TX_PENDING the state has a request or a pause. Begin
 * a request with madkv_start_request, on any handle. If its result is MADKV_OK, pass the result's value to madkv_tx_resume;
 * after a pause pass no bytes. That returns the status of the pending call, and the state has the pairs of a read.
 *
 * Never pass another result to madkv_tx_resume; madkv_problem says what went wrong.
 *
 *     MADKV_FAILED, or the request was not begun: nothing is written. Begin the same request again, or give up.
 *     MADKV_UNKNOWN: the commit may have happened, or may still happen. Give up: a second try could apply the writes twice.
 *
 * To give up, call madkv_tx_end and madkv_tx_close, as the example tickets.c does. */
struct madkv_tx_state {
    struct madkv_page pairs;        /* of a read that is OK; good until the next read */
    const char *problem;            /* of an error */
    size_t which;                   /* of NOT_HELD: the guard */
    struct madkv_bytes key;         /* of NO_NUMBER */
    struct madkv_bytes cause;       /* of the last conflict, in words; no bytes: there was none */
    const char *notice;             /* of PENDING, as is the rest: a line for the user, or NULL */
    int64_t pause_us;               /* if the request has no bytes: wait so long */
    struct madkv_bytes request;     /* it may be copied */
    const struct madkv_bytes *keys; /* that the request names */
    size_t key_count;               /* how many */
    bool writes;                    /* the request is a commit that changes keys */
    bool may_wait;                  /* it waits for other transactions, so it must not keep their requests from starting */
};

/* No further run begins after timeout_ms; 0: there is no limit. Returns NULL for lack of memory. */
struct madkv_tx *madkv_tx_open(int64_t timeout_ms);
/* *tx becomes NULL; NULL is ignored. */
void madkv_tx_close(struct madkv_tx **tx);
enum madkv_tx_status madkv_tx_begin(struct madkv_tx *tx);
/* Once for each run. After MADKV_TX_NOT_HELD it may be called again, with other guards of madkv_tx_require. */
enum madkv_tx_status madkv_tx_commit(struct madkv_tx *tx);
/* Lets transactions share one commit. It copies the reads and writes of the other's run into tx, but not its guards of
 * madkv_tx_require. If the commit of tx fails for certain, each may still commit by itself. It fails at servers that
 * cannot take its size yet, as madkv_start_optional_check does.
 * MADKV_TX_INVALID: tx is unchanged, and the other needs its own commit. It has read a range or a contended key, or it uses
 * a key that tx writes, unless both only add to it; or the two pass a limit. */
enum madkv_tx_status madkv_tx_merge(struct madkv_tx *tx, const struct madkv_tx *other);
enum madkv_tx_status madkv_tx_end(struct madkv_tx *tx);
enum madkv_tx_status madkv_tx_resume(struct madkv_tx *tx, const void *answer, size_t size);
/* The address stays the same. The contents are good until the next call with tx. */
const struct madkv_tx_state *madkv_tx_state(const struct madkv_tx *tx);
/* As madkv_start, below. The result has the op MADKV_CHECK. */
enum madkv_outcome madkv_start_request(struct madkv *kv, const void *request, size_t size, uint64_t *call);

/* --- locks ------------------------------------------------------------------------------------
 *
 * A lock is a key with a TTL. A thread of the library renews it until it is released, also while the program computes,
 * blocks or hangs, unless renewal is manual. If the holder dies, the lock is free after the TTL. A holder that was
 * only stopped may wake up after the next one began. So a holder adds madkv_lock_guard to its checks, and passes
 * madkv_lock_token to other systems, which refuse tokens lower than the highest that they have seen.
 *
 * A lock uses its handle: it belongs to the same thread, and is released before madkv_close. After a fork it stays the
 * parent's; the child sees it as lost.
 *
 *     struct madkv_locking what = {.key = "nightly", .key_size = 7};
 *     struct madkv_lock *lock;
 *     int64_t next_ms;
 *     if (madkv_lock_acquire(kv, &what, &lock) != MADKV_OK)
 *         errx(1, "%s", madkv_problem(kv));
 *     while (has_work() && madkv_lock_renew(lock, &next_ms))
 *         work_for_at_most(next_ms, madkv_lock_token(lock));
 *     if (!madkv_lock_release(&lock))
 *         errx(1, "the lock was lost");
 */
#define MADKV_LOCK_TTL_MS 10000   /* the default */
#define MADKV_LOCK_TTL_MS_MIN 100 /* a shorter one leaves no time to renew */

struct madkv_lock; /* a lock that was acquired */

/* Zero is the default of each but the key. */
struct madkv_locking {
    const void *key; /* the lock's name */
    size_t key_size; /* its bytes */
    uint64_t ttl_ms; /* the lock is free so long after its last renewal; 0: MADKV_LOCK_TTL_MS, as a lock always expires */
    bool has_limit;  /* false: wait for other holders for ever */
    int64_t wait_ms; /* with has_limit: wait so long; 0: try once. The service gets at least a second to answer,
                      * and for one try the handle's time-out, or 10 seconds */
};

/* Takes the lock, after all who waited for it before. MADKV_OK: *lock is the caller's, to be released. Else *lock is NULL;
 * MADKV_LATE: others kept it for wait_ms. If a failed call may have written the key, the handle deletes it when the service
 * answers again. */
enum madkv_outcome madkv_lock_acquire(struct madkv *kv, const struct madkv_locking *what, struct madkv_lock **lock);
/* Returns true if the lock is still held; call it again within *next_ms. A lock is lost for good if its key was changed, or
 * was not renewed in time. It waits only for a manual renewal that is due, and never past the moment when the lock is lost. */
bool madkv_lock_renew(struct madkv_lock *lock, int64_t *next_ms);
/* With true, a program that hangs loses the locks and leases that it begins from now on. Only madkv_lock_renew renews a
 * struct madkv_lock then, and other leases go on only during madkv_wait and blocking calls. Watchers see each renewal
 * as a put. A clone inherits the setting. madkv_open sets it if the environment has MADKV_RENEWAL=manual. */
void madkv_set_manual_renewal(struct madkv *kv, bool is_manual);
/* The fencing token: higher than that of each earlier holder of this lock. */
uint64_t madkv_lock_token(const struct madkv_lock *lock);
/* A guard for madkv_check that holds only while no later holder can have the lock. It points into the lock. */
struct madkv_guard madkv_lock_guard(const struct madkv_lock *lock);
/* Frees the lock for the next holder; *lock becomes NULL. True: it was held until now. If the service does not answer within
 * the handle's time-out or 10 seconds, a notice says so, and the handle goes on trying until it is closed. */
bool madkv_lock_release(struct madkv_lock **lock);

/* --- leases -----------------------------------------------------------------------------------
 *
 * A lease is a key with a TTL that the handle writes, renews, and deletes in the end: it is there while the program lives. A
 * lock is a lease that waits for its turn. The functions here return at once, so they also suit an event loop. The handle's
 * own thread works for them, as for locks. After each renewal and each change of a state, madkv_wait hands
 * out a result with the op MADKV_LEASE and the lease's number as `call`. After a fork leases stay the parent's.
 *
 *     struct madkv_leasing what = {.key = "workers/3", .key_size = 9, .value = "web-3:80", .value_size = 8};
 *     struct madkv_lease_status status = {0};
 *     uint64_t lease;
 *     madkv_lease_start(kv, &what, &lease);
 *     while (status.state <= MADKV_LEASE_HELD && madkv_wait(kv, -1, &result) == MADKV_OK)
 *         madkv_lease_status(kv, lease, &status);
 *     madkv_lease_forget(kv, lease);
 */
#define MADKV_LEASES_MAX 512       /* that madkv_lease_start began on one handle, and that are not forgotten */
#define MADKV_HOLDER_BYTES_MAX 255 /* of a holder's name */

/* Zero is the default of each but the key. */
struct madkv_leasing {
    const void *key;   /* the key, or the lock's name */
    size_t key_size;   /* its bytes */
    const void *value; /* the key's value. Of a lock: the holder's name, by default host:pid */
    size_t value_size; /* its bytes */
    uint64_t ttl_ms;   /* as of struct madkv_locking, and so are the last two */
    bool is_lock;      /* wait until the key is absent; false: overwrite it, which ends an earlier lease of it */
    bool has_limit;
    int64_t wait_ms;
};

enum madkv_lease_state {
    MADKV_LEASE_WAITING,  /* for the lock, or for the service */
    MADKV_LEASE_HELD,     /* the key is this lease's */
    MADKV_LEASE_LOST,     /* for good: the key was changed, or was not renewed in time */
    MADKV_LEASE_ENDING,   /* it deletes what it wrote; one of the next two follows */
    MADKV_LEASE_RELEASED, /* by madkv_lease_release */
    MADKV_LEASE_FAILED,   /* it was never held */
};

struct madkv_lease_status {
    enum madkv_lease_state state; /* which */
    enum madkv_outcome outcome;   /* of FAILED: as of madkv_lock_acquire; madkv_problem says why.
                                   * Of RELEASED: MADKV_UNKNOWN until the service has confirmed the delete */
    int64_t valid_ms;             /* of HELD: it is lost unless it is renewed in that time */
    uint64_t token;               /* from HELD on: the fencing token */
    struct madkv_bytes value;     /* of the key, for a guard; good until madkv_lease_put or madkv_lease_forget */
    bool is_written;              /* the service has that value */
    bool was_held;                /* of RELEASED: it was held until madkv_lease_release */
};

/* Begins a lease; all arguments are copied. MADKV_OK: *lease is its number, which a call may have, too. */
enum madkv_outcome madkv_lease_start(struct madkv *kv, const struct madkv_leasing *what, uint64_t *lease);
/* Likewise, but not for a lock, and only if the key is absent: else the lease fails with MADKV_LATE. If it fails with
 * MADKV_UNKNOWN, the key may stay until its TTL ends. */
enum madkv_outcome madkv_lease_create(struct madkv *kv, const struct madkv_leasing *what, uint64_t *lease);
/* Fills in *status. Like the other functions of a lease that return a bool, it returns false if there is no such lease. */
bool madkv_lease_status(struct madkv *kv, uint64_t lease, struct madkv_lease_status *status);
/* Begins to give the key of a lease that is no lock another value. */
enum madkv_outcome madkv_lease_put(struct madkv *kv, uint64_t lease, const void *value, size_t value_size);
/* Begins to delete the key, or to leave the lock's queue. */
bool madkv_lease_release(struct madkv *kv, uint64_t lease);
/* Releases it, and gives up its number: no result of it comes any more. Each lease ends so. */
bool madkv_lease_forget(struct madkv *kv, uint64_t lease);

/* What any thread may use of a lease, by atomic loads and stores and without the handle. */
struct madkv_lease_view {
    int64_t valid_until_us; /* it is lost at that time of CLOCK_BOOTTIME, unless it is renewed before; 0: it is lost */
    uint64_t version;       /* of its key, for a guard */
    bool is_dropped;        /* set by the program: the lease is released in place of its next renewal */
};
/* Has the library keep *view current while the lease is held. It uses *view until madkv_lease_forget or madkv_close. */
bool madkv_lease_show(struct madkv *kv, uint64_t lease, struct madkv_lease_view *view);

/* A turn is one wait for a key and one tenure of it, which no handle owns: any client may take each step, and may repeat it.
 * That suits a server that takes locks for remote callers. Turns share exclusion and queue with all other locks. */
enum madkv_turn_step {
    MADKV_TURN_TAKE,   /* as madkv_lease_start; if the turn has the key already, renew it once */
    MADKV_TURN_CREATE, /* likewise, as madkv_lease_create */
    MADKV_TURN_END,    /* delete the turn's key, or leave the lock's queue */
};

struct madkv_turn {
    const void *id;            /* random, and new for each turn */
    size_t id_size;            /* its bytes: 16 to 255 */
    enum madkv_turn_step step; /* what to do */
};

/* Begins a lease that takes one step. The handle neither renews nor deletes its key, so forget the lease as soon as it is
 *
 *     HELD      the turn has the key for valid_ms
 *     FAILED    with MADKV_LATE it keeps its place in the queue, and the next step should follow at once
 *     LOST      the turn is over; the service remembers that for a minute
 *     RELEASED  by MADKV_TURN_END; was_held: it has deleted the key
 *
 * All steps and renewals of a turn need the same TTL. The id finds a key that is no lock only for a minute after it was taken. */
enum madkv_outcome madkv_lease_start_turn(struct madkv *kv, const struct madkv_leasing *what, const struct madkv_turn *turn,
                                          uint64_t *lease);
/* As madkv_start_check, below: if the key's version is `token`, its TTL begins anew. Like an automatic renewal that is no write.
 * The result's item has the token from now on, which differs only at servers before 0.4.0. Rely on the key for nine tenths of
 * the TTL, counted from before this call. */
enum madkv_outcome madkv_start_renewal(struct madkv *kv, const void *key, size_t key_size, uint64_t token, uint64_t ttl_ms,
                                       uint64_t *call);

/* Blocks like madkv_lock_acquire, but can also take a lease, or name the holder. Use madkv_lock_renew and
 * madkv_lock_release on the result. */
enum madkv_outcome madkv_lock_acquire_with(struct madkv *kv, const struct madkv_leasing *what, struct madkv_lock **lock);
/* The holder's name, as a part of the value that madkv_get or a watch found in a lock's key. For leader election, each
 * candidate waits for one lock, and the others watch its key. */
struct madkv_bytes madkv_lock_holder(struct madkv_bytes value);

/* --- many calls in flight ---------------------------------------------------------------------
 *
 * madkv_start begins a call and returns at once; madkv_wait waits until any of those that were
 * begun has ended, and hands out its result. Calls on the same key take effect in the order in
 * which they were begun, all others in any order; a Scan is ordered with nothing. What is said
 * above of time-outs and outcomes holds for each of them.
 *
 * Nothing leaves before madkv_wait or a blocking call, so that calls begun together travel
 * together. Blocking calls may be made meanwhile; they leave the results of the others to
 * madkv_wait.
 *
 *     struct madkv_result result;
 *     for (size_t i = 0; i < count; i++) {
 *         madkv_start(kv, MADKV_PUT, keys[i], 1, values[i], 1, NULL);
 *         if (madkv_in_flight(kv) == MADKV_CALLS_MAX)
 *             madkv_wait(kv, -1, &result);
 *     }
 *     while (madkv_wait(kv, -1, &result) == MADKV_OK)
 *         continue;
 */
#define MADKV_CALLS_MAX 64 /* calls in flight at once, without madkv_set_queue */

enum madkv_op {
    MADKV_PUT,
    MADKV_SWAP,
    MADKV_GET,    /* takes no value */
    MADKV_DELETE, /* takes no value */
    MADKV_SCAN,   /* `value` is the key to end at; the pairs are taken with madkv_next */
    MADKV_CHECK,  /* only for madkv_start_check; the items are taken with madkv_next_item */
    MADKV_ITEM,   /* takes no value: madkv_get_item, but for older servers; its item is taken likewise */
    MADKV_WATCH,  /* only for madkv_watch; the events are taken with madkv_next_event */
    MADKV_LEASE,  /* only for madkv_lease_start; the lease has changed, so call madkv_lease_status */
};

/* What became of a call in flight. */
struct madkv_result {
    uint64_t call;              /* which one */
    enum madkv_op op;           /* what it was */
    enum madkv_outcome outcome; /* OK, FAILED or UNKNOWN; why it is not OK, madkv_problem says */
    bool found;                 /* OK, not SCAN: there was a value */
    struct madkv_bytes value; /* of GET and SWAP, if found; good until the next call but a start */
    struct madkv_checked checked; /* of CHECK and ITEM */
};

/* Begins a call; all arguments are copied. MADKV_OK: *call is its number, greater
 * than any before. MADKV_INVALID or MADKV_FULL: it was not begun. */
enum madkv_outcome madkv_start(struct madkv *kv, enum madkv_op op, const void *key, size_t key_size,
                               const void *value, size_t value_size, uint64_t *call);
/* The same with a check. Its place among calls on the same key is that of its first one: that of guard 0, or of
 * effect 0 if there is none. */
enum madkv_outcome madkv_start_check(struct madkv *kv, const struct madkv_guard *guards, size_t guard_count,
                                     const struct madkv_effect *effects, size_t effect_count, uint64_t *call);
/* Like madkv_start_check, for a caller that can fall back on checks of up to 64 keys. After an upgrade, a larger check may wait
 * for a replica that is down (releases.md). This one fails instead, as it would at older servers. */
enum madkv_outcome madkv_start_optional_check(struct madkv *kv, const struct madkv_guard *guards, size_t guard_count,
                                              const struct madkv_effect *effects, size_t effect_count, uint64_t *call);
/* Begins a scan of a range: madkv_more says whether it ended early. */
enum madkv_outcome madkv_start_scan(struct madkv *kv, const struct madkv_range *range, uint64_t *call);
/* Begins a scan from the highest key down. */
enum madkv_outcome madkv_start_scan_reverse(struct madkv *kv, const struct madkv_range *range, uint64_t *call);
/* MADKV_OK: a call has ended, *result says how, and it is no longer in flight. Waits at most
 * timeout_ms; 0: only sends what was begun and looks, -1: for ever. MADKV_LATE, MADKV_IDLE or
 * MADKV_HUNG_UP: *result is untouched. */
enum madkv_outcome madkv_wait(struct madkv *kv, int64_t timeout_ms, struct madkv_result *result);
/* Ends a call in flight at once; it is never sent again. madkv_wait still hands out its one result: MADKV_FAILED, or
 * MADKV_UNKNOWN for a write that was sent and not refused, as after a time-out. A call that had ended keeps its result, and
 * other numbers are ignored. Returns MADKV_OK, or MADKV_HUNG_UP for lack of memory. */
enum madkv_outcome madkv_cancel(struct madkv *kv, uint64_t call);
/* Lets any number of calls be in flight, for a program that serves many callers. Up to 256 for a partition are under way,
 * and the others wait in its queue, so a dead partition holds up no other. Transactions over partitions have a queue
 * for each set of partitions, up to 128 at a time, and scans have one more. Both keep no order with other calls.
 *
 * bytes: for all unfinished calls together, each with its key, its value and about 250 bytes more. A queue takes a call while
 * it is empty or has fewer bytes than are still free; else the call gets MADKV_FULL. 0, the default: no queues. A clone
 * has none. MADKV_INVALID: it would turn them on or off while calls are in flight. */
enum madkv_outcome madkv_set_queue(struct madkv *kv, size_t bytes);
/* With true, the calls that begin from now on do not time out in a queue: their time-out begins when they leave it. That suits
 * a program that begins much work at once. */
void madkv_set_timeout_from_turn(struct madkv *kv, bool from_turn);
/* With false, the calls that begin from now on keep no order with others. Small writes to one partition share commits
 * either way, but ordered reads and transactions over partitions wait for all earlier calls on their key. */
void madkv_set_ordered(struct madkv *kv, bool is_ordered);
/* Calls begun whose results madkv_wait has not handed out. */
size_t madkv_in_flight(const struct madkv *kv);

/* For programs with an event loop of their own (poll, epoll, libuv, ...): a descriptor that is readable when
 * calls have ended or the library has work to do. Call madkv_wait(kv, 0, ...) then, until it returns something
 * else than MADKV_OK. The descriptor is there until madkv_close; never read it, write to it or close it. -1: the
 * process is out of descriptors. */
int madkv_descriptor(struct madkv *kv);

/* --- watching keys -----------------------------------------------------------------------------
 *
 * A watch tells first the pairs that are there and then each change, once, in order for each key, whichever replicas
 * die meanwhile. Whenever it has events, madkv_wait hands out a result with the op MADKV_WATCH and the watch's number as
 * `call`; it does so beside all other calls in flight, and from an event loop, too. A read after an event, by any
 * client, shows that change or a later one.
 *
 * A watch asks for more only while the program is in the library, and only after its events were taken. Replicas keep
 * their latest changes in memory; a program that is further behind gets MADKV_EVENT_RESET and a new list.
 *
 *     struct madkv_watching what = {.prefix = "config/", .prefix_size = 7};
 *     struct madkv_result result;
 *     struct madkv_event event;
 *     madkv_watch(kv, &what, NULL);
 *     while (madkv_wait(kv, -1, &result) == MADKV_OK && result.outcome == MADKV_OK)
 *         while (madkv_next_event(kv, &event))
 *             if (event.kind == MADKV_EVENT_PAIR || event.kind == MADKV_EVENT_PUT)
 *                 printf("%.*s\n", (int)event.key.size, event.key.data);
 */
#define MADKV_WATCHES_MAX 1024 /* of one handle */

/* Zero is the default of each: all keys. */
struct madkv_watching {
    const void *key;    /* this key alone; NULL: those with the prefix */
    size_t key_size;    /* its bytes */
    const void *prefix; /* only keys that begin so */
    size_t prefix_size; /* its bytes */
    const char *place;  /* go on where madkv_place said, for the same key or prefix; NULL: begin anew */
    bool keys_only;     /* the values are left out, as if they were empty */
    bool from_now;      /* only changes, from the first CURRENT on at the latest: no pairs are listed, not after RESET either */
};

enum madkv_event_kind {
    MADKV_EVENT_PAIR,    /* this pair is there. Changes of keys that were listed may come between */
    MADKV_EVENT_PUT,     /* a command wrote it, or gave it another TTL; the renewal of a lease does not count */
    MADKV_EVENT_REMOVED, /* a command removed it */
    MADKV_EVENT_EXPIRED, /* its TTL ended; reads may miss it up to a second sooner */
    MADKV_EVENT_CURRENT, /* the list is complete, and all changes were told that any client had been answered for before the
                          * watch began, before its last RESET, or before madkv_sync */
    MADKV_EVENT_RESET,   /* changes were missed: forget all pairs. A new list and CURRENT follow */
};

struct madkv_event {
    enum madkv_event_kind kind; /* which */
    struct madkv_bytes key;     /* of all but CURRENT and RESET */
    struct madkv_bytes value;   /* of PAIR and PUT */
    uint64_t version;           /* likewise */
    uint64_t life_ms;           /* likewise: what the pair has left; MADKV_EVER: no end */
    bool continues;             /* the same command changed another watched key of this partition, whose event follows */
};

/* Begins a watch and returns at once; all arguments are copied. MADKV_OK: *watch is its number, which no call
 * has. MADKV_INVALID or MADKV_FULL: it was not begun. The handle's time-out holds until each partition has answered once;
 * from then on the watch waits for the service for ever. A result that is not MADKV_OK is its last one. */
enum madkv_outcome madkv_watch(struct madkv *kv, const struct madkv_watching *what, uint64_t *watch);
/* Ends it, also after it has failed; no result of it comes any more. Other numbers are ignored. */
void madkv_unwatch(struct madkv *kv, uint64_t watch);
/* The next event of the watch that madkv_wait handed out last; false: there is none now. Its bytes are good until the next
 * madkv_next_event, madkv_wait or madkv_unwatch; other calls may be made meanwhile. Events that were not taken come again. */
bool madkv_next_event(struct madkv *kv, struct madkv_event *event);
/* Lets a program read the events later. The watch that madkv_wait handed out last keeps its events, and madkv_wait does not
 * hand it out again until madkv_take_event has returned false for it. */
void madkv_defer_events(struct madkv *kv);
/* madkv_next_event for any watch. Its bytes are good until the next madkv_take_event or madkv_unwatch of that watch. */
bool madkv_take_event(struct madkv *kv, uint64_t watch, struct madkv_event *event);
/* Asks for one more MADKV_EVENT_CURRENT, and returns at once. MADKV_INVALID: there is no such watch. */
enum madkv_outcome madkv_sync(struct madkv *kv, uint64_t watch);
/* Returns true if a partition has left the watch without an answer for 8 seconds, or the handle has not found the cluster yet.
 * Changes may then be late, but none is lost. After a madkv_sync, MADKV_EVENT_CURRENT says that the watch has caught up. */
bool madkv_watch_is_stalled(struct madkv *kv, uint64_t watch);
/* The resume token just after the last event that was taken: a string of hex digits, good until the next madkv_place. A program
 * that stores it together with what it made of the events does nothing twice after a restart. NULL: there is no such watch. */
const char *madkv_place(struct madkv *kv, uint64_t watch);

/* "major.minor.patch" of the library that runs; a static text. */
const char *madkv_version(void);

/* Why the last call did not end with MADKV_OK, in a few words; good until the next call. */
const char *madkv_problem(const struct madkv *kv);
/* Whether the last call ended because of its time-out. */
bool madkv_timed_out(const struct madkv *kv);

/* madkv_problem as a number, for programs: its words may change. A later version may name some of the OTHER reasons. */
enum madkv_reason {
    MADKV_REASON_OTHER,       /* none of these, or the call has ended well */
    MADKV_REASON_TIMEOUT,     /* its time-out has ended */
    MADKV_REASON_NO_ROOM,     /* likewise, while the servers' disks were full */
    MADKV_REASON_UNSUPPORTED, /* servers do not know the call, or cannot use it until all of them are up and upgraded */
    MADKV_REASON_DENIED,      /* the service refuses the client's key, or that key lacks the right */
    MADKV_REASON_NO_MEMORY,   /* the library has run out of memory */
};
enum madkv_reason madkv_reason(const struct madkv *kv);

#ifdef __cplusplus
}
#endif

#endif
