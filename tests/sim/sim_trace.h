/* Tells what happens in a run: as a transcript for people, and as JSON lines for programs.
 *
 * The simulator reports each event once, to a function below, which writes it in both forms. These
 * functions only read the simulator: they draw no random number and schedule nothing. A run that is
 * not traced has sim->trace == NULL, and callers test that first, so sweeps make no call.
 * viewer/README.md lists the events.
 *
 *     sim_trace.c        the files; notes, failures, elections and commits
 *     sim_trace_calls.c  calls, messages and batches, each with the call that it serves
 *     sim_trace_state.c  changes of roles, logs and links, found by comparing after each event
 *     sim_trace_origin.h asks a client's core or a coordinator why it sends a request */
#ifndef MADKV_TESTS_SIM_SIM_TRACE_H
#define MADKV_TESTS_SIM_SIM_TRACE_H

#include <stdio.h>
#include "wire/log/message.h"

struct client_call;
struct client_done;
struct history_record;
struct sim;
struct sim_client;
struct sim_cluster_group;
struct sim_letter;
struct sim_node;

/* Where a run is told. */
struct sim_outputs {
    FILE *transcript; /* or NULL */
    FILE *events;     /* or NULL */
};

/* Sets sim->trace if there is an output. The nodes must exist. The files stay the caller's. */
void sim_trace_begin(struct sim *sim, struct sim_outputs outputs);
/* A group was added. */
void sim_trace_group(const struct sim *sim, const struct sim_cluster_group *group);
void sim_trace_end(struct sim *sim);

/* `file` is the source file that reports it. A note of the form "NODE ******** text" is a fault, and
 * one of the form "NODE ======== text" is a decision of the cluster; NODE "----" means all nodes. */
void sim_trace_note(const struct sim *sim, const char *file, const char *line);
void sim_trace_failure(const struct sim *sim, const char *file, const char *text);
/* The caption of a step of a scene (sim_scene.h). `source` is a path from the top of the tree. */
void sim_trace_caption(const struct sim *sim, const char *text, const char *source);
/* The node begins or ceases to lead, as node->led says. */
void sim_trace_leadership(const struct sim *sim, const struct sim_node *node);
/* A commit of the node has returned; node->puts still lists its slots. */
void sim_trace_commit(const struct sim *sim, const struct sim_node *node);
/* Reports the roles, logs and links that have changed since the last call. */
void sim_trace_changes(const struct sim *sim);

/* A client begins call number `id` of its core, or the call ends. */
void sim_trace_call(const struct sim *sim, const struct sim_client *client, uint64_t id,
                    const struct client_call *call, const struct history_record *record);
void sim_trace_answer(const struct sim *sim, const struct sim_client *client,
                      const struct client_done *done, const struct history_record *record);
/* A letter enters the network, between two ends (sim_network.c), and gets its id. Does nothing if
 * it has one already. */
void sim_trace_send(const struct sim *sim, int from, int to, struct sim_letter *letter,
                    const struct wire_message *message);
void sim_trace_loss(const struct sim *sim, const struct sim_letter *letter);
/* A role of the node takes a letter from its inbox. node == NULL: a client takes it. */
void sim_trace_receive(const struct sim *sim, const struct sim_node *node, enum wire_role role,
                       const struct sim_letter *letter, const struct wire_message *message);

#endif
