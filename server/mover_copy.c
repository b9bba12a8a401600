/* While the source offers and the target takes: pages, rounds, and the hand-over. See
 * mover_inside.h. */
#include "server/mover_inside.h"

/* Of the first hold. Later ones are longer by the time that writes have been held. */
#define HOLD_TIME (1 * WIRE_SECOND)
/* A hand-over begins no later after an answer of the managers: without them no client would learn
 * the new owner. */
#define ERRAND_AGE_MAX (200 * WIRE_MS)
/* Between two GIVEs while a deal is about to end. */
#define DEAL_AGAIN (2 * WIRE_MS)

enum {
    MEGABYTE = 1024 * 1024,
    PAGES_A_SECOND = 20,       /* where there is a rate */
    SLOW_ROUNDS_MAX = 3,       /* then writes are held, however long the list is ... */
    LONG_LIST_KEYS = 50000,    /* ... and amid the walk, if it has so many keys ... */
    LONG_LIST_BYTES = 1 << 24, /* ... or bytes */
    DEAL_STUCK_MS = 500,       /* a deal that keeps a key for so long is not about to end */
};

/* Whether the changed keys fit one page. */
static bool is_short(const struct wire_share *source)
{
    return source->noted_keys <= WIRE_MOVE_PAGE_COUNT &&
           source->noted_bytes <= WIRE_MOVE_PAGE_BYTES;
}

/* --- rounds and holds ------------------------------------------------------------------------- */

static void note(struct mover *self, uint64_t round, bool holds)
{
    struct mover_pace *pace = &self->pace;
    if (!holds)
        pace->held_since = 0;
    else if (pace->held_since == 0)
        pace->held_since = self->now;
    wire_time time = holds ? HOLD_TIME + 8 * self->far + self->now - pace->held_since : 0;
    if (time > WIRE_HOLD_WRITES_MS_MAX * WIRE_MS)
        time = WIRE_HOLD_WRITES_MS_MAX * WIRE_MS;
    pace->renewal_due = self->now + time / 2;
    mover_step(self, self->errand.claim.source,
               &(struct wire_move){
                   .step = WIRE_MOVE_NOTE, .round = round, .hold_ms = (uint64_t)(time / WIRE_MS)});
}

static void close_round(struct mover *self, bool has_walked)
{
    const struct wire_share *source = &self->source.share;
    struct mover_pace *pace = &self->pace;
    bool is_slow = 4 * source->noted_keys > 3 * pace->round_keys;
    bool is_long = source->noted_keys >= LONG_LIST_KEYS || source->noted_bytes >= LONG_LIST_BYTES;
    pace->slow_rounds = is_slow && (has_walked || is_long) ? pace->slow_rounds + 1 : 0;
    pace->round_keys = source->noted_keys;
    note(self, source->round + 1,
         (has_walked && is_short(source)) || pace->slow_rounds > SLOW_ROUNDS_MAX);
}

/* --- pages ------------------------------------------------------------------------------------ */

static uint64_t bytes_a_second(const struct mover *self)
{
    return (uint64_t)self->errand.rate_mb * MEGABYTE;
}

static void ask_page(struct mover *self, uint64_t read_bytes)
{
    struct wire_page_ask ask = {.id = self->errand.claim.id,
                                .read_bytes = read_bytes,
                                .bookmark = self->target.share.bookmark};
    wire_writer_clear(&self->body);
    wire_page_ask_encode(&ask, &self->body);
    mover_call(self, self->errand.claim.source, WIRE_KV_PAGE);
}

void mover_pass_page(struct mover *self, const struct wire_page *page)
{
    const struct wire_copy copy = {
        .id = self->errand.claim.id, .copies = self->target.share.copies, .page = *page};
    uint64_t rate = bytes_a_second(self);
    if (rate != 0 && page->read_bytes != 0)
        self->pace.walk_due =
            self->work.since + (wire_time)((double)page->read_bytes / (double)rate * WIRE_SECOND);
    wire_writer_clear(&self->body);
    wire_copy_encode(&copy, &self->body);
    mover_call(self, self->partition, WIRE_KV_COPY);
}

/* The rate does not count for changed keys: else a slow move would never catch up. */
static void copy_round(struct mover *self)
{
    if (self->pace.held_since != 0 && self->now >= self->pace.renewal_due) {
        note(self, self->source.share.round, true);
        return;
    }
    self->pace.owed_pages++;
    ask_page(self, self->page_bytes);
}

static void walk(struct mover *self)
{
    const struct wire_share *source = &self->source.share;
    struct mover_pace *pace = &self->pace;
    uint64_t share = bytes_a_second(self) / PAGES_A_SECOND;
    bool may_walk = self->now >= pace->walk_due;
    if (pace->held_since != 0) {
        note(self, source->round, false);
    } else if (!is_short(source) && (pace->owed_pages == 0 || !may_walk)) {
        pace->owed_pages = 0;
        close_round(self, false);
    } else if (!may_walk) {
        self->work_due = pace->walk_due;
    } else {
        pace->owed_pages -= pace->owed_pages > 0;
        ask_page(self, share != 0 && share < self->page_bytes ? share : self->page_bytes);
    }
}

/* --- the hand-over ---------------------------------------------------------------------------- */

/* Looks again after that time. */
static void await_deal(struct mover *self, enum mover_wait why, wire_time time)
{
    self->source.is_known = false;
    mover_rest(self, why, time);
}

/* The target has all that the source had when its last round was closed. */
static void hand_over(struct mover *self)
{
    const struct wire_share *source = &self->source.share;
    bool holds = self->pace.held_since != 0;
    if (source->kept_ms > DEAL_STUCK_MS + 8 * (uint64_t)(self->far / WIRE_MS)) {
        if (holds || !is_short(source))
            note(self, source->round + 1, false);
        else
            await_deal(self, MOVER_WAIT_DEAL, MOVER_AGAIN);
    } else if (!holds && self->now - self->told_at > ERRAND_AGE_MAX) {
        self->poll_due = self->now; /* the answer brings the mover back here */
    } else if (source->noted_keys > 0 || (source->kept_ms > 0 && !holds)) {
        close_round(self, true);
    } else if (source->kept_ms > 0) {
        await_deal(self, MOVER_WAIT_NOTHING, DEAL_AGAIN);
    } else {
        mover_step(self, self->errand.claim.source,
                   &(struct wire_move){.step = WIRE_MOVE_GIVE,
                                       .round = self->target.share.bookmark.round,
                                       .copied = self->target.share.foreign});
    }
}

void mover_copy(struct mover *self)
{
    const struct wire_bookmark *at = &self->target.share.bookmark;
    if (at->is_amid_round || at->round != self->source.share.round)
        copy_round(self);
    else if (!at->has_walked)
        walk(self);
    else
        hand_over(self);
}
