#include "tools/admin/leaders.h"

#include <poll.h>
#include <stdlib.h>

#include "client/link.h"
#include "smr/quest.h"
#include "wire/say.h"

#define PATIENCE (10 * WIRE_SECOND)   /* for all answers: a new leader may have to be elected */
#define ANSWER_TIME (WIRE_SECOND / 2) /* then another replica is asked */
#define PAUSE (20 * WIRE_MS)          /* after a refusal */

/* A leader asks all replicas what they know, and relies on the answer for so long, also if one of
 * them was replaced by a newer program since. */
#define QUEST_TIME (3 * SMR_QUEST_PATIENCE)

enum { LOOK_MS = 2 }; /* between two looks at the links */

/* A partition, and which of its replicas is asked. */
struct leader {
    wire_replica replica;     /* the one that is taken for the leader */
    struct client_link *link; /* to it; NULL: not open */
    bool is_left_out;         /* it is not asked */
    bool answered;            /* this call is */
    bool sent;                /* to this replica */
    wire_time since;          /* it was sent then, or the link opened */
    wire_time not_before;     /* it is sent then */
};

struct leaders {
    const struct wire_map *map;                      /* where they are */
    uint32_t count;                                  /* partitions */
    wire_time begun;                                 /* the last call was */
    bool is_denied;                                  /* the key may make no backups */
    uint64_t tag;                                    /* of the last call */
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

/* False: the service does not know the call. */
static bool take_reply(struct leaders *self, struct leader *leader,
                       const struct wire_reply_body *reply, uint64_t *number)
{
    wire_time now = client_clock();
    wire_replica next = (wire_replica)((leader->replica + 1) % self->map->server_rf);
    if (reply->status == WIRE_STATUS_OK) {
        leader->answered = true;
        *number = reply->session;
    } else if (reply->status == WIRE_STATUS_NOT_LEADER) {
        bool hinted = reply->leader < self->map->server_rf && reply->leader != leader->replica;
        turn_to(leader, hinted ? reply->leader : next, now + PAUSE);
    } else if (reply->status == WIRE_STATUS_DENIED) {
        self->is_denied = true;
        return false;
    } else if (reply->status == WIRE_STATUS_WRONG_GROUP ||
               (reply->status == WIRE_STATUS_MALFORMED && now - self->begun >= QUEST_TIME)) {
        return false;
    } else {
        turn_to(leader, leader->replica, now + PAUSE);
    }
    return true;
}

/* One look at one partition. False: the call is refused there. */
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
        return true; /* out of sockets: perhaps some are free later */
    while (!leader->answered && knows && leader->link != NULL &&
           client_link_next(leader->link, &m)) {
        if (m.type == WIRE_MESSAGE_REPLY && m.reply.tag == request->tag)
            knows = take_reply(self, leader, &m.reply, number);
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

static void begin(struct leaders *self)
{
    self->tag++;
    self->begun = client_clock();
    for (uint32_t i = 0; i < self->count; i++) {
        struct leader *leader = &self->leaders[i];
        leader->answered = leader->is_left_out;
        leader->sent = false;
        leader->since = client_clock();
        leader->not_before = 0;
    }
}

static void say_refusal(const struct leaders *self, uint32_t partition)
{
    if (self->is_denied)
        wire_say("%s", wire_admin_outcome_text(WIRE_ADMIN_DENIED));
    else
        wire_say("partition %u: a replica is down, or of a version that knows no backups: start "
                 "all of its "
                 "replicas with this version",
                 partition);
}

bool leaders_ask(struct leaders *self, enum wire_call_kind kind, uint64_t id, uint64_t *numbers)
{
    wire_time until = client_clock() + PATIENCE;
    uint64_t said[WIRE_PARTITION_COUNT_MAX];
    uint32_t open = self->count, silent = 0;
    memcpy(said, numbers, self->count * sizeof *said);
    begin(self);
    while (open > 0 && client_clock() < until) {
        open = 0;
        for (uint32_t i = 0; i < self->count; i++) {
            struct wire_request_body request = {
                .tag = self->tag, .kind = (uint8_t)kind, .session = id, .number = said[i]};
            if (!self->leaders[i].answered && !look(self, i, &request, &numbers[i])) {
                say_refusal(self, i);
                return false;
            }
            open += !self->leaders[i].answered;
            silent = self->leaders[i].answered ? silent : i;
        }
        if (open > 0)
            poll(NULL, 0, LOOK_MS);
    }
    if (open > 0)
        wire_say("partition %u has no leader that answers: is a majority of its replicas up?",
                 silent);
    return open == 0;
}
