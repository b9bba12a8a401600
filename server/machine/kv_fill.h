/* FILL on a store: what a restore writes (wire/kv/fill.h). One thread, the applier's. */
#ifndef MADKV_SERVER_KV_FILL_H
#define MADKV_SERVER_KV_FILL_H

#include "server/store/kv_store.h"
#include "wire/kv/fill.h"

/* place: of the command in the log. room: scratch, for values with their heads. */
enum wire_fill_outcome kv_fill_run(struct kv_store *store, uint64_t place,
                                   const struct wire_fill *fill, struct wire_writer *room);

#endif
