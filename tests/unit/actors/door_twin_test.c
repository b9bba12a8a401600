/* The clients' door beside a real ROUTER of libzmq: whoever says the same to both hears the same,
 * byte by byte. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

#include "tests/unit/actors/door_stand.h"
#include "tests/unit/support/test.h"

enum {
    HEARD_MAX = 512, /* bytes of an answer that are compared */
    GREETING = 64    /* bytes */
};

/* What a client says, as text with a size, and then a PING, whose answer ends the comparison. */
#define SAID(text) {text, sizeof(text) - 1}

#define READY "\4\x1c\5READY\x0bSocket-Type\0\0\0\6DEALER"

static const struct {
    const char *bytes; /* behind the greeting */
    size_t size;       /* of it */
} said[] = {
    SAID(READY),
    SAID("\4\x29\5READY\x0bSocket-Type\0\0\0\6DEALER\10Identity\0\0\0\0"),
    SAID("\4\x19\5READY\x0bSocket-Type\0\0\0\3REQ"),
    SAID("\4\x1c\5READY\x0bSocket-Type\0\0\0\6ROUTER"),
    SAID("\6\0\0\0\0\0\0\0\x1c\5READY\x0bSocket-Type\0\0\0\6DEALER"), /* the long form */
    SAID("\4\6\5READY"),                                              /* no property at all */
    SAID("\4\x19\5READY\x0bSOCKET-TYPE\0\0\0\3SUB"),                  /* a name that says nothing */
    SAID("\4\x0c\5READY\0\0\0\0\1x"),                /* a property without a name */
    SAID("\4\x19\5READY\x0bSocket-Type\0\0\0\3SUB"), /* no partner */
    SAID("\4\x1c\5READY\x0bSocket-Type\0\0\0\6dealer"),
    SAID("\4\x1d\5READY\x0bSocket-Type\0\0\0\6DEALER\0"), /* a byte too many */
    SAID("\4\x1b\5READY\x0bSocket-Type\0\0\0\6DEALE"),    /* a byte too few */
    SAID("\4\7\5ERROR\0"),
    SAID("\4\7\4PING\0\0"),
    SAID(READY "\4\x11\4PING\0\0ten bytes!"),
    SAID(READY "\4\x1f\4PING\0\0more bytes than it gives"), /* back */
    SAID(READY "\4\5\4PONG"),
    SAID(READY "\4\7\5ERROR\0"), /* too late to matter */
    SAID(READY "\4\4\3WHY"),
    SAID(READY "\4\0"),
    SAID(READY "\4\2\40a"), /* a command that says it is longer */
    SAID(READY READY),
    SAID(READY "\1\1x\4\10\4PING\0\0a\0\1x"),          /* amid a message */
    SAID(READY "\1\1x\4\10\4PING\0\0a"),               /* of which more is to come */
    SAID(READY "\2\377\377\377\377\377\377\377\377x"), /* larger than memory */
};

static struct stand stand;
static void *router;

static void setup(void)
{
    stand_open(&stand);
    router = zmq_socket(stand.context, ZMQ_ROUTER);
    const int64_t size_max = (int64_t)WIRE_FRAME_BYTES_MAX;
    zmq_setsockopt(router, ZMQ_MAXMSGSIZE, &size_max, sizeof size_max);
    ck_assert_int_eq(zmq_bind(router, "tcp://127.0.0.1:*"), 0);
}

static void teardown(void)
{
    zmq_close(router);
    stand_close(&stand);
}

/* All that comes until the answer to the last PING, or the end: its size, less than HEARD_MAX. */
static size_t hear(int peer, char *heard)
{
    static const char last[] = "\4\11\4PONGlast";
    size_t size = 0;
    for (;;) {
        if (size >= sizeof last - 1 &&
            memcmp(heard + size - (sizeof last - 1), last, sizeof last - 1) == 0)
            return size;
        if (stand_listen(&stand, peer, heard + size, 1) == 0)
            return size;
        ck_assert_uint_lt(++size, HEARD_MAX);
    }
}

/* Says it to one of them. The greeting goes first and is answered: libzmq cuts off whoever says
 * more before it has greeted. `heard` has room for the greeting and HEARD_MAX. */
static size_t talk(const char *address, const char *bytes, size_t size, char *heard)
{
    struct stand there = {0};
    snprintf(there.address, sizeof there.address, "%s", address);
    int peer = stand_connect(&there);
    stand_say(peer, stand_hello, GREETING);
    ck_assert_uint_eq(stand_listen(&stand, peer, heard, STAND_HELLO_BYTES), STAND_HELLO_BYTES);
    stand_say(peer, bytes, size);
    send(peer, "\4\x0b\4PING\0\0last", 13, MSG_NOSIGNAL); /* it may have hung up */
    size_t more = hear(peer, heard + STAND_HELLO_BYTES);
    close(peer);
    return STAND_HELLO_BYTES + more;
}

TEST_CASE("door_twin", "twin", .setup = setup, .teardown = teardown, .timeout_s = 60);

TEST(test_door_says_what_a_router_says)
{
    char endpoint[DOOR_ADDRESS_BYTES], theirs[2 * HEARD_MAX], ours[2 * HEARD_MAX];
    size_t size = sizeof endpoint;
    zmq_getsockopt(router, ZMQ_LAST_ENDPOINT, endpoint, &size);
    for (size_t i = 0; i < sizeof said / sizeof *said; i++) {
        size_t their_size = talk(endpoint + strlen("tcp://"), said[i].bytes, said[i].size, theirs);
        size_t our_size = talk(stand.address, said[i].bytes, said[i].size, ours);
        ck_assert_msg(their_size == our_size && memcmp(theirs, ours, our_size) == 0,
                      "number %d: libzmq says %d bytes, the door %d or others", (int)i,
                      (int)their_size, (int)our_size);
    }
}
