/* Serves a request by one call of the store, and cancels the call if the client leaves. */
#ifndef MADKV_HTTP_CALL_H
#define MADKV_HTTP_CALL_H

#include "client/http/request.h"

/* A file that needs more state makes this the first member of its own struct. */
struct call {
    struct request *request;    /* its owner; it frees the call */
    struct store_ticket ticket; /* of the call in flight */
    /* Gets a result that is MADKV_OK, and replies or begins another call. */
    void (*answer)(struct call *self, const struct madkv_result *result);
    const char *advice; /* follows the message if the store refuses the call; NULL: nothing */
    bool is_cancelled;  /* the client has left */
};

/* Returns `size` bytes that begin with the call and are zero otherwise. The caller then begins a
 * call on ticket.kv, and passes the outcome to request_expect. */
void *call_new(struct request *request, size_t size,
               void (*answer)(struct call *self, const struct madkv_result *result));
/* Begins to read one key, whose item the answer takes with madkv_next_item. */
void call_read(struct call *self, struct span key);

#endif
