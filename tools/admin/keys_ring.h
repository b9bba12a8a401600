/* An operator's directory of keys (wire/auth/keys.h), and its exchange with the managers' access
 * list (wire/auth/access.h). Each file is replaced atomically. A failure ends the process with one
 * line. */
#ifndef MADKV_TOOLS_ADMIN_KEYS_RING_H
#define MADKV_TOOLS_ADMIN_KEYS_RING_H

#include "tools/admin/keys_log.h"
#include "wire/auth/key_files.h"

/* A directory of keys, which this process has locked. */
struct ring {
    const struct admin *admin; /* the command line */
    const char *directory;     /* its path */
    const char *before;        /* the path of the nodes' file `clients`; NULL: not given */
    bool is_edited;            /* the directory has all clients, whatever the cluster has */
    struct wire_keys *cluster; /* of cluster.key */
    struct wire_list own;      /* of its file `clients` before this command */
    struct wire_list list;     /* of clients */
    struct wire_list in_force; /* in the cluster before this command, as far as is known */
    struct keys_log log;       /* the managers' list */
    bool is_logged;            /* the change goes to the managers */
    char problem[WIRE_KEYS_PROBLEM_BYTES]; /* of the last file that failed */
};

const char *ring_path(const struct ring *self, const char *name, const char *ending,
                      char path[PATH_MAX]);
/* A file that cannot be examined counts as present, so that reading it reports the error. */
bool ring_lacks(const struct ring *self, const char *name, const char *ending);
/* The lock lasts until the process ends. */
void ring_lock(const struct ring *self);
struct wire_keys *ring_read_keys(struct ring *self, const char *name, bool is_node);
void ring_write_keys(struct ring *self, const char *name, const struct wire_keys *keys);
/* Locks the directory, and reads cluster.key and `clients`. */
void ring_load(struct ring *self);
/* Writes a client's file, with the cluster's public keys as they are now. */
void ring_write_client(struct ring *self, const char *name, struct wire_keys *client);
void ring_rewrite_clients(struct ring *self);
bool ring_has_dropped_pair(const struct ring *self);
/* Takes the old pair out of all files, once the list says that a rotation has dropped it. */
void ring_follow_rotation(struct ring *self);

/* Sets `list` to the cluster's list with the directory's changes.
 * Speaks with the cluster's own key, since the command may replace admin.key. Returns NULL if the
 * managers keep the list or can begin to, else why not. needs_answer: their silence ends the
 * process. */
const char *ring_consult(struct ring *self, bool needs_answer);
/* Orders `list` if the change goes to the managers, and writes the result. */
void ring_save(struct ring *self);
/* After ring_consult: ends the process if the directory is another cluster's, or has a dropped key.
 * Returns NULL, or a difference that may be an edit or a sign of age, as admin_problem does. */
const char *ring_judge(struct ring *self);

#endif
