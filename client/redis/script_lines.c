#include "client/redis/script_lines.h"

#include <stdlib.h>

#include "client/redis/kinds.h"

enum { ROWS = 1024 }; /* a power of two */
#define PATIENCE (500 * WIRE_MS)

TAILQ_HEAD(work_queue, work);

struct script_line {
    struct script_line *next;  /* in the same row */
    uint64_t keys;             /* a hash of all */
    struct work_queue waiting; /* in the order in which they came */
    struct work *first;        /* whose turn it is; NULL: the next one's */
    wire_time since;           /* when that began */
    bool is_due;               /* that is to be looked at */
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
static uint64_t hash_keys(const struct work *work)
{
    uint64_t hash = work->is_3;
    for (uint32_t i = 0; i < work->pair_count; i++)
        hash = (hash ^ work->pairs[i].hash) * 0x9e3779b97f4a7c15u;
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

bool script_lines_add(struct script_lines *self, struct work *work)
{
    bool may_join = !work->is_exec && work->pair_count > 0 &&
                    (work->said[0]->kind->flags & KIND_SCRIPT) != 0 &&
                    (work->said[0]->kind->flags & KIND_WRITES) != 0;
    if (!may_join)
        return false;
    uint64_t keys = hash_keys(work);
    struct script_line **at = find_line(self, keys);
    if (*at == NULL) {
        *at = wire_calloc(1, sizeof **at);
        (*at)->keys = keys;
        TAILQ_INIT(&(*at)->waiting);
    }
    work->turn.line = *at;
    TAILQ_INSERT_TAIL(&(*at)->waiting, work, turn.link);
    look_at(self, *at);
    return true;
}

static bool goes_alone(const struct work *work, wire_time now)
{
    return work->turn.is_alone || work->deadline <= now;
}

static struct work *take_first(struct script_line *line)
{
    struct work *work = TAILQ_FIRST(&line->waiting);
    TAILQ_REMOVE(&line->waiting, work, turn.link);
    work->turn.line = NULL;
    return work;
}

void script_lines_join(struct work *several, wire_time now)
{
    struct script_line *line = several->turn.line;
    const struct work *next;
    size_t bytes = 0;
    if (several->members == NULL || line == NULL)
        return;
    for (size_t i = 0; i < several->said_count; i++)
        bytes += several->said[i]->bytes;
    while ((next = TAILQ_FIRST(&line->waiting)) != NULL && !goes_alone(next, now) &&
           several->said_count < WORK_MEMBERS_MAX &&
           (bytes += next->said[0]->bytes) <= SCRIPTS_TOGETHER_BYTES_MAX)
        work_join(several, take_first(line));
}

static struct work *begin(struct script_line *line, wire_time now)
{
    bool is_alone = goes_alone(TAILQ_FIRST(&line->waiting), now);
    struct work *work = take_first(line);
    if (!is_alone)
        work = work_new_joined(work);
    line->since = now;
    line->first = work;
    work->turn.line = line;
    script_lines_join(work, now);
    return work;
}

struct work *script_lines_next(struct script_lines *self, wire_time now)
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

void script_lines_leave(struct script_lines *self, struct work *work)
{
    struct script_line *line = work->turn.line;
    if (line == NULL)
        return;
    if (line->first == work)
        line->first = NULL;
    else
        TAILQ_REMOVE(&line->waiting, work, turn.link);
    work->turn.line = NULL;
    look_at(self, line);
}

void script_lines_part(struct script_lines *self, struct work *several)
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
