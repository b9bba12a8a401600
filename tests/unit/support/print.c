#include "tests/unit/support/print.h"

#include <inttypes.h>
#include <stdio.h>
#include "wire/cli/words.h"

#define print_u8(text, value) wire_write_format(text, "%u", (unsigned)(value))
#define print_replica(text, value) wire_write_format(text, "%u", (unsigned)(value))
#define print_u64(text, value) wire_write_format(text, "%" PRIu64, value)
#define print_slot(text, value) wire_write_format(text, "%" PRIu64, value)
#define print_flag(text, value) wire_write_format(text, "%s", (value) ? "yes" : "no")
#define print_ballot(text, value)                                                                  \
    wire_write_format(text, "%" PRIu64 ".%u", (value).round, (value).replica)
#define print_births(text, value) print_all_births(text, &(value))
#define print_generations(text, value) print_all_generations(text, &(value))
#define print_client(text, value) wire_write_format(text, "right/%u", (value).right)
#define print_request(text, value)                                                                 \
    wire_write_format(text, "%" PRIu64 "/%u", (value).tag, (value).kind)
#define print_reply(text, value)                                                                   \
    wire_write_format(text, "%" PRIu64 "/%u", (value).tag, (value).status)
#define print_extra print_u8
#define print_electorate(text, value)                                                              \
    wire_write_format(text, "%" PRIu32 ":%u/%u", (value).number, (value).voters, (value).before)

static void print_all_births(struct wire_writer *text, const struct wire_births *births)
{
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        wire_write_format(text, "%s%" PRIu32, i == 0 ? "" : "/", births->generations[i]);
}

static void print_all_generations(struct wire_writer *text, const struct wire_generations *births)
{
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        wire_write_format(text, "%s%" PRIu32, i == 0 ? "" : "/", births->of[i]);
}

/* A case of a switch over the type of `message`: F for each field of its `body`. */
#define CASE(NAME, name, payload)                                                                  \
    case WIRE_MESSAGE_##NAME: {                                                                    \
        const struct wire_##name##_body *body = &message->name;                                    \
        (void)body;                                                                                \
        WIRE_##NAME##_FIELDS(F) break;                                                             \
    }

char *wire_message_print(const struct wire_message *message, char *out, size_t size)
{
    struct wire_writer text = {0};
    assert(size > 0);
    wire_write_format(&text, "%s", wire_type_text(message->type));
    switch (message->type) {
#define F(kind, field)                                                                             \
    wire_write_format(&text, " " #field "=");                                                      \
    print_##kind(&text, body->field);
        WIRE_MESSAGES(CASE)
#undef F
    default:
        break;
    }
    if (message->payload != NULL)
        wire_write_format(&text, " +%zu bytes", message->payload->size);
    (void)snprintf(out, size, "%.*s", (int)text.size, (const char *)text.data);
    wire_writer_free(&text);
    return out;
}
