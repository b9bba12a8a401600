#include "client/cli/list.h"

#include <inttypes.h>

#include "wire/base/error.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

enum {
    OUTPUT_BYTES = 64 * 1024, /* gathered before they are written */
};

struct list {
    const struct line_call *call; /* the scan */
    enum show_form form;          /* how it is printed */
    struct wire_writer out;       /* output that is not written yet */
    struct json json;             /* writes into `out` */
    bool is_open;                 /* the JSON array of pairs has begun */
    bool is_bare;                 /* a pair cannot be told from others in plain lines */
    bool is_closed;               /* stdout takes no more */
};

static void flush(struct list *self)
{
    self->is_closed = self->is_closed || !wire_print(wire_writer_span(&self->out));
    wire_writer_clear(&self->out);
}

static void add_line(struct list *self, struct madkv_bytes key, struct madkv_bytes value)
{
    self->is_bare = !show_can_list(key, self->form) ||
                    (!self->call->keys_only && !show_can_list(value, self->form));
    if (self->is_bare)
        return;
    show_listed(key, self->form, &self->out);
    if (!self->call->keys_only) {
        wire_write_raw(&self->out, span_text(" "));
        show_listed(value, self->form, &self->out);
    }
    wire_write_raw(&self->out, span_text("\n"));
}

/* Called only once a page has come, so that a failed scan prints no `pairs` rather than an empty
 * list. */
static void open_pairs(struct list *self)
{
    if (self->is_open)
        return;
    json_open_member(&self->json, "pairs", '[');
    self->is_open = true;
}

static bool add_pair(void *context, struct madkv_bytes key, struct madkv_bytes value)
{
    struct list *self = context;
    if (self->form == SHOW_JSON) {
        open_pairs(self);
        show_json_pair(&self->json, key, self->call->keys_only ? NULL : &value);
    } else {
        add_line(self, key, value);
    }
    if (self->out.size >= OUTPUT_BYTES)
        flush(self);
    return !self->is_bare && !self->is_closed;
}

int list_run(struct madkv *kv, const struct line_call *call, enum show_form form)
{
    struct list self = {.call = call, .form = form, .json.out = &self.out};
    if (form == SHOW_JSON)
        show_json_scan(&self.json, call);
    struct call_answer answer = call_scan(kv, call, add_pair, &self);
    if (form == SHOW_JSON) {
        if (answer.outcome == MADKV_OK)
            open_pairs(&self);
        if (self.is_open)
            json_close(&self.json, ']');
        show_json_scan_end(&self.json, &answer);
    }
    flush(&self);
    if (self.is_bare)
        wire_say("the next key or its value " SHOW_BARE);
    else if (answer.outcome != MADKV_OK && answer.outcome != MADKV_HUNG_UP)
        wire_say("%s", answer.problem);
    wire_writer_free(&self.out);
    return answer.outcome == MADKV_OK && !self.is_bare && !self.is_closed ? WIRE_EXIT_OK
                                                                          : WIRE_EXIT_FAILED;
}

int list_count(struct madkv *kv, const struct line_call *call, enum show_form form)
{
    const struct madkv_range range = call_range(call);
    struct wire_writer out = {0};
    struct json json = {.out = &out};
    struct call_answer answer = {.problem = madkv_problem(kv)};
    answer.outcome = madkv_count(kv, &range, &answer.count);
    if (answer.outcome != MADKV_OK)
        wire_say("%s", answer.problem);
    if (form == SHOW_JSON) {
        json_open(&json, '{');
        json_text_member(&json, "call", "COUNT");
        if (answer.outcome == MADKV_OK)
            json_number_member(&json, "count", answer.count);
        show_json_scan_end(&json, &answer);
    } else if (answer.outcome == MADKV_OK) {
        wire_write_format(&out, "%" PRIu64 "\n", answer.count);
    }
    bool is_printed = wire_print(wire_writer_span(&out));
    wire_writer_free(&out);
    return answer.outcome == MADKV_OK && is_printed ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}
