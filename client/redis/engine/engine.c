#include "client/redis/engine/engine.h"

#include <assert.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "actors/os/random.h"
#include "client/redis/engine/links/front.h"
#include "wire/cli/say.h"
#include "wire/cluster/restore.h"

#define HEARD_TIME (1 * WIRE_SECOND)   /* an owner that is silent for longer may be dead */
#define FULL_TIME (5 * WIRE_SECOND)    /* the disks count as full so long after a refusal */
#define CLIENTS_TIME (2 * WIRE_SECOND) /* at the end, for the commands under way */
#define RESIGN_TIME (1 * WIRE_SECOND)  /* and for giving the lease back */

enum {
    OPTIONAL_CALLS_MAX =
        CLIENT_CALLS_MAX / 4, /* unfinished; then calls with a timeout are refused */
    SMALL_FILES_PART = 64,    /* one such part of the folder is for settings, and ends of pages */
    EVENTS_MAX = 64,          /* of the store's connections at a time */
};

/* What the loop waits for. */
enum source { BELL, STORE, CHILD, REPLIES, LINKS, UPLINK, FRONT, SOURCES };

struct engine {
    const struct engine_settings *settings; /* as given */
    struct child_config child_config;       /* of `child` */
    struct wire_keys *keys;                 /* of this process, for links */
    struct client_net *store;               /* its connections are in waits[STORE] */
    bool has_calls;                         /* some were submitted, and not sent yet */
    bool has_managers;                      /* else there can be no restore */
    bool asks_restore;                      /* the role waits for the answer */
    uint64_t restore_call;                  /* asks the managers for that; 0: none */
    uint64_t full_refusals; /* of calls, because the store's disks were full, so far */
    wire_time full_until;   /* the disks count as full until then */
    struct calls calls;     /* to it */
    struct role *role;
    struct child *child;
    struct relay *relay;
    struct uplink *uplink;
    struct front *front;
    struct pollfd waits[SOURCES]; /* by source */
    wire_time now;                /* when the loop woke */
    wire_time deadline;           /* when it wakes at the latest */
};

/* --- what the role asks for ------------------------------------------------------------------- */

static uint64_t submit(void *engine, const struct client_call *call)
{
    struct engine *self = engine;
    if (call->timeout != 0 &&
        client_core_unfinished(client_net_core(self->store)) >= OPTIONAL_CALLS_MAX)
        return 0;
    struct client_call patient = *call;
    patient.outwaits_others = true;
    uint64_t id = client_net_submit(self->store, self->now, &patient);
    assert(id != 0);
    self->has_calls = true;
    return id;
}

static void say(void *engine, bool is_warning, const char *line)
{
    const struct engine *self = engine;
    (is_warning ? wire_warn : wire_say)("engine %s: %s", self->settings->name, line);
}

static const char *prepare(void *engine)
{
    return child_prepare(((struct engine *)engine)->child);
}

static const char *append(void *engine, enum role_file file, struct span bytes)
{
    return child_append(((struct engine *)engine)->child, file, bytes);
}

static const char *start(void *engine)
{
    return child_start(((struct engine *)engine)->child);
}

static void stop(void *engine)
{
    struct engine *self = engine;
    relay_stop(self->relay);
    child_stop(self->child);
}

static uint64_t log_size(void *engine)
{
    return child_log_size(((struct engine *)engine)->child);
}

static const char *read_file(void *engine, enum role_file file, uint64_t offset, uint8_t *to,
                             size_t size)
{
    return child_read(((struct engine *)engine)->child, file, offset, to, size);
}

static void ping(void *engine, bool rewrites)
{
    struct engine *self = engine;
    relay_note_ping(self->relay);
    child_ping(self->child, rewrites);
}

static void drain(void *engine)
{
    relay_drain(((struct engine *)engine)->relay);
}

static bool close_lost(void *engine)
{
    return relay_close_lost(((struct engine *)engine)->relay);
}

static void ask_restore(void *engine)
{
    struct engine *self = engine;
    struct wire_writer body = {0};
    wire_restore_call_encode(&(struct wire_restore_call){.op = WIRE_RESTORE_ASK}, &body);
    const struct client_ask ask = {.kind = WIRE_CALL_READ, .body = wire_writer_span(&body)};
    self->asks_restore = self->has_calls = true;
    self->restore_call = self->has_managers ? client_net_ask(self->store, &ask) : 0;
    wire_writer_free(&body);
}

/* --- lifetime --------------------------------------------------------------------------------- */

static struct role *make_role(struct engine *self)
{
    const struct engine_settings *settings = self->settings;
    struct role_config config = {
        .self = {.pid = (uint64_t)getpid(), .key = self->keys->ways[0].own.public},
        .version = settings->program.version,
        .only_forwards = settings->only_forwards,
        .lease = settings->lease,
        .snapshot_bytes = settings->snapshot_bytes,
        .folder_bytes = settings->folder_bytes - settings->folder_bytes / SMALL_FILES_PART,
        .keep_time = settings->keep_time,
        .keep_bytes = ROLE_KEEP_BYTES,
        .seed = random_u64(),
        .calls = &self->calls,
        .host = {self, say, prepare, append, start, stop, log_size, read_file, ping, drain,
                 close_lost, ask_restore}};
    memcpy(config.self.address, settings->address, sizeof config.self.address);
    return role_new(&config);
}

/* Redis counts a buffer as its allocator has rounded it up, by at most a quarter. */
static size_t in_redis(size_t bytes)
{
    return bytes + bytes / 4;
}

/* An owner needs two descriptors for each of its own clients, so each side gets half. */
static void make_parts(struct engine *self, struct loop_config config)
{
    const struct engine_settings *settings = self->settings;
    config.host.clients_max /= 2;
    self->child_config = (struct child_config){.name = settings->name,
                                               .program = settings->program,
                                               .parent = settings->folder,
                                               .memory_bytes = settings->memory_bytes,
                                               .memory_bytes_max = settings->memory_bytes_max,
                                               .reply_bytes = in_redis(config.pipeline_bytes),
                                               .clients_bytes = in_redis(settings->buffer_bytes),
                                               .string_bytes = settings->string_bytes,
                                               .events = settings->events};
    self->child = child_new(&self->child_config);
    self->role = make_role(self);
    self->relay = relay_new(&(struct relay_config){.name = settings->name,
                                                   .listener = settings->listener,
                                                   .keys = self->keys,
                                                   .calls = &self->calls,
                                                   .role = self->role,
                                                   .child = self->child,
                                                   .command_bytes = settings->command_bytes,
                                                   .reply_bytes = config.pipeline_bytes,
                                                   .connections_max = config.host.clients_max});
    self->uplink = uplink_new(&(struct uplink_config){.name = settings->name,
                                                      .keys = self->keys,
                                                      .calls = &self->calls,
                                                      .view = role_view(self->role),
                                                      .relay = self->relay,
                                                      .lease = settings->lease});
    self->front = front_new(&config, settings->name, self->uplink, settings->waits_for_store);
}

struct engine *engine_new(const struct loop_config *config, const struct engine_settings *settings)
{
    struct engine *self = wire_calloc(1, sizeof *self);
    self->settings = settings;
    self->keys = wire_keys_new();
    self->keys->count = 1;
    wire_key_pair_make(&self->keys->ways[0].own);
    self->calls.keys = engine_keys_new(settings->name);
    self->calls.submit = submit;
    self->calls.store = self;
    make_parts(self, *config);
    const int files[SOURCES] = {[BELL] = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                                [STORE] = epoll_create1(EPOLL_CLOEXEC),
                                [CHILD] = child_descriptor(self->child),
                                [REPLIES] = relay_engine_descriptor(self->relay),
                                [LINKS] = relay_links_descriptor(self->relay),
                                [UPLINK] = uplink_descriptor(self->uplink),
                                [FRONT] = front_descriptor(self->front)};
    for (size_t i = 0; i < SOURCES; i++) {
        assert(files[i] >= 0);
        self->waits[i] = (struct pollfd){.fd = files[i], .events = POLLIN};
    }
    struct client_net_config net = config->net;
    net.waits_for_key = true;
    self->has_managers = net.core.manager_count > 0;
    self->store = client_net_new_in(&net, files[STORE], self);
    return self;
}

void engine_stop(struct engine *self)
{
    uint64_t one = 1;
    ssize_t size = write(self->waits[BELL].fd, &one, sizeof one);
    (void)size; /* a bell that is full rings already */
}

void engine_free(struct engine **self_p)
{
    struct engine *self = *self_p;
    *self_p = NULL;
    front_free(&self->front);
    uplink_free(&self->uplink);
    relay_free(&self->relay);
    child_free(&self->child);
    role_free(&self->role);
    client_net_destroy(&self->store);
    engine_keys_free(&self->calls.keys);
    calls_free(&self->calls);
    wire_keys_free(&self->keys);
    close(self->waits[STORE].fd);
    close(self->waits[BELL].fd);
    free(self);
}

/* --- the loop --------------------------------------------------------------------------------- */

static bool is_ready(const struct engine *self, enum source source)
{
    return self->waits[source].revents != 0;
}

static void wake_by(struct engine *self, wire_time deadline)
{
    self->deadline = wire_time_min(self->deadline, deadline);
}

/* Calls wait while the disks are full, so no answer tells of that. */
static void note_if_full(struct engine *self)
{
    const uint64_t refusals = client_core_counters(client_net_core(self->store))->full;
    if (refusals == self->full_refusals)
        return;
    if (self->now >= self->full_until)
        wire_warn("engine %s: the cluster's disks are full, so all commands wait; free space on "
                  "the replicas",
                  self->settings->name);
    self->full_refusals = refusals;
    self->full_until = self->now + FULL_TIME;
}

/* Managers that refuse the question are of a version without that lock. */
static void take_restore(struct engine *self, const struct client_done *done)
{
    struct wire_restore_answer answer = {0};
    if (done->outcome == CLIENT_OK)
        wire_restore_answer_decode(buf_span(done->result), &answer);
    self->asks_restore = false;
    self->restore_call = 0;
    role_take_restore(self->role, answer.lock.backup == 0);
}

static void take_answer(struct engine *self, const struct client_done *done)
{
    if (done->reason == CLIENT_REASON_DENIED)
        wire_say_die(WIRE_EXIT_USAGE,
                     "engine %s: the key in --key_file may only read; expected one that may write",
                     self->settings->name);
    if (done->reason == CLIENT_REASON_PREFIX)
        wire_say_die(WIRE_EXIT_USAGE, "engine %s: %s; expected a --key_file that covers '%s/'",
                     self->settings->name, client_reason_explain(done->reason, done->result),
                     self->settings->name);
    role_take_answer(self->role, self->now, done);
    relay_take_answer(self->relay, self->now, done);
    uplink_take_answer(self->uplink, self->now, done);
}

static void take_answers(struct engine *self)
{
    struct epoll_event events[EVENTS_MAX];
    struct client_done done;
    int count =
        is_ready(self, STORE) ? epoll_wait(self->waits[STORE].fd, events, EVENTS_MAX, 0) : 0;
    for (int i = 0; i < count; i++)
        client_net_rouse(events[i].data.ptr);
    if (count > 0 || self->now >= client_net_deadline(self->store)) {
        client_net_work(self->store, self->now);
        note_if_full(self);
    }
    while (client_net_take(self->store, &done)) {
        (done.call == self->restore_call ? take_restore : take_answer)(self, &done);
        buf_unref(&done.result);
    }
}

static void take_events(struct engine *self)
{
    take_answers(self);
    if (is_ready(self, LINKS))
        relay_receive(self->relay, self->now);
    if (is_ready(self, REPLIES))
        relay_drain(self->relay);
    if (is_ready(self, UPLINK))
        uplink_receive(self->uplink, self->now);
    if (is_ready(self, FRONT))
        front_receive(self->front, self->now);
    child_work(self->child, self->role, self->now, is_ready(self, CHILD));
}

/* Commands are relayed before the role works, so that they get into the cut that it may begin. */
static void work(struct engine *self)
{
    const struct role_news news = {.hears_owner =
                                       uplink_is_open(self->uplink) &&
                                       self->now - uplink_heard_at(self->uplink) < HEARD_TIME,
                                   .has_clients = front_has_commands(self->front),
                                   .awaits_writers = relay_awaits_writers(self->relay),
                                   .is_full = self->now < self->full_until};
    const struct role_view *view = role_view(self->role);
    const bool was_late = view->is_late;
    if (self->asks_restore && self->restore_call == 0)
        take_restore(self, &(struct client_done){.outcome = CLIENT_FAILED});
    self->deadline = WIRE_NEVER;
    relay_send(self->relay, self->now);
    wake_by(self, role_work(self->role, self->now, news));
    if (view->is_late != was_late)
        wake_by(self, self->now);
    wake_by(self, child_deadline(self->child));
    wake_by(self, front_work(self->front, self->now,
                             (struct front_news){.is_unserved = view->is_unserved,
                                                 .has_failed = view->status != 0,
                                                 .held_bytes = relay_held_bytes(self->relay)}));
    wake_by(self, uplink_work(self->uplink, self->now));
    if (front_can_forward(self->front))
        wake_by(self, self->now);
    if (self->has_calls) {
        client_net_send(self->store, self->now);
        /* Finds the salt of the next round's record while the store works. */
        engine_key(self->calls.keys, ENGINE_RECORD, view->log_end + 1);
    }
    self->has_calls = false;
    wake_by(self, client_net_deadline(self->store));
}

/* Works, sleeps until an event or a deadline, and takes the events. */
static void run_once(struct engine *self, wire_time until)
{
    work(self);
    wire_time left = wire_time_min(self->deadline, until) - client_clock();
    left = left < 0 ? 0 : left;
    const struct timespec time = {.tv_sec = left / WIRE_SECOND,
                                  .tv_nsec = left % WIRE_SECOND * (1000000000 / WIRE_SECOND)};
    if (ppoll(self->waits, SOURCES, &time, NULL) < 0)
        for (size_t i = 0; i < SOURCES; i++)
            self->waits[i].revents = 0;
    self->now = client_clock();
    take_events(self);
}

void engine_run(struct engine *self)
{
    const struct role_view *view = role_view(self->role);
    self->now = client_clock();
    while (!is_ready(self, BELL) && view->status == 0)
        run_once(self, WIRE_NEVER);
    self->waits[BELL].events = 0;
    front_leave(self->front);
    for (wire_time end = self->now + CLIENTS_TIME; !front_is_done(self->front) && self->now < end;)
        run_once(self, end);
    role_end(self->role);
    for (wire_time end = self->now + RESIGN_TIME; !view->has_ended && self->now < end;)
        run_once(self, end);
    if (view->status != 0)
        wire_say_die(view->status, "engine %s: %s", self->settings->name, view->problem);
}
