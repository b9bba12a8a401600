/* The shell over libedit.
 *
 * Every byte that comes from the service is shown through show_safe; what people type is theirs.
 * The history is kept in $XDG_STATE_HOME/madkv/history (~/.local/state/madkv/history), readable for
 * the user only, since it may hold keys and values. Ctrl-C drops the line being typed, or gives the
 * call up that waits: the descriptor that the library watches hangs up, and a new handle is opened,
 * because after that the old one is good for nothing. What else ends the process finds the history written, and
 * the terminal is given back as it was. */
#include "client/cli/shell.h"

#include <errno.h>
#include <fcntl.h>
#include <histedit.h>
#include <inttypes.h>
#include <locale.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>
#include <wchar.h>

#include "client/net/clock.h"
#include "client/net/service.h"
#include "client/cli/line.h"
#include "client/cli/show.h"
#include "client/cli/state.h"
#include "client/cli/watch.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"
#include "wire/cli/signals.h"

enum {
    HISTORY_LINES = 1000, /* kept between runs */
    PATH_BYTES = 4096,    /* of the history's path */
    PROMPT_BYTES = STATE_TEXT_BYTES + 16
};

struct shell {
    struct madkv_options options; /* to open the service with */
    struct madkv *kv;             /* the service */
    struct state *state;          /* for the prompt */
    EditLine *editor;             /* libedit's */
    History *history;             /* likewise */
    char path[PATH_BYTES];        /* of the history; empty: it is not kept */
    char prompt[PROMPT_BYTES];    /* what stands before the cursor */
    struct wire_writer out;       /* what is about to be printed */
    size_t pairs;                 /* of the scan at hand, shown so far */
    bool keys_only;               /* it shows no values */
    bool untimed;                 /* timing off */
    bool ended;                   /* exit, STOP, end of input */
};

/* What the signal handler may touch. */
static volatile sig_atomic_t interrupted; /* Ctrl-C since this was last cleared */
static volatile int hang_up = -1;         /* closed by it; -1: no call waits */

static void interrupt(int signal_number)
{
    (void)signal_number;
    int descriptor = hang_up;
    interrupted = 1;
    hang_up = -1;
    if (descriptor >= 0)
        close(descriptor);
}

static struct termios terminal; /* as it was before it was edited on */

/* The terminal may be somebody else's by now, who would be confused. */
static void give_back(int signal_number)
{
    if (tcgetpgrp(STDIN_FILENO) == getpgrp())
        tcsetattr(STDIN_FILENO, TCSANOW, &terminal);
    wire_signals_die_of(signal_number);
}

static void catch_signals(void)
{
    static const int ends[] = {SIGTERM, SIGHUP, SIGQUIT};
    struct sigaction action = {.sa_handler = interrupt}; /* no SA_RESTART: reading ends */
    sigaction(SIGINT, &action, NULL);
    tcgetattr(STDIN_FILENO, &terminal);
    action = (struct sigaction){.sa_handler = give_back};
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++)
        sigaction(ends[i], &action, NULL);
}

/* --- printing --------------------------------------------------------------------------------- */

static void add(struct shell *self, const char *text)
{
    wire_write_raw(&self->out, span_text(text));
}

static void flush(struct shell *self)
{
    fwrite(self->out.data, 1, self->out.size, stdout);
    fflush(stdout);
    wire_writer_clear(&self->out);
}

static void add_line(void *argument, const char *line)
{
    struct shell *self = argument;
    show_safe(span_text(line), &self->out);
    add(self, "\n");
}

static bool add_pair(void *context, struct madkv_bytes key, struct madkv_bytes value)
{
    struct shell *self = context;
    add(self, "  ");
    show_listed(key, SHOW_WORDS, &self->out);
    if (!self->keys_only) {
        add(self, " ");
        show_listed(value, SHOW_WORDS, &self->out);
    }
    add(self, "\n");
    flush(self);
    self->pairs++;
    return !interrupted;
}

static void add_answer(struct shell *self, const struct line_call *call, const struct call_answer *answer)
{
    if (call->verb == VERB_SCAN)
        wire_write_format(&self->out, "%zu pair%s%s", self->pairs, self->pairs == 1 ? "" : "s",
                          interrupted ? ", then given up" : "");
    else if (call_has_value(call, answer))
        show_listed(answer->value, SHOW_WORDS, &self->out);
    else if (!show_words(call, answer, &self->out))
        add(self, call_answer_word(call, answer));
}

/* --- the service ------------------------------------------------------------------------------ */

static void open_service(struct shell *self)
{
    const char *problem;
    if (madkv_open(&self->options, &self->kv, &problem) != MADKV_OK)
        wire_say_die(WIRE_EXIT_USAGE, "%s", problem);
}

/* Replaces a handle that has hung up. The new one belongs to the same cluster. */
static void renew_service(struct shell *self)
{
    struct madkv *old = self->kv;
    if (madkv_clone(old, NULL, &self->kv) != MADKV_OK)
        wire_say_die(WIRE_EXIT_FAILED, "out of memory");
    madkv_close(&old);
}

/* From now on Ctrl-C ends a call: the library watches a pipe whose other end the handler closes. */
static void allow_interrupt(const struct shell *self)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot make a pipe: %s", strerror(errno));
    dup3(ends[0], self->options.watched, O_CLOEXEC);
    close(ends[0]);
    hang_up = ends[1];
}

static void end_interrupt(void)
{
    sigset_t interrupts;
    sigemptyset(&interrupts);
    sigaddset(&interrupts, SIGINT);
    sigprocmask(SIG_BLOCK, &interrupts, NULL); /* or the handler might close it, too */
    if (hang_up >= 0)
        close(hang_up);
    hang_up = -1;
    sigprocmask(SIG_UNBLOCK, &interrupts, NULL);
}

static struct call_answer call_watched(struct shell *self, const struct line_call *call)
{
    self->pairs = 0;
    self->keys_only = call->keys_only;
    allow_interrupt(self);
    struct call_answer answer =
        call->verb == VERB_SCAN ? call_scan(self->kv, call, add_pair, self) : call_make(self->kv, &self->options, call, false);
    end_interrupt();
    return answer;
}

static void watch(struct shell *self, const struct line_call *call)
{
    allow_interrupt(self);
    add(self, "watching; Ctrl-C ends\n");
    flush(self);
    watch_run(self->kv, call, SHOW_WORDS, NULL);
    end_interrupt();
    if (!interrupted)
        return;
    add(self, "\n");
    renew_service(self);
}

static void make_call(struct shell *self, const struct line_call *call)
{
    wire_time began = client_clock();
    struct call_answer answer = call_watched(self, call);
    if (answer.outcome == MADKV_OK || (answer.outcome == MADKV_HUNG_UP && call->verb == VERB_SCAN)) {
        add_answer(self, call, &answer);
    } else {
        add(self, "ERROR ");
        add(self,
            answer.outcome == MADKV_HUNG_UP
                ? call_is_read(call->verb) ? "given up" : "given up: it may or may not take effect"
                : answer.problem);
        if (answer.count > 0)
            wire_write_format(&self->out, "; at least %" PRIu64 " keys are deleted", answer.count);
    }
    if (!self->untimed)
        wire_write_format(&self->out, "  (%.1f ms)", (double)(client_clock() - began) / (double)WIRE_MS);
    add(self, "\n");
    if (answer.outcome == MADKV_HUNG_UP)
        renew_service(self);
}

/* --- commands --------------------------------------------------------------------------------- */

static void show_help(struct shell *self);

static void show_status(struct shell *self)
{
    state_list(self->state, add_line, self);
}

static void toggle_timing(struct shell *self)
{
    self->untimed = !self->untimed;
    add(self, self->untimed ? "timing is off\n" : "timing is on\n");
}

static void leave(struct shell *self)
{
    self->ended = true;
}

static const struct command {
    const char *word;                 /* as it is typed; case does not matter */
    const char *usage;                /* for help */
    void (*run)(struct shell *shell); /* NULL: a call */
} COMMANDS[] = {
    {"get", "get k           the value of k, or null", NULL},
    {"put", "put k v         sets k; with --ttl 30 it expires after 30 seconds", NULL},
    {"swap", "swap k v        sets k; the value before, or null", NULL},
    {"delete", "delete k        removes k; delete --prefix P removes all keys that begin so", NULL},
    {"cas", "cas k old new   sets k to new if its value is old", NULL},
    {"create", "create k v      sets k if there is no such key", NULL},
    {"incr", "incr k [n]      adds n, or 1, to the whole number that k is; the sum", NULL},
    {"where", "where k         the partition that owns k, and its leader", NULL},
    {"scan", "scan from to    all pairs with from <= key <= to, in byte order or --reverse", NULL},
    {"watch", "watch k         the pair, and then each change of it, until Ctrl-C", NULL},
    {"status", "status          the nodes and what they do", show_status},
    {"timing", "timing          shows how long calls take, or not", toggle_timing},
    {"help", "help            this", show_help},
    {"exit", "exit, Ctrl-D    leave; Ctrl-C gives up a call that waits", leave},
    {"quit", NULL, leave},
};

enum { COMMAND_COUNT = sizeof COMMANDS / sizeof COMMANDS[0] };

static void show_help(struct shell *self)
{
    for (int i = 0; i < COMMAND_COUNT; i++) {
        if (COMMANDS[i].usage != NULL)
            add_line(self, COMMANDS[i].usage);
    }
    add(self,
        "scan and watch alone show all pairs; --prefix P, --limit N and --keys show less of them.\n"
        "cas and create take --ttl, too; --ttl 0 means no expiry.\n"
        "Words are separated by blanks; 'quotes', \"quotes\" and backslashes do what they do in a\n"
        "shell, so put k 'two words' and put k '' are fine. Bytes that a terminal must not get are\n"
        "shown as \\xNN.\n");
}

/* The command that is all there is on the line, or NULL. */
static const struct command *find_command(const char *text)
{
    char word[16], rest;
    if (sscanf(text, "%15s %c", word, &rest) != 1)
        return NULL;
    for (int i = 0; i < COMMAND_COUNT; i++) {
        if (COMMANDS[i].run != NULL && strcasecmp(word, COMMANDS[i].word) == 0)
            return &COMMANDS[i];
    }
    return NULL;
}

static void do_line(struct shell *self, const char *text)
{
    const struct command *command = find_command(text);
    if (command != NULL) {
        command->run(self);
        return;
    }
    size_t size = strlen(text);
    uint8_t *bytes = wire_alloc(size + 1);
    memcpy(bytes, text, size);
    line_raise_word(bytes, size);
    struct line line = line_parse_quoted(bytes, size);
    if (line.kind == LINE_CALL)
        make_call(self, &line.call);
    else if (line.kind == LINE_WATCH)
        watch(self, &line.call);
    else if (line.kind == LINE_STOP)
        self->ended = true;
    else if (line.kind == LINE_ERROR)
        add_line(self, line.problem);
    free(bytes);
}

/* --- libedit ---------------------------------------------------------------------------------- */

static char *prompt_of(EditLine *editor)
{
    struct shell *self;
    el_get(editor, EL_CLIENTDATA, &self);
    return self->prompt;
}

/* Reads a typed character as libedit would, but keeps the handle's topology current while it waits. Returns 1; 0 at the end
 * of the input; -1 after a signal or an error. */
static int read_character(EditLine *editor, wchar_t *character)
{
    struct shell *self;
    mbstate_t state = {0};
    el_get(editor, EL_CLIENTDATA, &self);
    for (;;) {
        char byte;
        ssize_t size = call_await_input(self->kv, STDIN_FILENO) && !interrupted ? read(STDIN_FILENO, &byte, 1) : -1;
        if (size == 0 || (size < 0 && (interrupted || (errno != EINTR && errno != EAGAIN)))) {
            *character = L'\0';
            return (int)size;
        }
        size_t used = size < 0 ? (size_t)-2 : mbrtowc(character, &byte, 1, &state);
        if (used == (size_t)-1) { /* the bytes before it are dropped, and it may begin a character */
            state = (mbstate_t){0};
            used = mbrtowc(character, &byte, 1, &state);
        }
        if (used == (size_t)-1)
            state = (mbstate_t){0};
        if (used <= 1)
            return 1;
    }
}

/* Completes the first word if only one command begins like it. */
static unsigned char complete(EditLine *editor, int key)
{
    const LineInfo *line = el_line(editor);
    size_t size = (size_t)(line->cursor - line->buffer);
    const char *found = NULL;
    (void)key;
    for (int i = 0; i < COMMAND_COUNT; i++) {
        if (size == 0 || strncasecmp(COMMANDS[i].word, line->buffer, size) != 0)
            continue;
        if (found != NULL)
            return CC_ERROR; /* more than one */
        found = COMMANDS[i].word;
    }
    if (found == NULL || el_insertstr(editor, found + size) != 0 || el_insertstr(editor, " ") != 0)
        return CC_ERROR;
    return CC_REFRESH;
}

/* Fills self->path and makes the directories it needs. */
static void find_history(struct shell *self)
{
    const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
    if (state != NULL && state[0] == '/')
        snprintf(self->path, PATH_BYTES, "%s/madkv/history", state);
    else if (home != NULL && home[0] == '/')
        snprintf(self->path, PATH_BYTES, "%s/.local/state/madkv/history", home);
    for (char *at = self->path; *at != '\0'; at++) {
        if (*at != '/' || at == self->path)
            continue;
        *at = '\0';
        if (mkdir(self->path, 0700) != 0 && errno != EEXIST)
            at = strcpy(self->path, ""); /* nowhere to keep it */
        else
            *at = '/';
        if (self->path[0] == '\0')
            return;
    }
}

static void begin_editing(struct shell *self)
{
    HistEvent event;
    self->editor = el_init("madkv", stdin, stdout, stderr);
    self->history = history_init();
    if (self->editor == NULL || self->history == NULL)
        wire_say_die(WIRE_EXIT_FAILED,
                     "this terminal cannot be edited on: use a pipe, or one call");
    el_set(self->editor, EL_CLIENTDATA, self);
    el_set(self->editor, EL_PROMPT, prompt_of);
    el_wset(self->editor, EL_GETCFN, read_character);
    el_set(self->editor, EL_EDITOR, "emacs");
    history(self->history, &event, H_SETSIZE, HISTORY_LINES);
    history(self->history, &event, H_SETUNIQUE, 1);
    el_set(self->editor, EL_HIST, history, self->history);
    /* el_set would copy both names and lose the copies. */
    el_wset(self->editor, EL_ADDFN, L"madkv-complete", L"completes a command", complete);
    el_set(self->editor, EL_BIND, "\t", "madkv-complete", NULL);
    /* Ctrl-D that was typed before the prompt was there: the terminal has made a NUL of it. */
    el_set(self->editor, EL_BIND, "^@", "em-delete-or-list", NULL);
    find_history(self);
    if (self->path[0] != '\0')
        history(self->history, &event, H_LOAD, self->path);
}

/* After each line: who closes the terminal's window does not say exit. */
static void keep_history(struct shell *self)
{
    HistEvent event;
    mode_t before = umask(077);
    if (self->path[0] != '\0' && history(self->history, &event, H_SAVE, self->path) != -1)
        chmod(self->path, 0600); /* it may have been there, more open */
    umask(before);
}

static void end_editing(struct shell *self)
{
    history_end(self->history);
    el_end(self->editor);
}

/* --- the loop --------------------------------------------------------------------------------- */

static void make_prompt(struct shell *self)
{
    char state[STATE_TEXT_BYTES];
    snprintf(self->prompt, sizeof self->prompt, "madkv %s> ", state_ask(self->state, state));
}

/* One line: read, kept, done. */
static void take_line(struct shell *self)
{
    HistEvent event;
    int size = 0;
    make_prompt(self);
    interrupted = 0;
    const char *typed = el_gets(self->editor, &size);
    if (typed == NULL || size <= 0) {
        add(self, "\n");
        self->ended = !interrupted; /* Ctrl-C drops the line, the end of the input ends all */
        if (interrupted)
            el_reset(self->editor);
        return;
    }
    char *text = wire_alloc((size_t)size + 1);
    memcpy(text, typed, (size_t)size);
    text[size] = '\0';
    text[strcspn(text, "\r\n")] = '\0';
    if (text[strspn(text, " \t")] != '\0') {
        history(self->history, &event, H_ENTER, text);
        keep_history(self);
    }
    interrupted = 0;
    do_line(self, text);
    free(text);
}

int shell_run(const struct madkv_options *options)
{
    struct shell self = {.options = *options};
    catch_signals();
    setlocale(LC_CTYPE, ""); /* what is typed may be UTF-8 */
    self.options.watch = true;
    self.options.watched = open("/dev/null", O_RDONLY | O_CLOEXEC); /* a place for pipes */
    if (self.options.watched < 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot open /dev/null: %s", strerror(errno));
    open_service(&self);
    self.state = state_new(self.kv);
    begin_editing(&self);
    while (!self.ended) {
        take_line(&self);
        flush(&self);
    }
    end_editing(&self);
    state_free(&self.state);
    madkv_close(&self.kv);
    close(self.options.watched);
    wire_writer_free(&self.out);
    return WIRE_EXIT_OK;
}
