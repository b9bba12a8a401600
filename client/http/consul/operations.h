/* The verbs of Consul's transactions. A plain write is one such operation. The module is pure. */
#ifndef MADKV_CONSUL_OPERATIONS_H
#define MADKV_CONSUL_OPERATIONS_H

#include "client/http/consul/entries.h"

/* Runs a TASK_WRITE or a TASK_TXN. Either all of its operations take effect, or none. */
void operations_run(struct run *run);

#endif
