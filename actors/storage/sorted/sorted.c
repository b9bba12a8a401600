/* Opens a state in sorted files, and writes its checkpoints and snapshots. */
#include <assert.h>
#include <stdlib.h>

#include "actors/storage/sorted/sorted_private.h"
#include "smr/machine.h"

static uint64_t draw_origin(struct sorted *self)
{
    return wire_random_next(&self->ids) | 1;
}

/* --- open and close --------------------------------------------------------------------------- */

struct opening {
    struct sorted *sorted;
    bool is_full; /* a file could not be mapped */
};

static struct sorted_file *find_file(void *context, uint64_t id)
{
    struct opening *opening = context;
    struct sorted_file *file = opening->sorted->files;
    while (file != NULL && file->id != id)
        file = file->next;
    if (file == NULL)
        opening->is_full |= sorted_open_file(opening->sorted, id, &file) == WIRE_FULL;
    return file;
}

/* Returns a slice of that table whose file is gone, cut short or has a damaged footer; or NULL. */
static const struct sorted_slice *find_broken(const struct sorted_draft *draft,
                                              enum sorted_table_name table)
{
    size_t count;
    const struct sorted_slice *slices = sorted_draft_slices(draft, &count);
    for (size_t i = 0; i < count; i++)
        if (slices[i].table == table && slices[i].end > slices[i].file->footer.record_bytes)
            return &slices[i];
    return NULL;
}

static enum wire_error load(struct sorted *self, struct span stored, struct sorted_draft *draft,
                            uint64_t *file_id)
{
    struct opening opening = {.sorted = self};
    if (!sorted_draft_decode(draft, stored, find_file, &opening))
        return WIRE_DAMAGED;
    if (opening.is_full)
        return WIRE_FULL;
    const struct sorted_slice *broken = find_broken(draft, SORTED_PAIRS);
    if (broken != NULL) {
        *file_id = broken->file->id;
        return WIRE_DAMAGED;
    }
    if (find_broken(draft, SORTED_STAGED) != NULL)
        sorted_draft_drop(draft, SORTED_STAGED);
    if (find_broken(draft, SORTED_EXPIRIES) != NULL) {
        sorted_draft_drop(draft, SORTED_EXPIRIES);
        sorted_lose_expiries(self);
    }
    return WIRE_OK;
}

enum wire_error sorted_open(const struct sorted_config *config, struct span stored,
                            struct sorted **opened, uint64_t *file_id)
{
    struct sorted *self = wire_calloc(1, sizeof *self);
    self->disk = config->disk;
    self->sizes = config->sizes;
    self->ids.state = config->seed;
    self->checkpoints = 1;
    struct sorted_draft draft = {.facts = {.state.origin = draw_origin(self), .is_indexed = true}};
    *file_id = 0;
    const enum wire_error error = stored.size == 0 ? WIRE_OK : load(self, stored, &draft, file_id);
    if (error != WIRE_OK) {
        wire_writer_free(&draft.slices);
        sorted_close(&self, false);
        return error;
    }
    sorted_adopt(self, sorted_list_make(&draft));
    sorted_add_credit(self, self->list->tables[SORTED_PAIRS].bytes);
    *opened = self;
    return WIRE_OK;
}

void sorted_close(struct sorted **self, bool removes)
{
    if (*self == NULL)
        return;
    sorted_output_end(*self, &(*self)->change, NULL);
    sorted_deletes_end(*self, NULL);
    for (enum sorted_table_name table = 0; table < SORTED_TABLES; table++)
        sorted_merge_cancel(*self, table);
    sorted_close_files(*self, removes);
    free(*self);
    *self = NULL;
}

void sorted_set_expiry_of(struct sorted *self, uint64_t (*time_of)(struct span head))
{
    self->time_of = time_of;
}

/* Commits the draft unless there was an error, and frees what is left over in either case. */
static enum wire_error finish(struct sorted *self, enum wire_error error,
                              struct sorted_draft *draft, struct span image)
{
    if (error == WIRE_OK)
        error = sorted_publish(self, draft, image);
    wire_writer_free(&draft->slices);
    sorted_collect(self);
    return error;
}

/* --- checkpoints ------------------------------------------------------------------------------ */

void sorted_begin(struct sorted *self, uint64_t pairs, uint64_t bytes)
{
    assert(self->change.file_bytes == 0);
    sorted_pay_debt(self);
    const struct sorted_facts *facts = &self->list->facts;
    const bool is_full = self->list->tables[SORTED_PAIRS].count >= SORTED_RUNS_FULL;
    self->contents = (struct sorted_contents){facts->state.origin, pairs, bytes};
    self->change = (struct sorted_output){
        .table = SORTED_PAIRS,
        .need = bytes < facts->state.bytes ? SORTED_DELETES : SORTED_CHECKPOINT,
        .age = facts->sequence + 1,
        .newest = facts->sequence + 1,
        .origin = facts->state.origin,
        .file_bytes = sorted_plan_file_bytes(sorted_live_bytes(pairs, bytes), &self->sizes),
        .error = is_full ? WIRE_FULL : WIRE_OK};
}

void sorted_put(struct sorted *self, struct span key, struct span value)
{
    if (self->change.table == SORTED_PAIRS && value.size == 0) {
        sorted_deletes_add(self, key);
        return;
    }
    sorted_deletes_flush(self);
    if (self->change.table == SORTED_STAGED) {
        self->contents.pairs++;
        self->contents.bytes += key.size + value.size;
        self->has_ttl |= self->time_of == NULL || self->time_of(value) != 0;
    }
    sorted_output_add(self, &self->change, key, value, smr_pair_hash(key, value));
}

enum wire_error sorted_commit(struct sorted *self, const struct smr_expiry_changes *expiries,
                              struct span image)
{
    struct sorted_draft draft = sorted_draft_of(self->list);
    assert(self->change.table == SORTED_PAIRS && self->change.age == draft.facts.sequence);
    draft.facts.state = self->contents;
    sorted_deletes_flush(self);
    enum wire_error error = sorted_output_end(self, &self->change, &draft);
    if (!sorted_deletes_end(self, error == WIRE_OK ? &draft : NULL)) {
        self->disk.ops->damaged(self->disk.self, SORTED_PAIRS);
        error = WIRE_DAMAGED;
    }
    if (error == WIRE_OK)
        sorted_index_changes(self, expiries, &draft);
    error = finish(self, error, &draft, image);
    if (error == WIRE_OK) {
        self->checkpoints++;
        sorted_add_debt(self);
    }
    return error;
}

enum wire_error sorted_commit_again(struct sorted *self)
{
    struct sorted_draft draft = sorted_draft_of(self->list);
    return finish(self, WIRE_OK, &draft, span_of(NULL, 0));
}

/* --- snapshots -------------------------------------------------------------------------------- */

void sorted_stage(struct sorted *self, bool afresh)
{
    const struct sorted_facts *facts = &self->list->facts;
    assert(self->change.file_bytes == 0);
    self->is_afresh = afresh || facts->mark.size == 0;
    self->has_ttl = !self->is_afresh && facts->has_staged_ttl;
    self->contents =
        self->is_afresh ? (struct sorted_contents){.origin = draw_origin(self)} : facts->staged;
    self->change = (struct sorted_output){.table = SORTED_STAGED,
                                          .need = SORTED_OPTIONAL,
                                          .origin = self->contents.origin,
                                          .file_bytes = self->sizes.file_bytes_max};
}

static void drop_staged(struct sorted *self, struct sorted_draft *draft)
{
    sorted_merge_cancel(self, SORTED_STAGED);
    sorted_draft_drop(draft, SORTED_STAGED);
}

enum wire_error sorted_stage_commit(struct sorted *self, struct span mark)
{
    struct sorted_draft draft = sorted_draft_of(self->list);
    assert(self->change.table == SORTED_STAGED && mark.size > 0);
    if (self->change.files.size > 0 && sorted_room(self, SORTED_OPTIONAL) == 0)
        self->change.error = WIRE_FULL; /* the disk has filled since they were written */
    if (self->is_afresh)
        drop_staged(self, &draft);
    draft.facts.staged = self->contents;
    draft.facts.mark = mark;
    draft.facts.has_staged_ttl = self->has_ttl;
    const uint64_t before = self->is_afresh ? 0 : self->list->tables[SORTED_STAGED].bytes;
    const enum wire_error error =
        finish(self, sorted_output_end(self, &self->change, &draft), &draft, span_of(NULL, 0));
    if (error == WIRE_OK)
        sorted_add_credit(self, self->list->tables[SORTED_STAGED].bytes - before);
    return error;
}

enum wire_error sorted_unstage(struct sorted *self)
{
    struct sorted_draft draft = sorted_draft_of(self->list);
    drop_staged(self, &draft);
    return finish(self, WIRE_OK, &draft, span_of(NULL, 0));
}

enum wire_error sorted_install(struct sorted *self, struct span image)
{
    struct sorted_draft draft = sorted_draft_of(self->list);
    size_t count;
    assert(draft.facts.mark.size > 0);
    for (enum sorted_table_name table = 0; table < SORTED_TABLES; table++)
        sorted_merge_cancel(self, table);
    sorted_draft_drop(&draft, SORTED_PAIRS);
    sorted_draft_drop(&draft, SORTED_EXPIRIES);
    struct sorted_slice *slices = sorted_draft_slices(&draft, &count);
    for (size_t i = 0; i < count; i++)
        slices[i].table = SORTED_PAIRS;
    draft.facts.state = draft.facts.staged;
    draft.facts.is_indexed = !draft.facts.has_staged_ttl;
    sorted_draft_drop(&draft, SORTED_STAGED);
    return finish(self, WIRE_OK, &draft, image);
}
