#include "client/redis/gather.h"

#include <assert.h>
#include <stdlib.h>

#include "wire/hash.h"

enum {
    FLYING_MAX = 2, /* calls under way to a partition, before others wait for company */
    ALONE = 0,      /* the queue of those that are asked alone; that of partition p is p + 1 */
    QUEUES = 1 + WIRE_PARTITION_COUNT_MAX,
    WIDTH_MIN = 2,
    WIDENS_BYTES =
        WIRE_RESULT_BYTES_MAX / 4, /* an answer below it leaves room for twice as many keys */
};
#define OLD_TIME (10 * WIRE_SECOND) /* for so long a server that knows no LOOK gets no other */

struct queue {
    struct part *first; /* NULL: it is empty */
    struct part *last;  /* if there is a first one */
    size_t count;       /* reads in it */
    unsigned flying;    /* calls under way */
};

struct gather {
    struct queue queues[QUEUES]; /* see above */
    uint32_t used;               /* of them were, so many at most */
    uint32_t turn;               /* the queue to look at first */
    size_t width;                /* keys of one call, as large as their values are */
    wire_time alone_until;       /* all are asked alone before it */
};

struct gather *gather_new(void)
{
    struct gather *self = wire_calloc(1, sizeof *self);
    self->width = WIRE_CHECK_KEYS_MAX;
    return self;
}

void gather_free(struct gather **self)
{
    free(*self);
    *self = NULL;
}

/* --- calls out -------------------------------------------------------------------------------- */

static struct span key_of(const struct part *part)
{
    return part->work->pairs[part->first].key;
}

static void add(struct gather *self, uint32_t index, struct part *part)
{
    struct queue *queue = &self->queues[index];
    part->with = NULL;
    if (queue->first == NULL)
        queue->first = part;
    else
        queue->last->with = part;
    queue->last = part;
    queue->count++;
    if (index >= self->used)
        self->used = index + 1;
}

void gather_add(struct gather *self, const struct work_place *place, const struct client_call *get)
{
    assert(get->op == WIRE_KV_GET);
    bool is_alone = place->partitions == 0 || place->now < self->alone_until;
    add(self, is_alone ? ALONE : 1 + work_place_owner(place, get->key), get->context);
}

/* What comes while calls are under way waits for company: a call costs much more than a key. */
static bool is_due(const struct gather *self, uint32_t index)
{
    const struct queue *queue = &self->queues[index];
    return queue->count > 0 &&
           (index == ALONE || queue->flying < FLYING_MAX || queue->count >= self->width);
}

/* The next queue in turn that is; QUEUES: none. */
static uint32_t find_due(const struct gather *self)
{
    for (uint32_t i = 0; i < self->used; i++) {
        uint32_t index = (self->turn + i) % self->used;
        if (is_due(self, index))
            return index;
    }
    return QUEUES;
}

bool gather_is_due(const struct gather *self)
{
    return find_due(self) < QUEUES;
}

/* Cuts so many off the queue, or fewer. Returns the first. */
static struct part *cut(struct queue *queue, size_t count)
{
    struct part *first = queue->first, *last = first;
    queue->count--;
    while (--count > 0 && last->with != NULL) {
        last = last->with;
        queue->count--;
    }
    queue->first = last->with;
    last->with = NULL;
    return first;
}

static void ask_for_several(const struct part *first, const struct work_place *place,
                            struct client_call *call)
{
    struct wire_check look;
    look.guard_count = look.effect_count = 0;
    for (const struct part *part = first; part != NULL; part = part->with) {
        wire_time left = work_time_left(part->work, place->now);
        call->timeout = left > call->timeout ? left : call->timeout;
        look.effects[look.effect_count++] =
            (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = key_of(part)};
    }
    wire_writer_clear(place->room);
    wire_check_encode(&look, place->room);
    call->op = WIRE_KV_LOOK;
    call->peeks = true;
    call->value = wire_writer_span(place->room);
}

bool gather_next_call(struct gather *self, const struct work_place *place, struct client_call *call)
{
    uint32_t index = find_due(self);
    if (index == QUEUES)
        return false;
    self->turn = index;
    struct part *first = cut(&self->queues[index], index == ALONE ? 1 : self->width);
    first->gathered = index + 1;
    self->queues[index].flying++;
    *call = (struct client_call){.op = WIRE_KV_GET,
                                 .key = key_of(first),
                                 .timeout = work_time_left(first->work, place->now),
                                 .unordered = true,
                                 .context = first};
    if (first->with != NULL)
        ask_for_several(first, place, call);
    return true;
}

/* --- answers in ------------------------------------------------------------------------------- */

/* Whether each read has its end; else the values were too large together. */
static bool has_values(struct gather *self, const struct client_done *done,
                       struct wire_reader *items)
{
    enum wire_check_outcome outcome;
    size_t which;
    *items = wire_checked_open(done->value, &outcome, &which);
    if (outcome != WIRE_CHECK_HELD)
        self->width = self->width / 2 < WIDTH_MIN ? WIDTH_MIN : self->width / 2;
    else if (self->width < WIRE_CHECK_KEYS_MAX && done->value.size < WIDENS_BYTES)
        self->width *= 2;
    return outcome == WIRE_CHECK_HELD;
}

/* The end of the next read. */
static void end_well(struct buf *result, struct wire_reader *items, struct client_done *end)
{
    struct wire_item item;
    if (!wire_checked_next(items, &item)) {
        end->outcome = CLIENT_FAILED;
        end->reason = CLIENT_REASON_BAD_ANSWER;
        return;
    }
    end->found = item.found;
    end->value = item.value;
    end->result = buf_ref(result);
}

bool gather_take(struct gather *self, const struct work_place *place, struct client_done *done,
                 void (*take)(void *argument, struct client_done *done), void *argument)
{
    struct part *part = done->context;
    struct wire_reader items;
    if (part->gathered != 0)
        self->queues[part->gathered - 1].flying--;
    part->gathered = 0;
    if (part->with == NULL)
        return false;
    bool is_old = done->reason == CLIENT_REASON_OLDER;
    bool is_again = done->outcome == CLIENT_OK ? !has_values(self, done, &items)
                                               : is_old || done->reason == CLIENT_REASON_APART;
    if (is_old)
        self->alone_until = place->now + OLD_TIME;
    while (part != NULL) {
        struct part *next = part->with; /* the work may end with its part */
        struct client_done end = {
            .op = WIRE_KV_GET, .outcome = done->outcome, .reason = done->reason, .context = part};
        part->with = NULL;
        if (is_again) {
            add(self, ALONE, part);
        } else {
            if (done->outcome == CLIENT_OK)
                end_well(done->result, &items, &end);
            take(argument, &end);
        }
        part = next;
    }
    buf_unref(&done->result);
    return true;
}
