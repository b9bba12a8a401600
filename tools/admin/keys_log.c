#include "tools/admin/keys_log.h"

#include "client/net/ask.h"
#include "tools/admin/keys_nodes.h"
#include "tools/admin/retry.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

enum { AGAIN_MS = 100 };
#define SPREAD_TIME (15 * WIRE_SECOND) /* many polls, and an election of the managers */

/* --- the managers ----------------------------------------------------------------------------- */

/* Frees the bytes. Returns NULL, or what is wrong. */
static const char *take_answer(struct keys_log *self, struct wire_writer *bytes)
{
    static const char *const problems[WIRE_ACCESS_VERDICTS] = {
        [WIRE_ACCESS_STALE] = "another command has just changed the list of clients; repeat this",
        [WIRE_ACCESS_FULL] = "the managers' list of clients and removed keys would be larger than "
                             "1 MiB; let several clients share a key"};
    struct wire_access_answer answer;
    wire_access_free(&self->access);
    bool is_sound = wire_access_answer_decode(wire_writer_span(bytes), &answer) == WIRE_OK &&
                    wire_access_decode(answer.list, &self->access) == WIRE_OK;
    wire_writer_free(bytes);
    self->is_required = self->access.is_required;
    return is_sound ? problems[answer.verdict] : "the managers' list of clients is malformed";
}

const char *keys_log_read(struct keys_log *self, int64_t timeout_ms)
{
    const struct client_service *managers = &self->admin->managers;
    struct wire_writer body = {0}, answer = {0};
    wire_access_call_encode(&(struct wire_access_call){.op = WIRE_ACCESS_GET}, &body);
    enum wire_error error = client_ask(managers->texts, managers->count, WIRE_CALL_READ,
                                       wire_writer_span(&body), timeout_ms, &answer);
    wire_writer_free(&body);
    if (error == WIRE_OK)
        return take_answer(self, &answer);
    if (error != WIRE_FAILED)
        return admin_unknown_call;
    return client_ask_refusal() != NULL ? client_ask_refusal() : "the managers did not answer";
}

const char *keys_log_prepare(struct keys_log *self, const struct wire_list *in_force)
{
    const struct keys_nodes nodes = keys_nodes_compare(self->admin, 0, wire_list_hash(in_force));
    self->is_required = nodes.open[0] == '\0';
    self->highest = nodes.highest;
    if (!nodes.are_known || self->access.cluster == 0)
        return "the managers did not name the nodes";
    if (nodes.silent_manager[0] != '\0')
        return admin_problem("%s does not answer", nodes.silent_manager);
    if (nodes.unable[0] != '\0')
        return admin_problem("%s has no keys, or is of an older version", nodes.unable);
    if (nodes.other[0] != '\0')
        return admin_problem("%s has another file `clients`", nodes.other);
    return NULL;
}

void keys_log_put(struct keys_log *self, const struct wire_list *list)
{
    const uint64_t seen = self->access.version;
    struct wire_access wanted = {.cluster = self->access.cluster,
                                 .version = 1 + (seen > self->highest ? seen : self->highest),
                                 .is_required = self->is_required};
    struct wire_writer encoded = {0}, body = {0}, answer = {0};
    for (size_t i = 0; i < list->count; i++)
        wire_access_add(&wanted, &(struct wire_access_entry){.client = list->clients[i]});
    wire_access_sort(&wanted);
    wire_access_encode(&wanted, &encoded);
    wire_access_call_encode(
        &(struct wire_access_call){WIRE_ACCESS_PUT, seen, wire_writer_span(&encoded)}, &body);
    const char *problem =
        admin_ask(self->admin, WIRE_CALL_PLAIN, wire_writer_span(&body), ADMIN_QUEST_TIME, &answer);
    if (problem != NULL || (problem = take_answer(self, &answer)) != NULL)
        wire_say_die(WIRE_EXIT_FAILED, "%s", problem);
    wire_access_free(&wanted);
    wire_writer_free(&encoded);
    wire_writer_free(&body);
}

/* --- the nodes -------------------------------------------------------------------------------- */

const char *keys_log_await(const struct keys_log *self, bool compares)
{
    struct retry retry = {.pause_ms = AGAIN_MS, .deadline = client_clock() + SPREAD_TIME};
    struct wire_list list = wire_access_clients(&self->access);
    const uint64_t hash = wire_list_hash(&list);
    struct keys_nodes nodes;
    wire_list_free(&list);
    do {
        nodes = keys_nodes_compare(self->admin, self->access.version, hash);
    } while ((!nodes.are_known || nodes.behind[0] != '\0') && retry_wait(&retry));
    if (!nodes.are_known)
        return "the managers did not name the nodes";
    if (nodes.behind[0] != '\0')
        return admin_problem("%s has not stored it (see its log)", nodes.behind);
    if (!compares)
        return NULL;
    if (nodes.unable[0] != '\0')
        return admin_problem("%s has no keys, or is of an older version", nodes.unable);
    if (nodes.other[0] != '\0')
        return admin_problem("the file `clients` of %s has other clients", nodes.other);
    return NULL;
}

/* --- differences ------------------------------------------------------------------------------ */

bool keys_log_compare(const struct wire_list *old, const struct wire_list *list,
                      struct wire_writer *lines)
{
    bool has_prefix = false;
    for (size_t i = 0; i < list->count; i++) {
        const struct wire_listed *client = &list->clients[i];
        const struct wire_listed *before = wire_list_find_name(old, client->name);
        if (before != NULL && wire_listed_equal(before, client))
            continue;
        const char *verb = "add";
        if (before != NULL)
            verb = wire_key_equal(&before->key, &client->key) ? "change" : "replace the key of";
        wire_write_format(lines, "%s %s (%s%s%s)\n", verb, client->name,
                          wire_right_text(client->right), client->prefix[0] == '\0' ? "" : " ",
                          client->prefix);
        has_prefix = has_prefix || client->prefix[0] != '\0';
    }
    for (size_t i = 0; i < old->count; i++) {
        if (wire_list_find_name(list, old->clients[i].name) == NULL)
            wire_write_format(lines, "remove %s\n", old->clients[i].name);
    }
    return has_prefix;
}
