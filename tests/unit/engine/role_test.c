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
    ck_assert_uint_gt(world_counts.undone, 0);
    ck_assert_uint_gt(world_counts.oversized, 0);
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
    world->may_fail = world->has_work = true;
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

TEST_CASE("engine", "outages and space", .timeout_s = 60);

/* Full disks hold the round back, and take the renewals. Its outcome is known, or unknown. */
TEST_LOOP(test_role_undoes_a_late_round_that_is_abandoned, 0, 2)
{
    struct world *world = world_with_data();
    struct process *owner = world_await_owner(world);
    const uint64_t undone = world_counts.undone;
    world->is_full = world->has_work = true;
    while (!role_view(owner->role)->is_late)
        world_run(world, 10);
    world_run(world, 100);
    const size_t stored = world->truth.size, executed = owner->redis.history.size;
    ck_assert(!role_admits_commands(owner->role) && executed > stored);
    world->has_work = false;
    world_run(world, STEPS / 2);
    ck_assert_ptr_eq(world_await_owner(world), owner);
    role_abandon(owner->role);
    for (size_t i = 0; i < world->call_count; i++)
        world->calls[i].fault = _i == 0 ? FAULT_NONE : FAULT_UNKNOWN;
    world->is_full = false;
    world_run(world, STEPS / 4);
    ck_assert_uint_eq(world_counts.undone, undone + 1);
    ck_assert_uint_eq(world_await_owner(world)->redis.history.size, stored);
    world_free(&world);
}

static size_t count_garbage(struct world *world)
{
    const struct engine_manifest manifest = world_manifest(world);
    size_t count = 0;
    for (uint64_t i = 0; i < manifest.first_record; i++)
        count += store_get(&world->store, engine_key(world->keys, ENGINE_RECORD, i)).size > 0;
    return count;
}

/* With an owner, and without one. */
TEST_LOOP(test_role_deletes_garbage_on_full_disks, 0, 2)
{
    struct world *world = world_with_data();
    for (world->has_work = true; count_garbage(world) < 10;)
        world_run(world, 10);
    world->is_full = true;
    if (_i == 1)
        restart_all(world);
    world_run(world, 500);
    ck_assert_uint_eq(count_garbage(world), 0);
    world->is_full = false;
    world_heal(world);
    world_free(&world);
}

TEST(test_role_bounds_garbage_by_its_bytes)
{
    size_t most[2] = {0};
    for (size_t is_bounded = 0; is_bounded < 2; is_bounded++) {
        struct world *world = world_new(7);
        world->keep_bytes = is_bounded ? 300 : ROLE_KEEP_BYTES;
        restart_all(world);
        for (int i = 0; i < 60; i++) {
            world_run(world, 100);
            const size_t count = count_garbage(world);
            most[is_bounded] = count > most[is_bounded] ? count : most[is_bounded];
        }
        world_free(&world);
    }
    ck_assert_uint_lt(2 * most[1], most[0]);
}

static const struct {
    uint64_t memory_bytes;
    wire_time work;
    bool takes_snapshot;
} FIGURES[] = {{1 << 20, WIRE_SECOND, false}, {1 << 20, 3 * WIRE_SECOND, true}, {1, 0, true}};

TEST_EACH(test_role_takes_one_snapshot_after_costly_or_shrinking_work, FIGURES)
{
    struct world *world = world_with_data();
    const uint64_t snapshots = world_counts.snapshots;
    role_take_figures(world_await_owner(world)->role,
                      &(struct engine_figures){.memory_bytes = FIGURES[_i].memory_bytes},
                      FIGURES[_i].work);
    world_run(world, STEPS / 4);
    ck_assert_uint_eq(world_counts.snapshots - snapshots, FIGURES[_i].takes_snapshot);
    world_free(&world);
}

/* Without clients, during a restore, with the flag that only forwards, and during an import. Only
 * the third writes anything: a manifest, a head, and the state that tells of it. */
TEST_LOOP(test_role_that_waits_does_not_claim, 0, 4)
{
    struct world *world = world_new(7);
    const struct engine_value import = engine_import_encode(&(struct engine_import){.token = 1});
    world->has_work = _i != 0;
    world->is_restoring = _i == 1;
    for (size_t i = 0; i < WORLD_PROCESSES; i++)
        world->processes[i].only_forwards = _i == 2;
    restart_all(world);
    if (_i == 3) {
        calls_put(&world->client_calls, ENGINE_IMPORT, 0, engine_value_span(&import));
        calls_send(&world->client_calls, 0);
    }
    world->may_fail = true; /* the store has no history to check */
    world_run(world, STEPS / 4);
    ck_assert_uint_eq(world->store.count, _i == 2 ? 3 : _i == 3);
    store_delete(&world->store, engine_key(world->keys, ENGINE_IMPORT, 0));
    world->has_work = true;
    world->is_restoring = world->may_fail = world->processes[0].only_forwards = false;
    world_restart(&world->processes[0]);
    world_heal(world);
    world_free(&world);
}

TEST_CASE("engine", "a small folder", .timeout_s = 240);

/* No large change fits into its folder as a log. */
static struct world *world_with_small_folder(uint64_t seed)
{
    struct world *world = world_new(seed);
    world->packs = world->has_large = true;
    world->folder_bytes = (uint64_t)200 * 1024;
    restart_all(world);
    return world;
}

TEST(test_role_commits_oversized_rounds_without_a_takeover)
{
    struct world *world = world_with_small_folder(3);
    world_run(world, STEPS);
    ck_assert_uint_gt(world_counts.oversized, 2);
    ck_assert_uint_eq(world->client_count, 1);
    world_free(&world);
}

TEST_LOOP(test_role_survives_a_fault_at_each_call_of_an_oversized_round, FAULT_NONE + 1, FAULTS)
{
    struct world *world = world_with_small_folder(3);
    for (const uint64_t before = world_counts.oversized; world_counts.oversized == before;)
        world_run(world, 1);
    const uint64_t last = world->last_call;
    world_free(&world);
    for (uint64_t call = last - 8; call <= last; call++) {
        world = world_with_small_folder(3);
        world->faulty_call = call;
        world->fault = (enum world_fault)_i;
        while (world->last_call <= last)
            world_run(world, 10);
        world->has_large = false;
        world_heal(world);
        world_free(&world);
    }
}

/* Redis writes no snapshot, or one that is as large as the log. The world checks what is stored. */
TEST_LOOP(test_role_undoes_a_round_that_no_snapshot_makes_fit, 0, 2)
{
    struct world *world = world_with_small_folder(3);
    world->fails_snapshots = world->packs = _i == 0;
    struct process *owner = world_await_owner(world);
    for (unsigned steps = 0; role_view(owner->role)->is_owner; world_run(world, 1))
        ck_assert(steps++ < STEPS);
    ck_assert_ptr_nonnull(strstr(owner->line, "no snapshot of their changes fits"));
    world->fails_snapshots = world->has_large = false;
    world_heal(world);
    world_free(&world);
}

/* Either the snapshot or, while Redis writes none, the log takes most of the folder. */
TEST_LOOP(test_role_says_that_it_is_full_before_its_folder_is, 0, 2)
{
    struct world *world = world_new(7);
    world->folder_bytes = 2400;
    world->fails_snapshots = _i == 1;
    restart_all(world);
    const struct role_view *view = role_view(world_await_owner(world)->role);
    for (; !view->is_full; world_run(world, 1))
        ck_assert(view->is_serving);
    ck_assert_uint_gt(world->truth.size, world->folder_bytes / 3 * 2);
    world_free(&world);
}

TEST_CASE("engine", "the state pair", .timeout_s = 60);

/* Returns -1 if the pair is absent. */
static int stage_of(struct world *world)
{
    struct engine_state state;
    const struct span stored = store_get(&world->store, engine_key(world->keys, ENGINE_STATE, 0));
    return engine_state_decode(stored, &state) ? (int)state.stage : -1;
}

/* The world's Redis tells no figures, so each load stays unfinished until the test tells some. */
TEST(test_role_takes_the_second_unfinished_load_for_a_failure)
{
    struct world *world = world_with_data();
    ck_assert_int_eq(stage_of(world), ENGINE_LOADS);
    restart_all(world);
    world_await_owner(world);
    ck_assert_int_eq(stage_of(world), ENGINE_LOADS_AGAIN);
    restart_all(world);
    struct process *owner = world_await_owner(world);
    ck_assert_int_eq(stage_of(world), ENGINE_LOAD_FAILED);
    role_take_figures(owner->role, &(struct engine_figures){.memory_bytes = 1 << 20}, 0);
    world_run(world, STEPS / 8);
    ck_assert_int_eq(stage_of(world), ENGINE_SERVES);
    for (size_t i = 0; i < WORLD_PROCESSES; i++)
        role_end(world->processes[i].role);
    world_run(world, STEPS / 8);
    ck_assert_int_eq(stage_of(world), -1);
    world_free(&world);
}

TEST(test_role_notes_a_gap_before_its_process_ends)
{
    struct world *world = world_with_data();
    world->may_fail = true;
    restart_all(world);
    store_delete(&world->store,
                 engine_key(world->keys, ENGINE_PIECE, world_manifest(world).first_piece));
    world_run(world, STEPS / 2);
    ck_assert_int_eq(stage_of(world), ENGINE_HAS_GAP);
    store_expire(&world->store, world->now + 600 * WIRE_SECOND);
    ck_assert_int_eq(stage_of(world), ENGINE_HAS_GAP);
    store_expire(&world->store, world->now + 901 * WIRE_SECOND);
    ck_assert_int_eq(stage_of(world), -1);
    world_free(&world);
}

/* Puts a record with those replies for link 1 into the store. */
static void put_replies(struct world *world, uint64_t number, uint64_t offset, const char *text)
{
    struct wire_writer record = {0};
    engine_record_begin(&record, span_text("change"));
    engine_record_add(&record, &(struct engine_replies){1, offset, span_text(text)});
    calls_put(&world->client_calls, ENGINE_RECORD, number, wire_writer_span(&record));
    calls_send(&world->client_calls, 0);
    wire_writer_free(&record);
}

/* Each letter stands for a frame. The link broke amid B, which a record has, or amid X. */
TEST_LOOP(test_recall_sorts_replies_and_passes_gaps_only_in_a_whole_log, 0, 3)
{
    static const char *const expected[] = {"AABBCCDD", "AACCDD", "AABB"};
    struct world *world = world_new(7);
    struct client *client = &world->clients[world->client_count++];
    const struct engine_value head =
        engine_head_encode(&(struct engine_head){.end = _i == 2 ? 4 : 3});
    const struct engine_value manifest =
        engine_manifest_encode(&(struct engine_manifest){.format = ENGINE_FORMAT});
    world->may_fail = true;
    for (size_t i = 0; i < WORLD_PROCESSES; i++)
        world->processes[i].stopped_until = WIRE_NEVER;
    calls_put(&world->client_calls, ENGINE_HEAD, 0, engine_value_span(&head));
    calls_put(&world->client_calls, ENGINE_MANIFEST, 0, engine_value_span(&manifest));
    put_replies(world, 0, 20, "DD");
    put_replies(world, 1, 10, "CC");
    put_replies(world, 2, 0, _i == 1 ? "AA" : "AABB");
    world_run(world, 100);
    client->inbox = (struct inbox){.link = 1, .received = 3};
    wire_write_raw(&client->inbox.bytes, span_text(_i == 1 ? "AAX" : "AAB"));
    client->recall = (struct recall){.calls = &world->client_calls, .inbox = &client->inbox};
    for (; !recall_is_done(&client->recall); world_run(world, 10))
        recall_work(&client->recall, world->now);
    while (recall_pass_on(&client->recall, client->inbox.bytes.size / 2 * 2))
        continue;
    ck_assert(span_equal(wire_writer_span(&client->inbox.bytes), span_text(expected[_i])));
    world_free(&world);
}
