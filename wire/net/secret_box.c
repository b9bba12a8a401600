#include "wire/net/secret_box.h"

#include <assert.h>
#include <sodium.h>

enum { TEXT_AT = SECRET_BOX_TEXT_AT, TAG_AT = TEXT_AT - crypto_onetimeauth_poly1305_BYTES };

static_assert(TEXT_AT == crypto_onetimeauth_poly1305_KEYBYTES, "the stream begins with that key");
static_assert(SECRET_BOX_PREFIX_BYTES == crypto_core_hsalsa20_INPUTBYTES, "as XSalsa20 splits it");
static_assert(SECRET_BOX_COUNT_BYTES == crypto_stream_salsa20_NONCEBYTES, "as XSalsa20 splits it");

void secret_box_derive(struct wire_key *subkey, const struct wire_key *shared, const char *prefix)
{
    assert(strlen(prefix) == SECRET_BOX_PREFIX_BYTES);
    crypto_core_hsalsa20(subkey->bytes, (const uint8_t *)prefix, shared->bytes, NULL);
}

void secret_box_seal(const struct wire_key *subkey, const uint8_t *count, uint8_t *box, size_t size)
{
    uint8_t tag[TEXT_AT - TAG_AT];
    assert(size >= TEXT_AT);
    memset(box, 0, TEXT_AT);
    crypto_stream_salsa20_xor(box, box, size, count, subkey->bytes);
    crypto_onetimeauth_poly1305(tag, box + TEXT_AT, size - TEXT_AT, box);
    memset(box, 0, TAG_AT);
    memcpy(box + TAG_AT, tag, sizeof tag);
}

bool secret_box_open(const struct wire_key *subkey, const uint8_t *count, struct span box,
                     uint8_t *plain)
{
    assert(box.size >= TEXT_AT);
    crypto_stream_salsa20_xor(plain, box.data, box.size, count, subkey->bytes);
    for (size_t i = 0; i < TEXT_AT; i++)
        plain[i] ^= box.data[i]; /* leaves the bare stream: the key of the tag */
    bool is_genuine = crypto_onetimeauth_poly1305_verify(box.data + TAG_AT, box.data + TEXT_AT,
                                                         box.size - TEXT_AT, plain) == 0;
    memset(plain, 0, is_genuine ? TEXT_AT : box.size);
    return is_genuine;
}
