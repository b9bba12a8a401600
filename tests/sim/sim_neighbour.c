/* A second cluster, whose nodes take every address at which none of ours serves. It was restored
 * from an old backup of ours, as a cluster for staging is. Each of its nodes is the leader of the
 * group that the caller asks for, so only the cluster's id tells it from ours.
 *
 * It answers as a real node does, and the life fails if it would have accepted a call. */
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_features.h"
#include "wire/base/figures.h"

enum { NEIGHBOUR = SIM_CLUSTER + 1000 }; /* its id */

static void describe(struct wire_writer *out)
{
    wire_figure_number(out, "map.cluster", NEIGHBOUR);
    wire_figure_number(out, "map.managers", 1);
    wire_origin_figures(&(struct wire_origin){.cluster = SIM_CLUSTER}, out);
}

static void show_shape(struct wire_writer *out)
{
    struct wire_map map = {.cluster = NEIGHBOUR, .server_rf = 1, .server_count = 1};
    struct wire_shape shape;
    map.servers = wire_calloc(1, sizeof *map.servers);
    snprintf(map.servers[0].address, WIRE_ADDRESS_TEXT_MAX, "h%02d:1", SIM_HOSTS - 1);
    wire_shape_of_map(&shape, &map);
    wire_shape_answer_encode(&(struct wire_shape_answer){0}, &shape, out);
    wire_shape_free(&shape);
}

bool sim_neighbour_answer(struct sim *sim, struct client_endpoint called,
                          const struct wire_message *call, struct wire_message *answer)
{
    struct wire_writer bytes = {0};
    bool is_manager = called.group == WIRE_GROUP_MANAGERS;
    bool asks_shape = wire_shape_op_of(buf_span(call->payload)) == WIRE_SHAPE_GET;
    if (!is_manager && call->sender.cluster != SIM_CLUSTER)
        sim_fail(sim, "another cluster's server takes a call");
    if (is_manager && call->type == WIRE_MESSAGE_REQUEST && !asks_shape)
        return false;
    *answer = (struct wire_message){.type = WIRE_MESSAGE_REPLY,
                                    .sender = {.cluster = NEIGHBOUR,
                                               .group = called.group,
                                               .replica = called.replica % WIRE_REPLICA_COUNT_MAX,
                                               .role = WIRE_ROLE_API}};
    if (call->type == WIRE_MESSAGE_STATUS_ASK) {
        answer->type = WIRE_MESSAGE_STATUS;
        describe(&bytes);
    } else {
        answer->reply.tag = call->request.tag;
        answer->reply.status = is_manager ? WIRE_STATUS_OK : WIRE_STATUS_WRONG_GROUP;
        answer->reply.leader = answer->sender.replica;
        answer->reply.ballot = (struct wire_ballot){1000, answer->sender.replica};
        if (is_manager)
            show_shape(&bytes);
    }
    answer->payload = buf_copy(wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    sim_features_note("neighbour");
    sim->happenings->calls_to_neighbour++;
    return true;
}
