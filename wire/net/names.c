#include "wire/net/names.h"

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "wire/base/buf.h"

enum {
    PAUSE_MS = 1500, /* from one look-up of a name to the next, at least */
    QUICK_MS = 10,   /* a name server nearby answers within this time */
};

struct numbers {
    size_t count;                                    /* how many */
    char texts[WIRE_NUMBERS_MAX][WIRE_NUMBER_BYTES]; /* each once */
};

struct name {
    struct name *next;      /* in `names` */
    bool busy;              /* a thread looks it up */
    bool has_thread;        /* that thread has not been joined yet */
    pthread_t thread;       /* valid if has_thread */
    int64_t begun_ms;       /* when the last look-up began */
    int64_t ended_ms;       /* when a look-up last ended */
    struct numbers numbers; /* of the last successful look-up; may be empty */
    int error;              /* what the last look-up ended with: 0 or an EAI code */
    char text[];            /* the name; never changes */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t ended = PTHREAD_COND_INITIALIZER; /* signalled when a look-up ends */
static struct name *names; /* never freed: one for each host in flags and maps */

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* --- forks ------------------------------------------------------------------------------------ */

static void lock(void)
{
    pthread_mutex_lock(&mutex);
}

static void unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

/* Waits until the name's look-up has ended or has lasted patience_ms. Returns false if there was
 * nothing to wait for. The caller holds the mutex. */
static bool wait_for(const struct name *self, int patience_ms)
{
    const int64_t until_ms = self->begun_ms + patience_ms;
    const struct timespec until = {until_ms / 1000, until_ms % 1000 * 1000000};
    if (!self->busy || now_ms() >= until_ms)
        return false;
    while (self->busy &&
           pthread_cond_clockwait(&ended, &mutex, CLOCK_MONOTONIC, &until) != ETIMEDOUT)
        continue;
    return true;
}

/* Joins the thread of a finished look-up. The caller holds the mutex. */
static void join(struct name *self)
{
    if (self->has_thread)
        pthread_join(self->thread, NULL);
    self->has_thread = false;
}

/* Runs before a fork. The C library holds its own locks while a look-up begins and while its thread
 * ends, and a child that was forked then would find them locked for ever. In between, the thread
 * only waits for name servers. */
static void settle(void)
{
    lock();
    for (struct name *one = names; one != NULL;) {
        bool has_waited = wait_for(one, WIRE_NAMES_PATIENCE_MS);
        if (!one->busy)
            join(one);
        one = has_waited ? names : one->next; /* others may have begun meanwhile */
    }
}

/* Runs in the child of a fork, which has neither the look-up threads nor their waiters. */
static void begin_as_child(void)
{
    ended = (pthread_cond_t)PTHREAD_COND_INITIALIZER;
    for (struct name *one = names; one != NULL; one = one->next) {
        if (one->busy)
            one->begun_ms = -PAUSE_MS;
        one->busy = one->has_thread = false;
    }
    unlock();
}

static void watch_forks(void)
{
    pthread_atfork(settle, unlock, begin_as_child);
}

/* Takes the mutex for a public function, and installs the fork handlers once. */
static void enter(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, watch_forks);
    lock();
}

/* --- look-ups --------------------------------------------------------------------------------- */

static bool has(const struct numbers *self, const char *number)
{
    for (size_t i = 0; i < self->count; i++) {
        if (strcmp(self->texts[i], number) == 0)
            return true;
    }
    return false;
}

static void add(struct numbers *self, const struct addrinfo *one)
{
    char number[WIRE_NUMBER_BYTES];
    if (self->count < WIRE_NUMBERS_MAX &&
        getnameinfo(one->ai_addr, one->ai_addrlen, number, sizeof number, NULL, 0,
                    NI_NUMERICHOST) == 0 &&
        !has(self, number))
        memcpy(self->texts[self->count++], number, sizeof number);
}

/* IPv4 addresses come first, else the order is the system's. Returns 0 or an EAI code. */
static int look_up(const char *text, struct numbers *found)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *all;
    int error = getaddrinfo(text, NULL, &hints, &all);
    if (error != 0)
        return error;
    for (int old = 1; old >= 0; old--) {
        for (const struct addrinfo *one = all; one != NULL; one = one->ai_next) {
            if ((one->ai_family == AF_INET) == old)
                add(found, one);
        }
    }
    freeaddrinfo(all);
    return found->count > 0 ? 0 : EAI_NONAME;
}

/* Name servers may give the same numbers in another order each time. Then the old order stays, so
 * that a caller that tries them in turn leaves none out. */
static void keep(struct name *self, const struct numbers *found)
{
    bool same = self->numbers.count == found->count;
    for (size_t i = 0; i < found->count && same; i++)
        same = has(&self->numbers, found->texts[i]);
    if (!same)
        self->numbers = *found;
}

static void *run(void *argument)
{
    struct name *self = argument;
    struct numbers found = {0};
    int error = look_up(self->text, &found);
    lock();
    self->error = error;
    self->ended_ms = now_ms();
    if (error == 0)
        keep(self, &found);
    self->busy = false;
    pthread_cond_broadcast(&ended);
    unlock();
    return NULL;
}

/* Begins a look-up, with all signals blocked in its thread. If no thread can be created, a later
 * call tries again. The caller holds the mutex. */
static void begin(struct name *self)
{
    sigset_t all, before;
    if (self->busy || now_ms() - self->begun_ms < PAUSE_MS)
        return;
    join(self);
    self->begun_ms = now_ms();
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    self->busy = self->has_thread = pthread_create(&self->thread, NULL, run, self) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

/* Finds or adds the name's entry. *fresh: it was added. The caller holds the mutex. */
static struct name *find(const char *text, bool *fresh)
{
    struct name *self = names;
    while (self != NULL && strcmp(self->text, text) != 0)
        self = self->next;
    *fresh = self == NULL;
    if (self != NULL)
        return self;
    size_t size = strlen(text) + 1;
    self = calloc(1, sizeof *self + size);
    if (self == NULL)
        unlock(); /* the client library goes on without this call */
    self = wire_or_die(self, sizeof *self + size);
    memcpy(self->text, text, size);
    self->next = names;
    names = self;
    self->begun_ms = -PAUSE_MS;
    return self;
}

static bool is_withheld(const struct name *self)
{
    const int64_t now = now_ms();
    return self->busy && now - self->ended_ms >= WIRE_NAMES_LIFE_MS &&
           now - self->begun_ms < WIRE_NAMES_HOLD_MS;
}

size_t wire_names_find(const char *name, size_t turn, char number[WIRE_NUMBER_BYTES])
{
    bool fresh;
    enter();
    struct name *self = find(name, &fresh);
    begin(self);
    if (fresh || is_withheld(self))
        wait_for(self, fresh ? WIRE_NAMES_PATIENCE_MS : QUICK_MS);
    size_t count = is_withheld(self) ? 0 : self->numbers.count;
    if (count > 0)
        memcpy(number, self->numbers.texts[turn % count], WIRE_NUMBER_BYTES);
    unlock();
    return count;
}

void wire_names_renew(const char *name)
{
    bool fresh;
    enter();
    begin(find(name, &fresh));
    unlock();
}

const char *wire_names_problem(const char *name)
{
    bool fresh;
    enter();
    const struct name *self = find(name, &fresh);
    int error = self->numbers.count == 0 ? self->error : 0;
    unlock();
    if (error == 0)
        return NULL;
    return error == EAI_NONAME || error == EAI_NODATA ? "unknown host name" : gai_strerror(error);
}
