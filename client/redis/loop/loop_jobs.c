/* Jobs on their way through the store and the process for scripts. */
#include "client/redis/loop/loop_inside.h"

#include <stdlib.h>

/* After servers refused a batch as unknown, commands run one by one for so long. */
#define SINGLES_TIME (10 * WIRE_SECOND)
/* The client of a failed EXEC has so long to show that it understood. */
#define EXEC_ERROR_TIME WIRE_SECOND

static_assert(EXECUTION_ALL_BYTES_MAX == LOOP_BYTES_MAX / 3 * 2, "as loop.h says");

static struct execution_place place_of(struct loop *self)
{
    const struct wire_map *map = lanes_map(self->lanes);
    uint32_t partitions = self->config.net.core.server_count > 0 ? 1
                          : map == NULL                          ? 0
                                                                 : wire_map_partition_count(map);
    /* Less memory acts as if other clients had taken the rest. */
    const size_t withheld = EXECUTION_ALL_BYTES_MAX - self->config.connection_bytes / 3 * 2;
    return (struct execution_place){.partitions = partitions,
                                    .shape = lanes_shape(self->lanes),
                                    .now = self->now,
                                    .room = &self->room,
                                    .taken = self->port.bytes + self->read_bytes + withheld};
}

static void wait_in(struct job_queue *queue, struct job *job)
{
    if (job->waits_in != NULL)
        return;
    job->waits_in = queue;
    TAILQ_INSERT_TAIL(queue, job, wait);
}

static void stop_waiting(struct job *job)
{
    if (job->waits_in != NULL)
        TAILQ_REMOVE(job->waits_in, job, wait);
    job->waits_in = NULL;
}

static void count_read_bytes(struct loop *self, struct job *job)
{
    self->read_bytes -= job->read_bytes;
    job->read_bytes = job->execution == NULL ? 0 : execution_read_bytes(job->execution);
    self->read_bytes += job->read_bytes;
}

static void free_orphan(struct loop *self, struct job *job)
{
    bool is_needed = job->execution != NULL && (job->execution->begun != job->execution->ended ||
                                                job->execution->turn.is_joined);
    if (is_needed) {
        wait_in(&self->orphans, job);
        return;
    }
    stop_waiting(job);
    if (job->execution != NULL && execution_is_away(job->execution))
        script_children_forget(self->scripts, job->execution);
    if (job->execution != NULL)
        key_lines_leave(self->lines, job->execution);
    holds_drop(&self->holds, &job->hold);
    execution_free(&job->execution);
    count_read_bytes(self, job);
    wire_writer_free(&job->answer);
    free(job);
}

void loop_abandon_jobs(struct loop *self, struct connection *connection)
{
    struct job *job;
    while ((job = TAILQ_FIRST(&connection->jobs)) != NULL) {
        TAILQ_REMOVE(&connection->jobs, job, link);
        stop_waiting(job);
        job->connection = NULL;
        free_orphan(self, job);
    }
    connection->job_count = 0;
}

void loop_hold_keys(struct loop *self, struct connection *connection)
{
    for (struct job *job = TAILQ_FIRST(&connection->jobs); job != NULL;
         job = TAILQ_NEXT(job, link)) {
        if (job->execution == NULL || job->left_at != 0)
            continue;
        job->hold = holds_add(&self->holds, job->execution);
        job->newest_hold = 0;
        job->left_at = connection->left_at;
        self->needs_checks = true;
    }
}

void loop_free_orphans(struct loop *self)
{
    struct job *job;
    TAILQ_FOREACH(job, &self->joined, link)
    {
        for (size_t i = 0; i < job->execution->said_count; i++)
            job->execution->members[i]->turn = (struct turn){0};
        stop_waiting(job);
        wait_in(&self->orphans, job);
    }
    while ((job = TAILQ_FIRST(&self->orphans)) != NULL) {
        TAILQ_REMOVE(&self->orphans, job, wait);
        job->waits_in = NULL;
        job->execution->ended = job->execution->begun; /* nobody is left to answer */
        free_orphan(self, job);
    }
}

static bool begins_with(struct span answer, const char *text)
{
    return answer.size >= strlen(text) && memcmp(answer.data, text, strlen(text)) == 0;
}

/* Both cases are those of phpredis 5, which speaks only version 2 of the protocol.
 *
 * It takes an error of EXEC for the head of a list, and waits for the answers in that list until its
 * timeout. Unlike most libraries it sends a transaction command by command. So such a client is closed
 * unless it goes on soon.
 *
 * Of an error of SCAN it reads one byte. It would take the rest for the next answer, and from then on
 * each key's value for that of the next key. So an error that Redis would not give ends the connection. */
void loop_guard_error(struct loop *self, struct connection *connection, bool is_exec,
                      struct span answer)
{
    if (connection->session.chosen.is_3 || !begins_with(answer, "-") ||
        begins_with(answer, "-ERR ") || begins_with(answer, "-WRONGTYPE "))
        return;
    if (!is_exec) {
        connection->ends = true;
        loop_say_closed(self, connection,
                        "its SCAN failed, after which phpredis would be one answer behind");
    } else if (connection->lone_commands > 2) {
        connection->close_at = self->now + EXEC_ERROR_TIME;
    }
}

static bool has_timed_out(const struct execution *execution)
{
    return execution->reason == CLIENT_REASON_TIMEOUT || execution->reason == CLIENT_REASON_NO_ROOM;
}

/* The job has written its answer, which has so many bytes. */
static void finish(struct loop *self, struct job *job, size_t size)
{
    struct connection *connection = job->connection;
    const struct execution *execution = job->execution;
    const struct wire_writer *out = connection_place_of(job);
    const struct span answer = span_of(out->data + out->size - size, size);
    refusals_tell_answer(&self->refusals,
                         execution->is_exec ? "exec" : execution->said[0]->command->name, answer);
    if (execution->is_exec || execution_has_flag(execution, COMMAND_CURSOR))
        loop_guard_error(self, connection, execution->is_exec, answer);
    if (has_timed_out(execution))
        connection->overdue_at = self->now;
    loop_charge(self, connection, size);
    key_lines_leave(self->lines, job->execution);
    stop_waiting(job);
    holds_drop(&self->holds, &job->hold);
    session_learn(&connection->session, execution);
    loop_tell_written(self, job);
    execution_free(&job->execution);
    count_read_bytes(self, job);
    connection->is_quiet = false;
    connection_collect(connection);
    loop_touch(self, connection);
}

/* The member ends with that answer. */
static void finish_member(struct loop *self, struct execution *member, struct span answer)
{
    struct job *job = member->owner;
    member->turn = (struct turn){0};
    if (job->connection == NULL) {
        free_orphan(self, job);
        return;
    }
    wire_write_raw(connection_place_of(job), answer);
    finish(self, job, answer.size);
}

/* Scripts of several clients have run together. If that came to nothing because of one of them, each
 * runs by itself. `error` is the answer of all, unless it is empty. */
static void finish_joined(struct loop *self, struct execution *joined, struct span error)
{
    bool is_for_one =
        joined->outcome == CLIENT_FAILED &&
        (joined->reason == CLIENT_REASON_PREFIX || joined->reason == CLIENT_REASON_CANCELLED);
    bool has_ended = (joined->fault == NULL && !is_for_one) ||
                     (joined->said_count == 1 && !execution_has_unnamed(joined));
    if (!has_ended)
        key_lines_part(self->lines, joined);
    for (size_t i = 0; i < joined->said_count; i++) {
        struct execution *member = joined->members[i];
        struct job *job = member->owner;
        if (has_ended) {
            member->reason = joined->reason;
            finish_member(self, member, error.size > 0 ? error : wire_writer_span(&member->answer));
        } else if (job->connection == NULL) {
            free_orphan(self, job);
        }
    }
}

static void finish_batch(struct loop *self, struct execution *batch)
{
    bool has_ended = batch_end(batch);
    if (execution_met_older(batch))
        self->singles_until = self->now + SINGLES_TIME;
    for (size_t i = 0; i < batch->said_count; i++) {
        struct execution *member = batch->members[i];
        struct job *job = member->owner;
        if (has_ended || job->connection == NULL) {
            finish_member(self, member, wire_writer_span(&member->answer));
            continue;
        }
        member->turn = (struct turn){0};
        job->is_started = false;
        if (has_timed_out(batch))
            job->connection->overdue_at = self->now;
        loop_touch(self, job->connection);
    }
}

/* A member that ends frees its statement, to which the execution for several points. So nothing reads
 * that execution's statements or pairs after execution_hand_back. */
static void finish_several(struct loop *self, struct job *job)
{
    execution_hand_back(job->execution);
    if (job->execution->is_batch)
        finish_batch(self, job->execution);
    else
        finish_joined(self, job->execution, wire_writer_span(&job->answer));
    TAILQ_REMOVE(&self->joined, job, link);
    stop_waiting(job);
    free_orphan(self, job);
}

bool loop_begin_census(struct loop *self)
{
    const bool knows_servers =
        self->config.net.core.server_count > 0 || lanes_map(self->lanes) != NULL;
    if (knows_servers)
        census_begin(self->census, &self->config.net.core, lanes_cache(self->lanes));
    return knows_servers;
}

/* A count that began earlier may miss the client's writes, or a server that is back by now. */
static void count_pairs(struct loop *self, struct job *job)
{
    if (census_is_running(self->census))
        wait_in(&self->counting_next, job);
    else if (loop_begin_census(self))
        wait_in(&self->counting, job);
    else
        execution_tell_count(job->execution, -1);
}

static bool is_covered(struct loop *self, const struct job *job)
{
    return !holds_are_empty(&self->holds) &&
           holds_cover(&self->holds, job->execution, job->newest_hold);
}

/* Returns true if the job has to wait for a hold. If its time is over, it fails. */
static bool must_wait(struct loop *self, struct job *job)
{
    struct execution *execution = job->execution;
    if (execution->outcome != CLIENT_OK || !is_covered(self, job))
        return false;
    if (self->now < execution->deadline && !self->gives_up)
        return true;
    execution_give_up(execution, CLIENT_REASON_TIMEOUT,
                      "timeout: an earlier write of the key is in doubt");
    return false;
}

/* Returns true if the job waits in `held` now. */
static bool hold_back(struct loop *self, struct job *job)
{
    if (!must_wait(self, job))
        return false;
    wait_in(&self->held, job);
    self->needs_checks = true;
    return true;
}

/* A script or FLUSHDB may come upon more keys than it had at its start, so each write asks again. */
static bool may_call(struct loop *self, struct job *job)
{
    if (self->gives_up)
        execution_give_up(job->execution, CLIENT_REASON_CLOSED, "madkv-redis is ending");
    return holds_are_empty(&self->holds) || !execution_begins_to_write(job->execution) ||
           !hold_back(self, job);
}

void loop_advance_job(struct loop *self, struct job *job)
{
    struct client_call call;
    if (job->execution->counts)
        count_pairs(self, job);
    for (;;) {
        bool waits = key_lines_hold(self->lines, job->execution);
        count_read_bytes(self, job);
        if (waits || !may_call(self, job))
            return;
        const struct execution_place place = place_of(self);
        while (lanes_have_room(self->lanes) && execution_next_call(job->execution, &place, &call)) {
            if (call.op == WIRE_KV_GET)
                gather_add(self->gather, &place, &call);
            else
                ((struct part *)call.context)->call = lanes_submit(self->lanes, &call);
        }
        if (!execution_is_due(job->execution)) {
            if (!lanes_have_room(self->lanes))
                wait_in(&self->waiting, job);
            return;
        }
        struct wire_writer *out = connection_place_of(job);
        size_t before = out->size;
        if (execution_step(job->execution, &place, out)) {
            if (job->execution->members == NULL)
                finish(self, job, out->size - before);
            else
                finish_several(self, job);
            return;
        }
        if (execution_is_away(job->execution)) {
            key_lines_join(job->execution, self->now);
            script_children_add(self->scripts, job->execution);
        }
    }
}

/* A script that uses keys that it did not name cannot run with others. */
static void take_script(void *loop, struct execution *execution)
{
    struct loop *self = loop;
    struct job *job = execution->owner;
    for (size_t i = 0; i < lacks_count(execution->lacks); i++)
        refusals_tell_missing(&self->refusals, lacks_at(execution->lacks, i), true);
    if (execution_has_unnamed(execution) && execution->members != NULL)
        execution_lose_report(execution,
                              "TRYAGAIN one of several scripts uses keys that it does not name");
    if (job->is_cached && execution_has_unnamed(execution) &&
        execution->script_state == EXECUTION_AT_HOME)
        tracking_note(&self->news.tracking, &job->connection->session, execution);
    loop_advance_job(self, job);
}

/* Makes the job of an execution for several, which belongs to no connection. */
static void own_several(struct loop *self, struct execution *several)
{
    struct job *job = wire_calloc(1, sizeof *job);
    job->execution = several;
    several->owner = job;
    TAILQ_INSERT_TAIL(&self->joined, job, link);
}

bool loop_has_due_job(const struct connection *connection)
{
    const struct job *first = TAILQ_FIRST(&connection->jobs);
    return first != NULL && first->execution != NULL && !first->is_started &&
           connection_unread(connection) < LOOP_UNREAD_BYTES;
}

/* The timeout counts from the command's turn. But the commands that waited behind one that timed out
 * have used theirs, and get a hundredth of it: enough for a partition that answers. */
static void set_times(const struct loop *self, struct job *job)
{
    wire_time timeout = self->config.timeout, least = self->now + timeout / 100;
    wire_time deadline =
        (job->taken_at < job->connection->overdue_at ? job->taken_at : self->now) + timeout;
    job->execution->unix_ms = self->unix_ms;
    if (timeout > 0)
        job->execution->deadline = deadline > least ? deadline : least;
}

/* Begins a job by itself. */
static void begin_job(struct loop *self, struct job *job)
{
    if (!hold_back(self, job) &&
        (job->execution->outcome != CLIENT_OK || !key_lines_add(self->lines, job->execution)))
        loop_advance_job(self, job);
}

void loop_release_held(struct loop *self)
{
    struct job_queue due = TAILQ_HEAD_INITIALIZER(due);
    struct job *job, *next;
    self->holds.has_dropped = false;
    for (job = TAILQ_FIRST(&self->held); job != NULL; job = next) {
        next = TAILQ_NEXT(job, wait);
        if (!must_wait(self, job)) {
            stop_waiting(job);
            wait_in(&due, job);
        }
    }
    while ((job = TAILQ_FIRST(&due)) != NULL) {
        stop_waiting(job);
        if (job->execution->round == EXECUTION_BEGIN)
            begin_job(self, job);
        else
            loop_advance_job(self, job);
    }
}

void loop_start_jobs(struct loop *self, struct connection *connection)
{
    const struct execution_place place = place_of(self);
    struct execution *waiting[EXECUTION_MEMBERS_MAX];
    struct job *first = TAILQ_FIRST(&connection->jobs);
    size_t count = 0;
    set_times(self, first);
    for (struct job *job = first; job != NULL && count < EXECUTION_MEMBERS_MAX;
         job = TAILQ_NEXT(job, link)) {
        if (job->execution != NULL && is_covered(self, job))
            break;
        if (job->execution != NULL)
            waiting[count++] = job->execution;
    }
    struct execution *batch =
        self->now < self->singles_until ? NULL : batch_new(waiting, count, &place);
    for (size_t i = 0; i < (batch == NULL ? 1 : batch->said_count); i++) {
        struct job *job = batch == NULL ? first : batch->members[i]->owner;
        job->is_started = true;
        job->moved_at = self->now;
    }
    if (batch == NULL) {
        begin_job(self, first);
        return;
    }
    own_several(self, batch);
    loop_advance_job(self, batch->owner);
}

static void start_turns(struct loop *self)
{
    struct execution *execution;
    while ((execution = key_lines_next(self->lines, self->now)) != NULL) {
        if (execution->owner == NULL)
            own_several(self, execution);
        loop_advance_job(self, execution->owner);
    }
}

static void take_done(void *loop, struct client_done *done)
{
    struct loop *self = loop;
    if (done->op == WIRE_KV_WATCH && done->context == NULL) {
        loop_take_news(self, done);
        buf_unref(&done->result);
        return;
    }
    if (done->context == NULL) { /* the first one */
        loop_begin_census(self);
        buf_unref(&done->result);
        return;
    }
    if (done->is_ask) { /* of lanes_settle */
        struct hold *hold = done->context;
        holds_drop(&self->holds, &hold);
        buf_unref(&done->result);
        return;
    }
    if (done->outcome == CLIENT_UNKNOWN) {
        const struct part *part = done->context;
        lanes_settle(self->lanes, part->call, done, holds_add_in_doubt(&self->holds, part));
    }
    const struct execution_place place = place_of(self);
    if (gather_take(self->gather, &place, done, take_done, self))
        return;
    struct job *job = execution_of(done)->owner;
    execution_take(done);
    job->moved_at = self->now;
    if (job->connection == NULL && job->execution->members == NULL)
        free_orphan(self, job);
    else
        loop_advance_job(self, job);
}

void loop_take_census(struct loop *self)
{
    struct job *job;
    struct census_count count;
    if (!census_take(self->census, &count))
        return;
    if (count.pairs >= 0) {
        self->host->pairs = count.pairs;
        self->host->expiring = count.expiring;
    }
    while ((job = TAILQ_FIRST(&self->counting)) != NULL) {
        stop_waiting(job);
        execution_tell_count(job->execution, count.pairs);
        loop_advance_job(self, job);
    }
    while ((job = TAILQ_FIRST(&self->counting_next)) != NULL) {
        stop_waiting(job);
        if (loop_begin_census(self))
            wait_in(&self->counting, job);
        else
            loop_advance_job(self, job);
    }
}

static void send_gathered(struct loop *self)
{
    const struct execution_place place = place_of(self);
    struct client_call call;
    while (lanes_have_room(self->lanes) && gather_next_call(self->gather, &place, &call))
        lanes_submit(self->lanes, &call);
}

static void go_on_waiting(struct loop *self)
{
    struct job *job;
    while (lanes_have_room(self->lanes) && (job = TAILQ_FIRST(&self->waiting)) != NULL) {
        stop_waiting(job);
        loop_advance_job(self, job);
    }
}

bool loop_work_on_jobs(struct loop *self)
{
    if (self->holds.has_dropped)
        loop_release_held(self);
    start_turns(self);
    send_gathered(self);
    bool more = lanes_work(self->lanes, take_done, self);
    more |= script_children_work(self->scripts, self->now, take_script, self);
    go_on_waiting(self);
    more |= gather_is_due(self->gather) && lanes_have_room(self->lanes);
    return more || key_lines_are_due(self->lines) || self->holds.has_dropped;
}
