#include "client/http/keys.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#include "client/http/call.h"
#include "client/http/change.h"
#include "wire/base/limits.h"

enum {
    PAGE_PAIRS = 1000, /* without a limit */
    PAGE_PAIRS_MAX = 10000,
    PAGE_BYTES = 1 << 20, /* a page ends with the pair that reaches this size */
    TAG_BYTES = 32,
};

/* --- one key ---------------------------------------------------------------------------------- */

/* Reads one ETag. A shell drops its quotes easily, so they may be missing. A proxy that compresses
 * the value marks the tag as weak, or appends "-gzip" to it; it names the same version. */
static bool read_tag(struct span tag, uint64_t *version)
{
    if (span_begins(tag, span_text("W/")))
        tag = span_of(tag.data + 2, tag.size - 2);
    if (tag.size >= 2 && tag.data[0] == '"' && tag.data[tag.size - 1] == '"')
        tag = span_of(tag.data + 1, tag.size - 2);
    size_t size = tag.size;
    while (size > 0 && islower(tag.data[size - 1]))
        size--;
    if (size > 0 && size < tag.size && tag.data[size - 1] == '-')
        tag.size = size - 1;
    return digits_read(tag, version);
}

/* Returns true if a header's list of ETags covers that version. */
static bool covers(const char *list, uint64_t version)
{
    for (const char *at = list; *at != '\0'; at += strspn(at, ", \t")) {
        const size_t size = strcspn(at, ", \t");
        uint64_t named;
        if (read_tag(span_of(at, size), &named) && named == version)
            return true;
        at += size;
    }
    return strcmp(list, "*") == 0;
}

/* Returns false if it has replied that the key is absent. */
static bool take_item(const struct call *call, struct madkv_item *item, const char *absent)
{
    *item = (struct madkv_item){0};
    madkv_next_item(call->ticket.kv, item);
    return item->found || request_refuse(call->request, REFUSAL_NOT_FOUND, "%s", absent);
}

static void answer_get(struct call *call, const struct madkv_result *result)
{
    struct request *request = call->request;
    const char *match = request_header(request, "If-Match");
    const char *none_match = request_header(request, "If-None-Match");
    struct wire_writer value = {0};
    struct madkv_item item;
    char tag[TAG_BYTES], life[TAG_BYTES];
    (void)result;
    if (!take_item(call, &item, "there is no such key"))
        return;
    snprintf(tag, sizeof tag, "\"%" PRIu64 "\"", item.version);
    snprintf(life, sizeof life, "%" PRIu64, item.life_ms);
    if (match != NULL && !covers(match, item.version)) {
        request_refuse(request, REFUSAL_CONDITION, "the key has another version");
        return;
    }
    /* libmicrohttpd leaves out the body of a 304, but must know its size. */
    const bool is_known = none_match != NULL && covers(none_match, item.version);
    wire_write_raw(&value, span_of(item.value.data, item.value.size));
    if (!request_reply_bytes(request, is_known ? MHD_HTTP_NOT_MODIFIED : MHD_HTTP_OK, &value,
                             "application/octet-stream", false))
        return;
    MHD_add_response_header(request->reply, "ETag", tag);
    if (item.life_ms != MADKV_EVER)
        MHD_add_response_header(request->reply, "MadKV-TTL-Ms", life);
}

void keys_get(struct request *request)
{
    call_read(call_new(request, sizeof(struct call), answer_get), request->key);
}

static void answer_holder(struct call *call, const struct madkv_result *result)
{
    struct madkv_item item;
    (void)result;
    if (!take_item(call, &item, "the lock has no holder"))
        return;
    json_t *reply = json_object();
    json_set_bytes(reply, "holder", madkv_lock_holder(item.value));
    json_set_version(reply, "token", item.version);
    request_reply_json(call->request, MHD_HTTP_OK, reply, false);
}

void keys_get_holder(struct request *request)
{
    call_read(call_new(request, sizeof(struct call), answer_holder), request->key);
}

static void answer_probe(struct call *call, const struct madkv_result *result)
{
    (void)result;
    request_reply_json(call->request, MHD_HTTP_OK, json_pack("{sb}", "ready", true), false);
}

void keys_probe(struct request *request)
{
    char key[WIRE_KEY_BYTES_MAX + 1];
    struct call *call = call_new(request, sizeof *call, answer_probe);
    snprintf(key, sizeof key, "%sready", request->front->settings.own_prefix);
    call->advice = "; the probe needs the right to read under --own_prefix";
    call_read(call, span_text(key));
}

/* Adds a guard for each of If-Match and If-None-Match. Returns false if it has refused. */
static bool add_conditions(struct request *request, struct change *change)
{
    const char *match = request_header(request, "If-Match");
    bool must_be_absent;
    struct madkv_guard guard = {.key = request->key.data, .key_size = request->key.size};
    if (!request_absence(request, &must_be_absent))
        return false;
    if (must_be_absent) {
        guard.kind = MADKV_ABSENT;
        change->guards[change->guard_count++] = guard;
    }
    if (match != NULL) {
        guard.kind = strcmp(match, "*") == 0 ? MADKV_PRESENT : MADKV_HAS_VERSION;
        if (guard.kind == MADKV_HAS_VERSION && !read_tag(span_text(match), &guard.version))
            return request_refuse(request, REFUSAL_INVALID,
                                  "If-Match: given '%.40s', expected one ETag or *", match);
        change->guards[change->guard_count++] = guard;
    }
    return true;
}

/* effect: its TTL is the one without ttl_ms. */
static void write_key(struct request *request, struct madkv_effect effect)
{
    struct madkv_guard guards[CHANGE_KEY_GUARDS + CHANGE_SPARE];
    struct madkv_effect effects[1 + CHANGE_SPARE] = {effect};
    struct change change = {.guards = guards, .effects = effects, .effect_count = 1};
    int64_t ttl_ms = 0;
    if (!request_number(request, PARAMETER_TTL_MS, 1, TTL_MS_MAX, &ttl_ms) ||
        !add_conditions(request, &change))
        return;
    effects[0].key = request->key.data;
    effects[0].key_size = request->key.size;
    if (ttl_ms != 0)
        effects[0].life_ms = (uint64_t)ttl_ms;
    change_begin(request, &change);
}

void keys_put(struct request *request)
{
    write_key(request, (struct madkv_effect){.kind = MADKV_DO_PUT,
                                             .value = request->body.data,
                                             .value_size = request->body.size});
}

void keys_delete(struct request *request)
{
    write_key(request, (struct madkv_effect){.kind = MADKV_DO_DELETE});
}

void keys_add(struct request *request)
{
    struct madkv_effect add = {.kind = MADKV_DO_ADD, .amount = 1, .life_ms = MADKV_KEEP};
    int64_t new_ttl_ms = 0;
    if (!request_number(request, PARAMETER_BY, INT64_MIN, INT64_MAX, &add.amount) ||
        !request_number(request, PARAMETER_NEW_TTL_MS, 1, TTL_MS_MAX, &new_ttl_ms))
        return;
    if (new_ttl_ms != 0)
        add.life_ms = MADKV_IF_NEW(new_ttl_ms);
    if (new_ttl_ms != 0 && request->parameters[PARAMETER_TTL_MS].data != NULL)
        request_refuse(request, REFUSAL_INVALID, "given ttl_ms and new_ttl_ms, expected one");
    else
        write_key(request, add);
}

/* --- a range ---------------------------------------------------------------------------------- */

struct listing {
    struct call call; /* the scan */
    bool keys_only;   /* the reply leaves out the values */
};

static void write_escaped(struct span bytes, struct wire_writer *out)
{
    for (size_t i = 0; i < bytes.size; i++) {
        char escaped[4];
        const uint8_t byte = bytes.data[i];
        const bool is_plain = isalnum(byte) || (byte != 0 && strchr("-._~/", byte) != NULL);
        snprintf(escaped, sizeof escaped, is_plain ? "%c" : "%%%02X", byte);
        wire_write_raw(out, span_text(escaped));
    }
}

/* Returns the path and query of the page behind that key. */
static json_t *next_page(const struct request *request, struct madkv_bytes last)
{
    struct wire_writer url = {0};
    wire_write_raw(&url, span_text("/v1/keys?after="));
    write_escaped(span_of(last.data, last.size), &url);
    for (size_t i = 0; i < PARAMETERS; i++) {
        if (i == PARAMETER_AFTER || request->parameters[i].data == NULL)
            continue;
        wire_write_raw(&url, span_text("&"));
        wire_write_raw(&url, span_text(PARAMETER_NAMES[i]));
        wire_write_raw(&url, span_text("="));
        write_escaped(request->parameters[i], &url);
    }
    json_t *text = json_stringn((const char *)url.data, url.size);
    wire_writer_free(&url);
    return text;
}

static void answer_list(struct call *call, const struct madkv_result *result)
{
    const struct listing *self = (struct listing *)call;
    struct madkv *kv = call->ticket.kv;
    struct madkv_bytes key = {0}, value, further;
    json_t *pairs = json_array(), *reply = json_pack("{so}", "pairs", pairs);
    (void)result;
    for (size_t size = 0; size < PAGE_BYTES && madkv_next(kv, &key, &value);
         size += key.size + value.size) {
        json_t *pair = json_object();
        json_set_bytes(pair, "key", key);
        if (!self->keys_only)
            json_set_bytes(pair, "value", value);
        json_array_append_new(pairs, pair);
    }
    if (madkv_more(kv) || madkv_next(kv, &further, &value))
        json_object_set_new(reply, "next", next_page(call->request, key));
    request_reply_json(call->request, MHD_HTTP_OK, reply, false);
}

void keys_list(struct request *request)
{
    const struct span *given = request->parameters;
    struct madkv_range range = {.from = given[PARAMETER_FROM].data,
                                .from_size = given[PARAMETER_FROM].size,
                                .to = given[PARAMETER_TO].data,
                                .to_size = given[PARAMETER_TO].size,
                                .prefix = given[PARAMETER_PREFIX].data,
                                .prefix_size = given[PARAMETER_PREFIX].size,
                                .after = given[PARAMETER_AFTER].data,
                                .after_size = given[PARAMETER_AFTER].size,
                                .one_page = true};
    int64_t limit = PAGE_PAIRS;
    bool reverse = false;
    if (!request_number(request, PARAMETER_LIMIT, 1, PAGE_PAIRS_MAX, &limit) ||
        !request_switch(request, PARAMETER_KEYS_ONLY, &range.keys_only) ||
        !request_switch(request, PARAMETER_REVERSE, &reverse))
        return;
    struct listing *self = call_new(request, sizeof *self, answer_list);
    struct store_ticket *ticket = &self->call.ticket;
    self->keys_only = range.keys_only;
    range.limit = (uint64_t)limit;
    request_expect(request, ticket,
                   (reverse ? madkv_start_scan_reverse : madkv_start_scan)(ticket->kv, &range,
                                                                           &ticket->number));
}
