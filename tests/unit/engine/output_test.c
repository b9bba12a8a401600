/* What the owner makes of the lines that its engine prints. */
#include "client/redis/engine/child/output.h"
#include "tests/unit/support/test.h"

static int count_closings(struct output *output, const char *text)
{
    int count = 0;
    for (; *text != '\0'; text++)
        count += output_take_byte(output, *text);
    return count;
}

TEST_CASE("engine", "output");

TEST(test_owner_notices_a_closed_client_at_the_end_of_a_long_line)
{
    struct output output = {0};
    ck_assert_int_eq(count_closings(&output, "7:M # A buffer limit\n7:M # Client id=5"), 0);
    for (int i = 0; i < OUTPUT_LINE_BYTES; i++)
        count_closings(&output, " x=0");
    ck_assert_int_eq(count_closings(&output, " closed for overcoming of output buffer limits.\n"),
                     1);
}
