#include "client/redis/loop/holds.h"

#include <stdlib.h>

#include "client/redis/commands/command.h"

/* Two keys with one hash only make a write wait in vain. */
struct held_key {
    RB_ENTRY(held_key) link; /* in holds.keys */
    uint64_t hash;           /* of the key */
    uint64_t number;         /* of its hold; 0: the write is in doubt */
    struct hold *hold;       /* that it is a part of */
};

struct hold {
    uint32_t count;         /* of keys; not 0 */
    struct held_key keys[]; /* all are in holds.keys */
};

static int compare(const struct held_key *one, const struct held_key *other)
{
    if (one->hash != other->hash)
        return one->hash < other->hash ? -1 : 1;
    if (one->number != other->number)
        return one->number < other->number ? -1 : 1;
    if (one->hold == NULL) /* a key to search for goes before all */
        return -1;
    return ((uintptr_t)one > (uintptr_t)other) - ((uintptr_t)one < (uintptr_t)other);
}

/* The _STATIC variants of these macros need __unused, which not every libbsd defines. */
RB_PROTOTYPE(held_keys, held_key, link, compare)
RB_GENERATE(held_keys, held_key, link, compare)

static struct hold *hold_new(uint32_t room)
{
    struct hold *hold = wire_alloc(sizeof *hold + room * sizeof *hold->keys);
    hold->count = 0;
    return hold;
}

static void add_key(struct holds *self, struct hold *hold, uint64_t hash, uint64_t number)
{
    struct held_key *key = &hold->keys[hold->count++];
    *key = (struct held_key){.hash = hash, .number = number, .hold = hold};
    RB_INSERT(held_keys, &self->keys, key);
}

struct hold *holds_add(struct holds *self, const struct execution *execution)
{
    if (execution->pair_count == 0 || !execution_has_flag(execution, COMMAND_WRITES))
        return NULL;
    struct hold *hold = hold_new(execution->pair_count);
    self->newest++;
    for (uint32_t i = 0; i < execution->pair_count; i++)
        add_key(self, hold, execution->pairs[i].hash, self->newest);
    return hold;
}

struct hold *holds_add_in_doubt(struct holds *self, const struct part *part)
{
    const struct pair *pairs = part->execution->pairs;
    struct hold *hold = hold_new(part->count);
    for (uint32_t i = part->first; i != EXECUTION_NO_PAIR; i = pairs[i].next)
        if (pairs[i].ask.has_effect)
            add_key(self, hold, pairs[i].hash, 0);
    assert(hold->count > 0);
    return hold;
}

void holds_drop(struct holds *self, struct hold **hold)
{
    if (*hold == NULL)
        return;
    for (uint32_t i = 0; i < (*hold)->count; i++)
        RB_REMOVE(held_keys, &self->keys, &(*hold)->keys[i]);
    free(*hold);
    *hold = NULL;
    self->has_dropped = true;
}

void holds_clear(struct holds *self)
{
    struct held_key *key;
    while ((key = RB_MIN(held_keys, &self->keys)) != NULL) {
        RB_REMOVE(held_keys, &self->keys, key);
        if (--key->hold->count == 0)
            free(key->hold);
    }
}

bool holds_cover(struct holds *self, const struct execution *execution, uint64_t newest)
{
    for (uint32_t i = 0; i < execution->pair_count; i++) {
        struct held_key wanted = {.hash = execution->pairs[i].hash};
        const struct held_key *oldest = RB_NFIND(held_keys, &self->keys, &wanted);
        if (oldest != NULL && oldest->hash == wanted.hash && oldest->number <= newest)
            return execution_has_flag(execution, COMMAND_WRITES);
    }
    return false;
}
