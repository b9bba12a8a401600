#include "client/net/cache.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

/* `served` is updated in steps of this size, so that busy threads seldom write to it. */
#define SERVED_STEP (10 * WIRE_MS)

struct client_cache {
    atomic_uint refs;          /* references held; freed at 0 */
    _Atomic uint64_t version;  /* counts the changes of `known`; 0: it is empty */
    _Atomic wire_time served;  /* the newest of all cores; see struct client_home */
    struct client_known known; /* under the mutex */
};

/* One mutex for all caches, so that a fork can wait for it. No allocation happens under it, since a
 * failed one leaves by longjmp. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static void lock(void)
{
    pthread_mutex_lock(&mutex);
}

static void unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

static void watch_forks(void)
{
    pthread_atfork(lock, unlock, unlock);
}

struct client_cache *client_cache_new(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, watch_forks);
    struct client_cache *self = wire_calloc(1, sizeof *self);
    atomic_init(&self->refs, 1);
    atomic_init(&self->served, -1);
    return self;
}

struct client_cache *client_cache_ref(struct client_cache *self)
{
    atomic_fetch_add(&self->refs, 1);
    return self;
}

void client_cache_unref(struct client_cache **self_p)
{
    struct client_cache *self = *self_p;
    *self_p = NULL;
    if (self == NULL || atomic_fetch_sub(&self->refs, 1) > 1)
        return;
    buf_unref(&self->known.topology);
    free(self);
}

/* Returns false if the cache has newer news, or is of another cluster than the core. */
static bool offer(struct client_cache *self, struct client_cache_mark *mark,
                  const struct client_core *core)
{
    struct client_known known = client_core_known(core);
    lock();
    bool is_taken = client_known_replaces(&known, &self->known, client_core_home(core)->takes_any);
    if (is_taken) {
        struct client_known old = self->known;
        self->known = known;
        known = old;
        mark->version = ++self->version;
    }
    unlock();
    buf_unref(&known.topology);
    return is_taken;
}

static void pass_on(struct client_cache *self, struct client_cache_mark *mark,
                    struct client_core *core, wire_time now, struct client_out *out)
{
    lock();
    struct client_known known = self->known;
    buf_ref(known.topology);
    mark->version = self->version;
    unlock();
    client_core_learn(core, now, &known, out);
    buf_unref(&known.topology);
}

static void share_served(struct client_cache *self, struct client_core *core)
{
    wire_time own = client_core_home(core)->served;
    wire_time shared = self->served;
    while (own > shared + SERVED_STEP && !atomic_compare_exchange_weak(&self->served, &shared, own))
        continue;
    client_core_note_served(core, shared);
}

void client_cache_sync(struct client_cache *self, struct client_cache_mark *mark,
                       struct client_core *core, wire_time now, struct client_out *out)
{
    bool is_behind = client_core_changes(core) != mark->changes && !offer(self, mark, core);
    if (is_behind || self->version != mark->version)
        pass_on(self, mark, core, now, out);
    mark->changes = client_core_changes(core);
    share_served(self, core);
}
