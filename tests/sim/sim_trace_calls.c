/* Calls, messages and batches. Calls are numbered from 1 over all clients, and each message and each
 * command of a batch names the call that it serves:
 *
 *     a client's request       its core knows the call (sim_trace_origin.h)
 *     a coordinator's request  it knows the payload of the client's request, or else the transaction
 *     a reply                  has the tag of its request
 *     a command                has the session and number of its request, or else its body */
#include "tests/sim/sim_trace_inside.h"

#include <inttypes.h>
#include <stdlib.h>
#include "tests/sim/sim_trace_origin.h"
#include "tests/unit/support/print.h"
#include "wire/log/batch.h"
#include "wire/base/hash.h"

enum { KEY_SHOWN = 12 /* bytes of a key that an event has */ };

/* What the table maps, from up to three numbers. */
enum fact {
    CALL_BY_ID,          /* client, its life, the id in its core */
    CALL_BY_TAG,         /* asking end, asked end, tag */
    CALL_BY_PAYLOAD,     /* address of a request's payload */
    CALL_BY_TRANSACTION, /* its name */
    CALL_BY_NUMBER,      /* group, session, number */
    CALL_BY_BODY,        /* group, hash of the body */
    BATCH_BY_CHECKSUM,   /* group, checksum */
    BATCH_BY_SLOT,       /* group, slot: the chosen one */
    SENDER_BY_ID,        /* id of a letter: the end that sent it */
};

struct entry {
    uint64_t key;   /* a hash of the fact and its numbers; 0: the place is free */
    uint32_t value; /* 0 where nothing is known */
};

struct trace_calls {
    struct entry *entries;  /* a hash table with linear probing */
    size_t capacity;        /* a power of two */
    size_t count;           /* places in use; under half of the capacity */
    uint32_t call_count;    /* numbers given so far ... */
    uint32_t batch_count;   /* ... to calls, batches ... */
    uint32_t message_count; /* ... and letters */
};

/* --- the table -------------------------------------------------------------------------------- */

static struct entry *place_of(const struct trace_calls *self, uint64_t key)
{
    size_t place = key & (self->capacity - 1);
    while (self->entries[place].key != 0 && self->entries[place].key != key)
        place = (place + 1) & (self->capacity - 1);
    return &self->entries[place];
}

static void grow(struct trace_calls *self)
{
    struct entry *old = self->entries;
    size_t old_capacity = self->capacity;
    self->capacity = old_capacity == 0 ? 1024 : 2 * old_capacity;
    self->entries = wire_calloc(self->capacity, sizeof *old);
    for (size_t i = 0; i < old_capacity; i++) {
        if (old[i].key != 0)
            *place_of(self, old[i].key) = old[i];
    }
    free(old);
}

/* The value of a fact, to read or to set; valid until the next call. */
static uint32_t *known(const struct sim *sim, enum fact fact, uint64_t a, uint64_t b, uint64_t c)
{
    struct trace_calls *self = sim->trace->calls;
    const uint64_t numbers[] = {fact, a, b, c};
    uint64_t key = wire_hash(span_of(numbers, sizeof numbers)) | UINT64_C(1) << 63;
    if (2 * self->count >= self->capacity)
        grow(self);
    struct entry *entry = place_of(self, key);
    self->count += entry->key == 0;
    entry->key = key;
    return &entry->value;
}

struct trace_calls *trace_calls_new(void)
{
    return wire_calloc(1, sizeof(struct trace_calls));
}

void trace_calls_free(struct trace_calls *self)
{
    free(self->entries);
    free(self);
}

/* --- calls ------------------------------------------------------------------------------------ */

static const char *op_name(enum wire_kv_op op)
{
    static const char *const names[WIRE_KV_OPS] = {
        [WIRE_KV_PUT] = "PUT",     [WIRE_KV_SWAP] = "SWAP",          [WIRE_KV_DELETE] = "DELETE",
        [WIRE_KV_GET] = "GET",     [WIRE_KV_SCAN] = "SCAN",          [WIRE_KV_CHECK] = "CHECK",
        [WIRE_KV_LOOK] = "LOOK",   [WIRE_KV_SWEEP] = "SWEEP",        [WIRE_KV_FILL] = "FILL",
        [WIRE_KV_TRY] = "TRY",     [WIRE_KV_DECIDE] = "DECIDE",      [WIRE_KV_END] = "END",
        [WIRE_KV_BEGIN] = "BEGIN", [WIRE_KV_FORGET] = "FORGET",      [WIRE_KV_HOW] = "HOW",
        [WIRE_KV_DEALS] = "DEALS", [WIRE_KV_WATCH] = "WATCH",        [WIRE_KV_MOVE] = "MOVE",
        [WIRE_KV_COPY] = "COPY",   [WIRE_KV_PAGE] = "PAGE",          [WIRE_KV_SHARE] = "SHARE",
        [WIRE_KV_FENCE] = "FENCE", [WIRE_KV_WITHDRAW] = "WITHDRAW",  [WIRE_KV_READ] = "READ",
        [WIRE_KV_TURN] = "TURN",   [WIRE_KV_READ_PART] = "READ_PART"};
    return names[op] != NULL ? names[op] : "OTHER";
}

/* What a request or a command asks of the node's group, in one word. */
static const char *command_name(const struct sim_node *node, unsigned kind, struct span body)
{
    static const char *const names[WIRE_CALL_KINDS] = {
        [WIRE_CALL_OPEN] = "OPEN",   [WIRE_CALL_CLOSE] = "CLOSE",   [WIRE_CALL_USE] = "USE",
        [WIRE_CALL_PAUSE] = "PAUSE", [WIRE_CALL_RESUME] = "RESUME", [WIRE_CALL_PREFER] = "PREFER"};
    if (kind >= WIRE_CALL_KINDS)
        return "LEADER";
    if (names[kind] != NULL)
        return names[kind];
    if (body.size == 0)
        return "TICK"; /* only advances the log's time */
    return node->group == WIRE_GROUP_MANAGERS ? "MAP" : op_name(wire_kv_op_of(body));
}

static uint32_t *call_number(const struct sim *sim, const struct sim_client *client, uint64_t id)
{
    return known(sim, CALL_BY_ID, (uint64_t)client->index, client->life, id);
}

static void add_key(struct json *json, struct span key)
{
    json_text(json, span_of(key.data, key.size < KEY_SHOWN ? key.size : KEY_SHOWN));
}

static void add_keys(struct json *json, const struct client_call *call)
{
    struct wire_check check;
    json_open_member(json, "keys", '[');
    if (wire_kv_is_check(call->op) && wire_check_decode(call->value, &check) == WIRE_OK) {
        for (size_t i = 0; i < check.effect_count; i++)
            add_key(json, check.effects[i].key);
    } else {
        add_key(json, call->key);
    }
    json_close(json, ']');
}

static void add_value(struct json *json, struct history_text value)
{
    if (value.bytes == NULL)
        return;
    json_name(json, span_text("value"));
    json_text(json, span_of(value.bytes, value.size));
}

void sim_trace_call(const struct sim *sim, const struct sim_client *client, uint64_t id,
                    const struct client_call *call, const struct history_record *record)
{
    char name[TRACE_NAME_MAX];
    struct history_text value = record->argument;
    trace_print(sim, "c%-3d call %-4" PRIu64 " %s %.*s %.*s", client->index, id,
                history_op_name(record->op), call->key.size < 8 ? (int)call->key.size : 8,
                (const char *)call->key.data, (int)value.size,
                value.bytes == NULL ? "" : value.bytes);
    uint32_t number = ++sim->trace->calls->call_count;
    *call_number(sim, client, id) = number;
    struct json *json = trace_open(sim, "call");
    json_number_member(json, "call", number);
    json_text_member(json, "node", trace_name(sim, SIM_NODES_MAX + client->index, name));
    json_number_member(json, "number", id);
    json_text_member(json, "op", op_name(call->op));
    add_keys(json, call);
    add_value(json, value);
    trace_close(sim);
}

void sim_trace_answer(const struct sim *sim, const struct sim_client *client,
                      const struct client_done *done, const struct history_record *record)
{
    static const char *const outcomes[] = {"ok", "failed", "unknown"};
    const char *reason =
        done->reason == CLIENT_REASON_NONE ? NULL : client_reason_text(done->reason);
    char result[64] = "";
    if (reason != NULL)
        snprintf(result, sizeof result, ", %.40s", reason);
    else if (record->value.bytes != NULL)
        snprintf(result, sizeof result, ": %.*s", (int)record->value.size, record->value.bytes);
    trace_print(sim, "c%-3d call %-4" PRIu64 " %s %s%s", client->index, done->call,
                history_op_name(record->op), outcomes[done->outcome], result);
    struct json *json = trace_open(sim, "answer");
    json_number_member(json, "call", *call_number(sim, client, done->call));
    json_text_member(json, "outcome", outcomes[done->outcome]);
    if (reason != NULL)
        json_text_member(json, "reason", reason);
    add_value(json, record->value);
    trace_close(sim);
}

/* --- batches ---------------------------------------------------------------------------------- */

/* Where the call of a request is kept for the command that the request becomes. */
static uint32_t *call_of_command(const struct sim *sim, const struct sim_node *node,
                                 const struct wire_command *command)
{
    if (command->kind == WIRE_CALL_WRITE)
        return known(sim, CALL_BY_NUMBER, node->group, command->session, command->number);
    return known(sim, CALL_BY_BODY, node->group, wire_hash(command->body), command->kind);
}

static void add_call(struct json *json, uint32_t call)
{
    if (call != 0)
        json_number_member(json, "call", call);
}

uint32_t trace_batch(const struct sim *sim, const struct sim_node *node, struct span bytes)
{
    uint32_t *entry = known(sim, BATCH_BY_CHECKSUM, node->group, wire_batch_checksum(bytes), 0);
    if (*entry != 0)
        return *entry;
    uint32_t number = *entry = ++sim->trace->calls->batch_count;
    struct wire_batch batch = wire_batch_open(bytes);
    struct wire_command command;
    struct json *json = trace_open(sim, "batch");
    json_number_member(json, "batch", number);
    json_open_member(json, "commands", '[');
    while (wire_batch_next(&batch, &command)) {
        json_open(json, '{');
        json_text_member(json, "op", command_name(node, command.kind, command.body));
        add_call(json, *call_of_command(sim, node, &command));
        json_close(json, '}');
    }
    json_close(json, ']');
    trace_close(sim);
    return number;
}

/* The first replica of a group to hand a slot to its applier tells the event "chosen". */
static void tell_chosen(const struct sim *sim, const struct sim_node *node,
                        const struct wire_message *message)
{
    if (*known(sim, BATCH_BY_SLOT, node->group, message->chosen.slot, 0) != 0)
        return;
    uint32_t batch = trace_batch(sim, node, buf_span(message->payload));
    *known(sim, BATCH_BY_SLOT, node->group, message->chosen.slot, 0) = batch;
    struct json *json = trace_open(sim, "chosen");
    json_text_member(json, "node", node->name);
    json_number_member(json, "slot", message->chosen.slot);
    json_number_member(json, "batch", batch);
    trace_close(sim);
}

/* --- messages --------------------------------------------------------------------------------- */

static uint32_t call_of_coordinator(const struct sim *sim, const struct sim_node *node,
                                    uint64_t tag)
{
    struct trace_transaction found;
    if (node->conductor.ops == NULL || !trace_origin_transaction(node->conductor, tag, &found))
        return 0;
    uint32_t call = *known(sim, CALL_BY_PAYLOAD, (uintptr_t)found.body, 0, 0);
    uint32_t *entry =
        known(sim, CALL_BY_TRANSACTION, found.name.home, found.name.reign, found.name.number);
    if (found.body != NULL)
        *entry = call;
    return *entry;
}

/* Without the marks of hedging. */
static enum wire_call_kind kind_of(const struct wire_request_body *request)
{
    return (enum wire_call_kind)(request->kind & ~(WIRE_CALL_HEDGED | WIRE_CALL_URGENT));
}

/* Finds the call that a request serves, and remembers it for all that follows from the request. */
static uint32_t follow_request(const struct sim *sim, int from, int to,
                               const struct wire_message *message)
{
    const struct wire_request_body *request = &message->request;
    const struct sim_node *receiver = &sim->nodes[to];
    uint32_t call = 0;
    if (from >= SIM_NODES_MAX) {
        const struct sim_client *client = &sim->clients[from - SIM_NODES_MAX];
        call = *call_number(sim, client, trace_origin_call(client->core, request->tag));
    } else if (receiver->group != WIRE_GROUP_MANAGERS) {
        call = call_of_coordinator(sim, &sim->nodes[from], request->tag);
    }
    struct wire_command command = {.kind = kind_of(request),
                                   .session = request->session,
                                   .number = request->number,
                                   .body = buf_span(message->payload)};
    *known(sim, CALL_BY_TAG, (uint64_t)from, (uint64_t)to, request->tag) = call;
    *known(sim, CALL_BY_PAYLOAD, (uintptr_t)message->payload, 0, 0) = call;
    *call_of_command(sim, receiver, &command) = call;
    return call;
}

/* Turns the words "name=value" of the transcript's text into members. */
static void add_fields(struct json *json, const struct wire_message *message)
{
    enum { EXACT_DIGITS = 15 }; /* of a double */
    char text[256], *rest = NULL;
    wire_message_print(message, text, sizeof text);
    json_open_member(json, "fields", '{');
    for (char *word = strtok_r(text, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest)) {
        char *value = strchr(word, '=');
        if (value == NULL)
            continue;
        *value++ = '\0';
        size_t digits = strspn(value, "0123456789");
        if (value[digits] == '\0' && digits <= EXACT_DIGITS)
            json_number_member(json, word, strtoull(value, NULL, 10));
        else
            json_text_member(json, word, value);
    }
    json_close(json, '}');
}

void sim_trace_send(const struct sim *sim, int from, int to, struct sim_letter *letter,
                    const struct wire_message *message)
{
    char name[TRACE_NAME_MAX];
    uint32_t call = 0, batch = 0;
    if (letter->id != 0)
        return;
    letter->id = ++sim->trace->calls->message_count;
    *known(sim, SENDER_BY_ID, letter->id, 0, 0) = (uint32_t)from;
    if (message->type == WIRE_MESSAGE_REQUEST)
        call = follow_request(sim, from, to, message);
    else if (message->type == WIRE_MESSAGE_REPLY)
        call = *known(sim, CALL_BY_TAG, (uint64_t)to, (uint64_t)from, message->reply.tag);
    else if (message->type == WIRE_MESSAGE_ACCEPT || message->type == WIRE_MESSAGE_APPEND ||
             message->type == WIRE_MESSAGE_RECORD)
        batch = trace_batch(sim, &sim->nodes[from], buf_span(message->payload));
    struct json *json = trace_open(sim, "send");
    json_number_member(json, "id", letter->id);
    json_text_member(json, "from", trace_name(sim, from, name));
    json_text_member(json, "to", trace_name(sim, to, name));
    json_text_member(json, "type", wire_type_text(message->type));
    if (message->type == WIRE_MESSAGE_REQUEST)
        json_text_member(
            json, "op",
            command_name(&sim->nodes[to], kind_of(&message->request), buf_span(message->payload)));
    if (message->type == WIRE_MESSAGE_REPLY && message->reply.status < WIRE_STATUS_COUNT)
        json_text_member(json, "status", wire_status_text(message->reply.status));
    add_fields(json, message);
    add_call(json, call);
    if (batch != 0)
        json_number_member(json, "batch", batch);
    trace_close(sim);
}

static void tell_fate(const struct sim *sim, const char *kind, const struct sim_letter *letter)
{
    json_number_member(trace_open(sim, kind), "id", letter->id);
    trace_close(sim);
}

void sim_trace_loss(const struct sim *sim, const struct sim_letter *letter)
{
    tell_fate(sim, "lose", letter);
}

static void print_message(const struct sim *sim, const struct sim_node *node, enum wire_role role,
                          const struct sim_letter *letter, const struct wire_message *message)
{
    char text[256], from[48], name[TRACE_NAME_MAX] = "own";
    int end = letter->id == 0 ? node->index : (int)*known(sim, SENDER_BY_ID, letter->id, 0, 0);
    if (letter->id != 0)
        trace_name(sim, end, name);
    snprintf(from, sizeof from, "%s %s", name,
             end < SIM_NODES_MAX ? wire_role_text(message->sender.role) : "");
    trace_print(sim, "%-4s %-8s <- %-13s %s", node->name, wire_role_text(role), from,
                wire_message_print(message, text, sizeof text));
}

/* Messages between the threads of one replica have no id, and appear in the transcript only. */
void sim_trace_receive(const struct sim *sim, const struct sim_node *node, enum wire_role role,
                       const struct sim_letter *letter, const struct wire_message *message)
{
    if (node != NULL && sim->trace->outputs.transcript != NULL)
        print_message(sim, node, role, letter, message);
    if (letter->id != 0)
        tell_fate(sim, "receive", letter);
    else if (node != NULL && message->type == WIRE_MESSAGE_CHOSEN)
        tell_chosen(sim, node, message);
}
