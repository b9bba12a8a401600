/* Rounds: cut, commit, release. */
#include "client/redis/engine/rules/role_inside.h"

#include <assert.h>

#define GATHER_MAX (2 * WIRE_MS) /* that a cut waits for further commands */

void role_add_outbox(struct role *self, struct outbox *outbox)
{
    assert(self->view.is_owner);
    TAILQ_INSERT_TAIL(&self->outboxes, outbox, of_role);
}

void role_remove_outbox(struct role *self, struct outbox *outbox)
{
    TAILQ_REMOVE(&self->outboxes, outbox, of_role);
}

void role_want_round(struct role *self)
{
    self->term.wants_round = true;
}

/* --- late rounds ------------------------------------------------------------------------------ */

bool role_admits_commands(const struct role *self)
{
    return self->state == ROLE_SERVING && self->term.round != ROUND_CUTTING &&
           !self->view.is_late && !self->term.is_abandoned && !role_is_crowded(self);
}

void role_abandon(struct role *self)
{
    assert(self->view.is_late);
    self->term.is_abandoned = true;
}

static void note_if_late(struct role *self)
{
    struct role_term *term = &self->term;
    const bool waits = term->round_call != 0 || role_is_switching(self) || role_is_crowded(self);
    if (!waits)
        term->waits_since = self->now;
    self->view.is_late = waits && role_is_due(self, term->waits_since + ROLE_LATE_TIME);
}

static void end_abandoned(struct role *self, bool is_undone)
{
    role_say(self, true, "no longer the owner: clients left while the cluster did not answer; %s",
             is_undone ? "their unanswered commands are undone"
                       : "their last unanswered commands may have run");
    role_resign(self);
}

/* The call of the round has ended. If its outcome is unknown, the guard finds out. */
static void undo(struct role *self)
{
    struct role_term *term = &self->term;
    const struct engine_value stored = engine_head_encode(&term->head);
    if (term->head.end == self->view.log_end) {
        end_abandoned(self, true);
        return;
    }
    term->head.end = self->view.log_end;
    const struct engine_value earlier = engine_head_encode(&term->head);
    role_require_token(self);
    calls_require(self->config.calls, ENGINE_HEAD, 0, engine_value_span(&stored));
    calls_put(self->config.calls, ENGINE_HEAD, 0, engine_value_span(&earlier));
    term->round = ROUND_UNDOING;
    term->round_call = calls_send(self->config.calls, 0);
}

/* --- the cut ---------------------------------------------------------------------------------- */

/* The engine writes a change to its file before it writes the reply, and both before it reads the
 * next command. So once it has answered a ping, the file has the changes behind all replies that
 * were read before the ping, and all changes that were in the file then have their replies
 * written. If a reply is too large for that, more of it arrives during each ping. */
static void ping(struct role *self, bool rewrites)
{
    const struct role_host *host = &self->config.host;
    struct outbox *outbox;
    self->term.cut = host->log_size(host->self);
    TAILQ_FOREACH(outbox, &self->outboxes, of_role)
    outbox->noted = outbox_end(outbox);
    host->ping(host->self, rewrites);
}

static bool is_quiet(struct role *self)
{
    const struct role_host *host = &self->config.host;
    const struct outbox *outbox;
    host->drain(host->self);
    TAILQ_FOREACH(outbox, &self->outboxes, of_role)
    if (outbox->noted != outbox_end(outbox))
        return false;
    return host->log_size(host->self) == self->term.cut;
}

/* Returns true if the round can be committed now. A snapshot that began before its cut lacks the
 * changes that do not fit. */
static bool make_room(struct role *self)
{
    struct role_term *term = &self->term;
    term->is_oversized = !role_cut_fits(self);
    if (!term->is_oversized)
        return true;
    if (term->snapshot.round == self->view.rounds + 1)
        return true;
    if (term->snapshot.step != SNAPSHOT_NONE) {
        term->round = ROUND_POSTPONED;
    } else {
        role_begin_snapshot(self);
        ping(self, true);
    }
    return false;
}

/* An oversized round waits for a snapshot. After a switch that is in doubt, only the next owner
 * knows whether the round counts. */
static void work_on_oversized(struct role *self)
{
    struct role_term *term = &self->term;
    if (term->is_abandoned) {
        if (term->upkeep_call == 0)
            end_abandoned(self, term->head.end == self->view.log_end);
    } else if (term->snapshot.step != SNAPSHOT_NONE) {
        return;
    } else if (term->round == ROUND_POSTPONED) {
        term->round = ROUND_CUTTING;
        ping(self, false);
    } else {
        role_give_up(self, "the last commands are undone, because no snapshot of their changes "
                           "fits; write less at once, or give --engine_dir and madkv-redis more "
                           "memory");
    }
}

static bool holds_replies(const struct role *self)
{
    const struct outbox *outbox;
    TAILQ_FOREACH(outbox, &self->outboxes, of_role)
    if (outbox->released < outbox_end(outbox))
        return true;
    return false;
}

/* A cut at once after a release would split busy clients into two groups that take turns. So it
 * waits for those of the last round, but no longer than half of that commit. */
void role_work_on_round(struct role *self)
{
    struct role_term *term = &self->term;
    note_if_late(self);
    role_note_if_full(self);
    if (term->round == ROUND_POSTPONED || term->round == ROUND_PENDING) {
        work_on_oversized(self);
        return;
    }
    if (term->round == ROUND_IDLE && term->is_abandoned) {
        undo(self);
        return;
    }
    if (term->round != ROUND_IDLE || role_is_switching(self))
        return;
    bool rewrites = role_needs_snapshot(self);
    if (!rewrites && !term->wants_round && !holds_replies(self))
        return;
    if (self->news.awaits_writers && !role_is_due(self, term->gather_until))
        return;
    if (rewrites)
        role_begin_snapshot(self);
    term->wants_round = false;
    term->round = ROUND_CUTTING;
    ping(self, rewrites);
}

/* --- the commit ------------------------------------------------------------------------------- */

static bool must_record(const struct role *self)
{
    const struct outbox *outbox;
    TAILQ_FOREACH(outbox, &self->outboxes, of_role)
    if (outbox_must_record(outbox))
        return true;
    return self->term.position < self->term.cut;
}

/* Fills self->record. Returns NULL, or why the file cannot be read. */
static const char *make_record(struct role *self)
{
    struct role_term *term = &self->term;
    const struct role_host *host = &self->config.host;
    struct outbox *outbox;
    uint64_t end = term->position < term->snapshot.offset ? term->snapshot.offset : term->cut;
    size_t size = end - term->position < ENGINE_CHUNK_BYTES ? (size_t)(end - term->position)
                                                            : ENGINE_CHUNK_BYTES;
    const char *problem =
        size == 0 ? NULL : host->read(host->self, ROLE_LOG, term->position, self->chunk, size);
    term->position += size;
    engine_record_begin(&self->record, span_of(self->chunk, size));
    TAILQ_FOREACH(outbox, &self->outboxes, of_role)
    {
        while (outbox_must_record(outbox) && self->record.size < ENGINE_CHUNK_BYTES) {
            const struct engine_replies replies =
                outbox_record(outbox, ENGINE_CHUNK_BYTES - self->record.size);
            engine_record_add(&self->record, &replies);
        }
    }
    return problem;
}

/* Sends the round's next record, or only the guards if it has none. A group that was begun gets a
 * last record even if nothing is left for it. */
static void commit(struct role *self)
{
    struct role_term *term = &self->term;
    struct calls *calls = self->config.calls;
    const struct engine_value stored = engine_head_encode(&term->head);
    struct engine_value next;
    const bool writes = term->head.end < term->next_record || must_record(self);
    const char *problem = writes ? make_record(self) : NULL;
    if (problem != NULL) {
        role_give_up(self, problem);
        return;
    }
    role_require_token(self);
    calls_require(calls, ENGINE_HEAD, 0, engine_value_span(&stored));
    if (writes) {
        calls_put(calls, ENGINE_RECORD, term->next_record++, wire_writer_span(&self->record));
        term->head.bytes += self->record.size;
        if (!must_record(self) && !term->is_oversized)
            term->head.end = term->next_record;
        next = engine_head_encode(&term->head);
        calls_put(calls, ENGINE_HEAD, 0, engine_value_span(&next));
    }
    term->round_call = calls_send(calls, 0);
    if (!role_is_crowded(self))
        term->waits_since = self->now;
}

/* A lost link's connections close only while the engine is quiet, and another ping follows. Else
 * the engine could pop a job for one of them and drop the reply. */
void role_take_pong(struct role *self, wire_time now)
{
    struct role_term *term = &self->term;
    struct outbox *outbox;
    assert(self->state == ROLE_SERVING && term->round == ROUND_CUTTING);
    self->now = now;
    if (!is_quiet(self) || self->config.host.close_lost(self->config.host.self)) {
        ping(self, false);
        return;
    }
    assert(term->cut >= term->position && term->cut >= term->snapshot.offset);
    if (!make_room(self))
        return;
    TAILQ_FOREACH(outbox, &self->outboxes, of_role)
    outbox_cut(outbox, term->cut > term->position);
    term->round = ROUND_COMMITTING;
    role_place_snapshot(self);
    commit(self);
}

/* --- the release ------------------------------------------------------------------------------ */

void role_release(struct role *self)
{
    struct outbox *outbox;
    self->term.is_oversized = false;
    TAILQ_FOREACH(outbox, &self->outboxes, of_role)
    outbox->released = outbox->cut;
    self->view.log_end = self->term.head.end;
    self->view.is_late &= role_is_crowded(self);
    self->view.rounds++;
    self->term.round = ROUND_IDLE;
    self->term.gather_until =
        self->now + wire_time_min((self->now - self->term.waits_since) / 2, GATHER_MAX);
}

void role_take_round(struct role *self, const struct calls_answer *answer)
{
    if (self->term.round == ROUND_UNDOING) {
        end_abandoned(self, answer->outcome == CALLS_HELD);
        return;
    }
    if (self->term.is_abandoned && answer->outcome != CALLS_NOT_HELD) {
        undo(self);
        return;
    }
    if (!role_has_held(self, answer))
        return;
    role_place_snapshot(self);
    if (self->term.is_oversized && !must_record(self))
        self->term.round = ROUND_PENDING;
    else if (self->term.head.end < self->term.next_record)
        commit(self);
    else
        role_release(self);
}
