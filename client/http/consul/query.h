/* Serves one request to Consul's routes: runs its task, blocks if it asks for that, and replies.
 *
 * A blocking query begins to listen for changes before it reads. So it misses none between its read
 * and its sleep. */
#ifndef MADKV_CONSUL_QUERY_H
#define MADKV_CONSUL_QUERY_H

#include "client/http/consul/task.h"
#include "client/http/request.h"

/* Takes over the task. The first call sets front->queries, so an unused port costs the cluster
 * nothing. */
void query_begin(struct request *request, struct task *task);
/* All requests must have ended, and the store must be gone. It ignores NULL. */
void queries_free(struct queries **queries);

#endif
