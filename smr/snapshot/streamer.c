#include "smr/snapshot/streamer.h"

#include <inttypes.h>
#include <stdlib.h>
#include "smr/applier/image.h"
#include "smr/peers.h"
#include "smr/snapshot/scrub.h"
#include "smr/snapshot/snapshot.h"
#include "wire/log/feature.h"
#include "wire/base/figures.h"

#define SAY_STREAMING_EVERY WIRE_SECOND /* to the own acceptor, while it is so */
#define SPARE_ROOM (5 * WIRE_SECOND)    /* nobody is served for so long: some checkpoints are tried meanwhile */
#define LOOK_FOR_ROOM (WIRE_SECOND / 8) /* while a view is open, whether or not anybody asks */
#define BUSY_FOR WIRE_SECOND             /* after a new piece; then another reader may begin, too */
#define KEPT_FOR (2 * WIRE_SECOND)       /* time for a receiver to ask again for a lost piece */
#define ROOM_TRIES_MAX 8                 /* a reader needs some to discard its old data */

struct streamer {
    struct wire_sender self;     /* how it signs */
    enum wire_doubt doubt;           /* as in smr_config */
    struct smr_peers peers;      /* whom it lets in */
    const struct smr_base *base; /* what it reads; NULL: nothing */
    const struct smr_machine_ops *machine; /* whose state that is */
    size_t piece_bytes;          /* a piece stops growing past them */
    void *view;                  /* of it; NULL: nobody is served */
    struct buf *image;           /* in the view */
    struct buf *backup_image;    /* what a backup gets in its place; NULL: the same */
    bool backup_reads;           /* that backup has not got its last piece yet */
    bool hides_guest;            /* a guest of this view may ask as a backup does */
    wire_slot snapshot;          /* of the view */
    uint64_t pairs;              /* in it */
    wire_replica to;             /* which peer is served; WIRE_NO_REPLICA: a backup, through the own API */
    wire_time opened;            /* when */
    wire_time idle_at;           /* closed then unless it asks again */
    wire_time busy_until;        /* no other reader begins until then */
    wire_time kept_until;        /* no other reader replaces the view until then */
    uint64_t last_piece[WIRE_REPLICA_COUNT_MAX]; /* by sender: the checksum of the piece that it got last, of any view */
    wire_time told_at;           /* the acceptor was told last */
    wire_time look_at;           /* for room, then */
    wire_time spared_at;         /* room ran short, and the view was closed; 0: there was enough since */
    wire_time save_asked_at;     /* the applier was asked for a newer state last; 0: not yet */
    unsigned tries_without_room; /* of its reader, since it was opened */
    uint64_t bytes;              /* sent since it was opened */
    struct wire_writer scratch;  /* a piece in the making */
    struct smr_sum sum;          /* of the pairs sent, as far as they were sent one after the other */
    struct smr_scrub scrub;      /* looks at the base while there is no view */
    struct smr_counters counters;
};

static void close_view(struct streamer *self)
{
    if (self->view == NULL)
        return;
    self->base->ops->view_close(self->view);
    self->view = NULL;
    buf_unref(&self->image);
    buf_unref(&self->backup_image);
    self->backup_reads = self->hides_guest = false;
}

/* The released versions of madkv-admin refuse an image that names a feature which they lack. But a backup applies no
 * command, and the machine's part shows by itself whether they can read it. So a backup gets an image that names only the
 * features of commit c9a539e. A replica must never get that image: it would apply later commands in another way.
 * Returns NULL if the view is of no pause. */
static struct buf *image_for_backups(const struct streamer *self)
{
    struct wire_writer bytes = {0}, part = {0};
    struct smr_image image = {0};
    if (smr_image_decode(buf_span(self->image), &image) != WIRE_OK || image.pause.id == 0)
        return NULL;
    if (self->machine->for_backups != NULL) {
        self->machine->for_backups(image.part, &part);
        image.part = wire_writer_span(&part);
    }
    image.incarnation = 0; /* the head of each piece names it */
    image.features &= WIRE_FEATURES_FORMAT_4;
    image.preferred = 0;
    image.last = (struct smr_authorship){0};
    smr_image_encode(&image, &bytes);
    struct buf *encoded = wire_writer_take(&bytes);
    wire_writer_free(&bytes);
    wire_writer_free(&part);
    return encoded;
}

static bool is_of_backup(const struct wire_message *ask)
{
    return ask->sender.role == WIRE_ROLE_API && ask->snapshot_ask.reader == WIRE_READER_BACKUP;
}

/* Returns true if the backup that asks has begun to read this view. */
static bool is_own_backup(const struct streamer *self, const struct wire_message *ask)
{
    return self->backup_image != NULL && is_of_backup(ask) && ask->snapshot_ask.snapshot == self->snapshot;
}

/* A guest of commit 3015e02 or before that needs the view's slot goes on as a backup does. Only its first question tells it
 * from one. Then all readers get the whole image. */
static void choose_image(struct streamer *self, const struct wire_message *ask)
{
    const bool is_unnamed = ask->sender.role == WIRE_ROLE_API && ask->snapshot_ask.reader == WIRE_READER_UNNAMED;
    if (is_unnamed && ask->snapshot_ask.snapshot == 0 && ask->snapshot_ask.from == self->snapshot) {
        self->hides_guest = true;
        self->backup_reads = false;
        buf_unref(&self->backup_image);
    } else if (is_of_backup(ask) && self->backup_image == NULL && !self->hides_guest) {
        self->backup_image = image_for_backups(self);
    }
}

/* The newest state there is. self->snapshot 0: there is none. */
static void open_view(struct streamer *self, wire_time now, wire_replica to)
{
    struct smr_image image = {0};
    close_view(self);
    self->snapshot = 0;
    if (self->base == NULL)
        return;
    self->view = self->base->ops->view_open(self->base->self);
    self->image = self->base->ops->view_image(self->view);
    if (self->image == NULL || smr_image_decode(buf_span(self->image), &image) != WIRE_OK) {
        close_view(self);
        return;
    }
    self->snapshot = image.applied;
    self->pairs = self->base->ops->view_pairs(self->view);
    smr_sum_begin(&self->sum);
    self->to = to;
    self->opened = now;
    self->told_at = now - SAY_STREAMING_EVERY;
    self->bytes = self->tries_without_room = 0;
}

static wire_replica reader_of(const struct wire_message *ask)
{
    return ask->sender.role == WIRE_ROLE_API ? WIRE_NO_REPLICA : ask->sender.replica;
}

static void deny(struct streamer *self, const struct wire_message *m, bool busy,
                 struct smr_out *out)
{
    self->counters.snapshots_denied++;
    struct wire_message *n = smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_SNAPSHOT_DENIED,
                                          m->sender.role, m->sender.replica);
    n->snapshot_denied.peer = self->self.replica;
    n->snapshot_denied.snapshot = m->snapshot_ask.snapshot;
    bool is_offer = m->snapshot_ask.snapshot == WIRE_SNAPSHOT_PROBE; /* for which the asker may drop its own data */
    n->snapshot_denied.newest = is_offer && self->doubt != WIRE_DOUBT_NONE ? 0 : self->snapshot;
    n->snapshot_denied.busy = busy;
}

/* --- pieces --------------------------------------------------------------------------------------- */

struct filling {
    struct wire_writer *out; /* the piece */
    struct smr_sum *sum;     /* what its pairs are added to; NULL: they were before, or some are left out */
    size_t enough;           /* bytes of it */
    bool more;               /* pairs are left behind it */
};

static bool add_pair(void *context, struct span key, struct span value)
{
    struct filling *filling = context;
    if (filling->out->size >= filling->enough) {
        filling->more = true;
        return false;
    }
    smr_snapshot_put(filling->out, key, value);
    if (filling->sum != NULL)
        smr_sum_add(filling->sum, key, value);
    return true;
}

/* True: they are the last. A receiver that refuses a snapshot begins with its first pair again, so a base that lacks
 * pairs is found out by the second time. */
static bool fill_pairs(struct streamer *self, wire_time now, struct span after)
{
    struct filling filling = {.out = &self->scratch, .enough = self->piece_bytes};
    if (span_equal(after, smr_sum_key(&self->sum)))
        filling.sum = &self->sum;
    self->base->ops->view_scan(self->view, after, after.size > 0, add_pair, &filling);
    if (!filling.more && filling.sum != NULL)
        smr_scrub_note_done(&self->scrub, now,
                            smr_sum_fits(&self->sum, &self->scrub.machine, buf_span(self->image)));
    return !filling.more;
}

/* Likewise. */
static bool fill_image(struct streamer *self, const struct wire_message *ask)
{
    uint64_t place = ask->snapshot_ask.place;
    bool is_reduced = is_own_backup(self, ask) && buf_span(ask->payload).size == 0;
    struct span image = buf_span(is_reduced ? self->backup_image : self->image);
    size_t from = place < image.size ? (size_t)place : image.size;
    size_t left = image.size - from;
    size_t size = left < self->piece_bytes ? left : self->piece_bytes;
    wire_write_raw(&self->scratch, span_of(image.data + from, size));
    return size == left;
}

static void say_begun(const struct streamer *self, struct smr_out *out)
{
    if (self->to == WIRE_NO_REPLICA)
        smr_out_say(out, false, "sending the snapshot of slot %" PRIu64 " for a backup or a learner", self->snapshot);
    else
        smr_out_say(out, false, "sending replica %u the snapshot of slot %" PRIu64, self->to, self->snapshot);
}

static void say_sent(const struct streamer *self, struct smr_out *out)
{
    uint64_t megabytes = self->bytes / 1000000;
    if (self->to == WIRE_NO_REPLICA)
        smr_out_say(out, false, "sent the snapshot of slot %" PRIu64 " for a backup or a learner: %" PRIu64 " MB", self->snapshot,
                    megabytes);
    else
        smr_out_say(out, false, "sent replica %u the snapshot of slot %" PRIu64 ": %" PRIu64 " MB", self->to,
                    self->snapshot, megabytes);
}

/* Keeps other readers out for a while. A majority may wait for one of them, and this reader may be dead or deaf. So a repeated
 * question earns no time. A new one protects the view for about as long as the reader has worked on it, outages apart.
 * A backup has the view to itself, but only up to its last piece: the next backup may follow at once. */
static void reserve(struct streamer *self, wire_time now, const struct wire_message *ask, const struct wire_snapshot_body *piece)
{
    uint64_t *last = &self->last_piece[ask->sender.replica];
    wire_time worked = wire_time_min(now - self->opened, smr_snapshot_longest_transfer(self->bytes));
    if (piece->last && piece->image)
        worked = 0;
    if (is_own_backup(self, ask))
        self->backup_reads = piece->image || !piece->last;
    if (is_own_backup(self, ask) && !self->backup_reads) {
        self->busy_until = now;
        self->kept_until = self->idle_at;
    } else if (is_of_backup(ask) || self->backup_reads) {
        self->busy_until = self->kept_until = self->idle_at;
    } else if (piece->checksum != *last) {
        self->busy_until = now + BUSY_FOR;
        self->kept_until = wire_time_min(self->idle_at, now + KEPT_FOR + worked);
    }
    *last = piece->checksum;
}

static void send_piece(struct streamer *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out)
{
    const struct wire_snapshot_ask_body *ask = &m->snapshot_ask;
    wire_writer_clear(&self->scratch);
    bool last = ask->image ? fill_image(self, m) : fill_pairs(self, now, buf_span(m->payload));
    struct wire_message *n = smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_SNAPSHOT,
                                          m->sender.role, m->sender.replica);
    n->snapshot.peer = self->self.replica;
    n->snapshot.snapshot = self->snapshot;
    n->snapshot.image = ask->image;
    n->snapshot.place = ask->image ? ask->place : smr_snapshot_place(buf_span(m->payload));
    n->snapshot.last = last;
    n->snapshot.pairs = self->pairs;
    n->payload = wire_writer_take(&self->scratch);
    n->snapshot.checksum = smr_snapshot_checksum(n);
    self->bytes += n->payload->size;
    self->counters.pieces_sent++;
    self->idle_at = now + WIRE_STREAM_IDLE_MS * WIRE_MS;
    reserve(self, now, m, &n->snapshot);
    /* A peer asks for the image last, a backup for the pairs. */
    if (last && ask->image == (self->to != WIRE_NO_REPLICA)) {
        self->counters.snapshots_sent++;
        say_sent(self, out);
    }
}

/* --- questions ------------------------------------------------------------------------------------- */

static void tell_acceptor(struct streamer *self, wire_time now, struct smr_out *out)
{
    if (self->to == WIRE_NO_REPLICA || now - self->told_at < SAY_STREAMING_EVERY)
        return; /* a backup has no need of the log behind it */
    struct wire_message *n = smr_out_tell(out, &self->self, WIRE_MESSAGE_STREAMING, WIRE_ROLE_ACCEPTOR);
    n->streaming.slot = self->snapshot;
    n->streaming.bytes = self->base->ops->view_bytes(self->view);
    n->streaming.peer = self->to;
    self->told_at = now;
}

/* Whoever lost its state, or is behind what this replica itself has cut, needs one that leads on to its log.
 * Where little is written the next checkpoint may be days away, so it is made now. */
static void ask_for_newer(struct streamer *self, wire_time now, wire_slot from, struct smr_out *out)
{
    if (self->base == NULL ||
        (self->save_asked_at != 0 && now - self->save_asked_at < SAY_STREAMING_EVERY))
        return;
    struct wire_message *n = smr_out_tell(out, &self->self, WIRE_MESSAGE_SAVE, WIRE_ROLE_APPLIER);
    n->save.slot = from;
    self->save_asked_at = now;
}

/* Returns true if the asker can read the view that another reader has used last. */
static bool can_share(const struct streamer *self, const struct wire_message *m)
{
    if (is_of_backup(m))
        return is_own_backup(self, m);
    return self->view != NULL && !self->backup_reads && self->snapshot >= m->snapshot_ask.from;
}

/* A reader that has begun this snapshot always goes on. */
static bool is_busy(const struct streamer *self, wire_time now, const struct wire_message *m)
{
    if (self->view == NULL || self->to == reader_of(m))
        return false;
    if (!can_share(self, m))
        return now < self->kept_until;
    return now < self->busy_until && m->snapshot_ask.snapshot != self->snapshot;
}

/* Is the view good for whoever asks? It stays open even if the question is about another snapshot: that may
 * be one that came late. */
static bool goes_on(const struct streamer *self, const struct wire_message *m)
{
    return self->view != NULL && self->to == reader_of(m) &&
           self->snapshot >= m->snapshot_ask.from;
}

/* Pages that a view keeps cannot be used again, so where room runs short it is closed, whoever may be served. If
 * one that is opened soon after finds no more room, it is not for the view's sake, unless checkpoints had room without
 * it: a replica that can make none refuses writes for ever. */
static void look_for_room(struct streamer *self, wire_time now)
{
    self->look_at = now + LOOK_FOR_ROOM;
    if (self->view == NULL)
        return;
    if (!self->base->ops->view_is_dear(self->view)) {
        self->spared_at = 0;
    } else if (self->spared_at == 0 || self->opened - self->spared_at >= 4 * SPARE_ROOM ||
               self->base->ops->view_starves(self->view)) {
        self->counters.views_given_up++;
        close_view(self);
        self->spared_at = now;
    }
}

/* A newer state may be smaller, as after deletes. So the view is closed in the end, and the reader's next question opens
 * the newest one. */
static void note_reader_without_room(struct streamer *self, wire_time now)
{
    self->busy_until = self->kept_until = now;
    if (++self->tries_without_room >= ROOM_TRIES_MAX)
        close_view(self);
}

static bool spares_room(const struct streamer *self, wire_time now)
{
    return self->view == NULL && self->spared_at != 0 && now - self->spared_at < SPARE_ROOM;
}

static void receive_ask(struct streamer *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out)
{
    smr_scrub_give_up(&self->scrub, now);
    if (now >= self->look_at)
        look_for_room(self, now);
    bool withholds = self->doubt == WIRE_DOUBT_DIVERGED;
    if (m->snapshot_ask.snapshot == WIRE_SNAPSHOT_PROBE && self->to == reader_of(m) && !self->backup_reads)
        note_reader_without_room(self, now);
    if (withholds || spares_room(self, now) || is_busy(self, now, m)) {
        deny(self, m, !withholds, out);
        return;
    }
    const struct wire_snapshot_ask_body *ask = &m->snapshot_ask;
    bool was_open = goes_on(self, m) || (can_share(self, m) && (now < self->kept_until || ask->snapshot == self->snapshot));
    if (!was_open)
        open_view(self, now, reader_of(m));
    if (self->view == NULL || self->snapshot < ask->from || (ask->snapshot != 0 && ask->snapshot != self->snapshot)) {
        deny(self, m, false, out);
        if (self->snapshot < ask->from)
            ask_for_newer(self, now, ask->from, out);
        if (!was_open)
            close_view(self);
        return;
    }
    self->to = reader_of(m);
    choose_image(self, m);
    if (!was_open)
        say_begun(self, out);
    send_piece(self, now, m, out);
    tell_acceptor(self, now, out);
}

/* ADMIN of the own API. */
static void receive_order(struct streamer *self, wire_time now, const struct wire_message *m, struct smr_out *out)
{
    smr_scrub_order(&self->scrub, now);
    struct wire_message *n = smr_out_tell(out, &self->self, WIRE_MESSAGE_ADMIN_DONE, WIRE_ROLE_API);
    n->admin_done.tag = m->admin.tag;
    n->admin_done.outcome = WIRE_ADMIN_DONE;
}

static bool makes_sense(const struct wire_message *m)
{
    const struct wire_snapshot_ask_body *ask = &m->snapshot_ask;
    return m->type == WIRE_MESSAGE_SNAPSHOT_ASK && (m->sender.role == WIRE_ROLE_LEARNER || m->sender.role == WIRE_ROLE_API) &&
           ask->from > 0 && buf_span(m->payload).size <= WIRE_KEY_BYTES_MAX &&
           (ask->snapshot > 0 || (!ask->image && buf_span(m->payload).size == 0));
}

/* --- the role --------------------------------------------------------------------------------------- */

/* What holds before and after every step. */
static void check(const struct streamer *self)
{
    assert((self->view == NULL) == (self->image == NULL));
    assert(self->view == NULL || self->snapshot != 0);
}

static void streamer_receive(void *role, wire_time now, const struct wire_message *m,
                             struct smr_out *out)
{
    struct streamer *self = role;
    check(self);
    if (!smr_peers_admit(&self->peers, &m->sender, &self->counters))
        return;
    if (m->type == WIRE_MESSAGE_ADMIN && m->sender.replica == self->self.replica)
        receive_order(self, now, m, out);
    else if (!makes_sense(m))
        self->counters.senseless_messages++;
    else
        receive_ask(self, now, m, out);
    check(self);
}

static wire_time streamer_deadline(const void *role)
{
    const struct streamer *self = role;
    if (self->view == NULL)
        return self->scrub.deadline;
    return self->look_at < self->idle_at ? self->look_at : self->idle_at;
}

static void streamer_wake(void *role, wire_time now, struct smr_out *out)
{
    struct streamer *self = role;
    (void)out;
    if (self->view == NULL)
        smr_scrub_wake(&self->scrub, now);
    else if (now >= self->idle_at)
        close_view(self);
    else if (now >= self->look_at)
        look_for_room(self, now);
    check(self);
}

static void streamer_figures(const void *role, wire_time now, struct wire_writer *out)
{
    const struct streamer *self = role;
    smr_scrub_figures(&self->scrub, now, out);
    if (self->view != NULL) {
        wire_figure_number(out, "streamer.to_replica", self->to);
        wire_figure_number(out, "streamer.snapshot_slot", self->snapshot);
        wire_figure_number(out, "streamer.sent_bytes", self->bytes);
    }
    smr_counters_figures(&self->counters, "streamer", out);
}

static void streamer_destroy(void *role)
{
    struct streamer *self = role;
    close_view(self);
    smr_scrub_give_up(&self->scrub, 0);
    wire_writer_free(&self->scratch);
    free(self);
}

static const struct smr_role_ops streamer_ops = {
    .name = "streamer",
    .receive = streamer_receive,
    .wake = streamer_wake,
    .deadline = streamer_deadline,
    .figures = streamer_figures,
    .destroy = streamer_destroy,
};

struct smr_role smr_streamer_new(const struct smr_config *config, struct smr_machine machine)
{
    struct streamer *self = wire_calloc(1, sizeof *self);
    self->self = config->self;
    self->self.role = WIRE_ROLE_STREAMER;
    self->base = machine.base;
    self->doubt = config->doubt;
    self->machine = machine.ops;
    self->piece_bytes = config->checkpointing.piece_bytes;
    if (self->piece_bytes == 0 || self->piece_bytes > WIRE_PIECE_BYTES)
        self->piece_bytes = WIRE_PIECE_BYTES;
    smr_peers_init(&self->peers, config);
    smr_scrub_init(&self->scrub, config, machine, self->piece_bytes, &self->counters);
    return (struct smr_role){.ops = &streamer_ops, .self = self};
}

const struct smr_counters *smr_streamer_counters(struct smr_role streamer)
{
    assert(streamer.ops == &streamer_ops);
    return &((struct streamer *)streamer.self)->counters;
}
