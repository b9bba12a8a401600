#include "server/machine/kv_waiters.h"

#include <stdlib.h>
#include "wire/kv/kv.h"

/* Questions time out together, so that the threads wake once for many. */
#define GRID (250 * WIRE_MS)

struct kv_waiter {
    TAILQ_ENTRY(kv_waiter) link;   /* in parked or due */
    TAILQ_ENTRY(kv_waiter) fellow; /* in its topic */
    struct kv_topic *topic;        /* NULL: it is due */
    uint32_t seat;                 /* at the API */
    uint64_t tag;                  /* the API's name for it */
    wire_time until;               /* then it is due without news */
    struct buf *query;             /* as it came */
    struct wire_question question; /* points into query */
};

void kv_waiters_init(struct kv_waiters *self, const struct kv_history *history)
{
    *self = (struct kv_waiters){0};
    kv_topics_init(&self->topics, history);
    TAILQ_INIT(&self->parked);
    TAILQ_INIT(&self->due);
}

static void enter_due(struct kv_waiters *self, struct kv_waiter *waiter)
{
    TAILQ_INSERT_TAIL(&self->due, waiter, link);
    self->due_count++;
}

static void leave_queue(struct kv_waiters *self, struct kv_waiter *waiter)
{
    if (waiter->topic == NULL) {
        TAILQ_REMOVE(&self->due, waiter, link);
        self->due_count--;
        return;
    }
    TAILQ_REMOVE(&self->parked, waiter, link);
    TAILQ_REMOVE(&waiter->topic->waiters, waiter, fellow);
    waiter->topic = NULL;
}

static void drop(struct kv_waiters *self, struct kv_waiter *waiter)
{
    leave_queue(self, waiter);
    self->seats[waiter->seat] = NULL;
    buf_unref(&waiter->query);
    free(waiter);
}

void kv_waiters_free(struct kv_waiters *self)
{
    for (size_t seat = 0; seat < self->seat_count; seat++)
        if (self->seats[seat] != NULL)
            drop(self, self->seats[seat]);
    free(self->seats);
    kv_topics_clear(&self->topics);
}

/* --- waking ----------------------------------------------------------------------------------- */

/* Makes the waiter due. Its keys must be unchanged between its own place and `place`. */
static void wake(struct kv_waiters *self, struct kv_waiter *waiter, struct wire_place place)
{
    assert(waiter->topic != NULL && !wire_place_less(place, waiter->question.progress.place));
    waiter->question.progress.place = place;
    leave_queue(self, waiter);
    enter_due(self, waiter);
}

static void wake_topic(void *context, struct kv_topic *topic, uint64_t number)
{
    struct kv_waiters *self = context;
    while (!TAILQ_EMPTY(&topic->waiters))
        wake(self, TAILQ_FIRST(&topic->waiters), kv_history_before(self->topics.history, number));
}

static void wake_until(struct kv_waiters *self, wire_time now)
{
    while (!TAILQ_EMPTY(&self->parked) && TAILQ_FIRST(&self->parked)->until <= now)
        wake(self, TAILQ_FIRST(&self->parked), self->seen_place);
}

void kv_waiters_catch_up(struct kv_waiters *self)
{
    const struct kv_history *history = self->topics.history;
    if (self->seen < history->first) { /* a snapshot came, or a batch outgrew the history */
        wake_until(self, WIRE_NEVER);
        kv_topics_clear(&self->topics);
    }
    for (; self->topics.count > 0 && self->seen < history->next; self->seen++)
        kv_topics_add(&self->topics, self->seen, wake_topic, self);
    self->seen = history->next;
    self->seen_place = history->end;
}

void kv_waiters_wake_all(struct kv_waiters *self)
{
    kv_waiters_catch_up(self);
    wake_until(self, WIRE_NEVER);
}

size_t kv_waiters_due(struct kv_waiters *self, wire_time now)
{
    wake_until(self, now);
    kv_topics_expire(&self->topics, now);
    return self->due_count;
}

uint64_t kv_waiters_take(struct kv_waiters *self, struct wire_writer *query)
{
    struct kv_waiter *waiter = TAILQ_FIRST(&self->due);
    uint64_t tag = waiter->tag;
    wire_question_encode(&waiter->question, query);
    drop(self, waiter);
    return tag;
}

wire_time kv_waiters_deadline(const struct kv_waiters *self)
{
    if (self->due_count > 0)
        return 0;
    return TAILQ_EMPTY(&self->parked) ? WIRE_NEVER : TAILQ_FIRST(&self->parked)->until;
}

/* --- parking ---------------------------------------------------------------------------------- */

static void make_seat(struct kv_waiters *self, uint32_t seat)
{
    assert(seat < WIRE_API_WATCHES_MAX);
    if (seat < self->seat_count)
        return;
    size_t count = 2 * ((size_t)seat + 1), size = sizeof(struct kv_waiter *);
    self->seats = wire_realloc(self->seats, count * size);
    memset(self->seats + self->seat_count, 0, (count - self->seat_count) * size);
    self->seat_count = count;
}

/* Returns true if the answer would surely be empty. In doubt it returns false, which costs one
 * answer. A search here would escape the pacing of smr/applier/applier_watch.c. */
static bool has_to_wait(const struct kv_waiters *self, const struct kv_topic *topic,
                        const struct wire_question *question)
{
    uint64_t number;
    return question->mode == WIRE_WATCH_WAIT && question->progress.listed &&
           question->progress.place.position > self->topics.history->moved_at &&
           kv_history_find(self->topics.history, question->progress.place, &number) &&
           number >= topic->since && kv_topic_seek(topic, number) == UINT64_MAX;
}

static struct wire_question question_of(const struct buf *query)
{
    struct wire_kv_call call;
    struct wire_question question = {0};
    bool decodes = wire_kv_call_decode(buf_span(query), &call) == WIRE_OK &&
                   wire_question_decode(call.value, &question) == WIRE_OK;
    assert(decodes);
    return question;
}

void kv_waiters_park(struct kv_waiters *self, wire_time now, uint32_t seat, uint64_t tag,
                     struct buf *query)
{
    kv_waiters_catch_up(self); /* the applier may wait amid a batch */
    make_seat(self, seat);
    struct kv_waiter *before = self->seats[seat];
    struct kv_waiter *waiter = wire_calloc(1, sizeof *waiter);
    *waiter = (struct kv_waiter){.seat = seat,
                                 .tag = tag,
                                 .until = (now + WIRE_WATCH_WAIT_TIME) / GRID * GRID,
                                 .query = buf_ref(query),
                                 .question = question_of(query)};
    struct kv_topic *topic = kv_topics_use(&self->topics, now, waiter->question.topic);
    if (has_to_wait(self, topic, &waiter->question)) {
        waiter->topic = topic;
        TAILQ_INSERT_TAIL(&topic->waiters, waiter, fellow);
        TAILQ_INSERT_TAIL(&self->parked, waiter, link);
    } else if (before != NULL && before->topic == NULL) { /* asked again, it keeps its turn */
        TAILQ_INSERT_BEFORE(before, waiter, link);
        self->due_count++;
    } else {
        enter_due(self, waiter);
    }
    if (before != NULL)
        drop(self, before);
    self->seats[seat] = waiter;
}
