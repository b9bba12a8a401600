#include "wire/cluster/managers.h"

#include "wire/base/codec.h"

enum { VALUES = 5 + WIRE_ELECTORATE_VALUES };

struct wire_plan wire_managers_plan(const struct wire_managers *self)
{
    struct wire_plan plan = {.electorate = self->electorate,
                             .wish = self->wish,
                             .seats = wire_electorate_seats(&self->electorate),
                             .founders = self->founders};
    plan.seats = self->wish > plan.seats ? self->wish : plan.seats;
    plan.seats = self->retiring > plan.seats ? self->retiring : plan.seats;
    return plan;
}

static void code_numbers(struct wire_codec codec, struct wire_managers *self)
{
    wire_code_array(codec, VALUES);
    wire_code_u32(codec, &self->version);
    wire_code_u32(codec, &self->rebuilds);
    WIRE_CODE_UINT(codec, self->founders, WIRE_REPLICA_COUNT_MAX);
    WIRE_CODE_UINT(codec, self->wish, WIRE_REPLICA_COUNT_MAX);
    WIRE_CODE_UINT(codec, self->retiring, WIRE_REPLICA_COUNT_MAX);
    WIRE_EXPECT(codec, self->version != 0 && self->founders % 2 == 1 && self->wish % 2 == 1);
}

void wire_managers_write(const struct wire_managers *self, struct wire_writer *out)
{
    code_numbers(wire_writing(out), (struct wire_managers *)self);
    wire_electorate_write(out, &self->electorate);
}

struct wire_managers wire_managers_read(struct wire_reader *in)
{
    struct wire_managers read = {0};
    code_numbers(wire_reading(in), &read);
    read.electorate = wire_electorate_read(in);
    in->bad |= read.electorate.voters == 0;
    return read;
}
