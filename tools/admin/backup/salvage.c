/* madkv-admin salvage: makes a backup from the directories of stopped servers, after groups have
 * lost their majorities. It takes the newest checkpoint of each partition and replays the logs that
 * follow it. */
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "actors/net/key_list.h"
#include "actors/os/random.h"
#include "client/net/clock.h"
#include "server/store/kv_founding.h"
#include "server/machine/kv_machine.h"
#include "server/store/kv_store.h"
#include "smr/applier/applier.h"
#include "smr/applier/image.h"
#include "tools/admin/admin.h"
#include "tools/admin/backup/lost.h"
#include "tools/admin/backup/old_state.h"
#include "tools/admin/backup/remains.h"
#include "tools/admin/backup/summary.h"
#include "wire/log/batch.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"

enum { READER = 200 }; /* no replica's number, so the applier treats no call as its own */

static const char *into;

/* --- one partition ---------------------------------------------------------------------------- */

/* Returns the directory with the newest intact checkpoint, or NULL. */
static const struct remains_directory *newest(const struct remains *remains)
{
    const struct remains_directory *best = NULL;
    for (size_t i = 0; i < remains->directory_count; i++) {
        const struct remains_directory *directory = &remains->directories[i];
        if (directory->has_state && (best == NULL || directory->applied > best->applied))
            best = directory;
    }
    return best;
}

static struct smr_role applier_new(const struct wire_identity *identity, struct smr_machine machine)
{
    struct smr_config config = {.self = {.cluster = identity->cluster,
                                         .group = identity->group,
                                         .replica = READER,
                                         .incarnation = identity->incarnation},
                                .replica_count = identity->replica_count,
                                .protocol = identity->protocol,
                                .timing = smr_timing_default()};
    config.timing.flush = 0; /* there is no acceptor to wait for */
    config.self.birth = (struct wire_birth){.generation = 1};
    config.checkpointing = (struct smr_checkpointing){.changed_bytes = SIZE_MAX / 4,
                                                      .log_bytes = SIZE_MAX,
                                                      .slots = UINT64_MAX,
                                                      .unsaved_bytes_max = SIZE_MAX / 2};
    return smr_applier_new(&config, machine);
}

static void feed(struct smr_role applier, struct wire_message m, struct smr_out *out)
{
    m.sender.replica = READER;
    applier.ops->receive(applier.self, client_clock(), &m, out);
}

/* Applies the best record of each slot, up to the first gap. Returns the last slot up to which all
 * records are known. */
static wire_slot replay(struct smr_role applier, const struct remains *remains)
{
    wire_slot applied = smr_applier_applied(applier), known = applied;
    for (size_t i = 0; i < remains->record_count; i++) {
        const struct remains_record *record = &remains->records[i];
        struct smr_out out = {0};
        if (record->slot <= applied)
            continue; /* another record of that slot */
        if (record->slot > applied + 1)
            break;
        if (record->known && known == applied)
            known++;
        feed(applier,
             (struct wire_message){.type = WIRE_MESSAGE_CHOSEN,
                                   .chosen = {.slot = record->slot},
                                   .payload = record->batch},
             &out);
        smr_out_free(&out);
        applied++;
    }
    return known;
}

/* Has the machine save its changes into the old state. Returns the image of the result. */
static struct buf *save(struct smr_role applier, struct smr_machine machine)
{
    struct smr_out out = {0};
    struct buf *image = machine.base->ops->image(machine.base->self);
    feed(applier,
         (struct wire_message){.type = WIRE_MESSAGE_ADMIN,
                               .admin = {.action = WIRE_ADMIN_CHECKPOINT}},
         &out);
    for (size_t i = 0; i < out.count; i++) {
        if (!smr_is_send(out.effects[i].kind) ||
            out.effects[i].message.type != WIRE_MESSAGE_CHECKPOINT)
            continue;
        buf_unref(&image);
        image = buf_ref(out.effects[i].message.payload);
        machine.ops->save(machine.self, buf_span(image));
    }
    smr_out_free(&out);
    return image;
}

/* A partition after its logs were replayed. */
struct rescued {
    struct old_state *state; /* NULL: no directory of it was given */
    struct buf *image;       /* of that state; NULL: the state is empty */
    wire_slot known;         /* as in struct archive_part */
};

static int misfits(uint32_t partition)
{
    wire_say("partition %" PRIu32
             ": its pairs are not those of its checkpoint and log; nothing was saved",
             partition);
    return WIRE_EXIT_STORAGE;
}

static int rescue(struct remains *remains, struct settle *settle, struct rescued *rescued)
{
    const struct wire_identity *identity = &remains->directories[0].identity;
    const struct remains_directory *best = newest(remains);
    const struct kv_founding founding = kv_founding_of(identity);
    struct smr_image image;
    remains_sort(remains, best == NULL ? 0 : best->applied);
    if (remains_conflict(remains) != 0) {
        wire_say("partition %" PRIu32 ": slot %" PRIu64
                 " differs between the directories: one of them is of another history; "
                 "give them one by one, and compare",
                 identity->group, remains_conflict(remains));
        return WIRE_EXIT_IDENTITY;
    }
    rescued->state = old_state_open(best == NULL ? NULL : best->path);
    if (rescued->state == NULL)
        return WIRE_EXIT_STORAGE;
    struct smr_machine machine = kv_machine_found(old_state_base(rescued->state), &founding);
    struct smr_role applier = applier_new(identity, machine);
    rescued->known = replay(applier, remains);
    rescued->image = save(applier, machine);
    applier.ops->destroy(applier.self);
    settle_found(settle, &founding);
    if (rescued->image != NULL && (smr_image_decode(buf_span(rescued->image), &image) != WIRE_OK ||
                                   !settle_take_image(settle, &image)))
        return misfits(identity->group);
    return WIRE_EXIT_OK;
}

static int write_file(const struct rescued *rescued, struct settle *settle,
                      struct archive_file *file)
{
    struct smr_image image = {0};
    struct smr_totals totals = {0};
    if (rescued->image != NULL)
        smr_image_decode(buf_span(rescued->image), &image); /* rescue has checked it */
    int status = old_state_write(rescued->state, settle, file, &totals);
    bool fits = rescued->image == NULL ? totals.pairs == 0 : kv_store_fits(image.part, &totals);
    file->part.slot = image.applied;
    file->part.known = rescued->known;
    file->part.log_time_ms = image.log_time_ms;
    file->part.version = settle_version(settle, file->partition, image.applied);
    return status == WIRE_EXIT_OK && !fits ? misfits(file->partition) : status;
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
                       const struct rescued *rescued, struct settle *settle)
{
    uint32_t count = archive->partition_count;
    int status = WIRE_EXIT_OK;
    for (uint32_t i = 0; i < count && status == WIRE_EXIT_OK; i++) {
        struct archive_file file = {0};
        wire_say_fleeting("writing partition %" PRIu32 " of %" PRIu32, i, count);
        status = archive_file_create(place, i, &file);
        if (status == WIRE_EXIT_OK && rescued[i].state != NULL)
            status = write_file(&rescued[i], settle, &file);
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

static int write_archive(struct archive *archive, const struct rescued *rescued,
                         struct settle *settle, int count, char **paths)
{
    struct archive_place place;
    int status = archive_create(into, &place);
    if (status != WIRE_EXIT_OK)
        return status;
    status = write_files(&place, archive, rescued, settle);
    if (status == WIRE_EXIT_OK)
        status = write_access(&place, archive, count, paths);
    if (status == WIRE_EXIT_OK)
        status = archive_complete(&place, archive);
    archive_close(&place);
    return status;
}

static int salvage_all(int count, char **paths, struct archive *archive, struct remains *partitions)
{
    struct rescued rescued[WIRE_PARTITION_COUNT_MAX] = {{0}};
    int status = look(count, paths, archive, partitions);
    if (status != WIRE_EXIT_OK)
        return status;
    struct settle *settle = settle_new(archive->partition_count, &archive->lost);
    for (uint32_t i = 0; i < archive->partition_count && status == WIRE_EXIT_OK; i++) {
        if (partitions[i].directory_count > 0)
            status = rescue(&partitions[i], settle, &rescued[i]);
    }
    if (status == WIRE_EXIT_OK && settle_choose_owners(settle) > 0)
        status = judge_missing(archive, partitions, settle);
    settle_describe(settle, archive);
    if (status == WIRE_EXIT_OK)
        status = write_archive(archive, rescued, settle, count, paths);
    for (uint32_t i = 0; i < archive->partition_count; i++) {
        buf_unref(&rescued[i].image);
        if (rescued[i].state != NULL)
            old_state_close(&rescued[i].state);
    }
    settle_free(&settle);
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
            "over several partitions if it finds the decision, and else leaves it out.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .offline = true,
    .run = run,
};
