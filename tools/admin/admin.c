#include "tools/admin/admin.h"

#include <inttypes.h>
#include <stdio.h>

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

void admin_print_refusal(const struct admin *admin, enum admin_refusal refusal, const char *subject)
{
    struct wire_writer out = {0};
    struct json json = {.out = &out};
    if (!admin->json)
        return;
    json_open(&json, '{');
    json_number_member(&json, "refusal", refusal);
    json_text_member(&json, "subject", subject);
    json_close(&json, '}');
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

const char *admin_explain(struct client_cluster *cluster, const char *silence)
{
    const struct client_home *home = client_core_home(client_net_core(client_cluster_net(cluster)));
    if (client_ask_stranger() != NULL)
        return admin_problem("this command is for cluster %016" PRIx64
                             ", but the managers' addresses lead to cluster %016" PRIx64,
                             client_home_cluster(home), home->other);
    return client_ask_refusal() != NULL ? client_ask_refusal() : silence;
}

bool admin_learn_shape(const struct admin *admin, struct wire_shape *shape)
{
    const enum wire_error error = client_cluster_learn(admin->cluster, ADMIN_MANAGERS_MS);
    if (error == WIRE_OK)
        *shape = client_cluster_shape(admin->cluster);
    else if (error == WIRE_FAILED)
        wire_say("%s", admin_explain(admin->cluster,
                                     admin_problem("the managers did not answer within %d s: are "
                                                   "these their addresses, and is a majority up?",
                                                   ADMIN_MANAGERS_MS / 1000)));
    else if (error == WIRE_DAMAGED)
        wire_say("the managers' map of the cluster is malformed");
    else if (error == WIRE_MALFORMED)
        wire_say("what answers at the managers' addresses is no manager of MadKV");
    else
        wire_say("the managers have founded no cluster yet: start all of them");
    return error == WIRE_OK;
}

const char *admin_ask(const struct admin *admin, enum wire_call_kind kind, struct span body,
                      wire_time retry_time, struct wire_writer *answer)
{
    struct retry retry = {.pause_ms = AGAIN_MS, .deadline = client_clock() + retry_time};
    enum wire_error error;
    do {
        error = client_cluster_call(admin->cluster, kind, body, ADMIN_MANAGERS_MS, answer);
    } while (error == WIRE_MALFORMED && retry_wait(&retry));
    if (error != WIRE_FAILED)
        return error == WIRE_OK ? NULL : admin_unknown_call;
    return admin_explain(admin->cluster, "the managers did not answer; repeat the command");
}
