#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/dump.h"
#include "client/cli/loader.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"

enum { INPUT_BYTES = 256 * 1024 }; /* read at a time */

struct load {
    struct loader loader;      /* a pair's number is its line */
    int file;                  /* read from */
    const char *name;          /* its name */
    struct wire_text text;     /* converts the file to UTF-8 */
    struct wire_writer input;  /* the last piece, converted */
    struct line_reader reader; /* the line at hand */
    uint64_t line;             /* lines that were complete so far */
    uint64_t first_line;       /* those before are passed over */
    uint64_t first_expiring;   /* the first line with a TTL; 0: none */
    bool is_complete;          /* STOP was read */
    unsigned missing_slots;    /* as the line PARTIAL says; 0: none was read */
};

static void put(struct load *self, const struct line_call *call)
{
    if (call->life_ms != MADKV_EVER && self->first_expiring == 0)
        self->first_expiring = self->line;
    loader_add(&self->loader,
               &(struct loader_pair){call->key, call->value, call->life_ms, self->line});
}

/* --- lines ------------------------------------------------------------------------------------ */

static void fail_line(struct load *self, const char *problem)
{
    char text[SHOW_PROBLEM_BYTES];
    show_problem(problem, wire_writer_span(&self->reader.bytes), text);
    loader_fail(&self->loader, self->line, text);
}

/* The number of hash slots if the line says that the dump is partial; else 0. */
static unsigned read_partial(struct span line)
{
    char text[sizeof DUMP_PARTIAL + 8] = "";
    char *end;
    if (line.size < sizeof DUMP_PARTIAL || line.size >= sizeof text ||
        memcmp(line.data, DUMP_PARTIAL, strlen(DUMP_PARTIAL)) != 0)
        return 0;
    memcpy(text, line.data, line.size);
    unsigned long slots = strtoul(text + strlen(DUMP_PARTIAL), &end, 10);
    return slots <= WIRE_HASH_SLOT_COUNT && (*end == '\0' || *end == ' ') ? (unsigned)slots : 0;
}

static void do_line(struct load *self)
{
    unsigned missing_slots = read_partial(wire_writer_span(&self->reader.bytes));
    struct line line = line_reader_parse(&self->reader);
    if (line.kind == LINE_EMPTY)
        return;
    if (self->is_complete)
        loader_fail(&self->loader, self->line, "there is more behind STOP");
    else if (self->missing_slots > 0)
        loader_fail(&self->loader, self->line, "there is more behind PARTIAL");
    else if (missing_slots > 0)
        self->missing_slots = missing_slots;
    else if (line.kind == LINE_STOP)
        self->is_complete = true;
    else if (line.kind == LINE_CALL && line.call.verb == VERB_PUT)
        put(self, &line.call);
    else
        fail_line(self, line.kind == LINE_ERROR && !line.unknown
                            ? line.problem
                            : "expected PUT, a key and a value");
}

static void do_lines(struct load *self)
{
    struct span left = wire_writer_span(&self->input);
    while (loader_goes_on(&self->loader) && line_reader_feed(&self->reader, &left)) {
        self->line++;
        if (self->line >= self->first_line)
            do_line(self);
        line_reader_next(&self->reader);
    }
    wire_writer_clear(&self->input);
}

/* Handles a last line without a newline. A call there may be cut short, and is refused; STOP is
 * accepted. */
static void do_rest(struct load *self)
{
    if (!loader_goes_on(&self->loader) || !line_reader_has_rest(&self->reader))
        return;
    self->line++;
    if (line_reader_parse(&self->reader).kind == LINE_CALL)
        loader_fail(&self->loader, self->line, "the file was cut here: the line has no end");
    else
        do_line(self);
}

static void read_all(struct load *self)
{
    static uint8_t piece[INPUT_BYTES];
    ssize_t size = 1;
    while (size != 0 && loader_goes_on(&self->loader)) {
        size = read(self->file, piece, sizeof piece);
        if (size > 0)
            wire_text_take(&self->text, span_of(piece, (size_t)size), &self->input);
        else if (size == 0)
            wire_text_end(&self->text, &self->input);
        else if (errno == EAGAIN)
            poll(&(struct pollfd){.fd = self->file, .events = POLLIN}, 1, -1);
        else if (errno != EINTR)
            loader_fail(&self->loader, self->line + 1, strerror(errno));
        do_lines(self);
        loader_push(&self->loader);
    }
    do_rest(self);
    loader_finish(&self->loader, self->line + 1);
}

/* --- the end ---------------------------------------------------------------------------------- */

static int report(struct load *self)
{
    if (self->loader.expiring > 0)
        wire_say("%" PRIu64 " key%s will expire: the fourth word of a line is a TTL in "
                 "milliseconds, first on line %" PRIu64,
                 self->loader.expiring, self->loader.expiring == 1 ? "" : "s",
                 self->first_expiring);
    if (self->loader.bad_number != 0)
        wire_say(
            "%s, line %" PRIu64 ": %s; all lines before it are stored: go on with --line %" PRIu64,
            self->name, self->loader.bad_number, self->loader.problem, self->loader.bad_number);
    else if (self->line < self->first_line)
        wire_say("%s has only %" PRIu64 " lines", self->name, self->line);
    else if (self->missing_slots > 0)
        wire_say("%s is PARTIAL: the keys of %u of %d hash slots are missing; its %" PRIu64
                 " pairs are stored",
                 self->name, self->missing_slots, WIRE_HASH_SLOT_COUNT, self->loader.pairs);
    else if (!self->is_complete)
        wire_say("%s ends without STOP, so a part of it may be missing; its %" PRIu64
                 " pairs are stored",
                 self->name, self->loader.pairs);
    else
        dump_print_pairs(self->loader.pairs);
    return self->loader.bad_number == 0 && self->is_complete ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

int load_run(struct madkv *kv, const char *path, uint64_t first_line)
{
    struct load self = {
        .loader.kv = kv, .name = path == NULL ? "stdin" : path, .first_line = first_line};
    self.file = path == NULL ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    if (self.file < 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot read '%s': %s", path, strerror(errno));
    self.reader.escaped = self.reader.dumped = true;
    loader_catch_signals();
    read_all(&self);
    int status = report(&self);
    if (path != NULL)
        close(self.file);
    wire_writer_free(&self.input);
    line_reader_free(&self.reader);
    return status;
}
