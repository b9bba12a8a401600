/* Snapshots, and the deletion of what they replace.
 *
 * The engine writes a snapshot and begins a new append-only file at the same moment. The pieces go
 * behind those of the current snapshot. One write of the manifest then switches to them, and only
 * pairs that the stored manifest no longer needs are deleted. Each step notes its progress in the
 * manifest, so the next owner goes on after a crash between any two. */
#include "client/redis/engine/rules/role_inside.h"

#include <assert.h>

#define RETRY_TIME (10 * WIRE_SECOND) /* after a snapshot that the engine could not write */

enum {
    RECORD_WEIGHT = 4096, /* fetching a record takes about as long as loading so many bytes */
    DELETIONS_MAX = WIRE_CHECK_KEYS_MAX - 1, /* in one call, beside the manifest */
};

static uint64_t end_of_snapshot(const struct engine_manifest *manifest)
{
    return manifest->first_piece + engine_piece_count(manifest->snapshot_bytes);
}

bool role_needs_snapshot(struct role *self)
{
    const struct role_term *term = &self->term;
    uint64_t weight = term->head.bytes - term->manifest.skipped_bytes +
                      (term->head.end - term->manifest.first_record) * RECORD_WEIGHT;
    return term->snapshot.step == SNAPSHOT_NONE && weight > self->config.snapshot_bytes &&
           weight > term->manifest.snapshot_bytes && role_is_due(self, term->snapshot.retry_at);
}

void role_take_new_file(struct role *self, uint64_t offset)
{
    assert(self->term.snapshot.step == SNAPSHOT_WRITING && self->term.round == ROUND_CUTTING);
    self->term.snapshot.offset = offset;
}

void role_place_snapshot(struct role *self)
{
    struct role_term *term = &self->term;
    struct role_snapshot *snapshot = &term->snapshot;
    if (snapshot->is_placed || term->position != snapshot->offset)
        return;
    snapshot->is_placed = true;
    snapshot->first_record = term->next_record;
    snapshot->skipped_bytes = term->head.bytes;
}

void role_take_snapshot(struct role *self, wire_time now, uint64_t size)
{
    struct role_snapshot *snapshot = &self->term.snapshot;
    assert(snapshot->step == SNAPSHOT_WRITING);
    snapshot->step = size > 0 ? SNAPSHOT_UPLOADING : SNAPSHOT_NONE;
    snapshot->size = size;
    snapshot->retry_at = size > 0 ? now : now + RETRY_TIME;
}

/* --- upkeep ----------------------------------------------------------------------------------- */

void role_write_manifest(struct role *self, struct engine_manifest next)
{
    struct role_term *term = &self->term;
    next.writes++;
    const struct engine_value before = engine_manifest_encode(&term->manifest);
    const struct engine_value after = engine_manifest_encode(&next);
    const struct engine_value head = engine_head_encode(&term->head);
    role_require_token(self);
    if (term->snapshot.step == SNAPSHOT_SWITCHING)
        calls_require(self->config.calls, ENGINE_HEAD, 0, engine_value_span(&head));
    calls_require(self->config.calls, ENGINE_MANIFEST, 0, engine_value_span(&before));
    calls_put(self->config.calls, ENGINE_MANIFEST, 0, engine_value_span(&after));
    term->manifest = next;
    term->upkeep_call = calls_send(self->config.calls, 0);
    term->upkeep_at = self->now;
}

/* The pause leaves at least half of the time to the rounds. */
void role_take_upkeep(struct role *self, const struct calls_answer *answer)
{
    if (!role_has_held(self, answer))
        return;
    self->term.upkeep_at = self->now + wire_time_min(self->now - self->term.upkeep_at, WIRE_SECOND);
    if (self->term.snapshot.step == SNAPSHOT_SWITCHING)
        self->term.snapshot.step = SNAPSHOT_NONE;
    if (self->state == ROLE_STARTING)
        role_begin_serving(self);
}

/* Adds deletions to the call and notes them in `next`. Returns false if there is no garbage. */
static bool delete_garbage(struct role *self, struct engine_manifest *next)
{
    const struct role_term *term = &self->term;
    struct calls *calls = self->config.calls;
    size_t count = 0;
    for (; count < DELETIONS_MAX && next->kept_piece < next->first_piece; count++)
        calls_delete(calls, ENGINE_PIECE, next->kept_piece++);
    /* An earlier owner may have left an unfinished upload. */
    uint64_t needed = end_of_snapshot(next) + term->snapshot.uploaded;
    for (; count < DELETIONS_MAX && next->piece_end > needed; count++)
        calls_delete(calls, ENGINE_PIECE, --next->piece_end);
    for (; count < DELETIONS_MAX && next->kept_record < term->old_record; count++)
        calls_delete(calls, ENGINE_RECORD, next->kept_record++);
    return count > 0;
}

static void upload_piece(struct role *self, struct engine_manifest next)
{
    struct role_snapshot *snapshot = &self->term.snapshot;
    const struct role_host *host = &self->config.host;
    uint64_t offset = snapshot->uploaded * ENGINE_CHUNK_BYTES, left = snapshot->size - offset;
    size_t size = left < ENGINE_CHUNK_BYTES ? (size_t)left : ENGINE_CHUNK_BYTES;
    const char *problem = host->read(host->self, ROLE_SNAPSHOT, offset, self->chunk, size);
    if (problem != NULL) {
        role_give_up(self, problem);
        return;
    }
    assert(next.piece_end == end_of_snapshot(&next) + snapshot->uploaded);
    calls_put(self->config.calls, ENGINE_PIECE, next.piece_end++, span_of(self->chunk, size));
    snapshot->uploaded++;
    role_write_manifest(self, next);
}

/* Between two rounds, so that the stored log has all changes that the snapshot holds. */
static void switch_to_snapshot(struct role *self, struct engine_manifest next)
{
    struct role_snapshot *snapshot = &self->term.snapshot;
    assert(snapshot->is_placed && snapshot->first_record <= self->term.head.end);
    next.first_piece = end_of_snapshot(&next);
    next.snapshot_bytes = snapshot->size;
    next.first_record = snapshot->first_record;
    next.skipped_bytes = snapshot->skipped_bytes;
    *snapshot = (struct role_snapshot){.step = SNAPSHOT_SWITCHING};
    role_write_manifest(self, next);
}

/* A record becomes old once the stored manifest has not needed it for keep_time. */
static void age_records(struct role *self)
{
    struct role_term *term = &self->term;
    if (term->aging_record > term->old_record && !role_is_due(self, term->aged_at))
        return;
    term->old_record = term->aging_record;
    term->aging_record = term->manifest.first_record;
    term->aged_at = self->now + self->config.keep_time;
}

bool role_is_switching(const struct role *self)
{
    const struct role_snapshot *snapshot = &self->term.snapshot;
    return snapshot->step == SNAPSHOT_SWITCHING ||
           (snapshot->step == SNAPSHOT_UPLOADING && self->term.upkeep_call == 0 &&
            snapshot->uploaded == engine_piece_count(snapshot->size));
}

void role_work_on_upkeep(struct role *self)
{
    struct role_term *term = &self->term;
    struct engine_manifest next = term->manifest;
    if (term->upkeep_call != 0)
        return;
    age_records(self);
    if (role_is_switching(self)) {
        if (term->round == ROUND_IDLE)
            switch_to_snapshot(self, next);
    } else if (role_is_due(self, term->upkeep_at)) {
        if (delete_garbage(self, &next))
            role_write_manifest(self, next);
        else if (term->snapshot.step == SNAPSHOT_UPLOADING)
            upload_piece(self, next);
    }
}
