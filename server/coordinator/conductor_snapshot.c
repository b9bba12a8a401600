/* Reads by a snapshot (wire/kv/snapshot.h), at the coordinator. See conductor_inside.h.
 *
 *     NOW or OPEN   takes the first mark of each partition
 *     SINCE         takes the second mark, and reads the parts; usually that ends the call
 *     AT            reads the undecided parts again, now that the homes' decisions are known
 *
 * A client that has a snapshot needs only the last round. If a part of a new snapshot stays uncertain,
 * the rounds begin anew. The last resort is a read-only transaction. The first two rounds then run while
 * that holds its locks, so the snapshot is certain for all keys of the call.
 *
 * A snapshot that is to serve further reads includes the other partitions, too. But the call does not
 * wait long for those: it leaves them out. The same holds for a read that renews a snapshot. */
#include "server/coordinator/conductor_inside.h"

#include <stdlib.h>

enum { TRIES_MAX = 8 };         /* then the read takes locks */
#define PATIENCE (50 * WIRE_MS) /* after this time, two tries are enough */
#define GRACE (20 * WIRE_MS)    /* for a partition that the call does not need */

/* Returns NULL if no client waits for the rounds any more. */
static struct txn_request *request_of(const struct deal *deal)
{
    return deal->partner != NULL ? deal->partner->request : deal->request;
}

static bool is_needed(const struct deal *deal, const struct part *part)
{
    return wire_partitions_has(&request_of(deal)->parts.all, part->rpc.partition);
}

static struct wire_read_answer answer_in(const struct buf *bytes)
{
    struct wire_read_answer answer = {.state = WIRE_READ_LOST};
    wire_read_answer_decode(buf_span(bytes), &answer);
    return answer;
}

/* Its undo_id is 0 if the answer has no mark. */
static struct wire_read_mark mark_in(const struct buf *bytes)
{
    struct wire_read_mark mark = {0};
    wire_read_mark_decode(answer_in(bytes).snapshot, &mark);
    return mark;
}

/* --- rounds ----------------------------------------------------------------------------------- */

static void begin_round(struct conductor *self, struct deal *deal, enum wire_read_mode round)
{
    deal->round = round;
    deal->round_since = self->now;
    deal->round_due = WIRE_NEVER;
    for (struct part *part = deal->parts; part < deal->parts + deal->part_count; part++) {
        if (part->state == PART_ENDED ||
            (round == WIRE_READ_AT && answer_in(part->answer).state == WIRE_READ_DONE))
            continue;
        part->state = PART_IDLE;
        buf_unref(&part->previous);
        part->previous = part->answer;
        part->answer = NULL;
    }
}

static bool ask_part(struct conductor *self, struct deal *deal, struct part *part)
{
    const struct txn_request *request = request_of(deal);
    const uint32_t partition = part->rpc.partition;
    struct wire_writer views = {0}, check = {0};
    struct wire_view view;
    if (deal->round == WIRE_READ_SINCE) {
        const struct wire_read_mark first = mark_in(part->previous);
        view = wire_view_between(partition, &first, &first);
        wire_view_write(&view, &views);
    } else if (deal->round == WIRE_READ_AT &&
               wire_view_find(buf_span(request->views), partition, &view)) {
        wire_view_write(&view, &views);
    }
    if (views.size > 0 && deal->partner == NULL && is_needed(deal, part))
        parts_write(&request->parts, partition, &check);
    const struct wire_read read = {
        .mode = deal->round, .views = wire_writer_span(&views), .check = wire_writer_span(&check)};
    wire_writer_clear(&self->inner);
    wire_read_encode(&read, &self->inner);
    wire_writer_free(&views);
    wire_writer_free(&check);
    return conductor_ask(self, &part->rpc, WIRE_CALL_READ, WIRE_KV_READ_PART,
                         wire_writer_span(&self->inner));
}

/* Sends the RPCs that are due. Returns true if the round is over. */
static bool run_round(struct conductor *self, struct deal *deal)
{
    bool lacks_needed = false, lacks_any = false;
    for (struct part *part = deal->parts; part < deal->parts + deal->part_count; part++) {
        if (part->state <= PART_ASKED && self->now >= deal->round_due)
            part->state = PART_ENDED;
        if (part->state == PART_IDLE && ask_part(self, deal, part))
            part->state = PART_ASKED;
        lacks_any |= part->state <= PART_ASKED;
        lacks_needed |= part->state <= PART_ASKED && is_needed(deal, part);
    }
    if (lacks_any && !lacks_needed && deal->round_due == WIRE_NEVER)
        deal->round_due = 2 * self->now - deal->round_since + GRACE;
    if (lacks_any)
        self->retry = wire_time_min(self->retry, deal->round_due);
    return !lacks_any;
}

/* Gives the request the views of the partitions that have both marks, unless they are too large. */
static void join_marks(struct conductor *self, const struct deal *deal)
{
    struct txn_request *request = request_of(deal);
    struct wire_read_marks *marks = wire_calloc(deal->part_count, sizeof *marks);
    size_t count = 0;
    for (const struct part *part = deal->parts; part < deal->parts + deal->part_count; part++) {
        marks[count] = (struct wire_read_marks){part->rpc.partition, mark_in(part->previous),
                                                mark_in(part->answer)};
        count += part->state == PART_SAID && marks[count].last.undo_id != 0;
    }
    wire_writer_clear(&self->inner);
    wire_views_write(marks, count, &self->inner);
    free(marks);
    buf_unref(&request->views);
    if (self->inner.size <= WIRE_VIEWS_BYTES_MAX)
        request->views = buf_copy(wire_writer_span(&self->inner));
}

/* --- the end ---------------------------------------------------------------------------------- */

static enum wire_read_state worst_state(const struct deal *deal)
{
    enum wire_read_state worst = WIRE_READ_DONE;
    for (const struct part *part = deal->parts; part < deal->parts + deal->part_count; part++) {
        const enum wire_read_state state = answer_in(part->answer).state;
        if (is_needed(deal, part) && state > worst)
            worst = state;
    }
    return worst;
}

static void answer(struct conductor *self, struct deal *deal, enum wire_read_state state)
{
    struct parts_answer answers[PARTS_ANSWERS_MAX], *next = answers;
    struct wire_writer contended = {0};
    struct wire_read_answer all = {.state = state};
    for (const struct part *part = deal->parts; part < deal->parts + deal->part_count; part++) {
        if (!is_needed(deal, part))
            continue;
        const struct wire_read_answer said = answer_in(part->answer);
        wire_write_raw(&contended, said.contended);
        all.is_outdated |= said.is_outdated;
        all.lacks_bytes |= said.lacks_bytes;
        next->partition = part->rpc.partition;
        next->items = wire_checked_open(said.checked, &next->outcome, &next->which);
        next++;
    }
    wire_writer_clear(&self->inner);
    if (state == WIRE_READ_DONE)
        parts_answer_all(&deal->request->parts, answers, (size_t)(next - answers), &self->inner);
    self->looked += state == WIRE_READ_DONE;
    all.checked = wire_writer_span(&self->inner);
    all.contended = wire_writer_span(&contended);
    conductor_answer_read(self, deal->request, all);
    wire_writer_free(&contended);
    look_end(self, deal);
}

/* Lets the read-only transaction release its locks. */
static void resume_partner(struct conductor *self, struct deal *deal)
{
    struct deal *locker = deal->partner;
    locker->partner = deal->partner = NULL;
    locker->may_decide = true;
    look_end(self, deal);
    deal_pump(self, locker);
}

/* After each round. Returns true if another one has begun. */
static bool conclude(struct conductor *self, struct deal *deal)
{
    const enum wire_read_mode mode = request_of(deal)->parts.read.mode;
    const enum wire_read_state state = worst_state(deal);
    if (deal->round == WIRE_READ_NOW || deal->round == WIRE_READ_OPEN) {
        begin_round(self, deal, WIRE_READ_SINCE);
        return true;
    }
    if (deal->round == WIRE_READ_SINCE && (mode == WIRE_READ_OPEN || state == WIRE_READ_UNDECIDED))
        join_marks(self, deal);
    if (deal->partner != NULL) {
        resume_partner(self, deal);
    } else if (state == WIRE_READ_DONE || mode == WIRE_READ_AT) {
        answer(self, deal, state);
    } else if (deal->round == WIRE_READ_SINCE && state == WIRE_READ_UNDECIDED) {
        begin_round(self, deal, WIRE_READ_AT);
        return true;
    } else if (++deal->looks < (self->now - deal->request->since < PATIENCE ? TRIES_MAX : 2)) {
        begin_round(self, deal, mode);
        return true;
    } else {
        look_give_up(self, deal);
    }
    return false;
}

/* --- events ----------------------------------------------------------------------------------- */

void snapshot_pump(struct conductor *self, struct deal *deal)
{
    if (request_of(deal) == NULL) {
        look_end(self, deal);
        return;
    }
    while (run_round(self, deal) && conclude(self, deal))
        continue;
}

static bool is_sound(const struct deal *deal, const struct client_done *done)
{
    struct wire_read_answer said;
    enum wire_check_outcome outcome;
    if (done->outcome != CLIENT_OK ||
        wire_read_answer_decode(buf_span(done->result), &said) != WIRE_OK)
        return false;
    return said.state != WIRE_READ_DONE || deal->round <= WIRE_READ_OPEN ||
           !wire_checked_open(said.checked, &outcome, &(size_t){0}).bad;
}

void snapshot_hear(struct conductor *self, struct part *part, const struct client_done *done)
{
    struct deal *deal = part->deal;
    if (request_of(deal) != NULL && part->state == PART_ASKED) {
        const bool is_usable = is_sound(deal, done);
        if (deal->partner == NULL && is_needed(deal, part) &&
            !look_goes_on(self, deal, done, is_usable))
            return;
        part->state = is_usable ? PART_SAID : PART_ENDED;
        part->answer = is_usable ? buf_ref(done->result) : NULL;
    }
    snapshot_pump(self, deal);
}

/* Leaves out a partition that is late already, so that RPCs to a dead one do not pile up. */
static void add_prompt_partitions(struct conductor *self, struct wire_partitions *partitions)
{
    const struct wire_shape *shape = client_core_shape(self->caller.core);
    const uint32_t reach = wire_table_reach(shape == NULL ? &self->founded : &shape->table);
    for (uint32_t i = 0; i < reach; i++) {
        const struct partition_health *health = &self->health[i];
        if (health->timed_out)
            wait_ping(self, i);
        else if (health->open == 0 || self->now - health->heard < GRACE)
            wire_partitions_add(partitions, i);
    }
}

bool snapshot_begin(struct conductor *self, struct txn_request *request)
{
    const struct wire_read *read = &request->parts.read;
    struct wire_partitions partitions = request->parts.all;
    buf_unref(&request->views);
    if (read->mode == WIRE_READ_AT)
        request->views = buf_copy(read->views);
    if (read->mode == WIRE_READ_OPEN || read->renews)
        add_prompt_partitions(self, &partitions);
    struct deal *deal = deal_new(self, &(struct wire_deal){0}, DEAL_MARKS, &partitions);
    if (deal == NULL)
        return false;
    if (request->deal != NULL) {
        deal->partner = request->deal;
        request->deal->partner = deal;
    } else {
        deal->request = request;
        request->deal = deal;
    }
    begin_round(self, deal, read->mode);
    run_round(self, deal);
    return true;
}
