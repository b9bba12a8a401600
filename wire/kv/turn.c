#include "wire/kv/turn.h"

#include "wire/base/codec.h"

static void code_turn(struct wire_codec codec, struct wire_turn *turn)
{
    wire_code_array(codec, 3);
    wire_code_key(codec, &turn->key);
    wire_code_u64(codec, &turn->ticket);
    WIRE_CODE_UINT(codec, turn->hold_ms, WIRE_TURN_MS_MAX);
}

WIRE_ENCODER(wire_turn_encode, wire_turn, code_turn)
WIRE_DECODER(wire_turn_decode, wire_turn, code_turn)

static void code_answer(struct wire_codec codec, struct wire_turn_answer *answer)
{
    const uint32_t more = wire_code_open_array(codec, 2 + answer->is_bypassed);
    wire_code_bool(codec, &answer->is_granted);
    WIRE_CODE_UINT(codec, answer->pause_ms, WIRE_TURN_MS_MAX);
    if (answer->is_bypassed || more > 0)
        wire_code_bool(codec, &answer->is_bypassed);
    wire_code_skip(codec, more - (more > 0));
}

WIRE_ENCODER(wire_turn_answer_encode, wire_turn_answer, code_answer)
WIRE_DECODER(wire_turn_answer_decode, wire_turn_answer, code_answer)
