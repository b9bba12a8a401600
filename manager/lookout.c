#include "manager/lookout.h"

#include <stdlib.h>
#include <string.h>

#include "actors/os/clock.h"
#include "actors/net/socket.h"
#include "actors/os/thread.h"
#include "client/net/ask.h"
#include "client/net/cluster.h"
#include "manager/registration.h"
#include "wire/cli/say.h"

enum {
    REGISTRATIONS_MAX = 64, /* remembered; while all wait for a check, others must retry */
    MAP_MS = 500,           /* timeout for this manager's map, which only a leader gives */
};
#define PASSES (3 * WIRE_SECOND) /* callers repeat a call several times within this */

struct registration {
    struct buf *body;             /* of the call; NULL: the entry was never used */
    char from[WIRE_NUMBER_BYTES]; /* the caller's IP address */
    bool waits;             /* for its check; meanwhile only the lookout's thread changes it */
    wire_time passes_until; /* set by a successful check */
};

struct lookout {
    const char *own;            /* this manager's address */
    pthread_t thread;           /* runs the checks */
    struct wire_say_gate lines; /* rate limit of that thread's log lines */
    pthread_mutex_t lock;       /* guards all fields below */
    pthread_cond_t changed;     /* a registration waits, or the thread must end */
    bool ends;                  /* the thread must end */
    struct registration entries[REGISTRATIONS_MAX]; /* in no order */
};

/* --- the thread ------------------------------------------------------------------------------- */

static bool look(struct lookout *self, const struct registration *entry)
{
    char line[REGISTRATION_LINE_BYTES];
    struct wire_shape shape;
    if (client_read_shape(&self->own, 1, false, MAP_MS, &shape) != WIRE_OK)
        return false;
    bool holds = shape.map.cluster != 0 &&
                 registration_is_proven(&shape.map, buf_span(entry->body), entry->from, line);
    if (shape.map.cluster != 0 && !holds)
        wire_say_gated(&self->lines, clock_now(), "%s", line);
    wire_shape_free(&shape);
    return holds;
}

/* Returns the next waiting registration, or NULL. Goes round robin, so that a false one that is
 * repeated starves no other. */
static struct registration *next_waiting(struct lookout *self, size_t *turn)
{
    for (size_t i = 0; i < REGISTRATIONS_MAX; i++) {
        *turn = (*turn + 1) % REGISTRATIONS_MAX;
        if (self->entries[*turn].waits)
            return &self->entries[*turn];
    }
    return NULL;
}

static void *run(void *lookout)
{
    struct lookout *self = lookout;
    size_t turn = 0;
    pthread_mutex_lock(&self->lock);
    while (!self->ends) {
        struct registration *entry = next_waiting(self, &turn);
        if (entry == NULL) {
            pthread_cond_wait(&self->changed, &self->lock);
            continue;
        }
        pthread_mutex_unlock(&self->lock);
        bool holds = look(self, entry);
        pthread_mutex_lock(&self->lock);
        entry->waits = false;
        entry->passes_until = holds ? clock_now() + PASSES : 0;
    }
    pthread_mutex_unlock(&self->lock);
    return NULL;
}

/* --- the gate --------------------------------------------------------------------------------- */

/* Finds the registration's entry, or reuses an expired one for it. Returns NULL if all entries are
 * in use. */
static struct registration *place_of(struct lookout *self, struct span body, const char *from,
                                     wire_time now)
{
    struct registration *spare = NULL;
    for (struct registration *entry = self->entries; entry < self->entries + REGISTRATIONS_MAX;
         entry++) {
        if (entry->body != NULL && span_equal(buf_span(entry->body), body) &&
            strcmp(entry->from, from) == 0)
            return entry;
        if (spare == NULL && !entry->waits && entry->passes_until <= now)
            spare = entry;
    }
    if (spare != NULL) {
        buf_unref(&spare->body);
        spare->body = buf_copy(body);
        memcpy(spare->from, from, sizeof spare->from);
    }
    return spare;
}

static bool holds_back(void *lookout, const struct wire_message *message, int connection)
{
    struct lookout *self = lookout;
    char from[WIRE_NUMBER_BYTES] = "";
    if (message->type != WIRE_MESSAGE_REQUEST || message->client.right != WIRE_RIGHT_KEYLESS ||
        !registration_needs_proof(buf_span(message->payload)))
        return false;
    const wire_time now = clock_now();
    socket_far_number(connection, from);
    pthread_mutex_lock(&self->lock);
    struct registration *entry = place_of(self, buf_span(message->payload), from, now);
    bool passes = entry != NULL && now < entry->passes_until;
    if (entry != NULL && !passes && !entry->waits) {
        entry->waits = true;
        pthread_cond_signal(&self->changed);
    }
    pthread_mutex_unlock(&self->lock);
    return !passes;
}

/* Waits for a check that is under way. */
static void destroy(void *lookout)
{
    struct lookout *self = lookout;
    pthread_mutex_lock(&self->lock);
    self->ends = true;
    pthread_cond_signal(&self->changed);
    pthread_mutex_unlock(&self->lock);
    pthread_join(self->thread, NULL);
    for (size_t i = 0; i < REGISTRATIONS_MAX; i++)
        buf_unref(&self->entries[i].body);
    pthread_cond_destroy(&self->changed);
    pthread_mutex_destroy(&self->lock);
    free(self);
}

struct door_gate lookout_new(const char *own)
{
    struct lookout *self = wire_calloc(1, sizeof *self);
    self->own = own;
    pthread_mutex_init(&self->lock, NULL);
    pthread_cond_init(&self->changed, NULL);
    int code = thread_begin(&self->thread, run, self);
    if (code != 0)
        wire_say_die(WIRE_EXIT_FAILED, "the system gives no threads: %s", strerror(code));
    return (struct door_gate){.holds_back = holds_back, .destroy = destroy, .self = self};
}
