/* Messages, directories and snapshots name the incarnation of their partition. */
#include "smr/applier/image.h"
#include "smr/snapshot/receiver.h"
#include "tests/unit/support/test.h"
#include "wire/log/message.h"
#include "wire/log/record.h"

static const wire_incarnation numbers[] = {0, 1, 300, UINT16_MAX};
static struct wire_writer bytes;

static void teardown(void)
{
    wire_writer_free(&bytes);
}

TEST_CASE("incarnation", "incarnation", .teardown = teardown);

TEST_LOOP(test_message_carries_the_incarnation_with_and_without_a_stamp, 0, 8)
{
    struct wire_message read;
    const struct wire_message sent = {
        .type = WIRE_MESSAGE_STATUS_ASK,
        .sender = {.incarnation = numbers[_i / 2], .stamp = (uint32_t)_i % 2 * 5}};
    wire_message_encode(&sent, &bytes);
    ck_assert_int_eq(wire_message_decode(wire_writer_span(&bytes), &read), WIRE_OK);
    ck_assert_uint_eq(read.sender.incarnation, sent.sender.incarnation);
    ck_assert_uint_eq(read.sender.stamp, sent.sender.stamp);
}

TEST_LOOP(test_directory_of_a_later_incarnation_keeps_older_programs_out, 0, 4)
{
    struct wire_identity read;
    wire_identity_encode(&(struct wire_identity){.group = 2, .incarnation = numbers[_i]}, &bytes);
    ck_assert_int_eq(wire_identity_decode(wire_writer_span(&bytes), &read), WIRE_OK);
    ck_assert_uint_eq(read.incarnation, numbers[_i]);
    ck_assert_uint_eq(bytes.data[0], _i == 0 ? WIRE_RECORD_FORMAT : WIRE_RECORD_FORMAT_LIFE_CYCLE);
}

TEST_LOOP(test_half_fetched_snapshot_names_its_incarnation, 0, 4)
{
    struct smr_mark read;
    smr_mark_encode(&(struct smr_mark){.group = 2, .incarnation = numbers[_i]}, &bytes);
    ck_assert_int_eq(smr_mark_decode(wire_writer_span(&bytes), &read), WIRE_OK);
    ck_assert(read.group == 2 && read.incarnation == numbers[_i]);
}

TEST_LOOP(test_snapshot_of_another_incarnation_is_refused, 0, 4)
{
    const struct smr_mark at = {.cluster = 7, .group = 2, .incarnation = 1, .snapshot = 9};
    smr_image_encode(
        &(struct smr_image){.cluster = 7, .group = 2, .incarnation = numbers[_i], .applied = 8},
        &bytes);
    const char *fault = smr_receiver_find_fault(&at, wire_writer_span(&bytes), NULL);
    ck_assert_ptr_nonnull(strstr(fault, numbers[_i] == 1 ? "another slot" : "another incarnation"));
}
