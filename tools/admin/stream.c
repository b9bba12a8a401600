#include "tools/admin/stream.h"

#include "server/kv_machine.h"
#include "server/kv_store.h"
#include "smr/image.h"
#include "smr/receiver.h"
#include "wire/error.h"
#include "wire/figures.h"
#include "wire/say.h"

#define ASK_AGAIN (1 * WIRE_SECOND)       /* no answer came */
#define SILENCE (10 * WIRE_SECOND)        /* the giver is gone */
#define SAVE_PATIENCE (120 * WIRE_SECOND) /* for its checkpoint to become durable */
#define LOOK_EVERY (250 * WIRE_MS)        /* are clients at work? */
#define LOOK_AGAIN (20 * WIRE_MS)         /* it was not yet, or another one is served */

int stream_begin(struct stream *self, const char *address)
{
    wire_time now = client_clock();
    smr_pace_init(&self->pace, 0);
    self->heard_at = self->ask_at = now;
    self->link = client_link_open(address);
    if (self->link != NULL)
        return WIRE_EXIT_OK;
    wire_say("few open files are left: raise the limit (ulimit -n)");
    return WIRE_EXIT_FAILED;
}

void stream_end(struct stream *self)
{
    client_link_close(&self->link, 0);
    wire_writer_free(&self->image);
}

/* The image comes first; NULL: pairs are wanted. */
static struct wire_writer *wanted_image(struct stream *self)
{
    return self->state == STREAM_IMAGE ? &self->image : NULL;
}

static void ask(struct stream *self, wire_time now)
{
    struct wire_message m = {
        .type = WIRE_MESSAGE_SNAPSHOT_ASK,
        .sender = {.role = WIRE_ROLE_CLIENT, .cluster = self->at.cluster, .group = self->at.group},
        .snapshot_ask = {.peer = self->giver, .from = self->at.snapshot}};
    smr_receiver_ask(&self->at, wanted_image(self), &m);
    if (client_link_send(self->link, &m))
        self->asked_at = now;
    wire_message_clear(&m);
}

/* Whether it is the piece that was asked for, as it was sent. If so, the stream has moved on behind it. */
static bool receive_piece(struct stream *self, const struct wire_message *m)
{
    return smr_receiver_is_next(&self->at, wanted_image(self), self->at.snapshot, &m->snapshot) &&
           m->snapshot.checksum == smr_snapshot_checksum(m) &&
           smr_receiver_take(&self->at, wanted_image(self), m);
}

/* Whether the image is of the state that was to be given; and the pairs, once all are there. */
static bool fits(const struct stream *self)
{
    struct smr_machine machine = kv_machine_new(0, 1);
    const char *fault =
        smr_receiver_find_fault(&self->at, wire_writer_span(&self->image), machine.ops);
    machine.ops->destroy(machine.self);
    return fault == NULL;
}

static bool take_image(struct stream *self)
{
    struct smr_image image;
    struct archive_part *part = &self->file->part;
    if (smr_image_decode(wire_writer_span(&self->image), &image) != WIRE_OK ||
        !settle_take_image(self->settle, &image))
        return false;
    part->slot = part->known = self->at.snapshot;
    part->log_time_ms = image.log_time_ms;
    part->era = kv_store_era(image.part);
    return true;
}

static void take_piece(struct stream *self, const struct wire_message *m)
{
    bool is_image = self->state == STREAM_IMAGE;
    if (!is_image && settle_write(self->settle, self->file, buf_span(m->payload)) != WIRE_EXIT_OK) {
        self->state = STREAM_FAILED;
        return;
    }
    if (!m->snapshot.last)
        return;
    if (fits(self) && (!is_image || take_image(self))) {
        self->state = is_image ? STREAM_PAIRS : STREAM_DONE;
        return;
    }
    self->state = STREAM_LOST;
    wire_say("partition %u: the pairs that replica %u gave are not those of its checkpoint",
             self->at.group, self->giver);
}

/* While clients are at work the giver is left to them for most of the time. */
static wire_time rest_after(const struct stream *self, wire_time took, size_t bytes)
{
    return self->pace.busy ? 3 * smr_pace_rest(&self->pace, took, bytes) : 0;
}

static void take_status(struct stream *self, wire_time now, struct span figures)
{
    struct wire_figure applied;
    if (wire_figure_find(figures, "applier.applied_slot", &applied))
        smr_pace_note(&self->pace, now, applied.number, 0);
}

static void take_denial(struct stream *self, wire_time now,
                        const struct wire_snapshot_denied_body *denied)
{
    bool begun = self->image.size > 0;
    if (!denied->busy && (begun || denied->newest > self->at.snapshot))
        self->state = STREAM_LOST;
    self->asked_at = 0;
    self->ask_at = now + LOOK_AGAIN;
}

static void take(struct stream *self, const struct wire_message *m, wire_time *next_at,
                 uint64_t rate)
{
    wire_time now = client_clock();
    if (m->type == WIRE_MESSAGE_SNAPSHOT && receive_piece(self, m)) {
        size_t bytes = buf_span(m->payload).size;
        wire_time rested_at = now + rest_after(self, now - self->asked_at, bytes);
        wire_time since = *next_at > self->asked_at ? *next_at : self->asked_at;
        *next_at = since + (wire_time)(bytes * (uint64_t)WIRE_SECOND / rate);
        self->ask_at = rested_at > *next_at ? rested_at : *next_at;
        self->heard_at = now;
        self->asked_at = 0;
        take_piece(self, m);
    } else if (m->type == WIRE_MESSAGE_SNAPSHOT_DENIED &&
               m->snapshot_denied.snapshot == self->at.snapshot) {
        take_denial(self, now, &m->snapshot_denied);
    } else if (m->type == WIRE_MESSAGE_STATUS) {
        take_status(self, now, buf_span(m->payload));
    }
}

static void ask_status(struct stream *self, wire_time now)
{
    struct wire_message m = {.type = WIRE_MESSAGE_STATUS_ASK, .sender = {.role = WIRE_ROLE_CLIENT}};
    if (client_link_send(self->link, &m))
        self->look_at = now + LOOK_EVERY;
}

void stream_work(struct stream *self, wire_time *next_at, uint64_t rate)
{
    struct wire_message m;
    while (self->state < STREAM_DONE && client_link_next(self->link, &m)) {
        take(self, &m, next_at, rate);
        wire_message_clear(&m);
    }
    wire_time now = client_clock();
    bool up = client_link_is_up(self->link);
    if (self->state >= STREAM_DONE)
        return;
    if (up && now >= self->look_at)
        ask_status(self, now);
    wire_time patience = up && self->image.size == 0 ? SAVE_PATIENCE : SILENCE;
    if (now - self->heard_at > patience)
        self->state = STREAM_LOST;
    else if (up && now >= self->ask_at && (self->asked_at == 0 || now - self->asked_at > ASK_AGAIN))
        ask(self, now);
}
