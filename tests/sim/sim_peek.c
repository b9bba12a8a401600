/* Reads of the pair that is taken for a while (sim_guarded.c, SIM_LEASE): no read misses it before
 * its life is over, and in lives where nothing goes wrong none finds it long after. */
#include "tests/sim/sim_guarded.h"

#include <inttypes.h>
#include <stdio.h>
#include "wire/kv/check.h"

/* After its end, by true time, a pair may be found for so long: one commit, and messages on the
 * way. Where nobody reads it log time goes on twice a second. */
#define LATE_MAX (10 * WIRE_MS)

static const char LEASE[] = "0lease3"; /* in a high hash slot, which moves when a cluster grows */

struct span sim_peek_key(void)
{
    return span_text(LEASE);
}

/* In each of the three ways that find a pair. */
void sim_peek_begin(struct sim *sim, struct client_call *call, struct wire_writer *body)
{
    static const enum wire_kv_op ops[] = {WIRE_KV_GET, WIRE_KV_SCAN, WIRE_KV_LOOK};
    struct wire_check check = {.effect_count = 1};
    call->op = ops[sim_below(sim, 3)];
    call->key = sim_peek_key();
    if (call->op == WIRE_KV_SCAN)
        call->value = call->key;
    if (call->op != WIRE_KV_LOOK)
        return;
    check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = call->key};
    wire_check_encode(&check, body);
    call->value = wire_writer_span(body);
}

/* The value of the pair that was found; no bytes: none. */
static struct span value_of(const struct client_done *done)
{
    enum wire_check_outcome outcome;
    struct wire_item item = {0};
    struct span key, value = {0};
    size_t which;
    if (done->op == WIRE_KV_GET)
        return done->found ? done->value : value;
    if (done->op == WIRE_KV_SCAN) {
        struct wire_reader page = wire_reader_of(buf_span(done->result));
        wire_kv_page_next(&page, &key, &value);
        return value;
    }
    struct wire_reader items = wire_checked_open(done->value, &outcome, &which);
    return wire_checked_next(&items, &item) && item.has_value ? item.value : value;
}

/* The end of the life of a pair that was written at `from`, by a clock that is so much faster, in
 * per mille. */
static wire_time end_of(const struct sim_lease *lease, wire_time from, int faster)
{
    return from + (wire_time)lease->life_ms * WIRE_MS * 1000 / (1000 + faster);
}

void sim_peek_end(struct sim *sim, int client, wire_time since, const struct client_done *done)
{
    const struct sim_lease *lease = &sim->lease;
    struct span value = value_of(done);
    int drift = (int)sim->weather.drift;
    bool is_known = lease->version != 0 && !sim->clocks_leap;
    if (is_known && value.size == 0 && since >= lease->answered &&
        sim->now < end_of(lease, lease->invoked, drift))
        sim_fail(sim, "client %d: misses a pair %d ms after it was put for %d ms", client,
                 (int)((sim->now - lease->invoked) / WIRE_MS), (int)lease->life_ms);
    if (is_known && sim->workload.peeks_only && sim->now < sim->faults_end &&
        value.size == sizeof lease->number && wire_get_u64(value.data) == lease->number &&
        since > end_of(lease, lease->answered, -drift) + LATE_MAX)
        sim_fail(sim, "client %d: finds a pair %d ms after it was put for %d ms", client,
                 (int)((since - lease->answered) / WIRE_MS), (int)lease->life_ms);
    sim->happenings->peeks_found += value.size > 0;
    sim->happenings->peeks_missed += value.size == 0;
}
