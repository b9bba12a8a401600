/* The commands of a connection become jobs here. */
#include "client/redis/loop/loop_inside.h"

/* A script may read any key of its batch, and a cache must be noted for a key before it is read. */
static void add_job(struct loop *self, struct connection *connection, struct execution *execution)
{
    struct job *job = wire_calloc(1, sizeof *job);
    job->connection = connection;
    job->execution = execution;
    job->taken_at = self->now;
    job->newest_hold = self->holds.newest;
    job->is_cached = connection->session.is_cached;
    execution->owner = job;
    execution->timeout = self->config.timeout;
    execution->is_single = job->is_cached && execution_has_flag(execution, COMMAND_SCRIPT);
    TAILQ_INSERT_TAIL(&connection->jobs, job, link);
    connection->job_count++;
    loop_charge(self, connection, execution_bytes(execution));
    if (job->is_cached)
        tracking_note(&self->news.tracking, &connection->session, execution);
}

static void remark(struct loop *self, enum session_remark which)
{
    static const char *const lines[SESSION_REMARKS] = {
        [SESSION_REMARK_CHANNEL] = "clients subscribe to channels that are missing here: only "
                                   "keyspace notifications and invalidations are served; "
                                   "--engine serves all",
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
        refusals_tell_missing(&self->refusals, session->lacks, false);
    session->lacks[0] = '\0';
    remark(self, session->remark);
    session->remark = SESSION_REMARK_NONE;
}

/* is_last: the client has sent nothing behind it. Returns false if the command has to wait for
 * others, or for the watch. */
static bool take_command(struct loop *self, struct connection *connection, bool is_last)
{
    struct session *session = &connection->session;
    const struct command *command = command_find(resp_word(&connection->reader, 0));
    bool is_quiet = session_wants_quiet(session, command);
    if (is_quiet && !TAILQ_EMPTY(&connection->jobs))
        return false;
    bool ends_refused =
        is_quiet && session->refusal[0] != '\0' && strcmp(command->name, "exec") == 0;
    bool has_cursor =
        is_quiet && (command->flags & COMMAND_CURSOR) != 0 && session->chosen.is_known;
    bool repeats_refusal = session->refusal[0] != '\0';
    session->now = self->now;
    session->unix_ms = self->unix_ms;
    const struct resp_answer answer = {.out = &self->answer, .is_3 = session->chosen.is_3};
    wire_writer_clear(&self->answer);
    struct execution *execution = session_take(session, command, &connection->reader, &answer);
    if (session->awaits_watch) {
        loop_await_watch(self, connection);
        return false;
    }
    connection->awaits_until = connection->close_at = 0;
    connection->lone_commands = is_last ? connection->lone_commands + 1 : 0;
    self->host->commands++;
    tell_of(self, session);
    connection->ends |= session->ends;
    connection->reader.is_stranger = !session->chosen.is_known;
    if (execution != NULL) {
        connection->is_quiet = is_quiet;
        add_job(self, connection, execution);
        return true;
    }
    if (command != NULL && !repeats_refusal)
        refusals_tell_answer(&self->refusals, command->name, wire_writer_span(&self->answer));
    connection_answer(connection, wire_writer_span(&self->answer));
    loop_charge(self, connection, self->answer.size);
    if (ends_refused || has_cursor)
        loop_guard_error(self, connection, ends_refused, wire_writer_span(&self->answer));
    return true;
}

bool loop_is_open(const struct connection *connection)
{
    return !connection->ends && !connection->is_quiet &&
           connection->job_count < (connection->tcp.bytes < LOOP_JOBS_BYTES ? LOOP_JOBS_MAX : 1) &&
           connection_unread(connection) < LOOP_UNREAD_BYTES;
}

static void refuse_input(struct loop *self, struct connection *connection)
{
    const struct resp_reader *reader = &connection->reader;
    wire_writer_clear(&self->answer);
    resp_write_error(&(struct resp_answer){.out = &self->answer}, "ERR Protocol error: %s",
                     reader->problem);
    connection_answer(connection, wire_writer_span(&self->answer));
    connection->ends = true;
    if (reader->is_too_large && !reader->is_stranger) /* strangers must not fill the log */
        loop_say_closed(self, connection, reader->problem);
}

/* Takes the commands in tcp.stream.in. Returns true if it needs more input. */
static bool take_received(struct loop *self, struct connection *connection)
{
    struct span in = wire_writer_span(&connection->tcp.stream.in);
    enum resp_event event = RESP_COMMAND;
    connection->is_waiting = false;
    while (loop_is_open(connection) && event == RESP_COMMAND) {
        struct span before = in;
        event = resp_read(&connection->reader, &in);
        if (event == RESP_COMMAND && !take_command(self, connection, in.size == 0)) {
            in = before;
            connection->is_waiting = true;
            break;
        }
    }
    if (event == RESP_BAD)
        refuse_input(self, connection);
    connection_keep(connection, in);
    return event == RESP_NOTHING;
}

void loop_take_commands(struct loop *self, struct connection *connection)
{
    while (take_received(self, connection)) {
        if (!connection_pull(connection)) {
            connection->ends |= connection->is_over;
            return;
        }
    }
}
