/* Counts the CHECKs and LOOKs whose keys lie in several hash slots. With more partitions they may
 * become distributed transactions, so `madkv-admin partitions` shows the count before it begins.
 *
 * It is not replicated state: a replica counts the calls that it has applied or answered itself.
 * One thread, the applier's. */
#ifndef MADKV_SERVER_KV_PARTING_H
#define MADKV_SERVER_KV_PARTING_H

#include "wire/kv/check.h"

enum { KV_PARTING_MINUTES = 60 };

/* Zero-initialised has counted nothing. */
struct kv_parting {
    struct kv_parting_minute {
        uint64_t minute;           /* of log time */
        uint64_t calls;            /* whose keys lie in several slots under the cluster's rule */
        uint64_t tagged;           /* those of them that tags would not keep together */
    } minutes[KV_PARTING_MINUTES]; /* by minute, modulo their number */
};

/* tags: the cluster's rule. now_ms: log time. */
void kv_parting_count(struct kv_parting *self, const struct wire_check *check, bool tags,
                      uint64_t now_ms);
/* Appends kv.parting_calls and kv.parting_calls_tagged. */
void kv_parting_figures(const struct kv_parting *self, uint64_t now_ms, struct wire_writer *out);

#endif
