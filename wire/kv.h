/* The key-value calls: commands and queries of the servers' state machine, and their answers.
 *
 *     command  [op, key]  [op, key, value]  [SCAN, from, to, after]  [CHECK, LOOK, FILL or TRY ..., body]  [SWEEP, keys]
 *              [SCAN, from, to, after, limit, keys only]  [SCAN, from, to, after, limit, keys only, share]
 *     answer   PUT, DELETE, SWEEP: [found]    SWAP, GET, FILL: [nil] or [value]    SCAN: [more, key, value, ...]
 *
 * Older programs refuse the longer form of SCAN, which asks for less; who sent it asks in the shorter one then.
 *
 * Body and answer of CHECK and LOOK are those of wire/check.h; they and SWEEP need the feature VERSIONS, but for a LOOK
 * that *peeks*: it has the bit WIRE_KV_ANY, and finds versions of 0 where the group does not use them yet. The keys of a
 * SWEEP follow each other as msgpack has them; there may be none.
 *
 * TRY up to DEALS are of deals, and their bodies and answers those of wire/deal.h. Servers send them to each other.
 * Body and answer of WATCH are those of wire/watch.h; of MOVE up to SHARE those of wire/move.h.
 *
 * Keys and values are any bytes. A command whose keys and value are all text (wire_kv_is_text) is as programs of commit
 * d6bf024 have it; they refuse any other, so its op has a bit of its own, WIRE_KV_ANY, and to change something it needs
 * the feature ANY_BYTES (wire/feature.h). */
#ifndef MADKV_WIRE_KV_H
#define MADKV_WIRE_KV_H

#include "wire/item.h"
#include "wire/pack.h"

enum wire_kv_op {
    WIRE_KV_PUT,    /* set; was there a value */
    WIRE_KV_SWAP,   /* set; the value before */
    WIRE_KV_DELETE, /* remove; was there a value */
    WIRE_KV_GET,    /* the value */
    WIRE_KV_SCAN,   /* the pairs with from <= key <= to, in byte order, a page at a time */
    WIRE_KV_CHECK,  /* guards and effects on several keys */
    WIRE_KV_LOOK,   /* the same where no effect changes anything */
    WIRE_KV_SWEEP,  /* remove those keys that have expired; was there one. No client sends it */
    WIRE_KV_FILL,   /* pairs of a backup (wire/fill.h) */
    WIRE_KV_TRY,    /* check a part of a deal and keep its keys */
    WIRE_KV_DECIDE, /* a client's CHECK over several partitions */
    WIRE_KV_END,    /* carry out what is kept, or not */
    WIRE_KV_BEGIN,  /* a leader begins to decide deals */
    WIRE_KV_FORGET, /* deals that are ended everywhere */
    WIRE_KV_HOW,    /* what became of a deal */
    WIRE_KV_DEALS,  /* the deals that a partition knows */
    WIRE_KV_WATCH,  /* the changes of a key or a prefix since a place */
    WIRE_KV_MOVE,   /* a step in a move of hash slots */
    WIRE_KV_COPY,   /* pairs of the source, for the target of a move */
    WIRE_KV_PAGE,   /* the next such pairs */
    WIRE_KV_SHARE,  /* the hash slots that a partition owns */
    WIRE_KV_OPS
};

struct wire_check;
struct wire_question;

struct wire_kv_call {
    enum wire_kv_op op;
    struct span key;   /* the key; of SCAN: from; of CHECK and LOOK: the first of their keys, told by the body; of FILL and deals: none */
    struct span value; /* of PUT and SWAP: the value; of SCAN: to; of CHECK, LOOK, FILL, WATCH, deals and moves: the body; of SWEEP: the keys */
    bool after;        /* of SCAN: without `from` itself, to go on behind a page */
    uint64_t limit;    /* of SCAN: a page ends after so many pairs, too; 0: it does not */
    bool keys_only;    /* of SCAN: the values are left out, as if they were empty */
    uint64_t share;    /* of SCAN: the hash slots that the client expects there (wire/move.h) */
    bool peeks;        /* of LOOK: it needs no feature */
};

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

static inline bool wire_kv_is_read(enum wire_kv_op op)
{
    return op == WIRE_KV_GET || op == WIRE_KV_SCAN || op == WIRE_KV_LOOK || op == WIRE_KV_HOW || op == WIRE_KV_DEALS ||
           op == WIRE_KV_WATCH || op == WIRE_KV_PAGE || op == WIRE_KV_SHARE;
}

/* Applied twice it does no harm, so it needs no session. */
static inline bool wire_kv_is_plain(enum wire_kv_op op)
{
    return op == WIRE_KV_SWEEP || op == WIRE_KV_END || op == WIRE_KV_BEGIN || op == WIRE_KV_FORGET || op == WIRE_KV_MOVE;
}

static inline bool wire_kv_is_of_deals(enum wire_kv_op op)
{
    return op >= WIRE_KV_TRY && op <= WIRE_KV_DEALS;
}

static inline bool wire_kv_is_of_moves(enum wire_kv_op op)
{
    return op >= WIRE_KV_MOVE && op <= WIRE_KV_SHARE;
}

static inline bool wire_kv_is_check(enum wire_kv_op op)
{
    return op == WIRE_KV_CHECK || op == WIRE_KV_LOOK;
}

/* The body of these is one span of bytes, with a form of its own. */
static inline bool wire_kv_has_form(enum wire_kv_op op)
{
    return wire_kv_is_check(op) || op >= WIRE_KV_SWEEP;
}

/* Some bytes, and among them neither white space nor NUL: one field of a line (CONTRACT, section 3). */
bool wire_kv_is_text(struct span bytes);

/* The features that a call needs to be in use, out of a body that decodes. */
uint64_t wire_kv_needs(struct span body);

void wire_kv_call_encode(const struct wire_kv_call *call, struct wire_writer *out);
/* Likewise a WATCH with that body. */
void wire_question_encode(const struct wire_question *question, struct wire_writer *out);
/* WIRE_OK, WIRE_MALFORMED (also for illegal keys and values, and for those that are no text without WIRE_KV_ANY).
 * Spans point into bytes. */
enum wire_error wire_kv_call_decode(struct span bytes, struct wire_kv_call *call);
/* Likewise; of CHECK and LOOK it also fills in what the body says, of TRY and DECIDE the partition's own part. */
enum wire_error wire_kv_call_decode_with(struct span bytes, struct wire_kv_call *call, struct wire_check *check);

/* The keys of a SWEEP that decodes, one after the other; false at the end. */
bool wire_kv_sweep_next(struct wire_reader *keys, struct span *key);

/* The answer of all but SCAN. */
struct wire_kv_answer {
    bool found;        /* was there a value */
    struct span value; /* of SWAP and GET where found; of CHECK, LOOK and deals: the whole answer */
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
