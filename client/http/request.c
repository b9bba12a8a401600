#include "client/http/request.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "wire/cli/text.h"
#include "wire/cli/words.h"

enum { MESSAGE_BYTES = 1024 };

const char *const PARAMETER_NAMES[PARAMETERS] = {
    [PARAMETER_AFTER] = "after",
    [PARAMETER_BY] = "by",
    [PARAMETER_FROM] = "from",
    [PARAMETER_FROM_NOW] = "from_now",
    [PARAMETER_ID] = "id",
    [PARAMETER_KEY] = "key",
    [PARAMETER_KEYS_ONLY] = "keys_only",
    [PARAMETER_LIMIT] = "limit",
    [PARAMETER_LOCK] = "lock",
    [PARAMETER_NAME] = "name",
    [PARAMETER_NEW_TTL_MS] = "new_ttl_ms",
    [PARAMETER_OUTAGES] = "outages",
    [PARAMETER_PLACE] = "place",
    [PARAMETER_PREFIX] = "prefix",
    [PARAMETER_REVERSE] = "reverse",
    [PARAMETER_TIMEOUT_MS] = "timeout_ms",
    [PARAMETER_TO] = "to",
    [PARAMETER_TOKEN] = "token",
    [PARAMETER_TTL_MS] = "ttl_ms",
    [PARAMETER_WAIT_MS] = "wait_ms",
};

static const struct {
    unsigned status;     /* of HTTP */
    const char *error;   /* its name for programs */
    const char *outcome; /* what became of a write */
} REFUSALS[] = {
    [REFUSAL_INVALID] = {400, "invalid", "not_applied"},
    [REFUSAL_UNAUTHORIZED] = {401, "unauthorized", "not_applied"},
    [REFUSAL_FORBIDDEN] = {403, "forbidden", "not_applied"},
    [REFUSAL_NOT_FOUND] = {404, "not_found", "not_applied"},
    [REFUSAL_METHOD] = {405, "method", "not_applied"},
    [REFUSAL_FENCED] = {409, "fenced", "not_applied"},
    [REFUSAL_TAKEN] = {409, "taken", "not_applied"},
    [REFUSAL_LOST] = {409, "lost", "not_applied"},
    [REFUSAL_NO_NUMBER] = {409, "no_number", "not_applied"},
    [REFUSAL_CONDITION] = {412, "condition", "not_applied"},
    [REFUSAL_TOO_LARGE] = {413, "too_large", "not_applied"},
    [REFUSAL_KEY_REUSED] = {422, "key_reused", "not_applied"},
    [REFUSAL_BY_STORE] = {502, "refused", "not_applied"},
    [REFUSAL_BUSY] = {503, "busy", "not_applied"},
    [REFUSAL_UNAVAILABLE] = {503, "unavailable", "not_applied"},
    [REFUSAL_UNKNOWN] = {504, "no_answer", "unknown"},
    [REFUSAL_RESULTS_LOST] = {507, "results_lost", "applied"},
};

/* --- what it says ----------------------------------------------------------------------------- */

const char *request_header(const struct request *self, const char *name)
{
    return MHD_lookup_connection_value(self->connection, MHD_HEADER_KIND, name);
}

bool request_decode(struct request *self, const char *text, struct span *bytes)
{
    for (const char *at = strchr(text, '%'); at != NULL; at = strchr(at + 1, '%'))
        if (!isxdigit((uint8_t)at[1]) || !isxdigit((uint8_t)at[2]))
            return request_refuse(self, REFUSAL_INVALID,
                                  "given '%.3s' in the URL, expected %% and two hex digits", at);
    char *copy = wire_or_die(strdup(text), strlen(text));
    *bytes = span_of(copy, MHD_http_unescape(copy));
    return true;
}

struct query {
    struct request *request; /* whose query is read */
    unsigned allowed;        /* as of request_read_query */
};

static bool refuse_parameter(const struct query *query, const char *name)
{
    char names[MESSAGE_BYTES] = "";
    size_t used = 0;
    for (size_t i = 0; i < PARAMETERS; i++)
        if (query->allowed >> i & 1)
            used += (size_t)snprintf(names + used, sizeof names - used, "%s%s",
                                     used == 0 ? "one of: " : ", ", PARAMETER_NAMES[i]);
    return request_refuse(query->request, REFUSAL_INVALID,
                          "given the parameter '%.40s', expected %s", name,
                          used == 0 ? "none" : names);
}

static enum MHD_Result take_parameter(void *argument, enum MHD_ValueKind kind, const char *name,
                                      const char *value)
{
    const struct query *query = argument;
    struct request *self = query->request;
    size_t i = 0;
    (void)kind;
    while (i < PARAMETERS && strcmp(name, PARAMETER_NAMES[i]) != 0)
        i++;
    if (i == PARAMETERS || (query->allowed >> i & 1) == 0)
        refuse_parameter(query, name);
    else if (self->parameters[i].data != NULL)
        request_refuse(self, REFUSAL_INVALID, "given the parameter %s twice, expected it once",
                       name);
    else
        request_decode(self, value == NULL ? "" : value, &self->parameters[i]);
    return self->reply == NULL ? MHD_YES : MHD_NO;
}

bool request_read_query(struct request *self, unsigned allowed)
{
    struct query query = {self, allowed};
    MHD_get_connection_values(self->connection, MHD_GET_ARGUMENT_KIND, take_parameter, &query);
    return self->reply == NULL;
}

bool request_number(struct request *self, enum parameter which, int64_t min, int64_t max,
                    int64_t *number)
{
    const struct span text = self->parameters[which];
    uint64_t size;
    if (text.data == NULL)
        return true;
    const bool is_negative = text.data[0] == '-';
    if (digits_read(span_of(text.data + is_negative, text.size - is_negative), &size) &&
        size <= (uint64_t)INT64_MAX + is_negative) {
        const int64_t given = (int64_t)(is_negative ? 0 - size : size);
        if (given >= min && given <= max) {
            *number = given;
            return true;
        }
    }
    return request_refuse(self, REFUSAL_INVALID,
                          "%s: given '%.40s', expected a whole number from %" PRId64 " to %" PRId64,
                          PARAMETER_NAMES[which], (const char *)text.data, min, max);
}

bool request_switch(struct request *self, enum parameter which, bool *is_on)
{
    const struct span text = self->parameters[which];
    if (text.data == NULL)
        return true;
    *is_on = span_equal(text, span_text("true"));
    return *is_on || span_equal(text, span_text("false")) ||
           request_refuse(self, REFUSAL_INVALID, "%s: given '%.40s', expected true or false",
                          PARAMETER_NAMES[which], (const char *)text.data);
}

bool request_token(struct request *self, uint64_t *token)
{
    const struct span text = self->parameters[PARAMETER_TOKEN];
    return digits_read(text, token) ||
           request_refuse(self, REFUSAL_INVALID,
                          "token: given '%.40s', expected the digits of a fencing token",
                          (const char *)text.data);
}

bool request_absence(struct request *self, bool *must_be_absent)
{
    const char *given = request_header(self, "If-None-Match");
    *must_be_absent = given != NULL;
    return given == NULL || strcmp(given, "*") == 0 ||
           request_refuse(self, REFUSAL_INVALID,
                          "If-None-Match: given '%.40s', expected * in a write", given);
}

bool request_leasing(struct request *self, struct madkv_leasing *what)
{
    int64_t ttl_ms = MADKV_LOCK_TTL_MS;
    if (!request_number(self, PARAMETER_TTL_MS, MADKV_LOCK_TTL_MS_MIN, TTL_MS_MAX, &ttl_ms))
        return false;
    what->key = self->key.data;
    what->key_size = self->key.size;
    what->value = self->body.data;
    what->value_size = self->body.size;
    what->ttl_ms = (uint64_t)ttl_ms;
    return true;
}

/* --- its reply -------------------------------------------------------------------------------- */

void request_reply(struct request *self, unsigned status, struct MHD_Response *reply,
                   const char *type)
{
    wire_or_die(reply, 0);
    if (self->reply != NULL) {
        MHD_destroy_response(reply);
        return;
    }
    MHD_add_response_header(reply, "Content-Type", type);
    MHD_add_response_header(reply, "X-Content-Type-Options", "nosniff");
    MHD_add_response_header(reply, "Cache-Control", "no-store");
    if (self->origin != NULL) {
        MHD_add_response_header(reply, "Access-Control-Allow-Origin", self->origin);
        MHD_add_response_header(reply, "Access-Control-Expose-Headers", "ETag, MadKV-TTL-Ms");
    }
    self->reply = reply;
    self->status = status;
    request_wake(self);
}

static void reply_with(struct request *self, unsigned status, struct wire_writer *bytes,
                       const char *type)
{
    request_reply(self, status,
                  MHD_create_response_from_buffer(bytes->size, bytes->data, MHD_RESPMEM_MUST_FREE),
                  type);
    *bytes = (struct wire_writer){0};
}

static void write_line(json_t *tree, struct wire_writer *out)
{
    json_write(tree, out);
    wire_write_raw(out, span_text("\n"));
}

bool request_reply_bytes(struct request *self, unsigned status, struct wire_writer *bytes,
                         const char *type, bool has_written)
{
    const size_t size = bytes->size;
    if (request_charge(self, size)) {
        reply_with(self, status, bytes, type);
        return true;
    }
    wire_writer_free(bytes);
    return request_refuse(self, has_written ? REFUSAL_RESULTS_LOST : REFUSAL_BUSY,
                          "other requests leave no room in --buffer_mb for a reply of %zu bytes",
                          size);
}

bool request_reply_json(struct request *self, unsigned status, json_t *tree, bool has_written)
{
    struct wire_writer text = {0};
    write_line(tree, &text);
    return request_reply_bytes(self, status, &text, "application/json", has_written);
}

json_t *refusal_json(enum refusal why, const char *message)
{
    char line[MESSAGE_BYTES];
    snprintf(line, sizeof line, "%s", message);
    wire_text_hide_controls(line, strlen(line)); /* this also leaves only UTF-8 */
    return json_pack("{ssssss}", "outcome", REFUSALS[why].outcome, "error", REFUSALS[why].error,
                     "message", line);
}

unsigned refusal_status(enum refusal why)
{
    return REFUSALS[why].status;
}

/* OpenTofu divides a state, and Vault names the cause, only if they find "is too large". */
void request_refuse_in_text(struct request *self, unsigned status, const char *outcome,
                            const char *message)
{
    struct wire_writer text = {0};
    if (self->reply != NULL)
        return;
    if (status == REFUSALS[REFUSAL_TOO_LARGE].status)
        wire_write_text(&text, "the request is too large: ");
    if (strcmp(outcome, "not_applied") != 0)
        wire_write_format(&text, "outcome %s: ", outcome);
    wire_write_text(&text, message);
    wire_text_hide_controls((char *)text.data, text.size);
    reply_with(self, status, &text, "text/plain; charset=utf-8");
    MHD_add_response_header(self->reply, "MadKV-Outcome", outcome);
}

bool request_refuse(struct request *self, enum refusal why, const char *format, ...)
{
    char message[MESSAGE_BYTES];
    struct wire_writer text = {0};
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    const unsigned status = REFUSALS[why].status;
    if (self->is_consul) {
        request_refuse_in_text(self, status < 500 ? status : 500, REFUSALS[why].outcome, message);
        return false;
    }
    write_line(refusal_json(why, message), &text);
    reply_with(self, status, &text, "application/json");
    return false;
}

enum refusal refusal_of(const struct madkv *kv, enum madkv_outcome outcome)
{
    switch (store_survive(outcome)) {
    case MADKV_INVALID:
        return REFUSAL_INVALID;
    case MADKV_FULL:
        return REFUSAL_BUSY;
    case MADKV_LATE:
        return REFUSAL_TAKEN;
    case MADKV_FAILED:
        return madkv_timed_out(kv) ? REFUSAL_UNAVAILABLE : REFUSAL_BY_STORE;
    default:
        return REFUSAL_UNKNOWN;
    }
}

/* --- the store -------------------------------------------------------------------------------- */

bool request_choose(struct request *self, struct store_ticket *ticket)
{
    return store_choose(self->front->store, ticket, self->timeout_ms) ||
           request_refuse(self, REFUSAL_BUSY, "madkv-http is out of descriptors");
}

bool request_expect(struct request *self, struct store_ticket *ticket, enum madkv_outcome outcome)
{
    if (outcome != MADKV_OK)
        return request_refuse(self, refusal_of(ticket->kv, outcome), "%s%s",
                              madkv_problem(ticket->kv),
                              outcome == MADKV_FULL ? "; --buffer_mb sets that" : "");
    store_expect(self->front->store, ticket);
    return true;
}

/* --- memory and sleep ------------------------------------------------------------------------- */

bool request_charge(struct request *self, size_t bytes)
{
    struct front *front = self->front;
    front->buffered -= self->charged;
    const bool fits = front->buffered + bytes <= front->settings.buffer_bytes;
    self->charged = fits && bytes > REQUEST_SMALL_BYTES ? bytes : 0;
    front->buffered += self->charged;
    return fits || bytes <= REQUEST_SMALL_BYTES;
}

void request_sleep(struct request *self)
{
    if (!self->is_asleep)
        MHD_suspend_connection(self->connection);
    self->is_asleep = true;
}

void request_wake(struct request *self)
{
    if (self->is_asleep)
        MHD_resume_connection(self->connection);
    self->is_asleep = false;
}
