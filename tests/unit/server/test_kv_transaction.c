/* The client's transactions (client/transaction/tx.h) on a real machine: own writes, snapshots and
 * turns. */
#include <stdio.h>
#include "client/transaction/tx.h"
#include "server/machine/kv_contenders.h"
#include "server/machine/kv_reach.h"
#include "tests/unit/server/two_machines.h"
#include "tests/unit/support/test.h"
#include "wire/base/random.h"
#include "wire/kv/turn.h"

enum { KEYS = 8, TEXT_BYTES = 512 };

static struct wire_random chance;
static bool is_old;        /* the server refuses READ and TURN */
static size_t guards_sent; /* by all calls */
static size_t calls_sent;
static wire_time now;

static void setup(void)
{
    two_setup();
    two_chore(SOURCE); /* the machine learns the log time */
    chance.state = 108;
    is_old = false;
    guards_sent = calls_sent = 0;
    now = 0;
}

static uint64_t below(uint64_t bound)
{
    return wire_random_below(&chance, bound);
}

/* Returns TX_PENDING if a call waits at the server. */
static enum tx_status complete(struct tx *tx, enum tx_status status)
{
    for (int steps = 0; status == TX_PENDING; steps++) {
        const struct tx_step *step = tx_step(tx);
        ck_assert_int_lt(steps, 1000);
        now += step->pause;
        wire_writer_clear(&sides[SOURCE].answer);
        guards_sent += step->check == NULL ? 0 : step->check->guard_count;
        calls_sent += step->has_call;
        if (step->has_call && !(is_old && wire_kv_is_local(step->call.op)) &&
            two_call(SOURCE, step->call.op, step->call.key, step->call.value) == SMR_NOT_NOW)
            break;
        status = tx_resume(tx, now, wire_writer_span(&sides[SOURCE].answer));
    }
    return status;
}

static struct tx *begin(bool is_eager)
{
    struct tx *tx =
        tx_new(&(struct tx_config){wire_random_next(&chance), 10 * WIRE_SECOND, is_eager});
    ck_assert_int_eq(tx_begin(tx, now), TX_OK);
    return tx;
}

static struct span key_at(uint64_t index)
{
    return span_of(&"abcdefgh"[index], 1);
}

static void append(char text[TEXT_BYTES], struct span key, struct span value)
{
    const size_t size = strlen(text);
    snprintf(text + size, TEXT_BYTES - size, "%.*s=%.*s ", (int)key.size, (const char *)key.data,
             (int)value.size, value.size == 0 ? "" : (const char *)value.data);
}

/* Completes a read, and returns its pairs as text. */
static const char *found(struct tx *tx, enum tx_status begun)
{
    static char text[TEXT_BYTES];
    const enum tx_status status = complete(tx, begun);
    struct wire_range_page page = {.pairs = wire_reader_of(tx_report(tx).pairs)};
    struct wire_range_pair pair;
    if (status == TX_CONFLICT || status == TX_PENDING)
        return status == TX_CONFLICT ? "conflict" : "waits";
    ck_assert_int_eq(status, TX_OK);
    for (text[0] = '\0'; wire_range_page_next(&page, &pair);)
        append(text, pair.key, pair.value);
    return text;
}

static const char *get(struct tx *tx, const char *name)
{
    const struct span key = span_text(name);
    tx_note_time(tx, now);
    return found(tx, tx_get(tx, &key, 1));
}

static void put(const char *key, const char *value)
{
    ck_assert_int_eq(two_put(SOURCE, span_text(key), value), WIRE_STATUS_OK);
}

static void pass_log_time(uint64_t time_ms)
{
    sides[SOURCE].moment.log_time_ms += time_ms;
    two_chore(SOURCE);
}

/* --- random calls ----------------------------------------------------------------------------- */

static struct wire_effect draw_write(void)
{
    static const uint64_t lives[] = {WIRE_LIFE_EVER, WIRE_LIFE_KEEP, WIRE_LIFE_KEEP, 5, 20,
                                     TX_IF_NEW + 10};
    struct wire_effect effect = {.kind = (enum wire_effect_kind)(WIRE_EFFECT_PUT + below(3))};
    effect.key = key_at(below(KEYS));
    effect.value = span_of(&"0123456789"[below(10)], effect.kind == WIRE_EFFECT_PUT);
    effect.amount = effect.kind == WIRE_EFFECT_ADD ? (int64_t)below(9) - 4 : 0;
    effect.life = effect.kind == WIRE_EFFECT_DELETE ? 0 : lives[below(6)];
    return effect;
}

static void write_plainly(int side, struct wire_effect effect)
{
    if (effect.life == TX_IF_NEW + 10)
        effect.life =
            two_effect(side, (struct wire_effect){.key = effect.key}).found ? WIRE_LIFE_KEEP : 10;
    two_effect(side, effect);
}

/* Makes a random read by the transaction, and the same by plain calls at the target. */
static void compare_read(struct tx *tx)
{
    char expected[TEXT_BYTES] = "";
    const bool scans = below(2);
    struct wire_range range = {.bounds.from = key_at(below(KEYS))};
    range.bounds.to = scans ? key_at(below(KEYS)) : range.bounds.from;
    range.bounds.reverse = below(2);
    range.bounds.after = scans && below(4) == 0;
    range.keys_only = scans && below(4) == 0;
    range.limit = below(4);
    for (uint64_t i = 0, count = 0; i < KEYS && (range.limit == 0 || count < range.limit); i++) {
        const struct span key = key_at(range.bounds.reverse ? KEYS - 1 - i : i);
        const struct wire_item item = two_effect(TARGET, (struct wire_effect){.key = key});
        if (item.found && wire_bounds_have(&range.bounds, key) && ++count > 0)
            append(expected, key, range.keys_only ? span_text("") : item.value);
    }
    ck_assert_str_eq(found(tx, scans ? tx_scan(tx, &range) : tx_get(tx, &range.bounds.from, 1)),
                     expected);
}

/* The target becomes a second store of all keys. */
static void make_twin(void)
{
    struct side *twin = &sides[TARGET];
    twin->machine.ops->destroy(twin->machine.self);
    twin->machine = kv_machine_new(0, 1);
    twin->moment = sides[SOURCE].moment;
}

TEST_CASE("kv_transaction", "kv_transaction", .setup = setup, .teardown = two_teardown,
          .timeout_s = 120);

TEST_LOOP(test_transaction_does_what_the_same_plain_calls_do, 0, 2)
{
    is_old = _i == 1;
    make_twin();
    for (int round = 0; round < 150; round++) {
        struct tx *tx = begin(below(2));
        for (uint64_t left = below(20); left > 0; left--) {
            const struct wire_effect effect = draw_write();
            ck_assert_int_eq(tx_write(tx, &effect), TX_OK);
            write_plainly(TARGET, effect);
            if (below(3) == 0)
                compare_read(tx);
        }
        ck_assert_int_eq(complete(tx, tx_commit(tx, now)), TX_OK);
        for (uint64_t i = 0; i < KEYS; i++) {
            const struct wire_item own = two_effect(SOURCE, (struct wire_effect){.key = key_at(i)});
            const struct wire_item plain =
                two_effect(TARGET, (struct wire_effect){.key = key_at(i)});
            ck_assert(own.found == plain.found && own.life == plain.life &&
                      span_equal(own.value, plain.value));
        }
        tx_free(tx);
    }
}

/* --- snapshots -------------------------------------------------------------------------------- */

static struct tx *open_snapshot(void)
{
    struct tx *tx = begin(true);
    get(tx, "seen");
    return tx;
}

static void checkpoint(void)
{
    const struct smr_machine machine = sides[SOURCE].machine;
    struct wire_writer part = {0};
    machine.ops->freeze(machine.self, &part);
    ck_assert_int_eq(machine.ops->save(machine.self, wire_writer_span(&part)), WIRE_OK);
    machine.ops->thaw(machine.self);
    wire_writer_free(&part);
}

/* The twin stands still at the snapshot's moment. The transaction tries once to leave that. */
TEST(test_snapshot_outlasts_writes_expiries_checkpoints_and_other_snapshots)
{
    for (int round = 0; round < 40; round++) {
        make_twin();
        for (uint64_t i = 0; i < KEYS; i++)
            two_call(SOURCE, WIRE_KV_DELETE, key_at(i), span_of(NULL, 0));
        for (int i = 0; i < 2 * KEYS; i++) {
            const struct wire_effect effect = draw_write();
            write_plainly(SOURCE, effect);
            write_plainly(TARGET, effect);
        }
        struct tx *tx = open_snapshot();
        put("seen", "new");
        for (int i = 0; i < 20; i++) {
            if (below(6) == 0)
                checkpoint();
            if (below(6) == 0)
                tx_free(open_snapshot());
            pass_log_time(below(20));
            write_plainly(SOURCE, draw_write());
            compare_read(tx);
        }
        tx_free(tx);
    }
    ck_assert_uint_le(guards_sent, 800);
}

static void overwrite_large(int keys, int times)
{
    static const uint8_t large[WIRE_VALUE_BYTES_MAX];
    for (int i = 0; i < keys * times; i++) {
        two_call(SOURCE, WIRE_KV_PUT, two_key(false, i % keys), span_of(large, sizeof large));
        ck_assert_uint_le(two_figure(SOURCE, "kv.undo_bytes"), WIRE_UNDO_BYTES_MAX);
    }
}

/* The bound is that of time, of bytes, or a restart. Another snapshot may keep the undo log going. */
TEST_LOOP(test_function_runs_again_past_a_bound_only_if_its_reads_have_changed, 0, 6)
{
    const bool is_disturbed = _i % 2;
    if (_i / 2 == 1)
        overwrite_large(33, 1);
    struct tx *tx = open_snapshot();
    put("later", "new");
    if (is_disturbed)
        put("seen", "new");
    pass_log_time(WIRE_SNAPSHOT_MS);
    tx_free(open_snapshot());
    if (_i / 2 == 0)
        pass_log_time(1);
    else if (_i / 2 == 1)
        overwrite_large(33, 1);
    else
        two_restart(SOURCE);
    ck_assert_uint_eq(two_figure(SOURCE, "kv.undo_bytes"), 0);
    tx_free(open_snapshot());
    pass_log_time(0);
    ck_assert_str_eq(get(tx, "later"), is_disturbed ? "conflict" : "later=new ");
    const struct span cause = tx_report(tx).cause;
    ck_assert(!is_disturbed || (memmem(cause.data, cause.size, "32 MiB", 6) != NULL) == (_i == 3));
    tx_free(tx);
}

/* The function reads fresh keys, or in its second run those that were prefetched. At last it pauses.
 */
TEST_LOOP(test_reads_keep_a_snapshot_alive, 0, 2)
{
    enum { READS = 30 };
    struct tx *tx = open_snapshot();
    for (int i = 0; i < READS && _i == 1; i++)
        get(tx, (const char *)two_key(false, i).data);
    if (_i == 1 && complete(tx, tx_begin(tx, now)) == TX_OK)
        get(tx, "seen");
    put("seen", "new");
    put("later", "new");
    for (int i = 0; i < READS; i++) {
        now += 700 * WIRE_MS;
        pass_log_time(700);
        ck_assert_str_eq(get(tx, (const char *)two_key(false, i).data), "");
    }
    ck_assert_str_eq(get(tx, "later"), "");
    now += WIRE_MS * 2 * WIRE_SNAPSHOT_MS;
    pass_log_time(UINT64_C(2) * WIRE_SNAPSHOT_MS);
    ck_assert_uint_eq(two_figure(SOURCE, "kv.undo_bytes"), 0);
    ck_assert_str_eq(get(tx, "last"), "conflict");
    const struct span cause = tx_report(tx).cause;
    ck_assert_ptr_nonnull(memmem(cause.data, cause.size, "5 s without a read", 18));
    tx_free(tx);
}

TEST(test_reader_that_goes_on_keeps_no_older_values_than_its_own)
{
    overwrite_large(1, 1);
    tx_free(open_snapshot());
    overwrite_large(1, 1);
    struct tx *tx = open_snapshot();
    for (int i = 0; i < 6; i++) {
        pass_log_time(1000);
        get(tx, (const char *)two_key(false, 100 + i).data);
    }
    ck_assert_uint_eq(two_figure(SOURCE, "kv.undo_bytes"), 0);
    tx_free(tx);
}

/* The late read is of a key or of a range. It comes from the snapshot, or was prefetched. */
TEST_LOOP(test_function_takes_an_old_value_only_if_an_earlier_read_has_changed, 0, 8)
{
    const bool is_disturbed = _i & 1, is_range = _i & 2, is_prefetched = _i & 4;
    const struct wire_range range = {.bounds = {.from = span_text("b"), .to = span_text("c")}};
    put("busy", "old");
    struct tx *tx = open_snapshot();
    if (is_prefetched) {
        found(tx,
              is_range ? tx_scan(tx, &range) : tx_get(tx, (struct span[]){span_text("busy")}, 1));
        complete(tx, tx_begin(tx, now));
        get(tx, "seen");
    }
    put("busy", "new");
    if (is_disturbed)
        put("seen", "new");
    tx_note_time(tx, now += 500 * WIRE_MS);
    ck_assert_str_eq(is_range ? found(tx, tx_scan(tx, &range)) : get(tx, "busy"),
                     is_disturbed ? "busy=old " : "busy=new ");
    put("further", "new");
    calls_sent = 0;
    ck_assert_str_eq(get(tx, "further"), is_disturbed ? "" : "further=new ");
    ck_assert_uint_eq(calls_sent, is_disturbed ? 1 : 2);
    tx_write(tx, &(struct wire_effect){.kind = WIRE_EFFECT_PUT, .key = span_text("busy")});
    ck_assert_int_eq(complete(tx, tx_commit(tx, now)), is_disturbed ? TX_CONFLICT : TX_OK);
    tx_free(tx);
}

TEST(test_prefetched_value_that_has_not_changed_costs_no_guard)
{
    struct tx *tx = open_snapshot();
    get(tx, "later");
    complete(tx, tx_begin(tx, now));
    get(tx, "seen");
    now += 100 * WIRE_MS;
    guards_sent = calls_sent = 0;
    get(tx, "later");
    ck_assert(guards_sent == 0 && calls_sent == 1);
    tx_free(tx);
}

TEST(test_move_that_gets_no_answer_leaves_the_old_value)
{
    struct tx *tx = open_snapshot();
    put("busy", "new");
    tx_get(tx, (struct span[]){span_text("busy")}, 1);
    two_call(SOURCE, WIRE_KV_READ, tx_step(tx)->call.key, tx_step(tx)->call.value);
    ck_assert_int_eq(tx_resume(tx, now, wire_writer_span(&sides[SOURCE].answer)), TX_PENDING);
    ck_assert(tx_step(tx)->call.is_advice && tx_step(tx)->call.timeout > 0);
    ck_assert_str_eq(found(tx, tx_resume(tx, now, span_of(NULL, 0))), "");
    tx_free(tx);
}

/* Returns where the API takes the pending read, in one of two partitions. */
static enum smr_reach reach_of(const struct tx *tx)
{
    const struct client_call *call = &tx_step(tx)->call;
    struct buf *body =
        wire_kv_call_to_buf(&(struct wire_kv_call){.op = call->op, .value = call->value});
    const enum smr_reach reach = kv_reach(buf_span(body), 2, span_of(NULL, 0));
    buf_unref(&body);
    return reach;
}

TEST(test_snapshot_needs_no_coordinator_until_it_meets_a_lock)
{
    const struct span key = span_text("locked");
    struct tx *tx = begin(true);
    two_try(1, key);
    ck_assert_int_eq(tx_get(tx, &key, 1), TX_PENDING);
    ck_assert_int_eq(reach_of(tx), SMR_REACH_OWN);
    ck_assert_str_eq(found(tx, TX_PENDING), "waits");
    pass_log_time(200);
    ck_assert_str_eq(found(tx, TX_PENDING), "waits");
    ck_assert_int_eq(reach_of(tx), SMR_REACH_OTHERS);
    tx_free(tx);
}

/* The views are empty, or end with no id, or with one that has many zeros. */
TEST_LOOP(test_flags_of_a_read_leave_its_views_as_they_are, 0, 6)
{
    struct wire_writer ids = {0}, views = {0}, bytes = {0};
    if (_i / 2 == 2)
        wire_ids_add(&ids, &(struct wire_deal){.reign = 1 << 24});
    if (_i / 2 > 0)
        wire_view_write(&(struct wire_view){.uncertain = wire_writer_span(&ids)}, &views);
    const struct wire_read read = {WIRE_READ_AT, wire_writer_span(&views), .renews = _i % 2};
    wire_read_encode(&read, &bytes);
    const struct wire_read decoded = wire_read_of(wire_writer_span(&bytes));
    ck_assert(decoded.renews == read.renews && span_equal(decoded.views, read.views));
    wire_writer_free(&ids);
    wire_writer_free(&views);
    wire_writer_free(&bytes);
}

TEST(test_view_is_served_only_by_the_undo_log_that_marked_it)
{
    const struct wire_view view = {.undo_id = 1, .first = 5, .last = 5};
    struct kv_undo undo = {.place = 5};
    for (uint64_t id = 1; id <= 2; id++) {
        kv_undo_mark(&undo, id, WIRE_SNAPSHOT_MS);
        ck_assert(kv_undo_serves(&undo, &view) == (id == 1));
        kv_undo_stop(&undo);
    }
}

TEST(test_server_keeps_one_old_value_of_a_hot_key_and_none_without_a_snapshot)
{
    overwrite_large(1, 2);
    ck_assert_uint_eq(two_figure(SOURCE, "kv.undo_bytes"), 0);
    tx_free(open_snapshot());
    overwrite_large(1, 3);
    ck_assert_uint_eq(two_figure(SOURCE, "kv.undo_bytes") >> 20, 1);
    pass_log_time(WIRE_SNAPSHOT_MS + 1);
    overwrite_large(1, 1);
    ck_assert_uint_eq(two_figure(SOURCE, "kv.undo_bytes"), 0);
}

TEST(test_reads_soon_cost_only_themselves)
{
    struct tx *tx = begin(false);
    for (int i = 0; i < WIRE_CHECK_KEYS_MAX; i++)
        get(tx, (const char *)two_key(false, i).data);
    ck_assert_uint_lt(guards_sent, 40);
    ck_assert_int_eq(tx_get(tx, (struct span[]){span_text("more")}, 1), TX_INVALID);
    tx_free(tx);
}

TEST(test_many_pops_need_one_guard)
{
    const struct wire_range first = {.bounds = {.from = span_text("k"), .to = span_text("l")},
                                     .limit = 1};
    struct tx *tx = begin(false);
    for (int i = 0; i < 300; i++)
        two_put(SOURCE, two_key(false, i), "job");
    for (int i = 0; i < 300; i++) {
        ck_assert(span_begins(span_text(found(tx, tx_scan(tx, &first))), two_key(false, i)));
        tx_write(tx, &(struct wire_effect){.kind = WIRE_EFFECT_DELETE, .key = two_key(false, i)});
    }
    two_put(SOURCE, two_key(false, 299), "changed");
    guards_sent = 0;
    ck_assert_int_eq(complete(tx, tx_commit(tx, now)), TX_CONFLICT);
    ck_assert_uint_eq(guards_sent, 1);
    tx_free(tx);
}

/* The lock is held all the time, only at the snapshot's moment, or only afterwards. */
TEST_LOOP(test_condition_of_a_reader_holds_at_its_moment_and_at_its_end, 0, 3)
{
    static const enum tx_status expected[] = {TX_OK, TX_NOT_HELD, TX_CONFLICT};
    put("lock", _i == 2 ? "other" : "own");
    struct tx *tx = open_snapshot();
    put("seen", "new");
    put("lock", _i == 1 ? "other" : "own");
    tx_require(tx, &(struct wire_guard){WIRE_GUARD_VALUE, span_text("lock"), 0, span_text("own")},
               1);
    ck_assert_int_eq(complete(tx, tx_commit(tx, now)), expected[_i]);
    tx_free(tx);
}

TEST(test_commit_may_be_repeated_only_after_a_failed_condition)
{
    struct wire_guard own = {WIRE_GUARD_VALUE, span_text("lock"), 0, span_text("old")};
    struct tx *tx = begin(false);
    put("lock", "new");
    tx_write(tx, &(struct wire_effect){WIRE_EFFECT_ADD, span_text("sum"), .amount = 1});
    tx_require(tx, &own, 1);
    ck_assert_int_eq(complete(tx, tx_commit(tx, now)), TX_NOT_HELD);
    own.value = span_text("new");
    tx_require(tx, &own, 1);
    ck_assert_int_eq(complete(tx, tx_commit(tx, now)), TX_OK);
    ck_assert_int_eq(tx_commit(tx, now), TX_INVALID);
    tx_free(tx);
}

/* It reads one key, and adds to another one. */
static struct tx *begin_adding(const char *read, const char *written, int64_t amount)
{
    struct tx *tx = begin(false);
    get(tx, read);
    tx_write(tx, &(struct wire_effect){WIRE_EFFECT_ADD, span_text(written), .amount = amount});
    return tx;
}

/* The second round changes what a merged transaction has read. */
TEST_LOOP(test_merged_transactions_commit_as_if_one_ran_after_the_other, 0, 2)
{
    put("b", "1");
    struct tx *all[] = {begin_adding("a", "sum", 1),         begin_adding("b", "sum", 2),
                        begin_adding("sum", "c", 1),         begin_adding("a", "d", 1),
                        begin_adding("a", "sum", INT64_MAX), begin_adding("a", "e", 1)};
    tx_write(all[3], &(struct wire_effect){.kind = WIRE_EFFECT_DELETE, .key = span_text("sum")});
    const struct wire_range beyond = {.bounds = {.from = span_text("x"), .to = span_text("y")}};
    found(all[5], tx_scan(all[5], &beyond));
    for (size_t i = 1; i < 6; i++) {
        ck_assert_int_eq(tx_merge(all[0], all[i]), i == 1 ? TX_OK : TX_INVALID);
        tx_free(all[i]);
    }
    if (_i == 1)
        put("b", "1");
    ck_assert_int_eq(complete(all[0], tx_commit(all[0], now)), _i == 0 ? TX_OK : TX_CONFLICT);
    tx_free(all[0]);
    struct tx *reader = begin(false);
    const struct wire_range rest = {.bounds = {.from = span_text("c"), .to = span_text("z")}};
    ck_assert_str_eq(found(reader, tx_scan(reader, &rest)), _i == 0 ? "sum=3 " : "");
    tx_free(reader);
}

/* The part's home is not in the snapshot, so only a part from after the mark is surely hidden. */
TEST(test_snapshot_passes_a_later_lock_and_waits_for_an_earlier_one)
{
    two_try(1, span_text("early"));
    struct tx *tx = open_snapshot();
    two_try(2, span_text("late"));
    ck_assert_str_eq(get(tx, "late"), "");
    ck_assert_str_eq(get(tx, "early"), "waits");
    two_end(1);
    two_end(2);
    ck_assert_str_eq(found(tx, TX_PENDING), "conflict");
    tx_free(tx);
}

TEST(test_snapshot_does_not_show_a_locked_pair_as_expired)
{
    const struct span read_by_part = two_key(false, 999);
    two_effect(SOURCE,
               (struct wire_effect){.kind = WIRE_EFFECT_PUT, .key = read_by_part, .life = 5});
    two_try(1, span_text("other"));
    pass_log_time(10);
    struct tx *tx = open_snapshot();
    ck_assert_str_eq(found(tx, tx_get(tx, &read_by_part, 1)), "waits");
    tx_free(tx);
}

TEST(test_partition_without_slots_gives_no_mark)
{
    struct wire_writer body = {0};
    wire_read_encode(&(struct wire_read){.mode = WIRE_READ_OPEN}, &body);
    ck_assert_int_eq(two_call(TARGET, WIRE_KV_READ_PART, span_of(NULL, 0), wire_writer_span(&body)),
                     WIRE_STATUS_WRONG_GROUP);
    wire_writer_free(&body);
}

/* The home's commit record is in its first mark, in its second, was forgotten between, or in none. */
TEST_LOOP(test_view_judges_a_part_by_the_marks_of_its_home, 0, 4)
{
    const struct wire_deal deal = {.home = 1, .reign = 7, .number = 3};
    struct wire_read_marks marks[] = {{.partition = 0}, {.partition = 1, .first.place = 5}};
    struct wire_writer ids = {0}, views = {0};
    struct wire_view view;
    wire_ids_add(&ids, &deal);
    marks[0].last.prepared = wire_writer_span(&ids);
    marks[1].first.committed = span_of(ids.data, _i == 0 ? ids.size : 0);
    marks[1].last.committed = span_of(ids.data, _i == 1 ? ids.size : 0);
    marks[1].last.forgotten_at = _i == 2 ? 6 : 5;
    wire_views_write(marks, 2, &views);
    ck_assert(wire_view_find(wire_writer_span(&views), 0, &view));
    ck_assert(wire_ids_have(view.visible, &deal) == (_i == 0));
    ck_assert(wire_ids_have(view.uncertain, &deal) == (_i == 1 || _i == 2));
    wire_writer_free(&ids);
    wire_writer_free(&views);
}

/* --- turns ------------------------------------------------------------------------------------ */

/* One run, which reads the hot key and writes `key`. */
static enum tx_status update(struct tx *tx, const char *key, bool is_disturbed)
{
    get(tx, "hot");
    if (is_disturbed)
        put("hot", "other");
    tx_write(tx, &(struct wire_effect){.kind = WIRE_EFFECT_PUT, .key = span_text(key)});
    return complete(tx, tx_commit(tx, now));
}

/* The first contender ends, or dies in its turn. */
TEST_LOOP(test_contenders_take_turns_in_order_and_send_no_commit_meanwhile, 0, 2)
{
    struct tx *all[] = {begin(false), begin(false), begin(false), begin(false)};
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq(update(all[i], "hot", i == 0), TX_CONFLICT);
        ck_assert_int_eq(complete(all[i], tx_begin(all[i], now)), i == 0 ? TX_OK : TX_PENDING);
    }
    ck_assert_uint_eq(two_figure(SOURCE, "kv.check_calls"), 1);
    ck_assert_int_eq(smr_summarize(&sides[SOURCE].machine).urge, SMR_URGE_SOON);
    ck_assert_int_eq(update(all[3], "cold", false), TX_OK);
    if (_i == 1)
        pass_log_time(500);
    for (int i = _i; i < 3; i++) {
        ck_assert(i == 2 || complete(all[2], TX_PENDING) == TX_PENDING);
        ck_assert(i == 0 || complete(all[i], TX_PENDING) == TX_OK);
        ck_assert_int_eq(update(all[i], "hot", false), TX_OK);
        ck_assert_int_eq(complete(all[i], tx_end(all[i])), TX_OK);
    }
    ck_assert_uint_eq(two_figure(SOURCE, "kv.contenders"), 0);
    for (int i = 0; i < 4; i++)
        tx_free(all[i]);
}

enum rival { RIVAL_PUT, RIVAL_EFFECT, RIVAL_GUARDED, RIVALS };

/* Returns true if the next run, which takes 200 ms and loses, has a turn. */
static bool loses_slowly(struct tx *tx, enum rival rival)
{
    const struct wire_effect effect = {.kind = WIRE_EFFECT_PUT, .key = span_text("hot")};
    ck_assert_int_eq(complete(tx, tx_begin(tx, now)), TX_OK);
    const bool has_turn = two_figure(SOURCE, "kv.contenders") > 0;
    get(tx, "hot");
    now += 200 * WIRE_MS;
    if (rival != RIVAL_PUT) {
        struct tx *other = begin(false);
        tx_require(other, &(struct wire_guard){.kind = WIRE_GUARD_PRESENT, .key = effect.key},
                   rival == RIVAL_GUARDED);
        tx_write(other, &effect);
        ck_assert_int_eq(complete(other, tx_commit(other, now)), TX_OK);
        tx_free(other);
    }
    ck_assert_int_eq(update(tx, "hot", rival == RIVAL_PUT), TX_CONFLICT);
    return has_turn;
}

/* A guarded commit may be that of a function which began before the queue. */
TEST_LOOP(test_slow_function_that_loses_in_its_turn_leaves_the_others_most_of_the_time, 0, RIVALS)
{
    struct tx *tx = begin(false);
    char turns[16] = "";
    get(tx, "hot");
    now += 200 * WIRE_MS;
    update(tx, "hot", true);
    for (size_t i = 0; i < sizeof turns - 1; i++)
        turns[i] = loses_slowly(tx, (enum rival)_i) ? 't' : '-';
    const char *first = _i == RIVAL_GUARDED ? "tt------" : "t---";
    ck_assert_msg(strstr(turns, first) == turns && strchr(turns + 2, 't') != NULL, "%s", turns);
    tx_free(tx);
}

TEST(test_few_calls_of_a_crowd_wait_and_a_dead_crowd_is_soon_gone)
{
    struct wire_writer body = {0};
    int waiting = 0;
    for (uint64_t ticket = 0; ticket < 1000; ticket++) {
        wire_writer_clear(&body);
        wire_turn_encode(&(struct wire_turn){span_text("hot"), ticket, 250}, &body);
        waiting += two_call(SOURCE, WIRE_KV_TURN, span_of(NULL, 0), wire_writer_span(&body)) ==
                   SMR_NOT_NOW;
    }
    ck_assert_int_eq(waiting, 32);
    pass_log_time(1500);
    ck_assert_uint_eq(two_figure(SOURCE, "kv.contenders"), 0);
    wire_writer_free(&body);
}

TEST(test_contender_beyond_the_limit_is_told_to_ask_again_later)
{
    struct kv_contenders contenders = {0};
    struct wire_turn_answer answer;
    for (uint64_t key = 0; key < WIRE_CONTENDERS_MAX; key++)
        kv_contenders_ask(&contenders, &(struct wire_turn){span_of(&key, sizeof key), key, 250}, 1,
                          &answer);
    const struct wire_turn further = {span_of(&(uint64_t){0}, sizeof(uint64_t)), UINT64_MAX, 250};
    ck_assert(kv_contenders_ask(&contenders, &further, 1, &answer));
    ck_assert(!answer.is_granted && answer.pause_ms > 0);
    ck_assert_uint_eq(contenders.count, WIRE_CONTENDERS_MAX);
    kv_contenders_tend(&contenders, UINT64_MAX);
}

TEST_LOOP(test_notice_and_timeout_name_the_key, 0, 2)
{
    struct tx *tx = begin(false);
    int notices = 0;
    is_old = _i == 1;
    do {
        const char *notice = tx_take_notice(tx);
        notices +=
            notice != NULL && now >= 3 * WIRE_SECOND && strstr(notice, "the key 'hot'") != NULL;
        ck_assert_int_eq(update(tx, "hot", true), TX_CONFLICT);
    } while (complete(tx, tx_begin(tx, now)) == TX_OK);
    ck_assert(notices == 1 && now == 10 * WIRE_SECOND);
    ck_assert_ptr_nonnull(strstr(tx_report(tx).problem, "the key 'hot': not applied"));
    tx_free(tx);
}

TEST(test_contender_that_leaves_while_its_call_waits_does_not_join_again)
{
    static const struct wire_turn turns[] = {{.ticket = 1, .hold_ms = 250},
                                             {.ticket = 2, .hold_ms = 250},
                                             {.ticket = 2},
                                             {.ticket = 2, .hold_ms = 250}};
    for (int i = 0; i < 4; i++) {
        struct wire_writer body = {0};
        wire_turn_encode(&(struct wire_turn){span_text("hot"), turns[i].ticket, turns[i].hold_ms},
                         &body);
        ck_assert_int_eq(two_call(SOURCE, WIRE_KV_TURN, span_of(NULL, 0), wire_writer_span(&body)),
                         i == 1 ? SMR_NOT_NOW : WIRE_STATUS_OK);
        wire_writer_free(&body);
    }
    ck_assert_uint_eq(two_figure(SOURCE, "kv.contenders"), 1);
}

TEST(test_transaction_near_its_deadline_passes_the_queue)
{
    struct tx *first = begin(false), *late = begin(false);
    update(first, "hot", true);
    complete(first, tx_begin(first, now));
    now = 4 * WIRE_SECOND; /* so long has its function taken */
    ck_assert_int_eq(update(late, "hot", false), TX_OK);
    ck_assert_int_eq(tx_commit(late, now), TX_INVALID);
    tx_free(first);
    tx_free(late);
}

TEST(test_function_ends_that_writes_a_key_outside_and_then_reads_it)
{
    struct tx *tx = begin(true);
    enum tx_status status;
    do {
        get(tx, "first");
        put("hot", "outside");
        status = update(tx, "result", false);
    } while (status == TX_CONFLICT && complete(tx, tx_begin(tx, now)) == TX_OK);
    ck_assert_int_eq(status, TX_OK);
    tx_free(tx);
}
