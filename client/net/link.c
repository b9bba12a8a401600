#include "client/net/link.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "client/net/alarm.h"
#include "wire/net/connection.h"
#include "wire/net/dial.h"

/* The kernel asks a peer from which nothing came every so many seconds whether it is there, and
 * gives it up after so many questions. */
enum { PROBE_S = 1, PROBES = 3 };
/* What a peer does not take yet may be so much: all that a session has under way. More is refused. */
enum { BACKLOG_BYTES = WIRE_SESSION_WINDOW * WIRE_LARGE_COMMAND_BYTES_MAX };
/* Between two attempts to connect, at first, and twice as long each time, up to that. */
#define PAUSE_FIRST (50 * WIRE_MS)
#define PAUSE_LAST (500 * WIRE_MS)
#define REDIAL_GAP WIRE_SECOND /* the name may lead to the wrong node for long */

struct client_link {
    struct client_alarm *alarm;        /* its own set and clock; NULL: it is in the caller's set */
    int set;                           /* the epoll set of its socket */
    void *owner;                       /* what the set reports for it */
    struct wire_dial dial;             /* where it leads */
    struct wire_connection connection; /* closed: it pauses */
    const char *problem;     /* what the system refused in the last round of attempts; NULL: nothing */
    bool is_starved;         /* the last attempt lacked a descriptor or memory */
    wire_time due;           /* of an attempt: its end, or its beginning; WIRE_NEVER: up */
    wire_time pause;         /* before the next one */
    wire_time redial_after;  /* client_link_redial does nothing before */
    bool has_news;           /* there may be a whole message in what was received */
    bool has_ended;          /* nothing will follow it */
    bool is_dry;             /* the kernel had no more than that just now */
    struct wire_writer room; /* scratch, for encoding */
    uint64_t malformed;      /* dropped */
};

/* --- the connection --------------------------------------------------------------------------- */

bool client_link_is_up(const struct client_link *self)
{
    return self->connection.zmtp.stage == ZMTP_OPEN && wire_connection_is_open(&self->connection);
}

bool client_link_is_moving(const struct client_link *self)
{
    return client_link_is_up(self) && wire_stream_is_moving(&self->connection.stream);
}

size_t client_link_unfinished(const struct client_link *self)
{
    return wire_stream_untaken(&self->connection.stream);
}

/* Pauses before the next attempt, unless the host has another number to try. */
static void rest(struct client_link *self, wire_time now)
{
    self->due = now;
    if (!wire_dial_lost(&self->dial, now)) {
        self->due += self->pause;
        self->pause = self->pause * 2 < PAUSE_LAST ? self->pause * 2 : PAUSE_LAST;
    }
}

/* Why connect refused. */
static const char *problem_of(int error, const struct wire_ends *ends)
{
    if (error != EADDRNOTAVAIL)
        return strerrordesc_np(error);
    return ends->to.ss_family == AF_INET6 ? "no local IPv6 address, or no local ports left" : "no local ports left";
}

static void begin(struct client_link *self, wire_time now)
{
    struct wire_ends ends;
    self->has_news = self->has_ended = self->is_dry = self->is_starved = false;
    if (self->dial.count == 0 || self->dial.turn % self->dial.count == 0)
        self->problem = NULL;
    if (!wire_dial_ends(&self->dial, &ends)) {
        self->problem = wire_dial_problem(&self->dial);
        rest(self, now);
        return;
    }
    if (!wire_connection_open(&self->connection, self->set, self->owner, &ends)) {
        self->is_starved = wire_stream_is_shortage(errno);
        /* A host with several numbers may have IPv6 ones, and this machine no IPv6: that is no trouble. */
        if (self->dial.count == 1 || ends.to.ss_family != AF_INET6)
            self->problem = problem_of(errno, &ends);
        rest(self, now);
        return;
    }
    wire_stream_watch(self->connection.stream.descriptor, PROBE_S, PROBES, PROBE_S * PROBES * 1000);
    self->due = now + wire_dial_patience(&self->dial);
}

static void end(struct client_link *self, wire_time now)
{
    wire_connection_close(&self->connection);
    if (self->connection.way > 0)
        self->due = now; /* the same number of the host, with the next key */
    else
        rest(self, now);
}

/* Receives what is there, unless that is known to be nothing. */
static void fill(struct client_link *self)
{
    struct wire_stream *stream = &self->connection.stream;
    size_t before = wire_stream_rest(stream).size;
    if (self->has_ended || self->is_dry)
        return;
    self->has_ended = !wire_stream_fill(stream);
    self->has_news = wire_stream_rest(stream).size > before;
    self->is_dry = stream->in.size < stream->in.capacity;
}

void client_link_flush(struct client_link *self)
{
    struct wire_stream *stream = &self->connection.stream;
    if (stream->out.size > 0 && !wire_stream_flush(stream))
        self->has_ended = true;
}

/* --- lifetime --------------------------------------------------------------------------------- */

struct client_link *client_link_open_in(const char *address, const struct wire_keys *keys, int set, void *owner)
{
    struct client_link *self = wire_calloc(1, sizeof *self);
    self->set = set;
    self->owner = owner;
    self->pause = PAUSE_FIRST;
    self->connection.stream.descriptor = -1;
    self->connection.keys = keys;
    wire_dial_begin(&self->dial, address, client_clock());
    begin(self, client_clock());
    return self;
}

struct client_link *client_link_open(const char *address)
{
    struct client_alarm *alarm = client_alarm_new();
    if (alarm == NULL)
        return NULL;
    struct client_link *self = client_link_open_in(address, NULL, client_alarm_descriptor(alarm), NULL);
    self->alarm = alarm;
    client_alarm_set(alarm, self->due);
    return self;
}

/* Until all has left, or the time is over. */
static void linger(struct client_link *self, int linger_ms)
{
    struct wire_stream *stream = &self->connection.stream;
    struct pollfd room = {.fd = stream->descriptor, .events = POLLOUT};
    client_link_flush(self);
    if (stream->out.size > 0 && !self->has_ended && poll(&room, 1, linger_ms) == 1)
        client_link_flush(self);
}

void client_link_close(struct client_link **self_p, int linger_ms)
{
    struct client_link *self = *self_p;
    *self_p = NULL;
    if (self == NULL)
        return;
    if (client_link_is_up(self))
        linger(self, linger_ms);
    wire_connection_close(&self->connection);
    client_alarm_destroy(&self->alarm);
    wire_writer_free(&self->room);
    free(self);
}

struct pollfd client_link_poll(const struct client_link *self)
{
    const struct wire_stream *stream = &self->connection.stream;
    if (self->alarm != NULL)
        return (struct pollfd){.fd = self->set, .events = POLLIN};
    return (struct pollfd){.fd = stream->descriptor, .events = wire_stream_wants_room(stream) ? POLLIN | POLLOUT : POLLIN};
}

wire_time client_link_deadline(const struct client_link *self)
{
    return self->due;
}

uint64_t client_link_malformed(const struct client_link *self)
{
    return self->malformed;
}

const char *client_link_problem(const struct client_link *self)
{
    return self->problem;
}

bool client_link_is_starved(const struct client_link *self)
{
    return self->is_starved;
}

enum zmtp_refusal client_link_refusal(const struct client_link *self)
{
    return self->connection.refusal;
}

/* --- news ------------------------------------------------------------------------------------- */

/* The next message of what was received. */
static bool next(struct client_link *self, struct wire_message *message)
{
    enum zmtp_event event = ZMTP_MALFORMED;
    while (event == ZMTP_MALFORMED) {
        event = wire_connection_next(&self->connection, message);
        self->malformed += event == ZMTP_MALFORMED || event == ZMTP_BAD;
    }
    if (event == ZMTP_MESSAGE && message->sender.role == WIRE_ROLE_CLIENT) {
        /* Its own: the connection leads to itself. */
        wire_message_clear(message);
        self->malformed++;
        event = ZMTP_BAD;
    }
    if (!client_link_is_up(self) && event == ZMTP_NOTHING)
        client_link_flush(self); /* the next step of a handshake */
    self->has_ended |= event == ZMTP_BAD;
    self->has_news = event == ZMTP_MESSAGE;
    return self->has_news;
}

static bool receive(struct client_link *self, struct wire_message *message)
{
    if (!wire_connection_is_open(&self->connection))
        return false;
    if (self->has_news && next(self, message))
        return true;
    fill(self);
    return self->has_news && next(self, message);
}

static void note_up(struct client_link *self)
{
    self->due = WIRE_NEVER;
    self->pause = PAUSE_FIRST;
    wire_dial_up(&self->dial);
}

/* Takes note of a connection that came up or ended, and begins the next attempt when that is due. */
static void look(struct client_link *self)
{
    bool is_open = wire_connection_is_open(&self->connection);
    client_link_flush(self);
    self->is_dry = false; /* from here on its descriptor tells */
    if (client_link_is_up(self) && self->due != WIRE_NEVER)
        note_up(self);
    wire_time now = self->has_ended || self->due != WIRE_NEVER ? client_clock() : 0;
    if (is_open && (self->has_ended || now >= self->due))
        end(self, now);
    if (now >= self->due)
        begin(self, now);
    if (self->alarm != NULL) /* it may have rung for an earlier moment, and would go on */
        client_alarm_set(self->alarm, self->due);
}

bool client_link_next(struct client_link *self, struct wire_message *message)
{
    if (receive(self, message))
        return true;
    look(self);
    return false;
}

bool client_link_redial(struct client_link *self)
{
    char old[WIRE_ENDPOINT_BYTES];
    wire_time now = client_clock();
    if (!client_link_is_up(self) || now < self->redial_after)
        return false;
    self->redial_after = now + REDIAL_GAP;
    wire_connection_close(&self->connection);
    wire_dial_again(&self->dial, old);
    self->due = now + PAUSE_FIRST; /* time for the look-up */
    if (self->alarm != NULL)
        client_alarm_set(self->alarm, self->due);
    return true;
}

/* --- sending ---------------------------------------------------------------------------------- */

bool client_link_write(struct client_link *self, const struct wire_message *message)
{
    if (!client_link_is_up(self) || self->has_ended || self->connection.stream.out.size > BACKLOG_BYTES)
        return false;
    wire_connection_send(&self->connection, message, &self->room);
    return true;
}

bool client_link_send(struct client_link *self, const struct wire_message *message)
{
    bool taken = client_link_write(self, message);
    client_link_flush(self);
    return taken;
}
