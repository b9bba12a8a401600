/* A new owner writes the snapshot and the records into files, and starts its engine on them. */
#include "client/redis/engine/rules/role_inside.h"

#include <assert.h>
#include <inttypes.h>

static void fail_to_write(struct role *self, const char *problem)
{
    self->term.stage = ENGINE_LACKS_ROOM;
    role_fail(self, "%s", problem);
}

void role_begin_load(struct role *self)
{
    struct role_term *term = &self->term;
    role_become(self, ROLE_LOADING);
    term->next_record = term->head.end; /* the next record overwrites an unfinished group */
    term->fetch = (struct calls_fetch){.kind = ENGINE_PIECE,
                                       .next = term->manifest.first_piece,
                                       .end = term->manifest.first_piece +
                                              engine_piece_count(term->manifest.snapshot_bytes)};
    const char *problem = self->config.host.prepare(self->config.host.self);
    if (problem != NULL)
        role_fail(self, "%s", problem);
}

/* The token guards these reads, too: a later owner deletes pairs, which would look like a gap. */
void role_work_on_load(struct role *self)
{
    struct role_term *term = &self->term;
    if (term->load_call != 0 || !role_is_due(self, term->load_at))
        return;
    if (term->fetch.kind == ENGINE_PIECE && term->fetch.next == term->fetch.end)
        term->fetch = (struct calls_fetch){
            .kind = ENGINE_RECORD, .next = term->manifest.first_record, .end = term->head.end};
    if (term->fetch.next < term->fetch.end) {
        role_require_token(self);
        calls_fetch_more(self->config.calls, &term->fetch);
        term->load_call = calls_send(self->config.calls, 0);
        return;
    }
    role_become(self, ROLE_STARTING);
    if (term->stage > ENGINE_LOAD_FAILED)
        term->stage = ENGINE_LOAD_FAILED; /* the earlier cause is mended */
    term->started_at = self->now;
    const char *problem = self->config.host.start(self->config.host.self);
    if (problem != NULL)
        role_fail(self, "%s", problem);
}

/* Finds the bytes for the file in the next pair. Returns false if that is absent or malformed. */
static bool open_pair(struct role_term *term, struct span value, struct span *bytes)
{
    if (term->fetch.kind == ENGINE_RECORD) {
        bool is_whole = !engine_record_open(value, bytes).bad;
        term->position += bytes->size;
        return is_whole;
    }
    uint64_t left = term->manifest.snapshot_bytes - term->loaded_bytes;
    *bytes = value;
    term->loaded_bytes += value.size;
    return value.size == (left < ENGINE_CHUNK_BYTES ? left : ENGINE_CHUNK_BYTES);
}

void role_take_load(struct role *self, struct calls_answer *answer)
{
    struct role_term *term = &self->term;
    const bool is_piece = term->fetch.kind == ENGINE_PIECE;
    struct span bytes;
    if (answer->outcome == CALLS_UNKNOWN)
        term->load_at = self->now + CALLS_RETRY;
    if (answer->outcome == CALLS_NOT_HELD && !role_has_held(self, answer))
        return;
    for (size_t count = calls_fetch_take(&term->fetch, answer); count > 0; count--) {
        if (!open_pair(term, calls_next(answer), &bytes)) {
            term->stage = ENGINE_HAS_GAP;
            role_fail(self,
                      "its log has a gap: %s %" PRIu64 " is missing or damaged; restore a backup, "
                      "or begin empty under another --engine name",
                      is_piece ? "snapshot piece" : "record", term->fetch.next);
            return;
        }
        const char *problem = self->config.host.append(self->config.host.self,
                                                       is_piece ? ROLE_SNAPSHOT : ROLE_LOG, bytes);
        if (problem != NULL) {
            fail_to_write(self, problem);
            return;
        }
        term->fetch.next++;
    }
}

void role_begin_serving(struct role *self)
{
    struct role_term *term = &self->term;
    const uint64_t loaded = term->loaded_bytes + term->position;
    role_become(self, ROLE_SERVING);
    term->folder_bytes = loaded > self->config.folder_bytes ? loaded : self->config.folder_bytes;
    term->cut = term->position;
    self->view.log_end = term->head.end;
    term->recent = term->head;
    term->renew_at = self->now; /* the renewal writes ENGINE_SERVES */
    role_say(self, false, "this madkv-redis is the owner; it loaded %" PRIu64 " bytes in %.2f s",
             loaded, (double)(self->now - term->claimed_at) / WIRE_SECOND);
}

/* A newer program may write commands that an older one cannot load. So the manifest names it before
 * it writes any, but not before it has shown that it can load the data. A package may have
 * replaced the program since this process began. */
void role_take_started(struct role *self, wire_time now, const struct engine_version *version)
{
    struct engine_manifest next = self->term.manifest;
    assert(self->state == ROLE_STARTING);
    self->now = now;
    self->term.work = now - self->term.started_at;
    next.version = self->config.version = *version;
    if (self->term.head.end + next.snapshot_bytes > 0 &&
        !engine_version_reads(version, &self->term.manifest.version))
        role_give_up(self, "an older program has replaced its Redis");
    else if (memcmp(&next, &self->term.manifest, sizeof next) == 0)
        role_begin_serving(self);
    else
        role_write_manifest(self, next);
}
