/* madkv-admin salvage: makes a backup of what is left of a cluster whose groups lost their
 * majorities, from the directories of stopped servers: the newest checkpoint of each partition, and
 * the logs behind it. */
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "actors/random.h"
#include "client/link.h"
#include "server/kv_machine.h"
#include "server/kv_store.h"
#include "smr/applier.h"
#include "smr/image.h"
#include "tools/admin/admin.h"
#include "tools/admin/old_state.h"
#include "tools/admin/remains.h"
#include "tools/admin/summary.h"
#include "wire/batch.h"
#include "wire/error.h"
#include "wire/say.h"

enum {
    READER = 200
}; /* no replica has this number, so that the applier takes no call for its own */

static const char *into;

/* --- one partition ---------------------------------------------------------------------------- */

/* The directory with the newest whole checkpoint, or NULL: there is none. */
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
    struct smr_config config = {
        .self = {.cluster = identity->cluster, .group = identity->group, .replica = READER},
        .replica_count = identity->replica_count,
        .protocol = identity->protocol,
        .timing = smr_timing_default()};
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

/* Applies the best record of each slot, as far as there is one. Returns up to which slot all is
 * known. */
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

/* Has the changes put beside the old state; returns the image of both. */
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

static int write_file(struct old_state *state, const struct buf *bytes, struct settle *settle,
                      struct archive_file *file)
{
    struct smr_image image = {0};
    struct smr_totals totals = {0};
    bool fits = bytes == NULL || (smr_image_decode(buf_span(bytes), &image) == WIRE_OK &&
                                  settle_take_image(settle, &image));
    int status = old_state_write(state, settle, file, &totals);
    fits = fits && (bytes == NULL ? totals.pairs == 0 : kv_store_fits(image.part, &totals));
    if (status == WIRE_EXIT_OK && !fits) {
        wire_say("partition %" PRIu32
                 ": its pairs are not those of its checkpoint and log; nothing was saved",
                 file->partition);
        status = WIRE_EXIT_STORAGE;
    }
    file->part.slot = image.applied;
    file->part.log_time_ms = image.log_time_ms;
    file->part.era = kv_store_era(image.part);
    return status;
}

static int salvage(struct remains *remains, struct settle *settle, struct archive_file *file)
{
    const struct wire_identity *identity = &remains->directories[0].identity;
    const struct remains_directory *best = newest(remains);
    remains_sort(remains, best == NULL ? 0 : best->applied);
    if (remains_conflict(remains) != 0) {
        wire_say("partition %" PRIu32 ": slot %" PRIu64
                 " differs between the directories: one of them is of another history; "
                 "give them one by one, and compare",
                 identity->group, remains_conflict(remains));
        return WIRE_EXIT_IDENTITY;
    }
    struct old_state *state = old_state_open(best == NULL ? NULL : best->path);
    if (state == NULL)
        return WIRE_EXIT_STORAGE;
    struct smr_machine machine =
        kv_machine_new_on(old_state_base(state), identity->group, identity->partitions);
    struct smr_role applier = applier_new(identity, machine);
    wire_slot known = replay(applier, remains);
    struct buf *image = save(applier, machine);
    int status = write_file(state, image, settle, file);
    file->part.known = known;
    buf_unref(&image);
    applier.ops->destroy(applier.self);
    old_state_close(&state);
    return status;
}

/* --- all of them ------------------------------------------------------------------------------ */

/* Why the directory does not belong with the others, or NULL. */
static const char *misfit(const struct archive *archive, const struct wire_identity *identity)
{
    if (archive->cluster != 0 && archive->cluster != identity->cluster)
        return "is of another cluster than the directories before it";
    if (archive->partition_count != 0 && archive->partition_count != identity->partitions)
        return "is of a cluster with another number of partitions";
    return NULL;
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
            archive->partition_count = one.directories[0].identity.partitions;
            remains_join(&partitions[one.directories[0].identity.group], &one);
        }
        remains_free(&one);
        if (status != WIRE_EXIT_OK || problem != NULL)
            return status != WIRE_EXIT_OK ? status : WIRE_EXIT_IDENTITY;
    }
    if (archive->partition_count == 0) {
        wire_say("none of these directories holds anything");
        return WIRE_EXIT_USAGE;
    }
    for (uint32_t i = 0; i < archive->partition_count; i++) {
        if (partitions[i].directory_count > 0)
            continue;
        wire_say("no directory of partition %" PRIu32 " is given: give one of each of the %" PRIu32
                 " partitions at least",
                 i, archive->partition_count);
        return WIRE_EXIT_USAGE;
    }
    return WIRE_EXIT_OK;
}

static void tell(const struct archive *archive)
{
    for (uint32_t i = 0; i < archive->partition_count; i++) {
        const struct archive_part *part = &archive->parts[i];
        if (part->slot > part->known)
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

/* A partition's file ends only when the states of all are known: they settle its deals. */
static int write_files(const struct archive_place *place, struct archive *archive,
                       struct remains *partitions)
{
    uint32_t count = archive->partition_count;
    struct archive_file *files = wire_calloc(count, sizeof *files);
    struct settle *settle = settle_new(count);
    int status = WIRE_EXIT_OK;
    for (uint32_t i = 0; i < count && status == WIRE_EXIT_OK; i++) {
        wire_say_fleeting("writing partition %" PRIu32 " of %" PRIu32, i, count);
        status = archive_file_create(place, i, &files[i]);
        if (status == WIRE_EXIT_OK)
            status = salvage(&partitions[i], settle, &files[i]);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (status == WIRE_EXIT_OK)
            status = settle_end_file(settle, &files[i]);
        archive->parts[i] = files[i].part;
        archive_file_close(&files[i]);
    }
    settle_free(&settle);
    free(files);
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
    status = write_files(&place, archive, partitions);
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
    struct archive *archive = wire_calloc(1, sizeof *archive);
    struct remains *partitions = wire_calloc(WIRE_PARTITION_COUNT_MAX, sizeof *partitions);
    archive->time_s = (uint64_t)time(NULL);
    archive->id = random_u64();
    int status = salvage_all(count, arguments, archive, partitions);
    if (status == WIRE_EXIT_OK) {
        tell(archive);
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
};

const struct admin_command admin_salvage = {
    .name = "salvage",
    .arguments = "DIR...",
    .argument_min = 1,
    .argument_max = REMAINS_MAX,
    .purpose = "make a backup from the directories of stopped servers, after a majority was lost",
    .more = "Give the --backer_path of every server whose disk can be read, of all partitions. "
            "Nothing in them is changed.\n"
            "The command says up to which slot the backup is sure to have all changes.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .offline = true,
    .run = run,
};
