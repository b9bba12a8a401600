#include "tools/monitor/outage.h"

#include <stdio.h>

static const char *const CAUSES[] = {
    [ENGINE_LOADS_AGAIN] = "two owners ended while they loaded",
    [ENGINE_FORWARDS] = "its processes can only forward",
    [ENGINE_LOAD_FAILED] = "the last load of its data failed",
    [ENGINE_LACKS_ROOM] = "--engine_dir has no room for it",
    [ENGINE_HAS_GAP] = "its log has a gap",
};

/* An owner that loads again after a failure proves nothing yet. One that has not written the pair
 * is of a released version. */
void outage_take_state(struct picture_engine *engine, const struct engine_state *state,
                       uint64_t token)
{
    engine->stage = state->stage;
    engine->is_unserved =
        token == 0 || (state->token == token && state->stage >= ENGINE_LOAD_FAILED);
}

static const struct picture_engine *find(const struct picture *picture, uint32_t group,
                                         bool has_failed)
{
    for (size_t i = 0; i < picture->engine_count; i++) {
        const struct picture_engine *engine = &picture->engines[i];
        if (engine->group == group && engine->is_unserved &&
            (engine->stage > ENGINE_LOADS) == has_failed)
            return engine;
    }
    return NULL;
}

bool outage_find_down(const struct picture *picture, uint32_t group,
                      char text[PICTURE_REASON_BYTES])
{
    const struct picture_engine *engine = find(picture, group, true);
    if (engine == NULL)
        return false;
    const bool is_known = engine->stage < sizeof CAUSES / sizeof CAUSES[0];
    snprintf(text, PICTURE_REASON_BYTES, "engine %s is down: %.36s", engine->name,
             CAUSES[is_known ? engine->stage : ENGINE_LOAD_FAILED]);
    return true;
}

bool outage_find_left(const struct picture *picture, uint32_t group,
                      char text[PICTURE_REASON_BYTES])
{
    const struct picture_engine *engine = find(picture, group, false);
    if (engine != NULL)
        snprintf(text, PICTURE_REASON_BYTES, "engine %s has lost its owner", engine->name);
    return engine != NULL;
}
