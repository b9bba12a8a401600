#include "tools/admin/settle.h"

#include <stdlib.h>

#include "server/kv_deal.h"
#include "smr/snapshot.h"
#include "wire/error.h"

struct settle {
    uint32_t count;           /* partitions */
    struct wire_writer block; /* scratch: pairs on their way into a file */
    struct kv_store stores[]; /* by partition: its deals, and the pairs that were set aside */
};

struct settle *settle_new(uint32_t partition_count)
{
    struct settle *self = wire_calloc(1, sizeof *self + partition_count * sizeof self->stores[0]);
    self->count = partition_count;
    for (uint32_t i = 0; i < self->count; i++)
        kv_store_init(&self->stores[i], NULL);
    return self;
}

void settle_free(struct settle **settle)
{
    struct settle *self = *settle;
    *settle = NULL;
    if (self == NULL)
        return;
    for (uint32_t i = 0; i < self->count; i++)
        kv_store_clear(&self->stores[i]);
    wire_writer_free(&self->block);
    free(self);
}

bool settle_take_image(struct settle *self, const struct smr_image *image)
{
    if (image->group >= self->count || !kv_store_restore(&self->stores[image->group], image->part))
        return false;
    self->stores[image->group].now_ms = image->log_time_ms;
    return true;
}

int settle_write(struct settle *self, struct archive_file *file, struct span pairs)
{
    struct kv_store *store = &self->stores[file->partition];
    struct wire_reader in = wire_reader_of(pairs);
    struct span key, value;
    if (store->deals.kept_count == 0)
        return archive_file_write(file, pairs);
    wire_writer_clear(&self->block);
    while (smr_snapshot_next(&in, &key, &value)) {
        if (kv_deals_keep(&store->deals, key, false))
            kv_store_set(store, key, value);
        else
            smr_snapshot_put(&self->block, key, value);
    }
    return archive_file_write(file, wire_writer_span(&self->block));
}

static bool is_decided(const struct settle *self, const struct wire_deal *deal)
{
    return deal->home < self->count &&
           kv_deals_is_open(&self->stores[deal->home].deals, deal->reign, deal->number);
}

void settle_visit(struct settle *self, uint32_t partition, smr_base_visit *visit, void *context)
{
    struct kv_store *store = &self->stores[partition];
    struct wire_writer room = {0};
    const struct kv_kept *kept;
    TAILQ_FOREACH(kept, &store->deals.kept, link)
    {
        if (is_decided(self, &kept->deal))
            kv_deal_write_part(store, kept, &room);
    }
    wire_writer_free(&room);
    kv_store_walk(store, span_of(NULL, 0), false, span_of(NULL, 0), visit, context);
}

struct appending {
    struct archive_file *file; /* where the pairs go */
    struct wire_writer *block; /* those that are not written yet */
    int status;                /* an exit status */
};

static void flush(struct appending *self)
{
    if (self->status == WIRE_EXIT_OK)
        self->status = archive_file_write(self->file, wire_writer_span(self->block));
    wire_writer_clear(self->block);
}

static bool append(void *context, struct span key, struct span value)
{
    struct appending *self = context;
    smr_snapshot_put(self->block, key, value);
    if (self->block->size >= (size_t)WIRE_PIECE_BYTES)
        flush(self);
    return self->status == WIRE_EXIT_OK;
}

int settle_end_file(struct settle *self, struct archive_file *file)
{
    struct appending appending = {.file = file, .block = &self->block};
    wire_writer_clear(&self->block);
    settle_visit(self, file->partition, append, &appending);
    flush(&appending);
    return appending.status == WIRE_EXIT_OK ? archive_file_end(file) : appending.status;
}
