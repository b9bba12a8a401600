/* Brings the forwarder of replica 0 on its stand into a chain of epoch 2, and feeds it what its
 * keeper and the managers say. */
#ifndef MADKV_TESTS_SMR_MEMBERS_H
#define MADKV_TESTS_SMR_MEMBERS_H

#include "tests/unit/smr/stand.h"
#include "wire/cluster/chain.h"

/* A forwarder that takes every command to touch all keys. */
struct smr_role members_forwarder(const struct smr_config *config);
/* The managers' answer to the next question among what it sent ... */
void members_view(struct stand *stand, const struct wire_chain *chain);
/* ... and to the one of that number. */
void members_answer(struct stand *stand, const struct wire_chain *chain, uint64_t number);

/* Epoch 2: replica 1, then 0, on a disk of that birth. */
struct wire_chain members_two(struct wire_birth own, bool whole);
/* Replica 0 of three, the tail of that chain; its keeper was not heard yet on what it holds ... */
struct stand *members_joined(bool whole);
/* ... and it holds nothing; if it is whole, the head has said that it holds nothing either. */
struct stand *members_tail(bool whole);

/* Replica 0 heads epoch 2 alone, or with replica 1 behind it; its keeper has spoken. */
struct stand *members_head(uint64_t start, int count);
/* The keeper of that head: this is what I hold; no log has more. Takes over the entries. */
void members_hold(struct stand *stand, wire_slot through, struct buf *entries);
/* The head has a command to order; its keeper has stored a slot. */
void members_order(struct stand *stand, uint64_t tag);
void members_store(struct stand *stand, wire_slot slot);

#endif
