/* When the log's file is too large, and its compaction. The file grows beyond its usual size while
 * the log is kept for a peer that fetches a snapshot, or while checkpoints fall behind. */
#include <unistd.h>

#include "actors/storage/log/store_private.h"

#define DELETE_EVERY (100 * WIRE_MS)

enum {
    SLACK_BYTES = 16 << 20, /* allowance for batches in flight */
    STEP_BYTES = 1 << 20,   /* of a compaction; a commit may have to wait for one step */
};

/* On a short disk the state needs the space more than a tail does that the log may keep one day. */
static uint64_t limit_of(const struct store *self)
{
    if (store_room(self) - self->allocated < 2 * STORE_LOW_BYTES)
        return self->log_bytes + SLACK_BYTES / 4;
    uint64_t kept = self->log_bytes > self->tail_bytes ? self->log_bytes : self->tail_bytes;
    return kept + self->cut_bytes + SLACK_BYTES;
}

/* Slots that are cut stay in the tables until transactions delete them, and are not worth a copy. */
static bool has_much_to_delete(const struct store *self, uint64_t used_bytes)
{
    wire_slot lowest = slots_next(&self->slots, 0);
    return lowest != 0 && lowest <= self->cut && used_bytes > 2 * self->log_bytes + STEP_BYTES &&
           store_room(self) >= store_last_reserve(self);
}

/* A compaction must not run beside a transaction of the tables. */
static void settle(struct store *self)
{
    int code = store_settle(self);
    if (code == 0)
        return;
    store_note_failure(self, code);
    _exit(WIRE_EXIT_STORAGE);
}

static void reopen(struct store *self, const struct compaction_file *file)
{
    database_close(NULL, self->reader);
    self->reader = NULL;
    compaction_reopen(&self->compaction, file);
    compaction_wait_for_space(&self->compaction, file);
    self->tables.log = file->tables[0];
    self->tables.meta = file->tables[1];
    self->unused[0] = self->unused[1] = 0;
    store_allocate_ahead(self);
    self->room_used = self->room; /* the next commit looks at the disk */
}

wire_time store_compact(void *store, wire_time now)
{
    static const char *const names[] = {"log", "meta"};
    struct store *self = store;
    if (self->cut_bytes == 0)
        return WIRE_NEVER;
    if (!self->is_changing)
        store_allocate_ahead(self); /* the disk may have room for that again */
    MDB_dbi tables[] = {self->tables.log, self->tables.meta};
    struct compaction_file file = {.directory = self->path,
                                   .env = &self->tables.env,
                                   .tables = tables,
                                   .names = names,
                                   .count = sizeof tables / sizeof tables[0],
                                   .large = {0},
                                   .large_count = 1,
                                   .is_sound = NULL, /* its reader fetches a damaged slot anew */
                                   .failed = store_on_assertion,
                                   .step_bytes = STEP_BYTES,
                                   .limit_bytes = limit_of(self)};
    self->is_oversized = database_extent(self->tables.env) > file.limit_bytes;
    if (!self->is_oversized && self->compaction.copy == NULL)
        return compaction_rest(&self->compaction, now);
    settle(self);
    file.copy_bytes = database_extent(self->tables.env) - store_unused_bytes(self);
    if (self->compaction.copy == NULL && has_much_to_delete(self, file.copy_bytes)) {
        if (store_is_idle(self)) /* else the next commit does that */
            store_begin_change(self);
        return now + DELETE_EVERY;
    }
    if (compaction_step(&self->compaction, &file, now) &&
        compaction_replace(&self->compaction, &file, now))
        reopen(self, &file);
    return self->compaction.next_at;
}
