/* The copy and the hand-over, while the source offers and the target takes. The *walk* copies all
 * pairs once. The source notes the keys that change meanwhile. NOTE closes a *round* of those keys,
 * which is then copied. For the last round the source holds writes. See mover_inside.h. */
#include "server/coordinator/mover_inside.h"

/* The length of the first hold. Each extension adds the time that writes have been held so far. */
#define HOLD_TIME (1 * WIRE_SECOND)
/* A hand-over begins only this soon after an answer from the managers: if they were down, no client
 * would learn the new owner. */
#define ERRAND_AGE_MAX (200 * WIRE_MS)
/* Between two checks of the source while a transaction is about to release a moving key. */
#define DEAL_AGAIN (2 * WIRE_MS)

enum {
    MEGABYTE = 1024 * 1024,
    PAGES_A_SECOND = 20,       /* where there is a rate */
    SLOW_ROUNDS_MAX = 3,       /* then writes are held, however long the list is ... */
    LONG_LIST_KEYS = 50000,    /* ... and amid the walk, if it has so many keys ... */
    LONG_LIST_BYTES = 1 << 24, /* ... or bytes */
    DEAL_STUCK_MS = 500,       /* a transaction that holds a lock so long is stuck */
};

/* Returns true if the changed keys fit one page. */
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
    mover_step(self, self->errand.migration.source,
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
    struct wire_page_ask ask = {.id = self->errand.migration.id,
                                .read_bytes = read_bytes,
                                .bookmark = self->target.share.bookmark};
    wire_writer_clear(&self->body);
    wire_page_ask_encode(&ask, &self->body);
    mover_call(self, self->errand.migration.source, WIRE_KV_PAGE);
}

/* Then the move is aborted, and the next one makes fresh copies, which need no renewal. */
#define STILL_TIME_MAX (60 * WIRE_SECOND)

/* Returns true if a page of the renewal made no progress. A source without an index of TTLs on its
 * disk has to read all pairs first, and then knows only as many keys as fit its memory. */
static bool stands_still(const struct wire_bookmark *from, const struct wire_bookmark *to)
{
    return from->is_renewing && !from->is_amid_round && from->round == to->round &&
           from->renewed_ms == to->renewed_ms &&
           span_equal(wire_cursor_key(&from->renewed), wire_cursor_key(&to->renewed));
}

void mover_pass_page(struct mover *self, const struct wire_page *page)
{
    const struct wire_copy copy = {
        .id = self->errand.migration.id, .copies = self->target.share.copies, .page = *page};
    uint64_t rate = bytes_a_second(self);
    self->pace.page_at = self->now;
    self->pace.page_ms = page->time_ms;
    if (stands_still(&self->target.share.bookmark, &page->behind)) {
        self->pace.walk_due = self->now + MOVER_AGAIN;
        self->pace.cannot_renew |= ++self->pace.still_pages > STILL_TIME_MAX / MOVER_AGAIN;
    }
    if (rate != 0 && page->read_bytes != 0)
        self->pace.walk_due =
            self->work.since + (wire_time)((double)page->read_bytes / (double)rate * WIRE_SECOND);
    wire_writer_clear(&self->body);
    wire_copy_encode(&copy, &self->body);
    mover_call(self, self->partition, WIRE_KV_COPY);
}

/* The rate limit does not apply to changed keys, or a slow move would never catch up. */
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

/* Reads the source's share again after that time. */
static void await_deal(struct mover *self, enum mover_wait why, wire_time time)
{
    self->source.is_known = false;
    mover_rest(self, why, time);
}

/* The target has every change up to the last closed round. Sends GIVE once no key has changed since
 * and no moving key is locked. */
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
        mover_step(self, self->errand.migration.source,
                   &(struct wire_move){.step = WIRE_MOVE_GIVE,
                                       .round = self->target.share.bookmark.round,
                                       .copied = self->target.share.foreign});
    }
}

/* Returns true if another page is needed before the hand-over. Only the answer to a COPY tells how
 * long OWN would wait, and a renewal has to stay ahead of the source's log time. */
static bool needs_page(const struct mover *self)
{
    const struct wire_bookmark *at = &self->target.share.bookmark;
    const struct mover_pace *pace = &self->pace;
    uint64_t source_ms = pace->page_ms + (uint64_t)((self->now - pace->page_at) / WIRE_MS);
    return !at->has_walked || pace->page_at == 0 ||
           (at->is_renewing && at->renewed_ms < source_ms + WIRE_RENEW_AHEAD_MS / 2);
}

static void renew(struct mover *self)
{
    mover_step(self, self->partition,
               &(struct wire_move){.step = WIRE_MOVE_RENEW, .copies = self->target.share.copies});
}

void mover_copy(struct mover *self)
{
    const struct wire_bookmark *at = &self->target.share.bookmark;
    bool keeps_hold =
        at->has_walked && self->pace.held_since != 0 && self->now >= self->pace.walk_due;
    if (at->is_amid_round || at->round != self->source.share.round ||
        (keeps_hold && needs_page(self)))
        copy_round(self);
    else if (needs_page(self))
        walk(self);
    else if (self->target.share.wait_ms > self->own_wait_ms_max)
        renew(self);
    else
        hand_over(self);
}
