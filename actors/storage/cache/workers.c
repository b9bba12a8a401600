#include "actors/storage/cache/workers.h"

#include <stdlib.h>

#include "actors/os/thread.h"
#include "wire/base/buf.h"

enum { THREADS = 15 }; /* with the caller, as many reads as keep an SSD busy */

struct workers {
    pthread_t threads[THREADS];
    size_t thread_count;    /* that have started */
    pthread_mutex_t lock;   /* guards all below */
    pthread_cond_t has_job; /* next < count, or is_ending */
    pthread_cond_t is_done; /* done == count */
    workers_job *job;       /* of the run under way */
    void *context;          /* for it */
    size_t count;           /* of its calls */
    size_t next;            /* of them, those that have begun */
    size_t done;            /* and those that have returned */
    bool is_ending;         /* the threads have to return */
};

/* The caller holds the lock. Each thread that takes a call wakes one more. So calls that do not wait
 * for the disk wake few threads. */
static void take_calls(struct workers *self)
{
    while (self->next < self->count) {
        const size_t index = self->next++;
        if (self->next < self->count)
            pthread_cond_signal(&self->has_job);
        pthread_mutex_unlock(&self->lock);
        self->job(self->context, index);
        pthread_mutex_lock(&self->lock);
        if (++self->done == self->count)
            pthread_cond_signal(&self->is_done);
    }
}

static void *work(void *workers)
{
    struct workers *self = workers;
    pthread_mutex_lock(&self->lock);
    for (take_calls(self); !self->is_ending; take_calls(self))
        pthread_cond_wait(&self->has_job, &self->lock);
    pthread_mutex_unlock(&self->lock);
    return NULL;
}

static struct workers *workers_new(void)
{
    struct workers *self = wire_calloc(1, sizeof *self);
    pthread_mutex_init(&self->lock, NULL);
    pthread_cond_init(&self->has_job, NULL);
    pthread_cond_init(&self->is_done, NULL);
    while (self->thread_count < THREADS &&
           thread_begin(&self->threads[self->thread_count], work, self) == 0)
        pthread_setname_np(self->threads[self->thread_count++], "prefetch");
    return self;
}

void workers_run(struct workers **workers, workers_job *job, void *context, size_t count)
{
    if (*workers == NULL)
        *workers = workers_new();
    struct workers *self = *workers;
    pthread_mutex_lock(&self->lock);
    self->job = job;
    self->context = context;
    self->count = count;
    self->next = self->done = 0;
    take_calls(self);
    while (self->done < count)
        pthread_cond_wait(&self->is_done, &self->lock);
    pthread_mutex_unlock(&self->lock);
}

void workers_end(struct workers **workers)
{
    struct workers *self = *workers;
    *workers = NULL;
    if (self == NULL)
        return;
    pthread_mutex_lock(&self->lock);
    self->is_ending = true;
    pthread_cond_broadcast(&self->has_job);
    pthread_mutex_unlock(&self->lock);
    for (size_t i = 0; i < self->thread_count; i++)
        pthread_join(self->threads[i], NULL);
    pthread_cond_destroy(&self->is_done);
    pthread_cond_destroy(&self->has_job);
    pthread_mutex_destroy(&self->lock);
    free(self);
}
