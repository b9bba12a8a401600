#include "server/join.h"

#include <poll.h>
#include <stdio.h>

#include "actors/net/places.h"
#include "actors/os/random.h"
#include "actors/runtime/actor.h"
#include "client/net/cluster.h"
#include "server/catch_up.h"
#include "server/reach.h"
#include "server/stored.h"
#include "wire/base/hash.h"
#include "wire/cli/say.h"

static struct joiner joiner; /* of this process; `next` NULL: it has not begun */

/* --- the managers ----------------------------------------------------------------------------- */

typedef enum wire_error question(const struct node *node, struct client_cluster *managers,
                                 int64_t timeout_ms);

/* cluster: the only one whose managers it asks; 0: any. */
static enum wire_error ask_cluster(const struct node *node, uint64_t cluster, question *ask,
                                   int64_t timeout_ms)
{
    struct client_cluster *managers = client_cluster_open(
        &(struct client_net_config){.core = {.managers = node->managers,
                                             .manager_count = node->manager_count,
                                             .cluster = cluster,
                                             .follows_no_restore = true},
                                    .notice = client_say_notice,
                                    .waits_for_key = joiner.timeout_ms < 0});
    const enum wire_error error = ask(node, managers, timeout_ms);
    client_cluster_close(&managers);
    return error;
}

/* Another cluster may take a former manager's address at any moment of the start, and its managers
 * would hold a registration back for ever. So it asks the cluster whose shape it has. If only
 * another one answers, that may have replaced it, and gets a short turn. */
static void ask_managers(const struct node *node, question *ask)
{
    enum wire_error *error = &joiner.result.error;
    do {
        *error = ask_cluster(node, joiner.shape.map.cluster, ask, joiner.timeout_ms);
        if (*error != WIRE_FAILED || client_ask_stranger() == NULL)
            return;
        *error = ask_cluster(node, 0, ask, JOIN_MANAGERS_MS);
    } while (*error == WIRE_FAILED && joiner.timeout_ms < 0);
}

static enum wire_error ask_for_shape(const struct node *node, struct client_cluster *managers,
                                     int64_t timeout_ms)
{
    const enum wire_error error = client_cluster_learn(managers, timeout_ms);
    (void)node;
    wire_shape_free(&joiner.result.shape);
    joiner.result.shape = client_cluster_shape(managers);
    return error == WIRE_NOT_FOUND ? WIRE_OK : error;
}

static void read_shape(const struct node *node)
{
    ask_managers(node, ask_for_shape);
}

static void find_managers(struct node *node)
{
    stored_read(node, joiner.identity.cluster);
    bool has_all = stored_avoid_strangers(node);
    read_shape(node);
    if (joiner.result.error == WIRE_OK &&
        joiner.result.shape.map.cluster != joiner.identity.cluster && !has_all) {
        has_all = stored_avoid_strangers(node); /* the stranger was too late for the first look */
        if (has_all)
            read_shape(node);
    }
    if (joiner.result.error == WIRE_FAILED && !has_all && stored_add_managers(node))
        read_shape(node);
    if (client_ask_refusal() != NULL)
        wire_warn("%s", client_ask_refusal());
    joiner.result.is_left_over = stored_is_left_over(node, joiner.identity.birth);
}

static enum wire_error ask_for_plan(const struct node *node, struct client_cluster *managers,
                                    int64_t timeout_ms)
{
    return client_cluster_plan(managers, joiner.shape.map.cluster, node->group, timeout_ms,
                               &joiner.result.plan);
}

static enum wire_error ask_to_register(const struct node *node, struct client_cluster *managers,
                                       int64_t timeout_ms)
{
    struct wire_map map = {0};
    struct wire_writer body = {0}, answer = {0};
    (void)node;
    wire_map_call_encode(&joiner.call, &body);
    enum wire_error error = client_cluster_call(managers, WIRE_CALL_PLAIN, wire_writer_span(&body),
                                                timeout_ms, &answer);
    if (error == WIRE_OK)
        error = wire_map_answer_decode(wire_writer_span(&answer), &joiner.result.verdict, &map);
    wire_map_free(&map);
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return error;
}

static void register_disk(const struct node *node)
{
    struct placard *placard = reach_show_disk(node);
    ask_managers(node, ask_to_register);
    placard_lower(&placard);
}

/* --- addresses -------------------------------------------------------------------------------- */

/* Managers that are silent are no reason to wait: peers that were moved say so themselves. */
static void learn_places(const struct node *node, const struct wire_shape *shape)
{
    struct wire_seats listed = {0};
    struct client_cluster *managers =
        client_cluster_open_at(node->managers, node->manager_count, false, true);
    if (shape->seats.count == 0 && /* older managers tell them only so */
        client_cluster_moves(managers, JOIN_MANAGERS_MS, &listed) == WIRE_DAMAGED)
        wire_say_die(WIRE_EXIT_FAILED, "the managers' answer is malformed: it does not decode");
    client_cluster_close(&managers);
    const struct wire_seats *seats = shape->seats.count == 0 ? &listed : &shape->seats;
    for (uint32_t i = 0; i < seats->count; i++) {
        if (seats->seats[i].number > 0)
            places_put(&seats->seats[i]);
    }
    wire_seats_free(&listed);
}

static void check_address(const struct node *node)
{
    if (joiner.listed != NULL)
        reach_check(node, joiner.shape.map.cluster);
    else
        node_check_ports(node);
    if (joiner.shape.map.cluster != 0)
        learn_places(node, &joiner.shape);
}

static void ask_peers(void)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX] = {NULL};
    for (wire_replica i = 0; i < joiner.seats; i++)
        addresses[i] = (joiner.asked >> i & 1) != 0 ? joiner_peer_address(&joiner, i) : "";
    client_status_many(addresses, joiner.seats, JOIN_STATUS_MS, joiner.result.peers);
}

/* --- the directory ---------------------------------------------------------------------------- */

/* Returns NULL also if the base does not open: node_base handles that later. */
static struct buf *read_image(struct node *node)
{
    char problem[STORE_PROBLEM_BYTES];
    struct base *opened = NULL;
    if (node->base == NULL && base_open(node->backer_path, &opened, problem) != WIRE_OK)
        return NULL;
    const struct smr_base *base = base_interface(opened != NULL ? opened : node->base);
    struct buf *image = base->ops->image(base->self);
    base_close(&opened);
    return image;
}

/* --- the tasks -------------------------------------------------------------------------------- */

static void carry_out(struct node *node, enum join_task task)
{
    switch (task) {
    case JOIN_FIND_MANAGERS:
        find_managers(node);
        break;
    case JOIN_READ_SHAPE:
        read_shape(node);
        break;
    case JOIN_READ_PLAN:
        ask_managers(node, ask_for_plan);
        break;
    case JOIN_REGISTER:
        register_disk(node);
        break;
    case JOIN_ASK_PEERS:
        ask_peers();
        break;
    case JOIN_FIND_SELF:
        joiner.result.is_here = reach_is_here(node);
        break;
    case JOIN_CHECK_ADDRESS:
        check_address(node);
        break;
    case JOIN_CHECK_PEERS:
        reach_check_peers(node, joiner.shape.map.cluster, joiner.up);
        break;
    case JOIN_PAUSE:
        poll(NULL, 0, JOIN_PAUSE_MS);
        break;
    case JOIN_CATCH_UP:
        joiner.result.has_fetched =
            node->backer_path != NULL && server_catch_up(&joiner, node_base(node));
        break;
    case JOIN_READ_IMAGE:
        joiner.result.image = read_image(node);
        break;
    case JOIN_WIPE:
        base_close(&node->base);
        node_wipe(node);
        break;
    case JOIN_PUT_STATE:
        node_put_state(node, &joiner.state);
        break;
    case JOIN_PUT_IDENTITY:
        node_put_identity(node, &joiner.identity);
        break;
    case JOIN_REFUSE:
        wire_say_die(joiner.status, "%.*s", (int)joiner.refusal->size,
                     (const char *)joiner.refusal->data);
    case JOIN_OPEN:
    case JOIN_SERVE:
        break;
    }
}

/* Takes one step of the joiner, and returns the task that it has carried out. */
static enum join_task step(struct node *node)
{
    enum join_task task = joiner_step(&joiner);
    for (size_t i = 0; i < joiner.lines.count; i++)
        actor_say(&joiner.lines.effects[i]);
    smr_out_clear(&joiner.lines);
    node->replica_count = joiner.flags.replica_count;
    node->seats = joiner.seats;
    node->is_unmanaged = joiner.is_unmanaged;
    if (joiner.listed != NULL)
        snprintf(node->listed, sizeof node->listed, "%s", joiner.listed);
    carry_out(node, task);
    return task;
}

void server_check(struct node *node, const struct wire_identity *found)
{
    const struct join_flags flags = {.partition = node->group,
                                     .replica = node->replica,
                                     .replica_count = node->replica_count,
                                     .protocol = node->protocol,
                                     .backer_path = node->backer_path,
                                     .accept_data_loss = node->accept_data_loss};
    joiner_init(&joiner, &flags, random_u64());
    joiner.identity = *found;
    while (step(node) != JOIN_OPEN)
        continue;
}

void server_join(struct node *node)
{
    assert(node->manager_count >= 1);
    if (joiner.next == NULL) /* there was no directory to check */
        server_check(node, &(struct wire_identity){0});
    const struct smr_log log = store_log(node->store);
    do {
        joiner.identity = *node_identity(node);
        joiner.state = node_state(node);
        joiner.marks = log.ops->marks(log.self);
    } while (step(node) != JOIN_SERVE);
    if (joiner.shape.map.cluster != 0)
        stored_take_shape(&joiner.shape);
    joiner_free(&joiner);
}

void server_stand_alone(struct node *node)
{
    node_ensure_birth(node);
    if (node_state(node).admitted && node_identity(node)->cluster != 0 &&
        node_identity(node)->partitions != 0)
        return;
    node_admit(node);
    struct wire_identity identity = *node_identity(node);
    identity.cluster = server_alone_cluster();
    identity.partitions = 1;
    node_put_identity(node, &identity);
}

uint64_t server_alone_cluster(void)
{
    return wire_hash(span_text("a cluster without managers"));
}
