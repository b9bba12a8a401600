#include "client/redis/commands/gather.h"

#include <assert.h>
#include <stdlib.h>

#include "wire/base/hash.h"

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
    size_t count;       /* keys of the reads in it */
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
    self->width = WIRE_SMALL_CHECK_KEYS_MAX;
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
    return part->execution->pairs[part->first].key;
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
    queue->count += part->count;
    if (index >= self->used)
        self->used = index + 1;
}

void gather_add(struct gather *self, const struct execution_place *place,
                const struct client_call *get)
{
    assert(get->op == WIRE_KV_GET);
    struct part *part = get->context;
    bool is_alone = place->partitions == 0 || place->now < self->alone_until;
    add(self, is_alone ? ALONE : 1 + execution_place_owner(place, get->key), part);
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

/* Cuts reads of up to so many keys off the queue, one read at least. Returns the first. */
static struct part *cut(struct queue *queue, size_t keys)
{
    struct part *first = queue->first, *last = first;
    size_t count = first->count;
    while (last->with != NULL && count + last->with->count <= keys) {
        last = last->with;
        count += last->count;
    }
    queue->count -= count;
    queue->first = last->with;
    last->with = NULL;
    return first;
}

static bool is_one_key(const struct part *first)
{
    return first->with == NULL && first->count == 1;
}

static void ask_for_several(const struct part *first, const struct execution_place *place,
                            struct client_call *call)
{
    struct wire_check look;
    look.guard_count = look.effect_count = 0;
    for (const struct part *part = first; part != NULL; part = part->with) {
        wire_time left = execution_time_left(part->execution, place->now);
        call->timeout = left > call->timeout ? left : call->timeout;
        const struct pair *pairs = part->execution->pairs;
        for (uint32_t i = part->first; i != EXECUTION_NO_PAIR; i = pairs[i].next)
            look.effects[look.effect_count++] =
                (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = pairs[i].key};
    }
    wire_writer_clear(place->room);
    wire_check_encode(&look, place->room);
    call->op = WIRE_KV_LOOK;
    call->peeks = true;
    call->value = wire_writer_span(place->room);
}

bool gather_next_call(struct gather *self, const struct execution_place *place,
                      struct client_call *call)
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
                                 .timeout = execution_time_left(first->execution, place->now),
                                 .unordered = true,
                                 .context = first};
    if (!is_one_key(first))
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
    else if (self->width < WIRE_SMALL_CHECK_KEYS_MAX && done->value.size < WIDENS_BYTES)
        self->width *= 2;
    return outcome == WIRE_CHECK_HELD;
}

/* The end of the next read. */
static void end_well(struct buf *result, struct wire_reader *items, struct client_done *end)
{
    const struct part *part = end->context;
    if (!execution_take_values(part, items)) {
        end->outcome = CLIENT_FAILED;
        end->reason = CLIENT_REASON_BAD_ANSWER;
        return;
    }
    end->found = part->execution->pairs[part->first].found;
    end->value = part->execution->pairs[part->first].value;
    end->result = buf_ref(result);
}

bool gather_take(struct gather *self, const struct execution_place *place, struct client_done *done,
                 void (*take)(void *argument, struct client_done *done), void *argument)
{
    struct part *part = done->context;
    struct wire_reader items;
    bool is_gathered = part->gathered != 0;
    if (is_gathered)
        self->queues[part->gathered - 1].flying--;
    part->gathered = 0;
    if (!is_gathered || is_one_key(part))
        return false;
    bool is_old = done->reason == CLIENT_REASON_OLDER;
    bool blames_a_key = done->reason == CLIENT_REASON_APART || done->reason == CLIENT_REASON_PREFIX;
    bool is_again =
        done->outcome == CLIENT_OK ? !has_values(self, done, &items) : is_old || blames_a_key;
    if (is_old)
        self->alone_until = place->now + OLD_TIME;
    while (part != NULL) {
        struct part *next = part->with; /* the execution may end with its part */
        struct client_done end = {
            .op = WIRE_KV_GET, .outcome = done->outcome, .reason = done->reason, .context = part};
        part->with = NULL;
        if (is_again && part->count == 1) {
            add(self, ALONE, part);
        } else if (is_again) {
            part->execution->is_broken = true;
            take(argument, &(struct client_done){.op = WIRE_KV_GET, .context = part});
        } else {
            if (done->outcome == CLIENT_OK)
                end_well(done->result, &items, &end);
            else
                end.result = buf_ref(done->result);
            take(argument, &end);
        }
        part = next;
    }
    buf_unref(&done->result);
    return true;
}
