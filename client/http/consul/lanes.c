#include "client/http/consul/lanes.h"

#include <stdlib.h>
#include <time.h>

#include "client/http/consul/rules.h"
#include "client/http/loop.h"

/* An operation reads or writes up to four keys, and a transaction 1,024 with about 1 MiB. */
enum { SHARED_OPERATIONS_MAX = 250, SHARED_BYTES_MAX = 768 * 1024 };

enum lane_kind { LANE_KEYS, LANE_SCANS, LANE_WRITES, LANE_CHORES, LANES };

/* A scan may hold 64 MiB. */
static const size_t WIDTHS[LANES] = {
    [LANE_KEYS] = SIZE_MAX, [LANE_SCANS] = 8, [LANE_WRITES] = 1, [LANE_CHORES] = 1};

TAILQ_HEAD(jobs, job);

struct lane {
    struct jobs queue;  /* that wait, oldest first */
    size_t batch_count; /* that run */
};

enum stage { PEEKS, BEGINS, READS, COMMITS, ENDS };

/* One transaction. */
struct batch {
    struct lanes *lanes;        /* its owner */
    struct lane *lane;          /* that it runs in */
    struct jobs jobs;           /* in the order of their runs */
    struct madkv_tx *tx;        /* owned; NULL while it peeks */
    struct view *view;          /* of the transaction's present run; owned */
    enum stage stage;           /* which call of `tx` is under way */
    struct store_ticket ticket; /* of its request */
    struct timer pause;         /* of its pause */
    LIST_ENTRY(batch) link;     /* in lanes->batches */
};

struct lanes {
    struct front *front;        /* has the store, the timers and the settings */
    struct lane lanes[LANES];   /* by kind */
    struct timer start;         /* fires once the requests of one turn of the loop are in */
    LIST_HEAD(, batch) batches; /* all; owned */
};

static void start_soon(struct lanes *self)
{
    if (!self->start.is_set)
        timer_set(&self->front->timers, &self->start, 0);
}

/* --- the end of a batch ----------------------------------------------------------------------- */

static void end_job(struct job *job, const struct failure *failure)
{
    TAILQ_REMOVE(job->batch != NULL ? &job->batch->jobs : &job->lane->queue, job, link);
    job->batch = NULL;
    job->lane = NULL;
    job->end(job, failure);
}

static void put_back(struct batch *self, struct job *job)
{
    TAILQ_REMOVE(&self->jobs, job, link);
    TAILQ_INSERT_HEAD(&self->lane->queue, job, link);
    job->batch = NULL;
}

static enum madkv_tx_status end(struct batch *self, const struct failure *failure)
{
    while (!TAILQ_EMPTY(&self->jobs))
        end_job(TAILQ_FIRST(&self->jobs), failure);
    self->stage = ENDS;
    return self->tx == NULL ? MADKV_TX_OK : madkv_tx_end(self->tx);
}

/* A time-out was that of the oldest job, so younger ones try again. */
static enum madkv_tx_status fail(struct batch *self, enum refusal why, const char *message)
{
    struct job *job;
    while (why == REFUSAL_UNAVAILABLE && (job = TAILQ_LAST(&self->jobs, jobs)) != NULL &&
           job != TAILQ_FIRST(&self->jobs) && job->deadline_ms > loop_now_ms())
        put_back(self, job);
    return end(self, &(struct failure){why, message});
}

/* The transaction has passed a limit. */
static enum madkv_tx_status divide(struct batch *self)
{
    struct job *job = TAILQ_FIRST(&self->jobs);
    if (job != NULL && job == TAILQ_LAST(&self->jobs, jobs) && !task_shrink(&job->task))
        return fail(self, REFUSAL_TOO_LARGE, madkv_tx_state(self->tx)->problem);
    while ((job = TAILQ_LAST(&self->jobs, jobs)) != NULL) {
        job->is_alone = true;
        put_back(self, job);
    }
    return end(self, NULL);
}

static void batch_free(struct batch *self)
{
    timer_stop(&self->lanes->front->timers, &self->pause);
    LIST_REMOVE(self, link);
    self->lane->batch_count--;
    madkv_tx_close(&self->tx);
    view_free(&self->view);
    free(self);
}

/* --- its steps -------------------------------------------------------------------------------- */

/* Returns what is left of the oldest job's time-out; 0: there is no limit. */
static int64_t left_ms(const struct batch *self)
{
    const struct job *oldest = TAILQ_FIRST(&self->jobs);
    const int64_t timeout_ms = self->lanes->front->settings.timeout_ms;
    if (oldest == NULL || timeout_ms == 0)
        return timeout_ms;
    const int64_t rest_ms = oldest->deadline_ms - loop_now_ms();
    return rest_ms > 0 ? rest_ms : 1;
}

static enum madkv_tx_status begin(struct batch *self)
{
    if (self->tx == NULL)
        self->tx = wire_or_die(madkv_tx_open(left_ms(self)), 0);
    view_free(&self->view);
    self->view = view_new(self->lanes->front->settings.consul_prefix);
    self->stage = BEGINS;
    return madkv_tx_begin(self->tx);
}

static enum madkv_tx_status fetch(struct batch *self)
{
    struct madkv_range range;
    size_t count;
    view_undo(self->view, 0);
    self->stage = READS;
    if (view_missed_range(self->view, &range))
        return madkv_tx_scan(self->tx, &range, false, NULL);
    const struct madkv_bytes *keys = view_missed_keys(self->view, &count);
    return madkv_tx_get_many(self->tx, keys, count, NULL);
}

static void take_pairs(struct batch *self)
{
    struct madkv_page pairs = madkv_tx_state(self->tx)->pairs;
    struct madkv_bytes key, value;
    while (madkv_page_next(&pairs, &key, &value))
        view_take(self->view, span_of(key.data, key.size), span_of(value.data, value.size));
    view_end_fetch(self->view);
}

/* A full disk takes a write with a TTL only if a guard shows that the value does not grow. */
static enum madkv_tx_status put(struct batch *self, const struct madkv_effect *write)
{
    const struct madkv_guard same = {.kind = MADKV_HAS_VALUE,
                                     .key = write->key,
                                     .key_size = write->key_size,
                                     .value = write->value,
                                     .value_size = write->value_size};
    const bool is_renewal = TAILQ_FIRST(&self->jobs)->task.kind == TASK_RENEW;
    const enum madkv_tx_status status =
        is_renewal ? madkv_tx_require(self->tx, &same, 1) : MADKV_TX_OK;
    if (status != MADKV_TX_OK)
        return status;
    return madkv_tx_put(self->tx, write->key, write->key_size, write->value, write->value_size,
                        write->life_ms);
}

static enum madkv_tx_status commit(struct batch *self)
{
    enum madkv_tx_status status = MADKV_TX_OK;
    struct madkv_effect write;
    self->stage = COMMITS;
    for (size_t at = 0; status == MADKV_TX_OK && view_next_write(self->view, &at, &write);)
        status = write.kind == MADKV_DO_DELETE
                     ? madkv_tx_delete(self->tx, write.key, write.key_size)
                     : put(self, &write);
    return status == MADKV_TX_OK ? madkv_tx_commit(self->tx) : status;
}

static void run_rules(struct batch *self)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    const uint64_t now_us = (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
    for (struct job *job = TAILQ_FIRST(&self->jobs); job != NULL; job = TAILQ_NEXT(job, link))
        rules_run(self->view, &job->task, now_us);
}

static enum madkv_tx_status run_jobs(struct batch *self)
{
    if (TAILQ_EMPTY(&self->jobs))
        return end(self, NULL);
    if (self->stage == READS)
        take_pairs(self);
    run_rules(self);
    return view_miss_count(self->view) > 0 ? fetch(self) : commit(self);
}

/* A commit gets a whole time-out, since a short one would leave many outcomes unknown. */
static enum madkv_outcome start_step(struct batch *self)
{
    struct front *front = self->lanes->front;
    const struct madkv_tx_state *state = madkv_tx_state(self->tx);
    if (state->request.size == 0) {
        timer_set(&front->timers, &self->pause, loop_now_ms() + (state->pause_us + 999) / 1000);
        return MADKV_OK;
    }
    store_choose(front->store, &self->ticket,
                 state->writes ? front->settings.timeout_ms : left_ms(self));
    const enum madkv_outcome outcome = madkv_start_request(
        self->ticket.kv, state->request.data, state->request.size, &self->ticket.number);
    if (outcome == MADKV_OK)
        store_expect(front->store, &self->ticket);
    return outcome;
}

static enum madkv_tx_status fail_call(struct batch *self, enum madkv_outcome outcome)
{
    if (self->stage == ENDS)
        return MADKV_TX_OK;
    return fail(self, refusal_of(self->ticket.kv, outcome), madkv_problem(self->ticket.kv));
}

static enum madkv_tx_status go_on(struct batch *self, enum madkv_tx_status status)
{
    const char *problem = madkv_tx_state(self->tx)->problem;
    if (status == MADKV_TX_HUNG_UP)
        store_survive(MADKV_HUNG_UP);
    switch (status) {
    case MADKV_TX_OK:
        return self->stage == COMMITS ? end(self, NULL) : run_jobs(self);
    case MADKV_TX_CONFLICT:
    case MADKV_TX_NOT_HELD: /* the session has ended since it was read */
        return begin(self);
    case MADKV_TX_INVALID:
        return divide(self);
    case MADKV_TX_TIMEOUT:
        return fail(self, REFUSAL_UNAVAILABLE, problem);
    case MADKV_TX_FAILED:
        return fail(self, REFUSAL_BY_STORE, problem);
    default:
        return fail(self, REFUSAL_UNKNOWN, problem);
    }
}

/* Goes on after a call with that status, until the batch has to wait or has ended. */
static void advance(struct batch *self, enum madkv_tx_status status)
{
    while (status == MADKV_TX_PENDING || self->stage != ENDS) {
        if (status != MADKV_TX_PENDING) {
            status = go_on(self, status);
            continue;
        }
        const enum madkv_outcome outcome = start_step(self);
        if (outcome == MADKV_OK)
            return;
        status = fail_call(self, outcome);
    }
    start_soon(self->lanes);
    batch_free(self);
}

/* Most reads of an entry need only its own key. A plain get of that costs less than a transaction. */
static void peek(struct batch *self)
{
    struct store *store = self->lanes->front->store;
    size_t count;
    self->view = view_new(self->lanes->front->settings.consul_prefix);
    run_rules(self);
    const struct madkv_bytes *key = view_missed_keys(self->view, &count);
    store_choose(store, &self->ticket, left_ms(self));
    const enum madkv_outcome outcome = madkv_start(self->ticket.kv, MADKV_GET, key->data, key->size,
                                                   NULL, 0, &self->ticket.number);
    if (outcome == MADKV_OK)
        store_expect(store, &self->ticket);
    else
        advance(self, fail_call(self, outcome));
}

static enum madkv_tx_status end_peek(struct batch *self, const struct madkv_result *result)
{
    size_t count;
    const struct madkv_bytes *key = view_missed_keys(self->view, &count);
    if (result->found)
        view_take(self->view, span_of(key->data, key->size),
                  span_of(result->value.data, result->value.size));
    view_end_fetch(self->view);
    run_rules(self);
    return view_miss_count(self->view) == 0 ? end(self, NULL) : begin(self);
}

static void hear(void *owner, const struct madkv_result *result)
{
    struct batch *self = owner;
    if (result->outcome != MADKV_OK)
        advance(self, fail_call(self, result->outcome));
    else if (self->stage == PEEKS)
        advance(self, end_peek(self, result));
    else
        advance(self, madkv_tx_resume(self->tx, result->value.data, result->value.size));
}

static void end_pause(void *owner)
{
    struct batch *self = owner;
    advance(self, madkv_tx_resume(self->tx, NULL, 0));
}

/* --- lanes ------------------------------------------------------------------------------------ */

static bool may_share(const struct lanes *self, const struct job *job)
{
    return job->lane == &self->lanes[LANE_WRITES] && !job->is_alone && !task_scans(&job->task);
}

static void start_batch(struct lanes *self, struct lane *lane)
{
    struct batch *batch = wire_alloc(sizeof *batch);
    *batch = (struct batch){.lanes = self,
                            .lane = lane,
                            .ticket = {.kind = STORE_CALL, .hear = hear, .owner = batch},
                            .pause = {.fire = end_pause, .owner = batch}};
    TAILQ_INIT(&batch->jobs);
    LIST_INSERT_HEAD(&self->batches, batch, link);
    lane->batch_count++;
    size_t count = 0, size = 0;
    for (struct job *first = TAILQ_FIRST(&lane->queue), *job = first; job != NULL;
         job = TAILQ_FIRST(&lane->queue)) {
        count += job->task.operation_count > 0 ? job->task.operation_count : 1;
        size += job->task.size;
        if (job != first && (!may_share(self, first) || !may_share(self, job) ||
                             count > SHARED_OPERATIONS_MAX || size > SHARED_BYTES_MAX))
            break;
        TAILQ_REMOVE(&lane->queue, job, link);
        TAILQ_INSERT_TAIL(&batch->jobs, job, link);
        job->batch = batch;
    }
    if (TAILQ_FIRST(&batch->jobs)->task.kind == TASK_GET)
        peek(batch);
    else
        advance(batch, begin(batch));
}

static void start_batches(void *owner)
{
    static const struct failure LATE = {REFUSAL_UNAVAILABLE,
                                        "timeout: earlier requests have waited for the cluster"};
    struct lanes *self = owner;
    const int64_t now_ms = loop_now_ms();
    for (size_t kind = 0; kind < LANES; kind++) {
        struct lane *lane = &self->lanes[kind];
        while (!TAILQ_EMPTY(&lane->queue) && lane->batch_count < WIDTHS[kind])
            if (TAILQ_FIRST(&lane->queue)->deadline_ms <= now_ms)
                end_job(TAILQ_FIRST(&lane->queue), &LATE);
            else
                start_batch(self, lane);
    }
}

struct lanes *lanes_new(struct front *front)
{
    struct lanes *self = wire_alloc(sizeof *self);
    *self = (struct lanes){.front = front, .start = {.fire = start_batches, .owner = self}};
    for (size_t kind = 0; kind < LANES; kind++)
        TAILQ_INIT(&self->lanes[kind].queue);
    return self;
}

void lanes_free(struct lanes **lanes)
{
    for (struct batch *batch = LIST_FIRST(&(*lanes)->batches), *next; batch != NULL; batch = next) {
        next = LIST_NEXT(batch, link);
        batch_free(batch);
    }
    timer_stop(&(*lanes)->front->timers, &(*lanes)->start);
    free(*lanes);
    *lanes = NULL;
}

/* A renewal takes no index, so it need not wait for other writes. */
static enum lane_kind lane_for(const struct task *task)
{
    if (task->kind == TASK_TIDY || task->kind == TASK_EXPIRED)
        return LANE_CHORES;
    if (task_writes(task) && task->kind != TASK_RENEW)
        return LANE_WRITES;
    return task_scans(task) ? LANE_SCANS : LANE_KEYS;
}

void lanes_add(struct lanes *self, struct job *job)
{
    const int64_t timeout_ms = self->front->settings.timeout_ms;
    job->deadline_ms = timeout_ms == 0 ? INT64_MAX : loop_now_ms() + timeout_ms;
    job->lane = &self->lanes[lane_for(&job->task)];
    TAILQ_INSERT_TAIL(&job->lane->queue, job, link);
    start_soon(self);
}

bool lanes_remove(struct job *job)
{
    struct batch *batch = job->batch;
    if (job->lane != NULL)
        TAILQ_REMOVE(batch != NULL ? &batch->jobs : &job->lane->queue, job, link);
    job->lane = NULL;
    job->batch = NULL;
    if (batch != NULL && TAILQ_EMPTY(&batch->jobs) && batch->ticket.handle != NULL)
        store_survive(madkv_cancel(batch->ticket.kv, batch->ticket.number));
    return batch != NULL && batch->stage == COMMITS;
}
