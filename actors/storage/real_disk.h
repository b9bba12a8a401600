/* The disk of a replica's sorted files (actors/storage/files/files_disk.h): the state's directory
 * has the files and the reserve, and data.mdb has their list and the image. */
#ifndef MADKV_ACTORS_REAL_DISK_H
#define MADKV_ACTORS_REAL_DISK_H

#include "actors/storage/db/state_db.h"
#include "actors/storage/files/files.h"
#include "actors/storage/directory/folder.h"

struct real_disk {
    struct folder folder; /* first, so that the folder's functions can take either */
    struct state_db *db;  /* NULL until it is opened */
};

/* Sets *store to that of `files`, and opens those if data.mdb lists any. Removes the files that it
 * does not list. Returns 0 or a code of LMDB; then db->problem may say more. Close both in any case. */
int real_disk_open(struct real_disk *self, struct state_db *db, struct files *files,
                   struct smr_base *store);
void real_disk_close(struct real_disk *self);

#endif
