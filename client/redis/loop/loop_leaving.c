/* Gives up the commands of clients that have left.
 *
 * A closed connection has two meanings. The client may have given up its commands, and then it often
 * sends them again. Or it has sent all its commands, and relies on them being run. So the loop goes
 * on with them while the store answers, and gives them up when it does not. Either way they hold
 * back later writes of their keys (holds.h). */
#include "client/redis/loop/loop_inside.h"

/* A client that leaves after a command has waited so long has given it up. */
#define WAITED_TIME (250 * WIRE_MS)
/* The command of any other one may wait so long, which is enough for most elections. */
#define STALL_TIME WIRE_SECOND

void loop_note_leaving(struct loop *self, struct connection *connection)
{
    if (connection->left_at == 0)
        connection->left_at = self->now;
    loop_hold_keys(self, connection);
}

/* A slow script or a long line is no fault of the store. So some call must have been unanswered for
 * that time, too. oldest: since when one is; WIRE_NEVER: none is. */
static bool is_stalled(const struct loop *self, const struct job *job, wire_time oldest)
{
    const wire_time patience =
        job->left_at - job->moved_at >= WAITED_TIME ? WAITED_TIME : STALL_TIME;
    return self->now - job->moved_at >= patience &&
           (oldest <= self->now - patience || job->moved_at < self->stalled_at);
}

/* The answer is for a client that has closed only its own half. */
static void give_up_connection(struct loop *self, struct connection *connection)
{
    static const char answer[] =
        "-INDOUBT this command and later ones may or may not have been run: the connection is "
        "closed, and the cluster does not answer\r\n";
    loop_abandon_jobs(self, connection);
    connection_answer(connection, span_text(answer));
    connection_take_no_more(connection);
    loop_touch(self, connection);
    self->stalled_at = self->now;
    wire_say_gated(&self->leaving_gate, self->now,
                   "gave up the commands from %s: it has closed the connection, and the cluster "
                   "does not answer",
                   connection->session.address);
}

/* Returns true if a connection that has left still has jobs. */
static bool check_connections(struct loop *self, wire_time oldest)
{
    bool any = false;
    for (struct wire_port_client *client = TAILQ_FIRST(&self->port.clients); client != NULL;
         client = TAILQ_NEXT(client, link)) {
        struct connection *connection = client->stream.owner;
        const struct job *first = TAILQ_FIRST(&connection->jobs);
        if (connection->left_at == 0 || first == NULL)
            continue;
        any = true;
        if (first->execution != NULL && first->is_started && is_stalled(self, first, oldest))
            give_up_connection(self, connection);
    }
    return any;
}

static void cancel_calls(struct loop *self, const struct execution *execution)
{
    for (uint32_t i = 0; i < execution->begun; i++)
        lanes_cancel(self->lanes, execution->parts[i].call);
}

/* If an execution for several fails without a change, its other members run by themselves. But no
 * member gets INDOUBT because another one has left. */
static bool may_cancel(struct loop *self, const struct execution *several, wire_time oldest)
{
    bool has_stalled = false, has_client = false;
    for (size_t i = 0; i < several->said_count; i++) {
        const struct job *member = several->members[i]->owner;
        has_client |= member->connection != NULL;
        has_stalled |= member->connection == NULL && is_stalled(self, member, oldest);
    }
    for (uint32_t i = 0; has_stalled && has_client && i < several->begun; i++)
        if (lanes_may_apply(self->lanes, several->parts[i].call))
            return false;
    return has_stalled;
}

static void check_orphans(struct loop *self, wire_time oldest)
{
    for (struct job *job = TAILQ_FIRST(&self->orphans); job != NULL; job = TAILQ_NEXT(job, wait))
        if (is_stalled(self, job, oldest))
            cancel_calls(self, job->execution);
    for (struct job *job = TAILQ_FIRST(&self->joined); job != NULL; job = TAILQ_NEXT(job, link)) {
        if (may_cancel(self, job->execution, oldest)) {
            cancel_calls(self, job->execution);
            execution_give_up(job->execution, CLIENT_REASON_CANCELLED, NULL);
        }
    }
}

void loop_check_leavers(struct loop *self)
{
    const wire_time oldest = lanes_oldest(self->lanes);
    self->checked_at = self->now;
    self->needs_checks = check_connections(self, oldest);
    check_orphans(self, oldest);
    self->needs_checks |= !TAILQ_EMPTY(&self->orphans) || !TAILQ_EMPTY(&self->held);
    loop_release_held(self);
}
