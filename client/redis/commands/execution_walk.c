/* Commands on all keys: a page of the store's is a round. FLUSHDB removes the keys of each page in
 * one more. */
#include <stdlib.h>

#include "client/redis/commands/execution_inside.h"

/* A new round. Each has the time that other commands have for all they do: there may be many. */
static void begin_round(struct execution *self, const struct execution_place *place,
                        enum execution_round round)
{
    self->round = round;
    self->outcome = CLIENT_OK;
    self->reason = CLIENT_REASON_NONE;
    if (self->timeout > 0)
        self->deadline = place->now + self->timeout;
}

static void ask_for_page(struct execution *self, const struct execution_place *place)
{
    begin_round(self, place, EXECUTION_LIST);
    execution_drop_parts(self);
    execution_drop_kept(self);
    if (!self->is_exec)
        self->pair_count = 0;
    self->parts = &self->one_part;
    self->one_part = (struct part){.execution = self};
    self->part_count = 1;
}

/* The next key of a page that is to go. */
static bool next_key(const struct execution *self, struct wire_reader *pairs, struct span *key)
{
    struct span value;
    return wire_kv_page_next(pairs, key, &value) && walk_owns(self->walk, *key);
}

/* The keys of the page become pairs that are to go. */
static void take_keys(struct execution *self, struct buf *page)
{
    struct wire_reader pairs = wire_reader_of(buf_span(page));
    struct span key;
    size_t count = 0;
    while (next_key(self, &pairs, &key))
        count++;
    if (self->pairs != &self->one_pair)
        free(self->pairs);
    self->pairs = count <= 1 ? &self->one_pair : wire_alloc(count * sizeof *self->pairs);
    pairs = wire_reader_of(buf_span(page));
    while (next_key(self, &pairs, &key))
        self->pairs[self->pair_count++] =
            (struct pair){.key = key,
                          .hash = wire_hash(key),
                          .ask = {.has_effect = true, .effect = WIRE_EFFECT_DELETE}};
}

void execution_take_page(struct execution *self, struct client_done *done)
{
    if (done->outcome == CLIENT_OK) {
        walk_take(self->walk, done);
        if (walk_removes(self->walk) && !self->is_exec)
            take_keys(self, done->result);
    }
}

static void remove_keys(struct execution *self, const struct execution_place *place)
{
    begin_round(self, place, EXECUTION_WRITE);
    execution_split(self, place, false);
}

bool execution_step_walk(struct execution *self, const struct execution_place *place,
                         const struct resp_answer *answer)
{
    bool was_moved = self->reason == CLIENT_REASON_APART && self->partitions != place->partitions;
    /* Libraries send INFO when they connect, so it answers without its count of the databases. */
    bool skips_count = self->reason == CLIENT_REASON_PREFIX && self->said[0]->command->talk != NULL;
    if (self->fault != NULL || (self->outcome != CLIENT_OK && !was_moved && !skips_count)) {
        execution_answer_failure(self, answer);
        return true;
    }
    if (was_moved || (self->round == EXECUTION_LIST && self->pair_count > 0)) {
        remove_keys(self, place);
        return false;
    }
    if (skips_count || walk_is_over(self->walk)) {
        const struct run run = {.session = self->session, .said = self->said[0], .answer = answer};
        if (run.said->command->talk != NULL)
            run.said->command->talk(&run);
        else
            walk_write(self->walk, self, answer);
        return true;
    }
    ask_for_page(self, place);
    return false;
}

struct execution *execution_new_walk(struct statement *said, struct cursors *cursors, bool is_3)
{
    struct execution *self = execution_new(said, is_3, 0);
    self->walk = walk_new(said, cursors, false);
    self->counts = walk_needs_total(self->walk);
    return self;
}

/* --- EXEC ------------------------------------------------------------------------------------- */

void execution_add_walks(struct execution *self, struct cursors *cursors)
{
    if (!execution_has_flag(self, COMMAND_WALKS))
        return;
    self->walks = wire_calloc(self->said_count, sizeof(struct walk *));
    for (size_t i = 0; i < self->said_count; i++) {
        if ((self->said[i]->command->flags & COMMAND_WALKS) == 0)
            continue;
        self->walks[i] = walk_new(self->said[i], cursors, true);
        self->counts |= walk_needs_total(self->walks[i]);
    }
}

/* What FLUSHDB has found happens together with all else. */
static void add_listed(struct execution *self, const struct walk *walk)
{
    struct wire_reader keys = wire_reader_of(walk_keys(walk));
    while (keys.at < keys.end && self->pair_count <= WIRE_CHECK_KEYS_MAX)
        execution_add_pair(self, wire_read_bin(&keys, WIRE_KEY_BYTES_MAX));
    if (self->pair_count > WIRE_CHECK_KEYS_MAX)
        self->fault =
            "LIMIT nothing was changed: between MULTI and EXEC FLUSHDB and FLUSHALL remove at "
            "most 1024 keys, those of the other commands among them";
}

bool execution_list_keys(struct execution *self, const struct execution_place *place)
{
    for (; self->walked < self->said_count; self->walked++) {
        self->walk = self->walks[self->walked];
        if (self->walk == NULL)
            continue;
        if (!walk_is_over(self->walk)) {
            ask_for_page(self, place);
            return true;
        }
        self->listed_bytes += walk_keys(self->walk).size;
        if (self->listed_bytes > WALK_BYTES_MAX)
            self->fault = "LIMIT nothing was changed: the keys that EXEC lists have more than 64 "
                          "MiB together";
        else if (walk_removes(self->walk))
            add_listed(self, self->walk);
        if (self->fault != NULL)
            return false;
    }
    return false;
}
