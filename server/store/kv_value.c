#include "server/store/kv_value.h"

#include <assert.h>
#include "smr/base.h"
#include "wire/base/hash.h"

enum {
    HEAD_BYTES_MIN = 2, /* NUL and flags */
    HAS_VERSION = 1,    /* flags: the version follows ... */
    HAS_EXPIRY = 2,     /* ... and then the expiry, of 8 bytes each */
};

static_assert(HEAD_BYTES_MIN + 16 <= WIRE_STORED_BYTES_MAX - WIRE_VALUE_BYTES_MAX,
              "a head fits before any value");
static_assert(HEAD_BYTES_MIN + 16 == SMR_HEAD_BYTES, "a base tells a head without its value");

struct span kv_value_store(const struct kv_head *head, struct span value, struct wire_writer *room)
{
    uint8_t bytes[HEAD_BYTES_MIN + 16] = {0};
    size_t size = HEAD_BYTES_MIN;
    if (head->version == 0 && head->expiry == 0 && value.size > 0 && value.data[0] != 0)
        return value;
    if (head->version != 0) {
        bytes[1] |= HAS_VERSION;
        wire_put_u64(bytes + size, head->version);
        size += 8;
    }
    if (head->expiry != 0) {
        bytes[1] |= HAS_EXPIRY;
        wire_put_u64(bytes + size, head->expiry);
        size += 8;
    }
    wire_writer_clear(room);
    wire_write_raw(room, span_of(bytes, size));
    wire_write_raw(room, value);
    return wire_writer_span(room);
}

struct span kv_value_read(struct span stored, struct kv_head *head)
{
    *head = (struct kv_head){0};
    if (stored.size < HEAD_BYTES_MIN || stored.data[0] != 0)
        return stored;
    size_t size = HEAD_BYTES_MIN;
    if ((stored.data[1] & HAS_VERSION) != 0 && stored.size >= size + 8) {
        head->version = wire_get_u64(stored.data + size);
        size += 8;
    }
    if ((stored.data[1] & HAS_EXPIRY) != 0 && stored.size >= size + 8) {
        head->expiry = wire_get_u64(stored.data + size);
        size += 8;
    }
    return span_of(stored.data + size, stored.size - size);
}

struct span kv_value_of(struct span stored)
{
    struct kv_head head;
    return kv_value_read(stored, &head);
}

uint64_t kv_value_expiry(struct span stored)
{
    struct kv_head head;
    kv_value_read(stored, &head);
    return head.expiry;
}
