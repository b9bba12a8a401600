#include "client/redis/loop/loop_inside.h"

#include <assert.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "actors/os/random.h"
#include "client/net/link.h"

enum {
    EVENTS_MAX = 256, /* taken from the system at a time */
    SWEEP_MS = 1000,  /* between two looks for clients that do not read */
    CHECK_MS = 10,    /* between two looks at the commands of clients that have left */
};
#define LAST_TIME (2 * WIRE_SECOND) /* for what is under way when the process ends */
#define FAREWELL_TIME WIRE_SECOND   /* after that, for the errors of the commands that are left */
/* A lone client's next step, or the answer to it, mostly comes within so long. */
#define LONE_SPIN ((wire_time)100)

/* --- lifetime --------------------------------------------------------------------------------- */

static void watch(struct loop *self, int file, void *who)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = who};
    int failed = epoll_ctl(self->port.set, EPOLL_CTL_ADD, file, &event);
    assert(failed == 0);
}

struct loop *loop_new(const struct loop_config *config)
{
    struct loop *self = wire_calloc(1, sizeof *self);
    self->config = *config;
    self->host = &self->config.host;
    self->host->began = client_clock();
    self->host->pairs = -1;
    TAILQ_INIT(&self->sessions);
    self->host->sessions = &self->sessions;
    bool is_open = wire_port_open(&self->port, config->listeners, config->listener_count);
    self->bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    assert(is_open && self->bell >= 0);
    TAILQ_INIT(&self->touched);
    TAILQ_INIT(&self->waiting);
    TAILQ_INIT(&self->orphans);
    TAILQ_INIT(&self->held);
    TAILQ_INIT(&self->counting);
    TAILQ_INIT(&self->counting_next);
    self->census = census_new();
    self->host->cursors = cursors_new((uint64_t)client_clock() << 20);
    self->lanes = lanes_new(&config->net, self->port.set);
    self->gather = gather_new();
    self->scripts = script_children_new(self->port.set);
    self->lines = key_lines_new();
    TAILQ_INIT(&self->joined);
    self->host->scripts = script_texts_new(random_u64());
    self->refusals =
        (struct refusals){.say = config->net.notice, .argument = config->net.notice_argument};
    loop_begin_news(self);
    watch(self, self->bell, &self->bell);
    watch(self, census_descriptor(self->census), self->census);
    return self;
}

void loop_stop(struct loop *self)
{
    uint64_t one = 1;
    atomic_store(&self->stops, true);
    ssize_t size = write(self->bell, &one, sizeof one);
    (void)size; /* a bell that is full rings already */
}

void loop_touch(struct loop *self, struct connection *connection)
{
    if (connection->is_touched)
        return;
    connection->is_touched = true;
    TAILQ_INSERT_TAIL(&self->touched, connection, touched);
}

void loop_say(struct loop *self, const char *line)
{
    self->config.net.notice(self->config.net.notice_argument, line);
}

void loop_say_closed(struct loop *self, const struct connection *connection, const char *why)
{
    char line[SESSION_ADDRESS_BYTES + 256];
    snprintf(line, sizeof line, "closed the connection from %s: %s", connection->session.address,
             why);
    loop_say(self, line);
}

/* --- rounds ----------------------------------------------------------------------------------- */

static void sweep(struct loop *self)
{
    wire_time passed = self->now - self->swept_at;
    self->host->rate =
        (self->host->commands - self->swept_commands) * WIRE_SECOND / (uint64_t)passed;
    self->swept_at = self->now;
    self->swept_commands = self->host->commands;
    self->sweep_at = self->now + SWEEP_MS * WIRE_MS;
    key_lines_hurry(self->lines, self->now);
    if (!atomic_load(&self->stops)) /* else it is no longer waited for */
        wire_port_listen(&self->port, true);
    loop_close_stalled(self);
    loop_sweep_news(self);
}

static void take_time(struct loop *self)
{
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    self->unix_ms = (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_nsec / 1000000;
    self->now = client_clock();
}

static void take_event(struct loop *self, const struct epoll_event *event)
{
    void *who = event->data.ptr;
    if (who == &self->port) {
        /* If files run out, it listens again after the next sweep. */
        wire_port_accept(&self->port, loop_admit, self, self->now);
    } else if (who == self->census) {
        loop_take_census(self);
    } else if (!lanes_wake(self->lanes, who) && !script_children_wake(self->scripts, who) &&
               who != &self->bell) {
        loop_wake_connection(self, who, event->events);
    }
}

/* Until nothing is left that leads to anything else. Connections first: their calls should leave,
 * and their answers. */
static void work_off(struct loop *self)
{
    bool more;
    do {
        loop_look_after_touched(self);
        more = loop_work_on_jobs(self);
    } while (more || !TAILQ_EMPTY(&self->touched));
}

/* Waking a processor costs as much as the step itself. So beside a client that waits for each of
 * its steps the loop looks again for a while before it sleeps, and gives way to others in between;
 * but not for what took longer the last time, as the answer to a write does. */
static int wait_for_events(struct loop *self, struct epoll_event events[EVENTS_MAX], int timeout_ms)
{
    int count = 0;
    size_t calls = lanes_calls(self->lanes);
    bool looks_again = calls <= 1 && self->is_brisk[calls];
    while (looks_again && count == 0 && client_clock() - self->now < LONE_SPIN) {
        sched_yield();
        count = epoll_wait(self->port.set, events, EVENTS_MAX, 0);
    }
    if (count == 0)
        count = epoll_wait(self->port.set, events, EVENTS_MAX, timeout_ms);
    if (calls <= 1)
        self->is_brisk[calls] = client_clock() - self->now < LONE_SPIN;
    return count;
}

static void run_round(struct loop *self, int timeout_ms)
{
    struct epoll_event events[EVENTS_MAX];
    loop_resume_watch(self);
    lanes_arm(self->lanes);
    int count = wait_for_events(self, events, self->needs_checks ? CHECK_MS : timeout_ms);
    take_time(self);
    for (int i = 0; i < count; i++)
        take_event(self, &events[i]);
    if (self->now >= self->sweep_at)
        sweep(self);
    work_off(self);
    if (self->needs_checks && self->now >= self->checked_at + CHECK_MS * WIRE_MS) {
        loop_check_leavers(self); /* after the answers that have come, however late the round is */
        work_off(self);
    }
    loop_make_room(self);
}

/* So that the cluster map is there, and connections are, before anybody needs them; and a line says
 * if there is no such cluster. */
static void ask_first(struct loop *self)
{
    const struct client_call call = {
        .op = WIRE_KV_GET, .key = span_text("first"), .unordered = true};
    lanes_submit(self->lanes, &call);
}

void loop_run(struct loop *self)
{
    take_time(self);
    ask_first(self);
    while (!atomic_load(&self->stops))
        run_round(self, SWEEP_MS);
    wire_time end = self->now + LAST_TIME;
    wire_port_listen(&self->port, false);
    epoll_ctl(self->port.set, EPOLL_CTL_DEL, self->bell, NULL);
    loop_end_connections(self);
    work_off(self);
    while ((lanes_calls(self->lanes) > 0 || loop_owes_answers(self)) && self->now < end)
        run_round(self, SWEEP_MS / 10);
    self->gives_up = true;
    while (loop_owes_answers(self) && self->now < end + FAREWELL_TIME) {
        lanes_cancel_all(self->lanes);
        run_round(self, CHECK_MS);
    }
}

void loop_free(struct loop **self_p)
{
    struct loop *self = *self_p;
    *self_p = NULL;
    while (self->port.count > 0)
        loop_close_connection(self, TAILQ_FIRST(&self->port.clients)->stream.owner);
    loop_end_news(self);
    lanes_free(&self->lanes);
    gather_free(&self->gather);
    loop_free_orphans(self);
    holds_clear(&self->holds);
    census_free(&self->census);
    refusals_end(&self->refusals);
    cursors_free(&self->host->cursors);
    script_children_free(&self->scripts);
    key_lines_free(&self->lines);
    script_texts_free(&self->host->scripts);
    wire_writer_free(&self->room);
    wire_writer_free(&self->answer);
    wire_port_close(&self->port);
    close(self->bell);
    free(self);
}
