/* Fills an engine that has had no write.
 *
 * A Redis on this host loads a copy of the input, and saves the engine's first snapshot. Only then
 * does the import change the store:
 *   1. One call writes the import pair, and removes an empty engine (vacancy.h).
 *   2. The import pair guards each piece, so a later attempt stops an earlier one. No madkv-redis
 *      founds the engine meanwhile.
 *   3. One call replaces the import pair with the manifest and the head. */
#include "client/redis/engine/transfer/transfer.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "actors/os/random.h"
#include "client/redis/engine/child/child.h"
#include "client/redis/engine/rules/vacancy.h"
#include "client/redis/engine/transfer/source.h"
#include "wire/cli/say.h"

struct importer {
    struct transfer *transfer;         /* makes the calls; not owned */
    struct child *child;               /* the Redis that loads the input */
    char found[PATH_MAX];              /* the single file or the manifest of the input */
    uint64_t size;                     /* bytes of the snapshot */
    struct info info;                  /* INFO of that Redis, once it has loaded the input */
    struct vacancy vacancy;            /* the engine's pairs, as they were last read or written */
    uint8_t chunk[ENGINE_CHUNK_BYTES]; /* a buffer for one piece */
};

static bool refuse_name(struct transfer *transfer)
{
    return transfer_fail(transfer, WIRE_EXIT_USAGE,
                         "the engine of this name has had a write or an import; expected a new "
                         "name in --engine");
}

/* An interrupted attempt leaves the import pair beside its pieces. */
static bool is_name_free(struct importer *self)
{
    struct transfer *transfer = self->transfer;
    vacancy_ask(&transfer->calls);
    struct calls_answer answer = transfer_call(transfer);
    if (answer.outcome != CALLS_HELD || !vacancy_read(&self->vacancy, &answer))
        return refuse_name(transfer);
    if (self->vacancy.import.size > 0)
        return true;
    calls_search(&transfer->calls, ENGINE_PIECE, ENGINE_RECORD);
    return transfer_wait(transfer) &&
           (buf_span(transfer->done.result).size == 0 || refuse_name(transfer));
}

/* --- the input -------------------------------------------------------------------------------- */

/* Fails with the child's line, if there is one. */
static bool goes_well(struct importer *self, const char *problem)
{
    return problem == NULL || transfer_fail(self->transfer, WIRE_EXIT_STORAGE, "%s", problem);
}

static bool copy_input(struct importer *self)
{
    if (!goes_well(self, child_prepare(self->child)))
        return false;
    int copies = child_begin_import(self->child);
    const bool is_copied = source_copy(self->transfer, copies, self->found);
    if (copies >= 0)
        close(copies);
    return is_copied;
}

static bool load_input(struct importer *self)
{
    const struct engine_settings *settings = self->transfer->settings;
    const char *problem = child_load(self->child, &self->info);
    if (problem != NULL)
        return source_refuse(self->transfer, WIRE_EXIT_STORAGE, "%s", problem);
    return self->info.figures.memory_bytes <= settings->memory_bytes ||
           transfer_fail(self->transfer, WIRE_EXIT_USAGE,
                         "the data take %s%" PRIu64 " MiB of memory; expected at most %" PRIu64
                         " (--engine_memory_mb)",
                         self->info.is_loaded ? "" : "over ", self->info.figures.memory_bytes >> 20,
                         settings->memory_bytes >> 20);
}

/* --- the pairs -------------------------------------------------------------------------------- */

/* Sends the effects that were added to the call. */
static bool send_guarded(struct importer *self)
{
    struct transfer *transfer = self->transfer;
    calls_require(&transfer->calls, ENGINE_MANIFEST, 0, span_of(NULL, 0));
    calls_require(&transfer->calls, ENGINE_IMPORT, 0, engine_value_span(&self->vacancy.taken));
    const struct calls_answer answer = transfer_call(transfer);
    if (answer.outcome == CALLS_HELD)
        return true;
    return answer.which == 0 ? refuse_name(transfer)
                             : transfer_fail(transfer, WIRE_EXIT_FAILED,
                                             "another import has taken over; let that one end");
}

/* A guard fails if a client has founded the engine or written to it since the reading. */
static bool take_name(struct importer *self)
{
    enum calls_outcome outcome = CALLS_NOT_HELD;
    while (outcome == CALLS_NOT_HELD && is_name_free(self)) {
        vacancy_take(&self->vacancy, &self->transfer->calls, random_u64(),
                     engine_piece_count(self->size));
        outcome = transfer_call(self->transfer).outcome;
    }
    return outcome == CALLS_HELD;
}

static bool send_pieces(struct importer *self)
{
    struct calls *calls = &self->transfer->calls;
    bool is_sent = true;
    for (uint64_t i = 0; is_sent && i < engine_piece_count(self->size); i++) {
        const uint64_t offset = i * ENGINE_CHUNK_BYTES, left = self->size - offset;
        const size_t size = left < ENGINE_CHUNK_BYTES ? (size_t)left : ENGINE_CHUNK_BYTES;
        if (!goes_well(self, child_read(self->child, ROLE_SNAPSHOT, offset, self->chunk, size)))
            return false;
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
    const struct engine_value manifest = engine_manifest_encode(
        &(struct engine_manifest){.format = ENGINE_FORMAT,
                                  .version = self->info.version,
                                  .snapshot_bytes = self->size,
                                  .piece_end = self->vacancy.pair.piece_end});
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
                                        .memory_bytes_max = settings->memory_bytes_max,
                                        .events = ""};
    struct importer *self = wire_calloc(1, sizeof *self);
    self->transfer = transfer;
    self->child = child_new(&config);
    if (is_name_free(self) && copy_input(self) && load_input(self) &&
        goes_well(self, child_save(self->child, &self->size)) && take_name(self) &&
        send_pieces(self) && finish(self))
        wire_say("engine %s: imported %" PRIu64 " keys, %" PRIu64 " bytes, from %s", settings->name,
                 self->info.figures.keys, self->size, self->found);
    child_free(&self->child);
    free(self);
}
