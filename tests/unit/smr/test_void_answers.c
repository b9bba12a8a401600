/* Answers that must not count. Of each message type that answers something: the answer to the
 * question before, which comes when that was put again, in another ballot, about another slot or
 * under another number. Of each that is counted until a majority has given it: the answer of a disk
 * that is gone. The right answer must change something, or the tests would show nothing.
 *
 * What a client takes for an answer: tests/unit/client/core_retry_test.c. */
#include "smr/api/api.h"
#include "smr/applier/applier.h"
#include "smr/memory/memory_base.h"
#include "smr/memory/memory_log.h"
#include "smr/group.h"
#include "smr/paxos/proposer.h"
#include "tests/unit/smr/chain/members.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/paxos/campaign.h"
#include "tests/unit/support/test.h"

enum { REPLICAS = 5 };

/* A role with a question open that it put before. */
struct scene {
    struct stand *stand;       /* the role; all that it did so far was looked at */
    struct wire_message late;  /* the answer to the question before */
    struct wire_message right; /* the answer to the one that is open */
    wire_replica first, last;  /* who answers: these replicas, and those between them */
    struct smr_base base;      /* what an applier rests on; ops NULL: nothing */
};

/* --- votes ---------------------------------------------------------------------------------------
 */

/* A proposer leads, and is beaten. Returns its ballot. */
static struct wire_ballot beaten(struct scene *scene, enum smr_reads reads)
{
    struct smr_config config = stand_config(REPLICAS);
    config.reads = reads;
    scene->stand = stand_new(&config, smr_paxos_proposer_new(&config), (struct smr_log){0});
    stand_forget(scene->stand);
    struct wire_ballot ballot = campaign_open(scene->stand, 0, 0);
    campaign_nack(scene->stand, 4, ballot, BALLOT(ballot.round, 4));
    stand_forget(scene->stand);
    return ballot;
}

/* ... and leads again, under leases; its opening batch is in slot 2. Returns both ballots. */
struct ballots {
    struct wire_ballot old, now;
};

static struct ballots leads_again(struct scene *scene)
{
    struct ballots ballots = {.old = beaten(scene, SMR_READS_LEASE)};
    ballots.now = campaign_open(scene->stand, ballots.old.round, 1);
    scene->stand->now += WIRE_MS;
    return ballots;
}

static struct wire_message asked(struct wire_ballot ballot)
{
    return FROM(ACCEPTOR, 0, ASKED, .asked = {.ballot = ballot});
}

static void ask_again(struct scene *scene)
{
    struct wire_ballot old = beaten(scene, SMR_READS_INDEX);
    struct wire_ballot now = campaign_ask(scene->stand, old.round, 1);
    scene->late = asked(old);
    scene->right = asked(now);
    scene->last = REPLICAS - 1;
}

static struct wire_message promise(struct wire_ballot ballot)
{
    return FROM(ACCEPTOR, 0, PROMISE,
                .promise = {.ballot = ballot, .from = 2, .through = 1, .last = true},
                .payload = no_bytes());
}

static void prepare_again(struct scene *scene)
{
    struct wire_ballot old = beaten(scene, SMR_READS_INDEX);
    struct wire_ballot now = campaign_prepare(scene->stand, old.round, 1);
    scene->late = promise(old);
    scene->right = promise(now);
    scene->first = 1;
    scene->last = 2;
}

static void propose_again(struct scene *scene)
{
    struct wire_ballot old = beaten(scene, SMR_READS_INDEX);
    struct wire_ballot now = campaign_win(scene->stand, old.round, 1);
    scene->late = FROM(ACCEPTOR, 0, ACCEPTED, .accepted = {.ballot = old, .slot = 2});
    scene->right = FROM(ACCEPTOR, 0, ACCEPTED, .accepted = {.ballot = now, .slot = 2});
    scene->last = 2;
}

static void propose_below_a_promise(struct scene *scene)
{
    struct ballots ballots = leads_again(scene);
    scene->late =
        FROM(ACCEPTOR, 0, NACK, .nack = {.ballot = ballots.old, .promised = BALLOT(99, 4)});
    scene->right =
        FROM(ACCEPTOR, 0, NACK, .nack = {.ballot = ballots.now, .promised = BALLOT(99, 4)});
    scene->first = scene->last = 4;
}

/* --- heartbeats ----------------------------------------------------------------------------------
 */

static uint64_t last_round(const struct scene *scene)
{
    return stand_figure(scene->stand, "proposer.heartbeat_number");
}

static struct wire_message ack(struct wire_ballot ballot, uint64_t round)
{
    return FROM(ACCEPTOR, 0, HEARTBEAT_ACK, .heartbeat_ack = {.ballot = ballot, .round = round});
}

static void confirm_again(struct scene *scene)
{
    struct wire_ballot old = beaten(scene, SMR_READS_INDEX);
    struct wire_ballot now = campaign_open(scene->stand, old.round, 1);
    campaign_read(scene->stand, 1);
    stand_settle(scene->stand);
    scene->late = ack(old, last_round(scene));
    scene->right = ack(now, last_round(scene));
    scene->last = 2;
}

static void beat_in_another_ballot(struct scene *scene)
{
    struct ballots ballots = leads_again(scene);
    scene->late = ack(ballots.old, 1);
    scene->right = ack(ballots.now, last_round(scene));
    scene->last = 2;
}

/* So many rounds of heartbeats are on record: a later one has taken the place of the first. */
static void beat_for_long(struct scene *scene)
{
    enum { ROUNDS = 64, SILENT = 6 };
    struct wire_ballot ballot = leads_again(scene).now;
    uint64_t begin = last_round(scene);
    while (last_round(scene) < begin + ROUNDS) {
        wire_replica up = last_round(scene) + SILENT < begin + ROUNDS ? 2 : 0;
        for (wire_replica i = 0; i <= up; i++)
            campaign_ack(scene->stand, i, ballot, last_round(scene));
        stand_until(scene->stand, WIRE_MESSAGE_HEARTBEAT);
        stand_forget(scene->stand);
    }
    campaign_ack(scene->stand, 0, ballot, begin + ROUNDS);
    scene->late = ack(ballot, begin);
    scene->right = ack(ballot, begin + ROUNDS);
    scene->first = 1;
    scene->last = 2;
}

/* --- handing over --------------------------------------------------------------------------------
 */

/* It leads again, is told to end, and all are ready. */
static struct ballots yields_again(struct scene *scene)
{
    struct ballots ballots = leads_again(scene);
    struct stand *stand = scene->stand;
    stand->role.ops->leave(stand->role.self, stand->now, &stand->out);
    struct wire_message ready = ack(ballots.now, last_round(scene));
    ready.heartbeat_ack.ready = true;
    ready.heartbeat_ack.chosen = 2;
    for (wire_replica i = 0; i < stand->config.replica_count; i++) {
        ready.sender = stand_sender(WIRE_ROLE_ACCEPTOR, i);
        stand_feed(stand, ready);
    }
    stand_settle(stand);
    stand_find(stand, WIRE_MESSAGE_LEASE_OVER);
    return ballots;
}

static void end_the_lease_again(struct scene *scene)
{
    struct ballots ballots = yields_again(scene);
    scene->late = FROM(API, 0, LEASE_OVER, .lease_over = {.ballot = ballots.old});
    scene->right = FROM(API, 0, LEASE_OVER, .lease_over = {.ballot = ballots.now});
}

static void release_again(struct scene *scene)
{
    struct ballots ballots = yields_again(scene);
    stand_feed(scene->stand, FROM(API, 0, LEASE_OVER, .lease_over = {.ballot = ballots.now}));
    stand_find(scene->stand, WIRE_MESSAGE_RELEASE);
    scene->late = FROM(ACCEPTOR, 0, RELEASED, .released = {.ballot = ballots.old, .chosen = 2});
    scene->right = FROM(ACCEPTOR, 0, RELEASED, .released = {.ballot = ballots.now, .chosen = 2});
    scene->last = 2;
}

/* --- births --------------------------------------------------------------------------------------
 */

static struct wire_message known(uint64_t nonce)
{
    return FROM(ACCEPTOR, 0, BIRTH_KNOWN,
                .birth_known = {.nonce = nonce, .recorded = true, .generation = 1, .votes = true});
}

static void show_another_disk(struct scene *scene)
{
    struct smr_config config = stand_config(REPLICAS);
    struct smr_log log = smr_memory_log_new();
    scene->stand = stand_new(&config, smr_group_keeper(&config, log), log);
    scene->late = known(config.self.birth.nonce + 1);
    scene->right = known(config.self.birth.nonce);
    scene->first = 1;
    scene->last = 4;
}

/* --- the applier's -------------------------------------------------------------------------------
 */

static void begin_applier(struct scene *scene)
{
    struct smr_config config = stand_config(3);
    config.checkpointing = smr_checkpointing_default();
    config.timing.flush = WIRE_SECOND;
    scene->base = smr_memory_base_new();
    struct smr_machine machine = counting_machine_new_on(&scene->base);
    scene->stand = stand_new(&config, smr_applier_new(&config, machine), (struct smr_log){0});
}

/* Has the next slot applied, and frozen for a checkpoint. */
static void freeze(struct scene *scene, wire_slot slot)
{
    stand_feed(scene->stand,
               FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = slot}, .payload = batch_of("p")));
    stand_settle(scene->stand);
    stand_feed(scene->stand, FROM(STREAMER, 0, SAVE, .save = {.slot = slot}));
    ck_assert_uint_eq(stand_count(scene->stand, WIRE_MESSAGE_CHECKPOINT), 0);
    ck_assert_uint_eq(stand_find(scene->stand, WIRE_MESSAGE_FLUSH)->flush.slot, slot);
}

/* The checkpoint begins although the log does not answer. */
static void save(struct scene *scene, wire_slot slot)
{
    freeze(scene, slot);
    stand_pass(scene->stand, WIRE_SECOND);
    ck_assert_uint_eq(stand_find(scene->stand, WIRE_MESSAGE_CHECKPOINT)->checkpoint.slot, slot);
}

/* The first one took so long that it was asked for twice, and was made twice. */
static void save_again(struct scene *scene)
{
    begin_applier(scene);
    scene->late = FROM(CHECKPOINTER, 0, CHECKPOINTED, .checkpointed = {.slot = 1});
    scene->right = FROM(CHECKPOINTER, 0, CHECKPOINTED, .checkpointed = {.slot = 2});
    save(scene, 1);
    stand_feed(scene->stand, scene->late);
    save(scene, 2);
}

static void flush_again(struct scene *scene)
{
    begin_applier(scene);
    scene->late = FROM(ACCEPTOR, 0, FLUSHED, .flushed = {.slot = 1});
    scene->right = FROM(ACCEPTOR, 0, FLUSHED, .flushed = {.slot = 2});
    save(scene, 1);
    stand_feed(scene->stand, FROM(CHECKPOINTER, 0, CHECKPOINTED, .checkpointed = {.slot = 1}));
    freeze(scene, 2);
}

static void install_again(struct scene *scene)
{
    begin_applier(scene);
    scene->late = FROM(CHECKPOINTER, 0, INSTALLED, .installed = {.slot = 8});
    scene->right = FROM(CHECKPOINTER, 0, INSTALLED, .installed = {.slot = 9});
    struct wire_message full = scene->late;
    full.installed.outcome = WIRE_FULL;
    stand_feed(scene->stand, FROM(CHECKPOINTER, 0, STAGED, .staged = {.slot = 8}));
    stand_feed(scene->stand, full);
    stand_feed(scene->stand, FROM(CHECKPOINTER, 0, STAGED, .staged = {.slot = 9}));
}

/* --- the API's -----------------------------------------------------------------------------------
 */

static void begin_api(struct scene *scene)
{
    static const struct smr_machine_ops machine = {.describe = counting_machine_describe};
    struct smr_config config = stand_config(3);
    config.allow_admin = true;
    scene->stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    stand_feed(scene->stand, FROM(PROPOSER, 0, LEADERSHIP,
                                  .leadership = {.leading = true, .ballot = BALLOT(3, 0)}));
}

/* A client asks; returns the API's name for that. */
static uint64_t call(struct scene *scene)
{
    struct wire_message m =
        FROM(CLIENT, 0, REQUEST, .request = {.kind = WIRE_CALL_PLAIN}, .payload = text_buf("p"));
    m.client = (struct wire_client){.size = 1, .bytes = "c"};
    stand_feed(scene->stand, m);
    return stand_find(scene->stand, WIRE_MESSAGE_SUBMIT)->submit.tag;
}

static struct wire_message refused(uint64_t tag)
{
    return FROM(PROPOSER, 0, REFUSED, .refused = {.tag = tag, .status = WIRE_STATUS_NOT_LEADER});
}

static void submit_again(struct scene *scene)
{
    begin_api(scene);
    scene->late = refused(call(scene));
    stand_feed(scene->stand, scene->late);
    scene->right = refused(call(scene));
}

static struct wire_message result(uint64_t tag)
{
    return FROM(APPLIER, 0, RESULT, .result = {.tag = tag}, .payload = text_buf("done"));
}

static void have_applied_again(struct scene *scene)
{
    begin_api(scene);
    uint64_t tag = call(scene);
    scene->late = result(tag);
    stand_feed(scene->stand, refused(tag));
    scene->right = result(call(scene));
}

static struct wire_message done(struct scene *scene)
{
    struct wire_message m =
        FROM(CLIENT, 0, ADMIN, .admin = {.tag = 1, .action = WIRE_ADMIN_STEP_DOWN});
    m.client = (struct wire_client){.size = 1, .bytes = "c"};
    stand_feed(scene->stand, m);
    uint64_t tag = stand_find(scene->stand, WIRE_MESSAGE_ADMIN)->admin.tag;
    return FROM(PROPOSER, 0, ADMIN_DONE, .admin_done = {.tag = tag});
}

static void order_again(struct scene *scene)
{
    begin_api(scene);
    scene->late = done(scene);
    stand_until(scene->stand, WIRE_MESSAGE_ADMIN_DONE); /* it took too long */
    scene->right = done(scene);
}

/* --- chains: the epoch is 2 ----------------------------------------------------------------------
 */

static struct wire_message held(uint64_t epoch)
{
    return FROM(ACCEPTOR, 0, PROMISE,
                .promise = {.ballot = BALLOT(epoch, 1), .from = 1, .last = true},
                .payload = no_bytes());
}

static void adopt_again(struct scene *scene)
{
    scene->stand = members_joined(true);
    scene->late = held(1);
    scene->right = held(2);
}

static struct wire_message stored(uint64_t epoch)
{
    return FROM(ACCEPTOR, 0, STORED, .stored = {.ballot = BALLOT(epoch, 1), .slot = 1},
                .payload = batch_of("x"));
}

static void pass_again(struct scene *scene)
{
    scene->stand = members_tail(true);
    scene->late = stored(1);
    scene->right = stored(2);
}

static void store_again(struct scene *scene)
{
    scene->stand = members_head(1, 1);
    members_hold(scene->stand, 0, no_bytes());
    members_order(scene->stand, 1);
    scene->late = FROM(ACCEPTOR, 0, ACCEPTED, .accepted = {.ballot = BALLOT(1, 0), .slot = 1});
    scene->right = FROM(ACCEPTOR, 0, ACCEPTED, .accepted = {.ballot = BALLOT(2, 0), .slot = 1});
}

/* Of a head, with a slot to pass on. */
static void link_again(struct scene *scene)
{
    scene->stand = members_head(1, 2);
    members_hold(scene->stand, 0, no_bytes());
    members_order(scene->stand, 1);
    members_store(scene->stand, 1);
    scene->late = FROM(ACCEPTOR, 0, LINKED, .linked = {.ballot = BALLOT(1, 0), .from = 1});
    scene->right = FROM(ACCEPTOR, 0, LINKED, .linked = {.ballot = BALLOT(2, 0), .from = 1});
}

/* A read of what that slot writes has the tail asked. */
static struct wire_message told(struct scene *scene, uint64_t tag)
{
    campaign_read(scene->stand, tag);
    stand_settle(scene->stand);
    uint64_t round = stand_find(scene->stand, WIRE_MESSAGE_TAIL_ASK)->tail_ask.round;
    return FROM(ACCEPTOR, 0, TAIL_TELL,
                .tail_tell = {.ballot = BALLOT(2, 0), .from = 1, .round = round});
}

static void ask_the_tail_again(struct scene *scene)
{
    link_again(scene);
    scene->late = told(scene, 1);
    stand_feed(scene->stand, scene->late); /* it has no payload */
    scene->right = told(scene, 2);
}

static struct wire_message told_by_the_leader(struct scene *scene, uint64_t tag)
{
    campaign_read(scene->stand, tag);
    stand_settle(scene->stand);
    uint64_t round = stand_find(scene->stand, WIRE_MESSAGE_INDEX_ASK)->index_ask.round;
    return FROM(ACCEPTOR, 0, INDEX_TELL,
                .index_tell = {.ballot = BALLOT(3, 1), .round = round, .lent = WIRE_MS});
}

/* A follower, for reads that wait there. */
static void ask_the_leader_again(struct scene *scene)
{
    struct smr_config config = stand_config(REPLICAS);
    config.reads = SMR_READS_SPREAD;
    scene->stand = stand_new(&config, smr_paxos_proposer_new(&config), (struct smr_log){0});
    campaign_heard(scene->stand, BALLOT(3, 1), 3);
    scene->late = told_by_the_leader(scene, 1);
    stand_feed(scene->stand, scene->late); /* it has no payload */
    scene->right = told_by_the_leader(scene, 2);
}

/* So many questions to the managers are on record; its lease is over. */
static void ask_the_managers_for_long(struct scene *scene)
{
    enum { PULSES = 64 };
    scene->stand = members_tail(true);
    const struct wire_chain chain = members_two(scene->stand->config.self.birth, true);
    struct wire_chain_answer answer = {.term = 1, .chain = chain};
    struct wire_writer out = {0};
    uint64_t number = 0;
    for (int i = 0; i <= PULSES; i++) {
        stand_forget(scene->stand);
        stand_until(scene->stand, WIRE_MESSAGE_PULSE);
        number = stand_find(scene->stand, WIRE_MESSAGE_PULSE)->pulse.number;
        stand_feed(scene->stand, FROM(ACCEPTOR, 0, HEARD, .heard = {.fit = true}));
    }
    wire_chain_answer_encode(&answer, &out);
    scene->right =
        FROM(COURIER, 0, VIEW, .view = {.number = number}, .payload = wire_writer_take(&out));
    wire_writer_free(&out);
    scene->late = scene->right;
    scene->late.view.number = number - PULSES;
    buf_ref(scene->late.payload);
}

/* --- all of them ---------------------------------------------------------------------------------
 */

static const struct {
    enum wire_type type;
    void (*begin)(struct scene *scene);
} answers[] = {
    {WIRE_MESSAGE_ASKED, ask_again},
    {WIRE_MESSAGE_PROMISE, prepare_again},
    {WIRE_MESSAGE_ACCEPTED, propose_again},
    {WIRE_MESSAGE_HEARTBEAT_ACK, confirm_again},
    {WIRE_MESSAGE_HEARTBEAT_ACK, beat_in_another_ballot},
    {WIRE_MESSAGE_RELEASED, release_again},
    /* From here on one answer is enough. */
    {WIRE_MESSAGE_HEARTBEAT_ACK, beat_for_long},
    {WIRE_MESSAGE_NACK, propose_below_a_promise},
    {WIRE_MESSAGE_LEASE_OVER, end_the_lease_again},
    {WIRE_MESSAGE_BIRTH_KNOWN, show_another_disk},
    {WIRE_MESSAGE_CHECKPOINTED, save_again},
    {WIRE_MESSAGE_FLUSHED, flush_again},
    {WIRE_MESSAGE_INSTALLED, install_again},
    {WIRE_MESSAGE_REFUSED, submit_again},
    {WIRE_MESSAGE_RESULT, have_applied_again},
    {WIRE_MESSAGE_ADMIN_DONE, order_again},
    {WIRE_MESSAGE_PROMISE, adopt_again},
    {WIRE_MESSAGE_STORED, pass_again},
    {WIRE_MESSAGE_ACCEPTED, store_again},
    {WIRE_MESSAGE_LINKED, link_again},
    {WIRE_MESSAGE_TAIL_TELL, ask_the_tail_again},
    {WIRE_MESSAGE_VIEW, ask_the_managers_for_long},
    {WIRE_MESSAGE_INDEX_TELL, ask_the_leader_again},
};
enum { COUNTED = 6, ANSWERS = sizeof answers / sizeof answers[0] };

static void begin(struct scene *scene, int row)
{
    *scene = (struct scene){0};
    answers[row].begin(scene);
    ck_assert_int_eq(scene->late.type, answers[row].type);
    ck_assert_int_eq(scene->right.type, answers[row].type);
    stand_settle(scene->stand);
    stand_forget(scene->stand);
}

static void end(struct scene *scene)
{
    wire_message_clear(&scene->late);
    wire_message_clear(&scene->right);
    stand_free(scene->stand);
    if (scene->base.ops != NULL)
        smr_memory_base_free(&scene->base);
}

/* These replicas and those between them say so, and the role settles, as in a shell. */
static void give(const struct scene *scene, struct wire_message answer, wire_replica first,
                 wire_replica last)
{
    for (wire_replica i = first; i <= last; i++) {
        answer.sender = stand_sender(answer.sender.role, i);
        buf_ref(answer.payload);
        stand_feed(scene->stand, answer);
    }
    stand_settle(scene->stand);
}

static void assert_something(const struct scene *scene)
{
    ck_assert_uint_gt(scene->stand->out.count, scene->stand->seen);
}

TEST_CASE("void_answers", "void_answers");

TEST_LOOP(test_answer_to_the_question_before_changes_nothing, 0, ANSWERS)
{
    struct scene scene;
    begin(&scene, _i);
    give(&scene, scene.late, scene.first, scene.last);
    stand_nothing(scene.stand);
    give(&scene, scene.right, scene.first, scene.last);
    assert_something(&scene);
    end(&scene);
}

/* Of five replicas the first three answer; then it is heard that the second one has another disk.
 */
TEST_LOOP(test_answer_of_a_disk_that_is_gone_is_not_counted, 0, COUNTED)
{
    struct scene scene;
    begin(&scene, _i);
    give(&scene, scene.right, scene.first, 1);
    struct wire_message news = asked((struct wire_ballot){0});
    news.sender = stand_sender(WIRE_ROLE_ACCEPTOR, 4);
    news.asked.births.of[1] = 2;
    stand_feed(scene.stand, news);
    give(&scene, scene.right, 1, 2); /* the old one once more */
    stand_nothing(scene.stand);
    give(&scene, scene.right, 3, 3);
    assert_something(&scene);
    end(&scene);
}

/* What becomes of such a message when it comes late. */
enum lateness {
    NOT_SAID,
    TRIED_HERE,      /* it answers a question that a replica may have put before */
    TRIED_ELSEWHERE, /* likewise, where the questions are: test_snapshot.c, chain/test_forwarder.c,
                      * raft/test_proposer.c, quepaxa/test_proposer.c */
    ALWAYS_TRUE,     /* as true whenever it comes */
    TO_CLIENTS,
    NO_ANSWER, /* a question, or news */
};

static const enum lateness lateness[WIRE_MESSAGE_END] = {
    [WIRE_MESSAGE_ASKED] = TRIED_HERE,
    [WIRE_MESSAGE_PROMISE] = TRIED_HERE,
    [WIRE_MESSAGE_ACCEPTED] = TRIED_HERE,
    [WIRE_MESSAGE_NACK] = TRIED_HERE,
    [WIRE_MESSAGE_HEARTBEAT_ACK] = TRIED_HERE,
    [WIRE_MESSAGE_LEASE_OVER] = TRIED_HERE,
    [WIRE_MESSAGE_RELEASED] = TRIED_HERE,
    [WIRE_MESSAGE_BIRTH_KNOWN] = TRIED_HERE,
    [WIRE_MESSAGE_CHECKPOINTED] = TRIED_HERE,
    [WIRE_MESSAGE_FLUSHED] = TRIED_HERE,
    [WIRE_MESSAGE_INSTALLED] = TRIED_HERE,
    [WIRE_MESSAGE_REFUSED] = TRIED_HERE,
    [WIRE_MESSAGE_RESULT] = TRIED_HERE,
    [WIRE_MESSAGE_ADMIN_DONE] = TRIED_HERE,
    [WIRE_MESSAGE_STORED] = TRIED_HERE,
    [WIRE_MESSAGE_LINKED] = TRIED_HERE,
    [WIRE_MESSAGE_TAIL_TELL] = TRIED_HERE,
    [WIRE_MESSAGE_VIEW] = TRIED_HERE,
    [WIRE_MESSAGE_INDEX_TELL] = TRIED_HERE,
    [WIRE_MESSAGE_VOTE] = TRIED_ELSEWHERE,
    [WIRE_MESSAGE_APPENDED] = TRIED_ELSEWHERE,
    [WIRE_MESSAGE_RECORDED] = TRIED_ELSEWHERE,
    [WIRE_MESSAGE_HIGHEST] = TRIED_ELSEWHERE,
    [WIRE_MESSAGE_SNAPSHOT] = TRIED_ELSEWHERE,
    [WIRE_MESSAGE_SNAPSHOT_DENIED] = TRIED_ELSEWHERE,
    [WIRE_MESSAGE_INSTALL] = TRIED_ELSEWHERE,
    [WIRE_MESSAGE_GREETED] = TRIED_ELSEWHERE,
    [WIRE_MESSAGE_LAST] = ALWAYS_TRUE,
    [WIRE_MESSAGE_HEARD] = ALWAYS_TRUE,
    [WIRE_MESSAGE_ROOM] = ALWAYS_TRUE,
    [WIRE_MESSAGE_LEARNED] = ALWAYS_TRUE,
    [WIRE_MESSAGE_FEATURES] = ALWAYS_TRUE,
    [WIRE_MESSAGE_TAKEN] = ALWAYS_TRUE,
    [WIRE_MESSAGE_ELECTORATE] = ALWAYS_TRUE,
    [WIRE_MESSAGE_PLAN] = TRIED_ELSEWHERE,      /* test_electorate.c */
    [WIRE_MESSAGE_COMPARED] = TRIED_ELSEWHERE,  /* test_compare.c */
    [WIRE_MESSAGE_SOUNDNESS] = TRIED_ELSEWHERE, /* test_doubt.c */
    [WIRE_MESSAGE_PONG] = TRIED_ELSEWHERE,      /* test_lag.c */
    [WIRE_MESSAGE_ALIVE] = TRIED_ELSEWHERE,     /* test_links.c */
    [WIRE_MESSAGE_FORWARDED] = TO_CLIENTS,
    [WIRE_MESSAGE_LOG] = TO_CLIENTS,
    [WIRE_MESSAGE_LOG_ASK] = NO_ANSWER,
    [WIRE_MESSAGE_RESTORING] = NO_ANSWER,
    [WIRE_MESSAGE_FORWARD] = NO_ANSWER,
    [WIRE_MESSAGE_MEASURE] = NO_ANSWER,
    [WIRE_MESSAGE_PING] = NO_ANSWER,
    [WIRE_MESSAGE_COMPARE] = NO_ANSWER,
    [WIRE_MESSAGE_DIGEST] = NO_ANSWER,
    [WIRE_MESSAGE_CONSULT] = NO_ANSWER,
    [WIRE_MESSAGE_REPLY] = TO_CLIENTS,
    [WIRE_MESSAGE_STATUS] = TO_CLIENTS,
    [WIRE_MESSAGE_NONE] = NO_ANSWER,
    [WIRE_MESSAGE_ASK] = NO_ANSWER,
    [WIRE_MESSAGE_ASK_VOTE] = NO_ANSWER,
    [WIRE_MESSAGE_REQUEST_VOTE] = NO_ANSWER,
    [WIRE_MESSAGE_APPEND] = NO_ANSWER,
    [WIRE_MESSAGE_RECORD] = NO_ANSWER,
    [WIRE_MESSAGE_DECIDED] = NO_ANSWER,
    [WIRE_MESSAGE_BARRIER] = NO_ANSWER,
    [WIRE_MESSAGE_PREPARE] = NO_ANSWER,
    [WIRE_MESSAGE_ACCEPT] = NO_ANSWER,
    [WIRE_MESSAGE_HAND] = NO_ANSWER,
    [WIRE_MESSAGE_HEARTBEAT] = NO_ANSWER,
    [WIRE_MESSAGE_FILL] = NO_ANSWER,
    [WIRE_MESSAGE_CHOOSE] = NO_ANSWER,
    [WIRE_MESSAGE_RELEASE] = NO_ANSWER,
    [WIRE_MESSAGE_SUCCEED] = NO_ANSWER,
    [WIRE_MESSAGE_ATTACH] = NO_ANSWER,
    [WIRE_MESSAGE_CATCH_UP] = NO_ANSWER,
    [WIRE_MESSAGE_LEARN] = NO_ANSWER,
    [WIRE_MESSAGE_CHOSEN] = NO_ANSWER,
    [WIRE_MESSAGE_APPLIED] = NO_ANSWER,
    [WIRE_MESSAGE_CHECKPOINT] = NO_ANSWER,
    [WIRE_MESSAGE_READ_AT] = NO_ANSWER,
    [WIRE_MESSAGE_SUBMIT] = NO_ANSWER,
    [WIRE_MESSAGE_READ] = NO_ANSWER,
    [WIRE_MESSAGE_LEADERSHIP] = NO_ANSWER,
    [WIRE_MESSAGE_REQUEST] = NO_ANSWER,
    [WIRE_MESSAGE_STATUS_ASK] = NO_ANSWER,
    [WIRE_MESSAGE_ADMIN] = NO_ANSWER,
    [WIRE_MESSAGE_BIRTH] = NO_ANSWER,
    [WIRE_MESSAGE_FETCH] = NO_ANSWER,
    [WIRE_MESSAGE_SNAPSHOT_ASK] = NO_ANSWER,
    [WIRE_MESSAGE_STREAMING] = NO_ANSWER,
    [WIRE_MESSAGE_STAGED] = NO_ANSWER,
    [WIRE_MESSAGE_PRESSURE] = NO_ANSWER,
    [WIRE_MESSAGE_SKIPPED] = NO_ANSWER,
    [WIRE_MESSAGE_LINK] = NO_ANSWER,
    [WIRE_MESSAGE_TAIL_ASK] = NO_ANSWER,
    [WIRE_MESSAGE_INDEX_ASK] = NO_ANSWER,
    [WIRE_MESSAGE_PULSE] = NO_ANSWER,
    [WIRE_MESSAGE_GREET] = NO_ANSWER,
    [WIRE_MESSAGE_FLUSH] = NO_ANSWER,
    [WIRE_MESSAGE_SAVE] = NO_ANSWER,
    [WIRE_MESSAGE_HERE] = NO_ANSWER, /* no role sees it */
    [WIRE_MESSAGE_LEASE] = NO_ANSWER,
    [WIRE_MESSAGE_FEATURES_ASK] = NO_ANSWER,
    [WIRE_MESSAGE_CHORE] = NO_ANSWER,
    [WIRE_MESSAGE_PREFERRED] = NO_ANSWER,
    [WIRE_MESSAGE_CONDUCT] = NO_ANSWER,
    [WIRE_MESSAGE_PART] = NO_ANSWER,
    [WIRE_MESSAGE_DIVISION] = NO_ANSWER,
    [WIRE_MESSAGE_TOPOLOGY] = NO_ANSWER,
    [WIRE_MESSAGE_PARK] = NO_ANSWER,
    [WIRE_MESSAGE_WOKEN] = TRIED_ELSEWHERE, /* test_watch.c */
    [WIRE_MESSAGE_CONDUCTED] = TRIED_ELSEWHERE,
    [WIRE_MESSAGE_ORDERED] = TRIED_ELSEWHERE,
};

TEST(test_every_answer_is_tried_late)
{
    for (enum wire_type type = WIRE_MESSAGE_NONE; type < WIRE_MESSAGE_END; type++) {
        bool tried = false;
        for (size_t i = 0; i < ANSWERS; i++)
            tried |= answers[i].type == type;
        ck_assert_msg(lateness[type] != NOT_SAID, "%s: say here what it is", wire_type_text(type));
        ck_assert_msg(tried == (lateness[type] == TRIED_HERE), "%s", wire_type_text(type));
    }
}
