/* Each line of the table of troubles: brought about, and then told everywhere. */
#include <stdio.h>

#include "tests/unit/monitor/canned.h"
#include "tests/unit/support/test.h"
#include "tools/monitor/render.h"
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

/* --- how each comes about ------------------------------------------------------------------------
 */

static void lose_chain(void)
{
    say(S01, "chain.epoch", 4);
    say(S01, "chain.lost", 1);
}

static void refuse_writes(void)
{
    say(S01, "proposer.full", 1);
}

static void silence_majority(void)
{
    canned_silence(&canned, S00);
    canned_silence(&canned, S02);
}

static void depose_leader(void)
{
    canned_say(&canned, S01, "asking", 4, 1, 120, 120);
}

static void lack_address(void)
{
    canned.plan.server_count--;
}

static void lack_map(void)
{
    canned.plan.map_problem = "no cluster is founded yet";
}

static void silence_one(void)
{
    canned_silence(&canned, S02);
}

static void send_stranger(void)
{
    canned.answers[S02].sender.replica = 0;
}

static void garble(void)
{
    wire_write_raw(&canned.answers[S02].figures, span_text("\xc1"));
}

static void fill_disk(void)
{
    say(S02, "log.full", 0);
    say(S02, "log.low", 1);
}

static void stall_disk(void)
{
    say(S01, "proposer.commit_outstanding_us", 3000000);
}

static void take_vote(void)
{
    canned_say(&canned, S02, "following", 4, 1, 120, 120);
    say(S02, "acceptor.admitted", 0);
}

static void lose_state(void)
{
    say(S02, "acceptor.stateless", 1);
}

static void damage(void)
{
    say(S02, "acceptor.damaged_slot", 17);
}

static void leave_chain(void)
{
    for (int node = S00; node <= S02; node++) {
        say(node, "chain.epoch", 4);
        say(node, "chain.whole", node != S02);
    }
}

static void cut_link(void)
{
    say(S02, "peer_1.silent_ms", PICTURE_SILENCE_MS);
}

static void keep_key(void)
{
    say(S12, "deals.oldest_ms", WIRE_DEAL_STUCK_MS);
    say(S12, "deals.oldest_home", 0);
    say(S12, "deals.oldest_home_keys", 1);
    wire_figure_text(&canned.answers[S12].figures, "deals.oldest_key", "bob");
}

static void (*const causes[TROUBLE_KIND_COUNT])(void) = {
    [TROUBLE_CHAIN_LOST] = lose_chain,    [TROUBLE_REFUSES_WRITES] = refuse_writes,
    [TROUBLE_STOPPED] = silence_majority, [TROUBLE_NO_LEADER] = depose_leader,
    [TROUBLE_NO_ADDRESS] = lack_address,  [TROUBLE_NO_MAP] = lack_map,
    [TROUBLE_SILENT] = silence_one,       [TROUBLE_STRANGER] = send_stranger,
    [TROUBLE_GARBLED] = garble,           [TROUBLE_DISK_FULL] = fill_disk,
    [TROUBLE_DISK_STALLS] = stall_disk,   [TROUBLE_NO_VOTE] = take_vote,
    [TROUBLE_STATE_LOST] = lose_state,    [TROUBLE_DAMAGED] = damage,
    [TROUBLE_CATCHES_UP] = leave_chain,   [TROUBLE_UNHEARD] = cut_link,
    [TROUBLE_KEYS_WAIT] = keep_key,
};

/* --- where it is told ----------------------------------------------------------------------------
 */

static const struct picture_trouble *find(const struct picture *picture, enum trouble_kind kind)
{
    for (size_t i = 0; i < picture->trouble_count; i++) {
        if (picture->troubles[i].kind == kind)
            return &picture->troubles[i];
    }
    ck_abort_msg("no %s is found", trouble_word(kind));
    return NULL;
}

static void assert_has(struct wire_writer *drawn, const char *text)
{
    wire_write_raw(drawn, span_of("", 1));
    ck_assert_msg(strstr((const char *)drawn->data, text) != NULL, "no %s in %s", text,
                  drawn->data);
    wire_writer_clear(drawn);
}

TEST_CASE("monitor trouble", "trouble", .setup = begin, .teardown = end);

TEST_LOOP(test_every_trouble_is_told_everywhere, 0, TROUBLE_KIND_COUNT)
{
    enum trouble_kind kind = (enum trouble_kind)_i;
    struct wire_writer out = {0};
    char text[256], name[WIRE_NODE_TEXT_MAX], group[WIRE_NODE_TEXT_MAX];
    ck_assert_msg(causes[kind] != NULL, "%s: this test does not bring it about",
                  trouble_word(kind));
    causes[kind]();
    struct picture *picture = canned_picture(&canned);
    const struct picture_trouble *trouble = find(picture, kind);
    trouble_name(trouble, name);
    ck_assert(!picture->healthy); /* which the exit status says */
    ck_assert_str_eq(picture->reason, picture->troubles[0].text);

    render_text(picture, false, "/logs", &out);
    snprintf(text, sizeof text,
             trouble->of_replica ? "\n%s\n  %s\n  its log: /logs/%s.log\n" : "\n%s\n  %s\n",
             trouble->text, trouble_remedy(kind), name);
    assert_has(&out, text);
    render_json(picture, &out);
    snprintf(text, sizeof text, "{\"problem\":\"%s\",\"group\":\"%s\",", trouble_word(kind),
             picture_group_name(trouble->group, group));
    assert_has(&out, text);
    render_metrics(picture, &out);
    snprintf(text, sizeof text, "\nmadkv_problem{group=\"%s\",node=\"%s\",problem=\"%s\"} 1\n",
             group, trouble->of_replica ? name : "", trouble_word(kind));
    assert_has(&out, text);
    picture_free(&picture);
    wire_writer_free(&out);
}

TEST(test_full_disks_are_the_headline_and_a_metric)
{
    struct wire_writer out = {0};
    for (int node = S00; node <= S02; node++) {
        say(node, "log.full", 0);
        say(node, "log.low", 1);
    }
    refuse_writes();
    struct picture *picture = canned_picture(&canned);
    ck_assert_str_eq(picture->reason, "s0: writes are refused, the disks are full");
    ck_assert_uint_eq(picture->groups[1].can_lose, 1); /* reads and elections go on */
    render_metrics(picture, &out);
    assert_has(&out, "\nmadkv_disk_full{group=\"s0\",node=\"s0.2\"} 1\n");
    picture_free(&picture);
    wire_writer_free(&out);
}

TEST(test_disks_without_any_room_are_no_lost_majority)
{
    for (int node = S00; node <= S02; node++)
        say(node, "log.full", 1);
    struct picture *picture = canned_picture(&canned);
    ck_assert_str_eq(picture->reason, "s0: writes are refused, the disks are full");
    picture_free(&picture);
}
