#include "actors/net/unsent.h"

#include <stdlib.h>

#include "wire/base/limits.h"

struct unsent {
    atomic_size_t bytes; /* of all wrappers, and one more until unsent_free */
};

struct wrapper {
    struct buf buf; /* first, so that a pointer to it is one to this */
    struct buf *payload;
    struct unsent *unsent;
};

static void subtract(struct unsent *self, size_t bytes)
{
    if (atomic_fetch_sub(&self->bytes, bytes) == bytes)
        free(self);
}

static void release(struct buf *buf)
{
    struct wrapper *wrapper = (struct wrapper *)buf;
    subtract(wrapper->unsent, buf->size);
    buf_unref(&wrapper->payload);
    free(wrapper);
}

struct buf *unsent_wrap(struct unsent **self, struct buf *payload)
{
    assert(payload->size > UNSENT_SMALL_BYTES);
    if (*self == NULL) {
        *self = wire_alloc(sizeof **self);
        atomic_init(&(*self)->bytes, 1);
    }
    if (atomic_load(&(*self)->bytes) > WIRE_UNSENT_BYTES_MAX)
        return NULL;
    atomic_fetch_add(&(*self)->bytes, payload->size);
    struct wrapper *wrapper = wire_alloc(sizeof *wrapper);
    *wrapper = (struct wrapper){
        .buf = {.data = payload->data, .size = payload->size, .refs = 1, .release = release},
        .payload = buf_ref(payload),
        .unsent = *self};
    return &wrapper->buf;
}

void unsent_free(struct unsent **self)
{
    if (*self != NULL)
        subtract(*self, 1);
    *self = NULL;
}
