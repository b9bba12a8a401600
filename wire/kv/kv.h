/* The key-value calls: commands and queries of the servers' state machine, and their answers.
 * wire/kv/operations.h lists them in one table.
 *
 *     PUT, SWAP  set a key; PUT answers whether it had a value, and SWAP answers that value
 *     DELETE     removes a key, and answers whether it had a value
 *     GET, SCAN  read a key, or the pairs with from <= key <= to, in byte order, a page at a time
 *     CHECK      guards and effects on several keys; LOOK is a CHECK that changes nothing
 *     SWEEP      removes those of its keys that have expired; no client sends it
 *     FILL       writes pairs of a backup (wire/kv/fill.h)
 *
 *     command  [op, key]  [op, key, value]  [SCAN, from, to, after]  [CHECK, LOOK, FILL or TRY ..., body]  [SWEEP, keys]
 *              [SCAN, from, to, after, limit, keys only]  [SCAN, from, to, after, limit, keys only, share]
 *              [SCAN, from, to, after, limit, keys only, share, reverse]
 *     answer   PUT, DELETE, SWEEP: [found]    SWAP, GET, FILL: [nil] or [value]    SCAN: [more, key, value, ...]
 *
 * Older programs refuse the longer form of SCAN, which asks for less; who sent it asks in the shorter one then.
 *
 * Body and answer of CHECK and LOOK are those of wire/kv/check.h; they and SWEEP need the feature VERSIONS, but for a LOOK
 * that *peeks*: it has the bit WIRE_KV_ANY, and finds versions of 0 where the group does not use them yet. The keys of a
 * SWEEP follow each other as msgpack has them; there may be none.
 *
 * On any call with a check, that bit also makes it optional (smr_traits.is_optional). Only the API reads it so. Programs up to
 * commit 996026f ignore that meaning.
 *
 * TRY up to DEALS, and WITHDRAW, are of deals, and their bodies and answers those of wire/kv/deal.h. Servers send them to each other.
 * Body and answer of WATCH are those of wire/kv/watch.h; of MOVE up to SHARE those of wire/kv/move.h; of FENCE those of
 * wire/kv/lifecycle.h; of READ and READ_PART those of wire/kv/snapshot.h; of TURN those of wire/kv/turn.h.
 *
 * Keys and values are any bytes. A command whose keys and value are all text (wire_kv_is_text) is as programs of commit
 * d6bf024 have it; they refuse any other, so its op has a bit of its own, WIRE_KV_ANY, and to change something it needs
 * the feature ANY_BYTES (wire/log/feature.h). */
#ifndef MADKV_WIRE_KV_H
#define MADKV_WIRE_KV_H

#include "wire/base/item.h"
#include "wire/base/pack.h"
#include "wire/kv/operations.h"
#include "wire/kv/range.h"

struct wire_check;
struct wire_question;

struct wire_kv_call {
    enum wire_kv_op op;
    struct span key;   /* the key; of SCAN: from; of CHECK and LOOK: the first of their keys, told by the body; of FILL and deals: none */
    struct span value; /* of PUT and SWAP: the value; of SCAN: to; of CHECK, LOOK, FILL, WATCH, deals and moves: the body; of SWEEP: the keys */
    bool after;        /* of SCAN: without the key at which it begins, to go on behind a page */
    bool reverse;      /* of SCAN: it begins at `to` */
    uint64_t limit;    /* of SCAN: a page ends after so many pairs, too; 0: it does not */
    bool keys_only;    /* of SCAN: the values are left out, as if they were empty */
    uint64_t share;    /* of SCAN: the hash slots that the client expects there (wire/kv/move.h) */
    bool peeks;        /* of LOOK: it needs no feature */
    bool is_optional;  /* of a call with a check: its client would rather be refused than wait for RANGES */
    uint64_t needs;    /* set by the decoder: the features that the group must use */
};

static inline struct wire_bounds wire_kv_bounds(const struct wire_kv_call *scan)
{
    return (struct wire_bounds){scan->key, scan->value, scan->reverse, scan->after};
}

#define WIRE_KV_ANY 0x20 /* added to an op: the keys and the value may be any bytes; to LOOK: it peeks */

/* The op of a body that decodes: what stands behind the byte of the array. */
static inline enum wire_kv_op wire_kv_op_of(struct span body)
{
    unsigned op = body.size > 1 ? body.data[1] & ~(unsigned)WIRE_KV_ANY : WIRE_KV_OPS;
    return op < WIRE_KV_OPS ? (enum wire_kv_op)op : WIRE_KV_PUT;
}

/* Programs of commit d6bf024 do not know a body that decodes: not all of it is text. */
static inline bool wire_kv_is_any(struct span body)
{
    return body.size > 1 && (body.data[1] & WIRE_KV_ANY) != 0;
}

/* Returns true if some released program lacks the body's operation, or refuses its bytes. */
static inline bool wire_kv_is_new(struct span body)
{
    return wire_kv_is_any(body) || wire_kv_operation(wire_kv_op_of(body))->needs != 0;
}

static inline bool wire_kv_is_read(enum wire_kv_op op)
{
    return wire_kv_operation(op)->kind == WIRE_KV_KIND_QUERY;
}

static inline bool wire_kv_is_plain(enum wire_kv_op op)
{
    return wire_kv_operation(op)->kind == WIRE_KV_KIND_PLAIN;
}

static inline bool wire_kv_is_of_deals(enum wire_kv_op op)
{
    return wire_kv_operation(op)->family == WIRE_KV_FAMILY_DEAL;
}

static inline bool wire_kv_is_of_moves(enum wire_kv_op op)
{
    return wire_kv_operation(op)->family == WIRE_KV_FAMILY_MOVE;
}

static inline bool wire_kv_is_local(enum wire_kv_op op)
{
    return wire_kv_operation(op)->family == WIRE_KV_FAMILY_LOCAL;
}

/* Returns true if the call concerns exactly one key, `key`. */
static inline bool wire_kv_has_one_key(enum wire_kv_op op)
{
    return wire_kv_operation(op)->form == WIRE_KV_FORM_KEY || wire_kv_operation(op)->form == WIRE_KV_FORM_PAIR;
}

/* Returns true if wire_kv_call_decode_with fills in the call's guards and effects. */
static inline bool wire_kv_has_check(enum wire_kv_op op)
{
    return wire_kv_operation(op)->form == WIRE_KV_FORM_CHECK;
}

/* Returns true if a body that decodes was encoded with wire_kv_call.is_optional. */
static inline bool wire_kv_is_optional(struct span body)
{
    return wire_kv_is_any(body) && wire_kv_has_check(wire_kv_op_of(body));
}

/* Returns true for a client's CHECK, LOOK or READ. */
static inline bool wire_kv_is_check(enum wire_kv_op op)
{
    return wire_kv_has_check(op) && !wire_kv_is_of_deals(op) && op != WIRE_KV_READ_PART;
}

/* The body of these is one span of bytes, with a form of its own. */
static inline bool wire_kv_has_form(enum wire_kv_op op)
{
    return wire_kv_has_check(op) || wire_kv_operation(op)->form == WIRE_KV_FORM_BODY;
}

/* Some bytes, and among them neither white space nor NUL: one field of a line (CONTRACT, section 3). */
bool wire_kv_is_text(struct span bytes);

void wire_kv_call_encode(const struct wire_kv_call *call, struct wire_writer *out);
/* Likewise, into a new buf with one reference. */
struct buf *wire_kv_call_to_buf(const struct wire_kv_call *call);
/* Likewise a WATCH with that body. */
void wire_question_encode(const struct wire_question *question, struct wire_writer *out);
/* WIRE_OK, WIRE_MALFORMED (also for illegal keys and values, and for those that are no text without WIRE_KV_ANY).
 * Spans point into bytes. */
enum wire_error wire_kv_call_decode(struct span bytes, struct wire_kv_call *call);
/* Likewise; of CHECK and LOOK it also fills in what the body says, of TRY and DECIDE the partition's own part. */
enum wire_error wire_kv_call_decode_with(struct span bytes, struct wire_kv_call *call, struct wire_check *check);

/* Returns the key of a call with one key, or the first key of a CHECK or LOOK; else no bytes. Takes any bytes, and does not
 * check the rest of them. */
struct span wire_kv_first_key(struct span body);

/* The keys of a SWEEP that decodes, one after the other; false at the end. */
bool wire_kv_sweep_next(struct wire_reader *keys, struct span *key);

/* The answer of all but SCAN. */
struct wire_kv_answer {
    bool found;        /* was there a value */
    struct span value; /* of SWAP and GET where found; of the forms CHECKED and OWN: the whole answer */
};

void wire_kv_answer_encode(enum wire_kv_op op, const struct wire_kv_answer *answer,
                           struct wire_writer *out);
enum wire_error wire_kv_answer_decode(enum wire_kv_op op, struct span bytes,
                                      struct wire_kv_answer *answer);

/* The answer of SCAN is written in one go: begin with the number of pairs, then the pairs. */
void wire_kv_page_begin(struct wire_writer *out, bool more, uint32_t pairs);
void wire_kv_page_add(struct wire_writer *out, struct span key, struct span value);
/* Opens a page, which is bad at once unless it is whole; then wire_kv_page_next hands out its
 * pairs, false at the end or when bad. */
struct wire_reader wire_kv_page_open(struct span bytes, bool *more);
bool wire_kv_page_next(struct wire_reader *page, struct span *key, struct span *value);

#endif
