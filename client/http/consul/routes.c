#include "client/http/consul/routes.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/http/access.h"
#include "client/http/consul/parse.h"
#include "client/http/consul/query.h"
#include "client/http/routes.h"
#include "wire/base/hash.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"

enum {
    TXN_BYTES_MAX = 1 << 20,
    SESSION_BYTES_MAX = 16 * 1024,
    LOGGED_MAX = 100, /* refusals; a client can make up any number of paths */
};

struct consul_route {
    struct route route;    /* its parameters and traits are unused */
    parse_function *parse; /* makes the task for `serve` */
};

/* The first row whose path begins the request's counts. */
static const struct {
    const char *path;   /* the beginning of Consul's routes */
    const char *advice; /* what MadKV lacks, and how a tool does without */
} LACKS[] = {
    {"/v1/agent/service", "MadKV has no services; set disable_registration = \"true\" in Vault, "
                          "and register_service: false in Patroni"},
    {"/v1/agent/check",
     "MadKV makes no health checks; set disable_registration = \"true\" in Vault"},
    {"/v1/catalog", "MadKV has no catalog; set disable_registration = \"true\" in Vault, and use "
                    "the provider consul in Traefik"},
    {"/v1/health", "MadKV makes no health checks; in Traefik, use the provider consul, not "
                   "consulCatalog"},
    {"/v1/acl", "MadKV has no ACLs; --token_file sets the one token"},
    {"/v1/snapshot", "madkv-admin makes backups"},
    {"", "this port serves /v1/kv/KEY, /v1/txn and /v1/session/"},
};

/* Writes the message to the log, unless one with that subject was written before. */
static void log_once(struct span subject, const char *message)
{
    static uint64_t hashes[LOGGED_MAX];
    static size_t count;
    char line[PROBLEM_BYTES];
    const uint64_t hash = wire_hash(subject);
    for (size_t i = 0; i < count; i++)
        if (hashes[i] == hash)
            return;
    if (count == LOGGED_MAX)
        return;
    hashes[count++] = hash;
    snprintf(line, sizeof line, "%s", message);
    wire_text_hide_controls(line, strlen(line));
    wire_warn("refused a Consul client: %s", line);
}

/* --- tasks ------------------------------------------------------------------------------------ */

/* Leaves *value as it is if the parameter is absent. The caller frees its data. */
static bool read_option(struct request *request, enum option which, struct span *value)
{
    const char *name = OPTION_NAMES[which], *text = NULL;
    return MHD_lookup_connection_value_n(request->connection, MHD_GET_ARGUMENT_KIND, name,
                                         strlen(name), &text, NULL) == MHD_NO ||
           request_decode(request, text == NULL ? "" : text, value);
}

static struct span draw_id(struct task *task)
{
    char id[RECORD_ID_BYTES];
    uint8_t digits[RECORD_ID_BYTES];
    randombytes_buf(digits, sizeof digits);
    for (size_t i = 0; i < sizeof id; i++)
        id[i] = "0123456789abcdef"[digits[i] % 16];
    id[8] = id[13] = id[18] = id[23] = '-';
    return task_keep(task, span_of(id, sizeof id));
}

static void serve(struct request *request)
{
    const struct consul_route *route = (const struct consul_route *)request->route;
    struct input input = {.rest = request->key, .body = wire_writer_span(&request->body)};
    struct task task = {0};
    for (enum option which = 0; which < OPTIONS; which++)
        read_option(request, which, &input.options[which]);
    if (request->reply == NULL && !route->parse(&input, &task))
        request_refuse_in_text(request, task.status, "not_applied", task.problem);
    for (enum option which = 0; which < OPTIONS; which++)
        free((void *)input.options[which].data);
    if (task.status == MHD_HTTP_NOT_IMPLEMENTED)
        log_once(span_text(task.problem), task.problem);
    if (task.kind == TASK_CREATE)
        task.subject = draw_id(&task);
    if (request->reply == NULL)
        query_begin(request, &task);
    else
        task_clear(&task);
}

/* Scripts ask for the leader to learn whether the store answers. */
static void serve_leader(struct request *request)
{
    query_begin(request,
                &(struct task){.kind = TASK_LEADER,
                               .subject = span_text(request->front->settings.consul_address)});
}

static void describe_agent(struct request *request)
{
    request_reply_json(
        request, MHD_HTTP_OK,
        json_pack("{s{ssss}}", "Config", "Datacenter", PARSE_DATACENTER, "NodeName", RECORD_NODE),
        false);
}

static const struct consul_route ROUTES[] = {
    {{"GET", "/v1/kv/", serve, 0, 0, 0}, parse_get},
    {{"GET", "/v1/kv", serve, 0, 0, 0}, parse_get},
    {{"PUT", "/v1/kv/", serve, RECORD_VALUE_BYTES_MAX, 0, 0}, parse_put},
    {{"DELETE", "/v1/kv/", serve, 0, 0, 0}, parse_delete},
    {{"PUT", "/v1/txn", serve, TXN_BYTES_MAX, 0, 0}, parse_txn},
    {{"PUT", "/v1/session/create", serve, SESSION_BYTES_MAX, 0, 0}, parse_create},
    {{"PUT", "/v1/session/renew/", serve, SESSION_BYTES_MAX, 0, 0}, parse_renew},
    {{"PUT", "/v1/session/destroy/", serve, SESSION_BYTES_MAX, 0, 0}, parse_destroy},
    {{"GET", "/v1/session/info/", serve, 0, 0, 0}, parse_info},
    {{"GET", "/v1/session/list", serve, 0, 0, 0}, parse_list},
    {{"GET", "/v1/session/node/", serve, 0, 0, 0}, parse_node},
    {{"GET", "/v1/status/leader", serve_leader, 0, 0, 0}, NULL},
    {{"GET", "/v1/agent/self", describe_agent, 0, 0, 0}, NULL},
};

/* --- admission -------------------------------------------------------------------------------- */

/* An unknown path is no 404, which a client would take for an absent key or service. */
static void refuse_route(struct request *request, const char *method, const char *path)
{
    char message[PROBLEM_BYTES];
    size_t row = 0, size = 0;
    while (!span_begins(span_text(path), span_text(LACKS[row].path)))
        row++;
    snprintf(message, sizeof message, "%.10s %.80s is not served: %s", method, path,
             LACKS[row].advice);
    request_refuse_in_text(request, MHD_HTTP_NOT_IMPLEMENTED, "not_applied", message);
    for (size_t slashes = 0; path[size] != '\0' && slashes < 4; size++) /* names follow */
        slashes += path[size] == '/';
    log_once(span_of(path, size), message);
}

static bool check_token(struct request *request)
{
    struct span decoded = {0};
    const char *given = request_header(request, "X-Consul-Token");
    if (!read_option(request, OPTION_TOKEN, &decoded))
        return false;
    if (given == NULL || given[0] == '\0')
        given = decoded.size > 0 ? (const char *)decoded.data : access_bearer(request);
    if (!access_is_token(request, given))
        request_refuse(request, REFUSAL_FORBIDDEN,
                       "X-Consul-Token: given %s, expected the token of this madkv-http",
                       given == NULL ? "none" : "another");
    free((void *)decoded.data);
    return request->reply == NULL;
}

/* Otherwise two namespaces would share their keys. */
static bool check_header(struct request *request, const char *name)
{
    const char *given = request_header(request, name);
    return given == NULL || given[0] == '\0' || strcmp(given, "default") == 0 ||
           request_refuse(request, REFUSAL_INVALID,
                          "%s: given '%.40s', expected none or default, since MadKV has no other",
                          name, given);
}

void consul_admit(struct request *request, const char *method, const char *path)
{
    const struct route *found = NULL;
    char methods[ROUTES_METHODS_BYTES] = "";
    if (!access_check_page(request, method) || !check_token(request) ||
        !check_header(request, "X-Consul-Namespace") ||
        !check_header(request, "X-Consul-Partition"))
        return;
    for (size_t i = 0; found == NULL && i < sizeof ROUTES / sizeof ROUTES[0]; i++)
        if (route_matches(&ROUTES[i].route, method, path, methods))
            found = &ROUTES[i].route;
    if (found == NULL && methods[0] == '\0')
        refuse_route(request, method, path);
    else if (found == NULL)
        routes_refuse_method(request, method, methods);
    else if (request_decode(request, path + strlen(found->path), &request->key))
        request->route = found;
}
