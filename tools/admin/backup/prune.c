/* madkv-admin prune: removes all but the newest backups in a directory. */
#include <stdio.h>

#include "tools/admin/admin.h"
#include "tools/admin/backup/backup_dir.h"
#include "wire/base/error.h"
#include "wire/cli/json.h"

static uint64_t kept;
static struct json json; /* collects the outcome */
static bool is_json;     /* --json was given */

static void tell(const char *path, enum backup_dir_fate fate)
{
    static const char *const fates[] = {[BACKUP_DIR_KEPT] = "kept",
                                        [BACKUP_DIR_REMOVED] = "removed",
                                        [BACKUP_DIR_BROKEN] = "broken",
                                        [BACKUP_DIR_PARTIAL] = "partial"};
    json_open(&json, '{');
    json_text_member(&json, "directory", path);
    json_text_member(&json, "fate", fates[fate]);
    json_close(&json, '}');
    if (fate == BACKUP_DIR_REMOVED && !is_json)
        printf("removed %s\n", path);
}

static int run(const struct admin *admin, int count, char **arguments)
{
    struct wire_writer out = {0};
    (void)count;
    if (kept == 0)
        wire_flags_fail(admin->program, "keep", NULL, "how many backups stay, from 1");
    json.out = &out;
    is_json = admin->json;
    json_open(&json, '[');
    int status = backup_dir_prune(arguments[0], kept, tell);
    json_close(&json, ']');
    if (status == WIRE_EXIT_OK && admin->json)
        admin_print_line(&out);
    wire_writer_free(&out);
    return status;
}

static const struct wire_flag flags[] = {
    {.name = "keep",
     .argument = "N",
     .help = "of prune: how many whole backups of each cluster stay",
     .number = &kept,
     .min = 1,
     .max = 1000000},
};

const struct admin_command admin_prune = {
    .name = "prune",
    .arguments = "DIR",
    .argument_min = 1,
    .argument_max = 1,
    .purpose = "remove all backups in DIR but the newest ones; needs no cluster",
    .more =
        "Only directories whose names begin with a date, such as 2026-12-24, are looked at. One "
        "that holds\n"
        "no whole backup, or a partial one, does not count, and stays. The backups of each "
        "cluster\n"
        "count apart, so those of a new cluster never displace those of the one before.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .offline = true,
    .run = run,
};
