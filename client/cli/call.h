/* Calls of the client program, made through the library. One thread. */
#ifndef MADKV_CLIENT_CALL_H
#define MADKV_CLIENT_CALL_H

#include "client/cli/line.h"
#include "client/madkv.h"
#include "client/cli/where.h"

/* The result of a call. */
struct call_answer {
    enum madkv_outcome outcome; /* if OK, all fields but `problem` are filled in */
    const char *problem;        /* why it is not OK; good until the next call */
    bool found;                 /* there was a value; of WHERE: there is a leader; not of SCAN */
    bool is_set;                /* of CAS and CREATE: the key has the new value */
    uint64_t version;           /* of the pair as it is now; 0: not known */
    struct madkv_bytes value; /* of GET and SWAP, if found, and of INCR; good until the next call */
    uint64_t count; /* of DELETE with a prefix: keys that were removed, whatever the outcome */
    struct where_place place; /* of WHERE */
};

/* Makes any call but a SCAN, and waits for it. options: those of kv. with_version: a GET also asks
 * for the version. */
struct call_answer call_make(struct madkv *kv, const struct madkv_options *options,
                             const struct line_call *call, bool with_version);

/* Takes a pair; false: no more are wanted. */
typedef bool call_visit(void *context, struct madkv_bytes key, struct madkv_bytes value);
/* Passes the pairs of a SCAN to `visit`, in byte order. It reads a page at a time, so it may fail
 * after some pairs. */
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

/* Waits until the descriptor has input, and keeps the handle's topology current meanwhile. Returns
 * false if a signal ended the wait. */
bool call_await_input(struct madkv *kv, int descriptor);

/* Why a check did not hold, for people. */
const char *call_end_text(enum madkv_end end);

/* Returns the word that answers a call other than SCAN, such as "found"; "null" for a call that
 * answers with a value. */
const char *call_answer_word(const struct line_call *call, const struct call_answer *answer);
/* Returns the range of a scan, to be read page by page. */
struct madkv_range call_range(const struct line_call *call);

#endif
