#include "client/cli/once.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "client/cli/dump.h"
#include "client/cli/dump_share.h"
#include "client/cli/holders.h"
#include "client/cli/line.h"
#include "client/cli/list.h"
#include "client/cli/lock_command.h"
#include "client/cli/show.h"
#include "client/cli/txn.h"
#include "client/cli/watch.h"
#include "client/net/service.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

enum {
    WORDS_MAX = 5, /* one more than any call has */
};

static void add_answer(const struct line_call *call, const struct call_answer *answer, enum show_form form,
                       struct wire_writer *out)
{
    if (form == SHOW_WORDS && show_words(call, answer, out)) {
        wire_write_text(out, "\n");
    } else if (call->prefix.size > 0) {
        wire_write_format(out, "%" PRIu64 "\n", answer->count);
    } else if (call_has_value(call, answer)) {
        show_field(span_of(answer->value.data, answer->value.size), form, out);
        wire_write_raw(out, span_text(form == SHOW_RAW ? "" : "\n"));
    } else if (call->verb != VERB_GET && call->verb != VERB_SWAP) {
        wire_write_raw(out, span_text(call_answer_word(call, answer)));
        wire_write_raw(out, span_text("\n"));
    }
}

static int status_of(const struct line_call *call, const struct call_answer *answer)
{
    if (answer->outcome == MADKV_UNKNOWN || (answer->outcome == MADKV_HUNG_UP && !call_is_read(call->verb)))
        return WIRE_EXIT_UNKNOWN;
    if (answer->outcome != MADKV_OK)
        return WIRE_EXIT_FAILED;
    bool is_refused = (call->verb == VERB_GET && !answer->found) ||
                      (call->verb == VERB_WHERE && !answer->found) ||
                      ((call->verb == VERB_CAS || call->verb == VERB_CREATE) && !answer->is_set);
    return is_refused ? WIRE_EXIT_ABSENT : WIRE_EXIT_OK;
}

/* A word alone may be all of a line; else keys and values are as they were given. */
static struct line parse(int count, char **words, struct wire_writer *first)
{
    struct span fields[WORDS_MAX];
    wire_write_raw(first, span_text(strcasecmp(words[0], "count") == 0 ? "scan" : words[0]));
    line_raise_word(first->data, first->size);
    if (count == 1 && span_equal(wire_writer_span(first), span_text(line_word(VERB_SCAN))))
        return (struct line){.kind = LINE_CALL, .call.verb = VERB_SCAN};
    fields[0] = wire_writer_span(first);
    for (int i = 1; i < count && i < WORDS_MAX; i++)
        fields[i] = span_text(words[i]);
    struct line line = line_of_words(fields, (size_t)count);
    return count == 1 && line.unknown ? line_parse(fields[0]) : line;
}

/* The value is all that stdin holds. */
static struct span read_value(struct wire_writer *value)
{
    static uint8_t piece[64 * 1024];
    ssize_t size;
    while ((size = read(STDIN_FILENO, piece, sizeof piece)) != 0) {
        if (size < 0 && errno != EINTR)
            wire_say_die(WIRE_EXIT_FAILED, "cannot read the value from stdin: %s", strerror(errno));
        if (size > 0)
            wire_write_raw(value, span_of(piece, (size_t)size));
        if (value->size > WIRE_VALUE_BYTES_MAX)
            wire_say_die(WIRE_EXIT_USAGE, "the value on stdin is longer than 1 MiB");
    }
    return wire_writer_span(value);
}

static int make(struct madkv *kv, const struct line_call *call, const struct once_flags *flags)
{
    const enum show_form form = flags->form;
    struct wire_writer out = {0};
    struct call_answer answer = call_make(kv, flags->options, call, form == SHOW_JSON);
    int status = status_of(call, &answer);
    if (form == SHOW_JSON)
        show_json(call, &answer, &out);
    else if (answer.outcome == MADKV_OK)
        add_answer(call, &answer, form, &out);
    if (answer.outcome != MADKV_OK && answer.count > 0)
        wire_say("deleted %" PRIu64 " keys, and then: %s", answer.count, answer.problem);
    else if (answer.outcome != MADKV_OK && answer.outcome != MADKV_HUNG_UP)
        wire_say("%s", answer.problem);
    if (!wire_print(wire_writer_span(&out)) && status != WIRE_EXIT_UNKNOWN)
        status = WIRE_EXIT_FAILED;
    wire_writer_free(&out);
    return status;
}

static int copy(struct madkv *kv, int count, char **words, const struct once_flags *flags, bool loads)
{
    const struct line_call scan = {.verb = VERB_SCAN,
                                   .prefix = span_text(flags->prefix == NULL ? "" : flags->prefix)};
    const char *path = count > 1 && strcmp(words[1], "-") != 0 ? words[1] : NULL;
    if (count > 2)
        wire_say_die(WIRE_EXIT_USAGE, "given '%s', expected nothing behind the file of %s", words[2], words[0]);
    if (flags->at_once)
        return dump_run_at_once(flags->options->manager_addrs, flags->prefix, flags->lives, path);
    return loads ? load_run(kv, path, flags->line) : dump_run(kv, flags->options, &scan, flags->lives, path);
}

static int watch(struct madkv *kv, int count, char **words, const struct once_flags *flags)
{
    struct line_call call = {.limit = flags->limit, .keys_only = flags->keys_only};
    if (count > 2)
        wire_say_die(WIRE_EXIT_USAGE, "given '%s', expected nothing behind the key of watch", words[2]);
    if (count == 2 && flags->prefix != NULL)
        wire_say_die(WIRE_EXIT_USAGE, "given the key '%s' and --prefix, expected one of the two", words[1]);
    call.key = span_text(count == 2 ? words[1] : "");
    call.prefix = span_text(flags->prefix == NULL ? "" : flags->prefix);
    if (call.prefix.size > WIRE_KEY_BYTES_MAX || (count == 2 && !wire_kv_key_ok(call.key)))
        wire_say_die(WIRE_EXIT_USAGE, "given %zu bytes, expected a key of 1 to 511, or a prefix of at most 511",
                     call.key.size + call.prefix.size);
    return watch_run(kv, &call, flags->form, flags->place);
}

static int delete_prefix(struct madkv *kv, int count, char **words, const struct once_flags *flags)
{
    const struct line_call call = {.verb = VERB_DELETE, .prefix = span_text(flags->prefix)};
    if (count > 1)
        wire_say_die(WIRE_EXIT_USAGE, "given the key '%s' and --prefix, expected one of the two", words[1]);
    if (!wire_kv_key_ok(call.prefix))
        wire_say_die(WIRE_EXIT_USAGE, "--prefix: given %zu bytes, expected 1 to 511", call.prefix.size);
    return make(kv, &call, flags);
}

static int transact(struct madkv *kv, int count, char **words, const struct once_flags *flags)
{
    if (count > 1)
        wire_say_die(WIRE_EXIT_USAGE, "given '%s', expected nothing behind txn: it reads stdin", words[1]);
    return txn_run(kv, flags->form);
}

int once_hold(int count, char **words, const struct once_flags *flags)
{
    const bool is_lock = strcasecmp(words[0], "lock") == 0;
    const int before_command = is_lock ? 2 : 3;
    const char *key = is_lock ? "name" : "key";
    if (count <= before_command)
        wire_say_die(WIRE_EXIT_USAGE, "given no %s, expected %s -- COMMAND",
                     count == before_command ? "command" : count == 1 ? key : "value",
                     is_lock ? "lock NAME" : "lease KEY VALUE");
    const char *value = !is_lock ? words[2] : flags->holder != NULL ? flags->holder : "";
    const struct madkv_leasing what = {.key = words[1],
                                       .key_size = strlen(words[1]),
                                       .value = value,
                                       .value_size = strlen(value),
                                       .ttl_ms = flags->life_ms,
                                       .is_lock = is_lock,
                                       .has_limit = flags->tries_once || flags->options->timeout_ms > 0,
                                       .wait_ms = flags->tries_once ? 0 : flags->options->timeout_ms};
    return lock_command_run(flags->options, &what, words + before_command);
}

static int holders(struct madkv *kv, int count, char **words, const struct once_flags *flags)
{
    if (count != 2)
        wire_say_die(WIRE_EXIT_USAGE, "given %d names, expected holders NAME", count - 1);
    return holders_run(kv, words[1], flags->form, flags->limit);
}

/* Servers that were named without their managers may be one partition of several. */
static int scan_all(struct madkv *kv, const struct line_call *call, bool counts, const struct once_flags *flags)
{
    struct dump_share share = {0};
    if (flags->options->server_addrs != NULL)
        client_service_call_partition(kv, 0); /* list its keys, and then say what is missing */
    int status = (counts ? list_count : list_run)(kv, call, flags->form);
    if (status != WIRE_EXIT_OK || flags->options->server_addrs == NULL)
        return status;
    const char *problem = dump_share_find(kv, flags->options, &share);
    if (problem == NULL)
        return dump_share_judge(&share);
    wire_say("the list may lack the keys of other partitions: %s", problem);
    return WIRE_EXIT_FAILED;
}

int once_run(struct madkv *kv, int count, char **words, const struct once_flags *flags)
{
    struct wire_writer first = {0}, value = {0};
    bool loads = strcasecmp(words[0], "load") == 0;
    if (loads || strcasecmp(words[0], "dump") == 0)
        return copy(kv, count, words, flags, loads);
    if (strcasecmp(words[0], "watch") == 0)
        return watch(kv, count, words, flags);
    if (strcasecmp(words[0], "delete") == 0 && flags->prefix != NULL)
        return delete_prefix(kv, count, words, flags);
    if (strcasecmp(words[0], "txn") == 0)
        return transact(kv, count, words, flags);
    if (strcasecmp(words[0], "holders") == 0)
        return holders(kv, count, words, flags);
    const bool counts = strcasecmp(words[0], "count") == 0;
    if (counts && count != 1 && count != 3)
        wire_say_die(WIRE_EXIT_USAGE, "given '%s', expected count with two keys or none, or with --prefix", words[count - 1]);
    struct line line = parse(count, words, &first);
    if (line.kind == LINE_ERROR && !line.unknown)
        wire_say_die(WIRE_EXIT_USAGE, "%s", line.problem);
    if (line.kind != LINE_CALL)
        wire_say_die(WIRE_EXIT_USAGE,
                     "given '%s', expected get, put, swap, delete, scan, cas, create, incr, where, watch, txn, lock, "
                     "lease, holders, count, dump or load, as in get k",
                     words[0]);
    bool is_scan = line.call.verb == VERB_SCAN;
    if (!is_scan && span_equal(line.call.value, span_text("-")))
        line.call.value = read_value(&value);
    if (flags->prefix != NULL)
        line.call.prefix = span_text(flags->prefix);
    line.call.limit = flags->limit;
    line.call.keys_only = flags->keys_only;
    line.call.reverse = flags->reverse;
    line.call.life_ms = flags->life_ms;
    int status = is_scan ? scan_all(kv, &line.call, counts, flags) : make(kv, &line.call, flags);
    wire_writer_free(&first);
    wire_writer_free(&value);
    return status;
}
