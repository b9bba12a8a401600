#include "tools/admin/follow/mark.h"

#include <stdlib.h>

#include "actors/os/random.h"
#include "client/net/ask.h"
#include "client/net/clock.h"
#include "server/store/kv_founding.h"
#include "tools/admin/backup/consistent_cut.h"
#include "tools/admin/follow/when.h"

enum {
    ANSWER_MS = 1000,
    LIMIT_MS_MIN = 50,
    LIMIT_MS_MAX = WIRE_PAUSE_MS - 100,
    LIMIT_COMMITS = 4, /* the limit allows for so many; a pause needs two */
    MISSES_MAX = 2,    /* each of these doubles it */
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

/* An idle RESUME finds the leaders, and shows how long a commit takes. The first one may have
 * waited for an election. */
static const char *probe(const struct admin *admin, struct consistent_cut_calls *calls,
                         uint64_t *took_ms)
{
    const struct client_ask resume = {WIRE_CALL_RESUME, .timeout = ANSWER_MS * WIRE_MS};
    *took_ms = UINT64_MAX;
    for (int i = 0; i < 2 && *took_ms > LIMIT_MS_MIN / LIMIT_COMMITS; i++) {
        const wire_time begun = client_clock();
        const struct client_done done = consistent_cut_call(admin->cluster, resume, calls);
        if (done.outcome != CLIENT_OK)
            return blame(&done);
        const uint64_t ms = (uint64_t)((client_clock() - begun) / WIRE_MS);
        *took_ms = ms < *took_ms ? ms : *took_ms;
    }
    return NULL;
}

static uint64_t limit_for(const struct mark *self, uint64_t commit_ms)
{
    uint64_t limit_ms = LIMIT_COMMITS * commit_ms;
    limit_ms = (limit_ms > LIMIT_MS_MIN ? limit_ms : LIMIT_MS_MIN) << self->misses;
    return limit_ms < LIMIT_MS_MAX ? limit_ms : LIMIT_MS_MAX;
}

/* All pauses are in force from the last answer to PAUSE until the first RESUME is sent. So the time
 * is read in between. Returns true if each RESUME has found its pause. */
static bool pause_all(struct mark *next, const struct admin *admin,
                      struct consistent_cut_calls *calls, uint64_t limit_ms)
{
    struct moment_record *record = &next->record;
    struct client_ask ask = {WIRE_CALL_PAUSE, .timeout = (wire_time)limit_ms * WIRE_MS,
                             .session = record->moment.id};
    for (uint32_t i = 0; i < record->partition_count; i++)
        calls->numbers[i] = limit_ms << WIRE_PAUSE_LIMIT_SHIFT;
    bool counts = consistent_cut_call(admin->cluster, ask, calls).outcome == CLIENT_OK;
    record->moment.time_ms = when_now_ms();
    next->at = client_clock();
    for (uint32_t i = 0; i < record->partition_count; i++) {
        if (!wire_partitions_has(&calls->partitions, i))
            continue;
        record->parts[i].slot = calls->numbers[i];
        counts &= calls->numbers[i] != 0;
        if (calls->numbers[i] == 0)
            wire_partitions_remove(&calls->partitions, i);
    }
    ask.kind = WIRE_CALL_RESUME;
    ask.timeout = ANSWER_MS * WIRE_MS;
    counts &= consistent_cut_call(admin->cluster, ask, calls).outcome == CLIENT_OK;
    for (uint32_t i = 0; i < record->partition_count; i++)
        counts &= record->parts[i].slot == 0 || record->parts[i].slot == calls->numbers[i];
    memcpy(next->leaders, calls->leaders, sizeof next->leaders);
    return counts;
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
    uint64_t commit_ms;
    for (uint32_t i = 0; i < next.record.partition_count; i++) {
        const struct kv_founding founding = kv_founding_in(shape, i);
        next.record.parts[i] = (struct moment_part){0, founding.incarnation, founding.partitions};
        if (consistent_cut_needs(shape, i))
            wire_partitions_add(&calls.partitions, i);
    }
    const char *problem = probe(admin, &calls, &commit_ms);
    if (problem != NULL)
        return problem;
    if (!pause_all(&next, admin, &calls, limit_for(self, commit_ms))) {
        self->misses += self->misses < MISSES_MAX;
        return "the partitions do not pause at the same time";
    }
    problem = mark_learn_shape(admin, shape);
    if (problem == NULL && (shape->orders != orders || !mark_fits(&next.record, shape)))
        problem = "the partitions are changing";
    if (problem == NULL)
        *self = next;
    return problem;
}
