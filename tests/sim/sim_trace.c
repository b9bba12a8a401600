#include "tests/sim/sim_trace_inside.h"

#include <errno.h>
#include <inttypes.h>
#include "tests/sim/sim_cluster.h"
#include <stdarg.h>
#include <stdlib.h>
#include "smr/proposer/proposer.h"

/* --- writing ---------------------------------------------------------------------------------- */

void trace_print(const struct sim *sim, const char *format, ...)
{
    FILE *transcript = sim->trace->outputs.transcript;
    if (transcript == NULL)
        return;
    va_list arguments;
    va_start(arguments, format);
    fprintf(transcript, "%10.6f ", (double)sim->now / WIRE_SECOND);
    vfprintf(transcript, format, arguments);
    fputc('\n', transcript);
    va_end(arguments);
}

struct json *trace_open(const struct sim *sim, const char *kind)
{
    struct sim_trace *self = sim->trace;
    assert(self->line.size == 0);
    self->json = (struct json){.out = &self->line};
    json_open(&self->json, '{');
    json_number_member(&self->json, "us", (uint64_t)sim->now);
    json_text_member(&self->json, "event", kind);
    return &self->json;
}

/* Flushes each line: the last ones matter most if an assertion ends the process. */
void trace_close(const struct sim *sim)
{
    struct sim_trace *self = sim->trace;
    FILE *events = self->outputs.events;
    json_close(&self->json, '}');
    wire_write_raw(&self->line, span_text("\n"));
    if (events != NULL &&
        (fwrite(self->line.data, self->line.size, 1, events) != 1 || fflush(events) != 0)) {
        fprintf(stderr, "madkv-sim: cannot write the events: %s\n", strerror(errno));
        fflush(NULL);
        _Exit(1);
    }
    wire_writer_clear(&self->line);
}

const char *trace_name(const struct sim *sim, int end, char text[TRACE_NAME_MAX])
{
    if (end < SIM_NODES_MAX)
        snprintf(text, TRACE_NAME_MAX, "%s", sim->nodes[end].name);
    else
        snprintf(text, TRACE_NAME_MAX, "c%d", end - SIM_NODES_MAX);
    return text;
}

void trace_ballot_member(struct json *json, const char *name, struct wire_ballot ballot)
{
    char text[32];
    snprintf(text, sizeof text, "%" PRIu64 ".%u", ballot.round, ballot.replica);
    json_text_member(json, name, text);
}

/* The compiler names a file from the build directory; readers know it from the top of the tree. */
static void add_source(struct json *json, const char *file)
{
    const char *below_top = strstr(file, "tests/sim/");
    json_text_member(json, "source", below_top != NULL ? below_top : file);
}

/* --- the beginning and the end ---------------------------------------------------------------- */

static void add_group(struct json *json, const struct sim *sim,
                      const struct sim_cluster_group *group)
{
    json_open(json, '{');
    json_known_member(json, "partition", group->group != WIRE_GROUP_MANAGERS, group->group);
    json_text_member(json, "protocol", wire_protocol_text(group->protocol));
    json_open_member(json, "nodes", '[');
    for (int i = 0; i < group->replica_count; i++)
        json_text(json, span_text(sim->nodes[group->first_node + i].name));
    json_close(json, ']');
    json_close(json, '}');
}

void sim_trace_begin(struct sim *sim, struct sim_outputs outputs)
{
    if (outputs.transcript == NULL && outputs.events == NULL)
        return;
    sim->trace = wire_calloc(1, sizeof *sim->trace);
    sim->trace->outputs = outputs;
    sim->trace->calls = trace_calls_new();
    sim->trace->state = trace_state_new();
    char seed[24]; /* as text, because readers keep numbers as doubles */
    snprintf(seed, sizeof seed, "%" PRIu64, sim->seed);
    enum wire_protocol protocol = sim->groups[sim->group_count - 1].protocol;
    struct json *json = trace_open(sim, "run");
    json_text_member(json, "seed", seed);
    json_text_member(json, "protocol", wire_protocol_text(protocol));
    json_text_member(json, "fault", sim_only_fault);
    if (sim_scene != NULL && sim_scene->protocol == protocol) {
        json_text_member(json, "title", sim_scene->title);
        json_text_member(json, "other_ending", sim_scene_other_ending());
    }
    json_open_member(json, "groups", '[');
    for (int i = 0; i < sim->group_count; i++)
        add_group(json, sim, &sim->groups[i]);
    json_close(json, ']');
    trace_close(sim);
}

void sim_trace_group(const struct sim *sim, const struct sim_cluster_group *group)
{
    struct json *json = trace_open(sim, "added");
    json_open_member(json, "groups", '[');
    add_group(json, sim, group);
    json_close(json, ']');
    trace_close(sim);
}

void sim_trace_end(struct sim *sim)
{
    if (sim->trace == NULL)
        return;
    trace_open(sim, "end");
    trace_close(sim);
    trace_calls_free(sim->trace->calls);
    trace_state_free(sim->trace->state);
    wire_writer_free(&sim->trace->line);
    free(sim->trace);
    sim->trace = NULL;
}

/* --- events ----------------------------------------------------------------------------------- */

/* A fault may replace or damage any disk. */
static void doubt_all_logs(const struct sim *sim)
{
    memset(sim->trace->log_changed, true, sizeof sim->trace->log_changed);
}

void sim_trace_note(const struct sim *sim, const char *file, const char *line)
{
    trace_print(sim, "%s", line);
    struct span node = span_of(line, strcspn(line, " "));
    const char *text = line + node.size + strspn(line + node.size, " ");
    const char *kind = text[0] == '*' ? "fault" : text[0] == '=' ? "decision" : "note";
    if (text[0] == '*')
        doubt_all_logs(sim);
    struct json *json = trace_open(sim, kind);
    if (line[0] != '-') {
        json_name(json, span_text("node"));
        json_text(json, node);
    }
    json_text_member(json, "text", text + strspn(text, "*= "));
    add_source(json, file);
    trace_close(sim);
}

void sim_trace_failure(const struct sim *sim, const char *file, const char *text)
{
    if (sim->trace->outputs.transcript != NULL)
        sim_health_print(sim, sim->trace->outputs.transcript);
    doubt_all_logs(sim);
    sim_trace_changes(sim);
    struct json *json = trace_open(sim, "failure");
    json_text_member(json, "text", text);
    add_source(json, file);
    trace_close(sim);
}

void sim_trace_caption(const struct sim *sim, const char *text, const char *source)
{
    trace_print(sim, "---- caption  %s", text);
    struct json *json = trace_open(sim, "caption");
    json_name(json, span_text("text"));
    json_utf8(json, span_text(text));
    json_text_member(json, "source", source);
    trace_close(sim);
}

static void add_voters(struct json *json, const struct sim *sim, const struct sim_node *leader)
{
    const struct sim_cluster_group *group = &sim->groups[leader->group_index];
    unsigned promises = smr_proposer_promises(leader->roles.proposer);
    json_open_member(json, "voters", '[');
    for (int i = 0; i < group->replica_count; i++) {
        if ((promises >> i & 1) != 0)
            json_text(json, span_text(sim->nodes[group->first_node + i].name));
    }
    json_close(json, ']');
    json_number_member(json, "replicas", smr_proposer_seats(leader->roles.proposer));
}

void sim_trace_leadership(const struct sim *sim, const struct sim_node *node)
{
    struct wire_ballot ballot = smr_group_ballot(&node->roles);
    trace_print(sim, "%-4s ======== %s, ballot %" PRIu64 ".%u", node->name,
                node->led ? "leads" : "leads no more", ballot.round, ballot.replica);
    struct json *json = trace_open(sim, node->led ? "lead" : "resign");
    json_text_member(json, "node", node->name);
    trace_ballot_member(json, "ballot", ballot);
    if (node->led && !sim_node_is_chain(sim, node) && !sim_node_is_quepaxa(sim, node))
        add_voters(json, sim, node);
    trace_close(sim);
}

/* The JSON lines get the commit's slots from sim_trace_changes, which also sees what was dropped. */
void sim_trace_commit(const struct sim *sim, const struct sim_node *node)
{
    char state[80] = "", slots[64] = "";
    sim->trace->log_changed[node->index] = true;
    if (node->state_put)
        snprintf(state, sizeof state, ", promised %" PRIu64 ".%u, chosen %" PRIu64,
                 node->put_state.promised.round, node->put_state.promised.replica,
                 node->put_state.chosen);
    wire_slot lowest = UINT64_MAX, highest = 0;
    for (size_t i = 0; i < node->put_count; i++) {
        lowest = node->puts[i].slot < lowest ? node->puts[i].slot : lowest;
        highest = node->puts[i].slot > highest ? node->puts[i].slot : highest;
    }
    if (node->put_count > 0)
        snprintf(slots, sizeof slots, ", slots %" PRIu64 " to %" PRIu64, lowest, highest);
    if (node->state_put || node->put_count > 0)
        trace_print(sim, "%-4s disk     durable%s%s", node->name, slots, state);
}
