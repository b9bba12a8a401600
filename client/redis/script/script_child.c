#include "client/redis/script/script_child.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/redis/script/script_serve.h"
#include "wire/cli/say.h"
#include "wire/net/stream.h"

enum {
    CHILDREN = 2,
    KEPT_BYTES = 64 * 1024, /* room for the next order */
};
#define SEVERAL_TIME (500 * WIRE_MS)
#define PATIENCE (50 * WIRE_MS) /* then the next child takes what waits */

struct script_job {
    TAILQ_ENTRY(script_job) link; /* among those that wait */
    struct execution *execution;  /* whose */
};

TAILQ_HEAD(script_jobs, script_job);

struct child {
    pid_t pid;                   /* 0: it does not run; then nothing below holds */
    struct wire_stream stream;   /* our end of its socket; an order has its size in front */
    bool is_busy;                /* it has an order */
    struct execution *execution; /* of that; NULL: it was forgotten */
    wire_time since;             /* when it got it */
    uint32_t size;               /* of the report */
    size_t in;                   /* bytes that have come, with its size in front */
    struct buf *report;          /* NULL: its size has not come yet */
    uint8_t *fill;               /* where its bytes go */
};

struct script_children {
    struct child all[CHILDREN]; /* the first one that has time takes an order */
    struct script_jobs waiting; /* for one */
    int set;                    /* epoll */
    struct wire_say_gate gate;  /* of lines about lost ones */
};

struct script_children *script_children_new(int set)
{
    struct script_children *self = wire_calloc(1, sizeof *self);
    self->set = set;
    TAILQ_INIT(&self->waiting);
    return self;
}

/* --- lifetime --------------------------------------------------------------------------------- */

/* It gets its end of the socket as standard input, and nothing else that is open here. */
static int spawn(struct child *child, int theirs)
{
    char parent[24], name[] = SCRIPT_PROCESS_NAME;
    char *const arguments[] = {name, parent, NULL};
    char *const environment[] = {NULL}; /* ours may hold the password and a key */
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t none, all;
    snprintf(parent, sizeof parent, "%d", (int)getpid());
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawn_file_actions_init(&files);
    posix_spawnattr_init(&attributes);
    posix_spawn_file_actions_adddup2(&files, theirs, STDIN_FILENO);
    posix_spawn_file_actions_addclosefrom_np(&files, STDIN_FILENO + 1);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &all);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    int failed =
        posix_spawn(&child->pid, "/proc/self/exe", &files, &attributes, arguments, environment);
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
    return failed;
}

static bool begin(struct script_children *self, struct child *child, wire_time now)
{
    int files[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, files) != 0) {
        wire_say_gated(&self->gate, now, "no script can run: no socket: %s", strerror(errno));
        return false;
    }
    *child = (struct child){0};
    int failed = spawn(child, files[1]);
    close(files[1]);
    if (failed != 0) {
        close(files[0]);
        child->pid = 0;
        wire_say_gated(&self->gate, now, "no script can run: cannot start a process: %s",
                       strerror(failed));
        return false;
    }
    bool is_awaited = wire_stream_adopt(&child->stream, self->set, child, files[0], EPOLLIN);
    assert(is_awaited);
    return true;
}

/* Returns how it ended, as waitpid tells it. */
static int end(struct child *child)
{
    int status = 0;
    kill(child->pid, SIGKILL);
    while (waitpid(child->pid, &status, 0) < 0 && errno == EINTR)
        continue;
    wire_stream_release(&child->stream);
    buf_unref(&child->report);
    child->pid = 0;
    child->is_busy = false;
    return status;
}

void script_children_free(struct script_children **self_p)
{
    struct script_children *self = *self_p;
    struct script_job *job;
    *self_p = NULL;
    for (int i = 0; i < CHILDREN; i++)
        if (self->all[i].pid != 0)
            end(&self->all[i]);
    while ((job = TAILQ_FIRST(&self->waiting)) != NULL) {
        TAILQ_REMOVE(&self->waiting, job, link);
        free(job);
    }
    free(self);
}

/* --- orders out, reports in ------------------------------------------------------------------- */

/* False: the child is gone. */
static bool write_order(struct child *child)
{
    bool is_there = wire_stream_send(&child->stream, KEPT_BYTES);
    bool has_more = wire_stream_unsent(&child->stream) > 0;
    wire_stream_await(&child->stream, has_more ? EPOLLIN | EPOLLOUT : EPOLLIN);
    return is_there;
}

static void give_order(struct child *child, struct execution *execution, wire_time now)
{
    struct wire_writer *out = &child->stream.out;
    uint32_t size = 0;
    wire_write_raw(out, span_of(&size, sizeof size));
    execution_write_order(execution, out);
    size = (uint32_t)(out->size - sizeof size);
    memcpy(out->data, &size, sizeof size);
    child->in = 0;
    child->is_busy = true;
    child->execution = execution;
    child->since = now;
    write_order(child); /* if it is gone, its socket tells */
}

/* Where the next bytes go, and how many are missing there. */
static uint8_t *next_bytes(struct child *child, size_t *missing)
{
    bool has_size = child->report != NULL;
    size_t have = has_size ? child->in - sizeof child->size : child->in;
    *missing = (has_size ? child->size : sizeof child->size) - have;
    return (has_size ? child->fill : (uint8_t *)&child->size) + have;
}

/* True: the report is whole. is_lost: there will be none. */
static bool read_report(struct child *child, bool *is_lost)
{
    size_t missing;
    for (;;) {
        uint8_t *at = next_bytes(child, &missing);
        if (missing == 0 && child->report != NULL)
            return true;
        if (missing == 0) {
            if (child->size == 0 || child->size > EXECUTION_ORDER_BYTES_MAX)
                break;
            child->report = buf_new(child->size, &child->fill);
            continue;
        }
        ssize_t size = recv(child->stream.descriptor, at, missing, MSG_DONTWAIT);
        if (size < 0 && errno == EAGAIN)
            return false;
        if (size == 0 || (size < 0 && errno != EINTR) || !child->is_busy)
            break;
        child->in += size < 0 ? 0 : (size_t)size;
    }
    *is_lost = true;
    return false;
}

/* --- executions------------------------------------------------------------------------------- */

void script_children_add(struct script_children *self, struct execution *execution)
{
    struct script_job *job = wire_alloc(sizeof *job);
    job->execution = execution;
    TAILQ_INSERT_TAIL(&self->waiting, job, link);
}

void script_children_forget(struct script_children *self, struct execution *execution)
{
    struct script_job *job, *next;
    for (job = TAILQ_FIRST(&self->waiting); job != NULL; job = next) {
        next = TAILQ_NEXT(job, link);
        if (job->execution == execution) {
            TAILQ_REMOVE(&self->waiting, job, link);
            free(job);
        }
    }
    for (int i = 0; i < CHILDREN; i++)
        if (self->all[i].execution == execution)
            self->all[i].execution = NULL;
}

bool script_children_wake(const struct script_children *self, const void *who)
{
    for (int i = 0; i < CHILDREN; i++)
        if (who == &self->all[i])
            return true;
    return false;
}

/* NULL: none has time. */
static struct child *find_idle(struct script_children *self, wire_time now)
{
    for (int i = 0; i < CHILDREN; i++) {
        struct child *child = &self->all[i];
        if (!child->is_busy)
            return child;
        if (now - child->since < PATIENCE)
            return NULL;
    }
    return NULL;
}

/* What became of the order that the child had; NULL: nothing yet. */
static const char *look_after(struct script_children *self, struct child *child, wire_time now,
                              bool *is_done)
{
    bool has_several = child->execution != NULL && child->execution->members != NULL &&
                       child->execution->said_count > 1; /* then each will run by itself */
    bool is_late =
        child->is_busy && now - child->since > (has_several ? SEVERAL_TIME : SCRIPT_TIME);
    if (child->pid == 0)
        return NULL;
    bool is_lost = !write_order(child);
    *is_done = !is_lost && read_report(child, &is_lost);
    if (*is_done || (!is_lost && !is_late))
        return NULL;
    int status = end(child);
    if (WIFEXITED(status) && WEXITSTATUS(status) == SCRIPT_EXIT_UNCONFINED) {
        wire_say_gated(&self->gate, now, "no script can run: the system refuses a seccomp filter");
        return "UNSUPPORTED no script can run: the system refuses a seccomp filter";
    }
    wire_say_gated(&self->gate, now, "the process for scripts %s",
                   is_lost ? "ended" : "was ended: a script took too long");
    return is_lost ? "TRYAGAIN the process that ran the script ended; nothing was changed"
                   : "LIMIT the script was ended: it took more than 5 seconds";
}

bool script_children_work(struct script_children *self, wire_time now,
                          void (*take)(void *argument, struct execution *execution), void *argument)
{
    struct child *child;
    bool any = false;
    for (int i = 0; i < CHILDREN; i++) {
        bool is_done = false;
        child = &self->all[i];
        const char *fault = look_after(self, child, now, &is_done);
        if (!is_done && fault == NULL)
            continue;
        struct execution *execution = child->execution;
        struct buf *report = child->report;
        child->execution = NULL;
        child->report = NULL;
        child->is_busy = false;
        if (wire_stream_unsent(&child->stream) > 0)
            wire_stream_forget(&child->stream);
        if (execution == NULL) {
            buf_unref(&report);
            continue;
        }
        if (fault != NULL || !execution_take_report(execution, report)) {
            if (fault == NULL)
                end(child);
            execution_lose_report(execution, fault != NULL
                                                 ? fault
                                                 : "TRYAGAIN the process for scripts sent a "
                                                   "malformed report; nothing was changed");
        }
        take(argument, execution);
        any = true;
    }
    while (!TAILQ_EMPTY(&self->waiting) && (child = find_idle(self, now)) != NULL) {
        struct script_job *job = TAILQ_FIRST(&self->waiting);
        struct execution *execution = job->execution;
        TAILQ_REMOVE(&self->waiting, job, link);
        free(job);
        if (child->pid != 0 || begin(self, child, now)) {
            give_order(child, execution, now);
        } else {
            execution_lose_report(
                execution, "TRYAGAIN no script can run: the process for them does not start");
            take(argument, execution);
            any = true;
        }
    }
    return any;
}
