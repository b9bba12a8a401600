#include "server/machine/kv_deal.h"

#include "server/machine/kv_locks.h"
#include "server/machine/kv_range.h"
#include "server/machine/kv_turn.h"
#include "smr/machine.h"
#include "smr/applier/session.h"
#include "wire/kv/kv.h"

static bool blocks(struct kv_store *store, const struct wire_check *check, struct kv_member *member)
{
    return store->deals.kept_count != 0 &&
           (kv_locks_block_keys(store, check, member) || kv_ranges_are_blocked(store, check));
}

bool kv_deal_blocks(struct kv_store *store, const struct wire_check *check)
{
    return blocks(store, check, &(struct kv_member){0});
}

static struct kv_member member_of(const struct kv_deals *deals, const struct wire_deal *reservation)
{
    return (struct kv_member){
        .reservation = reservation->number == 0 ? NULL : kv_deals_find(deals, reservation)};
}

static void answer_found(enum wire_kv_op op, bool found, struct wire_writer *answer)
{
    wire_kv_answer_encode(op, &(struct wire_kv_answer){.found = found}, answer);
}

static bool is_fenced(const struct kv_deals *deals, const struct wire_deal *deal)
{
    return wire_deal_incarnation(deal->number) < deals->fences.below[deal->home];
}

/* --- TRY: prepare ----------------------------------------------------------------------------- */

static enum kv_use use_of_read(struct kv_store *store, struct span key)
{
    return kv_check_has_expiry(store, key) ? KV_USE_HOLDS : KV_USE_READS;
}

static struct kv_prepared_key use_of_effect(const struct kv_dealing *self, size_t index)
{
    const struct wire_effect *effect = &self->part->effects[index];
    struct kv_plan *plan = &self->room->plans[index];
    struct kv_prepared_key key = {.key = effect->key, .use = KV_USE_REMOVES};
    if (!wire_effect_changes(effect->kind)) {
        key.use = use_of_read(self->store, effect->key);
    } else if (plan->writes) {
        key.use = KV_USE_WRITES;
        key.value = kv_check_value(self->store, effect, plan, self->room);
        key.head.version = plan->head.version;
        key.head.expiry = plan->life == 0 ? plan->head.expiry : 0;
        key.life = plan->life;
    }
    return key;
}

/* Returns the part's locks and writes, encoded in room->stored. */
static struct span settle_keys(const struct kv_dealing *self)
{
    struct wire_writer *keys = &self->room->stored;
    wire_writer_clear(keys);
    for (size_t i = 0; i < self->part->guard_count; i++) {
        if (self->part->guards[i].kind == WIRE_GUARD_RANGE)
            continue;
        struct kv_prepared_key key = {.key = self->part->guards[i].key};
        key.use = use_of_read(self->store, key.key);
        kv_prepared_add(&key, keys);
    }
    for (size_t i = 0; i < self->part->effect_count; i++) {
        if (self->part->effects[i].kind == WIRE_EFFECT_SCAN)
            continue;
        struct kv_prepared_key key = use_of_effect(self, i);
        kv_prepared_add(&key, keys);
    }
    kv_ranges_lock(self->store, self->part, keys);
    return wire_writer_span(keys);
}

/* Returns the locks of a reservation, encoded in room->stored. Fills in room->checked. */
static struct span reserve_keys(const struct kv_dealing *self)
{
    struct wire_writer *keys = &self->room->stored;
    wire_writer_clear(keys);
    for (size_t i = 0; i < self->part->effect_count; i++) {
        const struct wire_effect *effect = &self->part->effects[i];
        enum kv_use use = wire_effect_changes(effect->kind) ? KV_USE_RESERVES : KV_USE_READS;
        if (effect->kind != WIRE_EFFECT_SCAN)
            kv_prepared_add(&(struct kv_prepared_key){.use = use, .key = effect->key}, keys);
    }
    wire_checked_begin(&self->room->checked, WIRE_CHECK_HELD, 0, 0);
    return wire_writer_span(keys);
}

/* Votes on a part that no lock blocks, and prepares it if the vote is yes. */
static enum wire_tried vote(const struct kv_dealing *self, const struct wire_try *try)
{
    struct kv_store *store = self->store;
    if (!wire_try_reserves(try) && !kv_check_vote(store, self->part, self->version, self->room))
        return WIRE_TRIED_NO;
    struct span keys = wire_try_reserves(try) ? reserve_keys(self) : settle_keys(self);
    bool has_room = keys.size > 0 && kv_deals_have_room(&store->deals, keys.size, store->features);
    if (has_room)
        kv_deals_put(&store->deals, &try->deal, store->now_ms, keys);
    if (keys.size > WIRE_RESULT_BYTES_MAX) /* the scratch buffer would stay so large */
        wire_writer_free(&self->room->stored);
    return has_room ? WIRE_TRIED_YES : WIRE_TRIED_BUSY;
}

/* A member skips the lock queue, since its reservation has waited there. A reservation waits for no
 * stuck lock, since most of its members may not need that key. */
enum wire_status kv_deal_try(const struct kv_dealing *self, struct span body,
                             struct wire_writer *answer)
{
    struct wire_try try;
    enum wire_tried said = WIRE_TRIED_BUSY;
    if (wire_try_decode(body, &try, self->part) != WIRE_OK)
        return WIRE_STATUS_MALFORMED;
    wire_writer_clear(&self->room->checked);
    const struct wire_kv_call call = {.op = WIRE_KV_TRY, .value = body};
    const struct wire_deal reservation = {try.deal.home, try.deal.reign, try.reservation};
    struct kv_member member = member_of(&self->store->deals, &reservation);
    bool is_refused = is_fenced(&self->store->deals, &try.deal) ||
                      (try.patient && kv_turn_is_withdrawn(self->store, &call)) ||
                      (wire_try_reserves(&try) && kv_turn_is_stuck(self->store, &call, self->part));
    if (!is_refused && !self->is_held && !blocks(self->store, self->part, &member) &&
        (member.reservation != NULL || !kv_turn_is_behind(self->store, &call, self->part)))
        said = vote(self, &try);
    if (said == WIRE_TRIED_BUSY && try.patient && !is_refused)
        return SMR_NOT_NOW;
    bool busy = said == WIRE_TRIED_BUSY;
    wire_tried_encode(said, busy ? span_of(NULL, 0) : wire_writer_span(&self->room->checked),
                      member.dependencies, answer);
    return WIRE_STATUS_OK;
}

/* --- DECIDE: the commit record ---------------------------------------------------------------- */

/* The outcome in the client's answer. */
struct verdict {
    enum wire_check_outcome outcome; /* of the whole command */
    size_t which;                    /* in the client's numbering */
};

/* Returns the client's index of the home's guard or effect `index`. */
static size_t place_of(struct span places, size_t index)
{
    size_t place = 0;
    while (place < places.size && (places.data[place] == 0 || index-- > 0))
        place++;
    return place;
}

/* Evaluates the home's own part, and returns the outcome of the whole transaction. Fills in
 * room->items with the home's items, and room->plans. */
static struct verdict judge_own(const struct kv_dealing *self, const struct wire_decide *decide)
{
    struct kv_check_room *room = self->room;
    struct verdict verdict = {.outcome = decide->outcome};
    size_t broken = kv_check_broken(self->store, self->part), which;
    if (verdict.outcome != WIRE_CHECK_HELD)
        verdict.which = decide->which;
    wire_writer_clear(&room->items);
    if (verdict.outcome == WIRE_CHECK_HELD && broken < self->part->guard_count)
        verdict = (struct verdict){WIRE_CHECK_NOT_HELD, place_of(decide->guards, broken)};
    if (verdict.outcome == WIRE_CHECK_NOT_HELD) {
        bool is_own = decide->outcome == WIRE_CHECK_HELD; /* the failed guard is the home's */
        kv_check_add_guards(self->store, self->part, is_own ? broken : SIZE_MAX, &room->items);
    } else if (verdict.outcome == WIRE_CHECK_HELD) {
        verdict.outcome = kv_check_plan(self->store, self->part, self->version, room, &which);
        if (verdict.outcome != WIRE_CHECK_HELD)
            verdict.which = place_of(decide->effects, which);
    }
    return verdict;
}

/* Merges the home's and the participants' items into room->checked, in the client's order. Returns
 * how many fit into an answer. */
static size_t merge_items(const struct kv_dealing *self, struct span places,
                          struct wire_reader others)
{
    struct wire_reader own = wire_reader_of(wire_writer_span(&self->room->items));
    struct wire_item item;
    wire_writer_clear(&self->room->checked);
    for (size_t i = 0; i < places.size; i++) {
        wire_checked_next(places.data[i] == 1 ? &own : &others, &item);
        wire_checked_add(&self->room->checked, &item);
        if (self->room->checked.size > WIRE_RESULT_BYTES_MAX - 64)
            return i;
    }
    return places.size;
}

/* Appends the client's answer. */
static struct verdict answer_client(const struct kv_dealing *self, const struct wire_decide *decide,
                                    struct verdict verdict, struct wire_writer *answer)
{
    struct wire_reader others = wire_reader_of(decide->items);
    struct span places = span_of(NULL, 0);
    struct wire_item item;
    if (verdict.outcome == WIRE_CHECK_NOT_HELD)
        places = decide->guards;
    if (verdict.outcome == WIRE_CHECK_HELD) {
        places = decide->effects;
        for (size_t i = 0; i < decide->guards.size; i++)
            if (decide->guards.data[i] == 0)
                wire_checked_next(&others, &item);
    }
    size_t fit = merge_items(self, places, others);
    if (fit < places.size) {
        verdict = (struct verdict){WIRE_CHECK_TOO_LARGE, fit};
        places.size = 0;
    }
    wire_checked_begin(answer, verdict.outcome, verdict.which, places.size);
    if (places.size > 0)
        wire_write_raw(answer, wire_writer_span(&self->room->checked));
    return verdict;
}

enum wire_status kv_deal_decide(const struct kv_dealing *self, struct span body,
                                struct wire_writer *answer)
{
    struct wire_decide decide;
    if (wire_decide_decode(body, &decide, self->part) != WIRE_OK)
        return WIRE_STATUS_MALFORMED;
    if (decide.reign != self->store->deals.reign)
        return WIRE_STATUS_NOT_LEADER;
    const struct wire_deal reservation = {self->partition, decide.reign, decide.reservation};
    struct kv_member member = member_of(&self->store->deals, &reservation);
    if (self->is_held || self->store->deals.open_count == WIRE_DEALS_OPEN_MAX ||
        blocks(self->store, self->part, &member) || member.dependencies.of_all != 0)
        return WIRE_STATUS_BUSY;
    struct verdict verdict = judge_own(self, &decide);
    uint64_t needed = verdict.outcome == WIRE_CHECK_NOT_HELD ? decide.dependencies.of_guards
                                                             : decide.dependencies.of_all;
    if (needed != 0 && (needed & ~kv_deals_open_members(&self->store->deals, &reservation)) != 0)
        return WIRE_STATUS_BUSY; /* its votes rest on a member that has not committed */
    verdict = answer_client(self, &decide, verdict, answer);
    if (verdict.outcome != WIRE_CHECK_HELD)
        return WIRE_STATUS_OK;
    struct wire_deal deal = {
        .home = self->partition, .reign = decide.reign, .number = decide.number};
    kv_check_change(self->store, self->part, self->room);
    kv_deals_open(&self->store->deals, &deal, &decide.partitions);
    return WIRE_STATUS_OK;
}

/* --- END, BEGIN, FORGET ----------------------------------------------------------------------- */

static void write_key(struct kv_store *store, struct kv_prepared_key *key, struct wire_writer *room)
{
    struct span stored = span_of(NULL, 0);
    if (!kv_prepared_changes(key))
        return;
    if (key->life != 0)
        key->head.expiry = kv_expiry_after(key->life, store->now_ms);
    if (key->use == KV_USE_WRITES)
        stored = kv_value_store(&key->head, key->value, room);
    kv_store_set(store, key->key, stored);
}

void kv_deal_write_part(struct kv_store *store, const struct kv_prepared *prepared,
                        struct wire_writer *room)
{
    struct wire_reader keys = wire_reader_of(prepared->keys);
    struct kv_prepared_key key;
    store->undo.deal = prepared->deal;
    while (kv_prepared_next(&keys, &key))
        write_key(store, &key, room);
    store->undo.deal = (struct wire_deal){0};
}

/* A member's END may overtake those of members that it depends on. They have committed, so their
 * writes go first. */
void kv_deal_end(const struct kv_dealing *self, struct span body, struct wire_writer *answer)
{
    struct wire_deal deal;
    bool yes = false;
    wire_end_decode(body, &deal, &yes);
    struct kv_prepared *prepared = kv_deals_find(&self->store->deals, &deal);
    answer_found(WIRE_KV_END, prepared != NULL, answer);
    if (prepared == NULL)
        return;
    for (struct kv_prepared *first;
         yes && (first = kv_deals_first_to_commit(&self->store->deals, prepared)) != NULL;) {
        kv_deal_write_part(self->store, first, &self->room->stored);
        kv_deals_end(&self->store->deals, first);
    }
    if (yes)
        kv_deal_write_part(self->store, prepared, &self->room->stored);
    kv_deals_end(&self->store->deals, prepared);
}

void kv_deal_begin(const struct kv_dealing *self, uint64_t place, struct span body,
                   struct wire_writer *answer)
{
    uint64_t life = 0;
    wire_begin_decode(body, &life);
    self->store->deals.reign = smr_session_id(life, place);
    wire_begun_encode(self->store->deals.reign, answer);
}

void kv_deal_forget(const struct kv_dealing *self, struct span body, struct wire_writer *answer)
{
    struct wire_deal deals[WIRE_FORGET_DEALS_MAX];
    size_t count = 0;
    bool found = false;
    wire_forget_decode(body, deals, &count);
    for (size_t i = 0; i < count; i++)
        found |= kv_deals_forget(&self->store->deals, deals[i].reign, deals[i].number);
    self->store->undo.forgotten_at = self->store->undo.place;
    answer_found(WIRE_KV_FORGET, found, answer);
}

void kv_deal_fence(const struct kv_dealing *self, struct span body, struct wire_writer *answer)
{
    struct kv_deals *deals = &self->store->deals;
    struct wire_fences fences = {0};
    const struct kv_prepared *prepared;
    wire_fences_decode(body, &fences);
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        if (fences.below[i] > deals->fences.below[i])
            deals->fences.below[i] = fences.below[i];
    }
    deals->has_fences = !wire_fences_are_none(&deals->fences);
    fences = deals->fences;
    TAILQ_FOREACH(prepared, &deals->kept, link)
    {
        if (is_fenced(deals, &prepared->deal))
            fences.below[prepared->deal.home] = 0;
    }
    if (deals->fences.below[self->partition] > self->incarnation)
        fences = (struct wire_fences){0}; /* the call was meant for a later incarnation */
    wire_fences_write(&fences, answer);
}

/* --- HOW, DEALS ------------------------------------------------------------------------------- */

/* Presumed abort: a missing commit record means NO, but only for a past reign of this
 * incarnation. */
void kv_deal_how(const struct kv_dealing *self, struct span body, struct wire_writer *answer)
{
    uint64_t reign = 0, number = 0;
    wire_how_decode(body, &reign, &number);
    enum wire_decision decision =
        reign == self->store->deals.reign ? WIRE_DECISION_UNDECIDED : WIRE_DECISION_NO;
    if (kv_deals_is_open(&self->store->deals, reign, number))
        decision = WIRE_DECISION_YES;
    if (wire_deal_incarnation(number) != self->incarnation)
        decision = WIRE_DECISION_UNDECIDED;
    wire_decision_encode(decision, answer);
}

void kv_deal_list(const struct kv_dealing *self, struct wire_writer *answer)
{
    const struct kv_deals *deals = &self->store->deals;
    const struct kv_open *open;
    const struct kv_prepared *prepared;
    wire_deals_begin(answer, deals->reign, deals->open_count, deals->kept_count);
    TAILQ_FOREACH(open, &deals->open, link)
    {
        struct wire_known_deal deal = {.deal = open->deal, .partitions = open->partitions};
        wire_deals_add(answer, &deal);
    }
    TAILQ_FOREACH(prepared, &deals->kept, link)
    {
        struct wire_known_deal deal = {.deal = prepared->deal};
        deal.age_ms = self->store->now_ms - prepared->since_ms;
        wire_deals_add(answer, &deal);
    }
}
