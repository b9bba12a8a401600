#include "tools/admin/follow/mark.h"

#include <inttypes.h>
#include <stdlib.h>

#include "actors/os/random.h"
#include "client/net/ask.h"
#include "client/net/clock.h"
#include "server/store/kv_founding.h"
#include "tools/admin/backup/consistent_cut.h"
#include "tools/admin/follow/pause_order.h"
#include "tools/admin/follow/when.h"
#include "wire/cli/say.h"

enum {
    ANSWER_MS = 1000,
    LONG_PAUSES = 3, /* after so many in a row the follower says why, once */
};

const char *mark_learn_shape(const struct admin *admin, struct wire_shape *shape)
{
    if (client_cluster_learn(admin->cluster, ANSWER_MS) != WIRE_OK)
        return admin_explain(admin->cluster, "the managers do not answer");
    wire_shape_free(shape);
    *shape = client_cluster_shape(admin->cluster);
    return NULL;
}

bool mark_fits(const struct moment_record *record, const struct wire_shape *shape)
{
    for (uint32_t i = 0; i < wire_map_partition_count(&shape->map); i++) {
        if (consistent_cut_needs(shape, i) &&
            (record->parts[i].slot == 0 ||
             record->parts[i].incarnation != shape->lifecycles[i].incarnation))
            return false;
    }
    return record->has_tags == shape->has_tags;
}

/* A chosen slot is on the disk of some replica. If none has the tape's last slot, the partition has
 * gone back in time, and may have other slots under those numbers. */
bool mark_has_seen_all(const struct tape *tape, const struct wire_shape *shape)
{
    struct client_node *nodes = wire_calloc(shape->map.server_count, sizeof *nodes);
    struct client_status *answers = wire_calloc(shape->map.server_count, sizeof *answers);
    struct wire_partitions is_level = {0};
    size_t count = 0;
    bool has_seen = true;
    for (uint32_t i = 0; i < shape->map.server_count; i++) {
        const uint32_t partition = i / shape->map.server_rf;
        if (consistent_cut_needs(shape, partition))
            nodes[count++] =
                client_node_of(shape, partition, (wire_replica)(i % shape->map.server_rf));
    }
    client_status_of(nodes, count, ANSWER_MS / 2, answers);
    for (size_t i = 0; i < count; i++) {
        const uint64_t highest = status_number(&answers[i], "acceptor.highest_slot", UINT64_MAX);
        const wire_slot next = tape->positions[nodes[i].group].next;
        has_seen &= highest < next;
        if (highest + 1 == next)
            wire_partitions_add(&is_level, nodes[i].group);
        wire_writer_free(&answers[i].figures);
    }
    for (size_t i = 0; i < count; i++)
        has_seen &= wire_partitions_has(&is_level, nodes[i].group);
    free(answers);
    free(nodes);
    return has_seen;
}

/* --- the pause -------------------------------------------------------------------------------- */

static const char *blame(const struct client_done *done)
{
    if (client_ask_refusal() != NULL)
        return client_ask_refusal();
    return admin_problem("partition %u does not answer", done->partition);
}

/* An idle RESUME finds the leaders, and shows how long each takes to answer. The first one may have
 * waited for an election. */
static const char *probe(const struct admin *admin, struct consistent_cut_calls *calls,
                         uint64_t answer_ms[WIRE_PARTITION_COUNT_MAX])
{
    const struct client_ask resume = {WIRE_CALL_RESUME, .timeout = ANSWER_MS * WIRE_MS};
    bool is_quick = false;
    for (int round = 0; round < 2 && !is_quick; round++) {
        const struct client_done done = consistent_cut_call(admin->cluster, resume, calls);
        if (done.outcome != CLIENT_OK)
            return blame(&done);
        is_quick = true;
        for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
            if (round == 0 || calls->took_ms[i] < answer_ms[i])
                answer_ms[i] = calls->took_ms[i];
            is_quick &= answer_ms[i] <= PAUSE_ORDER_ALIKE_MS;
        }
    }
    return NULL;
}

/* Raises each time to the other one of its partition. */
static void raise_times(uint64_t *times_ms, const uint64_t *others_ms)
{
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++)
        times_ms[i] = others_ms[i] > times_ms[i] ? others_ms[i] : times_ms[i];
}

/* Returns true if all partitions of the step are paused. Notes their slots in the record. */
static bool pause_step(struct moment_record *record, const struct admin *admin,
                       struct consistent_cut_calls *calls, const struct pause_step *step)
{
    const struct client_ask ask = {WIRE_CALL_PAUSE, .timeout = (wire_time)step->limit_ms * WIRE_MS,
                                   .session = record->moment.id};
    calls->partitions = step->partitions;
    for (uint32_t i = 0; i < record->partition_count; i++)
        calls->numbers[i] = step->limit_ms << WIRE_PAUSE_LIMIT_SHIFT;
    bool is_paused = consistent_cut_call(admin->cluster, ask, calls).outcome == CLIENT_OK;
    for (uint32_t i = 0; i < record->partition_count; i++) {
        if (!wire_partitions_has(&step->partitions, i))
            continue;
        record->parts[i].slot = calls->numbers[i];
        is_paused &= calls->numbers[i] != 0;
    }
    return is_paused;
}

/* Returns true if each RESUME has found its pause. */
static bool resume_all(const struct moment_record *record, const struct admin *admin,
                       struct consistent_cut_calls *calls)
{
    const struct client_ask ask = {WIRE_CALL_RESUME, .timeout = ANSWER_MS * WIRE_MS,
                                   .session = record->moment.id};
    calls->partitions = (struct wire_partitions){0};
    for (uint32_t i = 0; i < record->partition_count; i++) {
        calls->numbers[i] = record->parts[i].slot;
        if (record->parts[i].slot != 0)
            wire_partitions_add(&calls->partitions, i);
    }
    bool has_found = consistent_cut_call(admin->cluster, ask, calls).outcome == CLIENT_OK;
    for (uint32_t i = 0; i < record->partition_count; i++)
        has_found &= record->parts[i].slot == calls->numbers[i];
    return has_found;
}

/* All pauses are in force from the last answer to PAUSE until the first RESUME is sent. So the time
 * is read in between. Returns true if the moment counts. */
static bool pause_all(struct mark *next, const struct admin *admin,
                      struct consistent_cut_calls *calls, const struct pause_order *order)
{
    bool counts = true;
    for (size_t i = order->count; i > 0 && counts; i--)
        counts = pause_step(&next->record, admin, calls, &order->steps[i - 1]);
    next->record.moment.time_ms = when_now_ms();
    next->at = client_clock();
    raise_times(next->missed_ms, calls->took_ms);
    counts &= resume_all(&next->record, admin, calls);
    raise_times(next->missed_ms, calls->took_ms);
    memcpy(next->leaders, calls->leaders, sizeof next->leaders);
    return counts;
}

/* No order helps if even the fastest partitions answer late. Returns the next `long_pauses`. */
static unsigned note_length(const struct mark *self, const struct pause_step *fastest)
{
    const bool is_long = fastest->answer_ms > PAUSE_ORDER_LIMIT_MS_MIN;
    if (self->long_pauses >= LONG_PAUSES)
        return self->long_pauses;
    if (is_long && self->long_pauses + 1 == LONG_PAUSES)
        wire_say("each moment holds clients for about %" PRIu64 " ms, since no partition answers "
                 "much sooner; if this host is far from the cluster, follow from a nearer one",
                 fastest->answer_ms);
    return is_long ? self->long_pauses + 1 : 0;
}

/* The shape is read again afterwards, so that no partition has joined unseen. */
const char *mark_take(struct mark *self, const struct admin *admin, struct wire_shape *shape)
{
    struct mark next = {.record = {.moment.id = random_u64() | 1,
                                   .has_tags = shape->has_tags,
                                   .founded_tags = shape->founded_tags,
                                   .partition_count = wire_map_partition_count(&shape->map)}};
    struct consistent_cut_calls calls = {0};
    const uint64_t orders = shape->orders;
    uint64_t answer_ms[WIRE_PARTITION_COUNT_MAX] = {0};
    struct pause_order order = {0};
    for (uint32_t i = 0; i < next.record.partition_count; i++) {
        const struct kv_founding founding = kv_founding_in(shape, i);
        next.record.parts[i] = (struct moment_part){0, founding.incarnation, founding.partitions};
        if (consistent_cut_needs(shape, i))
            wire_partitions_add(&calls.partitions, i);
    }
    const char *problem = probe(admin, &calls, answer_ms);
    if (problem != NULL)
        return problem;
    raise_times(answer_ms, self->missed_ms);
    pause_order_plan(&order, &calls.partitions, answer_ms);
    if (!pause_all(&next, admin, &calls, &order)) {
        memcpy(self->missed_ms, next.missed_ms, sizeof self->missed_ms);
        return "the partitions do not pause at the same time";
    }
    memset(next.missed_ms, 0, sizeof next.missed_ms);
    next.long_pauses = note_length(self, &order.steps[0]);
    problem = mark_learn_shape(admin, shape);
    if (problem == NULL && (shape->orders != orders || !mark_fits(&next.record, shape)))
        problem = "the partitions are changing";
    if (problem == NULL)
        *self = next;
    return problem;
}
