/* The keys of a door (actors/net/door.h): which clients come in, and with which right. Only the
 * door includes it. */
#ifndef MADKV_ACTORS_DOOR_KEYS_H
#define MADKV_ACTORS_DOOR_KEYS_H

#include "actors/net/door_client.h"
#include "actors/net/key_list.h"
#include "wire/cli/say.h"

#define DOOR_KEYS_LOOK (200 * WIRE_MS) /* an idle door looks for a new list so often */

/* Zero-initialised: the door has none. */
struct door_keys {
    const struct wire_keys *own; /* the cluster's; NULL: every connection is plain */
    struct key_list *key_list;   /* the clients'; NULL: none is listed */
    bool is_for_peers;           /* of the door */
    uint64_t version;            /* of the list that open connections were judged by */
    wire_time look_at;           /* for a new list, if nothing else wakes the door */
    uint64_t refused;            /* handshakes, for a missing or wrong key */
    uint64_t revoked;            /* connections that a new list closed */
    struct wire_say_gate gate;   /* for lines about refusals */
};

/* Appends the door's first bytes for a new client. */
void door_keys_greet(struct door_keys *self, struct door_client *client);
/* Returns true if the client is amid a handshake with keys, which costs as much as a hundred
 * calls. */
static inline bool door_keys_shakes_hands(const struct door_client *client)
{
    return client->zmtp.keys != NULL && client->zmtp.stage != ZMTP_OPEN;
}
/* Gives an open connection the right that the current list has for its key. Returns false if the
 * connection must be closed: its key is not listed, or has another prefix now, which its waiting
 * watches would outlast. */
bool door_keys_judge(struct door_keys *self, struct door_client *client);
/* True once for each new list. */
bool door_keys_have_changed(struct door_keys *self, wire_time now);
/* Counts and logs a refused handshake. */
void door_keys_note_refusal(struct door_keys *self, const struct door_client *client,
                            wire_time now);

/* Appends keys.*, and the clients.* about keys; nothing without keys. clients: NULL where free. */
void door_keys_figures(const struct door_keys *self, struct door_client *const *clients,
                       size_t count, struct wire_writer *out);

#endif
