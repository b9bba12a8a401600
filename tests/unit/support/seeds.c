#include "tests/unit/support/seeds.h"

#include <assert.h>
#include <stdio.h>
#include "client/redis/base/resp.h"
#include "smr/applier/image.h"
#include "smr/applier/session.h"
#include "tests/unit/support/moves.h"
#include "tests/unit/support/plans.h"
#include "wire/log/batch.h"
#include "wire/kv/check.h"
#include "wire/kv/snapshot.h"
#include "wire/kv/turn.h"
#include "wire/log/entry.h"
#include "wire/log/feature.h"
#include "wire/base/figures.h"
#include "wire/kv/fill.h"
#include "wire/base/hash.h"
#include "wire/log/journal.h"
#include "wire/kv/kv.h"
#include "wire/kv/lifecycle.h"
#include "wire/cluster/map.h"
#include "wire/cluster/seat.h"
#include "wire/kv/watch.h"
#include "wire/net/zmtp.h"

enum {
    SEED_TEXT_MAX = 40 /* bytes of keys and values: short, so that all of a seed can be mutated */
};

/* --- messages -------------------------------------------------------------------------------- */

#define random_u8(random) (uint8_t) random_value(random, UINT8_MAX)
#define random_u64(random) random_value(random, UINT64_MAX)
#define random_slot(random) random_value(random, UINT64_MAX / 2)
#define random_replica(random) (wire_replica) random_value(random, UINT8_MAX)
#define random_extra(random) (uint8_t)(1 + wire_random_below(random, WIRE_READER_COMPARISON))
#define random_flag(random) (wire_random_below(random, 2) == 1)

static struct wire_ballot random_ballot(struct wire_random *random)
{
    struct wire_ballot ballot = {.round = random_value(random, UINT64_MAX / 2)};
    ballot.replica = random_replica(random);
    return ballot;
}

static struct wire_birth random_birth(struct wire_random *random)
{
    struct wire_birth birth = {.generation = (uint32_t)random_value(random, UINT32_MAX)};
    birth.nonce = random_u64(random);
    return birth;
}

static struct wire_births random_births(struct wire_random *random)
{
    struct wire_births births;
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        wire_births_set(&births, i, random_birth(random));
    return births;
}

static struct wire_client random_client(struct wire_random *random)
{
    struct wire_client client = {.salt = wire_random_next(random)};
    client.size = (uint8_t)wire_random_below(random, WIRE_CLIENT_ID_BYTES_MAX + 1);
    client.right = (uint8_t)wire_random_below(random, 4);
    client.is_held_back = client.salt & 1;
    client.is_read = client.salt & 2;
    memset(client.bytes, 'i', client.size);
    memset(client.prefix, 'p', wire_random_below(random, WIRE_PREFIX_BYTES));
    return client;
}

static struct wire_generations random_generations(struct wire_random *random)
{
    struct wire_generations births;
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        births.of[i] = (uint32_t)random_value(random, UINT32_MAX);
    return births;
}

#define F(kind, field) body.field = random_##kind(random);
static struct wire_request_body random_request(struct wire_random *random)
{
    struct wire_request_body body = {0};
    WIRE_REQUEST_FIELDS(F)
    return body;
}

static struct wire_reply_body random_reply(struct wire_random *random)
{
    struct wire_reply_body body = {0};
    WIRE_REPLY_FIELDS(F)
    return body;
}
#undef F

static struct wire_sender random_sender(struct wire_random *random)
{
    struct wire_sender sender = {.cluster = random_u64(random)};
    sender.group = (uint32_t)random_value(random, UINT32_MAX);
    sender.role = (enum wire_role)wire_random_below(random, WIRE_ROLE_COUNT);
    sender.replica = random_replica(random);
    sender.birth = random_birth(random);
    sender.start = random_u64(random);
    return sender;
}

struct wire_message seed_message_of(struct wire_random *random, enum wire_type type)
{
    struct wire_message message = {.type = type, .sender = random_sender(random)};
    switch (type) {
#define M(NAME, name, payload)                                                                     \
    case WIRE_MESSAGE_##NAME: {                                                                    \
        struct wire_##name##_body *body = &message.name;                                           \
        (void)body;                                                                                \
        WIRE_##NAME##_FIELDS(F) break;                                                             \
    }
#define F(kind, field) body->field = random_##kind(random);
        WIRE_MESSAGES(M)
#undef M
#undef F
    default:
        break;
    }
    return message;
}

void seed_message(struct wire_random *random, struct wire_writer *out)
{
    enum wire_type type = (enum wire_type)(1 + wire_random_below(random, WIRE_MESSAGE_END - 1));
    struct wire_message message = seed_message_of(random, type);
    wire_message_encode(&message, out);
}

/* --- the log --------------------------------------------------------------------------------- */

static struct buf *random_command(struct wire_random *random)
{
    uint8_t text[SEED_TEXT_MAX];
    struct wire_writer out = {0};
    struct wire_command command = {
        .kind = (enum wire_call_kind)wire_random_below(random, WIRE_CALL_KINDS),
        .tag = random_u64(random),
        .session = random_u64(random),
        .number = random_slot(random),
        .lowest = random_slot(random),
    };
    if (command.kind == WIRE_CALL_USE)
        command.number &= WIRE_FEATURES_KNOWN;
    command.body = random_text(random, text, wire_random_below(random, sizeof text));
    wire_command_encode(&command, &out);
    struct buf *entry = wire_writer_take(&out);
    wire_writer_free(&out);
    return entry;
}

struct buf *seed_batch_of(struct wire_random *random)
{
    struct buf *entries[3];
    uint32_t count = (uint32_t)wire_random_below(random, 4);
    struct wire_batch head = {.elapsed_ms = random_u64(random)};
    head.origin = random_replica(random);
    head.origin_start = random_u64(random);
    head.author = wire_random_below(random, 2) * random_u64(random);
    head.depth = (uint32_t)wire_random_below(random, head.author == 0 ? 1 : WIRE_QUEPAXA_SLOTS);
    for (uint32_t i = 0; i < count; i++)
        entries[i] = random_command(random);
    struct buf *batch = wire_batch_build(&head, entries, count);
    for (uint32_t i = 0; i < count; i++)
        buf_unref(&entries[i]);
    return batch;
}

void seed_batch(struct wire_random *random, struct wire_writer *out)
{
    struct buf *batch = seed_batch_of(random);
    wire_write_raw(out, buf_span(batch));
    buf_unref(&batch);
}

void seed_entries(struct wire_random *random, struct wire_writer *out)
{
    wire_slot slot = wire_random_below(random, 1000);
    for (uint64_t left = 1 + wire_random_below(random, 3); left > 0; left--) {
        struct buf *batch = seed_batch_of(random);
        struct wire_entry entry = {.slot = slot, .batch = buf_span(batch)};
        entry.ballot = random_ballot(random);
        entry.ballot.round |= 1;
        entry.chosen = random_flag(random);
        wire_entry_encode(&entry, out);
        buf_unref(&batch);
        slot += 1 + wire_random_below(random, 3);
    }
}

void seed_slot_record(struct wire_random *random, struct wire_writer *out)
{
    uint8_t prefix[WIRE_SLOT_RECORD_PREFIX];
    struct buf *batch = seed_batch_of(random);
    struct wire_slot_record record = {.slot = random_slot(random), .batch = buf_span(batch)};
    record.ballot = random_ballot(random);
    record.learned = random_flag(random);
    wire_slot_record_encode(&record, prefix);
    wire_write_raw(out, span_of(prefix, sizeof prefix));
    wire_write_raw(out, buf_span(batch));
    buf_unref(&batch);
}

/* One commit. */
void seed_journal(struct wire_random *random, struct wire_writer *out)
{
    size_t begin = wire_journal_begin(out);
    struct wire_hard_state state = seed_hard_state_of(random);
    if (random_flag(random))
        wire_hard_state_encode(&state, out);
    size_t state_size = out->size - begin - WIRE_JOURNAL_HEAD;
    for (uint64_t left = wire_random_below(random, 4); left > 0; left--)
        seed_slot_record(random, out);
    wire_journal_end(out, begin, wire_random_next(random), random_slot(random), state_size);
}

void seed_mark(struct wire_random *random, struct wire_writer *out)
{
    struct wire_mark mark = {.mark = wire_random_next(random), .begin = 5000, .slots = 7};
    mark.sum = wire_random_next(random);
    wire_mark_encode(&mark, out);
}

/* As the older programs wrote it: [format][checksum][msgpack], like all small records. */
void seed_mark_3(struct wire_random *random, struct wire_writer *out)
{
    static const uint8_t room[9] = {WIRE_RECORD_FORMAT_BEFORE};
    size_t begin = out->size;
    wire_write_raw(out, span_of(room, sizeof room));
    wire_write_uint(out, wire_random_next(random));
    wire_write_uint(out, 1);
    wire_write_uint(out, 5000);
    struct span body = span_of(out->data + begin + sizeof room, out->size - begin - sizeof room);
    wire_put_u64(out->data + begin + 1, wire_hash(body));
}

void seed_head(struct wire_random *random, struct wire_writer *out)
{
    struct wire_journal_head head = {.bytes = 1 << 20, .start = 3};
    head.marks[0] = head.marks[1] = wire_random_next(random);
    wire_journal_head_encode(&head, out);
}

struct wire_hard_state seed_hard_state_of(struct wire_random *random)
{
    struct wire_hard_state state = {.promised = random_ballot(random)};
    state.chosen = random_slot(random);
    state.cut = random_slot(random);
    state.admitted = random_flag(random);
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        state.births[i] = random_birth(random);
    return state;
}

void seed_hard_state(struct wire_random *random, struct wire_writer *out)
{
    struct wire_hard_state state = seed_hard_state_of(random);
    wire_hard_state_encode(&state, out);
}

struct wire_identity seed_identity_of(struct wire_random *random)
{
    struct wire_identity identity = {.cluster = random_u64(random)};
    identity.topology = random_u64(random);
    identity.group = (uint32_t)random_value(random, UINT32_MAX);
    identity.replica = random_replica(random);
    identity.replica_count = random_u8(random);
    identity.partitions = (uint32_t)random_value(random, WIRE_PARTITION_COUNT_MAX);
    identity.birth = random_birth(random);
    identity.start = random_slot(random);
    identity.protocol = (enum wire_protocol)wire_random_below(random, WIRE_PROTOCOLS);
    return identity;
}

void seed_identity(struct wire_random *random, struct wire_writer *out)
{
    struct wire_identity identity = seed_identity_of(random);
    wire_identity_encode(&identity, out);
}

/* --- key-value calls ------------------------------------------------------------------------- */

static struct span short_text(struct wire_random *random, uint8_t text[SEED_TEXT_MAX])
{
    return random_text(random, text, 1 + wire_random_below(random, SEED_TEXT_MAX));
}

/* No key is changed twice: it is the index of its effect. */
void seed_check(struct wire_random *random, struct wire_writer *out)
{
    uint8_t text[SEED_TEXT_MAX];
    struct wire_check check = {.guard_count = wire_random_below(random, 3),
                               .effect_count = 1 + wire_random_below(random, 3)};
    struct span value = short_text(random, text);
    for (size_t i = 0; i < check.guard_count; i++)
        check.guards[i] = (struct wire_guard){.kind = (enum wire_guard_kind)wire_random_below(random, WIRE_GUARD_RANGE),
                                              .key = value,
                                              .version = random_u64(random),
                                              .value = value};
    for (size_t i = 0; i < check.effect_count; i++)
        check.effects[i] =
            (struct wire_effect){.kind = (enum wire_effect_kind)wire_random_below(random, WIRE_EFFECT_SCAN),
                                 .key = span_of(&"abc"[i], 1),
                                 .value = value,
                                 .amount = (int64_t)random_u64(random),
                                 .life = wire_random_below(random, 2) * 1000};
    wire_check_encode(&check, out);
}

void seed_checked(struct wire_random *random, struct wire_writer *out)
{
    uint8_t text[SEED_TEXT_MAX];
    size_t items = wire_random_below(random, 4);
    wire_checked_begin(out, (enum wire_check_outcome)wire_random_below(random, WIRE_CHECK_OUTCOMES),
                       wire_random_below(random, WIRE_SMALL_CHECK_KEYS_MAX), items);
    for (size_t i = 0; i < items; i++) {
        struct wire_item item = {.found = random_flag(random),
                                 .version = random_u64(random),
                                 .has_value = random_flag(random),
                                 .value = short_text(random, text)};
        wire_checked_add(out, &item);
    }
}

static void seed_kv_check(struct wire_random *random, struct wire_writer *out)
{
    struct wire_writer body = {0};
    struct wire_check check;
    seed_check(random, &body);
    enum wire_error error = wire_check_decode(wire_writer_span(&body), &check);
    assert(error == WIRE_OK);
    (void)error;
    struct wire_kv_call call = {.op = wire_check_changes(&check) ? WIRE_KV_CHECK : WIRE_KV_LOOK,
                                .value = wire_writer_span(&body)};
    wire_kv_call_encode(&call, out);
    wire_writer_free(&body);
}

static void seed_kv_sweep(struct wire_random *random, struct wire_writer *out)
{
    uint8_t key[SEED_TEXT_MAX];
    struct wire_writer keys = {0};
    for (uint64_t left = wire_random_below(random, 4); left > 0; left--)
        wire_write_bin(&keys, short_text(random, key));
    struct wire_kv_call call = {.op = WIRE_KV_SWEEP, .value = wire_writer_span(&keys)};
    wire_kv_call_encode(&call, out);
    wire_writer_free(&keys);
}

static void seed_kv_fill(struct wire_random *random, struct wire_writer *out)
{
    uint8_t key[SEED_TEXT_MAX], value[SEED_TEXT_MAX];
    struct wire_writer pairs = {0}, body = {0};
    for (uint64_t left = wire_random_below(random, 4); left > 0; left--) {
        struct wire_fill_pair pair = {.key = short_text(random, key), .value = short_text(random, value)};
        pair.version = wire_random_next(random);
        pair.life = wire_random_below(random, 1000);
        wire_fill_add(&pair, &pairs);
    }
    struct wire_fill fill = {.id = 1 + wire_random_below(random, 9), .pairs = wire_writer_span(&pairs)};
    fill.floor = wire_random_below(random, 2 * WIRE_ERA_MAX);
    fill.last = random_flag(random);
    wire_fill_encode(&fill, &body);
    struct wire_kv_call call = {.op = WIRE_KV_FILL, .value = wire_writer_span(&body)};
    wire_kv_call_encode(&call, out);
    wire_writer_free(&pairs);
    wire_writer_free(&body);
}

static struct wire_deal random_deal(struct wire_random *random)
{
    struct wire_deal deal = {.home = (uint32_t)wire_random_below(random, WIRE_PARTITION_COUNT_MAX)};
    deal.reign = 1 + wire_random_below(random, UINT64_MAX);
    deal.number = random_u64(random);
    return deal;
}

static struct wire_partitions random_partitions(struct wire_random *random)
{
    struct wire_partitions partitions = {0};
    for (int i = 0; i < 3; i++)
        wire_partitions_add(&partitions, (uint32_t)wire_random_below(random, WIRE_PARTITION_COUNT_MAX));
    return partitions;
}

/* Own guards and effects alone. */
static void seed_decide(struct wire_random *random, struct span part, struct wire_writer *out)
{
    static const uint8_t own[WIRE_SMALL_CHECK_KEYS_MAX] = {1, 1, 1, 1};
    struct wire_check check;
    struct wire_deal deal = random_deal(random);
    wire_check_decode(part, &check);
    struct wire_decide decide = {.reign = deal.reign, .number = deal.number, .part = part};
    decide.partitions = random_partitions(random);
    decide.outcome = (enum wire_check_outcome)wire_random_below(random, WIRE_CHECK_OUTCOMES);
    decide.guards = span_of(own, check.guard_count);
    decide.effects = span_of(own, check.effect_count);
    wire_decide_encode(&decide, out);
}

static void seed_kv_deal(struct wire_random *random, enum wire_kv_op op, struct wire_writer *out)
{
    struct wire_writer part = {0}, body = {0};
    struct wire_deal deal = random_deal(random);
    seed_check(random, &part);
    struct wire_try try = {.deal = deal, .patient = random_flag(random), .part = wire_writer_span(&part)};
    if (op == WIRE_KV_TRY)
        wire_try_encode(&try, &body);
    else if (op == WIRE_KV_DECIDE)
        seed_decide(random, try.part, &body);
    else if (op == WIRE_KV_END)
        wire_end_encode(&deal, try.patient, &body);
    else if (op == WIRE_KV_BEGIN)
        wire_begin_encode(deal.reign, &body);
    else if (op == WIRE_KV_FORGET)
        wire_forget_encode(&deal, 1, &body);
    else if (op == WIRE_KV_WITHDRAW)
        wire_withdrawal_encode(&(struct wire_withdrawal){2, {deal.reign, deal.number}}, &body);
    else if (op == WIRE_KV_FENCE)
        wire_fences_write(&(struct wire_fences){.below = {1, 0, (wire_incarnation)deal.number}}, &body);
    else if (op == WIRE_KV_HOW)
        wire_how_encode(deal.reign, deal.number, &body);
    struct wire_kv_call call = {.op = op, .value = wire_writer_span(&body)};
    wire_kv_call_encode(&call, out);
    wire_writer_free(&part);
    wire_writer_free(&body);
}

void seed_tried(struct wire_random *random, struct wire_writer *out)
{
    enum wire_tried said = (enum wire_tried)wire_random_below(random, WIRE_TRIED_COUNT);
    struct wire_writer checked = {0};
    if (said != WIRE_TRIED_BUSY) {
        wire_checked_begin(&checked, said == WIRE_TRIED_YES ? WIRE_CHECK_HELD : WIRE_CHECK_NOT_HELD, 0, 1);
        wire_checked_add(&checked, &(struct wire_item){.found = true, .version = random_u64(random)});
    }
    wire_tried_encode(said, wire_writer_span(&checked), (struct wire_dependencies){0}, out);
    wire_writer_free(&checked);
}

void seed_deals(struct wire_random *random, struct wire_writer *out)
{
    size_t open = wire_random_below(random, 3), kept = wire_random_below(random, 3);
    wire_deals_begin(out, random_u64(random), open, kept);
    for (size_t i = 0; i < open + kept; i++) {
        struct wire_known_deal deal = {.deal = random_deal(random), .age_ms = random_u64(random)};
        deal.partitions = random_partitions(random);
        wire_deals_add(out, &deal);
    }
}

static void encode_question(struct wire_random *random, struct wire_writer *out)
{
    uint8_t key[SEED_TEXT_MAX];
    struct wire_question question = {.topic.key = short_text(random, key)};
    question.topic.is_prefix = random_flag(random);
    question.keys_only = random_flag(random);
    question.share = wire_random_below(random, 2);
    question.mode = (enum wire_watch_mode)wire_random_below(random, WIRE_WATCH_MODES);
    question.progress.place.position = random_u64(random) | 1;
    question.progress.place.hash = random_u64(random);
    question.progress.listed = random_flag(random);
    if (!question.progress.listed)
        question.progress.cursor = question.topic.key;
    wire_question_encode(&question, out);
}

void seed_question(struct wire_random *random, struct wire_writer *out)
{
    struct wire_writer whole = {0};
    struct wire_kv_call call = {0};
    encode_question(random, &whole);
    wire_kv_call_decode(wire_writer_span(&whole), &call);
    wire_write_raw(out, call.value);
    wire_writer_free(&whole);
}

void seed_news(struct wire_random *random, struct wire_writer *out)
{
    uint8_t key[SEED_TEXT_MAX];
    uint8_t value[SEED_TEXT_MAX];
    struct wire_progress progress = {.place.position = random_u64(random) | 1, .listed = random_flag(random)};
    for (uint64_t left = wire_random_below(random, 4); left > 0; left--) {
        struct wire_event event = {.kind = (enum wire_event_kind)wire_random_below(random, WIRE_EVENT_KINDS)};
        event.key = short_text(random, key);
        event.value = short_text(random, value);
        event.version = event.behind.position = random_u64(random);
        wire_event_add(&event, out);
    }
    wire_news_end(progress.listed ? WIRE_WATCH_CURRENT : WIRE_WATCH_MORE, &progress, out);
}

static void seed_kv_local(struct wire_random *random, enum wire_kv_op op, struct wire_writer *out)
{
    uint8_t text[SEED_TEXT_MAX];
    struct wire_writer views = {0}, look = {0}, body = {0};
    const struct span key = short_text(random, text);
    wire_view_write(&(struct wire_view){.undo_id = random_u64(random)}, &views);
    wire_check_encode(&(struct wire_check){.effect_count = 1, .effects = {{.key = key}}}, &look);
    const struct wire_read read = {(enum wire_read_mode)wire_random_below(random, WIRE_READ_MODES - (op == WIRE_KV_READ)),
                                   wire_writer_span(&views), wire_writer_span(&look), .renews = key.size % 2 == 0};
    if (op == WIRE_KV_TURN)
        wire_turn_encode(&(struct wire_turn){key, random_u64(random), wire_random_below(random, 2)}, &body);
    else
        wire_read_encode(&read, &body);
    wire_kv_call_encode(&(struct wire_kv_call){.op = op, .value = wire_writer_span(&body)}, out);
    wire_writer_free(&views);
    wire_writer_free(&look);
    wire_writer_free(&body);
}

void seed_kv_call(struct wire_random *random, struct wire_writer *out)
{
    uint8_t key[SEED_TEXT_MAX];
    uint8_t value[SEED_TEXT_MAX];
    struct wire_kv_call call = {.op = (enum wire_kv_op)wire_random_below(random, WIRE_KV_OPS)};
    if (wire_kv_is_local(call.op)) {
        seed_kv_local(random, call.op, out);
        return;
    }
    if (wire_kv_is_check(call.op)) {
        seed_kv_check(random, out);
        return;
    }
    if (wire_kv_is_of_deals(call.op)) {
        seed_kv_deal(random, call.op, out);
        return;
    }
    if (wire_kv_is_of_moves(call.op)) {
        seed_kv_move(random, call.op, out);
        return;
    }
    if (call.op == WIRE_KV_SWEEP) {
        seed_kv_sweep(random, out);
        return;
    }
    if (call.op == WIRE_KV_WATCH) {
        encode_question(random, out);
        return;
    }
    if (call.op == WIRE_KV_FILL) {
        seed_kv_fill(random, out);
        return;
    }
    call.key = short_text(random, key);
    call.value = short_text(random, value);
    call.after = random_flag(random);
    call.share = wire_random_below(random, 2);
    wire_kv_call_encode(&call, out);
}

void seed_kv_answer(struct wire_random *random, struct wire_writer *out)
{
    uint8_t value[SEED_TEXT_MAX];
    enum wire_kv_op op = (enum wire_kv_op)wire_random_below(random, WIRE_KV_SCAN);
    struct wire_kv_answer answer = {.found = random_flag(random)};
    answer.value = short_text(random, value);
    wire_kv_answer_encode(op, &answer, out);
}

void seed_kv_page(struct wire_random *random, struct wire_writer *out)
{
    uint8_t key[SEED_TEXT_MAX];
    uint8_t value[SEED_TEXT_MAX];
    uint32_t pairs = (uint32_t)wire_random_below(random, 4);
    wire_kv_page_begin(out, random_flag(random), pairs);
    for (uint32_t i = 0; i < pairs; i++)
        wire_kv_page_add(out, short_text(random, key), short_text(random, value));
}

/* --- the cluster map ------------------------------------------------------------------------- */

static void random_map(struct wire_random *random, struct wire_map *map)
{
    map->cluster = random_u64(random) | 1;
    map->server_rf = (uint8_t)(1 + 2 * wire_random_below(random, 3));
    map->server_count = map->server_rf * (uint32_t)(1 + wire_random_below(random, 2));
    map->servers = wire_calloc(map->server_count, sizeof *map->servers);
    for (uint32_t i = 0; i < map->server_count; i++) {
        struct wire_map_server *server = &map->servers[i];
        snprintf(server->address, sizeof server->address, "10.0.0.%u:%u", (unsigned)i,
                 (unsigned)(1 + wire_random_below(random, UINT16_MAX)));
        server->birth = random_birth(random);
    }
}

void seed_map_call(struct wire_random *random, struct wire_writer *out)
{
    struct wire_map_call call = {.op = (enum wire_map_op)wire_random_below(random, WIRE_MAP_OPS)};
    if (call.op == WIRE_MAP_FOUND)
        random_map(random, &call.map);
    call.cluster = random_u64(random);
    call.partition = (uint32_t)random_value(random, UINT32_MAX);
    call.replica = random_replica(random);
    call.birth = random_birth(random);
    call.birth.generation |= 1;
    wire_map_call_encode(&call, out);
    wire_map_call_free(&call);
}

void seed_map_answer(struct wire_random *random, struct wire_writer *out)
{
    struct wire_map map = {0};
    enum wire_map_verdict verdict =
        (enum wire_map_verdict)wire_random_below(random, WIRE_MAP_VERDICTS);
    if (verdict != WIRE_MAP_NOT_FOUNDED)
        random_map(random, &map);
    wire_map_answer_encode(verdict, &map, out);
    wire_map_free(&map);
}

static struct wire_seat random_seat(struct wire_random *random, uint32_t group)
{
    struct wire_seat seat = {.group = group, .number = (uint32_t)random_value(random, UINT32_MAX)};
    seat.replica = (wire_replica)wire_random_below(random, WIRE_REPLICA_COUNT_MAX);
    snprintf(seat.api, sizeof seat.api, "10.0.0.1:%u", (unsigned)(1 + wire_random_below(random, UINT16_MAX)));
    if (random_flag(random))
        snprintf(seat.p2p, sizeof seat.p2p, "node-%u:7", (unsigned)group);
    return seat;
}

void seed_seat_call(struct wire_random *random, struct wire_writer *out)
{
    struct wire_seat_call call = {.op = random_flag(random) ? WIRE_SEAT_MOVE : WIRE_SEAT_LIST};
    call.seat = random_seat(random, (uint32_t)random_value(random, UINT32_MAX));
    wire_seat_call_encode(&call, out);
}

void seed_seat_answer(struct wire_random *random, struct wire_writer *out)
{
    struct wire_seats seats = {0};
    for (uint32_t left = (uint32_t)wire_random_below(random, 4); left > 0; left--) {
        struct wire_seat seat = random_seat(random, left);
        wire_seats_put(&seats, &seat);
    }
    wire_seat_answer_encode((enum wire_seat_verdict)wire_random_below(random, WIRE_SEAT_VERDICTS), &seats, out);
    wire_seats_free(&seats);
}

/* --- figures --------------------------------------------------------------------------------- */

void seed_figures(struct wire_random *random, struct wire_writer *out)
{
    for (uint64_t left = wire_random_below(random, 4); left > 0; left--) {
        if (random_flag(random))
            wire_figure_number(out, "log.commit_us_p99", random_u64(random));
        else
            wire_figure_text(out, "replica.role", "leading");
    }
}

/* --- checkpoints ----------------------------------------------------------------------------- */

static void apply_call(struct wire_random *random, struct smr_sessions *table, uint64_t id,
                       uint64_t number)
{
    uint8_t text[SEED_TEXT_MAX];
    struct smr_counters counters = {0};
    struct smr_answer answer;
    uint64_t lowest = number - wire_random_below(random, number < 20 ? number : 20);
    if (smr_sessions_judge(table, id, number, lowest, 1000, &answer) != SMR_CALL_FRESH)
        return;
    answer = (struct smr_answer){.status = WIRE_STATUS_OK};
    if (random_flag(random))
        answer.body = buf_copy(short_text(random, text));
    smr_sessions_remember(table, id, number, answer, false, &counters);
    buf_unref(&answer.body);
}

void seed_sessions(struct wire_random *random, struct wire_writer *out)
{
    struct smr_sessions *table = smr_sessions_new();
    struct smr_counters counters = {0};
    uint64_t sessions = 1 + wire_random_below(random, 3);
    for (uint64_t id = 1; id <= sessions; id++)
        smr_sessions_open(table, id << 20, id, &counters);
    for (uint64_t left = wire_random_below(random, 6); left > 0; left--)
        apply_call(random, table, (1 + wire_random_below(random, sessions)) << 20,
                   1 + wire_random_below(random, 40));
    smr_sessions_encode(table, out);
    smr_sessions_free(table);
}

void seed_image(struct wire_random *random, struct wire_writer *out)
{
    uint8_t sessions[SEED_TEXT_MAX];
    uint8_t part[SEED_TEXT_MAX];
    struct smr_image image = {.applied = random_slot(random), .log_time_ms = random_u64(random)};
    image.cluster = random_u64(random);
    image.group = (uint32_t)random_value(random, UINT32_MAX);
    image.sessions = short_text(random, sessions);
    image.part = short_text(random, part);
    image.last.author = wire_random_below(random, 2) * random_u64(random);
    image.last.batches = image.last.author == 0 ? 0 : WIRE_QUEPAXA_SLOTS;
    smr_image_encode(&image, out);
}

/* --- ZeroMQ's wire protocol ------------------------------------------------------------------ */

static void write_ping(struct wire_writer *out)
{
    static const char ping[] = "\4\10\4PING\0\1x";
    wire_write_raw(out, span_of(ping, sizeof ping - 1));
}

/* A request, now and then with a PING between its frames. */
static void write_request(struct wire_random *random, struct wire_writer *out)
{
    uint8_t text[SEED_TEXT_MAX];
    struct wire_writer whole = {0}, room = {0};
    struct wire_message message = {.type = WIRE_MESSAGE_REQUEST,
                                   .payload = buf_copy(short_text(random, text))};
    zmtp_write_message(&message, &room, &whole);
    size_t head = 2 + (size_t)whole.data[1];
    wire_write_raw(out, span_of(whole.data, head));
    if (random_flag(random))
        write_ping(out);
    wire_write_raw(out, span_of(whole.data + head, whole.size - head));
    wire_message_clear(&message);
    wire_writer_free(&whole);
    wire_writer_free(&room);
}

void seed_zmtp(struct wire_random *random, struct wire_writer *out)
{
    uint8_t pick = (uint8_t)wire_random_next(random);
    wire_write_raw(out, span_of(&pick, 1));
    zmtp_write_hello((pick & 1) != 0 ? ZMTP_DEALER : ZMTP_ROUTER, out);
    if (random_flag(random))
        write_ping(out);
    write_request(random, out);
}

/* --- the protocol of Redis ------------------------------------------------------------------- */

void seed_resp(struct wire_random *random, struct wire_writer *out)
{
    uint8_t pick = (uint8_t)wire_random_next(random);
    uint8_t text[SEED_TEXT_MAX];
    const struct resp_answer answer = {.out = out}; /* a list of strings is a command */
    uint64_t words = 1 + wire_random_below(random, 4);
    wire_write_raw(out, span_of(&pick, 1));
    if (random_flag(random))
        wire_write_raw(out, span_text("SET fruit apple\r\n"));
    resp_write_array(&answer, (size_t)words);
    for (uint64_t i = 0; i < words; i++)
        resp_write_string(&answer, short_text(random, text));
}
