#include "actors/topology_file.h"

#include <stdlib.h>
#include <time.h>

#include "actors/os/small_file.h"
#include "actors/os/thread.h"
#include "wire/cli/say.h"

#define NAME "topology"

struct topology_file {
    const char *directory;  /* the node's */
    pthread_t thread;       /* writes */
    bool fails;             /* the last write failed; only the thread uses it */
    pthread_mutex_t lock;   /* guards all fields below */
    pthread_cond_t changed; /* something waits, or the thread is to end */
    struct buf *waiting;    /* the encoding to be written, or NULL */
    bool ends;              /* the thread must end */
    bool is_new;            /* the thread has not yet tried to write what was put last */
    pthread_cond_t tried;   /* signalled after each try */
};

const char *topology_file_read(const char *directory, struct wire_topology *topology)
{
    struct wire_writer bytes = {0};
    *topology = (struct wire_topology){0};
    enum wire_error error = small_file_read(directory, NAME, &bytes);
    if (error == WIRE_OK)
        error = wire_topology_decode(wire_writer_span(&bytes), topology);
    const char *problem =
        error == WIRE_OK || error == WIRE_NOT_FOUND ? NULL : small_file_problem(error);
    wire_writer_free(&bytes);
    return problem;
}

int topology_file_write(const char *directory, const struct wire_topology *topology)
{
    struct wire_writer bytes = {0};
    wire_topology_encode(topology, &bytes);
    int code = small_file_write(directory, NAME, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    return code;
}

/* --- the thread ------------------------------------------------------------------------------- */

static void write_out(struct topology_file *self, const struct buf *bytes)
{
    int code = small_file_write(self->directory, NAME, buf_span(bytes));
    if (code != 0 && !self->fails)
        wire_warn("backer_path '%s': the file 'topology' cannot be written (%s); trying again",
                  self->directory, strerror(code));
    if (code == 0 && self->fails)
        wire_say("backer_path '%s': the file 'topology' is up to date again", self->directory);
    self->fails = code != 0;
}

static void wait_a_second(struct topology_file *self)
{
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec++;
    pthread_cond_timedwait(&self->changed, &self->lock, &until);
}

/* Called with the lock held; releases it during the write. */
static void write_waiting(struct topology_file *self)
{
    struct buf *bytes = self->waiting;
    self->waiting = NULL;
    pthread_mutex_unlock(&self->lock);
    write_out(self, bytes);
    pthread_mutex_lock(&self->lock);
    self->is_new = self->waiting != NULL;
    pthread_cond_broadcast(&self->tried);
    if (self->fails && self->waiting == NULL && !self->ends) {
        self->waiting = buf_ref(bytes);
        wait_a_second(self);
    }
    buf_unref(&bytes);
}

static void *run(void *file)
{
    struct topology_file *self = file;
    pthread_mutex_lock(&self->lock);
    while (self->waiting != NULL || !self->ends) {
        if (self->waiting != NULL)
            write_waiting(self);
        else
            pthread_cond_wait(&self->changed, &self->lock);
    }
    pthread_mutex_unlock(&self->lock);
    return NULL;
}

/* --- its users -------------------------------------------------------------------------------- */

struct topology_file *topology_file_open(const char *directory)
{
    struct topology_file *self = wire_calloc(1, sizeof *self);
    self->directory = directory;
    pthread_mutex_init(&self->lock, NULL);
    pthread_cond_init(&self->changed, NULL);
    pthread_cond_init(&self->tried, NULL);
    int code = thread_begin(&self->thread, run, self);
    if (code != 0)
        wire_say_die(WIRE_EXIT_FAILED, "the system gives no threads: %s", strerror(code));
    return self;
}

void topology_file_put(struct topology_file *self, const struct wire_topology *topology)
{
    struct wire_writer bytes = {0};
    wire_topology_encode(topology, &bytes);
    pthread_mutex_lock(&self->lock);
    buf_unref(&self->waiting);
    self->waiting = wire_writer_take(&bytes);
    self->is_new = true;
    pthread_cond_signal(&self->changed);
    pthread_mutex_unlock(&self->lock);
    wire_writer_free(&bytes);
}

void topology_file_flush(struct topology_file *self)
{
    if (self == NULL)
        return;
    pthread_mutex_lock(&self->lock);
    while (self->is_new)
        pthread_cond_wait(&self->tried, &self->lock);
    pthread_mutex_unlock(&self->lock);
}

void topology_file_close(struct topology_file **file)
{
    struct topology_file *self = *file;
    *file = NULL;
    if (self == NULL)
        return;
    pthread_mutex_lock(&self->lock);
    self->ends = true;
    pthread_cond_signal(&self->changed);
    pthread_mutex_unlock(&self->lock);
    pthread_join(self->thread, NULL);
    pthread_cond_destroy(&self->changed);
    pthread_cond_destroy(&self->tried);
    pthread_mutex_destroy(&self->lock);
    free(self);
}
