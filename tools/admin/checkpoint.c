/* madkv-admin checkpoint: every server replica writes what it has applied into its checkpointed
 * state, one after the other, so that at most one replica of a group is slowed down at a time. */
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include "client/ask.h"
#include "client/clock.h"
#include "tools/admin/admin.h"
#include "wire/figures.h"
#include "wire/json.h"
#include "wire/say.h"

enum {
    ANSWER_MS = 3000,      /* a replica has to answer within it */
    LOOK_AGAIN_MS = 100,   /* between two looks at whether the checkpoint is durable */
    ORDER_AGAIN_MS = 2000, /* the checkpoint may have been an earlier one, or failed */
};
#define PATIENCE (600 * WIRE_SECOND) /* for one replica */

struct progress {
    uint64_t applied; /* slots */
    uint64_t saved;   /* those of them that are in a durable checkpoint */
};

static bool look(const char *address, struct progress *progress)
{
    struct wire_writer figures = {0};
    struct wire_figure applied, saved;
    bool answers = false;
    for (int i = 0; i < 2 && !answers; i++) /* one answer may be late */
        answers = client_status(address, ANSWER_MS, &figures) == WIRE_OK;
    bool known = answers &&
                 wire_figure_find(wire_writer_span(&figures), "applier.applied_slot", &applied) &&
                 wire_figure_find(wire_writer_span(&figures), "applier.saved_slot", &saved);
    if (known)
        *progress = (struct progress){.applied = applied.number, .saved = saved.number};
    wire_writer_free(&figures);
    return known;
}

/* NULL: all that the replica had applied at the beginning is in a durable checkpoint. Else why not.
 */
static const char *save(const struct client_order *order, wire_slot *slot)
{
    struct progress now;
    enum wire_admin_outcome outcome = WIRE_ADMIN_DONE;
    if (!look(order->address, &now))
        return "does not answer";
    *slot = now.applied;
    wire_time begun = client_clock(), ordered = -ORDER_AGAIN_MS * WIRE_MS;
    while (now.saved < *slot) {
        if (client_clock() - begun > PATIENCE)
            return "did not complete a checkpoint within 10 minutes";
        if (client_clock() - ordered > ORDER_AGAIN_MS * WIRE_MS) {
            ordered = client_clock();
            if (client_give_order(order, ANSWER_MS, &outcome) != WIRE_OK)
                outcome = WIRE_ADMIN_BUSY; /* or late: whether it is there is looked at next */
            if (outcome != WIRE_ADMIN_DONE && outcome != WIRE_ADMIN_BUSY)
                return outcome == WIRE_ADMIN_FAILED ? "keeps its state in memory only"
                                                    : wire_admin_outcome_text(outcome);
        }
        poll(NULL, 0, LOOK_AGAIN_MS);
        if (!look(order->address, &now))
            return "stopped answering";
    }
    return NULL;
}

static void tell(struct json *json, const char *node, const char *problem, wire_slot slot)
{
    json_open(json, '{');
    json_text_member(json, "node", node);
    json_known_member(json, "slot", problem == NULL, slot);
    json_text_member(json, "problem", problem);
    json_close(json, '}');
}

static int run(const struct admin *admin, int count, char **arguments)
{
    struct wire_shape shape = {0};
    const struct wire_map *map = &shape.map;
    struct wire_writer out = {0};
    struct json json = {.out = &out};
    uint32_t failed = 0;
    (void)count;
    (void)arguments;
    if (!admin_learn_shape(admin, &shape))
        return WIRE_EXIT_FAILED;
    json_open(&json, '[');
    for (uint32_t i = 0; i < map->server_count; i++) {
        char node[WIRE_NODE_TEXT_MAX];
        wire_slot slot = 0;
        struct client_order order = {.address = map->servers[i].address,
                                     .cluster = map->cluster,
                                     .group = i / map->server_rf,
                                     .action = WIRE_ADMIN_CHECKPOINT};
        wire_node_text(order.group, (wire_replica)(i % map->server_rf), node);
        wire_say_fleeting("%s: checkpoint %u of %u", node, i + 1, map->server_count);
        const char *problem = save(&order, &slot);
        failed += problem != NULL;
        if (problem != NULL)
            wire_say("%s at %s: %s", node, order.address, problem);
        else if (!admin->json)
            printf("%s has a checkpoint of slot %" PRIu64 "\n", node, slot);
        tell(&json, node, problem, slot);
    }
    json_close(&json, ']');
    if (admin->json)
        admin_print_line(&out);
    wire_writer_free(&out);
    wire_shape_free(&shape);
    return failed == 0 ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

const struct admin_command admin_checkpoint = {
    .name = "checkpoint",
    .arguments = "",
    .purpose = "have every server write what it has applied into its state on the disk",
    .more = "A server that was started with --allow_admin takes the order. A restart then replays "
            "less of the log.",
    .run = run,
};
