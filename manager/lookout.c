#include "manager/lookout.h"

#include <stdlib.h>
#include <string.h>

#include "actors/clock.h"
#include "actors/socket.h"
#include "actors/thread.h"
#include "client/ask.h"
#include "manager/claim.h"
#include "wire/say.h"

enum {
    CLAIMS_MAX = 64, /* remembered; while so many wait for a look, others have to come again */
    MAP_MS = 500,    /* for this manager to tell the map, which it does only if it leads */
};
#define PASSES (3 * WIRE_SECOND) /* callers repeat a call several times within this */

struct claim {
    struct buf *body;             /* of the call; NULL: the place was never used */
    char from[WIRE_NUMBER_BYTES]; /* where it came from */
    bool waits;                   /* for a look; then only the lookout's thread changes the claim */
    wire_time passes_until;       /* after a look that found it true */
};

struct lookout {
    const char *own;                 /* this manager's address */
    pthread_t thread;                /* looks */
    struct wire_say_gate lines;      /* about false claims; that thread's */
    pthread_mutex_t lock;            /* of all below */
    pthread_cond_t changed;          /* a claim waits, or the thread is to end */
    bool ends;                       /* the thread is to */
    struct claim claims[CLAIMS_MAX]; /* in no order */
};

/* --- the thread ------------------------------------------------------------------------------- */

static bool look(struct lookout *self, const struct claim *claim)
{
    char line[CLAIM_LINE_BYTES];
    enum wire_map_verdict verdict;
    struct wire_shape shape;
    if (client_read_shape(&self->own, 1, false, MAP_MS, &verdict, &shape) != WIRE_OK)
        return false;
    bool holds =
        verdict == WIRE_MAP_OK && claim_holds(&shape.map, buf_span(claim->body), claim->from, line);
    if (verdict == WIRE_MAP_OK && !holds)
        wire_say_gated(&self->lines, clock_now(), "%s", line);
    wire_shape_free(&shape);
    return holds;
}

/* In turns, so that a false claim that is repeated keeps no other one waiting. NULL: none waits. */
static struct claim *next_waiting(struct lookout *self, size_t *turn)
{
    for (size_t i = 0; i < CLAIMS_MAX; i++) {
        *turn = (*turn + 1) % CLAIMS_MAX;
        if (self->claims[*turn].waits)
            return &self->claims[*turn];
    }
    return NULL;
}

static void *run(void *lookout)
{
    struct lookout *self = lookout;
    size_t turn = 0;
    pthread_mutex_lock(&self->lock);
    while (!self->ends) {
        struct claim *claim = next_waiting(self, &turn);
        if (claim == NULL) {
            pthread_cond_wait(&self->changed, &self->lock);
            continue;
        }
        pthread_mutex_unlock(&self->lock);
        bool holds = look(self, claim);
        pthread_mutex_lock(&self->lock);
        claim->waits = false;
        claim->passes_until = holds ? clock_now() + PASSES : 0;
    }
    pthread_mutex_unlock(&self->lock);
    return NULL;
}

/* --- the gate --------------------------------------------------------------------------------- */

/* Finds the claim, or gives it the place of one that is over. NULL: there is none. */
static struct claim *place_of(struct lookout *self, struct span body, const char *from,
                              wire_time now)
{
    struct claim *spare = NULL;
    for (struct claim *claim = self->claims; claim < self->claims + CLAIMS_MAX; claim++) {
        if (claim->body != NULL && span_equal(buf_span(claim->body), body) &&
            strcmp(claim->from, from) == 0)
            return claim;
        if (spare == NULL && !claim->waits && claim->passes_until <= now)
            spare = claim;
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
        !claim_is_one(buf_span(message->payload)))
        return false;
    const wire_time now = clock_now();
    socket_far_number(connection, from);
    pthread_mutex_lock(&self->lock);
    struct claim *claim = place_of(self, buf_span(message->payload), from, now);
    bool passes = claim != NULL && now < claim->passes_until;
    if (claim != NULL && !passes && !claim->waits) {
        claim->waits = true;
        pthread_cond_signal(&self->changed);
    }
    pthread_mutex_unlock(&self->lock);
    return !passes;
}

/* Waits for a look that is under way. */
static void destroy(void *lookout)
{
    struct lookout *self = lookout;
    pthread_mutex_lock(&self->lock);
    self->ends = true;
    pthread_cond_signal(&self->changed);
    pthread_mutex_unlock(&self->lock);
    pthread_join(self->thread, NULL);
    for (size_t i = 0; i < CLAIMS_MAX; i++)
        buf_unref(&self->claims[i].body);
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
