#include "client/redis/engine/rules/recall.h"

#include <stdlib.h>

struct part {
    uint64_t offset;   /* in the link's stream */
    struct buf *bytes; /* owned */
};

static size_t count_parts(const struct recall *self)
{
    return self->parts.size / sizeof(struct part);
}

static struct part *parts_of(const struct recall *self)
{
    return (void *)self->parts.data;
}

void recall_free(struct recall *self)
{
    for (size_t i = 0; i < count_parts(self); i++)
        buf_unref(&parts_of(self)[i].bytes);
    wire_writer_free(&self->parts);
}

bool recall_is_done(const struct recall *self)
{
    return self->knows_end && self->fetch.next >= self->fetch.end;
}

wire_time recall_work(struct recall *self, wire_time now)
{
    if (self->call != 0 || recall_is_done(self))
        return WIRE_NEVER;
    if (now < self->retry_at)
        return self->retry_at;
    if (self->knows_end) {
        calls_fetch_more(self->calls, &self->fetch);
    } else {
        calls_get(self->calls, ENGINE_MANIFEST, 0);
        calls_get(self->calls, ENGINE_HEAD, 0);
    }
    self->call = calls_send(self->calls, 0);
    return WIRE_NEVER;
}

static void take_end(struct recall *self, struct calls_answer *answer)
{
    struct engine_manifest manifest = {0};
    struct engine_head head = {0};
    bool is_whole = engine_manifest_decode(calls_next(answer), &manifest) &&
                    engine_head_decode(calls_next(answer), &head);
    uint64_t mark = self->inbox->mark;
    self->has_missed = !is_whole || manifest.kept_record > mark;
    self->fetch = (struct calls_fetch){.kind = ENGINE_RECORD,
                                       .next = self->has_missed ? manifest.kept_record : mark,
                                       .end = head.end};
    self->knows_end = true;
}

static void take_replies(struct recall *self, const struct engine_replies *replies)
{
    if (replies->link != self->inbox->link)
        return;
    const struct part part = {.offset = replies->offset, .bytes = buf_copy(replies->bytes)};
    wire_write_raw(&self->parts, span_of(&part, sizeof part));
}

static int compare_parts(const void *one, const void *other)
{
    const struct part *a = one, *b = other;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

static void take_records(struct recall *self, struct calls_answer *answer)
{
    struct engine_replies replies;
    struct span changes;
    for (size_t count = calls_fetch_take(&self->fetch, answer); count > 0; count--) {
        struct wire_reader in = engine_record_open(calls_next(answer), &changes);
        while (engine_record_next(&in, &replies))
            take_replies(self, &replies);
        self->has_missed |= in.bad;
        self->fetch.next++;
    }
    if (recall_is_done(self) && count_parts(self) > 0)
        qsort(parts_of(self), count_parts(self), sizeof(struct part), compare_parts);
}

/* If a record is missing, a gap may hide a reply, and its client would take the next for that. */
bool recall_pass_on(struct recall *self, size_t whole_bytes)
{
    struct inbox *inbox = self->inbox;
    if (self->passed == count_parts(self))
        return false;
    const struct part *part = &parts_of(self)[self->passed];
    const struct span bytes = buf_span(part->bytes);
    if (part->offset > inbox->received) {
        if (self->has_missed)
            return false;
        inbox->bytes.size = whole_bytes;
        inbox->received = part->offset;
    }
    const uint64_t known = inbox->received - part->offset;
    if (known < bytes.size) {
        wire_write_raw(&inbox->bytes, span_of(bytes.data + known, bytes.size - known));
        inbox->received += bytes.size - known;
    }
    self->passed++;
    return true;
}

void recall_take(struct recall *self, wire_time now, const struct client_done *done)
{
    if (done->call != self->call)
        return;
    struct calls_answer answer = calls_open(done);
    self->call = 0;
    if (answer.outcome == CALLS_UNKNOWN)
        self->retry_at = now + CALLS_RETRY;
    else if (self->knows_end)
        take_records(self, &answer);
    else
        take_end(self, &answer);
}
