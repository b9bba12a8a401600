/* Our way to make a secret box, against libsodium's own. */
#include <sodium.h>

#include "tests/unit/support/test.h"
#include "wire/net/secret_box.h"

enum { TEXT_AT = SECRET_BOX_TEXT_AT, TAG_AT = 16, TEXT_MAX = 2200 };

static const uint8_t nonce[] = "CurveZMQMESSAGES12345678";
static const uint8_t *const count = nonce + SECRET_BOX_PREFIX_BYTES;
static struct wire_key shared, subkey;
static uint8_t text[TEXT_MAX], box[TEXT_AT + TEXT_MAX], plain[TEXT_AT + TEXT_MAX];

static void setup(void)
{
    static const uint8_t seed[randombytes_SEEDBYTES] = {1};
    ck_assert_int_ge(sodium_init(), 0);
    randombytes_buf_deterministic(text, sizeof text, seed);
    memcpy(shared.bytes, text + 100, sizeof shared.bytes);
    secret_box_derive(&subkey, &shared, "CurveZMQMESSAGES");
}

static struct span seal(size_t size)
{
    memset(box, 0xff, TEXT_AT);
    memcpy(box + TEXT_AT, text, size);
    secret_box_seal(&subkey, count, box, TEXT_AT + size);
    return span_of(box, TEXT_AT + size);
}

TEST_CASE("keys", "secret_box", .setup = setup);

TEST(test_box_of_each_size_is_that_of_libsodium_and_opens)
{
    for (size_t size = 0; size <= TEXT_MAX; size++) {
        uint8_t theirs[TEXT_AT + TEXT_MAX] = {0};
        crypto_box_easy_afternm(theirs + TAG_AT, text, size, nonce, shared.bytes);
        ck_assert(span_equal(seal(size), span_of(theirs, TEXT_AT + size)));
        memset(box, 'x', TAG_AT);
        ck_assert(secret_box_open(&subkey, count, span_of(box, TEXT_AT + size), plain));
        ck_assert(sodium_is_zero(plain, TEXT_AT) && memcmp(plain + TEXT_AT, text, size) == 0);
    }
}

TEST(test_box_with_a_changed_bit_shows_nothing)
{
    const struct span sealed = seal(100);
    for (size_t bit = 8 * (size_t)TAG_AT; bit < 8 * sealed.size; bit++) {
        box[bit / 8] ^= (uint8_t)(1 << bit % 8);
        ck_assert(!secret_box_open(&subkey, count, sealed, plain));
        ck_assert(sodium_is_zero(plain, sealed.size));
        box[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
}
