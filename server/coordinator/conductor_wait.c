/* The conductor's timeouts. See conductor_inside.h.
 *
 *   - Each RPC has a timeout (conductor_ask).
 *   - A silent partition aborts the transactions that wait for it. No new one begins until it
 *     answers a ping, so RPCs to it cannot crowd out those to other partitions.
 *   - A transaction is aborted when its client is gone, and after CALL_TIME.
 *   - Transactions that wait for a silent partition, or long for a lock, leave places for the others.
 *   - The patient TRYs of aborted transactions are withdrawn from the lock queue. */
#include "server/coordinator/conductor_inside.h"

/* A request that needs a silent partition is tried again after this time. */
#define SILENT_AGAIN (25 * WIRE_MS)

/* --- silent partitions ------------------------------------------------------------------------ */

/* An answer that comes after its RPC has ended reaches only the client core. */
wire_time wait_timeout(const struct conductor *self, uint32_t partition)
{
    wire_time per_send = client_core_try_timeout(self->caller.core, partition);
    return wire_time_max(self->health[partition].timeout, 2 * per_send);
}

/* A partition that says that RPCs wait for their turn is busy, not silent. */
static bool is_silent(const struct conductor *self, uint32_t partition)
{
    const struct partition_health *health = &self->health[partition];
    wire_time heard =
        wire_time_max(health->heard, client_core_queued_at(self->caller.core, partition));
    return health->timed_out ||
           (health->open > 0 && self->now - heard >= wait_timeout(self, partition));
}

static void answer_busy(struct conductor *self, struct txn_request *request)
{
    struct deal *deal = request->deal;
    conductor_answer(self, request, WIRE_STATUS_BUSY, span_of(NULL, 0));
    if (deal != NULL)
        deal_drop(self, deal);
}

static void give_up_silent(struct conductor *self, struct txn_request *request)
{
    self->silent++;
    conductor_doubt_table(self);
    answer_busy(self, request);
}

/* Also aborts those that have yet to ask it: each would lock its other keys in turn, for a timeout. */
static void abort_all_that_wait_for(struct conductor *self, uint32_t partition)
{
    struct deal *deal = TAILQ_FIRST(&self->deals);
    while (deal != NULL) {
        struct deal *next = TAILQ_NEXT(deal, link);
        bool waits = false;
        for (size_t i = 0; i < deal->part_count; i++)
            waits |=
                deal->parts[i].rpc.partition == partition && deal->parts[i].state <= PART_ASKED;
        if (waits && deal->phase == DEAL_TRIES)
            give_up_silent(self, deal->request);
        deal = next;
    }
}

void wait_note_ask(struct conductor *self, const struct rpc *rpc)
{
    struct partition_health *health = &self->health[rpc->partition];
    if (!rpc->waits && health->open++ == 0)
        health->heard = self->now;
}

/* Adapts the timeout to a slow partition, which would otherwise always count as silent. */
void wait_note_answer(struct conductor *self, const struct rpc *rpc, const struct client_done *done)
{
    struct partition_health *health = &self->health[rpc->partition];
    wire_time took = self->now - rpc->since;
    assert(rpc->waits || health->open > 0);
    if (rpc->waits)
        return;
    health->timed_out = done->reason == CLIENT_REASON_TIMEOUT && is_silent(self, rpc->partition);
    health->open--;
    if (done->outcome == CLIENT_OK)
        health->heard = self->now;
    if (2 * took > health->timeout)
        health->timeout = 2 * took < TIMEOUT_MAX ? 2 * took : TIMEOUT_MAX;
    else
        health->timeout -= (health->timeout - self->silence) / 8;
    if (rpc->kind == RPC_PING && done->outcome != CLIENT_OK)
        abort_all_that_wait_for(self, rpc->partition);
}

void wait_ping(struct conductor *self, uint32_t partition)
{
    struct rpc *rpc = &self->health[partition].ping;
    struct wire_writer bytes = {0};
    if (rpc->open)
        return;
    wire_how_encode(1, 0, &bytes);
    conductor_ask(self, rpc, WIRE_CALL_READ, WIRE_KV_HOW, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
}

bool wait_ping_silent(struct conductor *self, const struct wire_partitions *owners)
{
    bool found = false;
    size_t left = wire_partitions_count(owners);
    for (uint32_t i = 0; left > 0; i++) {
        if (!wire_partitions_has(owners, i))
            continue;
        left--;
        if (i == self->partition || !is_silent(self, i))
            continue;
        wait_ping(self, i);
        found = true;
    }
    return found;
}

bool wait_for_silent(struct conductor *self, struct txn_request *request)
{
    if (!wait_ping_silent(self, &request->parts.all))
        return false;
    if (self->now - request->since >= self->silence)
        give_up_silent(self, request);
    else
        request->due = self->now + SILENT_AGAIN;
    return true;
}

bool wait_refuse_silent(struct conductor *self, struct txn_request *request)
{
    if (4 * self->request_count <= 3 * self->requests_max ||
        !wait_ping_silent(self, &request->parts.all))
        return false;
    give_up_silent(self, request);
    return true;
}

/* --- the lock queue --------------------------------------------------------------------------- */

/* BUSY says that nothing has changed, so a client that was only slow sends its call again. */
bool wait_end_overdue(struct conductor *self, struct txn_request *request)
{
    bool is_abandoned = self->now - request->heard >= CLIENT_SILENCE + self->silence;
    if (!is_abandoned && self->now - request->since < CALL_TIME)
        return false;
    self->abandoned += is_abandoned && !request->is_reservation;
    answer_busy(self, request);
    return true;
}

static bool waits_for_lock(const struct txn_request *request)
{
    const struct deal *deal = request->deal;
    if (deal == NULL)
        return request->is_contended || request->keys != NULL;
    for (size_t i = 0; deal->phase == DEAL_TRIES && i < deal->part_count; i++)
        if (deal->parts[i].rpc.open && deal->parts[i].rpc.waits)
            return true;
    return false;
}

/* The holder of such a lock may wait for a dead partition. The oldest waiters keep their turn. */
void wait_make_room(struct conductor *self)
{
    size_t waiters = 0;
    if (self->request_count < self->requests_max)
        return;
    for (struct txn_request *request = TAILQ_FIRST(&self->requests), *next;
         request != NULL && self->now - request->since >= self->silence; request = next) {
        next = TAILQ_NEXT(request, link);
        if (waits_for_lock(request) && ++waiters > (self->requests_max + 1) / 2)
            answer_busy(self, request);
    }
}

static bool is_to_be_withdrawn(const struct part *part)
{
    return part->deal->phase == DEAL_ENDS && part->state == PART_ASKED && part->rpc.waits;
}

/* A WITHDRAW may overtake its TRY, so it is repeated until the TRY is answered. An older partition
 * refuses it: there the TRY has its turn, and is ended then. */
static void withdraw(struct conductor *self, uint32_t partition)
{
    struct rpc *rpc = &self->health[partition].withdraw;
    struct wire_withdrawal withdrawal = {0};
    struct wire_writer bytes = {0};
    const struct deal *deal;
    TAILQ_FOREACH(deal, &self->deals, link)
    {
        for (size_t i = 0; i < deal->part_count && withdrawal.count < WIRE_WITHDRAW_TRIES_MAX; i++)
            if (deal->parts[i].rpc.partition == partition && is_to_be_withdrawn(&deal->parts[i]))
                withdrawal.ids[withdrawal.count++] = deal->parts[i].try_id;
    }
    wire_withdrawal_encode(&withdrawal, &bytes);
    conductor_ask(self, rpc, WIRE_CALL_PLAIN, WIRE_KV_WITHDRAW, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
}

static void withdraw_tries(struct conductor *self, const struct deal *deal)
{
    for (size_t i = 0; i < deal->part_count; i++) {
        uint32_t partition = deal->parts[i].rpc.partition;
        if (!is_to_be_withdrawn(&deal->parts[i]))
            continue;
        if (!self->health[partition].withdraw.open)
            withdraw(self, partition);
        wait_watch_soon(self);
    }
}

/* --- watching --------------------------------------------------------------------------------- */

/* Checks the RPCs of a deal whose client still waits. A patient TRY may take long, so a ping tests
 * its partition. May free the deal. */
static void watch_parts(struct conductor *self, struct deal *deal)
{
    bool late = false;
    for (size_t i = 0; i < deal->part_count && !late; i++) {
        const struct rpc *rpc = &deal->parts[i].rpc;
        if (!rpc->open || self->now - rpc->since < wait_timeout(self, rpc->partition))
            continue;
        late = !rpc->waits && is_silent(self, rpc->partition);
        if (rpc->waits)
            wait_ping(self, rpc->partition);
    }
    if (late)
        give_up_silent(self, deal->request);
    else
        wait_watch_soon(self);
}

/* May free the deal. */
static void watch(struct conductor *self, struct deal *deal)
{
    if (deal->request == NULL)
        withdraw_tries(self, deal);
    else if (deal->phase == DEAL_ENDS ||
             (deal->phase == DEAL_TRIES && !wait_end_overdue(self, deal->request)))
        watch_parts(self, deal);
}

void wait_watch_soon(struct conductor *self)
{
    if (self->watch_due == WIRE_NEVER)
        self->watch_due = self->now + WATCH;
}

void wait_watch(struct conductor *self)
{
    if (self->now < self->watch_due)
        return;
    self->watch_due = WIRE_NEVER;
    struct deal *deal = TAILQ_FIRST(&self->deals);
    while (deal != NULL) {
        struct deal *next = TAILQ_NEXT(deal, link);
        watch(self, deal);
        deal = next;
    }
}
