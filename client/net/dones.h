/* A queue of the ends of calls, oldest first. Zero-initialised is empty. */
#ifndef MADKV_CLIENT_DONES_H
#define MADKV_CLIENT_DONES_H

#include "client/core/core.h"

struct client_dones {
    struct client_done *all; /* owned, and so are their results */
    size_t first;            /* those before it were taken */
    size_t count;            /* from there on */
    size_t room;             /* at `all` */
};

/* Takes the reference to the result. */
void client_dones_add(struct client_dones *self, const struct client_done *done);
/* Hands out the oldest one. Returns false if there is none. */
bool client_dones_take(struct client_dones *self, struct client_done *done);
void client_dones_free(struct client_dones *self);

/* Returns the newest one; there has to be one. */
static inline const struct client_done *client_dones_last(const struct client_dones *self)
{
    return &self->all[self->first + self->count - 1];
}

#endif
