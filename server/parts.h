/* A client's CHECK or LOOK over several partitions, divided into the part of each, and the answers
 * put together again.
 *
 * All is in the client's order: of a partition its guards, then its effects, and an item for each
 * of them. Pure. */
#ifndef MADKV_SERVER_PARTS_H
#define MADKV_SERVER_PARTS_H

#include "wire/buf.h"
#include "wire/deal.h"
#include "wire/slots.h"

/* What a client asks for, and whose its keys are. */
struct parts {
    struct buf *body;                           /* the client's; one reference */
    struct wire_check check;                    /* what it says; points into body */
    uint8_t guard_owners[WIRE_CHECK_KEYS_MAX];  /* the partition of each guard's key */
    uint8_t effect_owners[WIRE_CHECK_KEYS_MAX]; /* likewise */
    struct wire_partitions all;                 /* that have keys of it */
};

/* body: a CHECK or LOOK that decodes. Takes a reference. */
void parts_init(struct parts *self, struct buf *body);
/* Finds the owners of its keys by that table and rule, anew for each attempt. */
void parts_divide(struct parts *self, const struct wire_table *table, bool tags);
void parts_free(struct parts *self);

/* Appends the part of one partition (wire_check_encode). */
void parts_write(const struct parts *self, uint32_t partition, struct wire_writer *out);
/* Appends a LOOK at all keys of one partition. False: they are too many for one. */
bool parts_write_look(const struct parts *self, uint32_t partition, struct wire_writer *out);

/* An answer to a part. */
struct parts_answer {
    uint32_t partition;              /* whose */
    enum wire_check_outcome outcome; /* what it said ... */
    size_t which;                    /* ... by the part's numbering */
    struct wire_reader items;        /* for each guard, then, if they hold, for each effect */
};

/* Fills in outcome, which, places of own keys and items of others; the rest is left as it is. own:
 * whose part is not among the answers; WIRE_GROUP_MANAGERS: each has answered. The writers hold
 * what decide points to. */
struct parts_room {
    uint8_t guards[WIRE_CHECK_KEYS_MAX];
    uint8_t effects[WIRE_CHECK_KEYS_MAX];
    struct wire_writer items, part;
};
void parts_decide(const struct parts *self, uint32_t own, struct parts_answer *answers,
                  size_t count, struct parts_room *room, struct wire_decide *decide);

/* Appends the answer of the whole, where each partition has answered. */
void parts_answer_all(const struct parts *self, struct parts_answer *answers, size_t count,
                      struct wire_writer *out);
/* The same, of answers to LOOKs, which have an item for each key: the guards are judged here. */
void parts_answer_looks(const struct parts *self, struct parts_answer *answers, size_t count,
                        struct wire_writer *out);

#endif
