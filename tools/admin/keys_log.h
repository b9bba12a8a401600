/* Reads and changes the managers' access list (wire/auth/access.h), for keys and backups. The
 * process must have its key already. An order that fails ends the process with one line. */
#ifndef MADKV_TOOLS_ADMIN_KEYS_LOG_H
#define MADKV_TOOLS_ADMIN_KEYS_LOG_H

#include "tools/admin/admin.h"
#include "wire/auth/access.h"

struct keys_log {
    const struct admin *admin; /* names the managers */
    struct wire_access access; /* the list in the managers' last answer; the owner frees it */
    bool is_required;          /* the next order requires credentials */
    uint64_t highest;          /* the highest version on any node; the next order exceeds it */
};

/* Asks for the list. Returns NULL, admin_unknown_call, or another reason. */
const char *keys_log_read(struct keys_log *self, int64_t timeout_ms);
/* While the managers keep no list: returns NULL if they can begin with this one, else why not. All
 * nodes that answer must admit just these clients, and be able to follow the managers. */
const char *keys_log_prepare(struct keys_log *self, const struct wire_list *in_force);
/* Orders an edit of the list that was read, unless it changes nothing. It is merged with the orders
 * that come in between. *list becomes the result. */
void keys_log_order(struct keys_log *self, struct wire_list *list);
/* Waits until each node that answers has stored the list. Returns NULL, or names a node that has
 * not; with `compares`, also one that admits other clients because of its file. */
const char *keys_log_await(const struct keys_log *self, bool compares);

/* Appends a line for each client that differs, such as `remove app1`. Returns true if one of them
 * gets a prefix. */
bool keys_log_compare(const struct wire_list *old, const struct wire_list *list,
                      struct wire_writer *lines);
/* Warns of each change in the file from `path` that a merge has left out of `list`. */
void keys_log_warn_of_conflicts(const struct wire_list *file, const struct wire_list *list,
                                const char *path);

#endif
