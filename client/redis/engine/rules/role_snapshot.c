/* Snapshots, and the deletion of what they replace.
 *
 * The engine writes a snapshot and begins a new append-only file at the same moment. The pieces go
 * behind those of the current snapshot. One write of the manifest then switches to them, and only
 * pairs that the stored manifest no longer needs are deleted. Each step notes its progress in the
 * manifest, so the next owner goes on after a crash between any two. */
#include "client/redis/engine/rules/role_inside.h"

#include <assert.h>
#include <inttypes.h>

#define RETRY_TIME (10 * WIRE_SECOND) /* after a snapshot that the engine could not write */
#define WORK_TIME                                                                                  \
    (2 * WIRE_SECOND) /* a replay may take so long, beside twice the snapshot's time */

enum {
    RECORD_WEIGHT = 4096,       /* fetching a record takes about as long as loading so many bytes */
    LOADED_BYTES_IN_MS = 80000, /* of a snapshot, in a takeover */
    DELETIONS_MAX = WIRE_SMALL_CHECK_KEYS_MAX - 1, /* in one call, beside the manifest */
};

static uint64_t end_of_snapshot(const struct engine_manifest *manifest)
{
    return manifest->first_piece + engine_piece_count(manifest->snapshot_bytes);
}

static uint64_t log_bytes(const struct role_term *term)
{
    return term->head.bytes - term->manifest.skipped_bytes;
}

/* Returns the size of the files that the next owner would load after the last cut. */
static uint64_t files_bytes(const struct role_term *term)
{
    return term->manifest.snapshot_bytes + term->cut - term->log_begin;
}

bool role_cut_fits(const struct role *self)
{
    return files_bytes(&self->term) <= self->term.folder_bytes;
}

/* A quarter of the folder stays for commands that shrink the data. Only a snapshot that has failed
 * makes the log count: otherwise the next one replaces it. */
void role_note_if_full(struct role *self)
{
    const struct role_term *term = &self->term;
    const uint64_t lasting =
        term->snapshot.follows_failure ? files_bytes(term) : term->manifest.snapshot_bytes;
    self->view.is_full = lasting > term->folder_bytes / 4 * 3;
}

/* What the next owner's folder has beside the snapshot; a quarter is left for the last rounds. */
static uint64_t room_for_log(const struct role_term *term)
{
    return (term->folder_bytes - term->manifest.snapshot_bytes) / 4 * 3;
}

bool role_is_crowded(const struct role *self)
{
    const struct role_term *term = &self->term;
    return term->is_oversized ||
           (term->snapshot.step != SNAPSHOT_NONE && log_bytes(term) > room_for_log(term));
}

/* The stored data and the time of a takeover follow the engine's data, whatever led to them. */
bool role_needs_snapshot(struct role *self)
{
    const struct role_term *term = &self->term;
    const uint64_t size = term->manifest.snapshot_bytes, memory = term->figures.memory_bytes;
    const uint64_t records = term->head.end - term->manifest.first_record;
    const uint64_t weight = log_bytes(term) + records * RECORD_WEIGHT;
    const bool is_long = (weight > self->config.snapshot_bytes && weight > size) ||
                         log_bytes(term) > room_for_log(term) / 2;
    const bool is_slow =
        term->work > WORK_TIME + 2 * (wire_time)(size / LOADED_BYTES_IN_MS) * WIRE_MS;
    const bool has_shrunk = memory > 0 && size / 2 > memory;
    return term->snapshot.step == SNAPSHOT_NONE && records > 0 &&
           (is_long || is_slow || has_shrunk || self->view.is_full) &&
           role_is_due(self, term->snapshot.retry_at);
}

void role_begin_snapshot(struct role *self)
{
    struct role_term *term = &self->term;
    term->snapshot = (struct role_snapshot){.step = SNAPSHOT_WRITING,
                                            .follows_failure = term->snapshot.follows_failure,
                                            .round = self->view.rounds + 1,
                                            .work = term->work};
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
    snapshot->follows_failure |= size == 0;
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
    struct engine_value moved;
    role_require_token(self);
    if (term->snapshot.step == SNAPSHOT_SWITCHING)
        calls_require(self->config.calls, ENGINE_HEAD, 0, engine_value_span(&head));
    if (term->snapshot.step == SNAPSHOT_SWITCHING && term->round == ROUND_PENDING) {
        term->head.end = term->next_record;
        moved = engine_head_encode(&term->head);
        calls_put(self->config.calls, ENGINE_HEAD, 0, engine_value_span(&moved));
    }
    calls_require(self->config.calls, ENGINE_MANIFEST, 0, engine_value_span(&before));
    calls_put(self->config.calls, ENGINE_MANIFEST, 0, engine_value_span(&after));
    term->manifest = next;
    term->upkeep_call = calls_send(self->config.calls, 0);
    term->upkeep_at = self->now;
}

/* The pause leaves at least half of the time to the rounds, unless they wait for the snapshot.
 * An owner that is about to undo a round keeps its token, whatever became of this call. */
void role_take_upkeep(struct role *self, const struct calls_answer *answer)
{
    if (self->term.is_abandoned || !role_has_held(self, answer))
        return;
    if (!role_is_crowded(self))
        self->term.upkeep_at =
            self->now + wire_time_min(self->now - self->term.upkeep_at, WIRE_SECOND);
    if (self->term.snapshot.step == SNAPSHOT_SWITCHING) {
        self->term.snapshot.step = SNAPSHOT_NONE;
        if (self->term.round == ROUND_PENDING)
            role_release(self);
    }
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

/* The upkeep deletes the pieces. */
static void drop_snapshot(struct role *self)
{
    struct role_snapshot *snapshot = &self->term.snapshot;
    role_say(
        self, true,
        "a snapshot of %" PRIu64 " bytes and its log exceed the %" PRIu64 " bytes that a "
        "takeover has for files; delete keys, or give --engine_dir and madkv-redis more memory",
        snapshot->size, self->term.folder_bytes);
    *snapshot = (struct role_snapshot){.follows_failure = true, .retry_at = self->now + RETRY_TIME};
    self->deadline = self->now; /* a round may wait for this snapshot */
}

/* Only while no round writes, so that the stored records have all changes that the snapshot holds. */
static void switch_to_snapshot(struct role *self, struct engine_manifest next)
{
    struct role_snapshot *snapshot = &self->term.snapshot;
    assert(snapshot->is_placed && snapshot->first_record <= self->term.next_record);
    if (snapshot->size + self->term.position - snapshot->offset > self->term.folder_bytes) {
        drop_snapshot(self);
        return;
    }
    self->term.log_begin = snapshot->offset;
    next.first_piece = end_of_snapshot(&next);
    next.snapshot_bytes = snapshot->size;
    next.first_record = snapshot->first_record;
    next.skipped_bytes = snapshot->skipped_bytes;
    self->term.work -= snapshot->work;
    *snapshot = (struct role_snapshot){.step = SNAPSHOT_SWITCHING};
    role_write_manifest(self, next);
}

static void make_old(struct role_term *term, uint64_t record)
{
    record = record < term->manifest.first_record ? record : term->manifest.first_record;
    term->old_record = record > term->old_record ? record : term->old_record;
}

/* A record that the stored manifest no longer needs becomes old after keep_time. It does so earlier
 * if keep_bytes of the log follow it, so at most twice as many stay. */
static void age_records(struct role *self)
{
    struct role_term *term = &self->term;
    if (term->head.bytes - term->recent.bytes > self->config.keep_bytes) {
        term->surplus_record = term->recent.end;
        term->recent = term->head;
    }
    make_old(term, term->surplus_record);
    if (term->aging_record > term->old_record && !role_is_due(self, term->aged_at))
        return;
    make_old(term, term->aging_record);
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
    if (term->upkeep_call != 0 || term->is_abandoned)
        return;
    age_records(self);
    if (role_is_switching(self)) {
        if (term->round == ROUND_IDLE || term->round == ROUND_POSTPONED ||
            term->round == ROUND_PENDING)
            switch_to_snapshot(self, next);
    } else if (role_is_due(self, term->upkeep_at)) {
        if (delete_garbage(self, &next))
            role_write_manifest(self, next);
        else if (term->snapshot.step == SNAPSHOT_UPLOADING)
            upload_piece(self, next);
    }
}
