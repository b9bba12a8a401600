/* Whether other partitions have to do with a key-value call (smr/machine.h, reach). Any thread. */
#ifndef MADKV_SERVER_KV_REACH_H
#define MADKV_SERVER_KV_REACH_H

#include "smr/machine.h"

enum smr_reach kv_reach(struct span body, uint32_t partitions);

#endif
