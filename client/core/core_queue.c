/* Queues in front of the core, for a client with any number of callers. See core_inside.h.
 *
 * Each partition has a queue, and so has each set of partitions that unfinished transactions need.
 * Scans have one more, with the transactions that find all SETS_MAX queues in use, and so have the
 * calls that wait for other transactions. A call leaves its queue when it gets one of the places of
 * the calls under way.
 *
 * A queue may take as many places, and as many bytes, as are still free (Choudhury and Hahne,
 * "Dynamic queue length thresholds for shared-memory packet switches", 1998), and always one call.
 * So a single queue gets half, and the queue of a dead partition leaves the others their share.
 * A dead partition can be in many sets, so the queues for several partitions get at most three
 * quarters together.
 *
 * All ordered calls on a key are in one queue, oldest first, so they keep their order. */
#include "client/core/core_inside.h"

#include <stdlib.h>

enum { SETS_MAX = 128 };
enum {
    QUEUE_TURNS = WIRE_PARTITION_COUNT_MAX,
    QUEUE_SEVERAL, /* this queue and the later ones are for several partitions */
    QUEUE_SETS,
    QUEUE_COUNT = QUEUE_SETS + SETS_MAX,
};
static_assert(CLIENT_PLACES + QUEUE_COUNT < CLIENT_CALLS_MAX, "the core takes each call");

struct queue {
    struct call_queue waiting; /* its calls without a place, oldest first */
    uint32_t places;           /* that its calls have */
    size_t bytes;              /* of its calls, with or without a place */
};

struct queues {
    struct queue all[QUEUE_COUNT];          /* without a map, all keys count as partition 0's */
    RB_HEAD(by_id, call) by_id;             /* all calls that wait */
    RB_HEAD(by_deadline, call) by_deadline; /* those of them whose timeout has begun */
    uint32_t places;                        /* the sum of all queues */
    size_t bytes;                           /* likewise */
    uint32_t several_places;                /* the sum of the queues for several partitions */
    size_t several_bytes;                   /* likewise */
    struct partition_set sets[SETS_MAX];    /* of the queues from QUEUE_SETS on */
    uint32_t set_count;                     /* the later ones are empty */
    uint64_t changes;                       /* of the core, when the calls got their queues */
};

static int compare_ids(const struct call *one, const struct call *other)
{
    return (one->id > other->id) - (one->id < other->id);
}

static int compare_deadlines(const struct call *one, const struct call *other)
{
    if (one->deadline == other->deadline)
        return compare_ids(one, other);
    return one->deadline < other->deadline ? -1 : 1;
}

/* The _STATIC variants of these macros need __unused, which not every libbsd defines. */
RB_PROTOTYPE(by_id, call, id_link, compare_ids)
RB_GENERATE(by_id, call, id_link, compare_ids)
RB_PROTOTYPE(by_deadline, call, deadline_link, compare_deadlines)
RB_GENERATE(by_deadline, call, deadline_link, compare_deadlines)

static struct queues *queues_new(const struct client_core *core)
{
    struct queues *self = wire_calloc(1, sizeof *self);
    for (int i = 0; i < QUEUE_COUNT; i++)
        TAILQ_INIT(&self->all[i].waiting);
    self->changes = core->changes;
    return self;
}

/* --- a call and its queue --------------------------------------------------------------------- */

/* Returns the set's queue, or gives it an empty one. */
static struct queue *queue_of_set(struct queues *self, const struct partition_set *set)
{
    struct queue *queues = &self->all[QUEUE_SETS];
    while (self->set_count > 0 && queues[self->set_count - 1].bytes == 0)
        self->set_count--;
    uint32_t vacant = self->set_count;
    for (uint32_t i = self->set_count; i-- > 0;) {
        if (queues[i].bytes == 0)
            vacant = i;
        else if (memcmp(&self->sets[i], set, sizeof *set) == 0)
            return &queues[i];
    }
    if (vacant == SETS_MAX)
        return &self->all[QUEUE_SEVERAL];
    self->set_count += vacant == self->set_count;
    self->sets[vacant] = *set;
    return &queues[vacant];
}

static struct queue *queue_for(struct client_core *core, const struct call *call)
{
    struct queue *all = core->queues->all;
    struct partition_set set = {0};
    if (call->may_wait)
        return &all[QUEUE_TURNS];
    if (core->server_groups == 0)
        return &all[0];
    if (call->op == WIRE_KV_SCAN)
        return &all[QUEUE_SEVERAL];
    if (route_find_partitions(core, call, &set))
        return queue_of_set(core->queues, &set);
    return &all[route_group_of_key(core, call->key)];
}

static bool is_for_several(const struct queues *self, const struct queue *queue)
{
    return queue >= &self->all[QUEUE_SEVERAL];
}

bool queue_is_for_several(const struct client_core *core, const struct call *call)
{
    return is_for_several(core->queues, call->queue);
}

/* Of a queue for several partitions, which has `own` places or bytes of their `sum`. */
static bool has_its_share(size_t own, size_t sum, size_t limit)
{
    return (own + 2 * sum) / 3 * 2 >= limit;
}

static bool has_place(const struct client_core *core, const struct queue *queue)
{
    return queue->places == 0 ||
           (queue->places + core->queues->places < core->places &&
            !(is_for_several(core->queues, queue) &&
              has_its_share(queue->places, core->queues->several_places, core->places)));
}

static bool is_full(const struct queues *self, const struct queue *queue, size_t limit)
{
    return queue->bytes > 0 && (queue->bytes + self->bytes >= limit ||
                                (is_for_several(self, queue) &&
                                 has_its_share(queue->bytes, self->several_bytes, limit)));
}

static void enter(struct queues *self, struct call *call, struct queue *queue)
{
    const size_t bytes = sizeof *call + call->key.size + call->value.size;
    call->queue = queue;
    queue->bytes += bytes;
    self->bytes += bytes;
    queue->places += !call->is_queued;
    self->places += !call->is_queued;
    if (is_for_several(self, queue)) {
        self->several_bytes += bytes;
        self->several_places += !call->is_queued;
    }
    if (!call->is_queued)
        return;
    TAILQ_INSERT_TAIL(&queue->waiting, call, link);
    /* Later calls on its key pass it now, so it must not take a place in their order after a resize. */
    call->unordered |= is_for_several(self, queue);
}

static void leave(struct queues *self, struct call *call)
{
    const size_t bytes = sizeof *call + call->key.size + call->value.size;
    struct queue *queue = call->queue;
    queue->bytes -= bytes;
    self->bytes -= bytes;
    queue->places -= !call->is_queued;
    self->places -= !call->is_queued;
    if (is_for_several(self, queue)) {
        self->several_bytes -= bytes;
        self->several_places -= !call->is_queued;
    }
    if (call->is_queued)
        TAILQ_REMOVE(&queue->waiting, call, link);
}

void queue_remove(struct client_core *core, struct call *call)
{
    leave(core->queues, call);
    if (!call->is_queued)
        return;
    RB_REMOVE(by_id, &core->queues->by_id, call);
    if (call->deadline != WIRE_NEVER)
        RB_REMOVE(by_deadline, &core->queues->by_deadline, call);
}

/* Ordered calls on its first key would wait with it for the other partitions. */
static void give_place(struct client_core *core, struct call *call, struct queue *queue)
{
    call->is_queued = false;
    enter(core->queues, call, queue);
    call->unordered |= queue_is_for_several(core, call);
    call_admit(core, call);
    order_submit(core, call);
}

bool queue_submit(struct client_core *core, struct call *call, const struct client_call *from)
{
    if (core->queues == NULL)
        core->queues = queues_new(core);
    struct queues *self = core->queues;
    struct queue *queue = queue_for(core, call);
    if (is_full(self, queue, from->queue_bytes))
        return false;
    if (TAILQ_EMPTY(&queue->waiting) && has_place(core, queue)) {
        give_place(core, call, queue);
        return true;
    }
    call->is_queued = true;
    enter(self, call, queue);
    RB_INSERT(by_id, &self->by_id, call);
    if (from->timeout_from_turn)
        call->deadline = WIRE_NEVER;
    if (call->deadline != WIRE_NEVER)
        RB_INSERT(by_deadline, &self->by_deadline, call);
    core->next_timeout = wire_time_min(core->next_timeout, call->deadline);
    return true;
}

/* --- events ----------------------------------------------------------------------------------- */

static void time_out(struct client_core *core, struct call *call)
{
    static const char why[] = "timeout: the call was late, or waited for its turn";
    call_fail_with(core, call, CLIENT_REASON_TIMEOUT, buf_copy(span_of(why, sizeof why)));
}

static void move(struct client_core *core, struct call *call)
{
    struct queue *queue = queue_for(core, call);
    leave(core->queues, call);
    enter(core->queues, call, queue);
}

/* Each call that waits goes to the end of its queue, oldest first, so the queues stay in order. */
static void follow_map(struct client_core *core)
{
    struct queues *self = core->queues;
    struct call *call;
    self->changes = core->changes;
    for (call = TAILQ_FIRST(&core->calls); call != NULL; call = TAILQ_NEXT(call, link))
        if (call->queue != NULL)
            move(core, call);
    for (call = RB_MIN(by_id, &self->by_id); call != NULL; call = RB_NEXT(by_id, NULL, call))
        move(core, call);
}

static void advance(struct client_core *core, struct queue *queue)
{
    struct call *call;
    while ((call = TAILQ_FIRST(&queue->waiting)) != NULL && has_place(core, queue)) {
        queue_remove(core, call);
        if (call->deadline == WIRE_NEVER && call->timeout != 0)
            call->deadline = core->now + call->timeout;
        if (call->deadline > core->now) {
            give_place(core, call, queue);
            continue;
        }
        call->queue = NULL;
        time_out(core, call);
    }
}

void queue_advance(struct client_core *core)
{
    struct queues *self = core->queues;
    if (self->changes != core->changes)
        follow_map(core);
    if (RB_EMPTY(&self->by_id))
        return;
    for (uint32_t i = 0; i == 0 || i < core->server_groups; i++)
        advance(core, &self->all[i]);
    for (uint32_t i = QUEUE_SEVERAL; i < QUEUE_SETS + self->set_count; i++)
        advance(core, &self->all[i]);
    advance(core, &self->all[QUEUE_TURNS]);
}

wire_time queue_time_out(struct client_core *core)
{
    struct call *call;
    while (core->queues != NULL &&
           (call = RB_MIN(by_deadline, &core->queues->by_deadline)) != NULL) {
        if (call->deadline > core->now)
            return call->deadline;
        time_out(core, call);
    }
    return WIRE_NEVER;
}

struct call *queue_find(struct client_core *core, uint64_t id)
{
    struct call wanted = {.id = id};
    return core->queues == NULL ? NULL : RB_FIND(by_id, &core->queues->by_id, &wanted);
}

struct call *queue_oldest(struct client_core *core)
{
    return core->queues == NULL ? NULL : RB_MIN(by_id, &core->queues->by_id);
}
