#include "client/redis/commands/batch.h"

#include "client/redis/commands/execution_inside.h"

/* Reads go to one partition after the other, in calls that many connections share (gather.h). A read
 * of several partitions at one moment costs as much as about so many of these steps: the coordinator
 * reads twice, and takes locks if a key is absent. */
enum { READ_STEPS_MAX = 16 };

/* The members so far. */
struct plan {
    uint64_t hashes[WIRE_SMALL_CHECK_KEYS_MAX]; /* of their keys */
    bool is_written[WIRE_SMALL_CHECK_KEYS_MAX]; /* by key: its command may change it */
    size_t key_count;                           /* how many */
    size_t bytes;                               /* of their statements */
    bool writes;                                /* one of them may change a key */
};

static bool may_be_member(const struct execution *execution)
{
    return !execution->is_single && !execution->is_exec && execution->pair_count > 0 &&
           !execution_has_flag(execution, COMMAND_ALONE);
}

static bool collides(const struct plan *plan, const struct execution *next, bool writes)
{
    for (uint32_t i = 0; i < next->pair_count && (writes || plan->writes); i++)
        for (size_t k = 0; k < plan->key_count; k++)
            if (plan->hashes[k] == next->pairs[i].hash && (writes || plan->is_written[k]))
                return true;
    return false;
}

/* Returns false if the execution does not fit. */
static bool add(struct plan *plan, const struct execution *next)
{
    if (!may_be_member(next) || plan->key_count + next->pair_count > WIRE_SMALL_CHECK_KEYS_MAX ||
        plan->bytes + next->said[0]->bytes > (size_t)WIRE_VALUE_BYTES_MAX)
        return false;
    bool writes = execution_has_flag(next, COMMAND_WRITES);
    if (collides(plan, next, writes))
        return false;
    for (uint32_t i = 0; i < next->pair_count; i++) {
        plan->hashes[plan->key_count] = next->pairs[i].hash;
        plan->is_written[plan->key_count++] = writes;
    }
    plan->bytes += next->said[0]->bytes;
    plan->writes |= writes;
    return true;
}

/* Of commands that only read: returns how many of the first ones go in one call. */
static size_t count_reads(struct execution *const *reads, size_t count,
                          const struct execution_place *place)
{
    size_t first_step = count, steps = 1;
    if (place->partitions == 1 || execution_spans(reads[0], place))
        return count;
    uint32_t last = execution_place_owner(place, reads[0]->pairs[0].key);
    for (size_t i = 1; i < count && steps <= READ_STEPS_MAX; i++) {
        uint32_t owner = execution_place_owner(place, reads[i]->pairs[0].key);
        if (owner == last && !execution_spans(reads[i], place))
            continue;
        if (steps++ == 1)
            first_step = i;
        last = owner;
        if (count <= READ_STEPS_MAX)
            break;
    }
    return steps > READ_STEPS_MAX ? count : first_step;
}

/* Returns true if one of the first `count` commands names a key of the next one. */
static bool repeats_key(struct execution *const *reads, size_t count)
{
    for (uint32_t k = 0; k < reads[count]->pair_count; k++)
        for (size_t i = 0; i < count; i++)
            if (execution_find_key(reads[i], reads[count]->pairs[k].key) < reads[i]->pair_count)
                return true;
    return false;
}

/* Of commands that only read: returns how many of the first ones can be one batch that goes from
 * partition to partition. A batch reads each key once, so no key may come twice. */
static size_t count_stepwise(struct execution *const *reads, size_t count,
                             const struct execution_place *place)
{
    size_t taken = 0;
    while (taken < count && reads[taken]->said[0]->command->ask != NULL &&
           !execution_spans(reads[taken], place) && !repeats_key(reads, taken))
        taken++;
    return taken;
}

struct execution *batch_new(struct execution *const *waiting, size_t count,
                            const struct execution_place *place)
{
    struct plan plan;
    size_t fitting = 0;
    if (count < 2 || place->partitions == 0)
        return NULL;
    plan.key_count = plan.bytes = 0;
    plan.writes = false;
    while (fitting < count && waiting[fitting]->is_3 == waiting[0]->is_3 &&
           add(&plan, waiting[fitting]))
        fitting++;
    size_t at_once = fitting > 1 && !plan.writes ? count_reads(waiting, fitting, place) : fitting;
    size_t stepwise = at_once < fitting ? count_stepwise(waiting, fitting, place) : 0;
    if (stepwise <= at_once)
        return at_once < 2 ? NULL : execution_new_batch(waiting, at_once);
    struct execution *batch = execution_new_batch(waiting, stepwise);
    batch->is_stepwise = true;
    return batch;
}

bool batch_end(struct execution *self)
{
    bool is_in_doubt = self->outcome == CLIENT_UNKNOWN;
    for (size_t i = 0; i < self->said_count && !self->has_happened; i++) {
        struct execution *member = self->members[i];
        wire_writer_free(&member->answer);
        member->is_single = true;
        if (!is_in_doubt)
            continue;
        member->round = self->round;
        member->outcome = self->outcome;
        member->reason = self->reason;
        execution_answer_failure(
            member, &(struct resp_answer){.out = &member->answer, .is_3 = member->is_3});
    }
    return self->has_happened || is_in_doubt;
}
