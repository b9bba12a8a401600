/* madkv-admin salvage: makes a backup from the directories of stopped servers, after groups have
 * lost their majorities. It takes a checkpoint of each partition and replays the logs that follow
 * it. Where the directories give no whole state, it saves each record whose checksum fits. */
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <time.h>

#include "actors/net/key_list.h"
#include "actors/os/random.h"
#include "client/net/clock.h"
#include "server/store/kv_founding.h"
#include "tools/admin/admin.h"
#include "tools/admin/backup/lost.h"
#include "tools/admin/backup/remains.h"
#include "tools/admin/backup/summary.h"
#include "tools/admin/replay/wreck.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"

static const char *into;

/* --- one partition ---------------------------------------------------------------------------- */

/* A partition while its logs are replayed. */
struct rescued {
    struct replay replay;      /* closed: no directory of it was given */
    const char *path;          /* the directory of its checkpoint; NULL: it begins empty */
    struct wire_writer damage; /* a line for each thing in that checkpoint which cannot be read */
    bool lacks_image;          /* the checkpoint's image is lost */
    bool has_hole;             /* slots are missing in its log */
    wire_slot known;           /* as in struct archive_part */
};

static bool is_damaged(const struct rescued *self)
{
    return self->replay.base != NULL && (!self->replay.is_whole || self->has_hole);
}

/* Returns the slot up to which the logs once had all records. */
static wire_slot last_written(const struct remains *remains)
{
    wire_slot last = 0;
    for (size_t i = 0; i < remains->directory_count; i++)
        last = remains->directories[i].written > last ? remains->directories[i].written : last;
    return last;
}

/* Returns true if the logs have all those records behind that slot. */
static bool go_on_from(const struct remains *remains, wire_slot applied)
{
    for (size_t i = 0; i < remains->record_count; i++)
        applied += remains->records[i].slot == applied + 1;
    return applied >= last_written(remains);
}

/* Begins the replay with that directory's checkpoint, or without one. Returns false if that is of
 * another partition. */
static bool begin_with(struct rescued *self, const struct remains *remains,
                       const struct remains_directory *from)
{
    const struct wire_identity *identity = &remains->directories[0].identity;
    const struct kv_founding founding = kv_founding_of(identity);
    struct wire_writer image = {0};
    replay_close(&self->replay);
    replay_open(&self->replay, into, &founding, 1);
    wire_writer_clear(&self->damage);
    self->path = from == NULL ? NULL : from->path;
    if (from != NULL) {
        char state[PATH_MAX];
        (void)snprintf(state, sizeof state, "%s/%s", from->path, from->state_folder);
        wreck_load(state, &self->replay, &image, &self->damage);
    }
    const bool is_ours = replay_begin(&self->replay, identity->cluster, wire_writer_span(&image));
    self->lacks_image = image.size == 0 && !self->replay.is_whole;
    wire_writer_free(&image);
    return is_ours;
}

static int compare_newer_first(const void *one, const void *other)
{
    const struct remains_directory *a = one, *b = other;
    if (a->has_state != b->has_state)
        return a->has_state ? -1 : 1;
    return (a->applied < b->applied) - (a->applied > b->applied);
}

/* The best beginning is a whole state from which the logs go on. Else it is the newest one. */
static void choose_beginning(struct rescued *self, struct remains *remains)
{
    const struct remains_directory *all = remains->directories;
    const size_t count = remains->directory_count;
    qsort(remains->directories, count, sizeof *all, compare_newer_first);
    for (size_t i = 0; i < count && all[i].has_state; i++) {
        if ((all[i].applied == all[0].applied || go_on_from(remains, all[i].applied)) &&
            begin_with(self, remains, &all[i]) && self->replay.is_whole)
            return;
    }
    const bool has_all_slots =
        remains->record_count > 0 && remains->records[0].slot == 1 && go_on_from(remains, 0);
    for (size_t i = 0; i < count && !has_all_slots; i++) {
        if (begin_with(self, remains, &all[i]) &&
            (self->replay.applied > 0 || self->replay.totals.pairs > 0))
            return;
    }
    begin_with(self, remains, NULL);
}

static void tell_hole(struct rescued *self, wire_slot last)
{
    wire_say("partition %" PRIu32 ": left out: the changes of slots %" PRIu64 " to %" PRIu64
             ", which no directory has",
             self->replay.founding.partition, self->replay.applied + 1, last);
    self->has_hole = true;
}

/* Applies the best record of each slot. A slot that no replica has ever written ends the log. */
static void replay_logs(struct rescued *self, const struct remains *remains)
{
    const wire_slot written = last_written(remains);
    self->known = self->replay.applied;
    for (size_t i = 0; i < remains->record_count; i++) {
        const struct remains_record *record = &remains->records[i];
        const wire_slot next = self->replay.applied + 1;
        if (record->slot < next)
            continue; /* another record of that slot */
        if (record->slot > next && record->slot - 1 > written)
            break;
        if (record->slot > next)
            tell_hole(self, record->slot - 1);
        self->known += record->known && self->known + 1 == record->slot;
        if (self->has_hole)
            replay_apply_behind_hole(&self->replay, record->slot, record->batch);
        else
            replay_apply(&self->replay, record->batch);
    }
    if (self->replay.applied < written)
        tell_hole(self, written);
}

static void tell_damage(const struct rescued *self)
{
    const uint32_t partition = self->replay.founding.partition;
    const char *end = (const char *)self->damage.data + self->damage.size;
    wire_say("partition %" PRIu32 ": the state in '%s' is damaged; %" PRIu64 " pairs are sound",
             partition, self->path, self->replay.totals.pairs);
    for (const char *line = (const char *)self->damage.data; self->damage.size > 0 && line < end;) {
        const char *stop = memchr(line, '\n', (size_t)(end - line));
        wire_say("partition %" PRIu32 ": left out: %.*s", partition, (int)(stop - line), line);
        line = stop + 1;
    }
    if (self->lacks_image)
        wire_say("partition %" PRIu32 ": left out: its log, since the record of where that state "
                 "ends is damaged; TTLs may be too long",
                 partition);
    else if (self->damage.size == 0)
        wire_say("partition %" PRIu32 ": left out: pairs that the file no longer shows", partition);
}

static int rescue(struct remains *remains, struct settle *settle, struct rescued *self)
{
    remains_sort(remains, 0);
    choose_beginning(self, remains);
    remains_sort(remains, self->replay.applied);
    if (remains_conflict(remains) != 0) {
        wire_say("partition %" PRIu32 ": slot %" PRIu64
                 " differs between the directories: one of them is of another history; "
                 "give them one by one, and compare",
                 self->replay.founding.partition, remains_conflict(remains));
        return WIRE_EXIT_IDENTITY;
    }
    if (!self->replay.is_whole)
        tell_damage(self);
    if (!self->lacks_image)
        replay_logs(self, remains);
    replay_end(&self->replay, settle);
    return WIRE_EXIT_OK;
}

/* --- all of them ------------------------------------------------------------------------------ */

/* Returns why the directory does not belong with the others, or NULL. */
static const char *misfit(const struct archive *archive, const struct wire_identity *identity)
{
    if (archive->cluster != 0 && archive->cluster != identity->cluster)
        return "is of another cluster than the directories before it";
    if (identity->group >= WIRE_PARTITION_COUNT_MAX)
        return "is of a partition that no cluster can have";
    if (wire_partitions_has(&archive->lost, identity->group))
        return "is of a partition that --lost leaves out";
    return NULL;
}

/* Keeps only the directories of the newest incarnation. An earlier one gave all its keys away, and
 * its log does not continue in the later one. */
static void join_newest(struct remains *partition, struct remains *one)
{
    wire_incarnation given = one->directories[0].identity.incarnation;
    wire_incarnation had =
        partition->directory_count == 0 ? given : partition->directories[0].identity.incarnation;
    const struct remains *earlier = given < had ? one : partition;
    for (size_t i = 0; given != had && i < earlier->directory_count; i++)
        wire_say("'%s' is of an earlier incarnation of its partition, and is left out",
                 earlier->directories[i].path);
    if (given > had)
        remains_free(partition);
    if (given >= had)
        remains_join(partition, one);
}

/* Sorts the directories by partition. */
static int look(int count, char **paths, struct archive *archive, struct remains *partitions)
{
    for (int i = 0; i < count; i++) {
        struct remains one = {0};
        wire_say_fleeting("reading '%s'", paths[i]);
        int status = remains_add(&one, paths[i]);
        if (status == WIRE_EXIT_OK && one.directory_count == 0)
            continue;
        const char *problem =
            status == WIRE_EXIT_OK ? misfit(archive, &one.directories[0].identity) : NULL;
        if (problem != NULL)
            wire_say("'%s' %s", paths[i], problem);
        if (status == WIRE_EXIT_OK && problem == NULL) {
            archive->cluster = one.directories[0].identity.cluster;
            if (one.directories[0].identity.group >= archive->partition_count)
                archive->partition_count = one.directories[0].identity.group + 1;
            join_newest(&partitions[one.directories[0].identity.group], &one);
        }
        remains_free(&one);
        if (status != WIRE_EXIT_OK || problem != NULL)
            return status != WIRE_EXIT_OK ? status : WIRE_EXIT_IDENTITY;
    }
    if (archive->partition_count == 0) {
        wire_say("none of these directories holds anything");
        return WIRE_EXIT_USAGE;
    }
    return WIRE_EXIT_OK;
}

/* Called if some hash slots are in none of the states. Returns exit status 0 only if --lost names
 * each partition that is known to be missing. */
static int judge_missing(const struct archive *archive, const struct remains *partitions,
                         const struct settle *settle)
{
    uint32_t missing = 0, count = archive->partition_count;
    for (uint32_t i = 0; i < archive->partition_count; i++) {
        if (partitions[i].directory_count > 0 &&
            partitions[i].directories[0].identity.partitions > count)
            count = partitions[i].directories[0].identity.partitions;
    }
    while (missing < count && (partitions[missing].directory_count > 0 ||
                               wire_partitions_has(&archive->lost, missing)))
        missing++;
    if (missing < count)
        wire_say("no directory of partition %" PRIu32 " is given: give one of each of the %" PRIu32
                 " partitions at least, or leave it out with --lost s%" PRIu32,
                 missing, count, missing);
    else if (lost_given == NULL || settle_has_forgotten(settle))
        wire_say(
            "some hash slots have moved to a partition whose directories are not given, or do "
            "not reach that move: give one of each partition at least, or name it with --lost");
    else
        return WIRE_EXIT_OK;
    return WIRE_EXIT_USAGE;
}

static void tell(const struct archive *archive, const struct remains *partitions)
{
    for (uint32_t i = 0; i < archive->partition_count; i++) {
        const struct archive_part *part = &archive->parts[i];
        if (partitions[i].directory_count == 0)
            continue; /* it owned no hash slot, or is lost */
        if (wire_partitions_has(&archive->damaged, i))
            continue; /* it has lines of its own */
        if (remains_are_complete(&partitions[i], part->known))
            wire_say("partition %" PRIu32 ": all changes up to slot %" PRIu64
                     " are there; the directories of all its replicas are intact, and end there",
                     i, part->known);
        else if (part->slot > part->known)
            wire_say("partition %" PRIu32 ": all changes up to slot %" PRIu64
                     " are there; those of slots %" PRIu64 " to %" PRIu64
                     " are guessed; from slot %" PRIu64 " on answered changes may be missing",
                     i, part->known, part->known + 1, part->slot, part->known + 1);
        else
            wire_say("partition %" PRIu32 ": all changes up to slot %" PRIu64
                     " are there; from slot %" PRIu64 " on answered changes may be missing",
                     i, part->known, part->known + 1);
    }
}

/* Needs the images of all states: they decide the transactions and the owners of hash slots. */
static int write_files(const struct archive_place *place, struct archive *archive,
                       struct rescued *rescued, struct settle *settle)
{
    uint32_t count = archive->partition_count;
    int status = WIRE_EXIT_OK;
    for (uint32_t i = 0; i < count && status == WIRE_EXIT_OK; i++) {
        struct archive_file file = {0};
        status = archive_file_create(place, i, &file);
        if (status == WIRE_EXIT_OK && rescued[i].replay.base != NULL)
            status = replay_write(&rescued[i].replay, settle, &file);
        file.part.known = rescued[i].known;
        replay_close(&rescued[i].replay);
        if (status == WIRE_EXIT_OK)
            status = settle_end_file(settle, &file);
        archive->parts[i] = file.part;
        archive_file_close(&file);
    }
    return status;
}

/* Saves the newest access list that one of the directories holds. */
static int write_access(const struct archive_place *place, struct archive *archive, int count,
                        char **paths)
{
    struct wire_access newest = {0};
    for (int i = 0; i < count; i++) {
        struct wire_access found = {0};
        const char *problem = key_list_read_access(paths[i], KEY_LIST_FILE, &found);
        if (problem != NULL)
            wire_warn("'%s/" KEY_LIST_FILE "' cannot be read: %s", paths[i], problem);
        const bool is_newer = found.cluster == archive->cluster && found.version > newest.version;
        wire_access_free(is_newer ? &newest : &found);
        newest = is_newer ? found : newest;
    }
    const int status = archive_write_access(place, archive, &newest);
    wire_access_free(&newest);
    return status;
}

/* Returns true if each hash slot has an owner. */
static bool choose_owners(struct settle *settle, const struct rescued *rescued, uint32_t count)
{
    bool has_all = settle_choose_owners(settle) == 0;
    for (uint32_t i = 0; i < count && !has_all && lost_given == NULL; i++) {
        has_all = rescued[i].lacks_image;
        if (has_all)
            settle_adopt_slots(settle, i);
    }
    return has_all;
}

static int save(struct archive_place *place, struct archive *archive, struct remains *partitions)
{
    struct rescued *rescued = wire_calloc(archive->partition_count, sizeof *rescued);
    struct settle *settle = settle_new(archive->partition_count, &archive->lost);
    int status = WIRE_EXIT_OK;
    for (uint32_t i = 0; i < archive->partition_count && status == WIRE_EXIT_OK; i++) {
        if (partitions[i].directory_count > 0)
            status = rescue(&partitions[i], settle, &rescued[i]);
        if (is_damaged(&rescued[i]))
            wire_partitions_add(&archive->damaged, i);
    }
    if (status == WIRE_EXIT_OK && !choose_owners(settle, rescued, archive->partition_count))
        status = judge_missing(archive, partitions, settle);
    settle_describe(settle, archive);
    if (status == WIRE_EXIT_OK)
        status = write_files(place, archive, rescued, settle);
    for (uint32_t i = 0; i < archive->partition_count; i++) {
        replay_close(&rescued[i].replay);
        wire_writer_free(&rescued[i].damage);
    }
    settle_free(&settle);
    free(rescued);
    return status;
}

static int salvage_all(int count, char **paths, struct archive *archive, struct remains *partitions)
{
    struct archive_place place;
    int status = look(count, paths, archive, partitions);
    if (status == WIRE_EXIT_OK)
        status = archive_create(into, &place);
    if (status != WIRE_EXIT_OK)
        return status;
    status = save(&place, archive, partitions);
    if (status == WIRE_EXIT_OK)
        status = write_access(&place, archive, count, paths);
    if (status == WIRE_EXIT_OK)
        status = archive_complete(&place, archive);
    archive_close(&place);
    return status;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    wire_time begun = client_clock();
    if (into == NULL)
        wire_flags_fail(admin->program, "into", NULL, "the directory for the backup that is made");
    const struct wire_partitions lost = lost_take(admin);
    struct archive *archive = wire_calloc(1, sizeof *archive);
    struct remains *partitions = wire_calloc(WIRE_PARTITION_COUNT_MAX, sizeof *partitions);
    archive->time_s = (uint64_t)time(NULL);
    archive->id = random_u64();
    archive->lost = lost;
    int status = salvage_all(count, arguments, archive, partitions);
    if (status == WIRE_EXIT_OK) {
        tell(archive, partitions);
        summary_print(admin, "saved into", into, archive, client_clock() - begun);
    }
    if (status == WIRE_EXIT_OK && wire_partitions_count(&archive->damaged) > 0)
        status = WIRE_EXIT_STORAGE;
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++)
        remains_free(&partitions[i]);
    free(partitions);
    free(archive);
    return status;
}

static const struct wire_flag flags[] = {
    {.name = "into",
     .argument = "PATH",
     .help = "of salvage: a new directory for the backup that it makes",
     .text = &into},
    LOST_FLAG,
};

const struct admin_command admin_salvage = {
    .name = "salvage",
    .arguments = "DIR...",
    .argument_min = 1,
    .argument_max = REMAINS_MAX,
    .purpose = "make a backup from the directories of stopped servers, after a majority was lost",
    .more = "Give the --backer_path of every server whose disk can be read, of all partitions,\n"
            "also of emptied ones. Nothing in them is changed. The command says up to which\n"
            "slot of the log the backup is sure to have all changes. It completes a transaction\n"
            "over several partitions if it finds the decision, and else leaves it out.\n"
            "\n"
            "If damage has cost anything, the command saves each record whose checksum fits,\n"
            "names the others, says PARTIAL and ends with status 6. That backup can be restored.\n"
            "While it runs, the new directory needs room for a second copy of the pairs.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .offline = true,
    .run = run,
};
