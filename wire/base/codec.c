#include "wire/base/codec.h"

#include "wire/base/address.h"
#include "wire/base/slots.h"

void wire_code_optional_value(struct wire_codec codec, bool *is_there, struct span *value)
{
    if (!wire_code_optional(codec, *is_there))
        return;
    if (codec.reads)
        *is_there = true;
    wire_code_value(codec, value);
}

void wire_code_address(struct wire_codec codec, char address[WIRE_ADDRESS_TEXT_MAX])
{
    struct wire_address parsed;
    const char *problem;
    struct span bytes = span_text(address);
    wire_code_bin(codec, &bytes, WIRE_ADDRESS_TEXT_MAX - 1);
    if (!codec.reads || bytes.size == 0)
        return;
    memcpy(address, bytes.data, bytes.size);
    WIRE_EXPECT(codec, strlen(address) == bytes.size &&
                           wire_address_parse(address, &parsed, &problem) == WIRE_OK);
}

void wire_code_slots(struct wire_codec codec, struct wire_slots *slots)
{
    if (codec.reads)
        wire_slots_read(codec.in, slots);
    else
        wire_slots_write(slots, codec.out);
}

uint32_t wire_code_open_array(struct wire_codec codec, uint32_t count)
{
    uint32_t found = wire_code_any_array(codec, count);
    WIRE_EXPECT(codec, found >= count);
    return found > count ? found - count : 0;
}

void wire_code_skip(struct wire_codec codec, uint32_t count)
{
    if (codec.reads)
        wire_read_skip(codec.in, count);
}
