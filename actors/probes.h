/* The probes of one node, over HTTP (--probe_listen). Each answers 200, or 503 and the reason.
 *
 *   /live    No thread that calls need is stuck. A node that waits for others is live.
 *   /ready   The node is live, has joined its group, and has caught up (smr/keeper/ready.c).
 *
 * The probes have their own thread, since a server opens no other port before it has joined. They
 * read what the actors have published, and ask no other node.
 *
 * Thread: `main`. The last two functions ignore NULL. */
#ifndef MADKV_ACTORS_PROBES_H
#define MADKV_ACTORS_PROBES_H

#include "actors/runtime/replica.h"

struct probes;

/* Listens on host:port, or ends the process. */
struct probes *probes_start(const char *address);
/* The probes judge this running replica from now on. NULL: the node is ending. */
void probes_judge(struct probes *self, const struct replica *replica);
void probes_stop(struct probes **probes);

#endif
