/* Calls that are a CHECK or a LOOK: guarded writes, versions, a counter, and transfers between
 * accounts.
 *
 * On keys that all calls share the history needs no new words. A guarded PUT that held replaced a
 * value that it names, as a SWAP does; one that did not hold changed nothing, and is a GET of what
 * it found there instead. What the history does not have is checked here: versions of a key never
 * fall, a counter has as many additions as were answered, and of two accounts the sum is always 0,
 * or half of a transfer happened. The second account is also read alone: a replica that knows a
 * transfer by its first key only would answer with an old balance. A lease is never taken while
 * another client has it.
 *
 * Pairs that expire are taken again and again, so that replicas whose logs or clocks differ would
 * part.
 *
 * All these keys are below the others, where no SCAN goes. */
#include "tests/sim/sim_guarded.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_serial.h"

#include <inttypes.h>
#include <stdio.h>
#include "server/coordinator/conductor_inside.h"
#include "wire/kv/check.h"
#include "wire/kv/deal.h"
#include "wire/base/figures.h"
#include "wire/base/hash.h"

static const char COUNTER[] = "0counter", FIRST_ACCOUNT[] = "0first";

/* In the partition of the first one, or in another one. */
static struct span second_account(const struct sim *sim, char text[16])
{
    struct span first = span_text(FIRST_ACCOUNT), second;
    bool fits = false;
    for (int i = 0; !fits; i++) {
        second = span_of(text, (size_t)snprintf(text, 16, "0second%d", i));
        fits = true;
        for (uint32_t partitions = 2; partitions <= SIM_PARTITIONS_MAX; partitions++)
            fits &= sim->workload.accounts_apart ==
                    (wire_map_partition(wire_hash_slot(first), partitions) !=
                     wire_map_partition(wire_hash_slot(second), partitions));
    }
    return second;
}

bool sim_guarded_is_shared(enum sim_guarded guarded)
{
    return guarded < SIM_COUNT;
}

enum sim_guarded sim_guarded_draw(struct sim *sim, int key)
{
    if (sim->workload.peeks_only)
        return sim_chance(sim, 200) ? SIM_LEASE : SIM_PEEK;
    if (!sim_chance(sim, sim->workload.guarded))
        return SIM_PLAIN;
    if (sim->workload.random_only || sim_chance(sim, sim->workload.ranges > 0 ? 500 : 250))
        return SIM_RANDOM;
    enum sim_guarded guarded = (enum sim_guarded)(1 + sim_below(sim, SIM_GUARDED_KINDS - 1));
    return guarded == SIM_IF_VERSION && sim->seen[key].version == 0 ? SIM_LOOK : guarded;
}

/* --- the beginning -------------------------------------------------------------------------------
 */

static struct wire_effect effect_of(enum wire_effect_kind kind, struct span key, int64_t amount)
{
    return (struct wire_effect){.kind = kind, .key = key, .amount = amount};
}

/* Two effects on the accounts. */
static void fill_accounts(struct wire_check *check, enum wire_effect_kind kind, int64_t amount,
                          struct span second)
{
    check->effect_count = 2;
    check->effects[0] = effect_of(kind, span_text(FIRST_ACCOUNT), -amount);
    check->effects[1] = effect_of(kind, second, amount);
}

static void swap_effects(struct wire_check *check)
{
    struct wire_effect first = check->effects[0];
    check->effects[0] = check->effects[1];
    check->effects[1] = first;
}

static struct wire_guard guard_of(enum sim_guarded guarded, struct span key,
                                  const struct sim_seen *seen, const struct buf *value)
{
    struct wire_guard guard = {.key = key, .version = seen->version, .value = buf_span(value)};
    guard.kind = guarded == SIM_IF_VERSION ? WIRE_GUARD_VERSION
                 : value == NULL           ? WIRE_GUARD_ABSENT
                                           : WIRE_GUARD_VALUE;
    return guard;
}

static void begin_renewal(const struct sim *sim, struct sim_client *client, int place,
                          struct wire_check *check)
{
    check->guard_count = 1;
    check->guards[0] = (struct wire_guard){
        .kind = WIRE_GUARD_VERSION, .key = sim_peek_key(), .version = sim->lease.version};
    check->effects[0] = effect_of(WIRE_EFFECT_LIVE, sim_peek_key(), 0);
    check->effects[0].renews = true;
    check->effects[0].life = client->calls[place].life_ms = sim->lease.life_ms;
    client->calls[place].number = sim->lease.number;
    client->calls[place].least = sim->lease.version;
}

void sim_guarded_begin(struct sim *sim, struct sim_client *client, int place,
                       struct client_call *call, struct wire_writer *body)
{
    static char text[16]; /* the call's key may point to it */
    uint8_t number[8];
    int key = client->calls[place].key;
    enum sim_guarded guarded = client->calls[place].guarded;
    if (guarded == SIM_PEEK) {
        sim_peek_begin(sim, call, body);
        return;
    }
    struct sim_seen seen = sim_guarded_is_shared(guarded) ? sim->seen[key] : (struct sim_seen){0};
    struct buf *value = seen.value == 0 ? NULL : sim_value_bytes(sim, seen.value);
    struct wire_check check = {.effect_count = 1};
    client->calls[place].expected = seen.value;
    client->calls[place].least = guarded == SIM_COUNT      ? sim->highest_count
                                 : guarded >= SIM_TRANSFER ? sim->second_version
                                                           : seen.highest;
    check.effects[0] = effect_of(WIRE_EFFECT_GET, call->key, 0);
    if (guarded == SIM_COUNT)
        check.effects[0] = effect_of(WIRE_EFFECT_ADD, span_text(COUNTER), 1);
    else if (guarded == SIM_TRANSFER)
        fill_accounts(&check, WIRE_EFFECT_ADD, (int64_t)sim_below(sim, 100),
                      second_account(sim, text));
    else if (guarded == SIM_AUDIT)
        fill_accounts(&check, WIRE_EFFECT_GET, 0, second_account(sim, text));
    else if (guarded == SIM_SECOND)
        check.effects[0] = effect_of(WIRE_EFFECT_GET, second_account(sim, text), 0);
    else if (guarded == SIM_RANDOM)
        client->calls[place].number = sim_serial_begin(sim, &check);
    client->calls[place].swapped = guarded == SIM_AUDIT && sim->value_count % 2 == 1;
    if (client->calls[place].swapped)
        swap_effects(&check);
    client->calls[place].renews = guarded == SIM_LEASE && sim->lease.version != 0 &&
                                  !sim->workload.peeks_only && sim_chance(sim, 400);
    if (client->calls[place].renews) {
        begin_renewal(sim, client, place, &check);
    } else if (guarded == SIM_LEASE) {
        check.guard_count = 1;
        check.guards[0] = (struct wire_guard){.kind = WIRE_GUARD_ABSENT, .key = sim_peek_key()};
        check.effects[0] = effect_of(WIRE_EFFECT_PUT, sim_peek_key(), 0);
        check.effects[0].life = client->calls[place].life_ms = 1 + sim_below(sim, 3000);
        wire_put_u64(number, client->calls[place].number = ++sim->lease_count);
        check.effects[0].value = span_of(number, sizeof number);
    }
    if (guarded == SIM_IF_VALUE || guarded == SIM_IF_VERSION) {
        check.guard_count = 1;
        check.guards[0] = guard_of(guarded, call->key, &seen, value);
        check.effects[0].kind = WIRE_EFFECT_PUT;
        check.effects[0].value = call->value;
    }
    sim->maybe_counted += guarded == SIM_COUNT;
    wire_check_encode(&check, body);
    call->op = wire_check_changes(&check) ? WIRE_KV_CHECK : WIRE_KV_LOOK;
    call->value = wire_writer_span(body);
    wire_check_key(&check, 0, &call->key);
    buf_unref(&value);
}

/* --- the end
 * --------------------------------------------------------------------------------------- */

/* What the answer says of a shared key: version and value are what is there now. */
static void see(struct sim *sim, const struct sim_client *client, int place,
                const struct wire_item *item, uint32_t value)
{
    uint64_t least = client->calls[place].least;
    struct sim_seen *seen = &sim->seen[client->calls[place].key];
    if (value != 0 && item->version < least)
        sim_fail(sim, "client %d: v%" PRIu32 " has version %" PRIu64 ", after %" PRIu64 " was told",
                 client->index, value, item->version, least);
    if (item->version > seen->highest)
        seen->highest = item->version;
    seen->value = value;
    seen->version = item->version;
}

static int64_t number_of(const struct sim *sim, const struct wire_item *item)
{
    int64_t number = 0;
    if (item->has_value && !wire_number_parse(item->value, &number))
        sim_fail(sim, "a sum is no number");
    return number;
}

static void count(struct sim *sim, const struct sim_client *client, int place,
                  const struct wire_item *item)
{
    uint64_t sum = (uint64_t)number_of(sim, item);
    if (sum <= client->calls[place].least)
        sim_fail(sim, "client %d: the counter is %" PRIu64 ", after %" PRIu64 " was told",
                 client->index, sum, client->calls[place].least);
    if (sum <= client->last_count)
        sim_fail(sim, "client %d: an addition took effect before an earlier one", client->index);
    sim->clients[client->index].last_count = sum;
    sim->highest_count = sum > sim->highest_count ? sum : sim->highest_count;
    sim->counted++;
    sim->happenings->counts++;
}

/* Versions of the second account never fall. */
static void see_second(struct sim *sim, const struct sim_client *client, int place,
                       uint64_t version)
{
    if (version < client->calls[place].least)
        sim_fail(sim,
                 "client %d: the second account has version %" PRIu64 ", after %" PRIu64
                 " was told",
                 client->index, version, client->calls[place].least);
    if (version > sim->second_version)
        sim->second_version = version;
}

/* Whether `later` may have been taken at the end of `earlier`: clocks may be fast. */
static bool may_follow(const struct sim *sim, const struct sim_lease *earlier,
                       const struct sim_lease *later)
{
    wire_time life =
        (wire_time)earlier->life_ms * WIRE_MS * 1000 / (1000 + (wire_time)sim->weather.drift);
    return later->answered >= earlier->invoked + life;
}

static void take_lease(struct sim *sim, const struct sim_client *client, int place,
                       const struct wire_item *item)
{
    struct sim_lease taken = {.version = item->version,
                              .number = client->calls[place].number,
                              .life_ms = client->calls[place].life_ms,
                              .invoked = client->calls[place].since,
                              .answered = sim->now};
    sim->happenings->renewals +=
        client->calls[place].renews && taken.version == client->calls[place].least;
    if (taken.number == sim->lease.number) { /* a renewal */
        if (taken.invoked > sim->lease.invoked)
            sim->lease = taken;
        return;
    }
    bool is_last = taken.version > sim->lease.version;
    const struct sim_lease *earlier = is_last ? &sim->lease : &taken,
                           *later = is_last ? &taken : &sim->lease;
    if (!sim->clocks_leap && earlier->version != 0 && !may_follow(sim, earlier, later))
        sim_fail(sim, "client %d: the lease is taken %d ms after another one of %d ms",
                 client->index, (int)((later->answered - earlier->invoked) / WIRE_MS),
                 (int)earlier->life_ms);
    if (is_last)
        sim->lease = taken;
    sim->happenings->leases++;
}

/* Of a guarded PUT: it replaced what it expected, and nothing else. */
static void note_held(struct sim *sim, const struct sim_client *client, int place,
                      const struct wire_item *item)
{
    uint32_t expected = client->calls[place].expected, written = client->calls[place].value;
    if (item->found != (expected != 0))
        sim_fail(sim, "client %d: v%" PRIu32 " went where its guard does not hold", client->index,
                 written);
    sim_value_swapped(sim, client->calls[place].key, written, expected);
    see(sim, client, place, item, written);
    sim->happenings->guarded_held++;
}

uint32_t sim_guarded_end(struct sim *sim, const struct sim_client *client, int place,
                         const struct client_done *done, bool *held)
{
    enum sim_guarded guarded = client->calls[place].guarded;
    enum wire_check_outcome outcome;
    struct wire_item item = {0}, second = {0};
    size_t which;
    *held = done->outcome == CLIENT_OK;
    sim->maybe_counted -= guarded == SIM_COUNT && done->outcome == CLIENT_FAILED;
    if (guarded == SIM_RANDOM)
        sim_serial_end(sim, client->calls[place].number, done);
    if (!*held || guarded == SIM_RANDOM)
        return 0;
    if (guarded == SIM_PEEK) {
        sim_peek_end(sim, client->index, client->calls[place].since, done);
        return 0;
    }
    struct wire_reader items = wire_checked_open(done->value, &outcome, &which);
    bool one = wire_checked_next(&items, &item), two = wire_checked_next(&items, &second);
    bool has_two = guarded == SIM_TRANSFER || guarded == SIM_AUDIT;
    if (!one || two != has_two || outcome > WIRE_CHECK_NOT_HELD)
        sim_fail(sim, "client %d: the answer to a CHECK makes no sense", client->index);
    *held = outcome == WIRE_CHECK_HELD;
    if (guarded == SIM_COUNT)
        count(sim, client, place, &item);
    if (has_two && number_of(sim, &item) + number_of(sim, &second) != 0)
        sim_fail(sim, "client %d: half of a transfer happened", client->index);
    bool is_first = guarded == SIM_SECOND || client->calls[place].swapped;
    if (guarded >= SIM_TRANSFER)
        see_second(sim, client, place, is_first ? item.version : second.version);
    if (guarded == SIM_LEASE && *held)
        take_lease(sim, client, place, &item);
    sim->happenings->leases_refused += guarded == SIM_LEASE && !*held;
    sim->happenings->transfers += guarded == SIM_TRANSFER;
    sim->happenings->audits += guarded == SIM_AUDIT;
    sim->happenings->transfers_apart +=
        guarded == SIM_TRANSFER && sim->group_count > 2 && sim->workload.accounts_apart;
    sim->happenings->audits_apart +=
        guarded == SIM_AUDIT && sim->group_count > 2 && sim->workload.accounts_apart;
    sim->happenings->looks += guarded == SIM_LOOK;
    if (!sim_guarded_is_shared(guarded))
        return 0;
    if (guarded != SIM_LOOK && *held) {
        note_held(sim, client, place, &item);
        return client->calls[place].expected;
    }
    sim->happenings->guarded_refused += guarded != SIM_LOOK;
    uint32_t value = item.has_value ? sim_value_read(sim, item.value) : 0;
    see(sim, client, place, &item, value);
    return value;
}

/* --- what replicas have --------------------------------------------------------------------------
 */

/* False: it does not answer for this key, for it is of another partition. The item points into the
 * answer. */
static bool ask_node(const struct sim_node *node, struct span key, struct wire_writer *answer,
                     struct wire_item *item)
{
    struct wire_check check = {.effect_count = 1};
    struct wire_writer inner = {0}, body = {0};
    enum wire_check_outcome outcome;
    size_t which;
    check.effects[0] = effect_of(WIRE_EFFECT_GET, key, 0);
    wire_check_encode(&check, &inner);
    wire_kv_call_encode(
        &(struct wire_kv_call){.op = WIRE_KV_LOOK, .value = wire_writer_span(&inner)}, &body);
    wire_writer_clear(answer);
    bool told = node->group != WIRE_GROUP_MANAGERS && node->alive && !node->old &&
                node->machine.ops->query(node->machine.self, 0, wire_writer_span(&body), answer) ==
                    WIRE_STATUS_OK;
    if (told) {
        struct wire_reader items = wire_checked_open(wire_writer_span(answer), &outcome, &which);
        told = wire_checked_next(&items, item);
    }
    wire_writer_free(&inner);
    wire_writer_free(&body);
    return told;
}

bool sim_guarded_is_leased(const struct sim_node *node)
{
    struct wire_writer answer = {0};
    struct wire_item item = {0};
    bool leased = ask_node(node, sim_peek_key(), &answer, &item) && item.found;
    wire_writer_free(&answer);
    return leased;
}

/* How many deals a node knows that are not ended everywhere, or that its conductor still has;
 * *began: there ever was one whose home it is. */
static size_t deals_of(const struct sim *sim, const struct sim_node *node, bool *began)
{
    struct wire_writer body = {0}, answer = {0};
    uint64_t reign = 0;
    size_t open = 0, kept = 0;
    wire_kv_call_encode(&(struct wire_kv_call){.op = WIRE_KV_DEALS}, &body);
    if (node->group != WIRE_GROUP_MANAGERS && node->alive && !node->old &&
        node->machine.ops->query(node->machine.self, 0, wire_writer_span(&body), &answer) ==
            WIRE_STATUS_OK)
        wire_deals_open(wire_writer_span(&answer), &reign, &open, &kept);
    if (node->conductor.ops != NULL)
        open += conductor_open(node->conductor);
    *began = reign != 0;
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return sim_node_is_in_use(sim, node) ? open + kept : 0; /* others may not hear of an END */
}

bool sim_guarded_is_settled(const struct sim *sim)
{
    size_t count = 0;
    bool began;
    for (int i = 0; i < sim->node_count; i++)
        count += deals_of(sim, &sim->nodes[i], &began);
    return count == 0;
}

static void check_deals(const struct sim *sim, const struct sim_node *node)
{
    bool began;
    size_t count = deals_of(sim, node, &began);
    if (count > 0)
        sim_fail(sim, "%s: %zu deals are not ended, long after healing", node->name, count);
    sim->happenings->deals_settled += began;
    struct wire_writer figures = {0};
    struct wire_figure figure;
    node->machine.ops->figures(node->machine.self, &figures);
    if (wire_figure_find(wire_writer_span(&figures), "kv.withdraw_calls", &figure))
        sim->happenings->deals_withdrawn += figure.number;
    if (node->conductor.ops != NULL) {
        const struct conductor *conductor = node->conductor.self;
        sim->happenings->deals_reserved += conductor->reserved;
        sim->happenings->reads_locked += conductor->locked_reads;
    }
    wire_writer_free(&figures);
}

void sim_guarded_check(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].alive)
            check_deals(sim, &sim->nodes[i]);
    struct wire_writer answer = {0};
    struct wire_item item = {0};
    for (int i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (!sim_node_is_in_use(sim, node) || !ask_node(node, span_text(COUNTER), &answer, &item))
            continue;
        uint64_t sum = (uint64_t)number_of(sim, &item);
        if (sum < sim->counted || sum > sim->maybe_counted)
            sim_fail(sim,
                     "%s: the counter is %" PRIu64 " after %" PRIu64 " to %" PRIu64 " additions",
                     node->name, sum, sim->counted, sim->maybe_counted);
    }
    wire_writer_free(&answer);
}
