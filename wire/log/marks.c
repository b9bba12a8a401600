#include "wire/log/marks.h"

#include "wire/base/codec.h"

enum { FIELDS = 9 };

static void code_marks(struct wire_codec codec, struct wire_marks *marks)
{
    wire_code_array(codec, FIELDS);
    wire_code_u64(codec, &marks->disk);
    WIRE_CODE_UINT(codec, marks->doubt, WIRE_DOUBT_DIVERGED);
    wire_code_bool(codec, &marks->is_copy);
    wire_code_bool(codec, &marks->has_gone_back);
    wire_code_u32(codec, &marks->opponents);
    wire_code_u64(codec, &marks->least_start);
    wire_code_u64(codec, &marks->slot);
    wire_code_u64(codec, &marks->accuser_nonce);
    wire_code_u64(codec, &marks->accuser_start);
}

WIRE_ENCODER(wire_marks_encode, wire_marks, code_marks)
WIRE_DECODER(wire_marks_decode, wire_marks, code_marks)
