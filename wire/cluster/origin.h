/* The origin of a restored cluster: the cluster whose backup it holds. `madkv-admin restore` sends
 * it to the managers once all pairs are stored. Running clients of the source follow by it
 * (client/core/home.h).
 *
 *     [ORIGIN, cluster, date]
 *
 * The same array is the command, its answer, and a part of the managers' checkpoint. */
#ifndef MADKV_WIRE_ORIGIN_H
#define MADKV_WIRE_ORIGIN_H

#include "wire/base/pack.h"

#define WIRE_ORIGIN 152 /* first value of the array */

/* Zero-initialised: no restore has ended. */
struct wire_origin {
    uint64_t cluster; /* id of the cluster that the backup was made of */
    uint64_t date_ms; /* when the restore ended, since 1970, by the restoring host's clock */
};

/* The cluster must not be 0. */
void wire_origin_encode(const struct wire_origin *origin, struct wire_writer *out);
/* Returns WIRE_OK, or WIRE_MALFORMED and leaves *origin untouched. */
enum wire_error wire_origin_decode(struct span bytes, struct wire_origin *origin);
/* Reads an origin if one comes next. Else leaves the reader, and returns an empty one. */
struct wire_origin wire_origin_read(struct wire_reader *in);

/* Appends the figures map.restored_from and map.restored_ms, unless the origin is empty. */
void wire_origin_figures(const struct wire_origin *origin, struct wire_writer *out);
/* Returns the origin that a manager's STATUS names, which may be empty. */
struct wire_origin wire_origin_of_figures(struct span figures);

#endif
