/* Which partition owns a key, and which of its replicas leads. One thread, which waits for the
 * answers. */
#ifndef MADKV_CLIENT_WHERE_H
#define MADKV_CLIENT_WHERE_H

#include "client/madkv.h"
#include "wire/base/limits.h"
#include "wire/log/message.h"

/* Timeout for the managers, and then for the replicas, if the service was opened without one. */
#define WHERE_WAIT_MS 2000
/* "s0 s0.1 127.0.0.1:3777" */
#define WHERE_TEXT_BYTES (2 * WIRE_NODE_TEXT_MAX + WIRE_ADDRESS_TEXT_MAX)

struct where_place {
    char partition[WIRE_NODE_TEXT_MAX]; /* s0 */
    char leader[WIRE_NODE_TEXT_MAX];    /* s0.1; empty: none answers, not even through a follower */
    char address[WIRE_ADDRESS_TEXT_MAX]; /* the leader's */
    char text[WHERE_TEXT_BYTES];         /* all three; null for a missing leader */
};

/* Fills in *place. Returns NULL, or why the partition is not known. Without managers it gives the
 * servers' own partition, and only a call on the key shows whether they own it. */
const char *where_find(const struct madkv *kv, int64_t timeout_ms, struct span key,
                       struct where_place *place);

#endif
