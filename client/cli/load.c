#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/dump.h"
#include "client/cli/show.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"

enum {
    INPUT_BYTES = 256 * 1024, /* read at a time */
    PATIENCE_MS = 200,        /* between two looks for a signal */
};

/* A call in flight. */
struct put {
    uint64_t call; /* its number */
    uint64_t line; /* its line in the file */
    bool expires;  /* its key has a TTL */
};

struct load {
    struct madkv *kv;                 /* the service */
    int file;                         /* read from */
    const char *name;                 /* its name */
    struct wire_text text;            /* converts the file to UTF-8 */
    struct wire_writer input;         /* the last piece, converted */
    struct line_reader reader;        /* the line at hand */
    uint64_t line;                    /* lines that were complete so far */
    uint64_t first_line;              /* those before are passed over */
    struct put puts[MADKV_CALLS_MAX]; /* in flight */
    size_t put_count;                 /* how many */
    uint64_t pairs;                   /* pairs stored so far */
    uint64_t expiring;                /* how many of them have a TTL */
    uint64_t first_expiring;          /* the first line with a TTL; 0: none */
    wire_time said;                   /* when progress was last shown */
    bool is_complete;                 /* STOP was read */
    unsigned missing_slots;           /* as the line PARTIAL says; 0: none was read */
    uint64_t bad_line;                /* the first that is not stored; 0: none is known */
    char problem[SHOW_PROBLEM_BYTES]; /* why not */
};

static volatile sig_atomic_t interrupted;

static void interrupt(int signal_number)
{
    (void)signal_number;
    interrupted = 1;
}

/* Records the earliest line that failed. All lines before it are stored, since load waits for the
 * calls in flight. */
static void fail(struct load *self, uint64_t line, const char *problem)
{
    if (self->bad_line != 0 && self->bad_line <= line)
        return;
    self->bad_line = line;
    snprintf(self->problem, sizeof self->problem, "%s", problem);
}

/* --- calls ------------------------------------------------------------------------------------ */

static void take_result(struct load *self, const struct madkv_result *result)
{
    size_t i = 0;
    while (self->puts[i].call != result->call)
        i++;
    if (result->outcome == MADKV_OK) {
        self->pairs++;
        self->expiring += self->puts[i].expires;
    } else {
        fail(self, self->puts[i].line, madkv_problem(self->kv));
    }
    self->puts[i] = self->puts[--self->put_count];
}

/* Waits until no more than so many calls are in flight. */
static void wait_for(struct load *self, size_t count)
{
    struct madkv_result result;
    while (self->put_count > count && !interrupted) {
        enum madkv_outcome outcome = madkv_wait(self->kv, PATIENCE_MS, &result);
        if (outcome == MADKV_OK)
            take_result(self, &result);
        else if (outcome == MADKV_HUNG_UP)
            interrupted = 1;
    }
    dump_say_progress(&self->said, self->pairs);
}

/* Sends the calls that were started, and takes the results that are ready, without waiting. */
static void push(struct load *self)
{
    struct madkv_result result;
    while (self->put_count > 0 && madkv_wait(self->kv, 0, &result) == MADKV_OK)
        take_result(self, &result);
}

static void put(struct load *self, const struct line_call *call)
{
    struct put *next = &self->puts[self->put_count];
    const struct madkv_effect effect = {.kind = MADKV_DO_PUT,
                                        .key = call->key.data,
                                        .key_size = call->key.size,
                                        .value = call->value.data,
                                        .value_size = call->value.size,
                                        .life_ms = call->life_ms};
    enum madkv_outcome outcome =
        call->life_ms == MADKV_EVER ? madkv_start(self->kv, MADKV_PUT, effect.key, effect.key_size,
                                                  effect.value, effect.value_size, &next->call)
                                    : madkv_start_check(self->kv, NULL, 0, &effect, 1, &next->call);
    next->line = self->line;
    next->expires = call->life_ms != MADKV_EVER;
    if (next->expires && self->first_expiring == 0)
        self->first_expiring = self->line;
    if (outcome != MADKV_OK) {
        fail(self, self->line, madkv_problem(self->kv));
    } else if (++self->put_count == MADKV_CALLS_MAX) {
        wait_for(self, MADKV_CALLS_MAX - 1);
        push(self); /* the next ones travel together */
    }
}

/* --- lines ------------------------------------------------------------------------------------ */

static void fail_line(struct load *self, const char *problem)
{
    char text[SHOW_PROBLEM_BYTES];
    show_problem(problem, wire_writer_span(&self->reader.bytes), text);
    fail(self, self->line, text);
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
        fail(self, self->line, "there is more behind STOP");
    else if (self->missing_slots > 0)
        fail(self, self->line, "there is more behind PARTIAL");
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

static bool goes_on(const struct load *self)
{
    return self->bad_line == 0 && !interrupted;
}

static void do_lines(struct load *self)
{
    struct span left = wire_writer_span(&self->input);
    while (goes_on(self) && line_reader_feed(&self->reader, &left)) {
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
    if (!goes_on(self) || !line_reader_has_rest(&self->reader))
        return;
    self->line++;
    if (line_reader_parse(&self->reader).kind == LINE_CALL)
        fail(self, self->line, "the file was cut here: the line has no end");
    else
        do_line(self);
}

static void read_all(struct load *self)
{
    static uint8_t piece[INPUT_BYTES];
    ssize_t size = 1;
    while (size != 0 && goes_on(self)) {
        size = read(self->file, piece, sizeof piece);
        if (size > 0)
            wire_text_take(&self->text, span_of(piece, (size_t)size), &self->input);
        else if (size == 0)
            wire_text_end(&self->text, &self->input);
        else if (errno == EAGAIN)
            poll(&(struct pollfd){.fd = self->file, .events = POLLIN}, 1, -1);
        else if (errno != EINTR)
            fail(self, self->line + 1, strerror(errno));
        do_lines(self);
        push(self);
    }
    do_rest(self);
    wait_for(self, 0);
}

/* --- the end ---------------------------------------------------------------------------------- */

static int report(struct load *self)
{
    for (size_t i = 0; i < self->put_count; i++)
        fail(self, self->puts[i].line, "interrupted");
    if (interrupted)
        fail(self, self->line + 1, "interrupted");
    if (self->expiring > 0)
        wire_say("%" PRIu64 " key%s will expire: the fourth word of a line is a TTL in "
                 "milliseconds, first on line %" PRIu64,
                 self->expiring, self->expiring == 1 ? "" : "s", self->first_expiring);
    if (self->bad_line != 0)
        wire_say("%s, line %" PRIu64
                 ": %s; all lines before it are stored: go on with --line %" PRIu64,
                 self->name, self->bad_line, self->problem, self->bad_line);
    else if (self->line < self->first_line)
        wire_say("%s has only %" PRIu64 " lines", self->name, self->line);
    else if (self->missing_slots > 0)
        wire_say("%s is PARTIAL: the keys of %u of %d hash slots are missing; its %" PRIu64
                 " pairs are stored",
                 self->name, self->missing_slots, WIRE_HASH_SLOT_COUNT, self->pairs);
    else if (!self->is_complete)
        wire_say("%s ends without STOP, so a part of it may be missing; its %" PRIu64
                 " pairs are stored",
                 self->name, self->pairs);
    else
        dump_print_pairs(self->pairs);
    return self->bad_line == 0 && self->is_complete ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

int load_run(struct madkv *kv, const char *path, uint64_t first_line)
{
    struct load self = {.kv = kv, .name = path == NULL ? "stdin" : path, .first_line = first_line};
    struct sigaction action = {.sa_handler = interrupt, .sa_flags = (int)SA_RESETHAND};
    self.file = path == NULL ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    if (self.file < 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot read '%s': %s", path, strerror(errno));
    self.reader.escaped = self.reader.dumped = true;
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    read_all(&self);
    int status = report(&self);
    if (path != NULL)
        close(self.file);
    wire_writer_free(&self.input);
    line_reader_free(&self.reader);
    return status;
}
