#include "tools/admin/keys_log.h"

#include "client/net/ask.h"
#include "manager/access.h"
#include "tools/admin/keys_nodes.h"
#include "tools/admin/retry.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

enum { AGAIN_MS = 100, ORDER_TRIES = 10, LOOKS = 3 };
#define STORE_TIME                                                                                 \
    (3 * WIRE_SECOND) /* a node follows a later order before it reports its version */
#define SPREAD_TIME (15 * WIRE_SECOND) /* many polls, and an election of the managers */

/* --- the managers ----------------------------------------------------------------------------- */

static const char STALE[] = "other commands keep changing the list of clients; repeat this";
static const char FULL[] = "the managers' list of clients and removed keys would be larger than "
                           "1 MiB; let several clients share a key";

/* Frees the bytes. Returns NULL, or what is wrong. */
static const char *take_answer(struct keys_log *self, struct wire_writer *bytes)
{
    static const char *const problems[WIRE_ACCESS_VERDICTS] = {[WIRE_ACCESS_STALE] = STALE,
                                                               [WIRE_ACCESS_FULL] = FULL};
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
    const struct wire_access_call call = {WIRE_ACCESS_GET, 0, span_text(WIRE_ACCESS_DATES)};
    struct wire_writer body = {0}, answer = {0};
    wire_access_call_encode(&call, &body);
    enum wire_error error = client_cluster_call(self->admin->cluster, WIRE_CALL_READ,
                                                wire_writer_span(&body), timeout_ms, &answer);
    wire_writer_free(&body);
    if (error == WIRE_OK)
        return take_answer(self, &answer);
    if (error != WIRE_FAILED)
        return admin_unknown_call;
    return admin_explain(self->admin->cluster, "the managers did not answer");
}

const char *keys_log_prepare(struct keys_log *self, const struct wire_list *in_force)
{
    struct keys_nodes nodes = {0};
    for (int i = 0; i < LOOKS && (!nodes.are_known || nodes.silent_manager[0] != '\0'); i++)
        nodes = keys_nodes_compare(self->admin, 0,
                                   wire_list_hash(in_force)); /* a manager may be late */
    self->is_required = nodes.open[0] == '\0';
    self->highest = nodes.highest;
    if (!nodes.are_known || self->access.cluster == 0)
        return "the managers did not name the nodes";
    if (nodes.silent_manager[0] != '\0')
        return admin_problem("%s does not answer", nodes.silent_manager);
    if (nodes.unable[0] != '\0')
        return admin_problem("%s has no keys, or is of an older version", nodes.unable);
    if (nodes.other[0] != '\0')
        return admin_problem(
            "%s has another file `clients`, which `keys sync --before FILE` can merge",
            nodes.other);
    return NULL;
}

/* Returns the order that these are all clients; the caller frees it. */
static struct wire_access order_of(const struct keys_log *self, const struct wire_list *list)
{
    struct wire_access wanted = wire_access_of(list);
    wanted.cluster = self->access.cluster;
    wanted.version =
        1 + (self->access.version > self->highest ? self->access.version : self->highest);
    wanted.is_required = self->is_required;
    return wanted;
}

static const char *send_order(struct keys_log *self, enum wire_access_op op, struct wire_list list)
{
    struct wire_writer encoded = {0}, body = {0}, answer = {0};
    list.removed_count = op == WIRE_ACCESS_SET ? list.removed_count : 0;
    struct wire_access wanted = order_of(self, &list);
    if (op == WIRE_ACCESS_SET)
        wire_access_encode(&wanted, &encoded);
    else
        wire_access_encode_undated(&wanted, &encoded);
    wire_access_call_encode(
        &(struct wire_access_call){op, self->access.version, wire_writer_span(&encoded)}, &body);
    const char *problem = encoded.size > (size_t)WIRE_CHECK_BYTES_MAX
                              ? FULL
                              : admin_ask(self->admin, WIRE_CALL_PLAIN, wire_writer_span(&body),
                                          ADMIN_QUEST_TIME, &answer);
    wire_access_free(&wanted);
    wire_writer_free(&encoded);
    wire_writer_free(&body);
    return problem != NULL ? problem : take_answer(self, &answer);
}

/* Returns true if a PUT cannot lead to that list. */
static bool needs_set(const struct wire_access *old, const struct wire_access *next)
{
    for (size_t i = 0; i < next->count; i++) {
        const struct wire_access_entry *entry = &next->entries[i];
        if (entry->client.date != 0 ||
            (entry->is_removed && !wire_access_find(old, &entry->client.key)))
            return true;
    }
    return false;
}

/* The first SET needs all managers at this version, and room for dates. A removal must not wait for
 * either, so a PUT takes its place. */
static const char *try_order(struct keys_log *self, const struct wire_list *list)
{
    struct wire_access wanted = order_of(self, list), next;
    const bool differs = access_build(&self->access, &wanted, &next);
    const bool sets = needs_set(&self->access, &next), is_required = self->is_required;
    wire_access_free(&wanted);
    wire_access_free(&next);
    if (!differs && self->access.version > 0)
        return NULL;
    const char *problem = sets ? send_order(self, WIRE_ACCESS_SET, *list) : admin_unknown_call;
    if (problem != admin_unknown_call && problem != FULL)
        return problem;
    self->is_required = is_required;
    return send_order(self, WIRE_ACCESS_PUT, *list);
}

static void merge_answer(const struct keys_log *self, struct wire_list *list)
{
    struct wire_list merged = wire_access_merge(&self->access, list, WIRE_TRUST_DATES);
    wire_list_free(list);
    *list = merged;
}

void keys_log_order(struct keys_log *self, struct wire_list *list)
{
    const char *problem = STALE;
    list->cluster = self->access.cluster;
    list->version = self->access.version;
    for (int i = 0; i < ORDER_TRIES && problem == STALE && list->cluster == self->access.cluster;
         i++) {
        problem = try_order(self, list);
        if (list->cluster == self->access.cluster)
            merge_answer(self, list);
    }
    if (problem != NULL)
        wire_say_die(WIRE_EXIT_FAILED, "%s", problem);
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
    retry.deadline = client_clock() + STORE_TIME;
    while (compares && nodes.other[0] != '\0' && retry_wait(&retry))
        nodes = keys_nodes_compare(self->admin, self->access.version, hash);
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

void keys_log_warn_of_conflicts(const struct wire_list *file, const struct wire_list *list,
                                const char *path)
{
    for (size_t i = 0; i < file->count; i++) {
        const struct wire_listed *asked = &file->clients[i];
        const struct wire_listed *client = wire_list_find_name(list, asked->name);
        if (client == NULL || wire_listed_equal(asked, client) ||
            wire_list_is_removed(list, &asked->key))
            continue;
        if (!wire_key_equal(&asked->key, &client->key))
            wire_warn("%s keeps its key, though '%s' has another one for it; only `keys add "
                      "--replace_key` replaces a key",
                      asked->name, path);
        else if (asked->date > client->date)
            wire_warn("%s keeps the right that an undated order gave it, though '%s' has another "
                      "one; to change it, repeat `keys add`",
                      asked->name, path);
    }
}
