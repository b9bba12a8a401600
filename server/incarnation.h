/* What a server does with the directory of an incarnation that has ended (wire/kv/lifecycle.h).
 *
 * Such a directory holds no keys: its partition gave away all hash slots before it began anew. So
 * the server empties it and joins the new incarnation like a new machine. It refuses instead if
 * that would take the seat of another server. Thread: `main`, before anything is served. */
#ifndef MADKV_SERVER_INCARNATION_H
#define MADKV_SERVER_INCARNATION_H

#include "actors/node.h"
#include "wire/cluster/shape.h"

/* Ends the process unless the server may empty its directory. The directory's disk must be of an
 * earlier incarnation (wire_shape_is_bygone), and its seat in use. */
void incarnation_check(const struct node *node, const struct wire_shape *shape);
/* Returns true if the open directory is left over from a server that died while it joined an
 * earlier incarnation: its disk's birth or its fetched state belongs to that incarnation. */
bool incarnation_has_remains(const struct node *node, const struct wire_shape *shape);
/* Empties the open directory. A crash leaves it empty, or still of the earlier incarnation. */
void incarnation_start_over(struct node *node);

#endif
