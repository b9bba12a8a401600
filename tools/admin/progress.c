#include "tools/admin/progress.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/clock.h"
#include "tools/admin/replicas.h"
#include "tools/admin/survey.h"
#include "wire/json.h"
#include "wire/say.h"

enum { LOOK_AGAIN_MS = 250, LINE_BYTES = PROGRESS_LINE_BYTES, NAME_BYTES = 16, MEGA = 1000000 };

/* Between two lines of the same step about one partition. */
#define SAY_AGAIN (2 * WIRE_SECOND)
/* A client repeats a write in doubt within a second, and learns the new table from the answer. */
#define QUIET (3 * WIRE_SECOND)

/* What is known of a partition from earlier looks. */
struct course {
    bool is_needed; /* it was in use, and this command has not said yet that it can be stopped */
    struct progress_line last; /* about it */
    uint64_t move;             /* id of the move whose target it was last; 0: none */
    wire_time begun_at;        /* when that move was first seen to have read something ... */
    uint64_t begun_bytes;      /* ... and how much; 0: it was not yet */
    uint64_t refusals;         /* once it is emptied: calls that its replicas have refused ... */
    wire_time refused_at;      /* ... and when that number last changed; 0: it was not looked at */
};

struct progress {
    const struct admin *admin;                       /* who prints */
    struct wire_shape shape;                         /* of this look */
    struct survey survey;                            /* likewise */
    wire_time now;                                   /* likewise */
    struct course courses[WIRE_PARTITION_COUNT_MAX]; /* by partition */
};

/* A move in numbers. */
struct pace {
    uint64_t read_bytes, total_bytes; /* of the source */
    uint64_t bytes_per_s;             /* 0: not known yet */
};

/* --- lines ------------------------------------------------------------------------------------ */

/* partition, pace: NULL if the line has none. */
static void print(const struct admin *admin, const char *step, const char *partition,
                  const char *text, const struct pace *pace)
{
    struct wire_writer out = {0};
    struct json json = {.out = &out};
    if (!admin->json) {
        wire_write_raw(&out, span_text(text));
        admin_print_line(&out);
        return;
    }
    json_open(&json, '{');
    json_text_member(&json, "step", step);
    json_text_member(&json, "partition", partition);
    json_text_member(&json, "text", text);
    if (pace != NULL) {
        json_number_member(&json, "read_bytes", pace->read_bytes);
        json_number_member(&json, "total_bytes", pace->total_bytes);
        json_number_member(&json, "bytes_per_s", pace->bytes_per_s);
    }
    json_close(&json, '}');
    admin_print_line(&out);
}

void progress_tell(const struct admin *admin, const char *step, const char *format, ...)
{
    char text[LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    print(admin, step, NULL, text, NULL);
}

void progress_refuse(const struct admin *admin, const char *problem)
{
    wire_say("%s", problem);
    if (admin->json)
        progress_tell(admin, "refused", "%s", problem);
}

bool progress_is_news(struct progress_line *last, const char *step, const char *text,
                      wire_time pause)
{
    wire_time now = client_clock();
    if (last->step != NULL && strcmp(last->step, step) == 0 &&
        (strcmp(last->text, text) == 0 || now < last->said_at + pause))
        return false;
    last->step = step;
    last->said_at = now;
    snprintf(last->text, sizeof last->text, "%s", text);
    return true;
}

static void show(struct progress *self, uint32_t partition, const char *step, const char *text,
                 const struct pace *pace)
{
    char name[NAME_BYTES];
    snprintf(name, sizeof name, "s%" PRIu32, partition);
    if (progress_is_news(&self->courses[partition].last, step, text, SAY_AGAIN))
        print(self->admin, step, name, text, pace);
}

/* --- moves ------------------------------------------------------------------------------------ */

/* Shows that a partition lacks the replicas that it needs to go on. False: it has them. */
static bool show_absent(struct progress *self, uint32_t of, uint32_t partition)
{
    const struct wire_map *map = &self->survey.map;
    char text[LINE_BYTES];
    unsigned up = 0;
    size_t size = (size_t)snprintf(text, sizeof text, "s%" PRIu32 " waits for", of);
    for (wire_replica i = 0; i < map->server_rf; i++) {
        if (survey_replica(&self->survey, partition, i) != NULL)
            up++;
        else
            size += (size_t)snprintf(text + size, sizeof text - size, "%s s%" PRIu32 ".%u",
                                     i == up ? "" : ",", partition, i);
    }
    if (up > (map->protocol == WIRE_PROTOCOL_CHAIN ? 0 : map->server_rf / 2u))
        return false;
    snprintf(text + size, sizeof text - size, ": down, or not started yet");
    show(self, of, "waiting", text, NULL);
    return true;
}

static struct pace measure(struct progress *self, const struct wire_claim *claim)
{
    struct course *course = &self->courses[claim->target];
    struct pace pace = {0};
    if (survey_figure(&self->survey, claim->target, "move.id") == claim->id) {
        pace.read_bytes = survey_figure(&self->survey, claim->target, "move.read_bytes");
        pace.total_bytes = survey_figure(&self->survey, claim->target, "move.total_bytes");
    }
    if (pace.total_bytes < pace.read_bytes) /* pairs were removed behind the copy */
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

/* What holds the mover of a partition up; no bytes: nothing does. */
static struct span hindrance(const struct progress *self, uint32_t partition)
{
    const struct client_status *best = survey_best(&self->survey, partition);
    struct wire_figure figure;
    bool waits = best != NULL &&
                 wire_figure_find(wire_writer_span(&best->figures), "mover.waits", &figure) &&
                 figure.is_text && !span_equal(figure.text, span_text("nothing"));
    return waits ? figure.text : span_text("");
}

static void show_move(struct progress *self, const struct wire_claim *claim)
{
    char text[LINE_BYTES], rest[LINE_BYTES / 2] = "";
    if (show_absent(self, claim->target, claim->target) ||
        show_absent(self, claim->target, claim->source))
        return;
    struct pace pace = measure(self, claim);
    struct span waits = hindrance(self, claim->target);
    if (waits.size > 0)
        snprintf(rest, sizeof rest, "; waits: %.*s", (int)waits.size, (const char *)waits.data);
    else if (pace.bytes_per_s > 0)
        snprintf(rest, sizeof rest, ", %.1f MB/s, about %" PRIu64 " s left",
                 (double)pace.bytes_per_s / MEGA,
                 (pace.total_bytes - pace.read_bytes) / pace.bytes_per_s + 1);
    snprintf(text, sizeof text,
             "s%" PRIu32 " takes %" PRIu32 " hash slots from s%" PRIu32 ": %" PRIu64 " %%, %" PRIu64
             " of %" PRIu64 " MB%s",
             claim->target, wire_slots_count(&claim->slots), claim->source,
             pace.total_bytes == 0 ? 0 : 100 * pace.read_bytes / pace.total_bytes,
             pace.read_bytes / MEGA, pace.total_bytes / MEGA, rest);
    show(self, claim->target, "moving", text, &pace);
}

static void show_partition(struct progress *self, uint32_t partition)
{
    const struct wire_shape *shape = &self->shape;
    struct wire_slots owned, wanted;
    char text[LINE_BYTES];
    const struct wire_claim *claim = wire_shape_claim(shape, partition);
    if (claim != NULL && claim->target == partition) {
        show_move(self, claim);
        return;
    }
    wire_table_slots(&shape->table, partition, &owned);
    wire_table_slots(&shape->goal, partition, &wanted);
    if (!wire_slots_cover(&owned, &wanted)) {
        show_absent(self, partition, partition);
    } else if (self->courses[partition].last.step != NULL && wire_slots_equal(&owned, &wanted) &&
               partition < shape->wished_partitions) {
        snprintf(text, sizeof text, "s%" PRIu32 " has its %" PRIu32 " hash slots", partition,
                 wire_slots_count(&owned));
        show(self, partition, "moved", text, NULL);
    }
}

/* --- emptied partitions ----------------------------------------------------------------------- */

/* True: it can be stopped, or is. */
static bool show_emptied(struct progress *self, uint32_t partition)
{
    struct course *course = &self->courses[partition];
    char text[LINE_BYTES];
    if (survey_best(&self->survey, partition) == NULL) {
        snprintf(text, sizeof text,
                 "s%" PRIu32 " holds nothing, but went down while others may need it: start it "
                 "once more, and repeat this command",
                 partition);
        if (course->is_needed)
            show(self, partition, "note", text, NULL);
        return true;
    }
    uint64_t refusals = survey_sum(&self->survey, partition, "kv.wrong_group_calls");
    if (course->refused_at == 0 || refusals != course->refusals)
        course->refused_at = self->now;
    course->refusals = refusals;
    const char *lack = NULL;
    if (survey_figure(&self->survey, partition, "kv.open_deals") > 0)
        lack = "commands over partitions that it has decided have not ended everywhere";
    else if (self->now < course->refused_at + QUIET)
        lack = "waiting until no client has asked it for 3 s";
    snprintf(text, sizeof text, "s%" PRIu32 " holds nothing%s%s", partition,
             lack == NULL ? ", and no client asks it: its servers can be stopped" : "; ",
             lack == NULL ? "" : lack);
    course->is_needed = lack != NULL;
    show(self, partition, lack == NULL ? "stoppable" : "emptied", text, NULL);
    return lack == NULL;
}

/* --- all of them ------------------------------------------------------------------------------ */

/* True: all is done. */
static bool look(struct progress *self)
{
    uint32_t in_use = wire_map_partition_count(&self->shape.map);
    bool is_done = !wire_shape_is_moving(&self->shape);
    survey_take(&self->survey, &self->shape, 1);
    self->now = client_clock();
    for (uint32_t i = 0; i < wire_map_partition_count(&self->survey.map); i++) {
        self->courses[i].is_needed |= i < in_use;
        if (i < in_use)
            show_partition(self, i);
        else if (!wire_shape_is_moving(&self->shape))
            is_done &= show_emptied(self, i);
    }
    survey_free(&self->survey);
    return is_done;
}

bool progress_follow(const struct admin *admin, uint32_t partitions)
{
    struct progress *self = wire_calloc(1, sizeof *self);
    uint32_t wished = partitions;
    bool is_done = false;
    self->admin = admin;
    while (!is_done && wished == partitions) {
        if (admin_learn_shape(admin,
                              &self->shape)) { /* else the moves wait for the managers, too */
            wished = self->shape.wished_partitions;
            is_done = wished == partitions && look(self);
        }
        wire_shape_free(&self->shape);
        poll(NULL, 0, is_done ? 0 : LOOK_AGAIN_MS);
    }
    if (!is_done)
        wire_say("another order came meanwhile: the cluster is to have %" PRIu32 " partitions",
                 wished);
    free(self);
    return is_done;
}
