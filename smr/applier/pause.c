#include "smr/applier/pause.h"

#include <stdlib.h>

wire_slot smr_pause_begin(struct smr_pause *self, const struct smr_pause *wanted)
{
    if (self->id == 0 && wanted->id != 0)
        *self = *wanted;
    return self->id == wanted->id ? self->slot : 0;
}

bool smr_pause_end(struct smr_pause *self, uint64_t id, wire_slot slot)
{
    if (self->id == 0 || self->id != id || self->slot != slot)
        return false;
    *self = (struct smr_pause){0};
    return true;
}

void smr_pause_expire(struct smr_pause *self, uint64_t log_time_ms)
{
    if (self->id != 0 && log_time_ms - self->since_ms >= WIRE_PAUSE_MS)
        *self = (struct smr_pause){0};
}

void smr_kept_answers_add(struct smr_kept_answers *self, const struct smr_kept_answer *answer)
{
    if (self->count == self->capacity) {
        self->capacity = self->capacity == 0 ? 64 : 2 * self->capacity;
        self->answers = wire_realloc(self->answers, self->capacity * sizeof *self->answers);
    }
    self->answers[self->count] = *answer;
    if (answer->body != NULL)
        self->answers[self->count].body = buf_ref(answer->body);
    self->bytes += buf_span(answer->body).size;
    self->count++;
}

void smr_kept_answers_free(struct smr_kept_answers *self)
{
    for (size_t i = 0; i < self->count; i++)
        buf_unref(&self->answers[i].body);
    free(self->answers);
    *self = (struct smr_kept_answers){0};
}
