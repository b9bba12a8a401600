#include "tests/unit/actors/door_stand.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

#include "actors/os/clock.h"
#include "actors/net/socket.h"
#include "tests/unit/actors/toy.h"
#include "wire/net/zmtp.h"

enum {
    ROUND_MS = 10 /* waits no longer for something to come */
};

#define PATIENCE (TOY_PATIENCE_SECONDS * WIRE_SECOND)

const char stand_hello[] =
    "\xff\0\0\0\0\0\0\0\1\x7f\3\0NULL\0\0\0\0\0\0\0\0"
    "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
    "\4\x1c\5READY\x0bSocket-Type\0\0\0\6DEALER";
const size_t stand_hello_bytes = sizeof stand_hello - 1;

void stand_open(struct stand *self)
{
    char problem[SOCKET_PROBLEM_BYTES];
    *self = (struct stand){.context = zmq_ctx_new()};
    self->door = door_open("--listen", "127.0.0.1:0", problem);
    ck_assert_msg(self->door != NULL, "%s", problem);
    door_address(self->door, self->address);
}

void stand_close(struct stand *self)
{
    door_close(&self->door);
    zmq_ctx_term(self->context);
    wire_writer_free(&self->scratch);
}

uint64_t stand_figure(struct stand *self, const char *name)
{
    struct wire_writer figures = {0};
    door_figures(self->door, &figures);
    uint64_t value = toy_figure(wire_writer_span(&figures), name);
    wire_writer_free(&figures);
    ck_assert_uint_ne(value, UINT64_MAX);
    return value;
}

/* --- the actor's side ------------------------------------------------------------------------ */

/* Between two rounds: writes, and waits for the door. */
static void end_round(struct stand *self)
{
    door_flush(self->door);
    wire_time now = clock_now(), due = door_deadline(self->door);
    int wait = due <= now ? 0 : due - now < ROUND_MS * WIRE_MS ? 1 : ROUND_MS;
    struct pollfd item = {.fd = door_descriptor(self->door), .events = POLLIN};
    poll(&item, 1, wait);
}

void stand_take(struct stand *self, struct wire_message *message)
{
    wire_time end = clock_now() + PATIENCE;
    enum frames_outcome outcome;
    while ((outcome = door_receive(self->door, message)) != FRAMES_MESSAGE) {
        self->faults += outcome != FRAMES_NOTHING;
        ck_assert_msg(clock_now() < end, "nothing came");
        if (outcome == FRAMES_NOTHING)
            end_round(self);
    }
    self->taken++;
}

bool stand_answer(struct stand *self, const struct wire_message *request, size_t size)
{
    struct wire_message reply = {.type = WIRE_MESSAGE_REPLY};
    uint8_t *bytes;
    reply.reply.tag = request->request.tag;
    reply.payload = buf_new(size, &bytes);
    memset(bytes, 'a', size);
    bool sent = door_send(self->door, &request->client, &reply, &self->scratch);
    wire_message_clear(&reply);
    return sent;
}

void stand_serve(struct stand *self)
{
    struct wire_message message;
    enum frames_outcome outcome;
    end_round(self);
    while ((outcome = door_receive(self->door, &message)) != FRAMES_NOTHING) {
        if (outcome != FRAMES_MESSAGE) {
            self->faults++;
            continue;
        }
        self->taken++;
        size_t asked = buf_span(message.payload).size;
        if (!self->is_silent)
            stand_answer(self, &message, self->answer_bytes == 0 ? asked : self->answer_bytes);
        wire_message_clear(&message);
    }
    door_flush(self->door);
}

void stand_serve_until(struct stand *self, const char *figure, uint64_t value)
{
    wire_time end = clock_now() + PATIENCE;
    while (stand_figure(self, figure) != value) {
        ck_assert_msg(clock_now() < end, "%s stays at %d", figure, (int)stand_figure(self, figure));
        stand_serve(self);
    }
}

/* --- clients --------------------------------------------------------------------------------- */

void *stand_dealer(struct stand *self, int heartbeat_ms)
{
    char endpoint[DOOR_ADDRESS_BYTES + 8];
    int none = 0, patience = STAND_PONG_MS;
    void *dealer = zmq_socket(self->context, ZMQ_DEALER);
    zmq_setsockopt(dealer, ZMQ_LINGER, &none, sizeof none);
    zmq_setsockopt(dealer, ZMQ_SNDHWM, &none, sizeof none);
    zmq_setsockopt(dealer, ZMQ_RCVHWM, &none, sizeof none);
    zmq_setsockopt(dealer, ZMQ_HEARTBEAT_IVL, &heartbeat_ms, sizeof heartbeat_ms);
    zmq_setsockopt(dealer, ZMQ_HEARTBEAT_TIMEOUT, &patience, sizeof patience);
    snprintf(endpoint, sizeof endpoint, "tcp://%s", self->address);
    ck_assert_int_eq(zmq_connect(dealer, endpoint), 0);
    return dealer;
}

static struct wire_message request_of(uint64_t tag, size_t size)
{
    struct wire_message request = {.type = WIRE_MESSAGE_REQUEST};
    uint8_t *bytes;
    request.request.tag = tag;
    request.payload = buf_new(size, &bytes);
    memset(bytes, 'q', size);
    return request;
}

void stand_ask(struct stand *self, void *dealer, uint64_t tag, size_t size)
{
    struct wire_message request = request_of(tag, size);
    ck_assert(frames_send(dealer, NULL, &request, &self->scratch));
    wire_message_clear(&request);
}

void stand_hear(struct stand *self, void *dealer, uint64_t tag, size_t size)
{
    wire_time end = clock_now() + PATIENCE;
    struct wire_message reply;
    enum frames_outcome outcome;
    while ((outcome = frames_receive(dealer, FRAMES_OUTSIDE, &reply)) == FRAMES_NOTHING) {
        ck_assert_msg(clock_now() < end, "no answer");
        stand_serve(self);
    }
    ck_assert_int_eq(outcome, FRAMES_MESSAGE);
    ck_assert_int_eq(reply.type, WIRE_MESSAGE_REPLY);
    ck_assert_uint_eq(reply.reply.tag, tag);
    ck_assert_uint_eq(buf_span(reply.payload).size, size);
    wire_message_clear(&reply);
}

int stand_connect(struct stand *self)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port =
                                      htons((uint16_t)atoi(strrchr(self->address, ':') + 1)),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int peer = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ck_assert_int_ge(peer, 0);
    ck_assert_int_eq(connect(peer, (struct sockaddr *)&address, sizeof address), 0);
    return peer;
}

int stand_connect_dealer(struct stand *self)
{
    char hello[STAND_HELLO_BYTES];
    int peer = stand_connect(self);
    stand_say(peer, stand_hello, stand_hello_bytes);
    ck_assert_uint_eq(stand_listen(self, peer, hello, sizeof hello), sizeof hello);
    return peer;
}

void stand_say(int peer, const void *bytes, size_t size)
{
    ck_assert_int_eq(send(peer, bytes, size, MSG_NOSIGNAL | MSG_DONTWAIT), (ssize_t)size);
}

size_t stand_listen(struct stand *self, int peer, void *bytes, size_t size)
{
    wire_time end = clock_now() + PATIENCE;
    size_t heard = 0;
    while (heard < size) {
        ssize_t more = recv(peer, (char *)bytes + heard, size - heard, MSG_DONTWAIT);
        if (more == 0 || (more < 0 && errno != EAGAIN))
            break; /* it hung up */
        heard += more < 0 ? 0 : (size_t)more;
        ck_assert_msg(clock_now() < end, "%d bytes came and no more", (int)heard);
        if (more < 0)
            stand_serve(self);
    }
    return heard;
}

void stand_write_requests(struct wire_writer *out, uint64_t first, unsigned count, size_t size)
{
    struct wire_writer room = {0};
    for (unsigned i = 0; i < count; i++) {
        struct wire_message request = request_of(first + i, size);
        zmtp_write_message(&request, &room, out);
        wire_message_clear(&request);
    }
    wire_writer_free(&room);
}

void stand_reset(int peer)
{
    struct linger reset = {.l_onoff = 1};
    setsockopt(peer, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    close(peer);
}
