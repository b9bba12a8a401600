/* Calls that the client's key does not allow. Sending them again cannot help, so they fail. */
#include "client/core/core_watch_inside.h"

#include "wire/cli/text.h"

const char *client_reason_explain(enum client_reason reason, const struct buf *result)
{
    return reason != CLIENT_REASON_NONE && result != NULL ? (const char *)result->data
                                                          : client_reason_text(reason);
}

/* The server's sentence as a string that a terminal may get. */
static struct buf *sentence_of(struct span why)
{
    uint8_t *text;
    struct buf *sentence = buf_new(why.size + 1, &text);
    memcpy(text, why.data, why.size);
    wire_text_hide_controls((char *)text, why.size);
    text[why.size] = '\0';
    return sentence;
}

static void fail(struct client_core *core, struct request *request, struct span why)
{
    enum client_reason reason = why.size > 0 ? CLIENT_REASON_PREFIX : CLIENT_REASON_DENIED;
    size_t end = core->out->count; /* the first effect of either failure is its DONE */
    if (request->watch != NULL) {
        watch_fail(core, request->watch, reason);
    } else {
        request_hold(core, request);
        call_fail(core, request->call, reason);
    }
    assert(core->out->effects[end].kind == CLIENT_DONE);
    if (why.size > 0)
        core->out->effects[end].done.result = sentence_of(why);
}

void denied_request(struct client_core *core, struct group *group, struct request *request,
                    struct span why)
{
    path_recover(&group->path);
    if (request->purpose != REQUEST_FOR_OPEN) {
        fail(core, request, why);
        return;
    }
    struct session *session = &group->sessions[request->session_index];
    request_free(core, &session->opening);
    while ((request = TAILQ_FIRST(&session->waiting)) != NULL)
        call_fail(core, request->call, CLIENT_REASON_DENIED);
}

/* Calls without a request wait for the map or for another call, or are scans of every group. */
void denied_group(struct client_core *core, uint32_t group, bool may_be_other)
{
    struct call *call = TAILQ_FIRST(&core->calls);
    while (call != NULL) {
        uint64_t id = call->id;
        bool waits = (may_be_other && call->outwaits_others) ||
                     (call->is_ask && call->group != group && group != WIRE_GROUP_MANAGERS);
        if (!waits && (call->request == NULL || call->request->group == group))
            call_fail(core, call, CLIENT_REASON_KEY);
        call = call_behind(core, id);
    }
    for (uint32_t i = 0; i < core->watch_room && !may_be_other; i++) {
        if (core->watches[i] != NULL && !core->watches[i]->has_failed)
            watch_fail(core, core->watches[i], CLIENT_REASON_KEY);
    }
}
