/* madkv-admin check: reads all of a backup and compares every checksum, without a cluster. */
#include <stdlib.h>

#include "client/net/clock.h"
#include "tools/admin/admin.h"
#include "tools/admin/backup/archive.h"
#include "tools/admin/backup/summary.h"
#include "tools/admin/follow/moments.h"
#include "tools/admin/follow/review.h"
#include "tools/admin/follow/until.h"
#include "wire/base/error.h"

static int run(const struct admin *admin, int count, char **arguments)
{
    const uint64_t until_ms = until_take(admin);
    if (until_given == NULL && moments_are_in(arguments[0]))
        return review_moments(admin, arguments[0]);
    struct archive *archive = wire_calloc(1, sizeof *archive);
    struct archive_place place;
    wire_time begun = client_clock();
    (void)count;
    int status = until_open(arguments[0], until_ms, &place, archive);
    if (status == WIRE_EXIT_OK) {
        status = archive_check(&place, archive);
        archive_close(&place);
    }
    if (status == WIRE_EXIT_OK)
        summary_print(admin, "checked", arguments[0], archive, client_clock() - begun);
    free(archive);
    return status;
}

static const struct wire_flag flags[] = {UNTIL_FLAG};

const struct admin_command admin_check = {
    .name = "check",
    .arguments = "DIR",
    .argument_min = 1,
    .argument_max = 1,
    .purpose = "read all of a backup and compare its checksums; needs no cluster",
    .more =
        "Of a backup that follows the cluster, it lists the times that can be restored. With\n"
        "--until it replays the log up to one moment instead, as a restore would.\n\n" UNTIL_HELP,
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .offline = true,
    .run = run,
};
