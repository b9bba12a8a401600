#include "tools/admin/cluster/partitions_watch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tools/admin/progress.h"
#include "tools/admin/retry.h"
#include "tools/admin/survey.h"
#include "wire/cli/say.h"

enum { LOOK_AGAIN_MS = 250, MEGA = 1000000 };

/* The least time between two lines of the same step about one partition. */
#define SAY_AGAIN (2 * WIRE_SECOND)
/* A client repeats an unanswered write within a second, and learns the new table from the
 * answer. */
#define QUIET (3 * WIRE_SECOND)

const char partitions_old_managers[] =
    "the managers are of a version that cannot retire partitions safely: upgrade them first";

/* What earlier rounds found out about a partition. */
struct course {
    bool is_needed;        /* it was in use, and was not reported as stoppable yet */
    struct progress lines; /* about the partition */
    uint64_t move;         /* id of the last move into it; 0: none */
    wire_time begun_at;    /* when that move first showed progress */
    uint64_t begun_bytes;  /* what the move had read by then; 0: nothing yet */
    uint64_t refusals;     /* calls that its replicas have refused, once it is emptied */
    wire_time refused_at;  /* when that number last changed; 0: not read yet */
};

struct watch {
    struct wire_shape shape;                         /* as of this round */
    struct survey survey;                            /* likewise */
    wire_time now;                                   /* likewise */
    struct course courses[WIRE_PARTITION_COUNT_MAX]; /* by partition */
};

/* --- moves ------------------------------------------------------------------------------------ */

/* If `partition` has too few replicas up, shows that partition `of` waits for them, and returns
 * true. */
static bool show_absent(struct watch *self, uint32_t of, uint32_t partition)
{
    const struct wire_map *map = &self->shape.map;
    char absent[PROGRESS_LINE_BYTES / 2] = "";
    unsigned up = 0;
    size_t size = 0;
    for (wire_replica i = 0; i < map->server_rf; i++) {
        if (survey_replica(&self->survey, partition, i) != NULL)
            up++;
        else
            size += (size_t)snprintf(absent + size, sizeof absent - size, "%s s%" PRIu32 ".%u",
                                     i == up ? "" : ",", partition, i);
    }
    unsigned needed = map->server_rf / 2u + 1;
    if (map->protocol == WIRE_PROTOCOL_CHAIN)
        needed =
            self->shape.lifecycles[partition].stage == WIRE_STAGE_STARTING ? map->server_rf : 1;
    if (up >= needed)
        return false;
    progress_show(&self->courses[of].lines, "waiting", NULL,
                  "s%" PRIu32 " waits for%s: down, or not started yet", of, absent);
    return true;
}

static struct progress_pace measure(struct watch *self, const struct wire_migration *claim)
{
    struct course *course = &self->courses[claim->target];
    struct progress_pace pace = {0};
    if (survey_figure(&self->survey, claim->target, "move.id") == claim->id) {
        pace.read_bytes = survey_figure(&self->survey, claim->target, "move.read_bytes");
        pace.total_bytes = survey_figure(&self->survey, claim->target, "move.total_bytes");
    }
    if (pace.total_bytes < pace.read_bytes) /* clients removed pairs that were copied already */
        pace.total_bytes = pace.read_bytes;
    if (course->move != claim->id || course->begun_bytes == 0) {
        course->move = claim->id;
        course->begun_at = self->now;
        course->begun_bytes = pace.read_bytes;
    } else if (pace.read_bytes > course->begun_bytes) {
        pace.bytes_per_s = (pace.read_bytes - course->begun_bytes) * 1000 /
                           (uint64_t)((self->now - course->begun_at) / WIRE_MS + 1);
    }
    return pace;
}

static void show_move(struct watch *self, const struct wire_migration *claim)
{
    char rest[PROGRESS_LINE_BYTES / 2] = "";
    if (show_absent(self, claim->target, claim->target) ||
        show_absent(self, claim->target, claim->source))
        return;
    struct progress_pace pace = measure(self, claim);
    struct span waits = status_text(survey_best(&self->survey, claim->target), "mover.waits");
    if (waits.size > 0 && !span_equal(waits, span_text("nothing")))
        snprintf(rest, sizeof rest, "; waits: %.*s", (int)waits.size, (const char *)waits.data);
    else if (pace.bytes_per_s > 0)
        snprintf(rest, sizeof rest, ", %.1f MB/s, about %" PRIu64 " s left",
                 (double)pace.bytes_per_s / MEGA,
                 (pace.total_bytes - pace.read_bytes) / pace.bytes_per_s + 1);
    progress_show(&self->courses[claim->target].lines, "moving", &pace,
                  "s%" PRIu32 " takes %" PRIu32 " hash slots from s%" PRIu32 ": %" PRIu64
                  " %%, %" PRIu64 " of %" PRIu64 " MB%s",
                  claim->target, wire_slots_count(&claim->slots), claim->source,
                  pace.total_bytes == 0 ? 0 : 100 * pace.read_bytes / pace.total_bytes,
                  pace.read_bytes / MEGA, pace.total_bytes / MEGA, rest);
}

static void show_partition(struct watch *self, uint32_t partition)
{
    const struct wire_shape *shape = &self->shape;
    struct progress *lines = &self->courses[partition].lines;
    struct wire_slots owned, wanted;
    const struct wire_migration *claim = wire_shape_claim(shape, partition);
    if (claim != NULL && claim->target == partition) {
        show_move(self, claim);
        return;
    }
    wire_table_slots(&shape->table, partition, &owned);
    wire_table_slots(&shape->goal, partition, &wanted);
    if (!wire_slots_cover(&owned, &wanted)) {
        show_absent(self, partition, partition);
    } else if (lines->step != NULL && wire_slots_equal(&owned, &wanted) &&
               partition < shape->wished_partitions) {
        progress_show(lines, "moved", NULL, "s%" PRIu32 " has its %" PRIu32 " hash slots",
                      partition, wire_slots_count(&owned));
    }
}

/* --- emptied partitions ----------------------------------------------------------------------- */

static void show_retiring(struct watch *self, uint32_t partition)
{
    unsigned awaited = self->shape.lifecycles[partition].awaited;
    if (show_absent(self, partition, awaited))
        return;
    bool is_needed = survey_best(&self->survey, partition) == NULL &&
                     survey_figure(&self->survey, awaited, "deals.kept") > 0 &&
                     survey_figure(&self->survey, awaited, "deals.oldest_home") == partition;
    progress_show(&self->courses[partition].lines, "emptied", NULL,
                  "s%" PRIu32 " holds nothing, and retires once s%u has ended its transactions%s",
                  partition, awaited,
                  is_needed ? ", which needs this partition: start its servers once more" : "");
}

/* Returns true if a client called the emptied partition lately. A client whose write went
 * unanswered can learn its outcome only there. */
static bool is_still_asked(struct watch *self, uint32_t partition)
{
    struct course *course = &self->courses[partition];
    uint64_t refusals = survey_sum(&self->survey, partition, "kv.wrong_group_calls");
    if (course->refused_at == 0 || refusals != course->refusals)
        course->refused_at = self->now;
    course->refusals = refusals;
    return self->now < course->refused_at + QUIET;
}

/* Returns true if the partition's servers can be stopped, or are stopped already. */
static bool show_emptied(struct watch *self, uint32_t partition)
{
    struct course *course = &self->courses[partition];
    bool runs = survey_best(&self->survey, partition) != NULL;
    bool is_asked = runs && is_still_asked(self, partition);
    if (self->shape.lifecycles[partition].stage != WIRE_STAGE_ABSENT) {
        course->is_needed = true;
        show_retiring(self, partition);
        return false;
    }
    if (runs || course->is_needed)
        progress_show(&course->lines, is_asked ? "emptied" : "stoppable", NULL,
                      "s%" PRIu32 " holds nothing%s", partition,
                      is_asked ? "; waiting until no client has asked it for 3 s"
                               : ", and no client asks it: its servers can be stopped");
    course->is_needed = is_asked;
    return !is_asked;
}

/* --- all of them ------------------------------------------------------------------------------ */

/* Shows the state of each partition. Returns true if the change is complete. */
static bool look(struct watch *self)
{
    uint32_t in_use = wire_map_partition_count(&self->shape.map);
    bool is_done = !wire_shape_is_moving(&self->shape);
    if (!self->shape.has_lifecycles && wire_shape_address(&self->shape, in_use, 0) != NULL) {
        progress_show(&self->courses[in_use].lines, "note", NULL, "%s", partitions_old_managers);
        return false;
    }
    self->survey = survey_cluster(&self->shape, 1);
    self->now = client_clock();
    for (uint32_t i = 0; i < self->survey.group_count; i++) {
        self->courses[i].is_needed |= i < in_use;
        if (i < in_use)
            show_partition(self, i);
        else if (!wire_shape_is_moving(&self->shape))
            is_done &= show_emptied(self, i);
    }
    survey_free(&self->survey);
    return is_done;
}

bool partitions_watch(const struct admin *admin, uint32_t partitions)
{
    struct watch *self = wire_calloc(1, sizeof *self);
    uint32_t wished = partitions;
    bool is_done = false;
    struct retry retry = {.pause_ms = LOOK_AGAIN_MS};
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        struct progress *lines = &self->courses[i].lines;
        *lines = (struct progress){.admin = admin, .pause = SAY_AGAIN};
        snprintf(lines->partition, sizeof lines->partition, "s%" PRIu32, i);
    }
    do {
        if (admin_learn_shape(admin, &self->shape)) { /* without managers the moves wait, too */
            wished = self->shape.wished_partitions;
            is_done = wished == partitions && look(self);
        }
        wire_shape_free(&self->shape);
    } while (!is_done && wished == partitions && retry_wait(&retry));
    if (!is_done)
        wire_say("another order came meanwhile: the cluster is to have %" PRIu32 " partitions",
                 wished);
    free(self);
    return is_done;
}
