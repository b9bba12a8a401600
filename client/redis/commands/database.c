#include "client/redis/commands/database.h"

#include <string.h>

#include "client/redis/commands/command.h"

static const uint8_t MARK[] = {0xff, 0xff, 'd', 'b', '0', '0', ':'};

static_assert(sizeof MARK == DATABASE_MARK_BYTES, "marks are as long as they say");

enum { TENS = 4, ONES = 5 }; /* where the number stands in a mark */

void database_write_mark(uint8_t *to, unsigned database)
{
    if (database == 0)
        return;
    memcpy(to, MARK, sizeof MARK);
    to[TENS] = (uint8_t)('0' + database / 10);
    to[ONES] = (uint8_t)('0' + database % 10);
}

unsigned database_of(struct span stored)
{
    uint8_t mark[sizeof MARK];
    if (stored.size < sizeof MARK || memcmp(stored.data, MARK, TENS) != 0)
        return 0;
    unsigned database =
        10u * (uint8_t)(stored.data[TENS] - '0') + (uint8_t)(stored.data[ONES] - '0');
    if (database == 0 || database > DATABASE_OF_ENGINES)
        return 0;
    if (database == DATABASE_OF_ENGINES &&
        (stored.size == sizeof MARK || stored.data[sizeof MARK] != '{'))
        return 0;
    database_write_mark(mark, database);
    return memcmp(stored.data, mark, sizeof mark) == 0 ? database : 0;
}

struct span database_strip(struct span stored)
{
    size_t size = database_mark_size(database_of(stored));
    return span_of(stored.data + size, stored.size - size);
}

const char *database_read(struct span word, unsigned *database)
{
    int64_t number;
    if (!command_take_number(word, &number))
        return "ERR value is not an integer or out of range";
    if (number < 0 || number >= DATABASES)
        return "ERR DB index is out of range";
    *database = (unsigned)number;
    return NULL;
}
