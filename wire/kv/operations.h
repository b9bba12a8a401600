/* The table of key-value operations. wire/kv/kv.h describes their encoding.
 *
 * To add an operation, append a line here: its position is its number on the wire and in logs.
 * Then write its handler in server/machine/kv_machine.c. If its form is CHECK or BODY, also name
 * the decoder of its body in judge_body (wire/kv/kv.c).
 *
 *     name      in figures: kv.put_calls
 *     kind      enum wire_kv_kind
 *     right     the least right of a client's key (wire/auth/rights.h)
 *     needs     the features that the group must use, as named in wire/kv/kv.c. needs_of there has
 *               the exceptions that depend on the call's arguments
 *     family    enum wire_kv_family
 *     form      enum wire_kv_form
 *     answer    enum wire_kv_answer_form
 *     handler   the function of the state machine that runs it */
#ifndef MADKV_WIRE_OPERATIONS_H
#define MADKV_WIRE_OPERATIONS_H

#include <assert.h>
#include <stdint.h>

/* clang-format off */
#define WIRE_KV_OPERATIONS(X)                                                                      \
    /* NAME     name      kind     right  needs     family form   answer   handler */              \
    X(PUT,      put,      COMMAND, WRITE, NOTHING,  DATA,  PAIR,  FOUND,   run_change)             \
    X(SWAP,     swap,     COMMAND, WRITE, NOTHING,  DATA,  PAIR,  VALUE,   run_change)             \
    X(DELETE,   delete,   COMMAND, WRITE, NOTHING,  DATA,  KEY,   FOUND,   run_change)             \
    X(GET,      get,      QUERY,   READ,  NOTHING,  DATA,  KEY,   VALUE,   run_get)                \
    X(SCAN,     scan,     QUERY,   READ,  NOTHING,  DATA,  RANGE, OWN,     run_scan)               \
    X(CHECK,    check,    COMMAND, WRITE, VERSIONS, DATA,  CHECK, CHECKED, run_check)              \
    X(LOOK,     look,     QUERY,   READ,  VERSIONS, DATA,  CHECK, CHECKED, run_check)              \
    X(SWEEP,    sweep,    PLAIN,   NODE,  VERSIONS, DATA,  BODY,  FOUND,   run_sweep)              \
    X(FILL,     fill,     COMMAND, ADMIN, BACKUP,   DATA,  BODY,  VALUE,   run_fill)               \
    X(TRY,      try,      COMMAND, NODE,  DEALS,    DEAL,  CHECK, OWN,     run_try)                \
    X(DECIDE,   decide,   COMMAND, NODE,  DEALS,    DEAL,  CHECK, CHECKED, run_decide)             \
    X(END,      end,      PLAIN,   NODE,  DEALS,    DEAL,  BODY,  FOUND,   run_end)                \
    X(BEGIN,    begin,    PLAIN,   NODE,  DEALS,    DEAL,  BODY,  OWN,     run_begin)              \
    X(FORGET,   forget,   PLAIN,   NODE,  DEALS,    DEAL,  BODY,  FOUND,   run_forget)             \
    X(HOW,      how,      QUERY,   NODE,  NOTHING,  DEAL,  BODY,  OWN,     run_how)                \
    X(DEALS,    deals,    QUERY,   NODE,  NOTHING,  DEAL,  BODY,  OWN,     run_deals)              \
    X(WATCH,    watch,    QUERY,   READ,  NOTHING,  WATCH, BODY,  OWN,     run_watch)              \
    X(MOVE,     move,     PLAIN,   NODE,  SLOTS,    MOVE,  BODY,  OWN,     run_move)               \
    X(COPY,     copy,     COMMAND, NODE,  SLOTS,    MOVE,  BODY,  OWN,     run_copy)               \
    X(PAGE,     page,     QUERY,   NODE,  NOTHING,  MOVE,  BODY,  OWN,     run_page)               \
    X(SHARE,    share,    QUERY,   READ,  NOTHING,  MOVE,  BODY,  OWN,     run_share)              \
    X(WITHDRAW, withdraw, PLAIN,   NODE,  WAITS,    DEAL,  BODY,  FOUND,   run_withdraw)           \
    X(FENCE,    fence,    PLAIN,   NODE,  FENCES,   DEAL,  BODY,  OWN,     run_fence)              \
    X(READ,     read,     QUERY,   READ,  VERSIONS, LOCAL, CHECK, OWN,     run_read)               \
    X(READ_PART, read_part, QUERY, NODE,  VERSIONS, LOCAL, CHECK, OWN,     run_read)               \
    X(TURN,     turn,     QUERY,   WRITE, VERSIONS, LOCAL, BODY,  OWN,     run_turn)
/* clang-format on */

enum wire_kv_op {
#define X(NAME, ...) WIRE_KV_##NAME,
    WIRE_KV_OPERATIONS(X)
#undef X
        WIRE_KV_OPS
};

enum wire_kv_kind {
    WIRE_KV_KIND_COMMAND, /* changes the state; a session makes it apply at most once */
    WIRE_KV_KIND_PLAIN,   /* changes the state; idempotent, so it needs no session */
    WIRE_KV_KIND_QUERY,   /* changes nothing */
};

enum wire_kv_family {
    WIRE_KV_FAMILY_DATA,  /* reads or writes pairs, and respects their locks */
    WIRE_KV_FAMILY_DEAL,  /* two-phase commit (wire/kv/deal.h), and its fences */
    WIRE_KV_FAMILY_MOVE,  /* migration of hash slots (wire/kv/move.h) */
    WIRE_KV_FAMILY_WATCH, /* waits for changes (wire/kv/watch.h) */
    WIRE_KV_FAMILY_LOCAL, /* uses the memory of the leader (wire/kv/snapshot.h, turn.h) */
};

/* The arguments of a call. */
enum wire_kv_form {
    WIRE_KV_FORM_KEY,   /* one key */
    WIRE_KV_FORM_PAIR,  /* one key and a value */
    WIRE_KV_FORM_RANGE, /* a range of keys */
    WIRE_KV_FORM_CHECK, /* a body with guards and effects, which name its keys (wire/kv/check.h) */
    WIRE_KV_FORM_BODY,  /* any other body */
};

enum wire_kv_answer_form {
    WIRE_KV_ANSWER_FOUND,   /* [found] */
    WIRE_KV_ANSWER_VALUE,   /* [nil] or [value] */
    WIRE_KV_ANSWER_CHECKED, /* as wire/kv/check.h describes it */
    WIRE_KV_ANSWER_OWN,     /* the operation has a decoder of its own */
};

/* The columns that encoders and clients need. */
struct wire_kv_operation {
    enum wire_kv_kind kind;
    enum wire_kv_family family;
    enum wire_kv_form form;
    enum wire_kv_answer_form answer;
    uint64_t needs;
};

extern const struct wire_kv_operation wire_kv_operations[WIRE_KV_OPS];

static inline const struct wire_kv_operation *wire_kv_operation(enum wire_kv_op op)
{
    assert(op < WIRE_KV_OPS);
    return &wire_kv_operations[op];
}

#endif
