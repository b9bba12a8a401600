/* Proof that the group takes writes. When a monitor asks, the leader orders an empty command, which
 * passes the same queue, log and applier as a client's write. All callers share it. STATUS reports
 * its slot, and tools/monitor/evidence.c judges the replicas by that. */
#include "smr/api/api_state.h"

#define SHARED_FOR WIRE_SECOND   /* callers get the newest proof, and cause no other */
#define RECENT (5 * WIRE_SECOND) /* an older proof, question or open command does not count */

static bool is_younger(const struct proof *proof, wire_time now, wire_time age)
{
    return proof->slot != 0 && now - proof->at < age;
}

/* A client's write would be refused now. */
static bool is_pressed(const struct api *self, wire_time now)
{
    return now < self->pressed_until;
}

void api_prove_health(struct api *self, wire_time now, struct smr_out *out)
{
    struct health *health = &self->health;
    if (!self->leading || is_younger(&health->proofs[0], now, SHARED_FOR))
        return;
    if (!health->is_awaited || now - health->asked_at >= RECENT)
        health->awaited_since = now;
    health->is_awaited = true;
    health->asked_at = now;
    if (is_pressed(self, now) && !self->pressed_by_disk)
        return; /* with full disks deletions go on, and so does this */
    if (health->is_open && now - health->submitted_at < RECENT)
        return;
    health->is_open = true;
    health->submitted_at = now;
    uint64_t tag = api_tag(API_OWNER_HEALTH, ++self->health_number, 0);
    api_submit(self, now, &(struct wire_command){.kind = WIRE_CALL_CLOSE, .tag = tag}, out);
}

void api_finish_proof(struct api *self, wire_time now, const struct api_result *result)
{
    struct health *health = &self->health;
    if (!health->is_open || result->body.tag >> 32 != self->health_number)
        return;
    health->is_open = false;
    if (result->body.slot == 0)
        return; /* the proposer refused it */
    memmove(&health->proofs[1], &health->proofs[0], (HEALTH_PROOFS - 1) * sizeof health->proofs[0]);
    health->proofs[0] = (struct proof){.slot = result->body.slot, .at = now};
    health->is_awaited = false;
}

static void age_figure(struct wire_writer *out, const char *name, wire_time age)
{
    wire_figure_number(out, name, (uint64_t)(age / WIRE_MS));
}

/* Replicas are judged by the oldest recent proof, because they have had time to apply that one. */
void api_health_figures(const struct api *self, wire_time now, struct wire_writer *out)
{
    const struct health *health = &self->health;
    size_t count = 0;
    while (count < HEALTH_PROOFS && is_younger(&health->proofs[count], now, RECENT))
        count++;
    if (count > 0) {
        age_figure(out, "health.age_ms", now - health->proofs[0].at);
        wire_figure_number(out, "health.slot", health->proofs[count - 1].slot);
        age_figure(out, "health.slot_age_ms", now - health->proofs[count - 1].at);
    }
    if (health->is_awaited)
        age_figure(out, "health.waiting_ms", now - health->awaited_since);
    if (self->leading && is_pressed(self, now) && self->pressed_by_disk)
        wire_figure_number(out, "health.full", 1);
}
