#include "actors/storage/base_room.h"

#include <stdatomic.h>

#include "actors/os/disk.h"
#include "actors/storage/store.h"

enum {
    PAGE_BYTES = 4096,               /* of LMDB, as is reckoned here */
    PAGE_HEAD_BYTES = 24,            /* of a large value's first page, with the pair's hash */
    RECORD_SLACK_BYTES = 64,         /* of a record: hash, node and index beside key and value */
    RESERVE_BYTES = 4 * 1024 * 1024, /* new writes leave so much to the checkpoints that follow */
    BRANCH_SHARE = 16,               /* of a tree, what is above its leaves */
    LAST_BYTES = 512 * 1024,         /* a checkpoint that would leave less is refused as FULL */
};

uint64_t base_room_free(const struct base_room *self)
{
    return disk_free_bytes(self->path);
}

static uint64_t smaller(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

/* Each page that is there is written anew at most once, and a change touches a leaf and what is above it, which all
 * changes share: so a small state asks for little however many changes there are. */
static uint64_t rewritten_bytes(const struct base_room *self)
{
    uint64_t touched =
        self->ascending ? 2 * PAGE_BYTES : self->changes * PAGE_BYTES + self->tree / BRANCH_SHARE;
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
    self->changes = self->added = 0;
}

/* Pages may end up half full; a large value has pages of its own. */
void base_room_note_change(struct base_room *self, struct span key, struct span value)
{
    uint64_t bytes = key.size + RECORD_SLACK_BYTES;
    uint64_t pages = (value.size + PAGE_HEAD_BYTES + PAGE_BYTES - 1) / PAGE_BYTES;
    self->changes++;
    self->added += value.size < PAGE_BYTES / 2 ? 2 * (bytes + value.size)
                                               : 2 * bytes + pages * PAGE_BYTES;
}

/* More of a snapshot can wait, and the logs on this disk take no writes where little is left. */
static uint64_t left_to_logs(const struct base_room *self)
{
    uint64_t spare = self->log_spare == NULL ? 0 : atomic_load(self->log_spare);
    return 2 * STORE_LOW_BYTES - smaller(spare, STORE_LOW_BYTES);
}

/* What is free in the file counts half: a large value needs pages that lie side by side. Only checkpoints let the log be
 * cut, and give back what was deleted. So they may take the reserve, which base_room_need keeps free for them. */
bool base_room_suffices(const struct base_room *self, size_t image_bytes)
{
    uint64_t room = base_room_free(self);
    if (room == UINT64_MAX)
        return true;
    uint64_t reserve = self->ascending && self->added > 0 ? left_to_logs(self) : LAST_BYTES;
    if (room >= LAST_BYTES)
        room += self->usable / 2;
    return room >= self->added + rewritten_bytes(self) + image_bytes + reserve;
}

bool base_room_has_any(const struct base_room *self)
{
    uint64_t room = base_room_free(self);
    return room != UINT64_MAX && room >= LAST_BYTES;
}

/* A change counts as 1.5 KB at least, touches two pages and one of each run, and may leave those it fills half empty. */
uint64_t base_room_need(uint64_t bytes, uint64_t tree, unsigned runs, uint64_t unused, uint64_t *spare)
{
    uint64_t added = 2 * bytes + bytes / 8; /* with the slack of each record */
    uint64_t pages = added + smaller((6 + 3 * (uint64_t)runs) * bytes, tree), need = pages + RESERVE_BYTES;
    *spare = unused > 2 * pages ? unused - 2 * pages : 0;
    return need > unused / 2 ? need - unused / 2 : 0;
}
