/* The calls of deals (wire/deal.h) on a partition, by the rules of server/kv_deals.h. One thread,
 * the applier's. */
#ifndef MADKV_SERVER_KV_DEAL_H
#define MADKV_SERVER_KV_DEAL_H

#include "server/kv_check.h"

/* Whether the command, or LOOK, has to wait for a deal that keeps one of its keys. */
bool kv_deal_blocks(const struct kv_deals *deals, const struct wire_check *check);

/* Writes what the part was kept for, as END with yes does. room: scratch. */
void kv_deal_write_part(struct kv_store *store, const struct kv_kept *kept,
                        struct wire_writer *room);

/* What the calls work on. */
struct kv_dealing {
    struct kv_store *store;     /* pairs and deals */
    struct kv_check_room *room; /* scratch */
    struct wire_check *part;    /* the own part of the call at hand, as it was decoded */
    uint32_t partition;         /* which this is */
    uint64_t version;           /* of what the call writes */
    bool is_held;               /* a key of the part is being handed to another partition */
};

/* Each appends the answer to a call that decodes. Where the status is not OK nothing has changed
 * and there is no answer; then it is one that is not remembered for the call (smr/machine.h). */
enum wire_status kv_deal_try(const struct kv_dealing *self, struct span body,
                             struct wire_writer *answer);
enum wire_status kv_deal_decide(const struct kv_dealing *self, struct span body,
                                struct wire_writer *answer);
void kv_deal_end(const struct kv_dealing *self, struct span body, struct wire_writer *answer);
/* place: in the log. */
void kv_deal_begin(const struct kv_dealing *self, uint64_t place, struct span body,
                   struct wire_writer *answer);
void kv_deal_forget(const struct kv_dealing *self, struct span body, struct wire_writer *answer);
void kv_deal_how(const struct kv_dealing *self, struct span body, struct wire_writer *answer);
void kv_deal_list(const struct kv_dealing *self, struct wire_writer *answer);

#endif
