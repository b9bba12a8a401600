#include "client/redis/lacks.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

struct lacks {
    char names[LACKS_MAX][LACKS_NAME_BYTES]; /* in the order in which they came */
    size_t count;                            /* how many */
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

static bool is_name(struct span word)
{
    for (size_t i = 0; i < word.size; i++)
        if (!isalnum(word.data[i]) && word.data[i] != '-' && word.data[i] != '.')
            return false;
    return true;
}

bool lacks_name(struct span command, struct span subcommand, char name[LACKS_NAME_BYTES])
{
    if (command.size == 0 || command.size + 1 + subcommand.size >= LACKS_NAME_BYTES ||
        !is_name(command) || !is_name(subcommand))
        return false;
    snprintf(name, LACKS_NAME_BYTES, "%.*s%s%.*s", (int)command.size, (const char *)command.data,
             subcommand.size == 0 ? "" : " ", (int)subcommand.size, (const char *)subcommand.data);
    for (char *at = name; *at != '\0'; at++)
        *at = (char)toupper((unsigned char)*at);
    return true;
}

bool lacks_add(struct lacks *self, const char *name)
{
    for (size_t i = 0; i < self->count; i++)
        if (strcmp(self->names[i], name) == 0)
            return false;
    if (self->count == LACKS_MAX)
        return false;
    snprintf(self->names[self->count++], LACKS_NAME_BYTES, "%s", name);
    return true;
}

size_t lacks_count(const struct lacks *self)
{
    return self == NULL ? 0 : self->count;
}

const char *lacks_at(const struct lacks *self, size_t index)
{
    assert(index < self->count);
    return self->names[index];
}
