#include "tests/unit/smr/snapshot_states.h"

#include <stdio.h>

#include "smr/applier/image.h"
#include "smr/applier/session.h"
#include "smr/snapshot/snapshot.h"

/* Checks of a part: its totals, as a machine with pairs has them. */
static bool listing_fits(struct span part, const struct smr_totals *totals)
{
    struct wire_reader in = wire_reader_of(part);
    uint64_t pairs = wire_read_uint(&in, UINT64_MAX);
    uint64_t hash_sum = wire_read_uint(&in, UINT64_MAX);
    return wire_read_end(&in) == WIRE_OK && pairs == totals->pairs && hash_sum == totals->hash_sum;
}

const struct smr_machine_ops snapshot_machine_ops = {.fits = listing_fits};

static void put_pair(const struct smr_base *base, struct smr_totals *totals, int number)
{
    char key[16], value[16];
    snprintf(key, sizeof key, "key%03d", number);
    snprintf(value, sizeof value, "value%d", number);
    base->ops->put(base->self, span_text(key), span_text(value));
    smr_totals_add(totals, span_text(key), span_text(value));
}

void snapshot_fill(const struct smr_base *base, const struct snapshot_state *state)
{
    struct wire_writer part = {0}, sessions = {0}, image = {0};
    struct smr_totals totals = {0};
    struct smr_sessions *table = smr_sessions_new();
    base->ops->begin(base->self);
    for (int i = 0; i < PAIRS; i++)
        put_pair(base, &totals, i);
    wire_write_uint(&part, totals.pairs + state->more);
    wire_write_uint(&part, totals.hash_sum);
    smr_sessions_encode(table, &sessions);
    if (state->has_bad_sessions)
        wire_write_uint(&sessions, 7);
    smr_sessions_free(table);
    struct smr_image head = {.cluster = state->of.cluster, .group = state->of.group,
                             .applied = state->applied, .sessions = wire_writer_span(&sessions),
                             .part = wire_writer_span(&part)};
    smr_image_encode(&head, &image);
    ck_assert_int_eq(base->ops->commit(base->self, wire_writer_span(&image)), WIRE_OK);
    wire_writer_free(&part);
    wire_writer_free(&sessions);
    wire_writer_free(&image);
}

unsigned snapshot_complaints;

const struct wire_message *snapshot_next_message(struct stand *stand)
{
    while (stand->seen < stand->out.count) {
        const struct smr_effect *effect = &stand->out.effects[stand->seen++];
        if (effect->kind == SMR_SEND)
            return &effect->message;
        struct buf *line = effect->say.line;
        snapshot_complaints +=
            memmem(line->data, line->size, "can apply nothing", 17) || memmem(line->data, line->size, "no room", 7);
    }
    return NULL;
}
