#include "wire/log/inquiry.h"

#include "wire/base/limits.h"

void wire_inquiry_add(const struct wire_inquiry *call, struct wire_writer *out)
{
    wire_write_uint(out, call->tag);
    wire_write_uint(out, call->left_ms);
    wire_write_uint(out, call->announced_bytes);
}

void wire_inquiry_add_state(uint64_t tag, enum wire_call_state state, struct wire_writer *out)
{
    wire_write_uint(out, tag);
    wire_write_uint(out, state);
}

bool wire_inquiry_next(struct wire_reader *in, struct wire_inquiry *call)
{
    call->tag = wire_read_uint(in, UINT64_MAX);
    call->left_ms = (uint32_t)wire_read_uint(in, WIRE_NO_TIMEOUT);
    call->announced_bytes = (uint32_t)wire_read_uint(in, WIRE_LARGE_COMMAND_BYTES_MAX);
    return !in->bad;
}

bool wire_inquiry_is_whole(struct span payload)
{
    struct wire_reader in = wire_reader_of(payload);
    struct wire_inquiry call;
    while (wire_read_more(&in))
        if (!wire_inquiry_next(&in, &call))
            return false;
    return true;
}

bool wire_inquiry_next_state(struct wire_reader *in, uint64_t *tag, enum wire_call_state *state)
{
    *tag = wire_read_uint(in, UINT64_MAX);
    *state = (enum wire_call_state)wire_read_uint(in, WIRE_CALL_QUEUED);
    return !in->bad;
}
