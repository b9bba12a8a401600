/* The managers' addresses as a client knows them: those that it was given, in any order and not
 * necessarily all, and those that managers have named since.
 *
 * An address keeps its *place* in the list, because connections are named by it. A manager has a
 * *number*, by which the others name their leader. At most one place has each number: the one where
 * that manager answered last, or where it is said to be.
 *
 * Addresses are added and not replaced while there is room, and given ones are replaced last. A
 * given address may be the only one that works from here, as with a tunnel. Pure. */
#ifndef MADKV_CLIENT_MANAGERS_H
#define MADKV_CLIENT_MANAGERS_H

#include "wire/cluster/topology.h"

/* Enough for all given addresses, and another one of each manager. */
enum { CLIENT_MANAGER_PLACES = 2 * WIRE_REPLICA_COUNT_MAX };

struct client_manager {
    char address[WIRE_ADDRESS_TEXT_MAX]; /* host:port */
    wire_replica number;                 /* of the manager there; WIRE_NO_REPLICA: not known */
    wire_time heard;                     /* when it last answered; -1: never */
};

struct client_managers {
    struct client_manager places[CLIENT_MANAGER_PLACES]; /* the given ones first */
    uint8_t room;        /* places that may be used; at first WIRE_REPLICA_COUNT_MAX */
    uint8_t count;       /* places in use */
    uint8_t given_count; /* addresses that were given */
    uint8_t total;       /* managers that exist; 0: not known */
    uint64_t version;    /* of that total (wire/cluster/managers.h) */
    uint32_t moves[WIRE_REPLICA_COUNT_MAX]; /* by number: how often it was moved */
    uint64_t changes;                       /* counts changes of all but `heard` */
};

/* count: 1 to WIRE_REPLICA_COUNT_MAX. The addresses are copied. */
void client_managers_init(struct client_managers *self, const char *const *addresses, size_t count);

/* The manager with that number has answered at that place. */
void client_managers_heard(struct client_managers *self, wire_replica place, wire_replica number,
                           wire_time now);
/* Another cluster's manager has answered at that place. */
void client_managers_disown(struct client_managers *self, wire_replica place);
/* The client has entered another cluster: forgets all but the addresses. */
void client_managers_start_over(struct client_managers *self);
/* Learns the managers' addresses among the seats. Adds an address if its manager was moved, or if
 * the given list is too short to name all. silent_since: a manager that has not answered since then
 * is tried at the named address in any case; -1 turns that off. */
void client_managers_learn(struct client_managers *self, const struct wire_seats *seats,
                           wire_time silent_since);
/* Likewise from a shape, which also says how many managers there are. */
void client_managers_follow(struct client_managers *self, const struct wire_shape *shape);
/* Likewise from a manager's STATUS. */
void client_managers_read_status(struct client_managers *self, struct span figures,
                                 wire_time silent_since);
/* Likewise from a server's summary. */
void client_managers_take_summary(struct client_managers *self, const struct wire_summary *summary,
                                  wire_time silent_since);
/* Likewise from a stored topology. */
void client_managers_restore(struct client_managers *self, const struct wire_topology *stored,
                             wire_time silent_since);
/* Sets the number of managers, in a list that keeps manager i at place i. New places have no
 * address. */
void client_managers_count(struct client_managers *self, uint8_t total);

/* Returns the place at which to try that manager, or WIRE_NO_REPLICA. In a complete given list, a
 * place whose number is not known yet is assumed to be in the managers' order. */
wire_replica client_managers_place(const struct client_managers *self, wire_replica number);
/* Whether each manager has a place with its number. */
bool client_managers_are_known(const struct client_managers *self);
/* The places that have a number, as seats; wire_seats_free them. */
struct wire_seats client_managers_seats(const struct client_managers *self);
/* Points `ordered` at an address for each manager, by number, and returns how many. Given addresses
 * without a number fill the gaps. If gaps remain, `ordered` is the given list. */
size_t client_managers_order(const struct client_managers *self,
                             const char *ordered[WIRE_REPLICA_COUNT_MAX]);

#endif
