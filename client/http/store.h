/* The handles of madkv.h, and the way from a result back to the request that waits for it.
 *
 * All calls share one handle. A handle holds only so many watches and leases, so the store opens
 * further ones as it needs them. */
#ifndef MADKV_HTTP_STORE_H
#define MADKV_HTTP_STORE_H

#include "client/madkv.h"

struct store;
struct store_handle;

enum store_kind { STORE_CALL, STORE_WATCH, STORE_LEASE, STORE_KINDS };

/* A call, watch or lease whose results an owner waits for. */
struct store_ticket {
    enum store_kind kind;        /* which of the three */
    struct madkv *kv;            /* the handle to begin it on */
    struct store_handle *handle; /* the same; NULL: the ticket is not in use */
    uint64_t number;             /* the number that the library gave it */
    /* Gets each result. The ticket of a call is out of use by then. */
    void (*hear)(void *owner, const struct madkv_result *result);
    void *owner; /* the argument of `hear` */
};

/* Takes over the handle, and has the loop (loop.h) deliver all results. queue_bytes: for unfinished calls; beyond them a call gets MADKV_FULL. */
struct store *store_new(struct madkv *kv, int loop, size_t queue_bytes);
/* Releases no lease: each one that is left ends with its TTL. */
void store_free(struct store **store);

/* Sets ticket->kv to a handle with room for the ticket's kind, and sets its time-out. Returns false
 * if the process has no descriptor for another handle. */
bool store_choose(struct store *self, struct store_ticket *ticket, int64_t timeout_ms);
/* The owner has begun ticket->number on that handle. The ticket must not move while it is in use.
 */
void store_expect(struct store *self, struct store_ticket *ticket);
/* Of a lease whose ticket is in use. */
struct madkv_lease_status store_lease_status(const struct store_ticket *ticket);
/* Ends the watch, or releases the lease, and no result follows. It ignores a ticket out of use. */
void store_drop(struct store_ticket *ticket);

/* Returns the outcome, unless it is MADKV_HUNG_UP: lack of memory ends the program. */
enum madkv_outcome store_survive(enum madkv_outcome outcome);

#endif
