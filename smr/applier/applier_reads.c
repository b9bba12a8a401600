/* The reads of the applier: queries that other roles allow once a slot is applied. */
#include "smr/applier/applier_state.h"

#include "wire/base/buf.h"

enum { TRIES_BEFORE_LOG = 8 };       /* see applier_order_read */
enum { SCANNED_BYTES_PER_US = 200 }; /* by a machine that is not slow */

/* Returns true if the state has slots from a later leader. The proposer allowed the read while it
 * led, with an index no lower than its first slot, so a foreign slot past that index is a later
 * leader's. That leader's own state may not show the slot yet, and a client that read here and then
 * there would see time go back (smr/proposer/reads.c). For a follower's read the API checks this by
 * the clock (smr/proposer/spread.c). */
static bool is_overtaken(const struct applier *self, const struct waiting_read *read)
{
    return self->has_one_reader && read->until == 0 && self->foreign > read->index;
}

bool applier_has_room(const struct applier *self)
{
    return self->given - self->taken < self->untaken_max;
}

void applier_count_scans(struct applier *self)
{
    uint64_t scanned = smr_scanned_bytes(&self->machine);
    self->call_scanned = scanned > self->scanned ? scanned - self->scanned : 0;
    self->step_scanned += self->call_scanned;
    self->scanned = scanned;
    smr_steps_excuse(&self->steps, (wire_time)(self->call_scanned / SCANNED_BYTES_PER_US));
}

bool applier_yields(const struct applier *self)
{
    return self->step_scanned > self->untaken_max / 4;
}

/* No read runs while a snapshot is being installed, or while a pause hides the newest changes. */
static bool may_read(const struct applier *self)
{
    return self->installing == 0 && self->pause.id == 0;
}

/* Log time stands still between two batches. The next one will add at least what has passed since
 * this replica had the last one. */
static uint64_t time_by_clock(const struct applier *self)
{
    wire_time passed = self->timed_at == 0 ? 0 : (self->now - self->timed_at) / WIRE_MS;
    if (passed < 0) /* the clock was set back */
        passed = 0;
    return self->log_time_ms +
           (passed < WIRE_LOG_TIME_STEP_MS_MAX ? (uint64_t)passed : WIRE_LOG_TIME_STEP_MS_MAX);
}

/* The machine needs another batch first. Returns false if the read waits for it. Only a leader can
 * order one, so a follower sends the client to the leader and returns true. */
static bool put_off(struct applier *self, struct waiting_read *read, struct smr_out *out)
{
    self->counters.reads_put_off++;
    read->after = self->applied + 1;
    read->tries++;
    if (read->follows)
        applier_send_result(self, out, read->tag, WIRE_STATUS_NOT_LEADER, NULL)
            ->result.is_for_leader = true;
    return read->follows ||
           (read->tries % TRIES_BEFORE_LOG == 0 && applier_order_read(self, read, out));
}

/* Returns false if the read has to wait. */
static bool answer_read(struct applier *self, struct waiting_read *read, struct smr_out *out)
{
    assert(read->index <= read->after &&
           read->after <= self->applied); /* it sees all that it must */
    assert(may_read(self));
    if (is_overtaken(self, read)) {
        self->counters.reads_overtaken++;
        applier_send_result(self, out, read->tag, WIRE_STATUS_NOT_LEADER, NULL);
        return true;
    }
    /* Its time is no earlier than the slots that it has to see. Once it was put off, its time stands. */
    if (read->tries == 0 && read->time_ms < self->log_time_ms)
        read->time_ms = self->log_time_ms;
    wire_writer_clear(&self->answer);
    enum wire_status status = self->machine.ops->query(self->machine.self, read->time_ms,
                                                       buf_span(read->body), &self->answer);
    applier_count_scans(self);
    if (status == SMR_NOT_NOW)
        return put_off(self, read, out);
    struct buf *answer = wire_writer_take(&self->answer);
    applier_send_result(self, out, read->tag, status, answer)->result.until = read->until;
    buf_unref(&answer);
    return true;
}

static bool is_due(const struct applier *self, const struct waiting_read *read)
{
    return read->after <= self->applied && applier_has_room(self) &&
           !(read->scans && applier_yields(self));
}

static bool is_cold(const struct applier *self)
{
    return self->machine.base != NULL && self->machine.base->is_cold &&
           self->machine.ops->prefetch != NULL;
}

/* Tells the machine of the next reads that are due, from index `at` on. Returns the index behind them. */
static size_t prefetch(const struct applier *self, size_t at)
{
    struct span bodies[SMR_PREFETCH_MAX];
    size_t count = 0;
    for (; at < self->read_count && count < SMR_PREFETCH_MAX; at++)
        if (is_due(self, &self->reads[at]))
            bodies[count++] = buf_span(self->reads[at].body);
    self->machine.ops->prefetch(self->machine.self, bodies, count);
    return at;
}

void applier_answer_waiting(struct applier *self, struct smr_out *out)
{
    size_t left = 0, prefetched = 0;
    self->has_gathered = false;
    if (!may_read(self))
        return;
    for (size_t i = 0; i < self->read_count; i++) {
        struct waiting_read *read = &self->reads[i];
        if (i >= prefetched && is_cold(self))
            prefetched = prefetch(self, i);
        if (!is_due(self, read) || !answer_read(self, read, out))
            self->reads[left++] = *read;
        else
            buf_unref(&read->body);
    }
    self->read_count = left;
}

static bool scans(const struct applier *self, const struct waiting_read *read)
{
    return self->machine.ops->describe(buf_span(read->body)).scan_weight > 0;
}

void applier_receive_read(struct applier *self, const struct wire_message *message,
                          struct smr_out *out)
{
    struct waiting_read read = {.tag = message->read_at.tag,
                                .index = message->read_at.index,
                                .after = message->read_at.index,
                                .until = message->read_at.until,
                                .follows = message->read_at.follows,
                                .time_ms = time_by_clock(self),
                                .body = message->payload};
    applier_note_read(self, buf_span(read.body));
    read.scans = applier_yields(self) && scans(self, &read);
    const bool is_ready = is_due(self, &read) && may_read(self);
    const bool gathers = is_ready && is_cold(self);
    if (is_ready && !gathers && answer_read(self, &read, out))
        return;
    read.scans = scans(self, &read);
    self->has_gathered |= gathers;
    self->counters.reads_waited += read.after == read.index && !gathers;
    if (self->read_count == self->read_capacity) {
        self->read_capacity = self->read_capacity == 0 ? 16 : self->read_capacity * 2;
        self->reads = wire_realloc(self->reads, self->read_capacity * sizeof *self->reads);
    }
    buf_ref(read.body);
    self->reads[self->read_count++] = read;
}

void applier_make_room(struct applier *self, uint64_t taken, struct smr_out *out)
{
    if (taken > self->taken)
        self->taken = taken;
    /* Reads and the open batch take turns in being first, so that neither keeps the other waiting. */
    if (!applier_yields(self))
        self->reads_first = !self->reads_first;
    if (self->reads_first)
        applier_answer_waiting(self, out);
    applier_apply_early(self, out);
}
