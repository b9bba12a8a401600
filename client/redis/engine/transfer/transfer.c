#include "client/redis/engine/transfer/transfer.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/redis/engine/rules/role.h"
#include "wire/cli/say.h"

bool transfer_fail(struct transfer *self, int status, const char *format, ...)
{
    char line[PATH_MAX + ROLE_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    if (self->status == WIRE_EXIT_OK) {
        wire_warn("engine %s: %s", self->settings->name, line);
        self->status = status;
    }
    return false;
}

static uint64_t submit(void *transfer, const struct client_call *call)
{
    struct transfer *self = transfer;
    struct client_call timed = *call;
    timed.timeout = self->timeout;
    return client_net_submit(self->net, client_clock(), &timed);
}

bool transfer_wait(struct transfer *self)
{
    buf_unref(&self->done.result);
    while (client_net_wait(self->net, WIRE_NEVER, &self->done) != CLIENT_NET_DONE)
        continue;
    return self->done.outcome == CLIENT_OK ||
           transfer_fail(self, WIRE_EXIT_FAILED,
                         "a call to the cluster failed (%s); mend that, and repeat the command",
                         client_reason_explain(self->done.reason, self->done.result));
}

struct calls_answer transfer_call(struct transfer *self)
{
    calls_send(&self->calls, 0);
    transfer_wait(self);
    const struct calls_answer answer = calls_open(&self->done);
    if (answer.outcome == CALLS_UNKNOWN)
        transfer_fail(self, WIRE_EXIT_FAILED, "the cluster's answer is malformed");
    return answer;
}

int transfer_run(const struct engine_settings *settings, const struct client_net_config *net,
                 wire_time timeout)
{
    struct transfer *self = wire_calloc(1, sizeof *self);
    self->settings = settings;
    self->timeout = timeout;
    self->net = client_net_new(net);
    self->calls.keys = engine_keys_new(settings->name);
    self->calls.submit = submit;
    self->calls.store = self;
    (settings->import_path != NULL ? transfer_import : transfer_export)(self);
    const int status = self->status;
    buf_unref(&self->done.result);
    engine_keys_free(&self->calls.keys);
    calls_free(&self->calls);
    client_net_destroy(&self->net);
    free(self);
    return status;
}
