#include "client/net/dones.h"

#include <stdlib.h>

void client_dones_add(struct client_dones *self, const struct client_done *done)
{
    if (self->first + self->count == self->room && self->first > self->count) {
        memmove(self->all, self->all + self->first, self->count * sizeof *self->all);
        self->first = 0;
    } else if (self->first + self->count == self->room) {
        const size_t room = self->room == 0 ? 4 : 2 * self->room;
        self->all = wire_realloc(self->all, room * sizeof *self->all);
        self->room = room;
    }
    self->all[self->first + self->count++] = *done;
}

bool client_dones_take(struct client_dones *self, struct client_done *done)
{
    if (self->count == 0)
        return false;
    *done = self->all[self->first];
    self->count--;
    self->first = self->count == 0 ? 0 : self->first + 1;
    return true;
}

void client_dones_free(struct client_dones *self)
{
    for (size_t i = 0; i < self->count; i++)
        buf_unref(&self->all[self->first + i].result);
    free(self->all);
    *self = (struct client_dones){0};
}
