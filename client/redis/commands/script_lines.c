#include "client/redis/commands/script_lines.h"

#include <stdlib.h>

#include "client/redis/commands/command.h"

enum { ROWS = 1024 }; /* a power of two */
#define PATIENCE (500 * WIRE_MS)

TAILQ_HEAD(execution_queue, execution);

struct script_line {
    struct script_line *next;       /* in the same row */
    uint64_t keys;                  /* a hash of all */
    struct execution_queue waiting; /* in the order in which they came */
    struct execution *first;        /* whose turn it is; NULL: the next one's */
    wire_time since;                /* when that began */
    bool is_due;                    /* that is to be looked at */
};

struct script_lines {
    struct script_line *rows[ROWS]; /* by hash */
    struct script_line **due;       /* those to look at */
    size_t due_count;               /* how many */
    size_t due_room;                /* at due */
};

struct script_lines *script_lines_new(void)
{
    return wire_calloc(1, sizeof(struct script_lines));
}

void script_lines_free(struct script_lines **self)
{
    for (size_t i = 0; i < ROWS; i++)
        while ((*self)->rows[i] != NULL) {
            struct script_line *next = (*self)->rows[i]->next;
            free((*self)->rows[i]);
            (*self)->rows[i] = next;
        }
    free((*self)->due);
    free(*self);
    *self = NULL;
}

/* Those of one line speak the same version of the protocol, as their order does. */
static uint64_t hash_keys(const struct execution *execution)
{
    uint64_t hash = execution->is_3;
    for (uint32_t i = 0; i < execution->pair_count; i++)
        hash = (hash ^ execution->pairs[i].hash) * 0x9e3779b97f4a7c15u;
    return hash;
}

static void look_at(struct script_lines *self, struct script_line *line)
{
    if (line->is_due)
        return;
    if (self->due_count == self->due_room) {
        self->due_room = 2 * self->due_room + 8;
        self->due = wire_realloc(self->due, self->due_room * sizeof(struct script_line *));
    }
    self->due[self->due_count++] = line;
    line->is_due = true;
}

static struct script_line **find_line(struct script_lines *self, uint64_t keys)
{
    struct script_line **at = &self->rows[keys % ROWS];
    while (*at != NULL && (*at)->keys != keys)
        at = &(*at)->next;
    return at;
}

bool script_lines_add(struct script_lines *self, struct execution *execution)
{
    bool may_join = !execution->is_exec && execution->pair_count > 0 &&
                    (execution->said[0]->command->flags & COMMAND_SCRIPT) != 0 &&
                    (execution->said[0]->command->flags & COMMAND_WRITES) != 0;
    if (!may_join)
        return false;
    uint64_t keys = hash_keys(execution);
    struct script_line **at = find_line(self, keys);
    if (*at == NULL) {
        *at = wire_calloc(1, sizeof **at);
        (*at)->keys = keys;
        TAILQ_INIT(&(*at)->waiting);
    }
    execution->turn.line = *at;
    TAILQ_INSERT_TAIL(&(*at)->waiting, execution, turn.link);
    look_at(self, *at);
    return true;
}

static bool goes_alone(const struct execution *execution, wire_time now)
{
    return execution->turn.is_alone || execution->deadline <= now;
}

static struct execution *take_first(struct script_line *line)
{
    struct execution *execution = TAILQ_FIRST(&line->waiting);
    TAILQ_REMOVE(&line->waiting, execution, turn.link);
    execution->turn.line = NULL;
    return execution;
}

void script_lines_join(struct execution *several, wire_time now)
{
    struct script_line *line = several->turn.line;
    const struct execution *next;
    size_t bytes = 0;
    if (several->members == NULL || line == NULL)
        return;
    for (size_t i = 0; i < several->said_count; i++)
        bytes += several->said[i]->bytes;
    while ((next = TAILQ_FIRST(&line->waiting)) != NULL && !goes_alone(next, now) &&
           several->said_count < EXECUTION_MEMBERS_MAX &&
           (bytes += next->said[0]->bytes) <= SCRIPTS_TOGETHER_BYTES_MAX)
        execution_join(several, take_first(line));
}

static struct execution *begin(struct script_line *line, wire_time now)
{
    bool is_alone = goes_alone(TAILQ_FIRST(&line->waiting), now);
    struct execution *execution = take_first(line);
    if (!is_alone)
        execution = execution_new_joined(execution);
    line->since = now;
    line->first = execution;
    execution->turn.line = line;
    script_lines_join(execution, now);
    return execution;
}

struct execution *script_lines_next(struct script_lines *self, wire_time now)
{
    while (self->due_count > 0) {
        struct script_line *line = self->due[--self->due_count];
        line->is_due = false;
        if (line->first != NULL)
            continue;
        if (!TAILQ_EMPTY(&line->waiting))
            return begin(line, now);
        *find_line(self, line->keys) = line->next;
        free(line);
    }
    return NULL;
}

void script_lines_leave(struct script_lines *self, struct execution *execution)
{
    struct script_line *line = execution->turn.line;
    if (line == NULL)
        return;
    if (line->first == execution)
        line->first = NULL;
    else
        TAILQ_REMOVE(&line->waiting, execution, turn.link);
    execution->turn.line = NULL;
    look_at(self, line);
}

void script_lines_part(struct script_lines *self, struct execution *several)
{
    script_lines_leave(self, several);
    for (size_t i = 0; i < several->said_count; i++) {
        several->members[i]->turn = (struct turn){.is_alone = true};
        script_lines_add(self, several->members[i]);
    }
}

void script_lines_hurry(struct script_lines *self, wire_time now)
{
    for (size_t i = 0; i < ROWS; i++)
        for (struct script_line *line = self->rows[i]; line != NULL; line = line->next)
            if (line->first != NULL && now - line->since > PATIENCE)
                script_lines_leave(self, line->first);
}
