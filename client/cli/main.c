/* madkv-client: calls on stdin, answers on stdout, one line each (CONTRACT, section 3); everything
 * for people on stderr. One thread. Each answer is written out before the next line is read. With a
 * call behind the flags it makes that one (once.c); on a terminal it is a shell (shell.c).
 *
 * The service is contacted by the first call only, and neither STOP nor the end of the input waits
 * for it. While a call waits, stdout is watched: when its reader is gone there is nobody left to
 * answer, and the program ends. The end of stdin is no such sign: a script's last call is answered
 * first. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <bsd/unistd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "client/net/key.h"
#include "client/cli/line.h"
#include "client/madkv.h"
#include "client/net/net.h"
#include "client/cli/once.h"
#include "client/net/service.h"
#include "client/cli/shell.h"
#include "client/cli/show.h"
#include "client/cli/txn.h"
#include "wire/base/error.h"
#include "wire/cli/flags.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"
#include "wire/cli/words.h"

enum {
    INPUT_BYTES = 64 * 1024,       /* read at a time */
    OUTPUT_BYTES = 64 * 1024,      /* of a scan gathered before they are written */
};

struct program {
    struct madkv *kv;          /* the service */
    const struct madkv_options *options; /* it was opened with them */
    struct wire_writer answer; /* what is about to be written */
    struct wire_text text;     /* stdin, as far as it was read */
    struct wire_writer input;  /* what its last piece says */
    struct line_reader reader; /* the line at hand */
    enum show_form form;       /* of answers: PLAIN, SAFE or ESCAPED */
    bool is_bare;              /* a pair of the scan at hand did not fit a line */
    bool any_error;            /* a line got ERROR */
    bool ended;                /* STOP, or nobody reads any more */
};

/* --- writing ---------------------------------------------------------------------------------- */

static void flush(struct program *self)
{
    if (!self->ended && !wire_print(wire_writer_span(&self->answer)))
        self->ended = self->any_error = true;
    wire_writer_clear(&self->answer);
}

static void add_error(struct program *self, const char *problem)
{
    wire_write_format(&self->answer, "ERROR %s\n", problem);
    self->any_error = true;
}

/* --- calls ------------------------------------------------------------------------------------ */

static void fail(struct program *self, const struct call_answer *answer)
{
    if (answer->outcome == MADKV_HUNG_UP)
        self->ended = self->any_error = true;
    else
        add_error(self, answer->problem);
}

static void do_key_call(struct program *self, const struct line_call *call)
{
    struct call_answer answer = call_make(self->kv, self->options, call, false);
    if (answer.outcome != MADKV_OK)
        fail(self, &answer);
    else if (!call_has_value(call, &answer) || show_fits(answer.value, self->form))
        show_line(call, &answer, self->form, &self->answer);
    else if (call->verb == VERB_GET)
        add_error(self, "the value " SHOW_BARE);
    else
        add_error(self, "swapped, but the value before " SHOW_BARE);
}

/* A pair that does not fit a line ends the list with ERROR. */
static bool add_pair(void *context, struct madkv_bytes key, struct madkv_bytes value)
{
    struct program *self = context;
    self->is_bare = !show_fits(key, self->form) || !show_fits(value, self->form);
    if (self->is_bare) {
        add_error(self, "the next key or its value " SHOW_BARE);
        return false;
    }
    wire_write_text(&self->answer, "  ");
    show_field(span_of(key.data, key.size), self->form, &self->answer);
    wire_write_text(&self->answer, " ");
    show_field(span_of(value.data, value.size), self->form, &self->answer);
    wire_write_text(&self->answer, "\n");
    if (self->answer.size >= OUTPUT_BYTES)
        flush(self);
    return !self->ended;
}

static void do_scan(struct program *self, const struct line_call *call)
{
    self->is_bare = false;
    wire_write_text(&self->answer, "SCAN ");
    show_field(call->key, self->form, &self->answer);
    wire_write_text(&self->answer, " ");
    show_field(call->value, self->form, &self->answer);
    wire_write_text(&self->answer, " BEGIN\n");
    struct call_answer answer = call_scan(self->kv, call, add_pair, self);
    if (answer.outcome != MADKV_OK)
        fail(self, &answer);
    else if (!self->is_bare)
        wire_write_text(&self->answer, "SCAN END\n");
}

static void do_line(struct program *self)
{
    struct line line = line_reader_parse(&self->reader);
    char problem[SHOW_PROBLEM_BYTES];
    switch (line.kind) {
    case LINE_EMPTY:
    case LINE_WATCH: /* of the shell alone */
        break;
    case LINE_STOP:
        wire_write_text(&self->answer, "STOP\n");
        break;
    case LINE_ERROR:
        show_problem(line.problem, wire_writer_span(&self->reader.bytes), problem);
        add_error(self, problem);
        break;
    case LINE_CALL:
        if (line.call.verb == VERB_SCAN)
            do_scan(self, &line.call);
        else
            do_key_call(self, &line.call);
        break;
    }
    flush(self);
    self->ended |= line.kind == LINE_STOP;
    line_reader_next(&self->reader);
}

/* --- input ------------------------------------------------------------------------------------ */

static void do_lines(struct program *self)
{
    struct span left = wire_writer_span(&self->input);
    while (!self->ended && line_reader_feed(&self->reader, &left))
        do_line(self);
}

static void do_input(struct program *self)
{
    static uint8_t input[INPUT_BYTES];
    while (!self->ended) {
        call_await_input(self->kv, STDIN_FILENO);
        ssize_t size = read(STDIN_FILENO, input, sizeof input);
        if (size < 0 && (errno == EINTR || errno == EAGAIN || errno == EWOULDBLOCK))
            continue;
        if (size < 0) { /* a line that was begun may have gone on: it is not made */
            wire_say("cannot read the calls from stdin: %s", strerror(errno));
            self->any_error = true;
            return;
        }
        if (size == 0)
            break;
        wire_writer_clear(&self->input);
        wire_text_take(&self->text, span_of(input, (size_t)size), &self->input);
        do_lines(self);
    }
    wire_writer_clear(&self->input);
    wire_text_end(&self->text, &self->input);
    do_lines(self);
    if (!self->ended && line_reader_has_rest(&self->reader))
        do_line(self);
}

/* --- flags ------------------------------------------------------------------------------------ */

static const char *manager_addrs;
static const char *server_addrs;
static const char *timeout_seconds = "0";
static wire_time timeout;
static const char *form_text = "plain";
static bool form_given;
static bool wants_lines; /* the form asks for the answers of a pipe, also on a terminal */
static const char *ttl_seconds, *life_seconds;
static struct once_flags of_call = {.line = 1};

static const struct wire_flag FLAGS[] = {
    CLIENT_SERVICE_FLAGS(&manager_addrs, &server_addrs),
    CLIENT_KEY_FLAG,
    {.name = "timeout",
     .argument = "SECONDS",
     .help = "give up a call after so long (10, 0.5); 0: never",
     .text = &timeout_seconds},
    {.name = "write",
     .letter = 'w',
     .argument = "plain|escaped|json|raw",
     .help = "how answers are printed: see below",
     .text = &form_text,
     .given = &form_given},
    {.name = "prefix",
     .argument = "P",
     .help = "scan, count, watch, dump, delete: only keys that begin so",
     .text = &of_call.prefix},
    {.name = "limit",
     .argument = "N",
     .help = "scan, watch, holders: at most so many lines; 0: all",
     .number = &of_call.limit,
     .max = INT64_MAX},
    {.name = "keys", .help = "scan, watch: only the keys", .on = &of_call.keys_only},
    {.name = "reverse", .help = "scan: from the highest key down", .on = &of_call.reverse},
    {.name = "place",
     .argument = "FILE",
     .help = "watch: keep the resume token there, and go on where the last run ended",
     .text = &of_call.place},
    {.name = "lives", .help = "dump: with each key's remaining TTL, in milliseconds", .on = &of_call.lives},
    {.name = "at_once", .help = "dump: all pairs as they are at one moment", .on = &of_call.at_once},
    {.name = "ttl",
     .argument = "SECONDS",
     .help = "put, create, cas: the key expires after so long; 0: never. lock, lease: 10 unless given",
     .text = &ttl_seconds},
    {.name = "life", .argument = "SECONDS", .help = "the same as --ttl", .text = &life_seconds},
    {.name = "holder",
     .argument = "NAME",
     .help = "lock: the name that waiters and holders show; host:pid unless given",
     .text = &of_call.holder},
    {.name = "try", .help = "lock: do not wait if it is taken", .on = &of_call.tries_once},
    {.name = "line",
     .argument = "N",
     .help = "load: begin with this line of the file",
     .number = &of_call.line,
     .min = 1,
     .max = INT64_MAX},
};

#define FORM_HELP                                                                                  \
    "keys and values may have any bytes. A line cannot hold all of them: then it gets ERROR, unless\n" \
    "  -w escaped is given. Lines on stdin and stdout then have \\\\ for a backslash, \\xNN for the byte\n" \
    "  with these hex digits, and \\e for an empty value. For one call, -w json prints an object, with\n" \
    "  hex digits where text is not UTF-8, and -w raw prints the value without an end of line.\n" \
    "  Without -w, scan, watch and txn escape such keys and values, or quote them on a terminal.\n"

static const struct wire_program PROGRAM = {
    .name = "madkv-client",
    .purpose =
        "Reads calls from stdin, one a line, and writes their answers to stdout; or makes one "
        "call; or is a shell.",
    .rest = "[CALL]",
    .more = "calls on stdin: PUT k v, SWAP k v, GET k, DELETE k, SCAN from to, CAS k old new, CREATE k v,\n"
            "  INCR k n, STOP\n" ONCE_HELP DETAILS_HELP TXN_HELP FORM_HELP SHELL_HELP,
    .ending = "exit status:\n"
            "  0  STOP or end of input, every line got its answer; the one call was made\n"
            "  1  some line got ERROR, the one call was not made, stdin cannot be read, or the\n"
            "     reader of the answers is gone\n"
            "  2  a flag is wrong or missing, or the words after the flags are not a call\n"
            "  8  get: there is no such key; cas, create: k was left as it is; where: no replica leads;\n"
            "     txn: a condition does not hold; lock: another holder kept it until --timeout, or at --try\n"
            "  9  the one call may or may not take effect; lock, lease: k was lost while the command ran\n"
            "  Otherwise lock and lease end as their command does.",
    .flags = FLAGS,
    .flag_count = sizeof FLAGS / sizeof FLAGS[0],
};

/* Exits likewise if a flag of one call was given with another one; word: the call, or NULL. */
static void check_call_flags(const char *word)
{
    const struct {
        const char *flag;     /* its name */
        const char *calls[6]; /* that it is of, up to a NULL */
        bool given;
    } flags[] = {{"prefix", {"scan", "count", "dump", "watch", "delete"}, of_call.prefix != NULL},
                 {"limit", {"scan", "watch", "holders"}, of_call.limit > 0},
                 {"keys", {"scan", "watch"}, of_call.keys_only},
                 {"reverse", {"scan"}, of_call.reverse},
                 {"place", {"watch"}, of_call.place != NULL},
                 {"lives", {"dump"}, of_call.lives},
                 {"at_once", {"dump"}, of_call.at_once},
                 {ttl_seconds != NULL ? "ttl" : "life", {"put", "create", "cas", "lock", "lease"}, of_call.life_ms > 0},
                 {"holder", {"lock"}, of_call.holder != NULL},
                 {"try", {"lock"}, of_call.tries_once},
                 {"line", {"load"}, of_call.line > 1}};
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        bool fits = !flags[i].given;
        for (const char *const *call = flags[i].calls; word != NULL && *call != NULL; call++)
            fits = fits || strcasecmp(word, *call) == 0;
        if (!fits)
            wire_flags_fail(&PROGRAM, flags[i].flag, word, "%s, a call with this flag", flags[i].calls[0]);
    }
}

/* word: the call, or NULL. */
static void take_ttl(const char *word)
{
    const char *flag = ttl_seconds != NULL ? "ttl" : "life", *given = ttl_seconds != NULL ? ttl_seconds : life_seconds;
    if (given == NULL)
        return;
    if (ttl_seconds != NULL && life_seconds != NULL)
        wire_flags_fail(&PROGRAM, "life", life_seconds, "only one of --ttl and --life");
    if (!line_parse_ttl(span_text(given), &of_call.life_ms))
        wire_flags_fail(&PROGRAM, flag, given, LINE_TTL_RANGE);
    if (word != NULL && (strcasecmp(word, "lock") == 0 || strcasecmp(word, "lease") == 0) &&
        of_call.life_ms < MADKV_LOCK_TTL_MS_MIN)
        wire_flags_fail(&PROGRAM, flag, given, "at least 0.1 seconds: its key has to expire");
}

static void take_form(void)
{
    const bool is_terminal = isatty(STDOUT_FILENO);
    if (!show_form_parse(form_text, &of_call.form))
        wire_flags_fail(&PROGRAM, "write", form_text, "escaped, raw, plain or json");
    wants_lines = form_given && (of_call.form == SHOW_PLAIN || of_call.form == SHOW_ESCAPED);
    if (!form_given)
        of_call.form = is_terminal ? SHOW_WORDS : SHOW_PIPED;
    else if (is_terminal && (of_call.form == SHOW_PLAIN || of_call.form == SHOW_RAW))
        of_call.form = SHOW_SAFE;
}

/* Returns where the call begins in argv. */
static int parse_flags(int argc, char **argv)
{
    struct client_service service; /* only checked here: the library takes the text */
    int first = wire_flags_parse(&PROGRAM, argc, argv);
    take_form();
    timeout = wire_flags_seconds(&PROGRAM, "timeout", timeout_seconds, 0);
    take_ttl(first < argc ? argv[first] : NULL);
    client_service_take(&service, &PROGRAM, manager_addrs, server_addrs, "host:port");
    check_call_flags(first < argc ? argv[first] : NULL);
    client_key_take(&PROGRAM);
    return first;
}

/* One call, or those that stdin holds. */
static int run_calls(const struct madkv_options *options, int count, char **words)
{
    struct program self = {.options = options};
    const char *problem;
    int status;
    of_call.options = options;
    if (count > 0 && (strcasecmp(words[0], "lock") == 0 || strcasecmp(words[0], "lease") == 0))
        return once_hold(count, words, &of_call);
    if (madkv_open(options, &self.kv, &problem) != MADKV_OK)
        wire_say_die(WIRE_EXIT_USAGE, "%s", problem);
    if (count > 0) {
        status = once_run(self.kv, count, words, &of_call);
    } else {
        self.form = of_call.form == SHOW_ESCAPED ? SHOW_ESCAPED : isatty(STDOUT_FILENO) ? SHOW_SAFE : SHOW_PLAIN;
        self.reader.escaped = of_call.form == SHOW_ESCAPED;
        do_input(&self);
        status = self.any_error ? WIRE_EXIT_FAILED : WIRE_EXIT_OK;
    }
    madkv_close(&self.kv);
    wire_writer_free(&self.answer);
    wire_writer_free(&self.input);
    line_reader_free(&self.reader);
    return status;
}

/* On a terminal, unless the answers are to be those of a pipe. */
static bool is_shell(void)
{
    return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && !wants_lines;
}

int main(int argc, char **argv)
{
    setproctitle_init(argc, argv, environ); /* for the supervisor in lock_command.c */
    wire_say_as("madkv-client", NULL);
    int first = parse_flags(argc, argv);
    signal(SIGPIPE, SIG_IGN); /* a reader that is gone shows as an error of write */
    struct madkv_options options = {.manager_addrs = manager_addrs,
                                    .server_addrs = server_addrs,
                                    .timeout_ms = (timeout + WIRE_MS - 1) / WIRE_MS,
                                    .notice = client_say_notice,
                                    .watch = true,
                                    .watched = STDOUT_FILENO};
    return first == argc && is_shell() ? shell_run(&options) : run_calls(&options, argc - first, argv + first);
}
