/* Databases. The store has one set of keys. A key of database 0 is there as it is; in front of one
 * of database 1 to 15 stands a mark:
 *
 *     FF FF  d b 0 7 :  key      of database 7
 *
 * No text begins like that, and of keys that are random bytes hardly one in 10^16. So a key of
 * database 0 that does is refused. The pairs of engines (client/redis/engine/) have the mark of
 * database 16 and a '{'. No client can name, list or flush them. */
#ifndef MADKV_CLIENT_REDIS_DATABASE_H
#define MADKV_CLIENT_REDIS_DATABASE_H

#include "wire/base/span.h"

#define DATABASES 16
#define DATABASE_OF_ENGINES DATABASES
#define DATABASE_MARK_BYTES 7

/* Bytes of the mark of that database: none of database 0. */
static inline size_t database_mark_size(unsigned database)
{
    return database == 0 ? 0 : DATABASE_MARK_BYTES;
}
/* Writes them. */
void database_write_mark(uint8_t *to, unsigned database);
/* Which one a key of the store belongs to. */
unsigned database_of(struct span stored);
/* The key as its clients know it. */
struct span database_strip(struct span stored);
/* What a client calls a database. NULL, or the error. */
const char *database_read(struct span word, unsigned *database);

#endif
