/* What the commands share that give a cluster another number of replicas or partitions: the new
 * seats on the command line, the order to the managers, and the lines that start the new servers. */
#ifndef MADKV_TOOLS_ADMIN_RESHAPE_H
#define MADKV_TOOLS_ADMIN_RESHAPE_H

#include "tools/admin/seats.h"

enum { RESHAPE_PROBLEM_BYTES = 1024 };

/* A whole number from 1 to max; ends the program, saying what is `expected`, on anything else. */
uint32_t reshape_take_number(const struct admin *admin, const char *given, uint32_t max,
                             const char *expected);
/* Arguments in pairs, `s0.3 API,P2P`, into *seats; wire_seats_free them. Ends the program on
 * anything else. needs_p2p: false where a partition has one replica, which has no peers. */
void reshape_take_seats(const struct admin *admin, int count, char **arguments, bool needs_p2p,
                        struct wire_seats *seats);

/* Orders RESHAPE or TAGS, on the shape that `cluster` has; a RESHAPE is refused before if another
 * node answers at an address of its seats. True: the managers have logged it, or it was so already,
 * and `cluster` has the new shape. False: `problem` says why not, in one line. */
bool reshape_order(const struct admin *admin, struct cluster *cluster,
                   const struct wire_shape_call *call, char problem[RESHAPE_PROBLEM_BYTES]);

/* After the order: prints the command that starts each of these seats, unless it is up. With --json
 * that is a line {"node", "command"} for each. */
void reshape_print_starts(const struct admin *admin, const struct cluster *cluster,
                          const struct wire_seats *seats);

#endif
