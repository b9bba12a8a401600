#include <assert.h>
#include <stdlib.h>

#include "client/redis/commands/execution_inside.h"
#include "wire/base/hash.h"

#define FEW_PAIRS 8 /* are looked through one by one */

/* --- pairs ------------------------------------------------------------------------------------ */

static bool is_pair(const struct pair *pair, struct span key, uint64_t hash)
{
    return pair->hash == hash && span_equal(pair->key, key);
}

/* The place in the table where the key is, or would be. */
static uint32_t *find_place(const struct execution *self, struct span key, uint64_t hash)
{
    uint32_t mask = self->table_size - 1, at = (uint32_t)hash & mask;
    while (self->table[at] != NO_PAIR && !is_pair(&self->pairs[self->table[at]], key, hash))
        at = (at + 1) & mask;
    return &self->table[at];
}

uint32_t execution_find_key(const struct execution *self, struct span key)
{
    uint64_t hash = wire_hash(key);
    if (self->table != NULL)
        return *find_place(self, key, hash);
    for (uint32_t i = 0; i < self->pair_count; i++)
        if (is_pair(&self->pairs[i], key, hash))
            return i;
    return NO_PAIR;
}

uint32_t execution_add_pair(struct execution *self, struct span key)
{
    uint64_t hash = wire_hash(key);
    uint32_t found = execution_find_key(self, key);
    if (found != NO_PAIR)
        return found;
    if (self->table != NULL)
        *find_place(self, key, hash) = self->pair_count;
    self->pairs[self->pair_count] = (struct pair){.key = key, .hash = hash};
    return self->pair_count++;
}

static void make_room(struct execution *self, size_t keys)
{
    self->pairs = keys <= 1 ? &self->one_pair : wire_alloc(keys * sizeof *self->pairs);
    if (keys <= FEW_PAIRS)
        return;
    for (self->table_size = 2 * FEW_PAIRS; self->table_size < 2 * keys;)
        self->table_size *= 2;
    self->table = wire_alloc(self->table_size * sizeof *self->table);
    memset(self->table, 0xff, self->table_size * sizeof *self->table);
}

static void add_pairs(struct execution *self, struct statement *said)
{
    size_t keys = statement_key_count(said);
    for (size_t i = 0; i < keys; i++)
        said->pairs[i] = execution_add_pair(self, statement_stored_key(said, i));
}

/* --- lifetime --------------------------------------------------------------------------------- */

static struct execution *execution_new_empty(bool is_3, uint64_t unix_ms)
{
    struct execution *self = wire_calloc(1, sizeof *self);
    self->is_3 = is_3;
    self->unix_ms = unix_ms;
    self->deadline = WIRE_NEVER;
    return self;
}

struct execution *execution_new(struct statement *said, bool is_3, uint64_t unix_ms)
{
    struct execution *self = execution_new_empty(is_3, unix_ms);
    self->one_said = said;
    self->said = &self->one_said;
    self->said_count = 1;
    make_room(self, statement_key_count(said));
    add_pairs(self, said);
    return self;
}

struct execution *execution_new_exec(struct statement **said, size_t count, struct watch *watches,
                                     size_t watch_count, bool is_3, uint64_t unix_ms)
{
    struct execution *self = execution_new_empty(is_3, unix_ms);
    size_t keys = watch_count;
    self->is_exec = true;
    self->said = said;
    self->said_count = count;
    self->watches = watches;
    self->watch_count = watch_count;
    for (size_t i = 0; i < count; i++)
        keys += statement_key_count(said[i]);
    if (execution_has_flag(self, COMMAND_WALKS))
        keys += WIRE_CHECK_KEYS_MAX + 1; /* that FLUSHDB finds */
    make_room(self, keys);
    for (size_t i = 0; i < watch_count; i++) {
        struct pair *pair =
            &self->pairs[execution_add_pair(self, span_of(watches[i].key, watches[i].size))];
        pair->watch = &watches[i];
        if (watches[i].place != NULL)
            pair->place = buf_span(watches[i].place);
    }
    for (size_t i = 0; i < count; i++)
        add_pairs(self, said[i]);
    return self;
}

/* room: for so many members. */
static struct execution *new_for_several(struct execution *const *members, size_t count,
                                         size_t room)
{
    struct statement **said = wire_alloc(room * sizeof(struct statement *));
    for (size_t i = 0; i < count; i++)
        said[i] = members[i]->said[0];
    struct execution *self =
        execution_new_exec(said, count, NULL, 0, members[0]->is_3, members[0]->unix_ms);
    self->is_exec = false;
    self->deadline = members[0]->deadline;
    self->members = wire_alloc(room * sizeof(struct execution *));
    for (size_t i = 0; i < count; i++) {
        self->members[i] = members[i];
        members[i]->turn.is_joined = true;
    }
    return self;
}

struct execution *execution_new_batch(struct execution *const *members, size_t count)
{
    struct execution *self = new_for_several(members, count, count);
    self->is_batch = true;
    return self;
}

struct execution *execution_new_joined(struct execution *member)
{
    return new_for_several(&member, 1, EXECUTION_MEMBERS_MAX);
}

void execution_join(struct execution *self, struct execution *member)
{
    self->has_latecomers |= execution_is_away(self);
    self->members[self->said_count] = member;
    self->said[self->said_count++] = member->said[0];
    self->unix_ms = member->unix_ms;
    self->deadline = member->deadline < self->deadline ? member->deadline : self->deadline;
    member->turn.is_joined = true;
}

void execution_hand_back(struct execution *self)
{
    for (size_t i = 0; i < self->said_count; i++) {
        struct execution *member = self->members[i];
        add_pairs(member, member->said[0]); /* the statement pointed to the shared pairs */
        for (uint32_t k = 0; k < member->pair_count; k++) {
            struct pair *own = &member->pairs[k];
            uint32_t at = execution_find_key(self, own->key);
            if (at == NO_PAIR)
                continue;
            own->found = self->pairs[at].found;
            own->was_found = self->pairs[at].was_found;
            own->has_new_value = self->pairs[at].has_new_value;
            own->has_new_life = self->pairs[at].has_new_life;
        }
    }
}

void execution_free_watches(struct watch **watches, size_t count)
{
    for (size_t i = 0; *watches != NULL && i < count; i++)
        buf_unref(&(*watches)[i].place);
    free(*watches);
    *watches = NULL;
}

void execution_tell_count(struct execution *self, int64_t pairs)
{
    self->counts = false;
    self->pair_total = pairs;
}

void execution_drop_parts(struct execution *self)
{
    if (self->parts != &self->one_part)
        free(self->parts);
    self->parts = NULL;
    self->part_count = self->begun = self->ended = 0;
}

void execution_drop_kept(struct execution *self)
{
    for (uint32_t i = 0; i < self->kept_count; i++)
        buf_unref(&self->kept[i]);
    if (self->kept != &self->one_kept)
        free(self->kept);
    self->kept = NULL;
    self->kept_count = 0;
    self->kept_bytes = 0;
}

void execution_free(struct execution **self_p)
{
    struct execution *self = *self_p;
    *self_p = NULL;
    if (self == NULL)
        return;
    assert(self->begun == self->ended);
    execution_drop_parts(self);
    execution_drop_kept(self);
    execution_drop_named(self);
    lacks_free(&self->lacks);
    buf_unref(&self->denial);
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
    execution_free_watches(&self->watches, self->watch_count);
    wire_writer_free(&self->answer);
    free(self);
}

void execution_keep(struct execution *self, struct buf *taken)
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

size_t execution_bytes(const struct execution *self)
{
    size_t bytes = sizeof *self + self->pair_count * (sizeof(struct pair) + sizeof(struct part));
    for (size_t i = 0; i < self->said_count; i++)
        bytes += statement_bytes(self->said[i]);
    return bytes;
}

size_t execution_read_bytes(const struct execution *self)
{
    return self->kept_bytes + self->answer.capacity + self->listed_bytes +
           (self->walk == NULL ? 0 : walk_bytes(self->walk));
}

bool execution_has_flag(const struct execution *self, unsigned flags)
{
    for (size_t i = 0; i < self->said_count; i++)
        if ((self->said[i]->command->flags & flags) != 0)
            return true;
    return false;
}

/* --- for the functions of the table ----------------------------------------------------------- */

struct pair *run_pair(const struct run *run, size_t index)
{
    return &run->execution->pairs[run->said->pairs[index]];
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
    resp_spend(&run->execution->budget, size);
    execution_keep(run->execution, buf_new(size, &fill));
    return fill;
}
