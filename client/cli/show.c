#include "client/cli/show.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/line.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"
#include "wire/cli/words.h"

static struct span span_of_bytes(struct madkv_bytes bytes)
{
    return span_of(bytes.data, bytes.size);
}

/* --- the line protocol ------------------------------------------------------------------------ */

typedef void field_shower(struct madkv_bytes bytes, enum show_form form, struct wire_writer *out);

static void add_field(struct madkv_bytes bytes, enum show_form form, struct wire_writer *out)
{
    show_field(span_of_bytes(bytes), form, out);
}

static void add_line(const struct line_call *call, const struct call_answer *answer, enum show_form form,
                     field_shower *show, struct wire_writer *out)
{
    wire_write_text(out, line_word(call->verb));
    wire_write_text(out, " ");
    show((struct madkv_bytes){(const char *)call->key.data, call->key.size}, form, out);
    wire_write_text(out, " ");
    if (call_has_value(call, answer))
        show(answer->value, form, out);
    else
        wire_write_text(out, call_answer_word(call, answer));
    wire_write_text(out, "\n");
}

void show_line(const struct line_call *call, const struct call_answer *answer, enum show_form form,
               struct wire_writer *out)
{
    add_line(call, answer, form, add_field, out);
}

/* --- lists ------------------------------------------------------------------------------------ */

void show_listed(struct madkv_bytes bytes, enum show_form form, struct wire_writer *out)
{
    static bool has_explained;
    if (show_fits(bytes, form)) {
        add_field(bytes, form, out);
    } else if (form == SHOW_SAFE || form == SHOW_WORDS) {
        wire_write_text(out, "'");
        add_field(bytes, form, out);
        wire_write_text(out, "'");
    } else {
        if (!has_explained)
            wire_say("keys and values that are empty or have white space or NUL bytes are shown with escapes; "
                     "programs should use -w escaped or -w json");
        has_explained = true;
        add_field(bytes, SHOW_ESCAPED, out);
    }
}

void show_listed_line(const struct line_call *call, const struct call_answer *answer, enum show_form form,
                      struct wire_writer *out)
{
    add_line(call, answer, form, show_listed, out);
}

/* --- words ------------------------------------------------------------------------------------ */

bool show_words(const struct line_call *call, const struct call_answer *answer, struct wire_writer *out)
{
    if (call->verb == VERB_DELETE && call->prefix.size > 0)
        wire_write_format(out, "deleted %" PRIu64 " key%s", answer->count, answer->count == 1 ? "" : "s");
    else if (call->verb == VERB_DELETE)
        wire_write_text(out, answer->found ? "deleted" : "no such key");
    else if (call->verb == VERB_PUT)
        wire_write_text(out, answer->found ? "stored, replacing the old value" : "stored as a new key");
    else
        return false;
    if (call->life_ms != MADKV_EVER)
        wire_write_format(out, "; expires in %.13g s", (double)call->life_ms / 1000);
    return true;
}

/* --- JSON ------------------------------------------------------------------------------------- */

static void add_bytes(struct json *json, const char *name, struct span bytes)
{
    char full[32];
    struct wire_writer hex = {0};
    if (json_is_utf8(bytes)) {
        json_name(json, span_text(name));
        json_utf8(json, bytes);
        return;
    }
    for (size_t i = 0; i < bytes.size; i++) {
        char digits[3];
        snprintf(digits, sizeof digits, "%02x", bytes.data[i]);
        wire_write_text(&hex, digits);
    }
    snprintf(full, sizeof full, "%s_hex", name);
    json_name(json, span_text(full));
    json_text(json, wire_writer_span(&hex));
    wire_writer_free(&hex);
}

static void add_found(struct json *json, const struct line_call *call, const struct call_answer *answer)
{
    if (call->verb == VERB_CAS || call->verb == VERB_CREATE)
        json_bool_member(json, call->verb == VERB_CAS ? "swapped" : "created", answer->is_set);
    json_bool_member(json, "found", answer->found);
    if (call_has_value(call, answer))
        add_bytes(json, "value", span_of_bytes(answer->value));
    else if (call->verb == VERB_GET || call->verb == VERB_SWAP)
        json_text_member(json, "value", NULL);
    if (answer->version != 0)
        json_number_member(json, "version", answer->version);
}

/* text: empty where there is none. */
static void add_text(struct json *json, const char *name, const char *text)
{
    json_text_member(json, name, text[0] == '\0' ? NULL : text);
}

static void add_place(struct json *json, const struct where_place *place)
{
    add_text(json, "partition", place->partition);
    add_text(json, "leader", place->leader);
    add_text(json, "address", place->address);
}

static void begin_json(struct json *json, const struct line_call *call)
{
    json_open(json, '{');
    json_text_member(json, "call", line_word(call->verb));
    if (call->verb != VERB_SCAN && call->prefix.size == 0)
        add_bytes(json, "key", call->key);
}

void show_json_outcome(struct json *json, const struct call_answer *answer)
{
    json_text_member(json, "outcome", answer->outcome == MADKV_OK        ? "ok"
                                      : answer->outcome == MADKV_UNKNOWN ? "unknown"
                                                                         : "failed");
    if (answer->outcome != MADKV_OK)
        json_text_member(json, "problem", answer->problem);
}

void show_json_call(struct json *json, const struct line_call *call, const struct call_answer *answer)
{
    begin_json(json, call);
    show_json_outcome(json, answer);
    if (call->prefix.size > 0) {
        add_bytes(json, "prefix", call->prefix);
        json_number_member(json, "deleted", answer->count);
    } else if (answer->outcome == MADKV_OK && call->verb == VERB_WHERE) {
        add_place(json, &answer->place);
    } else if (answer->outcome == MADKV_OK) {
        add_found(json, call, answer);
    }
    json_close(json, '}');
}

void show_json(const struct line_call *call, const struct call_answer *answer, struct wire_writer *out)
{
    show_json_call(&(struct json){.out = out}, call, answer);
    wire_write_text(out, "\n");
}

void show_json_scan(struct json *json, const struct line_call *call)
{
    begin_json(json, call);
    if (call->key.size > 0)
        add_bytes(json, "from", call->key);
    if (call->value.size > 0)
        add_bytes(json, "to", call->value);
    if (call->prefix.size > 0)
        add_bytes(json, "prefix", call->prefix);
}

void show_json_pair(struct json *json, struct madkv_bytes key, const struct madkv_bytes *value)
{
    json_open(json, '{');
    add_bytes(json, "key", span_of_bytes(key));
    if (value != NULL)
        add_bytes(json, "value", span_of_bytes(*value));
    json_close(json, '}');
}

void show_json_scan_end(struct json *json, const struct call_answer *answer)
{
    show_json_outcome(json, answer);
    json_close(json, '}');
    wire_write_text(json->out, "\n");
}

/* --- events ----------------------------------------------------------------------------------- */

static const struct {
    const char *word, *name; /* in a line, in JSON */
} EVENTS[] = {
    [MADKV_EVENT_PAIR] = {"PAIR", "pair"},          [MADKV_EVENT_PUT] = {"PUT", "put"},
    [MADKV_EVENT_REMOVED] = {"REMOVED", "removed"}, [MADKV_EVENT_EXPIRED] = {"EXPIRED", "expired"},
    [MADKV_EVENT_CURRENT] = {"CURRENT", "current"}, [MADKV_EVENT_RESET] = {"RESET", "reset"},
};

static void add_json_event(const struct madkv_event *event, bool with_value, struct wire_writer *out)
{
    struct json json = {.out = out};
    json_open(&json, '{');
    add_text(&json, "event", EVENTS[event->kind].name);
    if (event->key.size > 0)
        add_bytes(&json, "key", span_of_bytes(event->key));
    if (with_value)
        add_bytes(&json, "value", span_of_bytes(event->value));
    if (event->version != 0)
        json_number_member(&json, "version", event->version);
    json_close(&json, '}');
}

static void add_word(struct madkv_bytes bytes, enum show_form form, struct wire_writer *out)
{
    wire_write_text(out, " ");
    show_listed(bytes, form, out);
}

void show_event(const struct madkv_event *event, bool with_value, enum show_form form, struct wire_writer *out)
{
    if (form == SHOW_JSON) {
        add_json_event(event, with_value, out);
    } else {
        wire_write_text(out, EVENTS[event->kind].word);
        if (event->key.size > 0)
            add_word(event->key, form, out);
        if (with_value)
            add_word(event->value, form, out);
    }
    wire_write_text(out, "\n");
}

void show_holder(const struct madkv_bytes *holder, enum show_form form, struct wire_writer *out)
{
    struct json json = {.out = out};
    if (form == SHOW_JSON) {
        json_open(&json, '{');
        if (holder == NULL)
            json_text_member(&json, "holder", NULL);
        else
            add_bytes(&json, "holder", span_of_bytes(*holder));
        json_close(&json, '}');
    } else if (holder != NULL) {
        show_listed(*holder, form, out);
    }
    wire_write_text(out, "\n");
}

/* --- terminals -------------------------------------------------------------------------------- */

void show_safe(struct span bytes, struct wire_writer *out)
{
    for (size_t at = 0; at < bytes.size;) {
        size_t size = wire_text_printable(span_of(bytes.data + at, bytes.size - at));
        if (size > 0) {
            wire_write_raw(out, span_of(bytes.data + at, size));
        } else {
            wire_write_format(out, "\\x%02x", bytes.data[at]);
            size = 1;
        }
        at += size;
    }
}

/* --- problems --------------------------------------------------------------------------------- */

void show_problem(const char *problem, struct span line, char text[SHOW_PROBLEM_BYTES])
{
    char name[WIRE_TEXT_NAME_BYTES];
    bool is_strange = wire_text_find_strange(line, name);
    snprintf(text, SHOW_PROBLEM_BYTES, "%s%s%s", problem, is_strange ? "; the line holds " : "",
             is_strange ? name : "");
}

/* --- forms ------------------------------------------------------------------------------------ */

bool show_form_parse(const char *text, enum show_form *form)
{
    static const char *const names[] = {
        [SHOW_PLAIN] = "plain", [SHOW_ESCAPED] = "escaped", [SHOW_JSON] = "json", [SHOW_RAW] = "raw"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(text, names[i]) == 0) {
            *form = (enum show_form)i;
            return true;
        }
    }
    return false;
}

void show_field(struct span bytes, enum show_form form, struct wire_writer *out)
{
    if (form == SHOW_ESCAPED)
        wire_text_escape(bytes, out);
    else if (form == SHOW_SAFE || form == SHOW_WORDS)
        show_safe(bytes, out);
    else
        wire_write_raw(out, bytes);
}
