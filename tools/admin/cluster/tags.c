/* madkv-admin tags on: keys with the same {tag} share a hash slot from now on. A single partition
 * owns every key under either rule, so no key moves. */
#include <strings.h>

#include "tools/admin/cluster/reshape.h"
#include "tools/admin/progress.h"
#include "wire/cli/say.h"

static int run(const struct admin *admin, int count, char **arguments)
{
    const struct wire_shape_call call = {.op = WIRE_SHAPE_TAGS};
    struct cluster cluster;
    (void)count;
    if (strcasecmp(arguments[0], "on") != 0)
        wire_flags_fail(admin->program, NULL, arguments[0], "on; tags cannot be turned off");
    if (!cluster_learn(admin, &cluster))
        return WIRE_EXIT_FAILED;
    const char *problem = cluster.shape.has_tags ? NULL : reshape_order(admin, &cluster, &call);
    if (problem == NULL)
        PROGRESS_TELL(admin, "done", "Keys with the same {tag} share a partition.");
    else
        progress_refuse(admin, problem);
    cluster_free(&cluster);
    return problem == NULL ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

const struct admin_command admin_tags = {
    .name = "tags",
    .arguments = "on",
    .argument_min = 1,
    .argument_max = 1,
    .purpose = "keep keys with the same {tag} together, before a single partition becomes more",
    .more = "If a key has a {, and a } after it with something between, only that part decides\n"
            "its partition. Only a cluster of one partition can take this rule on; a new one\n"
            "gets it from its managers' flag --key_tags on.",
    .run = run,
};
