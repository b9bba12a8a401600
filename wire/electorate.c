#include "wire/electorate.h"

enum {
    CALL_VALUES = 3 + WIRE_ELECTORATE_VALUES,
    ANSWER_VALUES = 6 + WIRE_ELECTORATE_VALUES,
};

void wire_electorate_write(struct wire_writer *out, const struct wire_electorate *self)
{
    wire_write_uint(out, self->number);
    wire_write_uint(out, self->voters);
    wire_write_uint(out, self->before);
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        wire_write_uint(out, self->disks[i]);
}

/* 0, or a legal number of replicas. */
static uint8_t read_count(struct wire_reader *in)
{
    uint8_t count = (uint8_t)wire_read_uint(in, WIRE_REPLICA_COUNT_MAX);
    if (count != 0 && count % 2 == 0)
        in->bad = true;
    return count;
}

struct wire_electorate wire_electorate_read(struct wire_reader *in)
{
    struct wire_electorate read = {0};
    read.number = (uint32_t)wire_read_uint(in, WIRE_ELECTORATE_NUMBER_MAX);
    read.voters = read_count(in);
    read.before = read_count(in);
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        read.disks[i] = (uint32_t)wire_read_uint(in, UINT32_MAX);
    if (read.number == 0 ? read.before != 0 : read.voters == 0)
        in->bad = true;
    return read;
}

void wire_electorate_call_encode(const struct wire_electorate_call *call, struct wire_writer *out)
{
    wire_write_array(out, CALL_VALUES);
    wire_write_uint(out, call->op);
    wire_write_uint(out, call->cluster);
    wire_write_uint(out, call->partition);
    wire_electorate_write(out, &call->electorate);
}

enum wire_error wire_electorate_call_decode(struct span bytes, struct wire_electorate_call *call)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_electorate_call read = {0};
    uint32_t values = wire_read_array(&in);
    uint64_t op = wire_read_uint(&in, WIRE_ELECTORATE_OPS - 1);
    if (in.bad || values != CALL_VALUES || op < WIRE_ELECTORATE_ASK)
        return WIRE_MALFORMED;
    read.op = (enum wire_electorate_op)op;
    read.cluster = wire_read_uint(&in, UINT64_MAX);
    read.partition = (uint32_t)wire_read_uint(&in, UINT32_MAX);
    read.electorate = wire_electorate_read(&in);
    if (wire_read_end(&in) != WIRE_OK)
        return WIRE_MALFORMED;
    *call = read;
    return WIRE_OK;
}

void wire_plan_answer_encode(const struct wire_plan_answer *answer, struct wire_writer *out)
{
    wire_write_array(out, ANSWER_VALUES);
    wire_write_uint(out, WIRE_PLAN_ANSWER);
    wire_write_uint(out, answer->cluster);
    wire_write_uint(out, answer->partition);
    wire_write_uint(out, answer->plan.wish);
    wire_write_uint(out, answer->plan.seats);
    wire_write_uint(out, answer->plan.founders);
    wire_electorate_write(out, &answer->plan.electorate);
}

enum wire_error wire_plan_answer_decode(struct span bytes, struct wire_plan_answer *answer)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_plan_answer read = {0};
    uint32_t values = wire_read_array(&in);
    if (values != ANSWER_VALUES || wire_read_uint(&in, WIRE_PLAN_ANSWER) != WIRE_PLAN_ANSWER)
        return WIRE_MALFORMED;
    read.cluster = wire_read_uint(&in, UINT64_MAX);
    read.partition = (uint32_t)wire_read_uint(&in, UINT32_MAX);
    read.plan.wish = read_count(&in);
    read.plan.seats = read_count(&in);
    read.plan.founders = read_count(&in);
    read.plan.electorate = wire_electorate_read(&in);
    bool is_whole = read.plan.wish != 0 && read.plan.electorate.voters != 0;
    if (wire_read_end(&in) != WIRE_OK || is_whole != (read.cluster != 0))
        return WIRE_MALFORMED;
    *answer = read;
    return WIRE_OK;
}
