/* Keys, and the text of the three kinds of files that hold them. Pure: wire/auth/key_files.h reads
 * and writes the files.
 *
 *     cluster.key   madkv-secret-…     the cluster's pair; during a rotation the old one follows
 *     NAME.key      madkv-secret-…     one client's pair
 *                   madkv-cluster-…    the cluster's public key; during a rotation both
 *     clients       NAME RIGHT madkv-public-…     a line for each client
 *                   #!prefix PREFIX NAME RIGHT madkv-public-…     or this one, if it has a prefix
 *                   #!version CLUSTER NUMBER      of the access list that it was made from
 *                   #!key KEY DATE CHECKSUM       for each key that the list has or has had
 *                   end                           shows that the list is whole
 *
 * A key is 32 bytes of Curve25519 in base64url; `#` begins a comment. No problem that is reported
 * here quotes a file, because the quoted line could hold a secret.
 *
 * The lines `#!key` are the list's history, which tells a change from an old copy. A key that has
 * only such a line is removed. A client that lacks one, or does not fit its checksum, was edited.
 *
 * Older programs take the lines with `#!` that they do not know for comments. So they refuse a
 * client with a prefix, and follow the rest of the list. */
#ifndef MADKV_WIRE_KEYS_H
#define MADKV_WIRE_KEYS_H

#include "wire/base/pack.h"
#include "wire/auth/rights.h"

enum {
    WIRE_KEYS_KEY_BYTES = 32,
    WIRE_KEYS_TEXT_BYTES = 64,     /* of one key as text, with its prefix and a NUL */
    WIRE_KEYS_FILE_BYTES = 4096,   /* of a file with a secret */
    WIRE_KEYS_NAME_BYTES = 64,     /* of a client's name, with its NUL */
    WIRE_KEYS_PATH_BYTES = 256,    /* of a path in a message; a longer one is cut */
    WIRE_KEYS_PROBLEM_BYTES = 704, /* of a line about a file */
    WIRE_KEYS_PAIRS_MAX = 2,       /* of a cluster: the new one and the old one */
};

struct wire_key {
    uint8_t bytes[WIRE_KEYS_KEY_BYTES];
};

struct wire_key_pair {
    struct wire_key public, secret;
};

/* One pair of keys for a handshake. During a rotation there are two. */
struct wire_keys_way {
    struct wire_key_pair own; /* of a node: the cluster's pair */
    struct wire_key cluster;  /* the public key that the other side has to prove */
};

/* The content of cluster.key or NAME.key. */
struct wire_keys {
    struct wire_keys_way ways[WIRE_KEYS_PAIRS_MAX]; /* the newest first */
    size_t count;                                   /* at least 1 */
    bool is_node;                                   /* these are the cluster's own pairs */
    bool is_optional;                               /* of a node: plain connections pass, too */
    char path[WIRE_KEYS_PATH_BYTES];                /* of the file, for messages */
};

/* Empty keys in memory that core dumps leave out. Ends the process if libsodium cannot start. */
struct wire_keys *wire_keys_new(void);
/* Returns a copy that is not optional: peers never speak without keys. */
struct wire_keys *wire_keys_copy_required(const struct wire_keys *keys);
/* Wipes and frees the keys; *keys becomes NULL. NULL is ignored. */
void wire_keys_free(struct wire_keys **keys);

/* The default keys for this process's connections; NULL: connections are plain. Set them once,
 * before threads start. */
void wire_keys_set_default(const struct wire_keys *keys);
const struct wire_keys *wire_keys_default(void);

/* A random pair. Call wire_keys_new first: it starts libsodium. */
void wire_key_pair_make(struct wire_key_pair *pair);
/* Not constant-time: use it for public keys only. */
bool wire_key_equal(const struct wire_key *one, const struct wire_key *other);
/* Returns true if the key is the public key of one of the own pairs. */
bool wire_keys_are_own(const struct wire_keys *keys, const struct wire_key *key);
/* A public key as the list has it. Returns text. */
char *wire_key_text(const struct wire_key *key, char text[WIRE_KEYS_TEXT_BYTES]);

/* Parses cluster.key or NAME.key, as keys->is_node says, into `ways` and `count`. Returns NULL, or
 * a static text that says what is wrong and how to mend it. */
const char *wire_keys_parse(struct span text, struct wire_keys *keys);
/* Prints that file into `text`, which the caller must wipe. Returns its size. */
size_t wire_keys_print(const struct wire_keys *keys, char text[WIRE_KEYS_FILE_BYTES]);

struct wire_listed {
    char name[WIRE_KEYS_NAME_BYTES]; /* see wire_list_name_ok */
    enum wire_right right;           /* READ, WRITE or ADMIN */
    struct wire_key key;             /* public */
    char prefix[WIRE_PREFIX_BYTES];  /* see wire_prefix_ok; empty: none, as always with ADMIN */
    /* Of two rights for one key, the one with the later date counts. `keys add` sets milliseconds
     * since 1970, and an edit adds 1. Without those, it is a version of the access list, or 0. */
    uint64_t date;
};

/* The content of `clients`. Zero-initialised is empty. */
struct wire_list {
    struct wire_listed *clients; /* in the file's order; owned */
    size_t count;                /* how many */
    uint64_t cluster, version;   /* of the access list that it was made from; 0: of none */
    struct wire_key *removed;    /* the removed keys of clients and of the cluster; owned */
    size_t removed_count;        /* how many */
    bool has_history;            /* its file had lines `#!key` */
};

#define WIRE_LIST_VERSION_MAX UINT32_MAX

/* Compares all but the dates. */
bool wire_listed_equal(const struct wire_listed *one, const struct wire_listed *other);

/* Returns true if the name can be a file's name: letters, digits, `-` and `_`, and not
 * `cluster`. */
bool wire_list_name_ok(struct span name);
/* Fills in *list and returns NULL. On failure returns a static text as wire_keys_parse does, sets
 * *line to the bad line (from 1), and leaves *list untouched. */
const char *wire_list_parse(struct span text, struct wire_list *list, size_t *line);
void wire_list_print(const struct wire_list *list, struct wire_writer *out);
/* Leaves out the history and the padding. No shorter text has the same clients and version. */
void wire_list_print_short(const struct wire_list *list, struct wire_writer *out);
void wire_list_add(struct wire_list *list, const struct wire_listed *client);
/* The key must be neither listed nor removed already. */
void wire_list_add_removed(struct wire_list *list, const struct wire_key *key);
bool wire_list_is_removed(const struct wire_list *list, const struct wire_key *key);
/* NULL: the list has no such client. */
const struct wire_listed *wire_list_find(const struct wire_list *list, const struct wire_key *key);
struct wire_listed *wire_list_find_name(const struct wire_list *list, const char *name);
/* Equal for lists that admit the same keys with the same rights. */
uint64_t wire_list_hash(const struct wire_list *list);
void wire_list_free(struct wire_list *list);

#endif
