#include "wire/kv/watch.h"

#include "wire/base/codec.h"

enum { QUESTION_VALUES = 9 };

static void code_place(struct wire_codec codec, struct wire_place *place)
{
    wire_code_u64(codec, &place->position);
    wire_code_u32(codec, &place->nth);
    wire_code_u64(codec, &place->hash);
}

static void code_progress(struct wire_codec codec, struct wire_progress *progress)
{
    code_place(codec, &progress->place);
    wire_code_bool(codec, &progress->listed);
    wire_code_bin(codec, &progress->cursor, WIRE_KEY_BYTES_MAX);
    /* A cursor without a place would pass over changes of the keys before it. */
    WIRE_EXPECT(codec,
                progress->cursor.size == 0 || (!progress->listed && progress->place.position != 0));
}

WIRE_ENCODER(wire_progress_encode, wire_progress, code_progress)

struct wire_progress wire_progress_read(struct wire_reader *in)
{
    struct wire_progress progress = {0};
    code_progress(wire_reading(in), &progress);
    return progress;
}

static void code_question(struct wire_codec codec, struct wire_question *question)
{
    uint32_t values = wire_code_any_array(codec, QUESTION_VALUES + (question->share != 0));
    WIRE_EXPECT(codec, values == QUESTION_VALUES || values == QUESTION_VALUES + 1);
    wire_code_bin(codec, &question->topic.key, WIRE_KEY_BYTES_MAX);
    wire_code_bool(codec, &question->topic.is_prefix);
    wire_code_bool(codec, &question->keys_only);
    WIRE_CODE_UINT(codec, question->mode, WIRE_WATCH_MODES - 1);
    code_progress(codec, &question->progress);
    if (values > QUESTION_VALUES)
        wire_code_u64(codec, &question->share);
    struct span cursor = question->progress.cursor;
    WIRE_EXPECT(codec, wire_topic_ok(question->topic));
    WIRE_EXPECT(codec, cursor.size == 0 || wire_topic_has(question->topic, cursor));
}

WIRE_ENCODER(wire_question_write, wire_question, code_question)
WIRE_DECODER(wire_question_decode, wire_question, code_question)

static void code_event(struct wire_codec codec, struct wire_event *event)
{
    WIRE_CODE_UINT(codec, event->kind, WIRE_EVENT_KINDS - 1);
    wire_code_key(codec, &event->key);
    wire_code_value(codec, &event->value);
    wire_code_u64(codec, &event->version);
    wire_code_u64(codec, &event->life);
    if (event->kind == WIRE_EVENT_PAIR)
        return;
    wire_code_bool(codec, &event->continues);
    code_place(codec, &event->behind);
}

WIRE_ENCODER(wire_event_add, wire_event, code_event)
WIRE_ITERATOR(wire_event_next, wire_event, code_event)

void wire_news_end(enum wire_watch_outcome outcome, const struct wire_progress *progress,
                   struct wire_writer *out)
{
    wire_write_nil(out);
    wire_write_uint(out, outcome);
    wire_progress_encode(progress, out);
}

enum wire_error wire_news_decode(struct span bytes, struct wire_news *news)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_news read = {.events = in};
    struct wire_event event;
    read.events.end = in.at;
    while (!wire_read_nil(&in) && wire_event_next(&in, &event))
        read.events.end = in.at;
    read.outcome = (enum wire_watch_outcome)wire_read_uint(&in, WIRE_WATCH_OUTCOMES - 1);
    read.progress = wire_progress_read(&in);
    bool is_sound = read.outcome == WIRE_WATCH_CUT
                        ? !wire_read_more(&read.events)
                        : read.progress.place.position != 0 &&
                              (read.progress.listed || read.outcome == WIRE_WATCH_MORE);
    if (wire_read_end(&in) != WIRE_OK || !is_sound)
        return WIRE_MALFORMED;
    *news = read;
    return WIRE_OK;
}
