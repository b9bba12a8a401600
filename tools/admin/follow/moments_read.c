/* Reads a directory of moments (moments.h), and finds out which of its files are whole. */
#include "tools/admin/follow/moments.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "tools/admin/replay/start.h"
#include "wire/cli/say.h"

/* Makes room for one more item in an array that grows by powers of two. */
static void *grow(void *array, size_t count, size_t item_bytes)
{
    return (count & (count - 1)) == 0 ? wire_realloc(array, (2 * count + 1) * item_bytes) : array;
}

/* --- full backups ----------------------------------------------------------------------------- */

static enum listing_state look_at_full(const struct archive_place *place,
                                       const struct archive *archive, uint64_t cluster)
{
    char name[MOMENTS_NAME_BYTES];
    struct piece start;
    if (cluster != 0 && archive->cluster != cluster) {
        wire_say("'%s' is a backup of another cluster", place->path);
        return LISTING_UNUSABLE;
    }
    for (uint32_t i = 0; i <= archive->partition_count; i++) {
        (void)snprintf(name, sizeof name, "partition-%04" PRIu32, i);
        if (faccessat(place->directory, i < archive->partition_count ? name : START_NAME, F_OK,
                      0) != 0 &&
            errno == ENOENT)
            return LISTING_PARTIAL;
    }
    piece_open(&start, place->path, START_NAME, archive->id);
    piece_look_at_end(&start);
    if (start.state != PIECE_SEALED)
        wire_say("'%s' is cut short, or cannot be read", start.path);
    return start.state == PIECE_SEALED && archive_has_files(place, archive) ? LISTING_WHOLE
                                                                            : LISTING_UNUSABLE;
}

/* The manifest completes a backup, even if a copy has kept the mark. One that another madkv-admin is
 * just completing or removing is no damage. */
static void read_full(struct moments *self, struct listed *item)
{
    char path[PATH_MAX];
    struct archive_place place;
    enum listing_state *state = &item->states[LISTING_FULL];
    if (*state != LISTING_WHOLE)
        return;
    struct archive *archive = wire_calloc(1, sizeof *archive);
    const int status =
        archive_open(moments_full_path(self->path, item->number, path), &place, archive);
    *state = LISTING_UNUSABLE;
    if (status == WIRE_EXIT_OK) {
        *state = look_at_full(&place, archive, self->head.cluster);
        self->head.cluster = self->head.cluster == 0 ? archive->cluster : self->head.cluster;
        archive_close(&place);
    }
    self->has_damage |= *state == LISTING_UNUSABLE && status != WIRE_EXIT_IDENTITY;
    if (*state == LISTING_WHOLE) {
        self->fulls = grow(self->fulls, self->full_count, sizeof *self->fulls);
        self->fulls[self->full_count++] =
            (struct moments_full){item->number, archive->parts[0].slot, archive->time_s};
    }
    free(archive);
}

/* --- moments and logs ------------------------------------------------------------------------- */

static void extend_last(struct moments *self, struct moment_quiet quiet)
{
    struct moment *last = self->count == 0 ? NULL : &self->list[self->count - 1];
    if (last != NULL && last->id == quiet.id && last->until_ms < quiet.time_ms)
        last->until_ms = quiet.time_ms;
}

/* The list lacks moments from that time on; 0: from behind the last one. */
static void note_hole(struct moments *self, uint64_t time_ms)
{
    struct moment *last = self->count == 0 ? NULL : &self->list[self->count - 1];
    if (last != NULL && last->hole_ms == 0)
        last->hole_ms = time_ms == 0 ? last->until_ms : time_ms;
}

/* Names a piece that has another flaw than to be absent or open. */
static enum listing_state state_of(struct moments *self, const struct piece *piece)
{
    if (piece->state == PIECE_SEALED)
        return LISTING_WHOLE;
    if (piece->state == PIECE_CUT)
        return LISTING_OPEN;
    if (piece->state == PIECE_UNREADABLE && piece->error == ENOENT)
        return LISTING_ABSENT;
    piece_blame(piece);
    self->has_damage = true;
    return LISTING_UNUSABLE;
}

static void read_list(struct moments *self, struct listed *item)
{
    struct moment_record record;
    struct piece piece;
    moments_open_piece(self, item->number, "moments", &piece);
    while (moments_next_record(&piece, &record)) {
        extend_last(self, record.quiet);
        record.moment.number = item->number;
        record.moment.first_slot = record.parts[0].slot;
        record.moment.whole_from = self->whole_from;
        self->list = grow(self->list, self->count, sizeof *self->list);
        self->list[self->count++] = record.moment;
    }
    piece_close(&piece);
    item->states[LISTING_MOMENTS] = state_of(self, &piece);
    self->is_open = item->number == self->newest && piece.state == PIECE_CUT;
    self->open_bytes = piece.size;
    if (piece.state != PIECE_SEALED && !self->is_open)
        note_hole(self, 0);
}

/* A copy may have taken the newest list later than its log. */
static void drop_moments_behind(struct moments *self, uint64_t log_bytes, bool is_list_sound)
{
    while (self->count > 0 && self->list[self->count - 1].number == self->newest &&
           self->list[self->count - 1].log_bytes > log_bytes) {
        const struct moment *moment = &self->list[--self->count];
        self->ahead_count++;
        self->open_bytes = moment->offset;
        self->is_open = is_list_sound;
        note_hole(self, moment->time_ms);
    }
}

/* It comes after the list, since the follower adds a moment after its slots. */
static void look_at_log(struct moments *self, struct listed *item)
{
    struct piece log;
    moments_open_piece(self, item->number, "log", &log);
    const uint64_t bytes = piece_look_at_end(&log);
    item->states[LISTING_LOG] = state_of(self, &log);
    if (log.state == PIECE_CUT && item->number == self->newest)
        drop_moments_behind(self, bytes,
                            self->is_open || item->states[LISTING_MOMENTS] == LISTING_WHOLE);
    else if (log.state != PIECE_SEALED)
        moments_break_log(self, item->number, bytes);
}

/* --- the whole directory ---------------------------------------------------------------------- */

static void blame(struct moments *self, uint64_t number, enum listing_kind kind, const char *flaw)
{
    char name[MOMENTS_NAME_BYTES];
    wire_say("'%s/%s' %s", self->path, moments_name(number, listing_kinds[kind], name), flaw);
    self->has_damage = true;
}

static void blame_unexcused(struct moments *self, const struct listed *item)
{
    if (item->number > self->oldest && item[-1].number + 1 < item->number && !item->may_follow_gap)
        blame(self, item[-1].number + 1, LISTING_LOG, "is missing, with all files of its number");
    if (item->states[LISTING_FULL] == LISTING_OPEN && !item->may_lack_manifest)
        blame(self, item->number, LISTING_FULL, "has no file 'manifest'");
    if (item->states[LISTING_FULL] == LISTING_PARTIAL && !item->may_lack)
        blame(self, item->number, LISTING_FULL, "lacks one of its files 'partition-*'");
    for (enum listing_kind kind = LISTING_LOG; kind <= LISTING_MOMENTS; kind++) {
        if (item->states[kind] == LISTING_ABSENT && !item->may_lack)
            blame(self, item->number, kind, "is missing");
        if (item->states[kind] == LISTING_OPEN && !item->may_be_open)
            blame(self, item->number, kind, "is cut short, or damaged at its end");
    }
}

/* A log alone at either end does not count: the follower makes it first, and removes it last. */
static struct listed *find_numbers(struct moments *self, size_t *count)
{
    struct listed *first = NULL;
    *count = 0;
    for (size_t i = 0; i < self->listing.count; i++) {
        struct listed *item = &self->listing.items[i];
        if (item->states[LISTING_MOMENTS] != LISTING_WHOLE &&
            item->states[LISTING_FULL] != LISTING_WHOLE)
            continue;
        first = first == NULL ? item : first;
        *count = (size_t)(item - first) + 1;
        self->oldest = first->number;
        self->newest = item->number;
    }
    return first;
}

/* The full backups also name the cluster, so a lost head costs no moment. */
int moments_read(struct moments *self, const char *path)
{
    size_t count;
    *self = (struct moments){.path = path};
    const enum wire_error error = moments_read_head(path, &self->head);
    self->has_damage = error != WIRE_OK;
    const int code = error == WIRE_MALFORMED ? 0 : listing_read(&self->listing, path);
    if (code != 0)
        wire_say("'%s' cannot be read: %s", path, strerror(code));
    struct listed *items = find_numbers(self, &count);
    for (size_t i = 0; i < count; i++)
        read_full(self, &items[i]);
    if (code != 0 || self->head.cluster == 0)
        return WIRE_EXIT_STORAGE;
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && items[i - 1].number + 1 < items[i].number) {
            moments_break_log(self, items[i].number - 1, 0);
            note_hole(self, 0);
        }
        read_list(self, &items[i]);
        look_at_log(self, &items[i]);
    }
    extend_last(self, self->head.quiet);
    listing_excuse(items, count);
    for (size_t i = 0; i < count; i++)
        blame_unexcused(self, &items[i]);
    return WIRE_EXIT_OK;
}

void moments_free(struct moments *self)
{
    listing_free(&self->listing);
    free(self->list);
    free(self->fulls);
    *self = (struct moments){0};
}
