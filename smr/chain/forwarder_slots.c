/* The way of a slot: at the head into being, to the own disk, to the successor, and off the ring once the
 * tail has it. */
#include "smr/chain/forwarder_state.h"

#include "wire/log/batch.h"

/* --- the ring ------------------------------------------------------------------------------------ */

static void empty_place(struct forwarder *self, struct forwarder_slot *place)
{
    if (place->batch != NULL) {
        chain_reads_touch(self, buf_span(place->batch), -1);
        self->ring_bytes -= place->batch->size;
        if (place->passed_at != 0 && !place->taken)
            self->owed_bytes -= place->batch->size;
    }
    buf_unref(&place->batch);
    *place = (struct forwarder_slot){0};
}

static struct forwarder_slot *place_of(struct forwarder *self, wire_slot slot)
{
    return &self->ring[slot & (FORWARDER_RING - 1)];
}

/* The slot, or NULL: it is not in the ring. */
static struct forwarder_slot *find(struct forwarder *self, wire_slot slot)
{
    struct forwarder_slot *place = place_of(self, slot);
    return place->slot == slot ? place : NULL;
}

bool chain_slots_keep(struct forwarder *self, wire_slot slot, struct buf *batch, bool stored)
{
    if (slot <= self->acked || slot >= self->acked + FORWARDER_RING)
        return false;
    struct forwarder_slot *place = place_of(self, slot);
    if (place->slot == slot) {
        place->stored |= stored;
        return true;
    }
    empty_place(self, place);
    *place = (struct forwarder_slot){.slot = slot, .batch = buf_ref(batch), .stored = stored};
    self->ring_bytes += batch->size;
    chain_reads_touch(self, buf_span(batch), 1);
    return true;
}

void chain_slots_empty(struct forwarder *self)
{
    for (size_t i = 0; i < FORWARDER_RING; i++)
        empty_place(self, &self->ring[i]);
    assert(self->ring_bytes == 0 && self->owed_bytes == 0 && self->touched_any == 0);
}

/* A head that started again may have given a slot a second value in one epoch. It passed on only the later one, so
 * among equal epochs the value of another replica wins. */
void chain_slots_offer(struct forwarder *self, const struct wire_entry *entry, bool is_own)
{
    assert(self->state == FORWARDER_COMPARING && entry->slot > self->recovered);
    uint64_t epoch = entry->chosen ? UINT64_MAX : entry->ballot.round;
    struct forwarder_slot *place = find(self, entry->slot);
    if (place != NULL && (place->offered_in > epoch || (place->offered_in == epoch && is_own)))
        return;
    if (place != NULL)
        empty_place(self, place);
    struct buf *batch = buf_copy(entry->batch);
    if (chain_slots_keep(self, entry->slot, batch, false))
        find(self, entry->slot)->offered_in = epoch;
    buf_unref(&batch);
}

void chain_slots_take_offers(struct forwarder *self)
{
    while (find(self, self->recovered + 1) != NULL)
        self->recovered++;
    for (size_t i = 0; i < FORWARDER_RING; i++) {
        if (self->ring[i].slot > self->recovered)
            empty_place(self, &self->ring[i]);
    }
}

void chain_slots_advance(struct forwarder *self)
{
    if (self->state != FORWARDER_ACTIVE)
        return;
    for (;;) {
        const struct forwarder_slot *next = find(self, self->last + 1);
        if (next == NULL || !next->stored)
            break;
        self->last++;
    }
    if (self->goal_told && self->last >= self->goal) {
        self->whole = true;
        chain_compare_end(self);
    }
    if (!self->has_compared)
        return; /* the members before a tail may be on old disks, and lack what it holds */
    if (forwarder_is_tail(self) && forwarder_vouches(self)) {
        chain_slots_acknowledge(self, self->last);
        self->vouched = self->acked;
    }
}

void chain_slots_acknowledge(struct forwarder *self, wire_slot acked)
{
    for (wire_slot slot = self->acked + 1; slot <= acked && slot < self->acked + FORWARDER_RING;
         slot++) {
        if (find(self, slot) != NULL)
            empty_place(self, place_of(self, slot));
    }
    if (acked > self->acked)
        self->acked = acked;
    if (self->last < self->acked)
        self->last = self->acked;
    if (self->taken < self->acked)
        self->taken = self->acked;
}

void chain_slots_learn_acked(struct forwarder *self, wire_slot acked, struct smr_out *out)
{
    if (acked <= self->own_chosen)
        return;
    struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_CHOOSE, WIRE_ROLE_ACCEPTOR,
                                            self->self.replica);
    m->choose.ballot = self->ballot;
    m->choose.chosen = acked;
    chain_slots_acknowledge(self, acked);
}

/* --- to the own disk ------------------------------------------------------------------------------- */

static void store(struct forwarder *self, wire_time now, struct forwarder_slot *place,
                  struct smr_out *out)
{
    place->stored_at = now;
    struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_ACCEPT, WIRE_ROLE_ACCEPTOR,
                                            self->self.replica);
    m->accept.ballot = self->ballot;
    m->accept.slot = place->slot;
    m->accept.chosen = 0; /* what is acknowledged the keeper hears from the tail and from CHOOSE */
    m->payload = buf_ref(place->batch);
}

void chain_slots_store_held(struct forwarder *self, wire_time now, struct smr_out *out)
{
    for (wire_slot slot = self->acked + 1; slot <= self->held; slot++) {
        struct forwarder_slot *place = find(self, slot);
        assert(place != NULL);
        self->counters.chain_recovered += !place->stored;
        if (!place->stored)
            store(self, now, place, out);
    }
}

/* From the own keeper or the successor's: the slot is durable there. */
void chain_slots_receive_accepted(struct forwarder *self, const struct wire_message *m)
{
    if (self->state != FORWARDER_ACTIVE || !ballot_equal(m->accepted.ballot, self->ballot)) {
        self->counters.stale_votes++;
        return;
    }
    struct forwarder_slot *place = find(self, m->accepted.slot);
    if (place == NULL)
        return; /* acknowledged since */
    if (m->sender.replica == self->self.replica) {
        place->stored = true;
        chain_slots_advance(self);
    } else if (!forwarder_is_tail(self) && m->sender.replica == forwarder_neighbour(self, 1)) {
        if (place->passed_at != 0 && !place->taken)
            self->owed_bytes -= place->batch->size;
        place->taken = true;
    }
}

void chain_slots_receive_stored(struct forwarder *self, const struct wire_message *m)
{
    if (self->state < FORWARDER_ADOPTING || !ballot_equal(m->stored.ballot, self->ballot)) {
        self->counters.stale_votes++;
        return;
    }
    chain_slots_keep(self, m->stored.slot, m->payload, true);
    chain_slots_advance(self);
}

/* --- the head ---------------------------------------------------------------------------------------- */

/* Batching is natural: while slots are on their way down, what arrives waits and goes together, unless it
 * fills a batch by itself. A chain is as many commits long as it has members, and as many may be filled. */
static bool may_order(const struct forwarder *self)
{
    wire_slot flight = self->next - 1 - self->acked;
    return self->submits.count > 0 && flight < WIRE_WINDOW_SLOTS &&
           (flight == 0 || self->ring_bytes < self->flow.window) &&
           (flight < (wire_slot)WIRE_ROUNDS_MAX + self->view.count ||
            smr_calls_fill_batch(&self->submits));
}

static void order(struct forwarder *self, wire_time now, struct smr_out *out)
{
    assert(forwarder_is_head(self) && self->state == FORWARDER_ACTIVE);
    assert(self->next > self->acked);
    smr_flow_choose_calls(&self->flow, &self->submits);
    struct buf *batch = smr_batcher_next(&self->batcher, now, &self->submits, NULL);
    bool kept = chain_slots_keep(self, self->next, batch, false);
    assert(kept);
    smr_flow_note_sent(&self->flow, now, self->next, self->ring_bytes);
    store(self, now, find(self, self->next), out);
    self->next++;
    buf_unref(&batch);
}

/* What frees room goes on. The other members have the same state: one whose disk fills up before that of the head stores
 * nothing then, and the managers cut it out. */
static void refuse_for_room(struct forwarder *self, wire_time now, struct smr_out *out)
{
    struct smr_calls refused = {0};
    const uint64_t room = smr_value_bytes_max(&self->limit, self->full, now);
    smr_flow_fit_room(&self->flow, room);
    smr_calls_part(&self->submits, room, &refused);
    forwarder_refuse_all(self, &refused, WIRE_STATUS_FULL, out);
    smr_calls_free(&refused);
}

/* --- to the successor ---------------------------------------------------------------------------------- */

static void pass(struct forwarder *self, wire_time now, struct forwarder_slot *place,
                 struct smr_out *out)
{
    if (place->passed_at == 0) {
        if (self->owed_bytes > 0 && self->owed_bytes + place->batch->size > WIRE_CREDIT_BYTES) {
            self->counters.withheld_passes++;
            return;
        }
        self->owed_bytes += place->batch->size;
        self->counters.passed_slots++;
    } else {
        self->counters.resent_passes++;
    }
    place->passed_at = now;
    struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_ACCEPT, WIRE_ROLE_ACCEPTOR,
                                            forwarder_neighbour(self, 1));
    m->accept.ballot = self->ballot;
    m->accept.slot = place->slot;
    m->accept.chosen = 0; /* that is for the tail to say */
    m->payload = buf_ref(place->batch);
}

/* Only what is durable here; again what was not answered for long. A slow link takes a microsecond a byte. */
static void pass_all(struct forwarder *self, wire_time now, bool overdue, struct smr_out *out)
{
    if (!forwarder_is_settled(self) || forwarder_is_tail(self) || !self->linked)
        return;
    wire_time patience = self->timing.resend + (self->owed_bytes < SMR_FLOW_WINDOW_MIN ? 0 : (wire_time)self->owed_bytes);
    for (wire_slot slot = self->taken + 1; slot <= self->last; slot++) {
        struct forwarder_slot *place = find(self, slot);
        assert(place != NULL && place->stored);
        if (place->taken && slot == self->taken + 1)
            self->taken = slot;
        else if (!place->taken &&
                 (place->passed_at == 0 ||
                  (overdue && now - place->passed_at >= patience)))
            pass(self, now, place, out);
    }
}

/* What this replica holds, so that the next one knows when it is whole. Sent now and then: whoever starts again has
 * forgotten it, and may have lost a record that it had passed on or acknowledged in this very epoch. */
void chain_slots_link(struct forwarder *self, struct smr_out *out)
{
    if (!self->link_ready || forwarder_is_tail(self) || !self->whole)
        return;
    struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_LINK, WIRE_ROLE_ACCEPTOR,
                                            forwarder_neighbour(self, 1));
    m->link.ballot = self->ballot;
    m->link.from = self->self.replica;
    m->link.last = self->last;
    m->link.chosen = self->acked;
    m->link.taken = self->taken;
}

void chain_slots_receive_link(struct forwarder *self, wire_time now, const struct wire_message *m,
                              struct smr_out *out)
{
    if (self->state != FORWARDER_ACTIVE || forwarder_is_head(self) ||
        m->link.from != forwarder_neighbour(self, -1)) {
        self->counters.stale_votes++;
        return;
    }
    if (!self->goal_told) {
        self->goal_told = true;
        self->goal = m->link.last;
    }
    chain_compare_note_acked(self, now, m->link.chosen);
    if (m->link.chosen > self->last)
        forwarder_fetch(self, m->link.chosen, m->link.from, out);
    if (!forwarder_is_settled(self))
        return; /* it asks again */
    chain_slots_advance(self);
    if (m->link.taken > self->last && self->refresh_at == self->last) {
        self->counters.refreshes++;
        chain_epoch_prepare(self, out);
    }
    self->refresh_at = self->last;
    struct wire_message *n = forwarder_send(self, out, WIRE_MESSAGE_LINKED, WIRE_ROLE_ACCEPTOR,
                                            m->link.from);
    n->linked.ballot = self->ballot;
    n->linked.from = self->self.replica;
    n->linked.last = self->last;
}

/* The successor had more once: it lost a record to damage. */
static void pass_again(struct forwarder *self, wire_time now, wire_slot after)
{
    for (wire_slot slot = self->last; slot > after && slot > self->acked; slot--) {
        struct forwarder_slot *place = find(self, slot);
        if (place == NULL || !place->taken || now - place->passed_at < 2 * self->timing.resend)
            continue;
        place->taken = false;
        place->passed_at = 0;
        if (slot <= self->taken)
            self->taken = slot - 1;
    }
}

void chain_slots_receive_linked(struct forwarder *self, wire_time now,
                                const struct wire_message *m)
{
    if (!forwarder_is_settled(self) || forwarder_is_tail(self) ||
        m->linked.from != forwarder_neighbour(self, 1)) {
        self->counters.stale_votes++;
        return;
    }
    self->linked = true;
    for (wire_slot slot = self->taken + 1; slot <= m->linked.last && slot <= self->last; slot++) {
        struct forwarder_slot *place = find(self, slot);
        assert(place != NULL);
        if (place->passed_at != 0 && !place->taken)
            self->owed_bytes -= place->batch->size;
        place->taken = true;
    }
    pass_again(self, now, m->linked.last);
}

/* --- now and then ---------------------------------------------------------------------------------------- */

/* The tail tells everybody; the own keeper hears it like the others. */
static void tell_acked(struct forwarder *self, struct smr_out *out)
{
    self->told_acked = self->acked;
    for (int i = 0; i < self->view.count; i++) {
        struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_CHOOSE,
                                                WIRE_ROLE_ACCEPTOR, self->view.members[i].replica);
        m->choose.ballot = self->ballot;
        m->choose.chosen = self->acked;
    }
}

void chain_slots_settle(struct forwarder *self, wire_time now, struct smr_out *out)
{
    if (!forwarder_is_settled(self))
        return;
    if (!self->link_ready && self->has_compared) {
        self->link_ready = true;
        chain_slots_link(self, out);
    }
    /* All links of the chain carry bytes at once. */
    smr_flow_note_chosen(&self->flow, now, self->acked, SMR_FLOW_DELAY * self->view.count / 2);
    refuse_for_room(self, now, out);
    while (forwarder_is_head(self) && may_order(self))
        order(self, now, out);
    if (forwarder_is_tail(self) && forwarder_vouches(self) && self->acked > self->told_acked)
        tell_acked(self, out);
    pass_all(self, now, false, out);
}

void chain_slots_resend(struct forwarder *self, wire_time now, struct smr_out *out)
{
    if (self->state != FORWARDER_ACTIVE)
        return;
    wire_slot end = forwarder_is_head(self) ? self->next - 1 : self->held;
    for (wire_slot slot = self->last + 1; slot <= end; slot++) {
        struct forwarder_slot *place = find(self, slot);
        if (place != NULL && !place->stored && now - place->stored_at >= self->timing.resend) {
            self->counters.resent_accepts++;
            store(self, now, place, out);
        }
    }
    pass_all(self, now, true, out);
    if (!forwarder_is_tail(self))
        chain_slots_learn_acked(self, self->acked, out);
    else if (self->own_chosen < self->acked)
        tell_acked(self, out);
    if (!self->linked)
        chain_slots_link(self, out);
    /* What the tail said may have been lost on the way. */
    if (!forwarder_is_tail(self) && self->taken > self->acked && self->ask_deadline == WIRE_NEVER)
        chain_reads_ask_tail(self, now, out);
}
