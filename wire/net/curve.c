#include "wire/net/curve.h"

#include <assert.h>
#include <sodium.h>

enum {
    KEY = WIRE_KEYS_KEY_BYTES,
    TAG = crypto_box_MACBYTES,
    COUNT = 8,         /* bytes of a counter nonce ... */
    CHANCE = 16,       /* ... and of a random one; a fixed prefix completes each */
    PADDING = 72,      /* of a HELLO, so that it is longer than the WELCOME */
    SIGNATURE = 64,    /* zeros in the box of a HELLO */
    VOUCHED = 2 * KEY, /* in the inner box of an INITIATE */
    VOUCH = CHANCE + TAG + VOUCHED,
    WELCOMED = KEY + CURVE_COOKIE_BYTES, /* in the box of a WELCOME */
};

static const char hello_name[] = "\5HELLO\1"; /* version 1.0: the NUL belongs to it */
#define HELLO span_of(hello_name, sizeof hello_name)
#define WELCOME span_text("\7WELCOME")
#define INITIATE span_text("\10INITIATE")
#define READY span_text("\5READY")
#define MESSAGE span_text("\7MESSAGE")

/* --- pieces ----------------------------------------------------------------------------------- */

/* Takes so many bytes off `in`. NULL: it has fewer. */
static const uint8_t *take(struct span *in, size_t size)
{
    const uint8_t *taken = in->data;
    if (in->size < size)
        return NULL;
    *in = span_of(taken + size, in->size - size);
    return taken;
}

static bool take_name(struct span *in, struct span name)
{
    const uint8_t *taken = take(in, name.size);
    return taken != NULL && span_equal(span_of(taken, name.size), name);
}

/* Appends that many zero bytes, and returns them. */
static uint8_t *extend(struct curve_command *out, size_t size)
{
    assert(size <= sizeof out->bytes - out->size);
    out->size += size;
    return memset(out->bytes + out->size - size, 0, size);
}

static void put(struct curve_command *out, struct span bytes)
{
    memcpy(extend(out, bytes.size), bytes.data, bytes.size);
}

static void put_key(struct curve_command *out, const struct wire_key *key)
{
    put(out, span_of(key->bytes, KEY));
}

/* --- boxes ------------------------------------------------------------------------------------ */

/* Computes the shared key. Returns false for a weak public key, which would make it predictable. */
static bool agree(struct wire_key *shared, const struct wire_key *public,
                  const struct wire_key *secret)
{
    return crypto_box_beforenm(shared->bytes, public->bytes, secret->bytes) == 0;
}

/* Returns how many bytes of a nonce with that prefix are sent: COUNT or CHANCE. */
static size_t travels(const char *prefix)
{
    return crypto_box_NONCEBYTES - strlen(prefix);
}

static void make_nonce(const char *prefix, const uint8_t *rest,
                       uint8_t nonce[crypto_box_NONCEBYTES])
{
    memcpy(nonce, prefix, strlen(prefix));
    memcpy(nonce + strlen(prefix), rest, travels(prefix));
}

/* `at` has room for the nonce's end and the tag, and behind them the `size` bytes to be sealed. */
static void seal_at(struct curve *self, const char *prefix, const struct wire_key *shared,
                    uint8_t *at, size_t size)
{
    uint8_t nonce[crypto_box_NONCEBYTES], *tag = at + travels(prefix);
    if (travels(prefix) == CHANCE) {
        randombytes_buf(at, CHANCE);
    } else {
        self->sent++;
        for (size_t i = 0; i < COUNT; i++)
            at[i] = (uint8_t)(self->sent >> (8 * (COUNT - 1 - i)));
    }
    make_nonce(prefix, at, nonce);
    crypto_box_detached_afternm(tag + TAG, tag, tag + TAG, size, nonce, shared->bytes);
}

static void put_box(struct curve *self, const char *prefix, const struct wire_key *shared,
                    const struct curve_command *plain, struct curve_command *out)
{
    uint8_t *at = extend(out, travels(prefix) + TAG);
    put(out, span_of(plain->bytes, plain->size));
    seal_at(self, prefix, shared, at, plain->size);
}

/* `in` is the nonce's end and the box. */
static bool open_at(struct curve *self, const char *prefix, const struct wire_key *shared,
                    struct span in, uint8_t *plain)
{
    uint8_t nonce[crypto_box_NONCEBYTES];
    uint64_t count = 0;
    bool is_counted = travels(prefix) == COUNT;
    const uint8_t *rest = take(&in, travels(prefix));
    if (rest == NULL || in.size < TAG)
        return false;
    for (size_t i = 0; i < COUNT; i++)
        count = count << 8 | rest[i];
    if (is_counted && count <= self->received)
        return false;
    make_nonce(prefix, rest, nonce);
    if (crypto_box_open_easy_afternm(plain, in.data, in.size, nonce, shared->bytes) != 0)
        return false;
    self->received = is_counted ? count : self->received;
    return true;
}

static bool open_box(struct curve *self, const char *prefix, const struct wire_key *shared,
                     struct span in, struct curve_command *plain)
{
    if (in.size > sizeof plain->bytes || !open_at(self, prefix, shared, in, plain->bytes))
        return false;
    plain->size = in.size - travels(prefix) - TAG;
    return true;
}

/* --- the client ------------------------------------------------------------------------------- */

/* Until the WELCOME, `shared` is the key between C' and S. */
bool curve_hello(struct curve *self, struct curve_command *hello)
{
    const struct curve_command zeros = {.size = SIGNATURE};
    wire_key_pair_make(&self->brief);
    if (!agree(&self->shared, &self->keys->ways[self->way].cluster, &self->brief.secret))
        return false;
    put(hello, HELLO);
    extend(hello, PADDING);
    put_key(hello, &self->brief.public);
    put_box(self, "CurveZMQHELLO---", &self->shared, &zeros, hello);
    return true;
}

bool curve_take_welcome(struct curve *self, struct span in, struct span properties,
                        struct curve_command *initiate)
{
    const struct wire_keys_way *way = &self->keys->ways[self->way];
    struct curve_command welcomed, vouched = {0}, plain = {0};
    struct wire_key server, vouching;
    if (!take_name(&in, WELCOME) || !open_box(self, "WELCOME-", &self->shared, in, &welcomed) ||
        welcomed.size != WELCOMED)
        return false;
    memcpy(server.bytes, welcomed.bytes, KEY);
    if (!agree(&self->shared, &server, &self->brief.secret) ||
        !agree(&vouching, &server, &way->own.secret))
        return false;
    put_key(&vouched, &self->brief.public);
    put_key(&vouched, &way->cluster);
    put_key(&plain, &way->own.public);
    put_box(self, "VOUCH---", &vouching, &vouched, &plain);
    put(&plain, properties);
    put(initiate, INITIATE);
    put(initiate, span_of(welcomed.bytes + KEY, CURVE_COOKIE_BYTES));
    put_box(self, "CurveZMQINITIATE", &self->shared, &plain, initiate);
    sodium_memzero(&vouching, sizeof vouching);
    sodium_memzero(&self->brief, sizeof self->brief);
    return true;
}

bool curve_take_ready(struct curve *self, struct span in, struct curve_command *properties)
{
    return take_name(&in, READY) &&
           open_box(self, "CurveZMQREADY---", &self->shared, in, properties);
}

/* --- the server ------------------------------------------------------------------------------- */

/* Finds the cluster's key pair that opens the box. `shared` becomes the key between C' and S. */
static bool find_way(struct curve *self, struct span box)
{
    struct curve_command signature;
    for (size_t way = 0; way < self->keys->count; way++) {
        if (agree(&self->shared, &self->peer_brief, &self->keys->ways[way].own.secret) &&
            open_box(self, "CurveZMQHELLO---", &self->shared, box, &signature)) {
            self->way = way;
            return true;
        }
    }
    return false;
}

bool curve_take_hello(struct curve *self, struct span in, struct curve_command *welcome)
{
    struct curve_command plain = {0};
    if (!take_name(&in, HELLO) || in.size != PADDING + KEY + COUNT + TAG + SIGNATURE)
        return false;
    memcpy(self->peer_brief.bytes, in.data + PADDING, KEY);
    if (!find_way(self, span_of(in.data + PADDING + KEY, COUNT + TAG + SIGNATURE)))
        return false;
    wire_key_pair_make(&self->brief);
    randombytes_buf(self->cookie, sizeof self->cookie);
    put_key(&plain, &self->brief.public);
    put(&plain, span_of(self->cookie, sizeof self->cookie));
    put(welcome, WELCOME);
    put_box(self, "WELCOME-", &self->shared, &plain, welcome);
    return true;
}

/* Only the owner of C can seal this box, and it names this connection and this cluster. */
static bool is_vouched(struct curve *self, struct span vouch)
{
    struct curve_command vouched, expected = {0};
    struct wire_key vouching;
    put_key(&expected, &self->peer_brief);
    put_key(&expected, &self->keys->ways[self->way].own.public);
    bool opens = agree(&vouching, &self->client, &self->brief.secret) &&
                 open_box(self, "VOUCH---", &vouching, vouch, &vouched);
    sodium_memzero(&vouching, sizeof vouching);
    return opens && sodium_memcmp(vouched.bytes, expected.bytes, VOUCHED) == 0;
}

bool curve_take_initiate(struct curve *self, struct span in, struct curve_command *properties)
{
    struct curve_command plain;
    const uint8_t *cookie = take_name(&in, INITIATE) ? take(&in, CURVE_COOKIE_BYTES) : NULL;
    if (cookie == NULL || sodium_memcmp(cookie, self->cookie, CURVE_COOKIE_BYTES) != 0 ||
        !agree(&self->shared, &self->peer_brief, &self->brief.secret) ||
        !open_box(self, "CurveZMQINITIATE", &self->shared, in, &plain) || plain.size < KEY + VOUCH)
        return false;
    memcpy(self->client.bytes, plain.bytes, KEY);
    if (!is_vouched(self, span_of(plain.bytes + KEY, VOUCH)))
        return false;
    put(properties, span_of(plain.bytes + KEY + VOUCH, plain.size - KEY - VOUCH));
    sodium_memzero(&self->brief, sizeof self->brief);
    return true;
}

void curve_ready(struct curve *self, struct span properties, struct curve_command *ready)
{
    struct curve_command plain = {0};
    put(&plain, properties);
    put(ready, READY);
    put_box(self, "CurveZMQREADY---", &self->shared, &plain, ready);
}

/* --- messages --------------------------------------------------------------------------------- */

static const char *prefix_of(bool from_server)
{
    return from_server ? "CurveZMQMESSAGES" : "CurveZMQMESSAGEC";
}

void curve_seal(struct curve *self, uint8_t flags, struct span bytes, struct wire_writer *out)
{
    uint8_t head[CURVE_MESSAGE_OVERHEAD] = {[CURVE_MESSAGE_OVERHEAD - 1] = flags};
    size_t at = out->size + MESSAGE.size;
    memcpy(head, MESSAGE.data, MESSAGE.size);
    wire_write_raw(out, span_of(head, sizeof head));
    wire_write_raw(out, bytes);
    seal_at(self, prefix_of(self->is_server), &self->shared, out->data + at, 1 + bytes.size);
}

bool curve_open(struct curve *self, struct span in, uint8_t *plain)
{
    assert(in.size >= CURVE_MESSAGE_OVERHEAD);
    return take_name(&in, MESSAGE) &&
           open_at(self, prefix_of(!self->is_server), &self->shared, in, plain);
}

void curve_end(struct curve *self)
{
    sodium_memzero(self, sizeof *self);
}
