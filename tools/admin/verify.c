/* madkv-admin verify: checks that all replicas of each group hold the same data.
 *
 * A replica keeps the digest of its state up to date while it applies commands, so equal digests do
 * not show what its disk holds. First each replica therefore reads all saved pairs, and checks them
 * against the digest that was saved with them (smr/snapshot/scrub.h). Then the replicas of each group
 * compare their digests at one slot (tools/monitor/evidence.h). */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tools/admin/retry.h"
#include "tools/admin/survey.h"
#include "tools/monitor/evidence.h"
#include "tools/monitor/gather.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"

enum {
    ANSWER_MS = 3000,
    LOOK_AGAIN_MS = 100,
    ORDERS_MAX = 4, /* a replica gives the check up while it sends a snapshot, or lacks room */
};

/* The check of one replica. */
struct task {
    const struct picture_replica *replica; /* the replica, as it was at the beginning */
    wire_time ordered_at;                  /* when it first took the order */
    unsigned orders;                       /* number of orders that it has taken */
    bool is_done;                          /* its saved pairs are right, or see `problem` */
    bool has_new_index;                    /* its index of TTLs did not fit them */
    const char *problem;                   /* a static text; NULL: none */
};

static void fail(struct task *task, const char *problem)
{
    task->is_done = true;
    task->problem = problem;
}

static void give_order(struct task *task)
{
    const struct client_order order = {.address = task->replica->address,
                                       .cluster = task->replica->sender.cluster,
                                       .group = task->replica->group,
                                       .action = WIRE_ADMIN_VERIFY};
    enum wire_admin_outcome outcome;
    if (task->orders == 0)
        task->ordered_at = client_clock();
    if (client_give_order(&order, ANSWER_MS, &outcome) != WIRE_OK)
        fail(task, "does not answer");
    else if (outcome == WIRE_ADMIN_DONE)
        task->orders++;
    else if (outcome != WIRE_ADMIN_BUSY)
        fail(task, wire_admin_outcome_text(outcome));
}

/* Takes the next step. Returns how many pairs the replica has read in the check under way. */
static uint64_t advance(struct task *task)
{
    const struct wire_sender *was = &task->replica->sender;
    const struct client_node node = {task->replica->address, task->replica->cluster, was->group,
                                     was->replica, was->incarnation};
    struct client_status status = status_ask(node, ANSWER_MS);
    uint64_t since_order_ms = (uint64_t)((client_clock() - task->ordered_at) / WIRE_MS);
    uint64_t pairs = status_number(&status, "streamer.verifying_pairs", 0);
    bool is_idle = status_number(&status, "streamer.verifying", 1) == 0;
    task->has_new_index = status_number(&status, "streamer.indexes_unfit", 0) >
                          picture_figure(task->replica, "streamer.indexes_unfit").value;
    if (status.error != WIRE_OK || status.sender.start != task->replica->sender.start)
        fail(task, "has stopped or restarted: its log says whether it found damage");
    else if (task->orders > 0 &&
             status_number(&status, "streamer.verified_ms", UINT64_MAX) <= since_order_ms)
        task->is_done = true;
    else if (is_idle && task->orders == ORDERS_MAX)
        fail(task, "gave the check up: it sends a snapshot, or its disk has little room");
    else if (is_idle || task->orders == 0)
        give_order(task);
    wire_writer_free(&status.figures);
    return pairs;
}

static void read_all_pairs(struct task *tasks, size_t count)
{
    struct retry retry = {.pause_ms = LOOK_AGAIN_MS};
    size_t left = 0;
    do {
        uint64_t pairs = 0;
        left = 0;
        for (size_t i = 0; i < count; i++) {
            pairs += tasks[i].is_done ? 0 : advance(&tasks[i]);
            left += !tasks[i].is_done;
        }
        if (left > 0)
            wire_say_fleeting("%zu of %zu replicas still read their pairs: %" PRIu64 " so far",
                              left, count, pairs);
    } while (left > 0 && retry_wait(&retry));
}

/* Returns how many tasks there are: one for each seat in use. */
static size_t plan_tasks(const struct picture *picture, struct task *tasks)
{
    size_t count = 0;
    for (size_t g = 0; g < picture->group_count; g++) {
        const struct picture_group *group = &picture->groups[g];
        for (wire_replica r = 0; r < group->needed && r < group->replica_count; r++) {
            struct task *task = &tasks[count++];
            task->replica = &group->replicas[r];
            if (task->replica->state != PICTURE_UP)
                fail(task, "does not answer");
            else if (!evidence_is_offered(task->replica))
                fail(task, "runs a version that cannot verify its data: upgrade it");
        }
    }
    return count;
}

/* Returns NULL and a slot after which the replica had its leader's state, or what is wrong. */
static const char *compare(const struct picture *picture, const struct task *task, wire_slot *slot)
{
    const struct picture_group *group = picture_group(picture, task->replica->group);
    const struct picture_replica *replica =
        picture_replica(picture, task->replica->group, task->replica->id);
    wire_replica peer;
    if (task->problem != NULL)
        return task->problem;
    if (replica != NULL && evidence_difference(group, replica, &peer) != 0)
        return "has other data than another replica of its group";
    if (replica == NULL || replica->is_current != PICTURE_PROVED)
        return "cannot be compared with its leader: 'madkv-admin status' says why";
    *slot = picture_figure(picture_best(group), "health.slot").value;
    return NULL;
}

/* Returns how many replicas are not verified. */
static size_t report(const struct admin *admin, const struct picture *picture,
                     const struct task *tasks, size_t count)
{
    struct wire_writer out = {0};
    struct json json = {.out = &out};
    size_t failed = 0;
    json_open(&json, '[');
    for (size_t i = 0; i < count; i++) {
        char node[WIRE_NODE_TEXT_MAX];
        wire_slot slot = 0;
        const char *problem = compare(picture, &tasks[i], &slot);
        wire_node_text(tasks[i].replica->group, tasks[i].replica->id, node);
        failed += problem != NULL;
        if (problem != NULL)
            wire_say("%s %s", node, problem);
        else if (!admin->json)
            printf("%s has all its pairs, and its group's state at slot %" PRIu64 "\n", node, slot);
        if (tasks[i].has_new_index)
            wire_say("%s had a damaged index of TTLs, and builds it anew from its pairs", node);
        json_open(&json, '{');
        json_text_member(&json, "node", node);
        json_known_member(&json, "slot", problem == NULL, slot);
        json_text_member(&json, "problem", problem);
        json_bool_member(&json, "has_new_index", tasks[i].has_new_index);
        json_close(&json, '}');
    }
    json_close(&json, ']');
    if (admin->json)
        admin_print_line(&out);
    wire_writer_free(&out);
    return failed;
}

static int verify(const struct admin *admin, struct gather *gather, const struct picture *before)
{
    struct task *tasks = wire_calloc(before->replica_count, sizeof *tasks);
    size_t count = plan_tasks(before, tasks);
    read_all_pairs(tasks, count);
    struct picture *after = gather_picture(gather);
    size_t failed = report(admin, after, tasks, count);
    picture_free(&after);
    free(tasks);
    return failed == 0 ? WIRE_EXIT_OK : WIRE_EXIT_UNHEALTHY;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    struct gather *gather = gather_of(admin->cluster);
    struct picture *picture = gather_picture(gather);
    int status = WIRE_EXIT_FAILED;
    (void)count;
    (void)arguments;
    if (picture->servers_known)
        status = verify(admin, gather, picture);
    else
        wire_say("%s", picture->reason);
    picture_free(&picture);
    gather_free(&gather);
    return status;
}

const struct admin_command admin_verify = {
    .name = "verify",
    .arguments = "",
    .purpose = "check that all replicas of each group hold the same data",
    .more = "Each replica reads all its saved pairs while it serves, at some 50 MB/s, and\n"
            "compares its index of TTLs with them; it rebuilds a wrong index by itself. Then the\n"
            "replicas of each group compare digests of their state. A key that may read is\n"
            "enough. The exit status is 5 unless every replica is verified.",
    .run = run,
};
