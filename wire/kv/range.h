/* Ranges of keys in one-shot transactions (wire/kv/check.h).
 *
 * The effect SCAN reads a *page* of a range. From that page the client makes the guard RANGE, which
 * holds while the range has the same keys with the same versions. So the guard also fails for a
 * phantom, a key that has appeared since.
 *
 * The guard carries a *digest* of the pairs. Digests of disjoint sets add up, so a guard does not
 * depend on the partitions and outlasts a move. Its sum uses SipHash with a key that the client draws
 * at random, so writers cannot choose pairs that collide.
 *
 *     range   [from, to, reverse, after, share, keys only, limit, page bytes, salt, digest, is partial]
 *     page    range, then key, value, version and size of each pair, then nil if it ends early */
#ifndef MADKV_WIRE_RANGE_H
#define MADKV_WIRE_RANGE_H

#include "wire/base/limits.h"
#include "wire/base/pack.h"

/* The keys from <= key <= to, and the order in which a scan visits them. */
struct wire_bounds {
    struct span from; /* the lowest key */
    struct span to;   /* the highest one */
    bool reverse;     /* the scan begins at `to` */
    bool after;       /* the key at which it begins is left out */
};

static inline struct span wire_bounds_start(const struct wire_bounds *self)
{
    return self->reverse ? self->to : self->from;
}

/* As span_compare, in the order of a scan. */
static inline int wire_scan_order(bool reverse, struct span a, struct span b)
{
    return reverse ? span_compare(b, a) : span_compare(a, b);
}

/* Leaves out the keys that a scan visits after `last`. */
static inline void wire_bounds_end_at(struct wire_bounds *self, struct span last)
{
    *(self->reverse ? &self->from : &self->to) = last;
}

/* Leaves out `last`, and the keys that a scan visits before it. */
static inline void wire_bounds_go_past(struct wire_bounds *self, struct span last)
{
    *(self->reverse ? &self->to : &self->from) = last;
    self->after = true;
}

bool wire_bounds_have(const struct wire_bounds *self, struct span key);
/* Returns the bytes that all keys within the bounds begin with. */
struct span wire_bounds_stem(const struct wire_bounds *self);
/* Returns true if all keys within the bounds have the hash tag of `from`. */
bool wire_bounds_have_one_tag(const struct wire_bounds *self);

/* --- digests ---------------------------------------------------------------------------------- */

struct wire_range_pair {
    struct span key;
    struct span value; /* empty if the scan asks only for keys */
    uint64_t version;
    uint64_t size; /* bytes of the value, even then */
};

/* Zero is the digest of no pairs. */
struct wire_digest {
    uint64_t count; /* pairs */
    uint64_t bytes; /* of their keys and values */
    uint64_t sum;   /* of the hashes of key and version, modulo 2^64 */
};

void wire_digest_add(struct wire_digest *self, uint64_t salt, const struct wire_range_pair *pair);
/* Returns false, and changes nothing, if `part` has more pairs or bytes than `self`. */
bool wire_digest_subtract(struct wire_digest *self, const struct wire_digest *part);
bool wire_digest_is_empty(const struct wire_digest *self);
void wire_digest_encode(const struct wire_digest *digest, struct wire_writer *out);
enum wire_error wire_digest_decode(struct span bytes, struct wire_digest *digest);

/* --- the value of a RANGE or a SCAN ----------------------------------------------------------- */

enum { WIRE_RANGE_ENCODED_BYTES_MAX = 2 * WIRE_KEY_BYTES_MAX + 80 };

struct wire_range {
    struct wire_bounds bounds; /* `from` is also the key of the guard or effect */
    /* A coordinator asks a partition only for its own keys, and names here the hash slots that it
     * expects there (wire_slots_hash). 0: the partition must own all keys within the bounds. */
    uint64_t share;
    bool keys_only;            /* of SCAN: the page has no values */
    uint64_t limit;            /* of SCAN: the page ends after so many pairs; 0: any number */
    uint64_t page_bytes;       /* of SCAN: only its first pair may make the page larger */
    uint64_t salt;             /* of RANGE: the key of the hash */
    struct wire_digest digest; /* of RANGE: of the pairs that it expects */
    /* Of RANGE: the digest includes the pairs of other partitions. The guard then fails only if this
     * one has too many. Its item has their digest as value, and the coordinator adds those up. */
    bool is_partial;
};

void wire_range_encode(const struct wire_range *range, struct wire_writer *out);
/* Spans point into bytes. */
enum wire_error wire_range_decode(struct span bytes, struct wire_range *range);
/* Decodes a value that wire_check_fault has accepted. */
struct wire_range wire_range_of(struct span value);

/* --- pages ------------------------------------------------------------------------------------ */

/* A page while it fills. */
struct wire_range_filler {
    const struct wire_range *range; /* of the SCAN */
    struct wire_writer *out;        /* holds the page */
    uint64_t count;                 /* pairs so far */
    bool ends_early;                /* the page says nothing of the keys behind its last one */
};

/* Empties `out`, and begins a page there. */
struct wire_range_filler wire_range_page_begin(const struct wire_range *range,
                                               struct wire_writer *out);
/* Returns false if the pair does not fit. The page ends early then, and at its limit. */
bool wire_range_page_add(struct wire_range_filler *self, const struct wire_range_pair *pair);
/* Ends the page early, unless it has ended. It must have a pair. */
void wire_range_page_cut(struct wire_range_filler *self);

struct wire_range_page {
    struct wire_reader pairs; /* those that were not read yet; bad if the page is malformed */
    bool ends_early;          /* is known once wire_range_page_next has returned false */
};

struct wire_range_page wire_range_page_open(struct span bytes, struct wire_range *range);
bool wire_range_page_next(struct wire_range_page *self, struct wire_range_pair *pair);
/* Makes the guard for the keys that the page covers, but not for those behind `last`, if that has
 * bytes. Spans point into the page and into `last`. */
enum wire_error wire_range_guard(struct span bytes, struct span last, uint64_t salt,
                                 struct wire_range *guard);

#endif
