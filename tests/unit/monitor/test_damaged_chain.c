/* When `status` gives a chain up for its damage, and which advice it then leaves out. */
#include "tests/unit/monitor/canned.h"
#include "tests/unit/support/test.h"
#include "tools/monitor/trouble.h"

static struct canned canned;

static void begin(void)
{
    canned_begin(&canned);
}

static void end(void)
{
    canned_end(&canned);
}

static void say(int node, const char *figure, uint64_t value)
{
    wire_figure_number(&canned.answers[node].figures, figure, value);
}

static void shrink_chain(uint64_t whole_members)
{
    for (int node = S00; node <= S02; node++) {
        say(node, "chain.epoch", 4);
        say(node, "chain.whole_members", whole_members);
    }
}

static bool is_found(enum trouble_kind kind)
{
    struct picture *picture = canned_picture(&canned);
    bool is = false;
    for (size_t i = 0; i < picture->trouble_count; i++)
        is |= picture->troubles[i].kind == kind;
    picture_free(&picture);
    return is;
}

TEST_CASE("monitor damaged chain", "damaged_chain", .setup = begin, .teardown = end);

TEST(test_chain_is_damaged_only_if_no_whole_member_can_go_on)
{
    shrink_chain(1U << 1 | 1U << 2);
    say(S01, "acceptor.damaged_slot", 7);
    ck_assert(!is_found(TROUBLE_CHAIN_DAMAGED));
    say(S02, "acceptor.stateless", 1);
    ck_assert(is_found(TROUBLE_CHAIN_DAMAGED));
    say(S02, "fetch.bytes", 1000);
    ck_assert(!is_found(TROUBLE_CHAIN_DAMAGED));
}

TEST(test_damaged_chain_is_not_told_to_start_or_to_wait)
{
    shrink_chain(1U << 1);
    say(S01, "chain.damaged_slot", 7);
    ck_assert(is_found(TROUBLE_DAMAGED));
    ck_assert(!is_found(TROUBLE_STOPPED) && !is_found(TROUBLE_CATCHES_UP));
}
