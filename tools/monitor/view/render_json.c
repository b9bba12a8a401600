#include "tools/monitor/view/render.h"

#include "tools/monitor/followers.h"
#include "tools/monitor/change.h"
#include "tools/monitor/trouble.h"
#include "wire/cli/json.h"

static void number_member(struct json *json, const char *name, struct picture_number number)
{
    json_known_member(json, name, number.known, number.value);
}

static void figures_member(struct json *json, const struct picture_replica *replica)
{
    struct wire_reader in = wire_reader_of(wire_writer_span(&replica->figures));
    struct wire_figure figure;
    json_open_member(json, "figures", '{');
    while (wire_figure_next(&in, &figure)) {
        json_name(json, figure.name);
        if (figure.is_text)
            json_text(json, figure.text);
        else
            json_number(json, figure.number);
    }
    json_close(json, '}');
}

static void write_replica(struct json *json, const struct picture_group *group, const struct picture_replica *replica)
{
    char node[WIRE_NODE_TEXT_MAX];
    json_open(json, '{');
    json_text_member(json, "node", wire_node_text(replica->group, replica->id, node));
    json_text_member(json, "addr", replica->address);
    json_bool_member(json, "up", replica->state == PICTURE_UP);
    json_text_member(json, "state", picture_state_text(replica->state));
    json_bool_member(json, "votes", replica->state == PICTURE_UP && replica->votes &&
                                        !replica->is_vote_unknown && replica->id < group->needed);
    json_name(json, span_text("is_current"));
    if (replica->is_current == PICTURE_UNTESTED)
        json_null(json);
    else
        json_bool(json, replica->is_current == PICTURE_PROVED);
    number_member(json, "pid", replica->pid);
    json_text_member(json, "role", picture_role_text(replica->role));
    number_member(json, "chosen_slot", replica->chosen);
    number_member(json, "applied_slot", replica->applied);
    number_member(json, "lag_slots", replica->lag);
    figures_member(json, replica);
    json_close(json, '}');
}

static void write_group(struct json *json, const struct picture_group *group)
{
    char text[WIRE_NODE_TEXT_MAX], change[CHANGE_TEXT_BYTES];
    json_open(json, '{');
    json_text_member(json, "group", picture_group_name(group->id, text));
    json_known_member(json, "leader", group->has_leader, group->leader);
    json_number_member(json, "leader_round", group->leader_round);
    json_number_member(json, "can_lose", group->can_lose);
    json_bool_member(json, "majority_lost", group->majority_lost);
    json_number_member(json, "up_count", group->up_count);
    json_number_member(json, "replica_count", group->replica_count);
    json_number_member(json, "voter_count", group->electorate.voters);
    json_number_member(json, "wished_count", group->wish);
    json_text_member(json, "change", change_is_under_way(group) ? change_text(group, change) : NULL);
    number_member(json, "chosen_slot", group->chosen);
    number_member(json, "applied_slot", group->applied);
    number_member(json, "lag_slots", group->lag);
    json_open_member(json, "replicas", '[');
    for (wire_replica r = 0; r < group->replica_count; r++)
        write_replica(json, group, &group->replicas[r]);
    json_close(json, ']');
    json_close(json, '}');
}

static void write_trouble(struct json *json, const char *kind, const struct picture_trouble *trouble)
{
    char group[WIRE_NODE_TEXT_MAX], node[WIRE_NODE_TEXT_MAX];
    json_open(json, '{');
    json_text_member(json, kind, trouble_word(trouble->kind));
    json_text_member(json, "group", picture_group_name(trouble->group, group));
    json_text_member(json, "node", trouble->of_replica ? trouble_name(trouble, node) : NULL);
    json_text_member(json, "text", trouble->text);
    json_text_member(json, "remedy", trouble_remedy(trouble->kind));
    json_close(json, '}');
}

static void write_engines(struct json *json, const struct picture *picture)
{
    char group[WIRE_NODE_TEXT_MAX];
    json_open_member(json, "engines", '[');
    for (size_t i = 0; i < picture->engine_count; i++) {
        const struct picture_engine *engine = &picture->engines[i];
        const bool has_owner = engine->owner[0] != '\0';
        json_open(json, '{');
        json_text_member(json, "name", engine->name);
        json_text_member(json, "group", picture_group_name(engine->group, group));
        json_text_member(json, "owner", has_owner ? engine->owner : NULL);
        json_known_member(json, "pid", has_owner, engine->pid);
        json_number_member(json, "memory_bytes", engine->memory_bytes);
        json_number_member(json, "keys", engine->keys);
        json_number_member(json, "snapshot_bytes", engine->snapshot_bytes);
        json_number_member(json, "log_bytes", engine->log_bytes);
        json_number_member(json, "log_records", engine->log_records);
        json_close(json, '}');
    }
    json_close(json, ']');
}

static void write_followers(struct json *json, const struct picture *picture)
{
    json_number_member(json, "backup_lag_ms", picture->backup_lag_ms.value);
    json_open_member(json, "followers", '[');
    for (size_t i = 0; i < picture->follower_count; i++) {
        json_open(json, '{');
        json_number_member(json, "id", picture->followers[i].began_ms);
        json_number_member(json, "lag_ms", picture->followers[i].lag_ms);
        for (size_t k = 0; k < FOLLOWERS_PROBLEMS; k++)
            json_bool_member(json, followers_problems[k].word, picture->followers[i].problems & followers_problems[k].bit);
        json_close(json, '}');
    }
    json_close(json, ']');
}

void render_json(const struct picture *picture, struct wire_writer *out)
{
    struct json json = {.out = out};
    json_open(&json, '{');
    json_number_member(&json, "version", 1);
    json_bool_member(&json, "healthy", picture->healthy);
    json_text_member(&json, "reason", picture->reason);
    json_hex_member(&json, "cluster", picture->cluster != 0, picture->cluster);
    json_bool_member(&json, "servers_known", picture->servers_known);
    json_open_member(&json, "groups", '[');
    for (size_t g = 0; g < picture->group_count; g++)
        write_group(&json, &picture->groups[g]);
    json_close(&json, ']');
    json_open_member(&json, "problems", '[');
    for (size_t i = 0; i < picture->trouble_count; i++)
        write_trouble(&json, "problem", &picture->troubles[i]);
    json_close(&json, ']');
    json_open_member(&json, "notices", '[');
    for (size_t i = 0; i < picture->notice_count; i++)
        write_trouble(&json, "notice", &picture->notices[i]);
    json_close(&json, ']');
    if (picture->notes_backups)
        json_known_member(&json, "backup_age_s", picture->backup_age_s.known, picture->backup_age_s.value);
    if (picture->backup_lag_ms.known)
        write_followers(&json, picture);
    if (picture->engine_count > 0)
        write_engines(&json, picture);
    if (picture->has_activity)
        render_top_json(picture, &json);
    json_close(&json, '}');
    wire_write_raw(out, span_text("\n"));
}
