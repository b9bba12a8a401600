#include "server/joiner/guest.h"

#include <inttypes.h>
#include <stdlib.h>

#include "server/machine/kv_machine.h"
#include "smr/applier/image.h"
#include "smr/snapshot/fetch.h"

#define PATIENCE (15 * WIRE_SECOND) /* timeout while no peer sends data */
#define WANT_AGAIN WIRE_SECOND      /* the fetch stops unless it is requested so often */

struct guest {
    struct wire_sender self;      /* how it signs, as a client */
    struct smr_machine machine;   /* judges the snapshot, and has the base */
    struct smr_fetch fetch;       /* chooses the next peer and piece */
    struct smr_out effects;       /* of the fetch, which takes itself for part of a replica */
    struct smr_counters counters; /* of the fetch; they are never reported */
    wire_slot from;               /* it needs a snapshot of this slot or a later one */
    struct wire_electorate known; /* the joiner has made sure that these voters miss no write */
    wire_time want_at;            /* when to tell the fetch so again; 0: it has not begun */
    uint64_t bytes;               /* received so far */
    wire_time helped_at;          /* when `bytes` last grew */
    bool is_done;                 /* see guest_deadline */
};

/* Returns the last slot that an answering peer has cut from its log. */
static wire_slot highest_cut(const struct joiner *joiner)
{
    wire_slot highest = 0;
    for (wire_replica i = 0; i < joiner->seats; i++) {
        uint64_t cut = joiner_peer_figure(joiner, i, "acceptor.cut_slot");
        highest = cut > highest ? cut : highest;
    }
    return highest;
}

/* Returns the last slot that the directory's checkpoint includes; 0 if there is no checkpoint. */
static wire_slot state_of(const struct smr_base *base)
{
    struct smr_image image = {0};
    struct buf *bytes = base->ops->image(base->self);
    bool sound = bytes != NULL && smr_image_decode(buf_span(bytes), &image) == WIRE_OK;
    buf_unref(&bytes);
    return sound ? image.applied : 0;
}

struct guest *guest_new(const struct joiner *joiner, const struct smr_base *base,
                        const struct smr_config *config)
{
    const struct wire_shape *shape = &joiner->shape;
    uint32_t partition = joiner->flags.partition;
    if (highest_cut(joiner) <= state_of(base))
        return NULL;
    struct smr_config own = *config;
    struct guest *self = wire_calloc(1, sizeof *self);
    own.replica_count = joiner->seats;
    own.self = (struct wire_sender){.cluster = shape->map.cluster,
                                    .group = partition,
                                    .replica = joiner->flags.replica,
                                    .incarnation = shape->lifecycles[partition].incarnation,
                                    .role = WIRE_ROLE_CLIENT};
    self->self = own.self;
    self->from = highest_cut(joiner);
    self->known = joiner->plan.electorate;
    self->machine = kv_machine_new_on(base, partition, wire_map_partition_count(&shape->map));
    smr_fetch_init(&self->fetch, &own, self->machine, &self->counters);
    return self;
}

void guest_free(struct guest *self)
{
    if (self == NULL)
        return;
    smr_fetch_free(&self->fetch);
    smr_out_free(&self->effects);
    self->machine.ops->destroy(self->machine.self);
    free(self);
}

static void ask_peer(const struct guest *self, const struct wire_message *ask, struct smr_out *out)
{
    struct wire_message *m = smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_SNAPSHOT_ASK,
                                          WIRE_ROLE_GROUP, ask->snapshot_ask.peer);
    m->snapshot_ask = ask->snapshot_ask;
    m->snapshot_ask.reader = WIRE_READER_GUEST;
    m->payload = buf_ref(ask->payload);
}

static void pass_effects_on(struct guest *self, struct smr_out *out)
{
    for (size_t i = 0; i < self->effects.count; i++) {
        const struct smr_effect *effect = &self->effects.effects[i];
        if (effect->kind == SMR_SAY) {
            smr_out_say(out, effect->say.fleeting, "%.*s", (int)effect->say.line->size,
                        (const char *)effect->say.line->data);
            out->effects[out->count - 1].say.warning = effect->say.warning;
        } else if (effect->message.type == WIRE_MESSAGE_SNAPSHOT_ASK) {
            ask_peer(self, &effect->message, out);
        }
    }
    smr_out_clear(&self->effects);
}

/* One snapshot only. Peers keep their logs for a registered replica but not for a guest, so under
 * many writes a guest might never catch up. */
static void settle(struct guest *self, wire_time now, struct smr_out *out)
{
    bool is_whole = self->fetch.state == SMR_FETCH_WHOLE;
    if (self->fetch.bytes > self->bytes)
        self->helped_at = now;
    self->bytes = self->fetch.bytes;
    /* Useless data must not keep it here: the partition may have begun anew, for example. */
    bool is_futile = self->counters.snapshots_refused >= self->fetch.replica_count;
    self->is_done = is_whole || is_futile || now - self->helped_at >= PATIENCE;
    if (self->is_done)
        smr_fetch_pause(&self->fetch, now); /* it may have a transaction of the base open */
    bool has_state = is_whole && smr_fetch_install(&self->fetch, now, &self->effects) == WIRE_OK;
    pass_effects_on(self, out);
    if (has_state)
        smr_out_say(out, false, "learner: has the state of slot %" PRIu64,
                    state_of(self->machine.base));
    else if (self->is_done)
        smr_out_warn(out, "learner: no peer gives its state now; this replica takes its place, and "
                          "catches up then");
}

void guest_wake(struct guest *self, wire_time now, struct smr_out *out)
{
    const struct wire_message want = {.type = WIRE_MESSAGE_FETCH,
                                      .fetch = {.from = self->from,
                                                .leader = WIRE_NO_REPLICA,
                                                .heard = self->from,
                                                .known = self->known}};
    assert(!self->is_done);
    if (self->want_at == 0) {
        smr_out_say(out, false,
                    "learner: catching up before this replica takes the place of its lost disk");
        self->helped_at = now;
    }
    if (self->want_at <= now) {
        self->want_at = now + WANT_AGAIN;
        smr_fetch_want(&self->fetch, now, &want, &self->effects);
    }
    if (self->fetch.deadline <= now)
        smr_fetch_wake(&self->fetch, now, &self->effects);
    settle(self, now, out);
}

void guest_receive(struct guest *self, wire_time now, const struct wire_message *message,
                   struct smr_out *out)
{
    assert(!self->is_done && self->want_at != 0);
    if (message->type == WIRE_MESSAGE_SNAPSHOT)
        smr_fetch_take(&self->fetch, now, message, &self->effects);
    else if (message->type == WIRE_MESSAGE_SNAPSHOT_DENIED)
        smr_fetch_denied(&self->fetch, now, message, &self->effects);
    settle(self, now, out);
}

wire_time guest_deadline(const struct guest *self)
{
    return self->is_done ? WIRE_NEVER : wire_time_min(self->want_at, self->fetch.deadline);
}
