/* The list of clients that is in force in a node (wire/keys.h). One thread reads the file again and
 * again; any thread may look keys up. */
#ifndef MADKV_ACTORS_ROSTER_H
#define MADKV_ACTORS_ROSTER_H

#include "wire/keys.h"

struct roster;

/* NULL: the file is missing or wrong, and `problem` says how. */
struct roster *roster_open(const char *path, char problem[WIRE_KEYS_PROBLEM_BYTES]);
/* *roster becomes NULL; NULL is ignored. */
void roster_close(struct roster **roster);

/* Reads the file again, and compares its bytes, since a time stamp can miss a change. A bad list
 * leaves the old one in force. Says each change once. */
void roster_reload(struct roster *self);

/* Counts up when another list comes into force. */
uint64_t roster_version(const struct roster *self);
/* False: the key is not listed. */
bool roster_find(struct roster *self, const struct wire_key *key, enum wire_right *right);
/* Appends keys.listed and keys.list_is_bad. */
void roster_figures(struct roster *self, struct wire_writer *out);

#endif
