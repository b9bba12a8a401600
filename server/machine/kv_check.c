#include "server/machine/kv_check.h"

#include "server/machine/kv_range.h"
#include "server/store/kv_value.h"
#include "server/store/kv_view.h"
#include "wire/log/feature.h"

/* A pair as it is before the command. Zero: no pair was read yet. */
struct before {
    struct span key;       /* which one */
    struct kv_found found; /* as the store has it */
    struct span value;     /* without its head; valid until the next use of the store */
    struct kv_head head;   /* its version and expiry */
    uint64_t life;         /* a TTL that only begins when the prepared write commits; or 0 */
    bool lacks_value;      /* the pair is there, but only its head was read */
};

/* Only a member of a reservation gets past the lock of a prepared write. It sees that write. */
static bool look_at_prepared(const struct kv_store *store, struct span key, struct before *before)
{
    struct kv_prepared_key change;
    if (store->deals.kept_count == 0 || !kv_deals_last_change(&store->deals, key, &change))
        return false;
    if (change.life != 0)
        change.head.expiry = kv_expiry_after(change.life, store->now_ms);
    *before = (struct before){.key = key};
    if (change.use == KV_USE_WRITES &&
        (change.head.expiry == 0 || change.head.expiry > store->now_ms))
        *before =
            (struct before){key, {.is_there = true}, change.value, change.head, change.life, false};
    return true;
}

/* Reads a pair into *before, unless it is there already: the guard and the effect of a
 * compare-and-set share one search. reads: the caller needs the value. */
static void look(struct kv_store *store, struct span key, bool reads, struct before *before)
{
    if (before->key.size > 0 && span_equal(before->key, key) && !(reads && before->lacks_value))
        return;
    if (store->view == NULL && look_at_prepared(store, key, before))
        return;
    *before = (struct before){.key = key};
    before->found = (store->view == NULL ? kv_store_find : kv_view_find)(store, key, reads);
    before->lacks_value = before->found.is_there && before->found.value.size == 0;
    if (before->lacks_value)
        before->head = (struct kv_head){before->found.version, before->found.expiry};
    else if (before->found.is_there)
        before->value = kv_value_read(before->found.value, &before->head);
}

bool kv_check_has_expiry(struct kv_store *store, struct span key)
{
    struct before before = {0};
    look(store, key, false, &before);
    return before.head.expiry != 0;
}

/* --- guards ----------------------------------------------------------------------------------- */

static bool holds(struct kv_store *store, const struct wire_guard *guard, struct before *before)
{
    if (guard->kind == WIRE_GUARD_RANGE) {
        const struct wire_range range = wire_range_of(guard->value);
        return kv_range_holds(store, &range);
    }
    look(store, guard->key, guard->kind == WIRE_GUARD_VALUE, before);
    return wire_guard_holds(guard, &(struct wire_item){.found = before->found.is_there,
                                                       .version = before->head.version,
                                                       .value = before->value});
}

static size_t find_broken(struct kv_store *store, const struct wire_check *check,
                          struct before *before)
{
    for (size_t i = 0; i < check->guard_count; i++) {
        if (!holds(store, &check->guards[i], before))
            return i;
    }
    return check->guard_count;
}

size_t kv_check_broken(struct kv_store *store, const struct wire_check *check)
{
    return find_broken(store, check, &(struct before){0});
}

static void add_range_item(struct kv_store *store, struct span value, struct wire_writer *items)
{
    const struct wire_range guard = wire_range_of(value);
    struct wire_writer bytes = {0};
    if (guard.is_partial) {
        const struct wire_digest digest = kv_range_digest(store, &guard);
        wire_digest_encode(&digest, &bytes);
    }
    wire_checked_add(items, &(struct wire_item){.has_value = guard.is_partial,
                                                .value = wire_writer_span(&bytes)});
    wire_writer_free(&bytes);
}

/* The failed guard's item has the current value, so a client can retry without reading first. */
void kv_check_add_guards(struct kv_store *store, const struct wire_check *check, size_t broken,
                         struct wire_writer *items)
{
    struct before before = {0};
    for (size_t i = 0; i < check->guard_count; i++) {
        if (check->guards[i].kind == WIRE_GUARD_RANGE) {
            add_range_item(store, check->guards[i].value, items);
            continue;
        }
        look(store, check->guards[i].key, i == broken, &before);
        struct wire_item item = {.found = before.found.is_there, .version = before.head.version};
        item.life = kv_life_left(before.head.expiry, store->asked_ms);
        item.has_value = i == broken && before.found.is_there;
        item.value = before.value;
        wire_checked_add(items, &item);
    }
}

/* --- effects ---------------------------------------------------------------------------------- */

static uint64_t expiry_of(uint64_t life, uint64_t before, uint64_t now_ms)
{
    if (life == WIRE_LIFE_KEEP)
        return before;
    return life == WIRE_LIFE_EVER ? 0 : kv_expiry_after(life, now_ms);
}

/* Fills in the plan, and appends the item to room->items. */
static enum wire_check_outcome plan_effect(const struct wire_effect *effect,
                                           const struct before *before, uint64_t version,
                                           uint64_t now_ms, struct kv_plan *plan,
                                           struct kv_check_room *room)
{
    const struct wire_effect_type *type = &wire_effect_types[effect->kind];
    struct wire_content after = {before->found.is_there, before->value};
    const enum wire_check_outcome outcome = wire_effect_apply(effect, &after, &room->made);
    *plan = (struct kv_plan){.found = before->found,
                             .writes = type->writes && after.exists,
                             .head = type->writes ? (struct kv_head){0} : before->head,
                             .size = after.value.size};
    if (plan->writes) {
        plan->head.version = version;
        plan->head.expiry = expiry_of(effect->life, before->head.expiry, now_ms);
        plan->life = effect->life == WIRE_LIFE_KEEP ? before->life : effect->life;
        if (plan->size > 0 && plan->size <= sizeof plan->value)
            memcpy(plan->value, after.value.data, plan->size);
    }
    wire_checked_add(&room->items,
                     &(struct wire_item){.found = before->found.is_there,
                                         .version = plan->head.version,
                                         .life = kv_life_left(plan->head.expiry, now_ms),
                                         .has_value = type->answers && after.exists,
                                         .value = after.value});
    return outcome;
}

static void add_page(struct kv_store *store, struct span value, struct kv_scanned *scanned,
                     struct kv_check_room *room)
{
    const struct wire_range scan = wire_range_of(value);
    kv_range_scan(store, &scan, scanned, &room->stored);
    wire_checked_add(&room->items, &(struct wire_item){.has_value = true,
                                                       .value = wire_writer_span(&room->stored)});
}

/* before: as of look. */
static enum wire_check_outcome plan_effects(struct kv_store *store, const struct wire_check *check,
                                            uint64_t version, struct before *before,
                                            struct kv_check_room *room, size_t *which)
{
    enum wire_check_outcome outcome = WIRE_CHECK_HELD;
    struct kv_scanned scanned = {0};
    size_t copied_bytes = 0;
    *which = 0;
    for (size_t i = 0; i < check->effect_count && outcome == WIRE_CHECK_HELD; i++) {
        const struct wire_effect *effect = &check->effects[i];
        if (effect->kind == WIRE_EFFECT_SCAN) {
            room->plans[i].writes = false;
            add_page(store, effect->value, &scanned, room);
        } else {
            look(store, effect->key, wire_effect_types[effect->kind].reads, before);
            outcome = plan_effect(effect, before, version, store->asked_ms, &room->plans[i], room);
            copied_bytes += wire_effect_types[effect->kind].copies ? before->value.size : 0;
        }
        if (outcome == WIRE_CHECK_HELD &&
            (room->items.size > WIRE_RESULT_BYTES_MAX - 64 || copied_bytes > WIRE_COPIED_BYTES_MAX))
            outcome = WIRE_CHECK_TOO_LARGE;
        *which = outcome == WIRE_CHECK_HELD ? 0 : i;
    }
    return outcome;
}

enum wire_check_outcome kv_check_plan(struct kv_store *store, const struct wire_check *check,
                                      uint64_t version, struct kv_check_room *room, size_t *which)
{
    return plan_effects(store, check, version, &(struct before){0}, room, which);
}

bool kv_check_vote(struct kv_store *store, const struct wire_check *part, uint64_t version,
                   struct kv_check_room *room)
{
    size_t guards = part->guard_count;
    size_t which = kv_check_broken(store, part);
    wire_writer_clear(&room->checked);
    wire_writer_clear(&room->items);
    kv_check_add_guards(store, part, which, &room->items);
    enum wire_check_outcome outcome = WIRE_CHECK_NOT_HELD;
    size_t items = guards;
    if (which == guards) {
        outcome = kv_check_plan(store, part, version, room, &which);
        items = outcome == WIRE_CHECK_HELD ? guards + part->effect_count : 0;
    }
    wire_checked_begin(&room->checked, outcome, which, items);
    if (items > 0)
        wire_write_raw(&room->checked, wire_writer_span(&room->items));
    return outcome == WIRE_CHECK_HELD;
}

struct span kv_check_value(struct kv_store *store, const struct wire_effect *effect,
                           const struct kv_plan *plan, struct kv_check_room *room)
{
    if (plan->size <= sizeof plan->value)
        return span_of(plan->value, plan->size);
    struct before before = {0};
    if (wire_effect_types[effect->kind].reads)
        look(store, effect->key, true, &before);
    struct wire_content after = {before.found.is_there, before.value};
    wire_effect_apply(effect, &after, &room->made);
    return after.value;
}

void kv_check_change(struct kv_store *store, const struct wire_check *check,
                     struct kv_check_room *room)
{
    for (size_t i = 0; i < check->effect_count; i++) {
        const struct wire_effect *effect = &check->effects[i];
        struct kv_plan *plan = &room->plans[i];
        struct span stored = span_of(NULL, 0);
        if (plan->writes)
            stored = kv_value_store(&plan->head, kv_check_value(store, effect, plan, room),
                                    &room->stored);
        if (wire_effect_changes(effect->kind))
            kv_store_replace(store, &plan->found, effect->key, stored);
    }
}

bool kv_check_renews(struct kv_store *store, const struct wire_check *check)
{
    if ((store->features & WIRE_FEATURE_RENEWALS) == 0 || !wire_check_is_renewal(check))
        return false;
    const struct kv_found found = kv_store_find(store, check->effects[0].key, false);
    return found.is_there && found.expiry != 0;
}

static void renew(struct kv_store *store, const struct wire_effect *effect, struct before *before,
                  struct kv_check_room *room, struct wire_writer *answer)
{
    struct kv_plan plan;
    look(store, effect->key, true, before);
    wire_checked_begin(answer, WIRE_CHECK_HELD, 0, 1);
    plan_effect(effect, before, before->head.version, store->asked_ms, &plan, room);
    wire_write_raw(answer, wire_writer_span(&room->items));
    kv_store_renew(store, &plan.found, effect->key,
                   kv_value_store(&plan.head, before->value, &room->stored));
}

void kv_check_run(struct kv_store *store, const struct wire_check *check, uint64_t version,
                  struct kv_check_room *room, struct wire_writer *answer)
{
    struct before before = {0};
    const bool renews = kv_check_renews(store, check);
    size_t which = find_broken(store, check, &before);
    if (which < check->guard_count) {
        wire_checked_begin(answer, WIRE_CHECK_NOT_HELD, which, check->guard_count);
        kv_check_add_guards(store, check, which, answer);
        return;
    }
    wire_writer_clear(&room->items);
    if (renews) {
        renew(store, &check->effects[0], &before, room, answer);
        return;
    }
    enum wire_check_outcome outcome = plan_effects(store, check, version, &before, room, &which);
    bool held = outcome == WIRE_CHECK_HELD;
    wire_checked_begin(answer, outcome, which, held ? check->effect_count : 0);
    if (!held)
        return;
    wire_write_raw(answer, wire_writer_span(&room->items));
    kv_check_change(store, check, room);
}

void kv_check_room_free(struct kv_check_room *room)
{
    wire_writer_free(&room->items);
    wire_writer_free(&room->stored);
    wire_writer_free(&room->made);
    wire_writer_free(&room->checked);
}
