#include "client/redis/commands/key_lines.h"

#include <stdlib.h>

#include "client/redis/commands/command.h"

enum { ROWS = 1024 }; /* a power of two */
#define PATIENCE (500 * WIRE_MS)

TAILQ_HEAD(execution_queue, execution);

struct key_line {
    struct key_line *next;          /* in the same row */
    uint64_t keys;                  /* as hash_keys returns it */
    struct execution_queue waiting; /* in the order in which they came */
    struct execution *first;        /* whose turn it is; NULL: the next one's */
    wire_time since;                /* when that began */
    bool is_due;                    /* that is to be looked at */
    bool is_late;                   /* the last turn took too long: see key_lines_hurry */
};

struct key_lines {
    struct key_line *rows[ROWS]; /* by hash */
    struct key_line **due;       /* those to look at */
    size_t due_count;            /* how many */
    size_t due_room;             /* at due */
};

struct key_lines *key_lines_new(void)
{
    return wire_calloc(1, sizeof(struct key_lines));
}

void key_lines_free(struct key_lines **self)
{
    for (size_t i = 0; i < ROWS; i++)
        while ((*self)->rows[i] != NULL) {
            struct key_line *next = (*self)->rows[i]->next;
            free((*self)->rows[i]);
            (*self)->rows[i] = next;
        }
    free((*self)->due);
    free(*self);
    *self = NULL;
}

/* For one key it returns that key's hash, so its scripts and other commands share a line. */
static uint64_t hash_keys(const struct execution *execution)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < execution->pair_count; i++)
        hash = hash * 0x9e3779b97f4a7c15u + execution->pairs[i].hash;
    return hash;
}

static void look_at(struct key_lines *self, struct key_line *line)
{
    if (line->is_due)
        return;
    if (self->due_count == self->due_room) {
        self->due_room = 2 * self->due_room + 8;
        self->due = wire_realloc(self->due, self->due_room * sizeof(struct key_line *));
    }
    self->due[self->due_count++] = line;
    line->is_due = true;
}

static struct key_line **find_line(struct key_lines *self, uint64_t keys)
{
    struct key_line **at = &self->rows[keys % ROWS];
    while (*at != NULL && (*at)->keys != keys)
        at = &(*at)->next;
    return at;
}

static void wait_in_line(struct key_lines *self, struct execution *execution, uint64_t keys)
{
    struct key_line **at = find_line(self, keys);
    if (*at == NULL) {
        *at = wire_calloc(1, sizeof **at);
        (*at)->keys = keys;
        TAILQ_INIT(&(*at)->waiting);
    }
    execution->turn.line = *at;
    TAILQ_INSERT_TAIL(&(*at)->waiting, execution, turn.link);
    look_at(self, *at);
}

bool key_lines_add(struct key_lines *self, struct execution *execution)
{
    bool may_join = !execution->is_exec && execution->pair_count > 0 &&
                    (execution->said[0]->command->flags & COMMAND_SCRIPT) != 0 &&
                    (execution->said[0]->command->flags & COMMAND_WRITES) != 0;
    if (may_join)
        wait_in_line(self, execution, hash_keys(execution));
    return may_join;
}

/* Returns false if a turn at that key would not help: the execution has it already, or it watches
 * the key, so that the write of any rival ends it. */
static bool needs_turn(const struct execution *execution, const struct pair *pair)
{
    const struct key_line *line = execution->turn.line;
    return pair->watch == NULL && (line == NULL || line->keys != pair->hash);
}

/* Returns the pair for whose key the execution should wait, or NULL. After one wait it tries its
 * write in any case: otherwise it could go back and forth between two lines for ever. */
static const struct pair *find_contended(struct key_lines *self, const struct execution *execution)
{
    if (execution->lost != NULL)
        return needs_turn(execution, execution->lost) ? execution->lost : NULL;
    if (execution->begun > 0 || execution->turn.is_alone)
        return NULL;
    for (uint32_t i = 0; i < execution->pair_count; i++) {
        const struct pair *pair = &execution->pairs[i];
        if (pair->ask.has_guard && pair->ask.has_effect && needs_turn(execution, pair) &&
            *find_line(self, pair->hash) != NULL)
            return pair;
    }
    return NULL;
}

bool key_lines_hold(struct key_lines *self, struct execution *execution)
{
    if (execution->turn.line != NULL && execution->turn.line->first != execution)
        return true;
    bool is_shared = execution->members != NULL && execution->said_count > 1;
    if (execution->round != EXECUTION_WRITE || is_shared ||
        !execution_has_flag(execution, COMMAND_WRITES))
        return false;
    const struct pair *pair = find_contended(self, execution);
    if (pair == NULL)
        return false;
    key_lines_leave(self, execution);
    execution_give_way(execution);
    execution->turn.is_alone = true;
    wait_in_line(self, execution, pair->hash);
    return true;
}

static bool goes_alone(const struct execution *execution, wire_time now)
{
    return execution->turn.is_alone || execution->deadline <= now;
}

static struct execution *take_out(struct execution *execution)
{
    TAILQ_REMOVE(&execution->turn.line->waiting, execution, turn.link);
    execution->turn.line = NULL;
    return execution;
}

/* The members speak one version of the protocol, as their order does. */
void key_lines_join(struct execution *several, wire_time now)
{
    size_t bytes = 0;
    if (several->members == NULL || several->turn.line == NULL || several->turn.is_alone)
        return;
    for (size_t i = 0; i < several->said_count; i++)
        bytes += several->said[i]->bytes;
    struct execution *next = TAILQ_FIRST(&several->turn.line->waiting);
    while (next != NULL && several->said_count < EXECUTION_MEMBERS_MAX) {
        struct execution *one = next;
        next = TAILQ_NEXT(one, turn.link);
        if (goes_alone(one, now) || one->is_3 != several->is_3)
            continue;
        bytes += one->said[0]->bytes;
        if (bytes > SCRIPTS_TOGETHER_BYTES_MAX)
            return;
        execution_join(several, take_out(one));
    }
}

static struct execution *begin(struct key_line *line, wire_time now)
{
    struct execution *execution = take_out(TAILQ_FIRST(&line->waiting));
    if (!goes_alone(execution, now))
        execution = execution_new_joined(execution);
    line->since = now;
    line->first = execution;
    execution->turn.line = line;
    key_lines_join(execution, now);
    return execution;
}

bool key_lines_are_due(const struct key_lines *self)
{
    return self->due_count > 0;
}

struct execution *key_lines_next(struct key_lines *self, wire_time now)
{
    while (self->due_count > 0) {
        struct key_line *line = self->due[--self->due_count];
        line->is_due = false;
        if (line->first != NULL)
            continue;
        struct execution *next = TAILQ_FIRST(&line->waiting);
        if (line->is_late && next != NULL && next->round == EXECUTION_WRITE) {
            look_at(self, line);
            return take_out(next);
        }
        line->is_late = false;
        if (next != NULL)
            return begin(line, now);
        *find_line(self, line->keys) = line->next;
        free(line);
    }
    return NULL;
}

void key_lines_leave(struct key_lines *self, struct execution *execution)
{
    struct key_line *line = execution->turn.line;
    if (line == NULL)
        return;
    if (line->first == execution)
        line->first = NULL;
    else
        take_out(execution);
    execution->turn.line = NULL;
    look_at(self, line);
}

void key_lines_part(struct key_lines *self, struct execution *several)
{
    key_lines_leave(self, several);
    for (size_t i = 0; i < several->said_count; i++) {
        several->members[i]->turn = (struct turn){.is_alone = true};
        key_lines_add(self, several->members[i]);
    }
}

void key_lines_hurry(struct key_lines *self, wire_time now)
{
    for (size_t i = 0; i < ROWS; i++)
        for (struct key_line *line = self->rows[i]; line != NULL; line = line->next)
            if (line->first != NULL && now - line->since > PATIENCE) {
                line->is_late = true;
                key_lines_leave(self, line->first);
            }
}
