#include "server/store/kv_room.h"

#include <sanitizer/asan_interface.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include "wire/base/buf.h"

enum {
    ALIGNMENT = 16,
    PIECE_BYTES_MIN = 4096,         /* of the first; each is as large as those before it together ... */
    HUGE_BYTES = 2 * 1024 * 1024,   /* ... until it is a huge page, or what ... */
    RECORDS_MIN = 8,                /* ... so many large records need, so that little stays unused at its end */
};

struct kv_piece {
    struct kv_piece *before; /* NULL: it is the first */
    size_t size;             /* with its first cache line, which holds this */
};

/* So much more than is wanted that an aligned part of that size is in it, and the rest is given back. */
static void *map_huge(size_t size)
{
    void *mapped = mmap(NULL, size + HUGE_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    uint8_t *from = wire_or_die(mapped == MAP_FAILED ? NULL : mapped, size);
    size_t before = -(uintptr_t)from % HUGE_BYTES;
    if (before > 0)
        munmap(from, before);
    munmap(from + before + size, HUGE_BYTES - before);
    madvise(from + before, size, MADV_HUGEPAGE); /* small ones will do */
    return from + before;
}

static void add_piece(struct kv_room *self, size_t needed)
{
    size_t size = PIECE_BYTES_MIN;
    while (size < HUGE_BYTES && (size < self->taken || size < needed))
        size *= 2;
    if (needed > HUGE_BYTES / RECORDS_MIN)
        size = (RECORDS_MIN * needed + HUGE_BYTES - 1) / HUGE_BYTES * HUGE_BYTES;
    struct kv_piece *piece = size < HUGE_BYTES ? wire_alloc(size) : map_huge(size);
    piece->before = self->last;
    piece->size = size;
    self->last = piece;
    self->left = size - KV_CACHE_LINE_BYTES;
}

void *kv_room_take(struct kv_room *self, size_t size)
{
    size = (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    if (size > self->left || self->last == NULL) {
        self->taken += self->left; /* nobody else will have it */
        add_piece(self, KV_CACHE_LINE_BYTES + size);
    }
    uint8_t *end = (uint8_t *)self->last + self->last->size;
    void *taken = end - self->left;
    self->left -= size;
    self->taken += size;
    return taken;
}

void kv_room_leave(void *taken, size_t size)
{
    (void)taken;
    (void)size;
    ASAN_POISON_MEMORY_REGION(taken, size);
}

void kv_room_clear(struct kv_room *self)
{
    for (struct kv_piece *piece = self->last; piece != NULL;) {
        struct kv_piece *before = piece->before;
        ASAN_UNPOISON_MEMORY_REGION(piece, piece->size);
        if (piece->size < HUGE_BYTES)
            free(piece);
        else
            munmap(piece, piece->size);
        piece = before;
    }
    *self = (struct kv_room){0};
}
