#include "client/http/routes.h"

#include <stdio.h>

#include "client/http/access.h"
#include "client/http/hold.h"
#include "client/http/keys.h"
#include "client/http/metrics.h"
#include "client/http/turn.h"
#include "client/http/txn.h"
#include "client/http/watch.h"
#include "wire/base/limits.h"

#define P(name) (1U << PARAMETER_##name)

enum {
    VALUE_BYTES_MAX = WIRE_VALUE_BYTES_MAX,
    TRANSACTION_BYTES_MAX = 4 << 20,
    TIMEOUT_MS_MAX = 3600 * 1000,

    CALL = P(TIMEOUT_MS),
    WRITE = CALL | P(LOCK) | P(TOKEN),
    TURN = CALL | P(ID) | P(TOKEN),
    RANGE = CALL | P(PREFIX) | P(FROM) | P(TO) | P(AFTER) | P(LIMIT) | P(REVERSE) | P(KEYS_ONLY),
    WATCH =
        CALL | P(KEY) | P(PREFIX) | P(LOCK) | P(PLACE) | P(KEYS_ONLY) | P(FROM_NOW) | P(OUTAGES),

    /* The traits. A route refuses these headers unless it obeys them, or only reads. */
    IF_MATCH = 1 << 0,
    IF_NONE_MATCH = 1 << 1,
    IDEMPOTENCY_KEY = 1 << 2,
    ALL_HEADERS = IF_MATCH | IF_NONE_MATCH | IDEMPOTENCY_KEY,
    NO_TOKEN = 1 << 3,
};

static const char *const HEADERS[] = {"If-Match", "If-None-Match", "Idempotency-Key"};

static void say_live(struct request *request)
{
    request_reply_json(request, MHD_HTTP_OK, json_pack("{sb}", "live", true), false);
}

static const struct route ROUTES[] = {
    {"GET", "/v1/keys/", keys_get, 0, CALL, ALL_HEADERS},
    {"HEAD", "/v1/keys/", keys_get, 0, CALL, ALL_HEADERS},
    {"PUT", "/v1/keys/", keys_put, VALUE_BYTES_MAX, WRITE | P(TTL_MS), ALL_HEADERS},
    {"DELETE", "/v1/keys/", keys_delete, 0, WRITE, ALL_HEADERS},
    {"GET", "/v1/keys", keys_list, 0, RANGE, ALL_HEADERS},
    {"POST", "/v1/counters/", keys_add, 0, WRITE | P(BY) | P(TTL_MS) | P(NEW_TTL_MS), ALL_HEADERS},
    {"POST", "/v1/txn", txn_run, TRANSACTION_BYTES_MAX, WRITE, IDEMPOTENCY_KEY},
    {"GET", "/v1/watch", watch_begin, 0, WATCH, ALL_HEADERS},
    {"POST", "/v1/locks/", hold_lock, MADKV_HOLDER_BYTES_MAX, CALL | P(TTL_MS) | P(WAIT_MS), 0},
    {"PUT", "/v1/locks/", turn_put_lock, MADKV_HOLDER_BYTES_MAX, TURN | P(TTL_MS) | P(WAIT_MS), 0},
    {"DELETE", "/v1/locks/", turn_delete_lock, 0, TURN, 0},
    {"GET", "/v1/locks/", keys_get_holder, 0, CALL, ALL_HEADERS},
    {"POST", "/v1/leases/", hold_lease, VALUE_BYTES_MAX, CALL | P(TTL_MS), IF_NONE_MATCH},
    {"PUT", "/v1/leases/", turn_put_lease, VALUE_BYTES_MAX, TURN | P(TTL_MS), IF_NONE_MATCH},
    {"DELETE", "/v1/leases/", turn_delete_lease, 0, TURN, 0},
    {"GET", "/metrics", metrics_reply, 0, 0, ALL_HEADERS},
    {"GET", "/live", say_live, 0, 0, ALL_HEADERS | NO_TOKEN},
    {"HEAD", "/live", say_live, 0, 0, ALL_HEADERS | NO_TOKEN},
    {"GET", "/ready", keys_probe, 0, CALL, ALL_HEADERS | NO_TOKEN},
    {"HEAD", "/ready", keys_probe, 0, CALL, ALL_HEADERS | NO_TOKEN},
};

enum { ROUTE_COUNT = sizeof ROUTES / sizeof ROUTES[0] };

static bool takes_key(const struct route *route)
{
    return route->path[strlen(route->path) - 1] == '/';
}

static bool has_path(const struct route *route, const char *path)
{
    return takes_key(route) ? span_begins(span_text(path), span_text(route->path))
                            : strcmp(path, route->path) == 0;
}

bool route_matches(const struct route *route, const char *method, const char *path,
                   char methods[ROUTES_METHODS_BYTES])
{
    const size_t used = strlen(methods);
    if (!has_path(route, path))
        return false;
    if (strcmp(method, route->method) == 0)
        return true;
    snprintf(methods + used, ROUTES_METHODS_BYTES - used, "%s%s", used == 0 ? "" : ", ",
             route->method);
    return false;
}

void routes_refuse_method(struct request *request, const char *method, const char *methods)
{
    request_refuse(request, REFUSAL_METHOD, "given the method '%.20s', expected one of: %s", method,
                   methods);
    MHD_add_response_header(request->reply, "Allow", methods);
}

/* An unknown path is no 404: a client must never take a wrong URL for an absent key. */
static void refuse_path(struct request *request, const char *path)
{
    request_refuse(request, REFUSAL_INVALID,
                   "given the path '%.80s', expected /v1/keys, /v1/keys/KEY, /v1/counters/KEY, "
                   "/v1/txn, /v1/watch, /v1/locks/NAME, /v1/leases/KEY, /metrics, /live or /ready",
                   path);
}

static bool check_headers(struct request *request, const struct route *route)
{
    if (route->body_bytes_max > 0 && request_header(request, "Content-Range") != NULL)
        return request_refuse(request, REFUSAL_INVALID,
                              "given the header Content-Range, expected the whole body");
    for (size_t i = 0; i < sizeof HEADERS / sizeof HEADERS[0]; i++)
        if ((route->traits >> i & 1) == 0 && request_header(request, HEADERS[i]) != NULL)
            return request_refuse(request, REFUSAL_INVALID,
                                  "given the header %s, expected none in %s %s", HEADERS[i],
                                  route->method, route->path);
    return true;
}

/* Proxies and clients rewrite paths, but no query. So the path "-" leaves the key to `name`. */
static bool read_key(struct request *request, const char *text)
{
    struct span *name = &request->parameters[PARAMETER_NAME];
    if (name->data != NULL && strcmp(text, "-") != 0)
        return request_refuse(request, REFUSAL_INVALID,
                              "given name and the key '%.40s' in the path, expected - there", text);
    request->key = *name;
    *name = (struct span){0};
    return (request->key.data != NULL || request_decode(request, text, &request->key)) &&
           ((request->key.size >= 1 && request->key.size <= WIRE_KEY_BYTES_MAX) ||
            request_refuse(request, REFUSAL_INVALID, "given a key of %zu bytes, expected 1 to 511",
                           request->key.size));
}

void routes_admit(struct request *request, const char *method, const char *path)
{
    const struct route *route = ROUTES;
    char methods[ROUTES_METHODS_BYTES] = "";
    while (route < ROUTES + ROUTE_COUNT && !route_matches(route, method, path, methods))
        route++;
    const bool is_known = route < ROUTES + ROUTE_COUNT;
    const bool is_open = is_known && (route->traits & NO_TOKEN) != 0;
    request->timeout_ms = request->front->settings.timeout_ms;
    if (!access_check_page(request, method) || (!is_open && !access_check_token(request)))
        return;
    if (!is_known && methods[0] == '\0')
        refuse_path(request, path);
    else if (!is_known)
        routes_refuse_method(request, method, methods);
    else if (check_headers(request, route) &&
             request_read_query(request, route->parameters | (takes_key(route) ? P(NAME) : 0)) &&
             (!takes_key(route) || read_key(request, path + strlen(route->path))) &&
             request_number(request, PARAMETER_TIMEOUT_MS, 1, TIMEOUT_MS_MAX, &request->timeout_ms))
        request->route = route;
}
