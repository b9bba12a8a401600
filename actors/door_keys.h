/* The keys of a door (actors/door.h): which clients come in, and with which right. Only the door
 * includes it. */
#ifndef MADKV_ACTORS_DOOR_KEYS_H
#define MADKV_ACTORS_DOOR_KEYS_H

#include "actors/door_client.h"
#include "actors/key_list.h"
#include "wire/say.h"

#define DOOR_KEYS_LOOK (200 * WIRE_MS) /* an idle door looks for a new list so often */

/* Zero-initialised: the door has none. */
struct door_keys {
    const struct wire_keys *own; /* the cluster's; NULL: every connection is plain */
    struct key_list *key_list;   /* the clients' */
    uint64_t version;            /* of the list that open connections were judged by */
    wire_time look_at;           /* for a new list, if nothing else wakes the door */
    uint64_t refused;            /* handshakes, for a missing or wrong key */
    uint64_t revoked;            /* connections that a new list closed */
    struct wire_say_gate gate;   /* for lines about refusals */
};

/* Appends the door's first bytes for a new client. */
void door_keys_greet(struct door_keys *self, struct door_client *client);
/* Whether its next bytes belong to a handshake with keys, which costs a hundred calls' time. */
static inline bool door_keys_shakes_hands(const struct door_client *client)
{
    return client->zmtp.keys != NULL && client->zmtp.stage != ZMTP_OPEN;
}
/* Gives an open connection the right that the list in force has for it. False: close it. */
bool door_keys_judge(struct door_keys *self, struct door_client *client);
/* True once for each new list. */
bool door_keys_have_changed(struct door_keys *self, wire_time now);
/* Counts and says a handshake that ended with a refusal. */
void door_keys_note_refusal(struct door_keys *self, const struct door_client *client,
                            wire_time now);

/* Appends keys.*, and the clients.* about keys; nothing without keys. clients: NULL where free. */
void door_keys_figures(const struct door_keys *self, struct door_client *const *clients,
                       size_t count, struct wire_writer *out);

#endif
