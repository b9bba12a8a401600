#include "client/net/ask.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/net/link.h"
#include "wire/base/figures.h"
#include "wire/base/version.h"
#include "wire/log/feature.h"
#include "wire/net/dial.h"

/* --- status ----------------------------------------------------------------------------------- */

static bool find(const struct client_status *status, const char *name, struct wire_figure *figure)
{
    return status != NULL && status->error == WIRE_OK &&
           wire_figure_find(wire_writer_span(&status->figures), name, figure);
}

bool status_has(const struct client_status *status, const char *name)
{
    return find(status, name, &(struct wire_figure){0});
}

uint64_t status_number(const struct client_status *status, const char *name, uint64_t otherwise)
{
    struct wire_figure figure;
    return find(status, name, &figure) && !figure.is_text ? figure.number : otherwise;
}

struct span status_text(const struct client_status *status, const char *name)
{
    struct wire_figure figure;
    return find(status, name, &figure) && figure.is_text ? figure.text : span_text("");
}

uint64_t status_applied(const struct client_status *status)
{
    return status_number(status, "applier.applied_slot", 0);
}

struct client_way_back client_ask_way_back(const struct client_node *managers, size_t count, int64_t timeout_ms)
{
#define X(name, features) name,
    static const char *const releases[] = {WIRE_RELEASES(X) NULL};
#undef X
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {0};
    struct client_way_back said = {0};
    client_status_of(managers, count, timeout_ms, answers);
    for (size_t i = 0; releases[i] != NULL && said.release == NULL; i++)
        for (size_t k = 0; k < count; k++)
            if (span_equal(status_text(&answers[k], "replica.compatible_with"), span_text(releases[i])))
                said.release = releases[i];
    for (size_t i = 0; i < count; i++) {
        said.answered += answers[i].error == WIRE_OK;
        said.alike += span_equal(status_text(&answers[i], "replica.version"), span_text(wire_version));
        wire_writer_free(&answers[i].figures);
    }
    return said;
}

bool status_leads(const struct client_status *status)
{
    return span_equal(status_text(status, "proposer.state"), span_text("leading"));
}

uint64_t client_status_cluster(const struct client_status *status)
{
    return status->error == WIRE_OK ? client_sender_cluster(&status->sender, wire_writer_span(&status->figures)) : 0;
}

bool client_status_is_of(const struct client_status *status, struct client_node node)
{
    return status->error == WIRE_OK && status->sender.role == WIRE_ROLE_API &&
           client_sender_judge(node, &status->sender, wire_writer_span(&status->figures)) == CLIENT_SENDER_MEANT;
}

/* One that is asked. */
struct asked {
    char address[WIRE_ADDRESS_TEXT_MAX]; /* where */
    struct client_link *link;            /* NULL: the process was out of sockets */
    bool fresh;                          /* the link was just opened: it is given time to connect */
    bool sent;                           /* in this round: the question has left */
    bool done;                           /* likewise: answered, or given up */
};

struct client_asker {
    struct asked *asked;  /* all of them */
    struct pollfd *polls; /* room for as many */
    size_t count;         /* how many */
    uint64_t tag;         /* of the last round's questions */
};

struct client_asker *client_asker_new(const char *const *addresses, size_t count)
{
    struct client_asker *self = wire_calloc(1, sizeof *self);
    self->asked = wire_calloc(count == 0 ? 1 : count, sizeof *self->asked);
    self->polls = wire_calloc(count == 0 ? 1 : count, sizeof *self->polls);
    self->count = count;
    self->tag = (uint64_t)client_clock();
    for (size_t i = 0; i < count; i++)
        snprintf(self->asked[i].address, sizeof self->asked[i].address, "%s", addresses[i]);
    return self;
}

void client_asker_free(struct client_asker **asker)
{
    struct client_asker *self = *asker;
    *asker = NULL;
    if (self == NULL)
        return;
    for (size_t i = 0; i < self->count; i++)
        client_link_close(&self->asked[i].link, 0);
    free(self->asked);
    free(self->polls);
    free(self);
}

void client_asker_want(struct client_asker *self, uint64_t bits)
{
    self->tag |= bits;
}

void client_asker_hang_up(struct client_asker *self, const char *address)
{
    for (size_t i = 0; i < self->count; i++) {
        if (strcmp(self->asked[i].address, address) == 0)
            client_link_close(&self->asked[i].link, 0);
    }
}

static void begin_round(struct client_asker *self, struct client_status *results)
{
    for (size_t i = 0; i < self->count; i++) {
        struct asked *asked = &self->asked[i];
        asked->fresh = asked->link == NULL && asked->address[0] != '\0';
        if (asked->fresh)
            asked->link = client_link_open(asked->address);
        asked->sent = false;
        asked->done = asked->link == NULL;
        results[i].error = WIRE_FAILED;
        results[i].refusal = NULL;
    }
}

/* A static text that follows a node's name; NULL if the link was not refused. */
static const char *refusal_text(const struct client_link *link)
{
    static const char *const texts[] = {[ZMTP_PEER_HAS_KEYS] = "requires a key",
                                        [ZMTP_PEER_IS_PLAIN] = "has no keys, and this program has one",
                                        [ZMTP_OTHER_CLUSTER] = "is of another cluster than this key",
                                        [ZMTP_UNLISTED] = "does not list this key"};
    return texts[client_link_refusal(link)];
}

static void take_status(struct asked *asked, uint64_t tag, struct client_status *result)
{
    struct wire_message message;
    while (client_link_next(asked->link, &message)) {
        if (message.type == WIRE_MESSAGE_STATUS && message.status.tag == tag) {
            wire_writer_clear(&result->figures);
            wire_write_raw(&result->figures, buf_span(message.payload));
            result->sender = message.sender;
            result->error = WIRE_OK;
            asked->done = true;
        }
        wire_message_clear(&message);
    }
}

/* Takes what came, and sends the question once the link is up. */
static void ask_status(struct asked *asked, uint64_t tag, struct client_status *result)
{
    const struct wire_message ask = {
        .type = WIRE_MESSAGE_STATUS_ASK, .sender.role = WIRE_ROLE_CLIENT, .status_ask.tag = tag};
    take_status(asked, tag, result);
    if (asked->sent && !client_link_is_up(asked->link))
        asked->done = true; /* it went away */
    if (!asked->sent && !asked->done)
        asked->sent = client_link_send(asked->link, &ask);
    if (!asked->sent && !asked->done && refusal_text(asked->link) != NULL) {
        /* A link forgets a refusal while it tries again, so the next round waits for a new one. */
        result->refusal = refusal_text(asked->link);
        asked->done = true;
        client_link_close(&asked->link, 0);
    }
}

static void wait_for_any(struct client_asker *self, wire_time until)
{
    nfds_t waiting = 0;
    for (size_t i = 0; i < self->count; i++) {
        if (!self->asked[i].done)
            self->polls[waiting++] = client_link_poll(self->asked[i].link);
    }
    wire_time left = until - client_clock();
    int ready = poll(self->polls, waiting, left <= 0 ? 0 : (int)(left / WIRE_MS) + 1);
    assert(ready >= 0 || errno == EINTR);
}

/* A question gets an answer within this after the process answers at all: one that cannot be
 * connected to need not be waited for longer, and one that could not be before not at all. */
#define CONNECT_TIME (500 * WIRE_MS)
#define CONNECT_LOOK (20 * WIRE_MS) /* meanwhile the number of its host may become known */

static void ask_at_once(struct client_asker *self, int64_t timeout_ms, struct client_status *results)
{
    wire_time start = client_clock();
    wire_time until = start + timeout_ms * WIRE_MS;
    wire_time connect_time = wire_keys_default() == NULL ? CONNECT_TIME : 2 * CONNECT_TIME; /* more round trips */
    wire_time connect_until = start + connect_time < until ? start + connect_time : until;
    begin_round(self, results);
    for (;;) {
        bool waiting = false;
        bool connecting = false;
        for (size_t i = 0; i < self->count; i++) {
            struct asked *asked = &self->asked[i];
            if (!asked->done)
                ask_status(asked, self->tag, &results[i]);
            waiting |= !asked->done && asked->sent;
            connecting |= !asked->done && !asked->sent && asked->fresh;
        }
        wire_time now = client_clock();
        bool connect = connecting && now < connect_until;
        if (now >= until || (!waiting && !connect))
            break;
        wait_for_any(self, connect ? now + CONNECT_LOOK : until);
    }
}

void client_asker_round(struct client_asker *self, int64_t timeout_ms, struct client_status *results)
{
    self->tag++;
    for (size_t first = 0; first < self->count; first += CLIENT_ASKED_AT_ONCE) {
        size_t left = self->count - first;
        struct client_asker part = {self->asked + first, self->polls, left < CLIENT_ASKED_AT_ONCE ? left : CLIENT_ASKED_AT_ONCE, self->tag};
        ask_at_once(&part, timeout_ms, results + first);
        for (size_t i = 0; i < part.count && part.count < self->count; i++)
            client_link_close(&part.asked[i].link, 0);
    }
}

void client_status_of(const struct client_node *nodes, size_t count, int64_t timeout_ms, struct client_status *results)
{
    const char **addresses = wire_calloc(count + 1, sizeof *addresses);
    for (size_t i = 0; i < count; i++)
        addresses[i] = nodes[i].address == NULL ? "" : nodes[i].address;
    client_status_many(addresses, count, timeout_ms, results);
    free(addresses);
    for (size_t i = 0; i < count; i++)
        results[i].error = client_status_is_of(&results[i], nodes[i]) ? WIRE_OK : WIRE_FAILED;
}

void client_status_many(const char *const *addresses, size_t count, int64_t timeout_ms,
                        struct client_status *results)
{
    struct client_asker *asker = client_asker_new(addresses, count);
    client_asker_round(asker, timeout_ms, results);
    client_asker_free(&asker);
}

static bool is_manager(const struct client_status *answer)
{
    return answer->error == WIRE_OK && answer->sender.group == WIRE_GROUP_MANAGERS &&
           answer->sender.role == WIRE_ROLE_API;
}

static void note_managers(struct client_managers *list, const struct client_status *answers, size_t count)
{
    const struct client_status *first = NULL;
    for (size_t i = 0; i < count; i++) {
        if (is_manager(&answers[i]) && first != NULL && answers[i].sender.cluster != first->sender.cluster)
            return;
        if (is_manager(&answers[i]))
            first = &answers[i];
    }
    for (size_t i = 0; i < count; i++) {
        if (is_manager(&answers[i]))
            client_managers_heard(list, (wire_replica)i, answers[i].sender.replica, 0);
    }
    for (size_t i = 0; i < count; i++) {
        if (is_manager(&answers[i]))
            client_managers_read_status(list, wire_writer_span(&answers[i].figures), -1);
    }
}

void client_find_managers(struct client_managers *list, int64_t timeout_ms)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX] = {NULL};
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {{0}};
    const size_t count = list->count;
    for (size_t i = 0; i < count; i++)
        addresses[i] = list->places[i].address;
    client_status_many(addresses, count, timeout_ms, answers);
    note_managers(list, answers, count);
    for (size_t i = 0; i < count; i++)
        wire_writer_free(&answers[i].figures);
}

bool client_who_is(const char *address, int64_t timeout_ms, struct wire_sender *found)
{
    struct client_status answer = {0};
    int file = wire_dial_connect(address, (int)timeout_ms);
    if (file < 0 && errno == ECONNREFUSED)
        return false;
    if (file >= 0)
        close(file);
    client_status_many(&address, 1, timeout_ms, &answer);
    wire_writer_free(&answer.figures);
    *found = answer.sender;
    return answer.error == WIRE_OK;
}

enum wire_error client_status(const char *address, int64_t timeout_ms, struct wire_writer *figures)
{
    struct client_status result = {.error = WIRE_FAILED};
    client_status_many(&address, 1, timeout_ms, &result);
    if (result.error == WIRE_OK)
        wire_write_raw(figures, wire_writer_span(&result.figures));
    wire_writer_free(&result.figures);
    return result.error;
}

/* --- orders ----------------------------------------------------------------------------------- */

/* True: the answer is there. */
static bool take_outcome(struct client_link *link, uint64_t tag, enum wire_admin_outcome *outcome)
{
    struct wire_message message;
    bool found = false;
    while (!found && client_link_next(link, &message)) {
        found = message.type == WIRE_MESSAGE_ADMIN_DONE && message.admin_done.tag == tag &&
                message.admin_done.outcome < WIRE_ADMIN_OUTCOME_COUNT;
        if (found)
            *outcome = (enum wire_admin_outcome)message.admin_done.outcome;
        wire_message_clear(&message);
    }
    return found;
}

enum wire_error client_give_order(const struct client_order *order, int64_t timeout_ms,
                                  enum wire_admin_outcome *outcome)
{
    struct client_link *link = client_link_open(order->address);
    wire_time until = client_clock() + timeout_ms * WIRE_MS;
    struct wire_message message = {.type = WIRE_MESSAGE_ADMIN};
    message.sender.role = WIRE_ROLE_CLIENT;
    message.sender.cluster = order->cluster;
    message.sender.group = order->group;
    message.admin.tag = (uint64_t)until;
    message.admin.action = (uint8_t)order->action;
    message.admin.replica = order->replica;
    bool sent = false, done = false;
    for (wire_time now = client_clock(); link != NULL && !done && now < until;
         now = client_clock()) {
        done = take_outcome(link, message.admin.tag, outcome);
        sent = sent || client_link_send(link, &message);
        struct pollfd news = client_link_poll(link);
        if (!done)
            poll(&news, 1, (int)((client_link_is_up(link) ? until - now : CONNECT_LOOK) / WIRE_MS) + 1);
    }
    client_link_close(&link, 0);
    return done ? WIRE_OK : WIRE_FAILED;
}
