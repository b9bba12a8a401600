/* The commands of a connection become jobs here, and wait for earlier ones where they must. */
#include "client/redis/loop_inside.h"

enum { BULK_MAX = 16 }; /* MGETs of a connection under way; one, while their answers are large */

static bool collides(const struct connection *connection, const struct work *work)
{
    const struct job *job;
    TAILQ_FOREACH(job, &connection->jobs, link)
    if (job->work != NULL && job->work != work && work_collides(job->work, work))
        return true;
    return false;
}

static void begin_job(struct loop *self, struct connection *connection, struct work *work)
{
    struct job *job = wire_calloc(1, sizeof *job);
    job->connection = connection;
    job->work = work;
    work->owner = job;
    work->timeout = self->config.timeout;
    if (self->config.timeout > 0)
        work->deadline = self->now + self->config.timeout;
    bool must_wait = collides(connection, work);
    TAILQ_INSERT_TAIL(&connection->jobs, job, link);
    connection->job_count++;
    job->is_cached = connection->session.is_cached;
    if (job->is_cached)
        tracking_note(&self->news.tracking, &connection->session, work);
    if (must_wait)
        connection->held = job;
    else
        loop_start_job(self, job);
}

/* What their answers will take is not known before they are there: as much as the last one,
 * perhaps. */
static bool has_enough_bulk(const struct connection *connection)
{
    const struct job *job;
    int count = 0;
    TAILQ_FOREACH(job, &connection->jobs, link)
    count += loop_is_bulk(job->work);
    return count >= (connection->has_small_bulk ? BULK_MAX : 1);
}

static void remark(struct loop *self, enum session_remark which)
{
    static const char *const lines[SESSION_REMARKS] = {
        [SESSION_REMARK_CHANNEL] = "clients subscribe to channels that are missing here: only "
                                   "keyspace notifications and invalidations are served",
        [SESSION_REMARK_EVENTS] = "clients subscribe to keyspace notifications, which are off: "
                                  "turn them on with --notify_keyspace_events or CONFIG SET",
    };
    if (which != SESSION_REMARK_NONE && !self->has_remarked[which])
        loop_say(self, lines[which]);
    self->has_remarked[which] = true;
}

/* What a command left behind for others than its client. */
static void tell_of(struct loop *self, struct session *session)
{
    if (session->wants_count)
        loop_begin_census(self);
    session->wants_count = false;
    if (session->lacks[0] != '\0')
        loop_tell_lack(self, session->lacks, false);
    session->lacks[0] = '\0';
    remark(self, session->remark);
    session->remark = SESSION_REMARK_NONE;
}

/* False: the command has to wait for others, or for the watch. */
static bool take_command(struct loop *self, struct connection *connection)
{
    struct session *session = &connection->session;
    const struct kind *kind = kind_find(resp_word(&connection->reader, 0));
    bool is_quiet = session_wants_quiet(session, kind);
    bool may_be_large = kind != NULL && (kind->flags & KIND_BULK) != 0;
    if ((is_quiet && !TAILQ_EMPTY(&connection->jobs)) ||
        (may_be_large && has_enough_bulk(connection)))
        return false;
    session->now = self->now;
    session->unix_ms = self->unix_ms;
    const struct resp_answer answer = {.out = &self->answer, .is_3 = session->chosen.is_3};
    wire_writer_clear(&self->answer);
    struct work *work = session_take(session, kind, &connection->reader, &answer);
    if (session->awaits_watch) {
        loop_await_watch(self, connection);
        return false;
    }
    connection->awaits_until = 0;
    self->host->commands++;
    tell_of(self, session);
    connection->ends |= session->ends;
    connection->reader.is_stranger = !session->chosen.is_known;
    if (work == NULL) {
        connection_answer(connection, wire_writer_span(&self->answer));
    } else {
        connection->is_quiet = is_quiet;
        begin_job(self, connection, work);
    }
    return true;
}

bool loop_is_open(const struct connection *connection)
{
    return !connection->ends && !connection->is_quiet && connection->held == NULL &&
           connection->job_count < (connection->tcp.bytes < LOOP_JOBS_BYTES ? LOOP_JOBS_MAX : 1) &&
           connection_unread(connection) < LOOP_UNREAD_BYTES;
}

void loop_take_commands(struct loop *self, struct connection *connection)
{
    struct span in = wire_writer_span(&connection->tcp.stream.in);
    enum resp_event event = RESP_COMMAND;
    connection->is_waiting = false;
    while (loop_is_open(connection) && event == RESP_COMMAND) {
        struct span before = in;
        event = resp_read(&connection->reader, &in);
        if (event == RESP_COMMAND && !take_command(self, connection)) {
            in = before;
            connection->is_waiting = true;
            break;
        }
    }
    if (event == RESP_BAD) {
        const struct resp_answer answer = {.out = &self->answer};
        wire_writer_clear(&self->answer);
        resp_write_error(&answer, "ERR Protocol error: %s", connection->reader.problem);
        connection_answer(connection, wire_writer_span(&self->answer));
    }
    connection->ends |= event == RESP_BAD || (event == RESP_NOTHING && connection->is_over);
    connection_keep(connection, in);
}

void loop_go_on_held(struct loop *self, struct connection *connection)
{
    struct job *job = TAILQ_FIRST(&connection->jobs);
    if (job != NULL && job->is_late) {
        job->is_late = false;
        loop_advance_job(self, job);
    }
    job = connection->held;
    if (job == NULL || collides(connection, job->work))
        return;
    connection->held = NULL;
    loop_start_job(self, job);
}
