#include "tools/admin/backup/earlier.h"

#include "tools/admin/retry.h"
#include "tools/admin/survey.h"

/* For waiting on silent or lagging replicas. */
enum { TRIES = 5, PAUSE_MS = 200 };

/* Returns true if the replica's counters of calls cover the whole log. They start with the process,
 * so they miss the slots of a checkpoint or of a peer's state. */
static bool knows_all(const struct client_status *replica)
{
    uint64_t applied = status_applied(replica);
    return applied > 0 && status_number(replica, "applier.applied_slots", 0) == applied;
}

static enum earlier judge(const struct client_status *replica)
{
    static const char *const changes[] = {"kv.put_calls", "kv.swap_calls", "kv.delete_calls",
                                          "kv.check_calls"};
    if (status_number(replica, "kv.fill_calls", UINT64_MAX) <= 1)
        return EARLIER_NONE;
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++)
        if (status_number(replica, changes[i], 1) > 0)
            return EARLIER_CHANGED;
    return EARLIER_QUIET;
}

/* Sets *later if a silent or lagging replica may be able to tell later. */
static enum earlier judge_partition(const struct survey *survey, uint32_t partition, bool *later)
{
    uint64_t newest = status_applied(survey_newest(survey, partition));
    for (wire_replica i = 0; i < survey->group_size; i++) {
        const struct client_status *replica = survey_replica(survey, partition, i);
        if (knows_all(replica) && status_applied(replica) == newest)
            return judge(replica);
        *later = *later || knows_all(replica) || status_applied(replica) == 0;
    }
    return EARLIER_UNKNOWN;
}

/* An empty cluster counts as new: an operator who removed all pairs wants them restored. */
static enum earlier look(const struct wire_shape *shape, uint32_t count, bool *later)
{
    struct survey survey = survey_servers(shape, count);
    enum earlier worst = EARLIER_NONE;
    uint64_t records = 0;
    *later = false;
    for (uint32_t i = 0; i < count; i++) {
        enum earlier found = judge_partition(&survey, i, later);
        worst = found > worst ? found : worst;
        records |= status_number(survey_newest(&survey, i), "kv.records", 1);
    }
    survey_free(&survey);
    return records == 0 ? EARLIER_NONE : worst;
}

enum earlier earlier_look(const struct wire_shape *shape, uint32_t count)
{
    struct retry retry = {.pause_ms = PAUSE_MS, .tries_max = TRIES};
    enum earlier found;
    bool later;
    do {
        found = look(shape, count, &later);
    } while (found == EARLIER_UNKNOWN && later && retry_wait(&retry));
    return found;
}
