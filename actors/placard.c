#include "actors/placard.h"

#include <endian.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "actors/os/clock.h"
#include "actors/ports.h"
#include "actors/os/thread.h"
#include "wire/cli/say.h"

#define SPEAKS (100 * WIRE_MS)    /* timeout for a manager's word, after it has connected */
#define LOOK (10 * WIRE_MS)       /* between two checks of is_lowered */
#define OVERDUE (5 * WIRE_SECOND) /* managers that can reach it have found it by then */

struct placard {
    int listener;           /* at the clients' port */
    uint64_t word;          /* of the disk */
    const char *overdue;    /* the warning; NULL: it was logged */
    atomic_bool is_lowered; /* the thread is to end */
    pthread_t thread;       /* answers */
};

/* In the same order of bytes on every machine. */
static uint64_t word_of(struct wire_birth birth)
{
    return htobe64(birth.nonce + birth.generation);
}

static void answer(const struct placard *self)
{
    const uint64_t flipped = ~self->word;
    uint64_t said = 0;
    int file = accept4(self->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (file < 0)
        return;
    if (ports_becomes(file, POLLIN, clock_now() + SPEAKS) &&
        recv(file, &said, sizeof said, 0) == sizeof said && said == self->word)
        send(file, &flipped, sizeof flipped, MSG_NOSIGNAL);
    close(file);
}

static void *show(void *placard)
{
    struct placard *self = placard;
    const wire_time due = clock_now() + OVERDUE;
    while (!atomic_load(&self->is_lowered)) {
        if (ports_becomes(self->listener, POLLIN, clock_now() + LOOK))
            answer(self);
        if (self->overdue != NULL && clock_now() > due) {
            wire_warn("%s", self->overdue);
            self->overdue = NULL;
        }
    }
    return NULL;
}

struct placard *placard_raise(const char *listens, struct wire_birth birth, const char *overdue)
{
    char problem[SOCKET_PROBLEM_BYTES];
    int listener = socket_listen("", listens, problem);
    if (listener < 0)
        return NULL;
    struct placard *self = wire_calloc(1, sizeof *self);
    *self = (struct placard){.listener = listener, .word = word_of(birth), .overdue = overdue};
    if (thread_begin(&self->thread, show, self) == 0)
        return self;
    close(listener);
    free(self);
    return NULL;
}

void placard_lower(struct placard **placard)
{
    struct placard *self = *placard;
    *placard = NULL;
    if (self == NULL)
        return;
    atomic_store(&self->is_lowered, true);
    pthread_join(self->thread, NULL);
    close(self->listener);
    free(self);
}

static enum placard_sight ask(int file, uint64_t word, wire_time end)
{
    uint64_t said = 0;
    send(file, &word, sizeof word, MSG_NOSIGNAL);
    if (!ports_becomes(file, POLLIN, end))
        return PLACARD_OTHER;
    ssize_t size = recv(file, &said, sizeof said, 0);
    if (size <= 0)
        return PLACARD_VACANT;
    return size == sizeof said && said == ~word ? PLACARD_SHOWN : PLACARD_OTHER;
}

enum placard_sight placard_look(const char *address, struct wire_birth birth, int timeout_ms)
{
    const wire_time end = clock_now() + timeout_ms * WIRE_MS;
    int file = ports_connect(address, end);
    if (file < 0)
        return PLACARD_VACANT;
    enum placard_sight sight = ask(file, word_of(birth), end);
    close(file);
    return sight;
}
