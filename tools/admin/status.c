/* madkv-admin status: the picture that madkv-monitor shows, once. */
#include "tools/monitor/gather.h"
#include "tools/admin/admin.h"
#include "tools/admin/dispute.h"
#include "tools/monitor/view/render.h"
#include "wire/cli/say.h"

static int run(const struct admin *admin, int count, char **arguments)
{
    struct wire_writer out = {0};
    struct gather *gather = gather_of(admin->cluster);
    struct picture *picture = gather_picture(gather);
    int status = picture->healthy ? WIRE_EXIT_OK : WIRE_EXIT_UNHEALTHY;
    (void)count;
    (void)arguments;
    if (admin->json)
        render_json(picture, &out);
    else
        render_text(picture, false, NULL, &out);
    if (!admin->json)
        dispute_describe(picture, &out);
    if (!wire_print(wire_writer_span(&out)))
        status = WIRE_EXIT_FAILED;
    if (client_ask_refusal() != NULL)
        wire_say("%s", client_ask_refusal());
    picture_free(&picture);
    gather_free(&gather);
    wire_writer_free(&out);
    return status;
}

const struct admin_command admin_status = {
    .name = "status",
    .arguments = "",
    .purpose = "show every node: who leads, who is down or behind",
    .more =
        "The exit status is 5 if anything is wrong. `madkv-monitor` shows the same all the time.",
    .run = run,
};
