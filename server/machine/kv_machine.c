#include "server/machine/kv_machine.h"

#include <stdlib.h>
#include "server/machine/kv_check.h"
#include "server/machine/kv_deal.h"
#include "server/machine/kv_fill.h"
#include "server/machine/kv_frees.h"
#include "server/machine/kv_locks.h"
#include "server/machine/kv_move.h"
#include "server/machine/kv_news.h"
#include "server/machine/kv_page.h"
#include "server/machine/kv_parting.h"
#include "server/machine/kv_prefetch.h"
#include "server/machine/kv_range.h"
#include "server/machine/kv_read.h"
#include "server/machine/kv_review.h"
#include "server/machine/kv_reach.h"
#include "server/store/kv_store.h"
#include "server/machine/kv_sweep.h"
#include "server/machine/kv_turn.h"
#include "server/store/kv_value.h"
#include "server/machine/kv_waiters.h"
#include "wire/auth/prefix.h"
#include "wire/log/feature.h"
#include "wire/base/figures.h"
#include "wire/base/hash.h"
#include "wire/kv/kv.h"

struct kv_machine {
    struct kv_store store;       /* the state */
    struct wire_writer pairs;    /* scratch: of the page being put together */
    struct wire_writer stored;   /* scratch: a value with its head */
    struct wire_check check;     /* scratch: what the CHECK or LOOK at hand says */
    struct kv_check_room room;   /* scratch */
    struct kv_sweep sweep;       /* of expired pairs; not part of the state */
    struct kv_waiters waiters;   /* questions of watchers; not part of the state */
    struct kv_parting parting;   /* calls whose keys would part; likewise */
    struct kv_contenders contenders; /* transactions that take turns; likewise */
    bool is_purge_next;          /* the next chore is a PURGE, if there are foreign pairs; likewise */
    bool goes_on_purging;        /* the last chore is applied, and the next one is wanted at once; likewise */
    uint64_t watch_work;         /* bytes that answers to them have cost; likewise */
    bool is_awaited;             /* a query waits for log time to go on; not part of the state */
    uint64_t calls[WIRE_KV_OPS]; /* answered since birth, by op; not part of the state */
    uint64_t wrong_group;        /* refused since birth; not part of the state */
};

/* A decoded call, as its handler gets it. If it has guards and effects, they are in the machine's `check`. */
struct request {
    struct wire_kv_call call;   /* operation and arguments */
    uint64_t place;             /* in the log; 0 for a query that did not come through the log */
    uint64_t version;           /* of the pairs that it writes; 0: the group uses no versions */
    uint64_t time_ms;           /* of a query: as in smr_machine_ops.query */
    struct wire_writer *answer; /* the handler appends to it */
};

/* --- ownership and locks --------------------------------------------------------------------- */

static bool has_key(const struct kv_machine *self, struct span key)
{
    return kv_share_owns(&self->store.share, key);
}

/* A client that expects all slots here asks no other partition, so the keys of its range suffice. */
static bool has_range(const struct kv_machine *self, const struct wire_kv_call *call)
{
    const struct kv_share *share = &self->store.share;
    if (kv_share_is_expected(share, call->share))
        return true;
    const struct wire_bounds bounds = wire_kv_bounds(call);
    bool has_one_slot = span_equal(bounds.from, bounds.to) || (share->now.tags && wire_bounds_have_one_tag(&bounds));
    return has_one_slot && has_key(self, bounds.from) && call->share == wire_slots_hash_of_all();
}

static bool may_have_ranges(const struct wire_kv_call *call)
{
    return (call->needs & WIRE_FEATURE_RANGES) != 0 && wire_kv_has_check(call->op);
}

/* Returns true if this partition owns the call's keys. Handlers of the form BODY check their own. */
static bool has_keys(const struct kv_machine *self, const struct wire_kv_call *call)
{
    struct span key;
    bool ours = !may_have_ranges(call) || kv_ranges_are_owned(&self->store.share, &self->check);
    if (wire_kv_has_one_key(call->op))
        return has_key(self, call->key);
    if (wire_kv_operation(call->op)->form == WIRE_KV_FORM_RANGE)
        return has_range(self, call);
    for (size_t i = 0; ours && wire_kv_has_check(call->op) && wire_check_key(&self->check, i, &key); i++)
        ours = has_key(self, key) || wire_check_is_range(&self->check, i);
    return ours;
}

/* Sessions keep the answer, so it stays empty while older programs may be among the replicas. */
static enum wire_status refuse(struct kv_machine *self, struct wire_writer *answer)
{
    self->wrong_group++;
    if (kv_share_is_special(&self->store.share))
        wire_write_raw(answer, WIRE_MOVED);
    return WIRE_STATUS_WRONG_GROUP;
}

/* Returns true if the call would write or lock a key whose hand-over to another partition is under way. */
static bool is_held(const struct kv_machine *self, const struct wire_kv_call *call)
{
    const struct kv_share *share = &self->store.share;
    struct span key;
    bool held = false;
    if (share->held_until_ms == 0 || wire_kv_is_read(call->op))
        return false;
    if (wire_kv_has_one_key(call->op))
        return kv_share_holds(share, call->key);
    if (!wire_kv_has_check(call->op))
        return call->op == WIRE_KV_FILL;
    for (size_t i = 0; !held && wire_check_key(&self->check, i, &key); i++)
        held = kv_share_holds(share, key) || wire_check_is_range(&self->check, i);
    return held;
}

/* Returns true if the call has to wait for a transaction's lock or for a hand-over. FILL waits for all locks. SCAN and SWEEP
 * look at the lock of each key that they meet. */
static bool is_blocked(struct kv_machine *self, const struct wire_kv_call *call)
{
    const struct kv_deals *deals = &self->store.deals;
    if (is_held(self, call))
        return true;
    if (deals->kept_count == 0)
        return false;
    if (wire_kv_has_one_key(call->op))
        return kv_locks_block_key(&self->store, call->key, !wire_kv_is_read(call->op));
    if (call->op == WIRE_KV_CHECK && kv_check_renews(&self->store, &self->check))
        return kv_deals_will_change(deals, call->key);
    return wire_kv_has_check(call->op) ? kv_deal_blocks(&self->store, &self->check) : call->op == WIRE_KV_FILL;
}

/* --- handlers: pairs ------------------------------------------------------------------------- */

static enum wire_status run_get(struct kv_machine *self, const struct request *request)
{
    struct wire_kv_answer said = {0};
    said.found = kv_store_get(&self->store, request->call.key, &said.value);
    said.value = kv_value_of(said.value);
    wire_kv_answer_encode(WIRE_KV_GET, &said, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_scan(struct kv_machine *self, const struct request *request)
{
    return kv_range_answer_scan(&self->store, &request->call, &self->pairs, request->answer);
}

/* The answer goes first: what was there before is gone once the change is made. */
static enum wire_status run_change(struct kv_machine *self, const struct request *request)
{
    const struct wire_kv_call *call = &request->call;
    struct kv_head head = {.version = request->version};
    struct kv_found found = kv_store_find(&self->store, call->key, call->op == WIRE_KV_SWAP);
    struct wire_kv_answer said = {.found = found.is_there, .value = kv_value_of(found.value)};
    wire_kv_answer_encode(call->op, &said, request->answer);
    kv_store_replace(&self->store, &found, call->key,
                     call->op == WIRE_KV_DELETE ? span_of(NULL, 0) : kv_value_store(&head, call->value, &self->stored));
    return WIRE_STATUS_OK;
}

static enum wire_status run_check(struct kv_machine *self, const struct request *request)
{
    kv_parting_count(&self->parting, &self->check, self->store.share.now.tags, self->store.now_ms);
    kv_check_run(&self->store, &self->check, request->version, &self->room, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_read(struct kv_machine *self, const struct request *request)
{
    const struct kv_reading reading = {&self->store, &self->contenders, &self->room, &request->call, &self->check,
                                       request->time_ms};
    if (reading.store->share.owns_none) /* a later incarnation may have commit records that a mark here would lack */
        return refuse(self, request->answer);
    if (request->call.op == WIRE_KV_READ)
        kv_parting_count(&self->parting, &self->check, self->store.share.now.tags, self->store.now_ms);
    return kv_read(&reading, request->answer);
}

static enum wire_status run_turn(struct kv_machine *self, const struct request *request)
{
    struct wire_turn turn = {0};
    struct wire_turn_answer said;
    wire_turn_decode(request->call.value, &turn);
    if (!kv_contenders_ask(&self->contenders, &turn, self->store.asked_ms, &said))
        return SMR_NOT_NOW;
    wire_turn_answer_encode(&said, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_sweep(struct kv_machine *self, const struct request *request)
{
    struct wire_kv_answer said = {.found = kv_sweep_run(&self->sweep, &self->store, request->call.value)};
    self->goes_on_purging |= self->store.share.is_purging && self->store.share.purged.size > 0;
    wire_kv_answer_encode(WIRE_KV_SWEEP, &said, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_fill(struct kv_machine *self, const struct request *request)
{
    struct wire_fill fill;
    struct wire_fill_pair pair;
    if (wire_fill_decode(request->call.value, &fill) != WIRE_OK)
        return WIRE_STATUS_MALFORMED;
    struct wire_reader pairs = wire_reader_of(fill.pairs);
    while (wire_fill_next(&pairs, &pair)) {
        if (!has_key(self, pair.key))
            return refuse(self, request->answer);
    }
    uint8_t outcome = (uint8_t)kv_fill_run(&self->store, request->place, &fill, &self->stored);
    struct wire_kv_answer said = {.found = true, .value = span_of(&outcome, 1)};
    wire_kv_answer_encode(WIRE_KV_FILL, &said, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_watch(struct kv_machine *self, const struct request *request)
{
    struct wire_question question = {0};
    wire_question_decode(request->call.value, &question);
    if (question.topic.is_prefix ? !kv_share_is_expected(&self->store.share, question.share) : !has_key(self, question.topic.key))
        return refuse(self, request->answer);
    if (question.mode == WIRE_WATCH_SYNC && kv_news_await_deal(&self->store, question.topic, request->time_ms))
        return SMR_NOT_NOW;
    kv_waiters_catch_up(&self->waiters); /* reads may be answered amid a batch */
    self->watch_work += kv_news_answer(&self->store, &self->waiters.topics, &question, request->answer);
    return WIRE_STATUS_OK;
}

/* --- handlers: two-phase commit -------------------------------------------------------------- */

static struct kv_dealing dealing_of(struct kv_machine *self, const struct request *request)
{
    return (struct kv_dealing){.store = &self->store, .room = &self->room, .part = &self->check,
                               .partition = self->store.share.founding.partition,
                               .incarnation = self->store.share.founding.incarnation, .version = request->version,
                               .is_held = is_held(self, &request->call)};
}

static enum wire_status run_try(struct kv_machine *self, const struct request *request)
{
    const struct kv_dealing dealing = dealing_of(self, request);
    return kv_deal_try(&dealing, request->call.value, request->answer);
}

static enum wire_status run_decide(struct kv_machine *self, const struct request *request)
{
    const struct kv_dealing dealing = dealing_of(self, request);
    return kv_deal_decide(&dealing, request->call.value, request->answer);
}

static enum wire_status run_end(struct kv_machine *self, const struct request *request)
{
    const struct kv_dealing dealing = dealing_of(self, request);
    if (self->store.share.owns_none) /* a later incarnation may hold the lock: only the managers can tell */
        return refuse(self, request->answer);
    kv_deal_end(&dealing, request->call.value, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_begin(struct kv_machine *self, const struct request *request)
{
    const struct kv_dealing dealing = dealing_of(self, request);
    kv_deal_begin(&dealing, request->place, request->call.value, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_forget(struct kv_machine *self, const struct request *request)
{
    const struct kv_dealing dealing = dealing_of(self, request);
    kv_deal_forget(&dealing, request->call.value, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_how(struct kv_machine *self, const struct request *request)
{
    const struct kv_dealing dealing = dealing_of(self, request);
    kv_deal_how(&dealing, request->call.value, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_deals(struct kv_machine *self, const struct request *request)
{
    const struct kv_dealing dealing = dealing_of(self, request);
    kv_deal_list(&dealing, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_fence(struct kv_machine *self, const struct request *request)
{
    const struct kv_dealing dealing = dealing_of(self, request);
    kv_deal_fence(&dealing, request->call.value, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_withdraw(struct kv_machine *self, const struct request *request)
{
    kv_turn_withdraw(&self->store, request->call.value, request->answer);
    return WIRE_STATUS_OK;
}

/* --- handlers: moves of hash slots ----------------------------------------------------------- */

static enum wire_status run_move(struct kv_machine *self, const struct request *request)
{
    struct wire_move move;
    if (wire_move_decode(request->call.value, &move) != WIRE_OK)
        return WIRE_STATUS_MALFORMED;
    if (move.step == WIRE_MOVE_GIVE || move.step == WIRE_MOVE_OWN)
        kv_waiters_wake_all(&self->waiters); /* at a place before the slots pass */
    kv_move_step(&self->store, request->place, &move, request->answer);
    self->goes_on_purging = self->store.share.is_purging && (self->goes_on_purging || move.step == WIRE_MOVE_PURGE);
    return WIRE_STATUS_OK;
}

static enum wire_status run_copy(struct kv_machine *self, const struct request *request)
{
    struct wire_copy copy;
    bool is_sound = wire_copy_decode(request->call.value, &copy) == WIRE_OK &&
                    kv_move_copy(&self->store, &copy, &self->stored, request->answer);
    return is_sound ? WIRE_STATUS_OK : WIRE_STATUS_MALFORMED;
}

static enum wire_status run_page(struct kv_machine *self, const struct request *request)
{
    struct wire_page_ask ask;
    if (wire_page_ask_decode(request->call.value, &ask) != WIRE_OK)
        return WIRE_STATUS_MALFORMED;
    kv_page_answer(&self->store, &self->sweep, &ask, &self->pairs, request->answer);
    return WIRE_STATUS_OK;
}

static enum wire_status run_share(struct kv_machine *self, const struct request *request)
{
    struct wire_share share = kv_move_share(&self->store);
    wire_share_write(&share, request->answer);
    return WIRE_STATUS_OK;
}

/* --- the machine ----------------------------------------------------------------------------- */

/* The server's columns of the table in wire/kv/operations.h. */
static const struct operation {
    enum smr_body kind; /* command or query */
    const char *figure; /* counts its calls */
    enum wire_status (*run)(struct kv_machine *self, const struct request *request);
} operations[WIRE_KV_OPS] = {
#define X(NAME, name, kind, right, needs, family, form, answer, handler) {SMR_BODY_##kind, "kv." #name "_calls", handler},
    WIRE_KV_OPERATIONS(X)
#undef X
};

static enum wire_status run(struct kv_machine *self, const struct request *request)
{
    const struct wire_kv_call *call = &request->call;
    if (wire_kv_operation(call->op)->family == WIRE_KV_FAMILY_DATA && is_blocked(self, call))
        return SMR_NOT_NOW;
    if (!has_keys(self, call))
        return refuse(self, request->answer);
    if (self->store.base != NULL && self->store.base->is_cold)
        kv_prefetch_keys(&self->store, call, &self->check);
    enum wire_status status = operations[call->op].run(self, request);
    self->calls[call->op] += status != WIRE_STATUS_WRONG_GROUP;
    return status;
}

static uint64_t subject_of(const struct wire_kv_call *call)
{
    if (!wire_kv_has_one_key(call->op))
        return SMR_SUBJECT_ALL;
    uint64_t hash = wire_hash(call->key);
    return hash == SMR_SUBJECT_ALL ? hash + 1 : hash;
}

/* A reservation does not wait for HOT_KEYS: once it is refused, its coordinator does without it. */
static struct smr_traits kv_describe(struct span body)
{
    struct wire_kv_call call;
    struct wire_check check;
    if (wire_kv_call_decode_with(body, &call, &check) != WIRE_OK)
        return (struct smr_traits){.kind = SMR_BODY_MALFORMED};
    bool has_check = wire_kv_has_check(call.op);
    size_t copies = has_check ? kv_copy_count(&check) : 0;
    return (struct smr_traits){.kind = operations[call.op].kind,
                               .operation = call.op == WIRE_KV_READ ? WIRE_KV_LOOK : call.op,
                               .right = wire_right_of_kv(call.op),
                               .needs = call.needs & ~(uint64_t)WIRE_FEATURE_HOT_KEYS,
                               .is_optional = call.is_optional,
                               .subject = subject_of(&call),
                               .value_bytes = kv_value_bytes(&call, &check, kv_copied_bytes(copies)),
                               .frees_room = kv_frees_room(&call, &check),
                               .copies = copies > 0,
                               .needs_review = kv_needs_review(&call, &check),
                               .is_for_leader = wire_kv_is_local(call.op),
                               .may_starve = call.op == WIRE_KV_LOOK && may_have_ranges(&call),
                               .scan_weight = call.op == WIRE_KV_SCAN  ? WIRE_SCAN_PAGE_COUNT * KV_PAIR_WEIGHT
                                              : may_have_ranges(&call) ? kv_ranges_weight(&check)
                                                                       : 0,
                               .weight = has_check && !wire_kv_is_read(call.op) ? kv_weight(&check, copies) : 0};
}

static struct smr_copies weigh_copies(void *self, struct span body, size_t growth_bytes)
{
    struct kv_machine *machine = self;
    struct wire_kv_call call;
    enum wire_error error = wire_kv_call_decode_with(body, &call, &machine->check);
    assert(error == WIRE_OK); /* kv_describe has decoded it */
    struct smr_copies copies = kv_weigh_copies(&machine->store, &machine->check, growth_bytes);
    copies.value_bytes = kv_value_bytes(&call, &machine->check, copies.value_bytes);
    return copies;
}

static bool has_committed(const struct request *request)
{
    enum wire_check_outcome outcome;
    return (request->call.op == WIRE_KV_CHECK || request->call.op == WIRE_KV_DECIDE) &&
           !wire_checked_open(wire_writer_span(request->answer), &outcome, &(size_t){0}).bad && outcome == WIRE_CHECK_HELD;
}

static void tell_contenders(struct kv_machine *self, const struct request *request, enum wire_status status)
{
    const enum wire_kv_op op = request->call.op;
    if (status == WIRE_STATUS_OK && wire_kv_has_one_key(op) && !wire_kv_is_read(op))
        kv_contenders_note_write(&self->contenders, request->call.key);
    if (!has_committed(request))
        return;
    kv_contenders_note_writes(&self->contenders, &self->check);
    if (self->contenders.waiting > 0)
        kv_contenders_note_commit(&self->contenders, &self->check);
}

static enum wire_status kv_apply(void *self, const struct smr_moment *moment, struct span body,
                                 struct wire_writer *answer)
{
    struct kv_machine *machine = self;
    struct request request = {.answer = answer};
    uint64_t place = moment->slot * WIRE_BATCH_COMMANDS_MAX + moment->index;
    machine->store.features = moment->features;
    machine->store.now_ms = moment->log_time_ms;
    kv_store_ask(&machine->store, moment->log_time_ms);
    kv_history_reach(&machine->store.history, place, kv_store_watched_hash(&machine->store));
    kv_undo_advance(&machine->store.undo, place, moment->log_time_ms);
    kv_contenders_tend(&machine->contenders, moment->log_time_ms);
    machine->is_awaited = false;
    if (wire_kv_call_decode_with(body, &request.call, &machine->check) != WIRE_OK ||
        (request.call.needs & ~moment->features) != 0 || request.call.op == WIRE_KV_WATCH)
        return WIRE_STATUS_MALFORMED;
    if (wire_kv_is_local(request.call.op)) /* older programs refuse it, so it must change no more than that does */
        return run(machine, &request);
    if (machine->store.share.now.phase == WIRE_PHASE_OFFERS)
        kv_move_tend(&machine->store);
    request.place = place;
    if ((moment->features & WIRE_FEATURE_VERSIONS) != 0)
        request.version = kv_store_version(&machine->store, place);
    enum wire_status status = run(machine, &request);
    if (machine->contenders.count > 0)
        tell_contenders(machine, &request, status);
    if (!wire_kv_is_of_moves(request.call.op))
        kv_turn_note(&machine->store, &request.call, &machine->check, status);
    return status;
}

static void kv_prefetch(void *self, const struct span *bodies, size_t count)
{
    kv_prefetch_calls(&((struct kv_machine *)self)->store, bodies, count);
}

/* A pair that has ended by the clock, but not by log time, is neither there nor gone: log time has to go on first. */
static enum wire_status kv_query(void *self, uint64_t time_ms, struct span body, struct wire_writer *answer)
{
    struct kv_machine *machine = self;
    struct kv_store *store = &machine->store;
    struct request request = {.time_ms = time_ms, .answer = answer};
    if (wire_kv_call_decode_with(body, &request.call, &machine->check) != WIRE_OK || !wire_kv_is_read(request.call.op))
        return WIRE_STATUS_MALFORMED;
    enum wire_kv_op op = request.call.op;
    kv_store_ask(store, time_ms);
    enum wire_status status = run(machine, &request);
    machine->calls[op] -= (op == WIRE_KV_WATCH || wire_kv_is_local(op)) && status == SMR_NOT_NOW; /* it is asked again */
    if (!store->meets_end || (wire_kv_operation(op)->family != WIRE_KV_FAMILY_DATA && !wire_kv_is_local(op)))
        return status;
    machine->calls[op] -= status == WIRE_STATUS_OK; /* likewise */
    machine->is_awaited = true;
    return SMR_NOT_NOW;
}

static bool kv_waits(void *self, struct span body)
{
    struct kv_machine *machine = self;
    struct wire_kv_call call;
    struct wire_turn turn;
    if (wire_kv_call_decode_with(body, &call, &machine->check) != WIRE_OK)
        return false;
    if (call.op == WIRE_KV_TURN && wire_turn_decode(call.value, &turn) == WIRE_OK)
        return kv_contenders_delay(&machine->contenders, &turn, machine->store.now_ms);
    wire_writer_clear(&machine->pairs);
    if (wire_kv_is_local(call.op))
        return kv_query(self, 0, body, &machine->pairs) == SMR_NOT_NOW;
    return kv_turn_waits(&machine->store, &call, &machine->check, is_blocked(machine, &call));
}

static void kv_drop(void *self, struct span body)
{
    kv_turn_drop(&((struct kv_machine *)self)->store, body);
}

static void kv_divide(const void *self, struct wire_writer *out)
{
    kv_division_encode(&((const struct kv_machine *)self)->store.share, out);
}

static uint64_t kv_digest(const void *self)
{
    return kv_store_digest(&((const struct kv_machine *)self)->store);
}

static uint64_t own_part(uint64_t all, uint64_t foreign)
{
    return all > foreign ? all - foreign : 0;
}

static void kv_figures(const void *self, struct wire_writer *out)
{
    const struct kv_machine *machine = self;
    const struct wire_tally *foreign = &machine->store.share.now.foreign;
    wire_figure_number(out, "kv.records", own_part(machine->store.records, foreign->records));
    wire_figure_number(out, "kv.bytes", own_part(machine->store.bytes, foreign->bytes));
    wire_figure_number(out, "kv.expiring_records", own_part(machine->store.expiring, foreign->expiring));
    kv_share_figures(&machine->store.share, out);
    kv_parting_figures(&machine->parting, machine->store.now_ms, out);
    for (int op = 0; op < WIRE_KV_OPS; op++)
        wire_figure_number(out, operations[op].figure, machine->calls[op]);
    wire_figure_number(out, "kv.history_changes", machine->store.history.next - machine->store.history.first);
    wire_figure_number(out, "kv.undo_bytes", machine->store.undo.bytes);
    wire_figure_number(out, "kv.contenders", machine->contenders.count);
    wire_figure_number(out, "kv.wrong_group_calls", machine->wrong_group);
    kv_deals_figures(&machine->store.deals, machine->store.now_ms, out);
    wire_figure_number(out, "kv.open_deals", machine->store.deals.open_count);
    wire_figure_number(out, "kv.kept_deals", machine->store.deals.kept_count);
}

static void kv_destroy(void *self)
{
    struct kv_machine *machine = self;
    kv_contenders_tend(&machine->contenders, UINT64_MAX);
    kv_waiters_free(&machine->waiters);
    kv_store_clear(&machine->store);
    wire_writer_free(&machine->pairs);
    wire_writer_free(&machine->stored);
    kv_check_room_free(&machine->room);
    kv_sweep_free(&machine->sweep);
    free(machine);
}

/* --- expired and foreign pairs --------------------------------------------------------------- */

/* The first PURGE is in no hurry: right after GIVE, clients wait for the log. */
static enum smr_urge urge_of(const struct kv_machine *machine)
{
    enum smr_urge urge = machine->is_awaited ? SMR_URGE_READ : kv_sweep_urge(&machine->sweep, &machine->store);
    enum smr_urge purge = machine->goes_on_purging ? SMR_URGE_NOW : SMR_URGE_SOON;
    if (urge == SMR_URGE_NONE && machine->contenders.count > 0)
        urge = SMR_URGE_SOON; /* turns end by log time */
    return machine->store.share.is_purging && purge > urge ? purge : urge;
}

static struct smr_summary kv_summarize(const void *self)
{
    enum { RECORD_BYTES = 32 }; /* beside its key and stored value: the hash, and its share of the index */
    const struct kv_machine *machine = self;
    const struct kv_store *store = &machine->store;
    return (struct smr_summary){.turns = store->deals.turns + machine->contenders.changes,
                                .divisions = kv_share_is_special(&store->share) ? store->share.revision : 0,
                                .urge = urge_of(self),
                                .unsaved_bytes = kv_store_unsaved_bytes(store),
                                .prepared_bytes = 2 * store->deals.kept_bytes, /* with their pages */
                                .live_bytes = store->bytes + RECORD_BYTES * store->records,
                                .wants_checkpoint = kv_store_wants_checkpoint(store),
                                .has_index_work = kv_sweep_lacks_pairs(&machine->sweep, store)};
}

static void kv_index(void *self)
{
    struct kv_machine *machine = self;
    kv_sweep_index(&machine->sweep, &machine->store);
}

static void write_purge(struct kv_machine *self, struct wire_writer *command)
{
    wire_writer_clear(&self->stored);
    wire_move_encode(&(struct wire_move){.step = WIRE_MOVE_PURGE}, &self->stored);
    wire_kv_call_encode(&(struct wire_kv_call){.op = WIRE_KV_MOVE, .value = wire_writer_span(&self->stored)}, command);
}

/* While there is work for both, SWEEP and PURGE take turns. */
static void kv_chore(void *self, bool for_reads, struct wire_writer *command)
{
    struct kv_machine *machine = self;
    if (for_reads) {
        wire_kv_call_encode(&(struct wire_kv_call){.op = WIRE_KV_SWEEP}, command);
        return;
    }
    bool purges = machine->store.share.is_purging && (machine->is_purge_next || machine->store.expiring == 0);
    machine->is_purge_next = !purges;
    machine->goes_on_purging = false;
    if (purges)
        write_purge(machine, command);
    else
        kv_sweep_chore(&machine->sweep, &machine->store, command);
}

/* --- watches --------------------------------------------------------------------------------- */

static bool kv_is_watch(struct span body)
{
    return wire_kv_op_of(body) == WIRE_KV_WATCH;
}

static void kv_watch_reach(void *self, wire_slot applied)
{
    struct kv_machine *machine = self;
    kv_history_reach(&machine->store.history, (applied + 1) * WIRE_BATCH_COMMANDS_MAX, kv_store_watched_hash(&machine->store));
    kv_waiters_catch_up(&machine->waiters);
}

static void kv_watch_park(void *self, wire_time now, uint32_t seat, uint64_t tag, struct buf *query)
{
    kv_waiters_park(&((struct kv_machine *)self)->waiters, now, seat, tag, query);
}

static size_t kv_watch_due(void *self, wire_time now)
{
    return kv_waiters_due(&((struct kv_machine *)self)->waiters, now);
}

static uint64_t kv_watch_take(void *self, struct wire_writer *query)
{
    return kv_waiters_take(&((struct kv_machine *)self)->waiters, query);
}

static wire_time kv_watch_deadline(const void *self)
{
    return kv_waiters_deadline(&((const struct kv_machine *)self)->waiters);
}

static uint64_t kv_watch_work(const void *self)
{
    return ((const struct kv_machine *)self)->watch_work;
}

static const struct smr_watch_ops watch_ops = {
    .is_watch = kv_is_watch,
    .reach = kv_watch_reach,
    .park = kv_watch_park,
    .due = kv_watch_due,
    .take = kv_watch_take,
    .deadline = kv_watch_deadline,
    .work = kv_watch_work,
};

void kv_machine_bound_history(struct smr_machine machine, size_t bytes)
{
    kv_history_bound(&((struct kv_machine *)machine.self)->store.history, bytes);
}

void kv_machine_bound_known(struct smr_machine machine, size_t bytes)
{
    ((struct kv_machine *)machine.self)->store.known.count_max = bytes / (KV_CACHE_LINE_BYTES + sizeof(struct kv_bucket));
}

void kv_machine_shrink_caches(struct smr_machine machine, uint64_t seed, size_t known_max, size_t due_bytes)
{
    struct kv_store *store = &((struct kv_machine *)machine.self)->store;
    assert(store->known.count == 0 && store->due.count == 0);
    store->known = (struct kv_known){.secret = {seed}, .count_max = known_max};
    store->due.bytes_max = due_bytes;
}

/* --- checkpoints ----------------------------------------------------------------------------- */

static void kv_freeze(void *self, struct wire_writer *part)
{
    kv_store_freeze(&((struct kv_machine *)self)->store, part);
}

static enum wire_error kv_save(void *self, struct span image)
{
    return kv_store_save(&((struct kv_machine *)self)->store, image);
}

static bool kv_unfreeze(void *self)
{
    return kv_store_unfreeze(&((struct kv_machine *)self)->store);
}

static void kv_thaw(void *self)
{
    kv_store_thaw(&((struct kv_machine *)self)->store);
}

static bool kv_restore(void *self, struct span part)
{
    struct kv_machine *machine = self;
    kv_sweep_restart(&machine->sweep);
    return kv_store_restore(&machine->store, part);
}

struct smr_machine kv_machine_found(const struct smr_base *base, const struct kv_founding *founding)
{
    /* STATUS has latencies of the clients' operations, which come first in the table. */
    static const char *const measured[] = {
        [WIRE_KV_PUT] = "put", [WIRE_KV_SWAP] = "swap", [WIRE_KV_DELETE] = "delete",
        [WIRE_KV_GET] = "get", [WIRE_KV_SCAN] = "scan", [WIRE_KV_CHECK] = "check",
        [WIRE_KV_LOOK] = "look", [WIRE_KV_SWEEP] = NULL,
    };
    static const struct smr_machine_ops ops = {
        .features = WIRE_FEATURES_KNOWN,
        .conduct_needs = WIRE_FEATURE_DEALS,
        .operations = measured,
        .describe = kv_describe,
        .covers = wire_prefix_covers_kv,
        .review = kv_review,
        .reach = kv_reach,
        .divide = kv_divide,
        .summarize = kv_summarize,
        .apply = kv_apply,
        .prefetch = kv_prefetch,
        .query = kv_query,
        .waits = kv_waits,
        .weigh_copies = weigh_copies,
        .watches = &watch_ops,
        .drop = kv_drop,
        .digest = kv_digest,
        .figures = kv_figures,
        .destroy = kv_destroy,
        .chore = kv_chore,
        .index = kv_index,
        .freeze = kv_freeze,
        .save = kv_save,
        .thaw = kv_thaw,
        .unfreeze = kv_unfreeze,
        .restore = kv_restore,
        .fits = kv_store_fits,
        .expiry_of = kv_value_expiry,
        .for_backups = kv_store_for_backups,
    };
    struct kv_machine *self = wire_calloc(1, sizeof *self);
    kv_store_init(&self->store, base);
    kv_share_init(&self->store.share, founding);
    kv_waiters_init(&self->waiters, &self->store.history);
    return (struct smr_machine){.ops = &ops, .self = self, .base = base, .scanned_bytes = &self->store.scanned_bytes};
}

struct smr_machine kv_machine_new_on(const struct smr_base *base, uint32_t partition,
                                     uint32_t partition_count)
{
    const struct kv_founding alone = {.partitions = 1}, one_of = {.partition = partition, .partitions = partition_count};
    return kv_machine_found(base, partition_count <= 1 ? &alone : &one_of);
}

const struct kv_store *kv_machine_store(struct smr_machine machine)
{
    return &((const struct kv_machine *)machine.self)->store;
}

struct smr_machine kv_machine_new(uint32_t partition, uint32_t partition_count)
{
    return kv_machine_new_on(NULL, partition, partition_count);
}
