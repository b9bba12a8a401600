/* madkv-admin prune: removes all but the newest backups in a directory. */
#include <stdio.h>

#include "tools/admin/admin.h"
#include "tools/admin/backup/backup_dir.h"
#include "tools/admin/follow/proof.h"
#include "tools/admin/follow/tape.h"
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

/* Returns the number of the oldest files that stay. A damaged full backup does not count. */
static uint64_t find_needed(struct moments *moments)
{
    struct proofs proofs = {0};
    uint64_t needed;
    for (;;) {
        proofs_apply(&proofs, moments);
        moments_keep_restorable(moments);
        needed = moments_oldest_of_fulls(moments, kept);
        if (needed == proofs.proven || !listing_has_before(&moments->listing, needed))
            break;
        proofs_make(&proofs, moments, needed);
    }
    proofs_free(&proofs);
    return needed;
}

/* Each full backup stays or goes with its logs and moments. */
static int prune_moments(const char *path)
{
    struct tape tape;
    struct moments moments = {0};
    int status = tape_lock(&tape, path);
    if (status == WIRE_EXIT_OK)
        status = moments_read(&moments, path);
    if (status == WIRE_EXIT_OK) {
        const uint64_t needed = find_needed(&moments);
        status =
            tape_remove_before(&tape, &moments, needed).has_failed ? WIRE_EXIT_STORAGE : status;
        for (size_t i = 0; i < moments.full_count && status == WIRE_EXIT_OK; i++) {
            char full[PATH_MAX];
            tell(moments_full_path(path, moments.fulls[i].number, full),
                 moments.fulls[i].number < needed ? BACKUP_DIR_REMOVED : BACKUP_DIR_KEPT);
        }
    }
    moments_free(&moments);
    tape_close(&tape);
    return status;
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
    int status = moments_are_in(arguments[0]) ? prune_moments(arguments[0])
                                              : backup_dir_prune(arguments[0], kept, tell);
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
        "count apart, so those of a new cluster never displace those of the one before.\n"
        "\n"
        "If DIR is that of a stopped `backup --follow`, or a copy of one, the newest full backups\n"
        "stay, with all moments from them on.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .offline = true,
    .run = run,
};
