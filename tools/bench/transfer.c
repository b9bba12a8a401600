#include "tools/bench/transfer.h"

#include <inttypes.h>
#include <stdio.h>

#include "wire/kv/check.h"
#include "wire/base/hash.h"

enum { DRAWS_MAX = 100 }; /* of the second account: a few accounts may all be in one partition */

static struct span name(struct bench_transfer *self, int which, uint64_t account)
{
    snprintf(self->keys[which], sizeof self->keys[which], "account%" PRIu64, account);
    return span_text(self->keys[which]);
}

static bool are_apart(struct span one, struct span other, uint32_t partitions)
{
    return wire_map_partition(wire_hash_slot(one), partitions) !=
           wire_map_partition(wire_hash_slot(other), partitions);
}

struct client_call bench_transfer_draw(struct bench_transfer *self, struct wire_random *random,
                                       uint64_t accounts, uint32_t partitions)
{
    struct wire_check check;
    uint64_t first = wire_random_below(random, accounts);
    struct span from = name(self, 0, first), to;
    int draws = 0;
    do {
        to = name(self, 1, (first + 1 + wire_random_below(random, accounts - 1)) % accounts);
    } while (partitions > 1 && !are_apart(from, to, partitions) && ++draws < DRAWS_MAX);
    check.guard_count = 0;
    check.effect_count = 2;
    check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_ADD, .key = from, .amount = -1};
    check.effects[1] = (struct wire_effect){.kind = WIRE_EFFECT_ADD, .key = to, .amount = 1};
    wire_writer_clear(&self->body);
    wire_check_encode(&check, &self->body);
    return (struct client_call){
        .op = WIRE_KV_CHECK, .key = from, .value = wire_writer_span(&self->body)};
}

enum client_outcome bench_transfer_outcome(const struct client_done *done)
{
    enum wire_check_outcome outcome;
    size_t which;
    if (done->outcome != CLIENT_OK || done->found) /* another store says only that */
        return done->outcome;
    bool held = !wire_checked_open(done->value, &outcome, &which).bad && outcome == WIRE_CHECK_HELD;
    return held ? CLIENT_OK : CLIENT_FAILED;
}
