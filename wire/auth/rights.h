/* Rights: which calls a client's key allows. Each right includes the ones before it.
 *
 * The door notes the right of a connection beside each of its messages (struct wire_client), where
 * no sender can claim one, and the API compares it with the right that the call needs. A new call
 * does not compile until rights.c, or the table in wire/kv/operations.h, gives it a right. */
#ifndef MADKV_WIRE_RIGHTS_H
#define MADKV_WIRE_RIGHTS_H

#include "wire/log/message.h"

enum wire_right {
    WIRE_RIGHT_KEYLESS, /* a plain connection to a node that takes those: it may make every call */
    WIRE_RIGHT_READ,    /* reads, the map, STATUS */
    WIRE_RIGHT_WRITE,   /* sessions and writes */
    WIRE_RIGHT_ADMIN,   /* orders, backups, restores, replacements */
    WIRE_RIGHT_NODE,    /* the calls of nodes to each other; only the cluster's own key has it */
};

static inline bool wire_right_allows(enum wire_right has, enum wire_right needs)
{
    return has == WIRE_RIGHT_KEYLESS || has >= needs;
}

/* A client's id begins with the door's name for the connection. If that has a key, the first 88
 * bits of the public key follow. Nodes that forward a call append to the id. */
enum { WIRE_CONNECTION_ID_BYTES = 12, WIRE_KEY_ID_BYTES = 11 };

/* Returns the bytes that name the client's key. They are empty if it has none, or if a follower of
 * version 0.4.0 has forwarded its call. */
static inline struct span wire_client_key_id(const struct wire_client *client)
{
    const bool is_named = client->size >= WIRE_CONNECTION_ID_BYTES + WIRE_KEY_ID_BYTES;
    return span_of(client->bytes + WIRE_CONNECTION_ID_BYTES, is_named ? WIRE_KEY_ID_BYTES : 0);
}

/* Where a role looks a client up in its node's current list. */
struct wire_admission {
    /* Sets the client's right and prefix. Returns false if the node does not admit the client.
     * NULL: the node has no keys. */
    bool (*judge)(const void *context, struct wire_client *client);
    /* Copies the name of a key. Returns false if the list lacks that key. NULL: likewise. */
    bool (*name)(const void *context, struct span key_id, char *name, size_t room);
    const void *context; /* the first argument of both */
};

/* As the list of clients spells it. */
const char *wire_right_text(enum wire_right right);
/* False: the word is not read, write or admin. */
bool wire_right_parse(struct span word, enum wire_right *right);

/* The least right for a call of that kind; its body may need more. */
enum wire_right wire_right_of_kind(enum wire_call_kind kind);
/* The right that an operation of the servers' machine needs: enum wire_kv_op. */
enum wire_right wire_right_of_kv(unsigned op);
/* The right that a body of the managers' machine needs; NODE if it is malformed. */
enum wire_right wire_right_of_map(struct span body);

#endif
