#include "wire/net/curve.h"

#include <assert.h>
#include <sodium.h>

#include "wire/net/secret_box.h"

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

static_assert((int)CURVE_FLAGS_AT == SECRET_BOX_TEXT_AT, "the flags begin the sealed text");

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

static void put_next_count(struct curve *self, uint8_t *at)
{
    self->sent++;
    for (size_t i = 0; i < COUNT; i++)
        at[i] = (uint8_t)(self->sent >> (8 * (COUNT - 1 - i)));
}

static uint64_t count_at(const uint8_t *at)
{
    uint64_t count = 0;
    for (size_t i = 0; i < COUNT; i++)
        count = count << 8 | at[i];
    return count;
}

static bool is_replayed(const struct curve *self, uint64_t count)
{
    return count <= self->received;
}

static void put_box(struct curve *self, const char *prefix, const struct wire_key *shared,
                    const struct curve_command *plain, struct curve_command *out)
{
    uint8_t nonce[crypto_box_NONCEBYTES], *rest = extend(out, travels(prefix));
    if (travels(prefix) == CHANCE)
        randombytes_buf(rest, CHANCE);
    else
        put_next_count(self, rest);
    make_nonce(prefix, rest, nonce);
    crypto_box_easy_afternm(extend(out, TAG + plain->size), plain->bytes, plain->size, nonce,
                            shared->bytes);
}

/* `in` is the nonce's end and the box. */
static bool open_box(struct curve *self, const char *prefix, const struct wire_key *shared,
                     struct span in, struct curve_command *plain)
{
    uint8_t nonce[crypto_box_NONCEBYTES];
    bool is_counted = travels(prefix) == COUNT;
    const uint8_t *rest = in.size > sizeof plain->bytes ? NULL : take(&in, travels(prefix));
    if (rest == NULL || in.size < TAG || (is_counted && is_replayed(self, count_at(rest))))
        return false;
    make_nonce(prefix, rest, nonce);
    if (crypto_box_open_easy_afternm(plain->bytes, in.data, in.size, nonce, shared->bytes) != 0)
        return false;
    self->received = is_counted ? count_at(rest) : self->received;
    plain->size = in.size - TAG;
    return true;
}

static const char *prefix_of(bool from_server)
{
    return from_server ? "CurveZMQMESSAGES" : "CurveZMQMESSAGEC";
}

static void prepare_messages(struct curve *self)
{
    secret_box_derive(&self->sealing, &self->shared, prefix_of(self->is_server));
    secret_box_derive(&self->opening, &self->shared, prefix_of(!self->is_server));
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
    prepare_messages(self);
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
    prepare_messages(self);
}

/* --- messages --------------------------------------------------------------------------------- */

/* Name and count take the bytes that a secret box leaves to its caller. */
void curve_seal(struct curve *self, uint8_t flags, struct span bytes, struct wire_writer *out)
{
    uint8_t count[COUNT], head[CURVE_MESSAGE_OVERHEAD] = {[CURVE_FLAGS_AT] = flags};
    size_t at = out->size;
    wire_write_raw(out, span_of(head, sizeof head));
    wire_write_raw(out, bytes);
    put_next_count(self, count);
    secret_box_seal(&self->sealing, count, out->data + at, out->size - at);
    memcpy(out->data + at, MESSAGE.data, MESSAGE.size);
    memcpy(out->data + at + MESSAGE.size, count, COUNT);
}

bool curve_open(struct curve *self, struct span in, uint8_t *plain)
{
    struct span rest = in;
    assert(in.size >= CURVE_MESSAGE_OVERHEAD);
    if (!take_name(&rest, MESSAGE) || is_replayed(self, count_at(rest.data)) ||
        !secret_box_open(&self->opening, rest.data, in, plain))
        return false;
    self->received = count_at(rest.data);
    return true;
}

void curve_end(struct curve *self)
{
    sodium_memzero(self, sizeof *self);
}
