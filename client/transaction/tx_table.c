#include "client/transaction/tx_table.h"

#include <stdlib.h>
#include "wire/base/hash.h"

struct tx_entry *tx_table_find(const struct tx_table *self, struct span name, bool is_range)
{
    const uint64_t hash = wire_hash(name);
    for (size_t i = 0; i < self->count; i++) {
        struct tx_entry *entry = &self->entries[i];
        if (entry->hash == hash && entry->is_range == is_range &&
            span_equal(buf_span(entry->name), name))
            return entry;
    }
    return NULL;
}

struct tx_entry *tx_table_append(struct tx_table *self, struct span name, bool is_range)
{
    if (self->count == self->capacity) {
        const size_t capacity = 2 * self->capacity + 4;
        self->entries = wire_realloc(self->entries, capacity * sizeof *self->entries);
        self->capacity = capacity;
    }
    self->entries[self->count] =
        (struct tx_entry){.hash = wire_hash(name), .name = buf_copy(name), .is_range = is_range};
    return &self->entries[self->count++];
}

struct tx_entry *tx_table_add(struct tx_table *self, struct span name, bool is_range)
{
    struct tx_entry *entry = tx_table_find(self, name, is_range);
    return entry != NULL ? entry : tx_table_append(self, name, is_range);
}

void tx_table_cut(struct tx_table *self, size_t count)
{
    while (self->count > count) {
        struct tx_entry *last = &self->entries[--self->count];
        buf_unref(&last->name);
        buf_unref(&last->value);
        buf_unref(&last->key);
    }
}

void tx_table_free(struct tx_table *self)
{
    tx_table_cut(self, 0);
    free(self->entries);
    *self = (struct tx_table){0};
}

void tx_entry_set(struct tx_entry *entry, struct span value)
{
    struct buf *old = entry->value;
    entry->value = buf_copy(value);
    buf_unref(&old);
}
