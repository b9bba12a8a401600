#include "tests/unit/smr/chain/members.h"

#include "smr/chain/forwarder.h"
#include "tests/unit/smr/paxos/campaign.h"

static struct smr_traits describe(struct span body)
{
    (void)body;
    return (struct smr_traits){.subject = SMR_SUBJECT_ALL};
}

struct smr_role members_forwarder(const struct smr_config *config)
{
    return smr_forwarder_new(config, describe);
}

void members_view(struct stand *stand, const struct wire_chain *chain)
{
    members_answer(stand, chain, stand_find(stand, WIRE_MESSAGE_PULSE)->pulse.number);
}

void members_answer(struct stand *stand, const struct wire_chain *chain, uint64_t number)
{
    struct wire_chain_answer answer = {.term = 1, .chain = *chain};
    struct wire_writer out = {0};
    wire_chain_answer_encode(&answer, &out);
    stand_feed(stand, FROM(COURIER, 0, VIEW, .view = {.number = number},
                           .payload = wire_writer_take(&out)));
    wire_writer_free(&out);
}

struct wire_chain members_two(struct wire_birth own, bool whole)
{
    struct wire_birth first = stand_sender(WIRE_ROLE_API, 1).birth;
    return (struct wire_chain){
        .epoch = 2,
        .count = 2,
        .members = {{.replica = 1, .birth = first, .since = 1, .whole = true},
                    {.replica = 0, .birth = own, .since = 2, .whole = whole}}};
}

struct stand *members_joined(bool whole)
{
    struct smr_config config = stand_config(3);
    config.protocol = WIRE_PROTOCOL_CHAIN;
    const struct wire_chain chain = members_two(config.self.birth, whole);
    struct stand *stand = stand_new(&config, members_forwarder(&config), (struct smr_log){0});
    stand_sent(stand, WIRE_MESSAGE_ATTACH, WIRE_ROLE_ACCEPTOR, 0);
    stand_feed(stand, FROM(ACCEPTOR, 0, HEARD, .heard = {.fit = true, .promised = BALLOT(2, 1)}));
    members_view(stand, &chain);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_PREPARE)->prepare.ballot.round, 2);
    return stand;
}

struct stand *members_tail(bool whole)
{
    struct stand *stand = members_joined(whole);
    stand_feed(stand, FROM(ACCEPTOR, 0, PROMISE,
                           .promise = {.ballot = BALLOT(2, 1), .from = 1, .last = true},
                           .payload = no_bytes()));
    if (whole)
        stand_feed(stand, FROM(ACCEPTOR, 0, LINK, .link = {BALLOT(2, 1), .from = 1}));
    stand_settle(stand);
    stand_forget(stand);
    return stand;
}

struct stand *members_head(uint64_t start, int count)
{
    struct smr_config config = stand_config(3);
    config.protocol = WIRE_PROTOCOL_CHAIN;
    config.self.start = start;
    struct wire_birth next = stand_sender(WIRE_ROLE_API, 1).birth;
    const struct wire_chain chain = {
        .epoch = 2,
        .count = (uint8_t)count,
        .members = {{.replica = 0, .birth = config.self.birth, .since = 1, .whole = true},
                    {.replica = 1, .birth = next, .since = 1, .whole = true}}};
    struct stand *stand = stand_new(&config, members_forwarder(&config), (struct smr_log){0});
    struct wire_message heard = FROM(ACCEPTOR, 0, HEARD, .heard = {.fit = true});
    heard.sender.start = start;
    stand_feed(stand, heard);
    members_view(stand, &chain);
    return stand;
}

void members_hold(struct stand *stand, wire_slot through, struct buf *entries)
{
    for (wire_replica i = 0; i <= 3; i++) {
        struct wire_message promise =
            FROM(ACCEPTOR, i % 3, PROMISE,
                 .promise = {.ballot = BALLOT(2, 0), .from = 1, .through = through, .last = true},
                 .payload = i == 0 ? entries : no_bytes());
        promise.sender.start = stand->config.self.start;
        stand_feed(stand, promise);
    }
    stand_settle(stand);
}

void members_order(struct stand *stand, uint64_t tag)
{
    campaign_submit(stand, tag, "new");
    stand_settle(stand);
}

void members_store(struct stand *stand, wire_slot slot)
{
    stand_feed(stand,
               FROM(ACCEPTOR, 0, ACCEPTED, .accepted = {.ballot = BALLOT(2, 0), .slot = slot}));
    stand_settle(stand);
}
