#include "tools/admin/follow/until.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tools/admin/follow/moments.h"
#include "tools/admin/follow/when.h"
#include "tools/admin/replay/room.h"
#include "tools/admin/replay/scratch.h"
#include "tools/admin/replay/start.h"
#include "tools/monitor/words.h"
#include "wire/cli/say.h"
#include "wire/log/batch.h"
#include "wire/log/entry.h"

enum { TYPED_BYTES = 128, TYPED_WORDS_MAX = 16 }; /* of a time, with the paths beside it */

const char *until_given;

uint64_t until_take(const struct admin *admin)
{
    static uint64_t time_ms; /* "10m ago" means the same for the whole command */
    char when[WHEN_BYTES];
    if (until_given == NULL || time_ms != 0)
        return time_ms;
    const char *expected = when_parse(until_given, when_now_ms(), &time_ms);
    if (expected != NULL)
        wire_flags_fail(admin->program, "until", until_given, "%s", expected);
    if (when_has_capital_m(until_given))
        wire_warn("--until: M is read as minutes, so the time is %s; for a month, give '31d ago'",
                  when_text(time_ms, when));
    return time_ms;
}

/* Returns true if some arguments in a row go on with the flag's time, and writes all of it. */
static bool join_time(int count, char **arguments, char whole[TYPED_BYTES])
{
    uint64_t time_ms;
    for (int first = 0; first < count; first++) {
        for (int end = count; end > first; end--) {
            int size = snprintf(whole, TYPED_BYTES, "%s", until_given);
            for (int i = first; i < end && size < TYPED_BYTES; i++)
                size += snprintf(whole + size, (size_t)(TYPED_BYTES - size), " %s", arguments[i]);
            if (size < TYPED_BYTES && arguments[end - 1][0] != '\0' &&
                when_parse(whole, when_now_ms(), &time_ms) == NULL)
                return true;
        }
    }
    return false;
}

void until_check_quotes(const struct admin *admin, const struct admin_command *command, int count,
                        char **arguments)
{
    char whole[TYPED_BYTES];
    uint64_t time_ms;
    if (until_given == NULL || count > TYPED_WORDS_MAX || !join_time(count, arguments, whole))
        return;
    if (count > command->argument_max || when_parse(until_given, when_now_ms(), &time_ms) != NULL)
        wire_flags_fail(admin->program, "until", until_given, "the whole time in quotes: '%s'",
                        whole);
    wire_warn("--until: the time is '%s', and '%s' is a path; if you mean '%s', put that in quotes",
              until_given, arguments[0], whole);
}

/* --- the replay ------------------------------------------------------------------------------- */

struct rewind {
    const struct moments *moments;
    struct moment_record goal;
    struct archive full;                             /* where it begins */
    struct replay replays[WIRE_PARTITION_COUNT_MAX]; /* by partition; open if the goal has it */
    uint32_t unfinished;                             /* how many of them lack slots */
    uint64_t log_bytes;                              /* read so far */
};

static bool has_pause(struct span batch, uint64_t id)
{
    struct wire_batch rest = wire_batch_open(batch);
    struct wire_command command;
    while (wire_batch_next(&rest, &command)) {
        if (command.kind == WIRE_CALL_PAUSE && command.session == id)
            return true;
    }
    return false;
}

/* Returns NULL, or what is wrong. The logs also have the slot of the full backup, which shows that
 * both are of one history. */
static const char *apply_slots(struct rewind *self, const struct moments_slots *slots)
{
    struct replay *replay = &self->replays[slots->partition];
    const wire_slot last = self->goal.parts[slots->partition].slot;
    struct wire_reader in = wire_reader_of(slots->entries);
    struct wire_entry entry;
    if (replay->base == NULL || replay->founding.incarnation != slots->incarnation)
        return NULL;
    while (replay->applied < last && wire_entry_next(&in, &entry)) {
        if (entry.slot == replay->first_slot && !has_pause(entry.batch, self->full.id))
            return "is of another history than the full backup";
        if (entry.slot > replay->applied + 1)
            return "does not continue the log before it";
        if (entry.slot <= replay->applied)
            continue;
        struct buf *batch = buf_copy(entry.batch);
        replay_apply(replay, batch);
        buf_unref(&batch);
        self->unfinished -= replay->applied == last;
    }
    return in.bad ? "has commands of a later version of MadKV" : NULL;
}

/* Names the last moment that needs nothing behind that place in the logs. */
static void offer_earlier(const struct moments *moments, uint64_t number, uint64_t log_bytes)
{
    char when[WHEN_BYTES];
    const struct moment *moment = moments->list + moments->count;
    while (moment > moments->list &&
           (moment[-1].number > number ||
            (moment[-1].number == number && moment[-1].log_bytes > log_bytes)))
        moment--;
    if (moment > moments->list)
        wire_say("the last moment before that is '%s'; `madkv-admin check` lists all",
                 when_text(moment[-1].until_ms, when));
}

static int apply_log(struct rewind *self, uint64_t number)
{
    struct piece log;
    struct moments_slots slots;
    const char *problem = NULL;
    uint64_t sound_bytes = 0;
    moments_open_piece(self->moments, number, "log", &log);
    while (self->unfinished > 0 && problem == NULL && moments_next_slots(&log, &slots)) {
        problem = apply_slots(self, &slots);
        sound_bytes = problem == NULL ? log.size : sound_bytes;
        if ((self->log_bytes + slots.entries.size) / 1000000 != self->log_bytes / 1000000)
            wire_say_fleeting("replaying log %" PRIu64 " of %" PRIu64 ": %" PRIu64 " MB", number,
                              self->goal.moment.number, self->log_bytes / 1000000 + 1);
        self->log_bytes += slots.entries.size;
    }
    piece_close(&log);
    if (problem == NULL && self->unfinished > 0 && log.state == PIECE_SEALED &&
        number == self->goal.moment.number)
        problem = "ends before the moment";
    if (problem == NULL && (self->unfinished == 0 || log.state == PIECE_SEALED))
        return WIRE_EXIT_OK;
    if (problem != NULL)
        wire_say("'%s' %s", log.path, problem);
    else
        piece_blame(&log);
    offer_earlier(self->moments, number, sound_bytes);
    return WIRE_EXIT_STORAGE;
}

static void close_replays(struct rewind *self)
{
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++)
        replay_close(&self->replays[i]);
}

static int load_full(struct rewind *self, const struct archive_place *place)
{
    const struct moment_record *goal = &self->goal;
    close_replays(self);
    for (uint32_t i = 0; i < goal->partition_count; i++) {
        const struct kv_founding founding = {i, goal->parts[i].partitions, goal->founded_tags,
                                             goal->parts[i].incarnation};
        if (goal->parts[i].slot != 0)
            replay_open(&self->replays[i], scratch_directory(), &founding, goal->partition_count);
    }
    const int status = start_load(place, &self->full, self->replays);
    self->unfinished = 0;
    for (uint32_t i = 0; i < goal->partition_count; i++)
        self->unfinished += self->replays[i].applied < goal->parts[i].slot;
    return status;
}

/* An older full backup stands in for a damaged one. Its lock keeps the follower from removing the
 * logs meanwhile. */
static int replay_all(struct rewind *self)
{
    const struct moment *goal = &self->goal.moment;
    const struct moments_full *full = moments_full_for(self->moments, goal, UINT64_MAX);
    for (; full != NULL; full = moments_full_for(self->moments, goal, full->number)) {
        char path[PATH_MAX];
        struct archive_place place;
        moments_full_path(self->moments->path, full->number, path);
        if (archive_open(path, &place, &self->full) != WIRE_EXIT_OK)
            continue;
        if (!room_for_replay(self->moments, goal, &self->full, full->number)) {
            archive_close(&place);
            return WIRE_EXIT_STORAGE;
        }
        int status = load_full(self, &place);
        const bool is_loaded = status == WIRE_EXIT_OK;
        for (uint64_t number = full->number; status == WIRE_EXIT_OK && self->unfinished > 0;
             number++)
            status = apply_log(self, number);
        archive_close(&place);
        if (is_loaded)
            return status;
    }
    wire_say("no sound full backup leads to that moment; `madkv-admin check` lists the others");
    return WIRE_EXIT_STORAGE;
}

/* Between the two steps in which hash slots change their owner, the target has all their pairs. */
static int settle_all(struct rewind *self, struct settle *settle)
{
    bool fits = true;
    for (uint32_t i = 0; i < self->goal.partition_count; i++) {
        struct replay *replay = &self->replays[i];
        if (replay->base == NULL)
            continue;
        replay_end(replay, settle);
        fits = fits && replay->pause_id == self->goal.moment.id;
    }
    if (fits && settle_choose_owners(settle) == 0 &&
        settle_is_whole(settle, &(struct wire_slots){0}))
        return WIRE_EXIT_OK;
    wire_say("the logs do not give one state of all keys at that moment; take an earlier one");
    return WIRE_EXIT_STORAGE;
}

static int write_files(struct rewind *self, struct archive_place *place, struct archive *archive)
{
    const struct archive_place scratch = {
        .path = scratch_directory(), .directory = -1, .is_scratch = true};
    struct settle *settle = settle_new(archive->partition_count, &archive->lost);
    int status = settle_all(self, settle);
    place->replayed = wire_calloc(WIRE_PARTITION_COUNT_MAX, sizeof *place->replayed);
    for (uint32_t i = 0; i < archive->partition_count && status == WIRE_EXIT_OK; i++) {
        struct archive_file *file = &place->replayed[i];
        status = archive_file_create(&scratch, i, file);
        if (status == WIRE_EXIT_OK && self->replays[i].base != NULL)
            status = replay_write(&self->replays[i], settle, file);
        replay_close(&self->replays[i]);
        if (status == WIRE_EXIT_OK)
            status = settle_end_file(settle, file);
        archive->parts[i] = file->part;
        file->place = place;
    }
    settle_free(&settle);
    return status;
}

/* The list of clients is the newest one, so that a key which was removed since stays removed. */
static int rewind_to(struct rewind *self, uint64_t moment_ms, struct archive_place *place,
                     struct archive *archive)
{
    const struct moment_record *goal = &self->goal;
    int status = replay_all(self);
    *place = (struct archive_place){.path = self->moments->path, .directory = -1};
    *archive = (struct archive){.cluster = self->moments->head.cluster,
                                .id = goal->moment.id,
                                .time_s = moment_ms / 1000,
                                .moment_ms = moment_ms,
                                .partition_count = goal->partition_count,
                                .tags = goal->has_tags ? ARCHIVE_TAGS_ON : ARCHIVE_TAGS_OFF,
                                .has_access = self->full.has_access || archive_has_access(place),
                                .cluster_key = self->full.cluster_key};
    if (status == WIRE_EXIT_OK)
        status = write_files(self, place, archive);
    close_replays(self);
    if (status != WIRE_EXIT_OK)
        archive_close(place);
    return status;
}

/* --- which moment ----------------------------------------------------------------------------- */

static void tell_lack(const struct moments *moments, uint64_t time_ms, struct moments_choice choice)
{
    char asked[WHEN_BYTES], one[WHEN_BYTES], other[WHEN_BYTES];
    when_text(time_ms, asked);
    if (choice.one != NULL)
        when_text(choice.is_ambiguous ? choice.one->time_ms : choice.one->until_ms, one);
    if (choice.other != NULL)
        when_text(choice.other->time_ms, other);
    if (moments->count == 0)
        wire_say("'%s' has no moment that can be restored, since %s", moments->path,
                 moments_why_none(moments));
    else if (choice.is_ambiguous)
        wire_say("--until: the backup's clock was set back, so it showed %s twice; give '%s' for "
                 "the first time, or '%s' for the last",
                 asked, one, other);
    else if (choice.one == NULL)
        wire_say("--until: %s is before the oldest moment, '%s'", asked, other);
    else if (choice.other == NULL)
        wire_say("--until: %s is well behind the newest moment, '%s'", asked, one);
    else
        wire_say("--until: the backup has no moment at %s; the nearest ones are '%s' and '%s'",
                 asked, one, other);
}

static bool lacks_newest_list(const struct moments *moments)
{
    for (size_t i = 0; i < moments->listing.count; i++) {
        const struct listed *item = &moments->listing.items[i];
        if (item->number == moments->newest)
            return item->states[LISTING_MOMENTS] == LISTING_ABSENT;
    }
    return false;
}

static int open_moment(struct moments *moments, uint64_t until_ms, struct archive_place *place,
                       struct archive *archive)
{
    char when[WHEN_BYTES], age[WORDS_BYTES];
    const uint64_t newest_id = moments->count == 0 ? 0 : moments->list[moments->count - 1].id;
    moments_keep_restorable(moments);
    struct moments_choice choice = moments_choose(moments, until_ms);
    if (until_ms == 0 && moments->count > 0)
        choice.found = &moments->list[moments->count - 1];
    if (choice.found == NULL) {
        tell_lack(moments, until_ms, choice);
        return moments->has_damage ? WIRE_EXIT_STORAGE : WIRE_EXIT_FAILED;
    }
    if (until_ms == 0 && (choice.found->id != newest_id || lacks_newest_list(moments)) &&
        choice.found->hole_ms != 0 && moments->has_damage) {
        wire_say("the newest moments are lost; --until '%s' takes the last one before them",
                 when_text(choice.found->until_ms, when));
        return WIRE_EXIT_STORAGE;
    }
    const uint64_t moment_ms =
        until_ms != 0 && until_ms < choice.found->until_ms ? until_ms : choice.found->until_ms;
    wire_say("the %smoment is '%s', %s ago, of cluster %016" PRIx64, until_ms == 0 ? "newest " : "",
             when_text(moment_ms, when), words_age(age, when_age_ms(moment_ms)),
             moments->head.cluster);
    struct rewind *self = wire_calloc(1, sizeof *self);
    self->moments = moments;
    int status = moments_read_record(moments, choice.found, &self->goal);
    if (status == WIRE_EXIT_OK)
        status = rewind_to(self, moment_ms, place, archive);
    free(self);
    return status;
}

int until_open(const char *path, uint64_t until_ms, struct archive_place *place,
               struct archive *archive)
{
    struct moments moments;
    char when[WHEN_BYTES];
    if (moments_are_in(path)) {
        int status = moments_read(&moments, path);
        if (status == WIRE_EXIT_OK)
            status = open_moment(&moments, until_ms, place, archive);
        moments_free(&moments);
        return status;
    }
    const int status = archive_open(path, place, archive);
    if (status != WIRE_EXIT_OK || until_ms == 0)
        return status;
    archive_close(place);
    wire_say("--until: '%s' has only the state of %s; expected the directory of backup --follow",
             path, when_text(archive_time_ms(archive), when));
    return WIRE_EXIT_USAGE;
}
