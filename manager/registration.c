#include "manager/registration.h"

#include <stdio.h>
#include <string.h>

#include "actors/placard.h"
#include "client/net/ask.h"
#include "wire/net/dial.h"
#include "wire/cli/say.h"

enum { ANSWER_MS = 1000 }; /* timeout for the process at an address */

/* Returns true for the REGISTER of a later disk. That call owns no memory, so it needs no free. */
static bool read_register(struct span body, struct wire_map_call *call)
{
    if (wire_map_call_decode(body, call) != WIRE_OK)
        return false;
    if (call->op == WIRE_MAP_REGISTER)
        return call->birth.generation > 1;
    wire_map_call_free(call);
    return false;
}

static bool read_move(struct span body, struct wire_seat_call *call)
{
    return wire_seat_call_decode(body, call) == WIRE_OK && call->op == WIRE_SEAT_MOVE &&
           call->seat.group != WIRE_GROUP_MANAGERS;
}

bool registration_needs_proof(struct span body)
{
    struct wire_map_call call;
    struct wire_seat_call move;
    return read_register(body, &call) || read_move(body, &move);
}

/* NULL: the map has no such server. */
static const struct wire_map_server *find(const struct wire_map *map, uint32_t partition,
                                          wire_replica replica)
{
    bool is_there = wire_map_has(map, partition, replica);
    return is_there ? &map->servers[partition * map->server_rf + replica] : NULL;
}

static bool comes_from_there(const char *from, const char *address)
{
    bool is_loopback = strncmp(from, "127.", 4) == 0 || strcmp(from, "::1") == 0;
    return wire_dial_has_number(address, from) ||
           (is_loopback && wire_dial_is_free_here(address, ANSWER_MS));
}

static bool disk_is_there(const struct wire_map *map, const struct wire_map_call *call,
                          const char *from, char line[REGISTRATION_LINE_BYTES])
{
    char node[WIRE_NODE_TEXT_MAX];
    const struct wire_map_server *server = find(map, call->partition, call->replica);
    if (server == NULL) { /* it may be added before the call is repeated */
        snprintf(line, REGISTRATION_LINE_BYTES,
                 "a new disk of %s, claimed from %s, is not registered: there is no such server",
                 wire_node_text(call->partition, call->replica, node), from);
        return false;
    }
    if (call->birth.generation <= server->birth.generation)
        return true; /* it changes nothing */
    enum placard_sight sight = placard_look(server->address, call->birth, ANSWER_MS);
    snprintf(line, REGISTRATION_LINE_BYTES,
             "a new disk of %s, claimed from %s, is not registered: %s '%s'%s",
             wire_node_text(call->partition, call->replica, node), from,
             sight == PLACARD_OTHER ? "another process answers at" : "no server shows it at",
             server->address,
             sight == PLACARD_OTHER
                 ? ""
                 : "; if managers cannot reach that address, give them --trust_new_disks");
    return sight == PLACARD_SHOWN ||
           (sight == PLACARD_VACANT && comes_from_there(from, server->address));
}

static bool server_is_gone(const struct wire_map *map, const struct wire_seat *to, const char *from,
                           char line[REGISTRATION_LINE_BYTES])
{
    char node[WIRE_NODE_TEXT_MAX];
    struct wire_sender found;
    const struct wire_map_server *server = find(map, to->group, to->replica);
    if (server == NULL || strcmp(server->address, to->api) == 0)
        return true; /* the state machine refuses it, or the address stays */
    snprintf(line, REGISTRATION_LINE_BYTES, "%s at '%s' is not moved, as %s asks: %s",
             wire_node_text(to->group, to->replica, node), server->address, from,
             map->server_rf == 1 ? "it is alone in its group" : "it still answers");
    return map->server_rf > 1 &&
           !(client_who_is(server->address, ANSWER_MS, &found) && found.cluster == map->cluster &&
             found.group == to->group && found.replica == to->replica);
}

bool registration_is_proven(const struct wire_map *map, struct span body, const char *from,
                            char line[REGISTRATION_LINE_BYTES])
{
    struct wire_map_call call;
    struct wire_seat_call move;
    if (read_register(body, &call))
        return disk_is_there(map, &call, from, line);
    return !read_move(body, &move) || server_is_gone(map, &move.seat, from, line);
}
