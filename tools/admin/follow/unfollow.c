/* madkv-admin unfollow: tells the servers that no backup follows them any more. */
#include "tools/admin/broadcast.h"
#include "tools/admin/progress.h"
#include "wire/cli/say.h"

static int run(const struct admin *admin, int count, char **arguments)
{
    struct wire_shape shape = {0};
    (void)count;
    (void)arguments;
    if (!admin_learn_shape(admin, &shape))
        return WIRE_EXIT_FAILED;
    const struct broadcast sent =
        broadcast_to_servers(&shape, &(struct wire_message){.type = WIRE_MESSAGE_LOG_ASK});
    wire_shape_free(&shape);
    if (sent.answered < sent.asked) {
        wire_say(
            "%zu of %zu servers are down, run 0.5.0 or older, or need an admin's key; a server "
            "also forgets the backup when it restarts",
            sent.asked - sent.answered, sent.asked);
        return WIRE_EXIT_FAILED;
    }
    PROGRESS_TELL(admin, "done",
                  "The servers have forgotten all followers. One that still runs goes on, and "
                  "shows up again.");
    return WIRE_EXIT_OK;
}

const struct admin_command admin_unfollow = {
    .name = "unfollow",
    .arguments = "",
    .purpose = "after `backup --follow` has stopped for good: end the alarm about its lag",
    .more = "The servers also stop keeping their logs for it. Its directory stays as it is.",
    .run = run,
};
