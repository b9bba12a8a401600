#include "client/redis/engine/links/uplink.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

#include "actors/os/random.h"
#include "client/redis/engine/links/link.h"
#include "client/redis/engine/rules/recall.h"
#include "wire/base/hash.h"
#include "wire/cli/say.h"
#include "wire/net/dial.h"

#define DIAL_PAUSE (100 * WIRE_MS)          /* between two attempts to reach the same owner */
#define PATIENCE (5 * WIRE_SECOND)          /* beyond the lease; then a line says that they fail */
#define ROOM_BYTES ((size_t)1024 * 1024)    /* of unsent frames; then clients wait */
#define UNACKED_BYTES ((uint64_t)64 * 1024) /* then the owner gets an acknowledgement of its own */

struct uplink {
    struct uplink_config config; /* as given */
    int set;                     /* epoll, of the link */
    wire_time heard_at;          /* see uplink_heard_at */
    bool is_leaving;             /* see uplink_leave */

    uint64_t ticket_call;  /* writes the ticket; 0: none */
    wire_time ticket_at;   /* the next one is due */
    wire_time ticket_ends; /* the last one that was written lasts at least until then */

    uint64_t token;         /* of the owner that `dial` leads to; 0: none */
    struct wire_dial dial;  /* chooses among the owner's IP addresses */
    wire_time dial_at;      /* the next attempt is due, or the handshake times out */
    wire_time warn_at;      /* a line says that the owner cannot be reached */
    struct link link;       /* its stream is closed between two attempts */
    bool is_marked;         /* the owner serves this link */
    uint64_t mark;          /* the last one on this link */
    bool is_shut;           /* its direction to the owner is closed */
    uint64_t acknowledged;  /* bytes of the inbox, as the owner was told */
    struct wire_writer out; /* frames for the next message */

    struct inbox inbox;   /* of this link, or of a lost one */
    size_t taken;         /* bytes of inbox.bytes that were handed out */
    bool has_clients;     /* frames were sent over the inbox's link */
    bool is_lost;         /* that link broke, and its clients wait for the recall */
    bool is_recalling;    /* no further record can hold bytes for it */
    struct recall recall; /* reads them */
};

struct uplink *uplink_new(const struct uplink_config *config)
{
    struct uplink *self = wire_calloc(1, sizeof *self);
    self->config = *config;
    self->link.stream.descriptor = -1;
    self->set = epoll_create1(EPOLL_CLOEXEC);
    assert(self->set >= 0);
    return self;
}

void uplink_free(struct uplink **self_p)
{
    struct uplink *self = *self_p;
    *self_p = NULL;
    link_close(&self->link);
    recall_free(&self->recall);
    wire_writer_free(&self->out);
    wire_writer_free(&self->inbox.bytes);
    close(self->set);
    free(self);
}

int uplink_descriptor(const struct uplink *self)
{
    return self->set;
}

wire_time uplink_heard_at(const struct uplink *self)
{
    return self->heard_at;
}

bool uplink_is_open(const struct uplink *self)
{
    return self->is_marked && !self->is_lost && !self->is_leaving;
}

bool uplink_has_room(const struct uplink *self)
{
    return uplink_is_open(self) && wire_stream_unsent(&self->link.stream) < ROOM_BYTES;
}

void uplink_leave(struct uplink *self)
{
    self->is_leaving = true;
}

/* --- the loss of a link ----------------------------------------------------------------------- */

/* The inbox now belongs to the current link, which has had no client yet. */
static void begin_inbox(struct uplink *self)
{
    wire_writer_free(&self->inbox.bytes);
    recall_free(&self->recall);
    self->inbox = (struct inbox){.link = self->link.greeting.id, .mark = self->mark};
    self->taken = 0;
    self->acknowledged = 0;
    self->has_clients = self->is_lost = self->is_recalling = false;
}

static void break_link(struct uplink *self, wire_time now)
{
    self->is_lost = self->has_clients;
    if (self->link.step == LINK_OPEN && self->warn_at == WIRE_NEVER)
        self->warn_at = now + self->config.lease + PATIENCE;
    link_close(&self->link);
    wire_writer_free(&self->out);
    wire_dial_lost(&self->dial, now);
    self->is_marked = self->is_shut = false;
    self->dial_at = now + DIAL_PAUSE;
}

static void begin_recall(struct uplink *self)
{
    if (!self->is_lost || self->is_recalling)
        return;
    self->is_recalling = true;
    self->recall = (struct recall){.calls = self->config.calls, .inbox = &self->inbox};
}

void uplink_forget_clients(struct uplink *self)
{
    if (self->is_lost)
        begin_inbox(self);
}

/* --- receiving -------------------------------------------------------------------------------- */

static bool take_message(struct uplink *self, wire_time now, const struct link_message *message)
{
    self->heard_at = now;
    if (message->kind == LINK_REPLIES && self->has_clients && !self->is_lost) {
        wire_write_raw(&self->inbox.bytes, message->bytes);
        self->inbox.received += message->bytes.size;
        return true;
    }
    if (message->kind != LINK_MARK)
        return false;
    self->mark = message->number;
    if (self->is_lost)
        begin_recall(self);
    else if (!self->is_marked)
        begin_inbox(self);
    else
        self->inbox.mark = message->number;
    if (!self->is_marked && !self->config.view->is_owner)
        wire_say("engine %s: forwarding to the owner at %s", self->config.name, self->dial.address);
    self->is_marked = true;
    return true;
}

void uplink_receive(struct uplink *self, wire_time now)
{
    struct link_message message;
    enum link_event event;
    if (!wire_stream_is_open(&self->link.stream))
        return;
    bool is_alive = wire_stream_fill(&self->link.stream);
    while (is_alive && (event = link_next(&self->link, &message)) != LINK_NOTHING)
        is_alive = event == LINK_MESSAGE && take_message(self, now, &message);
    if (self->link.step == LINK_OPEN) {
        wire_dial_up(&self->dial);
        self->warn_at = WIRE_NEVER;
    }
    if (!is_alive)
        break_link(self, now);
}

void uplink_take_answer(struct uplink *self, wire_time now, const struct client_done *done)
{
    if (self->is_recalling)
        recall_take(&self->recall, now, done);
    if (done->call != self->ticket_call)
        return;
    self->ticket_call = 0;
    if (calls_open(done).outcome != CALLS_HELD) {
        self->ticket_at = now + WIRE_SECOND;
        return;
    }
    self->ticket_ends = self->ticket_at - LINK_TICKET_PERIOD + LINK_TICKET_TTL;
    if (!wire_stream_is_open(&self->link.stream))
        self->dial_at = now;
}

static bool next_frame(struct uplink *self, uint64_t *id, struct span *bytes)
{
    const struct wire_writer *received = &self->inbox.bytes;
    if (self->taken == received->size)
        return false;
    struct span rest = span_of(received->data + self->taken, received->size - self->taken);
    bool is_whole = link_read_frame(&rest, id, bytes);
    self->taken = received->size - rest.size;
    return is_whole;
}

enum uplink_event uplink_next(struct uplink *self, uint64_t *id, struct span *bytes)
{
    const bool has_recalled = self->is_recalling && recall_is_done(&self->recall);
    do {
        if (next_frame(self, id, bytes))
            return UPLINK_FRAME;
    } while (has_recalled && recall_pass_on(&self->recall, self->taken));
    if (self->taken > 0)
        wire_writer_drop(&self->inbox.bytes, &self->taken, ROOM_BYTES);
    if (!has_recalled)
        return UPLINK_NOTHING;
    if (self->recall.has_missed)
        wire_warn("engine %s: was cut off for so long that the last replies for its clients may be "
                  "deleted from the log",
                  self->config.name);
    begin_inbox(self);
    return UPLINK_LOST;
}

/* --- sending ---------------------------------------------------------------------------------- */

static void send_message(struct uplink *self)
{
    link_send(&self->link, &(struct link_message){.kind = LINK_COMMANDS,
                                                  .number = self->inbox.received,
                                                  .bytes = wire_writer_span(&self->out)});
    wire_writer_clear(&self->out);
    self->acknowledged = self->inbox.received;
}

void uplink_send(struct uplink *self, uint64_t id, struct span bytes)
{
    assert(uplink_is_open(self));
    self->has_clients = true;
    link_write_frame(&self->out, id, bytes);
    if (self->out.size >= LINK_BATCH_BYTES)
        send_message(self);
}

static void flush(struct uplink *self, wire_time now)
{
    struct wire_stream *stream = &self->link.stream;
    if (self->out.size > 0 ||
        (uplink_is_open(self) && self->inbox.received - self->acknowledged > UNACKED_BYTES))
        send_message(self);
    if (!wire_stream_flush(stream)) {
        break_link(self, now);
    } else if (self->is_leaving && !self->is_lost && !self->is_shut &&
               wire_stream_unsent(stream) == 0) {
        shutdown(stream->descriptor, SHUT_WR);
        self->is_shut = true;
    }
}

/* --- connecting ------------------------------------------------------------------------------- */

/* None is written before there is an owner: a restore needs a cluster without pairs. */
static wire_time keep_ticket(struct uplink *self, wire_time now)
{
    if (self->token == 0)
        return WIRE_NEVER;
    const struct span key =
        span_of(self->config.keys->ways[0].own.public.bytes, WIRE_KEYS_KEY_BYTES);
    if (self->ticket_call == 0 && now >= self->ticket_at) {
        calls_put(self->config.calls, ENGINE_TICKET, wire_hash(key), key)->life =
            LINK_TICKET_TTL / WIRE_MS;
        self->ticket_call = calls_send(self->config.calls, 0);
        self->ticket_at = now + LINK_TICKET_PERIOD;
    }
    return self->ticket_call == 0 ? self->ticket_at : WIRE_NEVER;
}

/* The earlier owner can append nothing from the moment of the new token. */
static void follow_owner(struct uplink *self, wire_time now)
{
    const struct engine_owner *owner = &self->config.view->owner;
    if (owner->token == 0 || owner->token == self->token)
        return;
    if (wire_stream_is_open(&self->link.stream))
        break_link(self, now);
    begin_recall(self);
    self->token = owner->token;
    self->config.keys->ways[0].cluster = owner->key;
    wire_dial_begin(&self->dial, owner->address, now);
    self->dial_at = now;
    self->warn_at = now + self->config.lease + PATIENCE;
}

static int connect_to_owner(struct uplink *self, wire_time now)
{
    struct wire_ends ends;
    if (self->config.view->is_owner)
        return relay_open_own(self->config.relay, now);
    if (now >= self->ticket_ends || !wire_dial_ends(&self->dial, &ends))
        return -1;
    int file = wire_stream_connect(&ends);
    if (file >= 0)
        link_watch(file);
    else
        wire_dial_lost(&self->dial, now);
    return file;
}

static void dial(struct uplink *self, wire_time now)
{
    const struct link_greeting greeting = {.format = LINK_FORMAT,
                                           .token = self->token,
                                           .id = random_u64(),
                                           .previous = self->is_lost ? self->inbox.link : 0};
    if (now >= self->warn_at && now < self->ticket_ends) {
        wire_warn("engine %s: cannot reach the owner at %s; give each madkv-redis an "
                  "--engine_listen address that the others can reach",
                  self->config.name, self->dial.address);
        self->warn_at = WIRE_NEVER;
    }
    int file = connect_to_owner(self, now);
    self->dial_at = now + DIAL_PAUSE;
    if (file < 0 || !wire_stream_adopt(&self->link.stream, self->set, self, file, EPOLLIN))
        return;
    link_greet(&self->link, self->config.keys, greeting);
    self->dial_at = now + LINK_GREETING_TIME;
}

wire_time uplink_work(struct uplink *self, wire_time now)
{
    const struct wire_stream *stream = &self->link.stream;
    follow_owner(self, now);
    wire_time deadline = keep_ticket(self, now);
    if (wire_stream_is_open(stream) && self->link.step != LINK_OPEN && now >= self->dial_at)
        break_link(self, now);
    bool has_owner = self->config.view->owner.token != 0;
    if (!wire_stream_is_open(stream) && has_owner && now >= self->dial_at)
        dial(self, now);
    if (wire_stream_is_open(stream))
        flush(self, now);
    if (self->is_recalling)
        deadline = wire_time_min(deadline, recall_work(&self->recall, now));
    if (wire_stream_is_open(stream) ? self->link.step != LINK_OPEN : has_owner)
        deadline = wire_time_min(deadline, self->dial_at);
    return deadline;
}
