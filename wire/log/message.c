#include "wire/log/message.h"

#include <inttypes.h>
#include <stdio.h>

#include "wire/base/codec.h"

/* --- fields: one layout per kind ---------------------------------------------------------------- */

#define code_u8(codec, field) WIRE_CODE_UINT(codec, *(field), UINT8_MAX)
#define code_u64 wire_code_u64
/* Half the range, so that slot + 1 never wraps. */
#define code_slot(codec, field) WIRE_CODE_UINT(codec, *(field), UINT64_MAX / 2)
#define code_replica code_u8
#define code_flag wire_code_bool
#define code_extra(codec, field) (void)(field) /* it comes last: see encode */

/* How many msgpack values a field takes. */
#define count_u8 1
#define count_u64 1
#define count_slot 1
#define count_replica 1
#define count_flag 1
#define count_ballot 2
#define count_births (2 * WIRE_REPLICA_COUNT_MAX)
#define count_generations WIRE_REPLICA_COUNT_MAX
#define count_client 6
#define count_request 5
#define count_reply 6
#define count_extra 0
#define count_electorate WIRE_ELECTORATE_VALUES

enum {
    HEAD_FIELDS = 9 /* type, format and the sender */
};

static void code_ballot(struct wire_codec codec, struct wire_ballot *ballot)
{
    if (codec.reads)
        *ballot = wire_read_ballot(codec.in);
    else
        wire_write_ballot(codec.out, *ballot);
}

static void code_births(struct wire_codec codec, struct wire_births *births)
{
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        struct wire_birth birth = codec.reads ? (struct wire_birth){0} : wire_births_get(births, i);
        wire_code_birth(codec, &birth);
        if (codec.reads)
            wire_births_set(births, i, birth);
    }
}

static void code_generations(struct wire_codec codec, struct wire_generations *births)
{
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        wire_code_u32(codec, &births->of[i]);
}

static void code_electorate(struct wire_codec codec, struct wire_electorate *electorate)
{
    if (codec.reads)
        *electorate = wire_electorate_read(codec.in);
    else
        wire_electorate_write(codec.out, electorate);
}

/* Returns the size. */
static size_t code_bytes(struct wire_codec codec, void *bytes, size_t size, size_t size_max)
{
    struct span field = span_of(bytes, size);
    wire_code_bin(codec, &field, size_max);
    if (codec.reads && field.size > 0)
        memcpy(bytes, field.data, field.size);
    return field.size;
}

static void code_client(struct wire_codec codec, struct wire_client *client)
{
    if (codec.reads)
        *client = (struct wire_client){0};
    size_t size = code_bytes(codec, client->bytes, client->size, sizeof client->bytes);
    if (codec.reads)
        client->size = (uint8_t)size;
    size = code_bytes(codec, client->prefix, strlen(client->prefix), sizeof client->prefix - 1);
    WIRE_EXPECT(codec, size == strlen(client->prefix));
    code_u8(codec, &client->right);
    code_flag(codec, &client->is_held_back);
    code_flag(codec, &client->is_read);
    code_u64(codec, &client->salt);
}

/* A question for the leader has its ballot in the places of `number` and `lowest`. */
static void code_request(struct wire_codec codec, struct wire_request_body *request)
{
    code_u64(codec, &request->tag);
    code_u8(codec, &request->kind);
    code_u64(codec, &request->session);
    const bool asks = (request->kind & ~(WIRE_CALL_HEDGED | WIRE_CALL_URGENT | WIRE_CALL_FORWARDED)) == WIRE_CALL_LEADER;
    code_u64(codec, asks ? &request->known_round : &request->number);
    if (asks)
        WIRE_CODE_UINT(codec, request->known_replica, UINT64_MAX);
    else
        wire_code_lowest(codec, &request->lowest, &request->gap);
}

/* One number holds the field that the call's kind and the status have. A reply does not name that kind, so the reader
 * sets each field that the status allows. */
static void code_reply(struct wire_codec codec, struct wire_reply_body *reply)
{
    enum { FORWARDED = 128 };
    const bool flag = reply->spreads || reply->serves || reply->is_for_leader || reply->was_dropped;
    uint64_t number = reply->session != 0 ? reply->session : reply->slot != 0 ? reply->slot : flag;
    uint8_t status = reply->status | (reply->is_forwarded ? FORWARDED : 0);
    code_u64(codec, &reply->tag);
    code_u8(codec, &status);
    code_replica(codec, &reply->leader);
    code_ballot(codec, &reply->ballot);
    code_u64(codec, &number);
    if (!codec.reads)
        return;
    reply->status = status & ~FORWARDED;
    reply->is_forwarded = reply->status != status;
    reply->session = reply->slot = number;
    reply->spreads = reply->serves = number != 0 && reply->status == WIRE_STATUS_OK;
    reply->is_for_leader = number != 0 && reply->status == WIRE_STATUS_NOT_LEADER;
    reply->was_dropped = number != 0 && reply->status == WIRE_STATUS_BUSY;
}

/* --- names -------------------------------------------------------------------------------------- */

char *wire_node_text(uint32_t group, wire_replica replica, char text[WIRE_NODE_TEXT_MAX])
{
    if (group == WIRE_GROUP_MANAGERS)
        snprintf(text, WIRE_NODE_TEXT_MAX, "m.%u", replica);
    else
        snprintf(text, WIRE_NODE_TEXT_MAX, "s%" PRIu32 ".%u", group, replica);
    return text;
}

/* Defines the function that returns the text of a LIST's number. */
#define X(name, text) text,
#define TEXTS(name, LIST, unknown)                                                                 \
    const char *wire_##name##_text(enum wire_##name name)                                          \
    {                                                                                              \
        static const char *const texts[] = {LIST(X)};                                              \
        return (unsigned)(name) < sizeof texts / sizeof texts[0] ? texts[name] : (unknown);        \
    }
TEXTS(role, WIRE_ROLES, "unknown")
TEXTS(status, WIRE_STATUSES, "unknown status")
TEXTS(loss, WIRE_LOSSES, "unknown")
TEXTS(admin_outcome, WIRE_ADMIN_OUTCOMES, "unknown outcome")
#undef X

const char *wire_type_text(enum wire_type type)
{
    static const char *const texts[] = {"none",
#define M(NAME, name, payload) #name,
                                        WIRE_MESSAGES(M)
#undef M
    };
    return (unsigned)type < WIRE_MESSAGE_END ? texts[type] : "unknown";
}

bool wire_type_has_payload(enum wire_type type)
{
    static const bool has[] = {false,
#define M(NAME, name, payload) payload,
                               WIRE_MESSAGES(M)
#undef M
    };
    return (unsigned)type < WIRE_MESSAGE_END && has[type];
}

/* --- one layout per message ------------------------------------------------------------------------ */

/* A case of a switch over the type of `message`: F for each field of its `body`. */
#define CASE(NAME, name, payload)                                                                  \
    case WIRE_MESSAGE_##NAME: {                                                                    \
        struct wire_##name##_body *body = (struct wire_##name##_body *)&message->name;             \
        (void)body;                                                                                \
        WIRE_##NAME##_FIELDS(F)                                                                    \
        break;                                                                                     \
    }

/* The sender and the fields of the type. */
static void code_message(struct wire_codec codec, struct wire_message *message)
{
    struct wire_sender *sender = &message->sender;
    wire_code_u64(codec, &sender->cluster);
    wire_code_u32(codec, &sender->group);
    WIRE_CODE_UINT(codec, sender->role, WIRE_ROLE_COUNT - 1);
    code_replica(codec, &sender->replica);
    wire_code_birth(codec, &sender->birth);
    wire_code_u64(codec, &sender->start);
    if (message->type == WIRE_MESSAGE_REQUEST)
        code_request(codec, &message->request);
    else if (message->type == WIRE_MESSAGE_REPLY)
        code_reply(codec, &message->reply);
    else
        switch (message->type) {
#define F(kind, field) code_##kind(codec, &body->field);
            WIRE_MESSAGES(CASE)
#undef F
        default:
            break;
        }
}

static uint32_t value_count(enum wire_type type)
{
#define F(kind, field) +count_##kind
#define M(NAME, name, payload) 0 WIRE_##NAME##_FIELDS(F),
    static const uint32_t counts[] = {0, WIRE_MESSAGES(M)};
#undef M
#undef F
    return type == WIRE_MESSAGE_REQUEST ? count_request : type == WIRE_MESSAGE_REPLY ? count_reply : counts[type];
}

static void encode(const struct wire_message *message, uint64_t extra, struct wire_writer *out)
{
    const struct wire_sender *sender = &message->sender;
    const uint64_t added[] = {sender->stamp, sender->incarnation, sender->founded, extra};
    const uint32_t count = extra != 0 ? 4 : sender->founded != 0 ? 3 : sender->incarnation != 0 ? 2 : sender->stamp != 0;
    wire_write_array(out, HEAD_FIELDS + value_count(message->type) + count);
    wire_write_uint(out, message->type);
    wire_write_uint(out, WIRE_FORMAT);
    code_message(wire_writing(out), (struct wire_message *)message);
    for (uint32_t i = 0; i < count; i++)
        wire_write_uint(out, added[i]);
}

/* Servers up to commit 8f2b7e6 take a client for a backup if its `from` is its `snapshot`. So the other readers send them a
 * lower `from`, which asks for the same snapshot. */
void wire_message_encode(const struct wire_message *message, struct wire_writer *out)
{
    assert(message->type > WIRE_MESSAGE_NONE && message->type < WIRE_MESSAGE_END);
    if (message->type != WIRE_MESSAGE_SNAPSHOT_ASK) {
        encode(message, message->type == WIRE_MESSAGE_LOG_ASK ? message->log_ask.problems : 0, out);
        return;
    }
    struct wire_message sent = *message;
    struct wire_snapshot_ask_body *ask = &sent.snapshot_ask;
    ask->from -= ask->reader > WIRE_READER_BACKUP && ask->from == ask->snapshot && ask->from > 1;
    encode(&sent, ask->reader, out);
}

/* The first four of the `count` values behind the fields, if they are numbers. The others are a later version's. */
static void decode_added(struct wire_reader *in, uint32_t count, struct wire_message *message)
{
    static const uint64_t limits[] = {UINT32_MAX, UINT16_MAX, UINT64_MAX, UINT8_MAX};
    uint64_t added[4] = {0};
    struct wire_reader numbers = *in;
    for (uint32_t i = 0; i < count && i < 4 && !numbers.bad; i++)
        added[i] = wire_read_uint(&numbers, limits[i]);
    message->sender.stamp = (uint32_t)added[0];
    message->sender.incarnation = (wire_incarnation)added[1];
    message->sender.founded = added[2];
    wire_read_skip(in, count);
    if (message->type == WIRE_MESSAGE_LOG_ASK)
        message->log_ask.problems = (uint8_t)added[3];
    if (message->type == WIRE_MESSAGE_SNAPSHOT_ASK) {
        struct wire_snapshot_ask_body *ask = &message->snapshot_ask;
        const bool asks_as_backup = message->sender.role == WIRE_ROLE_CLIENT && ask->from == ask->snapshot;
        ask->reader = added[3] == 0 && asks_as_backup ? WIRE_READER_BACKUP : (uint8_t)added[3];
    }
}

enum wire_error wire_message_decode(struct span head, struct wire_message *message)
{
    struct wire_reader in = wire_reader_of(head);
    struct wire_message read = {0};
    uint32_t values = wire_read_array(&in);
    read.type = (enum wire_type)wire_read_uint(&in, WIRE_MESSAGE_END - 1);
    uint64_t format = wire_read_uint(&in, UINT8_MAX);
    if (in.bad || read.type == WIRE_MESSAGE_NONE || format != WIRE_FORMAT ||
        values < HEAD_FIELDS + value_count(read.type))
        return WIRE_MALFORMED;
    code_message(wire_reading(&in), &read);
    decode_added(&in, values - HEAD_FIELDS - value_count(read.type), &read);
    if (wire_read_end(&in) != WIRE_OK)
        return WIRE_MALFORMED;
    *message = read;
    return WIRE_OK;
}
