/* Bytes by reference. A span owns nothing: it is good for as long as the memory it points into. */
#ifndef MADKV_WIRE_SPAN_H
#define MADKV_WIRE_SPAN_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct span {
    const uint8_t *data; /* first byte; may be NULL when size is 0 */
    size_t size;         /* bytes */
};

static inline struct span span_of(const void *data, size_t size)
{
    return (struct span){.data = data, .size = size};
}

/* The bytes of a C string without its NUL. */
static inline struct span span_text(const char *text)
{
    return span_of(text, strlen(text));
}

static inline bool span_equal(struct span a, struct span b)
{
    return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}

static inline bool span_begins(struct span bytes, struct span prefix)
{
    return bytes.size >= prefix.size && span_equal(span_of(bytes.data, prefix.size), prefix);
}

/* Byte order, the shorter first on a common prefix: < 0, 0, > 0. */
static inline int span_compare(struct span a, struct span b)
{
    size_t common = a.size < b.size ? a.size : b.size;
    int order = common == 0 ? 0 : memcmp(a.data, b.data, common);
    if (order != 0)
        return order;
    return a.size < b.size ? -1 : a.size > b.size;
}

#endif
