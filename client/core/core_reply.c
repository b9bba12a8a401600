/* Answers, by status. See core_inside.h and enum wire_status.
 *
 * An answer that belongs to an earlier send counts only if it is the result itself, or a refusal that all later sends
 * would get, too. Other refusals of earlier sends are dropped: such a send left the request in doubt, and nothing takes that back. */
#include "client/core/core_watch_inside.h"

#include <assert.h>

#include "wire/kv/move.h"

/* What an answer is about. */
struct answer {
    struct group *group;                /* who gave it */
    struct request *request;            /* to what */
    struct path_reply reply;            /* from which replica, with which status and hint */
    bool last;                          /* to the last send, of which nothing was known yet */
    const struct wire_message *message; /* itself */
};

static struct span payload_of(const struct answer *answer)
{
    const struct buf *payload = answer->message->payload;
    return payload == NULL || payload->size == 0 ? span_text("") : buf_span(payload);
}

/* --- OK --------------------------------------------------------------------------------------- */

static void bad_answer(struct client_core *core, struct call *call)
{
    core->counters.malformed++;
    call_fail(core, call, CLIENT_REASON_BAD_ANSWER);
}

static void ok_call(struct client_core *core, const struct answer *answer)
{
    struct call *call = answer->request->call;
    struct wire_kv_answer result;
    if (wire_kv_answer_decode(call->op, payload_of(answer), &result) != WIRE_OK ||
        ((call->op == WIRE_KV_PUT || call->op == WIRE_KV_DELETE) && result.value.size != 0)) {
        bad_answer(core, call);
        return;
    }
    struct client_done done = {.found = result.found, .value = result.value};
    done.result = buf_ref(answer->message->payload);
    call_end(core, call, CLIENT_OK, CLIENT_REASON_NONE, &done);
}

static void ok_page(struct client_core *core, const struct answer *answer)
{
    struct call *call = answer->request->call;
    if (!scan_page(core, answer->request, payload_of(answer), answer->message->payload))
        bad_answer(core, call);
}

static void ok_open(struct client_core *core, const struct answer *answer)
{
    uint64_t session = answer->message->reply.session;
    if (session != 0) {
        session_opened(core, &answer->group->sessions[answer->request->session_index], session);
        return;
    }
    core->counters.malformed++;
    if (answer->last)
        request_retry(core, answer->request, WIRE_NO_REPLICA, CLIENT_TROUBLE_STRANGE);
}

static void ok_ask(struct client_core *core, const struct answer *answer)
{
    struct client_done done = {.slot = answer->message->reply.slot, .leader = answer->reply.leader,
                               .result = buf_ref(answer->message->payload)};
    call_end(core, answer->request->call, CLIENT_OK, CLIENT_REASON_NONE, &done);
}

static void on_ok(struct client_core *core, const struct answer *answer)
{
    core->counters.late += !answer->last;
    if (answer->request->purpose == REQUEST_FOR_MAP) {
        shape_answered(core, answer->request, answer->last, answer->reply.hop, payload_of(answer));
        return;
    }
    if (answer->last && answer->group != &core->managers) {
        client_home_note_served(&core->home, answer->request->sent);
        core->refresh.to = (struct client_endpoint){answer->group->id, answer->reply.from};
    }
    /* A new session proves nothing yet: clients that end each other's sessions must back off. */
    if (answer->request->purpose != REQUEST_FOR_OPEN || answer->group->path.trouble != CLIENT_TROUBLE_SESSION)
        path_recover(&answer->group->path);
    if (answer->request->kind == WIRE_CALL_READ && core->shape.map.protocol != WIRE_PROTOCOL_CHAIN)
        path_set_spreads(&answer->group->path, answer->message->reply.spreads);
    if (session_is_current(answer->group, answer->request))
        answer->group->sessions[answer->request->session_index].seen = core->now;
    if (answer->last && answer->request->watch == NULL)
        hedge_note_answer(core, answer->group, answer->request);
    if (answer->reply.kind == PATH_OF_COPY)
        inquiry_withdraw_request(core, answer->request);
    if (answer->last && answer->request->spread)
        path_note_read(&answer->group->path);
    if (answer->last && !answer->request->spread && answer->reply.from == answer->group->path.target)
        group_move_watches(core, answer->group);
    if (answer->request->purpose == REQUEST_FOR_ASK) {
        ok_ask(core, answer);
        return;
    }
    core->wrong_groups = 0;
    if (answer->request->purpose == REQUEST_FOR_WATCH)
        watch_answered(core, answer->request, answer->reply.from, answer->message->payload);
    else if (answer->request->purpose == REQUEST_FOR_CALL)
        ok_call(core, answer);
    else if (answer->request->purpose == REQUEST_FOR_PAGE)
        ok_page(core, answer);
    else
        ok_open(core, answer);
}

/* --- refusals --------------------------------------------------------------------------------- */

/* Whether the leader is a manager whose address nobody gave. Numbers in a list that lacks some are not those of
 * the managers, so that a single one may seem to name itself. */
static bool is_outside(const struct answer *answer, wire_replica leader)
{
    wire_replica given = answer->group->path.replica_count;
    return answer->request->group == WIRE_GROUP_MANAGERS && leader != WIRE_NO_REPLICA &&
           (given == 1 || leader >= given);
}

/* The replica cannot answer this read, but others. So it keeps its turns. */
static bool is_for_leader(const struct answer *answer)
{
    return answer->last && answer->request->spread && answer->message->reply.is_for_leader;
}

/* A refused write leaves a partition that has lost its key. That partition may be stopping, and the next send there
 * could end in doubt. It may free the request. */
static void follow_table(struct client_core *core, const struct answer *answer)
{
    if (answer->request->purpose == REQUEST_FOR_CALL)
        shape_reroute(core, answer->request->call);
}

/* NOT_LEADER and IN_DOUBT: elsewhere, at once if the hint is news. */
static void on_elsewhere(struct client_core *core, const struct answer *answer)
{
    bool in_doubt = answer->reply.status == WIRE_STATUS_IN_DOUBT;
    if (is_for_leader(answer)) {
        answer->request->is_for_leader = true;
        request_enqueue(core, answer->request);
        return;
    }
    if (answer->last && answer->request->spread) {
        request_retry(core, answer->request, WIRE_NO_REPLICA, CLIENT_TROUBLE_NO_LEADER);
        return;
    }
    bool followed = path_follow(&answer->group->path, core->now, &answer->reply);
    core->counters.hints_ignored += !followed;
    core->counters.in_doubt += in_doubt;
    if (!answer->last) {
        core->counters.duplicates++;
        return;
    }
    if (followed)
        request_enqueue(core, answer->request);
    else
        request_retry(core, answer->request, path_repeated_hint(&answer->group->path, &answer->reply),
                      in_doubt                                   ? CLIENT_TROUBLE_IN_DOUBT
                      : is_outside(answer, answer->reply.leader) ? CLIENT_TROUBLE_NOT_GIVEN
                                                                 : CLIENT_TROUBLE_NO_LEADER);
    follow_table(core, answer);
}

static void on_overload(struct client_core *core, const struct answer *answer)
{
    bool full = answer->reply.status == WIRE_STATUS_FULL;
    if (!full && inquiry_note_busy(core, answer->group, answer->request, answer->message->reply.was_dropped)) {
        request_enqueue(core, answer->request);
        return;
    }
    core->counters.full += full;
    core->counters.busy += !full;
    request_hold(core, answer->request);
    if (!full)
        session_note_busy(core, answer->request);
    request_retry(core, answer->request, answer->reply.from, full ? CLIENT_TROUBLE_FULL : CLIENT_TROUBLE_BUSY);
    follow_table(core, answer);
}

/* The session has ended, by count, size or age. What was never in doubt may go on under a new one.
 */
static void on_gone(struct client_core *core, const struct answer *answer)
{
    struct request *request = answer->request;
    core->counters.gone++;
    if (session_is_current(answer->group, request)) /* else the next one is on its way already */
        path_retreat(&answer->group->path, core->now, request->epoch, answer->reply.from, CLIENT_TROUBLE_SESSION);
    request_hold(core, request);
    session_gone(core, answer->group, request->session_index, request->life);
    if (request_is_in_doubt(request)) {
        call_fail(core, request->call, CLIENT_REASON_SESSION_GONE);
        return;
    }
    session_unnumber(core, request);
    request_enqueue(core, request);
}

static void on_stale(struct client_core *core, const struct answer *answer)
{
    path_recover(&answer->group->path);
    call_fail(core, answer->request->call, CLIENT_REASON_STALE);
}

/* A group that is another one has no session for us: the writes that wait for one belong elsewhere. */
static void refuse_session(struct client_core *core, struct session *session)
{
    struct request *request;
    request_free(core, &session->opening);
    while ((request = TAILQ_FIRST(&session->waiting)) != NULL) {
        request_hold(core, request);
        route_wrong_group(core, request, false);
    }
}

static bool is_meant(const struct client_core *core, const struct answer *answer)
{
    return home_is_meant(core, answer->group->id, &answer->message->sender);
}

/* Another process has the replica's address. The other replicas may be right, so the request waits for no new map. */
static void on_stranger(struct client_core *core, const struct answer *answer)
{
    struct request *request = answer->request;
    request_retry(core, request, WIRE_NO_REPLICA, CLIENT_TROUBLE_WRONG_GROUP);
    shape_doubt(core);
    if (request->purpose == REQUEST_FOR_CALL)
        shape_reroute(core, request->call);
}

/* Whether that partition has refused the request for good. */
static bool has_moved(const struct client_core *core, const struct answer *answer)
{
    return is_meant(core, answer) && span_equal(payload_of(answer), WIRE_MOVED);
}

/* The key has left this partition, and its session table repeats a refusal from before the move. Sending the write
 * again would get the same refusal for ever. */
static bool stays_in_doubt(const struct client_core *core, const struct answer *answer)
{
    const struct request *request = answer->request;
    return request_is_in_doubt(request) && request->purpose == REQUEST_FOR_CALL && !has_moved(core, answer) &&
           request->group != route_group_of_key(core, request->call->key);
}

/* MALFORMED and WRONG_GROUP. */
static void on_misfit(struct client_core *core, const struct answer *answer)
{
    struct request *request = answer->request;
    bool wrong_group = answer->reply.status == WIRE_STATUS_WRONG_GROUP;
    if (!wrong_group && request->purpose == REQUEST_FOR_MAP && shape_ask_plainly(core, request))
        return;
    core->counters.wrong_group += wrong_group;
    core->counters.malformed += !wrong_group;
    if (wrong_group && answer->group != &core->managers && !is_meant(core, answer)) {
        on_stranger(core, answer);
        return;
    }
    if (wrong_group && request->purpose == REQUEST_FOR_OPEN) {
        refuse_session(core, &answer->group->sessions[request->session_index]);
        return;
    }
    if (request->watch != NULL && wrong_group && watch_ask_plainly(core, request))
        return;
    if (request->watch != NULL && wrong_group && has_moved(core, answer)) {
        watch_moved(core, request);
        return;
    }
    if (request->watch != NULL) {
        if (wrong_group && !core->fixed) /* the map is asked for again if that lasts */
            request_retry(core, answer->request, WIRE_NO_REPLICA, CLIENT_TROUBLE_WRONG_GROUP);
        else
            watch_fail(core, request->watch, wrong_group ? CLIENT_REASON_WRONG_GROUP : CLIENT_REASON_NO_WATCH);
        return;
    }
    if (request->call == NULL || (wrong_group && call_is_for_managers(request->call))) {
        /* Whoever knows neither OPEN nor MAP, or is no manager, is not who we look for. */
        request_retry(core, answer->request, WIRE_NO_REPLICA, CLIENT_TROUBLE_STRANGE);
        return;
    }
    if (!wrong_group && request->purpose == REQUEST_FOR_PAGE && scan_ask_plainly(core, request))
        return;
    bool is_new = wire_kv_is_new(buf_span(request->payload)) || request->call->reverse;
    request_hold(core, request);
    if (wrong_group && stays_in_doubt(core, answer))
        call_fail(core, request->call, CLIENT_REASON_MOVED);
    else if (wrong_group)
        route_wrong_group(core, request, has_moved(core, answer));
    else
        call_fail(core, request->call, is_new ? CLIENT_REASON_OLDER : CLIENT_REASON_REFUSED);
}

/* Such a refusal comes from the log. If a commit takes longer than a send's timeout, it is always late. */
static bool is_final(const struct client_core *core, const struct answer *answer)
{
    const struct request *request = answer->request;
    enum wire_status status = answer->reply.status;
    if (request->kind != WIRE_CALL_WRITE || !request_is_in_doubt(request) || request->state == REQUEST_HELD)
        return false;
    return status == WIRE_STATUS_GONE || (status == WIRE_STATUS_WRONG_GROUP && has_moved(core, answer));
}

/* May free the request. */
static void take_answer(struct client_core *core, const struct answer *answer)
{
    struct request *request = answer->request;
    enum wire_status status = answer->reply.status;
    bool elsewhere = status == WIRE_STATUS_NOT_LEADER || status == WIRE_STATUS_IN_DOUBT;
    bool of_session = status == WIRE_STATUS_GONE || status == WIRE_STATUS_STALE;
    if (status == WIRE_STATUS_GONE && request->kind == WIRE_CALL_CLOSE) {
        on_ok(core, answer); /* the session had ended before */
    } else if (status >= WIRE_STATUS_COUNT || (of_session && request->kind != WIRE_CALL_WRITE)) {
        core->counters.malformed++; /* the send will time out */
    } else if (status == WIRE_STATUS_OK) {
        on_ok(core, answer);
    } else if (elsewhere) {
        on_elsewhere(core, answer);
    } else if (!answer->last && !is_final(core, answer)) {
        core->counters.duplicates++;
    } else if (status == WIRE_STATUS_BUSY || status == WIRE_STATUS_FULL) {
        on_overload(core, answer);
    } else if (status == WIRE_STATUS_GONE) {
        on_gone(core, answer);
    } else if (status == WIRE_STATUS_STALE) {
        on_stale(core, answer);
    } else if (status == WIRE_STATUS_DENIED &&
               (request->call != NULL || request->watch != NULL || request->purpose == REQUEST_FOR_OPEN)) {
        denied_request(core, answer->group, request, payload_of(answer));
    } else {
        on_misfit(core, answer);
    }
}

/* A relay that refuses has lost its leader, or an older program has taken its place. Neither has judged the call. */
static struct path_reply read_reply(const struct client_core *core, const struct answer *answer, wire_replica hop,
                                    wire_replica leader)
{
    const struct wire_reply_body *body = &answer->message->reply;
    const struct path *path = &answer->group->path;
    const struct request *request = answer->request;
    uint64_t serial = request_tag_serial(body->tag);
    struct path_reply reply = {.hop = hop, .leader = leader, .ballot = body->ballot};
    reply.kind = body->tag == REQUEST_PING_TAG                     ? PATH_OF_PING
                 : request_tag_is_inquiry(body->tag)               ? PATH_OF_PING
                 : body->tag == REQUEST_LEADER_TAG                 ? PATH_OF_QUESTION
                 : request != NULL && serial > request->sends.last ? PATH_OF_COPY
                                                                   : PATH_OF_CALL;
    reply.status = (enum wire_status)body->status;
    reply.is_forwarded = body->is_forwarded;
    reply.from = reply.is_forwarded && path->state != PATH_SEEKING ? path->leader : hop;
    if (reply.is_forwarded || reply.status == WIRE_STATUS_WRONG_GROUP)
        return reply;
    reply.is_misplaced = core->fixed && answer->message->sender.replica != hop;
    reply.is_relay_refusal = request != NULL && serial == request->sends.forwarded && reply.status != WIRE_STATUS_OK;
    if (reply.is_relay_refusal)
        reply.status = WIRE_STATUS_NOT_LEADER;
    return reply;
}

void reply_receive(struct client_core *core, struct group *group, wire_replica hop, wire_replica leader,
                   const struct wire_message *message)
{
    uint64_t serial = request_tag_serial(message->reply.tag);
    struct request *request = request_find(core, message->reply.tag);
    struct answer answer = {.group = group, .request = request, .message = message};
    answer.reply = read_reply(core, &answer, hop, leader);
    if (group != &core->managers && leader != WIRE_NO_REPLICA && leader >= group->path.replica_count)
        shape_doubt(core); /* the group has grown */
    group_resend(core, group, path_hear(&group->path, core->now, &answer.reply));
    if (request_tag_is_inquiry(message->reply.tag))
        inquiry_hear(core, group, answer.reply.status, message);
    if (answer.reply.kind == PATH_OF_PING || answer.reply.kind == PATH_OF_QUESTION)
        return;
    bool is_only_send = request != NULL && request->sends.first == serial && request->sends.last == serial;
    if (answer.reply.status == WIRE_STATUS_OK && serial != 0) /* a CLOSE has none */
        path_note_result(&group->path, serial, is_only_send ? core->now - request->sent : WIRE_NEVER);
    if (request == NULL || request->group != group->id) {
        core->counters.duplicates++;
        return;
    }
    if (request->state == REQUEST_FLIGHT || request->state == REQUEST_AHEAD)
        sends_note_answer(&request->sends, serial, answer.reply.status);
    request->awaits_copy &= answer.reply.kind != PATH_OF_COPY;
    answer.last = request->state == REQUEST_FLIGHT && serial == request->sends.last;
    if (!order_take_reply(core, request, serial, answer.reply.status))
        take_answer(core, &answer);
}
