/* Sockets as they are set up for use, against peers that misbehave. */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

#include "actors/net/socket.h"
#include "tests/unit/support/test.h"

enum {
    FLOOD_MESSAGES = 100000, /* more than a queue and the kernel's buffers take */
    MESSAGE_BYTES = 200,
    WATCH_MS = 6000, /* longer than any timer of an idle connection */
    BURST = 1900,
};

static void *context;
static void *socket_under_test;
static struct sockaddr_in address;

static void setup(void)
{
    char problem[SOCKET_PROBLEM_BYTES], bound[SOCKET_ENDPOINT_BYTES];
    context = zmq_ctx_new();
    socket_under_test = socket_bind_peers(context, "--listen", "127.0.0.1:0", problem);
    ck_assert_msg(socket_under_test != NULL, "%s", problem);
    socket_bound_address(socket_under_test, bound);
    address = (struct sockaddr_in){.sin_family = AF_INET,
                                   .sin_port = htons((uint16_t)atoi(strrchr(bound, ':') + 1)),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static void teardown(void)
{
    zmq_close(socket_under_test);
    zmq_ctx_term(context);
}

static void receive(int peer, unsigned char *bytes, size_t size)
{
    ck_assert_int_eq(recv(peer, bytes, size, MSG_WAITALL), (ssize_t)size);
}

/* A handshake by hand (rfc.zeromq.org/spec/37), for a socket of that type. It ends with the other's READY: whoever
 * speaks before that is cut off, if the other side has not sent it yet. */
static void greet(int peer, const char *type)
{
    static const char greeting[64] = "\xff\0\0\0\0\0\0\0\1\x7f\3\1NULL";
    static const char property[] = "\5READY\x0bSocket-Type\0\0\0\6";
    char ready[2 + sizeof property - 1 + 6] = {4, sizeof ready - 2};
    memcpy(ready + 2, property, sizeof property - 1);
    memcpy(ready + sizeof ready - 6, type, 6);
    ck_assert_int_eq(write(peer, greeting, sizeof greeting), sizeof greeting);
    ck_assert_int_eq(write(peer, ready, sizeof ready), sizeof ready);
    unsigned char answer[256];
    receive(peer, answer, sizeof greeting);
    receive(peer, answer, 2); /* of its READY: flags, size */
    receive(peer, answer, answer[1]);
}

static int connect_by_hand(void)
{
    int peer = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(connect(peer, (struct sockaddr *)&address, sizeof address), 0);
    greet(peer, "DEALER");
    return peer;
}

static void reset(int peer)
{
    struct linger linger = {.l_onoff = 1};
    setsockopt(peer, SOL_SOCKET, SO_LINGER, &linger, sizeof linger);
    close(peer);
}

/* Until nobody takes any more for a while. */
static void flood(int peer)
{
    char message[2 + MESSAGE_BYTES] = {0, (char)MESSAGE_BYTES};
    for (int i = 0; i < FLOOD_MESSAGES; i++) {
        struct pollfd item = {.fd = peer, .events = POLLOUT};
        if (poll(&item, 1, 500) == 0)
            return;
        if (send(peer, message, sizeof message, MSG_DONTWAIT) != sizeof message)
            return;
    }
}

TEST_CASE("socket", "hostile", .setup = setup, .teardown = teardown, .timeout_s = 60);

TEST(test_socket_survives_a_flood_that_ends_in_a_reset)
{
    int peer = connect_by_hand();
    flood(peer);
    zmq_pollitem_t item = {.socket = socket_under_test, .events = ZMQ_POLLIN};
    ck_assert_int_eq(zmq_poll(&item, 1, WATCH_MS), 1);
    reset(peer);
    poll(NULL, 0, WATCH_MS); /* what must not happen in that time is an abort */
}

/* More messages than a bounded queue would take, a heartbeat that wants an answer behind them, and nobody there to take
 * it by the time that the messages are read. */
static void ping_and_go(int peer, void *socket)
{
    static const char ping[] = "\4\7\4PING\0\0";
    char bytes[BURST * 3 + sizeof ping - 1];
    for (int i = 0; i < BURST; i++)
        memcpy(bytes + i * 3, "\0\1x", 3);
    memcpy(bytes + BURST * 3, ping, sizeof ping - 1);
    ck_assert_int_eq(write(peer, bytes, sizeof bytes), sizeof bytes);
    zmq_pollitem_t item = {.socket = socket, .events = ZMQ_POLLIN};
    ck_assert_int_eq(zmq_poll(&item, 1, WATCH_MS), 1);
    poll(NULL, 0, 50); /* a reset takes with it what is not received yet */
    reset(peer);
}

/* What must not happen meanwhile is an abort. Some of what came may have gone with its connection. */
static void read_all(void *socket)
{
    zmq_pollitem_t item = {.socket = socket, .events = ZMQ_POLLIN};
    char bytes[8];
    int size = 0;
    while (size >= 0 && zmq_poll(&item, 1, 500) == 1)
        size = zmq_recv(socket, bytes, sizeof bytes, ZMQ_DONTWAIT);
}

TEST(test_socket_survives_a_heartbeat_behind_a_full_queue)
{
    for (int i = 0; i < 5; i++) {
        ping_and_go(connect_by_hand(), socket_under_test);
        read_all(socket_under_test);
    }
}

/* The same of a stranger who listens at a peer's address. */
TEST_LOOP(test_peer_socket_survives_a_heartbeat_behind_a_full_queue, 0, 5)
{
    char problem[SOCKET_PROBLEM_BYTES], endpoint[SOCKET_ENDPOINT_BYTES];
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t size = sizeof address;
    address.sin_port = 0;
    ck_assert_int_eq(bind(listener, (struct sockaddr *)&address, size), 0);
    ck_assert_int_eq(listen(listener, 8), 0);
    ck_assert_int_eq(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    snprintf(endpoint, sizeof endpoint, "tcp://127.0.0.1:%u", ntohs(address.sin_port));
    void *dealer = socket_new_peer(context, NULL, problem);
    ck_assert_int_eq(zmq_connect(dealer, endpoint), 0);
    int peer = accept(listener, NULL, NULL);
    greet(peer, "ROUTER");
    ping_and_go(peer, dealer);
    read_all(dealer);
    zmq_close(dealer);
    close(listener);
}

/* Some tunnels lose larger packets without a word. */
TEST(test_connections_of_a_listening_socket_use_small_packets)
{
    int peer = connect_by_hand(), bytes = 0;
    socklen_t size = sizeof bytes;
    ck_assert_int_eq(getsockopt(peer, IPPROTO_TCP, TCP_MAXSEG, &bytes, &size), 0);
    ck_assert_int_gt(bytes, 500);
    ck_assert_int_le(bytes, 1280 - 60); /* of an IPv6 packet of the smallest size, without its heads */
    close(peer);
}
