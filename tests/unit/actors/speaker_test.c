/* Which messages at the peers' port people are told of. Each case runs in a process of its own,
 * whose stderr is read. */
#include <stdio.h>
#include <stdlib.h>

#include "actors/runtime/actor_private.h"
#include "actors/os/clock.h"
#include "actors/net/socket.h"
#include "tests/unit/actors/toy.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/test.h"

enum { MESSAGES = 20, OTHER_CLUSTER = 2, OTHER_GROUP = 3 };

/* What a DEALER says to replica 0 of three. */
static const struct speech {
    struct wire_sender sender;   /* who signs its messages */
    struct wire_client identity; /* routing id of the connection; size 0: libzmq makes one up */
    enum wire_type type;         /* of each of its messages */
    enum frames_outcome outcome; /* what they are taken for */
    const char *name;            /* of whom people are told; NULL: of nothing */
} speeches[] = {
    {{1, 0, WIRE_ROLE_LEARNER, 1, 0, 0, {0}, 1, 0},
     {.size = 2, .bytes = "L\2"},
     WIRE_MESSAGE_LEARN,
     FRAMES_MESSAGE,
     NULL},
    /* Left of a connection that its peer has replaced since. */
    {{1, 0, WIRE_ROLE_LEARNER, 1, 0, 0, {0}, 1, 0}, {0}, WIRE_MESSAGE_LEARN, FRAMES_STALE, NULL},
    /* A peer that has heard nothing from here yet, or a node that wants to know who is here. */
    {{.role = WIRE_ROLE_CLIENT},
     {.size = 2, .bytes = "P\2"},
     WIRE_MESSAGE_STATUS_ASK,
     FRAMES_MESSAGE,
     NULL},
    {{1, 0, WIRE_ROLE_LEARNER, 4, 0, 0, {0}, 1, 0},
     {.size = 2, .bytes = "L\5"},
     WIRE_MESSAGE_LEARN,
     FRAMES_BAD_SENDER,
     "s0.4"},
    {{OTHER_CLUSTER, 0, WIRE_ROLE_LEARNER, 1, 0, 0, {0}, 1, 0},
     {0},
     WIRE_MESSAGE_LEARN,
     FRAMES_BAD_SENDER,
     "s0.1 of another cluster"},
    /* Under the routing id of a peer it reaches the role, which answers questions and drops the
       rest. */
    {{OTHER_CLUSTER, 0, WIRE_ROLE_LEARNER, 1, 0, 0, {0}, 1, 0},
     {.size = 2, .bytes = "L\2"},
     WIRE_MESSAGE_LEARN,
     FRAMES_MESSAGE,
     "s0.1 of another cluster"},
    {{1, OTHER_GROUP, WIRE_ROLE_LEARNER, 1, 0, 0, {0}, 1, 0},
     {.size = 2, .bytes = "L\2"},
     WIRE_MESSAGE_LEARN,
     FRAMES_MESSAGE,
     "s3.1"},
    /* Of another incarnation. */
    {{1, 0, WIRE_ROLE_LEARNER, 1, 7, 0, {0}, 1, 0},
     {.size = 2, .bytes = "L\2"},
     WIRE_MESSAGE_LEARN,
     FRAMES_MESSAGE,
     NULL},
    {{.role = WIRE_ROLE_CLIENT}, {0}, WIRE_MESSAGE_LEARN, FRAMES_BAD_SENDER, "a client"},
};

static void or_fail(bool good)
{
    if (!good)
        exit(EXIT_FAILURE);
}

static void step(struct actor *actor)
{
    struct pollfd item;
    actor_poll_items(actor, &item);
    poll(&item, 1, 10);
    actor_round(actor, &item);
}

static void speak(void *argument)
{
    const struct speech *speech = argument;
    char problem[SOCKET_PROBLEM_BYTES], address[SOCKET_ENDPOINT_BYTES];
    struct toy toy = {.sender = toy_sender(WIRE_ROLE_ACCEPTOR, 0)};
    struct actor_config config = {.role = toy_role(&toy), .self = toy.sender, .replica_count = 3};
    struct wire_message message = {.type = speech->type, .sender = speech->sender};
    struct wire_writer scratch = {0};
    void *context = zmq_ctx_new(),
         *router = socket_bind_peers(context, "--listen", "127.0.0.1:0", problem);
    or_fail(router != NULL);
    socket_bound_address(router, address);
    struct actor *actor = actor_new(&config);
    actor_add_socket(actor, router, ACTOR_LINK_PEERS, WIRE_ROLE_PROPOSER, 0);
    void *dealer =
        socket_new_peer(context, speech->identity.size > 0 ? &speech->identity : NULL, problem);
    struct link *link = link_new(dealer, address, clock_now());
    wire_time deadline = clock_now() + TOY_PATIENCE_SECONDS * WIRE_SECOND;
    for (int sent = 0; sent < MESSAGES; sent += frames_send(dealer, NULL, &message, &scratch))
        or_fail(clock_now() < deadline);
    while (actor->received[speech->outcome] < MESSAGES) {
        or_fail(clock_now() < deadline);
        step(actor);
    }
    link_free(&link);
    zmq_close(dealer);
    actor_destroy(&actor);
    zmq_ctx_term(context);
    wire_writer_free(&scratch);
}

TEST_CASE("speaker", "all", .timeout_s = 60);

TEST_EACH(test_peers_port_tells_of_strangers_and_of_nothing_ordinary, speeches)
{
    struct speech speech = speeches[_i];
    struct capture seen = capture_run(speak, &speech);
    ck_assert_msg(seen.status == EXIT_SUCCESS, "status %d: %s", seen.status, seen.err);
    if (speech.name == NULL) {
        ck_assert_str_eq(seen.err, "");
        return;
    }
    char line[128];
    snprintf(line, sizeof line, "dropped a message from %s (127.0.0.", speech.name);
    ck_assert_msg(strstr(seen.err, line) != NULL, "%s", seen.err);
    ck_assert_ptr_nonnull(
        strstr(seen.err, "): it is no peer of this replica; correct --peer_addrs there\n"));
}
