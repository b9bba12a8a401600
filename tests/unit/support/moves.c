/* Good inputs of the decoders of wire/kv/move.h, and how each is run. */
#include "tests/unit/support/moves.h"

#include "tests/unit/support/seeds.h"
#include "wire/kv/move.h"

static const char *const keys[] = {"a", "{tag}b", "a longer key"};

static struct span some_key(struct wire_random *random)
{
    return span_text(keys[wire_random_below(random, sizeof keys / sizeof *keys)]);
}

static struct wire_slots some_slots(struct wire_random *random)
{
    struct wire_slots slots = {0};
    for (uint64_t i = 0, count = 1 + wire_random_below(random, 9); i < count; i++)
        wire_slots_add(&slots, (uint32_t)wire_random_below(random, WIRE_HASH_SLOT_COUNT));
    return slots;
}

static struct wire_bookmark some_bookmark(struct wire_random *random)
{
    struct wire_bookmark bookmark = {.round = wire_random_below(random, UINT64_MAX)};
    bookmark.has_walked = wire_random_below(random, 2) != 0;
    bookmark.is_amid_round = wire_random_below(random, 2) != 0;
    wire_cursor_set(&bookmark.walked, some_key(random));
    wire_cursor_set(&bookmark.noted, some_key(random));
    bookmark.is_renewing = wire_random_below(random, 2) != 0;
    if (bookmark.is_renewing) {
        bookmark.renewed_ms = wire_random_below(random, 1000);
        wire_cursor_set(&bookmark.renewed, some_key(random));
    }
    return bookmark;
}

static struct wire_share some_share(struct wire_random *random)
{
    struct wire_share share = {.owned = some_slots(random)};
    share.moving = some_slots(random);
    share.id = wire_random_below(random, UINT64_MAX);
    share.phase = (enum wire_move_phase)wire_random_below(random, WIRE_PHASE_COUNT);
    share.foreign.records = wire_random_below(random, UINT64_MAX);
    share.bookmark = some_bookmark(random);
    return share;
}

static struct wire_page some_page(struct wire_random *random, struct wire_writer *pairs)
{
    struct wire_page page = {.behind = some_bookmark(random)};
    for (uint64_t i = wire_random_below(random, 4); i > 0; i--) {
        struct wire_moved_pair pair = {.key = some_key(random)};
        pair.is_there = wire_random_below(random, 2) != 0;
        pair.value = some_key(random);
        pair.version = wire_random_below(random, UINT64_MAX);
        pair.expiry = wire_random_below(random, 1000);
        wire_moved_pair_add(&pair, pairs);
    }
    page.time_ms = wire_random_below(random, 1000);
    page.pairs = wire_writer_span(pairs);
    return page;
}

static struct wire_move some_move(struct wire_random *random)
{
    struct wire_move move = {.slots = some_slots(random)};
    move.step = (enum wire_move_step)wire_random_below(random, WIRE_MOVE_STEPS);
    move.id = move.step == WIRE_MOVE_PURGE ? 0 : 1 + wire_random_below(random, 3);
    move.round = wire_random_below(random, 3);
    move.hold_ms = wire_random_below(random, 1000);
    move.version = wire_random_below(random, UINT64_MAX);
    return move;
}

void seed_kv_move(struct wire_random *random, enum wire_kv_op op, struct wire_writer *out)
{
    struct wire_writer body = {0};
    struct wire_writer pairs = {0};
    struct wire_move move = some_move(random);
    struct wire_copy copy = {.id = move.id, .page = some_page(random, &pairs)};
    if (op == WIRE_KV_MOVE)
        wire_move_encode(&move, &body);
    else if (op == WIRE_KV_COPY)
        wire_copy_encode(&copy, &body);
    else if (op == WIRE_KV_PAGE)
        wire_page_ask_encode(&(struct wire_page_ask){move.id, 100, copy.page.behind}, &body);
    wire_kv_call_encode(&(struct wire_kv_call){.op = op, .value = wire_writer_span(&body)}, out);
    wire_writer_free(&body);
    wire_writer_free(&pairs);
}

void seed_share(struct wire_random *random, struct wire_writer *out)
{
    struct wire_share share = some_share(random);
    wire_share_write(&share, out);
}

void seed_moved_page(struct wire_random *random, struct wire_writer *out)
{
    struct wire_writer pairs = {0};
    struct wire_share share = some_share(random);
    struct wire_page page = some_page(random, &pairs);
    wire_page_answer_encode(&share, &page, out);
    wire_writer_free(&pairs);
}

enum wire_error run_share(struct span input)
{
    struct wire_share share;
    struct wire_writer out = {0};
    if (wire_share_decode(input, &share) != WIRE_OK)
        return WIRE_MALFORMED;
    wire_share_write(&share, &out);
    enum wire_error again = wire_share_decode(wire_writer_span(&out), &share);
    assert(again == WIRE_OK && wire_move_phase_text(share.phase) != NULL);
    wire_writer_free(&out);
    return again;
}

/* A page that a mover takes must make a COPY that the target takes. */
enum wire_error run_moved_page(struct span input)
{
    struct wire_share share;
    struct wire_copy copy = {0};
    struct wire_writer out = {0};
    if (wire_page_answer_decode(input, &share, &copy.page) != WIRE_OK)
        return WIRE_MALFORMED;
    wire_copy_encode(&copy, &out);
    enum wire_error again = wire_copy_decode(wire_writer_span(&out), &copy);
    assert(again == WIRE_OK);
    wire_writer_free(&out);
    return again;
}
