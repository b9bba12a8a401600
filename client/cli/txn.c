#include "client/cli/txn.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/cli/txn_range.h"
#include "wire/kv/check.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"
#include "wire/cli/words.h"

enum {
    INPUT_BYTES_MAX = 8 * 1024 * 1024, /* more than the largest transaction takes with escapes */
    SHOWN_BYTES = 60,                  /* of a wrong line, in the message */
};

struct txn {
    enum show_form form;      /* of the input and the answers */
    struct wire_writer input; /* all of stdin; keys and values point into it */
    size_t line;              /* the number of the line at hand */
    struct madkv_guard guards[MADKV_TRANSACTION_MAX];   /* the conditions */
    size_t guard_lines[MADKV_TRANSACTION_MAX];          /* where each stands */
    size_t guard_count;                                 /* how many */
    struct madkv_effect effects[MADKV_TRANSACTION_MAX]; /* the calls */
    struct line_call calls[MADKV_TRANSACTION_MAX];      /* the same, as they are shown */
    size_t effect_lines[MADKV_TRANSACTION_MAX];         /* where each stands */
    size_t effect_count;                                /* how many */
    struct madkv_range_room guard_rooms[MADKV_TRANSACTION_MAX], effect_rooms[MADKV_TRANSACTION_MAX];
    bool is_complete; /* `commit` was read */
};

/* --- reading ---------------------------------------------------------------------------------- */

static void read_input(struct txn *self)
{
    static uint8_t piece[64 * 1024];
    struct wire_text text = {0};
    ssize_t size;
    if (isatty(STDIN_FILENO))
        wire_say("type conditions and calls, then commit and Ctrl-D; --help lists them");
    while ((size = read(STDIN_FILENO, piece, sizeof piece)) != 0) {
        if (size < 0 && errno != EINTR)
            wire_say_die(WIRE_EXIT_FAILED, "cannot read stdin: %s", strerror(errno));
        if (size > 0)
            wire_text_take(&text, span_of(piece, (size_t)size), &self->input);
        if (self->input.size > INPUT_BYTES_MAX)
            wire_say_die(WIRE_EXIT_USAGE, "given over 8 MiB on stdin, expected one transaction");
    }
    wire_text_end(&text, &self->input);
}

/* The next three return NULL, or what is wrong with the line. */
static const char *add_condition(struct txn *self, const struct span *words, size_t count)
{
    static const char *const names[] = {[MADKV_ABSENT] = "absent",
                                        [MADKV_PRESENT] = "present",
                                        [MADKV_HAS_VERSION] = "version",
                                        [MADKV_HAS_VALUE] = "value"};
    static const char usage[] =
        "expected if absent k, if present k, if value k v, if version k n or if range TOKEN";
    size_t kind = 0;
    int64_t version = 0;
    if (count < 3)
        return usage;
    if (self->guard_count == MADKV_TRANSACTION_MAX)
        return "a transaction has at most 1024 conditions";
    self->guard_lines[self->guard_count] = self->line;
    if (count == 3 && line_is_word(words[1], "range")) {
        const size_t at = self->guard_count++;
        bool is_token = txn_range_parse(words[2], &self->guard_rooms[at], &self->guards[at]);
        return is_token ? NULL : "expected a token as a scan in txn prints it";
    }
    while (kind <= MADKV_HAS_VALUE && !line_is_word(words[1], names[kind]))
        kind++;
    if (kind > MADKV_HAS_VALUE || count != (kind < MADKV_HAS_VERSION ? 3 : 4))
        return usage;
    if (!wire_kv_key_ok(words[2]))
        return "a key is 1 to 511 bytes";
    if (kind == MADKV_HAS_VERSION && (!wire_number_parse(words[3], &version) || version < 0))
        return "expected a version as get prints it with -w json";
    const struct span value = kind == MADKV_HAS_VALUE ? words[3] : span_of(NULL, 0);
    self->guards[self->guard_count++] = (struct madkv_guard){.kind = (enum madkv_guard_kind)kind,
                                                             .key = words[2].data,
                                                             .key_size = words[2].size,
                                                             .version = (uint64_t)version,
                                                             .value = value.data,
                                                             .value_size = value.size};
    return NULL;
}

static const char *add_call(struct txn *self, struct span *words, size_t count)
{
    static const struct {
        const char *word;
        enum madkv_effect_kind kind;
    } calls[] = {{"put", MADKV_DO_PUT},
                 {"delete", MADKV_DO_DELETE},
                 {"incr", MADKV_DO_ADD},
                 {"get", MADKV_DO_GET},
                 {"scan", MADKV_DO_SCAN}};
    const size_t call_count = sizeof calls / sizeof calls[0];
    size_t index = 0;
    while (index < call_count && !line_is_word(words[0], calls[index].word))
        index++;
    if (index == call_count)
        return "expected if, put, delete, incr, get, scan or commit";
    const struct line line = line_of_typed_words(words, count);
    const struct line_call *call = &line.call;
    if (line.kind != LINE_CALL)
        return line.problem;
    if (call->verb == VERB_DELETE && call->prefix.size > 0)
        return "a transaction deletes single keys, not a prefix";
    if (self->effect_count == MADKV_TRANSACTION_MAX)
        return "a transaction has at most 1024 calls";
    self->effect_lines[self->effect_count] = self->line;
    self->calls[self->effect_count] = *call;
    if (call->verb == VERB_SCAN) {
        const struct madkv_range range = call_range(call);
        const size_t at = self->effect_count++;
        self->effects[at] = madkv_range_effect(&range, call->reverse, &self->effect_rooms[at]);
        return NULL;
    }
    self->effects[self->effect_count++] =
        (struct madkv_effect){.kind = calls[index].kind,
                              .key = call->key.data,
                              .key_size = call->key.size,
                              .value = call->value.data,
                              .value_size = call->value.size,
                              .amount = call->verb == VERB_INCR ? call->amount : 0,
                              .life_ms = call->verb == VERB_INCR ? MADKV_KEEP : call->life_ms};
    return NULL;
}

static const char *add_line(struct txn *self, uint8_t *bytes, size_t size)
{
    struct span words[LINE_WORDS_MAX];
    size_t count;
    line_raise_word(bytes, size);
    const char *problem = self->form == SHOW_ESCAPED
                              ? line_split_escaped(bytes, size, words, &count)
                              : line_split_quoted(bytes, size, words, &count);
    if (problem != NULL || count == 0)
        return problem;
    if (self->is_complete)
        return "expected nothing behind commit";
    if (line_is_word(words[0], "commit")) {
        self->is_complete = true;
        return count == 1 ? NULL : "commit takes nothing";
    }
    return line_is_word(words[0], "if") ? add_condition(self, words, count)
                                        : add_call(self, words, count);
}

/* Ends the program at the first line that is wrong. */
static void parse_input(struct txn *self)
{
    for (size_t at = 0; at < self->input.size;) {
        char given[SHOWN_BYTES + 1];
        uint8_t *bytes = self->input.data + at;
        const uint8_t *end = memchr(bytes, '\n', self->input.size - at);
        size_t size = end == NULL ? self->input.size - at : (size_t)(end - bytes);
        snprintf(given, sizeof given, "%.*s", (int)size, (const char *)bytes);
        self->line++;
        const char *problem = add_line(self, bytes, size);
        if (problem != NULL)
            wire_say_die(WIRE_EXIT_USAGE, "line %zu: given '%s': %s; nothing was changed",
                         self->line, given, problem);
        at += size + 1;
    }
    if (!self->is_complete)
        wire_say_die(WIRE_EXIT_USAGE,
                     "stdin ended early, expected commit as its last line; nothing was changed");
}

/* --- answering -------------------------------------------------------------------------------- */

/* Nothing is printed yet, so no script takes a part of a range for all of it. */
static struct call_answer next_answer(const struct txn *self, struct madkv *kv, size_t index)
{
    struct madkv_item item = {0};
    madkv_next_item(kv, &item);
    if (self->calls[index].verb == VERB_SCAN &&
        !txn_range_is_whole(&self->calls[index], item.value))
        wire_say_die(WIRE_EXIT_FAILED,
                     "line %zu: the range is too large for one answer of at most 2 MiB and 20,000 "
                     "keys; give --limit or --keys",
                     self->effect_lines[index]);
    return (struct call_answer){.found = item.found, .version = item.version, .value = item.value};
}

static void add_lines(const struct txn *self, struct madkv *kv, bool is_committed,
                      struct wire_writer *out)
{
    wire_write_text(out, is_committed ? "committed\n" : "not_committed\n");
    for (size_t i = 0; is_committed && i < self->effect_count; i++) {
        struct call_answer answer = next_answer(self, kv, i);
        if (self->calls[i].verb != VERB_SCAN)
            show_listed_line(&self->calls[i], &answer, self->form, out);
        else
            txn_range_lines(&self->calls[i], answer.value, self->form, out);
    }
}

/* failed_line: of the condition or call that stopped the transaction; 0: none did. */
static void add_json(const struct txn *self, struct madkv *kv, const struct call_answer *whole,
                     size_t failed_line, struct wire_writer *out)
{
    struct json json = {.out = out};
    json_open(&json, '{');
    json_text_member(&json, "call", "TXN");
    show_json_outcome(&json, whole);
    if (whole->outcome == MADKV_OK)
        json_bool_member(&json, "committed", whole->is_set);
    if (failed_line != 0)
        json_number_member(&json, "line", failed_line);
    if (whole->is_set) {
        json_open_member(&json, "results", '[');
        for (size_t i = 0; i < self->effect_count; i++) {
            struct call_answer answer = next_answer(self, kv, i);
            if (self->calls[i].verb != VERB_SCAN)
                show_json_call(&json, &self->calls[i], &answer);
            else
                txn_range_json(&self->calls[i], answer.value, &json);
        }
        json_close(&json, ']');
    }
    json_close(&json, '}');
    wire_write_text(out, "\n");
}

/* Says on stderr why the transaction was not committed, and notes it in *whole. Returns the line. */
static size_t explain(const struct txn *self, struct madkv_checked checked,
                      struct call_answer *whole)
{
    const bool is_condition = checked.end == MADKV_NOT_HELD;
    const size_t line = (is_condition ? self->guard_lines : self->effect_lines)[checked.which];
    whole->outcome = is_condition ? MADKV_OK : MADKV_FAILED;
    whole->problem = call_end_text(checked.end);
    wire_say("line %zu: %s; nothing was changed", line, whole->problem);
    return line;
}

static int status_of(const struct call_answer *whole)
{
    if (whole->outcome == MADKV_OK)
        return whole->is_set ? WIRE_EXIT_OK : WIRE_EXIT_ABSENT;
    if (whole->outcome == MADKV_INVALID)
        return WIRE_EXIT_USAGE;
    return whole->outcome == MADKV_FAILED ? WIRE_EXIT_FAILED : WIRE_EXIT_UNKNOWN;
}

static int commit(const struct txn *self, struct madkv *kv)
{
    struct madkv_checked checked;
    struct wire_writer out = {0};
    size_t failed_line = 0;
    struct call_answer whole = {.outcome = madkv_check(kv, self->guards, self->guard_count,
                                                       self->effects, self->effect_count, &checked),
                                .problem = madkv_problem(kv)};
    if (whole.outcome != MADKV_OK)
        wire_say("%s", whole.problem);
    else if (checked.end != MADKV_HELD)
        failed_line = explain(self, checked, &whole);
    else
        whole.is_set = true;
    if (self->form == SHOW_JSON)
        add_json(self, kv, &whole, failed_line, &out);
    else if (whole.outcome == MADKV_OK)
        add_lines(self, kv, whole.is_set, &out);
    bool is_printed = wire_print(wire_writer_span(&out));
    wire_writer_free(&out);
    if (is_printed || !whole.is_set)
        return status_of(&whole);
    wire_say("committed, but cannot write the answers to stdout");
    return WIRE_EXIT_UNKNOWN; /* not FAILED, after which a script may repeat the transaction */
}

int txn_run(struct madkv *kv, enum show_form form)
{
    static struct txn self; /* too large for the stack */
    self.form = form;
    read_input(&self);
    parse_input(&self);
    int status = commit(&self, kv);
    wire_writer_free(&self.input);
    return status;
}
