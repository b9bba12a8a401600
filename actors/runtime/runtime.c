#include "actors/runtime/runtime.h"

#include <assert.h>
#include <errno.h>
#include <linux/ioprio.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "actors/os/clock.h"
#include "actors/os/selector.h"
#include "actors/net/socket.h"
#include "actors/os/thread.h"
#include "wire/cli/say.h"

enum {
    ITEMS_MAX = 1 + RUNTIME_THREAD_ACTORS_MAX * ACTOR_SOCKETS_MAX,
    NAME_BYTES = 16,        /* what Linux gives a thread's name */
    BACKGROUND_NICE = 5,    /* a third of the share of those that answer calls, where cores are short */
};

/* An idle thread looks at the clock at least this often. */
#define TIMEOUT_MAX (60 * WIRE_SECOND)
/* Of threads that work for a lone client; a step takes less. */
#define LONE_SPIN ((wire_time)100)

struct runtime_thread {
    struct actor *actors[RUNTIME_THREAD_ACTORS_MAX]; /* hosted here */
    size_t actor_count;                              /* how many */
    void *inside;                                    /* the thread's end of the control pair */
    void *outside;                                   /* main's end */
    struct selector selector;                        /* has the descriptors of all its sockets */
    struct bell bell;                                /* which siblings of its actors ring */
    pthread_t thread;                                /* while it runs */
    bool runs;                                       /* started and not joined */
    bool background;                                 /* others go first */
    atomic_bool *lone;                               /* the runtime's */
    wire_time spin;                                  /* how long it looks before it sleeps */
    wire_time last_event;                            /* when something was there last */
    bool is_busy;                                    /* and that was within `spin` of the time before */
    bool leaving;                                    /* told to hand over; the thread's own */
};

struct runtime {
    atomic_bool lone;                                   /* one client alone is at work */
    void *context;                                      /* of ZeroMQ */
    struct runtime_thread threads[RUNTIME_THREADS_MAX]; /* by number; those without actors unused */
};

struct runtime *runtime_new(void *context)
{
    struct runtime *self = wire_calloc(1, sizeof *self);
    self->context = context;
    for (int i = 0; i < RUNTIME_THREADS_MAX; i++)
        self->threads[i].lone = &self->lone;
    return self;
}

void runtime_spin(struct runtime *self, wire_time spin)
{
    for (int i = 0; i < RUNTIME_THREADS_MAX; i++)
        self->threads[i].spin = spin;
}

void runtime_background(struct runtime *self, unsigned thread)
{
    assert(thread < RUNTIME_THREADS_MAX && !self->threads[thread].runs);
    self->threads[thread].background = true;
}

void runtime_host(struct runtime *self, struct actor *actor, unsigned thread)
{
    assert(thread < RUNTIME_THREADS_MAX);
    struct runtime_thread *host = &self->threads[thread];
    assert(!host->runs && host->actor_count < RUNTIME_THREAD_ACTORS_MAX);
    actor_set_bell(actor, &host->bell);
    host->actors[host->actor_count++] = actor;
}

/* --- the loop --------------------------------------------------------------------------------- */

/* When something is due. Only a round changes that. */
static wire_time next_deadline(const struct runtime_thread *self)
{
    wire_time deadline = WIRE_NEVER;
    for (size_t i = 0; i < self->actor_count; i++)
        deadline = wire_time_min(deadline, actor_deadline(self->actors[i]));
    return deadline;
}

/* 0: it is due. */
static wire_time time_until(wire_time deadline)
{
    wire_time now = clock_now();
    if (deadline <= now)
        return 0;
    return deadline - now < TIMEOUT_MAX ? deadline - now : TIMEOUT_MAX;
}

/* Item 0 is the control pair; the sockets of each actor follow in order. */
static nfds_t fill_items(struct runtime_thread *self, struct pollfd items[ITEMS_MAX])
{
    nfds_t count = 1;
    items[0] = (struct pollfd){.fd = socket_descriptor(self->inside), .events = POLLIN};
    for (size_t i = 0; i < self->actor_count; i++) {
        actor_poll_items(self->actors[i], items + count);
        count += actor_socket_count(self->actors[i]);
    }
    if (!selector_add(&self->selector, items, count))
        wire_say_die(WIRE_EXIT_FAILED, "%s: cannot wait for its sockets: %s", actor_name(self->actors[0]),
                     strerror(errno));
    return count;
}

/* An actor connects to new peers while it runs. */
static nfds_t refill_items(struct runtime_thread *self, struct pollfd items[ITEMS_MAX], nfds_t count)
{
    nfds_t now = 1;
    for (size_t i = 0; i < self->actor_count; i++)
        now += actor_socket_count(self->actors[i]);
    return now == count ? count : fill_items(self, items);
}

static void run_rounds(struct runtime_thread *self, const struct pollfd *items)
{
    for (size_t i = 0; i < self->actor_count; i++) {
        size_t count = actor_socket_count(self->actors[i]);
        actor_round(self->actors[i], items);
        actor_note_lone_client(self->actors[i], self->lone);
        items += count;
    }
}

/* Beside a lone client's steps there is not much else to do. */
static wire_time spin_time(const struct runtime_thread *self)
{
    bool lone = atomic_load_explicit(self->lone, memory_order_relaxed);
    return lone && self->spin < LONE_SPIN ? LONE_SPIN : self->spin;
}

static bool has_parcel(const struct runtime_thread *self)
{
    for (size_t i = 0; i < self->actor_count; i++)
        if (actor_has_parcel(self->actors[i]))
            return true;
    return false;
}

/* Returns true if something has come. */
static bool wait_until(struct runtime_thread *self, struct pollfd *items, nfds_t count, wire_time deadline)
{
    wire_time timeout = time_until(deadline);
    if (timeout > 0)
        bell_arm(&self->bell);
    bool ready = selector_wait(&self->selector, items, count, has_parcel(self) ? 0 : timeout);
    bell_disarm(&self->bell);
    return ready || has_parcel(self);
}

/* Looks again and again, giving way to others in between, until something is there. */
static bool spin(const struct runtime_thread *self, struct pollfd *items, nfds_t count, wire_time deadline)
{
    wire_time until = wire_time_min(deadline, self->last_event + spin_time(self));
    while (clock_now() < until) {
        sched_yield();
        if (selector_wait(&self->selector, items, count, 0) || has_parcel(self))
            return true;
    }
    return false;
}

static void note_event(struct runtime_thread *self)
{
    wire_time now = clock_now();
    self->is_busy = now - self->last_event < spin_time(self);
    self->last_event = now;
}

/* A thread spins only if its last two events came close together. Otherwise it sleeps at once, so that an
 * idle replica costs nothing. */
static void wait_for_events(struct runtime_thread *self, struct pollfd *items, nfds_t count)
{
    wire_time deadline = next_deadline(self);
    bool ready = (self->is_busy && spin(self, items, count, deadline)) || wait_until(self, items, count, deadline);
    if (ready && spin_time(self) > 0)
        note_event(self);
}

/* What main says, word by word until there is none left: only then does the descriptor tell of the next
 * one. False: to stop. */
static bool take_words(struct runtime_thread *self)
{
    char word[8];
    int size;
    while ((size = zmq_recv(self->inside, word, sizeof word, ZMQ_DONTWAIT)) >= 0 || errno == EINTR) {
        if (size == 4) /* "stop" */
            return false;
        self->leaving = self->leaving || size == 5;
        for (size_t i = 0; i < self->actor_count && size == 5; i++)
            actor_leave(self->actors[i]);
    }
    return true;
}

/* Once all actors have handed over, main is told. True: it was. */
static bool say_left(struct runtime_thread *self)
{
    bool all = self->leaving;
    for (size_t i = 0; i < self->actor_count; i++)
        all = all && actor_left(self->actors[i]);
    if (!all)
        return false;
    self->leaving = false;
    int sent = zmq_send(self->inside, "left", 4, 0);
    assert(sent == 4);
    (void)sent;
    return true;
}

static void run_loop(struct runtime_thread *self)
{
    struct pollfd items[ITEMS_MAX];
    nfds_t count = fill_items(self, items);
    bool look = true; /* there may be a word that the descriptor does not tell of */
    for (;;) {
        if ((look || items[0].revents != 0) && !take_words(self))
            return;
        count = refill_items(self, items, count);
        run_rounds(self, items + 1);
        count = refill_items(self, items, count);
        look = say_left(self);
        if (!look)
            wait_for_events(self, items, count);
    }
}

/* Of this thread, on Linux. The disk, too, serves others first, where its scheduler knows of priorities; those that
 * do let no thread wait for ever. No harm if it is refused. */
static void give_way(void)
{
    setpriority(PRIO_PROCESS, 0, BACKGROUND_NICE);
    syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_PRIO_VALUE(IOPRIO_CLASS_IDLE, 0));
}

static void *run_thread(void *thread)
{
    struct runtime_thread *self = thread;
    if (self->background)
        give_way();
    for (size_t i = 0; i < self->actor_count; i++)
        actor_start(self->actors[i], clock_now());
    int sent = zmq_send(self->inside, "ready", 5, 0);
    assert(sent == 5);
    (void)sent;
    run_loop(self);
    return NULL;
}

/* --- start and stop --------------------------------------------------------------------------- */

static void close_control(struct runtime_thread *self)
{
    if (self->inside != NULL)
        zmq_close(self->inside);
    if (self->outside != NULL)
        zmq_close(self->outside);
    self->inside = self->outside = NULL;
    selector_close(&self->selector);
}

static bool open_control(struct runtime_thread *self, void *context)
{
    char endpoint[64];
    int linger = 0;
    if (!selector_open(&self->selector))
        return false;
    snprintf(endpoint, sizeof endpoint, "inproc://control.%p", (void *)self);
    self->inside = zmq_socket(context, ZMQ_PAIR);
    self->outside = zmq_socket(context, ZMQ_PAIR);
    bool ok = self->inside != NULL && self->outside != NULL && bell_open(&self->bell) &&
              selector_add_bell(&self->selector, &self->bell) &&
              zmq_setsockopt(self->inside, ZMQ_LINGER, &linger, sizeof linger) == 0 &&
              zmq_setsockopt(self->outside, ZMQ_LINGER, &linger, sizeof linger) == 0 &&
              zmq_bind(self->inside, endpoint) == 0 && zmq_connect(self->outside, endpoint) == 0;
    if (!ok)
        close_control(self);
    return ok;
}

static void name_thread(struct runtime_thread *self)
{
    char name[NAME_BYTES];
    snprintf(name, sizeof name, "%s%s", actor_name(self->actors[0]),
             self->actor_count > 1 ? "+" : "");
    pthread_setname_np(self->thread, name);
}

static bool start_thread(struct runtime_thread *self, void *context)
{
    if (!open_control(self, context))
        return false;
    if (thread_begin(&self->thread, run_thread, self) != 0) {
        close_control(self);
        return false;
    }
    self->runs = true;
    name_thread(self);
    char word[8];
    int size;
    do
        size = zmq_recv(self->outside, word, sizeof word, 0);
    while (size < 0 && errno == EINTR);
    assert(size == 5);
    return true;
}

bool runtime_start(struct runtime *self)
{
    for (int i = 0; i < RUNTIME_THREADS_MAX; i++) {
        struct runtime_thread *thread = &self->threads[i];
        if (thread->actor_count > 0 && !start_thread(thread, self->context)) {
            runtime_stop(self);
            return false;
        }
    }
    return true;
}

static void say_word(struct runtime_thread *self, const char *word)
{
    int sent;
    do
        sent = zmq_send(self->outside, word, strlen(word), 0);
    while (sent < 0 && errno == EINTR);
    assert(sent == (int)strlen(word));
    (void)sent;
}

/* Waits until `deadline` for a thread to say that it has left. */
static void hear_left(struct runtime_thread *self, wire_time deadline)
{
    zmq_pollitem_t item = {.socket = self->outside, .events = ZMQ_POLLIN};
    wire_time now;
    while ((now = clock_now()) < deadline && (item.revents & ZMQ_POLLIN) == 0)
        zmq_poll(&item, 1, (long)((deadline - now) / WIRE_MS) + 1);
}

void runtime_leave(struct runtime *self, long patience_ms)
{
    wire_time deadline = clock_now() + patience_ms * WIRE_MS;
    for (int i = 0; i < RUNTIME_THREADS_MAX; i++)
        if (self->threads[i].runs)
            say_word(&self->threads[i], "leave");
    for (int i = 0; i < RUNTIME_THREADS_MAX; i++)
        if (self->threads[i].runs)
            hear_left(&self->threads[i], deadline);
}

static void stop_thread(struct runtime_thread *self)
{
    say_word(self, "stop");
    pthread_join(self->thread, NULL);
    self->runs = false;
    close_control(self);
}

void runtime_stop(struct runtime *self)
{
    for (int i = 0; i < RUNTIME_THREADS_MAX; i++)
        if (self->threads[i].runs)
            stop_thread(&self->threads[i]);
}

void runtime_destroy(struct runtime **runtime)
{
    struct runtime *self = *runtime;
    *runtime = NULL;
    if (self == NULL)
        return;
    runtime_stop(self);
    for (int i = 0; i < RUNTIME_THREADS_MAX; i++) {
        for (size_t k = 0; k < self->threads[i].actor_count; k++)
            actor_destroy(&self->threads[i].actors[k]);
        bell_close(&self->threads[i].bell); /* only now can no thread ring it */
    }
    free(self);
}
