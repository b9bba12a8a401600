/* Answers READ and READ_PART (wire/kv/snapshot.h). One thread, the applier's. */
#ifndef MADKV_SERVER_KV_READ_H
#define MADKV_SERVER_KV_READ_H

#include "server/machine/kv_check.h"
#include "server/machine/kv_contenders.h"
#include "wire/kv/kv.h"

struct kv_reading {
    struct kv_store *store;
    const struct kv_contenders *contenders;
    struct kv_check_room *room;      /* scratch */
    const struct wire_kv_call *call; /* the partition owns its keys */
    const struct wire_check *check;  /* of the call */
    uint64_t since_ms;               /* log time when it came; 0: it came through the log */
};

/* Returns WIRE_STATUS_OK and appends the answer, or SMR_NOT_NOW: the call waits for an END. */
enum wire_status kv_read(const struct kv_reading *self, struct wire_writer *answer);

#endif
