#include "server/store/kv_due.h"

#include <stdlib.h>
#include "wire/base/buf.h"

static int entry_compare(const struct kv_due_entry *a, const struct kv_due_entry *b)
{
    if (a->expiry != b->expiry)
        return a->expiry < b->expiry ? -1 : 1;
    return span_compare(a->key, b->key);
}

/* The _STATIC variants of these macros need __unused, which not every libbsd defines. */
RB_PROTOTYPE(kv_due_root, kv_due_entry, link, entry_compare)
RB_GENERATE(kv_due_root, kv_due_entry, link, entry_compare)

void kv_due_clear(struct kv_due *self)
{
    struct kv_due_entry *entry;
    while ((entry = RB_MIN(kv_due_root, &self->root)) != NULL) {
        RB_REMOVE(kv_due_root, &self->root, entry);
        free(entry);
    }
    *self = (struct kv_due){.bytes_max = self->bytes_max};
}

static struct kv_due_entry *entry_new(struct span key)
{
    struct kv_due_entry *entry = wire_alloc(sizeof *entry + key.size);
    memcpy(entry->bytes, key.data, key.size);
    entry->key = span_of(entry->bytes, key.size);
    return entry;
}

static size_t entry_bytes(const struct kv_due_entry *entry)
{
    enum { MALLOC_BYTES = 16 }; /* beside each allocation, on average */
    return sizeof *entry + entry->key.size + MALLOC_BYTES;
}

static void take_out(struct kv_due *self, struct kv_due_entry *entry)
{
    RB_REMOVE(kv_due_root, &self->root, entry);
    self->count--;
    self->bytes -= entry_bytes(entry);
}

static void drop_last(struct kv_due *self)
{
    struct kv_due_entry *entry = RB_MAX(kv_due_root, &self->root);
    self->dropped = entry->expiry;
    take_out(self, entry);
    free(entry);
}

/* Takes the entry out of the tree; NULL: there is none. */
static struct kv_due_entry *take(struct kv_due *self, struct span key, uint64_t expiry)
{
    struct kv_due_entry probe = {.expiry = expiry, .key = key};
    struct kv_due_entry *entry = RB_FIND(kv_due_root, &self->root, &probe);
    if (entry != NULL)
        take_out(self, entry);
    return entry;
}

void kv_due_move(struct kv_due *self, struct span key, uint64_t from, uint64_t to)
{
    struct kv_due_entry *entry = from == 0 || from == to ? NULL : take(self, key, from);
    if (to == 0 || (self->dropped != 0 && to > self->dropped)) {
        free(entry);
        return;
    }
    if (entry == NULL)
        entry = entry_new(key);
    entry->expiry = to;
    if (RB_INSERT(kv_due_root, &self->root, entry) != NULL) {
        free(entry);
        return;
    }
    self->count++;
    self->bytes += entry_bytes(entry);
    while (self->bytes > self->bytes_max)
        drop_last(self);
}

/* The tree's macros take no const root, although a search changes nothing. */
const struct kv_due_entry *kv_due_first(const struct kv_due *self)
{
    return RB_MIN(kv_due_root, (struct kv_due_root *)&self->root);
}

const struct kv_due_entry *kv_due_next(const struct kv_due_entry *entry)
{
    return RB_NEXT(kv_due_root, NULL, (struct kv_due_entry *)entry);
}

const struct kv_due_entry *kv_due_behind(const struct kv_due *self, uint64_t expiry,
                                         struct span key)
{
    struct kv_due_entry probe = {.expiry = expiry, .key = key};
    const struct kv_due_entry *entry =
        RB_NFIND(kv_due_root, (struct kv_due_root *)&self->root, &probe);
    return entry != NULL && entry_compare(entry, &probe) == 0 ? kv_due_next(entry) : entry;
}
