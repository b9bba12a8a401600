#include "client/redis/engine/rules/recall.h"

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

/* Takes the part that follows the received bytes directly. */
static void take_replies(struct inbox *inbox, const struct engine_replies *replies)
{
    if (replies->link != inbox->link || replies->offset > inbox->received ||
        inbox->received - replies->offset >= replies->bytes.size)
        return;
    size_t known = (size_t)(inbox->received - replies->offset);
    wire_write_raw(&inbox->bytes,
                   span_of(replies->bytes.data + known, replies->bytes.size - known));
    inbox->received += replies->bytes.size - known;
}

static void take_records(struct recall *self, struct calls_answer *answer)
{
    struct engine_replies replies;
    struct span changes;
    for (size_t count = calls_fetch_take(&self->fetch, answer); count > 0; count--) {
        struct wire_reader in = engine_record_open(calls_next(answer), &changes);
        while (engine_record_next(&in, &replies))
            take_replies(self->inbox, &replies);
        self->has_missed |= in.bad;
        self->fetch.next++;
    }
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
