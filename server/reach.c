#include "server/reach.h"

#include <stdio.h>
#include <string.h>

#include "actors/net/link.h"
#include "actors/net/places.h"
#include "actors/ports.h"
#include "client/net/ask.h"
#include "server/joiner/joiner.h"
#include "wire/net/dial.h"
#include "wire/cli/say.h"

enum {
    ANSWER_MS = 1000, /* timeout for the process at an address */
    LINE_BYTES = 2 * WIRE_ADDRESS_TEXT_MAX + 256,
};

/* --- clients ------------------------------------------------------------------------------- */

static bool is_same_port(const struct node *node)
{
    return strcmp(strrchr(node->listed, ':'), strrchr(node->listen.text, ':')) == 0;
}

/* Only warns if the listed address is a host name: DNS may be out of date while the flags are
 * right. */
static void refuse_other(const struct node *node, const struct wire_sender *found)
{
    char line[LINE_BYTES], there[WIRE_NODE_TEXT_MAX];
    snprintf(
        line, sizeof line,
        "--api_listen: this replica listens on '%s', but the managers' list has '%s' for it, where "
        "%s answers; correct --api_listen, or --partition_id and --replica_id",
        node->listen.text, node->listed, wire_node_text(found->group, found->replica, there));
    if (!wire_dial_is_name(node->listed))
        wire_say_die(WIRE_EXIT_TOPOLOGY, "%s", line);
    wire_warn("%s", line);
}

static void refuse_nobody(const struct node *node)
{
    if (!is_same_port(node) && wire_dial_is_free_here(node->listed, ANSWER_MS))
        wire_say_die(WIRE_EXIT_TOPOLOGY,
                     "--api_listen: this replica listens on '%s', but the managers' list has '%s' "
                     "for it, where nothing listens; give it the listed port",
                     node->listen.text, node->listed);
    wire_warn(
        "no answer at '%s', where the managers send clients of this replica; it listens on '%s'",
        node->listed, node->listen.text);
}

bool reach_is_here(const struct node *node)
{
    return ports_lead_to(node->listen.text, node->listed, ANSWER_MS);
}

struct placard *reach_show_disk(const struct node *node)
{
    const struct wire_birth birth = node_identity(node)->birth;
    if (birth.generation == 1)
        return NULL;
    return placard_raise(node->listen.text, birth,
                         "recovering: waiting for the managers to find this replica at its listed "
                         "address; if they cannot reach it, give them --trust_new_disks");
}

void reach_check(const struct node *node, uint64_t cluster)
{
    char problem[SOCKET_PROBLEM_BYTES];
    struct wire_sender found;
    bool are_free = ports_are_free(node, problem);
    if (are_free && reach_is_here(node))
        return;
    bool answered = client_who_is(node->listed, ANSWER_MS, &found);
    if (answered && found.cluster == cluster && found.group == node->group &&
        found.replica == node->replica)
        wire_say_die(WIRE_EXIT_IDENTITY, JOIN_RUNS_ALREADY, node->listed,
                     node->backer_path == NULL ? "none" : node->backer_path);
    if (!are_free)
        wire_say_die(WIRE_EXIT_ADDRESS, "%s", problem);
    if (answered)
        refuse_other(node, &found);
    else
        refuse_nobody(node);
}

/* --- peers --------------------------------------------------------------------------------- */

/* Finds the peer's present address: where it was moved to, or else the one in --peer_addrs. */
static void find_peer(const struct node *node, wire_replica peer,
                      char address[WIRE_ADDRESS_TEXT_MAX])
{
    if (!places_find(node->group, peer, PLACES_P2P, address))
        memcpy(address, node->peers[peer].text, WIRE_ADDRESS_TEXT_MAX);
}

void reach_check_peers(const struct node *node, uint64_t cluster, unsigned up)
{
    const struct wire_sender own = {
        .cluster = cluster, .group = node->group, .replica = node->replica};
    for (wire_replica peer = 0; peer < node->replica_count && peer < node->seats; peer++) {
        char address[WIRE_ADDRESS_TEXT_MAX], line[LINK_LINE_BYTES];
        struct wire_sender found;
        if (peer == node->replica || (up >> peer & 1) != 0)
            continue;
        find_peer(node, peer, address);
        if (wire_dial_is_name(address))
            continue;
        bool is_self = ports_lead_to(node->p2p_listen.text, address, ANSWER_MS);
        if ((is_self || client_who_is(address, ANSWER_MS, &found)) &&
            !link_judge(address, &own, peer, is_self ? &own : &found, line))
            wire_say_die(WIRE_EXIT_TOPOLOGY, "%s", line);
    }
}
