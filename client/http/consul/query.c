#include "client/http/consul/query.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/http/consul/changes.h"
#include "client/http/loop.h"
#include "wire/cli/words.h"

struct queries {
    struct lanes *lanes;     /* owned */
    struct changes *changes; /* owned */
    struct waiters waiters;  /* of the queries that may block */
    size_t size;             /* of all tasks' keys and values */
};

struct query {
    struct job job;          /* its task */
    struct request *request; /* its owner */
    struct waiter waiter;    /* in use if the task has a seen_index */
    struct timer wait;       /* it may block while this is set */
    bool is_outdated;        /* a change has come since its read began */
    bool has_written;        /* earlier pages of a write have committed */
};

static void run(struct query *self)
{
    lanes_add(self->request->front->queries->lanes, &self->job);
}

static void wake(void *owner)
{
    struct query *self = owner;
    self->is_outdated = self->job.lane != NULL;
    if (self->job.lane == NULL && self->request->reply == NULL)
        run(self);
}

static void refuse(struct query *self, enum refusal why, const char *message)
{
    if (self->has_written)
        request_refuse(self->request, REFUSAL_UNKNOWN, "only a part is known to be done: %s",
                       message);
    else if (why == REFUSAL_UNKNOWN && !task_writes(&self->job.task))
        request_refuse(self->request, REFUSAL_UNAVAILABLE, "%s", message);
    else
        request_refuse(self->request, why, "%s", message);
}

static void reply(struct query *self)
{
    struct request *request = self->request;
    struct task *task = &self->job.task;
    const char *type = task->is_raw ? "application/octet-stream" : "application/json";
    char digits[24];
    wire_writer_free(&task->items);
    if (!request_reply_bytes(request, task->status, &task->body, type,
                             task_writes(task) && task->status == MHD_HTTP_OK))
        return;
    /* Consul's client for Go requires the last two also of a transaction that only reads. */
    snprintf(digits, sizeof digits, "%" PRIu64, task->done.index);
    if (task->done.index != 0)
        MHD_add_response_header(request->reply, "X-Consul-Index", digits);
    MHD_add_response_header(request->reply, "X-Consul-KnownLeader", "true");
    MHD_add_response_header(request->reply, "X-Consul-LastContact", "0");
}

static void end_page(struct job *job, const struct failure *failure)
{
    struct query *self = (struct query *)job;
    struct task *task = &job->task;
    if (failure != NULL) {
        refuse(self, failure->why, failure->message);
    } else if (task->problem[0] != '\0' && self->has_written) {
        refuse(self, REFUSAL_UNKNOWN, task->problem);
    } else if (task->problem[0] != '\0') {
        request_refuse_in_text(self->request, task->status, "not_applied", task->problem);
    } else if (task_advance(task)) {
        self->has_written = task_writes(task);
        if (request_charge(self->request, task->items.size))
            run(self);
        else
            refuse(self, REFUSAL_BUSY, "--buffer_mb has no room for so long a list");
    } else if (self->wait.is_set && task_is_unchanged(task)) {
        task_restart(task);
        request_charge(self->request, 0);
        if (self->is_outdated)
            wake(self);
    } else {
        reply(self);
    }
}

static void leave(void *owner, bool has_closed)
{
    struct query *self = owner;
    (void)has_closed;
    refuse(self, lanes_remove(&self->job) ? REFUSAL_UNKNOWN : REFUSAL_UNAVAILABLE,
           "the connection was closed");
}

/* A blocking query gets its answer now, as at the end of its wait. */
static void stop(void *owner)
{
    struct query *self = owner;
    if (!self->wait.is_set)
        return;
    timer_stop(&self->request->front->timers, &self->wait);
    wake(self);
}

static void end(void *owner)
{
    struct query *self = owner;
    struct front *front = self->request->front;
    lanes_remove(&self->job);
    timer_stop(&front->timers, &self->wait);
    if (self->job.task.seen_index != 0)
        waiters_remove(&front->queries->waiters, &self->waiter);
    front->queries->size -= self->job.task.size;
    task_clear(&self->job.task);
    free(self);
}

static const struct request_hooks HOOKS = {.leave = leave, .stop = stop, .end = end};

static void listen_for_changes(struct query *self)
{
    struct front *front = self->request->front;
    struct task *task = &self->job.task;
    struct wire_writer key = {0};
    struct record_name room;
    const bool is_prefix = task->kind == TASK_LIST || task->kind == TASK_KEYS;
    if (task->kind == TASK_INFO || task->kind == TASK_NODE) {
        wire_write_text(&key, RECORD_INDEXES RECORD_INDEX_SESSIONS);
    } else {
        wire_write_text(&key, RECORD_ENTRIES);
        wire_write_raw(&key,
                       is_prefix ? record_stem(task->subject) : record_name(task->subject, &room));
    }
    self->waiter = (struct waiter){.key = task_keep(task, wire_writer_span(&key)),
                                   .is_prefix = is_prefix,
                                   .wake = wake,
                                   .owner = self};
    wire_writer_free(&key);
    waiters_add(&front->queries->waiters, &self->waiter);
    timer_set(&front->timers, &self->wait, loop_now_ms() + task->wait_ms + 1);
}

void query_begin(struct request *request, struct task *task)
{
    struct front *front = request->front;
    if (front->queries == NULL) {
        struct queries *queries = front->queries = wire_calloc(1, sizeof *queries);
        queries->lanes = lanes_new(front);
        queries->changes = changes_new(front, queries->lanes, &queries->waiters);
    }
    struct query *self = wire_alloc(sizeof *self);
    *self = (struct query){.job = {.task = *task, .end = end_page},
                           .request = request,
                           .wait = {.fire = wake, .owner = self}};
    request->hooks = &HOOKS;
    request->owner = self;
    if (task->seen_index != 0)
        listen_for_changes(self);
    front->queries->size += self->job.task.size;
    if (front->queries->size > front->settings.buffer_bytes && task->size > REQUEST_SMALL_BYTES)
        refuse(self, REFUSAL_BUSY, "other requests that wait for the cluster fill --buffer_mb");
    else
        run(self);
}

void queries_free(struct queries **queries)
{
    if (*queries == NULL)
        return;
    changes_free(&(*queries)->changes);
    lanes_free(&(*queries)->lanes);
    free(*queries);
    *queries = NULL;
}
