#include "smr/api/load.h"

/* A call that outlasts the next period probably waits for a lock, so it no longer counts as work. */
#define PERIOD (500 * WIRE_MS)
#define RECEIPT_TIMEOUT (5 * WIRE_SECOND)

enum {
    CALL_WORK = 1024,            /* of the smallest call */
    BODY_WORK = 2,               /* of a byte that all replicas log */
    BULK_READ_BYTES = 16 * 1024, /* a call that reads so much is bulk */
    READ_BYTES_MAX = 1 << 28,    /* so sums of costs fit 32 bits */
    FIRST_SCAN_SHARE = 8,        /* most scans read far less than they may */
};

/* --- estimates -------------------------------------------------------------------------------- */

static uint32_t capped(uint64_t bytes)
{
    return (uint32_t)(bytes < READ_BYTES_MAX ? bytes : READ_BYTES_MAX);
}

/* A caller's first scan is charged with the most that it may return, since a crowd may come at once. */
struct smr_cost smr_load_estimate(const struct smr_load *self, const struct smr_demand *demand)
{
    const uint64_t source =
        demand->connection + 2 * (uint64_t)demand->operation + (demand->scan_weight > 0);
    const struct smr_estimate *estimate = &self->estimates[source % SMR_ESTIMATES];
    const bool is_known = estimate->source == source >> 32;
    const uint32_t read_bytes = is_known ? estimate->read_bytes : capped(demand->scan_weight);
    const uint32_t own_work = CALL_WORK + BODY_WORK * (uint32_t)demand->body_bytes;
    unsigned index = SMR_CLASS_REACH * demand->reach + (demand->is_write ? SMR_CLASS_WRITE : 0);
    if (demand->body_bytes >= WIRE_LARGE_BYTES || read_bytes >= BULK_READ_BYTES)
        index += SMR_CLASS_BULK + (demand->is_forwarded ? SMR_CLASS_FORWARDED : 0);
    return (struct smr_cost){
        .source = source,
        .work = own_work + read_bytes,
        .share = own_work + (is_known ? read_bytes : read_bytes / FIRST_SCAN_SHARE),
        .body_bytes = (uint32_t)demand->body_bytes,
        .class_index = (uint8_t)index,
        .has_large_answer = is_known && estimate->answer_bytes >= WIRE_LARGE_BYTES};
}

/* The average over all callers rises fast and falls slowly. */
void smr_load_learn(struct smr_load *self, wire_time now, const struct smr_cost *cost,
                    const struct smr_outcome *outcome)
{
    struct smr_class_load *load = &self->classes[cost->class_index];
    struct smr_estimate *estimate = &self->estimates[cost->source % SMR_ESTIMATES];
    const size_t size = outcome->answer_bytes;
    const struct smr_estimate seen = {
        .source = (uint32_t)(cost->source >> 32),
        .read_bytes = capped(outcome->read_bytes > size ? outcome->read_bytes : size),
        .answer_bytes = capped(size)};
    if (estimate->source != seen.source)
        *estimate = seen;
    estimate->read_bytes = (3 * estimate->read_bytes + seen.read_bytes) / 4;
    estimate->answer_bytes = (3 * estimate->answer_bytes + seen.answer_bytes) / 4;
    if (size > self->answer_size)
        self->answer_size += (size - self->answer_size) / 8;
    else
        self->answer_size -= (self->answer_size - size) / 64;
    load->latency += (wire_time_min(outcome->took, 2 * PERIOD) - load->latency) / 16;
    load->ended_at = now;
}

/* --- budgets ---------------------------------------------------------------------------------- */

static enum smr_reach reach_of(const struct smr_cost *cost)
{
    return (enum smr_reach)(cost->class_index / SMR_CLASS_REACH);
}

/* A coordinator holds the answers to all parts of a call, so it gets few calls while answers are
 * large. */
bool smr_load_has_place(const struct smr_load *self, const struct smr_cost *cost)
{
    const size_t count = self->counts[reach_of(cost)], answers = count * self->answer_size;
    if (self->classes[cost->class_index].bytes + cost->body_bytes > (size_t)WIRE_API_BYTES_MAX)
        return false;
    if (reach_of(cost) == SMR_REACH_OWN)
        return count < self->calls_max && answers <= (size_t)WIRE_API_ANSWER_BYTES_MAX;
    if (reach_of(cost) == SMR_REACH_OTHERS &&
        (count == WIRE_API_CONDUCTED_MAX || answers > (size_t)WIRE_UNTAKEN_BYTES))
        return false;
    return self->counts[SMR_REACH_OTHERS] + self->counts[SMR_REACH_PART] < WIRE_API_DEALS_MAX;
}

static uint64_t work_at(const struct smr_class_load *load, wire_time now)
{
    const uint64_t passed = (uint64_t)(now / PERIOD) - load->period;
    return (passed < 2 ? load->work[0] : 0) + (passed < 1 ? load->work[1] : 0);
}

bool smr_load_has_room(const struct smr_load *self, wire_time now, const struct smr_cost *cost)
{
    const uint64_t work = work_at(&self->classes[cost->class_index], now);
    if (work >= (uint64_t)WIRE_API_WORK_BYTES || !smr_load_has_place(self, cost))
        return false;
    if (!cost->has_large_answer)
        return true;
    if ((cost->class_index & SMR_CLASS_FORWARDED) == 0)
        return !self->is_congested;
    uint64_t bytes = 0;
    bool is_paced = false;
    for (const struct smr_relay *at = self->relays; at < &self->relays[WIRE_REPLICA_COUNT_MAX];
         at++) {
        if (at->sends_receipts && now < at->lost_at) {
            is_paced = true;
            bytes += at->bytes;
        }
    }
    return !is_paced || work + bytes < (uint64_t)WIRE_FORWARDED_BYTES;
}

void smr_load_begin(struct smr_load *self, wire_time now, struct smr_cost *cost)
{
    struct smr_class_load *load = &self->classes[cost->class_index];
    cost->period = (uint64_t)(now / PERIOD);
    if (cost->period != load->period) {
        load->work[1] = work_at(load, now);
        load->work[0] = 0;
        load->period = cost->period;
    }
    load->work[0] += cost->work;
    load->bytes += cost->body_bytes;
    self->counts[reach_of(cost)]++;
}

void smr_load_end(struct smr_load *self, const struct smr_cost *cost)
{
    struct smr_class_load *load = &self->classes[cost->class_index];
    assert(self->counts[reach_of(cost)] > 0 && load->bytes >= cost->body_bytes);
    if (load->period - cost->period < 2)
        load->work[load->period - cost->period] -= cost->work;
    load->bytes -= cost->body_bytes;
    self->counts[reach_of(cost)]--;
}

/* --- answers that go through a follower ------------------------------------------------------- */

/* The transport drops what exceeds its own bound. */
void smr_load_note_forwarded(struct smr_load *self, wire_time now, wire_replica follower,
                             size_t bytes)
{
    assert(follower < WIRE_REPLICA_COUNT_MAX);
    struct smr_relay *relay = &self->relays[follower];
    if (now >= relay->lost_at)
        *relay = (struct smr_relay){.lost_at = now + RECEIPT_TIMEOUT};
    if (relay->bytes < WIRE_UNSENT_BYTES_MAX)
        relay->bytes += bytes;
}

void smr_load_note_receipt(struct smr_load *self, wire_time now, wire_replica follower,
                           size_t bytes)
{
    assert(follower < WIRE_REPLICA_COUNT_MAX);
    struct smr_relay *relay = &self->relays[follower];
    relay->bytes -= bytes < relay->bytes ? bytes : relay->bytes;
    relay->lost_at = now + RECEIPT_TIMEOUT;
    relay->sends_receipts = true;
}
