/* The keys of a lock's queue. Each waiter has one, its entry, with a TTL:
 *
 *     ~queue/NAME/ ticket  arrival  salt
 *     `---stem---' 12      8        16     hex digits
 *
 * A waiter's ticket is one higher than the highest that it found (Lamport, "A new solution of
 * Dijkstra's concurrent programming problem", 1974). Equal tickets are ordered by arrival within
 * a client, and else by chance. Both numbers are inverted, so the next key after an entry is the
 * waiter just ahead, and the first key after the stem is the last waiter.
 *
 * The record of a turn (lease.h) is the stem, a '~', 16 digits of its id, and a salt. It lies behind
 * all entries, so no waiter reads it.
 *
 * The salt puts each key into the hash slot of the lock, with and without hash tags. So a lock and
 * its queue need one partition, and stay together when slots move. Pure; any thread. */
#ifndef MADKV_CLIENT_LEASE_QUEUE_H
#define MADKV_CLIENT_LEASE_QUEUE_H

#include "wire/base/limits.h"
#include "wire/base/random.h"
#include "wire/base/span.h"

#define QUEUE_PREFIX "~queue/"

struct queue_key {
    size_t size;                       /* bytes of the key; 0: there is none */
    uint8_t bytes[WIRE_KEY_BYTES_MAX]; /* the key */
};

static inline struct span queue_span(const struct queue_key *key)
{
    return span_of(key->bytes, key->size);
}

void queue_key_set(struct queue_key *key, struct span bytes);

/* The key that comes before all entries of the lock `name`. */
void queue_stem(struct span name, struct queue_key *stem);
/* A key that comes after all of them, and lies in their hash slot. */
void queue_end(struct span name, struct queue_key *end);
/* Makes the key of a new entry in the lock's queue. */
void queue_entry(struct span name, uint64_t ticket, uint32_t arrival, struct wire_random *random,
                 struct queue_key *entry);
/* Makes the key of the record of the turn with that id. */
void queue_record(struct span name, const uint64_t id[2], struct queue_key *record);
/* Returns the ticket of an entry; 0 if the key is no entry of this lock. */
uint64_t queue_ticket(struct span name, struct span key);

#endif
