/* The keys of a node, from its flags to its end. Bad files end the process with one line and status
 * 2. Thread: `main`. */
#ifndef MADKV_ACTORS_NODE_KEYS_H
#define MADKV_ACTORS_NODE_KEYS_H

#include "actors/net/warden.h"
#include "wire/cli/flags.h"

struct node_keys_flags {
    const char *directory; /* --keys; NULL: none */
    bool is_optional;      /* --keys_optional */
};

/* Two entries for a program's table of flags. */
#define NODE_KEYS_FLAG(flags)                                                                      \
    {.name = "keys",                                                                               \
     .variable = "MADKV_KEYS",                                                                     \
     .argument = "DIR",                                                                            \
     .help = "has cluster.key and clients: encrypt, and admit listed clients only",                \
     .text = &(flags).directory}
#define NODE_KEYS_OPTIONAL_FLAG(flags)                                                             \
    {.name = "keys_optional",                                                                      \
     .help = "admit clients without a key, too, while a running cluster gets or loses keys",       \
     .is_unstored = true,                                                                          \
     .on = &(flags).is_optional}

/* Zero: the node has none. */
struct node_keys {
    struct wire_keys *own;     /* the cluster's */
    struct key_list *key_list; /* the clients' */
    struct warden *warden;     /* once started */
};

/* Reads the files, and makes the cluster's key that of every connection of this process. systemd's
 * credential cluster.key takes the place of the one in the directory. Makes flags->directory
 * absolute, since the next start may have another working directory.
 *
 * backer_path: where the node stores the access list (wire/auth/access.h); NULL: nowhere. Ends the
 * process if that list requires credentials, and the flags name none. */
void node_keys_load(struct node_keys *self, const struct wire_program *program,
                    struct node_keys_flags *flags, const char *backer_path);
/* Where the roles put the access list. */
struct wire_access_store node_keys_store(const struct node_keys *self);
/* Where the API looks clients up. It points at `self`. */
struct wire_admission node_keys_admission(const struct node_keys *self);
/* Before the node listens. Drops --keys_optional if the access list requires credentials. */
void node_keys_start(struct node_keys *self, void *context);
/* Warns if clients without a key can reach one of these addresses; `peers` may be NULL. */
void node_keys_warn(const struct node_keys *self, const char *clients, const char *peers);
/* After the context is terminated. */
void node_keys_end(struct node_keys *self);

#endif
