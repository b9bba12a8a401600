/* Carries out each write and transaction as one madkv_check, with its fence and its
 * Idempotency-Key.
 *
 * A fence is one more guard: a lock's token is the version of its key.
 *
 * An Idempotency-Key names a record in the store, whose value is a hash of the request. The check
 * requires the record to be absent, and writes it. So the record exists exactly if a try has taken
 * effect, whichever front end made it. Over several partitions the store may blame another guard or
 * effect although the record exists, so any other failure is followed by a read of the record.
 *
 * The store knows no MADKV_IF_NEW. So the check guesses whether such a key exists, by a last guard,
 * and runs again with the other guess if that one fails. */
#ifndef MADKV_HTTP_CHANGE_H
#define MADKV_HTTP_CHANGE_H

#include "client/http/request.h"

enum {
    CHANGE_OWN_PREFIX_BYTES_MAX = 250, /* leaves room for the longest Idempotency-Key */
    CHANGE_KEY_GUARDS = 2,             /* the most that a change has which is no transaction */
    CHANGE_SPARE = 2,                  /* change_begin may append so many guards, or effects */
};

struct change {
    struct madkv_guard *guards;   /* the client's conditions, with spare room behind them */
    size_t guard_count;           /* how many */
    struct madkv_effect *effects; /* its operations, likewise */
    size_t effect_count;          /* how many */
    bool is_transaction;          /* the reply has a list of results, and not the only one */
};

/* Begins the change, and sees to the reply. It copies all that it needs. Only an add that is no
 * transaction may have MADKV_IF_NEW, and then all its keys must be the request's. */
void change_begin(struct request *request, const struct change *change);

#endif
