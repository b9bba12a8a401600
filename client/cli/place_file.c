#include "client/cli/place_file.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include "wire/base/error.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"
#include "wire/cli/signals.h"

enum {
    FILE_BYTES_MAX = 1024 * 1024, /* longer than any place, in any encoding */
    GRACE_S = 1,                  /* how long a signal waits for a blocked stdout */
};

struct place_file {
    const char *path;        /* as it was given */
    int descriptor;          /* open and locked */
    size_t size;             /* of the file */
    struct wire_writer text; /* what was read from it, or written last */
};

/* --- signals ---------------------------------------------------------------------------------- */

static volatile sig_atomic_t defers;   /* a line is being printed */
static volatile sig_atomic_t deferred; /* the signal that came meanwhile; 0: none */

static void end_by_signal(int signal_number)
{
    if (defers && deferred == 0) {
        deferred = signal_number;
        alarm(GRACE_S);
    } else {
        wire_signals_die_of(deferred != 0 ? deferred : signal_number);
    }
}

static void catch_signals(void)
{
    static const int ends[] = {SIGINT, SIGTERM, SIGHUP, SIGALRM};
    struct sigaction action = {.sa_handler = end_by_signal, .sa_flags = SA_RESTART};
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        struct sigaction before;
        if (sigaction(ends[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
            sigaction(ends[i], &action, NULL);
    }
}

void place_file_defer_signals(const struct place_file *self)
{
    defers = self != NULL;
}

void place_file_take_signals(const struct place_file *self)
{
    defers = 0;
    if (self != NULL && deferred != 0)
        wire_signals_die_of(deferred);
}

/* --- the file --------------------------------------------------------------------------------- */

[[noreturn]] static void refuse(const struct place_file *self, const char *expected,
                                const char *why)
{
    wire_say_die(WIRE_EXIT_USAGE, "--place: given '%s', expected %s: %s", self->path, expected,
                 why);
}

static void read_text(struct place_file *self)
{
    struct stat status;
    if (fstat(self->descriptor, &status) != 0 || !S_ISREG(status.st_mode) ||
        status.st_size > FILE_BYTES_MAX)
        refuse(self, "a file that a watch wrote, or a new one", "it is something else");
    self->size = (size_t)status.st_size;
    uint8_t *bytes = wire_alloc(self->size + 1);
    if (pread(self->descriptor, bytes, self->size, 0) != (ssize_t)self->size)
        refuse(self, "a file that can be read", strerror(errno));
    wire_text_convert(span_of(bytes, self->size), &self->text);
    free(bytes);
    if (self->text.size > 0 && memchr(self->text.data, 0, self->text.size) != NULL)
        refuse(self, "a file that a watch wrote, or a new one", "it is no text");
    wire_write_raw(&self->text, span_of("", 1));
}

struct place_file *place_file_open(const char *path, const char **place)
{
    struct place_file *self = wire_calloc(1, sizeof *self);
    self->path = path;
    self->descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0666);
    if (self->descriptor < 0)
        refuse(self, "a file that can be written", strerror(errno));
    if (flock(self->descriptor, LOCK_EX | LOCK_NB) != 0)
        refuse(self, "a file for this watch alone",
               errno == EWOULDBLOCK ? "another process uses it" : strerror(errno));
    read_text(self);
    const char *text = (const char *)self->text.data;
    *place = text[strspn(text, " \t\r\n")] == '\0' ? NULL : text;
    catch_signals();
    return self;
}

void place_file_close(struct place_file **file)
{
    struct place_file *self = *file;
    *file = NULL;
    if (self == NULL)
        return;
    close(self->descriptor);
    wire_writer_free(&self->text);
    free(self);
}

/* Uses one write, so that a killed process leaves one whole place. Blanks cover the rest of a
 * longer, earlier place. */
bool place_file_save(struct place_file *self, const char *place)
{
    wire_writer_clear(&self->text);
    wire_write_raw(&self->text, span_text(place));
    while (self->text.size + 1 < self->size)
        wire_write_raw(&self->text, span_text(" "));
    wire_write_raw(&self->text, span_text("\n"));
    self->size = self->text.size;
    errno = ENOSPC; /* of a short write */
    if (pwrite(self->descriptor, self->text.data, self->size, 0) == (ssize_t)self->size)
        return true;
    wire_say("cannot write the place to %s: %s", self->path, strerror(errno));
    return false;
}
