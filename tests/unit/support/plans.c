/* Good inputs of the decoders of wire/log/electorate.h, and how each is run. */
#include "tests/unit/support/plans.h"

#include "tests/unit/support/seeds.h"

struct wire_electorate random_electorate(struct wire_random *random)
{
    struct wire_electorate electorate = {
        .number = 1 + (uint32_t)wire_random_below(random, WIRE_ELECTORATE_NUMBER_MAX)};
    electorate.voters = (uint8_t)(1 + 2 * wire_random_below(random, 5));
    if (wire_random_below(random, 2) == 0)
        electorate.before = (uint8_t)(1 + 2 * wire_random_below(random, 5));
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        electorate.disks[i] =
            (uint32_t)(wire_random_next(random) >> (32 + wire_random_below(random, 32)));
    return electorate;
}

void seed_electorate_call(struct wire_random *random, struct wire_writer *out)
{
    struct wire_electorate_call call = {.electorate = random_electorate(random)};
    call.op =
        WIRE_ELECTORATE_ASK + wire_random_below(random, WIRE_ELECTORATE_OPS - WIRE_ELECTORATE_ASK);
    call.cluster = wire_random_next(random);
    wire_electorate_call_encode(&call, out);
}

void seed_plan(struct wire_random *random, struct wire_writer *out)
{
    const struct wire_plan_answer answer = {.cluster = 7,
                                            .plan = {random_electorate(random), 3, 9, 1}};
    wire_plan_answer_encode(&answer, out);
}

enum wire_error run_electorate_call(struct span input)
{
    struct wire_electorate_call call;
    enum wire_error error = wire_electorate_call_decode(input, &call);
    assert(error != WIRE_OK || wire_electorate_of_stamp(wire_electorate_stamp(&call.electorate)) ==
                                   call.electorate.number);
    return error;
}

/* A proposer relies on a place for each seat. */
enum wire_error run_plan(struct span input)
{
    struct wire_plan_answer answer;
    enum wire_error error = wire_plan_answer_decode(input, &answer);
    assert(error != WIRE_OK || (answer.plan.seats <= WIRE_REPLICA_COUNT_MAX &&
                                answer.plan.wish <= WIRE_REPLICA_COUNT_MAX));
    return error;
}
