/* NaCl's secret box (XSalsa20 and Poly1305), for nonces that differ only in their last 8 bytes. It
 * gives the same bytes as libsodium's crypto_box_easy_afternm, in about 60 % of the time.
 *
 * XSalsa20 derives a subkey from the first 16 bytes of the nonce. libsodium does that for each box,
 * and here it is done once. And one call makes the key of the tag together with the key stream, so
 * that libsodium can use its vector code from the first byte on.
 *
 *     bytes of a box    16 for the caller, 16 of the tag, then the ciphertext */
#ifndef MADKV_WIRE_SECRET_BOX_H
#define MADKV_WIRE_SECRET_BOX_H

#include "wire/auth/keys.h"

enum {
    SECRET_BOX_PREFIX_BYTES = 16, /* of a nonce: the same in all boxes ... */
    SECRET_BOX_COUNT_BYTES = 8,   /* ... and never the same in two */
    SECRET_BOX_TEXT_AT = 32,
};

void secret_box_derive(struct wire_key *subkey, const struct wire_key *shared, const char *prefix);

/* Seals the text in `box`, which has `size` bytes in all. It sets the caller's 16 bytes to zero. */
void secret_box_seal(const struct wire_key *subkey, const uint8_t *count, uint8_t *box,
                     size_t size);

/* `plain` has room for the whole box, and gets the text at the same place. Returns false if the box
 * is forged; then `plain` is zero. */
bool secret_box_open(const struct wire_key *subkey, const uint8_t *count, struct span box,
                     uint8_t *plain);

#endif
