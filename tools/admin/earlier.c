#include "tools/admin/earlier.h"

#include <poll.h>

#include "tools/admin/replicas.h"

/* While replicas are silent, or those that know everything are behind others. */
enum { TRIES = 5, PAUSE_MS = 200 };

static uint64_t applied_by(const struct client_status *replica)
{
    return replica->error == WIRE_OK ? replicas_figure(replica, "applier.applied_slot", 0) : 0;
}

/* Its counts of calls began with the process, so they tell of the whole log only if it has applied
 * all of that, and has not begun with a checkpoint or a peer's state. */
static bool knows_all(const struct client_status *replica)
{
    uint64_t applied = applied_by(replica);
    return applied > 0 && replicas_figure(replica, "applier.applied_slots", 0) == applied;
}

static enum earlier judge(const struct client_status *replica)
{
    static const char *const changes[] = {"kv.put_calls", "kv.swap_calls", "kv.delete_calls",
                                          "kv.check_calls"};
    if (replicas_figure(replica, "kv.fill_calls", UINT64_MAX) <= 1)
        return EARLIER_NONE;
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++)
        if (replicas_figure(replica, changes[i], 1) > 0)
            return EARLIER_CHANGED;
    return EARLIER_QUIET;
}

static const struct client_status *newest_of(const struct client_status *replicas, uint8_t count)
{
    const struct client_status *newest = &replicas[0];
    for (uint8_t i = 1; i < count; i++)
        newest = applied_by(&replicas[i]) > applied_by(newest) ? &replicas[i] : newest;
    return newest;
}

/* *later: a replica that does not answer now, or has not applied enough yet, may know all. */
static enum earlier judge_partition(const struct client_status *replicas, uint8_t count,
                                    bool *later)
{
    uint64_t newest = applied_by(newest_of(replicas, count));
    for (uint8_t i = 0; i < count; i++) {
        bool knows = knows_all(&replicas[i]);
        if (knows && applied_by(&replicas[i]) == newest)
            return judge(&replicas[i]);
        *later = *later || knows || applied_by(&replicas[i]) == 0;
    }
    return EARLIER_UNKNOWN;
}

/* Whoever has removed all pairs wants them back. */
static enum earlier look(const struct wire_map *map, bool *later)
{
    struct client_status *replicas = replicas_ask(map);
    enum earlier worst = EARLIER_NONE;
    uint64_t records = 0;
    for (uint32_t i = 0; i < map->server_count; i += map->server_rf) {
        enum earlier found = judge_partition(replicas + i, map->server_rf, later);
        worst = found > worst ? found : worst;
        records |= replicas_figure(newest_of(replicas + i, map->server_rf), "kv.records", 1);
    }
    replicas_free(map, replicas);
    return records == 0 ? EARLIER_NONE : worst;
}

enum earlier earlier_look(const struct wire_map *map)
{
    enum earlier found = EARLIER_UNKNOWN;
    bool later = true;
    for (int i = 0; i < TRIES && found == EARLIER_UNKNOWN && later; i++) {
        if (i > 0)
            poll(NULL, 0, PAUSE_MS);
        later = false;
        found = look(map, &later);
    }
    return found;
}
