/* The addresses of replicas that were moved to another machine, and the calls that move them. These
 * are calls of the managers' state machine, like those of wire/cluster/map.h.
 *
 * A *seat* is a member id: a group and a replica number. The flags give each seat's address at the
 * founding. If the seat was moved since, its newest entry in this list overrides them.
 *
 *     command  [MOVE, group, replica, bin api, bin p2p]
 *     query    [LIST]
 *     answer   [SEATS, verdict, count, seat ...]
 *     seat     group, replica, number, bin api, bin p2p, bin founded */
#ifndef MADKV_WIRE_SEAT_H
#define MADKV_WIRE_SEAT_H

#include "wire/base/figures.h"
#include "wire/base/limits.h"
#include "wire/log/message.h"
#include "wire/base/pack.h"

struct wire_seat {
    uint32_t group;                      /* partition, or WIRE_GROUP_MANAGERS */
    wire_replica replica;                /* which replica of it */
    uint32_t number;                     /* counts the seat's moves; 0: never moved */
    char api[WIRE_ADDRESS_TEXT_MAX];     /* address for clients; empty: not known */
    char p2p[WIRE_ADDRESS_TEXT_MAX];     /* address for peers; empty: none, or not known */
    char founded[WIRE_ADDRESS_TEXT_MAX]; /* of a moved server: its first address for clients */
};

/* Zero-initialised is empty. */
struct wire_seats {
    struct wire_seat *seats; /* in order of group, then replica; owned */
    uint32_t count;          /* how many */
};

#define WIRE_SEATS_MAX (WIRE_SERVER_COUNT_MAX + WIRE_REPLICA_COUNT_MAX)

enum wire_seat_op {
    WIRE_SEAT_MOVE = 24, /* gives a seat new addresses */
    WIRE_SEAT_LIST,      /* lists the moved seats */
    WIRE_SEAT_OPS
};

#define WIRE_SEAT_ANSWER 40 /* first value of an answer */

enum wire_seat_verdict {
    WIRE_SEAT_OK,          /* done, or it was there already */
    WIRE_SEAT_NOT_FOUNDED, /* there is no cluster yet */
    WIRE_SEAT_UNKNOWN,     /* the cluster has no such seat */
    WIRE_SEAT_TAKEN,       /* another seat is at one of these addresses */
    WIRE_SEAT_VERDICTS
};

struct wire_seat_call {
    enum wire_seat_op op;  /* which */
    struct wire_seat seat; /* of MOVE: group, replica and the new addresses */
};

void wire_seats_free(struct wire_seats *self);
/* The entry of that seat, or NULL. */
struct wire_seat *wire_seats_find(const struct wire_seats *self, uint32_t group,
                                  wire_replica replica);
/* Adds the seat, or replaces its entry. */
void wire_seats_put(struct wire_seats *self, const struct wire_seat *seat);

/* Encodes the list as one value of a larger message. */
void wire_seats_encode(const struct wire_seats *self, struct wire_writer *out);
/* Returns false if the value is malformed; then in->bad is set and *self is empty. */
bool wire_seats_read(struct wire_reader *in, struct wire_seats *self);

void wire_seat_call_encode(const struct wire_seat_call *call, struct wire_writer *out);
/* Returns WIRE_OK, or WIRE_MALFORMED with *call untouched. */
enum wire_error wire_seat_call_decode(struct span bytes, struct wire_seat_call *call);

void wire_seat_answer_encode(enum wire_seat_verdict verdict, const struct wire_seats *seats,
                             struct wire_writer *out);
/* WIRE_OK: *seats is the caller's to free. Else WIRE_MALFORMED, both untouched. */
enum wire_error wire_seat_answer_decode(struct span bytes, enum wire_seat_verdict *verdict,
                                        struct wire_seats *seats);

/* Appends the figure `seat.<node>` with the text "<number> <api> <p2p>"; `-` stands for no address.
 * So every manager, leader or not, reports the moved seats in its STATUS. */
void wire_seat_figure(const struct wire_seat *seat, struct wire_writer *out);
/* Parses that figure. Returns false, with *seat untouched, if it is another figure or malformed. */
bool wire_seat_of_figure(const struct wire_figure *figure, struct wire_seat *seat);

#endif
