/* madkv-admin backup: writes a consistent cut (tools/admin/backup/consistent_cut.h) as an
 * archive. */
#include <libgen.h>
#include <stdlib.h>

#include "client/net/clock.h"
#include "tools/admin/admin.h"
#include "tools/admin/backup/lost.h"
#include "tools/admin/backup/consistent_cut.h"
#include "tools/admin/backup/backup_dir.h"
#include "tools/admin/backup/summary.h"
#include "tools/admin/follow/follow.h"
#include "tools/admin/follow/when.h"
#include "tools/admin/keys_log.h"
#include "tools/admin/notes.h"
#include "tools/admin/survey.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"
#include "wire/log/feature.h"

static uint64_t rate_mb = CONSISTENT_CUT_RATE_MB;
static bool follows, is_replayable;
static const char *keep_for, *every;

/* Returns true if a manager runs 0.3.0, or keeps the way back to it open. That release reads no
 * backup with a list of clients; such backups came with the feature DATES. */
static bool must_omit_clients(const struct admin *admin, uint64_t cluster)
{
    struct survey managers = survey_managers(admin, cluster);
    uint64_t offered = UINT64_MAX, used = 0;
    for (wire_replica r = 0; r < managers.group_size; r++) {
        const struct client_status *status = survey_replica(&managers, 0, r);
        if (status == NULL)
            continue;
        offered &= status_number(status, "api.features_offered",
                                 status_number(status, "api.features_known", UINT64_MAX));
        used |= status_number(status, "applier.features", 0);
    }
    survey_free(&managers);
    return ((offered | used) & WIRE_FEATURE_DATES) == 0;
}

static int back_up(const struct admin *admin, struct consistent_cut *cut, struct wire_shape *shape,
                   struct archive_place *place)
{
    struct keys_log log = {.admin = admin};
    const char *problem = keys_log_read(&log, ADMIN_MANAGERS_MS);
    if (problem != NULL && problem != admin_unknown_call) {
        wire_say("cannot read the list of clients: %s", problem);
        return WIRE_EXIT_FAILED;
    }
    const bool omits = log.access.version != 0 && must_omit_clients(admin, shape->map.cluster);
    if (omits)
        wire_say("the backup leaves out the list of clients, so that 0.3.0 can restore it");
    int status = consistent_cut_take(cut, admin, shape, place, rate_mb);
    if (wire_keys_default() != NULL)
        cut->archive.cluster_key = wire_keys_default()->ways[0].cluster;
    if (status == WIRE_EXIT_OK && !omits)
        status = archive_write_access(place, &cut->archive, &log.access);
    wire_access_free(&log.access);
    for (uint32_t i = 0; i < cut->archive.partition_count && status == WIRE_EXIT_OK; i++) {
        status = settle_end_file(cut->settle, &cut->files[i]);
        cut->archive.parts[i] = cut->files[i].part;
    }
    if (status == WIRE_EXIT_OK && cut->is_replayable)
        status = piece_seal(&cut->start);
    consistent_cut_clear(cut);
    return status == WIRE_EXIT_OK ? archive_complete(place, &cut->archive) : status;
}

/* Removes the leftovers of killed backups from the parent directory: the new backup may need their
 * space. */
static void tidy_beside(const char *path)
{
    size_t size = strlen(path) + 1;
    char *copy = wire_alloc(size);
    memcpy(copy, path, size);
    backup_dir_tidy(dirname(copy));
    free(copy);
}

static int run_follower(const struct admin *admin, const char *path)
{
    struct follow_flags given = {.rate_mb = rate_mb};
    if (!when_parse_period(keep_for == NULL ? "7d" : keep_for, &given.keep_ms))
        wire_flags_fail(admin->program, "keep_for", keep_for, "a time such as 36h, 7d or 1 month");
    if (!when_parse_span(every == NULL ? "5s" : every, &given.every_ms) ||
        given.every_ms < FOLLOW_EVERY_MS_MIN || given.every_ms > FOLLOW_EVERY_MS_MAX)
        wire_flags_fail(admin->program, "every", every, "a time from 100ms to 1h, such as 5s");
    if (every != NULL && when_has_capital_m(every))
        wire_warn("--every: M is read as minutes");
    return follow(admin, path, &given);
}

static int run(const struct admin *admin, int count, char **arguments)
{
    if (!follows && (keep_for != NULL || every != NULL))
        wire_flags_fail(admin->program, every != NULL ? "every" : "keep_for",
                        every != NULL ? every : keep_for, "it only beside --follow");
    if (lost_given != NULL && (follows || is_replayable))
        wire_flags_fail(admin->program, "lost", lost_given, "all partitions for a replay");
    if (follows)
        return run_follower(admin, arguments[0]);
    struct wire_shape shape = {0};
    wire_time begun = client_clock();
    const struct wire_partitions lost = lost_take(admin);
    (void)count;
    if (!admin_learn_shape(admin, &shape))
        return WIRE_EXIT_FAILED;
    struct consistent_cut *cut = wire_calloc(1, sizeof *cut);
    struct archive_place place;
    cut->lost = lost;
    cut->is_replayable = is_replayable;
    tidy_beside(arguments[0]);
    int status = archive_create(arguments[0], &place);
    if (status == WIRE_EXIT_OK) {
        status = back_up(admin, cut, &shape, &place);
        archive_close(&place);
    }
    if (status == WIRE_EXIT_OK && !archive_is_partial(&cut->archive))
        notes_tell_backup(admin, cut->archive.time_s);
    if (status == WIRE_EXIT_OK)
        summary_print(admin, "backed up into", arguments[0], &cut->archive, client_clock() - begun);
    free(cut);
    wire_shape_free(&shape);
    return status;
}

static const struct wire_flag flags[] = {
    {.name = "rate_mb",
     .argument = "N",
     .help = "megabytes that are read in a second, at most",
     .number = &rate_mb,
     .min = 1,
     .max = 100000},
    LOST_FLAG,
    {.name = "follow",
     .help = "of backup: keep receiving all changes, so that --until can restore any moment",
     .on = &follows},
    {.name = "keep_for",
     .argument = "TIME",
     .help = "of backup --follow: how far back moments stay; M is a month (default: 7d)",
     .text = &keep_for},
    {.name = "every",
     .argument = "TIME",
     .help = "of backup --follow: the time between two moments (default: 5s)",
     .text = &every},
    {.name = "replayable",
     .help = "of backup: add what a replay needs; --follow makes its full backups so",
     .on = &is_replayable},
};

const struct admin_command admin_backup = {
    .name = "backup",
    .arguments = "DIR",
    .argument_min = 1,
    .argument_max = 1,
    .purpose =
        "write all pairs of the running cluster, as they are at one moment, into a new directory",
    .more = "Clients pause once, for some milliseconds. One replica of each partition sends its\n"
            "state, a follower if possible, and slows down while clients are at work. Sessions\n"
            "and addresses are not in the backup; the managers' list of clients is, without\n"
            "secrets. The command also works while hash slots move.\n"
            "\n"
            "If the command was interrupted, repeat it with the same directory: it starts over.\n"
            "A backup that fails removes its files, and the next one beside it removes those of\n"
            "a killed one.\n"
            "\n"
            "With --follow the command runs until it is stopped, and a later run goes on in the\n"
            "same directory. It makes a full backup at first, daily, and after a gap in the logs.\n"
            "`check` lists the times that can be restored.\n"
            "\n"
            "With --lost, backup, check and restore say PARTIAL and end with status 0. --json\n"
            "then has partial, missing_slots, lost, and undecided: the parts of transactions\n"
            "that were left out because they waited for a lost partition.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
