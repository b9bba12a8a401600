#include "tests/unit/engine/world.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "wire/base/hash.h"

enum {
    SNAPSHOT_BYTES = 24 * 1024, /* some six records */
    FOLDER_BYTES = 200 * 1024,  /* in some worlds, whose commands then wait for snapshots */
    STEPS_MAX = 200000,         /* for anything that a world has to reach */
    LARGE_BYTES = 300 * 1024,
    HISTORY_BYTES_MAX = 1500 * 1024, /* then changes are small */
};

/* Each is followed by zeros up to its size. */
struct change {
    uint64_t size, link, chance;
};

struct reply {
    uint64_t size, number, writes, floor;
    uint64_t history_bytes, last_change; /* name the history: each change is random */
};

struct world_counts world_counts;

/* Check's own macros write to a file each time that they pass. */
#define REQUIRE(condition)                                                                         \
    do {                                                                                           \
        if (!(condition))                                                                          \
            ck_abort_msg("%s", #condition);                                                        \
    } while (false)

static bool one_in(struct world *self, uint64_t count)
{
    return wire_random_below(&self->random, count) == 0;
}

static struct span pair_of(struct world *self, enum engine_pair kind, uint64_t number)
{
    return store_get(&self->store, engine_key(self->keys, kind, number));
}

static void write_padded(struct wire_writer *out, struct span head, size_t size)
{
    static const uint8_t zeros[LARGE_BYTES];
    wire_write_raw(out, head);
    wire_write_raw(out, span_of(zeros, size - head.size));
}

/* Returns the snapshot of a history. Free it. A packed one has a single piece. */
static struct wire_writer pack(const struct world *self, struct span history)
{
    struct wire_writer packed = {0};
    struct change change;
    for (size_t at = 0; self->packs && at < history.size; at += change.size) {
        memcpy(&change, history.data + at, sizeof change);
        change.chance = wire_get_u64(history.data + at + change.size - sizeof change.chance);
        wire_write_raw(&packed, span_of(&change, sizeof change));
    }
    if (!self->packs)
        wire_write_raw(&packed, history);
    return packed;
}

static void unpack(const struct world *self, struct span piece, struct wire_writer *history)
{
    struct change change;
    for (size_t at = 0; self->packs && at < piece.size; at += sizeof change) {
        memcpy(&change, piece.data + at, sizeof change);
        write_padded(history, span_of(&change, offsetof(struct change, chance)), change.size);
        wire_put_u64(history->data + history->size - sizeof change.chance, change.chance);
    }
    if (!self->packs)
        wire_write_raw(history, piece);
}

/* --- the stored history ----------------------------------------------------------------------- */

struct engine_manifest world_manifest(struct world *self)
{
    struct engine_manifest manifest = {0};
    engine_manifest_decode(pair_of(self, ENGINE_MANIFEST, 0), &manifest);
    return manifest;
}

static void require_more(struct world *self, size_t *known, struct span bytes)
{
    size_t old = self->truth.size - *known < bytes.size ? self->truth.size - *known : bytes.size;
    REQUIRE(old == 0 || memcmp(self->truth.data + *known, bytes.data, old) == 0);
    if (old < bytes.size)
        wire_write_raw(&self->truth, span_of(bytes.data + old, bytes.size - old));
    *known += bytes.size;
}

static void update_truth(struct world *self)
{
    const struct engine_manifest manifest = world_manifest(self);
    struct engine_head head = {0};
    struct span changes;
    size_t known = 0;
    engine_head_decode(pair_of(self, ENGINE_HEAD, 0), &head);
    uint64_t files = 0;
    for (uint64_t i = 0; i < engine_piece_count(manifest.snapshot_bytes); i++) {
        const struct span piece = pair_of(self, ENGINE_PIECE, manifest.first_piece + i);
        struct wire_writer part = {0};
        unpack(self, piece, &part);
        require_more(self, &known, wire_writer_span(&part));
        wire_writer_free(&part);
        files += piece.size;
    }
    REQUIRE(files == manifest.snapshot_bytes && manifest.first_record <= head.end);
    for (uint64_t i = manifest.first_record; i < head.end; i++) {
        REQUIRE(!engine_record_open(pair_of(self, ENGINE_RECORD, i), &changes).bad);
        require_more(self, &known, changes);
        files += changes.size;
    }
    REQUIRE(files <= self->folder_bytes);
    REQUIRE(known == self->truth.size);
}

/* Also requires that the history ends with a whole change. */
static uint64_t count_writes(const struct world *self, uint64_t link)
{
    struct change change;
    uint64_t count = 0;
    for (size_t at = 0; at < self->truth.size; at += change.size) {
        memcpy(&change, self->truth.data + at, sizeof change);
        REQUIRE(change.size >= sizeof change && change.size <= self->truth.size - at);
        count += change.link == link;
    }
    return count;
}

static uint64_t name_history(const struct wire_writer *history, size_t size)
{
    return size == 0 ? 0 : wire_get_u64(history->data + size - sizeof(uint64_t));
}

/* --- calls ------------------------------------------------------------------------------------ */

static uint64_t add_call(struct world *self, struct process *process,
                         const struct client_call *call)
{
    REQUIRE(self->call_count < WORLD_CALLS_MAX);
    struct world_call *added = &self->calls[self->call_count++];
    *added = (struct world_call){.done = {.call = ++self->last_call, .op = call->op},
                                 .key = buf_copy(call->key),
                                 .value = buf_copy(call->value),
                                 .process = process};
    if (process != NULL && role_view(process->role)->is_owner)
        added->token = role_view(process->role)->owner.token;
    if (self->last_call == self->faulty_call)
        added->fault = self->fault;
    else if (self->has_faults && one_in(self, 60))
        added->fault = (enum world_fault)wire_random_below(&self->random, FAULTS);
    if (added->fault == FAULT_LATE || added->fault == FAULT_DELAYED)
        added->apply_at =
            self->now + WORLD_LEASE + (wire_time)wire_random_below(&self->random, 3 * WORLD_LEASE);
    if (added->fault == FAULT_SLOW)
        added->apply_at = self->now + ROLE_LATE_TIME * 3 / 2;
    if (added->fault == FAULT_DELAYED && one_in(self, 2))
        added->apply_at = self->now + 50 * WIRE_MS;
    return self->last_call;
}

static uint64_t submit_of_process(void *process, const struct client_call *call)
{
    return add_call(((struct process *)process)->world, process, call);
}

static uint64_t submit_of_client(void *world, const struct client_call *call)
{
    return add_call(world, NULL, call);
}

static struct engine_head stored_head(struct world *self)
{
    struct engine_head head = {0};
    engine_head_decode(pair_of(self, ENGINE_HEAD, 0), &head);
    return head;
}

/* Each reply that a client has got must still name a part of the shorter history. */
static void take_undo(struct world *self)
{
    const size_t before = self->truth.size;
    self->truth.size = 0;
    update_truth(self);
    REQUIRE(self->truth.size < before &&
            (self->truth.size >= self->told_bytes || self->has_restores));
    world_counts.undone++;
}

static void apply(struct world *self, struct world_call *call)
{
    const struct client_call asked = {
        .op = call->done.op, .key = buf_span(call->key), .value = buf_span(call->value)};
    const uint64_t owner = wire_hash(pair_of(self, ENGINE_OWNER, 0));
    const bool had_owner = pair_of(self, ENGINE_OWNER, 0).size > 0;
    const uint64_t first_piece = world_manifest(self).first_piece;
    const uint64_t writes = world_manifest(self).writes;
    const uint64_t end = stored_head(self).end;
    if (self->is_full && store_needs_room(&asked))
        return;
    call->is_applied = true;
    if (call->fault == FAULT_REFUSED)
        return;
    call->done.result = store_apply(&self->store, self->now, &asked);
    call->done.value = buf_span(call->done.result);
    if (asked.op != WIRE_KV_CHECK || self->may_fail)
        return;
    const struct span now = pair_of(self, ENGINE_OWNER, 0);
    REQUIRE(!had_owner || now.size == 0 || wire_hash(now) == owner);
    if (call->token != 0 && world_manifest(self).writes != writes)
        REQUIRE(now.size > 0 && wire_get_u64(now.data) == call->token);
    world_counts.snapshots += world_manifest(self).first_piece != first_piece;
    world_counts.oversized += world_manifest(self).writes != writes && stored_head(self).end > end;
    if (stored_head(self).end < end)
        take_undo(self);
    update_truth(self);
}

static void answer(struct world *self, struct world_call *call)
{
    struct client_done done = call->done;
    call->is_answered = true;
    if (call->fault == FAULT_REFUSED || call->fault == FAULT_UNKNOWN ||
        call->fault == FAULT_DELAYED)
        done = (struct client_done){.call = done.call,
                                    .outcome = call->fault == FAULT_REFUSED ? CLIENT_FAILED
                                                                            : CLIENT_UNKNOWN};
    if (call->process != NULL) {
        role_take_answer(call->process->role, self->now, &done);
        return;
    }
    for (size_t i = 0; i < self->client_count; i++)
        recall_take(&self->clients[i].recall, self->now, &done);
}

static void remove_call(struct world *self, struct world_call *call)
{
    buf_unref(&call->key);
    buf_unref(&call->value);
    buf_unref(&call->done.result);
    *call = self->calls[--self->call_count];
}

static void step_call(struct world *self)
{
    struct world_call *call = &self->calls[wire_random_below(&self->random, self->call_count)];
    bool is_awake = call->process == NULL || self->now >= call->process->stopped_until;
    if (call->fault == FAULT_CRASH && call->process != NULL)
        world_restart(call->process);
    else if (!call->is_answered && is_awake && (call->is_applied || call->fault == FAULT_DELAYED))
        answer(self, call);
    else if (!call->is_applied && self->now >= call->apply_at)
        apply(self, call);
    if (call->is_applied && call->is_answered)
        remove_call(self, call);
}

/* --- what a role asks of its process ---------------------------------------------------------- */

static void say(void *process, bool is_warning, const char *line)
{
    struct process *self = process;
    self->warnings += is_warning;
    snprintf(self->line, sizeof self->line, "%s", line);
}

static const char *prepare(void *process)
{
    REQUIRE(((struct process *)process)->redis.history.size == 0);
    return NULL;
}

static const char *append(void *process, enum role_file file, struct span bytes)
{
    struct redis *redis = &((struct process *)process)->redis;
    if (file == ROLE_SNAPSHOT)
        unpack(((struct process *)process)->world, bytes, &redis->history);
    else
        wire_write_raw(&redis->history, bytes);
    redis->flushed = redis->history.size;
    if (file == ROLE_SNAPSHOT)
        redis->loaded = redis->history.size;
    return NULL;
}

static bool holds_lease(struct process *self)
{
    const struct engine_value own = engine_owner_encode(&role_view(self->role)->owner);
    return span_equal(pair_of(self->world, ENGINE_OWNER, 0), engine_value_span(&own));
}

static const char *start(void *process)
{
    struct process *self = process;
    struct world *world = self->world;
    REQUIRE(world->client_count < WORLD_CLIENTS_MAX);
    REQUIRE(!holds_lease(self) || world->has_restores ||
            span_equal(wire_writer_span(&self->redis.history), wire_writer_span(&world->truth)));
    self->redis.is_starting = true;
    self->client = &world->clients[world->client_count++];
    self->client->outbox.link = self->client->inbox.link = world->client_count;
    self->client->token = engine_owner_encode(&role_view(self->role)->owner);
    self->client->recall =
        (struct recall){.calls = &world->client_calls, .inbox = &self->client->inbox};
    role_add_outbox(self->role, &self->client->outbox);
    world_counts.terms++;
    return NULL;
}

static void stop(void *process)
{
    struct process *self = process;
    if (self->client != NULL) {
        role_remove_outbox(self->role, &self->client->outbox);
        outbox_free(&self->client->outbox);
        wire_writer_free(&self->client->spared.list);
        self->client->is_lost = true;
    }
    wire_writer_free(&self->redis.history);
    wire_writer_free(&self->redis.replies);
    self->redis = (struct redis){0};
    self->client = NULL;
}

static uint64_t log_size(void *process)
{
    const struct redis *redis = &((struct process *)process)->redis;
    return redis->flushed - redis->loaded;
}

static struct wire_writer snapshot_of(const struct process *self)
{
    return pack(self->world, span_of(self->redis.history.data, self->redis.snapshot_bytes));
}

static const char *read_file(void *process, enum role_file file, uint64_t offset, uint8_t *to,
                             size_t size)
{
    const struct redis *redis = &((struct process *)process)->redis;
    struct wire_writer snapshot =
        file == ROLE_SNAPSHOT ? snapshot_of(process) : (struct wire_writer){0};
    size_t at = file == ROLE_LOG ? redis->loaded + offset : offset;
    size_t log_end = at < redis->snapshot_bytes ? redis->snapshot_bytes : redis->flushed;
    REQUIRE(at + size <= (file == ROLE_SNAPSHOT ? snapshot.size : log_end));
    memcpy(to, (file == ROLE_SNAPSHOT ? snapshot.data : redis->history.data) + at, size);
    wire_writer_free(&snapshot);
    world_counts.groups += file == ROLE_LOG && size == ENGINE_CHUNK_BYTES;
    return NULL;
}

static void ping(void *process, bool rewrites)
{
    struct redis *redis = &((struct process *)process)->redis;
    REQUIRE(!redis->has_ping && !redis->has_pong && !(rewrites && redis->is_rewriting));
    redis->has_ping = true;
    redis->rewrites = rewrites;
}

static void drain(void *process)
{
    struct process *self = process;
    struct wire_writer *replies = &self->redis.replies;
    struct reply reply;
    if (self->redis.written == 0)
        return;
    for (size_t at = 0; at < self->redis.written; at += reply.size) {
        struct outbox *outbox = &self->client->outbox;
        const uint64_t begin = outbox_end(outbox);
        memcpy(&reply, replies->data + at, sizeof reply);
        wire_write_raw(&outbox->bytes, span_of(replies->data + at, reply.size));
        if (reply.writes)
            outbox_need(outbox, begin, &self->client->spared);
        else
            outbox_spare(outbox, begin, &self->client->spared);
    }
    replies->size -= self->redis.written;
    memmove(replies->data, replies->data + self->redis.written, replies->size);
    self->redis.written = 0;
}

static bool close_lost(void *process)
{
    return one_in(((struct process *)process)->world, 50);
}

static void ask_restore(void *process)
{
    ((struct process *)process)->asks_restore = true;
}

/* --- processes -------------------------------------------------------------------------------- */

static void begin_process(struct process *self)
{
    const struct role_config config = {.self = {.address = "host:1"},
                                       .version = self->version,
                                       .only_forwards = self->only_forwards,
                                       .lease = WORLD_LEASE,
                                       .snapshot_bytes = SNAPSHOT_BYTES,
                                       .folder_bytes = self->world->folder_bytes,
                                       .keep_time = WORLD_KEEP_TIME,
                                       .keep_bytes = self->world->keep_bytes,
                                       .seed = wire_random_next(&self->world->random),
                                       .calls = &self->calls,
                                       .host = {self, say, prepare, append, start, stop, log_size,
                                                read_file, ping, drain, close_lost, ask_restore}};
    self->asks_restore = false;
    self->role = role_new(&config);
}

void world_restart(struct process *process)
{
    struct world *world = process->world;
    for (size_t i = 0; i < world->call_count; i++) {
        if (world->calls[i].process == process) {
            world->calls[i].process = NULL;
            world->calls[i].is_answered = true;
        }
    }
    stop(process);
    role_free(&process->role);
    begin_process(process);
}

static void relay(struct process *self)
{
    struct world *world = self->world;
    const struct role_view *view = role_view(self->role);
    bool may_be_large = world->has_large && self->redis.history.size < HISTORY_BYTES_MAX;
    if (view->is_late && world->has_faults && one_in(world, 20))
        role_abandon(self->role);
    if (!world->has_work || !role_admits_commands(self->role) ||
        self->redis.asked_count == WORLD_ASKED_MAX)
        return;
    REQUIRE(!view->is_late);
    self->redis.asked[self->redis.asked_count++] = (struct command){
        .writes = one_in(world, 2),
        .change_bytes = may_be_large && one_in(world, 15) ? LARGE_BYTES : sizeof(struct change),
        .reply_bytes = may_be_large && one_in(world, 40) ? LARGE_BYTES : sizeof(struct reply),
        .floor = world->truth.size};
}

/* A change ends with a random number, which names the history up to it. */
static void change_history(struct process *self, uint64_t link, size_t size)
{
    const struct change change = {.size = size, .link = link};
    struct wire_writer *history = &self->redis.history;
    write_padded(history, span_of(&change, sizeof change), size);
    wire_put_u64(history->data + history->size - sizeof change.chance,
                 wire_random_next(&self->world->random));
}

static void execute(struct process *self)
{
    struct redis *redis = &self->redis;
    const struct command command = redis->asked[--redis->asked_count];
    if (command.writes)
        change_history(self, self->client->inbox.link, command.change_bytes);
    const struct reply reply = {.size = command.reply_bytes,
                                .number = redis->reply_count++,
                                .writes = command.writes,
                                .floor = command.floor,
                                .history_bytes = redis->history.size,
                                .last_change = name_history(&redis->history, redis->history.size)};
    write_padded(&redis->replies, span_of(&reply, sizeof reply), command.reply_bytes);
}

static void take_ping(struct redis *redis)
{
    redis->flushed = redis->history.size;
    redis->written = redis->replies.size;
    redis->has_ping = false;
    redis->has_pong = true;
    redis->has_new_file = redis->rewrites;
    if (redis->rewrites)
        redis->snapshot_bytes = redis->flushed;
}

static void step_redis(struct process *self)
{
    struct redis *redis = &self->redis;
    struct world *world = self->world;
    uint64_t step = wire_random_below(&world->random, 6);
    if (step == 0)
        redis->flushed = redis->history.size;
    else if (step == 1)
        redis->written = redis->replies.size;
    else if (step == 2 && redis->has_ping)
        take_ping(redis);
    else if (step == 3 && world->has_work && !redis->is_starting && one_in(world, 30))
        change_history(self, 0, sizeof(struct change)); /* a key expires */
    else if (step > 3 && redis->asked_count > 0)
        execute(self);
}

static void hear_redis(struct process *self)
{
    struct redis *redis = &self->redis;
    struct world *world = self->world;
    if (redis->is_starting) {
        redis->is_starting = false;
        role_take_started(self->role, world->now, &self->version);
    } else if (redis->has_pong) {
        if (redis->has_new_file)
            role_take_new_file(self->role, redis->snapshot_bytes - redis->loaded);
        redis->is_rewriting |= redis->has_new_file;
        redis->has_pong = redis->has_new_file = false;
        role_take_pong(self->role, world->now);
    } else if (redis->is_rewriting) {
        redis->is_rewriting = false;
        struct wire_writer snapshot = snapshot_of(self);
        const bool fails = world->fails_snapshots || (world->has_faults && one_in(world, 20));
        role_take_snapshot(self->role, world->now, fails ? 0 : snapshot.size);
        wire_writer_free(&snapshot);
    }
}

/* --- clients ---------------------------------------------------------------------------------- */

static void check_replies(struct world *self, struct client *client)
{
    const struct wire_writer *bytes = &client->inbox.bytes;
    struct reply reply;
    for (; bytes->size - client->taken >= sizeof reply; client->taken += reply.size) {
        memcpy(&reply, bytes->data + client->taken, sizeof reply);
        if (reply.size > bytes->size - client->taken)
            return;
        REQUIRE(reply.number == client->replies++);
        client->write_replies += reply.writes;
        world_counts.replies++;
        world_counts.recalled += client->is_lost;
        if (client->is_excused && (client->is_lost || client->taken < client->excused_bytes))
            continue;
        REQUIRE(reply.history_bytes <= self->truth.size);
        if (reply.history_bytes > self->told_bytes)
            self->told_bytes = reply.history_bytes;
        REQUIRE(reply.last_change == name_history(&self->truth, reply.history_bytes));
        REQUIRE(reply.history_bytes >= reply.floor || client->is_excused);
    }
}

/* Bytes that are released and not sent yet stand for those that a broken link loses. */
static void step_link(struct process *self)
{
    struct client *client = self->client;
    struct outbox *outbox = &client->outbox;
    if (one_in(self->world, 2)) {
        const struct span bytes = outbox_send(outbox, one_in(self->world, 4) ? 50 : SIZE_MAX);
        wire_write_raw(&client->inbox.bytes, bytes);
        client->inbox.received += bytes.size;
        check_replies(self->world, client);
    } else if (one_in(self->world, 2)) {
        REQUIRE(outbox_acknowledge(outbox, client->inbox.received));
    } else if (outbox->sent == outbox->released && role_view(self->role)->is_serving) {
        client->inbox.mark = role_view(self->role)->log_end;
    }
    outbox_trim(outbox);
}

static void step_recall(struct world *self, struct client *client)
{
    const struct span owner = pair_of(self, ENGINE_OWNER, 0);
    if (!client->is_lost || client->is_done || owner.size == 0 ||
        span_equal(owner, engine_value_span(&client->token)))
        return;
    recall_work(&client->recall, self->now);
    client->is_done = recall_is_done(&client->recall);
    while (client->is_done && recall_pass_on(&client->recall, client->taken))
        check_replies(self, client);
    if (client->is_done && !client->recall.has_missed && !client->is_excused)
        REQUIRE(client->write_replies == count_writes(self, client->inbox.link));
}

/* --- the world -------------------------------------------------------------------------------- */

/* Only between calls: an answer from before the restore would be the operator's fault. */
static void back_up_or_restore(struct world *self)
{
    if (self->call_count > 0 || world_manifest(self).format == 0)
        return;
    if (self->backup.count == 0) {
        store_copy(&self->backup, &self->store);
        return;
    }
    store_copy(&self->store, &self->backup);
    store_free(&self->backup);
    for (size_t i = 0; i < self->client_count; i++) {
        self->clients[i].is_excused = true;
        self->clients[i].excused_bytes = self->clients[i].outbox.released;
    }
    self->truth.size = 0;
    update_truth(self);
    world_counts.restores++;
}

static void strike(struct world *self, struct process *process)
{
    uint64_t fault = wire_random_below(&self->random, 4);
    if (fault == 0)
        world_restart(process);
    else if (fault == 1 && process->client != NULL)
        role_take_death(process->role, self->now, "killed", false);
    else if (fault == 2)
        process->stopped_until =
            self->now + (wire_time)wire_random_below(&self->random, 4 * WORLD_LEASE);
    else if (fault == 3)
        store_delete(&self->store, engine_key(self->keys, ENGINE_OWNER, 0)); /* a clock jumps */
}

static void step_process(struct world *self, struct process *process)
{
    uint64_t step = process->client == NULL ? 0 : wire_random_below(&self->random, 8);
    if (step >= 5)
        step_redis(process);
    if (self->now < process->stopped_until)
        return;
    if (step == 1)
        relay(process);
    else if (step == 2)
        hear_redis(process);
    else if (step == 3)
        drain(process);
    else if (step == 4)
        step_link(process);
    if (process->asks_restore) {
        process->asks_restore = false;
        role_take_restore(process->role, !self->is_restoring);
    }
    role_work(process->role, self->now,
              (struct role_news){
                  .hears_owner = true, .has_clients = self->has_work, .is_full = self->is_full});
    REQUIRE(role_view(process->role)->status == 0 || self->may_fail);
}

static void step(struct world *self)
{
    self->now += (wire_time)wire_random_below(&self->random, 4 * WIRE_MS);
    if (one_in(self, 8))
        store_expire(&self->store, self->now);
    for (size_t i = 0; i < WORLD_PROCESSES; i++) {
        step_process(self, &self->processes[i]);
        if (self->has_faults && one_in(self, 2000))
            strike(self, &self->processes[i]);
    }
    if (self->call_count > 0 && one_in(self, 2))
        step_call(self);
    if (self->client_count > 0 && one_in(self, 4))
        step_recall(self, &self->clients[wire_random_below(&self->random, self->client_count)]);
    if (self->has_restores && one_in(self, 100))
        back_up_or_restore(self);
}

void world_run(struct world *self, unsigned steps)
{
    while (steps-- > 0)
        step(self);
}

struct process *world_await_owner(struct world *self)
{
    for (unsigned steps = 0; steps < STEPS_MAX; steps++) {
        for (size_t i = 0; i < WORLD_PROCESSES; i++)
            if (role_view(self->processes[i].role)->is_serving && holds_lease(&self->processes[i]))
                return &self->processes[i];
        step(self);
    }
    ck_abort_msg("no process serves");
    return NULL;
}

static bool is_tidy(struct world *self)
{
    const struct engine_manifest manifest = world_manifest(self);
    for (size_t i = 0; i < self->client_count; i++)
        if (self->clients[i].is_lost && !self->clients[i].is_done)
            return false;
    return manifest.kept_record == manifest.first_record &&
           (manifest.first_record == 0 ||
            pair_of(self, ENGINE_RECORD, manifest.first_record - 1).size == 0) &&
           store_count(&self->store, engine_key_prefix(self->keys, ENGINE_PIECE)) ==
               engine_piece_count(manifest.snapshot_bytes);
}

void world_heal(struct world *self)
{
    const uint64_t replies = world_counts.replies;
    unsigned steps = 0;
    self->has_faults = self->has_restores = false;
    self->faulty_call = 0;
    for (; world_counts.replies < replies + 20; step(self))
        REQUIRE(steps++ < STEPS_MAX);
    self->has_work = false;
    for (; !is_tidy(self); world_run(self, 100))
        REQUIRE((steps += 100) < STEPS_MAX);
    count_writes(self, 0);
}

struct world *world_new(uint64_t seed)
{
    static struct engine_keys *keys; /* for all worlds, which so find each salt once */
    struct world *self = wire_calloc(1, sizeof *self);
    keys = keys == NULL ? engine_keys_new(WORLD_NAME) : keys;
    self->random.state = seed;
    self->keys = keys;
    self->has_work = true;
    self->packs = seed % 8 == 4;
    self->folder_bytes = self->packs ? FOLDER_BYTES : UINT64_MAX;
    self->keep_bytes = ROLE_KEEP_BYTES;
    self->client_calls = (struct calls){.keys = keys, .submit = submit_of_client, .store = self};
    for (size_t i = 0; i < WORLD_PROCESSES; i++) {
        struct process *process = &self->processes[i];
        process->world = self;
        process->version = (struct engine_version){.major = 7};
        process->calls =
            (struct calls){.keys = keys, .submit = submit_of_process, .store = process};
        begin_process(process);
    }
    return self;
}

void world_free(struct world **self_p)
{
    struct world *self = *self_p;
    *self_p = NULL;
    for (size_t i = 0; i < WORLD_PROCESSES; i++) {
        stop(&self->processes[i]);
        role_free(&self->processes[i].role);
        calls_free(&self->processes[i].calls);
    }
    for (size_t i = 0; i < self->client_count; i++) {
        wire_writer_free(&self->clients[i].inbox.bytes);
        recall_free(&self->clients[i].recall);
    }
    while (self->call_count > 0)
        remove_call(self, self->calls);
    calls_free(&self->client_calls);
    store_free(&self->store);
    store_free(&self->backup);
    wire_writer_free(&self->truth);
    free(self);
}
