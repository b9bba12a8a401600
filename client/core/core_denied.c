/* Calls that the client's key does not allow. Sending them again cannot help, so they fail. */
#include "client/core/core_watch_inside.h"

void denied_request(struct client_core *core, struct group *group, struct request *request)
{
    group_well(group);
    if (request->purpose != REQUEST_FOR_OPEN) {
        request_hold(core, request);
        call_fail(core, request->call, CLIENT_REASON_DENIED);
        return;
    }
    request_free(core, &group->opening);
    while ((request = TAILQ_FIRST(&group->waiting)) != NULL)
        call_fail(core, request->call, CLIENT_REASON_DENIED);
}

/* Calls without a request wait for the map or for another call, or are scans of every group. */
void denied_group(struct client_core *core, uint32_t group)
{
    struct call *call = TAILQ_FIRST(&core->calls);
    while (call != NULL) {
        uint64_t id = call->id;
        if (call->request == NULL || call->request->group == group)
            call_fail(core, call, CLIENT_REASON_KEY);
        call = call_behind(core, id);
    }
    for (uint32_t i = 0; i < core->watch_room; i++) {
        if (core->watches[i] != NULL && !core->watches[i]->has_failed)
            watch_fail(core, core->watches[i], CLIENT_REASON_KEY);
    }
}
