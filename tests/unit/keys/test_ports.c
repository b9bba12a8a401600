/* The clients' door and the peers' port with keys, over loopback, against libzmq's own CURVE. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zmq.h>

#include "actors/net/door.h"
#include "actors/net/link.h"
#include "actors/net/socket.h"
#include "actors/net/warden.h"
#include "tests/unit/keys/talk.h"
#include "tests/unit/support/test.h"
#include "wire/net/connection.h"
#include "wire/net/dial.h"
#include "wire/base/figures.h"
#include "wire/auth/key_files.h"

enum { ROUNDS_MAX = 5000, ROUND_MS = 2 }; /* a guard against hangs */

static struct wire_keys *cluster, *listed, *fresh;
static char directory[64], path[128], problem[WIRE_KEYS_PROBLEM_BYTES], address[DOOR_ADDRESS_BYTES];
static struct key_list *key_list;
static struct door *door;
static void *context;
static void *sockets[16]; /* of the context, which does not end while one is open */
static size_t socket_count;
static struct warden *warden;
static struct wire_writer scratch;
static int last_right;                 /* of the last message at the door; -1: none came */
static struct wire_client last_client; /* that message's sender */

/* The list has `listed` with that right; KEYLESS: it is empty. */
static void write_list(enum wire_right right)
{
    struct wire_listed client = {.name = "app", .right = right, .key = listed->ways[0].own.public};
    struct wire_list list = {.clients = &client, .count = right != WIRE_RIGHT_KEYLESS};
    ck_assert_msg(key_files_write_list(path, &list, problem), "%s", problem);
}

static void setup(void)
{
    cluster = talk_cluster_keys(2);
    listed = talk_client_keys(cluster, 0);
    fresh = talk_client_keys(cluster, 0);
    snprintf(directory, sizeof directory, "/tmp/madkv-keys-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(directory));
    snprintf(path, sizeof path, "%s/clients", directory);
    write_list(WIRE_RIGHT_ADMIN);
    key_list = key_list_open(path, problem);
    door = door_open("--listen", "127.0.0.1:0", problem);
    ck_assert_msg(key_list != NULL && door != NULL, "%s", problem);
    door_set_keys(door, cluster, key_list);
    door_address(door, address);
    context = zmq_ctx_new();
    last_right = -1;
}

static void teardown(void)
{
    door_close(&door);
    while (socket_count > 0)
        zmq_close(sockets[--socket_count]);
    zmq_ctx_term(context);
    warden_join(&warden);
    key_list_close(&key_list);
    unlink(path);
    rmdir(directory);
    wire_keys_set_default(NULL);
    wire_keys_free(&cluster);
    wire_keys_free(&listed);
    wire_keys_free(&fresh);
    wire_writer_free(&scratch);
}

/* One round of the door, which sends each message back. */
static void serve(int *rounds)
{
    struct wire_message message;
    ck_assert_int_lt(++*rounds, ROUNDS_MAX);
    poll(&(struct pollfd){.fd = door_descriptor(door), .events = POLLIN}, 1, ROUND_MS);
    while (door_receive(door, &message) == FRAMES_MESSAGE) {
        last_right = message.client.right;
        last_client = message.client;
        door_send(door, &message.client, &message, &scratch);
        wire_message_clear(&message);
    }
    door_flush(door);
}

static uint64_t figure_of(const char *name)
{
    struct wire_figure figure;
    wire_writer_clear(&scratch);
    door_figures(door, &scratch);
    ck_assert(wire_figure_find(wire_writer_span(&scratch), name, &figure));
    return figure.number;
}

/* Serves until that figure is above 0. */
static void serve_until(const char *name)
{
    for (int rounds = 0; figure_of(name) == 0;)
        serve(&rounds);
}

/* Also a test that fails leaves it to teardown. */
static void *kept(void *socket)
{
    ck_assert(socket != NULL && socket_count < sizeof sockets / sizeof sockets[0]);
    sockets[socket_count++] = socket;
    return socket;
}

/* A DEALER of libzmq that is not connected yet. keys NULL: plain. */
static void *new_dealer(const struct wire_keys *keys)
{
    const int none = 0;
    void *dealer = kept(zmq_socket(context, ZMQ_DEALER));
    zmq_setsockopt(dealer, ZMQ_LINGER, &none, sizeof none);
    warden_lock_socket(dealer, keys, false);
    return dealer;
}

static void *connected(void *dealer, const char *to)
{
    char endpoint[DOOR_ADDRESS_BYTES + 8];
    snprintf(endpoint, sizeof endpoint, "tcp://%s", to);
    ck_assert_int_eq(zmq_connect(dealer, endpoint), 0);
    return dealer;
}

static void ask(void *dealer, size_t size)
{
    uint8_t *bytes;
    struct wire_message request = {.type = WIRE_MESSAGE_REQUEST, .payload = buf_new(size, &bytes)};
    memset(bytes, 'q', size);
    ck_assert(frames_send(dealer, NULL, &request, &scratch));
    wire_message_clear(&request);
}

/* Returns the right that the door saw. */
static int echo(void *dealer, size_t size)
{
    struct wire_message answer;
    ask(dealer, size);
    for (int rounds = 0; frames_receive(dealer, FRAMES_OUTSIDE, &answer) != FRAMES_MESSAGE;)
        serve(&rounds);
    ck_assert(answer.payload->size == size && answer.payload->data[size - 1] == 'q');
    wire_message_clear(&answer);
    return last_right;
}

TEST_CASE("keys", "ports", .setup = setup, .teardown = teardown, .timeout_s = 120);

TEST_LOOP(test_libzmq_gets_in_with_a_listed_key_and_with_the_clusters, 0, 2)
{
    const int often = 1, patience = 60000; /* so that PINGs come amid messages */
    cluster->is_optional = _i;
    void *client = new_dealer(listed), *node = connected(new_dealer(cluster), address);
    zmq_setsockopt(client, ZMQ_HEARTBEAT_IVL, &often, sizeof often);
    zmq_setsockopt(client, ZMQ_HEARTBEAT_TIMEOUT, &patience, sizeof patience);
    ck_assert_int_eq(echo(connected(client, address), 1), WIRE_RIGHT_ADMIN);
    ck_assert_int_eq(echo(client, (size_t)WIRE_VALUE_BYTES_MAX), WIRE_RIGHT_ADMIN);
    ck_assert_int_eq(echo(node, 300), WIRE_RIGHT_NODE);
}

TEST_LOOP(test_libzmq_stays_out_with_a_fresh_key_and_without_one, 0, 2)
{
    void *dealer = connected(new_dealer(_i == 0 ? fresh : NULL), address);
    ask(dealer, 1);
    serve_until("clients.accepted");
    for (int rounds = 0;
         figure_of("clients.connected") == figure_of("clients.accepted") && last_right == -1;)
        serve(&rounds);
    ck_assert_int_eq(last_right, -1);
}

TEST(test_plain_libzmq_gets_in_while_keys_are_optional)
{
    cluster->is_optional = true;
    void *dealer = connected(new_dealer(NULL), address);
    ck_assert_int_eq(echo(dealer, 1), WIRE_RIGHT_KEYLESS);
    ck_assert_uint_eq(figure_of("clients.without_key"), 1);
}

TEST(test_connection_has_its_own_salt_and_ends_with_its_prefix)
{
    struct wire_listed client = {"app", WIRE_RIGHT_READ, listed->ways[0].own.public, "app/", 0};
    echo(connected(new_dealer(listed), address), 1);
    uint64_t salt = last_client.salt;
    ck_assert(
        key_files_write_list(path, &(struct wire_list){.clients = &client, .count = 1}, problem));
    key_list_reload(key_list);
    echo(connected(new_dealer(listed), address), 1);
    ck_assert_str_eq(last_client.prefix, "app/");
    ck_assert_uint_ne(last_client.salt, salt);
    ck_assert_uint_eq(figure_of("clients.closed_as_revoked"), 1);
}

TEST(test_open_connection_follows_the_list)
{
    void *dealer = connected(new_dealer(listed), address);
    ck_assert_int_eq(echo(dealer, 1), WIRE_RIGHT_ADMIN);
    write_list(WIRE_RIGHT_READ);
    key_list_reload(key_list);
    ck_assert_int_eq(echo(dealer, 1), WIRE_RIGHT_READ);
    ck_assert_int_eq(truncate(path, 0), 0);
    key_list_reload(key_list);
    ck_assert_int_eq(echo(dealer, 1), WIRE_RIGHT_READ);
    write_list(WIRE_RIGHT_KEYLESS);
    key_list_reload(key_list);
    last_right = -1;
    ask(dealer, 1);
    for (int rounds = 0; figure_of("clients.closed_as_revoked") == 0 && last_right == -1;)
        serve(&rounds);
    ck_assert_int_eq(last_right, -1);
}

TEST(test_round_has_time_for_few_handshakes)
{
    enum { STRANGERS = 20 };
    struct talk talk;
    int files[STRANGERS], rounds = 0;
    fresh->ways[0].cluster = fresh->ways[0].own.public;
    talk_begin(&talk, cluster, fresh);
    for (int i = 0; i < STRANGERS; i++) {
        files[i] = wire_dial_connect(address, 10000);
        ck_assert_int_eq(write(files[i], talk.client.out.data, talk.client.out.size),
                         talk.client.out.size);
    }
    for (uint64_t before = 0; before < STRANGERS; before = figure_of("clients.refused_for_keys")) {
        serve(&rounds);
        ck_assert_uint_le(figure_of("clients.refused_for_keys") - before, 2);
    }
    for (int i = 0; i < STRANGERS; i++)
        close(files[i]);
    talk_end(&talk);
}

/* One attempt of our own client. True: it is open. */
static bool attempt(struct wire_connection *connection)
{
    struct wire_dial dial;
    struct wire_ends ends;
    struct wire_message none;
    int set = epoll_create1(EPOLL_CLOEXEC), rounds = 0;
    wire_dial_begin(&dial, address, 1);
    ck_assert(wire_dial_ends(&dial, &ends) && wire_connection_open(connection, set, NULL, &ends));
    for (bool lives = true; lives && connection->zmtp.stage != ZMTP_OPEN;) {
        wire_stream_flush(&connection->stream);
        serve(&rounds);
        lives = wire_stream_fill(&connection->stream);
        lives = wire_connection_next(connection, &none) != ZMTP_BAD && lives;
    }
    bool is_open = connection->zmtp.stage == ZMTP_OPEN;
    wire_connection_close(connection);
    close(set);
    return is_open;
}

TEST(test_only_a_node_with_optional_keys_goes_on_without_them)
{
    struct wire_connection connection = {.keys = cluster};
    door_set_keys(door, NULL, NULL);
    ck_assert(!attempt(&connection) && !attempt(&connection));
    ck_assert_int_eq(connection.refusal, ZMTP_PEER_IS_PLAIN);
    cluster->is_optional = true;
    ck_assert(!attempt(&connection) && attempt(&connection));
    ck_assert_uint_eq(connection.way, 0); /* keys first, the next time */
}

/* What became of the first handshake of a DEALER with those keys: one of libzmq's events. */
static int handshake_at(const char *port, const struct wire_keys *keys, const char *endpoint)
{
    uint16_t event = 0;
    void *dealer = new_dealer(keys), *monitor = kept(zmq_socket(context, ZMQ_PAIR));
    zmq_socket_monitor(dealer, endpoint, ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_DISCONNECTED);
    ck_assert_int_eq(zmq_connect(monitor, endpoint), 0);
    connected(dealer, port);
    ck_assert_int_gt(zmq_recv(monitor, &event, sizeof event, 0), 0);
    zmq_socket_monitor(dealer, NULL, 0);
    return event;
}

TEST(test_peers_port_takes_the_clusters_key_and_no_clients)
{
    char port[SOCKET_ENDPOINT_BYTES];
    wire_keys_set_default(cluster);
    warden = warden_start(context, cluster, key_list);
    void *peers = kept(socket_bind_peers(context, "--p2p_listen", "127.0.0.1:0", problem));
    socket_bound_address(peers, port);
    int events[] = {
        handshake_at(port, cluster, "inproc://own"), handshake_at(port, listed, "inproc://admin"),
        handshake_at(port, fresh, "inproc://fresh"), handshake_at(port, NULL, "inproc://plain")};
    for (size_t i = 0; i < sizeof events / sizeof events[0]; i++)
        ck_assert_int_eq(events[i],
                         i == 0 ? ZMQ_EVENT_HANDSHAKE_SUCCEEDED : ZMQ_EVENT_DISCONNECTED);
}

/* The first node that restarts in a rotation meets such peers. */
TEST(test_node_with_two_keys_reaches_a_peers_port_that_has_the_old_one)
{
    struct wire_connection connection = {.keys = cluster};
    fresh->is_node = true;
    fresh->ways[0] = cluster->ways[1];
    wire_keys_set_default(fresh);
    warden = warden_start(context, fresh, key_list);
    socket_bound_address(kept(socket_bind_peers(context, "--p2p_listen", "127.0.0.1:0", problem)),
                         address);
    for (int i = 0; i < 20; i++) /* libzmq hangs up before its greeting, or after it */
        ck_assert(!attempt(&connection) && attempt(&connection));
}

/* The door stands in for a peer with keys; libzmq alone would never connect to it again. */
TEST(test_link_to_a_peer_with_other_keys_is_renewed_when_that_peer_speaks)
{
    const wire_time began = WIRE_SECOND, met = 2 * WIRE_SECOND;
    int rounds = 0;
    struct link *link = link_new(new_dealer(NULL), address, began);
    link_seat(link, 0, 1, PLACES_P2P);
    while (figure_of("clients.accepted") == 0 || figure_of("clients.connected") > 0)
        serve(&rounds);
    link_note_peer(&(struct wire_sender){.replica = 1, .start = 2}, met);
    link_refused(link, met + LINK_RETURN - 1);
    ck_assert_int_eq(link->dial.down_since, began);
    link_refused(link, met + LINK_RETURN);
    while (figure_of("clients.accepted") < 2)
        serve(&rounds);
    link_refused(link, met + 2 * LINK_RETURN);
    ck_assert_int_eq(link->dial.down_since, met + LINK_RETURN);
    link_free(&link);
}

TEST(test_secret_file_is_private_and_must_stay_so)
{
    mode_t before = umask(0);
    ck_assert(key_files_write(path, cluster, problem));
    umask(before);
    struct wire_keys *read = key_files_read(path, true, problem);
    ck_assert_msg(read != NULL, "%s", problem);
    ck_assert(read->count == 2 && memcmp(read->ways, cluster->ways, sizeof read->ways) == 0);
    wire_keys_free(&read);
    ck_assert_int_eq(chmod(path, 0640), 0);
    ck_assert_ptr_null(key_files_read(path, true, problem));
    ck_assert_ptr_nonnull(strstr(problem, "chmod 600"));
}
