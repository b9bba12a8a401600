#include "client/redis/loop/connection.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

enum {
    READ_BYTES = 64 * 1024, /* at a time, so that every connection has its turn */
    UNACKED_MS = 60000,     /* sent and not acknowledged: the client is gone; one that only does not
                               read is looked at by the loop */
    IDLE_S = 60,            /* nothing came for so long: the kernel asks whether it is there */
    AHEAD_BYTES =
        1024 * 1024, /* of answers that are put together before the client has read them */
};

struct chunk {
    STAILQ_ENTRY(chunk) link; /* in the order in which they came */
    size_t size;              /* bytes */
    uint8_t bytes[];          /* as received */
};

struct connection *connection_new(struct wire_port *port, int file, const struct host *host,
                                  wire_time now)
{
    struct connection *self = wire_calloc(1, sizeof *self);
    if (!wire_port_add(port, &self->tcp, self, file, now)) {
        free(self);
        return NULL;
    }
    wire_stream_watch(file, IDLE_S, 0, UNACKED_MS);
    session_begin(&self->session, host, host->accepted);
    self->session.began = self->session.now = now;
    wire_port_name(file, getpeername, self->session.address, SESSION_ADDRESS_BYTES);
    wire_port_name(file, getsockname, self->session.own_address, SESSION_ADDRESS_BYTES);
    self->reader.is_stranger = !self->session.chosen.is_known;
    TAILQ_INIT(&self->jobs);
    STAILQ_INIT(&self->ahead);
    return self;
}

static void drop_input(struct connection *self);

void connection_free(struct connection **self_p, struct wire_port *port)
{
    struct connection *self = *self_p;
    *self_p = NULL;
    assert(TAILQ_EMPTY(&self->jobs));
    drop_input(self);
    wire_port_remove(port, &self->tcp);
    session_end(&self->session);
    resp_reader_free(&self->reader);
    free(self);
}

static void add_chunk(struct connection *self, struct span bytes)
{
    struct chunk *chunk = wire_alloc(sizeof *chunk + bytes.size);
    chunk->size = bytes.size;
    memcpy(chunk->bytes, bytes.data, bytes.size);
    STAILQ_INSERT_TAIL(&self->ahead, chunk, link);
    self->ahead_bytes += sizeof *chunk + chunk->size;
    *self->all_ahead_bytes += sizeof *chunk + chunk->size;
}

static void drop_chunk(struct connection *self)
{
    struct chunk *chunk = STAILQ_FIRST(&self->ahead);
    STAILQ_REMOVE_HEAD(&self->ahead, link);
    self->ahead_bytes -= sizeof *chunk + chunk->size;
    *self->all_ahead_bytes -= sizeof *chunk + chunk->size;
    free(chunk);
}

/* Unlike wire_stream_receive it takes a whole pipeline with one call, and `in` grows only by what
 * came. */
void connection_fill(struct connection *self, bool waits, wire_time now)
{
    uint8_t bytes[READ_BYTES];
    ssize_t size = recv(self->tcp.stream.descriptor, bytes, sizeof bytes, MSG_DONTWAIT);
    self->is_over = size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR);
    if (size <= 0 || self->ends)
        return;
    if (waits || !STAILQ_EMPTY(&self->ahead)) {
        add_chunk(self, span_of(bytes, (size_t)size));
        self->tcp.moved_at = now; /* a client that still writes its pipeline has not stalled */
    } else {
        wire_write_raw(&self->tcp.stream.in, span_of(bytes, (size_t)size));
    }
}

bool connection_pull(struct connection *self)
{
    const struct chunk *chunk = STAILQ_FIRST(&self->ahead);
    if (chunk == NULL)
        return false;
    wire_write_raw(&self->tcp.stream.in, span_of(chunk->bytes, chunk->size));
    drop_chunk(self);
    return true;
}

static void drop_input(struct connection *self)
{
    while (!STAILQ_EMPTY(&self->ahead))
        drop_chunk(self);
    wire_writer_free(&self->tcp.stream.in);
}

void connection_take_no_more(struct connection *self)
{
    drop_input(self);
    self->is_waiting = false;
    self->ends = true;
}

void connection_part(struct connection *self)
{
    shutdown(self->tcp.stream.descriptor, SHUT_WR);
    drop_input(self);
    self->is_parting = true;
}

void connection_keep(struct connection *self, struct span rest)
{
    struct wire_writer *in = &self->tcp.stream.in;
    if (rest.size == 0 && in->capacity > WIRE_PORT_KEPT_BYTES)
        wire_writer_free(in);
    else if (rest.size > 0 && rest.size < in->size)
        memmove(in->data, rest.data, rest.size);
    in->size = rest.size;
}

/* The last job, or a new one, so that it is done and has that `redirect`. */
static struct job *last_done(struct connection *self, uint64_t redirect)
{
    struct job *last = TAILQ_LAST(&self->jobs, job_queue);
    if (last == NULL || last->execution != NULL || last->redirect != redirect) {
        last = wire_calloc(1, sizeof *last);
        last->connection = self;
        last->redirect = redirect;
        TAILQ_INSERT_TAIL(&self->jobs, last, link);
        self->job_count++;
    }
    return last;
}

void connection_answer(struct connection *self, struct span answer)
{
    wire_write_raw(TAILQ_EMPTY(&self->jobs) ? &self->tcp.stream.out : &last_done(self, 0)->answer,
                   answer);
}

struct wire_writer *connection_redirect(struct connection *self, uint64_t target)
{
    return &last_done(self, target)->answer;
}

struct wire_writer *connection_place_of(struct job *job)
{
    bool is_first = job->connection != NULL && job == TAILQ_FIRST(&job->connection->jobs);
    return is_first ? &job->connection->tcp.stream.out : &job->answer;
}

void connection_drop_first(struct connection *self)
{
    struct job *job = TAILQ_FIRST(&self->jobs);
    wire_writer_free(&job->answer);
    TAILQ_REMOVE(&self->jobs, job, link);
    self->job_count--;
    free(job);
}

void connection_collect(struct connection *self)
{
    while (connection_has_answer(self) && TAILQ_FIRST(&self->jobs)->redirect == 0 &&
           connection_unread(self) < AHEAD_BYTES) {
        wire_write_raw(&self->tcp.stream.out, wire_writer_span(&TAILQ_FIRST(&self->jobs)->answer));
        connection_drop_first(self);
    }
}

size_t connection_count_backlog(const struct connection *self)
{
    const struct job *job;
    size_t bytes = connection_unread(self);
    TAILQ_FOREACH(job, &self->jobs, link)
    bytes += job->answer.size;
    return bytes;
}

size_t connection_count_bytes(const struct connection *self)
{
    const struct job *job;
    size_t bytes = sizeof *self + self->tcp.stream.in.capacity + self->tcp.stream.out.capacity +
                   self->session.kept_bytes + self->reader.room * sizeof *self->reader.places +
                   self->reader.line.capacity + self->session.subscriber.channels.bytes +
                   self->session.subscriber.patterns.bytes + self->session.tracker.prefixes.bytes;
    TAILQ_FOREACH(job, &self->jobs, link)
    bytes += sizeof *job + job->answer.capacity +
             (job->execution == NULL ? 0 : execution_bytes(job->execution));
    return bytes;
}
