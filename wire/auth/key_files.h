/* Reads and writes the files of wire/auth/keys.h. A function that fails puts one line into
 * `problem`, which names the file and the remedy. Any thread. */
#ifndef MADKV_WIRE_KEY_FILES_H
#define MADKV_WIRE_KEY_FILES_H

#include <limits.h>

#include "wire/auth/keys.h"

#define KEY_FILES_CLUSTER "cluster.key"
#define KEY_FILES_LIST "clients"

/* Reads cluster.key (is_node) or a client's key file. Returns NULL if the file is missing or
 * malformed, or if other users have access to it. Free the result with wire_keys_free. */
struct wire_keys *key_files_read(const char *path, bool is_node,
                                 char problem[WIRE_KEYS_PROBLEM_BYTES]);
/* Appends the bytes of a list of clients to `text`. */
bool key_files_read_text(const char *path, struct wire_writer *text,
                         char problem[WIRE_KEYS_PROBLEM_BYTES]);
/* Parses those bytes; *list is untouched on failure. */
bool key_files_parse_list(const char *path, struct span text, struct wire_list *list,
                          char problem[WIRE_KEYS_PROBLEM_BYTES]);

/* Each replaces the file atomically and durably. A file with a secret has mode 0600 from its
 * creation on; a list gets 0644. */
bool key_files_write(const char *path, const struct wire_keys *keys,
                     char problem[WIRE_KEYS_PROBLEM_BYTES]);
bool key_files_write_list(const char *path, const struct wire_list *list,
                          char problem[WIRE_KEYS_PROBLEM_BYTES]);

/* Returns true if systemd gave this process a credential of that name, and sets `path` to it. */
bool key_files_credential(const char *name, char path[PATH_MAX]);
/* Finds a client's default key file: MADKV_KEY_FILE, else the credential `madkv.key`. Returns false
 * if there is neither. */
bool key_files_find(char path[PATH_MAX]);

/* Keeps this process's memory out of core dumps, for programs that hold a secret key. */
void key_files_forbid_dumps(void);

#endif
