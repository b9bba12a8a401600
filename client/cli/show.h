/* How answers are shown: as the line protocol has them, as plain words, as JSON, or so that no byte of them
 * talks to a terminal. One thread. */
#ifndef MADKV_CLIENT_SHOW_H
#define MADKV_CLIENT_SHOW_H

#include "client/cli/call.h"
#include "wire/cli/json.h"
#include "wire/base/pack.h"

/* How answers are printed. */
enum show_form {
    SHOW_PLAIN,   /* as they are */
    SHOW_ESCAPED, /* with escapes (client/cli/line.h), so that every field is one word */
    SHOW_JSON,    /* an object; of one call only */
    SHOW_RAW,     /* the value and no end of line; of one call only */
    SHOW_SAFE,    /* PLAIN on a terminal, which no byte of them controls */
    SHOW_PIPED,   /* no form was asked for, in a pipe: PLAIN, but lists escape the fields that PLAIN cannot hold */
    SHOW_WORDS,   /* no form was asked for, on a terminal: SAFE, with answers in words and quotes in lists */
};
/* False: no form has that name. */
bool show_form_parse(const char *text, enum show_form *form);
/* What to say of a field that has white space or NUL bytes, or none at all, where lines are PLAIN. */
#define SHOW_BARE "has white space or NUL bytes, or none at all: --write escaped shows it"

/* Whether a line of that form can hold the field; else SHOW_BARE says why not. */
static inline bool show_fits(struct madkv_bytes bytes, enum show_form form)
{
    return form == SHOW_ESCAPED || wire_kv_is_text(span_of(bytes.data, bytes.size));
}

/* Whether a list of that form (a scan or a watch behind the flags) can hold the field. */
static inline bool show_can_list(struct madkv_bytes bytes, enum show_form form)
{
    return form == SHOW_PIPED || form == SHOW_WORDS || form == SHOW_JSON || show_fits(bytes, form);
}

/* A key or a value in a list, as one word: if it is none by itself, a terminal gets it in quotes and a pipe with
 * escapes. The first time that it escapes a field without being asked to, it says so on stderr. */
void show_listed(struct madkv_bytes bytes, enum show_form form, struct wire_writer *out);
/* show_line with fields as show_listed has them. */
void show_listed_line(const struct line_call *call, const struct call_answer *answer, enum show_form form,
                      struct wire_writer *out);
/* What a PUT or a DELETE did, as a sentence for people. False: the call is another one, and nothing was appended. */
bool show_words(const struct line_call *call, const struct call_answer *answer, struct wire_writer *out);
/* A key or a value; of all forms but JSON. */
void show_field(struct span bytes, enum show_form form, struct wire_writer *out);
/* The answer of a call on a key as the line protocol has it (CONTRACT, section 3), with its end of
 * line. */
void show_line(const struct line_call *call, const struct call_answer *answer, enum show_form form,
               struct wire_writer *out);
/* One object on a line, not of SCAN. Keys and values that are no UTF-8 are shown in hex digits as members key_hex
 * and value_hex. */
void show_json(const struct line_call *call, const struct call_answer *answer, struct wire_writer *out);
/* The same inside other JSON, and its members outcome and problem alone. */
void show_json_call(struct json *json, const struct line_call *call, const struct call_answer *answer);
void show_json_outcome(struct json *json, const struct call_answer *answer);
/* That of SCAN in parts: its beginning, the pairs, which the caller puts into an array, and the end. value: NULL
 * where it is left out. */
void show_json_scan(struct json *json, const struct line_call *call);
void show_json_pair(struct json *json, struct madkv_bytes key, const struct madkv_bytes *value);
void show_json_scan_end(struct json *json, const struct call_answer *answer);
/* Whether events of its kind have a value. */
static inline bool show_event_has_value(const struct madkv_event *event)
{
    return event->kind == MADKV_EVENT_PAIR || event->kind == MADKV_EVENT_PUT;
}
/* The line of a watch's event: its kind, then key and value where there are any; or an object. */
void show_event(const struct madkv_event *event, bool with_value, enum show_form form, struct wire_writer *out);
/* The line of a lock's holder; NULL: it has none, and the line is empty. Or an object. */
void show_holder(const struct madkv_bytes *holder, enum show_form form, struct wire_writer *out);
/* What is wrong with a line that a person wrote. One from a web page or a word processor may look right, so a character
 * that does is named. */
enum { SHOW_PROBLEM_BYTES = 256 };
void show_problem(const char *problem, struct span line, char text[SHOW_PROBLEM_BYTES]);
/* Bytes as a terminal may get them: UTF-8 as it is, control characters and all else as \xNN. */
void show_safe(struct span bytes, struct wire_writer *out);

#endif
