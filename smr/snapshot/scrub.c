#include "smr/snapshot/scrub.h"

#include "smr/applier/image.h"
#include "wire/base/figures.h"

#define REST (20 * WIRE_MS) /* after a piece */
#define SHARE 10            /* of the time, one part at most is spent comparing */
#define ENTRY_BYTES 32      /* of the expiry index, beside its key */
#define PAIR_BYTES 256      /* a pair counts so many more: it takes time however small it is */

/* --- the sum ---------------------------------------------------------------------------------- */

void smr_sum_begin(struct smr_sum *self)
{
    *self = (struct smr_sum){.ascends = true};
}

void smr_sum_add(struct smr_sum *self, struct span key, struct span value)
{
    self->ascends =
        self->ascends && key.size <= sizeof self->key && span_compare(smr_sum_key(self), key) < 0;
    smr_totals_add(&self->totals, key, value);
    self->key_size = key.size < sizeof self->key ? key.size : sizeof self->key;
    memcpy(self->key, key.data, self->key_size);
}

bool smr_sum_fits(const struct smr_sum *self, const struct smr_machine *machine, struct span image)
{
    struct smr_image parts;
    return self->ascends && smr_image_decode(image, &parts) == WIRE_OK &&
           machine->ops->fits(parts.part, &self->totals);
}

/* --- the comparison --------------------------------------------------------------------------- */

void smr_scrub_init(struct smr_scrub *self, const struct smr_config *config,
                    struct smr_machine machine, size_t piece_bytes, struct smr_counters *counters)
{
    *self = (struct smr_scrub){.machine = machine,
                               .timing = config->timing,
                               .piece_bytes = piece_bytes,
                               .counters = counters,
                               .deadline = machine.base == NULL ? WIRE_NEVER : 0};
    self->timing.scrub_first *=
        config->self.replica + 1; /* so that peers are at it one after the other */
}

static void close_view(struct smr_scrub *self)
{
    assert(self->view != NULL);
    self->machine.base->ops->view_close(self->view);
    self->view = NULL;
}

void smr_scrub_give_up(struct smr_scrub *self, wire_time now)
{
    if (self->view == NULL)
        return;
    close_view(self);
    self->counters->scrubs_given_up++;
    self->deadline = now + self->timing.scrub_first;
}

void smr_scrub_note_done(struct smr_scrub *self, wire_time now, bool fits)
{
    assert(self->machine.base != NULL);
    self->counters->scrubs++;
    self->deadline = now + self->timing.scrub;
    if (fits)
        return;
    self->counters->scrubs_unfit++;
    self->machine.base->ops->lose(self->machine.base->self,
                                  "its pairs are not those that its image was made with");
}

struct piece {
    struct smr_scrub *scrub; /* what is added to */
    size_t left;             /* bytes still to be read */
    bool more;               /* pairs or entries are left behind it */
};

/* Returns false if the piece is full. */
static bool take(struct piece *piece, size_t bytes)
{
    piece->more = piece->left == 0;
    piece->left -= bytes < piece->left ? bytes : piece->left;
    return !piece->more;
}

static bool add_pair(void *context, struct span key, struct span value)
{
    struct piece *piece = context;
    struct smr_scrub *self = piece->scrub;
    if (!take(piece, key.size + value.size + PAIR_BYTES))
        return false;
    smr_sum_add(&self->sum, key, value);
    uint64_t expiry =
        self->machine.ops->expiry_of == NULL ? 0 : self->machine.ops->expiry_of(value);
    self->expiry_sum += expiry == 0 ? 0 : wire_hash_seeded(key, expiry);
    return true;
}

static bool add_entry(void *context, struct smr_expiry entry, bool holds)
{
    struct piece *piece = context;
    struct smr_scrub *self = piece->scrub;
    if (entry.key.size > sizeof self->sum.key || !take(piece, entry.key.size + ENTRY_BYTES))
        return false;
    self->expiry_sum -= holds ? wire_hash_seeded(entry.key, entry.time_ms) : 0;
    self->entry_ms = entry.time_ms;
    self->sum.key_size = entry.key.size;
    memcpy(self->sum.key, entry.key.data, entry.key.size);
    return true;
}

static void end(struct smr_scrub *self, wire_time now, bool fits)
{
    wire_time took = now - self->begun;
    close_view(self);
    if (fits)
        self->verified = self->begun;
    smr_scrub_note_done(self, now, fits);
    if (self->deadline < now + SHARE * took)
        self->deadline = now + SHARE * took;
}

static void read_index(struct smr_scrub *self, wire_time now)
{
    const struct smr_base *base = self->machine.base;
    struct piece piece = {.scrub = self, .left = self->piece_bytes};
    const struct smr_expiry last = {self->entry_ms, smr_sum_key(&self->sum)};
    enum wire_error error = base->ops->view_scan_expiries(self->view, last, add_entry, &piece);
    if (error == WIRE_OK && piece.more)
        return;
    if (error == WIRE_DAMAGED || (error == WIRE_OK && self->expiry_sum != 0)) {
        self->indexes_unfit++;
        base->ops->lose_expiries(base->self, self->machine.ops->expiry_of);
    }
    end(self, now, true);
}

static void read_pairs(struct smr_scrub *self, wire_time now)
{
    const struct smr_base_ops *ops = self->machine.base->ops;
    struct piece piece = {.scrub = self, .left = self->piece_bytes};
    struct span last = smr_sum_key(&self->sum);
    ops->view_scan(self->view, last, last.size > 0, add_pair, &piece);
    if (piece.more && self->sum.ascends)
        return;
    struct buf *image = ops->view_image(self->view);
    bool fits = image == NULL ? self->sum.totals.pairs == 0 /* no checkpoint was ever made */
                              : smr_sum_fits(&self->sum, &self->machine, buf_span(image));
    buf_unref(&image);
    self->is_at_index = fits && ops->view_scan_expiries != NULL;
    self->entry_ms = self->sum.key_size = 0;
    if (!self->is_at_index)
        end(self, now, fits);
}

static void go_on(struct smr_scrub *self, wire_time now)
{
    assert(self->view != NULL && self->sum.ascends);
    self->deadline = now + REST;
    if (!self->is_at_index)
        read_pairs(self, now);
    if (self->is_at_index)
        read_index(self, now);
}

void smr_scrub_wake(struct smr_scrub *self, wire_time now)
{
    const struct smr_base *base = self->machine.base;
    if (now < self->deadline)
        return;
    if (self->deadline == 0) {
        self->deadline = now + self->timing.scrub_first;
        return;
    }
    if (self->view == NULL) {
        self->view = base->ops->view_open(base->self);
        self->begun = now;
        self->is_at_index = false;
        self->expiry_sum = 0;
        smr_sum_begin(&self->sum);
    }
    if (base->ops->view_is_dear(self->view))
        smr_scrub_give_up(self, now);
    else
        go_on(self, now);
}

void smr_scrub_order(struct smr_scrub *self, wire_time now)
{
    if (self->machine.base == NULL)
        self->verified = now; /* nothing is saved */
    else if (self->view == NULL)
        self->deadline = now;
}

void smr_scrub_figures(const struct smr_scrub *self, wire_time now, struct wire_writer *out)
{
    bool is_due = self->deadline != 0 && self->deadline <= now;
    wire_figure_number(out, "streamer.verifying", self->view != NULL || is_due);
    if (self->view != NULL)
        wire_figure_number(out, "streamer.verifying_pairs", self->sum.totals.pairs);
    if (self->indexes_unfit != 0)
        wire_figure_number(out, "streamer.indexes_unfit", self->indexes_unfit);
    if (self->verified != 0)
        wire_figure_number(out, "streamer.verified_ms",
                           (uint64_t)((now - self->verified) / WIRE_MS));
}
