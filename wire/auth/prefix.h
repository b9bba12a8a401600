/* Rights by prefix: which calls a client may make whose right covers only some keys. Pure.
 *
 * The prefix P covers these keys of the store:
 *
 *     P...                    its own
 *     ~queue/P.../ENTRY       the waiters for its locks (client/lease/queue.h)
 *     FF FF db01: P...        its keys in Redis' databases 1 to 15 (client/redis/commands/database.h)
 *     FF FF db16: {NAME}...   an engine, if NAME/ begins with P (client/redis/engine/rules/pairs.h)
 *
 * Two prefixes share no key unless one begins with the other. A call passes only if the prefix
 * covers every key that the call could read or change, so no answer is ever cut short. */
#ifndef MADKV_WIRE_PREFIX_H
#define MADKV_WIRE_PREFIX_H

#include "wire/auth/rights.h"

/* The one figure of STATUS that names a key. Clients with a prefix do not get it. */
#define WIRE_PREFIX_HIDDEN_FIGURE "deals.oldest_key"

/* Returns true if the text has 1 to 63 visible ASCII characters, no `#`, and no `~` at its
 * beginning. So it is one word of the list of clients, and no other client's marked key begins with
 * it. */
bool wire_prefix_ok(struct span text);

/* Returns true if the prefix covers the key, and so all keys that begin with it. */
bool wire_prefix_covers_key(const char *prefix, struct span key);

/* Returns true if the client's prefix covers a body of the servers' machine. Else appends a
 * sentence for the client to `denial`, unless that is NULL. */
bool wire_prefix_covers_kv(const struct wire_client *client, struct span body,
                           struct wire_writer *denial);

#endif
