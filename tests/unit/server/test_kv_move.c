/* The steps of a move at two machines, in the right order and in wrong ones. */
#include <stdio.h>
#include "server/machine/kv_reach.h"
#include "tests/unit/server/two_machines.h"
#include "tests/unit/support/test.h"
#include "wire/kv/fill.h"
#include "wire/log/feature.h"

#define MOVES two_key(true, 0)
#define STAYS two_key(false, 0)

static uint64_t id;                    /* of the move at hand */
static struct wire_share shown[SIDES]; /* with the last answer */

static void setup(void)
{
    two_setup();
    id = 1;
    memset(shown, 0, sizeof shown);
}

static void send(int side, enum wire_kv_op op, struct span body)
{
    ck_assert_int_eq(two_call(side, op, span_of(NULL, 0), body), WIRE_STATUS_OK);
    ck_assert(wire_share_decode(wire_writer_span(&sides[side].answer), &shown[side]) == WIRE_OK);
}

/* Returns the phase afterwards. */
static enum wire_move_phase step(int side, struct wire_move move)
{
    struct wire_writer body = {0};
    move.id = move.id == 0 ? id : move.id;
    move.other = (uint32_t)!side;
    if (wire_slots_count(&move.slots) == 0)
        move.slots = two_moving();
    wire_move_encode(&move, &body);
    send(side, WIRE_KV_MOVE, wire_writer_span(&body));
    wire_writer_free(&body);
    return shown[side].phase;
}

#define STEP(side, name, ...) step(side, (struct wire_move){.step = WIRE_MOVE_##name, __VA_ARGS__})
#define PLAIN(side, name) step(side, (struct wire_move){.step = WIRE_MOVE_##name})

static void begin(void)
{
    ck_assert_int_eq(PLAIN(TARGET, TAKE), WIRE_PHASE_TAKES);
    ck_assert_int_eq(PLAIN(SOURCE, OFFER), WIRE_PHASE_OFFERS);
}

/* The body of the COPY of the next page. */
static struct buf *read_page(uint64_t bytes)
{
    struct wire_writer body = {0};
    struct wire_copy copy = {.id = id, .copies = shown[TARGET].copies};
    wire_page_ask_encode(&(struct wire_page_ask){id, bytes, shown[TARGET].bookmark}, &body);
    ck_assert(two_call(SOURCE, WIRE_KV_PAGE, MOVES, wire_writer_span(&body)) == WIRE_STATUS_OK);
    ck_assert(wire_page_answer_decode(wire_writer_span(&sides[SOURCE].answer), &shown[SOURCE],
                                      &copy.page) == WIRE_OK);
    wire_writer_clear(&body);
    wire_copy_encode(&copy, &body);
    struct buf *bytes_of_copy = wire_writer_take(&body);
    wire_writer_free(&body);
    return bytes_of_copy;
}

static void copy(struct buf *page)
{
    send(TARGET, WIRE_KV_COPY, buf_span(page));
    buf_unref(&page);
}

/* Returns how many pages it took. */
static int copy_all(void)
{
    const struct wire_bookmark *at = &shown[TARGET].bookmark;
    int pages = 0;
    for (; pages == 0 || !at->has_walked || at->is_amid_round; pages++)
        copy(read_page(UINT64_MAX));
    return pages;
}

static void close_round(uint64_t hold_ms)
{
    STEP(SOURCE, NOTE, .round = shown[SOURCE].round + 1, .hold_ms = hold_ms);
}

static enum wire_move_phase give(void)
{
    return STEP(SOURCE, GIVE, .round = shown[TARGET].bookmark.round,
                .copied = shown[TARGET].foreign);
}

static enum wire_move_phase own(void)
{
    return STEP(TARGET, OWN, .version = shown[SOURCE].version, .time_ms = shown[SOURCE].time_ms);
}

static void finish(void)
{
    close_round(1000);
    copy_all();
    ck_assert_int_eq(give(), WIRE_PHASE_GAVE);
    ck_assert_int_eq(own(), WIRE_PHASE_TOOK);
}

static void purge(int side)
{
    while (two_store(side)->share.is_purging) {
        ck_assert(smr_summarize(&sides[side].machine).urge != SMR_URGE_NONE);
        two_chore(side);
    }
}

static void put_for(int side, struct span key, uint64_t life)
{
    two_effect(side, (struct wire_effect){WIRE_EFFECT_PUT, key, span_text("v"), .life = life});
}

static struct wire_item look(int side, struct span key)
{
    return two_effect(side, (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = key});
}

/* How many pairs the first page of a SCAN of all keys has; -1: it is refused. */
static int scan(int side, uint64_t share)
{
    struct wire_writer body = {0};
    struct span key = span_text("a");
    struct span value = span_text("z");
    bool more;
    int count = 0;
    wire_kv_call_encode(&(struct wire_kv_call){WIRE_KV_SCAN, key, value, .share = share}, &body);
    enum wire_status status = two_send(side, wire_writer_span(&body));
    wire_writer_free(&body);
    struct wire_reader page = wire_kv_page_open(wire_writer_span(&sides[side].answer), &more);
    while (wire_kv_page_next(&page, &key, &value))
        count++;
    return status == WIRE_STATUS_OK ? count : -1;
}

static uint64_t share_of(int side)
{
    return wire_slots_hash(&two_store(side)->share.now.owned, false);
}

/* --- pairs ------------------------------------------------------------------------------------ */

TEST_CASE("kv_move", "kv_move", .setup = setup, .teardown = two_teardown, .timeout_s = 120);

/* With _i, both machines start again from a checkpoint between all steps. */
TEST_LOOP(test_pairs_and_their_changes_arrive, 0, 2)
{
    for (int i = 0; i < 2500; i++)
        two_put(SOURCE, two_key(i % 5 != 0, i), "old");
    begin();
    copy(read_page(100));
    two_put(SOURCE, two_key(true, 1), "new");
    two_call(SOURCE, WIRE_KV_DELETE, two_key(true, 2), span_of(NULL, 0));
    two_put(SOURCE, two_key(true, 9999), "new");
    for (int stage = 0; stage < 5; stage++) {
        for (int side = 0; side < SIDES && _i == 1; side++)
            two_restart(side);
        ck_assert_uint_eq(two_figure(SOURCE, "kv.records"), stage < 4 ? 2500 : 500);
        ck_assert_uint_eq(two_figure(TARGET, "kv.records"), 0);
        ck_assert_str_eq(two_get(TARGET, two_key(true, 1)), "refused");
        if (stage == 1)
            close_round(1000);
        else if (stage < 3)
            ck_assert_int_eq(copy_all(), stage == 0 ? 2 : 1);
        else
            ck_assert_int_eq(stage == 3 ? give() : own(),
                             stage == 3 ? WIRE_PHASE_GAVE : WIRE_PHASE_TOOK);
    }
    ck_assert_str_eq(two_get(SOURCE, two_key(true, 1)), "refused");
    ck_assert(span_equal(wire_writer_span(&sides[SOURCE].answer), WIRE_MOVED));
    ck_assert_str_eq(two_get(TARGET, two_key(true, 1)), "new");
    ck_assert_str_eq(two_get(TARGET, two_key(true, 2)), "absent");
    ck_assert_str_eq(two_get(TARGET, two_key(true, 2499)), "old");
    ck_assert_uint_eq(two_figure(TARGET, "kv.records"), 2000);
    uint64_t bytes = two_figure(SOURCE, "kv.bytes");
    purge(SOURCE);
    ck_assert(two_store(SOURCE)->records == 500 && two_store(SOURCE)->bytes == bytes);
    ck_assert_int_eq(smr_summarize(&sides[SOURCE].machine).urge, SMR_URGE_NONE);
}

TEST(test_largest_pairs_travel_alone)
{
    static uint8_t large[WIRE_VALUE_BYTES_MAX];
    two_put(SOURCE, MOVES, "small");
    for (int i = 1; i <= 2; i++)
        two_call(SOURCE, WIRE_KV_PUT, two_key(true, i), span_of(large, sizeof large));
    begin();
    ck_assert_int_eq(copy_all(), 3);
    finish();
    ck_assert_uint_eq(look(TARGET, two_key(true, 2)).value.size, sizeof large);
}

TEST(test_gift_counts_only_when_every_change_is_copied)
{
    begin();
    copy_all();
    two_put(SOURCE, STAYS, "v");
    two_put(SOURCE, MOVES, "v");
    ck_assert_int_eq(give(), WIRE_PHASE_OFFERS);
    close_round(0);
    ck_assert_int_eq(give(), WIRE_PHASE_OFFERS); /* a late one, of the round before */
    STEP(SOURCE, NOTE, .round = 1);              /* a repeated one drops no list */
    STEP(SOURCE, NOTE, .round = 3);
    copy_all();
    two_put(SOURCE, STAYS, "w");
    ck_assert_int_eq(give(), WIRE_PHASE_GAVE);
    own();
    ck_assert_str_eq(two_get(TARGET, MOVES), "v");
}

TEST(test_late_copy_replaces_no_newer_one)
{
    two_put(SOURCE, MOVES, "old");
    begin();
    struct buf *late = read_page(UINT64_MAX);
    copy_all();
    two_put(SOURCE, MOVES, "new");
    close_round(0);
    copy_all();
    copy(buf_ref(late));
    give();
    own();
    copy(late);
    ck_assert_str_eq(two_get(TARGET, MOVES), "new");
}

TEST(test_copy_with_a_key_of_another_slot_is_refused)
{
    struct wire_writer pairs = {0};
    struct wire_writer body = {0};
    begin();
    for (int i = 0; i < 3; i++)
        wire_moved_pair_add(&(struct wire_moved_pair){.key = two_key(i != 1, i), .is_there = true},
                            &pairs);
    wire_copy_encode(&(struct wire_copy){.id = id, .page.pairs = wire_writer_span(&pairs)}, &body);
    ck_assert(two_call(TARGET, WIRE_KV_COPY, MOVES, wire_writer_span(&body)) ==
              WIRE_STATUS_MALFORMED);
    ck_assert_uint_eq(two_store(TARGET)->records, 0);
    wire_writer_free(&pairs);
    wire_writer_free(&body);
}

TEST_LOOP(test_later_versions_are_higher, 0, 2)
{
    sides[SOURCE].moment.slot = _i == 0 ? 1000 : wire_era_begin(3) / WIRE_BATCH_COMMANDS_MAX;
    two_put(SOURCE, MOVES, "v");
    uint64_t version = look(SOURCE, MOVES).version;
    begin();
    finish();
    two_restart(TARGET);
    ck_assert_uint_eq(look(TARGET, MOVES).version, version);
    two_put(TARGET, MOVES, "w");
    ck_assert_uint_gt(look(TARGET, MOVES).version, version);
    ck_assert_uint_eq(two_store(TARGET)->era, look(TARGET, MOVES).version >> WIRE_ERA_SHIFT);
}

/* --- holds and deals -------------------------------------------------------------------------- */

TEST(test_hold_keeps_writes_waiting_for_a_while)
{
    const struct smr_machine machine = sides[SOURCE].machine;
    begin();
    close_round(1000);
    ck_assert_int_eq(two_try(1, MOVES), WIRE_TRIED_BUSY);
    ck_assert_int_eq(two_put(SOURCE, MOVES, "v"), SMR_NOT_NOW);
    ck_assert_int_eq(two_put(SOURCE, STAYS, "v"), WIRE_STATUS_OK);
    ck_assert_str_eq(two_get(SOURCE, MOVES), "absent");
    uint64_t turns = smr_summarize(&machine).turns;
    sides[SOURCE].moment.log_time_ms += 1000;
    two_chore(SOURCE);
    ck_assert_uint_gt(smr_summarize(&machine).turns, turns);
    ck_assert_int_eq(two_put(SOURCE, MOVES, "v"), WIRE_STATUS_OK);
    close_round(1000);
    ck_assert_int_eq(smr_summarize(&machine).urge, SMR_URGE_SOON); /* or it would never end */
    turns = smr_summarize(&machine).turns;
    copy_all();
    give();
    ck_assert_uint_gt(smr_summarize(&machine).turns, turns);
    ck_assert_int_eq(two_put(SOURCE, MOVES, "w"), WIRE_STATUS_WRONG_GROUP);
}

TEST(test_gift_waits_for_a_deal_on_a_moving_key)
{
    ck_assert(two_try(1, MOVES) == WIRE_TRIED_YES && two_try(2, STAYS) == WIRE_TRIED_YES);
    begin();
    close_round(1000);
    copy_all();
    ck_assert(give() == WIRE_PHASE_OFFERS && shown[SOURCE].kept_ms > 0);
    two_end(1);
    ck_assert(give() == WIRE_PHASE_OFFERS && shown[SOURCE].kept_ms == 0);
    finish();
    ck_assert_str_eq(two_get(TARGET, MOVES), "dealt");
}

TEST(test_source_breaks_off_when_it_has_noted_too_much)
{
    char key[WIRE_KEY_BYTES_MAX] = {0};
    uint64_t written = 0;
    begin();
    for (; two_store(SOURCE)->share.now.phase == WIRE_PHASE_OFFERS && written < 200000; written++) {
        memcpy(key, &written, sizeof written);
        two_put(SOURCE, span_of(key, sizeof key), "v");
    }
    ck_assert(written > WIRE_NOTED_BYTES_MAX / sizeof key && give() == WIRE_PHASE_NONE);
    ck_assert_uint_eq(two_store(SOURCE)->share.open.count, 0);
}

/* --- lives ------------------------------------------------------------------------------------ */

TEST(test_pair_keeps_the_life_that_it_has_left)
{
    put_for(SOURCE, MOVES, 5000);
    put_for(SOURCE, two_key(true, 1), 100);
    sides[SOURCE].moment.log_time_ms += 1000;
    begin();
    copy_all();
    sides[TARGET].moment.log_time_ms += 10;
    two_chore(TARGET);
    two_chore(TARGET); /* the copy of the pair that is over stays as long as the pair */
    ck_assert_uint_eq(two_store(TARGET)->records, 2);
    finish();
    ck_assert_uint_eq(two_figure(SOURCE, "kv.expiring_records"), 0);
    ck_assert_uint_eq(look(TARGET, MOVES).life, 3991);
    ck_assert_str_eq(two_get(TARGET, two_key(true, 1)), "absent");
    two_chore(TARGET);
    ck_assert_uint_eq(two_figure(TARGET, "kv.records"), 1);
}

TEST(test_pair_that_was_found_gone_does_not_return)
{
    put_for(SOURCE, MOVES, 100);
    begin();
    copy_all();
    sides[SOURCE].moment.log_time_ms += 300; /* the target's log time stands still */
    put_for(SOURCE, two_key(true, 1), 5000); /* a later copy that lags less */
    close_round(1000);
    ck_assert_str_eq(two_get(SOURCE, MOVES), "absent");
    copy_all();
    give();
    two_restart(TARGET);
    ck_assert_int_eq(own(), WIRE_PHASE_TAKES);
    sides[TARGET].moment.log_time_ms += shown[TARGET].wait_ms;
    ck_assert_int_eq(own(), WIRE_PHASE_TOOK);
    ck_assert_str_eq(two_get(TARGET, MOVES), "absent");
}

static void renew(void)
{
    STEP(TARGET, RENEW, .copies = shown[TARGET].copies);
}

/* The first pair expires during the target's outage. The second one expires behind the renewal,
 * and with _i == 1 before GIVE, too. */
TEST_LOOP(test_own_waits_only_for_copies_that_were_not_renewed, 0, 2)
{
    enum { OUTAGE_MS = 5000, LATER_MS = WIRE_RENEW_AHEAD_MS + 2000 };
    put_for(SOURCE, MOVES, 100);
    put_for(SOURCE, two_key(true, 1), OUTAGE_MS + LATER_MS - 1000);
    begin();
    copy_all();
    sides[SOURCE].moment.log_time_ms += OUTAGE_MS;
    close_round(0);
    copy_all();
    ck_assert_uint_ge(shown[TARGET].wait_ms, OUTAGE_MS);
    renew();
    two_restart(TARGET);
    while (shown[TARGET].bookmark.renewed_ms < two_store(SOURCE)->now_ms + WIRE_RENEW_AHEAD_MS)
        copy(read_page(1));
    ck_assert_uint_eq(shown[TARGET].wait_ms, 0);
    for (int side = 0; side < SIDES && _i == 1; side++)
        sides[side].moment.log_time_ms += LATER_MS;
    ck_assert_int_eq(give(), WIRE_PHASE_GAVE);
    two_restart(TARGET);
    ck_assert_int_eq(own(), _i == 0 ? WIRE_PHASE_TOOK : WIRE_PHASE_TAKES);
    sides[TARGET].moment.log_time_ms += shown[TARGET].wait_ms;
    ck_assert_int_eq(own(), WIRE_PHASE_TOOK);
    ck_assert_str_eq(two_get(TARGET, MOVES), "absent");
    ck_assert_str_eq(two_get(TARGET, two_key(true, 1)), _i == 0 ? "v" : "absent");
}

TEST(test_renewal_counts_no_late_step_and_no_earlier_page)
{
    put_for(SOURCE, MOVES, 100);
    begin();
    renew();
    ck_assert(!shown[TARGET].bookmark.is_renewing); /* the walk comes first */
    copy_all();
    struct buf *early = read_page(1);
    renew();
    copy(early);
    ck_assert(shown[TARGET].bookmark.is_renewing && shown[TARGET].bookmark.renewed_ms == 0);
    copy(read_page(1));
    STEP(TARGET, RENEW, .copies = shown[TARGET].copies - 1);
    ck_assert_uint_gt(shown[TARGET].bookmark.renewed_ms, 0);
}

/* Returns how many pairs the renewal copies. */
static int renew_all(void)
{
    int count = 0;
    while (shown[TARGET].bookmark.renewed_ms < two_store(SOURCE)->now_ms + WIRE_RENEW_AHEAD_MS) {
        struct buf *bytes = read_page(20000);
        struct wire_copy page;
        ck_assert_int_eq(wire_copy_decode(buf_span(bytes), &page), WIRE_OK);
        struct wire_reader pairs = wire_reader_of(page.page.pairs);
        while (wire_moved_pair_next(&pairs, &(struct wire_moved_pair){0}))
            count++;
        copy(bytes);
    }
    return count;
}

/* Half of the pairs are saved, and a third expire too late. The index in memory holds few. */
TEST(test_renewal_copies_each_due_pair_once_within_the_budget_of_the_index)
{
    enum { COUNT = 6000, DUE_BYTES = 10000 };
    for (int i = 0; i < COUNT; i++) {
        if (i == COUNT / 2) {
            two_restart(SOURCE);
            kv_machine_shrink_caches(sides[SOURCE].machine, 1, 16, DUE_BYTES);
        }
        put_for(SOURCE, two_key(true, i),
                i % 3 == 0 ? 2UL * WIRE_RENEW_AHEAD_MS : 5000 + (uint64_t)i % 7);
    }
    two_chore(SOURCE);
    begin();
    copy_all();
    renew();
    ck_assert_int_eq(renew_all(), COUNT - COUNT / 3);
    two_chore(SOURCE);
    ck_assert_uint_le(two_store(SOURCE)->due.bytes, DUE_BYTES);
}

TEST(test_renewal_waits_until_a_restarted_source_has_listed_its_expiries)
{
    put_for(SOURCE, MOVES, 100);
    begin();
    copy_all();
    renew();
    two_restart_without_index(SOURCE);
    copy(read_page(1));
    ck_assert_uint_eq(shown[TARGET].bookmark.renewed_ms, 0);
    two_chore(SOURCE);
    copy(read_page(1));
    ck_assert_uint_gt(shown[TARGET].bookmark.renewed_ms, 0);
}

/* Replicas of an older version could decode neither. */
TEST(test_renewal_needs_its_feature)
{
    struct wire_writer body = {0};
    begin();
    copy_all();
    sides[TARGET].moment.features = WIRE_FEATURES_FORMAT_6;
    wire_move_encode(&(struct wire_move){WIRE_MOVE_RENEW, id, .copies = shown[TARGET].copies},
                     &body);
    ck_assert(two_call(TARGET, WIRE_KV_MOVE, MOVES, wire_writer_span(&body)) ==
              WIRE_STATUS_MALFORMED);
    shown[TARGET].bookmark.is_renewing = true;
    struct buf *page = read_page(1);
    ck_assert(two_call(TARGET, WIRE_KV_COPY, MOVES, buf_span(page)) == WIRE_STATUS_MALFORMED);
    buf_unref(&page);
    wire_writer_free(&body);
}

/* --- moves that are broken off ---------------------------------------------------------------- */

TEST(test_dropped_move_stays_dropped_and_leaves_nothing)
{
    two_put(SOURCE, MOVES, "v");
    begin();
    copy_all();
    ck_assert(PLAIN(SOURCE, DROP) == WIRE_PHASE_NONE && PLAIN(TARGET, DROP) == WIRE_PHASE_NONE);
    ck_assert(PLAIN(SOURCE, OFFER) == WIRE_PHASE_NONE && give() == WIRE_PHASE_NONE);
    ck_assert(PLAIN(TARGET, TAKE) == WIRE_PHASE_NONE && own() == WIRE_PHASE_NONE);
    two_call(SOURCE, WIRE_KV_DELETE, MOVES, span_of(NULL, 0));
    id++;
    ck_assert_int_eq(PLAIN(TARGET, TAKE), WIRE_PHASE_NONE);
    purge(TARGET);
    begin();
    ck_assert_int_eq(STEP(SOURCE, DROP, .id = id - 1), WIRE_PHASE_OFFERS);
    finish();
    ck_assert_str_eq(two_get(TARGET, MOVES), "absent");
    ck_assert(PLAIN(SOURCE, DROP) == WIRE_PHASE_GAVE && PLAIN(TARGET, DROP) == WIRE_PHASE_TOOK);
}

TEST(test_drop_may_come_before_the_offer)
{
    PLAIN(SOURCE, DROP);
    ck_assert_int_eq(PLAIN(SOURCE, OFFER), WIRE_PHASE_NONE);
}

TEST(test_partition_offers_only_its_own_and_takes_only_others)
{
    ck_assert(PLAIN(TARGET, OFFER) == WIRE_PHASE_NONE && PLAIN(SOURCE, TAKE) == WIRE_PHASE_NONE);
    ck_assert(shown[SOURCE].id == 0 && shown[TARGET].id == 0);
}

/* --- what clients see ------------------------------------------------------------------------- */

TEST(test_scan_shows_the_share_that_it_names)
{
    two_put(SOURCE, MOVES, "v");
    two_put(SOURCE, STAYS, "v");
    uint64_t whole = share_of(SOURCE);
    uint64_t none = share_of(TARGET);
    begin();
    copy_all();
    ck_assert(scan(SOURCE, 0) == 2 && scan(SOURCE, whole) == 2);
    ck_assert(scan(TARGET, 0) == -1 && scan(TARGET, none) == 0);
    finish();
    ck_assert(scan(SOURCE, 0) == -1 && scan(SOURCE, whole) == -1 && scan(TARGET, none) == -1);
    ck_assert(scan(SOURCE, share_of(SOURCE)) == 1 && scan(TARGET, share_of(TARGET)) == 1);
    ck_assert_int_eq(scan(SOURCE, WIRE_SHARE_ANY), 1);
}

/* Moves the question on. Returns how many events it is told; -1: CUT. */
static int watch(struct wire_question *question)
{
    struct wire_writer body = {0};
    struct wire_news news;
    struct wire_event event;
    int count = 0;
    wire_question_encode(question, &body);
    ck_assert_int_eq(two_send(SOURCE, wire_writer_span(&body)), WIRE_STATUS_OK);
    wire_writer_free(&body);
    ck_assert(wire_news_decode(wire_writer_span(&sides[SOURCE].answer), &news) == WIRE_OK);
    while (wire_event_next(&news.events, &event))
        count++;
    question->progress = news.progress;
    return news.outcome == WIRE_WATCH_CUT ? -1 : count;
}

static void park(const struct wire_question *question)
{
    struct wire_writer body = {0};
    wire_question_encode(question, &body);
    struct buf *query = wire_writer_take(&body);
    sides[SOURCE].machine.ops->watches->park(sides[SOURCE].machine.self, 0, 0, 1, query);
    buf_unref(&query);
    wire_writer_free(&body);
}

static size_t due(void)
{
    return sides[SOURCE].machine.ops->watches->due(sides[SOURCE].machine.self, 0);
}

TEST_LOOP(test_watcher_of_moving_keys_begins_anew_and_sees_no_foreign_pair, 0, 2)
{
    struct wire_question all = {.topic = {span_text("k"), true}, .share = WIRE_SHARE_ANY};
    struct wire_question one = {.topic.key = STAYS};
    two_put(SOURCE, MOVES, "v");
    two_put(SOURCE, one.topic.key, "v");
    ck_assert(watch(&all) == 2 && watch(&one) == 1);
    if (_i == 0)
        park(&all);
    ck_assert_uint_eq(due(), 0);
    begin();
    finish();
    if (_i == 1)
        park(&all);
    ck_assert_uint_eq(due(), 1);
    ck_assert_int_eq(watch(&all), -1);
    ck_assert_int_eq(watch(&all), 1);
    purge(SOURCE);
    ck_assert_int_eq(watch(&all), 0);
    two_put(SOURCE, one.topic.key, "w");
    ck_assert(watch(&all) == 1 && watch(&one) == 1);
}

/* The key leaves and returns, so it may have changed elsewhere. The last move is of another slot. */
TEST(test_watcher_of_one_key_begins_anew_after_several_moves)
{
    struct wire_question one = {.topic.key = MOVES};
    struct wire_slots other = {0};
    char key[32];
    snprintf(key, sizeof key, "%.*s", (int)one.topic.key.size, (const char *)one.topic.key.data);
    one.topic.key = span_text(key);
    ck_assert_int_eq(watch(&one), 0);
    begin();
    finish();
    purge(SOURCE);
    id++;
    ck_assert_int_eq(PLAIN(SOURCE, TAKE), WIRE_PHASE_TAKES);
    ck_assert_int_eq(PLAIN(SOURCE, OWN), WIRE_PHASE_TOOK);
    id++;
    wire_slots_add(&other, 0);
    STEP(SOURCE, OFFER, .slots = other);
    ck_assert_int_eq(PLAIN(SOURCE, GIVE), WIRE_PHASE_GAVE);
    ck_assert_int_eq(watch(&one), -1);
}

static struct buf *check_of(const char *first, const char *second)
{
    struct wire_writer check = {0};
    struct wire_writer body = {0};
    wire_check_encode(
        &(struct wire_check){.effect_count = 4,
                             .effects = {{.kind = WIRE_EFFECT_DELETE, .key = span_text(first)},
                                         {.kind = WIRE_EFFECT_GET, .key = span_text(first)},
                                         {.kind = WIRE_EFFECT_GET, .key = span_text(second)},
                                         {.kind = WIRE_EFFECT_GET, .key = span_text(first)}}},
        &check);
    wire_kv_call_encode(&(struct wire_kv_call){WIRE_KV_CHECK, .value = wire_writer_span(&check)},
                        &body);
    struct buf *bytes = wire_writer_take(&body);
    wire_writer_free(&check);
    wire_writer_free(&body);
    return bytes;
}

TEST(test_calls_whose_keys_would_part_are_counted_for_an_hour)
{
    static const char *const keys[][2] = {{"a", "a"}, {"a", "b"}, {"{a}1", "{a}2"}};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        struct buf *body = check_of(keys[i][0], keys[i][1]);
        two_send(SOURCE, buf_span(body));
        buf_unref(&body);
    }
    ck_assert_uint_eq(two_figure(SOURCE, "kv.parting_calls"), 2);
    ck_assert_uint_eq(two_figure(SOURCE, "kv.parting_calls_tagged"), 1);
    sides[SOURCE].moment.log_time_ms += UINT64_C(3600000);
    two_chore(SOURCE);
    ck_assert_uint_eq(two_figure(SOURCE, "kv.parting_calls"), 0);
}

static enum smr_reach reach_of(const char *first, const char *second)
{
    const struct smr_machine machine = sides[SOURCE].machine;
    struct wire_writer division = {0};
    struct buf *body = check_of(first, second);
    if (smr_summarize(&machine).divisions != 0)
        machine.ops->divide(machine.self, &division);
    enum smr_reach reach = kv_reach(buf_span(body), 1, wire_writer_span(&division));
    buf_unref(&body);
    wire_writer_free(&division);
    return reach;
}

TEST(test_call_needs_a_conductor_once_its_keys_have_parted)
{
    const char *moves = (const char *)MOVES.data;
    const char *stays = (const char *)STAYS.data;
    ck_assert_int_eq(reach_of(stays, moves), SMR_REACH_OWN);
    begin();
    finish();
    ck_assert_int_eq(reach_of(stays, moves), SMR_REACH_OTHERS);
    ck_assert(reach_of(stays, stays) == SMR_REACH_OWN && reach_of(moves, stays) == SMR_REACH_OWN);
}

/* The key at position _i has moved away. With _i == 3 none has. */
TEST_LOOP(test_fill_writes_all_its_pairs_or_none, 0, 4)
{
    struct wire_writer pairs = {0}, body = {0};
    begin();
    finish();
    for (int i = 0; i < 3; i++)
        wire_fill_add(&(struct wire_fill_pair){.key = two_key(i == _i, i)}, &pairs);
    wire_fill_encode(&(struct wire_fill){.id = 1, .pairs = wire_writer_span(&pairs)}, &body);
    two_call(SOURCE, WIRE_KV_FILL, STAYS, wire_writer_span(&body));
    ck_assert_uint_eq(two_store(SOURCE)->records, _i == 3 ? 3 : 0);
    wire_writer_free(&pairs);
    wire_writer_free(&body);
}

TEST(test_first_move_brings_the_rule_for_tags)
{
    char keys[20][32] = {{0}};
    struct span tag = MOVES;
    for (size_t i = 0; i < 20; i++) {
        keys[i][0] = (char)('a' + i);
        keys[i][1] = '{';
        memcpy(keys[i] + 2, tag.data, tag.size);
        keys[i][2 + tag.size] = '}';
        two_put(SOURCE, span_text(keys[i]), "v");
    }
    STEP(TARGET, TAKE, .tags = true);
    STEP(SOURCE, OFFER, .tags = true);
    finish();
    two_restart(TARGET);
    for (size_t i = 0; i < 20; i++)
        ck_assert_str_eq(two_get(TARGET, span_text(keys[i])), "v");
    id++; /* under another rule keys would change their owner */
    ck_assert(PLAIN(TARGET, OFFER) == WIRE_PHASE_TOOK && shown[TARGET].tags);
}

/* Older replicas have the same state, and their sessions the same answers. */
TEST(test_nothing_has_another_form_before_the_first_move)
{
    struct wire_writer body = {0};
    struct wire_share share;
    struct smr_machine half = kv_machine_new_on(&sides[SOURCE].base, 0, 2);
    sides[SOURCE].machine.ops->destroy(sides[SOURCE].machine.self);
    sides[SOURCE].machine = half;
    ck_assert_int_eq(two_put(SOURCE, MOVES, "v"), WIRE_STATUS_WRONG_GROUP);
    ck_assert(sides[SOURCE].answer.size == 0 && smr_summarize(&half).divisions == 0);
    sides[SOURCE].moment.features &= ~(uint64_t)WIRE_FEATURE_SLOTS;
    wire_move_encode(&(struct wire_move){.step = WIRE_MOVE_DROP, .id = 1}, &body);
    ck_assert(two_call(SOURCE, WIRE_KV_MOVE, MOVES, wire_writer_span(&body)) ==
              WIRE_STATUS_MALFORMED);
    wire_writer_clear(&body);
    half.ops->freeze(half.self, &body);
    ck_assert(body.size == 4 && !kv_store_share(wire_writer_span(&body), &share));
    wire_writer_free(&body);
}

TEST(test_image_shows_the_share_and_is_whole_or_bad)
{
    struct wire_writer part = {0};
    struct wire_share share;
    struct kv_store store;
    begin();
    two_put(SOURCE, MOVES, "v");
    sides[SOURCE].machine.ops->freeze(sides[SOURCE].machine.self, &part);
    ck_assert(kv_store_share(wire_writer_span(&part), &share));
    ck_assert(share.phase == WIRE_PHASE_OFFERS && share.noted_keys == 1);
    kv_store_init(&store, NULL);
    size_t taken = 0;
    for (size_t size = 0; size <= part.size; size++)
        taken += kv_store_restore(&store, span_of(part.data, size));
    ck_assert_uint_eq(taken, 1);
    kv_store_clear(&store);
    wire_writer_free(&part);
}

TEST(test_founded_share_is_that_of_the_founded_table)
{
    static struct kv_share share;
    struct wire_table table;
    struct wire_slots slots;
    for (uint32_t count = 1; count <= WIRE_PARTITION_COUNT_MAX; count += 1 + count / 8) {
        wire_table_found(&table, count);
        for (uint32_t partition = 0; partition <= count; partition++) {
            kv_share_init(&share,
                          &(struct kv_founding){.partition = partition, .partitions = count});
            wire_table_slots(&table, partition, &slots);
            ck_assert(wire_slots_equal(&share.now.owned, &slots));
        }
    }
}
