/* Fills a new engine from an RDB file, which becomes its first snapshot.
 *
 * An engine on this host first loads a copy of the file, and the pieces come from that copy. The
 * import pair guards each piece, so a later attempt stops an earlier one, and no madkv-redis founds
 * the engine meanwhile. One last call replaces that pair with the manifest and the head. */
#include "client/redis/engine/transfer/transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "actors/os/random.h"
#include "client/redis/engine/child/child.h"
#include "wire/cli/say.h"

struct importer {
    struct transfer *transfer;         /* makes the calls; not owned */
    struct child *child;               /* the engine's process, which has a copy of the file */
    uint64_t size;                     /* bytes of the file */
    struct info info;                  /* INFO of the engine that has loaded the file */
    struct engine_value stored;        /* the import pair; empty: absent */
    struct engine_import pair;         /* that pair, decoded */
    uint8_t chunk[ENGINE_CHUNK_BYTES]; /* a buffer for one chunk of the file */
};

static bool refuse_name(struct transfer *transfer)
{
    return transfer_fail(transfer, WIRE_EXIT_USAGE,
                         "the cluster has an engine of this name; expected a new name in --engine");
}

/* Reads the import pair, which an interrupted attempt leaves beside its pieces. */
static bool is_name_free(struct importer *self)
{
    struct transfer *transfer = self->transfer;
    calls_require(&transfer->calls, ENGINE_MANIFEST, 0, span_of(NULL, 0));
    calls_require(&transfer->calls, ENGINE_HEAD, 0, span_of(NULL, 0));
    calls_get(&transfer->calls, ENGINE_IMPORT, 0);
    struct calls_answer answer = transfer_call(transfer);
    if (answer.outcome != CALLS_HELD)
        return refuse_name(transfer);
    if (engine_import_decode(calls_next(&answer), &self->pair)) {
        self->stored = engine_import_encode(&self->pair);
        return true;
    }
    calls_search(&transfer->calls, ENGINE_PIECE, ENGINE_RECORD);
    return transfer_wait(transfer) &&
           (buf_span(transfer->done.result).size == 0 || refuse_name(transfer));
}

/* --- the file --------------------------------------------------------------------------------- */

/* Redis would take any other file for a list of commands. */
static bool is_rdb(const uint8_t *bytes, size_t size)
{
    return size > strlen("VALKEY") && (memcmp(bytes, "REDIS", strlen("REDIS")) == 0 ||
                                       memcmp(bytes, "VALKEY", strlen("VALKEY")) == 0);
}

static bool refuse_file(struct importer *self, int status, const char *why)
{
    const struct engine_settings *settings = self->transfer->settings;
    const struct engine_version *version = &settings->program.version;
    return transfer_fail(self->transfer, status,
                         "--engine_import: given '%s', expected an RDB file that %s %" PRIu64
                         ".%" PRIu64 " can load (%s)",
                         settings->import_path, engine_version_name(version), version->major,
                         version->minor, why);
}

static bool copy_file(struct importer *self, int file)
{
    const char *problem = child_prepare(self->child);
    while (problem == NULL) {
        const ssize_t size = read(file, self->chunk, sizeof self->chunk);
        if (size < 0)
            return refuse_file(self, WIRE_EXIT_USAGE, strerror(errno));
        if (self->size == 0 && !is_rdb(self->chunk, (size_t)size))
            return refuse_file(self, WIRE_EXIT_STORAGE, "it does not begin as one");
        if (size == 0)
            return true;
        problem = child_append(self->child, ROLE_SNAPSHOT, span_of(self->chunk, (size_t)size));
        self->size += (uint64_t)size;
    }
    return transfer_fail(self->transfer, WIRE_EXIT_STORAGE, "%s", problem);
}

static bool load_file(struct importer *self)
{
    const struct engine_settings *settings = self->transfer->settings;
    int file = open(settings->import_path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return refuse_file(self, WIRE_EXIT_USAGE, strerror(errno));
    const bool is_copied = copy_file(self, file);
    close(file);
    if (!is_copied)
        return false;
    const char *problem = child_load(self->child, &self->info);
    if (problem != NULL)
        return refuse_file(self, WIRE_EXIT_STORAGE, problem);
    return self->info.figures.memory_bytes <= settings->memory_bytes ||
           transfer_fail(self->transfer, WIRE_EXIT_USAGE,
                         "the data take %" PRIu64 " MiB of memory; expected at most %" PRIu64
                         " (--engine_memory_mb)",
                         self->info.figures.memory_bytes >> 20, settings->memory_bytes >> 20);
}

/* --- the pairs -------------------------------------------------------------------------------- */

/* Sends the effects that were added to the call. */
static bool send_guarded(struct importer *self)
{
    struct transfer *transfer = self->transfer;
    calls_require(&transfer->calls, ENGINE_MANIFEST, 0, span_of(NULL, 0));
    calls_require(&transfer->calls, ENGINE_IMPORT, 0, engine_value_span(&self->stored));
    const struct calls_answer answer = transfer_call(transfer);
    if (answer.outcome == CALLS_HELD)
        return true;
    return answer.which == 0 ? refuse_name(transfer)
                             : transfer_fail(transfer, WIRE_EXIT_FAILED,
                                             "another import has taken over; let that one end");
}

static bool send_pieces(struct importer *self)
{
    struct calls *calls = &self->transfer->calls;
    const uint64_t count = engine_piece_count(self->size);
    self->pair.token = random_u64();
    self->pair.piece_end = count > self->pair.piece_end ? count : self->pair.piece_end;
    const struct engine_value next = engine_import_encode(&self->pair);
    calls_put(calls, ENGINE_IMPORT, 0, engine_value_span(&next));
    bool is_sent = send_guarded(self);
    self->stored = next;
    for (uint64_t i = 0; is_sent && i < count; i++) {
        const uint64_t offset = i * ENGINE_CHUNK_BYTES, left = self->size - offset;
        const size_t size = left < ENGINE_CHUNK_BYTES ? (size_t)left : ENGINE_CHUNK_BYTES;
        const char *problem = child_read(self->child, ROLE_SNAPSHOT, offset, self->chunk, size);
        if (problem != NULL)
            return transfer_fail(self->transfer, WIRE_EXIT_STORAGE, "%s", problem);
        calls_put(calls, ENGINE_PIECE, i, span_of(self->chunk, size));
        is_sent = send_guarded(self);
    }
    return is_sent;
}

/* The first owner deletes further pieces of an earlier attempt. Monitors need the figures' TTL. */
static bool finish(struct importer *self)
{
    struct calls *calls = &self->transfer->calls;
    const struct engine_value head = engine_head_encode(&(struct engine_head){0});
    const struct engine_value figures = engine_figures_encode(&self->info.figures);
    const struct engine_value manifest =
        engine_manifest_encode(&(struct engine_manifest){.format = ENGINE_FORMAT,
                                                         .version = self->info.version,
                                                         .snapshot_bytes = self->size,
                                                         .piece_end = self->pair.piece_end});
    calls_put(calls, ENGINE_MANIFEST, 0, engine_value_span(&manifest));
    calls_put(calls, ENGINE_HEAD, 0, engine_value_span(&head));
    calls_put(calls, ENGINE_FIGURES, 0, engine_value_span(&figures))->life = WIRE_LIFE_MS_MAX;
    calls_delete(calls, ENGINE_IMPORT, 0);
    return send_guarded(self);
}

void transfer_import(struct transfer *transfer)
{
    const struct engine_settings *settings = transfer->settings;
    const struct child_config config = {.name = settings->name,
                                        .program = settings->program,
                                        .parent = settings->folder,
                                        .events = ""};
    struct importer *self = wire_calloc(1, sizeof *self);
    self->transfer = transfer;
    self->child = child_new(&config);
    if (is_name_free(self) && load_file(self) && send_pieces(self) && finish(self))
        wire_say("engine %s: imported %" PRIu64 " keys, %" PRIu64 " bytes", settings->name,
                 self->info.figures.keys, self->size);
    child_free(&self->child);
    free(self);
}
