/* The routes that read or write one key, or read a range. */
#ifndef MADKV_HTTP_KEYS_H
#define MADKV_HTTP_KEYS_H

#include "client/http/request.h"

void keys_get(struct request *request);
void keys_put(struct request *request);
void keys_delete(struct request *request);
void keys_add(struct request *request);
/* Replies with one page of a range. */
void keys_list(struct request *request);
/* Replies with the holder of a lock. */
void keys_get_holder(struct request *request);
/* Succeeds if the store answers a read. */
void keys_probe(struct request *request);

#endif
