/* The clients' door, to clients that mean well: DEALERs of libzmq, which must not notice that no
 * ROUTER of libzmq is at the other end. */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

#include "actors/os/clock.h"
#include "actors/net/door_client.h"
#include "tests/unit/actors/door_stand.h"
#include "tests/unit/actors/toy.h"
#include "tests/unit/support/test.h"

enum {
    LARGE = 1024 * 1024, /* the largest value */
    FLOOD = 1500,        /* messages of a client that asks for much */
    LIVES = 50,          /* clients that come and go */
};

static struct stand stand;

static void setup(void)
{
    stand_open(&stand);
}

static void teardown(void)
{
    stand_close(&stand);
}

TEST_CASE("door", "door", .setup = setup, .teardown = teardown, .timeout_s = 60);

TEST(test_door_serves_dealers_with_messages_of_any_size)
{
    static const size_t sizes[] = {0, 1, 200, 256, 8192, 70000, LARGE};
    void *dealers[3];
    for (int i = 0; i < 3; i++)
        dealers[i] = stand_dealer(&stand, 0);
    for (size_t at = 0; at < sizeof sizes / sizeof *sizes; at++) {
        for (int i = 0; i < 3; i++)
            stand_ask(&stand, dealers[i], 10 * at + (size_t)i, sizes[at]);
        for (int i = 0; i < 3; i++)
            stand_hear(&stand, dealers[i], 10 * at + (size_t)i, sizes[at]);
    }
    ck_assert_uint_eq(stand_figure(&stand, "clients.connected"), 3);
    ck_assert_uint_eq(stand.faults, 0);
    for (int i = 0; i < 3; i++)
        zmq_close(dealers[i]);
    stand_serve_until(&stand, "clients.connected", 0);
}

TEST(test_door_answers_many_requests_in_their_order)
{
    void *dealer = stand_dealer(&stand, 0);
    for (uint64_t tag = 1; tag <= FLOOD; tag++)
        stand_ask(&stand, dealer, tag, tag % 500);
    for (uint64_t tag = 1; tag <= FLOOD; tag++)
        stand_hear(&stand, dealer, tag, tag % 500);
    zmq_close(dealer);
}

/* So they are not all kept, and the client reads some while others are made. */
TEST(test_door_sends_much_before_the_round_is_over)
{
    uint8_t bytes[4096];
    void *dealer = stand_dealer(&stand, 0);
    struct wire_message request;
    stand_ask(&stand, dealer, 1, 10);
    stand_take(&stand, &request);
    ck_assert(stand_answer(&stand, &request, sizeof bytes));
    ck_assert_uint_gt(stand_figure(&stand, "clients.unread_bytes"), sizeof bytes);
    for (int i = 0; i < 40; i++)
        ck_assert(stand_answer(&stand, &request, sizeof bytes));
    ck_assert_uint_lt(stand_figure(&stand, "clients.unread_bytes"), 20 * sizeof bytes);
    wire_message_clear(&request);
    stand_hear(&stand, dealer, 1, sizeof bytes);
    zmq_close(dealer);
}

/* A heartbeat without its answer would end the connection, and the DEALER would make another one.
 */
TEST(test_door_keeps_clients_that_send_heartbeats)
{
    void *dealer = stand_dealer(&stand, STAND_HEARTBEAT_MS);
    for (uint64_t tag = 1; tag <= 20; tag++) { /* heartbeats come amid these */
        stand_ask(&stand, dealer, tag, LARGE);
        stand_hear(&stand, dealer, tag, LARGE);
    }
    wire_time end = clock_now() + (STAND_PONG_MS + 500) * WIRE_MS;
    while (clock_now() < end) /* and nothing else */
        stand_serve(&stand);
    ck_assert_uint_eq(stand_figure(&stand, "clients.accepted"), 1);
    ck_assert_uint_eq(stand_figure(&stand, "clients.connected"), 1);
    zmq_close(dealer);
}

/* A session's CLOSE is said like that: nothing after it, and nobody who waits for the answer. */
TEST(test_door_reads_what_came_before_a_hang_up)
{
    enum { COUNT = 40 }; /* the kernel here has them all when the client hangs up */
    struct wire_writer requests = {0};
    stand_write_requests(&requests, 1, COUNT, 1000);
    for (int resets = 0; resets <= 1; resets++) {
        int peer = stand_connect_dealer(&stand);
        unsigned before = stand.taken;
        stand_say(peer, requests.data, requests.size);
        if (resets) { /* once the first answers have met the closed connection */
            stand_serve(&stand);
            ck_assert_uint_gt(stand.taken, before);
        }
        close(peer);
        stand_serve_until(&stand, "clients.connected", 0);
        ck_assert_uint_eq(stand.taken - before, COUNT);
    }
    wire_writer_free(&requests);
}

TEST(test_door_refuses_answers_to_clients_that_are_gone)
{
    struct wire_message request;
    void *dealer = stand_dealer(&stand, 0);
    stand_ask(&stand, dealer, 1, 10);
    stand_take(&stand, &request);
    ck_assert(stand_answer(&stand, &request, 10));
    zmq_close(dealer);
    stand_serve_until(&stand, "clients.connected", 0);
    ck_assert(!stand_answer(&stand, &request, 10));
    ck_assert_uint_eq(stand_figure(&stand, "clients.unread_bytes"), 0);
    wire_message_clear(&request);
}

/* A late answer must never reach the next client at the same place. */
TEST(test_door_never_uses_an_id_again)
{
    struct wire_message requests[LIVES];
    for (int i = 0; i < LIVES; i++) {
        void *dealer = stand_dealer(&stand, 0);
        stand_ask(&stand, dealer, 1, 10);
        stand_take(&stand, &requests[i]);
        for (int j = 0; j < i; j++) {
            const struct wire_client *old = &requests[j].client, *client = &requests[i].client;
            ck_assert(old->size != client->size ||
                      memcmp(old->bytes, client->bytes, old->size) != 0);
            ck_assert(!stand_answer(&stand, &requests[j], 10));
        }
        ck_assert(stand_answer(&stand, &requests[i], 10));
        stand_hear(&stand, dealer, 1, 10);
        zmq_close(dealer);
        stand_serve_until(&stand, "clients.connected", 0);
    }
    for (int i = 0; i < LIVES; i++)
        wire_message_clear(&requests[i]);
}

TEST(test_door_gives_each_client_its_turn)
{
    struct wire_writer flood = {0}, one = {0};
    struct wire_message request;
    stand_write_requests(&flood, 1, FLOOD, 20);
    stand_write_requests(&one, FLOOD + 1, 1, 20);
    int greedy = stand_connect_dealer(&stand), modest = stand_connect_dealer(&stand);
    stand_say(greedy, flood.data, flood.size);
    stand_say(modest, one.data, one.size);
    unsigned before = 0;
    for (uint64_t tag = 0; tag != FLOOD + 1; before++) {
        stand_take(&stand, &request);
        tag = request.request.tag;
        wire_message_clear(&request);
    }
    ck_assert_uint_lt(before, 100);
    close(greedy);
    close(modest);
    wire_writer_free(&flood);
    wire_writer_free(&one);
}

/* The door waits for half a second. Its clock stands still, so the client may read as late as it likes. */
TEST(test_door_writes_answers_before_it_closes)
{
    enum { ANSWERS = 8 };
    int got = 0;
    struct wire_message request;
    void *dealer = stand_dealer(&stand, 0);
    stand_ask(&stand, dealer, 1, 10);
    stand_take(&stand, &request);
    for (int i = 0; i < ANSWERS; i++)
        ck_assert(stand_answer(&stand, &request, LARGE));
    wire_message_clear(&request);
    toy_stop_clock(clock_now());
    door_close(&stand.door);
    toy_stop_clock(0);
    zmq_pollitem_t item = {.socket = dealer, .events = ZMQ_POLLIN};
    for (; got < ANSWERS && zmq_poll(&item, 1, 10000) == 1; got++) {
        struct wire_message reply;
        ck_assert_int_eq(frames_receive(dealer, FRAMES_OUTSIDE, &reply), FRAMES_MESSAGE);
        ck_assert_uint_eq(buf_span(reply.payload).size, LARGE);
        wire_message_clear(&reply);
    }
    zmq_close(dealer);
    ck_assert_int_eq(got, ANSWERS);
}

/* One that always has something unread, as a client with many calls in flight has. */
TEST(test_door_forgets_answers_that_were_read)
{
    enum { PIECE = 64 * 1024, PIECES = 2000 };
    static char piece[PIECE];
    int ends[2];
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    struct wire_port_client client = {.stream = {.descriptor = ends[0], .epoll = -1}};
    while (wire_stream_unsent(&client.stream) / PIECE < 4) {
        wire_write_raw(&client.stream.out, span_of(piece, PIECE));
        ck_assert(wire_port_flush(&client, 0));
    }
    for (int i = 0; i < PIECES; i++) {
        ck_assert_int_eq(recv(ends[1], piece, PIECE, MSG_WAITALL), PIECE);
        wire_write_raw(&client.stream.out, span_of(piece, PIECE));
        ck_assert(wire_port_flush(&client, 0));
        ck_assert_uint_gt(wire_stream_unsent(&client.stream), 0);
    }
    ck_assert_uint_lt(client.stream.out.capacity / PIECE, 64);
    wire_stream_release(&client.stream);
    close(ends[1]);
}
