/* The report for programs: one object on one line. What is not known is null. */

#include "tools/inspect/report.h"
#include "wire/cli/json.h"
#include "wire/log/message.h"

static void write_identity(struct json *json, const struct inspect_report *report)
{
    const struct wire_identity *id = &report->identity;
    char node[WIRE_NODE_TEXT_MAX];
    bool known = report->has_identity;
    bool manager = id->group == WIRE_GROUP_MANAGERS;
    json_text_member(json, "node", known ? wire_node_text(id->group, id->replica, node) : NULL);
    json_hex_member(json, "cluster", known && id->cluster != 0, id->cluster);
    json_known_member(json, "partition", known && !manager, id->group);
    json_known_member(json, "incarnation", known && !manager, id->incarnation);
    json_known_member(json, "replica", known, id->replica);
    json_known_member(json, "replica_count", known, id->replica_count);
    json_text_member(json, "protocol", known ? wire_protocol_text(id->protocol) : NULL);
    json_known_member(json, "birth_generation", known, id->birth.generation);
    json_hex_member(json, "birth_nonce", known, id->birth.nonce);
    json_known_member(json, "start", known, id->start);
}

static void write_hard_state(struct json *json, const struct inspect_report *report)
{
    const struct wire_hard_state *state = &report->hard_state;
    bool known = report->has_hard_state;
    json_known_member(json, "promised_round", known, state->promised.round);
    json_known_member(json, "promised_replica", known && !ballot_is_none(state->promised),
                      state->promised.replica);
    json_known_member(json, "chosen_slot", known, state->chosen);
    json_known_member(json, "cut_slot", known, state->cut);
    if (known)
        json_bool_member(json, "may_vote", state->admitted);
    else
        json_text_member(json, "may_vote", NULL);
}

static void write_file(struct json *json, const char *text, const struct inspect_file *file)
{
    json_open_member(json, text, '{');
    json_known_member(json, "bytes", file->there, file->bytes);
    json_known_member(json, "live_bytes", file->live_bytes > 0, file->live_bytes);
    json_close(json, '}');
}

static void write_state(struct json *json, const struct inspect_report *report)
{
    bool known = report->has_checkpoint;
    json_known_member(json, "checkpoint_slot", known, report->applied);
    json_known_member(json, "checkpoint_log_time_ms", known, report->log_time_ms);
    json_known_member(json, "checkpoint_written_s", known, (uint64_t)report->written);
    json_known_member(json, "sessions", known, report->session_count);
    json_known_member(json, "session_bytes", known, report->session_bytes);
    json_known_member(json, "pairs", known, report->pair_count);
    json_known_member(json, "pair_bytes", known, report->pair_bytes);
}

static void write_damage(struct json *json, const struct inspect_report *report)
{
    json_number_member(json, "damage_count", report->damage_count);
    json_open_member(json, "damage", '[');
    for (uint64_t i = 0; i < report->damage_count && i < INSPECT_DAMAGE_MAX; i++) {
        const struct inspect_damage *damage = &report->damage[i];
        json_open(json, '{');
        json_text_member(json, "file", damage->file);
        json_known_member(json, "slot", damage->slot != 0, damage->slot);
        json_text_member(json, "what", damage->what);
        json_text_member(json, "advice", damage->advice);
        json_close(json, '}');
    }
    json_close(json, ']');
}

void inspect_write_json(const struct inspect_report *report, struct wire_writer *out)
{
    struct json json = {.out = out};
    json_open(&json, '{');
    json_text_member(&json, "backer_path", report->path);
    write_identity(&json, report);
    write_hard_state(&json, report);
    json_known_member(&json, "log_first_slot", report->log_count > 0, report->log_first);
    json_known_member(&json, "log_last_slot", report->log_count > 0, report->log_last);
    json_number_member(&json, "log_records", report->log_count);
    json_number_member(&json, "log_bytes", report->log_bytes);
    json_number_member(&json, "log_learned", report->learned_count);
    json_number_member(&json, "log_damaged", report->log_damaged);
    json_number_member(&json, "journal_commits", report->waiting_commits);
    write_state(&json, report);
    write_file(&json, "log_file", &report->log);
    write_file(&json, "state_file", &report->state);
    json_known_member(&json, "sorted_bytes", report->is_sorted, report->sorted_bytes);
    write_damage(&json, report);
    json_close(&json, '}');
    wire_write_raw(out, span_text("\n"));
}
