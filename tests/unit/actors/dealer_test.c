/* Builtin sockets between peers: dealers, and a door for peers. The test's thread serves them. */
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "actors/net/dealer.h"
#include "actors/net/door.h"
#include "actors/net/socket.h"
#include "actors/os/clock.h"
#include "tests/unit/support/test.h"
#include "wire/net/dial.h"
#include "wire/net/port.h"

enum { DEALERS = 2, ROUND_MS = 2, NAME_BYTES = 2 };

static const struct wire_client identity = {.size = 10, .bytes = "P\002abcdefgh"};

static struct door *door;
static struct dealer *dealers[DEALERS];
static char address[DOOR_ADDRESS_BYTES];
static char problem[SOCKET_PROBLEM_BYTES];
static struct wire_writer scratch;
static struct wire_keys *keys[2];       /* of two clusters */
static struct wire_client speaker;      /* of the last message at the door */
static size_t heard_bytes[DEALERS + 1]; /* of the payloads at each dealer, and at the door */

static void setup(void)
{
    for (size_t i = 0; i < 2; i++) {
        keys[i] = wire_keys_new();
        keys[i]->count = 1;
        keys[i]->is_node = true;
        wire_key_pair_make(&keys[i]->ways[0].own);
        keys[i]->ways[0].cluster = keys[i]->ways[0].own.public;
    }
    strcpy(address, "127.0.0.1:0");
    memset(heard_bytes, 0, sizeof heard_bytes);
}

static void teardown(void)
{
    door_close(&door);
    for (size_t i = 0; i < DEALERS; i++) {
        if (dealers[i] != NULL)
            dealer_channel.close(dealers[i]);
        dealers[i] = NULL;
    }
    wire_keys_free(&keys[0]);
    wire_keys_free(&keys[1]);
    wire_writer_free(&scratch);
}

static void open_door(const struct wire_keys *its_keys)
{
    door = door_open_for_peers("--p2p_listen", address, its_keys, problem);
    ck_assert_msg(door != NULL, "%s", problem);
    door_address(door, address);
}

static void connect_dealer(size_t i, const struct wire_keys *its_keys, size_t identity_bytes)
{
    struct wire_dial dial;
    struct wire_ends ends;
    wire_dial_begin(&dial, address, 1);
    ck_assert(wire_dial_ends(&dial, &ends));
    dealers[i] = dealer_new(&identity, its_keys, problem);
    ck_assert_ptr_nonnull(dealers[i]);
    dealer_connect(dealers[i], &ends, identity_bytes);
}

/* As an actor does, it asks a channel only if its descriptor or its deadline says so. */
static void serve_channel(const struct channel_ops *ops, void *self, size_t *bytes)
{
    struct pollfd item = {.fd = ops->descriptor(self), .events = POLLIN};
    struct wire_message message;
    bool is_due = ops->deadline(self) <= clock_now() || poll(&item, 1, ROUND_MS) > 0;
    while (is_due && ops->receive(self, &message) == FRAMES_MESSAGE) {
        if (self == door)
            speaker = message.client;
        *bytes += message.payload->size;
        wire_message_clear(&message);
    }
    ops->flush(self);
}

static void serve(void)
{
    if (door != NULL)
        serve_channel(&door_channel, door, &heard_bytes[DEALERS]);
    for (size_t i = 0; i < DEALERS; i++)
        if (dealers[i] != NULL)
            serve_channel(&dealer_channel, dealers[i], &heard_bytes[i]);
}

static bool say(const struct channel_ops *ops, void *self, size_t bytes)
{
    uint8_t *fill;
    struct wire_message message = {.type = WIRE_MESSAGE_STATUS, .payload = buf_new(bytes, &fill)};
    memset(fill, 'x', bytes);
    bool is_taken = ops->send(self, &speaker, &message, &scratch);
    wire_message_clear(&message);
    return is_taken;
}

/* Sends so many bytes from a dealer to the door, and back to whoever the door says it was. */
static void talk(size_t i, size_t bytes)
{
    while (!dealer_is_connected(dealers[i]))
        serve();
    heard_bytes[i] = heard_bytes[DEALERS] = 0;
    ck_assert(say(&dealer_channel, dealers[i], bytes));
    while (heard_bytes[DEALERS] < bytes)
        serve();
    ck_assert(say(&door_channel, door, bytes));
    while (heard_bytes[i] < bytes)
        serve();
}

/* Serves until the dealer has given an attempt up. */
static void expect_refusal(size_t i)
{
    do {
        serve();
        ck_assert(!dealer_is_connected(dealers[i]));
    } while (dealer_channel.deadline(dealers[i]) > clock_now() + SOCKET_RECONNECT_MS * WIRE_MS);
}

TEST_CASE("dealer", "dealer", .setup = setup, .teardown = teardown, .timeout_s = 60);

TEST_LOOP(test_door_knows_a_dealer_by_its_identity, 0, 4)
{
    const struct wire_keys *both = _i < 2 ? NULL : keys[0];
    size_t identity_bytes = _i % 2 == 0 ? identity.size : NAME_BYTES;
    char host[WIRE_NUMBER_BYTES];
    open_door(both);
    connect_dealer(0, both, identity_bytes);
    ck_assert(!say(&dealer_channel, dealers[0], 1));
    talk(0, 1);
    talk(0, WIRE_FRAME_BYTES_MAX / 2);
    ck_assert_uint_eq(speaker.size, identity_bytes);
    ck_assert_mem_eq(speaker.bytes, identity.bytes, identity_bytes);
    ck_assert_mem_eq(door_last_host(door, host), "127.0.0.", 8);
    ck_assert_int_eq(dealer_channel.deadline(dealers[0]), WIRE_NEVER);
    speaker.bytes[0] = 'L';
    ck_assert(!say(&door_channel, door, 1));
}

TEST(test_later_connection_takes_an_identity_over)
{
    open_door(NULL);
    connect_dealer(0, NULL, identity.size);
    talk(0, 1);
    connect_dealer(1, NULL, identity.size);
    while (dealer_is_connected(dealers[0]))
        serve();
    dealer_connect(dealers[0], NULL, 0);
    talk(1, 1);
    ck_assert_int_eq(dealer_channel.deadline(dealers[0]), WIRE_NEVER);
}

TEST(test_dealers_without_an_identity_stay_apart)
{
    open_door(NULL);
    connect_dealer(0, NULL, 0);
    connect_dealer(1, NULL, 0);
    for (size_t i = 0; i < 4; i++)
        talk(i % DEALERS, 1);
}

TEST(test_dealer_comes_back_with_its_peer_and_brings_nothing_stale)
{
    open_door(NULL);
    connect_dealer(0, NULL, identity.size);
    talk(0, 1);
    door_close(&door);
    ck_assert(say(&dealer_channel, dealers[0], 1000));
    while (dealer_is_connected(dealers[0]))
        serve();
    ck_assert(!say(&dealer_channel, dealers[0], 1000));
    open_door(NULL);
    talk(0, 1);
    ck_assert_uint_eq(heard_bytes[DEALERS], 1);
}

TEST(test_dealer_refuses_messages_while_its_peer_reads_none)
{
    const size_t bytes = WIRE_FRAME_BYTES_MAX / 4;
    size_t taken = 0;
    open_door(NULL);
    connect_dealer(0, NULL, identity.size);
    talk(0, 1);
    for (; say(&dealer_channel, dealers[0], bytes); taken += bytes)
        ck_assert_uint_le(taken, WIRE_UNSENT_BYTES_MAX);
    ck_assert_uint_ge(taken, WIRE_UNSENT_BYTES_MAX);
    while (heard_bytes[DEALERS] < 1 + taken)
        serve();
    talk(0, 1);
}

TEST_LOOP(test_door_for_peers_takes_only_the_clusters_key, 0, 4)
{
    struct wire_keys *client = wire_keys_copy_required(keys[0]);
    wire_key_pair_make(&client->ways[0].own);
    const struct wire_keys *at_door[] = {keys[0], keys[0], keys[0], NULL};
    const struct wire_keys *at_dealer[] = {client, keys[1], NULL, keys[0]};
    open_door(at_door[_i]);
    connect_dealer(0, at_dealer[_i], identity.size);
    expect_refusal(0);
    dealer_connect(dealers[0], NULL, 0);
    wire_keys_free(&client);
    connect_dealer(1, at_door[_i], identity.size);
    talk(1, 1);
}

TEST(test_dealer_hangs_up_on_another_protocol)
{
    static const char rubbish[] = "HTTP/1.1 400 Bad Request\r\n\r\n";
    int listener = socket_listen("--listen", address, problem);
    wire_port_name(listener, getsockname, address, sizeof address);
    connect_dealer(0, NULL, identity.size);
    ck_assert_int_eq(poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, -1), 1);
    int peer = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    ck_assert_int_gt(send(peer, rubbish, sizeof rubbish, MSG_NOSIGNAL), 0);
    struct pollfd end = {.fd = peer, .events = POLLRDHUP};
    while (poll(&end, 1, 0) == 0) {
        serve();
        ck_assert(!dealer_is_connected(dealers[0]));
    }
    close(peer);
    close(listener);
}

TEST_CASE("dealer", "handshake", .setup = setup, .teardown = teardown, .timeout_s = 60);

TEST(test_dealer_sets_a_deadline_for_a_peer_that_accepts_and_stays_silent)
{
    int listener = socket_listen("--listen", address, problem);
    wire_port_name(listener, getsockname, address, sizeof address);
    connect_dealer(0, NULL, identity.size);
    ck_assert_int_eq(poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, -1), 1);
    struct pollfd greeting = {.fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC), .events = POLLIN};
    while (poll(&greeting, 1, 0) == 0)
        serve();
    wire_time deadline = dealer_channel.deadline(dealers[0]);
    ck_assert_int_le(deadline, clock_now() + SOCKET_HANDSHAKE_MS * WIRE_MS);
    close(greeting.fd);
    close(listener);
}
