/* What happens when: a heap ordered by time, then by order of scheduling.
 *
 * What is moved about is a key of 24 bytes; the events stay in their places of a pool. Four children
 * a node: half as deep as a binary heap, and four keys lie side by side. This is where the simulator
 * would spend most of its time otherwise.
 *
 * Taking the first key leaves a hole. Most events schedule another one that comes soon, and its key
 * fills the hole and hardly sinks. */
#include "tests/sim/sim.h"

#include <stdlib.h>

enum {
    CHILDREN = 4
};

static bool before(const struct sim_key *a, const struct sim_key *b)
{
    return a->at != b->at ? a->at < b->at : a->order < b->order;
}

static void grow(struct sim_heap *heap)
{
    size_t capacity = heap->capacity == 0 ? 256 : heap->capacity * 2;
    heap->keys = wire_realloc(heap->keys, capacity * sizeof *heap->keys);
    heap->events = wire_realloc(heap->events, capacity * sizeof *heap->events);
    heap->free_places = wire_realloc(heap->free_places, capacity * sizeof *heap->free_places);
    for (size_t place = capacity; place > heap->capacity; place--)
        heap->free_places[heap->free_count++] = (uint32_t)(place - 1);
    heap->capacity = capacity;
}

/* The least of the children of place i, which has some. */
static size_t least_child(const struct sim_heap *heap, size_t i)
{
    size_t first = CHILDREN * i + 1;
    size_t least = first;
    for (size_t child = first + 1; child < first + CHILDREN && child < heap->count; child++)
        least = before(&heap->keys[child], &heap->keys[least]) ? child : least;
    return least;
}

/* Puts the key in the place of the one that was taken, and lets it sink. */
static void fill_hole(struct sim_heap *heap, struct sim_key key)
{
    size_t i = 0;
    while (CHILDREN * i + 1 < heap->count) {
        size_t child = least_child(heap, i);
        if (!before(&heap->keys[child], &key))
            break;
        heap->keys[i] = heap->keys[child];
        i = child;
    }
    heap->keys[i] = key;
    heap->has_hole = false;
}

static void close_hole(struct sim_heap *heap)
{
    if (heap->has_hole)
        fill_hole(heap, heap->keys[--heap->count]);
}

/* Puts the key at the end, and lets it rise. */
static void append(struct sim_heap *heap, struct sim_key key)
{
    size_t i = heap->count++;
    while (i > 0 && before(&key, &heap->keys[(i - 1) / CHILDREN])) {
        heap->keys[i] = heap->keys[(i - 1) / CHILDREN];
        i = (i - 1) / CHILDREN;
    }
    heap->keys[i] = key;
}

void sim_schedule(struct sim *sim, wire_time at, struct sim_event event)
{
    struct sim_heap *heap = &sim->heap;
    if (heap->free_count == 0)
        grow(heap);
    uint32_t place = heap->free_places[--heap->free_count];
    struct sim_key key = {.at = at < sim->now ? sim->now : at, .order = ++heap->order, .place = place};
    heap->events[place] = event;
    heap->events[place].at = key.at;
    if (heap->has_hole)
        fill_hole(heap, key);
    else
        append(heap, key);
}

bool sim_next(struct sim *sim, struct sim_event *event)
{
    struct sim_heap *heap = &sim->heap;
    close_hole(heap);
    if (heap->count == 0)
        return false;
    uint32_t place = heap->keys[0].place;
    *event = heap->events[place];
    heap->free_places[heap->free_count++] = place;
    heap->has_hole = true;
    return true;
}

bool sim_has_answer_under_way(const struct sim *sim, uint32_t from)
{
    const struct sim_heap *heap = &sim->heap;
    for (size_t i = heap->has_hole; i < heap->count; i++) {
        const struct sim_event *event = &heap->events[heap->keys[i].place];
        if (event->kind == SIM_ARRIVE && event->letter.to == WIRE_ROLE_CONDUCTOR &&
            event->from.group == from)
            return true;
    }
    return false;
}

void sim_letter_free(struct sim_letter *letter)
{
    buf_unref(&letter->head);
    buf_unref(&letter->payload);
}

void sim_heap_free(struct sim_heap *heap)
{
    close_hole(heap);
    for (size_t i = 0; i < heap->count; i++)
        sim_letter_free(&heap->events[heap->keys[i].place].letter);
    free(heap->keys);
    free(heap->events);
    free(heap->free_places);
}
