/* madkv-admin checkpoint: has each server write a checkpoint. The servers take turns, so that at
 * most one replica of a group is slowed down at a time. */
#include <inttypes.h>
#include <stdio.h>

#include "tools/admin/retry.h"
#include "tools/admin/survey.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"

enum {
    ANSWER_MS = 3000,      /* a replica has to answer within it */
    LOOK_AGAIN_MS = 100,   /* between two looks at whether the checkpoint is durable */
    ORDER_AGAIN_MS = 2000, /* the last checkpoint may have failed, or begun too early */
};
#define PATIENCE (600 * WIRE_SECOND) /* for one replica */

/* Reads the last slot that a replica has applied, and the last one in its durable checkpoint.
 * Returns NULL, or why the replica does not tell them. */
static const char *look(struct client_node node, wire_slot *applied, wire_slot *saved)
{
    struct client_status status = status_ask(node, ANSWER_MS);
    if (status.error != WIRE_OK) /* one answer may be late */
        status = status_ask(node, ANSWER_MS);
    bool known =
        status_has(&status, "applier.applied_slot") && status_has(&status, "applier.saved_slot");
    *applied = status_applied(&status);
    *saved = status_number(&status, "applier.saved_slot", 0);
    const char *problem = status_is_partial(&status) ? status_partial_text : "does not answer";
    wire_writer_free(&status.figures);
    return known ? NULL : problem;
}

/* Sets *slot to the last slot that the replica has applied, and waits until a durable checkpoint
 * holds it. Returns NULL, or what went wrong. */
static const char *save(struct client_node node, const struct client_order *order, wire_slot *slot)
{
    wire_slot applied, saved;
    enum wire_admin_outcome outcome = WIRE_ADMIN_DONE;
    const char *problem = look(node, slot, &saved);
    struct retry retry = {.pause_ms = LOOK_AGAIN_MS, .deadline = client_clock() + PATIENCE};
    wire_time order_at = 0;
    while (problem == NULL && saved < *slot) {
        if (client_clock() >= order_at) {
            order_at = client_clock() + ORDER_AGAIN_MS * WIRE_MS;
            if (client_give_order(order, ANSWER_MS, &outcome) != WIRE_OK)
                outcome = WIRE_ADMIN_BUSY; /* the next look shows whether the replica is up */
            if (outcome != WIRE_ADMIN_DONE && outcome != WIRE_ADMIN_BUSY)
                return outcome == WIRE_ADMIN_FAILED ? "keeps its state in memory only"
                                                    : wire_admin_outcome_text(outcome);
        }
        if (!retry_wait(&retry))
            return "did not complete a checkpoint within 10 minutes";
        problem = look(node, &applied, &saved);
    }
    return problem;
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
        const char *problem = save(
            client_node_of(&shape, order.group, (wire_replica)(i % map->server_rf)), &order, &slot);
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
    .more = "This needs an admin key, or servers that were started with --allow_admin. A\n"
            "restart then replays less of the log.",
    .run = run,
};
