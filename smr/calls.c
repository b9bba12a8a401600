#include "smr/calls.h"

#include <stdlib.h>
#include "wire/log/batch.h"

void smr_calls_push(struct smr_calls *queue, const struct smr_call *call)
{
    if (queue->count == queue->capacity) {
        size_t capacity = queue->capacity == 0 ? 64 : queue->capacity * 2;
        struct smr_call *calls = wire_alloc(capacity * sizeof *calls);
        for (size_t i = 0; i < queue->count; i++)
            calls[i] = queue->calls[(queue->first + i) & (queue->capacity - 1)];
        free(queue->calls);
        queue->calls = calls;
        queue->first = 0;
        queue->capacity = capacity;
    }
    size_t place = (queue->first + queue->count++) & (queue->capacity - 1);
    queue->calls[place] = *call;
    buf_ref(call->body);
    queue->bytes += call->body->size;
    queue->weight += call->weight;
}

struct smr_call smr_calls_pop(struct smr_calls *queue)
{
    assert(queue->count > 0);
    struct smr_call call = queue->calls[queue->first];
    queue->first = (queue->first + 1) & (queue->capacity - 1);
    queue->count--;
    queue->bytes -= call.body->size;
    queue->weight -= call.weight;
    assert(queue->count > 0 || queue->bytes == 0);
    return call;
}

void smr_calls_move(struct smr_calls *queue, struct smr_calls *to)
{
    while (queue->count > 0) {
        struct smr_call call = smr_calls_pop(queue);
        smr_calls_push(to, &call);
        buf_unref(&call.body);
    }
}

void smr_calls_part(struct smr_calls *queue, uint64_t value_bytes_max, struct smr_calls *others)
{
    queue->copy_bytes_max = value_bytes_max > WIRE_VALUE_BYTES_MAX ? value_bytes_max : WIRE_VALUE_BYTES_MAX;
    for (size_t left = value_bytes_max == UINT64_MAX ? 0 : queue->count; left > 0; left--) {
        struct smr_call call = smr_calls_pop(queue);
        bool fits = value_bytes_max > 0 && call.value_bytes <= value_bytes_max;
        smr_calls_push(call.frees || fits ? queue : others, &call);
        buf_unref(&call.body);
    }
}

void smr_calls_free(struct smr_calls *queue)
{
    while (queue->count > 0) {
        struct smr_call call = smr_calls_pop(queue);
        buf_unref(&call.body);
    }
    free(queue->calls);
    *queue = (struct smr_calls){0};
}

bool smr_calls_fill_batch(const struct smr_calls *queue)
{
    return queue->count >= WIRE_BATCH_COMMANDS_MAX || queue->bytes >= WIRE_BATCH_BYTES_MAX / 2 ||
           queue->weight > (uint64_t)WIRE_BATCH_WEIGHT_MAX;
}

void smr_batcher_init(struct smr_batcher *self, const struct wire_sender *born, struct smr_counters *counters)
{
    *self = (struct smr_batcher){.origin = born->replica, .life = smr_life(born), .counters = counters};
}

/* Log time that has passed since the last batch, in whole milliseconds; what is left counts later. */
static uint64_t take_elapsed_ms(struct smr_batcher *self, wire_time now)
{
    uint64_t elapsed = (uint64_t)((now - self->batched_at) / WIRE_MS);
    self->batched_at += (wire_time)elapsed * WIRE_MS;
    return elapsed < WIRE_LOG_TIME_STEP_MS_MAX ? elapsed : WIRE_LOG_TIME_STEP_MS_MAX;
}

struct buf *smr_batcher_build(struct smr_batcher *self, wire_time now, struct buf *const *entries, uint32_t count)
{
    struct wire_batch head = {.elapsed_ms = take_elapsed_ms(self, now),
                              .origin = self->origin,
                              .origin_start = self->life,
                              .author = self->author,
                              .depth = self->depth};
    self->counters->batches++;
    self->counters->commands += count;
    return wire_batch_build(&head, entries, count);
}

/* A checkpoint can begin only between two batches, so the weight of one batch bounds the memory of every replica. */
struct buf *smr_batcher_next(struct smr_batcher *self, wire_time now, struct smr_calls *queue,
                             struct wire_histogram *waited)
{
    size_t bytes = 0;
    uint64_t weight = 0, copied = 0;
    uint32_t count = 0;
    assert(queue->count > 0);
    while (queue->count > 0 && count < WIRE_BATCH_COMMANDS_MAX) {
        const struct smr_call *oldest = &queue->calls[queue->first];
        if (count > 0 && bytes + oldest->body->size > WIRE_BATCH_BYTES_MAX - WIRE_HEAD_BYTES_MAX)
            break;
        if (queue->batch_bytes_max != 0 && bytes + oldest->body->size > queue->batch_bytes_max)
            break;
        if (weight > 0 && oldest->weight > 0 && weight + oldest->weight > (uint64_t)WIRE_BATCH_WEIGHT_MAX)
            break;
        copied += oldest->value_bytes > oldest->body->size ? oldest->value_bytes : 0;
        if (count > 0 && queue->copy_bytes_max != 0 && copied > queue->copy_bytes_max)
            break;
        bytes += oldest->body->size;
        weight += oldest->weight;
        if (waited != NULL)
            wire_histogram_add(waited, now - oldest->since);
        self->entries[count++] = smr_calls_pop(queue).body;
    }
    struct buf *batch = smr_batcher_build(self, now, self->entries, count);
    for (uint32_t i = 0; i < count; i++)
        buf_unref(&self->entries[i]);
    return batch;
}
