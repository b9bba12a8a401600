/* A mover between two real machines and made-up managers. Every call takes a millisecond. */
#include "server/coordinator/mover.h"
#include "tests/unit/server/two_machines.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"
#include "wire/base/figures.h"

enum { TURNS_MAX = 3000 }; /* of a test */

static int turns;
static struct caller caller;
static struct mover *mover;
static struct smr_out out;
static wire_time now;
static struct wire_errand errand;         /* of the managers */
static int reports[2];                    /* MOVED, by whether the target owns the slots */
static enum wire_status refusals[SIDES];  /* of commands, at each partition */
static enum wire_status refusal_of_renew; /* likewise */
static bool are_managers_down;
static struct wire_fences fenced; /* of the last FENCED */
static int fence_reports;         /* how many came */
static int calls[SIDES];          /* that each got */
static void (*meanwhile)(void);   /* clients do that before each call; or NULL */
static int next_key;              /* that they write */

static void start_mover(uint32_t partition)
{
    static const char *const managers[] = {"m:1"};
    const struct smr_config config = {.self = {.cluster = 7, .group = partition}};
    caller_init(&caller, &(struct client_core_config){.managers = managers, .manager_count = 1},
                WIRE_ROLE_GROUP);
    mover = mover_new(&config, &caller);
    mover_lead(mover, now, true);
}

static void stop_mover(void)
{
    mover_free(&mover);
    caller_free(&caller);
    smr_out_free(&out);
}

static void setup(void)
{
    two_setup();
    now = WIRE_SECOND;
    errand = (struct wire_errand){.is_due = true};
    reports[false] = reports[true] = calls[SOURCE] = calls[TARGET] = next_key = turns = 0;
    refusals[SOURCE] = refusals[TARGET] = refusal_of_renew = WIRE_STATUS_OK;
    meanwhile = NULL;
    are_managers_down = false;
    fence_reports = 0;
    two_put(SOURCE, two_key(true, 0), "v");
    start_mover(TARGET);
}

static void teardown(void)
{
    stop_mover();
    two_teardown();
}

/* --- the world -------------------------------------------------------------------------------- */

static void answer_managers(struct span body, struct wire_writer *answer)
{
    static struct wire_map_server servers[SIDES] = {{.address = "s0:1"}, {.address = "s1:1"}};
    const struct wire_map map = {
        .cluster = 7, .server_rf = 1, .server_count = SIDES, .servers = servers};
    struct wire_shape_call call;
    if (wire_shape_call_decode(body, &call) != WIRE_OK || call.op == WIRE_SHAPE_GET) {
        wire_map_answer_encode(WIRE_MAP_OK, &map, answer);
        return;
    }
    if (call.op == WIRE_SHAPE_CLAIM && errand.is_due)
        errand = (struct wire_errand){.migration = {1, SOURCE, TARGET, two_moving()},
                                      .is_wanted = true,
                                      .rate_mb = errand.rate_mb};
    if (call.op == WIRE_SHAPE_MOVED && call.id == errand.migration.id) {
        reports[call.is_owned]++;
        errand = (struct wire_errand){0};
    }
    if (call.op == WIRE_SHAPE_FENCED) {
        fenced = call.fences;
        fence_reports++;
        errand.must_fence = !wire_fences_cover(&fenced, &errand.fences);
    }
    wire_errand_answer_encode(&(struct wire_shape_answer){0}, &errand, answer);
    wire_shape_call_free(&call);
}

static enum wire_status answer_partition(int side, const struct wire_message *request,
                                         struct wire_writer *answer)
{
    if (request->request.kind == WIRE_CALL_TOPOLOGY) /* of the client core, not of the mover */
        return WIRE_STATUS_MALFORMED;
    calls[side]++;
    if (request->request.kind == WIRE_CALL_OPEN)
        return WIRE_STATUS_OK;
    if (request->request.kind != WIRE_CALL_READ && refusals[side] != WIRE_STATUS_OK)
        return refusals[side];
    struct wire_kv_call call;
    if (wire_kv_call_decode(buf_span(request->payload), &call) == WIRE_OK &&
        call.needs == WIRE_FEATURE_WAITS && refusal_of_renew != WIRE_STATUS_OK)
        return refusal_of_renew;
    if (meanwhile != NULL)
        meanwhile();
    enum wire_status status = two_send(side, buf_span(request->payload));
    wire_write_raw(answer, wire_writer_span(&sides[side].answer));
    return status;
}

static void pass(wire_time time)
{
    for (int i = 0; i < SIDES; i++)
        sides[i].moment.log_time_ms += (uint64_t)((now + time) / WIRE_MS - now / WIRE_MS);
    now += time;
}

static void answer(const struct wire_message *request)
{
    struct wire_writer body = {0};
    uint32_t group = request->sender.group;
    struct wire_message m = {
        .type = WIRE_MESSAGE_REPLY,
        .sender = {.role = WIRE_ROLE_API, .cluster = request->sender.cluster, .group = group},
        .reply = {.tag = request->request.tag, .ballot.round = 1}};
    pass(WIRE_MS);
    if (group == WIRE_GROUP_MANAGERS && are_managers_down)
        return;
    m.reply.session = request->request.kind == WIRE_CALL_OPEN ? 5 : 0;
    if (group == WIRE_GROUP_MANAGERS)
        answer_managers(buf_span(request->payload), &body);
    else
        m.reply.status = (uint8_t)answer_partition((int)group, request, &body);
    m.payload = buf_copy(wire_writer_span(&body));
    caller_receive(&caller, now, (struct client_endpoint){group, 0}, &m);
    wire_message_clear(&m);
    wire_writer_free(&body);
}

/* Answers the calls that the mover makes now, or waits until it makes some. */
static void turn(void)
{
    struct client_done done;
    if (++turns > TURNS_MAX)
        ck_abort_msg("the mover comes to no end");
    caller_wake(&caller, now);
    mover_pump(mover, now);
    while (caller_next(&caller, &done, &out)) {
        ck_assert(mover_hear(mover, now, &done));
        mover_pump(mover, now);
    }
    wire_time due = caller_deadline(&caller);
    due = mover_deadline(mover) < due ? mover_deadline(mover) : due;
    if (out.count == 0 && due > now)
        pass(due - now);
    for (size_t i = 0; i < out.count; i++)
        answer(&out.effects[i].message);
    smr_out_free(&out);
}

/* Until a move is reported, for so long at most. Returns how long it took. */
static wire_time run(wire_time time)
{
    wire_time since = now;
    int reported = reports[false] + reports[true];
    while (now < since + time && reports[false] + reports[true] == reported)
        turn();
    return now - since;
}

static void run_until_offered(void)
{
    while (two_store(SOURCE)->share.now.phase != WIRE_PHASE_OFFERS)
        turn();
}

static void assert_waits(const char *why)
{
    struct wire_writer figures = {0};
    mover_figures(mover, 0, &figures);
    ck_assert_msg(wire_figure_says(wire_writer_span(&figures), "mover.waits", why), "not: %s", why);
    wire_writer_free(&figures);
}

static void assert_moved(void)
{
    run(60 * WIRE_SECOND);
    ck_assert(reports[true] == 1 && reports[false] == 0);
    ck_assert_uint_eq(two_figure(TARGET, "kv.records"), two_store(SOURCE)->records);
    ck_assert_uint_eq(two_figure(SOURCE, "kv.records"), 0);
}

/* --- tests ------------------------------------------------------------------------------------ */

TEST_CASE("mover", "mover", .setup = setup, .teardown = teardown, .timeout_s = 120);

TEST(test_mover_without_an_errand_calls_no_partition)
{
    errand.is_due = false;
    run(30 * WIRE_SECOND);
    ck_assert_int_eq(calls[SOURCE] + calls[TARGET], 0);
    mover_lead(mover, now, false);
    ck_assert(mover_deadline(mover) == WIRE_NEVER);
}

TEST(test_mover_reports_fences_only_once_they_are_logged)
{
    errand = (struct wire_errand){.must_fence = true, .fences.below[5] = 2};
    refusals[TARGET] = WIRE_STATUS_BUSY;
    run(10 * WIRE_SECOND);
    ck_assert_int_eq(fence_reports, 0);
    refusals[TARGET] = WIRE_STATUS_OK;
    run(10 * WIRE_SECOND);
    ck_assert(fence_reports == 1 && fenced.below[5] == 2);
    ck_assert_uint_eq(two_store(TARGET)->deals.fences.below[5], 2);
}

TEST(test_mover_trusts_only_a_later_word_that_a_partition_is_empty)
{
    errand = (struct wire_errand){0};
    wire_partitions_add(&errand.empty, 5);
    run(WIRE_SECOND / 2);
    wire_time locked = now;
    ck_assert(!mover_knows_empty(mover, 5, locked));
    run(3 * WIRE_SECOND);
    ck_assert(mover_knows_empty(mover, 5, locked) && !mover_knows_empty(mover, 4, locked));
}

TEST(test_mover_calls_no_partition_whose_incarnation_its_shape_lacks)
{
    errand = (struct wire_errand){.migration = {1, SOURCE, TARGET, two_moving()},
                                  .is_wanted = true,
                                  .fences.below[SOURCE] = 1};
    run(5 * WIRE_SECOND);
    ck_assert_int_eq(calls[SOURCE], 0);
    errand.fences.below[SOURCE] = 0;
    assert_moved();
}

static void write_one(void)
{
    two_put(SOURCE, two_key(true, next_key++), "v");
}

/* It dies after _i turns. */
TEST_LOOP(test_next_mover_goes_on_wherever_one_dies, 0, 24)
{
    meanwhile = write_one;
    mover_bound_pages(mover, 100);
    for (int i = 0; i < _i && reports[true] == 0; i++)
        turn();
    ck_assert(_i < 23 || reports[true] == 1); /* so every step was met */
    stop_mover();
    start_mover(TARGET);
    assert_moved();
}

static void write_many(void)
{
    for (int i = 0; i < WIRE_MOVE_PAGE_COUNT && two_store(SOURCE)->share.held_until_ms == 0; i++)
        two_put(SOURCE, two_key(true, next_key++ % 5000), "v");
}

TEST(test_move_ends_although_clients_write_faster_than_it_copies)
{
    meanwhile = write_many;
    while (reports[true] == 0 && calls[SOURCE] < 200)
        turn();
    ck_assert_int_eq(reports[true], 1);
}

TEST(test_walk_keeps_to_the_rate)
{
    static char value[10000];
    memset(value, 'v', sizeof value - 1);
    for (int i = 0; i < 3 * 1024 * 1024 / (int)sizeof value; i++)
        two_put(SOURCE, two_key(true, i), value);
    errand.rate_mb = 1;
    run(WIRE_SECOND);
    uint64_t percent =
        100 * two_figure(TARGET, "move.read_bytes") / two_figure(TARGET, "move.total_bytes");
    ck_assert(percent >= 30 && percent <= 36);
    wire_time rest = run(60 * WIRE_SECOND);
    ck_assert(reports[true] == 1 && rest > 1900 * WIRE_MS && rest < 2100 * WIRE_MS);
}

TEST_LOOP(test_mover_says_why_it_waits_and_goes_on, 0, 4)
{
    static const struct {
        int side;
        enum wire_status status;
        const char *why;
    } cases[] = {
        {TARGET, WIRE_STATUS_FULL, "the target has no room on its disks"},
        {TARGET, WIRE_STATUS_NOT_LEADER, "the target does not answer"},
        {SOURCE, WIRE_STATUS_NOT_LEADER, "the source does not answer"},
        {SOURCE, WIRE_STATUS_MALFORMED, "a replica of the source is down or of an older version"},
    };
    run_until_offered();
    refusals[cases[_i].side] = cases[_i].status;
    run(10 * WIRE_SECOND);
    assert_waits(cases[_i].why);
    ck_assert_int_eq(two_put(SOURCE, two_key(true, 1), "v"), WIRE_STATUS_OK);
    refusals[cases[_i].side] = WIRE_STATUS_OK;
    assert_moved();
    turn();
    assert_waits("nothing");
}

TEST(test_stuck_deal_holds_up_the_move_and_no_client)
{
    two_try(1, two_key(true, 0));
    run(2 * WIRE_SECOND);
    for (int i = 0; i < 30; i++) {
        ck_assert_int_eq(two_put(SOURCE, two_key(true, 1), "v"), WIRE_STATUS_OK);
        turn();
    }
    assert_waits("an unfinished command over several partitions keeps a key");
    two_end(1);
    assert_moved();
    ck_assert_str_eq(two_get(TARGET, two_key(true, 0)), "dealt");
}

/* Clients could not learn the new owner. */
TEST(test_slots_stay_at_the_source_while_the_managers_are_down)
{
    run_until_offered();
    are_managers_down = true;
    pass(WIRE_SECOND);
    run(10 * WIRE_SECOND);
    assert_waits("the managers do not answer");
    ck_assert_int_eq(two_put(SOURCE, two_key(true, 1), "v"), WIRE_STATUS_OK);
    are_managers_down = false;
    assert_moved();
}

static void copy_and_stall(void)
{
    two_try(1, two_key(true, 0));
    run(2 * WIRE_SECOND);
    ck_assert_uint_eq(two_store(TARGET)->records, 1);
    errand.is_wanted = false;
}

static void assert_dropped(void)
{
    ck_assert(reports[true] == 0 && reports[false] == 1);
    ck_assert(two_store(SOURCE)->share.now.phase == WIRE_PHASE_NONE);
    two_chore(TARGET);
    ck_assert(two_store(TARGET)->records == 0 && two_figure(SOURCE, "kv.records") == 1);
}

TEST(test_move_that_is_not_wanted_is_dropped)
{
    copy_and_stall();
    run(5 * WIRE_SECOND);
    assert_dropped();
}

TEST(test_source_drops_the_move_of_a_target_that_is_down)
{
    copy_and_stall();
    stop_mover();
    start_mover(SOURCE);
    run(5 * WIRE_SECOND);
    stop_mover();
    start_mover(TARGET);
    mover_note_taking(mover, 1);
    run(5 * WIRE_SECOND);
    assert_dropped();
}

TEST(test_slots_that_are_given_arrive_although_the_wish_has_changed)
{
    while (two_store(SOURCE)->share.now.phase != WIRE_PHASE_GAVE)
        turn();
    errand.is_wanted = false;
    stop_mover();
    start_mover(SOURCE);
    run(5 * WIRE_SECOND);
    stop_mover();
    start_mover(TARGET);
    mover_note_taking(mover, 1);
    assert_moved();
}

/* Pairs were copied, and most expire at the source during the target's outage of 20 s. A
 * transaction has held up the hand-over until then. */
static void copy_before_an_outage(void)
{
    for (int i = 1; i <= 30; i++)
        two_effect(SOURCE, (struct wire_effect){WIRE_EFFECT_PUT, two_key(true, i), span_text("v"),
                                                .life = 1000 * (uint64_t)i});
    two_try(1, two_key(true, 0));
    run(2 * WIRE_SECOND);
    sides[SOURCE].moment.log_time_ms += 20000;
    two_end(1);
}

/* The next mover dies after _i turns. */
TEST_LOOP(test_move_goes_on_after_an_outage_of_the_target, 0, 24)
{
    copy_before_an_outage();
    stop_mover();
    start_mover(TARGET);
    mover_bound_pages(mover, 200);
    for (int i = 0; i < _i && two_store(TARGET)->share.now.phase != WIRE_PHASE_TOOK; i++)
        turn();
    stop_mover();
    start_mover(TARGET);
    ck_assert_int_lt(run(60 * WIRE_SECOND), WIRE_SECOND); /* so OWN has not waited */
    ck_assert(reports[true] == 1 && reports[false] == 0);
    ck_assert_str_eq(two_get(TARGET, two_key(true, 21)), "absent");
    ck_assert_str_eq(two_get(TARGET, two_key(true, 25)), "v");
}

/* Nothing changes at the source, so only the new mover's own page tells it of the outage. */
TEST(test_new_mover_finds_out_how_long_own_would_wait)
{
    two_effect(SOURCE, (struct wire_effect){WIRE_EFFECT_PUT, two_key(true, 1), span_text("v"),
                                            .life = 900});
    while (!two_store(TARGET)->share.now.bookmark.has_walked)
        turn();
    stop_mover();
    sides[SOURCE].moment.log_time_ms += 20000;
    two_put(SOURCE, two_key(false, 0), "time passes");
    start_mover(TARGET);
    ck_assert_int_lt(run(60 * WIRE_SECOND), WIRE_SECOND);
    ck_assert_int_eq(reports[true], 1);
}

TEST(test_mover_aborts_a_move_whose_renewal_stands_still)
{
    copy_before_an_outage();
    two_restart_without_index(SOURCE);
    run(90 * WIRE_SECOND);
    ck_assert(reports[true] == 0 && reports[false] == 1);
}

TEST(test_mover_rests_while_a_restarted_source_lists_its_expiries)
{
    copy_before_an_outage();
    two_restart_without_index(SOURCE);
    calls[SOURCE] = 0;
    run(3 * WIRE_SECOND);
    ck_assert(reports[true] + reports[false] == 0 && calls[SOURCE] < 30);
    ck_assert_uint_eq(two_store(SOURCE)->share.held_until_ms, 0);
    two_chore(SOURCE);
    ck_assert_int_lt(run(60 * WIRE_SECOND), WIRE_SECOND);
    ck_assert_int_eq(reports[true], 1);
}

/* A replica of the target is of an older version, or down since the upgrade. */
TEST_LOOP(test_move_without_a_renewal_begins_anew_rather_than_leave_the_slots_without_owner, 0, 2)
{
    refusal_of_renew = _i == 0 ? WIRE_STATUS_MALFORMED : WIRE_STATUS_BUSY;
    copy_before_an_outage();
    run(10 * WIRE_SECOND);
    ck_assert(reports[true] == 0 && reports[false] == 1);
    ck_assert(two_store(SOURCE)->share.owns_all);
}
