#include "client/http/consul/view.h"

#include <assert.h>
#include <stdlib.h>

#include "wire/base/limits.h"
#include "wire/base/pack.h"

struct name {
    size_t size;                       /* bytes */
    uint8_t bytes[WIRE_KEY_BYTES_MAX]; /* a whole key of MadKV */
};

struct content {
    struct buf *value; /* NULL: the key is absent; owned */
    uint64_t ttl_ms;   /* of a write */
    bool is_written;   /* the commit must store it */
};

struct slot {
    struct content content; /* as the writes have left it */
    bool is_fetched;        /* the store has told its value */
    bool is_missed;         /* it is in view->missed */
    size_t size;            /* of the key */
    uint8_t key[];          /* whole */
};

struct undo {
    struct slot *slot;     /* that was written */
    struct content before; /* its content until then */
};

struct view_page {
    struct name prefix, after; /* as of struct view_range, but whole keys */
    size_t skipped;            /* bytes of a key before its rest */
    size_t limit, count;       /* of stored keys */
    bool keys_only;            /* as of struct view_range */
    const struct slot *last;   /* of the stored keys */
    struct view_page *next;    /* NULL: it is the oldest */
};

/* Each writer is an array of the named type. */
struct view {
    const char *prefix;         /* of all keys */
    struct wire_writer slots;   /* struct slot *, in the order of their keys; owned */
    struct wire_writer undos;   /* struct undo, oldest first */
    struct wire_writer missed;  /* struct madkv_bytes, which point into slots */
    struct view_page *pages;    /* that were fetched; owned */
    struct view_page *fetching; /* the first range that was missed; NULL: none; owned */
    size_t miss_count;          /* of keys and ranges, with repetitions */
};

static struct slot **slots_of(const struct view *self)
{
    return (struct slot **)(void *)self->slots.data;
}

static size_t slot_count(const struct view *self)
{
    return self->slots.size / sizeof(struct slot *);
}

static struct span key_of(const struct slot *slot)
{
    return span_of(slot->key, slot->size);
}

static struct span spell(const struct view *self, const char *folder, struct span rest,
                         struct name *name)
{
    const struct span parts[] = {span_text(self->prefix), span_text(folder), rest};
    name->size = 0;
    for (const struct span *part = parts; part < parts + 3; part++) {
        assert(name->size + part->size <= sizeof name->bytes);
        if (part->size > 0)
            memcpy(name->bytes + name->size, part->data, part->size);
        name->size += part->size;
    }
    return span_of(name->bytes, name->size);
}

/* Counts the slots below the key, and with `or_equal` also its own. */
static size_t count_below(const struct view *self, struct span key, bool or_equal)
{
    size_t low = 0, high = slot_count(self);
    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (span_compare(key_of(slots_of(self)[middle]), key) < (int)or_equal)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct slot *find_or_add(struct view *self, struct span key)
{
    const size_t at = count_below(self, key, false), count = slot_count(self);
    if (at < count && span_equal(key_of(slots_of(self)[at]), key))
        return slots_of(self)[at];
    struct slot *slot = wire_calloc(1, sizeof *slot + key.size);
    slot->size = key.size;
    memcpy(slot->key, key.data, key.size);
    wire_write_raw(&self->slots, span_of(&slot, sizeof(struct slot *)));
    memmove(slots_of(self) + at + 1, slots_of(self) + at, (count - at) * sizeof(struct slot *));
    slots_of(self)[at] = slot;
    return slot;
}

struct view *view_new(const char *prefix)
{
    struct view *self = wire_calloc(1, sizeof *self);
    self->prefix = prefix;
    return self;
}

void view_free(struct view **view)
{
    struct view *self = *view;
    if (self == NULL)
        return;
    view_undo(self, 0);
    for (size_t i = 0; i < slot_count(self); i++) {
        buf_unref(&slots_of(self)[i]->content.value);
        free(slots_of(self)[i]);
    }
    for (struct view_page *page = self->pages, *next; page != NULL; page = next) {
        next = page->next;
        free(page);
    }
    free(self->fetching);
    wire_writer_free(&self->slots);
    wire_writer_free(&self->undos);
    wire_writer_free(&self->missed);
    free(self);
    *view = NULL;
}

/* --- for the rules ---------------------------------------------------------------------------- */

bool view_get(struct view *self, const char *folder, struct span rest, struct span *value)
{
    struct name name;
    struct slot *slot = find_or_add(self, spell(self, folder, rest, &name));
    if (!slot->is_fetched && !slot->content.is_written) {
        const struct madkv_bytes key = {(const char *)slot->key, slot->size};
        if (!slot->is_missed)
            wire_write_raw(&self->missed, span_of(&key, sizeof key));
        slot->is_missed = true;
        self->miss_count++;
    }
    *value = buf_span(slot->content.value);
    return slot->content.value != NULL;
}

void view_put(struct view *self, const char *folder, struct span rest, struct buf *value,
              uint64_t ttl_ms)
{
    struct name name;
    struct slot *slot = find_or_add(self, spell(self, folder, rest, &name));
    const struct undo undo = {slot, slot->content};
    wire_write_raw(&self->undos, span_of(&undo, sizeof undo));
    slot->content = (struct content){value, ttl_ms, true};
}

const struct view_page *view_scan(struct view *self, const struct view_range *range)
{
    struct view_page sought = {.limit = range->limit, .keys_only = range->keys_only};
    const struct span prefix = spell(self, range->folder, range->prefix, &sought.prefix);
    sought.skipped = prefix.size - range->prefix.size;
    if (range->after.size > 0)
        spell(self, range->folder, range->after, &sought.after);
    for (const struct view_page *page = self->pages; page != NULL; page = page->next)
        if (page->limit == sought.limit && page->keys_only == sought.keys_only &&
            memcmp(&page->prefix, &sought.prefix, sizeof(size_t) + prefix.size) == 0 &&
            memcmp(&page->after, &sought.after, sizeof(size_t) + sought.after.size) == 0)
            return page;
    if (self->fetching == NULL)
        self->fetching = memcpy(wire_alloc(sizeof sought), &sought, sizeof sought);
    self->miss_count++;
    return NULL;
}

bool view_next(const struct view *self, const struct view_page *page, struct span *rest)
{
    if (page == NULL)
        return false;
    const struct span prefix = span_of(page->prefix.bytes, page->prefix.size);
    size_t at = count_below(self, prefix, false);
    if (rest->data != NULL) /* it points into a slot's key */
        at = count_below(self, span_of(rest->data - page->skipped, rest->size + page->skipped),
                         true);
    else if (page->after.size > 0)
        at = count_below(self, span_of(page->after.bytes, page->after.size), true);
    for (; at < slot_count(self); at++) {
        const struct slot *slot = slots_of(self)[at];
        if (!span_begins(key_of(slot), prefix) ||
            (page->count == page->limit && span_compare(key_of(slot), key_of(page->last)) > 0))
            break;
        if (slot->content.value != NULL) {
            *rest = span_of(slot->key + page->skipped, slot->size - page->skipped);
            return true;
        }
    }
    return false;
}

struct span view_page_end(const struct view_page *page)
{
    if (page == NULL || page->count < page->limit)
        return span_of(NULL, 0);
    return span_of(page->last->key + page->skipped, page->last->size - page->skipped);
}

size_t view_miss_count(const struct view *self)
{
    return self->miss_count;
}

size_t view_write_count(const struct view *self)
{
    return self->undos.size / sizeof(struct undo);
}

void view_undo(struct view *self, size_t count)
{
    for (size_t i = view_write_count(self); i > count; i--) {
        const struct undo *undo = (const struct undo *)(void *)self->undos.data + i - 1;
        buf_unref(&undo->slot->content.value);
        undo->slot->content = undo->before;
    }
    self->undos.size = count * sizeof(struct undo);
}

/* --- for the caller that talks to the store --------------------------------------------------- */

bool view_missed_range(const struct view *self, struct madkv_range *range)
{
    const struct view_page *page = self->fetching;
    if (page != NULL)
        *range = (struct madkv_range){.prefix = page->prefix.bytes,
                                      .prefix_size = page->prefix.size,
                                      .after = page->after.bytes,
                                      .after_size = page->after.size,
                                      .limit = page->limit,
                                      .keys_only = page->keys_only};
    return page != NULL;
}

const struct madkv_bytes *view_missed_keys(const struct view *self, size_t *count)
{
    *count = self->missed.size / sizeof(struct madkv_bytes);
    return (const struct madkv_bytes *)(void *)self->missed.data;
}

void view_take(struct view *self, struct span key, struct span value)
{
    struct slot *slot = find_or_add(self, key);
    assert(view_write_count(self) == 0);
    if (!slot->is_fetched) {
        buf_unref(&slot->content.value);
        slot->content.value = buf_copy(value);
        slot->is_fetched = self->fetching == NULL || !self->fetching->keys_only;
    }
    if (self->fetching != NULL) {
        self->fetching->count++;
        self->fetching->last = slot;
    }
}

void view_end_fetch(struct view *self)
{
    size_t count;
    const struct madkv_bytes *keys = view_missed_keys(self, &count);
    for (size_t i = 0; i < count; i++) {
        struct slot *slot = find_or_add(self, span_of(keys[i].data, keys[i].size));
        slot->is_missed = false;
        slot->is_fetched |= self->fetching == NULL;
    }
    if (self->fetching != NULL) {
        self->fetching->next = self->pages;
        self->pages = self->fetching;
    }
    self->fetching = NULL;
    self->missed.size = self->miss_count = 0;
}

bool view_next_write(const struct view *self, size_t *position, struct madkv_effect *write)
{
    while (*position < slot_count(self) && !slots_of(self)[*position]->content.is_written)
        ++*position;
    if (*position == slot_count(self))
        return false;
    const struct slot *slot = slots_of(self)[(*position)++];
    const struct span value = buf_span(slot->content.value);
    *write = (struct madkv_effect){.kind = slot->content.value ? MADKV_DO_PUT : MADKV_DO_DELETE,
                                   .key = slot->key,
                                   .key_size = slot->size,
                                   .value = value.data,
                                   .value_size = value.size,
                                   .life_ms = slot->content.ttl_ms};
    return true;
}
