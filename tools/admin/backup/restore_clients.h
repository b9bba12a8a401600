/* Merges a backup's access list (wire/auth/access.h) into that of the new cluster, whose directory
 * of keys may be older or newer than the backup. A cluster with other credentials keeps its own
 * clients. Each function returns an exit status, and has said why unless that is 0. */
#ifndef MADKV_TOOLS_ADMIN_RESTORE_CLIENTS_H
#define MADKV_TOOLS_ADMIN_RESTORE_CLIENTS_H

#include "tools/admin/backup/archive.h"
#include "tools/admin/keys_log.h"

struct restore_clients {
    struct keys_log log;    /* the new cluster's list; the caller sets log.admin */
    struct wire_list saved; /* the backup's list; its version is 0 if it is not restored */
};

/* Changes nothing. Fails if the restore would trust a key that the backup has removed. */
int restore_clients_check(struct restore_clients *self, const struct archive_place *place,
                          const struct archive *archive);
/* Orders the merged list, and waits until the nodes follow it. */
int restore_clients_order(struct restore_clients *self, const struct archive_place *place);
void restore_clients_free(struct restore_clients *self);

#endif
