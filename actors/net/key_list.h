/* A node's current list of clients (wire/auth/keys.h): its file `clients`, merged with the access
 * list (wire/auth/access.h). One thread regularly rereads the first and stores the second. Any thread
 * may look keys up, and hand in an access list. */
#ifndef MADKV_ACTORS_KEY_LIST_H
#define MADKV_ACTORS_KEY_LIST_H

#include "wire/auth/access.h"

#define KEY_LIST_FILE "access" /* in a node's directory (actors/os/small_file.h) */

struct key_list;

/* NULL: the file is missing or wrong, and `problem` says how. */
struct key_list *key_list_open(const char *path, char problem[WIRE_KEYS_PROBLEM_BYTES]);
/* *key_list becomes NULL; NULL is ignored. */
void key_list_close(struct key_list **key_list);

/* Reads the file again, and compares its bytes, since a time stamp can miss a change. A bad list
 * leaves the old one in force. Says each change once. */
void key_list_reload(struct key_list *self);
/* Rewrites the file if it has other clients than are in force, since an older release follows it
 * alone. While another node or `madkv-admin keys` has locked the directory, a later call does so. */
void key_list_refresh(struct key_list *self);

/* Reads a stored access list, and leaves *access untouched if there is none. Returns NULL, or why the
 * file cannot be read. */
const char *key_list_read_access(const char *directory, const char *name,
                                 struct wire_access *access);
/* Before other threads use it: begins with the list from that directory, which may be NULL and must
 * outlive it. stored: NULL if the file cannot be read; then no client is listed until
 * key_list_follow brings a list. */
void key_list_recall(struct key_list *self, const char *directory,
                     const struct wire_access *stored);
/* Puts a copy of the list in force at once, if it is newer. */
void key_list_follow(struct key_list *self, const struct wire_access *access);
/* Writes the newest access list into the directory, which must be locked, unless it is there. Says
 * a failure once. Returns true if it has just written one that requires credentials. */
bool key_list_store(struct key_list *self);
/* Returns true if the access list requires credentials, or is unknown. */
bool key_list_is_required(struct key_list *self);

/* Counts up when another list comes into force. */
uint64_t key_list_version(const struct key_list *self);
/* False: the key is not listed. */
bool key_list_find(struct key_list *self, const struct wire_key *key, struct wire_listed *client);
/* Likewise of the key that begins with those bytes. */
bool key_list_find_by_id(struct key_list *self, struct span id, struct wire_listed *client);
bool key_list_is_removed(struct key_list *self, const struct wire_key *key);
/* Appends keys.listed, keys.list_is_bad and keys.knows_prefixes; keys.version, of the stored access
 * list; keys.list_hash, which is equal in nodes that admit the same clients; and, once the list has
 * changed, keys.list_changed_ms, the time since then. */
void key_list_figures(struct key_list *self, struct wire_writer *out);

#endif
