#include "client/http/change.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>

#include "client/http/call.h"
#include "client/http/loop.h"
#include "wire/base/hash.h"
#include "wire/base/limits.h"

enum {
    IDEMPOTENCY_KEY_BYTES_MAX = 255,
    HASH_BYTES = 16,
};

#define RECORDS "once/" /* behind --own_prefix */

static_assert(CHANGE_OWN_PREFIX_BYTES_MAX + sizeof RECORDS - 1 + IDEMPOTENCY_KEY_BYTES_MAX <=
                  WIRE_KEY_BYTES_MAX,
              "a record's name is a legal key");

struct running {
    struct call call;                    /* the check, and then the read of the record */
    size_t guard_count, effect_count;    /* the client's own */
    bool is_transaction;                 /* as of struct change */
    bool writes;                         /* an effect changes something */
    bool has_fence;                      /* the guard behind the client's own is the fence */
    char record[WIRE_KEY_BYTES_MAX + 1]; /* the record's key; empty: there is none */
    char hash[2 * HASH_BYTES + 1];       /* the record's value */
    enum refusal why;                    /* why the check changed nothing */
    size_t which;                        /* the condition or operation that was the cause */
    const char *message;                 /* the same in words */
};

/* An add with MADKV_IF_NEW, which may have to run again. */
struct guessing {
    struct running running;                                          /* all else */
    struct madkv_guard guards[CHANGE_KEY_GUARDS + CHANGE_SPARE + 1]; /* the guess is the last */
    struct madkv_effect effects[1 + CHANGE_SPARE];                   /* the add is the first */
    size_t guard_count, effect_count;                                /* of the whole check */
    uint64_t new_ttl_ms;                                             /* that a new key gets */
};

/* --- replies ---------------------------------------------------------------------------------- */

static void reply_applied(struct running *self)
{
    struct request *request = self->call.request;
    struct madkv *kv = self->call.ticket.kv;
    struct madkv_item item = {0};
    char tag[32];
    json_t *reply = json_pack("{ss}", "outcome", "applied");
    if (self->is_transaction) {
        json_t *results = json_array();
        for (size_t i = 0; i < self->effect_count && madkv_next_item(kv, &item); i++)
            json_array_append_new(results, json_set_item(json_object(), &item));
        json_object_set_new(reply, "results", results);
    } else if (madkv_next_item(kv, &item)) {
        json_set_item(reply, &item);
    }
    if (request_reply_json(request, MHD_HTTP_OK, reply, self->writes) && !self->is_transaction &&
        item.version != 0) {
        snprintf(tag, sizeof tag, "\"%" PRIu64 "\"", item.version);
        MHD_add_response_header(request->reply, "ETag", tag);
    }
}

static void reply_not_applied(const struct running *self)
{
    json_t *reply = refusal_json(self->why, self->message);
    if (self->is_transaction && (self->why == REFUSAL_CONDITION || self->why == REFUSAL_NO_NUMBER))
        json_object_set_new(reply, "which", json_integer((json_int_t)self->which));
    request_reply_json(self->call.request, refusal_status(self->why), reply, false);
}

static void reply_repeated(const struct running *self, struct madkv_bytes hash)
{
    struct request *request = self->call.request;
    if (span_equal(span_of(hash.data, hash.size), span_text(self->hash)))
        request_reply_json(request, MHD_HTTP_OK,
                           json_pack("{sssb}", "outcome", "applied", "repeated", true), true);
    else
        request_refuse(request, REFUSAL_KEY_REUSED,
                       "Idempotency-Key: given that of another request, expected a new one");
}

static void answer_record(struct call *call, const struct madkv_result *result)
{
    const struct running *self = (struct running *)call;
    struct madkv_item record = {0};
    (void)result;
    madkv_next_item(call->ticket.kv, &record);
    if (record.found)
        reply_repeated(self, record.value);
    else
        reply_not_applied(self);
}

static void note_cause(struct running *self, struct madkv_checked checked)
{
    self->which = checked.which;
    if (checked.end == MADKV_NOT_HELD && checked.which < self->guard_count) {
        self->why = REFUSAL_CONDITION;
        self->message = "a condition does not hold";
    } else if (checked.end == MADKV_NOT_HELD) {
        self->why = REFUSAL_FENCED;
        self->message = "the lock or lease is not held with this token";
    } else if (checked.end == MADKV_TOO_LARGE) {
        self->why = REFUSAL_TOO_LARGE;
        self->message = "the values to be read, or to get a TTL, are too large together";
    } else {
        self->why = REFUSAL_NO_NUMBER;
        self->message = checked.end == MADKV_NO_NUMBER ? "the value is no whole number of 64 bits"
                                                       : "the sum does not fit 64 bits";
    }
}

static void answer_check(struct call *call, const struct madkv_result *result)
{
    struct running *self = (struct running *)call;
    const struct madkv_checked checked = result->checked;
    struct madkv_item record = {0};
    if (checked.end == MADKV_HELD) {
        reply_applied(self);
    } else if (checked.end == MADKV_NOT_HELD &&
               checked.which == self->guard_count + self->has_fence) {
        for (size_t i = 0; i <= checked.which; i++)
            madkv_next_item(call->ticket.kv, &record);
        reply_repeated(self, record.value);
    } else {
        note_cause(self, checked);
        call->answer = answer_record;
        if (self->record[0] != '\0')
            call_read(call, span_text(self->record));
        else
            reply_not_applied(self);
    }
}

/* --- a TTL for a new key ---------------------------------------------------------------------- */

static void guess(struct guessing *self, bool is_new)
{
    struct request *request = self->running.call.request;
    struct store_ticket *ticket = &self->running.call.ticket;
    self->guards[self->guard_count - 1] =
        (struct madkv_guard){.kind = is_new ? MADKV_ABSENT : MADKV_PRESENT,
                             .key = request->key.data,
                             .key_size = request->key.size};
    self->effects[0].life_ms = is_new ? self->new_ttl_ms : MADKV_KEEP;
    request_choose(request, ticket);
    request_expect(request, ticket,
                   madkv_start_check(ticket->kv, self->guards, self->guard_count, self->effects,
                                     self->effect_count, &ticket->number));
}

static void answer_guess(struct call *call, const struct madkv_result *result)
{
    struct guessing *self = (struct guessing *)call;
    struct request *request = call->request;
    const bool is_late =
        request->timeout_ms != 0 && loop_now_ms() - request->began_ms >= request->timeout_ms;
    if (result->checked.end != MADKV_NOT_HELD || result->checked.which != self->guard_count - 1)
        answer_check(call, result);
    else if (call->is_cancelled || is_late)
        request_refuse(request, REFUSAL_UNAVAILABLE, "%s",
                       is_late ? "timeout: nothing was added" : "the connection was closed");
    else
        guess(self, self->effects[0].life_ms == MADKV_KEEP);
}

static void begin_guessing(struct guessing *self, const struct change *whole)
{
    self->guard_count = whole->guard_count + 1;
    self->effect_count = whole->effect_count;
    self->new_ttl_ms = whole->effects[0].life_ms - MADKV_IF_NEW(0);
    memcpy(self->guards, whole->guards, whole->guard_count * sizeof *self->guards);
    memcpy(self->effects, whole->effects, whole->effect_count * sizeof *self->effects);
    guess(self, false);
}

/* --- beginning -------------------------------------------------------------------------------- */

static void hash_part(crypto_generichash_state *state, const uint64_t numbers[3], struct span key,
                      struct span value)
{
    uint8_t head[5][8];
    for (size_t i = 0; i < 3; i++)
        wire_put_u64(head[i], numbers[i]);
    wire_put_u64(head[3], key.size);
    wire_put_u64(head[4], value.size);
    crypto_generichash_update(state, (const uint8_t *)head, sizeof head);
    crypto_generichash_update(state, key.data, key.size);
    crypto_generichash_update(state, value.data, value.size);
}

/* Leaves out the fence, so that a lock's next holder may repeat a request. Records outlive an
 * upgrade, so the hash of a request must never change. */
static void hash_change(const struct change *change, char text[2 * HASH_BYTES + 1])
{
    crypto_generichash_state state;
    uint8_t hash[HASH_BYTES];
    crypto_generichash_init(&state, NULL, 0, sizeof hash);
    for (size_t i = 0; i < change->guard_count; i++) {
        const struct madkv_guard *guard = &change->guards[i];
        hash_part(&state, (uint64_t[]){UINT64_MAX, guard->kind, guard->version},
                  span_of(guard->key, guard->key_size), span_of(guard->value, guard->value_size));
    }
    for (size_t i = 0; i < change->effect_count; i++) {
        const struct madkv_effect *effect = &change->effects[i];
        hash_part(&state, (uint64_t[]){effect->kind, (uint64_t)effect->amount, effect->life_ms},
                  span_of(effect->key, effect->key_size),
                  span_of(effect->value, effect->value_size));
    }
    crypto_generichash_final(&state, hash, sizeof hash);
    sodium_bin2hex(text, 2 * HASH_BYTES + 1, hash, sizeof hash);
}

static bool add_fence(struct running *self, struct change *whole)
{
    struct request *request = self->call.request;
    const struct span lock = request->parameters[PARAMETER_LOCK];
    const struct span token = request->parameters[PARAMETER_TOKEN];
    struct madkv_guard fence = {.kind = MADKV_HAS_VERSION, .key = lock.data, .key_size = lock.size};
    if (lock.data == NULL && token.data == NULL)
        return true;
    if (lock.data == NULL || token.data == NULL)
        return request_refuse(request, REFUSAL_INVALID,
                              "given only one of lock and token, expected both");
    if (!request_token(request, &fence.version))
        return false;
    whole->guards[whole->guard_count++] = fence;
    self->has_fence = true;
    return true;
}

static bool add_record(struct running *self, const struct change *own, struct change *whole)
{
    struct request *request = self->call.request;
    const struct settings *settings = &request->front->settings;
    const char *given = request_header(request, "Idempotency-Key");
    if (given == NULL || !self->writes)
        return true;
    if (given[0] == '\0' || strlen(given) > IDEMPOTENCY_KEY_BYTES_MAX)
        return request_refuse(request, REFUSAL_INVALID,
                              "Idempotency-Key: given %zu bytes, expected 1 to 255", strlen(given));
    snprintf(self->record, sizeof self->record, "%s" RECORDS "%s", settings->own_prefix, given);
    hash_change(own, self->hash);
    const size_t size = strlen(self->record);
    whole->guards[whole->guard_count++] =
        (struct madkv_guard){.kind = MADKV_ABSENT, .key = self->record, .key_size = size};
    whole->effects[whole->effect_count++] =
        (struct madkv_effect){.kind = MADKV_DO_PUT,
                              .key = self->record,
                              .key_size = size,
                              .value = self->hash,
                              .value_size = strlen(self->hash),
                              .life_ms = settings->idempotency_ms};
    self->call.advice = "; an Idempotency-Key needs the right to write under --own_prefix";
    return true;
}

void change_begin(struct request *request, const struct change *change)
{
    const bool guesses =
        !change->is_transaction && change->effects[0].life_ms - MADKV_IF_NEW(0) <= TTL_MS_MAX;
    struct running *self = guesses ? call_new(request, sizeof(struct guessing), answer_guess)
                                   : call_new(request, sizeof *self, answer_check);
    struct store_ticket *ticket = &self->call.ticket;
    struct change whole = *change;
    self->guard_count = change->guard_count;
    self->effect_count = change->effect_count;
    self->is_transaction = change->is_transaction;
    for (size_t i = 0; i < change->effect_count; i++)
        self->writes |= change->effects[i].kind != MADKV_DO_GET;
    if (!add_fence(self, &whole) || !add_record(self, change, &whole))
        return;
    if (guesses)
        begin_guessing((struct guessing *)self, &whole);
    else
        request_expect(request, ticket,
                       madkv_start_check(ticket->kv, whole.guards, whole.guard_count, whole.effects,
                                         whole.effect_count, &ticket->number));
}
