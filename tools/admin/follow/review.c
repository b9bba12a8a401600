#include "tools/admin/follow/review.h"

#include <inttypes.h>
#include <stdlib.h>

#include "tools/admin/follow/moments.h"
#include "tools/admin/follow/when.h"
#include "tools/admin/replay/start.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"

enum { TRIES = 5 }; /* to read the directory between two removals */

/* No moment needs its list of clients. */
static bool is_sound_full(struct moments *moments, uint64_t number)
{
    char path[PATH_MAX];
    struct archive *archive = wire_calloc(1, sizeof *archive);
    struct archive_place place;
    bool is_sound = archive_open(moments_full_path(moments->path, number, path), &place, archive) ==
                    WIRE_EXIT_OK;
    if (is_sound) {
        moments->has_damage |= archive_check_access(&place, archive) != WIRE_EXIT_OK;
        is_sound = archive_check_pairs(&place, archive) == WIRE_EXIT_OK &&
                   start_check(&place, archive) == WIRE_EXIT_OK;
        archive_close(&place);
    }
    free(archive);
    return is_sound;
}

static void drop_damaged_fulls(struct moments *moments)
{
    size_t kept = 0;
    for (size_t i = 0; i < moments->full_count; i++) {
        if (is_sound_full(moments, moments->fulls[i].number))
            moments->fulls[kept++] = moments->fulls[i];
    }
    moments->has_damage |= kept < moments->full_count;
    moments->full_count = kept;
}

static void read_log(const struct moments *moments, uint64_t number, struct piece *log)
{
    struct moments_slots slots;
    wire_say_fleeting("log %" PRIu64 " of %" PRIu64, number, moments->newest);
    moments_open_piece(moments, number, "log", log);
    while (moments_next_slots(log, &slots))
        continue;
    piece_close(log);
}

static bool needs_more(const struct moments *moments, uint64_t number, uint64_t log_bytes)
{
    for (size_t i = moments->count; i > 0 && moments->list[i - 1].number >= number; i--) {
        const struct moment *moment = &moments->list[i - 1];
        if (moment->number == number && moment->whole_from != UINT64_MAX &&
            moment->log_bytes > log_bytes)
            return true;
    }
    return false;
}

/* Keeps the moments that a sound full backup and sound logs lead to. An open log may end anyhow
 * behind its last moment. */
static void drop_damaged_moments(struct moments *moments, uint64_t first_number)
{
    for (size_t i = 0; i < moments->listing.count; i++) {
        const struct listed *item = &moments->listing.items[i];
        const enum listing_state state = item->states[LISTING_LOG];
        struct piece log;
        if (item->number < first_number || item->number > moments->newest ||
            (state != LISTING_WHOLE && state != LISTING_OPEN))
            continue;
        read_log(moments, item->number, &log);
        if (log.state == PIECE_SEALED ||
            ((state == LISTING_OPEN || item->number == moments->newest) &&
             !needs_more(moments, item->number, log.size)))
            continue;
        piece_blame(&log);
        moments->has_damage = true;
        moments_break_log(moments, item->number, log.size);
    }
    moments_keep_restorable(moments);
}

static void print_span(const struct admin *admin, const struct moment *first,
                       const struct moment *last, struct json *json)
{
    char from[WHEN_BYTES], to[WHEN_BYTES];
    json_open(json, '{');
    json_number_member(json, "from_ms", first->time_ms);
    json_number_member(json, "to_ms", last->until_ms);
    json_number_member(json, "moments", (uint64_t)(last - first) + 1);
    json_close(json, '}');
    if (!admin->json)
        printf("  from %s to %s: %td moment%s\n", when_text(first->time_ms, from),
               when_text(last->until_ms, to), last - first + 1, first == last ? "" : "s");
}

static void print(const struct admin *admin, const struct moments *moments)
{
    struct wire_writer out = {0};
    struct json json = {.out = &out};
    json_open(&json, '{');
    json_text_member(&json, "directory", moments->path);
    json_hex_member(&json, "cluster", true, moments->head.cluster);
    json_number_member(&json, "full_backups", moments->full_count);
    json_bool_member(&json, "is_damaged", moments->has_damage);
    json_bool_member(&json, "is_open", moments->is_open);
    json_number_member(&json, "moments_without_log", moments->ahead_count);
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
    if (admin->json)
        admin_print_line(&out);
    else if (moments->is_open)
        printf("Its last file is open: the backup still runs, was killed, or was copied "
               "meanwhile.\n");
    if (!admin->json && moments->ahead_count > 0)
        printf(
            "Its last log ends before %zu later moment%s: it was copied meanwhile, or cut short.\n",
            moments->ahead_count, moments->ahead_count == 1 ? "" : "s");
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
        const uint64_t first_number = moments.full_count > 0 ? moments.fulls[0].number : 0;
        moments.has_damage |= !has_sound_access(&moments, archive->has_access);
        drop_damaged_fulls(&moments);
        drop_damaged_moments(&moments, first_number);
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
