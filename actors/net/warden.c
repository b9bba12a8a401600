#include "actors/net/warden.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <zmq.h>

#include "actors/os/clock.h"
#include "actors/os/process.h"
#include "actors/os/thread.h"
#include "wire/cli/say.h"

/* The frames of a question. */
enum { VERSION, REQUEST_ID, DOMAIN, ADDRESS, ROUTING_ID, MECHANISM, CLIENT_KEY, FRAMES };
enum { FRAME_BYTES = 256 };

struct warden {
    void *socket;                 /* REP; the thread closes it */
    const struct wire_keys *keys; /* the cluster's */
    struct key_list *key_list;    /* read again from here */
    pthread_t thread;             /* runs until the context ends */
    struct wire_say_gate gate;    /* for lines about strangers */
};

struct question {
    char frames[FRAMES][FRAME_BYTES]; /* each cut to fit, and ended by a NUL */
    size_t sizes[FRAMES];             /* without the NUL */
};

static void set(void *socket, int option, const void *value, size_t size)
{
    int failed = zmq_setsockopt(socket, option, value, size);
    assert(failed == 0);
    (void)failed;
}

void warden_lock_socket(void *socket, const struct wire_keys *keys, bool as_server)
{
    const int yes = 1;
    if (keys == NULL)
        return;
    const struct wire_keys_way *way = &keys->ways[0];
    if (as_server) {
        set(socket, ZMQ_CURVE_SERVER, &yes, sizeof yes);
        set(socket, ZMQ_ZAP_DOMAIN, "peers", strlen("peers"));
    } else {
        set(socket, ZMQ_CURVE_SERVERKEY, way->cluster.bytes, sizeof way->cluster.bytes);
        set(socket, ZMQ_CURVE_PUBLICKEY, way->own.public.bytes, sizeof way->own.public.bytes);
    }
    set(socket, ZMQ_CURVE_SECRETKEY, way->own.secret.bytes, sizeof way->own.secret.bytes);
}

/* False: none has come. */
static bool receive(struct warden *self, struct question *question)
{
    int more = 1;
    size_t size = sizeof more;
    *question = (struct question){0};
    for (size_t i = 0; more; i++) {
        int got = zmq_recv(self->socket, i < FRAMES ? question->frames[i] : NULL,
                           i < FRAMES ? FRAME_BYTES - 1 : 0, ZMQ_DONTWAIT);
        if (got < 0 || zmq_getsockopt(self->socket, ZMQ_RCVMORE, &more, &size) != 0)
            return false;
        if (i < FRAMES)
            question->sizes[i] = got < FRAME_BYTES ? (size_t)got : FRAME_BYTES - 1;
    }
    return true;
}

static bool is_peer(const struct warden *self, const struct question *question)
{
    struct wire_key key;
    if (strcmp(question->frames[MECHANISM], "CURVE") != 0 ||
        question->sizes[CLIENT_KEY] != sizeof key.bytes)
        return false;
    memcpy(key.bytes, question->frames[CLIENT_KEY], sizeof key.bytes);
    return wire_keys_are_own(self->keys, &key);
}

void warden_say_refused(struct wire_say_gate *gate, const char *host)
{
    wire_say_gated(
        gate, clock_now(),
        "refused a connection from %s at the peers' port: it does not have the cluster's key",
        host);
}

/* Without an answer libzmq's handshake runs out of time, so a failed send lets no stranger in. */
static void answer(struct warden *self, const struct question *question)
{
    bool passes = is_peer(self, question);
    const struct span frames[] = {
        span_text("1.0"),
        span_of(question->frames[REQUEST_ID], question->sizes[REQUEST_ID]),
        span_text(passes ? "200" : "400"),
        span_text(""), /* the status in words */
        span_text(""), /* a user */
        span_text(""), /* properties */
    };
    const size_t count = sizeof frames / sizeof frames[0];
    for (size_t i = 0; i < count; i++) {
        while (zmq_send(self->socket, frames[i].data, frames[i].size,
                        i + 1 < count ? ZMQ_SNDMORE : 0) < 0 &&
               errno == EINTR)
            continue;
    }
    if (!passes)
        warden_say_refused(&self->gate, question->frames[ADDRESS]);
}

/* Only a start closes the ports to clients without a key, and it relies on the stored list. */
static void look_at_list(const struct warden *self)
{
    key_list_reload(self->key_list);
    key_list_refresh(self->key_list);
    if (key_list_store(self->key_list) && self->keys->is_optional) {
        wire_warn("this cluster requires credentials; starting again without --keys_optional");
        process_ask_to_start_again();
    }
}

/* The socket stays bound while the context lives: without a handler libzmq would admit any key. */
static void *run(void *argument)
{
    struct warden *self = argument;
    struct question question;
    zmq_pollitem_t item = {.socket = self->socket, .events = ZMQ_POLLIN};
    wire_time due = 0;
    while (zmq_poll(&item, 1, WARDEN_LOOK_MS) >= 0 || errno != ETERM) {
        if (receive(self, &question))
            answer(self, &question);
        if (clock_now() >= due) {
            look_at_list(self);
            due = clock_now() + WARDEN_LOOK_MS * WIRE_MS / 2;
        }
    }
    zmq_close(self->socket);
    return NULL;
}

struct warden *warden_start(void *context, const struct wire_keys *keys, struct key_list *key_list)
{
    const int linger = 0;
    void *socket = zmq_socket(context, ZMQ_REP);
    if (socket == NULL)
        return NULL;
    set(socket, ZMQ_LINGER, &linger, sizeof linger);
    struct warden *self = wire_alloc(sizeof *self);
    *self = (struct warden){.socket = socket, .keys = keys, .key_list = key_list};
    int error = zmq_bind(socket, "inproc://zeromq.zap.01") != 0
                    ? errno
                    : thread_begin(&self->thread, run, self);
    if (error == 0)
        return self;
    zmq_close(socket);
    free(self);
    errno = error;
    return NULL;
}

void warden_join(struct warden **warden)
{
    if (*warden != NULL)
        pthread_join((*warden)->thread, NULL);
    free(*warden);
    *warden = NULL;
}
