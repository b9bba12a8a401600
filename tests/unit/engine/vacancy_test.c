/* An import takes the name of an engine, while the processes of world.h found it and write. */
#include "client/redis/engine/rules/vacancy.h"
#include "tests/unit/engine/world.h"
#include "tests/unit/support/test.h"

enum { SEEDS = 400, STEPS_MAX = 400 }; /* the first write comes within so many steps */

/* Its calls take effect at once. */
struct importer {
    struct world *world;
    struct calls calls;
    struct client_done done;
    struct vacancy vacancy;
};

static uint64_t submit(void *importer, const struct client_call *call)
{
    struct importer *self = importer;
    buf_unref(&self->done.result);
    self->done.result = store_apply(&self->world->store, self->world->now, call);
    self->done.value = buf_span(self->done.result);
    return 1;
}

static void begin(struct importer *self, uint64_t seed)
{
    *self = (struct importer){.world = world_new(seed), .done.outcome = CLIENT_OK};
    self->calls = (struct calls){.keys = self->world->keys, .submit = submit, .store = self};
    self->world->has_work = true;
}

static void end(struct importer *self)
{
    buf_unref(&self->done.result);
    calls_free(&self->calls);
    world_free(&self->world);
}

static struct calls_answer send_call(struct importer *self)
{
    calls_send(&self->calls, 0);
    return calls_open(&self->done);
}

static bool is_vacant(struct importer *self)
{
    vacancy_ask(&self->calls);
    struct calls_answer answer = send_call(self);
    return vacancy_read(&self->vacancy, &answer);
}

static bool takes(struct importer *self)
{
    vacancy_take(&self->vacancy, &self->calls, 1, 0);
    return send_call(self).outcome == CALLS_HELD;
}

static void put_engine(struct importer *self, uint64_t snapshot_bytes)
{
    const struct engine_value head = engine_head_encode(&(struct engine_head){0});
    const struct engine_value manifest = engine_manifest_encode(&(struct engine_manifest){
        .format = ENGINE_FORMAT, .version.major = 7, .snapshot_bytes = snapshot_bytes});
    calls_put(&self->calls, ENGINE_MANIFEST, 0, engine_value_span(&manifest));
    calls_put(&self->calls, ENGINE_HEAD, 0, engine_value_span(&head));
    calls_delete(&self->calls, ENGINE_IMPORT, 0);
    send_call(self);
}

static void require_all_wait(struct world *world)
{
    world_run(world, 4 * STEPS_MAX);
    ck_assert_uint_eq(world->store.count, 1);
    ck_assert_uint_eq(world->truth.size, 0);
    for (size_t i = 0; i < world->client_count; i++)
        ck_assert_uint_eq(world->clients[i].write_replies, 0);
    for (size_t i = 0; i < WORLD_PROCESSES; i++) {
        const struct role_view *view = role_view(world->processes[i].role);
        ck_assert(view->status == 0 && view->owner.token == 0 && view->is_unserved);
    }
}

TEST_CASE("engine", "vacancy", .timeout_s = 240);

TEST(test_import_and_first_write_never_both_succeed)
{
    unsigned replaced = 0, overtaken = 0, refused = 0;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct importer self;
        begin(&self, seed);
        world_run(self.world, (unsigned)(seed % STEPS_MAX));
        const bool was_vacant = is_vacant(&self), was_founded = self.vacancy.manifest.size > 0;
        ck_assert(was_vacant == (self.world->truth.size == 0));
        world_run(self.world, (unsigned)(seed % 7 * 10));
        const bool is_taken = was_vacant && takes(&self);
        if (is_taken) {
            require_all_wait(self.world);
            put_engine(&self, 0);
        }
        replaced += is_taken && was_founded;
        overtaken += was_vacant && was_founded && !is_taken;
        refused += !was_vacant;
        world_heal(self.world);
        end(&self);
    }
    ck_assert(replaced > 10 && overtaken > 10 && refused > 10);
}

/* The first import leaves the same head as a health check does. */
TEST(test_import_does_not_replace_another_that_has_ended_meanwhile)
{
    struct importer self;
    begin(&self, 1);
    put_engine(&self, 0);
    ck_assert(is_vacant(&self));
    put_engine(&self, 99);
    ck_assert(!takes(&self) && !is_vacant(&self));
    end(&self);
}

/* The others get a lease's time for their claims, however long the import has taken. */
TEST(test_process_that_forwards_raises_no_alarm_as_an_import_ends)
{
    struct importer self;
    begin(&self, 1);
    struct world *world = self.world;
    put_engine(&self, 0);
    for (size_t i = 0; i < WORLD_PROCESSES; i++) {
        world->processes[i].only_forwards = true;
        world_restart(&world->processes[i]);
    }
    while (world->store.count == 2)
        world_run(world, 1);
    ck_assert(is_vacant(&self) && takes(&self));
    for (const wire_time until = world->now + 2 * WORLD_LEASE; world->now < until;)
        world_run(world, 1);
    require_all_wait(world);
    put_engine(&self, 0);
    for (const wire_time until = world->now + WORLD_LEASE / 2; world->now < until;) {
        ck_assert_uint_eq(world->store.count, 2);
        world_run(world, 1);
    }
    end(&self);
}
