#include "client/redis/loop.h"

#include <assert.h>
#include <errno.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "client/link.h"
#include "client/redis/census.h"
#include "client/redis/connection.h"
#include "client/redis/gather.h"
#include "client/redis/lacks.h"
#include "client/redis/lanes.h"
#include "client/redis/script_child.h"
#include "client/redis/script_lines.h"

enum {
    EVENTS_MAX = 256, /* taken from the system at a time */
    ACCEPTS_MAX = 64, /* connections accepted at a time */
    SWEEP_MS = 1000,  /* between two looks at who does not read */
    BULK_MAX = 16,    /* MGETs of a connection under way; one, while their answers are large */
    SMALL_BYTES = 256 * 1024, /* a larger answer is a large one */
};
#define LAST_TIME (2 * WIRE_SECOND) /* for what is under way when the process ends */
/* For what a client still sends after its last answer. */
#define PARTING_TIME (10 * WIRE_SECOND)
/* A lone client's next step, or the answer to it, mostly comes within so long. */
#define LONE_SPIN ((wire_time)100)

TAILQ_HEAD(connection_queue, connection);

struct loop {
    struct loop_config config;
    struct host *host;               /* in config */
    struct session_list sessions;    /* of all connections */
    struct lacks *lacks;             /* commands that somebody wanted, and there are none */
    struct lanes *lanes;             /* the store's clients */
    struct gather *gather;           /* reads that are about to leave */
    struct script_children *scripts; /* run those of clients */
    struct script_lines *lines;      /* in which these wait for each other */
    struct job_queue joined;         /* works for several of them, which no connection has */
    int set;                         /* epoll */
    int bell;                        /* an eventfd: loop_stop rings it */
    atomic_bool stops;               /* loop_stop was called */
    struct connection_queue all;     /* connections */
    struct connection_queue touched; /* something became of them in this round */
    struct job_queue waiting;        /* for room among the calls */
    struct job_queue orphans;        /* their connection is gone, and an answer is still to come */
    struct wire_writer room;         /* scratch, of calls */
    struct wire_writer answer;       /* scratch */
    wire_time now;                   /* of this round */
    bool is_brisk[2];   /* the last wait ended within LONE_SPIN: for a command, for an answer */
    uint64_t unix_ms;   /* likewise, time of day */
    wire_time sweep_at; /* next look at who does not read */
    wire_time swept_at; /* the last one ... */
    uint64_t swept_commands;   /* ... and how many commands there were by then */
    size_t bytes;              /* that connections take */
    struct census *census;     /* counts pairs */
    struct job_queue counting; /* want to know how many */
};

/* --- lifetime --------------------------------------------------------------------------------- */

static void watch(struct loop *self, int file, void *who)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = who};
    int failed = epoll_ctl(self->set, EPOLL_CTL_ADD, file, &event);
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
    self->set = epoll_create1(EPOLL_CLOEXEC);
    self->bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    assert(self->set >= 0 && self->bell >= 0);
    TAILQ_INIT(&self->all);
    TAILQ_INIT(&self->touched);
    TAILQ_INIT(&self->waiting);
    TAILQ_INIT(&self->orphans);
    TAILQ_INIT(&self->counting);
    self->census = census_new();
    self->host->cursors = cursors_new((uint64_t)client_clock() << 20);
    self->lanes = lanes_new(&config->net, self->set);
    self->gather = gather_new();
    self->scripts = script_children_new(self->set);
    self->lines = script_lines_new();
    TAILQ_INIT(&self->joined);
    self->host->scripts = script_texts_new();
    self->lacks = lacks_new();
    watch(self, self->bell, &self->bell);
    watch(self, census_descriptor(self->census), self->census);
    for (size_t i = 0; i < config->listener_count; i++)
        watch(self, config->listeners[i], self);
    return self;
}

void loop_stop(struct loop *self)
{
    uint64_t one = 1;
    atomic_store(&self->stops, true);
    ssize_t size = write(self->bell, &one, sizeof one);
    (void)size; /* a bell that is full rings already */
}

/* --- jobs ------------------------------------------------------------------------------------- */

static struct work_place place_of(struct loop *self)
{
    const struct wire_map *map = lanes_map(self->lanes);
    uint32_t partitions = self->config.net.core.server_count > 0 ? 1
                          : map == NULL                          ? 0
                                                                 : wire_map_partition_count(map);
    return (struct work_place){.partitions = partitions, .now = self->now, .room = &self->room};
}

static void touch(struct loop *self, struct connection *connection)
{
    if (connection->is_touched)
        return;
    connection->is_touched = true;
    TAILQ_INSERT_TAIL(&self->touched, connection, touched);
}

static void wait_in(struct job_queue *queue, struct job *job)
{
    if (job->waits_in != NULL)
        return;
    job->waits_in = queue;
    TAILQ_INSERT_TAIL(queue, job, wait);
}

static void stop_waiting(struct job *job)
{
    if (job->waits_in != NULL)
        TAILQ_REMOVE(job->waits_in, job, wait);
    job->waits_in = NULL;
}

static bool is_bulk(const struct work *work)
{
    return work != NULL && work->said_count == 1 && (work->said[0]->kind->flags & KIND_BULK) != 0;
}

/* Where the answer goes. */
static struct wire_writer *answer_of(struct job *job)
{
    bool is_first = job->connection != NULL && job == TAILQ_FIRST(&job->connection->jobs);
    return is_first ? &job->connection->out : &job->answer;
}

static void free_orphan(struct loop *self, struct job *job)
{
    bool is_needed =
        job->work != NULL && (job->work->begun != job->work->ended || job->work->turn.is_joined);
    if (is_needed) {
        wait_in(&self->orphans, job);
        return;
    }
    stop_waiting(job);
    if (job->work != NULL && work_is_away(job->work))
        script_children_forget(self->scripts, job->work);
    if (job->work != NULL)
        script_lines_leave(self->lines, job->work);
    work_free(&job->work);
    wire_writer_free(&job->answer);
    free(job);
}

static void finish(struct loop *self, struct job *job)
{
    struct connection *connection = job->connection;
    script_lines_leave(self->lines, job->work);
    if (is_bulk(job->work))
        connection->has_small_bulk = work_bytes(job->work) < SMALL_BYTES;
    stop_waiting(job);
    session_learn(&connection->session, job->work);
    work_free(&job->work);
    connection->is_quiet = false;
    connection_collect(connection);
    touch(self, connection);
}

/* A work for several scripts is done. If it came to nothing because of one of them, each runs by
 * itself. */
static void finish_joined(struct loop *self, struct job *job)
{
    struct work *work = job->work;
    bool has_ended = work->fault == NULL || (work->said_count == 1 && !work_has_unnamed(work));
    struct span error = wire_writer_span(&job->answer);
    if (!has_ended)
        script_lines_part(self->lines, work);
    for (size_t i = 0; i < work->said_count; i++) {
        struct work *member = work->members[i];
        struct job *other = member->owner;
        if (has_ended)
            member->turn = (struct turn){0};
        if (other->connection == NULL) {
            free_orphan(self, other);
        } else if (has_ended) {
            wire_write_raw(answer_of(other),
                           error.size > 0 ? error : wire_writer_span(&member->answer));
            finish(self, other);
        }
    }
    TAILQ_REMOVE(&self->joined, job, link);
    free_orphan(self, job);
}

/* False: there is no cluster map yet. */
static bool begin_census(struct loop *self)
{
    return census_begin(self->census, &self->config.net.core, lanes_map(self->lanes));
}

/* Whoever comes while pairs are counted gets that number, too. */
static void count_pairs(struct loop *self, struct job *job)
{
    if (begin_census(self))
        wait_in(&self->counting, job);
    else
        work_tell_count(job->work, -1);
}

/* Asks the store for what the job needs now. */
static void advance(struct loop *self, struct job *job)
{
    const struct work_place place = place_of(self);
    struct client_call call;
    if (job->work->counts)
        count_pairs(self, job);
    for (;;) {
        while (lanes_have_room(self->lanes) && work_next_call(job->work, &place, &call)) {
            if (call.op == WIRE_KV_GET)
                gather_add(self->gather, &place, &call);
            else
                lanes_submit(self->lanes, &call);
        }
        if (!work_is_due(job->work)) {
            if (!lanes_have_room(self->lanes))
                wait_in(&self->waiting, job);
            return;
        }
        if (work_step(job->work, &place, answer_of(job))) {
            if (job->work->members == NULL)
                finish(self, job);
            else
                finish_joined(self, job);
            return;
        }
        if (work_is_away(job->work)) {
            script_lines_join(job->work, self->now);
            script_children_add(self->scripts, job->work);
        }
    }
}

/* A script that uses keys that it did not name reads them after all that its client said before. So
 * it cannot run with those of others, nor have them wait. */
static void take_script(void *loop, struct work *work)
{
    struct loop *self = loop;
    struct job *job = work->owner;
    if (work_has_unnamed(work) && work->members != NULL)
        work_lose_report(work, "one of several scripts uses keys that it does not name");
    else if (work_has_unnamed(work) && job != TAILQ_FIRST(&job->connection->jobs))
        job->is_late = true;
    if (job->is_late)
        script_lines_leave(self->lines, work);
    else
        advance(self, job);
}

/* Scripts for the same keys take turns. */
static void start(struct loop *self, struct job *job)
{
    if (!script_lines_add(self->lines, job->work))
        advance(self, job);
}

static bool start_scripts(struct loop *self)
{
    struct work *work;
    bool any = false;
    while ((work = script_lines_next(self->lines, self->now)) != NULL) {
        if (work->members != NULL) {
            struct job *job = wire_calloc(1, sizeof *job);
            job->work = work;
            work->owner = job;
            TAILQ_INSERT_TAIL(&self->joined, job, link);
        }
        advance(self, work->owner);
        any = true;
    }
    return any;
}

static void take_done(void *loop, struct client_done *done)
{
    struct loop *self = loop;
    if (done->context == NULL) { /* the first one */
        begin_census(self);
        buf_unref(&done->result);
        return;
    }
    const struct work_place place = place_of(self);
    if (gather_take(self->gather, &place, done, take_done, self))
        return;
    struct job *job = work_of(done)->owner;
    work_take(done);
    if (job->connection == NULL && job->work->members == NULL)
        free_orphan(self, job);
    else
        advance(self, job);
}

static void take_census(struct loop *self)
{
    struct job *job;
    struct census_count count;
    if (!census_take(self->census, &count))
        return;
    if (count.pairs >= 0) {
        self->host->pairs = count.pairs;
        self->host->expiring = count.expiring;
    }
    while ((job = TAILQ_FIRST(&self->counting)) != NULL) {
        stop_waiting(job);
        work_tell_count(job->work, count.pairs);
        advance(self, job);
    }
}

static void send_gathered(struct loop *self)
{
    const struct work_place place = place_of(self);
    struct client_call call;
    while (lanes_have_room(self->lanes) && gather_next_call(self->gather, &place, &call))
        lanes_submit(self->lanes, &call);
}

static void go_on_waiting(struct loop *self)
{
    struct job *job;
    while (lanes_have_room(self->lanes) && (job = TAILQ_FIRST(&self->waiting)) != NULL) {
        stop_waiting(job);
        advance(self, job);
    }
}

/* --- connections ------------------------------------------------------------------------------ */

static void close_connection(struct loop *self, struct connection *connection)
{
    struct job *job;
    while ((job = TAILQ_FIRST(&connection->jobs)) != NULL) {
        TAILQ_REMOVE(&connection->jobs, job, link);
        stop_waiting(job);
        job->connection = NULL;
        free_orphan(self, job);
    }
    if (connection->is_touched)
        TAILQ_REMOVE(&self->touched, connection, touched);
    TAILQ_REMOVE(&self->all, connection, link);
    self->host->clients--;
    self->bytes -= connection->bytes;
    connection_free(&connection);
}

static void add_connection(struct loop *self, int file)
{
    static const char full[] = "-ERR max number of clients reached\r\n";
    if (self->host->clients >= self->host->clients_max) {
        ssize_t size = send(file, full, sizeof full - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
        (void)size;
        close(file);
        return;
    }
    struct connection *connection = connection_new(file, self->host, ++self->host->accepted);
    connection->events = EPOLLIN;
    connection->moved = connection->session.began = connection->session.now = self->now;
    self->host->clients++;
    TAILQ_INSERT_TAIL(&self->all, connection, link);
    watch(self, file, connection);
}

static void listen_again(struct loop *self, bool yes)
{
    struct epoll_event event = {.events = yes ? EPOLLIN : 0, .data.ptr = self};
    for (size_t i = 0; i < self->config.listener_count; i++) {
        int failed = epoll_ctl(self->set, EPOLL_CTL_MOD, self->config.listeners[i], &event);
        assert(failed == 0);
    }
}

static void accept_connections(struct loop *self, int listener)
{
    for (int i = 0; i < ACCEPTS_MAX; i++) {
        int file = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (file < 0) {
            /* Nothing is left for another one: the system would tell of it on and on. */
            if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)
                listen_again(self, false);
            return;
        }
        add_connection(self, file);
    }
}

static bool collides(const struct connection *connection, const struct work *work)
{
    const struct job *job;
    TAILQ_FOREACH(job, &connection->jobs, link)
    if (job->work != NULL && job->work != work && work_collides(job->work, work))
        return true;
    return false;
}

static void begin_job(struct loop *self, struct connection *connection, struct work *work)
{
    struct job *job = wire_calloc(1, sizeof *job);
    job->connection = connection;
    job->work = work;
    work->owner = job;
    work->timeout = self->config.timeout;
    if (self->config.timeout > 0)
        work->deadline = self->now + self->config.timeout;
    bool must_wait = collides(connection, work);
    TAILQ_INSERT_TAIL(&connection->jobs, job, link);
    connection->job_count++;
    if (must_wait)
        connection->held = job;
    else
        start(self, job);
}

/* What their answers will take is not known before they are there: as much as the last one,
 * perhaps. */
static bool has_enough_bulk(const struct connection *connection)
{
    const struct job *job;
    int count = 0;
    TAILQ_FOREACH(job, &connection->jobs, link)
    count += is_bulk(job->work);
    return count >= (connection->has_small_bulk ? BULK_MAX : 1);
}

/* What a command left behind for others than its client. */
static void tell_of(struct loop *self, struct session *session)
{
    char line[2 * SESSION_LACKS_BYTES];
    if (session->wants_count)
        begin_census(self);
    session->wants_count = false;
    if (session->lacks[0] != '\0' && lacks_add(self->lacks, session->lacks)) {
        snprintf(line, sizeof line, "clients call %s, which is missing here", session->lacks);
        self->config.net.notice(self->config.net.notice_argument, line);
    }
    session->lacks[0] = '\0';
}

/* False: the command has to wait for others. */
static bool take_command(struct loop *self, struct connection *connection)
{
    struct session *session = &connection->session;
    const struct kind *kind = kind_find(resp_word(&connection->reader, 0));
    bool is_quiet = session_wants_quiet(session, kind);
    bool may_be_large = kind != NULL && (kind->flags & KIND_BULK) != 0;
    if ((is_quiet && !TAILQ_EMPTY(&connection->jobs)) ||
        (may_be_large && has_enough_bulk(connection)))
        return false;
    self->host->commands++;
    session->now = self->now;
    session->unix_ms = self->unix_ms;
    const struct resp_answer answer = {.out = &self->answer, .is_3 = session->is_3};
    wire_writer_clear(&self->answer);
    struct work *work = session_take(session, kind, &connection->reader, &answer);
    tell_of(self, session);
    connection->ends |= session->ends;
    connection->reader.is_stranger = !session->is_known;
    if (work == NULL) {
        connection_answer(connection, wire_writer_span(&self->answer));
    } else {
        connection->is_quiet = is_quiet;
        begin_job(self, connection, work);
    }
    return true;
}

/* A connection may go on when it has read its answers, and when others of its commands are done. */
static bool is_open(const struct connection *connection)
{
    return !connection->ends && !connection->is_quiet && connection->held == NULL &&
           connection->job_count < (connection->bytes < LOOP_JOBS_BYTES ? LOOP_JOBS_MAX : 1) &&
           connection_unread(connection) < LOOP_UNREAD_BYTES;
}

static void take_commands(struct loop *self, struct connection *connection)
{
    struct span in = wire_writer_span(&connection->in);
    enum resp_event event = RESP_COMMAND;
    connection->is_waiting = false;
    while (is_open(connection) && event == RESP_COMMAND) {
        struct span before = in;
        event = resp_read(&connection->reader, &in);
        if (event == RESP_COMMAND && !take_command(self, connection)) {
            in = before;
            connection->is_waiting = true;
            break;
        }
    }
    if (event == RESP_BAD) {
        const struct resp_answer answer = {.out = &self->answer};
        wire_writer_clear(&self->answer);
        resp_write_error(&answer, "ERR Protocol error: %s", connection->reader.problem);
        connection_answer(connection, wire_writer_span(&self->answer));
    }
    connection->ends |= event == RESP_BAD || (event == RESP_NOTHING && connection->is_over);
    connection_keep(connection, in);
}

static void go_on_held(struct loop *self, struct connection *connection)
{
    struct job *job = TAILQ_FIRST(&connection->jobs);
    if (job != NULL && job->is_late) {
        job->is_late = false;
        advance(self, job);
    }
    job = connection->held;
    if (job == NULL || collides(connection, job->work))
        return;
    connection->held = NULL;
    start(self, job);
}

static void set_events(struct loop *self, struct connection *connection)
{
    bool takes = is_open(connection) && !connection->is_waiting;
    bool listens = (takes || connection->is_parting) && !connection->is_over;
    uint32_t events =
        (listens ? EPOLLIN : 0u) | (connection_unread(connection) > 0 ? EPOLLOUT : 0u);
    if (events == connection->events)
        return;
    struct epoll_event event = {.events = events, .data.ptr = connection};
    int failed = epoll_ctl(self->set, EPOLL_CTL_MOD, connection->file, &event);
    assert(failed == 0);
    connection->events = events;
}

static void count_bytes(struct loop *self, struct connection *connection)
{
    size_t bytes = connection_count_bytes(connection);
    self->bytes += bytes - connection->bytes;
    connection->bytes = bytes;
    connection->session.memory =
        (struct session_memory){.in = connection->in.size,
                                .room = connection->in.capacity - connection->in.size,
                                .out = connection->out.capacity,
                                .all = bytes};
}

/* It has all its answers, and gets no more. */
static void say_goodbye(struct loop *self, struct connection *connection)
{
    if (connection->is_over) {
        close_connection(self, connection);
        return;
    }
    if (!connection->is_parting)
        connection_part(connection);
    set_events(self, connection);
    count_bytes(self, connection);
}

/* After anything became of it. */
static void look_after(struct loop *self, struct connection *connection)
{
    if (connection_unread(connection) == 0 && !connection->is_parting)
        connection->moved = self->now; /* there was nothing to read until now */
    go_on_held(self, connection);
    if (connection->in.size > 0 || connection->is_over)
        take_commands(self, connection);
    bool was_open = is_open(connection);
    do {
        connection_collect(connection);
        if (!connection->is_parting && !connection_flush(connection, self->now)) {
            close_connection(self, connection);
            return;
        }
    } while (connection_unread(connection) == 0 && connection_has_answer(connection));
    if (connection->ends && TAILQ_EMPTY(&connection->jobs) && connection_unread(connection) == 0) {
        say_goodbye(self, connection);
        return;
    }
    set_events(self, connection);
    count_bytes(self, connection);
    bool may_go_on =
        connection->is_waiting ? TAILQ_EMPTY(&connection->jobs) : !was_open && is_open(connection);
    const struct job *first = TAILQ_FIRST(&connection->jobs);
    if (may_go_on || (first != NULL && first->is_late))
        touch(self, connection); /* what it said before has not all been taken */
}

static void make_room(struct loop *self)
{
    while (self->bytes > LOOP_BYTES_MAX) {
        struct connection *connection, *most = TAILQ_FIRST(&self->all);
        TAILQ_FOREACH(connection, &self->all, link)
        if (connection->bytes > most->bytes)
            most = connection;
        close_connection(self, most);
    }
}

static void sweep(struct loop *self)
{
    struct connection *connection = TAILQ_FIRST(&self->all);
    wire_time passed = self->now - self->swept_at;
    self->host->rate =
        (self->host->commands - self->swept_commands) * WIRE_SECOND / (uint64_t)passed;
    self->swept_at = self->now;
    self->swept_commands = self->host->commands;
    self->sweep_at = self->now + SWEEP_MS * WIRE_MS;
    script_lines_hurry(self->lines, self->now);
    if (!atomic_load(&self->stops)) /* else it is no longer waited for */
        listen_again(self, true);
    while (connection != NULL) {
        struct connection *next = TAILQ_NEXT(connection, link);
        if (connection_unread(connection) > 0)
            connection_look(connection, self->now);
        wire_time patience = connection->is_parting ? PARTING_TIME : LOOP_UNREAD_TIME;
        if ((connection->is_parting || connection_unread(connection) > 0) &&
            self->now - connection->moved > patience)
            close_connection(self, connection);
        connection = next;
    }
}

/* --- the loop --------------------------------------------------------------------------------- */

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
    if (who == self) {
        for (size_t i = 0; i < self->config.listener_count; i++)
            accept_connections(self, self->config.listeners[i]);
    } else if (who == self->census) {
        take_census(self);
    } else if (!lanes_wake(self->lanes, who) && !script_children_wake(self->scripts, who) &&
               who != &self->bell) {
        struct connection *connection = who;
        if ((event->events & (EPOLLERR | EPOLLHUP)) != 0) {
            close_connection(self, connection);
            return;
        }
        if ((event->events & EPOLLIN) != 0)
            connection_fill(connection);
        touch(self, connection);
    }
}

static void look_after_touched(struct loop *self)
{
    struct connection *connection;
    while ((connection = TAILQ_FIRST(&self->touched)) != NULL) {
        TAILQ_REMOVE(&self->touched, connection, touched);
        connection->is_touched = false;
        look_after(self, connection);
    }
}

/* Until nothing is left that leads to anything else. Connections first: their calls should leave,
 * and their answers. */
static void work_off(struct loop *self)
{
    bool more;
    do {
        look_after_touched(self);
        more = start_scripts(self);
        send_gathered(self);
        more |= lanes_work(self->lanes, take_done, self);
        more |= script_children_work(self->scripts, self->now, take_script, self);
        go_on_waiting(self);
        more |= gather_is_due(self->gather) && lanes_have_room(self->lanes);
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
        count = epoll_wait(self->set, events, EVENTS_MAX, 0);
    }
    if (count == 0)
        count = epoll_wait(self->set, events, EVENTS_MAX, timeout_ms);
    if (calls <= 1)
        self->is_brisk[calls] = client_clock() - self->now < LONE_SPIN;
    return count;
}

static void run_round(struct loop *self, int timeout_ms)
{
    struct epoll_event events[EVENTS_MAX];
    lanes_arm(self->lanes);
    int count = wait_for_events(self, events, timeout_ms);
    take_time(self);
    for (int i = 0; i < count; i++)
        take_event(self, &events[i]);
    if (self->now >= self->sweep_at)
        sweep(self);
    work_off(self);
    make_room(self);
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
    for (size_t i = 0; i < self->config.listener_count; i++)
        epoll_ctl(self->set, EPOLL_CTL_DEL, self->config.listeners[i], NULL);
    epoll_ctl(self->set, EPOLL_CTL_DEL, self->bell, NULL);
    while (lanes_calls(self->lanes) > 0 && self->now < end)
        run_round(self, SWEEP_MS / 10);
}

void loop_free(struct loop **self_p)
{
    struct loop *self = *self_p;
    struct job *job;
    *self_p = NULL;
    while (!TAILQ_EMPTY(&self->all))
        close_connection(self, TAILQ_FIRST(&self->all));
    lanes_free(&self->lanes);
    gather_free(&self->gather);
    TAILQ_FOREACH(job, &self->joined, link)
    {
        for (size_t i = 0; i < job->work->said_count; i++)
            job->work->members[i]->turn = (struct turn){0};
        stop_waiting(job);
        wait_in(&self->orphans, job);
    }
    while ((job = TAILQ_FIRST(&self->orphans)) != NULL) {
        TAILQ_REMOVE(&self->orphans, job, wait);
        job->waits_in = NULL;
        job->work->ended = job->work->begun; /* nobody is left to answer */
        free_orphan(self, job);
    }
    census_free(&self->census);
    lacks_free(&self->lacks);
    cursors_free(&self->host->cursors);
    script_children_free(&self->scripts);
    script_lines_free(&self->lines);
    script_texts_free(&self->host->scripts);
    wire_writer_free(&self->room);
    wire_writer_free(&self->answer);
    for (size_t i = 0; i < self->config.listener_count; i++)
        close(self->config.listeners[i]);
    close(self->set);
    close(self->bell);
    free(self);
}
