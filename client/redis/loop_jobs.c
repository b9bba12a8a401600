/* Jobs on their way through the store and the process for scripts. */
#include "client/redis/loop_inside.h"

#include <stdlib.h>

enum { SMALL_BYTES = 256 * 1024 }; /* a larger answer is a large one */

static struct work_place place_of(struct loop *self)
{
    const struct wire_map *map = lanes_map(self->lanes);
    uint32_t partitions = self->config.net.core.server_count > 0 ? 1
                          : map == NULL                          ? 0
                                                                 : wire_map_partition_count(map);
    return (struct work_place){.partitions = partitions,
                               .shape = lanes_shape(self->lanes),
                               .now = self->now,
                               .room = &self->room};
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

bool loop_is_bulk(const struct work *work)
{
    return work != NULL && work->said_count == 1 && (work->said[0]->kind->flags & KIND_BULK) != 0;
}

static void free_orphan(struct loop *self, struct job *job)
{
    bool is_needed =
        job->work != NULL && (job->work->begun != job->work->ended || job->work->turn.is_joined);
    if (is_needed) {
        wait_in(&self->orphans, job);
        return;
    }
    stop_waiting(job);
    if (job->work != NULL && work_is_away(job->work))
        script_children_forget(self->scripts, job->work);
    if (job->work != NULL)
        script_lines_leave(self->lines, job->work);
    work_free(&job->work);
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
}

void loop_free_orphans(struct loop *self)
{
    struct job *job;
    TAILQ_FOREACH(job, &self->joined, link)
    {
        for (size_t i = 0; i < job->work->said_count; i++)
            job->work->members[i]->turn = (struct turn){0};
        stop_waiting(job);
        wait_in(&self->orphans, job);
    }
    while ((job = TAILQ_FIRST(&self->orphans)) != NULL) {
        TAILQ_REMOVE(&self->orphans, job, wait);
        job->waits_in = NULL;
        job->work->ended = job->work->begun; /* nobody is left to answer */
        free_orphan(self, job);
    }
}

/* done: the job's work, or the work for several that it was a member of. */
static void finish(struct loop *self, struct job *job, const struct work *done)
{
    struct connection *connection = job->connection;
    script_lines_leave(self->lines, job->work);
    if (loop_is_bulk(job->work))
        connection->has_small_bulk = work_bytes(job->work) < SMALL_BYTES;
    stop_waiting(job);
    session_learn(&connection->session, job->work);
    loop_tell_written(self, job, done);
    work_free(&job->work);
    connection->is_quiet = false;
    connection_collect(connection);
    loop_touch(self, connection);
}

/* A work for several scripts is done. If it came to nothing because of one of them, each runs by
 * itself. */
static void finish_joined(struct loop *self, struct job *job)
{
    struct work *work = job->work;
    bool has_ended = work->fault == NULL || (work->said_count == 1 && !work_has_unnamed(work));
    struct span error = wire_writer_span(&job->answer);
    if (!has_ended)
        script_lines_part(self->lines, work);
    for (size_t i = 0; i < work->said_count; i++) {
        struct work *member = work->members[i];
        struct job *other = member->owner;
        if (has_ended)
            member->turn = (struct turn){0};
        if (other->connection == NULL) {
            free_orphan(self, other);
        } else if (has_ended) {
            wire_write_raw(connection_place_of(other),
                           error.size > 0 ? error : wire_writer_span(&member->answer));
            finish(self, other, work);
        }
    }
    TAILQ_REMOVE(&self->joined, job, link);
    free_orphan(self, job);
}

bool loop_begin_census(struct loop *self)
{
    return census_begin(self->census, &self->config.net.core, lanes_map(self->lanes));
}

/* Whoever comes while pairs are counted gets that number, too. */
static void count_pairs(struct loop *self, struct job *job)
{
    if (loop_begin_census(self))
        wait_in(&self->counting, job);
    else
        work_tell_count(job->work, -1);
}

void loop_advance_job(struct loop *self, struct job *job)
{
    const struct work_place place = place_of(self);
    struct client_call call;
    if (job->work->counts)
        count_pairs(self, job);
    for (;;) {
        while (lanes_have_room(self->lanes) && work_next_call(job->work, &place, &call)) {
            if (call.op == WIRE_KV_GET)
                gather_add(self->gather, &place, &call);
            else
                lanes_submit(self->lanes, &call);
        }
        if (!work_is_due(job->work)) {
            if (!lanes_have_room(self->lanes))
                wait_in(&self->waiting, job);
            return;
        }
        if (work_step(job->work, &place, connection_place_of(job))) {
            if (job->work->members == NULL)
                finish(self, job, job->work);
            else
                finish_joined(self, job);
            return;
        }
        if (work_is_away(job->work)) {
            script_lines_join(job->work, self->now);
            script_children_add(self->scripts, job->work);
        }
    }
}

/* A script that uses keys that it did not name reads them after all that its client said before. So
 * it cannot run with those of others, nor have them wait. */
static void take_script(void *loop, struct work *work)
{
    struct loop *self = loop;
    struct job *job = work->owner;
    for (size_t i = 0; i < lacks_count(work->lacks); i++)
        loop_tell_lack(self, lacks_at(work->lacks, i), true);
    if (work_has_unnamed(work) && work->members != NULL)
        work_lose_report(work, "one of several scripts uses keys that it does not name");
    else if (work_has_unnamed(work) && job != TAILQ_FIRST(&job->connection->jobs))
        job->is_late = true;
    if (job->is_cached && work_has_unnamed(work) && work->errand == WORK_AT_HOME)
        tracking_note(&self->news.tracking, &job->connection->session, work);
    if (job->is_late)
        script_lines_leave(self->lines, work);
    else
        loop_advance_job(self, job);
}

void loop_start_job(struct loop *self, struct job *job)
{
    if (!script_lines_add(self->lines, job->work))
        loop_advance_job(self, job);
}

static bool start_scripts(struct loop *self)
{
    struct work *work;
    bool any = false;
    while ((work = script_lines_next(self->lines, self->now)) != NULL) {
        if (work->members != NULL) {
            struct job *job = wire_calloc(1, sizeof *job);
            job->work = work;
            work->owner = job;
            TAILQ_INSERT_TAIL(&self->joined, job, link);
        }
        loop_advance_job(self, work->owner);
        any = true;
    }
    return any;
}

static void take_done(void *loop, struct client_done *done)
{
    struct loop *self = loop;
    if (done->op == WIRE_KV_WATCH) {
        loop_take_news(self, done);
        return;
    }
    if (done->context == NULL) { /* the first one */
        loop_begin_census(self);
        buf_unref(&done->result);
        return;
    }
    const struct work_place place = place_of(self);
    if (gather_take(self->gather, &place, done, take_done, self))
        return;
    struct job *job = work_of(done)->owner;
    work_take(done);
    if (job->connection == NULL && job->work->members == NULL)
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
        work_tell_count(job->work, count.pairs);
        loop_advance_job(self, job);
    }
}

static void send_gathered(struct loop *self)
{
    const struct work_place place = place_of(self);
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
    bool more = start_scripts(self);
    send_gathered(self);
    more |= lanes_work(self->lanes, take_done, self);
    more |= script_children_work(self->scripts, self->now, take_script, self);
    go_on_waiting(self);
    more |= gather_is_due(self->gather) && lanes_have_room(self->lanes);
    return more;
}
