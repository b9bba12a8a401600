/* A node's current list of clients (wire/auth/keys.h). One thread rereads the file regularly; any
 * thread may look keys up. */
#ifndef MADKV_ACTORS_KEY_LIST_H
#define MADKV_ACTORS_KEY_LIST_H

#include "wire/auth/keys.h"

struct key_list;

/* NULL: the file is missing or wrong, and `problem` says how. */
struct key_list *key_list_open(const char *path, char problem[WIRE_KEYS_PROBLEM_BYTES]);
/* *key_list becomes NULL; NULL is ignored. */
void key_list_close(struct key_list **key_list);

/* Reads the file again, and compares its bytes, since a time stamp can miss a change. A bad list
 * leaves the old one in force. Says each change once. */
void key_list_reload(struct key_list *self);

/* Counts up when another list comes into force. */
uint64_t key_list_version(const struct key_list *self);
/* False: the key is not listed. */
bool key_list_find(struct key_list *self, const struct wire_key *key, struct wire_listed *client);
/* Appends keys.listed, keys.list_is_bad and keys.knows_prefixes; keys.list_hash, which is equal in
 * nodes that admit the same clients; and, once the list has changed, keys.list_changed_ms, the time
 * since then. */
void key_list_figures(struct key_list *self, struct wire_writer *out);

#endif
