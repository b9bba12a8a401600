/* The access list: the clients of a cluster, and whether credentials are required, as the managers'
 * log has them. Each order makes a new version. Every node stores the newest one that it has seen.
 *
 *     query    [GET, seen, "dates" or ""]
 *     command  [SET or PUT, seen, list]
 *     answer   [ANSWER, verdict, list]
 *     list     cluster, version, is_required, [entry...]
 *     entry    [key, name, right, prefix, version, is_removed, date], without the date if that is 0
 *
 * A removed key stays in the list, so that neither an order nor an old file brings it back. That
 * includes each key of the cluster itself that a rotation has dropped. Programs of commit 744dade
 * know neither SET nor dates, so the answers to their calls have none.
 *
 * A file `clients` (wire/auth/keys.h) is a copy of one version, with the changes that an operator
 * has made since. Nodes, `madkv-admin keys` and a restore all take those changes by
 * wire_access_merge. Pure. */
#ifndef MADKV_WIRE_ACCESS_H
#define MADKV_WIRE_ACCESS_H

#include "wire/auth/keys.h"

enum wire_access_op {
    WIRE_ACCESS_GET = 120, /* the answer has clients only if its version is above `seen` */
    WIRE_ACCESS_PUT,       /* these are all clients from now on, except for removed keys */
    WIRE_ACCESS_SET,       /* likewise, with their dates and with further removed keys */
    WIRE_ACCESS_OPS
};

#define WIRE_ACCESS_ANSWER 128    /* first value of an answer */
#define WIRE_ACCESS_DATES "dates" /* the `list` of a GET whose sender knows dates */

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
void wire_access_encode_undated(const struct wire_access *access, struct wire_writer *out);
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

/* Returns the entry's date as a file has it. */
uint64_t wire_access_date(const struct wire_access_entry *entry);

/* These convert between the two forms; the caller frees the result. */
struct wire_list wire_access_clients(const struct wire_access *access);
struct wire_access wire_access_of(const struct wire_list *list);

/* What a file decides beside its dated changes, if it is not a copy of this cluster's list. */
enum wire_access_trust {
    WIRE_TRUST_DATES,     /* nothing: it may be of any age */
    WIRE_TRUST_UNORDERED, /* all about the keys that no order has changed: a node's own file */
    WIRE_TRUST_ALL,       /* all: the operator says that it is an edit of the newest version */
};

/* Returns true if the file was made from a version of this cluster's list. */
bool wire_access_is_source(const struct wire_access *access, const struct wire_list *file);
/* Returns the list with the file's changes, by name; the caller frees the result. A key that either
 * has removed is removed. Of two rights the later one counts. A name keeps its listed key. */
struct wire_list wire_access_merge(const struct wire_access *access, const struct wire_list *file,
                                   enum wire_access_trust trust);

struct wire_access_call {
    enum wire_access_op op; /* the kind of call */
    uint64_t seen;          /* the last version that the caller has seen */
    struct span list;       /* of an order: the encoded list, with the version that it is to have */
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
