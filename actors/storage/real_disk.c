#include "actors/storage/real_disk.h"

#include <errno.h>
#include <stdio.h>

#include "actors/os/disk.h"
#include "actors/os/random.h"
#include "wire/cli/say.h"

enum { COMMIT_BYTES = 1 << 20 }; /* that LMDB may need beside the list and the image */

static const struct sorted_sizes default_sizes = {.file_bytes_min = 2 << 20,
                                                  .file_bytes_max = 64 << 20,
                                                  .small_bytes = 256 << 10,
                                                  .step_bytes = 2 << 20,
                                                  .cut_keys = 256,
                                                  .piece_bytes = 256 << 10};

static struct state_db *db_of(void *disk)
{
    return ((struct real_disk *)disk)->db;
}

/* --- the folder ------------------------------------------------------------------------------- */

/* A lack of address space or of descriptors may pass, as that of disk space does. */
static enum wire_error map_file(void *disk, uint64_t id, struct span *bytes)
{
    char name[FOLDER_NAME_BYTES];
    struct state_db *db = db_of(disk);
    const enum wire_error error = folder_map(disk, id, bytes);
    if (error != WIRE_FAILED)
        return error;
    snprintf(db->problem, sizeof db->problem, "%s cannot be mapped: %s", folder_name(id, name),
             strerror(errno));
    return errno == EIO ? WIRE_DAMAGED : WIRE_FULL;
}

static void remove_file(void *disk, uint64_t id, bool keeps_inode)
{
    if (!keeps_inode || !folder_keep_inode(disk, id))
        folder_remove(disk, id);
}

static uint64_t free_bytes(void *disk)
{
    return disk_free_bytes(db_of(disk)->path);
}

static uint64_t reserved_bytes(void *disk)
{
    return atomic_load(&((struct folder *)disk)->reserved);
}

static bool lacks_inodes(void *disk, unsigned count)
{
    const unsigned reserved = atomic_load(&((struct folder *)disk)->inodes);
    return reserved < count && disk_free_inodes(db_of(disk)->path) < count - reserved;
}

static void note_no_inodes(void *disk)
{
    wire_warn("backer_path '%s': the disk has no free inodes left; remove other programs' "
              "files there",
              db_of(disk)->common->directory);
}

/* --- data.mdb --------------------------------------------------------------------------------- */

static enum wire_error store_list(void *disk, struct span list, struct span image)
{
    const enum wire_error error = state_db_put_list(db_of(disk), list, image);
    if (error == WIRE_FULL && folder_release(disk, list.size + image.size + COMMIT_BYTES))
        return state_db_put_list(db_of(disk), list, image);
    return error;
}

static void *begin_reading(void *disk, struct span *list)
{
    const struct state_db *db = db_of(disk);
    MDB_txn *txn = state_db_read(db);
    *list = state_db_find(db, txn, db->tables[META], span_text(FILES_NAME));
    return txn;
}

static struct buf *end_reading(void *disk, void *txn)
{
    struct buf *image = state_db_read_record(db_of(disk), txn, "image");
    mdb_txn_abort(txn);
    return image;
}

static void note_whole(void *disk)
{
    state_db_drop_aside(db_of(disk));
}

static wire_time tidy(void *disk, wire_time now)
{
    return state_db_tidy(db_of(disk), now);
}

static void discard(void *disk, bool keeps_state)
{
    state_db_discard(db_of(disk), keeps_state);
}

static void damaged(void *disk, const char *part, const char *what)
{
    state_db_damaged_in(db_of(disk), part, what);
}

static void note_lost_index(void *disk)
{
    state_db_say_index_is_damaged(db_of(disk));
}

static const struct files_disk_ops ops = {
    .create = folder_create,
    .append = folder_append,
    .close = folder_close_file,
    .map = map_file,
    .unmap = folder_unmap,
    .punch = folder_punch,
    .read_ahead = folder_read_ahead,
    .remove = remove_file,
    .flush_names = folder_flush,
    .free_bytes = free_bytes,
    .reserved_bytes = reserved_bytes,
    .lacks_inodes = lacks_inodes,
    .note_no_inodes = note_no_inodes,
    .reserve = folder_reserve,
    .release = folder_release,
    .reserve_inodes = folder_reserve_inodes,
    .store = store_list,
    .begin_reading = begin_reading,
    .end_reading = end_reading,
    .note_whole = note_whole,
    .tidy = tidy,
    .discard = discard,
    .damaged = damaged,
    .note_lost_index = note_lost_index,
};

/* --- open and close --------------------------------------------------------------------------- */

static int open_listed(struct state_db *db, struct files *files, struct span list)
{
    char name[FOLDER_NAME_BYTES];
    uint64_t id = 0;
    const enum wire_error error =
        list.size == 0 ? WIRE_DAMAGED : files_open(files, list, random_u64(), &id);
    if (error == WIRE_DAMAGED && id == 0)
        snprintf(db->problem, sizeof db->problem,
                 "data.mdb is damaged: its list of files makes no sense");
    else if (error == WIRE_DAMAGED)
        snprintf(db->problem, sizeof db->problem,
                 "%s is damaged: it is missing, cut short, or its last bytes do not fit their "
                 "checksum",
                 folder_name(id, name));
    return error == WIRE_OK ? 0 : error == WIRE_DAMAGED ? MDB_CORRUPTED : ENOMEM;
}

/* A crash leaves the files that no list names yet, or any more. */
static void remove_left_over(void *store, uint64_t id)
{
    const struct files *files = store;
    if (files->sorted == NULL || !sorted_needs_file(files->sorted, id))
        folder_remove(files->disk.self, id);
}

/* Without a checkpoint in LMDB the files are not a conversion's, and `salvage` may need them. */
static void refuse_unlisted(void *disk, uint64_t id)
{
    struct state_db *db = db_of(disk);
    (void)id;
    snprintf(db->problem, sizeof db->problem,
             "data.mdb is damaged: it is missing or empty, but there are sorted files");
}

int real_disk_open(struct real_disk *self, struct state_db *db, struct files *files,
                   struct smr_base *store)
{
    struct span list;
    struct sorted_sizes sizes = default_sizes;
    sizes.file_bytes_max = disk_fit_file_limit(2 * sizes.file_bytes_max) / 2;
    self->db = db;
    *store = files_init(files, (struct files_disk){&ops, self}, db->common, &sizes);
    int code = folder_open(&self->folder, db->path);
    MDB_txn *txn = begin_reading(self, &list);
    const bool has_image =
        state_db_find(db, txn, db->tables[META], span_text("image")).data != NULL;
    struct buf *copy = list.data == NULL ? NULL : buf_copy(list);
    mdb_txn_abort(txn);
    if (code == 0 && copy != NULL)
        code = open_listed(db, files, buf_span(copy));
    buf_unref(&copy);
    if (code != 0)
        return code;
    if (files->is_state || has_image)
        return folder_list(&self->folder, remove_left_over, files);
    code = folder_list(&self->folder, refuse_unlisted, self);
    return db->problem[0] != '\0' ? MDB_CORRUPTED : code;
}

void real_disk_close(struct real_disk *self)
{
    if (self->db != NULL)
        folder_close(&self->folder);
}
