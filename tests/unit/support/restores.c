#include "tests/unit/support/restores.h"

#include "tests/unit/support/seeds.h"
#include "wire/cluster/restore.h"

void seed_restore_call(struct wire_random *random, struct wire_writer *out)
{
    struct wire_restore_call call = {.turn = wire_random_next(random)};
    call.op = WIRE_RESTORE_ASK + wire_random_below(random, WIRE_RESTORE_OPS - WIRE_RESTORE_ASK);
    if (call.op == WIRE_RESTORE_BEGIN)
        call.backup = wire_random_next(random) | 1;
    wire_restore_call_encode(&call, out);
}

void seed_restore_answer(struct wire_random *random, struct wire_writer *out)
{
    struct wire_restore_answer answer = {.lock.turn = wire_random_next(random)};
    answer.lock.backup = wire_random_next(random);
    answer.verdict = wire_random_below(random, WIRE_RESTORE_VERDICTS);
    wire_restore_answer_encode(&answer, out);
}

/* A BEGIN without a backup would count a turn and leave the lock free. */
enum wire_error run_restore_call(struct span input)
{
    struct wire_restore_call call;
    enum wire_error error = wire_restore_call_decode(input, &call);
    assert(error != WIRE_OK || call.op != WIRE_RESTORE_BEGIN || call.backup != 0);
    return error;
}

/* madkv-admin looks the verdict up in a table. */
enum wire_error run_restore_answer(struct span input)
{
    struct wire_restore_answer answer;
    enum wire_error error = wire_restore_answer_decode(input, &answer);
    assert(error != WIRE_OK || answer.verdict < WIRE_RESTORE_VERDICTS);
    return error;
}
