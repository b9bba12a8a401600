/* The states that an exhaustive search has met. Their bytes must compare as memory. */
#ifndef MADKV_TESTS_MODEL_STATES_H
#define MADKV_TESTS_MODEL_STATES_H

#include <stdio.h>
#include <stdlib.h>
#include "wire/base/hash.h"

struct model_states {
    void *all;          /* in the order in which they were met */
    size_t state_bytes; /* of each */
    size_t count_max;   /* more end the program */
    uint32_t *places;   /* open hash of them, twice as long: index + 1 */
    uint32_t count;     /* how many */
};

/* An initializer, outside of functions, for an array of so many states. */
#define MODEL_STATES(array, max) {(array), sizeof *(array), (max), (uint32_t[2 * (max)]){0}, 0}

static inline void model_forget(struct model_states *self)
{
    memset(self->places, 0, 2 * self->count_max * sizeof *self->places);
    self->count = 0;
}

/* Returns true if the state is new. */
static inline bool model_note(struct model_states *self, const void *state)
{
    const size_t size = 2 * self->count_max, bytes = self->state_bytes;
    uint8_t *all = self->all;
    size_t at = wire_hash(span_of(state, bytes)) % size;
    for (; self->places[at] != 0; at = (at + 1) % size)
        if (memcmp(all + (self->places[at] - 1) * bytes, state, bytes) == 0)
            return false;
    if (self->count == self->count_max) {
        (void)fputs("the model has too many states\n", stderr);
        exit(EXIT_FAILURE);
    }
    memcpy(all + self->count * bytes, state, bytes);
    self->places[at] = ++self->count;
    return true;
}

/* Calls meet with the state `n` that those statements make of `s`, if the condition holds. */
#define WHEN(condition, ...)                                                                       \
    do {                                                                                           \
        struct state n = *s;                                                                       \
        if (condition) {                                                                           \
            __VA_ARGS__;                                                                           \
            meet(&n);                                                                              \
        }                                                                                          \
    } while (0)

#endif
