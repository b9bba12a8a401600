#include "tools/admin/backup/settle.h"

#include <stdlib.h>

#include "server/machine/kv_deal.h"
#include "smr/snapshot/snapshot.h"
#include "wire/base/error.h"

struct settle {
    uint32_t count;                          /* partitions */
    struct wire_partitions lost;             /* partitions that are left out */
    struct wire_writer block;                /* scratch: pairs on their way into a file */
    struct wire_writer rest;                 /* see settle_rest */
    bool is_there[WIRE_PARTITION_COUNT_MAX]; /* by partition: its state is present */
    struct kv_store stores[]; /* by partition: its deals, and the pairs that were set aside */
};

struct settle *settle_new(uint32_t partition_count, const struct wire_partitions *lost)
{
    struct settle *self = wire_calloc(1, sizeof *self + partition_count * sizeof self->stores[0]);
    self->count = partition_count;
    self->lost = *lost;
    for (uint32_t i = 0; i < self->count; i++) {
        kv_store_init(&self->stores[i], NULL);
        self->stores[i].share.now.owned = (struct wire_slots){0};
    }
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
    wire_writer_free(&self->rest);
    free(self);
}

void settle_found(struct settle *self, const struct kv_founding *founding)
{
    self->is_there[founding->partition] = true;
    kv_share_init(&self->stores[founding->partition].share, founding);
}

bool settle_take_image(struct settle *self, const struct smr_image *image)
{
    if (image->group >= self->count || !kv_store_restore(&self->stores[image->group], image->part))
        return false;
    self->stores[image->group].now_ms = image->log_time_ms;
    return true;
}

uint64_t settle_version(const struct settle *self, uint32_t partition, wire_slot slot)
{
    return kv_store_version(&self->stores[partition], (slot + 1) * WIRE_BATCH_COMMANDS_MAX);
}

static struct wire_slots owned_slots(const struct settle *self)
{
    struct wire_slots all = {0};
    for (uint32_t i = 0; i < self->count; i++)
        wire_slots_join(&all, &self->stores[i].share.now.owned);
    return all;
}

static bool is_lost(const struct settle *self, uint32_t partition)
{
    return partition < WIRE_PARTITION_COUNT_MAX && wire_partitions_has(&self->lost, partition);
}

static bool has_state(const struct settle *self, uint32_t partition)
{
    return partition < self->count && self->is_there[partition];
}

/* Returns true if the partition's state is present, or was named as lost. */
static bool is_accounted_for(const struct settle *self, uint32_t partition)
{
    return is_lost(self, partition) || has_state(self, partition);
}

bool settle_is_whole(const struct settle *self, const struct wire_slots *excused)
{
    struct wire_slots all = owned_slots(self);
    uint32_t owners = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        const struct kv_store *store = &self->stores[i];
        const struct kv_prepared *kept;
        owners += wire_slots_count(&store->share.now.owned);
        TAILQ_FOREACH(kept, &store->deals.kept, link)
        {
            if (!is_accounted_for(self, kept->deal.home))
                return false;
        }
    }
    if (owners != wire_slots_count(&all))
        return false;
    wire_slots_join(&all, excused);
    return wire_slots_count(&all) == WIRE_HASH_SLOT_COUNT;
}

/* Rates a state's right to own a hash slot: the highest wins, 0 is none. Later moves have higher
 * ids. */
static uint64_t right_to(const struct wire_share *share, uint32_t slot)
{
    if (wire_slots_has(&share->owned, slot))
        return 2 + 2 * share->id + (share->phase == WIRE_PHASE_TOOK);
    return share->phase == WIRE_PHASE_TAKES && wire_slots_has(&share->moving, slot);
}

/* Returns true if the source's state shows that it gave the hash slots away. Until then the target
 * may have copied only some pairs. */
static bool has_copied_all(const struct settle *self, const struct wire_share *target)
{
    const struct wire_share *source =
        target->other < self->count ? &self->stores[target->other].share.now : NULL;
    return source != NULL && source->id >= target->id;
}

uint32_t settle_choose_owners(struct settle *self)
{
    struct wire_table table = {0};
    struct wire_slots missing = {0};
    for (uint32_t slot = 0; slot < WIRE_HASH_SLOT_COUNT; slot++) {
        uint64_t best = 0;
        for (uint32_t i = 0; i < self->count; i++) {
            const struct wire_share *share = &self->stores[i].share.now;
            uint64_t right = right_to(share, slot);
            if (right <= best || (right == 1 && !has_copied_all(self, share)))
                continue;
            best = right;
            table.partitions[slot] = (uint8_t)i;
        }
        if (best == 0)
            wire_slots_add(&missing, slot);
    }
    bool has_tags = false; /* a state may learn of tags only with its first move */
    for (uint32_t i = 0; i < self->count; i++)
        has_tags |= self->stores[i].share.now.tags;
    for (uint32_t i = 0; i < self->count; i++) {
        wire_table_slots(&table, i, &self->stores[i].share.now.owned);
        wire_slots_remove(&self->stores[i].share.now.owned, &missing);
        self->stores[i].share.now.tags = has_tags;
    }
    return wire_slots_count(&missing);
}

void settle_adopt_slots(struct settle *self, uint32_t partition)
{
    const struct wire_slots owned = owned_slots(self);
    for (uint32_t slot = 0; slot < WIRE_HASH_SLOT_COUNT; slot++) {
        if (!wire_slots_has(&owned, slot))
            wire_slots_add(&self->stores[partition].share.now.owned, slot);
    }
}

bool settle_has_forgotten(const struct settle *self)
{
    struct wire_slots all = owned_slots(self);
    for (uint32_t i = 0; i < self->count; i++) {
        const struct wire_share *share = &self->stores[i].share.now;
        if (share->phase == WIRE_PHASE_GAVE && !is_accounted_for(self, share->other) &&
            !wire_slots_cover(&all, &share->moving))
            return true;
    }
    return false;
}

/* A partition that owns every slot learns of `tags on` only with its next move. */
static enum archive_tags find_tags(const struct settle *self)
{
    enum archive_tags tags = ARCHIVE_TAGS_OFF;
    for (uint32_t i = 0; i < self->count; i++) {
        const struct wire_share *share = &self->stores[i].share.now;
        if (share->tags)
            return ARCHIVE_TAGS_ON;
        if (wire_slots_count(&share->owned) == WIRE_HASH_SLOT_COUNT)
            tags = ARCHIVE_TAGS_UNKNOWN;
    }
    return tags;
}

void settle_describe(const struct settle *self, struct archive *archive)
{
    struct wire_slots all = owned_slots(self);
    const struct kv_prepared *kept;
    archive->tags = find_tags(self);
    archive->lost = self->lost;
    archive->missing_slots = WIRE_HASH_SLOT_COUNT - wire_slots_count(&all);
    archive->undecided = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        TAILQ_FOREACH(kept, &self->stores[i].deals.kept, link)
        {
            archive->undecided += !has_state(self, kept->deal.home);
        }
    }
}

static bool is_own(const struct kv_store *store, struct span key)
{
    return wire_slots_has(&store->share.now.owned, wire_key_slot(key, store->share.now.tags));
}

int settle_write(struct settle *self, struct archive_file *file, struct span pairs)
{
    struct kv_store *store = &self->stores[file->partition];
    struct wire_reader in = wire_reader_of(pairs);
    struct span key, value;
    wire_writer_clear(&self->block);
    wire_writer_clear(&self->rest);
    while (smr_snapshot_next(&in, &key, &value)) {
        const bool is_owned = is_own(store, key);
        const bool is_locked = is_owned && kv_deals_keep(&store->deals, key, false);
        if (is_locked)
            kv_store_set(store, key, value);
        smr_snapshot_put(is_owned && !is_locked ? &self->block : &self->rest, key, value);
    }
    return archive_file_write(file, wire_writer_span(&self->block));
}

struct span settle_rest(const struct settle *self)
{
    return wire_writer_span(&self->rest);
}

static bool is_decided(const struct settle *self, const struct wire_deal *deal)
{
    return deal->home < self->count &&
           kv_deals_is_open(&self->stores[deal->home].deals, deal->reign, deal->number);
}

struct sieve {
    const struct kv_store *store; /* whose pairs pass */
    smr_base_visit *visit;        /* gets them */
    void *context;                /* of that */
};

static bool visit_own(void *context, struct span key, struct span value)
{
    const struct sieve *self = context;
    return !is_own(self->store, key) || self->visit(self->context, key, value);
}

void settle_visit(struct settle *self, uint32_t partition, smr_base_visit *visit, void *context)
{
    struct kv_store *store = &self->stores[partition];
    struct wire_writer room = {0};
    const struct kv_prepared *kept;
    TAILQ_FOREACH(kept, &store->deals.kept, link)
    {
        if (is_decided(self, &kept->deal))
            kv_deal_write_part(store, kept, &room);
    }
    wire_writer_free(&room);
    struct sieve sieve = {store, visit, context};
    kv_store_walk(store, span_of(NULL, 0), false, span_of(NULL, 0), visit_own, &sieve);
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
