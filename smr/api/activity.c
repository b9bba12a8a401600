#include "smr/api/activity.h"

#include "wire/auth/caller.h"
#include "smr/api/tally.h"
#include "wire/auth/prefix.h"
#include "wire/base/random.h"

enum {
    SAMPLED_IN_FULL = 256, /* the first calls of each second; ... */
    SAMPLE_EVERY = 32,     /* ... of the others one in so many */
    SLOW_CALLS = 32,       /* are kept, and at most so many of each second */
};

struct slow_call {
    wire_time ended_at;
    struct wire_caller caller;
    struct wire_activity record; /* without its client and its age */
};

struct callers {
    struct smr_tally tally;
    struct wire_caller by_place[SMR_TALLY_PLACES];
};

struct keys {
    struct smr_tally tally;
    struct wire_activity_key by_place[SMR_TALLY_PLACES];
};

struct smr_activity {
    const struct smr_machine_ops *machine;
    struct smr_audit *audit;
    struct wire_random random;
    wire_time second;           /* the current one ... */
    uint64_t calls, slow_calls; /* ... has had so many */
    struct callers clients, connections;
    struct smr_deletes deletes[SMR_TALLY_PLACES]; /* by place among the clients */
    struct keys keys[WIRE_KEY_USES];
    struct slow_call slow[SLOW_CALLS]; /* a ring */
    uint64_t slow_count;               /* of all that it ever had */
};

struct smr_activity *smr_activity_new(const struct smr_machine_ops *machine,
                                      struct smr_audit *audit)
{
    struct smr_activity *self = wire_calloc(1, sizeof *self);
    self->machine = machine;
    self->audit = audit;
    return self;
}

/* --- counting --------------------------------------------------------------------------------- */

/* One call while it is counted. */
struct sample {
    wire_time now;
    const struct smr_ended_call *call;
    struct smr_review review; /* zero if nothing needs it */
    uint64_t share;           /* it stands for so many calls; 0: it is not in the sample */
};

static uint64_t draw_share(struct smr_activity *self, wire_time now)
{
    if (now / WIRE_SECOND != self->second) {
        self->second = now / WIRE_SECOND;
        self->calls = self->slow_calls = 0;
    }
    if (self->calls++ < SAMPLED_IN_FULL)
        return 1;
    return wire_random_below(&self->random, SAMPLE_EVERY) == 0 ? SAMPLE_EVERY : 0;
}

static bool is_refusal(enum wire_status status)
{
    return status == WIRE_STATUS_DENIED || status == WIRE_STATUS_FULL || status == WIRE_STATUS_BUSY;
}

/* Returns the caller's place. */
static size_t count_caller(struct callers *callers, uint64_t id, const struct sample *sample,
                           uint64_t times)
{
    const struct smr_ended_call *call = sample->call;
    const size_t place =
        smr_tally_add(&callers->tally, sample->now, id,
                      times * (WIRE_ACTIVITY_CALL_BYTES + call->body_bytes + call->answer.size));
    struct smr_tally_item *item = &callers->tally.items[place];
    if (item->hits == 1 || wire_client_port(&callers->by_place[place].address) == 0)
        callers->by_place[place] = wire_caller_of(call->client);
    item->totals[WIRE_ACTIVITY_CALLS] += times;
    item->totals[WIRE_ACTIVITY_BYTES_IN] += times * call->body_bytes;
    item->totals[WIRE_ACTIVITY_BYTES_OUT] += times * call->answer.size;
    item->totals[WIRE_ACTIVITY_DELETES] += times * sample->review.deletes;
    item->totals[WIRE_ACTIVITY_CONFLICTS] += times * sample->review.is_conflict;
    item->totals[WIRE_ACTIVITY_REFUSALS] += times * is_refusal(call->status);
    return place;
}

static void count_key(struct smr_activity *self, const struct sample *sample, enum wire_key_use use,
                      uint64_t times)
{
    struct keys *keys = &self->keys[use];
    const size_t place =
        smr_tally_add(&keys->tally, sample->now, wire_hash(sample->review.key), times);
    if (keys->tally.items[place].hits == 1)
        keys->by_place[place] = wire_activity_key_of(sample->review.key);
    keys->tally.items[place].totals[use] += times;
}

static wire_time time_of(const struct smr_ended_call *call)
{
    return call->queue + call->others + call->agreement + call->apply;
}

static void keep_slow_call(struct smr_activity *self, const struct sample *sample)
{
    const struct smr_ended_call *call = sample->call;
    struct slow_call *slow = &self->slow[self->slow_count++ % SLOW_CALLS];
    slow->ended_at = sample->now;
    slow->caller = wire_caller_of(call->client);
    slow->record =
        (struct wire_activity){.kind = WIRE_ACTIVITY_SLOW_CALL,
                               .key = wire_activity_key_of(sample->review.key),
                               .numbers = {[WIRE_SLOW_TOTAL] = (uint64_t)time_of(call),
                                           [WIRE_SLOW_QUEUE] = (uint64_t)call->queue,
                                           [WIRE_SLOW_OTHERS] = (uint64_t)call->others,
                                           [WIRE_SLOW_AGREEMENT] = (uint64_t)call->agreement,
                                           [WIRE_SLOW_APPLY] = (uint64_t)call->apply}};
    strncpy(slow->record.operation, sample->review.operation, sizeof slow->record.operation - 1);
}

/* A call that goes on at another replica counts there. */
void smr_activity_note(struct smr_activity *self, wire_time now, const struct smr_ended_call *call,
                       struct smr_out *out)
{
    const struct wire_client *client = call->client;
    const bool is_done = call->status == WIRE_STATUS_OK;
    if (!is_done && !is_refusal(call->status) && call->status != WIRE_STATUS_IN_DOUBT)
        return;
    struct sample sample = {now, call, .share = draw_share(self, now)};
    const struct smr_review *review = &sample.review;
    const bool is_slow = time_of(call) >= SMR_SLOW_CALL && self->slow_calls++ < SLOW_CALLS;
    if (call->body.size > 0 && (sample.share > 0 || is_slow || call->needs_review))
        sample.review = self->machine->review(call->body, is_done ? call->answer : span_of(NULL, 0),
                                              wire_random_next(&self->random));
    const size_t place = count_caller(&self->clients, wire_caller_id(client), &sample, 1);
    if (self->clients.tally.items[place].hits == 1)
        self->deletes[place] = (struct smr_deletes){0};
    if (review->deletes > 0 && smr_deletes_add(&self->deletes[place], now, review))
        smr_audit_deletes(self->audit, now, client, &self->deletes[place], out);
    if (sample.share > 0)
        count_caller(&self->connections, wire_hash(span_of(client->bytes, client->size)), &sample,
                     sample.share);
    if (review->is_conflict)
        count_key(self, &sample, WIRE_KEY_CONFLICTS, 1);
    else if (is_done && sample.share > 0 && review->key.size > 0)
        count_key(self, &sample, review->is_written ? WIRE_KEY_WRITES : WIRE_KEY_READS,
                  sample.share * review->key_count);
    if (is_slow && review->operation != NULL)
        keep_slow_call(self, &sample);
}

/* --- telling ---------------------------------------------------------------------------------- */

struct report {
    wire_time now;
    const struct wire_client *viewer;
    const struct wire_admission *admission;
    struct wire_writer *out;
};

/* caller: NULL for a record without one. */
static void report_one(const struct report *report, const struct wire_caller *caller,
                       struct wire_activity *record)
{
    const char *prefix = report->viewer->prefix;
    const struct span key = span_of(record->key.bytes, record->key.size);
    if (prefix[0] != '\0' && caller != NULL && !wire_caller_is(caller, report->viewer))
        return;
    if (prefix[0] != '\0' && key.size > 0 && !wire_prefix_covers_key(prefix, key))
        return;
    if (caller != NULL)
        wire_caller_describe(caller, report->admission, record);
    wire_activity_encode(record, report->out);
}

/* A single hit in a sample says nothing about a rate. */
static bool read_sampled(struct smr_tally *tally, wire_time now, size_t place,
                         struct wire_activity *record)
{
    return tally->items[place].hits > 1 && smr_tally_read(tally, now, place, record);
}

/* An idle credential stays in the report for its totals. */
static void report_place(struct smr_activity *self, const struct report *report, size_t place)
{
    const struct wire_caller *client = &self->clients.by_place[place];
    struct wire_activity record = {.kind = WIRE_ACTIVITY_CLIENT};
    if (smr_tally_read(&self->clients.tally, report->now, place, &record) || client->has_key)
        report_one(report, client, &record);
    record = (struct wire_activity){.kind = WIRE_ACTIVITY_CONNECTION};
    if (read_sampled(&self->connections.tally, report->now, place, &record))
        report_one(report, &self->connections.by_place[place], &record);
    for (struct keys *keys = self->keys; keys < &self->keys[WIRE_KEY_USES]; keys++) {
        record = (struct wire_activity){.kind = WIRE_ACTIVITY_KEY, .key = keys->by_place[place]};
        if (read_sampled(&keys->tally, report->now, place, &record))
            report_one(report, NULL, &record);
    }
}

void smr_activity_figures(struct smr_activity *self, wire_time now,
                          const struct wire_client *viewer, struct wire_writer *out)
{
    const struct report report = {now, viewer, self->audit->admission, out};
    for (size_t place = 0; place < SMR_TALLY_PLACES; place++)
        report_place(self, &report, place);
    for (size_t i = 0; i < SLOW_CALLS && i < self->slow_count; i++) {
        struct slow_call slow = self->slow[i];
        slow.record.numbers[WIRE_SLOW_AGE] = (uint64_t)wire_time_max(now - slow.ended_at, 0);
        report_one(&report, &slow.caller, &slow.record);
    }
}
