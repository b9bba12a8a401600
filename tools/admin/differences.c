#include "tools/admin/differences.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/net/link.h"
#include "server/store/kv_value.h"
#include "smr/snapshot/receiver.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

#define ASK_AGAIN (200 * WIRE_MS)   /* an unanswered or denied request is repeated then */
#define SILENCE (120 * WIRE_SECOND) /* a replica's checkpoint may take so long */

enum {
    FOUND_MAX = 100000, /* keys that one pass remembers */
    SHOWN_BYTES = 40,   /* of a value */
    POLL_MS = 20,
};

/* --- one replica's pairs, in the order of their keys ------------------------------------------ */

struct side {
    const struct picture_replica *replica;
    struct client_link *link;
    wire_time deadline;     /* of all reading */
    wire_slot from;         /* the checkpoint must be of this slot or a later one */
    struct smr_mark at;     /* how far the pieces have come */
    struct buf *piece;      /* the last one */
    struct wire_reader in;  /* its pairs that are left */
    struct span key, value; /* the current pair; a key of no bytes: there is none */
    bool has_failed;        /* the replica gave no further piece */
};

static void ask(struct side *self)
{
    struct wire_message m = {.type = WIRE_MESSAGE_SNAPSHOT_ASK,
                             .sender = {.role = WIRE_ROLE_CLIENT,
                                        .cluster = self->replica->sender.cluster,
                                        .group = self->replica->group},
                             .snapshot_ask = {.peer = self->replica->id, .from = self->from}};
    m.snapshot_ask.reader = WIRE_READER_COMPARISON;
    smr_receiver_ask(&self->at, NULL, &m);
    client_link_send(self->link, &m);
    wire_message_clear(&m);
}

/* Returns true if the message is the next piece. */
static bool take(struct side *self, const struct wire_message *m)
{
    if (m->type == WIRE_MESSAGE_SNAPSHOT_DENIED && !m->snapshot_denied.busy)
        self->has_failed |= self->at.snapshot != 0 && m->snapshot_denied.snapshot != 0;
    if (m->type != WIRE_MESSAGE_SNAPSHOT || m->snapshot.checksum != smr_snapshot_checksum(m) ||
        !smr_receiver_is_next(&self->at, NULL, self->from, &m->snapshot) ||
        !smr_receiver_take(&self->at, NULL, m))
        return false;
    self->at.snapshot = m->snapshot.snapshot;
    buf_unref(&self->piece);
    self->piece = buf_ref(m->payload);
    self->in = wire_reader_of(buf_span(self->piece));
    return true;
}

static void fetch_piece(struct side *self)
{
    wire_time deadline = wire_time_min(self->deadline, client_clock() + SILENCE);
    wire_time ask_at = 0;
    while (!self->has_failed) {
        struct wire_message m;
        while (client_link_next(self->link, &m)) {
            bool is_taken = take(self, &m);
            wire_message_clear(&m);
            if (is_taken)
                return;
        }
        if (client_link_is_up(self->link) && client_clock() >= ask_at) {
            ask(self);
            ask_at = client_clock() + ASK_AGAIN;
        }
        struct pollfd item = client_link_poll(self->link);
        poll(&item, 1, POLL_MS);
        self->has_failed |= client_clock() >= deadline;
    }
}

static void advance(struct side *self)
{
    while (!smr_snapshot_next(&self->in, &self->key, &self->value)) {
        self->key = (struct span){0};
        if (self->at.whole || self->has_failed)
            return;
        fetch_piece(self);
    }
}

/* --- a pass over both ------------------------------------------------------------------------- */

struct difference {
    struct buf *key;
    uint64_t hash;    /* of both values */
    bool is_certain;  /* no client's write can explain it */
    struct buf *line; /* for people */
};

struct pass {
    struct difference *found; /* in the order of their keys */
    size_t count;
    bool is_cut; /* there are more */
};

static void quote(struct span bytes, size_t size_max, struct wire_writer *out)
{
    struct json json = {.out = out};
    struct span shown = span_of(bytes.data, bytes.size < size_max ? bytes.size : size_max);
    if (json_is_utf8(shown))
        json_utf8(&json, shown);
    else
        json_text(&json, shown);
    if (shown.size < bytes.size)
        wire_write_format(out, "... (%zu bytes)", bytes.size);
}

static void describe_value(const struct side *side, struct span stored, struct wire_writer *out)
{
    char node[WIRE_NODE_TEXT_MAX];
    wire_write_format(out, "%s has ",
                      wire_node_text(side->replica->group, side->replica->id, node));
    if (stored.size == 0)
        wire_write_text(out, "none");
    else
        quote(kv_value_of(stored), SHOWN_BYTES, out);
}

/* stored: by side; no bytes if it lacks the key. */
static void note(struct pass *pass, const struct side *sides, struct span key,
                 const struct span *stored)
{
    struct kv_head heads[2];
    struct wire_writer line = {0};
    pass->is_cut |= pass->count == FOUND_MAX;
    if (pass->is_cut)
        return;
    struct span value = kv_value_read(stored[0], &heads[0]);
    bool has_same_value = span_equal(value, kv_value_read(stored[1], &heads[1]));
    wire_write_text(&line, "  ");
    quote(key, WIRE_KEY_BYTES_MAX, &line);
    wire_write_text(&line, ": ");
    describe_value(&sides[0], stored[0], &line);
    wire_write_text(&line, ", ");
    describe_value(&sides[1], stored[1], &line);
    wire_write_text(&line, has_same_value && stored[0].size > 0 && stored[1].size > 0
                               ? " with another version or TTL\n"
                               : "\n");
    pass->found[pass->count++] =
        (struct difference){.key = buf_copy(key),
                            .hash = wire_hash_seeded(stored[1], wire_hash(stored[0])),
                            .is_certain = sides[0].at.snapshot == sides[1].at.snapshot ||
                                          (heads[0].version != 0 &&
                                           heads[0].version == heads[1].version && !has_same_value),
                            .line = wire_writer_take(&line)};
    wire_writer_free(&line);
}

/* Reads checkpoints of that slot or later. Returns false if a replica failed. */
static bool run_pass(struct pass *pass, struct side *sides, wire_slot from)
{
    pass->found = wire_calloc(FOUND_MAX, sizeof *pass->found);
    for (int i = 0; i < 2; i++) {
        sides[i].from = from;
        sides[i].at = (struct smr_mark){0};
        sides[i].in = wire_reader_of((struct span){0});
        advance(&sides[i]);
    }
    while (!sides[0].has_failed && !sides[1].has_failed &&
           sides[0].key.size + sides[1].key.size > 0) {
        int order = sides[0].key.size == 0   ? 1
                    : sides[1].key.size == 0 ? -1
                                             : span_compare(sides[0].key, sides[1].key);
        const struct span stored[2] = {order <= 0 ? sides[0].value : (struct span){0},
                                       order >= 0 ? sides[1].value : (struct span){0}};
        if (!span_equal(stored[0], stored[1]))
            note(pass, sides, sides[order > 0].key, stored);
        if (order <= 0)
            advance(&sides[0]);
        if (order >= 0)
            advance(&sides[1]);
        if (!wire_read_more(&sides[0].in))
            wire_say_fleeting("comparing keys: %" PRIu64 " so far", sides[0].at.totals.pairs);
    }
    return !sides[0].has_failed && !sides[1].has_failed;
}

static void free_pass(struct pass *pass)
{
    for (size_t i = 0; i < pass->count; i++) {
        buf_unref(&pass->found[i].key);
        buf_unref(&pass->found[i].line);
    }
    free(pass->found);
}

/* --- two passes ------------------------------------------------------------------------------- */

static int by_key(const void *one, const void *other)
{
    return span_compare(buf_span(((const struct difference *)one)->key),
                        buf_span(((const struct difference *)other)->key));
}

static void report(const struct pass *earlier, const struct pass *last, size_t shown_max,
                   struct wire_writer *out)
{
    size_t count = 0;
    for (size_t i = 0; i < last->count; i++) {
        const struct difference *found = &last->found[i];
        const struct difference *before =
            bsearch(found, earlier->found, earlier->count, sizeof *found, by_key);
        bool counts = found->is_certain || (before != NULL && before->hash == found->hash);
        if (counts && ++count <= shown_max)
            wire_write_raw(out, buf_span(found->line));
    }
    if (count == 0 && !last->is_cut)
        wire_write_text(out, "  No key differs, unless clients keep changing it.\n");
    else
        wire_write_format(out, "  %s%zu %s.\n", last->is_cut ? "At least " : "", count,
                          count == 1 ? "key differs" : "keys differ");
}

static wire_slot later(wire_slot one, wire_slot other)
{
    return one > other ? one : other;
}

bool differences_describe(const struct picture_replica *one, const struct picture_replica *other,
                          size_t shown_max, wire_time deadline, struct wire_writer *out)
{
    struct side sides[2] = {{.replica = one}, {.replica = other}};
    struct pass passes[2] = {0};
    for (int i = 0; i < 2; i++) {
        sides[i].deadline = deadline;
        sides[i].link = client_link_open(sides[i].replica->address);
        sides[i].has_failed = sides[i].link == NULL;
    }
    wire_slot applied =
        one->applied.value < other->applied.value ? one->applied.value : other->applied.value;
    bool is_read = run_pass(&passes[0], sides, later(applied, 1));
    bool is_frozen = picture_figure(one, "acceptor.is_stranded").known ||
                     picture_figure(other, "acceptor.is_stranded").known;
    if (is_read && is_frozen) /* each key of the one pass then counts */
        wire_write_text(out, "  One of them has fallen behind, so later writes differ, too.\n");
    bool needs_two = is_read && !is_frozen && passes[0].count > 0 &&
                     sides[0].at.snapshot != sides[1].at.snapshot;
    if (needs_two)
        is_read = run_pass(&passes[1], sides, later(sides[0].at.snapshot, sides[1].at.snapshot));
    if (is_read)
        report(&passes[0], &passes[needs_two], shown_max, out);
    for (int i = 0; i < 2; i++) {
        if (sides[i].link != NULL)
            client_link_close(&sides[i].link, 0);
        buf_unref(&sides[i].piece);
        free_pass(&passes[i]);
    }
    return is_read;
}
