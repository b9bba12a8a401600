/* Which of two processes on copies of one disk a replica listens to. */
#include "smr/clones.h"

#include "tests/unit/support/test.h"

static const struct wire_birth disk = {.generation = 1, .nonce = 77};

static enum smr_clone_verdict speaks(struct smr_clone_check *check, wire_time now, uint64_t start)
{
    return smr_clone_judge(check, now, &(struct wire_sender){.birth = disk, .start = start});
}

static uint64_t sends(struct smr_clone_check *check, uint64_t start)
{
    const struct wire_message message = {.type = WIRE_MESSAGE_COMPARED,
                                         .sender = {.birth = disk, .start = start}};
    return smr_clone_hear(check, &message);
}

/* A reborn manager signs its STATUS with another birth than its other messages. */
static uint64_t answers(struct smr_clone_check *check, uint64_t start, uint64_t tag)
{
    const struct wire_message message = {
        .type = WIRE_MESSAGE_STATUS, .sender.start = start, .status.tag = tag};
    return smr_clone_hear(check, &message);
}

/* Start 4 is at the peer's address, and start 5 has just spoken. */
static struct smr_clone_check in_doubt(void)
{
    struct smr_clone_check check = {0};
    sends(&check, 4);
    ck_assert_int_eq(speaks(&check, 0, 5), SMR_CLONE_ASK);
    return check;
}

TEST_CASE("clones", "clones");

TEST(clone_is_never_heard_while_the_original_answers)
{
    struct smr_clone_check check = {0};
    sends(&check, 4);
    for (uint64_t start = 1; start < 9; start += 2) {
        wire_time now = (wire_time)start * SMR_CLONE_WAIT;
        ck_assert_int_eq(speaks(&check, now, start), SMR_CLONE_ASK);
        ck_assert_int_eq(speaks(&check, now + SMR_CLONE_WAIT - 1, start), SMR_CLONE_HOLD);
        ck_assert_int_eq(speaks(&check, now, 4), SMR_CLONE_PASS);
        ck_assert_uint_eq(answers(&check, 4, check.tag), start);
    }
}

TEST(only_the_answer_to_the_question_proves_a_clone_and_only_once)
{
    struct smr_clone_check check = in_doubt();
    ck_assert_uint_eq(sends(&check, 4), 0);
    ck_assert_uint_eq(answers(&check, 4, check.tag - 1), 0);
    ck_assert_uint_eq(answers(&check, 4, check.tag), 5);
    ck_assert_uint_eq(answers(&check, 4, check.tag), 0);
}

TEST(process_that_answers_at_the_address_is_no_clone)
{
    struct smr_clone_check check = in_doubt();
    ck_assert_uint_eq(answers(&check, 5, check.tag), 0);
    ck_assert_int_eq(speaks(&check, 1, 5), SMR_CLONE_PASS);
}

TEST(moved_peer_is_heard_once_its_old_address_is_silent)
{
    struct smr_clone_check check = in_doubt();
    ck_assert_int_eq(speaks(&check, SMR_CLONE_WAIT, 5), SMR_CLONE_PASS);
    ck_assert_int_eq(speaks(&check, SMR_CLONE_WAIT, 5), SMR_CLONE_PASS);
}

TEST(lost_or_stale_question_is_asked_again)
{
    struct smr_clone_check check = in_doubt();
    sends(&check, 4);
    ck_assert_int_eq(speaks(&check, SMR_CLONE_WAIT, 5), SMR_CLONE_ASK);
    ck_assert_int_eq(speaks(&check, 9 * SMR_CLONE_WAIT, 5), SMR_CLONE_ASK);
    ck_assert_int_eq(speaks(&check, 10 * SMR_CLONE_WAIT, 5), SMR_CLONE_PASS);
}

TEST(restarted_peer_is_heard_at_once)
{
    struct smr_clone_check check = in_doubt();
    smr_clone_forget(&check);
    ck_assert_int_eq(speaks(&check, 1, 5), SMR_CLONE_PASS);
}

TEST(new_disk_of_a_living_peer_is_no_clone)
{
    const struct wire_sender other = {.birth = {.generation = 2, .nonce = 78}, .start = 1};
    struct smr_clone_check check = in_doubt();
    ck_assert_int_eq(smr_clone_judge(&check, 1, &other), SMR_CLONE_PASS);
}
