#include "client/redis/engine/rules/vacancy.h"

void vacancy_ask(struct calls *calls)
{
    calls_get(calls, ENGINE_MANIFEST, 0);
    calls_get(calls, ENGINE_HEAD, 0);
    calls_get(calls, ENGINE_IMPORT, 0);
}

bool vacancy_read(struct vacancy *self, struct calls_answer *answer)
{
    struct engine_manifest manifest;
    const struct span stored_manifest = calls_next(answer);
    const struct span stored_head = calls_next(answer);
    const struct span stored_import = calls_next(answer);
    *self = (struct vacancy){0};
    if (engine_import_decode(stored_import, &self->pair))
        self->import = engine_import_encode(&self->pair);
    else if (stored_import.size > 0)
        return false;
    if (stored_manifest.size + stored_head.size == 0)
        return true;
    if (!engine_manifest_decode(stored_manifest, &manifest) || manifest.snapshot_bytes > 0)
        return false;
    self->manifest = engine_manifest_encode(&manifest);
    self->head = engine_head_encode(&(struct engine_head){0});
    return span_equal(stored_head, engine_value_span(&self->head));
}

void vacancy_take(struct vacancy *self, struct calls *calls, uint64_t token, uint64_t piece_count)
{
    self->pair.token = token;
    if (piece_count > self->pair.piece_end)
        self->pair.piece_end = piece_count;
    self->taken = engine_import_encode(&self->pair);
    calls_require(calls, ENGINE_MANIFEST, 0, engine_value_span(&self->manifest));
    calls_require(calls, ENGINE_HEAD, 0, engine_value_span(&self->head));
    calls_require(calls, ENGINE_IMPORT, 0, engine_value_span(&self->import));
    calls_put(calls, ENGINE_IMPORT, 0, engine_value_span(&self->taken));
    calls_delete(calls, ENGINE_OWNER, 0);
    calls_delete(calls, ENGINE_MANIFEST, 0);
    calls_delete(calls, ENGINE_HEAD, 0);
    calls_delete(calls, ENGINE_FIGURES, 0);
    calls_delete(calls, ENGINE_STATE, 0);
}
