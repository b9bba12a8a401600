#include "tools/admin/follow/review.h"

#include <inttypes.h>
#include <stdlib.h>

#include "tools/admin/backup/archive.h"
#include "tools/admin/follow/proof.h"
#include "tools/admin/follow/when.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

enum { TRIES = 5 }; /* to read the directory between two removals */

/* No moment needs the list of clients in a full backup. */
static void check_access_of_full(struct moments *moments, uint64_t number)
{
    char path[PATH_MAX];
    struct archive *archive = wire_calloc(1, sizeof *archive);
    struct archive_place place;
    if (archive_open(moments_full_path(moments->path, number, path), &place, archive) ==
        WIRE_EXIT_OK) {
        moments->has_damage |= archive_check_access(&place, archive) != WIRE_EXIT_OK;
        archive_close(&place);
    }
    free(archive);
}

static void drop_damaged_files(struct moments *moments)
{
    const uint64_t first_number = moments->full_count > 0 ? moments->fulls[0].number : 0;
    for (size_t i = 0; i < moments->full_count;) {
        check_access_of_full(moments, moments->fulls[i].number);
        const struct proof_flaw flaw = proof_read_full(moments, moments->fulls[i].number);
        proof_apply(moments, flaw);
        i += flaw.number == 0;
    }
    for (size_t i = 0; i < moments->listing.count; i++) {
        if (moments->listing.items[i].number >= first_number)
            proof_apply(moments, proof_read_log(moments, &moments->listing.items[i]));
    }
}

static void write_span(const struct moment *first, const struct moment *last, struct json *json)
{
    json_open(json, '{');
    json_number_member(json, "from_ms", first->time_ms);
    json_number_member(json, "to_ms", last->until_ms);
    json_number_member(json, "moments", (uint64_t)(last - first) + 1);
    json_close(json, '}');
}

/* --- losses ----------------------------------------------------------------------------------- */

/* What the directory lacks, whether or not pruning or a copy explains it. */
struct losses {
    struct json *json;        /* of the whole answer */
    struct wire_writer words; /* the same in lines */
};

static enum listing_state full_state_of(const struct moments *moments, uint64_t number)
{
    for (size_t i = 0; i < moments->listing.count; i++) {
        if (moments->listing.items[i].number == number)
            return moments->listing.items[i].states[LISTING_FULL];
    }
    return LISTING_ABSENT;
}

/* A moment is not lost if it came before the full backup of its number, or still waits for it. */
static bool is_lost(const struct moments *moments, const struct moment *moment)
{
    if (moments_full_for(moments, moment, UINT64_MAX) != NULL)
        return false;
    for (size_t i = 0; i < moments->full_count; i++) {
        if (moments->fulls[i].number == moment->number)
            return moments->fulls[i].first_slot <= moment->first_slot;
    }
    return full_state_of(moments, moment->number) != LISTING_UNFINISHED;
}

/* Only a number that begins the directory or a run must have a full backup. */
static bool lacks_full(const struct moments *moments, const struct listed *item)
{
    const enum listing_state state = item->states[LISTING_FULL];
    for (size_t i = 0; i < moments->count && state == LISTING_ABSENT; i++) {
        const struct moment *moment = &moments->list[i];
        if (moment->number == item->number)
            return item->number == moments->oldest || item->number == moment->run;
    }
    return state == LISTING_OPEN || state == LISTING_PARTIAL;
}

static void add_missing(struct losses *self, uint64_t number, enum listing_kind kind,
                        const char *remark)
{
    char name[MOMENTS_NAME_BYTES];
    json_text(self->json, span_text(moments_name(number, listing_kinds[kind], name)));
    wire_write_format(&self->words, "  %s is missing%s\n", name, remark);
}

/* An empty log alone lacks nothing: the follower is just making its list. */
static void list_missing_files(struct losses *self, const struct moments *moments)
{
    uint64_t last = 0;
    json_open_member(self->json, "missing_files", '[');
    for (size_t i = 0; i < moments->listing.count; i++) {
        const struct listed *item = &moments->listing.items[i];
        if ((item->number < moments->oldest || item->number > moments->newest) &&
            item->bytes[LISTING_LOG] == 0)
            continue;
        if (last != 0 && last + 1 < item->number)
            add_missing(self, last + 1, LISTING_LOG, ", with all files up to the next number");
        last = item->number;
        if (lacks_full(moments, item))
            add_missing(self, last, LISTING_FULL, ", or a part of it; later ones may be, too");
        if (item->states[LISTING_LOG] == LISTING_ABSENT)
            add_missing(self, last, LISTING_LOG, "");
        if (item->states[LISTING_MOMENTS] == LISTING_ABSENT)
            add_missing(self, last, LISTING_MOMENTS, ", so all moments that it listed are lost");
    }
    json_close(self->json, ']');
}

static void list_lost_times(struct losses *self, const struct moments *moments)
{
    json_open_member(self->json, "lost_times", '[');
    for (size_t first = 0, end = 0; first < moments->count; first = end + 1) {
        char from[WHEN_BYTES], to[WHEN_BYTES];
        for (end = first; end < moments->count && is_lost(moments, &moments->list[end]); end++)
            continue;
        if (end == first)
            continue;
        write_span(&moments->list[first], &moments->list[end - 1], self->json);
        wire_write_format(&self->words, "  %zu moment%s from %s to %s cannot be restored\n",
                          end - first, end - first == 1 ? "" : "s",
                          when_text(moments->list[first].time_ms, from),
                          when_text(moments->list[end - 1].until_ms, to));
    }
    json_close(self->json, ']');
}

static void print_losses(const struct losses *self, const struct moments *moments)
{
    if (self->words.size == 0)
        return;
    printf("It lacks files or moments%s:\n%.*s",
           moments->has_damage ? ""
                               : ". That is a loss, unless pruning was under way or interrupted, "
                                 "a copy missed them, or a full backup failed",
           (int)self->words.size, (const char *)self->words.data);
}

/* --- the answer ------------------------------------------------------------------------------- */

static void print_span(const struct admin *admin, const struct moment *first,
                       const struct moment *last, struct json *json)
{
    char from[WHEN_BYTES], to[WHEN_BYTES];
    write_span(first, last, json);
    if (!admin->json)
        printf("  from %s to %s: %td moment%s\n", when_text(first->time_ms, from),
               when_text(last->until_ms, to), last - first + 1, first == last ? "" : "s");
}

/* Leaves only the moments that can be restored. */
static void print(const struct admin *admin, struct moments *moments)
{
    struct wire_writer out = {0};
    struct json json = {.out = &out};
    struct losses losses = {.json = &json};
    json_open(&json, '{');
    json_text_member(&json, "directory", moments->path);
    json_hex_member(&json, "cluster", true, moments->head.cluster);
    json_number_member(&json, "full_backups", moments->full_count);
    json_bool_member(&json, "is_damaged", moments->has_damage);
    json_bool_member(&json, "is_open", moments->is_open);
    json_number_member(&json, "moments_without_log", moments->ahead_count);
    list_missing_files(&losses, moments);
    list_lost_times(&losses, moments);
    moments_keep_restorable(moments);
    json_open_member(&json, "times", '[');
    if (!admin->json)
        printf("checked %s: it follows cluster %016" PRIx64 "%s, and can restore %s\n",
               moments->path, moments->head.cluster, moments->has_damage ? ", is DAMAGED" : "",
               moments->count == 0 ? "no moment" : "these times:");
    for (size_t first = 0, i = 0; i < moments->count; i++) {
        const struct moment *moment = &moments->list[i];
        if (i + 1 < moments->count && moment[1].time_ms > moment->until_ms &&
            moment[1].run == moment->run && moment_covers(moment, moment[1].time_ms))
            continue;
        print_span(admin, &moments->list[first], moment, &json);
        first = i + 1;
    }
    json_close(&json, ']');
    json_close(&json, '}');
    if (moments->count == 0)
        wire_say("no moment can be restored, since %s", moments_why_none(moments));
    if (admin->json)
        admin_print_line(&out);
    else
        print_losses(&losses, moments);
    if (!admin->json && moments->is_open)
        printf("Its last file is open: the backup still runs, was killed, or was copied "
               "meanwhile.\n");
    if (!admin->json && moments->ahead_count > 0)
        printf(
            "Its last log ends before %zu later moment%s: it was copied meanwhile, or cut short.\n",
            moments->ahead_count, moments->ahead_count == 1 ? "" : "s");
    wire_writer_free(&losses.words);
    wire_writer_free(&out);
}

static bool has_sound_access(const struct moments *moments, bool needs_access)
{
    const struct archive_place place = {.path = moments->path, .directory = -1};
    struct archive *archive = wire_calloc(1, sizeof *archive);
    archive->cluster = moments->head.cluster;
    archive->has_access = archive_has_access(&place) || needs_access;
    const bool is_sound = archive_check_access(&place, archive) == WIRE_EXIT_OK;
    free(archive);
    return is_sound;
}

/* The follower removes the oldest files first, so this lock keeps all of them. Returns false if the
 * follower has been faster. */
static bool lock_oldest(const struct moments *moments, struct archive_place *place,
                        struct archive *archive)
{
    char path[PATH_MAX];
    *place = (struct archive_place){.directory = -1};
    const bool is_locked =
        moments->full_count == 0 ||
        archive_open(moments_full_path(moments->path, moments->fulls[0].number, path), place,
                     archive) == WIRE_EXIT_OK;
    place->path = moments->path;
    return is_locked;
}

int review_moments(const struct admin *admin, const char *path)
{
    struct moments moments;
    struct archive_place oldest;
    struct archive *archive = wire_calloc(1, sizeof *archive);
    int status = moments_read(&moments, path);
    for (int i = 1; status == WIRE_EXIT_OK && !lock_oldest(&moments, &oldest, archive) && i < TRIES;
         i++) {
        moments_free(&moments);
        status = moments_read(&moments, path);
    }
    if (status == WIRE_EXIT_OK) {
        moments.has_damage |= !has_sound_access(&moments, archive->has_access);
        drop_damaged_files(&moments);
        archive_close(&oldest);
        print(admin, &moments);
        status = moments.has_damage   ? WIRE_EXIT_STORAGE
                 : moments.count == 0 ? WIRE_EXIT_FAILED
                                      : WIRE_EXIT_OK;
    }
    moments_free(&moments);
    free(archive);
    return status;
}
