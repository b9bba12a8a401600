/* madkv-admin dump: writes a consistent cut (tools/admin/backup/consistent_cut.h) or a backup
 * as text (client/cli/dump.h). `madkv-client dump --at_once` runs this command.
 *
 * The states go into unnamed files first, so that a slow reader of the text holds up no replica,
 * and a killed command leaves nothing behind. */
#include <stdlib.h>

#include "client/cli/dump_text.h"
#include "tools/admin/admin.h"
#include "tools/admin/backup/lost.h"
#include "tools/admin/backup/merge.h"
#include "tools/admin/follow/until.h"
#include "tools/admin/replay/scratch.h"
#include "wire/base/error.h"

static const char *prefix = "", *backup;
static bool lives;

/* Returns false behind the prefix, or if the text cannot be written. dump_text_close reports that. */
static bool add_pair(void *context, struct span key, struct span value, uint64_t life_ms)
{
    struct dump_text *text = context;
    if (!span_begins(key, span_text(prefix)))
        return span_compare(key, span_text(prefix)) < 0;
    text->dropped_ttls += !lives && life_ms != 0;
    return dump_text_add(text, key, value, lives ? life_ms : 0);
}

static int dump(const struct admin *admin, const struct wire_partitions *lost,
                struct dump_text *text)
{
    const struct archive_place place = {
        .path = scratch_directory(), .directory = -1, .is_scratch = true};
    struct wire_shape shape = {0};
    if (!admin_learn_shape(admin, &shape))
        return WIRE_EXIT_FAILED;
    struct consistent_cut *cut = wire_calloc(1, sizeof *cut);
    cut->lost = *lost;
    int status = consistent_cut_take(cut, admin, &shape, &place, CONSISTENT_CUT_RATE_MB);
    if (status == WIRE_EXIT_OK) {
        text->missing_slots = cut->archive.missing_slots;
        status = merge_cut(cut, (struct merge_visitor){add_pair, text});
    }
    consistent_cut_clear(cut);
    free(cut);
    wire_shape_free(&shape);
    return status;
}

static int dump_backup(uint64_t until_ms, struct dump_text *text)
{
    struct archive *archive = wire_calloc(1, sizeof *archive);
    struct archive_place place;
    int status = until_open(backup, until_ms, &place, archive);
    if (status == WIRE_EXIT_OK) {
        text->missing_slots = archive->missing_slots;
        status = merge_backup(&place, archive, (struct merge_visitor){add_pair, text});
        archive_close(&place);
    }
    free(archive);
    return status;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    if (admin->json)
        wire_flags_fail(admin->program, "json", "dump", "a command that prints JSON");
    if (backup != NULL && lost_given != NULL)
        wire_flags_fail(admin->program, "lost", "it and --backup", "only one of them");
    if (backup == NULL && until_given != NULL)
        wire_flags_fail(admin->program, "until", until_given, "it only beside --backup");
    const struct wire_partitions lost = lost_take(admin);
    const uint64_t until_ms = until_take(admin);
    struct dump_text text =
        dump_text_open(count == 0 || strcmp(arguments[0], "-") == 0 ? NULL : arguments[0]);
    const int status = backup == NULL ? dump(admin, &lost, &text) : dump_backup(until_ms, &text);
    const int of_text = dump_text_close(
        &text, status == WIRE_EXIT_OK ? NULL : "the pairs of one moment could not be read");
    return backup != NULL && status != WIRE_EXIT_OK ? status : of_text;
}

static const struct wire_flag flags[] = {
    {.name = "prefix",
     .argument = "P",
     .help = "of dump and restore: only keys that begin so",
     .text = &prefix},
    {.name = "backup",
     .argument = "DIR",
     .help = "of dump: read this backup, and no cluster",
     .text = &backup},
    {.name = "lives",
     .help = "of dump: with each key's remaining TTL, in milliseconds",
     .on = &lives},
    LOST_FLAG,
    UNTIL_FLAG,
};

const struct admin_command admin_dump = {
    .name = "dump",
    .arguments = "[FILE]",
    .argument_max = 1,
    .purpose = "write all pairs, as they are at one moment, as text for `madkv-client load`",
    .more = "The text goes into a new file, or to stdout. Meanwhile all pairs take room in "
            "$TMPDIR, or\n"
            "in /var/tmp. `madkv-client dump --at_once` runs this command.\n"
            "With --backup it needs no cluster, and that room only to replay a log.\n\n" UNTIL_HELP,
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .offline_with_flag = &backup,
    .run = run,
};
