#include "client/http/consul/changes.h"

#include <stdlib.h>

#include "client/http/loop.h"
#include "wire/cli/say.h"

enum {
    LOOK_MS = 2000,
    CHORES_MAX = 1000, /* beyond them, one sweep does the work of the rest */
};

/* Releases the keys of one session that has ended. A *sweep* does so for all of them. */
struct chore {
    struct job job;         /* a TASK_TIDY or a TASK_EXPIRED */
    struct changes *owner;  /* has it in a list */
    LIST_ENTRY(chore) link; /* in changes->chores */
};

struct changes {
    struct front *front;        /* has the store, the timers and the settings */
    struct lanes *lanes;        /* run the chores */
    struct waiters *waiters;    /* the blocking queries */
    struct store_ticket ticket; /* of the watch */
    struct timer look;          /* every LOOK_MS */
    LIST_HEAD(, chore) chores;  /* under way; owned */
    size_t chore_count;         /* how many */
    bool is_current;            /* the watch misses no change */
    bool needs_sweep;           /* the end of a session may have been missed */
    bool has_warned;            /* that the watch has failed, since it last stood */
};

static void chore_free(struct chore *chore)
{
    LIST_REMOVE(chore, link);
    chore->owner->chore_count--;
    lanes_remove(&chore->job);
    task_clear(&chore->job.task);
    free(chore);
}

static void end_chore(struct job *job, const struct failure *failure)
{
    struct chore *chore = (struct chore *)job;
    chore->owner->needs_sweep |= failure != NULL;
    if (failure == NULL && task_advance(&job->task))
        lanes_add(chore->owner->lanes, job);
    else
        chore_free(chore);
}

static void add_chore(struct changes *self, enum task_kind kind, struct span id)
{
    if (self->chore_count == CHORES_MAX) {
        self->needs_sweep = true;
        return;
    }
    struct chore *chore = wire_alloc(sizeof *chore);
    *chore = (struct chore){.job = {.task.kind = kind, .end = end_chore}, .owner = self};
    chore->job.task.subject = task_keep(&chore->job.task, id);
    LIST_INSERT_HEAD(&self->chores, chore, link);
    self->chore_count++;
    lanes_add(self->lanes, &chore->job);
}

static void sweep_if_needed(struct changes *self)
{
    if (!self->needs_sweep || self->chore_count > 0)
        return;
    self->needs_sweep = false;
    add_chore(self, TASK_TIDY, span_text(""));
}

static void take_change(struct changes *self, const struct madkv_event *event)
{
    const size_t skipped = strlen(self->front->settings.consul_prefix);
    const struct span key = span_of(event->key.data + skipped, event->key.size - skipped);
    const struct span folder = span_text(RECORD_SESSIONS);
    waiters_wake(self->waiters, key);
    if (event->kind != MADKV_EVENT_PUT && span_begins(key, folder) &&
        key.size == folder.size + RECORD_ID_BYTES)
        add_chore(self, event->kind == MADKV_EVENT_EXPIRED ? TASK_EXPIRED : TASK_TIDY,
                  span_of(key.data + folder.size, RECORD_ID_BYTES));
}

static void lose_watch(struct changes *self)
{
    if (!self->has_warned)
        wire_warn("cannot watch the keys below --consul_prefix, and requests may fail, too: %s",
                  madkv_problem(self->ticket.kv));
    self->has_warned = true;
    self->is_current = false;
    store_drop(&self->ticket);
}

static void hear(void *owner, const struct madkv_result *result)
{
    struct changes *self = owner;
    struct madkv_event event;
    if (result->outcome != MADKV_OK) {
        lose_watch(self);
        return;
    }
    while (madkv_next_event(self->ticket.kv, &event)) {
        if (event.kind == MADKV_EVENT_RESET) {
            self->is_current = false;
        } else if (event.kind == MADKV_EVENT_CURRENT) {
            self->is_current = self->needs_sweep = true;
            self->has_warned = false;
            waiters_wake_all(self->waiters);
            sweep_if_needed(self);
        } else {
            take_change(self, &event);
        }
    }
}

static void begin_watch(struct changes *self)
{
    const char *prefix = self->front->settings.consul_prefix;
    const struct madkv_watching what = {
        .prefix = prefix, .prefix_size = strlen(prefix), .keys_only = true, .from_now = true};
    if (!store_choose(self->front->store, &self->ticket, 0))
        return;
    if (store_survive(madkv_watch(self->ticket.kv, &what, &self->ticket.number)) == MADKV_OK)
        store_expect(self->front->store, &self->ticket);
    else
        lose_watch(self);
}

/* A lock's holder learns only from its blocking query that it may have lost the lock. So that query
 * must fail when the cluster is out of reach. */
static void look(void *owner)
{
    struct changes *self = owner;
    if (self->ticket.handle == NULL)
        begin_watch(self);
    if (!self->is_current || madkv_watch_is_stalled(self->ticket.kv, self->ticket.number))
        waiters_wake_all(self->waiters);
    sweep_if_needed(self);
    timer_set(&self->front->timers, &self->look, loop_now_ms() + LOOK_MS);
}

struct changes *changes_new(struct front *front, struct lanes *lanes, struct waiters *waiters)
{
    struct changes *self = wire_alloc(sizeof *self);
    *self = (struct changes){.front = front,
                             .lanes = lanes,
                             .waiters = waiters,
                             .ticket = {.kind = STORE_WATCH, .hear = hear, .owner = self},
                             .look = {.fire = look, .owner = self}};
    look(self);
    return self;
}

void changes_free(struct changes **changes)
{
    for (struct chore *chore = LIST_FIRST(&(*changes)->chores), *next; chore != NULL;
         chore = next) {
        next = LIST_NEXT(chore, link);
        chore_free(chore);
    }
    timer_stop(&(*changes)->front->timers, &(*changes)->look);
    free(*changes);
    *changes = NULL;
}
