#include "actors/storage/gaps.h"

#include "actors/storage/database.h"
#include "smr/base.h"

static int set_map(MDB_env *env, pthread_mutex_t *readers, size_t bytes)
{
    pthread_mutex_lock(readers);
    int code = mdb_env_set_mapsize(env, bytes);
    pthread_mutex_unlock(readers);
    return code;
}

/* Returns 0 if values of that size fit, MDB_MAP_FULL if they do not, or another code of LMDB. */
static int try_size(MDB_env *env, MDB_dbi table, uint64_t total_bytes, size_t value_bytes)
{
    MDB_txn *txn = NULL;
    int code = database_begin(env, &txn);
    for (uint64_t put = 0; code == 0 && put < total_bytes; put += value_bytes) {
        MDB_val key = {.mv_size = sizeof put, .mv_data = &put};
        MDB_val value = {.mv_size = value_bytes};
        code = mdb_put(txn, table, &key, &value, MDB_RESERVE);
    }
    database_close(NULL, txn);
    return code;
}

/* A binary search over the number of pages. It begins with the largest, which most files take. */
static int search(MDB_env *env, MDB_dbi table, uint64_t total_bytes, uint64_t *value_bytes)
{
    size_t page_bytes = database_page_bytes(env);
    size_t fitting = 0;
    size_t too_many = WIRE_VALUE_BYTES_MAX / page_bytes + 2;
    for (size_t pages = too_many - 1; pages > fitting; pages = (fitting + too_many) / 2) {
        int code =
            try_size(env, table, total_bytes, pages * page_bytes - SMR_BASE_VALUE_HEAD_BYTES);
        if (code == 0)
            fitting = pages;
        else if (code == MDB_MAP_FULL)
            too_many = pages;
        else
            return code;
    }
    *value_bytes = fitting == 0 ? 0 : fitting * page_bytes - SMR_BASE_VALUE_HEAD_BYTES;
    return 0;
}

int gaps_measure(MDB_env *env, MDB_dbi table, pthread_mutex_t *readers, uint64_t total_bytes,
                 uint64_t *value_bytes)
{
    size_t map_bytes = database_map_bytes(env);
    int code = set_map(env, readers, database_extent(env));
    if (code == 0)
        code = search(env, table, total_bytes, value_bytes);
    return code == 0 ? set_map(env, readers, map_bytes) : code;
}
