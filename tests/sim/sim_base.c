#include "smr/memory/memory_base.h"
#include "tests/sim/sim.h"
#include "tests/sim/sim_files.h"

/* The applier looks at its disk once a second, by a clock that may be slow. */
#define NOTICED_WITHIN (1200 * WIRE_MS)

/* Returns NULL for a table in memory. */
static struct sim_files *files_of(struct smr_base base)
{
    return base.ops->compaction != NULL ? base.self : NULL;
}

bool sim_base_is_sorted(struct smr_base base)
{
    return files_of(base) != NULL;
}

struct smr_base sim_base_new(struct sim *sim)
{
    return sim->weather.has_sorted_files ? sim_files_new(sim, NULL) : smr_memory_base_new();
}

void sim_base_free(struct smr_base *base)
{
    if (files_of(*base) != NULL)
        sim_files_free(files_of(*base));
    else
        smr_memory_base_free(base);
    *base = (struct smr_base){0};
}

static bool copy_pair(void *base, struct span key, struct span value)
{
    const struct smr_base *to = base;
    to->ops->put(to->self, key, value);
    return true;
}

struct smr_base sim_base_copy(struct smr_base base)
{
    if (files_of(base) != NULL)
        return sim_files_new(files_of(base)->sim, files_of(base));
    struct smr_base to = smr_memory_base_new();
    struct buf *image = base.ops->image(base.self);
    if (image == NULL)
        return to;
    to.ops->begin(to.self);
    base.ops->scan(base.self, span_text(""), false, copy_pair, &to);
    to.ops->commit(to.self, buf_span(image));
    buf_unref(&image);
    return to;
}

void sim_base_empty(struct sim *sim, struct sim_node *node)
{
    sim_base_free(&node->dir.base);
    node->dir.base = sim_base_new(sim);
    sim_base_set_space(node->dir.base, node->disk_full ? SIM_SPACE_NONE : SIM_SPACE_AMPLE);
    node->dir.saved = 0;
}

/* A commit may have become durable in the step that the power cut ended. */
void sim_base_restart(struct sim *sim, struct sim_node *node)
{
    struct sim_files *files = files_of(node->dir.base);
    if (files == NULL) {
        smr_memory_base_crash(node->dir.base);
        return;
    }
    sim_files_restart(files);
    if (files->news.is_lost && !files->news.is_discarded && !node->dir.base_damaged)
        sim_fail(sim, "node %d: a power cut has damaged its sorted files", node->index);
    if (!files->news.is_lost && !files->is_image_damaged)
        sim_check_base(sim, node);
}

struct sim_base_news sim_base_news(struct smr_base base)
{
    if (files_of(base) != NULL)
        return files_of(base)->news;
    return (struct sim_base_news){.is_lost = smr_memory_base_is_lost(base),
                                  .is_discarded = smr_memory_base_is_discarded(base)};
}

bool sim_base_take_made_room(struct smr_base base)
{
    struct sim_files *files = files_of(base);
    if (files == NULL)
        return smr_memory_base_take_made_room(base);
    const bool has_made_room = files->news.has_made_room;
    files->news.has_made_room = false;
    return has_made_room;
}

void sim_base_set_space(struct smr_base base, enum sim_space space)
{
    if (files_of(base) != NULL)
        sim_files_set_space(files_of(base), space);
    else
        smr_memory_base_set_full(base, space == SIM_SPACE_NONE);
}

void sim_base_set_crowded(struct smr_base base, bool is_crowded)
{
    if (files_of(base) != NULL)
        files_of(base)->is_crowded = is_crowded;
    else
        smr_memory_base_set_crowded(base, is_crowded);
}

bool sim_base_damage(struct smr_base base, unsigned place, bool hides)
{
    if (files_of(base) != NULL)
        return sim_files_damage(files_of(base), place);
    return hides ? smr_memory_base_hide(base, place) : smr_memory_base_damage(base, place);
}

void sim_base_cut_power_in(struct smr_base base, unsigned writes)
{
    if (files_of(base) != NULL)
        files_of(base)->writes_left = writes;
}

/* Only the last report of a step counts: the applier looks at its disk when the step ends. */
void sim_base_check_admission(const struct sim *sim, const struct sim_node *node,
                              const struct smr_out *out)
{
    const struct sim_files *files = files_of(node->dir.base);
    if (files == NULL || node->group == WIRE_GROUP_MANAGERS ||
        sim->now - NOTICED_WITHIN < files->no_room_since)
        return;
    const struct wire_message *report = NULL;
    for (size_t i = 0; i < out->count; i++)
        if (out->effects[i].kind == SMR_SEND &&
            out->effects[i].message.type == WIRE_MESSAGE_APPLIED)
            report = &out->effects[i].message;
    sim->happenings->full_states_reported += report != NULL;
    if (report != NULL && !report->applied.full)
        sim_fail(sim, "node %d: admits writes, though its disk has no room for a checkpoint",
                 node->index);
}
