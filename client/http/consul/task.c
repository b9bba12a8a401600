#include "client/http/consul/task.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* A transaction may read 20,000 keys in ranges, and write 1,024. */
enum {
    READ_PAGE_KEYS = 10000,
    DELETE_PAGE_KEYS = 1000,
    RELEASE_PAGE_KEYS = 250, /* a release writes three keys */
    SHRINK_BITS = 2,
};

struct span task_keep(struct task *self, struct span bytes)
{
    struct buf *copy = buf_copy(bytes);
    wire_write_raw(&self->copies, span_of(&copy, sizeof(struct buf *)));
    self->size += bytes.size;
    return buf_span(copy);
}

void task_clear(struct task *self)
{
    for (size_t at = 0; at < self->copies.size; at += sizeof(struct buf *))
        buf_unref((struct buf **)(void *)(self->copies.data + at));
    wire_writer_free(&self->copies);
    wire_writer_free(&self->items);
    wire_writer_free(&self->body);
    free(self->operations);
}

bool task_refuse(struct task *self, unsigned status, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(self->problem, sizeof self->problem, format, arguments);
    va_end(arguments);
    self->status = status;
    return false;
}

bool task_writes(const struct task *self)
{
    bool writes = self->kind == TASK_PRUNE || self->kind == TASK_CREATE ||
                  self->kind == TASK_RENEW || self->kind == TASK_DESTROY;
    for (size_t i = 0; i < self->operation_count; i++)
        writes |= self->operations[i].verb >= VERB_SET;
    return writes;
}

/* Returns 0 for a task without pages. */
static size_t full_page(enum task_kind kind)
{
    switch (kind) {
    case TASK_LIST:
    case TASK_KEYS:
    case TASK_NODE:
        return READ_PAGE_KEYS;
    case TASK_PRUNE:
        return DELETE_PAGE_KEYS;
    case TASK_DESTROY:
    case TASK_TIDY:
    case TASK_EXPIRED:
        return RELEASE_PAGE_KEYS;
    default:
        return 0;
    }
}

bool task_scans(const struct task *self)
{
    bool scans = full_page(self->kind) > 0;
    for (size_t i = 0; i < self->operation_count; i++)
        scans |= self->operations[i].verb == VERB_GET_TREE ||
                 self->operations[i].verb == VERB_DELETE_TREE;
    return scans;
}

size_t task_page_limit(const struct task *self)
{
    const size_t limit = full_page(self->kind) >> (SHRINK_BITS * self->shrinks);
    if (self->kind == TASK_TXN)
        return READ_PAGE_KEYS;
    return limit > 0 ? limit : 1;
}

bool task_shrink(struct task *self)
{
    if (self->kind == TASK_TXN || task_page_limit(self) == 1)
        return false;
    self->shrinks++;
    return true;
}

bool task_advance(struct task *self)
{
    self->done = self->next;
    self->done.items_size = self->items.size;
    return self->problem[0] == '\0' && self->done.after_size > 0;
}

/* Consul also blocks on a higher index. But a restore takes indexes back, and a client that has
 * one from before must learn of that at once. */
bool task_is_unchanged(const struct task *self)
{
    return self->problem[0] == '\0' && self->seen_index != 0 &&
           self->seen_index == self->done.index;
}

void task_restart(struct task *self)
{
    self->done = (struct progress){0};
    wire_writer_free(&self->items);
    wire_writer_free(&self->body);
}
