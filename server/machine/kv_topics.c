#include "server/machine/kv_topics.h"

#include <stdlib.h>

/* Long enough for a question to wait, to be answered, and for the next one to come. */
#define TOPIC_LIFE (3 * WIRE_WATCH_WAIT_TIME)

enum { NUMBERS_MIN = 4 };

static int compare(const struct kv_topic *a, const struct kv_topic *b)
{
    if (a->name.is_prefix != b->name.is_prefix)
        return a->name.is_prefix ? 1 : -1;
    return span_compare(a->name.key, b->name.key);
}

RB_PROTOTYPE(kv_topic_tree, kv_topic, node, compare)
RB_GENERATE(kv_topic_tree, kv_topic, node, compare)

void kv_topics_init(struct kv_topics *self, const struct kv_history *history)
{
    *self = (struct kv_topics){.history = history};
    RB_INIT(&self->tree);
    TAILQ_INIT(&self->by_use);
}

struct kv_topic *kv_topics_find(const struct kv_topics *self, struct wire_topic name)
{
    struct kv_topic probe = {.name = name};
    return RB_FIND(kv_topic_tree, (struct kv_topic_tree *)&self->tree, &probe);
}

/* --- topics come and go ----------------------------------------------------------------------- */

static void forget_prefix(struct kv_topics *self, size_t size)
{
    if (--self->prefixes[size] > 0)
        return;
    size_t at = 0;
    while (self->sizes[at] != size)
        at++;
    self->sizes[at] = self->sizes[--self->size_count];
}

static void drop(struct kv_topics *self, struct kv_topic *topic)
{
    assert(TAILQ_EMPTY(&topic->waiters));
    RB_REMOVE(kv_topic_tree, &self->tree, topic);
    TAILQ_REMOVE(&self->by_use, topic, link);
    if (topic->name.is_prefix)
        forget_prefix(self, topic->name.key.size);
    self->count--;
    self->capacity -= topic->capacity;
    free(topic->numbers);
    free(topic);
}

/* Drops those without waiters that were last used before that time, or are too many. */
static void drop_unused(struct kv_topics *self, wire_time before)
{
    struct kv_topic *topic = TAILQ_FIRST(&self->by_use);
    while (topic != NULL && (topic->used < before || self->count >= WIRE_WATCH_TOPICS_MAX)) {
        struct kv_topic *next = TAILQ_NEXT(topic, link);
        if (TAILQ_EMPTY(&topic->waiters))
            drop(self, topic);
        topic = next;
    }
}

void kv_topics_clear(struct kv_topics *self)
{
    drop_unused(self, WIRE_NEVER);
    assert(self->count == 0 && self->capacity == 0 && self->size_count == 0);
}

void kv_topics_expire(struct kv_topics *self, wire_time now)
{
    drop_unused(self, now - TOPIC_LIFE);
}

static struct kv_topic *make(struct kv_topics *self, struct wire_topic name)
{
    struct kv_topic *topic = wire_calloc(1, sizeof *topic + name.key.size);
    if (name.key.size > 0)
        memcpy(topic->bytes, name.key.data, name.key.size);
    topic->name = (struct wire_topic){span_of(topic->bytes, name.key.size), name.is_prefix};
    topic->since = self->history->next;
    TAILQ_INIT(&topic->waiters);
    RB_INSERT(kv_topic_tree, &self->tree, topic);
    if (name.is_prefix && self->prefixes[name.key.size]++ == 0)
        self->sizes[self->size_count++] = (uint16_t)name.key.size;
    self->count++;
    return topic;
}

struct kv_topic *kv_topics_use(struct kv_topics *self, wire_time now, struct wire_topic name)
{
    kv_topics_expire(self, now);
    struct kv_topic *topic = kv_topics_find(self, name);
    if (topic == NULL)
        topic = make(self, name);
    else
        TAILQ_REMOVE(&self->by_use, topic, link);
    TAILQ_INSERT_TAIL(&self->by_use, topic, link);
    topic->used = now;
    return topic;
}

/* --- their changes ---------------------------------------------------------------------------- */

/* Returns how many of the topic's numbers are below that one. */
static size_t count_below(const struct kv_topic *topic, uint64_t number)
{
    size_t low = 0, high = topic->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (topic->numbers[middle] < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

uint64_t kv_topic_seek(const struct kv_topic *topic, uint64_t number)
{
    assert(number >= topic->since);
    size_t at = count_below(topic, number);
    return at == topic->count ? UINT64_MAX : topic->numbers[at];
}

/* Makes room in a full list. It grows only while the history still has most of its changes, and
 * while all lists together are within their bound. Otherwise it forgets its older half. */
static void make_room(struct kv_topics *self, struct kv_topic *topic)
{
    size_t half = topic->count / 2;
    if (half > 0 && (topic->numbers[half - 1] < self->history->first ||
                     self->capacity + topic->capacity > (size_t)WIRE_WATCH_NUMBERS_MAX)) {
        topic->since = topic->numbers[half - 1] + 1;
        topic->count -= half;
        memmove(topic->numbers, topic->numbers + half, topic->count * sizeof *topic->numbers);
        return;
    }
    size_t more = topic->capacity == 0 ? NUMBERS_MIN : topic->capacity;
    topic->capacity += more;
    self->capacity += more;
    topic->numbers = wire_realloc(topic->numbers, topic->capacity * sizeof *topic->numbers);
}

void kv_topics_add(struct kv_topics *self, uint64_t number, kv_topic_visit *visit, void *context)
{
    struct span key = kv_change_key(kv_history_at(self->history, number));
    if (kv_history_at(self->history, number)->kind == KV_CHANGE_RENEWED)
        return;
    for (size_t i = 0; i <= self->size_count; i++) { /* each size of prefixes, then the key */
        bool is_prefix = i < self->size_count;
        struct wire_topic name = {span_of(key.data, is_prefix ? self->sizes[i] : key.size),
                                  is_prefix};
        struct kv_topic *topic = name.key.size <= key.size ? kv_topics_find(self, name) : NULL;
        if (topic == NULL)
            continue;
        if (topic->count == topic->capacity)
            make_room(self, topic);
        topic->numbers[topic->count++] = number;
        visit(context, topic, number);
    }
}
