#include "tools/admin/admin.h"

#include <stdio.h>

#include "client/net/ask.h"
#include "tools/admin/home.h"
#include "tools/admin/retry.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"

enum { PROBLEM_BYTES = 1024, AGAIN_MS = 100 };

const char admin_unknown_call[] = "a manager is down, or of a version that does not know this "
                                  "order: all of them have to be up and run this version";

void admin_print_line(struct wire_writer *line)
{
    wire_write_raw(line, span_text("\n"));
    wire_print(wire_writer_span(line));
    wire_writer_free(line);
}

void admin_print_texts(const char *name, ...)
{
    struct wire_writer out = {0};
    struct json json = {.out = &out};
    va_list more;
    va_start(more, name);
    json_open(&json, '{');
    for (; name != NULL; name = va_arg(more, const char *))
        json_text_member(&json, name, va_arg(more, const char *));
    json_close(&json, '}');
    va_end(more);
    admin_print_line(&out);
}

const char *admin_problem(const char *format, ...)
{
    static char problem[PROBLEM_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(problem, sizeof problem, format, arguments);
    va_end(arguments);
    return problem;
}

/* Reads from the given addresses. Only if another cluster answers there, it looks for the right
 * managers. *problem: NULL, or why they were not found. */
static enum wire_error read_own_shape(const struct admin *admin, enum wire_map_verdict *verdict,
                                      struct wire_shape *shape, const char **problem)
{
    struct admin_home_managers own;
    enum wire_error error = client_read_shape(admin->managers.texts, admin->managers.count, false,
                                              ADMIN_MANAGERS_MS, verdict, shape);
    if (error != WIRE_OK || admin_home_takes(shape))
        return error;
    wire_shape_free(shape);
    *problem = admin_home_find_managers(admin, &own);
    if (*problem != NULL)
        return WIRE_FAILED;
    error = client_read_shape(own.addresses, own.count, false, ADMIN_MANAGERS_MS, verdict, shape);
    if (error != WIRE_OK || admin_home_takes(shape))
        return error;
    *problem = admin_home_explain(shape->map.cluster);
    wire_shape_free(shape);
    return WIRE_FAILED;
}

bool admin_learn_shape(const struct admin *admin, struct wire_shape *shape)
{
    enum wire_map_verdict verdict = WIRE_MAP_OK;
    const char *problem = NULL;
    enum wire_error error = read_own_shape(admin, &verdict, shape, &problem);
    if (problem != NULL)
        wire_say("%s", problem);
    else if (error == WIRE_FAILED && client_ask_refusal() != NULL)
        wire_say("%s", client_ask_refusal());
    else if (error == WIRE_FAILED)
        wire_say("the managers did not answer within %d s: are these their addresses, and is a "
                 "majority up?",
                 ADMIN_MANAGERS_MS / 1000);
    else if (error == WIRE_DAMAGED)
        wire_say("the managers' map of the cluster is malformed");
    else if (error != WIRE_OK)
        wire_say("what answers at the managers' addresses is no manager of MadKV");
    else if (verdict == WIRE_MAP_NOT_FOUNDED)
        wire_say("the managers have founded no cluster yet: start all of them");
    return error == WIRE_OK && verdict == WIRE_MAP_OK;
}

const char *admin_ask(const struct admin *admin, enum wire_call_kind kind, struct span body,
                      wire_time retry_time, struct wire_writer *answer)
{
    struct retry retry = {.pause_ms = AGAIN_MS, .deadline = client_clock() + retry_time};
    enum wire_error error;
    do {
        struct admin_home_managers own;
        const char *problem = admin_home_find_managers(admin, &own);
        if (problem != NULL)
            return problem;
        error = client_ask(own.addresses, own.count, kind, body, ADMIN_MANAGERS_MS, answer);
    } while (error == WIRE_MALFORMED && retry_wait(&retry));
    if (error != WIRE_FAILED)
        return error == WIRE_OK ? NULL : admin_unknown_call;
    return client_ask_refusal() != NULL ? client_ask_refusal()
                                        : "the managers did not answer; repeat the command";
}
