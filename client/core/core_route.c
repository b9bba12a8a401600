/* Routing in the client core: which group a call belongs to. See core_inside.h.
 *
 * A call goes to the partition that the table names for its key. Calls that wait for a table are homeless: before the
 * first one, and after a WRONG_GROUP. A write in doubt stays with its partition until that partition answers. */
#include "client/core/core_watch_inside.h"

#include <assert.h>
#include <stdlib.h>

#include "wire/kv/check.h"
#include "wire/kv/move.h"
#include "wire/kv/snapshot.h"

void route_make_homeless(struct client_core *core, struct call *call)
{
    if (!call->homeless) {
        call->homeless = true;
        core->homeless_count++;
    }
}

uint32_t route_group_of_key(const struct client_core *core, struct span key)
{
    return wire_shape_owner(&core->shape, key);
}

static void start_ask(struct client_core *core, struct call *call)
{
    call->request = request_new(core, REQUEST_FOR_ASK, call->kind, call->group, buf_copy(call->value));
    call->request->session_index = call->may_wait ? SESSION_MAY_WAIT : SESSION_PLAIN;
    call->request->session = call->session;
    call->request->number = call->number;
    call->request->call = call;
    request_enqueue(core, call->request);
}

void route_make_request(struct client_core *core, struct call *call, uint32_t group, const struct request *before)
{
    struct wire_kv_call body = {.op = call->op, .key = call->key, .value = call->value, .peeks = call->peeks,
                                .is_optional = call->is_optional};
    enum wire_call_kind kind = wire_kv_is_read(call->op) ? WIRE_CALL_READ : WIRE_CALL_WRITE;
    call->request = request_new(core, REQUEST_FOR_CALL, kind, group, wire_kv_call_to_buf(&body));
    call->request->call = call;
    if (kind == WIRE_CALL_WRITE && call->queue != NULL)
        session_choose(core, call->request, before);
}

bool route_find_partitions(const struct client_core *core, const struct call *call, struct partition_set *set)
{
    struct span key;
    bool apart = false;
    if (!wire_kv_is_check(call->op) || core->server_groups == 1)
        return false;
    struct wire_check *check = wire_alloc(sizeof *check); /* the program's stack may be small */
    bool decodes = (call->op == WIRE_KV_READ ? wire_read_decode(call->value, &(struct wire_read){0}, check)
                                             : wire_check_decode(call->value, check)) == WIRE_OK;
    const uint32_t home = route_group_of_key(core, call->key);
    for (size_t i = 0; decodes && wire_check_key(check, i, &key); i++) {
        const uint32_t partition = route_group_of_key(core, key);
        set->words[partition / 64] |= UINT64_C(1) << partition % 64;
        apart |= partition != home;
    }
    free(check);
    return apart;
}

bool route_is_apart(const struct client_core *core, const struct call *call)
{
    return wire_kv_is_check(call->op) && route_find_partitions(core, call, &(struct partition_set){0});
}

void route_drop_request(struct client_core *core, struct call *call)
{
    session_recall_later(core, call);
    session_release(core, call->request);
    request_free(core, &call->request);
}

void route_call(struct client_core *core, struct call *call)
{
    assert(call->earlier == NULL && !call->homeless);
    if (call_is_for_managers(call)) {
        if (call->kind == WIRE_CALL_TOPOLOGY)
            call_end(core, call, CLIENT_OK, CLIENT_REASON_NONE, NULL);
        else if (call->request == NULL)
            start_ask(core, call);
        else
            request_enqueue(core, call->request);
        return;
    }
    if (core->server_groups == 0 || core->moving) {
        route_make_homeless(core, call);
        return;
    }
    if (call->is_ask && call->group >= core->server_groups && call->id > core->map_calls) {
        shape_doubt(core);
        route_make_homeless(core, call);
        return;
    }
    if (call->is_ask && call->group >= core->server_groups) {
        call_fail(core, call, CLIENT_REASON_WRONG_GROUP);
        return;
    }
    if (call->kind == WIRE_CALL_CLOSE && !core->fixed && shape_is_gone(core, call->group)) {
        call_end(core, call, CLIENT_OK, CLIENT_REASON_NONE, NULL); /* its sessions have gone, too */
        return;
    }
    if (call->is_ask && call->request == NULL) {
        if (call->kind != WIRE_CALL_CLOSE || !session_delays_close(core, call))
            start_ask(core, call);
        return;
    }
    if (call->op == WIRE_KV_SCAN) {
        scan_start(core, call);
        return;
    }
    if (call->request == NULL)
        route_make_request(core, call, route_group_of_key(core, call->key), NULL);
    request_enqueue(core, call->request); /* one in doubt stays, since only its own partition can end the doubt */
}

void route_wrong_group(struct client_core *core, struct request *request, bool has_moved)
{
    struct call *call = request->call;
    if (has_moved)
        sends_note_moved(&request->sends);
    if (request->purpose == REQUEST_FOR_PAGE && core->whole_share != 0 && request->share == core->whole_share) {
        call_fail(core, call, CLIENT_REASON_PARTIAL);
        return;
    }
    if (core->fixed && has_moved && request->purpose == REQUEST_FOR_PAGE && request->share == 0) {
        core->servers[0]->share = WIRE_SHARE_ANY; /* without managers there is no table */
        scan_halt(core, call);
        scan_start(core, call);
        return;
    }
    if (core->fixed || (has_moved && (call->is_ask || call->op == WIRE_KV_FILL))) {
        shape_doubt(core);
        call_fail(core, call, CLIENT_REASON_WRONG_GROUP);
        return;
    }
    if (!has_moved && call->op != WIRE_KV_READ && route_is_apart(core, call)) { /* servers that know READ have transactions */
        call_fail(core, call, CLIENT_REASON_APART);
        return;
    }
    shape_refused(core);
    if (request->purpose == REQUEST_FOR_PAGE)
        scan_halt(core, call);
    else if (!request_is_in_doubt(request))
        route_drop_request(core, call);
    route_make_homeless(core, call);
}

void route_house_calls(struct client_core *core)
{
    struct call *call = TAILQ_FIRST(&core->calls);
    while (call != NULL) {
        uint64_t id = call->id;
        if (call->homeless) {
            call->homeless = false;
            core->homeless_count--;
            route_call(core, call);
        }
        call = call_behind(core, id);
    }
}
