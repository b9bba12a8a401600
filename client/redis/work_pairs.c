#include <assert.h>
#include <stdlib.h>

#include "client/redis/work_inside.h"
#include "wire/hash.h"

#define FEW_PAIRS 8 /* are looked through one by one */

/* --- pairs ------------------------------------------------------------------------------------ */

static bool is_pair(const struct pair *pair, struct span key, uint64_t hash)
{
    return pair->hash == hash && span_equal(pair->key, key);
}

/* The place in the table where the key is, or would be. */
static uint32_t *find_place(const struct work *self, struct span key, uint64_t hash)
{
    uint32_t mask = self->table_size - 1, at = (uint32_t)hash & mask;
    while (self->table[at] != NO_PAIR && !is_pair(&self->pairs[self->table[at]], key, hash))
        at = (at + 1) & mask;
    return &self->table[at];
}

uint32_t work_find_key(const struct work *self, struct span key)
{
    uint64_t hash = wire_hash(key);
    if (self->table != NULL)
        return *find_place(self, key, hash);
    for (uint32_t i = 0; i < self->pair_count; i++)
        if (is_pair(&self->pairs[i], key, hash))
            return i;
    return NO_PAIR;
}

uint32_t work_add_pair(struct work *self, struct span key)
{
    uint64_t hash = wire_hash(key);
    uint32_t found = work_find_key(self, key);
    if (found != NO_PAIR)
        return found;
    if (self->table != NULL)
        *find_place(self, key, hash) = self->pair_count;
    self->pairs[self->pair_count] = (struct pair){.key = key, .hash = hash};
    return self->pair_count++;
}

static void make_room(struct work *self, size_t keys)
{
    self->pairs = keys <= 1 ? &self->one_pair : wire_alloc(keys * sizeof *self->pairs);
    if (keys <= FEW_PAIRS)
        return;
    for (self->table_size = 2 * FEW_PAIRS; self->table_size < 2 * keys;)
        self->table_size *= 2;
    self->table = wire_alloc(self->table_size * sizeof *self->table);
    memset(self->table, 0xff, self->table_size * sizeof *self->table);
}

static void add_pairs(struct work *self, struct statement *said)
{
    size_t keys = statement_key_count(said);
    for (size_t i = 0; i < keys; i++)
        said->pairs[i] = work_add_pair(self, statement_stored_key(said, i));
}

/* --- lifetime --------------------------------------------------------------------------------- */

static struct work *work_new_empty(bool is_3, uint64_t unix_ms)
{
    struct work *self = wire_calloc(1, sizeof *self);
    self->is_3 = is_3;
    self->unix_ms = unix_ms;
    self->deadline = WIRE_NEVER;
    return self;
}

struct work *work_new(struct statement *said, bool is_3, uint64_t unix_ms)
{
    struct work *self = work_new_empty(is_3, unix_ms);
    self->one_said = said;
    self->said = &self->one_said;
    self->said_count = 1;
    make_room(self, statement_key_count(said));
    add_pairs(self, said);
    return self;
}

struct work *work_new_exec(struct statement **said, size_t count, struct watch *watches,
                           size_t watch_count, bool is_3, uint64_t unix_ms)
{
    struct work *self = work_new_empty(is_3, unix_ms);
    size_t keys = watch_count;
    self->is_exec = true;
    self->said = said;
    self->said_count = count;
    self->watches = watches;
    for (size_t i = 0; i < count; i++)
        keys += statement_key_count(said[i]);
    if (work_has_flag(self, KIND_WALKS))
        keys += WIRE_CHECK_KEYS_MAX + 1; /* that FLUSHDB finds */
    make_room(self, keys);
    for (size_t i = 0; i < watch_count; i++) {
        struct pair *pair =
            &self->pairs[work_add_pair(self, span_of(watches[i].key, watches[i].size))];
        pair->is_watched = true;
        pair->watched = watches[i].version;
    }
    for (size_t i = 0; i < count; i++)
        add_pairs(self, said[i]);
    return self;
}

struct work *work_new_joined(struct work *member)
{
    struct statement **said = wire_alloc(WORK_MEMBERS_MAX * sizeof(struct statement *));
    said[0] = member->said[0];
    struct work *self = work_new_exec(said, 1, NULL, 0, member->is_3, member->unix_ms);
    self->is_exec = false;
    self->members = wire_alloc(WORK_MEMBERS_MAX * sizeof(struct work *));
    self->said_count = 0;
    work_join(self, member);
    return self;
}

void work_join(struct work *self, struct work *member)
{
    self->has_latecomers |= work_is_away(self);
    self->members[self->said_count] = member;
    self->said[self->said_count++] = member->said[0];
    self->unix_ms = member->unix_ms;
    self->deadline = member->deadline < self->deadline ? member->deadline : self->deadline;
    member->turn.is_joined = true;
}

void work_tell_count(struct work *self, int64_t pairs)
{
    self->counts = false;
    self->pair_total = pairs;
}

void work_drop_parts(struct work *self)
{
    if (self->parts != &self->one_part)
        free(self->parts);
    self->parts = NULL;
    self->part_count = self->begun = self->ended = 0;
}

void work_drop_kept(struct work *self)
{
    for (uint32_t i = 0; i < self->kept_count; i++)
        buf_unref(&self->kept[i]);
    if (self->kept != &self->one_kept)
        free(self->kept);
    self->kept = NULL;
    self->kept_count = 0;
    self->kept_bytes = 0;
}

void work_free(struct work **self_p)
{
    struct work *self = *self_p;
    *self_p = NULL;
    if (self == NULL)
        return;
    assert(self->begun == self->ended);
    work_drop_parts(self);
    work_drop_kept(self);
    work_drop_named(self);
    lacks_free(&self->lacks);
    for (size_t i = 0; i < self->said_count && self->members == NULL; i++)
        statement_free(&self->said[i]);
    free(self->members);
    if (self->said != &self->one_said)
        free(self->said);
    if (self->pairs != &self->one_pair)
        free(self->pairs);
    free(self->table);
    for (size_t i = 0; self->walks != NULL && i < self->said_count; i++)
        walk_free(&self->walks[i]);
    if (self->walks == NULL)
        walk_free(&self->walk);
    free(self->walks);
    free(self->watches);
    wire_writer_free(&self->answer);
    free(self);
}

void work_keep(struct work *self, struct buf *taken)
{
    if (self->kept == NULL) {
        self->kept = &self->one_kept;
    } else if ((self->kept_count & (self->kept_count - 1)) == 0) { /* a power of two: full */
        struct buf **old = self->kept == &self->one_kept ? NULL : self->kept;
        self->kept = wire_realloc(old, (size_t)2 * self->kept_count * sizeof(struct buf *));
        if (old == NULL)
            self->kept[0] = self->one_kept;
    }
    self->kept[self->kept_count++] = taken;
    self->kept_bytes += taken->size;
}

size_t work_bytes(const struct work *self)
{
    size_t bytes = sizeof *self + self->kept_bytes + self->answer.capacity +
                   self->pair_count * sizeof(struct pair);
    for (size_t i = 0; i < self->said_count; i++)
        bytes += self->said[i]->bytes;
    bytes += self->listed_bytes;
    return bytes + (self->walk == NULL ? 0 : walk_bytes(self->walk));
}

bool work_has_flag(const struct work *self, unsigned flag)
{
    for (size_t i = 0; i < self->said_count; i++)
        if ((self->said[i]->kind->flags & flag) != 0)
            return true;
    return false;
}

static bool may_use_any_key(const struct work *self)
{
    return work_has_flag(self, KIND_SCRIPT) && (self->pair_count == 0 || work_has_unnamed(self));
}

static bool has_hash(const struct work *self, uint64_t hash)
{
    if (self->table != NULL) {
        uint32_t mask = self->table_size - 1, at = (uint32_t)hash & mask;
        while (self->table[at] != NO_PAIR && self->pairs[self->table[at]].hash != hash)
            at = (at + 1) & mask;
        return self->table[at] != NO_PAIR;
    }
    for (uint32_t i = 0; i < self->pair_count; i++)
        if (self->pairs[i].hash == hash)
            return true;
    return false;
}

bool work_collides(const struct work *a, const struct work *b)
{
    const struct work *few = a->pair_count < b->pair_count ? a : b, *many = few == a ? b : a;
    if (may_use_any_key(a) || may_use_any_key(b))
        return true;
    if (!work_has_flag(a, KIND_WRITES) && !work_has_flag(b, KIND_WRITES))
        return false;
    for (uint32_t i = 0; i < few->pair_count; i++)
        if (has_hash(many, few->pairs[i].hash))
            return true;
    return false;
}

/* --- for the functions of the table ----------------------------------------------------------- */

struct pair *run_pair(const struct run *run, size_t index)
{
    return &run->work->pairs[run->said->pairs[index]];
}

size_t run_pair_count(const struct run *run)
{
    return statement_key_count(run->said);
}

void run_set_life(struct pair *pair, uint64_t life)
{
    if (life == WIRE_LIFE_KEEP)
        return;
    pair->life = life;
    pair->has_new_life = true;
}

void run_set(struct pair *pair, struct span value, uint64_t life)
{
    pair->found = true;
    pair->value = value;
    pair->has_new_value = true;
    run_set_life(pair, life);
}

void run_remove(struct pair *pair)
{
    pair->found = false;
    pair->value = span_of(NULL, 0);
    run_set_life(pair, WIRE_LIFE_EVER); /* it does not come back with the one it had */
}

uint8_t *run_bytes(const struct run *run, size_t size)
{
    uint8_t *fill;
    work_keep(run->work, buf_new(size, &fill));
    return fill;
}
