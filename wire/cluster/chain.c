#include "wire/cluster/chain.h"

#include "wire/base/codec.h"

enum {
    TAKE_VALUES = 2,   /* op, term */
    CHANGE_VALUES = 6, /* op, term, partition, epoch, drop, add */
    WHOLE_VALUES = 5,  /* op, term, partition, epoch, replica */
    PULSE_VALUES = 10, /* op, cluster, partition, replica, generation, nonce, start, epoch, flags,
                          reached */
    ANSWER_VALUES = 7, /* CHAIN, verdict, term, partition, replica, generation, nonce; then the chain */
    CHAIN_VALUES = 2,  /* epoch, count; then the members */
    MEMBER_VALUES = 5, /* replica, generation, nonce, since, whole */
};

#define PULSE_FLAGS (WIRE_PULSE_READY | WIRE_PULSE_WHOLE | WIRE_PULSE_LOST | WIRE_PULSE_LEAVING)
#define MASK_MAX ((1u << WIRE_REPLICA_COUNT_MAX) - 1)
#define START_BITS 48 /* of the number that says start and length of lease */
#define START_MASK ((UINT64_C(1) << START_BITS) - 1)

/* --- chains ------------------------------------------------------------------------------------ */

uint32_t wire_chain_values(const struct wire_chain *chain)
{
    return CHAIN_VALUES + MEMBER_VALUES * (uint32_t)chain->count;
}

/* Members are distinct; only epoch 0 has none, and whoever joined did so by now. */
static bool is_sound(const struct wire_chain *chain)
{
    unsigned seen = 0;
    for (int i = 0; i < chain->count; i++) {
        const struct wire_chain_member *member = &chain->members[i];
        if ((seen >> member->replica & 1) != 0 || member->since > chain->epoch ||
            member->since == 0)
            return false;
        seen |= 1u << member->replica;
    }
    return (chain->epoch == 0) == (chain->count == 0);
}

static void code_chain(struct wire_codec codec, struct wire_chain *chain)
{
    WIRE_CODE_UINT(codec, chain->epoch, UINT64_MAX / 2);
    WIRE_CODE_UINT(codec, chain->count, WIRE_REPLICA_COUNT_MAX);
    for (int i = 0; i < chain->count; i++) {
        struct wire_chain_member *member = &chain->members[i];
        WIRE_CODE_UINT(codec, member->replica, WIRE_REPLICA_COUNT_MAX - 1);
        wire_code_birth(codec, &member->birth);
        WIRE_CODE_UINT(codec, member->since, UINT64_MAX / 2);
        wire_code_bool(codec, &member->whole);
    }
    WIRE_EXPECT(codec, is_sound(chain));
}

WIRE_ENCODER(wire_chain_encode, wire_chain, code_chain)

struct wire_chain wire_chain_read(struct wire_reader *in)
{
    struct wire_chain chain = {0};
    code_chain(wire_reading(in), &chain);
    return in->bad ? (struct wire_chain){0} : chain;
}

/* --- calls -------------------------------------------------------------------------------------- */

static uint32_t values_of(enum wire_chain_op op)
{
    switch (op) {
    case WIRE_CHAIN_TAKE:
        return TAKE_VALUES;
    case WIRE_CHAIN_CHANGE:
        return CHANGE_VALUES;
    case WIRE_CHAIN_WHOLE:
        return WHOLE_VALUES;
    case WIRE_CHAIN_PULSE:
        return PULSE_VALUES;
    default:
        return 0;
    }
}

static void code_pulse(struct wire_codec codec, struct wire_chain_call *call)
{
    uint64_t life = (uint64_t)call->lease_ms << START_BITS | (call->start & START_MASK);
    wire_code_u64(codec, &call->cluster);
    wire_code_u32(codec, &call->partition);
    WIRE_CODE_UINT(codec, call->replica, WIRE_REPLICA_COUNT_MAX - 1);
    wire_code_birth(codec, &call->birth);
    WIRE_CODE_UINT(codec, life, (uint64_t)WIRE_CHAIN_LEASE_MS_MAX << START_BITS | START_MASK);
    if (codec.reads) {
        call->start = life & START_MASK;
        call->lease_ms = (uint32_t)(life >> START_BITS);
    }
    WIRE_CODE_UINT(codec, call->epoch, UINT64_MAX / 2);
    WIRE_CODE_UINT(codec, call->flags, PULSE_FLAGS);
    WIRE_CODE_UINT(codec, call->reached, MASK_MAX);
}

static void code_change(struct wire_codec codec, struct wire_chain_call *call)
{
    wire_code_u64(codec, &call->term);
    if (call->op == WIRE_CHAIN_TAKE)
        return;
    wire_code_u32(codec, &call->partition);
    WIRE_CODE_UINT(codec, call->epoch, UINT64_MAX / 2);
    if (call->op == WIRE_CHAIN_WHOLE) {
        WIRE_CODE_UINT(codec, call->replica, WIRE_REPLICA_COUNT_MAX - 1);
        return;
    }
    WIRE_CODE_UINT(codec, call->drop, MASK_MAX);
    WIRE_CODE_UINT(codec, call->add, MASK_MAX);
}

static void code_call(struct wire_codec codec, struct wire_chain_call *call)
{
    uint32_t values = wire_code_any_array(codec, values_of(call->op));
    WIRE_CODE_UINT(codec, call->op, WIRE_CHAIN_OPS - 1);
    WIRE_EXPECT(codec, values != 0 && values == values_of(call->op));
    if (call->op == WIRE_CHAIN_PULSE)
        code_pulse(codec, call);
    else
        code_change(codec, call);
}

WIRE_ENCODER(wire_chain_call_encode, wire_chain_call, code_call)
static WIRE_DECODER(decode_call, wire_chain_call, code_call)

enum wire_error wire_chain_call_decode(struct span bytes, struct wire_chain_call *call)
{
    *call = (struct wire_chain_call){0};
    return decode_call(bytes, call);
}

/* --- answers ------------------------------------------------------------------------------------ */

static void code_answer(struct wire_codec codec, struct wire_chain_answer *answer)
{
    uint32_t values = wire_code_any_array(codec, ANSWER_VALUES + wire_chain_values(&answer->chain));
    wire_code_tag(codec, WIRE_CHAIN_ANSWER);
    WIRE_CODE_UINT(codec, answer->verdict, WIRE_CHAIN_VERDICTS - 1);
    wire_code_u64(codec, &answer->term);
    wire_code_u32(codec, &answer->partition);
    WIRE_CODE_UINT(codec, answer->replica, WIRE_REPLICA_COUNT_MAX - 1);
    wire_code_birth(codec, &answer->birth);
    code_chain(codec, &answer->chain);
    WIRE_EXPECT(codec, values == ANSWER_VALUES + wire_chain_values(&answer->chain));
}

WIRE_ENCODER(wire_chain_answer_encode, wire_chain_answer, code_answer)
static WIRE_DECODER(decode_answer, wire_chain_answer, code_answer)

enum wire_error wire_chain_answer_decode(struct span bytes, struct wire_chain_answer *answer)
{
    *answer = (struct wire_chain_answer){0};
    return decode_answer(bytes, answer);
}
