#include "actors/storage/tree/base_room.h"

#include <stdatomic.h>

#include "actors/os/disk.h"
#include "actors/storage/common/space.h"
#include "actors/storage/lmdb/database.h"

enum {
    CHANGE_BYTES_MIN = 1536,         /* that a machine counts for a change */
    BRANCH_PAGES = 3,                /* above a leaf */
    RUNS_PAGES = 256,                /* that a small change may rewrite in the runs */
    PAGE_HEAD_BYTES = 32,            /* of a large value's first page, with the pair's hashes */
    RECORD_SLACK_BYTES = 64,         /* of a record: hash, node and index beside key and value */
    RESERVE_BYTES = 4 * 1024 * 1024, /* new writes leave so much to the checkpoints that follow */
    BRANCH_SHARE = 16,               /* of a tree, what is above its leaves */
    LAST_BYTES = 512 * 1024,         /* a checkpoint that would leave less is refused as FULL */
};

static uint64_t smaller(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

uint64_t base_room_free(const struct base_room *self)
{
    return smaller(disk_free_bytes(self->path), atomic_load(&self->bytes_max));
}

/* Each page that is there is written anew at most once, and a change touches a leaf and what is above it, which all
 * changes share: so a small state asks for little however many changes there are. */
static uint64_t rewritten_bytes(const struct base_room *self)
{
    uint64_t branches = smaller(self->tree / BRANCH_SHARE, BRANCH_PAGES * (self->touched + self->page_bytes));
    uint64_t touched = self->ascending ? 2 * self->page_bytes : self->touched + branches;
    return smaller(touched, self->tree);
}

/* Bytes in the file that the next transaction can use. */
static uint64_t usable_next(const struct base_room *self)
{
    uint64_t taken = self->added + rewritten_bytes(self);
    return self->usable > taken ? self->usable - taken : 0;
}

/* LMDB lets a transaction use what was free before the last one. While a view is open that becomes
 * less with each transaction, since what they free stays as it is. */
void base_room_begin(struct base_room *self, bool ascending, size_t id, uint64_t tree,
                     uint64_t unused, bool viewed)
{
    if (id != self->id) { /* else the last one was given up */
        self->usable = smaller(unused, viewed ? usable_next(self) : self->unused);
        self->unused = unused;
        self->id = id;
    }
    self->tree = tree;
    self->ascending = ascending;
    self->changes = self->touched = self->added = 0;
}

/* Pages may end up half full; a large value has pages of its own. */
void base_room_note_change(struct base_room *self, struct span key, struct span value, size_t leaf_bytes)
{
    uint64_t bytes = key.size + RECORD_SLACK_BYTES, page = self->page_bytes;
    uint64_t pages = (value.size + PAGE_HEAD_BYTES + page - 1) / page;
    self->changes++;
    self->touched += leaf_bytes;
    self->added += value.size < page / 2 ? 2 * (bytes + value.size) : 2 * bytes + pages * page;
}

void base_room_note_pages(struct base_room *self, uint64_t pages)
{
    self->touched += pages * self->page_bytes;
}

/* What is free in the file counts half: a large value needs pages that lie side by side. Only checkpoints let the log be
 * cut, and give back what was deleted. So they may take the reserve, which base_room_need keeps free for them. */
uint64_t base_room_left(const struct base_room *self, MDB_env *env)
{
    uint64_t room = base_room_free(self);
    room += database_reserved(env);
    uint64_t reserve = self->ascending && self->added > 0 ? space_left_to_logs(self->log_spare) : LAST_BYTES;
    if (room >= LAST_BYTES)
        room += self->usable / 2;
    return room - smaller(room, reserve);
}

bool base_room_suffices(const struct base_room *self, MDB_env *env, size_t image_bytes)
{
    uint64_t bytes = self->is_retry ? self->added / 2 : self->added + rewritten_bytes(self);
    return base_room_left(self, env) > bytes + image_bytes;
}

bool base_room_has_any(const struct base_room *self, MDB_env *env)
{
    return base_room_free(self) + database_reserved(env) >= LAST_BYTES;
}

static uint64_t beyond_unused(uint64_t pages, const struct base_room_file *file)
{
    uint64_t need = pages + RESERVE_BYTES;
    return need - smaller(need, file->unused / 2);
}

/* A change touches a leaf and the pages above it, and may leave those it fills half empty. Keys leave the runs in steps,
 * each of which uses the pages that the last but one has freed (actors/storage/tree/tree_runs.c). */
uint64_t base_room_pages(uint64_t bytes, const struct base_room_file *file)
{
    uint64_t added = 2 * bytes + bytes / 8; /* with the slack of each record */
    uint64_t leaves = (bytes + CHANGE_BYTES_MIN - 1) / CHANGE_BYTES_MIN * file->page;
    uint64_t branches = smaller(file->tree / BRANCH_SHARE, BRANCH_PAGES * leaves);
    uint64_t in_runs = smaller(smaller(3 * file->runs, RUNS_PAGES * leaves), 4 * BASE_STEP_BYTES);
    return added + smaller(leaves + branches, file->tree) + in_runs;
}

uint64_t base_room_need(uint64_t bytes, const struct base_room_file *file, uint64_t *spare)
{
    uint64_t pages = base_room_pages(bytes, file);
    *spare = file->unused > 2 * pages ? file->unused - 2 * pages : 0;
    return beyond_unused(pages, file);
}

uint64_t base_room_to_reserve(uint64_t bytes, const struct base_room_file *file)
{
    return beyond_unused(2 * bytes, file);
}
