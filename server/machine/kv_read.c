#include "server/machine/kv_read.h"

#include "server/machine/kv_deal.h"
#include "server/store/kv_view.h"

enum {
    ONE_READ_MS = 1000, /* the life of a snapshot that serves only the call that takes it */
    LOCK_WAIT_MS = 100, /* then a read of the present gives way to a snapshot */
    END_WAIT_MS =
        10000, /* then a read of a snapshot gives up; its coordinator has done so before */
};

/* An answer while it is made. */
struct draft {
    enum wire_read_state state;
    bool is_outdated, lacks_bytes;          /* as in the answer */
    bool waits;                             /* there is no answer yet */
    struct wire_writer snapshot, contended; /* as in the answer */
    struct wire_writer committed, prepared; /* of the mark */
};

/* Two replicas give their undo logs the same id only if they start them in the same state. */
static uint64_t new_undo_id(const struct kv_store *store)
{
    const uint64_t state[] = {store->undo.place, store->history.end.position, store->now_ms,
                              kv_store_watched_hash(store)};
    return wire_hash(span_of(state, sizeof state)) | 1;
}

/* A prepared part may have read a pair that has expired since. That pair lasts until the decision. */
static struct wire_read_mark take_mark(struct kv_store *store, enum wire_read_mode mode,
                                       struct draft *draft)
{
    const struct kv_prepared *oldest = TAILQ_FIRST(&store->deals.kept), *part;
    const struct kv_open *open;
    kv_undo_mark(&store->undo, new_undo_id(store),
                 store->asked_ms + (mode == WIRE_READ_OPEN ? WIRE_SNAPSHOT_MS : ONE_READ_MS));
    for (open = TAILQ_FIRST(&store->deals.open); open != NULL; open = TAILQ_NEXT(open, link))
        wire_ids_add(&draft->committed, &open->deal);
    for (part = oldest; part != NULL; part = TAILQ_NEXT(part, link))
        wire_ids_add(&draft->prepared, &part->deal);
    return (struct wire_read_mark){.undo_id = store->undo.id,
                                   .place = store->undo.place,
                                   .gone_ms = oldest == NULL ? store->now_ms : oldest->since_ms,
                                   .alive_ms = store->asked_ms,
                                   .forgotten_at = store->undo.forgotten_at,
                                   .committed = wire_writer_span(&draft->committed),
                                   .prepared = wire_writer_span(&draft->prepared)};
}

static bool has_waited(const struct kv_reading *self, uint64_t time_ms)
{
    return self->since_ms != 0 && self->store->now_ms > self->since_ms + time_ms;
}

/* Fills in room->checked. */
static void evaluate(const struct kv_reading *self)
{
    if (self->call->op == WIRE_KV_READ)
        kv_check_run(self->store, self->check, 0, self->room, &self->room->checked);
    else
        kv_check_vote(self->store, self->check, 0, self->room);
}

/* With SINCE the coordinator does not know yet which prepared parts had committed. So the call does
 * not wait for them: most will turn out to be hidden. */
static void read_view(const struct kv_reading *self, const struct wire_read *read,
                      struct draft *draft)
{
    struct kv_store *store = self->store;
    struct kv_view view = {0};
    const bool has_view = wire_view_find(read->views, store->share.founding.partition, &view.given);
    if (!has_view || !kv_undo_serves(&store->undo, &view.given)) {
        draft->state = WIRE_READ_LOST;
        draft->lacks_bytes = has_view && kv_undo_has_cut(&store->undo, &view.given);
        return;
    }
    if (read->mode == WIRE_READ_AT)
        kv_undo_renew(&store->undo, &view.given, store->asked_ms);
    if (read->mode == WIRE_READ_SINCE) {
        const struct wire_read_mark mark = take_mark(store, read->mode, draft);
        wire_read_mark_encode(&mark, &draft->snapshot);
        view.given.last = mark.place;
        view.given.alive_ms = mark.alive_ms;
        view.given.uncertain = mark.prepared;
    }
    store->view = &view;
    evaluate(self);
    store->view = NULL;
    draft->is_outdated = view.is_outdated;
    draft->waits = view.meets_part && view.state == WIRE_READ_DONE && read->mode == WIRE_READ_AT &&
                   !has_waited(self, END_WAIT_MS);
    draft->state =
        view.state == WIRE_READ_DONE && view.meets_part ? WIRE_READ_UNDECIDED : view.state;
}

/* On one partition one mark is a snapshot. A read has no place in the lock queue, so it waits
 * only briefly. Its client then opens a snapshot of all partitions, which passes the locks. */
static void read_present(const struct kv_reading *self, const struct wire_read *read,
                         struct draft *draft)
{
    const enum wire_read_mode mode = read->mode;
    if (kv_deal_blocks(self->store, self->check)) {
        draft->state = WIRE_READ_UNDECIDED;
        draft->waits =
            wire_read_reaches_all(read) || (self->since_ms != 0 && !has_waited(self, LOCK_WAIT_MS));
        return;
    }
    evaluate(self);
    if (mode == WIRE_READ_OPEN) {
        const struct wire_read_mark mark = take_mark(self->store, mode, draft);
        const struct wire_read_marks marks = {self->store->share.founding.partition, mark, mark};
        wire_views_write(&marks, 1, &draft->snapshot);
    }
}

static void write_answer(const struct kv_reading *self, struct draft *draft,
                         struct wire_writer *out)
{
    for (size_t i = 0; self->contenders->count > 0 && i < self->check->effect_count; i++) {
        const struct span key = self->check->effects[i].key;
        if (kv_contenders_have(self->contenders, key, self->store->asked_ms))
            wire_write_bin(&draft->contended, key);
    }
    struct wire_read_answer answer = {.state = draft->state,
                                      .snapshot = wire_writer_span(&draft->snapshot),
                                      .contended = wire_writer_span(&draft->contended),
                                      .is_outdated = draft->is_outdated,
                                      .lacks_bytes = draft->lacks_bytes};
    if (draft->state == WIRE_READ_DONE)
        answer.checked = wire_writer_span(&self->room->checked);
    wire_read_answer_encode(&answer, out);
}

enum wire_status kv_read(const struct kv_reading *self, struct wire_writer *answer)
{
    const struct wire_read read = wire_read_of(self->call->value);
    struct draft draft = {.state = WIRE_READ_DONE};
    wire_writer_clear(&self->room->checked);
    if (read.mode == WIRE_READ_AT || read.mode == WIRE_READ_SINCE) {
        read_view(self, &read, &draft);
    } else if (self->call->op == WIRE_KV_READ) {
        read_present(self, &read, &draft);
    } else {
        const struct wire_read_mark mark = take_mark(self->store, read.mode, &draft);
        wire_read_mark_encode(&mark, &draft.snapshot);
    }
    if (!draft.waits)
        write_answer(self, &draft, answer);
    wire_writer_free(&draft.snapshot);
    wire_writer_free(&draft.contended);
    wire_writer_free(&draft.committed);
    wire_writer_free(&draft.prepared);
    return draft.waits ? SMR_NOT_NOW : WIRE_STATUS_OK;
}
