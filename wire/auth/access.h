/* The access list: the clients of a cluster, and whether credentials are required, as the managers'
 * log has them. Each order makes a new version. Every node stores the newest one that it has seen.
 *
 *     query    [GET, seen, ""]
 *     command  [PUT, seen, list]
 *     answer   [ANSWER, verdict, list]
 *     list     cluster, version, is_required, [[key, name, right, prefix, version, is_removed]...]
 *
 * A removed key stays in the list, so that neither an order nor an old file brings it back.
 *
 * Operators may also copy the file `clients` to a node (wire/auth/keys.h). That file names the
 * version from which it was made. So a node can tell an edit from an old copy: wire_access_merge.
 * Pure. */
#ifndef MADKV_WIRE_ACCESS_H
#define MADKV_WIRE_ACCESS_H

#include "wire/auth/keys.h"

enum wire_access_op {
    WIRE_ACCESS_GET = 120, /* the answer has clients only if its version is above `seen` */
    WIRE_ACCESS_PUT,       /* these are all clients from now on, except for removed keys */
    WIRE_ACCESS_OPS
};

#define WIRE_ACCESS_ANSWER 128 /* first value of an answer */

struct wire_access_entry {
    struct wire_listed client; /* the client, as it was listed last */
    uint64_t version;          /* the version that changed it last; 0: it came from the files */
    bool is_removed;           /* the key is removed for good */
};

/* Zero-initialised: the managers keep no list, and each node follows its file. */
struct wire_access {
    uint64_t cluster;                  /* the cluster that owns the list */
    uint64_t version;                  /* the list's version, which rises with each order */
    bool is_required;                  /* no node may admit a client without a key */
    struct wire_access_entry *entries; /* the entries, in the order of their keys; owned */
    size_t count;                      /* number of entries */
};

/* Where a node's roles hand in the list. `put` must not block, and also gets older versions. */
struct wire_access_store {
    void (*put)(void *context, const struct wire_access *access); /* NULL: the node has no keys */
    void *context;                                                /* the first argument of `put` */
};

void wire_access_encode(const struct wire_access *access, struct wire_writer *out);
/* Returns WIRE_OK, or WIRE_MALFORMED and leaves *access untouched. */
enum wire_error wire_access_decode(struct span bytes, struct wire_access *access);
void wire_access_free(struct wire_access *access);

/* Appends an entry. Call wire_access_sort after the last one. */
void wire_access_add(struct wire_access *access, const struct wire_access_entry *entry);
void wire_access_sort(struct wire_access *access);
/* Returns NULL if the list never had that key. */
const struct wire_access_entry *wire_access_find(const struct wire_access *access,
                                                 const struct wire_key *key);
/* Returns true if a node that has `known` must take `heard` in its place. */
bool wire_access_is_newer(const struct wire_access *heard, const struct wire_access *known);

/* Returns the clients that are not removed, by name, as a file of that version. The caller frees
 * the result. */
struct wire_list wire_access_clients(const struct wire_access *access);
/* Returns the clients that a node with this file admits; the caller frees the result. A removed key
 * is never among them. The managers decide about each client that they changed after the file's
 * version, and the file about all others. */
struct wire_list wire_access_merge(const struct wire_access *access, const struct wire_list *file);

struct wire_access_call {
    enum wire_access_op op; /* the kind of call */
    uint64_t seen;          /* the last version that the caller has seen */
    struct span list;       /* of PUT: the encoded list, with the version that it is to have */
};

enum wire_access_verdict {
    WIRE_ACCESS_OK,    /* done, or it was so already */
    WIRE_ACCESS_STALE, /* another order came first, or this one is for another cluster */
    WIRE_ACCESS_FULL,  /* the list would not fit into a command */
    WIRE_ACCESS_VERDICTS
};

struct wire_access_answer {
    enum wire_access_verdict verdict; /* the outcome */
    struct span list;                 /* the encoded list after the call */
};

void wire_access_call_encode(const struct wire_access_call *call, struct wire_writer *out);
/* WIRE_OK, or WIRE_MALFORMED and *call is untouched. The list points into the bytes, unchecked. */
enum wire_error wire_access_call_decode(struct span bytes, struct wire_access_call *call);
void wire_access_answer_encode(const struct wire_access_answer *answer, struct wire_writer *out);
/* Returns WIRE_OK, or WIRE_MALFORMED and leaves *answer untouched. */
enum wire_error wire_access_answer_decode(struct span bytes, struct wire_access_answer *answer);

#endif
