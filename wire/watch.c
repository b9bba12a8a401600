#include "wire/watch.h"

#include "wire/kv.h"

enum { QUESTION_VALUES = 9 };

static void write_place(struct wire_place place, struct wire_writer *out)
{
    wire_write_uint(out, place.position);
    wire_write_uint(out, place.nth);
    wire_write_uint(out, place.hash);
}

static struct wire_place read_place(struct wire_reader *in)
{
    struct wire_place place;
    place.position = wire_read_uint(in, UINT64_MAX);
    place.nth = (uint32_t)wire_read_uint(in, UINT32_MAX);
    place.hash = wire_read_uint(in, UINT64_MAX);
    return place;
}

void wire_progress_encode(const struct wire_progress *progress, struct wire_writer *out)
{
    write_place(progress->place, out);
    wire_write_bool(out, progress->listed);
    wire_write_bin(out, progress->cursor);
}

struct wire_progress wire_progress_read(struct wire_reader *in)
{
    struct wire_progress progress;
    progress.place = read_place(in);
    progress.listed = wire_read_bool(in);
    progress.cursor = wire_read_bin(in, WIRE_KEY_BYTES_MAX);
    /* A cursor without a place would pass over changes of the keys before it. */
    if (progress.cursor.size > 0 && (progress.listed || progress.place.position == 0))
        in->bad = true;
    return progress;
}

void wire_question_encode(const struct wire_question *question, struct wire_writer *out)
{
    struct wire_writer body = {0};
    wire_write_array(&body, QUESTION_VALUES + (question->share != 0));
    wire_write_bin(&body, question->topic.key);
    wire_write_bool(&body, question->topic.is_prefix);
    wire_write_bool(&body, question->keys_only);
    wire_write_uint(&body, question->mode);
    wire_progress_encode(&question->progress, &body);
    if (question->share != 0)
        wire_write_uint(&body, question->share);
    struct wire_kv_call call = {.op = WIRE_KV_WATCH, .value = wire_writer_span(&body)};
    wire_kv_call_encode(&call, out);
    wire_writer_free(&body);
}

enum wire_error wire_question_decode(struct span bytes, struct wire_question *question)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_question read;
    uint32_t values = wire_read_array(&in);
    in.bad |= values != QUESTION_VALUES && values != QUESTION_VALUES + 1;
    read.topic.key = wire_read_bin(&in, WIRE_KEY_BYTES_MAX);
    read.topic.is_prefix = wire_read_bool(&in);
    read.keys_only = wire_read_bool(&in);
    read.mode = (enum wire_watch_mode)wire_read_uint(&in, WIRE_WATCH_MODES - 1);
    read.progress = wire_progress_read(&in);
    read.share = values > QUESTION_VALUES ? wire_read_uint(&in, UINT64_MAX) : 0;
    struct span cursor = read.progress.cursor;
    if (wire_read_end(&in) != WIRE_OK || !wire_topic_ok(read.topic) ||
        (cursor.size > 0 && !wire_topic_has(read.topic, cursor)))
        return WIRE_MALFORMED;
    *question = read;
    return WIRE_OK;
}

void wire_event_add(const struct wire_event *event, struct wire_writer *out)
{
    wire_write_uint(out, event->kind);
    wire_write_bin(out, event->key);
    wire_write_bin(out, event->value);
    wire_write_uint(out, event->version);
    wire_write_uint(out, event->life);
    if (event->kind == WIRE_EVENT_PAIR)
        return;
    wire_write_bool(out, event->continues);
    write_place(event->behind, out);
}

bool wire_event_next(struct wire_reader *events, struct wire_event *event)
{
    if (!wire_read_more(events))
        return false;
    *event = (struct wire_event){0};
    event->kind = (enum wire_event_kind)wire_read_uint(events, WIRE_EVENT_KINDS - 1);
    event->key = wire_read_bin(events, WIRE_KEY_BYTES_MAX);
    event->value = wire_read_bin(events, (size_t)WIRE_VALUE_BYTES_MAX);
    event->version = wire_read_uint(events, UINT64_MAX);
    event->life = wire_read_uint(events, UINT64_MAX);
    if (event->kind != WIRE_EVENT_PAIR) {
        event->continues = wire_read_bool(events);
        event->behind = read_place(events);
    }
    events->bad = events->bad || !wire_kv_key_ok(event->key);
    return !events->bad;
}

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
