/* Which writes wait for those that no client waits for. */
#include "client/redis/loop/holds.h"
#include "tests/unit/redis/stage.h"

static struct holds holds;

TEST_CASE("redis", "holds", .setup = setup, .teardown = teardown);

static struct hold *hold_of(const char *line)
{
    struct execution *execution = begin_execution(line);
    struct hold *hold = holds_add(&holds, execution);
    execution_free(&execution);
    return hold;
}

static bool waits(const char *line, uint64_t newest)
{
    struct execution *execution = begin_execution(line);
    const bool does = holds_cover(&holds, execution, newest);
    execution_free(&execution);
    return does;
}

TEST(test_write_waits_for_the_older_holds_of_its_keys)
{
    struct hold *first = hold_of("MSET a 1 b 2");
    const uint64_t between = holds.newest;
    struct hold *second = hold_of("MSET b 3 c 4");
    ck_assert_ptr_null(hold_of("GET d"));
    ck_assert(waits("DEL d b", between) && waits("SET c 1", holds.newest));
    ck_assert(!waits("SET c 1", between) && !waits("SET d 1", holds.newest));
    ck_assert(!waits("GET a", holds.newest));
    holds_drop(&holds, &first);
    ck_assert(!waits("MSET a 1 b 1", between) && waits("SET b 1", holds.newest));
    holds_drop(&holds, &second);
    ck_assert(holds_are_empty(&holds));
}

/* Serves the execution's calls until it has one that writes, and returns the part of that one. */
static struct part *first_write(struct execution *execution)
{
    struct wire_writer room = {0};
    const struct execution_place place = {.partitions = 1, .room = &room};
    struct client_call call;
    while (!execution_begins_to_write(execution)) {
        if (execution_next_call(execution, &place, &call)) {
            struct client_done done = {.context = call.context, .op = call.op};
            serve_call(&call, &done);
            execution_take(&done);
        } else {
            ck_assert(!execution_step(execution, &place, &said));
        }
    }
    wire_writer_free(&room);
    return execution->parts;
}

TEST_LOOP(test_write_in_doubt_holds_the_keys_that_it_changes_against_all, 0, 3)
{
    static const char *const lines[] = {"SET a 1", "COPY b a REPLACE", "FLUSHALL"};
    set_key("a", "1");
    if (_i == 1)
        set_key("b", "2");
    struct execution *execution = begin_execution(lines[_i]);
    holds_add_in_doubt(&holds, first_write(execution));
    execution_free(&execution);
    ck_assert(waits("SET a 2", 0) && !waits("SET b 2", 0));
    holds_clear(&holds);
}

TEST(test_execution_whose_last_call_has_left_is_not_given_up)
{
    struct wire_writer room = {0};
    struct client_call call;
    struct execution *execution = begin_execution("SET a 1");
    first_write(execution);
    ck_assert(execution_next_call(execution, &(struct execution_place){.room = &room}, &call));
    execution_give_up(execution, CLIENT_REASON_CANCELLED, NULL);
    execution_take(&(struct client_done){.context = call.context, .op = call.op});
    ck_assert_int_eq(execution->outcome, CLIENT_OK);
    execution_free(&execution);
    wire_writer_free(&room);
}
