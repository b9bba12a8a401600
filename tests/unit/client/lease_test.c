/* Locks and leases (client/lease) from seeds, against a model of the service. Calls and answers are
 * late, get lost, and time out; clients give up, crash, and take the lock as f13f9c0 does. */
#include <stdlib.h>

#include "client/lease/lease.h"
#include "tests/unit/support/test.h"
#include "wire/base/slots.h"
#include "wire/kv/check.h"

enum { CLIENTS_MAX = 100, PAIRS_MAX = CLIENTS_MAX + 8, VALUE_BYTES = 64 };
#define TTL (2 * WIRE_SECOND)

struct pair {
    struct queue_key key;    /* size 0: the place is free */
    char value[VALUE_BYTES]; /* the value, as a string */
    uint64_t version;        /* the version of the last write */
    wire_time expiry;        /* when the key expires; WIRE_NEVER: never */
};

struct client {
    struct lease *lease;     /* NULL: it has not begun, or has crashed */
    wire_time begins;        /* when it begins; WIRE_NEVER: it has */
    wire_time leaves;        /* when it releases, or crashes */
    bool crashes;            /* it crashes then, instead of releasing */
    struct client_call call; /* the call in flight */
    struct wire_writer body; /* that call's body */
    struct client_done done; /* its answer, once it was applied */
    wire_time applied_at;    /* when that call is applied; WIRE_NEVER: it was, or never will be */
    wire_time answered_at;   /* when its answer arrives, or WIRE_NEVER */
    wire_time joined;        /* when its entry was first written; 0: it was not */
    bool has_held;           /* it got the key */
    uint64_t id;             /* of the turn that it serves; 0: none */
    bool ends_turn;          /* it ends that turn, instead of taking the key */
};

struct model {
    struct wire_random random;          /* the source of all chance */
    wire_time now;                      /* the time on all clocks */
    struct span name;                   /* the key's name */
    bool is_lock;                       /* the clients want a lock; else a lease */
    bool is_claim;                      /* that lease takes only an absent key */
    bool keeps_versions;                /* the service uses the feature RENEWALS */
    wire_time ttl;                      /* of the key */
    bool has_faults;                    /* calls get lost, and clients give up or crash */
    struct pair pairs[PAIRS_MAX];       /* the service's pairs */
    size_t pair_count;                  /* places that were ever used */
    struct client clients[CLIENTS_MAX]; /* the clients, in no order */
    size_t client_count;                /* number of clients */
    uint64_t commands;                  /* commands in the log; also the newest version */
    uint64_t token;                     /* the last holder's token */
    size_t turns;                       /* holders so far */
};

static wire_time draw(struct model *self, wire_time bound)
{
    return (wire_time)wire_random_below(&self->random, (uint64_t)bound);
}

/* --- the service ------------------------------------------------------------------------------ */

static bool is_there(const struct model *self, const struct pair *pair)
{
    return pair->key.size > 0 && pair->expiry > self->now;
}

/* Returns a free place if the key is absent. */
static struct pair *find(struct model *self, struct span key)
{
    struct pair *vacant = &self->pairs[self->pair_count];
    for (struct pair *pair = self->pairs; pair < self->pairs + self->pair_count; pair++) {
        if (!is_there(self, pair))
            vacant = pair;
        else if (span_equal(queue_span(&pair->key), key))
            return pair;
    }
    self->pair_count += vacant == &self->pairs[self->pair_count];
    assert(self->pair_count < PAIRS_MAX);
    *vacant = (struct pair){0};
    return vacant;
}

static struct wire_item item_of(const struct model *self, const struct pair *pair)
{
    const bool has_ttl = is_there(self, pair) && pair->expiry != WIRE_NEVER;
    return (struct wire_item){.found = is_there(self, pair),
                              .version = pair->version,
                              .life = has_ttl ? (uint64_t)(pair->expiry - self->now) / 1000 + 1 : 0,
                              .has_value = is_there(self, pair),
                              .value = span_text(pair->value)};
}

static void put(struct model *self, struct span key, struct span value, wire_time expiry)
{
    struct pair *pair = find(self, key);
    *pair = (struct pair){.version = self->commands, .expiry = expiry};
    queue_key_set(&pair->key, key);
    memcpy(pair->value, value.data, value.size);
}

static void apply_check(struct model *self, struct span body, struct wire_writer *out)
{
    struct wire_check check;
    assert(wire_check_decode(body, &check) == WIRE_OK);
    self->commands += wire_check_changes(&check);
    for (size_t i = 0; i < check.guard_count; i++) {
        const struct wire_item item = item_of(self, find(self, check.guards[i].key));
        if (!wire_guard_holds(&check.guards[i], &item)) {
            wire_checked_begin(out, WIRE_CHECK_NOT_HELD, i, 1);
            wire_checked_add(out, &item);
            return;
        }
    }
    wire_checked_begin(out, WIRE_CHECK_HELD, 0, check.effect_count);
    for (size_t i = 0; i < check.effect_count; i++) {
        const struct wire_effect *effect = &check.effects[i];
        const struct pair before = *find(self, effect->key);
        const wire_time expiry = self->now + (wire_time)effect->life * WIRE_MS;
        assert(wire_key_slot(effect->key, false) == wire_key_slot(self->name, false));
        assert(wire_key_slot(effect->key, true) == wire_key_slot(self->name, true));
        if (effect->kind == WIRE_EFFECT_PUT)
            put(self, effect->key, effect->value, expiry);
        if (wire_check_is_renewal(&check) && self->keeps_versions)
            find(self, effect->key)->expiry = expiry;
        else if (effect->kind == WIRE_EFFECT_LIVE)
            put(self, effect->key, span_text(before.value), expiry);
        if (effect->kind == WIRE_EFFECT_DELETE)
            find(self, effect->key)->key.size = 0;
        const struct wire_item item = item_of(self, find(self, effect->key));
        wire_checked_add(out, &item);
    }
}

static void apply_scan(struct model *self, const struct client_call *call, struct wire_writer *out)
{
    struct span first = span_of(NULL, 0);
    assert(wire_key_slot(call->value, true) == wire_key_slot(self->name, true));
    for (size_t i = 0; i < self->pair_count; i++) {
        const struct span key = queue_span(&self->pairs[i].key);
        if (is_there(self, &self->pairs[i]) && span_compare(key, call->key) > 0 &&
            span_compare(key, call->value) <= 0 &&
            (first.size == 0 || span_compare(key, first) < 0))
            first = key;
    }
    if (first.size > 0)
        wire_kv_page_add(out, first, span_text(""));
}

static void apply(struct model *self, struct client *client)
{
    struct wire_writer out = {0};
    if (client->call.op == WIRE_KV_SCAN)
        apply_scan(self, &client->call, &out);
    else
        apply_check(self, client->call.value, &out);
    if (client->lease->flight == LEASE_JOIN && client->joined == 0)
        client->joined = self->now;
    client->done.result = wire_writer_take(&out);
    client->done.value = buf_span(client->done.result);
    client->applied_at = WIRE_NEVER;
    wire_writer_free(&out);
}

/* --- the clients ------------------------------------------------------------------------------ */

static void fail_call(struct client *client, wire_time when)
{
    client->answered_at = when;
    client->done.outcome = client->call.op == WIRE_KV_CHECK ? CLIENT_UNKNOWN : CLIENT_FAILED;
    client->done.reason = CLIENT_REASON_TIMEOUT;
    if (client->applied_at > when)
        client->applied_at = WIRE_NEVER;
}

static void send_call(struct model *self, struct client *client)
{
    const bool is_slow = self->has_faults && draw(self, 30) == 0;
    const wire_time delay = is_slow ? TTL : 200;
    client->done = (struct client_done){0};
    client->applied_at = self->now + 1 + draw(self, delay);
    client->answered_at = client->applied_at + 1 + draw(self, delay);
    if (client->call.timeout > 0 && self->now + client->call.timeout < client->answered_at)
        fail_call(client, self->now + client->call.timeout);
    else if (self->has_faults && client->call.op == WIRE_KV_CHECK && draw(self, 40) == 0)
        fail_call(client, self->now + 1 + draw(self, 200)); /* its session has ended */
}

static void begin(struct model *self, struct client *client)
{
    const bool has_limit = self->has_faults && draw(self, 3) == 0;
    struct lease_config config = {
        .key = self->name,
        .value = span_text(self->is_lock ? "web-3" : "same for all"),
        .is_lock = self->is_lock,
        .is_claim = self->is_claim,
        .ttl = self->ttl,
        .wait = has_limit ? draw(self, 3) * draw(self, TTL) : WIRE_NEVER,
        .seed = {wire_random_next(&self->random), wire_random_next(&self->random)}};
    if (client->id != 0) {
        config.turn = client->ends_turn ? LEASE_TURN_END : LEASE_TURN_TAKE;
        config.seed[0] = config.seed[1] = client->id;
        config.arrival = (uint32_t)(client - self->clients);
    }
    client->lease = lease_new(&config, self->now);
    client->begins = client->applied_at = client->answered_at = WIRE_NEVER;
    client->leaves =
        self->has_faults && draw(self, 4) == 0 ? self->now + draw(self, TTL) : WIRE_NEVER;
}

/* Each waiter that joined before this one began has had its turn, or has left. */
static void require_fair(const struct model *self, const struct client *winner)
{
    for (const struct client *one = self->clients; one < self->clients + self->client_count; one++)
        assert(one->lease == NULL || one->lease->state != LEASE_WAITING || one->joined == 0 ||
               one->joined >= winner->lease->began);
}

static void note_turn(struct model *self, struct client *client)
{
    client->has_held = true;
    client->leaves = self->now + draw(self, self->has_faults ? TTL : WIRE_MS);
    self->turns++;
    if (!self->is_lock || client->id != 0)
        return;
    ck_assert_uint_gt(client->lease->token, self->token);
    self->token = client->lease->token;
    if (!self->has_faults)
        require_fair(self, client);
}

static void leave(struct model *self, struct client *client)
{
    client->leaves = WIRE_NEVER;
    if (client->crashes) {
        buf_unref(&client->done.result);
        lease_destroy(&client->lease);
    } else if (lease_release(client->lease, self->now)) {
        fail_call(client, self->now);
    }
}

/* Returns true if a client has begun to end the turn that this one serves. */
static bool is_ended(const struct model *self, const struct client *client)
{
    for (const struct client *one = self->clients; one < self->clients + self->client_count; one++)
        if (one->id == client->id && one->ends_turn && one->begins == WIRE_NEVER)
            return true;
    return false;
}

/* Returns when the client has to be looked at next. */
static wire_time step(struct model *self, struct client *client)
{
    if (self->now >= client->begins)
        begin(self, client);
    if (client->lease != NULL && self->now >= client->applied_at)
        apply(self, client);
    if (client->lease != NULL && self->now >= client->leaves)
        leave(self, client);
    struct lease *lease = client->lease;
    if (lease == NULL)
        return client->begins;
    if (self->now >= client->answered_at) {
        client->answered_at = WIRE_NEVER;
        lease_answer(lease, self->now, &client->done);
        buf_unref(&client->done.result);
    }
    if (lease_advance(lease, self->now, &client->body, &client->call))
        send_call(self, client);
    if (lease->state == LEASE_HELD && self->is_lock && !is_ended(self, client)) /* nobody else */
        assert(
            span_equal(span_text(find(self, self->name)->value), wire_writer_span(&lease->value)));
    if (lease->state == LEASE_HELD && self->is_claim && self->keeps_versions &&
        !is_ended(self, client))
        assert(find(self, self->name)->version == lease->token);
    if ((lease->state == LEASE_HELD || lease->state == LEASE_LOST) && !client->has_held)
        note_turn(self, client);
    return wire_time_min(wire_time_min(lease_deadline(lease), client->leaves),
                         wire_time_min(client->applied_at, client->answered_at));
}

/* Tells the watchers of absent keys. Returns true if there were any. */
static bool wake_watchers(struct model *self)
{
    bool has_woken = false;
    for (struct client *one = self->clients; one < self->clients + self->client_count; one++) {
        struct lease *lease = one->lease;
        if (lease != NULL && lease->state == LEASE_WAITING && lease->watched.size > 0 &&
            lease->not_before > self->now &&
            !is_there(self, find(self, queue_span(&lease->watched)))) {
            lease_see(lease, self->now, false, 0);
            has_woken = true;
        }
    }
    return has_woken;
}

static void run(struct model *self)
{
    for (wire_time next = self->now; next != WIRE_NEVER;) {
        assert(next >= self->now && next < 1000 * TTL);
        self->now = next;
        next = WIRE_NEVER;
        for (size_t i = 0; i < self->client_count; i++)
            next = wire_time_min(next, step(self, &self->clients[i]));
        if (self->has_faults && self->is_lock && draw(self, 50) == 0 &&
            !is_there(self, find(self, self->name))) { /* a client that knows no queue */
            self->commands++;
            put(self, self->name, span_text("older"), self->now + draw(self, TTL));
        }
        if (wake_watchers(self) || next < self->now)
            next = self->now;
    }
}

static struct model *model_new(uint64_t seed, size_t clients, wire_time arrivals)
{
    static const char *const names[] = {"job", "{user7}/cart", "a{b", "job/0123"};
    struct model *self = wire_calloc(1, sizeof *self);
    self->random.state = seed;
    self->name = span_text(names[seed % 4]);
    self->is_lock = true;
    self->ttl = TTL;
    self->keeps_versions = seed % 3 != 0;
    self->now = WIRE_SECOND;
    self->client_count = clients;
    for (size_t i = 0; i < clients; i++)
        self->clients[i].begins = self->now + draw(self, arrivals);
    return self;
}

/* Requires that the only keys left are those of crashed clients and of others. */
static void model_end(struct model *self)
{
    for (struct client *one = self->clients; one < self->clients + self->client_count; one++) {
        wire_writer_free(&one->body);
        if (one->lease == NULL)
            continue;
        ck_assert(one->lease->state > LEASE_ENDING && lease_is_clean(one->lease));
        for (size_t i = 0; i < self->pair_count && self->is_lock && one->id == 0; i++)
            assert(
                !is_there(self, &self->pairs[i]) ||
                !span_equal(span_text(self->pairs[i].value), wire_writer_span(&one->lease->value)));
        lease_destroy(&one->lease);
    }
    free(self);
}

TEST_CASE("lease", "model", .timeout_s = 120);

TEST_LOOP(test_waiters_get_the_lock_in_order_for_four_commands_each, 0, 8)
{
    const size_t clients = _i == 0 ? 100 : _i % 2 == 0 ? 5 : 30;
    struct model *model = model_new((uint64_t)_i, clients, _i < 4 ? 10 : 10 * WIRE_MS);
    run(model);
    ck_assert_uint_eq(model->turns, clients);
    ck_assert_uint_le(model->commands, 4 * clients);
    ck_assert_int_lt(model->now, WIRE_SECOND + TTL / 4); /* no waiter slept through its turn */
    model_end(model);
}

TEST(test_lock_has_one_holder_and_leaves_no_key_whatever_fails)
{
    size_t turns = 0;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct model *model = model_new(seed, 6, 3 * TTL);
        model->has_faults = true;
        model->is_lock = seed % 5 != 0;
        model->is_claim = seed % 10 == 0;
        for (size_t i = 0; i < model->client_count; i++)
            model->clients[i].crashes = draw(model, 6) == 0;
        run(model);
        turns += model->turns;
        model_end(model);
    }
    ck_assert_uint_gt(turns, 600);
}

/* Four leases serve each of three turns, beside two clients without one. */
TEST(test_turn_takes_its_key_once_whichever_leases_serve_it)
{
    size_t repeats = 0, releases = 0;
    for (uint64_t seed = 0; seed < 150; seed++) {
        struct model *model = model_new(seed, 14, seed % 2 == 0 ? TTL : WIRE_MS);
        uint64_t tokens[4] = {0};
        model->has_faults = true;
        model->is_lock = seed % 5 > 1;
        model->is_claim = seed % 5 == 1;
        for (size_t i = 0; i < 12; i++)
            model->clients[i].id = 1 + i % 3;
        model->clients[0].ends_turn = true;
        run(model);
        for (struct client *one = model->clients; one < model->clients + 12; one++) {
            const uint64_t token = one->lease->token;
            releases += one->lease->was_held;
            if (token == 0 || !model->keeps_versions)
                continue;
            ck_assert(tokens[one->id] == 0 || tokens[one->id] == token);
            repeats += tokens[one->id] != 0;
            tokens[one->id] = token;
        }
        ck_assert(tokens[2] == 0 || tokens[2] != tokens[3]);
        model_end(model);
    }
    ck_assert(repeats > 100 && releases > 10);
}

TEST(test_dead_waiters_delay_the_others_by_one_ttl_together)
{
    struct model *model = model_new(1, 1, 1);
    struct queue_key entry;
    for (uint32_t i = 1; i <= 20; i++) {
        queue_entry(model->name, i, 0, &model->random, &entry);
        put(model, queue_span(&entry), span_text("dead"), model->now + TTL - draw(model, TTL / 4));
    }
    run(model);
    ck_assert_uint_eq(model->turns, 1);
    ck_assert_int_lt(model->now, WIRE_SECOND + TTL + 60 * WIRE_MS);
    model_end(model);
}

TEST(test_keys_in_the_queue_that_never_expire_delay_nobody)
{
    struct model *model = model_new(0, 3, 1);
    struct queue_key entry;
    queue_entry(model->name, 7, 0, &model->random, &entry);
    put(model, queue_span(&entry), span_text("loaded from a dump"), WIRE_NEVER);
    put(model, span_text("~queue/job/0 is no entry"), span_text("v"), 100 * TTL);
    run(model);
    ck_assert_uint_eq(model->turns, 3);
    ck_assert_int_lt(model->now, WIRE_SECOND + TTL / 4);
    model_end(model);
}

TEST(test_waiter_goes_on_if_a_restore_leaves_its_call_in_doubt)
{
    struct model *model = model_new(0, 1, 1);
    struct client *client = model->clients;
    step(model, client);
    fail_call(client, model->now);
    client->done.outcome = CLIENT_UNKNOWN;
    client->done.reason = CLIENT_REASON_MOVED;
    run(model);
    ck_assert_uint_eq(model->turns, 1);
    model_end(model);
}

/* Its write is in doubt; it is cut off for longer than the TTL; a successor has the same value. */
TEST(test_lease_does_not_delete_the_key_of_its_successor)
{
    struct model *model = model_new(0, 1, 1);
    struct client *client = model->clients;
    model->is_lock = false;
    step(model, client);
    fail_call(client, model->now);
    step(model, client);
    ck_assert_int_eq(client->lease->flight, LEASE_DELETE);
    model->now += 2 * TTL;
    model->commands++;
    put(model, model->name, span_text("same for all"), WIRE_NEVER);
    run(model);
    ck_assert(is_there(model, find(model, model->name)));
    model_end(model);
}

/* Lets the only client work for a second, and keeps it from leaving. */
static struct lease *live_on(struct model *self)
{
    for (const wire_time end = self->now + WIRE_SECOND; self->now < end; self->now += WIRE_MS) {
        self->clients->leaves = WIRE_NEVER;
        step(self, self->clients);
    }
    return self->clients->lease;
}

static void leave_and_end(struct model *self)
{
    leave(self, self->clients);
    run(self);
    model_end(self);
}

TEST_LOOP(test_holder_checks_its_key_as_soon_as_another_client_has_changed_it, 0, 2)
{
    struct model *model = model_new(1, 1, 1);
    model->ttl = 600 * WIRE_SECOND;
    model->is_lock = false;
    struct lease *lease = live_on(model);
    ck_assert(span_equal(queue_span(&lease->watched), model->name));
    lease_see(lease, model->now, true, lease->token);
    ck_assert(live_on(model)->state == LEASE_HELD && model->commands == 1);
    model->commands++;
    put(model, model->name, span_text("other"), _i == 0 ? 0 : WIRE_NEVER);
    lease_see(lease, model->now, _i != 0, _i == 0 ? 0 : model->commands);
    ck_assert_int_eq(live_on(model)->state, LEASE_LOST);
    leave_and_end(model);
}

TEST(test_entry_of_a_waiter_lasts_ten_seconds_whatever_the_ttl)
{
    struct model *model = model_new(1, 1, 1);
    model->ttl = 600 * WIRE_SECOND;
    put(model, model->name, span_text("other"), WIRE_NEVER);
    for (int i = 0; i < 15; i++) {
        const struct pair *entry = find(model, queue_span(&live_on(model)->entry));
        ck_assert(is_there(model, entry) && entry->expiry <= model->now + 10 * WIRE_SECOND);
    }
    leave_and_end(model);
}

TEST(test_longest_names_have_queues_of_their_own)
{
    uint8_t bytes[WIRE_KEY_BYTES_MAX];
    struct wire_random random = {1};
    struct queue_key entry;
    const struct span name = span_of(memset(bytes, 'n', sizeof bytes), sizeof bytes);
    queue_entry(name, 42, 0, &random, &entry);
    ck_assert_uint_eq(queue_ticket(name, queue_span(&entry)), 42);
    ck_assert_uint_eq(wire_key_slot(queue_span(&entry), true), wire_key_slot(name, true));
    bytes[sizeof bytes - 1] = 'o';
    ck_assert_uint_eq(queue_ticket(name, queue_span(&entry)), 0);
}
