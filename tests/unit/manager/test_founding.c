/* Which flags a manager takes for those of its cluster. */
#include "manager/founding.h"

#include <stdio.h>

#include "manager/shape.h"
#include "tests/unit/support/test.h"

static struct shape cluster;

/* One replica each, at `hosts`, a letter each. */
static struct wire_map map_of(const char *hosts)
{
    struct wire_map map = {.cluster = 7, .server_rf = 1, .server_count = (uint32_t)strlen(hosts)};
    map.servers = wire_calloc(map.server_count, sizeof *map.servers);
    for (uint32_t i = 0; i < map.server_count; i++)
        snprintf(map.servers[i].address, WIRE_ADDRESS_TEXT_MAX, "%c:1", hosts[i]);
    return map;
}

static void found(void)
{
    struct wire_map map = map_of("ab");
    shape_found(&cluster, &map, false);
    wire_map_free(&map);
}

static void teardown(void)
{
    shape_free(&cluster);
}

static void move_first(char host)
{
    struct wire_seat seat = {0};
    snprintf(seat.api, sizeof seat.api, "%c:1", host);
    ck_assert_int_eq(shape_move_seat(&cluster, &seat), WIRE_SEAT_OK);
}

/* Whatever has changed, the shape also leads back to the founding flags. */
static bool fits(struct founding flags)
{
    struct wire_shape shown;
    shape_show(&cluster, &shown);
    struct founding first = {.map = map_of("ab"), .managers = 3}, derived = founding_of(&shown, 3);
    ck_assert_uint_eq(founding_hash(&derived), founding_hash(&first));
    bool does = founding_fits(&flags, &shown);
    wire_map_free(&first.map);
    wire_map_free(&derived.map);
    wire_map_free(&flags.map);
    wire_shape_free(&shown);
    return does;
}

static bool names(const char *hosts)
{
    return fits((struct founding){.map = map_of(hosts)});
}

TEST_CASE("manager", "founding", .teardown = teardown);

TEST(test_cluster_that_never_changed_takes_its_founding_flags_only)
{
    found();
    ck_assert(names("ab"));
    ck_assert(!names("ba") && !names("a") && !names("abc"));
    ck_assert(!fits((struct founding){.map = map_of("ab"), .has_tags = true}));
    struct founding raft = {.map = map_of("ab")};
    raft.map.protocol = WIRE_PROTOCOL_RAFT;
    ck_assert(!fits(raft));
}

TEST(test_flags_may_name_a_server_wherever_it_has_been)
{
    found();
    move_first('x');
    ck_assert(names("ab") && names("xb"));
    ck_assert(!names("yb"));
    move_first('y');
    ck_assert(names("ab") && names("xb") && names("yb"));
    ck_assert(!names("yc"));
}

TEST(test_flags_may_name_the_servers_of_a_resized_cluster)
{
    struct wire_seat added = {.group = 2, .api = "c:1"};
    const struct wire_shape_call order = {
        .op = WIRE_SHAPE_RESHAPE, .partitions = 3, .seats = {&added, 1}};
    found();
    ck_assert_int_eq(shape_order(&cluster, &order).verdict, WIRE_SHAPE_OK);
    ck_assert(names("ab") && names("abc"));
    ck_assert(!names("abd") && !names("abcd"));
}
