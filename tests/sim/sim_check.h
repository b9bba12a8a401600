/* What the simulator knows to be true, and what must never be: sim_chain.c, sim_raft.c and sim_check.c. Part of sim.h. */
#ifndef MADKV_TESTS_SIM_SIM_CHECK_H
#define MADKV_TESTS_SIM_SIM_CHECK_H

#include "wire/log/message.h"

#define SIM_ELECTORATES_MAX 64 /* of a group */

struct sim;
struct sim_cluster_group;
struct sim_happenings;
struct sim_node;
struct sim_put;
struct sim_vote;
struct smr_log_entry;
struct smr_out;

/* --- sim_chain.c ---------------------------------------------------------------------------------- */
/* Every replica is a member, holds everything and answers reads. */
bool sim_chain_is_whole(const struct sim *sim, const struct sim_cluster_group *group);
/* No replica of it answers reads. */
bool sim_chain_is_silent(const struct sim *sim, const struct sim_cluster_group *group);
/* Is its disk to be wiped: how far it has come is counted. */
void sim_chain_note_wipe(struct sim *sim, const struct sim_node *node);
/* A member, on the disk it has now, that held everything when a manager heard of it last. */
bool sim_chain_is_whole_member(const struct sim *sim, const struct sim_node *node);
/* Adds what an oracle counted. */
struct oracle_counters;
void sim_chain_collect(struct sim_happenings *happenings, const struct oracle_counters *counters);
/* Cuts a server off from the managers, in one direction or both, if it needs them. */
void sim_chain_cut_from_managers(struct sim *sim, const struct sim_node *lone);

/* --- sim_raft.c ----------------------------------------------------------------------------------- */
/* A commit has returned: it had that entry in it. */
void sim_raft_check_stored(struct sim *sim, struct sim_node *node, const struct sim_put *put);
/* Entries behind `last` are about to go. */
void sim_raft_check_drop(struct sim *sim, struct sim_node *node, wire_slot last);
/* As sim_check_spoken, what only Raft says. */
void sim_raft_check_spoken(struct sim *sim, struct sim_node *node,
                           const struct wire_message *message);
/* It begins to lead in that term. */
void sim_raft_check_elected(struct sim *sim, struct sim_node *node, struct wire_ballot ballot);

/* --- sim_quepaxa.c -------------------------------------------------------------------------------- */
/* What the checks have seen of a group. */
struct sim_quepaxa {
    struct sim_quepaxa_slot *slots; /* by slot */
    size_t slot_count;              /* room there */
    struct wire_ballot newest;      /* the highest that a leader has had */
    wire_slot highest_quorums
        [SIM_ELECTORATES_MAX]; /* by settled electorate: the last slot that a majority recorded in */
    bool is_timed;             /* a chosen batch was seen, ... */
    wire_time lead; /* ... and real time was so far ahead of log time when one was made, at most */
};
void sim_quepaxa_check_spoken(struct sim *sim, struct sim_node *node, const struct wire_message *m);
/* The recorder is about to put that entry. */
void sim_quepaxa_check_put(struct sim *sim, const struct sim_node *node,
                           const struct smr_log_entry *entry);
/* The managers have settled that electorate. */
void sim_quepaxa_check_settled(struct sim *sim, const struct sim_cluster_group *group,
                               const struct wire_electorate *electorate);
/* The node is the first to have applied its last slot. */
void sim_quepaxa_check_time(struct sim *sim, const struct sim_node *node);
bool sim_quepaxa_has_leader(const struct sim *sim, const struct sim_cluster_group *group);

/* --- sim_waits.c ---------------------------------------------------------------------------------- */
/* The node's conductor has woken. */
void sim_waits_check(const struct sim *sim, const struct sim_node *node);

/* --- sim_check.c ---------------------------------------------------------------------------------- */
/* Two replicas must not have different values for a slot; `what` says how this one is known. */
void sim_check_agree(struct sim *sim, const struct sim_node *node, wire_slot slot,
                     uint64_t checksum, const char *what);
/* What was put under that ballot for that slot, this put included. */
struct sim_vote *sim_check_count(struct sim *sim, const struct sim_node *node,
                                 const struct sim_put *put);
/* Whether a majority made it durable. */
bool sim_check_has_majority(const struct sim *sim, const struct sim_cluster_group *group,
                            const struct sim_vote *vote);
void sim_check_add_group(struct sim_cluster_group *group);
void sim_check_free_group(struct sim_cluster_group *group);
/* A chosen slot is handed to an applier. */
void sim_check_chosen(struct sim *sim, struct sim_node *node, wire_slot slot, uint64_t checksum);
/* An applier has finished a step. */
void sim_check_applied(struct sim *sim, struct sim_node *node);
/* A checkpointer has finished a step. */
void sim_check_base(struct sim *sim, struct sim_node *node);
/* A read comes in at a proposer. */
void sim_check_read(struct sim *sim, struct sim_node *node, uint64_t tag);
/* The API has been given the answer to a read that another leader allowed, and said this (out, from `first` on). */
void sim_check_let_go(struct sim *sim, struct sim_node *node, const struct smr_out *out,
                      size_t first);
/* How far an applier is. */
struct sim_progress {
    wire_slot applied;
    uint64_t turns;      /* of its machine (smr/machine.h) */
    bool may_read_first; /* its next message makes room for answers (applier_make_room) */
};
struct sim_progress sim_check_progress(const struct sim_node *node);
/* An applier has taken a message; its effects from `first` on are new. */
void sim_check_shown(struct sim *sim, struct sim_node *node, struct sim_progress before,
                     const struct smr_out *out, size_t first);
/* A commit has returned: what was put is durable. */
void sim_check_durable(struct sim *sim, struct sim_node *node);
/* One that leads in the ballot a majority is bound to. */
bool sim_check_has_leader(const struct sim *sim, const struct sim_cluster_group *group);
/* How long a group may take to replace a dead leader, if nothing else is wrong. */
wire_time sim_check_leaderless_max(const struct sim *sim);
/* A busy group must replace its leader within this time after the leader's commit stalls. */
wire_time sim_check_stalled_max(const struct sim *sim);
/* A commit of that node begins to stall. */
void sim_check_note_stall(const struct sim *sim, struct sim_node *node);
/* A client sends to a replica of the group. */
void sim_check_note_call(const struct sim *sim, struct sim_cluster_group *group,
                         const struct wire_message *message);
/* Long after a commit of that leader began to stall: is its group served again? If the group has rested, its time
 * counts from the call that woke it. Returns how much of that time is left; 0: the check is done. */
wire_time sim_check_resumed(struct sim *sim, const struct sim_node *node);
/* Long after that leader died, then: does another one lead? */
void sim_check_replaced(struct sim *sim, const struct sim_node *node, wire_time died);
/* A tool is told what became of its order, which has a tag of sim_check_order_tag. */
void sim_check_ordered(struct sim *sim, const struct sim_node *node,
                       const struct wire_message *message);
/* The name of an order to that leader, which tells what it may be called done for. */
uint64_t sim_check_order_tag(const struct sim_node *node, const struct wire_admin_body *order);
/* A message leaves a role of a replica for a role of replica `to`. */
void sim_check_spoken(struct sim *sim, struct sim_node *node, wire_replica to,
                      const struct wire_message *message);
/* Every call is answered: is what the clients saw linearizable? */
void sim_check_history(struct sim *sim);
void sim_check_free(struct sim *sim);

#endif
