/* Splits a client's CHECK or LOOK into a part for each partition, and merges their answers.
 *
 * A part has the partition's guards, then its effects, in the client's order. Its answer has an
 * item for each of them. Pure. */
#ifndef MADKV_SERVER_PARTS_H
#define MADKV_SERVER_PARTS_H

#include "wire/base/buf.h"
#include "wire/kv/snapshot.h"
#include "wire/base/slots.h"
#include "wire/log/feature.h"

/* As the owner of a range: each partition that has hash slots gets it (parts_range.h). */
enum { PARTS_EVERY = WIRE_PARTITION_COUNT_MAX };

/* As struct wire_check, but no larger than it has to be. */
struct parts_check {
    size_t guard_count, effect_count;
    struct wire_guard *guards; /* begins the one allocation of these and the owners */
    struct wire_effect *effects;
};

/* A client's call, and the owners of its keys. */
struct parts {
    struct buf *body;           /* the client's; one reference */
    struct parts_check check;   /* what it says; points into body */
    bool is_read_call;          /* it is a READ, ... */
    struct wire_read read;      /* ... which says this; else zero */
    bool has_ranges;            /* among its guards and effects */
    uint64_t needs;             /* as in struct wire_kv_call */
    bool is_optional;           /* as in struct smr_traits */
    uint16_t *guard_owners;     /* the partition of each guard's key, or PARTS_EVERY */
    uint16_t *effect_owners;    /* likewise; they follow those of the guards */
    struct wire_partitions all; /* the partitions that own one of its keys */
    uint64_t *shares;           /* with PARTS_EVERY: by partition, the hash of its slots */
};

/* body: a CHECK, LOOK or READ that decodes. Takes a reference. */
void parts_init(struct parts *self, struct buf *body);
/* Finds the owners of its keys by that table and rule, anew for each attempt. */
void parts_divide(struct parts *self, const struct wire_table *table, bool tags);
void parts_free(struct parts *self);

/* Appends the part of one partition (wire_check_encode). */
void parts_write(const struct parts *self, uint32_t partition, struct wire_writer *out);
/* Appends a LOOK at all keys of one partition. Returns false if they are too many for one. */
bool parts_write_look(const struct parts *self, uint32_t partition, struct wire_writer *out);

/* An answer to a part. */
struct parts_answer {
    uint32_t partition;              /* the partition that answered */
    enum wire_check_outcome outcome; /* the part's outcome */
    size_t which;                    /* the guard or effect that failed, as the part counts */
    struct wire_reader items;        /* for each guard, then, if they hold, for each effect */
};

enum { PARTS_ANSWERS_MAX = WIRE_PARTITION_COUNT_MAX };

/* Scratch for parts_decide. It holds the bytes that `decide` points to. */
struct parts_room {
    uint8_t guards[WIRE_CHECK_KEYS_MAX];
    uint8_t effects[WIRE_CHECK_KEYS_MAX];
    struct wire_writer items, part;
};
/* Fills in all of `decide` but the id and the partitions. own: the home, whose part is not among
 * the answers; WIRE_GROUP_MANAGERS if the home has voted, too. Returns false if the home's part and
 * the others' items do not fit into one command: the home then has to vote. */
bool parts_decide(const struct parts *self, uint32_t own, struct parts_answer *answers,
                  size_t count, struct parts_room *room, struct wire_decide *decide);

/* Appends the client's answer, from the votes of all partitions. */
void parts_answer_all(const struct parts *self, struct parts_answer *answers, size_t count,
                      struct wire_writer *out);
/* The same from answers to LOOKs, which have an item for each key. Evaluates the guards itself. */
void parts_answer_looks(const struct parts *self, struct parts_answer *answers, size_t count,
                        struct wire_writer *out);

#endif
