#include "tools/monitor/stages.h"

#include <inttypes.h>
#include <stdio.h>

#include "tools/monitor/evidence.h"
#include "wire/kv/lifecycle.h"
#include "wire/cli/words.h"

enum { NAME_BYTES = 48 };

/* NULL: none answers. */
static const struct picture_replica *best_manager(const struct picture *picture)
{
    const struct picture_group *managers = picture_group(picture, WIRE_GROUP_MANAGERS);
    return managers == NULL ? NULL : picture_best(managers);
}

bool stages_is_left_over(const struct picture *picture, const struct picture_replica *replica)
{
    char name[NAME_BYTES];
    const struct picture_replica *manager = best_manager(picture);
    if (manager == NULL || replica->state != PICTURE_UP)
        return false;
    snprintf(name, sizeof name, "lifecycle.s%" PRIu32 ".incarnation", replica->group);
    /* The API tells both figures; older programs tell only the first. */
    return picture_figure(replica, "replica.cluster").known &&
           picture_figure(replica, "replica.incarnation").value <
               picture_figure(manager, name).value;
}

/* UNUSED also if the manager does not say. */
static enum wire_stage stage_of(const struct picture_replica *manager, uint32_t partition)
{
    char name[NAME_BYTES];
    struct span text;
    snprintf(name, sizeof name, "lifecycle.s%" PRIu32 ".stage", partition);
    if (!picture_text(manager, name, &text))
        return WIRE_STAGE_UNUSED;
    for (enum wire_stage stage = 0; stage < WIRE_STAGE_COUNT; stage++) {
        if (span_equal(text, span_text(wire_stage_text(stage))))
            return stage;
    }
    return WIRE_STAGE_UNUSED;
}

/* The partition that a retiring one waits for. Unknown: it waits for an upgrade. */
static struct picture_number awaited_by(const struct picture_replica *manager, uint32_t partition)
{
    char name[NAME_BYTES];
    snprintf(name, sizeof name, "lifecycle.s%" PRIu32 ".awaited", partition);
    return picture_figure(manager, name);
}

static bool has_open_order(const struct picture_replica *manager)
{
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        enum wire_stage stage = stage_of(manager, i);
        if (stage == WIRE_STAGE_UNUSED)
            break;
        if (stage == WIRE_STAGE_STARTING || awaited_by(manager, i).known)
            return true;
    }
    return picture_figure(manager, "map.moving").value != 0;
}

uint64_t stages_idle_ms(const struct picture *picture)
{
    static const char *const ages[] = {"topology.unchanged_ms", "mover.idle_ms"};
    const struct picture_replica *manager = best_manager(picture);
    uint64_t idle_ms = UINT64_MAX;
    if (manager == NULL || !has_open_order(manager))
        return 0;
    for (size_t g = 0; g < picture->group_count; g++) {
        const struct picture_replica *leader = picture_best(&picture->groups[g]);
        if (picture_figure(leader, "mover.moves").known && !evidence_is_offered(leader))
            return 0; /* its version does not tell of its moves */
        for (size_t i = 0; i < sizeof ages / sizeof ages[0]; i++) {
            struct picture_number age = picture_figure(leader, ages[i]);
            idle_ms = age.known && age.value < idle_ms ? age.value : idle_ms;
        }
    }
    return idle_ms == UINT64_MAX ? 0 : idle_ms;
}

static void write_wait(const struct picture_replica *manager, uint32_t partition,
                       struct wire_writer *out)
{
    struct picture_number awaited = awaited_by(manager, partition);
    if (awaited.known)
        wire_write_format(out, ", and waits for s%" PRIu64, awaited.value);
    else
        wire_write_format(out, ", and waits until all managers and servers run this version");
}

void stages_write(const struct picture *picture, struct wire_writer *out)
{
    const struct picture_replica *manager = best_manager(picture);
    for (uint32_t i = 0; manager != NULL && i < WIRE_PARTITION_COUNT_MAX; i++) {
        enum wire_stage stage = stage_of(manager, i);
        if (stage == WIRE_STAGE_UNUSED)
            return;
        if (stage == WIRE_STAGE_SERVING)
            continue;
        wire_write_format(out, "s%" PRIu32 " is %s", i, wire_stage_text(stage));
        if (stage == WIRE_STAGE_RETIRING)
            write_wait(manager, i, out);
        wire_write_format(out, "%s\n", stage == WIRE_STAGE_ABSENT ? ": it needs no servers" : "");
    }
}
