#include "tests/unit/admin/weather.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <zmq.h>

#include "wire/base/address.h"
#include "wire/log/message.h"

enum {
    PATHS_MAX = 128,
    FRAMES_MAX = 3,
    ID_BYTES = 256,
    ENDPOINT_BYTES = WIRE_ADDRESS_TEXT_MAX + 8
};
enum { PARTIAL_ANSWERS = 4 }; /* more than a command's tries for a silent node */

struct frames {
    zmq_msg_t frames[FRAMES_MAX]; /* of one message, without the id of a connection */
    int count;                    /* how many; 0: there is none */
};

/* A connection of the program, and the one to the node that it stands for. */
struct path {
    int front;            /* where it came in */
    uint8_t id[ID_BYTES]; /* as the front's ROUTER names it */
    size_t id_size;       /* its bytes */
    void *node;           /* DEALER to the node */
    bool is_late;         /* its next answer is to be kept back */
    struct frames late;   /* kept back */
    uint64_t resume;      /* tag of its last RESUME ... */
    uint64_t told;        /* ... and of the last one that had an answer */
};

struct weather {
    pthread_t thread;                                          /* has all below */
    void *context;                                             /* ZeroMQ's */
    int front_count;                                           /* how many */
    void *fronts[WEATHER_FRONTS_MAX];                          /* ROUTERs */
    char addresses[WEATHER_FRONTS_MAX][WIRE_ADDRESS_TEXT_MAX]; /* theirs */
    char nodes[WEATHER_FRONTS_MAX][WIRE_ADDRESS_TEXT_MAX];     /* behind them; empty: none */
    pthread_mutex_t mutex;                                     /* of nodes */
    int stop[2];                          /* a pipe; closing its write end ends the thread */
    atomic_int kind;                      /* any thread's: what happens ... */
    atomic_uint step;                     /* ... at this step */
    atomic_uint steps;                    /* so far */
    atomic_uint told[WEATHER_FRONTS_MAX]; /* answers to STATUS so far, by front */
    atomic_bool wrong_point;              /* a state was asked for, but not of `point` */
    uint64_t point;                       /* slot of the last pause that ended in time, as told */
    struct path paths[PATHS_MAX];         /* in the order of their first message */
    int path_count;                       /* how many */
};

/* --- frames ----------------------------------------------------------------------------------- */

/* The next message of a socket, behind `id` if it is a ROUTER. */
static void receive(void *socket, zmq_msg_t *id, struct frames *message)
{
    bool more = true;
    if (id != NULL) {
        zmq_msg_init(id);
        zmq_msg_recv(id, socket, 0);
    }
    for (message->count = 0; more; message->count++) {
        assert(message->count < FRAMES_MAX);
        zmq_msg_t *frame = &message->frames[message->count];
        zmq_msg_init(frame);
        zmq_msg_recv(frame, socket, 0);
        more = zmq_msg_more(frame) != 0;
    }
}

static void drop(struct frames *message)
{
    for (int i = 0; i < message->count; i++)
        zmq_msg_close(&message->frames[i]);
    message->count = 0;
}

static void pass(struct frames *message, void *socket)
{
    for (int i = 0; i < message->count; i++)
        zmq_msg_send(&message->frames[i], socket, i + 1 < message->count ? ZMQ_SNDMORE : 0);
    drop(message);
}

static struct wire_message head_of(struct frames *message)
{
    struct wire_message head;
    enum wire_error error = wire_message_decode(
        span_of(zmq_msg_data(&message->frames[0]), zmq_msg_size(&message->frames[0])), &head);
    assert(error == WIRE_OK);
    return head;
}

/* A program that has asked twice takes the first answer. */
static void note_answer(struct weather *self, struct path *path, const struct wire_message *m)
{
    if (m->type != WIRE_MESSAGE_REPLY || m->reply.tag != path->resume ||
        m->reply.tag == path->told || m->reply.status != WIRE_STATUS_OK)
        return;
    self->point = m->reply.slot;
    path->told = m->reply.tag;
}

static void answer(struct weather *self, struct path *path, struct frames *message)
{
    struct wire_message head = head_of(message);
    note_answer(self, path, &head);
    zmq_send(self->fronts[path->front], path->id, path->id_size, ZMQ_SNDMORE);
    pass(message, self->fronts[path->front]);
}

/* --- what goes wrong -------------------------------------------------------------------------- */

static void refuse(struct weather *self, const struct path *path, const struct wire_message *asked)
{
    struct wire_message m = {.type = WIRE_MESSAGE_REPLY, .sender = asked->sender};
    struct wire_writer head = {0};
    m.sender.role = WIRE_ROLE_API;
    if (asked->type == WIRE_MESSAGE_REQUEST) {
        m.reply = (struct wire_reply_body){
            .tag = asked->request.tag, .status = WIRE_STATUS_BUSY, .leader = WIRE_NO_REPLICA};
    } else if (asked->type == WIRE_MESSAGE_SNAPSHOT_ASK) {
        m.type = WIRE_MESSAGE_SNAPSHOT_DENIED;
        m.snapshot_denied =
            (struct wire_snapshot_denied_body){.peer = asked->snapshot_ask.peer,
                                               .snapshot = asked->snapshot_ask.snapshot,
                                               .busy = true};
    } else if (asked->type == WIRE_MESSAGE_ADMIN) {
        m.type = WIRE_MESSAGE_ADMIN_DONE;
        m.admin_done = (struct wire_admin_done_body){
            .tag = asked->admin.tag, .outcome = WIRE_ADMIN_BUSY, .leader = WIRE_NO_REPLICA};
    } else {
        return;
    }
    wire_message_encode(&m, &head);
    zmq_send(self->fronts[path->front], path->id, path->id_size, ZMQ_SNDMORE);
    zmq_send(self->fronts[path->front], head.data, head.size, ZMQ_SNDMORE);
    zmq_send(self->fronts[path->front], "", 0, 0);
    wire_writer_free(&head);
}

static void leave_figures_out(struct weather *self, const struct path *path, struct frames *message)
{
    struct wire_message head = head_of(message);
    if (head.type != WIRE_MESSAGE_STATUS || self->told[path->front]++ >= PARTIAL_ANSWERS)
        return;
    assert(message->count == 2);
    zmq_msg_close(&message->frames[1]);
    zmq_msg_init(&message->frames[1]);
}

/* --- both ways -------------------------------------------------------------------------------- */

/* False: there is none behind that front. */
static bool find_node(struct weather *self, int front, char endpoint[ENDPOINT_BYTES])
{
    pthread_mutex_lock(&self->mutex);
    bool found = self->nodes[front][0] != '\0';
    snprintf(endpoint, ENDPOINT_BYTES, "tcp://%s", self->nodes[front]);
    pthread_mutex_unlock(&self->mutex);
    return found;
}

static struct path *path_of(struct weather *self, int front, zmq_msg_t *id)
{
    for (int i = 0; i < self->path_count; i++) {
        struct path *path = &self->paths[i];
        if (path->front == front && path->id_size == zmq_msg_size(id) &&
            memcmp(path->id, zmq_msg_data(id), path->id_size) == 0)
            return path;
    }
    assert(self->path_count < PATHS_MAX && zmq_msg_size(id) <= ID_BYTES);
    struct path *path = &self->paths[self->path_count++];
    char endpoint[ENDPOINT_BYTES];
    int linger = 0;
    *path = (struct path){.front = front, .id_size = zmq_msg_size(id)};
    memcpy(path->id, zmq_msg_data(id), path->id_size);
    path->node = zmq_socket(self->context, ZMQ_DEALER);
    zmq_setsockopt(path->node, ZMQ_LINGER, &linger, sizeof linger);
    if (find_node(self, front, endpoint))
        zmq_connect(path->node, endpoint);
    return path;
}

static void note_request(struct weather *self, struct path *path, const struct wire_message *m)
{
    if (m->type == WIRE_MESSAGE_REQUEST && m->request.kind == WIRE_CALL_RESUME)
        path->resume = m->request.tag;
    if (m->type == WIRE_MESSAGE_SNAPSHOT_ASK && m->snapshot_ask.from != self->point)
        self->wrong_point = true;
}

static void take_request(struct weather *self, int front)
{
    struct frames message;
    zmq_msg_t id;
    char endpoint[ENDPOINT_BYTES];
    bool strikes = atomic_fetch_add(&self->steps, 1) == self->step;
    receive(self->fronts[front], &id, &message);
    struct path *path = path_of(self, front, &id);
    struct wire_message head = head_of(&message);
    zmq_msg_close(&id);
    note_request(self, path, &head);
    if (path->late.count > 0)
        answer(self, path, &path->late);
    bool is_refused = strikes && self->kind == WEATHER_REFUSED;
    path->is_late = path->is_late || (strikes && self->kind == WEATHER_LATE);
    if (is_refused)
        refuse(self, path, &head);
    if (is_refused || !find_node(self, front, endpoint))
        drop(&message);
    else
        pass(&message, path->node);
}

static void take_answer(struct weather *self, struct path *path)
{
    struct frames message;
    receive(path->node, NULL, &message);
    if (self->kind == WEATHER_PARTIAL)
        leave_figures_out(self, path, &message);
    if (path->is_late)
        path->late = message;
    else
        answer(self, path, &message);
    path->is_late = false;
}

static void *run(void *argument)
{
    struct weather *self = argument;
    zmq_pollitem_t items[1 + WEATHER_FRONTS_MAX + PATHS_MAX];
    for (;;) {
        int fronts = self->front_count, paths = self->path_count;
        items[0] = (zmq_pollitem_t){.fd = self->stop[0], .events = ZMQ_POLLIN};
        for (int i = 0; i < fronts; i++)
            items[1 + i] = (zmq_pollitem_t){.socket = self->fronts[i], .events = ZMQ_POLLIN};
        for (int i = 0; i < paths; i++)
            items[1 + fronts + i] =
                (zmq_pollitem_t){.socket = self->paths[i].node, .events = ZMQ_POLLIN};
        zmq_poll(items, 1 + fronts + paths, -1);
        if (items[0].revents != 0)
            return NULL;
        for (int i = 0; i < fronts; i++)
            if (items[1 + i].revents != 0)
                take_request(self, i);
        for (int i = 0; i < paths; i++)
            if (items[1 + fronts + i].revents != 0)
                take_answer(self, &self->paths[i]);
    }
}

/* --- lifetime --------------------------------------------------------------------------------- */

struct weather *weather_new(int fronts)
{
    struct weather *self = wire_calloc(1, sizeof *self);
    self->context = zmq_ctx_new();
    pthread_mutex_init(&self->mutex, NULL);
    self->front_count = fronts;
    for (int i = 0; i < fronts; i++) {
        char endpoint[WIRE_ADDRESS_TEXT_MAX];
        size_t size = sizeof endpoint;
        int linger = 0;
        self->fronts[i] = zmq_socket(self->context, ZMQ_ROUTER);
        zmq_setsockopt(self->fronts[i], ZMQ_LINGER, &linger, sizeof linger);
        int failed = zmq_bind(self->fronts[i], "tcp://127.0.0.1:*");
        assert(!failed);
        failed = zmq_getsockopt(self->fronts[i], ZMQ_LAST_ENDPOINT, endpoint, &size);
        assert(!failed);
        snprintf(self->addresses[i], WIRE_ADDRESS_TEXT_MAX, "%s", endpoint + strlen("tcp://"));
    }
    return self;
}

const char *weather_address(const struct weather *self, int front)
{
    return self->addresses[front];
}

void weather_lead(struct weather *self, int front, const char *address)
{
    pthread_mutex_lock(&self->mutex);
    snprintf(self->nodes[front], WIRE_ADDRESS_TEXT_MAX, "%s", address);
    pthread_mutex_unlock(&self->mutex);
}

void weather_order(struct weather *self, enum weather_kind kind, unsigned step)
{
    self->kind = kind;
    self->step = step;
    self->steps = 0;
    for (int i = 0; i < self->front_count; i++)
        self->told[i] = 0;
}

unsigned weather_steps(const struct weather *self)
{
    return self->steps;
}

bool weather_saw_wrong_point(const struct weather *self)
{
    return self->wrong_point;
}

void weather_start(struct weather *self)
{
    int failed = pipe(self->stop);
    assert(!failed);
    failed = pthread_create(&self->thread, NULL, run, self);
    assert(!failed);
}

void weather_stop(struct weather **self_p)
{
    struct weather *self = *self_p;
    *self_p = NULL;
    close(self->stop[1]);
    pthread_join(self->thread, NULL);
    close(self->stop[0]);
    for (int i = 0; i < self->path_count; i++) {
        drop(&self->paths[i].late);
        zmq_close(self->paths[i].node);
    }
    for (int i = 0; i < self->front_count; i++)
        zmq_close(self->fronts[i]);
    zmq_ctx_term(self->context);
    pthread_mutex_destroy(&self->mutex);
    free(self);
}
