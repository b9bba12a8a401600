/* A checkpointer that fetches a snapshot, and the streamers that serve it. The test stands where the
 * acceptor does: it carries their messages. */
#ifndef MADKV_TESTS_SMR_SNAPSHOT_STAND_H
#define MADKV_TESTS_SMR_SNAPSHOT_STAND_H

#include "tests/unit/smr/snapshot_states.h"

enum { CARRIED_MAX = 1000 }; /* messages; more: something goes round in circles */

extern struct smr_base own;      /* of replica 0, which fetches */
extern uint8_t replica_count;    /* 5: replicas 3 and 4 are down */
extern struct stand *fetcher;    /* the checkpointer of replica 0 */
extern struct stand *servers[9]; /* the streamers of the others; NULL: down */
extern wire_slot wanted;         /* asked for by the acceptor */
extern uint64_t asked[9];        /* pieces, of each of them */
extern size_t pace_bytes;        /* of the fetcher; 0: as it comes */

void begin_fetcher(void);
void end_server(wire_replica replica);
void setup(void);
void teardown(void);
const struct smr_counters *counters(void);
/* Replica `replica` has that state and no other from now on. */
void give(wire_replica replica, struct snapshot_state state);
void want(wire_replica leader);
/* Likewise, after a while, in which the group has chosen so many slots. */
void want_later(wire_slot heard, uint64_t held);
/* As it would arrive from that actor of that replica. */
struct wire_message relayed(const struct wire_message *m, enum wire_role as, wire_replica from);
/* A question of the fetcher to whom it is for; the answer of that one back. */
void carry(const struct wire_message *ask);
/* The next question, however long that takes. */
const struct wire_message *await_ask(void);
/* Carries questions and answers, at most that many, until something else is said. That, or NULL. */
const struct wire_message *carry_on(int most);
void assert_staged(wire_slot slot);
void install(wire_slot slot, bool yes);
void assert_installed(wire_slot slot, enum wire_error outcome);
/* The own base is what the peers' is. */
void assert_same(void);
void install_and_compare(void);
void assert_untouched(void);

#endif
