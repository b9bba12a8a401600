#include "actors/net/dealer.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "actors/net/socket.h"
#include "actors/os/clock.h"
#include "wire/net/connection.h"

struct dealer {
    int set; /* of epoll, with the connection: so the actor has one lasting descriptor */
    struct wire_client identity;       /* whole; the connection has the part that is in use */
    struct wire_connection connection; /* open from the first attempt on */
    struct wire_ends ends;             /* where it leads */
    bool has_reached;                  /* the peer's machine has accepted the connection */
    bool has_filled;                   /* the socket was read since `receive` last found nothing */
    wire_time due; /* of the next attempt, or of this one's timeout; WIRE_NEVER: neither */
};

struct dealer *dealer_new(const struct wire_client *identity, const struct wire_keys *keys,
                          char *problem)
{
    int set = epoll_create1(EPOLL_CLOEXEC);
    if (set < 0) {
        snprintf(problem, SOCKET_PROBLEM_BYTES, "cannot make a socket: %s", strerror(errno));
        return NULL;
    }
    struct dealer *self = wire_alloc(sizeof *self);
    *self = (struct dealer){.set = set,
                            .identity = identity == NULL ? (struct wire_client){0} : *identity,
                            .connection = {.stream.descriptor = -1, .keys = keys},
                            .due = WIRE_NEVER};
    return self;
}

struct wire_client dealer_identity(const struct dealer *self)
{
    return self->identity;
}

bool dealer_is_connected(const struct dealer *self)
{
    return wire_connection_is_open(&self->connection) && self->connection.zmtp.stage == ZMTP_OPEN;
}

/* --- connecting -------------------------------------------------------------------------------- */

static void lose(struct dealer *self)
{
    wire_connection_close(&self->connection);
    self->due = clock_now() + SOCKET_RECONNECT_MS * WIRE_MS;
}

static void attempt(struct dealer *self)
{
    self->has_reached = false;
    self->due = clock_now() + SOCKET_CONNECT_TIMEOUT_MS * WIRE_MS;
    if (wire_connection_open(&self->connection, self->set, self, &self->ends))
        wire_stream_watch(self->connection.stream.descriptor, SOCKET_PEER_IDLE_S, SOCKET_PROBES,
                          SOCKET_PEER_UNACKED_MS);
    else
        lose(self);
}

void dealer_connect(struct dealer *self, const struct wire_ends *ends, size_t identity_bytes)
{
    wire_connection_close(&self->connection);
    self->due = WIRE_NEVER;
    if (ends == NULL)
        return;
    self->ends = *ends;
    self->connection.identity = self->identity;
    self->connection.identity.size = (uint8_t)identity_bytes;
    attempt(self);
}

/* Call it after the input was read, so that a stall of this process is no timeout. */
static void keep_time(struct dealer *self)
{
    if (dealer_is_connected(self))
        self->due = WIRE_NEVER;
    else if (clock_now() < self->due)
        return;
    else if (wire_connection_is_open(&self->connection))
        lose(self);
    else
        attempt(self);
}

/* --- the channel ------------------------------------------------------------------------------- */

static void flush(void *dealer)
{
    struct dealer *self = dealer;
    struct wire_stream *stream = &self->connection.stream;
    if (!wire_stream_is_open(stream) || wire_stream_unsent(stream) == 0)
        return;
    if (!wire_stream_flush(stream)) {
        lose(self);
    } else if (wire_stream_unsent(stream) > 0) {
        wire_writer_drop(&stream->out, &stream->out_sent, (size_t)WIRE_CREDIT_BYTES);
    } else if (!self->has_reached) { /* the kernel has taken the greeting */
        self->has_reached = true;
        self->due = clock_now() + SOCKET_HANDSHAKE_MS * WIRE_MS;
    }
}

/* Reads the socket only when no whole message is left, so the end of a connection loses none. */
static enum zmtp_event next(struct dealer *self, struct wire_message *message)
{
    struct wire_stream *stream = &self->connection.stream;
    for (;;) {
        enum zmtp_event event = wire_stream_untaken(stream) == 0
                                    ? ZMTP_NOTHING
                                    : wire_connection_next(&self->connection, message);
        if (event != ZMTP_NOTHING || self->has_filled)
            return event;
        self->has_filled = true;
        if (!wire_stream_fill(stream))
            return ZMTP_BAD;
    }
}

static enum frames_outcome receive(void *dealer, struct wire_message *message)
{
    struct dealer *self = dealer;
    enum zmtp_event event =
        wire_connection_is_open(&self->connection) ? next(self, message) : ZMTP_NOTHING;
    if (event == ZMTP_MESSAGE)
        return FRAMES_MESSAGE;
    if (event == ZMTP_MALFORMED)
        return FRAMES_BAD_HEAD;
    if (event == ZMTP_BAD)
        lose(self);
    self->has_filled = false;
    keep_time(self);
    return FRAMES_NOTHING;
}

static bool send_message(void *dealer, const struct wire_client *to,
                         const struct wire_message *message, struct wire_writer *room)
{
    struct dealer *self = dealer;
    (void)to;
    if (!dealer_is_connected(self) ||
        wire_stream_unsent(&self->connection.stream) >= WIRE_UNSENT_BYTES_MAX)
        return false;
    wire_connection_send(&self->connection, message, room);
    return true;
}

static int descriptor(const void *dealer)
{
    return ((const struct dealer *)dealer)->set;
}

static wire_time deadline(const void *dealer)
{
    return ((const struct dealer *)dealer)->due;
}

static void destroy(void *dealer)
{
    struct dealer *self = dealer;
    wire_connection_close(&self->connection);
    close(self->set);
    free(self);
}

const struct channel_ops dealer_channel = {
    .descriptor = descriptor,
    .deadline = deadline,
    .receive = receive,
    .send = send_message,
    .flush = flush,
    .close = destroy,
};
