/* The route of one-shot transactions. It reads their JSON, and refuses each field that it does not
 * know: a misspelt condition must not let a write pass.
 *
 *     {"if":   [{"key": "a", "version": "7"}, {"key": "b", "exists": false}],
 *      "then": [{"op": "put", "key": "b", "value": "x", "ttl_ms": 5000}]} */
#ifndef MADKV_HTTP_TXN_H
#define MADKV_HTTP_TXN_H

#include "client/http/request.h"

void txn_run(struct request *request);

#endif
