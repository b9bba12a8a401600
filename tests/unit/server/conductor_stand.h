/* The conductor of partition 0 of two. A test plays its API, the managers and both partitions. */
#ifndef MADKV_TESTS_CONDUCTOR_STAND_H
#define MADKV_TESTS_CONDUCTOR_STAND_H

#include "server/coordinator/conductor.h"
#include "wire/kv/deal.h"
#include "wire/kv/kv.h"
#include "wire/kv/move.h"

enum { PARTITIONS = 2, CALL = 7, REIGN = 77 };

extern struct smr_role conductor;
extern wire_time now;
extern struct wire_errand errand; /* the errand that the managers have for the mover */
extern int polls;                 /* how often the mover has asked for it */
extern struct wire_deal prepared; /* partition 0 has prepared a part of it; reign 0: of none */

void pass(wire_time time);
/* The answer of a partition, or of the managers, to what was sent to it. */
void reply(const struct wire_message *request, enum wire_status status, uint64_t session,
           struct span body);
/* Returns the conductor's next message to the API or to a partition, or NULL if there is none. It
 * answers requests for the map and for sessions itself, and skips STATUS. It answers DEALS if a
 * part is `prepared`, and else skips it. */
const struct wire_message *said(void);
/* The next one, which must be that call on that partition. */
struct wire_message expect_call(uint32_t partition, enum wire_kv_op op);
struct wire_message expect_api(uint64_t tag, bool orders);
void lead(bool leads);
void begin(void);
void teardown(void);
struct span key_of(uint32_t partition);
void conduct_check(struct wire_conduct_body how, const struct wire_check *check);
/* A CHECK that adds to a key of each partition, or a LOOK at both. */
void conduct_as(struct wire_conduct_body how);
void conduct(uint64_t tag, bool reads);
void ordered(uint64_t tag, const struct wire_ordered_body *result, struct span answer);
void give_reign(uint64_t reign);
void write_item(struct wire_writer *answer, uint64_t version);
void say_tried_with(const struct wire_message *request, enum wire_tried tried, struct span value);
void say_tried(const struct wire_message *request, enum wire_tried tried);
/* The client's answer, as the home's log has it. */
void decided(enum wire_check_outcome outcome, bool repeated);
/* The next message, which must be an END of that kind. */
void expect_end(bool expected);
/* Begins a transaction, and returns its TRY to partition 1. */
struct wire_message begin_deal(void);
/* Begins a transaction and votes yes, so that the conductor sends DECIDE to the API. */
void order_deal(void);
/* Returns the fourth attempt's first TRY, which is patient and goes to the home. */
struct wire_message begin_patient_deal(void);

#endif
