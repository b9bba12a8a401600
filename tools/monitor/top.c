#include "tools/monitor/top.h"

#include <stdlib.h>

/* A later version may send further kinds. */
bool top_next_record(struct wire_reader *in, struct wire_activity *record)
{
    struct wire_figure figure;
    while (wire_figure_next(in, &figure)) {
        if (wire_activity_decode(figure.text, record) == WIRE_OK)
            return true;
    }
    return false;
}

static void collect(const struct picture_replica *replica, enum wire_activity_kind kind,
                    struct top *self)
{
    struct wire_reader in = wire_reader_of(wire_writer_span(&replica->activity));
    struct top_row row = {.replica = replica};
    static const uint64_t idle[WIRE_ACTIVITY_NUMBERS];
    while (top_next_record(&in, &row.record)) {
        if (row.record.kind != kind || memcmp(row.record.numbers, idle, sizeof idle) == 0)
            continue;
        if ((self->count & (self->count + 1)) == 0)
            self->rows = wire_realloc(self->rows, 2 * (self->count + 1) * sizeof row);
        self->rows[self->count++] = row;
    }
}

static int by_subject(const void *first, const void *second)
{
    const struct wire_activity *a = first, *b = second;
    int order = strcmp(a->name, b->name);
    if (order == 0)
        order = strcmp(a->address, b->address);
    return order != 0 ? order : memcmp(&a->key, &b->key, sizeof a->key);
}

static int by_score(const void *first, const void *second)
{
    const struct top_row *a = first, *b = second;
    return a->score > b->score ? -1 : a->score < b->score ? 1 : by_subject(a, b);
}

static void add_up(struct top *self)
{
    size_t last = 0;
    qsort(self->rows, self->count, sizeof *self->rows, by_subject);
    for (size_t i = 1; i < self->count; i++) {
        if (by_subject(&self->rows[last], &self->rows[i]) != 0) {
            self->rows[++last] = self->rows[i];
            continue;
        }
        for (int n = 0; n < WIRE_ACTIVITY_NUMBERS; n++)
            self->rows[last].record.numbers[n] += self->rows[i].record.numbers[n];
    }
    self->count = last + 1;
}

/* The most read, the most written and the most contended key all come to the top. */
static void score_keys(struct top *self)
{
    for (int use = 0; use < WIRE_KEY_USES; use++) {
        double sum = WIRE_ACTIVITY_PER_S;
        for (size_t i = 0; i < self->count; i++)
            sum += (double)self->rows[i].record.numbers[use];
        for (size_t i = 0; i < self->count; i++)
            self->rows[i].score += (double)self->rows[i].record.numbers[use] / sum;
    }
}

static double score_of(const struct wire_activity *record)
{
    const uint64_t *numbers = record->numbers;
    if (record->kind == WIRE_ACTIVITY_SLOW_CALL)
        return -(double)numbers[WIRE_SLOW_AGE];
    return (double)(WIRE_ACTIVITY_CALL_BYTES * numbers[WIRE_ACTIVITY_CALLS] +
                    numbers[WIRE_ACTIVITY_BYTES_IN] + numbers[WIRE_ACTIVITY_BYTES_OUT]);
}

struct top top_of(const struct picture *picture, enum wire_activity_kind kind)
{
    struct top self = {0};
    for (size_t g = 0; g < picture->group_count; g++) {
        for (wire_replica r = 0; r < picture->groups[g].replica_count; r++)
            collect(&picture->groups[g].replicas[r], kind, &self);
    }
    if (self.rows == NULL)
        return self;
    if (kind != WIRE_ACTIVITY_SLOW_CALL)
        add_up(&self);
    if (kind == WIRE_ACTIVITY_KEY)
        score_keys(&self);
    for (size_t i = 0; kind != WIRE_ACTIVITY_KEY && i < self.count; i++)
        self.rows[i].score = score_of(&self.rows[i].record);
    qsort(self.rows, self.count, sizeof *self.rows, by_score);
    return self;
}
