#include "actors/probes.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "actors/os/clock.h"
#include "actors/os/thread.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"
#include "wire/net/http.h"

enum {
    STUCK_S = 10,  /* no step of a working actor takes so long */
    LOOK_MS = 500, /* between two checks of is_stopped */
};

struct probes {
    struct wire_http http;         /* belongs to the thread */
    pthread_t thread;              /* answers */
    atomic_bool is_stopped;        /* the thread is to end */
    pthread_mutex_t lock;          /* guards the rest */
    const struct replica *replica; /* NULL: none runs */
    bool has_run;                  /* a replica was started */
};

/* Each of these two appends the reason if it returns false. */
static bool is_live(const struct probes *self, struct wire_writer *body)
{
    wire_time since = clock_now() - STUCK_S * WIRE_SECOND;
    const char *actor = self->replica == NULL ? NULL : replica_find_stuck(self->replica, since);
    if (actor != NULL)
        wire_write_format(body, "its %s has been stuck for over %d s\n", actor, STUCK_S);
    return actor == NULL;
}

static bool is_ready(const struct probes *self, struct wire_writer *body)
{
    const char *why = self->replica != NULL ? replica_why_unready(self->replica)
                      : self->has_run       ? "it is ending"
                                            : "it is starting; its log says what it waits for";
    if (why != NULL)
        wire_write_format(body, "%s\n", why);
    return why == NULL;
}

static const char *get(void *probes, const char *path, struct wire_writer *body)
{
    struct probes *self = probes;
    bool wants_ready = strcmp(path, "/ready") == 0;
    if (!wants_ready && strcmp(path, "/live") != 0) {
        wire_write_text(body, "only /live and /ready\n");
        return WIRE_HTTP_NOT_FOUND;
    }
    pthread_mutex_lock(&self->lock);
    bool passes = is_live(self, body) && (!wants_ready || is_ready(self, body));
    pthread_mutex_unlock(&self->lock);
    if (!passes)
        return WIRE_HTTP_UNAVAILABLE;
    wire_write_text(body, "ok\n");
    return WIRE_HTTP_OK;
}

static void *run(void *probes)
{
    struct probes *self = probes;
    while (!atomic_load(&self->is_stopped))
        wire_http_serve(&self->http, LOOK_MS);
    return NULL;
}

struct probes *probes_start(const char *address)
{
    struct probes *self = wire_calloc(1, sizeof *self);
    self->http = (struct wire_http){.get = get, .context = self, .clock = clock_now};
    pthread_mutex_init(&self->lock, NULL);
    wire_http_open(&self->http, "--probe_listen", address);
    int code = thread_begin(&self->thread, run, self);
    if (code != 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot start the thread of the probes: %s", strerror(code));
    return self;
}

void probes_judge(struct probes *self, const struct replica *replica)
{
    if (self == NULL)
        return;
    pthread_mutex_lock(&self->lock);
    self->replica = replica;
    self->has_run = true;
    pthread_mutex_unlock(&self->lock);
}

void probes_stop(struct probes **probes)
{
    struct probes *self = *probes;
    *probes = NULL;
    if (self == NULL)
        return;
    atomic_store(&self->is_stopped, true);
    pthread_join(self->thread, NULL);
    wire_http_close(&self->http);
    pthread_mutex_destroy(&self->lock);
    free(self);
}
