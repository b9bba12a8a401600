/* Measures which values fit into the free pages of an LMDB file.
 *
 * A value that is larger than a page needs adjacent pages, and LMDB does not tell how its free
 * pages lie. So a trial asks it: the map is made as small as the file, a transaction puts values
 * until LMDB says MDB_MAP_FULL, and that transaction is aborted. Nothing is written.
 *
 * Thread: the one that writes the file, between its transactions. */
#ifndef MADKV_ACTORS_GAPS_H
#define MADKV_ACTORS_GAPS_H

#include <lmdb.h>
#include <pthread.h>
#include <stdint.h>

/* Sets *value_bytes to the largest size, a little over WIRE_VALUE_BYTES_MAX at most, at which values of
 * `total_bytes` together fit; 0: not even single pages do. table: any small one. readers: other
 * threads hold this lock while they use `env`; it is taken while the map changes. Returns 0 or a
 * code of LMDB, after which `env` cannot be used. */
int gaps_measure(MDB_env *env, MDB_dbi table, pthread_mutex_t *readers, uint64_t total_bytes,
                 uint64_t *value_bytes);

#endif
