/* A new server without --compatible_with inherits the setting from the managers. Else a new
 * partition would enable all features at once, and close the cluster's way back.
 *
 * The directory keeps the inherited release in the file `inherited`. Each later start asks the
 * managers again, and drops it once a majority of them runs this program and none names a release.
 * Thread: `main`, before anything is served. */
#ifndef MADKV_SERVER_WAY_BACK_H
#define MADKV_SERVER_WAY_BACK_H

#include "actors/node.h"

/* Call it before the directory joins a cluster. It stores an empty release, so that the next start
 * asks the managers if this one is killed before it has. */
void way_back_prepare(const struct node *node);
/* is_new: the directory has just joined its group. */
void way_back_inherit(struct node *node, bool is_new);

#endif
