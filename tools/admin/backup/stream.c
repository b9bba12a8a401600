#include "tools/admin/backup/stream.h"

#include "client/core/sender.h"
#include "server/machine/kv_machine.h"
#include "smr/applier/image.h"
#include "smr/snapshot/receiver.h"
#include "wire/base/error.h"
#include "wire/base/figures.h"
#include "wire/cli/say.h"

#define ASK_AGAIN (1 * WIRE_SECOND)       /* the giver needs less to make a piece */
#define SILENCE (10 * WIRE_SECOND)        /* then the giver counts as gone */
#define SAVE_PATIENCE (120 * WIRE_SECOND) /* for the giver's checkpoint to become durable */
#define LOOK_EVERY (250 * WIRE_MS)        /* between two STATUS requests */
#define LOOK_AGAIN (20 * WIRE_MS)         /* after the giver denied a request */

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

/* Returns the writer for the image, or NULL once the image is complete. */
static struct wire_writer *wanted_image(struct stream *self)
{
    return self->state == STREAM_IMAGE ? &self->image : NULL;
}

static void ask(struct stream *self, wire_time now)
{
    struct wire_message m = {
        .type = WIRE_MESSAGE_SNAPSHOT_ASK,
        .sender = {.role = WIRE_ROLE_CLIENT, .cluster = self->at.cluster, .group = self->at.group},
        .snapshot_ask = {
            .peer = self->giver, .from = self->at.snapshot, .reader = WIRE_READER_BACKUP}};
    smr_receiver_ask(&self->at, wanted_image(self), &m);
    if (self->start != NULL && self->state == STREAM_IMAGE) {
        buf_unref(&m.payload);
        m.payload = buf_copy(span_text("whole"));
    }
    if (client_link_send(self->link, &m))
        self->asked_at = now;
    wire_message_clear(&m);
}

/* Returns true, and advances the stream, if this is the requested piece and it is intact. */
static bool receive_piece(struct stream *self, const struct wire_message *m)
{
    return m->sender.incarnation == self->incarnation &&
           smr_receiver_is_next(&self->at, wanted_image(self), self->at.snapshot, &m->snapshot) &&
           m->snapshot.checksum == smr_snapshot_checksum(m) &&
           smr_receiver_take(&self->at, wanted_image(self), m);
}

/* Returns true if the image is that of the requested state and, once all pairs have arrived,
 * matches them. */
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
    part->version = settle_version(self->settle, image.group, part->slot);
    return true;
}

static int write_piece(struct stream *self, const struct wire_message *m)
{
    const bool is_image = self->state == STREAM_IMAGE;
    const struct span bytes = buf_span(m->payload);
    int status = is_image ? WIRE_EXIT_OK : settle_write(self->settle, self->file, bytes);
    if (status != WIRE_EXIT_OK || self->start == NULL)
        return status;
    if (is_image)
        return start_add(self->start, START_IMAGE, self->at.group, bytes);
    status = start_add(self->start, START_PAIRS, self->at.group, settle_rest(self->settle));
    return status == WIRE_EXIT_OK && m->snapshot.last
               ? start_add_blocks(self->start, self->at.group, self->file->part.blocks)
               : status;
}

static void take_piece(struct stream *self, const struct wire_message *m)
{
    bool is_image = self->state == STREAM_IMAGE;
    if (write_piece(self, m) != WIRE_EXIT_OK) {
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

/* Returns how long to wait before the next request, so that a busy giver spends most of its time on
 * clients. */
static wire_time rest_after(const struct stream *self, wire_time took, size_t bytes)
{
    return self->pace.busy ? 3 * smr_pace_rest(&self->pace, took, bytes) : 0;
}

/* The giver reads the state from a checkpoint, so the backup waits until one succeeds. */
static void tell_of_checkpoint(struct stream *self, struct span figures)
{
    struct wire_figure failing;
    if (self->has_told || self->image.size > 0 ||
        !wire_figure_find(figures, "checkpoint.failing", &failing) || failing.number == 0)
        return;
    self->has_told = true;
    wire_say("waiting for s%u.%u, which has no room for its checkpoint: free some space on its "
             "disk, or delete the newest pairs",
             self->at.group, self->giver);
}

/* A giver that is cut off from its leader answers, but never reaches the slot of the state. */
static void take_status(struct stream *self, wire_time now, const struct wire_message *m)
{
    const struct client_node giver = {NULL, self->at.cluster, self->at.group, self->giver,
                                      self->incarnation};
    struct wire_figure applied;
    if (client_sender_judge(giver, &m->sender, buf_span(m->payload)) != CLIENT_SENDER_MEANT)
        return;
    tell_of_checkpoint(self, buf_span(m->payload));
    if (wire_figure_find(buf_span(m->payload), "applier.applied_slot", &applied)) {
        smr_pace_note(&self->pace, now, applied.number, 0);
        if (applied.number == self->applied && applied.number < self->at.snapshot)
            return;
        self->applied = applied.number;
    }
    self->working_at = now;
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

/* The giver answers in order, however slow the line is. So a request is lost only if a STATUS that was
 * asked for long after it has come first. */
static void note_lost_request(struct stream *self)
{
    if (self->looked_at - self->asked_at > ASK_AGAIN)
        self->asked_at = 0;
    self->look_at = self->looked_at + LOOK_EVERY;
    self->looked_at = 0;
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
        note_lost_request(self);
        take_status(self, now, m);
    }
}

static void ask_status(struct stream *self, wire_time now)
{
    struct wire_message m = {.type = WIRE_MESSAGE_STATUS_ASK, .sender = {.role = WIRE_ROLE_CLIENT}};
    if (!client_link_send(self->link, &m))
        return;
    self->look_at = now + ASK_AGAIN; /* unless the answer comes */
    if (self->looked_at == 0)
        self->looked_at = now;
}

/* Only a piece is a large message. */
static void note_progress(struct stream *self, wire_time now)
{
    size_t unfinished = client_link_unfinished(self->link);
    if (unfinished > self->unfinished && unfinished >= WIRE_LARGE_BYTES)
        self->heard_at = now;
    self->unfinished = unfinished;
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
    note_progress(self, now);
    if (up && now >= self->look_at && self->unfinished == 0)
        ask_status(self, now);
    const bool is_saving = self->image.size == 0 && now - self->working_at < SILENCE;
    wire_time patience = is_saving ? SAVE_PATIENCE : SILENCE;
    if (now - self->heard_at > patience)
        self->state = STREAM_LOST;
    else if (up && now >= self->ask_at && self->asked_at == 0)
        ask(self, now);
}
