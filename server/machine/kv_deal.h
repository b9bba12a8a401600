/* Applies the steps of two-phase commit (wire/kv/deal.h) to a partition's state, by the rules of
 * server/store/kv_deals.h. One thread, the applier's. */
#ifndef MADKV_SERVER_KV_DEAL_H
#define MADKV_SERVER_KV_DEAL_H

#include "server/machine/kv_check.h"

/* Returns true if a key of the CHECK, LOOK or part is locked against it. */
bool kv_deal_blocks(struct kv_store *store, const struct wire_check *check);

/* Applies the writes of a prepared part, as a commit does. room: scratch. */
void kv_deal_write_part(struct kv_store *store, const struct kv_prepared *prepared,
                        struct wire_writer *room);

/* The context of a step. */
struct kv_dealing {
    struct kv_store *store;       /* pairs and deals */
    struct kv_check_room *room;   /* scratch */
    struct wire_check *part;      /* this partition's part of TRY or DECIDE, decoded */
    uint32_t partition;           /* this partition */
    wire_incarnation incarnation; /* of that partition */
    uint64_t version;             /* of what the call writes */
    bool is_held;                 /* a key of the part is being handed to another partition */
};

/* Each takes a well-formed body, and appends the answer. A status other than OK means that nothing
 * has changed, and the session table does not remember it (smr/machine.h). */
enum wire_status kv_deal_try(const struct kv_dealing *self, struct span body,
                             struct wire_writer *answer);
enum wire_status kv_deal_decide(const struct kv_dealing *self, struct span body,
                                struct wire_writer *answer);
void kv_deal_end(const struct kv_dealing *self, struct span body, struct wire_writer *answer);
/* place: in the log. */
void kv_deal_begin(const struct kv_dealing *self, uint64_t place, struct span body,
                   struct wire_writer *answer);
void kv_deal_forget(const struct kv_dealing *self, struct span body, struct wire_writer *answer);
void kv_deal_fence(const struct kv_dealing *self, struct span body, struct wire_writer *answer);
void kv_deal_how(const struct kv_dealing *self, struct span body, struct wire_writer *answer);
void kv_deal_list(const struct kv_dealing *self, struct wire_writer *answer);

#endif
