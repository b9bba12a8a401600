/* The file `topology` in a node's directory: the newest topology that the node has heard of
 * (wire/cluster/topology.h, in the envelope of actors/os/small_file.h).
 *
 * No vote and no answer relies on it, so a thread of its own writes it and no actor waits for the
 * disk. A file that is missing, old or damaged only makes the node depend on the managers again. */
#ifndef MADKV_ACTORS_TOPOLOGY_FILE_H
#define MADKV_ACTORS_TOPOLOGY_FILE_H

#include "wire/cluster/topology.h"

/* Reads the file into *topology, which the caller frees. Leaves it empty if the file is missing or
 * cannot be read. Returns why it cannot be read, or else NULL. */
const char *topology_file_read(const char *directory, struct wire_topology *topology);
/* Replaces the file at once. Returns 0 or an errno. */
int topology_file_write(const char *directory, const struct wire_topology *topology);

struct topology_file;

/* Starts the thread, or ends the process. The directory must be locked, and the string must outlive
 * the thread. */
struct topology_file *topology_file_open(const char *directory);
/* Queues the topology for writing, in place of an earlier one that still waits. A failure is logged
 * once, and the write is repeated each second. Any thread. */
void topology_file_put(struct topology_file *self, const struct wire_topology *topology);
/* Waits until the thread has written what was put last, or has failed to. NULL is ignored. */
void topology_file_flush(struct topology_file *self);
/* Writes what still waits, and ends the thread. *file becomes NULL; NULL is ignored. */
void topology_file_close(struct topology_file **file);

#endif
