/* The rules of an engine, in the world of world.h. */
#include "tests/unit/engine/world.h"
#include "tests/unit/support/test.h"

enum {
    SEEDS = 60,
    STEPS = 12000,    /* about 24 seconds of a world */
    FIRST_CALLS = 70, /* reach past the first snapshots */
};

TEST_CASE("engine", "seeds", .timeout_s = 240);

TEST(test_role_keeps_its_promises_under_random_faults)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct world *world = world_new(seed);
        world->has_faults = true;
        world->has_large = seed % 4 == 0;
        world_run(world, STEPS);
        world_heal(world);
        world_free(&world);
    }
    ck_assert_uint_gt(world_counts.terms, (uint64_t)3 * SEEDS);
    ck_assert_uint_gt(world_counts.snapshots, SEEDS);
    ck_assert_uint_gt(world_counts.recalled, SEEDS);
    ck_assert_uint_gt(world_counts.groups, 0);
}

TEST_CASE("engine", "restores", .timeout_s = 240);

TEST(test_role_never_damages_a_store_that_was_restored_under_it)
{
    for (uint64_t seed = 0; seed < SEEDS / 2; seed++) {
        struct world *world = world_new(seed);
        world->has_restores = true;
        world_run(world, STEPS);
        world_free(&world);
    }
    ck_assert_uint_gt(world_counts.restores, SEEDS);
}

TEST_CASE("engine", "each call", .timeout_s = 240);

TEST_LOOP(test_role_survives_a_fault_at_each_call, FAULT_NONE + 1, FAULTS)
{
    for (uint64_t call = 1; call <= FIRST_CALLS; call++) {
        struct world *world = world_new(1);
        world->faulty_call = call;
        world->fault = (enum world_fault)_i;
        while (world->last_call <= FIRST_CALLS)
            world_run(world, 10);
        world_heal(world);
        world_free(&world);
    }
    ck_assert_uint_gt(world_counts.snapshots, FIRST_CALLS);
}

TEST_CASE("engine", "takeover", .timeout_s = 60);

/* Runs until there is a snapshot with records behind it, and the log rests. */
static struct world *world_with_data(void)
{
    struct world *world = world_new(7);
    struct engine_head head = {0};
    while (world_manifest(world).snapshot_bytes == 0 ||
           head.end <= world_manifest(world).first_record) {
        world->has_work = true;
        world_run(world, 100);
        world->has_work = false;
        world_run(world, 500);
        engine_head_decode(store_get(&world->store, engine_key(world->keys, ENGINE_HEAD, 0)),
                           &head);
    }
    return world;
}

static void restart_all(struct world *world)
{
    for (size_t i = 0; i < WORLD_PROCESSES; i++)
        world_restart(&world->processes[i]);
}

static void require_all_refuse(struct world *world, const char *words)
{
    const uint64_t terms = world_counts.terms;
    world_run(world, STEPS);
    ck_assert_uint_eq(world_counts.terms, terms);
    for (size_t i = 0; i < WORLD_PROCESSES; i++) {
        const struct role_view *view = role_view(world->processes[i].role);
        ck_assert(view->has_ended && view->status == WIRE_EXIT_STORAGE);
        ck_assert_ptr_nonnull(strstr(view->problem, words));
    }
    world_free(&world);
}

static const struct {
    const char *kinds; /* of the pairs that go */
    const char *words; /* of the line */
} LOSSES[] = {{"r", "gap: record"},
              {"p", "gap: snapshot piece"},
              {"h", "removed or changed"},
              {"m", "removed or changed"},
              {"hmo", "removed or changed"}};

TEST_EACH(test_role_never_starts_on_a_log_that_lacks_a_pair, LOSSES)
{
    struct world *world = world_with_data();
    const struct engine_manifest manifest = world_manifest(world);
    world->may_fail = true;
    restart_all(world);
    for (const char *kind = LOSSES[_i].kinds; *kind != '\0'; kind++) {
        uint64_t number = *kind == ENGINE_RECORD  ? manifest.first_record
                          : *kind == ENGINE_PIECE ? manifest.first_piece
                                                  : 0;
        store_delete(&world->store, engine_key(world->keys, (enum engine_pair)(*kind), number));
    }
    require_all_refuse(world, LOSSES[_i].words);
}

TEST(test_role_does_not_found_again_an_engine_that_it_has_seen)
{
    struct world *world = world_with_data();
    world->may_fail = true;
    store_free(&world->store);
    require_all_refuse(world, "removed or changed");
}

TEST(test_role_with_an_older_program_warns_once_and_never_claims)
{
    struct world *world = world_with_data();
    struct process *newer = world_await_owner(world);
    newer->version.minor = 2;
    for (size_t i = 0; i < WORLD_PROCESSES; i++)
        world->processes[i].stopped_until = &world->processes[i] == newer ? 0 : WIRE_NEVER;
    world_restart(newer);
    ck_assert_ptr_eq(world_await_owner(world), newer);
    ck_assert_uint_eq(world_manifest(world).version.minor, 2);
    role_end(newer->role);
    for (size_t i = 0; i < WORLD_PROCESSES; i++)
        world->processes[i].stopped_until = 0;
    world_run(world, STEPS);
    ck_assert(role_view(newer->role)->has_ended);
    ck_assert_uint_eq(store_get(&world->store, engine_key(world->keys, ENGINE_OWNER, 0)).size, 0);
    for (size_t i = 0; i < WORLD_PROCESSES; i++) {
        const struct process *older = &world->processes[i];
        ck_assert(older == newer || (older->warnings == 1 &&
                                     strstr(older->line, "Redis 7.2 wrote the data") != NULL));
    }
    world_free(&world);
}

TEST(test_role_keeps_its_lease_while_idle_and_gives_it_back_at_the_end)
{
    struct world *world = world_with_data();
    struct process *owner = world_await_owner(world);
    world_run(world, STEPS);
    ck_assert_uint_eq(world->client_count, 1);
    role_end(owner->role);
    const wire_time ended_at = world->now;
    ck_assert_ptr_ne(world_await_owner(world), owner);
    ck_assert_int_lt(world->now - ended_at, WORLD_LEASE * 3 / 4);
    world_free(&world);
}

/* The claim of the stopped process arrives when there is no owner, but the log has moved on. */
TEST_LOOP(test_role_claims_only_the_log_that_it_has_read, 0, 2)
{
    struct world *world = world_with_data();
    struct process *owner = world_await_owner(world);
    struct process *late = &world->processes[owner == world->processes];
    const enum engine_pair changed = _i == 0 ? ENGINE_HEAD : ENGINE_MANIFEST;
    for (size_t i = 0; i < WORLD_PROCESSES; i++)
        world->processes[i].stopped_until = &world->processes[i] == late ? 0 : WIRE_NEVER;
    world_restart(owner);
    world_restart(late);
    while (world->call_count == 0 || world->calls[world->call_count - 1].done.op != WIRE_KV_CHECK ||
           world->calls[world->call_count - 1].process != late)
        world_run(world, 1);
    ck_assert(!world->calls[world->call_count - 1].is_applied);
    struct calls *other = &world->client_calls;
    struct engine_manifest manifest = world_manifest(world);
    struct engine_head head;
    engine_head_decode(store_get(&world->store, engine_key(world->keys, ENGINE_HEAD, 0)), &head);
    head.bytes++;
    manifest.writes++;
    const struct engine_value value =
        _i == 0 ? engine_head_encode(&head) : engine_manifest_encode(&manifest);
    world->calls[world->call_count - 1].apply_at = world->now + WIRE_SECOND;
    calls_put(other, changed, 0, engine_value_span(&value));
    calls_send(other, 0);
    world->has_work = true;
    world_run(world, STEPS / 4);
    ck_assert_ptr_eq(world_await_owner(world), late);
    ck_assert_uint_eq(late->warnings, 0);
    world_free(&world);
}
