#include "client/redis/lacks.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/redis/session.h"

struct lacks {
    char names[LACKS_MAX][SESSION_LACKS_BYTES]; /* in the order in which they came */
    size_t count;                               /* how many */
};

struct lacks *lacks_new(void)
{
    return wire_calloc(1, sizeof(struct lacks));
}

void lacks_free(struct lacks **self)
{
    free(*self);
    *self = NULL;
}

bool lacks_add(struct lacks *self, const char *name)
{
    for (size_t i = 0; i < self->count; i++)
        if (strcmp(self->names[i], name) == 0)
            return false;
    if (self->count == LACKS_MAX)
        return false;
    snprintf(self->names[self->count++], SESSION_LACKS_BYTES, "%s", name);
    return true;
}
