#include "wire/cluster/restore.h"

#include "wire/base/codec.h"

static void code_call(struct wire_codec codec, struct wire_restore_call *call)
{
    wire_code_array(codec, 3);
    WIRE_CODE_UINT(codec, call->op, WIRE_RESTORE_OPS - 1);
    wire_code_u64(codec, &call->turn);
    wire_code_u64(codec, &call->backup);
    WIRE_EXPECT(codec, call->op >= WIRE_RESTORE_ASK);
    WIRE_EXPECT(codec, (call->op == WIRE_RESTORE_BEGIN) == (call->backup != 0));
}

WIRE_ENCODER(wire_restore_call_encode, wire_restore_call, code_call)
WIRE_DECODER(wire_restore_call_decode, wire_restore_call, code_call)

static void code_answer(struct wire_codec codec, struct wire_restore_answer *answer)
{
    wire_code_array(codec, 4);
    wire_code_tag(codec, WIRE_RESTORE_ANSWER);
    WIRE_CODE_UINT(codec, answer->verdict, WIRE_RESTORE_VERDICTS - 1);
    wire_code_u64(codec, &answer->lock.turn);
    wire_code_u64(codec, &answer->lock.backup);
}

WIRE_ENCODER(wire_restore_answer_encode, wire_restore_answer, code_answer)
WIRE_DECODER(wire_restore_answer_decode, wire_restore_answer, code_answer)
