/* The files of wire/keys.h on a disk. A function that fails puts one line into `problem`, which
 * names the file and the remedy. Any thread. */
#ifndef MADKV_WIRE_KEY_FILES_H
#define MADKV_WIRE_KEY_FILES_H

#include <limits.h>

#include "wire/keys.h"

#define KEY_FILES_CLUSTER "cluster.key"
#define KEY_FILES_LIST "clients"

/* Reads cluster.key (is_node) or a client's key file. NULL: it is missing or wrong, or others than
 * its owner have access to it. Else wire_keys_free the result. */
struct wire_keys *key_files_read(const char *path, bool is_node,
                                 char problem[WIRE_KEYS_PROBLEM_BYTES]);
/* Appends the bytes of a list. */
bool key_files_read_text(const char *path, struct wire_writer *text,
                         char problem[WIRE_KEYS_PROBLEM_BYTES]);
/* Makes a list of those bytes; *list is untouched on failure. */
bool key_files_parse_list(const char *path, struct span text, struct wire_list *list,
                          char problem[WIRE_KEYS_PROBLEM_BYTES]);

/* Each replaces the file as a whole and durably. A file with a secret has mode 0600 from its first
 * moment, a list gets 0644. */
bool key_files_write(const char *path, const struct wire_keys *keys,
                     char problem[WIRE_KEYS_PROBLEM_BYTES]);
bool key_files_write_list(const char *path, const struct wire_list *list,
                          char problem[WIRE_KEYS_PROBLEM_BYTES]);

/* Whether systemd gave this process a credential of that name; then `path` leads to it. */
bool key_files_credential(const char *name, char path[PATH_MAX]);
/* The key file of a client that names none: MADKV_KEY_FILE, else the credential `madkv.key`. */
bool key_files_find(char path[PATH_MAX]);

/* Keeps this process's memory out of core dumps, for programs that hold a secret key. */
void key_files_forbid_dumps(void);

#endif
