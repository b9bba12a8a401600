/* Tells the API whether a call involves other partitions (reach in smr/machine.h). */
#ifndef MADKV_SERVER_KV_REACH_H
#define MADKV_SERVER_KV_REACH_H

#include "server/store/kv_share.h"
#include "smr/machine.h"

/* The *division* tells the API and the conductor which slots the partition owns, once the founded
 * table no longer does. It never leaves the process. */
struct kv_division {
    struct wire_slots owned; /* as in the share */
    uint64_t tags;           /* likewise; a number, so that there is no padding */
    uint64_t taking;         /* id of the move whose copies the partition collects; 0: none */
};

void kv_division_encode(const struct kv_share *share, struct wire_writer *out);
struct kv_division kv_division_decode(struct span bytes);

/* As in struct smr_machine_ops. */
enum smr_reach kv_reach(struct span body, uint32_t partitions, struct span division);

#endif
