/* What `status` shows of the backups that follow the cluster. */
#include "tests/unit/monitor/canned.h"
#include "tests/unit/support/test.h"
#include "tools/monitor/view/render.h"

static struct canned canned;

static void begin(void)
{
    canned_begin(&canned);
}

static void end(void)
{
    canned_end(&canned);
}

static void say_follower(int node, const char *prefix, struct picture_follower follower)
{
    const char *const names[] = {"began_ms", "lag_ms", "silence_ms", "problems"};
    const uint64_t values[] = {follower.began_ms, follower.lag_ms, follower.silence_ms,
                               follower.problems};
    for (size_t i = 0; i < 4; i++) {
        char name[WIRE_FIGURE_NAME_MAX + 1];
        wire_figure_name(name, prefix, '_', names[i]);
        wire_figure_number(&canned.answers[node].figures, name, values[i]);
    }
}

static void say_lag(int node, uint64_t lag_ms)
{
    wire_figure_number(&canned.answers[node].figures, "acceptor.followed_lag_ms", lag_ms);
}

static void assert_metric(const char *line)
{
    struct wire_writer out = {0};
    struct picture *picture = canned_picture(&canned);
    render_metrics(picture, &out);
    wire_write_raw(&out, span_of("", 1));
    ck_assert_msg(strstr((const char *)out.data, line) != NULL, "no %s", line);
    picture_free(&picture);
    wire_writer_free(&out);
}

TEST_CASE("monitor followers", "followers", .setup = begin, .teardown = end);

/* s0.0 has restarted since follower 2 died, and follower 1 no longer reaches s0.2. */
TEST(test_lag_is_that_of_the_worst_follower_as_it_was_heard_last)
{
    say_lag(S00, 1000);
    say_follower(S00, "acceptor.backup_0", (struct picture_follower){1, 1000, 10, 4});
    say_lag(S01, 7000);
    say_follower(S01, "acceptor.backup_0", (struct picture_follower){2, 7000, 6000, 0});
    say_lag(S02, 9000);
    say_follower(S02, "acceptor.backup_0", (struct picture_follower){1, 9000, 8000, 1});
    assert_metric("\nmadkv_backup_lag_seconds 7\n");
    assert_metric("\nmadkv_backup_problem{problem=\"pruning_fails\"} 1\n");
    assert_metric("\nmadkv_backup_problem{problem=\"full_backup_fails\"} 0\n");
}

TEST(test_servers_that_name_no_follower_give_the_least_lag)
{
    say_lag(S00, 5000);
    say_lag(S01, 2000);
    assert_metric("\nmadkv_backup_lag_seconds 2\n");
}
