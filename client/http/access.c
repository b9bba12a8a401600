#include "client/http/access.h"

#include <arpa/inet.h>
#include <sodium.h>
#include <stdio.h>
#include <strings.h>

static bool names_loopback(const char *host)
{
    char name[INET6_ADDRSTRLEN];
    struct in_addr address;
    uint64_t port;
    const char *colon = strrchr(host, ':');
    const bool has_port = colon != NULL && digits_read(span_text(colon + 1), &port);
    snprintf(name, sizeof name, "%.*s", (int)(has_port ? (size_t)(colon - host) : strlen(host)),
             host);
    if (inet_pton(AF_INET, name, &address) == 1)
        return ntohl(address.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
    return strcasecmp(name, "localhost") == 0 || strcmp(name, "[::1]") == 0;
}

static bool is_listed(const char *list, const char *origin)
{
    while (list != NULL) {
        const size_t size = strcspn(list, ",");
        if (size == strlen(origin) && strncasecmp(list, origin, size) == 0)
            return true;
        list = list[size] == ',' ? list + size + 1 : NULL;
    }
    return false;
}

static void answer_preflight(struct request *request)
{
    struct MHD_Response *reply = MHD_create_response_from_buffer(0, NULL, MHD_RESPMEM_PERSISTENT);
    request_reply(request, MHD_HTTP_NO_CONTENT, reply, "text/plain");
    MHD_add_response_header(reply, "Access-Control-Allow-Methods", "GET, HEAD, PUT, POST, DELETE");
    MHD_add_response_header(
        reply, "Access-Control-Allow-Headers",
        "Authorization, Content-Type, Idempotency-Key, If-Match, If-None-Match, Last-Event-ID");
}

bool access_check_page(struct request *request, const char *method)
{
    const struct settings *settings = &request->front->settings;
    const char *host = request_header(request, "Host");
    const char *origin = request_header(request, "Origin");
    const char *site = request_header(request, "Sec-Fetch-Site");
    if (settings->token == NULL && host != NULL && !names_loopback(host))
        return request_refuse(request, REFUSAL_FORBIDDEN,
                              "Host: given '%.80s', expected localhost or a loopback address; "
                              "other names need a --token_file",
                              host);
    if (origin != NULL && !is_listed(settings->origins, origin))
        return request_refuse(request, REFUSAL_FORBIDDEN,
                              "Origin: given '%.80s', expected none, or one of --allow_origin",
                              origin);
    if (origin == NULL && site != NULL && strcmp(site, "none") != 0 &&
        strcmp(site, "same-origin") != 0)
        return request_refuse(request, REFUSAL_FORBIDDEN,
                              "Sec-Fetch-Site: given '%.40s', expected none or same-origin", site);
    request->origin = origin;
    if (origin != NULL && strcmp(method, "OPTIONS") == 0)
        answer_preflight(request);
    return request->reply == NULL;
}

const char *access_bearer(const struct request *request)
{
    static const char SCHEME[] = "Bearer ";
    const char *given = request_header(request, "Authorization");
    const size_t skipped = sizeof SCHEME - 1;
    return given != NULL && strncasecmp(given, SCHEME, skipped) == 0 ? given + skipped : NULL;
}

bool access_is_token(const struct request *request, const char *given)
{
    const char *token = request->front->settings.token;
    return token == NULL || (given != NULL && strlen(given) == strlen(token) &&
                             sodium_memcmp(given, token, strlen(token)) == 0);
}

bool access_check_token(struct request *request)
{
    if (access_is_token(request, access_bearer(request)))
        return true;
    request_refuse(request, REFUSAL_UNAUTHORIZED,
                   "Authorization: given %s, expected Bearer and the token of this madkv-http",
                   request_header(request, "Authorization") == NULL ? "none" : "another");
    MHD_add_response_header(request->reply, "WWW-Authenticate", "Bearer");
    return false;
}
