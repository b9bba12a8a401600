/* What the files of sim_trace.h share. */
#ifndef MADKV_TESTS_SIM_SIM_TRACE_INSIDE_H
#define MADKV_TESTS_SIM_SIM_TRACE_INSIDE_H

#include "tests/sim/sim.h"
#include "wire/cli/json.h"

#define TRACE_NAME_MAX 24 /* bytes of an end's name, with its NUL */

struct sim_trace {
    struct sim_outputs outputs;      /* at least one is set */
    struct wire_writer line;         /* the event that is being written ... */
    struct json json;                /* ... through this */
    struct trace_calls *calls;       /* of sim_trace_calls.c */
    struct trace_state *state;       /* of sim_trace_state.c */
    bool log_changed[SIM_NODES_MAX]; /* by node: its log must be compared again */
};

/* --- sim_trace.c ------------------------------------------------------------------------------ */
/* Writes a line of the transcript, after the time. */
void trace_print(const struct sim *sim, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Begins an event of that kind. The caller adds members, and trace_close writes the line. */
struct json *trace_open(const struct sim *sim, const char *kind);
void trace_close(const struct sim *sim);
/* The name of a node or a client, by its end (sim_network.c). Returns text. */
const char *trace_name(const struct sim *sim, int end, char text[TRACE_NAME_MAX]);
void trace_ballot_member(struct json *json, const char *name, struct wire_ballot ballot);

/* --- sim_trace_calls.c ------------------------------------------------------------------------ */
struct trace_calls *trace_calls_new(void);
void trace_calls_free(struct trace_calls *self);
/* The number of a batch in the node's group, from 1. Writes the event "batch" if it is new, so no
 * event may be open. */
uint32_t trace_batch(const struct sim *sim, const struct sim_node *node, struct span bytes);

/* --- sim_trace_state.c ------------------------------------------------------------------------ */
struct trace_state *trace_state_new(void);
void trace_state_free(struct trace_state *self);

#endif
