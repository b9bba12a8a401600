#include "client/lease/queue.h"

#include "wire/base/hash.h"

#define TICKET_MAX ((UINT64_C(1) << 4 * TICKET_DIGITS) - 1)

enum {
    TICKET_DIGITS = 12,
    ARRIVAL_DIGITS = 8,
    SALT_DIGITS = 16,
    COUNTED_DIGITS = 6, /* the search changes only so many digits of the salt */
    ENTRY_DIGITS = TICKET_DIGITS + ARRIVAL_DIGITS + SALT_DIGITS,
    HASH_DIGITS = 16,     /* a hash of so many digits replaces the end of a long name */
    NAME_BYTES_MAX = 440, /* a name is long beyond this size */
};

static_assert(sizeof QUEUE_PREFIX + NAME_BYTES_MAX + HASH_DIGITS + ENTRY_DIGITS <=
                  WIRE_KEY_BYTES_MAX,
              "an entry of the longest name is a key");

static const char DIGITS[] = "0123456789abcdef";

static void add(struct queue_key *key, struct span bytes)
{
    memcpy(key->bytes + key->size, bytes.data, bytes.size);
    key->size += bytes.size;
}

static void add_hex(struct queue_key *key, uint64_t number, size_t digits)
{
    for (size_t i = digits; i > 0; i--, number >>= 4)
        key->bytes[key->size + i - 1] = (uint8_t)DIGITS[number & 15];
    key->size += digits;
}

/* Takes about WIRE_HASH_SLOT_COUNT tries. A hash tag of the name is also that of the key, since
 * nothing else in the key has braces. */
static void add_salt(struct queue_key *key, struct span name, uint64_t salt)
{
    const uint32_t slot = wire_hash_slot(name);
    add_hex(key, salt, SALT_DIGITS);
    while (wire_hash_slot(queue_span(key)) != slot) {
        key->size -= COUNTED_DIGITS;
        add_hex(key, ++salt, COUNTED_DIGITS);
    }
}

void queue_key_set(struct queue_key *key, struct span bytes)
{
    key->size = 0;
    add(key, bytes);
}

void queue_stem(struct span name, struct queue_key *stem)
{
    queue_key_set(stem, span_text(QUEUE_PREFIX));
    add(stem, span_of(name.data, name.size < NAME_BYTES_MAX ? name.size : NAME_BYTES_MAX));
    if (name.size > NAME_BYTES_MAX)
        add_hex(stem, wire_hash(name), HASH_DIGITS);
    add(stem, span_text("/"));
}

void queue_end(struct span name, struct queue_key *end)
{
    queue_stem(name, end);
    add_hex(end, TICKET_MAX, TICKET_DIGITS);
    add_salt(end, name, 0);
}

void queue_entry(struct span name, uint64_t ticket, uint32_t arrival, struct wire_random *random,
                 struct queue_key *entry)
{
    queue_stem(name, entry);
    add_hex(entry, TICKET_MAX - (ticket < TICKET_MAX ? ticket : TICKET_MAX), TICKET_DIGITS);
    add_hex(entry, ~arrival, ARRIVAL_DIGITS);
    add_salt(entry, name, wire_random_next(random));
}

void queue_record(struct span name, const uint64_t id[2], struct queue_key *record)
{
    queue_stem(name, record);
    add(record, span_text("~"));
    add_hex(record, id[0], HASH_DIGITS);
    add_salt(record, name, id[1]);
}

uint64_t queue_ticket(struct span name, struct span key)
{
    struct queue_key stem;
    uint64_t inverted = 0;
    queue_stem(name, &stem);
    if (key.size != stem.size + ENTRY_DIGITS || memcmp(key.data, stem.bytes, stem.size) != 0)
        return 0;
    for (size_t i = 0; i < ENTRY_DIGITS; i++) {
        const char *digit = memchr(DIGITS, key.data[stem.size + i], sizeof DIGITS - 1);
        if (digit == NULL)
            return 0;
        if (i < TICKET_DIGITS)
            inverted = inverted << 4 | (uint64_t)(digit - DIGITS);
    }
    return TICKET_MAX - inverted;
}
