/* Calls of the client program, made through the library. One thread. */
#ifndef MADKV_CLIENT_CALL_H
#define MADKV_CLIENT_CALL_H

#include "client/line.h"
#include "client/madkv.h"
#include "client/where.h"

/* What a call came to. */
struct call_answer {
    enum madkv_outcome outcome; /* of OK all but problem is filled in */
    const char *problem;        /* why it is not OK; good until the next call */
    bool found;                 /* there was a value; of WHERE: there is a leader; not of SCAN */
    bool is_set;                /* of CAS and CREATE: the key has the new value */
    uint64_t version;           /* of the pair as it is now; 0: not known */
    struct madkv_bytes value; /* of GET and SWAP, if found, and of INCR; good until the next call */
    struct where_place place; /* of WHERE */
};

/* Makes the call, no SCAN, and waits for it. options: those of kv. with_version: of GET, ask for
 * it. */
struct call_answer call_make(struct madkv *kv, const struct madkv_options *options,
                             const struct line_call *call, bool with_version);

/* Takes a pair; false: no more are wanted. */
typedef bool call_visit(void *context, struct madkv_bytes key, struct madkv_bytes value);
/* Hands out the pairs of a SCAN in byte order. It holds a page of them at a time, so it may fail
 * behind some. */
struct call_answer call_scan(struct madkv *kv, const struct line_call *call, call_visit *visit,
                             void *context);

/* Whether it changes nothing. */
static inline bool call_is_read(enum line_verb verb)
{
    return verb == VERB_GET || verb == VERB_SCAN || verb == VERB_WHERE;
}

/* Whether it answers with a value. */
static inline bool call_has_value(const struct line_call *call, const struct call_answer *answer)
{
    return call->verb == VERB_INCR ||
           (answer->found && (call->verb == VERB_GET || call->verb == VERB_SWAP));
}

/* The word that is the answer, such as "found"; "null" where there is a value, or might have been.
 * Not of SCAN. */
const char *call_answer_word(const struct line_call *call, const struct call_answer *answer);

#endif
