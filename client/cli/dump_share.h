/* For a dump through --server_addrs: those servers may be one partition of several. One thread. */
#ifndef MADKV_CLIENT_DUMP_SHARE_H
#define MADKV_CLIENT_DUMP_SHARE_H

#include "client/madkv.h"

struct dump_share {
    uint32_t partition;     /* of the servers */
    uint32_t missing_slots; /* hash slots that they do not own */
};

/* Asks the servers in `options`, those of kv, for their share, and makes kv call their partition
 * from now on. Returns NULL, or what is wrong. Servers that report no slots count as a whole
 * service. */
const char *dump_share_find(struct madkv *kv, const struct madkv_options *options,
                            struct dump_share *share);

/* Returns the exit status of a command that has listed the pairs of that share. Says so if they are
 * only a part of the cluster's. */
int dump_share_judge(const struct dump_share *share);

#endif
