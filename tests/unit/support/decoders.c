#include "tests/unit/support/decoders.h"

#include <assert.h>
#include <stdlib.h>
#include "client/redis/base/resp.h"
#include "smr/applier/image.h"
#include "smr/applier/session.h"
#include "tests/unit/support/moves.h"
#include "tests/unit/support/seeds.h"
#include "tests/unit/support/notes.h"
#include "tests/unit/support/access.h"
#include "tests/unit/support/plans.h"
#include "tests/unit/support/print.h"
#include "tests/unit/support/restores.h"
#include "tests/unit/support/shapes.h"
#include "wire/log/batch.h"
#include "wire/kv/check.h"
#include "wire/kv/deal.h"
#include "wire/log/entry.h"
#include "wire/base/figures.h"
#include "wire/base/hash.h"
#include "wire/log/journal.h"
#include "wire/kv/kv.h"
#include "wire/cluster/map.h"
#include "wire/cluster/seat.h"
#include "wire/kv/watch.h"
#include "wire/net/zmtp.h"

/* What the decoders hand out is summed up here, so that every byte of it is read. */
static volatile uint64_t seen;

static void touch(struct span bytes)
{
    for (size_t i = 0; i < bytes.size; i++)
        seen += bytes.data[i];
}

/* --- messages -------------------------------------------------------------------------------- */

static enum wire_error run_message(struct span input)
{
    struct wire_message message;
    struct wire_message again;
    char text[256];
    if (wire_message_decode(input, &message) != WIRE_OK)
        return WIRE_MALFORMED;
    assert(message.payload == NULL && message.client.size == 0);
    struct wire_writer out = {0};
    wire_message_encode(&message, &out);
    enum wire_error error = wire_message_decode(wire_writer_span(&out), &again);
    assert(error == WIRE_OK && again.type == message.type);
    touch(span_text(wire_message_print(&message, text, sizeof text)));
    wire_writer_free(&out);
    return WIRE_OK;
}

/* --- the log --------------------------------------------------------------------------------- */

static void read_batch(struct span input)
{
    struct wire_batch batch = wire_batch_open(input);
    struct wire_command command;
    uint32_t count = 0;
    while (wire_batch_next(&batch, &command)) {
        touch(command.body);
        count++;
    }
    assert(count == batch.count && count <= WIRE_BATCH_COMMANDS_MAX);
}

static enum wire_error run_batch(struct span input)
{
    enum wire_error error = wire_batch_check(input);
    if (error == WIRE_OK)
        read_batch(input);
    return error;
}

static enum wire_error run_entries(struct span input)
{
    enum wire_error error = wire_entries_check(input, 0);
    struct wire_reader in = wire_reader_of(input);
    struct wire_entry entry;
    wire_slot last = 0;
    while (wire_entry_next(&in, &entry)) {
        read_batch(entry.batch);
        last = entry.slot;
    }
    assert(error != WIRE_OK || wire_read_end(&in) == WIRE_OK);
    assert(input.size == 0 || wire_entries_check(input, last + 1) == WIRE_MALFORMED);
    return error;
}

static enum wire_error run_slot_record(struct span input)
{
    wire_slot slot = input.size < 16 ? 1 : wire_get_u64(input.data + 8);
    struct wire_slot_record record;
    uint8_t prefix[WIRE_SLOT_RECORD_PREFIX];
    size_t size;
    assert(wire_slot_record_decode(input, slot + 1, &record) == WIRE_DAMAGED);
    if (wire_slot_record_find(input, &record, &size) == WIRE_OK) {
        assert(size <= input.size && record.slot == slot);
        read_batch(record.batch);
    }
    enum wire_error error = wire_slot_record_decode(input, slot, &record);
    if (error != WIRE_OK)
        return error;
    assert(record.slot == slot);
    read_batch(record.batch);
    wire_slot_record_encode(&record, prefix);
    return WIRE_OK;
}

static enum wire_error run_mark(struct span input)
{
    struct wire_mark mark, again;
    enum wire_error error = wire_mark_decode(input, &mark);
    if (error != WIRE_OK)
        return error;
    struct wire_writer out = {0};
    wire_mark_encode(&mark, &out);
    assert(wire_mark_decode(wire_writer_span(&out), &again) == WIRE_OK && again.mark == mark.mark &&
           again.begin == mark.begin && again.slots == mark.slots && again.sum == mark.sum);
    wire_writer_free(&out);
    return WIRE_OK;
}

static enum wire_error run_head(struct span input)
{
    struct wire_journal_head head, again;
    enum wire_error error = wire_journal_head_decode(input, &head);
    if (error != WIRE_OK)
        return error;
    struct wire_writer out = {0};
    wire_journal_head_encode(&head, &out);
    assert(wire_journal_head_decode(wire_writer_span(&out), &again) == WIRE_OK &&
           again.marks[0] == head.marks[0] && again.marks[1] == head.marks[1] &&
           again.bytes == head.bytes && again.start == head.start);
    wire_writer_free(&out);
    return WIRE_OK;
}

/* What format 3 had. */
static enum wire_error run_mark_3(struct span input)
{
    struct wire_mark_3 mark;
    struct wire_place_3 place;
    wire_place_3_decode(input, &place);
    return wire_mark_3_decode(input, &mark);
}

/* The input says its own mark. lap_bytes: 0 for format 3. */
static enum wire_error run_commits(struct span input, uint64_t lap_bytes)
{
    struct wire_journal journal = {.bytes = input,
                                   .mark = input.size < 8 ? 0 : wire_get_u64(input.data),
                                   .lap_bytes = lap_bytes};
    struct wire_journal_commit commit;
    struct wire_slot_record record;
    enum wire_error error = WIRE_NOT_FOUND;
    while (journal.bytes.size > 0 && (error = wire_journal_next(&journal, &commit)) == WIRE_OK) {
        while (wire_journal_next_slot(&commit.slots, &record)) {
            if (commit.damaged)
                touch(record.batch);
            else
                read_batch(record.batch);
        }
        assert(commit.slots.size == 0);
    }
    return error;
}

static enum wire_error run_journal(struct span input)
{
    enum wire_error error = run_commits(input, 0), ring = run_commits(input, 1 << 20);
    return ring == WIRE_OK ? error : ring;
}

static enum wire_error run_hard_state(struct span input)
{
    struct wire_hard_state state;
    enum wire_error error = wire_hard_state_decode(input, &state);
    if (error != WIRE_OK)
        return error;
    struct wire_writer out = {0};
    wire_hard_state_encode(&state, &out);
    assert(wire_hard_state_decode(wire_writer_span(&out), &state) == WIRE_OK);
    wire_writer_free(&out);
    return WIRE_OK;
}

static enum wire_error run_identity(struct span input)
{
    struct wire_identity identity;
    enum wire_error error = wire_identity_decode(input, &identity);
    if (error != WIRE_OK)
        return error;
    struct wire_writer out = {0};
    wire_identity_encode(&identity, &out);
    assert(wire_identity_decode(wire_writer_span(&out), &identity) == WIRE_OK);
    wire_writer_free(&out);
    return WIRE_OK;
}

/* --- key-value calls ------------------------------------------------------------------------- */

static enum wire_error run_kv_call(struct span input)
{
    struct wire_kv_call call;
    struct wire_kv_call again;
    if (wire_kv_call_decode(input, &call) != WIRE_OK)
        return WIRE_MALFORMED;
    assert(call.op >= WIRE_KV_SWEEP || wire_kv_key_ok(call.key));
    touch(call.value);
    struct wire_writer out = {0};
    wire_kv_call_encode(&call, &out);
    assert(out.size <= WIRE_LARGE_COMMAND_BYTES_MAX);
    enum wire_error error = wire_kv_call_decode(wire_writer_span(&out), &again);
    assert(error == WIRE_OK && again.op == call.op && span_equal(again.key, call.key) &&
           span_equal(again.value, call.value) && again.after == call.after);
    wire_writer_free(&out);
    return WIRE_OK;
}

/* An answer is read in the light of its call: good here if it is one to any. */
static enum wire_error run_kv_answer(struct span input)
{
    enum wire_error result = WIRE_MALFORMED;
    for (int op = 0; op < WIRE_KV_SCAN; op++) {
        struct wire_kv_answer answer;
        if (wire_kv_answer_decode((enum wire_kv_op)op, input, &answer) != WIRE_OK)
            continue;
        touch(answer.value);
        result = WIRE_OK;
    }
    return result;
}

static enum wire_error run_check(struct span input)
{
    struct wire_check check, again;
    struct span key;
    if (wire_check_decode(input, &check) != WIRE_OK)
        return WIRE_MALFORMED;
    for (size_t i = 0; wire_check_key(&check, i, &key); i++)
        touch(key);
    for (size_t i = 0; i < check.guard_count; i++)
        touch(check.guards[i].value);
    for (size_t i = 0; i < check.effect_count; i++)
        touch(check.effects[i].value);
    struct wire_writer out = {0};
    wire_check_encode(&check, &out);
    enum wire_error error = wire_check_decode(wire_writer_span(&out), &again);
    assert(error == WIRE_OK && again.guard_count == check.guard_count && again.effect_count == check.effect_count);
    wire_writer_free(&out);
    return error;
}

static enum wire_error run_checked(struct span input)
{
    enum wire_check_outcome outcome;
    struct wire_item item;
    size_t which;
    struct wire_reader items = wire_checked_open(input, &outcome, &which);
    while (wire_checked_next(&items, &item))
        touch(item.value);
    return wire_read_end(&items);
}

static enum wire_error run_tried(struct span input)
{
    enum wire_tried said;
    enum wire_check_outcome outcome;
    struct wire_item item;
    size_t which;
    struct wire_reader items = wire_tried_open(input, &said, &outcome, &which);
    while (wire_checked_next(&items, &item))
        touch(item.value);
    return wire_read_end(&items);
}

static enum wire_error run_deals(struct span input)
{
    struct wire_known_deal deal;
    uint64_t reign;
    size_t open, kept, count = 0;
    struct wire_reader deals = wire_deals_open(input, &reign, &open, &kept);
    while (wire_deals_next(&deals, &deal))
        count++;
    assert(deals.bad || count == open + kept);
    return wire_read_end(&deals);
}

static enum wire_error run_kv_page(struct span input)
{
    bool more;
    struct span key;
    struct span value;
    struct wire_reader page = wire_kv_page_open(input, &more);
    while (wire_kv_page_next(&page, &key, &value)) {
        touch(key);
        touch(value);
    }
    return wire_read_end(&page);
}

/* --- watches --------------------------------------------------------------------------------- */

static enum wire_error run_question(struct span input)
{
    struct wire_question question;
    struct wire_kv_call again;
    if (wire_question_decode(input, &question) != WIRE_OK)
        return WIRE_MALFORMED;
    struct wire_writer out = {0};
    wire_question_encode(&question, &out);
    assert(wire_kv_call_decode(wire_writer_span(&out), &again) == WIRE_OK && again.op == WIRE_KV_WATCH);
    wire_writer_free(&out);
    return WIRE_OK;
}

static enum wire_error run_news(struct span input)
{
    struct wire_news news;
    struct wire_event event;
    if (wire_news_decode(input, &news) != WIRE_OK)
        return WIRE_MALFORMED;
    while (wire_event_next(&news.events, &event)) {
        touch(event.key);
        touch(event.value);
    }
    assert(wire_read_end(&news.events) == WIRE_OK);
    touch(news.progress.cursor);
    return WIRE_OK;
}

/* --- the cluster map ------------------------------------------------------------------------- */

static enum wire_error run_map_call(struct span input)
{
    struct wire_map_call call;
    struct wire_map_call again;
    if (wire_map_call_decode(input, &call) != WIRE_OK)
        return WIRE_MALFORMED;
    struct wire_writer out = {0};
    wire_map_call_encode(&call, &out);
    enum wire_error error = wire_map_call_decode(wire_writer_span(&out), &again);
    assert(error == WIRE_OK && again.op == call.op);
    assert(wire_map_topology(3, &call.map) == wire_map_topology(3, &again.map));
    wire_writer_free(&out);
    wire_map_call_free(&again);
    wire_map_call_free(&call);
    return WIRE_OK;
}

static enum wire_error run_map_answer(struct span input)
{
    enum wire_map_verdict verdict;
    enum wire_map_verdict verdict_again;
    struct wire_map map;
    struct wire_map again;
    if (wire_map_answer_decode(input, &verdict, &map) != WIRE_OK)
        return WIRE_MALFORMED;
    struct wire_writer out = {0};
    wire_map_answer_encode(verdict, &map, &out);
    enum wire_error error = wire_map_answer_decode(wire_writer_span(&out), &verdict_again, &again);
    assert(error == WIRE_OK && verdict == verdict_again);
    wire_writer_free(&out);
    wire_map_free(&again);
    wire_map_free(&map);
    return WIRE_OK;
}

static enum wire_error run_seat_call(struct span input)
{
    struct wire_seat_call call, again;
    if (wire_seat_call_decode(input, &call) != WIRE_OK)
        return WIRE_MALFORMED;
    struct wire_writer out = {0};
    wire_seat_call_encode(&call, &out);
    enum wire_error error = wire_seat_call_decode(wire_writer_span(&out), &again);
    assert(error == WIRE_OK && again.op == call.op && strcmp(again.seat.api, call.seat.api) == 0);
    wire_writer_free(&out);
    return WIRE_OK;
}

static enum wire_error run_seat_answer(struct span input)
{
    enum wire_seat_verdict verdict, verdict_again;
    struct wire_seats seats, again;
    if (wire_seat_answer_decode(input, &verdict, &seats) != WIRE_OK)
        return WIRE_MALFORMED;
    struct wire_writer out = {0};
    wire_seat_answer_encode(verdict, &seats, &out);
    enum wire_error error = wire_seat_answer_decode(wire_writer_span(&out), &verdict_again, &again);
    assert(error == WIRE_OK && verdict == verdict_again && seats.count == again.count);
    wire_writer_free(&out);
    wire_seats_free(&again);
    wire_seats_free(&seats);
    return WIRE_OK;
}

/* --- figures --------------------------------------------------------------------------------- */

static enum wire_error run_figures(struct span input)
{
    struct wire_reader in = wire_reader_of(input);
    struct wire_figure figure;
    struct wire_seat seat;
    while (wire_figure_next(&in, &figure)) {
        if (wire_seat_of_figure(&figure, &seat))
            assert(seat.replica < WIRE_REPLICA_COUNT_MAX);
        touch(figure.name);
        touch(figure.text);
    }
    return wire_read_end(&in);
}

/* --- checkpoints ----------------------------------------------------------------------------- */

static enum wire_error run_sessions(struct span input)
{
    struct smr_sessions *table = smr_sessions_decode(input);
    if (table == NULL)
        return WIRE_MALFORMED;
    struct wire_writer out = {0};
    smr_sessions_encode(table, &out);
    struct smr_sessions *again = smr_sessions_decode(wire_writer_span(&out));
    assert(again != NULL && smr_sessions_digest(again) == smr_sessions_digest(table));
    assert(smr_sessions_bytes(again) == smr_sessions_bytes(table));
    wire_writer_free(&out);
    smr_sessions_free(again);
    smr_sessions_free(table);
    return WIRE_OK;
}

static enum wire_error run_image(struct span input)
{
    struct smr_image image;
    struct smr_image again;
    if (smr_image_decode(input, &image) != WIRE_OK)
        return WIRE_MALFORMED;
    struct wire_writer out = {0};
    smr_image_encode(&image, &out);
    enum wire_error error = smr_image_decode(wire_writer_span(&out), &again);
    assert(error == WIRE_OK && again.cluster == image.cluster && again.group == image.group &&
           again.applied == image.applied &&
           span_equal(again.sessions, image.sessions) && span_equal(again.part, image.part));
    wire_writer_free(&out);
    return WIRE_OK;
}

/* --- ZeroMQ's wire protocol ------------------------------------------------------------------ */

/* What a conversation came to. */
struct heard {
    enum zmtp_event last;       /* NOTHING or BAD */
    uint64_t messages, dropped; /* how many */
    uint64_t digest;            /* of their types and payloads */
    struct wire_writer answers; /* to commands */
    size_t left;                /* bytes that nothing was made of */
};

/* piece: bytes that arrive at a time. */
static struct heard hear(enum zmtp_side side, struct span input, size_t piece)
{
    struct heard heard = {0};
    struct zmtp zmtp = {.side = side};
    struct wire_message message;
    size_t begin = 0;
    for (size_t end = 0; end < input.size && heard.last != ZMTP_BAD;) {
        end = input.size - end < piece ? input.size : end + piece;
        struct span in = span_of(input.data + begin, end - begin);
        while ((heard.last = zmtp_read(&zmtp, &in, &heard.answers, &message)) == ZMTP_MESSAGE ||
               heard.last == ZMTP_MALFORMED) {
            heard.dropped += heard.last == ZMTP_MALFORMED;
            if (heard.last == ZMTP_MALFORMED)
                continue;
            heard.messages++;
            heard.digest = wire_hash_seeded(buf_span(message.payload), heard.digest + message.type);
            wire_message_clear(&message);
        }
        begin = end - in.size;
    }
    heard.left = input.size - begin;
    return heard;
}

/* The first byte says who hears the others, and in what pieces; that must not matter. */
static enum wire_error run_zmtp(struct span input)
{
    if (input.size < 2)
        return WIRE_MALFORMED;
    enum zmtp_side side = (input.data[0] & 1) != 0 ? ZMTP_ROUTER : ZMTP_DEALER;
    struct span said = span_of(input.data + 1, input.size - 1);
    struct heard whole = hear(side, said, said.size);
    struct heard pieces = hear(side, said, 1 + input.data[0] / 2);
    assert(whole.last == pieces.last && whole.messages == pieces.messages &&
           whole.dropped == pieces.dropped && whole.digest == pieces.digest &&
           span_equal(wire_writer_span(&whole.answers), wire_writer_span(&pieces.answers)));
    assert(whole.last == ZMTP_BAD || whole.left == pieces.left);
    wire_writer_free(&whole.answers);
    wire_writer_free(&pieces.answers);
    bool good = whole.last == ZMTP_NOTHING && whole.dropped == 0 && whole.left == 0;
    return good ? WIRE_OK : WIRE_MALFORMED;
}

/* --- the protocol of Redis ------------------------------------------------------------------- */

/* What commands came, as bytes arrive `piece` at a time; *left: bytes behind the last one. */
static enum resp_event read_commands(struct span input, size_t piece, bool is_stranger, uint64_t *digest, size_t *left)
{
    struct resp_reader reader = {.is_stranger = is_stranger};
    enum resp_event event = RESP_NOTHING;
    size_t begin = 0;
    *left = input.size;
    for (size_t end = 0; end < input.size && event != RESP_BAD;) {
        end = input.size - end < piece ? input.size : end + piece;
        struct span in = span_of(input.data + begin, end - begin);
        while ((event = resp_read(&reader, &in)) == RESP_COMMAND) {
            *left = input.size - end + in.size;
            for (size_t i = 0; i < reader.count; i++)
                *digest = wire_hash_seeded(resp_word(&reader, i), *digest + i);
        }
        begin = end - in.size;
    }
    resp_reader_free(&reader);
    return event;
}

/* The first byte says who speaks, and in what pieces; that must not matter. */
static enum wire_error run_resp(struct span input)
{
    if (input.size < 2)
        return WIRE_MALFORMED;
    bool is_stranger = (input.data[0] & 1) != 0;
    struct span said = span_of(input.data + 1, input.size - 1);
    uint64_t whole = 0, pieces = 0;
    size_t left, left_of_pieces;
    enum resp_event event = read_commands(said, said.size, is_stranger, &whole, &left);
    enum resp_event again = read_commands(said, 1 + input.data[0] / 2, is_stranger, &pieces, &left_of_pieces);
    assert(event == again && whole == pieces && left == left_of_pieces);
    return event == RESP_NOTHING && left == 0 ? WIRE_OK : WIRE_MALFORMED;
}

/* --- the table ------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    void (*seed)(struct wire_random *random, struct wire_writer *out);
    enum wire_error (*run)(struct span input);
} decoders[] = {
#define X(name) {#name, seed_##name, run_##name},
    DECODERS(X)
#undef X
};

const char *decoder_name(enum decoder_kind kind)
{
    return decoders[kind].name;
}

void decoder_seed(enum decoder_kind kind, struct wire_random *random, struct wire_writer *out)
{
    decoders[kind].seed(random, out);
}

enum wire_error decoder_run(enum decoder_kind kind, struct span input)
{
    uint8_t *exact = malloc(input.size);
    assert(exact != NULL || input.size == 0);
    if (input.size > 0)
        memcpy(exact, input.data, input.size);
    enum wire_error error = decoders[kind].run(span_of(exact, input.size));
    free(exact);
    return error;
}

bool decoder_is_sealed(enum decoder_kind kind)
{
    return kind == DECODER_batch || kind == DECODER_slot_record || kind == DECODER_hard_state ||
           kind == DECODER_identity || kind == DECODER_mark || kind == DECODER_mark_3 ||
           kind == DECODER_head || kind == DECODER_journal;
}

bool decoder_is_list(enum decoder_kind kind)
{
    return kind == DECODER_entries || kind == DECODER_figures || kind == DECODER_sessions ||
           kind == DECODER_zmtp || kind == DECODER_resp;
}

/* --- repairing checksums --------------------------------------------------------------------- */

enum {
    SEAL_BYTES = 9 /* format and checksum, of batches and small records alike */
};

static void seal_content(uint8_t *data, size_t size, uint8_t format)
{
    if (size < SEAL_BYTES)
        return;
    data[0] = format;
    wire_put_u64(data + 1, wire_hash(span_of(data + SEAL_BYTES, size - SEAL_BYTES)));
}

static void seal_slot_record(uint8_t *data, size_t size)
{
    if (size < WIRE_SLOT_RECORD_PREFIX + SEAL_BYTES)
        return;
    uint8_t *batch = data + WIRE_SLOT_RECORD_PREFIX;
    seal_content(batch, size - WIRE_SLOT_RECORD_PREFIX, 1);
    data[0] = WIRE_RECORD_FORMAT;
    wire_put_u32(data + 4, (uint32_t)(size - WIRE_SLOT_RECORD_PREFIX));
    wire_put_u64(data + 24, wire_get_u64(batch + 1));
    wire_put_u64(data + 32, wire_hash(span_of(data, 32)));
}

static void seal_entries(uint8_t *data, size_t size)
{
    struct wire_reader in = wire_reader_of(span_of(data, size));
    while (wire_read_more(&in)) {
        wire_read_array(&in);
        wire_read_uint(&in, UINT64_MAX);
        wire_read_ballot(&in);
        wire_read_bool(&in);
        struct span batch = wire_read_bin(&in, WIRE_BATCH_BYTES_MAX);
        if (!in.bad)
            seal_content(data + (batch.data - data), batch.size, 1);
    }
}

static void seal_journal(uint8_t *data, size_t size)
{
    if (size < WIRE_JOURNAL_HEAD)
        return;
    wire_put_u32(data + 16, (uint32_t)size);
    wire_put_u64(data + 8, wire_hash_seeded(span_of(data + 16, size - 16), wire_get_u64(data)));
}

void decoder_seal(enum decoder_kind kind, uint8_t *data, size_t size)
{
    if (kind == DECODER_slot_record)
        seal_slot_record(data, size);
    else if (kind == DECODER_journal)
        seal_journal(data, size);
    else if (kind == DECODER_entries)
        seal_entries(data, size);
    else if (decoder_is_sealed(kind))
        seal_content(data, size, kind == DECODER_batch ? 1 : WIRE_RECORD_FORMAT);
}
