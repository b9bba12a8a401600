#include "actors/os/bell.h"

#include <sys/eventfd.h>
#include <unistd.h>

bool bell_open(struct bell *self)
{
    if (!self->is_open)
        self->descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    self->is_open = self->descriptor >= 0;
    return self->is_open;
}

void bell_close(struct bell *self)
{
    if (self->is_open)
        close(self->descriptor);
    self->is_open = false;
}

void bell_arm(struct bell *self)
{
    atomic_store(&self->is_armed, true);
}

void bell_disarm(struct bell *self)
{
    atomic_store(&self->is_armed, false);
}

/* The write cannot fail, since the eventfd's counter has 64 bits. */
void bell_ring(struct bell *self)
{
    if (atomic_load(&self->is_armed) && atomic_exchange(&self->is_armed, false))
        eventfd_write(self->descriptor, 1);
}
