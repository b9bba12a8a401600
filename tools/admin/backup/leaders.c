#include "tools/admin/backup/leaders.h"

#include <stdlib.h>

#include "client/net/link.h"
#include "tools/admin/admin.h"
#include "tools/admin/retry.h"
#include "wire/cli/say.h"

#define PATIENCE (10 * WIRE_SECOND)   /* for all answers; allows for an election */
#define ANSWER_TIME (WIRE_SECOND / 2) /* then another replica is asked */
#define PAUSE (20 * WIRE_MS)          /* after a refusal */

enum { LOOK_MS = 2 }; /* between two looks at the links */

/* The search for one partition's leader. */
struct leader {
    wire_replica replica;     /* the presumed leader */
    struct client_link *link; /* to that replica; NULL: not open */
    bool is_left_out;         /* the partition gets no calls */
    bool answered;            /* the partition has answered the current call */
    bool sent;                /* that replica was sent the current call */
    wire_time since;          /* when the call was sent, or that replica was chosen */
    wire_time not_before;     /* earliest time to send the call */
};

struct leaders {
    const struct wire_map *map;                      /* the servers' addresses */
    uint32_t count;                                  /* partitions */
    wire_time begun;                                 /* when the current call began */
    uint64_t tag;                                    /* of the current call */
    struct leader leaders[WIRE_PARTITION_COUNT_MAX]; /* by partition */
};

struct leaders *leaders_new(const struct wire_map *map)
{
    struct leaders *self = wire_calloc(1, sizeof *self);
    self->map = map;
    self->count = wire_map_partition_count(map);
    self->tag = (uint64_t)client_clock();
    return self;
}

void leaders_leave_out(struct leaders *self, uint32_t partition)
{
    self->leaders[partition].is_left_out = true;
}

void leaders_free(struct leaders **leaders)
{
    struct leaders *self = *leaders;
    *leaders = NULL;
    for (uint32_t i = 0; self != NULL && i < self->count; i++)
        client_link_close(&self->leaders[i].link, 0);
    free(self);
}

static void turn_to(struct leader *leader, wire_replica replica, wire_time not_before)
{
    if (replica != leader->replica)
        client_link_close(&leader->link, 0);
    leader->replica = replica;
    leader->sent = false;
    leader->since = client_clock();
    leader->not_before = not_before;
}

static void send_call(struct leaders *self, uint32_t partition, struct wire_request_body request)
{
    struct leader *leader = &self->leaders[partition];
    struct wire_message m = {
        .type = WIRE_MESSAGE_REQUEST,
        .sender = {.role = WIRE_ROLE_CLIENT, .cluster = self->map->cluster, .group = partition},
        .request = request,
        .payload = buf_copy(span_of(NULL, 0))};
    if (client_link_send(leader->link, &m)) {
        leader->sent = true;
        leader->since = client_clock();
    }
    wire_message_clear(&m);
}

/* If the partition refuses the call for good, says why and returns false. */
static bool take_reply(struct leaders *self, uint32_t partition,
                       const struct wire_reply_body *reply, uint64_t *number)
{
    struct leader *leader = &self->leaders[partition];
    wire_time now = client_clock();
    wire_replica next = (wire_replica)((leader->replica + 1) % self->map->server_rf);
    if (reply->status == WIRE_STATUS_OK) {
        leader->answered = true;
        *number = reply->session;
    } else if (reply->status == WIRE_STATUS_NOT_LEADER) {
        bool hinted = reply->leader < self->map->server_rf && reply->leader != leader->replica;
        turn_to(leader, hinted ? reply->leader : next, now + PAUSE);
    } else if (reply->status == WIRE_STATUS_DENIED) {
        wire_say("%s", wire_admin_outcome_text(WIRE_ADMIN_DENIED));
        return false;
    } else if (reply->status == WIRE_STATUS_WRONG_GROUP ||
               (reply->status == WIRE_STATUS_MALFORMED && now - self->begun >= ADMIN_QUEST_TIME)) {
        wire_say("partition %u: a replica is down, or of a version that knows no backups: start "
                 "all of its replicas with this version",
                 partition);
        return false;
    } else {
        turn_to(leader, leader->replica, now + PAUSE);
    }
    return true;
}

/* Takes a partition's replies, and sends the call when it is due. Returns false as take_reply
 * does. */
static bool look(struct leaders *self, uint32_t partition, const struct wire_request_body *request,
                 uint64_t *number)
{
    struct leader *leader = &self->leaders[partition];
    struct wire_message m;
    bool knows = true;
    if (leader->link == NULL)
        leader->link = client_link_open(
            self->map->servers[partition * self->map->server_rf + leader->replica].address);
    if (leader->link == NULL)
        return true; /* out of sockets: try again later */
    while (!leader->answered && knows && leader->link != NULL &&
           client_link_next(leader->link, &m)) {
        if (m.type == WIRE_MESSAGE_REPLY && m.reply.tag == request->tag)
            knows = take_reply(self, partition, &m.reply, number);
        wire_message_clear(&m);
    }
    wire_time now = client_clock();
    if (leader->answered || !knows || leader->link == NULL)
        return knows;
    if (client_link_is_up(leader->link) && !leader->sent && now >= leader->not_before)
        send_call(self, partition, *request);
    else if (now - leader->since > ANSWER_TIME)
        turn_to(leader, (wire_replica)((leader->replica + 1) % self->map->server_rf), now);
    return true;
}

bool leaders_ask(struct leaders *self, enum wire_call_kind kind, uint64_t id, uint64_t *numbers)
{
    struct retry retry = {.pause_ms = LOOK_MS, .deadline = client_clock() + PATIENCE};
    uint32_t silent; /* the last partition without an answer; self->count: none */
    self->tag++;
    self->begun = client_clock();
    for (uint32_t i = 0; i < self->count; i++) {
        self->leaders[i].answered = self->leaders[i].is_left_out;
        turn_to(&self->leaders[i], self->leaders[i].replica, 0);
    }
    do {
        silent = self->count;
        for (uint32_t i = 0; i < self->count; i++) {
            const struct wire_request_body request = {
                .tag = self->tag, .kind = (uint8_t)kind, .session = id, .number = numbers[i]};
            if (!self->leaders[i].answered && !look(self, i, &request, &numbers[i]))
                return false;
            silent = self->leaders[i].answered ? silent : i;
        }
    } while (silent < self->count && retry_wait(&retry));
    if (silent < self->count)
        wire_say("partition %u has no leader that answers: is a majority of its replicas up?",
                 silent);
    return silent == self->count;
}
