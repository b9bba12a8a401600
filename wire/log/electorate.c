#include "wire/log/electorate.h"

#include "wire/base/codec.h"

/* 0, or a legal number of replicas. */
static void code_count(struct wire_codec codec, uint8_t *count)
{
    WIRE_CODE_UINT(codec, *count, WIRE_REPLICA_COUNT_MAX);
    WIRE_EXPECT(codec, *count == 0 || *count % 2 == 1);
}

static void code_electorate(struct wire_codec codec, struct wire_electorate *self)
{
    WIRE_CODE_UINT(codec, self->number, WIRE_ELECTORATE_NUMBER_MAX);
    code_count(codec, &self->voters);
    code_count(codec, &self->before);
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        wire_code_u32(codec, &self->disks[i]);
    WIRE_EXPECT(codec, self->number == 0 ? self->before == 0 : self->voters != 0);
}

void wire_electorate_write(struct wire_writer *out, const struct wire_electorate *self)
{
    code_electorate(wire_writing(out), (struct wire_electorate *)self);
}

struct wire_electorate wire_electorate_read(struct wire_reader *in)
{
    struct wire_electorate read = {0};
    code_electorate(wire_reading(in), &read);
    return read;
}

static void code_call(struct wire_codec codec, struct wire_electorate_call *call)
{
    enum { VALUES = 3 + WIRE_ELECTORATE_VALUES };
    uint32_t values = wire_code_any_array(codec, VALUES + (call->incarnation != 0));
    WIRE_CODE_UINT(codec, call->op, WIRE_ELECTORATE_OPS - 1);
    WIRE_EXPECT(codec, call->op >= WIRE_ELECTORATE_ASK);
    wire_code_u64(codec, &call->cluster);
    wire_code_u32(codec, &call->partition);
    code_electorate(codec, &call->electorate);
    if (values > VALUES)
        WIRE_CODE_UINT(codec, call->incarnation, UINT16_MAX);
    WIRE_EXPECT(codec, values == (uint32_t)VALUES + (call->incarnation != 0));
}

WIRE_ENCODER(wire_electorate_call_encode, wire_electorate_call, code_call)
WIRE_DECODER(wire_electorate_call_decode, wire_electorate_call, code_call)

static void code_answer(struct wire_codec codec, struct wire_plan_answer *answer)
{
    struct wire_plan *plan = &answer->plan;
    wire_code_array(codec, 6 + WIRE_ELECTORATE_VALUES);
    wire_code_tag(codec, WIRE_PLAN_ANSWER);
    wire_code_u64(codec, &answer->cluster);
    wire_code_u32(codec, &answer->partition);
    code_count(codec, &plan->wish);
    code_count(codec, &plan->seats);
    code_count(codec, &plan->founders);
    code_electorate(codec, &plan->electorate);
    bool is_whole = plan->wish != 0 && plan->electorate.voters != 0;
    WIRE_EXPECT(codec, is_whole == (answer->cluster != 0));
}

WIRE_ENCODER(wire_plan_answer_encode, wire_plan_answer, code_answer)
WIRE_DECODER(wire_plan_answer_decode, wire_plan_answer, code_answer)
