#include "wire/auth/rights.h"

#include "wire/auth/access.h"
#include "wire/cluster/chain.h"
#include "wire/log/electorate.h"
#include "wire/cluster/note.h"
#include "wire/cluster/origin.h"
#include "wire/cluster/restore.h"
#include "wire/cluster/shape.h"
#include "wire/kv/kv.h"

/* No switch here has a default, so each new enumerator needs a case. */
#pragma GCC diagnostic error "-Wswitch"

static const char *const words[] = {[WIRE_RIGHT_KEYLESS] = "keyless",
                                    [WIRE_RIGHT_READ] = "read",
                                    [WIRE_RIGHT_WRITE] = "write",
                                    [WIRE_RIGHT_ADMIN] = "admin",
                                    [WIRE_RIGHT_NODE] = "node"};

const char *wire_right_text(enum wire_right right)
{
    return words[right];
}

bool wire_right_parse(struct span word, enum wire_right *right)
{
    for (enum wire_right one = WIRE_RIGHT_READ; one <= WIRE_RIGHT_ADMIN; one++) {
        if (span_equal(word, span_text(words[one]))) {
            *right = one;
            return true;
        }
    }
    return false;
}

enum wire_right wire_right_of_kind(enum wire_call_kind kind)
{
    switch (kind) {
    case WIRE_CALL_READ:
    case WIRE_CALL_LEADER:
    case WIRE_CALL_TOPOLOGY:
    case WIRE_CALL_INQUIRY:
        return WIRE_RIGHT_READ;
    case WIRE_CALL_WRITE:
    case WIRE_CALL_OPEN:
    case WIRE_CALL_CLOSE:
    case WIRE_CALL_PLAIN:
        return WIRE_RIGHT_WRITE;
    case WIRE_CALL_PAUSE:
    case WIRE_CALL_RESUME:
        return WIRE_RIGHT_ADMIN;
    case WIRE_CALL_USE:
    case WIRE_CALL_PREFER:
    case WIRE_CALL_KINDS:
    case WIRE_CALL_RECEIPT:
    case WIRE_CALL_ADDRESS:
        break;
    }
    return WIRE_RIGHT_NODE;
}

enum wire_right wire_right_of_kv(unsigned op)
{
    static const enum wire_right rights[WIRE_KV_OPS] = {
#define X(NAME, name, kind, right, ...) WIRE_RIGHT_##right,
        WIRE_KV_OPERATIONS(X)
#undef X
    };
    return rights[op];
}

static enum wire_right right_of_seat(enum wire_seat_op op)
{
    switch (op) {
    case WIRE_SEAT_LIST:
        return WIRE_RIGHT_READ;
    case WIRE_SEAT_MOVE:
        return WIRE_RIGHT_ADMIN;
    case WIRE_SEAT_OPS:
        break;
    }
    return WIRE_RIGHT_NODE;
}

/* A PULSE is a query, but it extends a lease. */
static enum wire_right right_of_chain(enum wire_chain_op op)
{
    switch (op) {
    case WIRE_CHAIN_TAKE:
    case WIRE_CHAIN_CHANGE:
    case WIRE_CHAIN_WHOLE:
    case WIRE_CHAIN_PULSE:
    case WIRE_CHAIN_OPS:
        break;
    }
    return WIRE_RIGHT_NODE;
}

static enum wire_right right_of_map(enum wire_map_op op)
{
    switch (op) {
    case WIRE_MAP_GET:
    case WIRE_MAP_SHOW:
        return WIRE_RIGHT_READ;
    case WIRE_MAP_FOUND:
    case WIRE_MAP_REGISTER:
    case WIRE_MAP_OPS:
        break;
    }
    return WIRE_RIGHT_NODE;
}

static enum wire_right right_of_shape(enum wire_shape_op op)
{
    switch (op) {
    case WIRE_SHAPE_GET:
        return WIRE_RIGHT_READ;
    case WIRE_SHAPE_RESHAPE:
    case WIRE_SHAPE_MANAGERS:
    case WIRE_SHAPE_TAGS:
        return WIRE_RIGHT_ADMIN;
    case WIRE_SHAPE_ERRAND:
    case WIRE_SHAPE_CLAIM:
    case WIRE_SHAPE_MOVED:
    case WIRE_SHAPE_FENCED:
    case WIRE_SHAPE_REBUILD:
    case WIRE_SHAPE_OPS:
        break;
    }
    return WIRE_RIGHT_NODE;
}

static enum wire_right right_of_electorate(enum wire_electorate_op op)
{
    switch (op) {
    case WIRE_ELECTORATE_ASK:
        return WIRE_RIGHT_READ;
    case WIRE_ELECTORATE_BEGIN:
    case WIRE_ELECTORATE_SETTLE:
    case WIRE_ELECTORATE_RETIRE:
    case WIRE_ELECTORATE_OPS:
        break;
    }
    return WIRE_RIGHT_NODE;
}

static enum wire_right right_of_restore(enum wire_restore_op op)
{
    switch (op) {
    case WIRE_RESTORE_ASK:
        return WIRE_RIGHT_READ;
    case WIRE_RESTORE_BEGIN:
    case WIRE_RESTORE_END:
        return WIRE_RIGHT_ADMIN;
    case WIRE_RESTORE_OPS:
        break;
    }
    return WIRE_RIGHT_NODE;
}

static enum wire_right right_of_access(enum wire_access_op op)
{
    switch (op) {
    case WIRE_ACCESS_GET:
    case WIRE_ACCESS_PUT:
    case WIRE_ACCESS_SET:
        return WIRE_RIGHT_ADMIN;
    case WIRE_ACCESS_OPS:
        break;
    }
    return WIRE_RIGHT_NODE;
}

enum wire_right wire_right_of_map(struct span body)
{
    struct wire_access_call of_access;
    struct wire_restore_call of_restore;
    struct wire_note_call of_note;
    struct wire_origin origin;
    struct wire_electorate_call of_electorate;
    struct wire_seat_call of_seat;
    struct wire_chain_call of_chain;
    struct wire_map_call call;
    enum wire_shape_op of_shape = wire_shape_op_of(body);
    if (of_shape != WIRE_SHAPE_OPS)
        return right_of_shape(of_shape);
    if (wire_electorate_call_decode(body, &of_electorate) == WIRE_OK)
        return right_of_electorate(of_electorate.op);
    if (wire_restore_call_decode(body, &of_restore) == WIRE_OK)
        return right_of_restore(of_restore.op);
    if (wire_note_call_decode(body, &of_note) == WIRE_OK)
        return of_note.op == WIRE_NOTE_ASK ? WIRE_RIGHT_READ : WIRE_RIGHT_ADMIN;
    if (wire_origin_decode(body, &origin) == WIRE_OK)
        return WIRE_RIGHT_ADMIN;
    if (wire_access_call_decode(body, &of_access) == WIRE_OK)
        return right_of_access(of_access.op);
    if (wire_seat_call_decode(body, &of_seat) == WIRE_OK)
        return right_of_seat(of_seat.op);
    if (wire_chain_call_decode(body, &of_chain) == WIRE_OK)
        return right_of_chain(of_chain.op);
    if (wire_map_call_decode(body, &call) != WIRE_OK)
        return WIRE_RIGHT_NODE;
    enum wire_right right = right_of_map(call.op);
    wire_map_call_free(&call);
    return right;
}
