#include "smr/memory/memory_base.h"

#include <assert.h>
#include <stdlib.h>
#include "smr/machine.h"

enum { CHANGE_BYTES_MIN = 1536 }; /* as the older store of a real base counts */

struct pair {
    struct buf *key;   /* owned */
    struct buf *value; /* owned; in a checkpoint NULL: remove the key */
    bool damaged;      /* its checksum does not fit */
    bool hidden;       /* the index above it is damaged, so that nobody finds it */
};

struct pairs {
    struct pair *at; /* ascending by key */
    size_t count;    /* how many */
    size_t capacity; /* room */
};

struct memory_base {
    struct pairs pairs;  /* durable */
    struct buf *image;   /* durable; NULL: none yet */
    struct pairs staged; /* durable: the snapshot that takes shape */
    struct buf *mark;    /* durable: how far it has; NULL: nothing is staged */
    struct pairs begun;  /* of the checkpoint or stage in the making, in the order put */
    struct pairs expiries; /* durable: the expiry index, with keys as of index_key ... */
    bool has_index;        /* ... if there is one */
    const struct smr_expiry_changes *changes; /* of the next checkpoint, or NULL */
    bool open;           /* there is one */
    bool afresh;         /* it is a stage, and begins with nothing */
    bool full;           /* commits find no room */
    bool is_crowded;     /* stages find no room until files that were set aside are removed */
    bool has_made_room;  /* `discard` has removed them */
    unsigned fillings;   /* how often that began; in a view: until it was opened */
    const struct memory_base *of; /* of a view: what it shows */
    bool image_damaged;  /* its checksum does not fit */
    bool *lost;          /* what was damaged has been read, of the base or of a view of it */
    bool is_discarded;   /* it is lost because a snapshot needed its room */
    bool own_lost;       /* of the base; a view points to it */
};

static void append(struct pairs *pairs, struct pair pair)
{
    if (pairs->count == pairs->capacity) {
        pairs->capacity = pairs->capacity == 0 ? 16 : pairs->capacity * 2;
        pairs->at = wire_realloc(pairs->at, pairs->capacity * sizeof *pairs->at);
    }
    pairs->at[pairs->count++] = pair;
}

static void empty(struct pairs *pairs)
{
    for (size_t i = 0; i < pairs->count; i++) {
        buf_unref(&pairs->at[i].key);
        buf_unref(&pairs->at[i].value);
    }
    pairs->count = 0;
}

/* Index of the first pair whose key is not below; with `after`, above. */
static size_t seek(const struct pairs *pairs, struct span key, bool after)
{
    size_t low = 0, high = pairs->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = span_compare(buf_span(pairs->at[middle].key), key);
        if (order < 0 || (order == 0 && after))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool holds(const struct pairs *pairs, size_t at, struct span key)
{
    return at < pairs->count && span_equal(buf_span(pairs->at[at].key), key);
}

static struct buf *memory_get(void *self, struct span key)
{
    struct memory_base *base = self;
    size_t at = seek(&base->pairs, key, false);
    if (!holds(&base->pairs, at, key))
        return NULL;
    const struct pair *pair = &base->pairs.at[at];
    *base->lost |= pair->damaged || pair->hidden;
    return pair->damaged || pair->hidden ? NULL : buf_ref(pair->value);
}

static struct smr_weight memory_weigh(void *self, struct span key)
{
    struct buf *value = memory_get(self, key);
    struct smr_weight weight = smr_weight_of(buf_span(value), smr_pair_hash(key, buf_span(value)));
    buf_unref(&value);
    return weight;
}

/* Of a view a hidden pair is left out; see smr_memory_base_hide for the base itself. */
static void memory_scan(void *self, struct span from, bool after, smr_base_visit *visit,
                        void *context)
{
    struct memory_base *base = self;
    for (size_t i = seek(&base->pairs, from, after); i < base->pairs.count; i++) {
        const struct pair *pair = &base->pairs.at[i];
        if (pair->hidden && base->of != NULL)
            continue;
        *base->lost |= pair->damaged || pair->hidden;
        if (pair->damaged || pair->hidden || !visit(context, buf_span(pair->key), buf_span(pair->value)))
            return;
    }
}

static void memory_scan_reverse(void *self, struct span from, bool after, smr_base_skip *skip, smr_base_visit *visit,
                                void *context)
{
    struct memory_base *base = self;
    for (size_t i = seek(&base->pairs, from, !after); i-- > 0;) {
        const struct pair *pair = &base->pairs.at[i];
        const struct span key = buf_span(pair->key);
        *base->lost |= pair->damaged || pair->hidden;
        if (pair->damaged || pair->hidden || !(skip(context, key) || visit(context, key, buf_span(pair->value))))
            return;
    }
}

static struct buf *memory_image(void *self)
{
    struct memory_base *base = self;
    *base->lost |= base->image_damaged;
    return base->image_damaged ? NULL : buf_ref(base->image);
}

static void memory_begin(void *self)
{
    struct memory_base *base = self;
    assert(!base->open);
    base->open = true;
    base->afresh = false;
}

static void memory_put(void *self, struct span key, struct span value)
{
    struct memory_base *base = self;
    assert(base->open);
    append(&base->begun, (struct pair){.key = buf_copy(key),
                                       .value = value.size == 0 ? NULL : buf_copy(value)});
}

static void store(struct pairs *pairs, struct pair *pair)
{
    size_t at = seek(pairs, buf_span(pair->key), false);
    bool there = holds(pairs, at, buf_span(pair->key));
    if (pair->value == NULL && !there)
        return;
    if (!there) {
        append(pairs, (struct pair){0});
        memmove(pairs->at + at + 1, pairs->at + at, (pairs->count - 1 - at) * sizeof *pairs->at);
        pairs->at[at] = (struct pair){.key = buf_ref(pair->key), .value = buf_ref(pair->value)};
        return;
    }
    buf_unref(&pairs->at[at].value);
    pairs->at[at].value = buf_ref(pair->value);
    pairs->at[at].damaged = pairs->at[at].hidden = false;
    if (pair->value != NULL)
        return;
    buf_unref(&pairs->at[at].key);
    memmove(pairs->at + at, pairs->at + at + 1, (pairs->count - 1 - at) * sizeof *pairs->at);
    pairs->count--;
}

/* Moves what was begun to where it belongs; the text beside it is replaced with it. */
static enum wire_error end(struct memory_base *base, struct pairs *pairs, struct buf **beside,
                           struct span text)
{
    assert(base->open);
    base->open = false;
    if (base->full || (base->is_crowded && pairs == &base->staged)) {
        empty(&base->begun);
        return WIRE_FULL;
    }
    if (base->afresh)
        empty(pairs);
    for (size_t i = 0; i < base->begun.count; i++)
        store(pairs, &base->begun.at[i]);
    empty(&base->begun);
    buf_unref(beside);
    *beside = buf_copy(text);
    return WIRE_OK;
}

/* Returns bytes that sort as the entry does. */
static struct buf *index_key(struct smr_expiry entry)
{
    struct wire_writer bytes = {0};
    for (int shift = 56; shift >= 0; shift -= 8)
        wire_write_raw(&bytes, span_of(&(uint8_t){(uint8_t)(entry.time_ms >> shift)}, 1));
    wire_write_raw(&bytes, entry.key);
    struct buf *key = buf_copy(wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    return key;
}

static void add_or_remove(struct pairs *index, struct smr_expiry entry)
{
    struct pair pair = {.key = index_key(entry)};
    pair.value = holds(index, seek(index, buf_span(pair.key), false), buf_span(pair.key)) ? NULL : pair.key;
    store(index, &pair);
    buf_unref(&pair.key);
}

/* As a real base, it trusts the announced changes, and reads the pairs only if it had no index. */
static void update_index(struct memory_base *base)
{
    const struct smr_expiry_changes *changes = base->changes;
    bool builds = changes != NULL && !base->has_index && !changes->had_none;
    if (!base->has_index)
        empty(&base->expiries);
    base->has_index = changes != NULL;
    for (size_t i = 0; changes != NULL && !builds && i < changes->count; i++)
        add_or_remove(&base->expiries, changes->entries[i].entry);
    for (size_t i = 0; builds && i < base->pairs.count; i++) {
        struct smr_expiry entry = {changes->time_of(buf_span(base->pairs.at[i].value)), buf_span(base->pairs.at[i].key)};
        if (entry.time_ms != 0)
            add_or_remove(&base->expiries, entry);
    }
}

static void memory_announce_expiries(void *self, const struct smr_expiry_changes *changes)
{
    ((struct memory_base *)self)->changes = changes;
}

static bool memory_scan_expiries(void *self, struct smr_expiry after, smr_expiry_visit *visit, void *context)
{
    const struct memory_base *base = self;
    struct buf *from = index_key(after);
    bool goes_on = base->has_index;
    for (size_t i = seek(&base->expiries, buf_span(from), true); goes_on && i < base->expiries.count; i++) {
        const struct span bytes = buf_span(base->expiries.at[i].key);
        struct smr_expiry entry = {.key = span_of(bytes.data + sizeof(uint64_t), bytes.size - sizeof(uint64_t))};
        for (const uint8_t *at = bytes.data; at < entry.key.data; at++)
            entry.time_ms = entry.time_ms << 8 | *at;
        goes_on = visit(context, entry, true);
    }
    buf_unref(&from);
    return base->has_index;
}

static enum wire_error memory_commit(void *self, struct span image)
{
    struct memory_base *base = self;
    enum wire_error error = end(base, &base->pairs, &base->image, image);
    if (error == WIRE_OK)
        base->image_damaged = base->is_crowded = false;
    if (error == WIRE_OK)
        update_index(base);
    base->changes = NULL;
    return error;
}

/* --- snapshots ---------------------------------------------------------------------------------- */

static void memory_stage(void *self, bool afresh)
{
    memory_begin(self);
    ((struct memory_base *)self)->afresh = afresh;
}

static enum wire_error memory_stage_commit(void *self, struct span mark)
{
    struct memory_base *base = self;
    return end(base, &base->staged, &base->mark, mark);
}

static struct buf *memory_staged(void *self)
{
    return buf_ref(((struct memory_base *)self)->mark);
}

static void memory_unstage(void *self)
{
    struct memory_base *base = self;
    assert(!base->open);
    empty(&base->staged);
    buf_unref(&base->mark);
}

static enum wire_error memory_install(void *self, struct span image)
{
    struct memory_base *base = self;
    assert(!base->open && base->mark != NULL);
    if (base->full)
        return WIRE_FULL;
    struct pairs old = base->pairs;
    base->pairs = base->staged;
    base->staged = old;
    buf_unref(&base->image);
    base->image = buf_copy(image);
    base->image_damaged = base->has_index = false;
    memory_unstage(base);
    return WIRE_OK;
}

static void memory_lose(void *self, const char *what)
{
    (void)what;
    *((struct memory_base *)self)->lost = true;
}

static void memory_discard(void *self, bool keeps_state)
{
    struct memory_base *base = self;
    base->is_discarded |= base->image != NULL && !keeps_state && !base->is_crowded;
    base->has_made_room |= base->is_crowded;
    base->is_crowded = false;
    *base->lost |= base->is_discarded;
}

/* A view shares the pairs' bytes. */
static void *memory_view_open(void *self)
{
    const struct memory_base *base = self;
    struct memory_base *view = wire_calloc(1, sizeof *view);
    for (size_t i = 0; i < base->pairs.count; i++)
        append(&view->pairs, (struct pair){.key = buf_ref(base->pairs.at[i].key),
                                           .value = buf_ref(base->pairs.at[i].value),
                                           .damaged = base->pairs.at[i].damaged,
                                           .hidden = base->pairs.at[i].hidden});
    view->image = buf_ref(base->image);
    view->image_damaged = base->image_damaged;
    view->lost = base->lost;
    view->of = base;
    view->fillings = base->fillings;
    return view;
}

static uint64_t memory_view_pairs(void *view)
{
    return ((const struct memory_base *)view)->pairs.count;
}

static uint64_t memory_view_bytes(void *view)
{
    const struct pairs *pairs = &((const struct memory_base *)view)->pairs;
    uint64_t bytes = 0;
    for (size_t i = 0; i < pairs->count; i++)
        bytes += pairs->at[i].key->size + pairs->at[i].value->size;
    return bytes;
}

static void release(struct memory_base *self)
{
    empty(&self->pairs);
    empty(&self->staged);
    empty(&self->begun);
    empty(&self->expiries);
    buf_unref(&self->image);
    buf_unref(&self->mark);
    free(self->pairs.at);
    free(self->staged.at);
    free(self->begun.at);
    free(self->expiries.at);
    free(self);
}

static uint64_t memory_need(void *self, size_t bytes, uint64_t *spare)
{
    (void)self;
    *spare = 0;
    return bytes;
}

static uint64_t memory_room(void *self)
{
    return ((const struct memory_base *)self)->full ? 0 : UINT64_MAX;
}

static bool memory_view_is_dear(void *view)
{
    return ((const struct memory_base *)view)->of->full;
}

static bool memory_view_starves(void *self)
{
    const struct memory_base *view = self;
    return view->of->full && view->of->fillings != view->fillings;
}

static void memory_view_close(void *view)
{
    release(view);
}

/* A test may call this base cold. */
static void memory_prefetch(void *self, const struct smr_lookup *lookups, size_t count)
{
    (void)self;
    assert(count <= SMR_PREFETCH_MAX);
    for (size_t i = 0; i < count; i++)
        assert(lookups[i].key.size <= WIRE_KEY_BYTES_MAX);
}

static const struct smr_base_ops memory_ops = {
    .get = memory_get,
    .weigh = memory_weigh,
    .prefetch = memory_prefetch,
    .scan = memory_scan,
    .scan_reverse = memory_scan_reverse,
    .scan_expiries = memory_scan_expiries,
    .image = memory_image,
    .announce_expiries = memory_announce_expiries,
    .begin = memory_begin,
    .put = memory_put,
    .commit = memory_commit,
    .stage = memory_stage,
    .stage_commit = memory_stage_commit,
    .staged = memory_staged,
    .install = memory_install,
    .unstage = memory_unstage,
    .discard = memory_discard,
    .need = memory_need,
    .room = memory_room,
    .lose = memory_lose,
    .view_open = memory_view_open,
    .view_image = memory_image,
    .view_pairs = memory_view_pairs,
    .view_bytes = memory_view_bytes,
    .view_scan = memory_scan,
    .view_is_dear = memory_view_is_dear,
    .view_starves = memory_view_starves,
    .view_close = memory_view_close,
};

struct smr_base smr_memory_base_new(void)
{
    struct memory_base *self = wire_calloc(1, sizeof *self);
    self->lost = &self->own_lost;
    return (struct smr_base){.ops = &memory_ops, .self = self, .traits.change_bytes_min = CHANGE_BYTES_MIN};
}

bool smr_memory_base_damage(struct smr_base base, unsigned place)
{
    assert(base.ops == &memory_ops);
    struct memory_base *self = base.self;
    if (place >= 1000) {
        self->image_damaged = self->image != NULL;
        return self->image_damaged;
    }
    if (self->pairs.count == 0)
        return false;
    struct pair *pair = &self->pairs.at[place * self->pairs.count / 1000];
    uint8_t *fill;
    struct buf *flipped = buf_new(pair->value->size, &fill);
    memcpy(fill, pair->value->data, pair->value->size);
    fill[0] ^= 1;
    buf_unref(&pair->value);
    pair->value = flipped;
    pair->damaged = true;
    return true;
}

bool smr_memory_base_hide(struct smr_base base, unsigned place)
{
    assert(base.ops == &memory_ops);
    struct memory_base *self = base.self;
    if (self->pairs.count > 0)
        self->pairs.at[place * self->pairs.count / 1000].hidden = true;
    return self->pairs.count > 0;
}

bool smr_memory_base_is_lost(struct smr_base base)
{
    assert(base.ops == &memory_ops);
    return *((struct memory_base *)base.self)->lost;
}

bool smr_memory_base_is_discarded(struct smr_base base)
{
    assert(base.ops == &memory_ops);
    return ((struct memory_base *)base.self)->is_discarded;
}

void smr_memory_base_crash(struct smr_base base)
{
    assert(base.ops == &memory_ops);
    struct memory_base *self = base.self;
    empty(&self->begun);
    self->changes = NULL;
    self->open = false;
}

void smr_memory_base_set_full(struct smr_base base, bool full)
{
    assert(base.ops == &memory_ops);
    struct memory_base *self = base.self;
    self->fillings += full && !self->full;
    self->full = full;
}

void smr_memory_base_free(struct smr_base *base)
{
    release(base->self);
    *base = (struct smr_base){0};
}

void smr_memory_base_set_crowded(struct smr_base base, bool is_crowded)
{
    assert(base.ops == &memory_ops);
    ((struct memory_base *)base.self)->is_crowded = is_crowded;
}

bool smr_memory_base_take_made_room(struct smr_base base)
{
    assert(base.ops == &memory_ops);
    struct memory_base *self = base.self;
    bool has_made_room = self->has_made_room;
    self->has_made_room = false;
    return has_made_room;
}
