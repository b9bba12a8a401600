/* A replica's new disk catches up before it takes the place of the lost one. As a guest of its
 * peers it has neither a vote nor a seat: it reads a snapshot of their state through their clients'
 * port, as a backup does (smr/api.h), and nobody hears of it. So the lost disk stays good until the
 * new one can take its place within moments: if the old machine is back by then, its vote is, too.
 */
#ifndef MADKV_SERVER_GUEST_H
#define MADKV_SERVER_GUEST_H

#include "actors/node.h"
#include "wire/map.h"

/* Fetches what the peers' logs do not reach back to; does nothing if that is here, or if there is
 * no such thing. What an earlier start fetched is not fetched again. Gives up when no peer helps:
 * then this replica catches up as one that has taken its place already. False: there was nothing to
 * do. Thread: `main`, before anything is served. */
bool guest_catch_up(struct node *node, const struct wire_map *map);

#endif
