#include "client/cli/dump_text.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/net/clock.h"
#include "client/cli/line.h"
#include "wire/base/error.h"
#include "wire/cli/flush.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"

enum {
    OUTPUT_BYTES = 256 * 1024, /* gathered before they are written */
};

void dump_say_progress(wire_time *said, uint64_t pairs)
{
    wire_time now = client_clock();
    if (now - *said < WIRE_SECOND / 4)
        return;
    *said = now;
    wire_say_fleeting("%" PRIu64 " pairs", pairs);
}

void dump_print_pairs(uint64_t pairs)
{
    printf("%" PRIu64 " pair%s\n", pairs, pairs == 1 ? "" : "s");
}

/* False: it cannot be written; self->error says why. */
static bool flush(struct dump_text *self)
{
    struct span bytes = wire_writer_span(&self->out);
    bool is_written = self->path == NULL ? wire_print(bytes) : wire_write_all(self->file, bytes);
    self->error = is_written ? 0 : errno;
    wire_writer_clear(&self->out);
    return is_written;
}

struct dump_text dump_text_open(const char *path)
{
    struct dump_text self = {.path = path, .file = -1};
    if (path != NULL)
        self.file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (path != NULL && self.file < 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot make '%s': %s", path, strerror(errno));
    return self;
}

bool dump_text_add(struct dump_text *self, struct span key, struct span value, uint64_t life_ms)
{
    char life[24] = "\n";
    if (self->error != 0)
        return false;
    if (life_ms != 0)
        snprintf(life, sizeof life, " %" PRIu64 "\n", life_ms);
    wire_write_raw(&self->out, span_text("PUT "));
    wire_text_escape(key, &self->out);
    wire_write_raw(&self->out, span_text(" "));
    wire_text_escape(value, &self->out);
    wire_write_raw(&self->out, span_text(life));
    dump_say_progress(&self->said, ++self->pairs);
    return self->out.size < OUTPUT_BYTES || flush(self);
}

/* A file and its name are on the disk before it counts as complete. */
static void finish(struct dump_text *self)
{
    char last[sizeof DUMP_PARTIAL + 12] = "STOP\n";
    if (self->missing_slots > 0)
        snprintf(last, sizeof last, DUMP_PARTIAL "%" PRIu32 "\n", self->missing_slots);
    wire_write_raw(&self->out, span_text(last));
    if (flush(self) && self->file >= 0 && fsync(self->file) != 0 && errno != EINVAL)
        self->error = errno;
    if (self->error == 0 && self->path != NULL)
        self->error = wire_flush_path(self->path);
}

int dump_text_close(struct dump_text *self, const char *problem)
{
    if (problem == NULL && self->error == 0)
        finish(self);
    bool is_complete = problem == NULL && self->error == 0;
    if (self->error != 0)
        wire_say("no complete dump: %s: %s", self->path == NULL ? "stdout" : self->path,
                 strerror(self->error));
    else if (problem != NULL)
        wire_say("no complete dump: %s", problem);
    else if (self->dropped_ttls > 0)
        wire_say("the dump drops %" PRIu64 " TTL%s: after a load those keys never expire; --lives "
                 "keeps TTLs",
                 self->dropped_ttls, self->dropped_ttls == 1 ? "" : "s");
    if (self->path != NULL) {
        close(self->file);
        if (is_complete)
            dump_print_pairs(self->pairs);
        else
            unlink(self->path);
    }
    wire_writer_free(&self->out);
    return is_complete ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}
