/* The chains in the managers' state. */
#include "tests/unit/manager/three.h"
#include "tests/unit/support/test.h"

struct wire_map map;
struct chains chains;

void begin_three(void)
{
    map = (struct wire_map){.cluster = 7, .server_rf = 3, .protocol = WIRE_PROTOCOL_CHAIN};
    map.server_count = 3;
    map.servers = wire_calloc(3, sizeof *map.servers);
    for (int i = 0; i < 3; i++)
        map.servers[i].birth = (struct wire_birth){.generation = 1, .nonce = 10 + (uint64_t)i};
    chains_found(&chains, 1);
    struct wire_chain_call take = {.op = WIRE_CHAIN_TAKE, .term = 5};
    ck_assert_int_eq(chains_run(&chains, &map, &take).verdict, WIRE_CHAIN_OK);
}

void end_three(void)
{
    chains_free(&chains);
    wire_map_free(&map);
}

static enum wire_chain_verdict change(uint64_t term, uint64_t epoch, uint64_t drop, uint64_t add)
{
    struct wire_chain_call call = {
        .op = WIRE_CHAIN_CHANGE, .term = term, .epoch = epoch, .drop = drop, .add = add};
    return chains_run(&chains, &map, &call).verdict;
}

TEST_CASE("chains", "chains", .setup = begin_three, .teardown = end_three);

TEST(test_chains_first_epoch_holds_everything)
{
    ck_assert_int_eq(change(5, 0, 0, 7), WIRE_CHAIN_OK);
    const struct wire_chain *chain = &chains.chains[0];
    ck_assert_uint_eq(chain->epoch, 1);
    ck_assert_uint_eq(chain->count, 3);
    ck_assert(chain->members[0].whole && chain->members[2].whole);
}

TEST(test_chains_take_no_seat_whose_disk_is_of_an_earlier_incarnation)
{
    chains.vacant = 4;
    ck_assert_int_eq(change(5, 0, 0, 7), WIRE_CHAIN_OK);
    ck_assert_int_eq(wire_chain_place(&chains.chains[0], 2), -1);
    ck_assert_int_eq(change(5, 1, 0, 4), WIRE_CHAIN_REFUSED);
}

TEST(test_chains_refuse_another_term_or_epoch)
{
    ck_assert_int_eq(change(4, 0, 0, 7), WIRE_CHAIN_REFUSED);
    ck_assert_int_eq(change(5, 1, 0, 7), WIRE_CHAIN_REFUSED);
    ck_assert_int_eq(change(5, 0, 0, 7), WIRE_CHAIN_OK);
    ck_assert_int_eq(change(5, 0, 1, 0), WIRE_CHAIN_REFUSED);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
}

TEST(test_chains_keep_one_that_holds_everything)
{
    ck_assert_int_eq(change(5, 0, 0, 3), WIRE_CHAIN_OK);
    ck_assert_int_eq(change(5, 1, 3, 0), WIRE_CHAIN_REFUSED);
    ck_assert_int_eq(change(5, 1, 2, 4), WIRE_CHAIN_OK); /* 0, then 2 as the new tail */
    ck_assert(!chains.chains[0].members[1].whole);
    ck_assert_int_eq(change(5, 2, 1, 0), WIRE_CHAIN_REFUSED);
    struct wire_chain_call whole = {.op = WIRE_CHAIN_WHOLE, .term = 5, .epoch = 2, .replica = 2};
    ck_assert_int_eq(chains_run(&chains, &map, &whole).verdict, WIRE_CHAIN_OK);
    ck_assert_int_eq(change(5, 2, 1, 0), WIRE_CHAIN_OK);
    ck_assert_uint_eq(chains.chains[0].members[0].replica, 2);
}

TEST(test_chains_know_registered_disks_only)
{
    map.servers[2].birth.generation = 0;
    ck_assert_int_eq(change(5, 0, 0, 7), WIRE_CHAIN_REFUSED);
    struct wire_chain_call pulse = {.op = WIRE_CHAIN_PULSE, .replica = 1, .birth = {1, 11}};
    ck_assert_int_eq(chains_run(&chains, &map, &pulse).verdict, WIRE_CHAIN_OK);
    pulse.birth.nonce = 12;
    ck_assert_int_eq(chains_run(&chains, &map, &pulse).verdict, WIRE_CHAIN_UNKNOWN);
}

void register_next(wire_replica replica)
{
    struct wire_birth *birth = &map.servers[replica].birth;
    *birth = (struct wire_birth){.generation = birth->generation + 1, .nonce = birth->nonce + 100};
}

TEST(test_chains_count_those_whose_holders_lost_their_disks)
{
    ck_assert_uint_eq(chains_lost(&chains, &map), 0);
    ck_assert_int_eq(change(5, 0, 0, 3), WIRE_CHAIN_OK);
    ck_assert_int_eq(change(5, 1, 2, 4), WIRE_CHAIN_OK); /* 0, and 2 that does not hold everything */
    register_next(2);
    ck_assert_uint_eq(chains_lost(&chains, &map), 0);
    register_next(0);
    ck_assert_uint_eq(chains_lost(&chains, &map), 1);
    ck_assert_int_eq(change(5, 2, 1, 0), WIRE_CHAIN_REFUSED);
    ck_assert_int_eq(change(5, 2, 1, 2), WIRE_CHAIN_REFUSED);
    ck_assert_int_eq(change(5, 2, 1, 1), WIRE_CHAIN_REFUSED);
    ck_assert_int_eq(change(5, 2, 5, 5), WIRE_CHAIN_REFUSED);
}

/* It had all, and its replica was registered with an empty disk since. */
TEST(test_chains_are_left_to_no_disk_that_another_one_took_the_place_of)
{
    ck_assert_int_eq(change(5, 0, 0, 3), WIRE_CHAIN_OK);
    register_next(1);
    ck_assert_int_eq(change(5, 1, 1, 0), WIRE_CHAIN_REFUSED);
    ck_assert_int_eq(change(5, 1, 2, 0), WIRE_CHAIN_OK);
}

TEST(test_chains_never_begin_anew_where_others_might_bring_a_replica_back)
{
    ck_assert_int_eq(change(5, 0, 0, 1), WIRE_CHAIN_OK);
    register_next(0);
    ck_assert_int_eq(change(5, 1, 1, 1), WIRE_CHAIN_REFUSED);
    ck_assert_uint_eq(chains_lost(&chains, &map), 1);
}

TEST(test_chains_with_one_replica_for_each_begin_anew_on_another_disk)
{
    map.server_rf = 1;
    ck_assert_int_eq(change(5, 0, 0, 1), WIRE_CHAIN_OK);
    ck_assert_int_eq(change(5, 1, 1, 1), WIRE_CHAIN_REFUSED); /* it has its disk still */
    register_next(0);
    ck_assert_int_eq(change(5, 1, 1, 1), WIRE_CHAIN_OK);
    ck_assert(chains.chains[0].members[0].whole);
    ck_assert(birth_equal(chains.chains[0].members[0].birth, map.servers[0].birth));
    ck_assert_uint_eq(chains_lost(&chains, &map), 0);
}
