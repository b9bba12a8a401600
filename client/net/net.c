#include "client/net/net.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/random.h>

#include "client/net/alarm.h"
#include "client/net/dones.h"
#include "client/net/key.h"
#include "client/net/link.h"
#include "wire/cli/say.h"

enum {
    DRAIN_MESSAGES = 64, /* taken from one link before the others have their turn */
    GOODBYE_MS = 50,     /* what the CLOSE of a session may take at the end */
    GROUP_BYTES = 128 + CLIENT_MANAGER_PLACES * WIRE_ADDRESS_TEXT_MAX, /* the addresses of one */
    LINE_BYTES = 2 * GROUP_BYTES + CLIENT_HOME_TEXT_BYTES + 128, /* a notice */
};
#define OPENING_TIME (100 * WIRE_MS)    /* a link that is not up by then counts as down */
#define NOTICE_AFTER (1 * WIRE_SECOND)  /* trouble shorter than that is not worth a line */
#define NOTICE_AGAIN (10 * WIRE_SECOND) /* a change of its kind sooner than that neither */

enum peer_state {
    PEER_OPENING, /* connecting for the first time: sends are held */
    PEER_UP,      /* sends go out */
    PEER_DOWN,    /* the link tries on; sends are refused */
};

/* What a link leads to. */
struct peer {
    struct client_source source;         /* first: the epoll set reports it */
    struct client_endpoint endpoint;     /* as the core names it */
    char address[WIRE_ADDRESS_TEXT_MAX]; /* as it was when the link was opened */
    struct client_link *link;            /* NULL, and DOWN: its address is outdated, it rests, or there was no epoll set */
    enum peer_state state;               /* see above */
    wire_time opened;                    /* when it was opened, or last went down */
    bool is_quiet;                       /* nothing was there when it was last looked at: its descriptor tells of what
                                          * comes */
    bool has_hung_up;                    /* of UP: poll says that the server closed the connection; sends are refused */
    bool is_wrong;                       /* of UP: another node than the endpoint's has answered */
    struct wire_message *held;           /* of OPENING: sends in order, owned */
    size_t held_count;                   /* how many */
    size_t held_room;                    /* room at held */
};

struct client_net {
    struct client_core *core;        /* who decides */
    struct client_out out;           /* what it wants done */
    struct peer **peers;             /* in no order; each owned */
    size_t peer_count;               /* how many */
    struct pollfd *polls;            /* a place for each peer, the eventfd and the watched descriptor */
    int eventfd;                     /* see client_net_wake_by; -1: there is none */
    bool is_woken;                   /* it is readable */
    struct client_dones dones;       /* ended calls that nobody took yet */
    int set;                         /* the epoll set of all sockets; -1: there is none yet */
    void *owner;                     /* of a caller's set: see client_source */
    struct client_alarm *alarm;      /* else the own set, with a clock; NULL until it is needed */
    bool is_looped;                  /* an event loop of the caller waits on the alarm */
    bool more;                       /* the last round of work left some for another one */
    struct client_net_config config; /* notice and watch; the rest is not kept */
    struct client_cache_mark mark;   /* of config.cache */
    enum client_trouble said;        /* what was said last; NONE: that all is well */
    wire_time said_at;               /* when */
    wire_time said_since;            /* since when, as it was said */
    bool has_said_part;              /* a notice has said that watches see one partition */
    const char *shortage;            /* see client_net_shortage */
    char refusal[WIRE_KEYS_PROBLEM_BYTES]; /* see client_net_refusal */
};

/* --- lifetime --------------------------------------------------------------------------------- */

struct client_net *client_net_new_in(const struct client_net_config *config, int set, void *owner)
{
    struct client_net *self = wire_calloc(1, sizeof *self);
    self->config = *config;
    self->config.core = (struct client_core_config){0};
    self->core = client_core_new(&config->core);
    self->polls = wire_alloc(2 * sizeof *self->polls);
    self->eventfd = -1;
    self->set = set;
    self->owner = owner;
    return self;
}

struct client_net *client_net_new(const struct client_net_config *config)
{
    struct client_net_config seeded = *config;
    ssize_t size = getrandom(&seeded.core.seed, sizeof seeded.core.seed, 0);
    assert(size == sizeof seeded.core.seed);
    return client_net_new_in(&seeded, -1, NULL);
}

static void drop_held(struct peer *peer)
{
    for (size_t i = 0; i < peer->held_count; i++)
        wire_message_clear(&peer->held[i]);
    free(peer->held);
    peer->held = NULL;
    peer->held_count = peer->held_room = 0;
}

static void peer_close(struct peer *peer, int linger_ms)
{
    drop_held(peer);
    client_link_close(&peer->link, linger_ms);
}

static void carry_out(struct client_net *self, wire_time now);

void client_net_leave(struct client_net *self)
{
    wire_time now = client_clock();
    client_core_close(self->core, now, &self->out);
    carry_out(self, now);
}

void client_net_destroy(struct client_net **self_p)
{
    if (*self_p != NULL)
        client_net_leave(*self_p);
    client_net_drop(self_p);
}

void client_net_drop(struct client_net **self_p)
{
    struct client_net *self = *self_p;
    *self_p = NULL;
    if (self == NULL)
        return;
    for (size_t i = 0; i < self->peer_count; i++) {
        peer_close(self->peers[i], GOODBYE_MS);
        free(self->peers[i]);
    }
    client_alarm_destroy(&self->alarm);
    client_dones_free(&self->dones);
    client_out_free(&self->out);
    client_core_destroy(&self->core);
    free(self->peers);
    free(self->polls);
    free(self);
}

const struct client_core *client_net_core(const struct client_net *self)
{
    return self->core;
}

const char *client_net_shortage(const struct client_net *self)
{
    return self->shortage;
}

const char *client_net_refusal(const struct client_net *self)
{
    return self->refusal;
}

/* --- peers ------------------------------------------------------------------------------------ */

/* Makes the own epoll set, unless there is a set. False: the process is out of descriptors. */
static bool make_set(struct client_net *self)
{
    if (self->set < 0 && (self->alarm = client_alarm_new()) != NULL)
        self->set = client_alarm_descriptor(self->alarm);
    return self->set >= 0;
}

static void peer_open(struct client_net *self, struct peer *peer, const char *address, wire_time now)
{
    snprintf(peer->address, sizeof peer->address, "%s", address);
    peer->link = make_set(self) ? client_link_open_in(address, self->config.keys, self->set, peer) : NULL;
    peer->state = peer->link == NULL ? PEER_DOWN : PEER_OPENING;
    peer->opened = now;
}

static struct peer *peer_add(struct client_net *self, struct client_endpoint endpoint)
{
    size_t count = self->peer_count + 1;
    self->peers = wire_realloc(self->peers, count * sizeof(struct peer *));
    self->polls = wire_realloc(self->polls, (count + 2) * sizeof *self->polls);
    self->peers[count - 1] = wire_alloc(sizeof(struct peer));
    *self->peers[count - 1] = (struct peer){.source.owner = self->owner, .endpoint = endpoint};
    return self->peers[self->peer_count++];
}

static void peer_refuse_held(struct client_net *self, struct peer *peer, wire_time now)
{
    for (size_t i = 0; i < peer->held_count; i++)
        client_core_unsent(self->core, now, peer->held[i].request.tag, &self->out);
    drop_held(peer);
}

/* The link to that endpoint, or NULL if the core has no address for it (any more). If the address has changed, sends
 * on the old link time out. Reporting them as lost would also put in doubt the writes that have not left yet. */
static struct peer *peer_find(struct client_net *self, struct client_endpoint endpoint,
                              wire_time now)
{
    const char *address = client_core_address(self->core, endpoint);
    struct peer *peer = NULL;
    for (size_t i = 0; i < self->peer_count && peer == NULL; i++) {
        struct peer *other = self->peers[i];
        if (other->endpoint.group == endpoint.group && other->endpoint.replica == endpoint.replica)
            peer = other;
    }
    if (address == NULL)
        return NULL;
    if (peer == NULL)
        peer = peer_add(self, endpoint);
    if (peer->link == NULL) {
        peer_open(self, peer, address, now);
    } else if (strcmp(peer->address, address) != 0) {
        peer_refuse_held(self, peer, now);
        peer_close(peer, 0);
        peer_open(self, peer, address, now);
    }
    return peer;
}

static void peer_hold(struct peer *peer, const struct wire_message *message)
{
    if (peer->held_count == peer->held_room) {
        peer->held_room = peer->held_room == 0 ? 4 : peer->held_room * 2;
        peer->held = wire_realloc(peer->held, peer->held_room * sizeof *peer->held);
    }
    peer->held[peer->held_count] = *message;
    peer->held[peer->held_count++].payload = buf_ref(message->payload);
}

static void peer_send(struct client_net *self, struct client_endpoint to,
                      const struct wire_message *message, wire_time now)
{
    struct peer *peer = peer_find(self, to, now);
    if (peer != NULL && peer->state == PEER_OPENING)
        peer_hold(peer, message);
    else if (peer == NULL || peer->state == PEER_DOWN || peer->has_hung_up || !client_link_write(peer->link, message))
        client_core_unsent(self->core, now, message->request.tag, &self->out);
}

static void peer_flush_held(struct client_net *self, struct peer *peer, wire_time now)
{
    for (size_t i = 0; i < peer->held_count; i++) {
        if (!client_link_write(peer->link, &peer->held[i]))
            client_core_unsent(self->core, now, peer->held[i].request.tag, &self->out);
    }
    drop_held(peer);
}

static enum zmtp_refusal refusal_of(const struct peer *peer)
{
    return peer->link == NULL ? ZMTP_NOT_REFUSED : client_link_refusal(peer->link);
}

static void explain_refusal(const struct client_net *self, const struct peer *peer, char line[WIRE_KEYS_PROBLEM_BYTES])
{
    const struct wire_keys *keys = self->config.keys != NULL ? self->config.keys : wire_keys_default();
    client_key_explain(refusal_of(peer), peer->address, keys, line);
}

static bool has_moved(const struct client_net *self, const struct peer *peer)
{
    const char *address = client_core_address(self->core, peer->endpoint);
    return address == NULL || strcmp(address, peer->address) != 0;
}

/* Returns true if the node that refuses the key may be another cluster's, at an address that is wrong for a while. */
static bool may_be_stranger(const struct client_net *self, const struct peer *peer)
{
    return refusal_of(peer) != ZMTP_UNLISTED && client_core_home(self->core)->served >= 0;
}

static bool counts_as_refusal(const struct client_net *self, const struct peer *peer, wire_time now)
{
    return refusal_of(peer) != ZMTP_NOT_REFUSED && !has_moved(self, peer) &&
           !client_core_is_former(self->core, peer->endpoint) &&
           (!may_be_stranger(self, peer) || now - peer->opened >= CLIENT_ASTRAY_AFTER);
}

/* A single node may refuse a key because its list is older; only a majority ends the calls. */
static void judge_refusal(struct client_net *self, const struct peer *peer, wire_time now)
{
    uint32_t group = peer->endpoint.group;
    size_t refusing = 0, members = 0;
    if (self->config.waits_for_key || !counts_as_refusal(self, peer, now))
        return;
    for (size_t i = 0; i < self->peer_count; i++)
        refusing += self->peers[i]->endpoint.group == group && counts_as_refusal(self, self->peers[i], now);
    for (struct client_endpoint one = {group, 0}; client_core_address(self->core, one) != NULL; one.replica++)
        members += !client_core_is_former(self->core, one);
    if (2 * refusing <= members)
        return;
    explain_refusal(self, peer, self->refusal);
    client_core_shut_out(self->core, now, group, may_be_stranger(self, peer), &self->out);
}

/* Takes note of what became of a link that has nothing more to receive. True: another round is due. */
static bool peer_look(struct client_net *self, struct peer *peer, wire_time now)
{
    if (peer->is_wrong && !client_core_awaits_write(self->core, peer->endpoint)) {
        peer->is_wrong = false;
        client_link_redial(peer->link);
    }
    bool up = client_link_is_up(peer->link);
    if (up && peer->state != PEER_UP) {
        peer->state = PEER_UP;
        peer->has_hung_up = peer->is_wrong = false;
        client_core_set_date(self->core, client_clock(), client_date());
        peer_flush_held(self, peer, now);
    } else if (!up && peer->state == PEER_UP) {
        peer->state = PEER_DOWN;
        peer->opened = now;
        /* What has not left yet is refused first, else it would count as lost. */
        carry_out(self, now);
        client_core_lost(self->core, now, peer->endpoint, &self->out);
        return true;
    } else if (!up && peer->state == PEER_OPENING &&
               (now - peer->opened >= OPENING_TIME || refusal_of(peer) != ZMTP_NOT_REFUSED)) {
        peer->state = PEER_DOWN;
        peer_refuse_held(self, peer, now);
    }
    if (refusal_of(peer) != ZMTP_NOT_REFUSED)
        judge_refusal(self, peer, now);
    if (client_link_is_starved(peer->link) && self->shortage == NULL)
        self->shortage = client_link_problem(peer->link);
    if (peer->state == PEER_DOWN && has_moved(self, peer))
        peer_close(peer, 0); /* it would call the former address for ever */
    return false;
}

/* True: there may be more. An answer that came before the connection broke still counts. */
static bool peer_receive(struct client_net *self, struct peer *peer, wire_time now)
{
    struct wire_message message;
    for (int i = 0; i < DRAIN_MESSAGES; i++) {
        peer->is_quiet = !client_link_next(peer->link, &message);
        if (peer->is_quiet)
            return false;
        client_core_receive(self->core, now, peer->endpoint, &message, &self->out);
        peer->is_wrong = client_core_is_wrong_node(self->core, peer->endpoint, &message);
        wire_message_clear(&message);
    }
    return true;
}

/* --- effects ---------------------------------------------------------------------------------- */

/* Refused sends make the core append to the list while it is carried out. */
static void carry_out(struct client_net *self, wire_time now)
{
    for (size_t i = 0; i < self->out.count; i++) {
        struct client_effect effect = self->out.effects[i];
        if (effect.kind == CLIENT_SEND) {
            peer_send(self, effect.to, &effect.message, now);
        } else {
            client_dones_add(&self->dones, &effect.done);
            self->out.effects[i].done.result = NULL;
        }
    }
    client_out_clear(&self->out);
}

/* Returns `now`. */
static wire_time sync_cache(struct client_net *self, wire_time now)
{
    if (self->config.cache != NULL)
        client_cache_sync(self->config.cache, &self->mark, self->core, now, &self->out);
    return now;
}

/* A caller may have read the clock before a call that has read it again. */
static wire_time newest_time(const struct client_net *self, wire_time now)
{
    return wire_time_max(now, client_core_now(self->core));
}

uint64_t client_net_submit(struct client_net *self, wire_time now, const struct client_call *call)
{
    return client_core_submit(self->core, sync_cache(self, newest_time(self, now)), call, &self->out);
}

uint64_t client_net_ask(struct client_net *self, const struct client_ask *ask)
{
    return client_core_ask(self->core, sync_cache(self, client_clock()), ask, &self->out);
}

static void peer_take_back(struct client_net *self, struct peer *peer, uint64_t call)
{
    size_t kept = 0;
    for (size_t i = 0; i < peer->held_count; i++) {
        if (client_core_take_back(self->core, call, &peer->held[i]))
            wire_message_clear(&peer->held[i]);
        else
            peer->held[kept++] = peer->held[i];
    }
    peer->held_count = kept;
}

/* The sends stay, because their calls may be cancelled next. Each cancellation looks at all effects that stay. */
static void keep_only_sends(struct client_net *self)
{
    struct client_out *out = &self->out;
    size_t kept = 0;
    for (size_t i = 0; i < out->count; i++) {
        if (out->effects[i].kind == CLIENT_DONE) {
            client_dones_add(&self->dones, &out->effects[i].done);
            out->effects[i].done.result = NULL;
        }
    }
    for (size_t i = 0; i < out->count; i++)
        if (out->effects[i].kind == CLIENT_SEND)
            out->effects[kept++] = out->effects[i];
    out->count = kept;
}

void client_net_cancel(struct client_net *self, uint64_t call)
{
    for (size_t i = 0; i < self->peer_count; i++)
        peer_take_back(self, self->peers[i], call);
    client_core_cancel(self->core, client_clock(), call, &self->out);
    keep_only_sends(self);
}

uint64_t client_net_watch(struct client_net *self, const struct client_watching *watching)
{
    return client_core_watch(self->core, sync_cache(self, client_clock()), watching, &self->out);
}

void client_net_resume(struct client_net *self, uint64_t watch)
{
    client_core_resume(self->core, client_clock(), watch, &self->out);
}

void client_net_sync(struct client_net *self, uint64_t watch)
{
    client_core_sync(self->core, client_clock(), watch, &self->out);
}

struct client_core *client_net_watches(struct client_net *self)
{
    return self->core;
}

void client_net_rest(struct client_net *self, bool stays_connected)
{
    sync_cache(self, client_clock());
    client_out_clear(&self->out);
    self->said = CLIENT_TROUBLE_NONE;
    for (size_t i = 0; i < self->peer_count; i++) {
        if (stays_connected && self->peers[i]->state == PEER_UP)
            continue;
        peer_close(self->peers[i], 0);
        self->peers[i]->state = PEER_DOWN;
    }
}

void client_net_settle(struct client_net *self, uint64_t cluster)
{
    if (self->config.cache == NULL)
        client_core_settle(self->core, cluster);
}

void client_net_hear_status(struct client_net *self, const struct client_heard *status)
{
    client_core_set_date(self->core, client_clock(), client_date());
    client_core_hear_status(self->core, client_clock(), status);
}

/* --- notices ---------------------------------------------------------------------------------- */

void client_say_notice(void *argument, const char *line)
{
    (void)argument;
    wire_say("%s", line);
}

static void name_group(const struct client_net *self, uint32_t group, char *text, size_t size)
{
    size_t used = group == WIRE_GROUP_MANAGERS
                      ? (size_t)snprintf(text, size, "the managers at ")
                      : (size_t)snprintf(text, size, "partition %" PRIu32 " at ", group);
    const char *address;
    for (wire_replica i = 0;
         (address = client_core_address(self->core, (struct client_endpoint){group, i})) != NULL;
         i++) {
        if (used < size)
            used += (size_t)snprintf(text + used, size - used, "%s%s", i == 0 ? "" : ",", address);
    }
}

/* A group without a leader waits for those of its replicas that do not run. */
static void name_missing(const struct client_net *self, uint32_t group, char *text, size_t size)
{
    size_t used = 0;
    text[0] = '\0';
    for (size_t i = 0; i < self->peer_count; i++) {
        const struct peer *peer = self->peers[i];
        if (peer->endpoint.group == group && peer->state == PEER_DOWN && !has_moved(self, peer) && used < size)
            used += (size_t)snprintf(text + used, size - used, "%s%s", used == 0 ? "; nothing answers at " : ",",
                                     peer->address);
    }
    if (used > 0 && used < size && group == WIRE_GROUP_MANAGERS)
        snprintf(text + used, size - used, "; a new cluster begins when each manager has been started once");
}

/* Why this machine cannot even try to connect to them. */
static void name_problems(const struct client_net *self, uint32_t group, char *text, size_t size)
{
    size_t used = 0;
    text[0] = '\0';
    for (size_t i = 0; i < self->peer_count; i++) {
        const struct peer *peer = self->peers[i];
        if (has_moved(self, peer) || (peer->link == NULL && self->set >= 0))
            continue;
        bool is_starved = peer->link == NULL || client_link_is_starved(peer->link);
        const char *problem = is_starved ? "no descriptors left" : client_link_problem(peer->link);
        if (peer->endpoint.group == group && peer->state == PEER_DOWN && problem != NULL && used < size)
            used += (size_t)snprintf(text + used, size - used, "; %s: %s", peer->address, problem);
    }
}

/* If a replica of the group refuses the key, that takes the place of the text. */
static void name_refusal(const struct client_net *self, uint32_t group, char *text, size_t size)
{
    char line[WIRE_KEYS_PROBLEM_BYTES];
    for (size_t i = 0; i < self->peer_count; i++) {
        if (self->peers[i]->endpoint.group == group && refusal_of(self->peers[i]) != ZMTP_NOT_REFUSED) {
            explain_refusal(self, self->peers[i], line);
            snprintf(text, size, "; %s", line);
            return;
        }
    }
}

static void say_trouble(struct client_net *self, const struct client_health *health, wire_time now)
{
    char group[GROUP_BYTES], missing[GROUP_BYTES];
    char line[LINE_BYTES];
    name_group(self, health->group, group, sizeof group);
    if (health->trouble == CLIENT_TROUBLE_NO_LEADER)
        name_missing(self, health->group, missing, sizeof missing);
    else
        name_problems(self, health->group, missing, sizeof missing);
    name_refusal(self, health->group, missing, sizeof missing);
    char both[CLIENT_HOME_TEXT_BYTES];
    client_home_explain(client_core_home(self->core), both);
    snprintf(line, sizeof line, "waiting for %s: %s%s", group,
             health->trouble == CLIENT_TROUBLE_OTHER_CLUSTER ? both : client_trouble_text(health->trouble), missing);
    self->config.notice(self->config.notice_argument, line);
    self->said_since = self->said == CLIENT_TROUBLE_NONE ? health->since : self->said_since;
    self->said = health->trouble;
    self->said_at = now;
}

static void say_well(struct client_net *self, wire_time now)
{
    char line[LINE_BYTES];
    int64_t ms = (now - self->said_since) / WIRE_MS;
    snprintf(line, sizeof line, "connected again after %" PRId64 ".%" PRId64 " s", ms / 1000,
             ms % 1000 / 100);
    self->config.notice(self->config.notice_argument, line);
    self->said = CLIENT_TROUBLE_NONE;
}

/* Says a change of how things stand, once. */
static void say_change(struct client_net *self, wire_time now)
{
    if (self->config.notice == NULL)
        return;
    if (!self->has_said_part && client_core_watches_part(self->core)) {
        self->has_said_part = true;
        self->config.notice(self->config.notice_argument,
                            "these servers are one partition of several, so a watch or mirror of a prefix "
                            "sees only their keys; give the managers' addresses to see all");
    }
    struct client_health health = client_core_health(self->core);
    if (health.trouble == CLIENT_TROUBLE_NONE) {
        /* With nothing under way nothing is known. */
        bool is_known = self->dones.count > 0 ? client_dones_last(&self->dones)->outcome == CLIENT_OK
                                              : client_core_watching(self->core) > 0;
        if (self->said != CLIENT_TROUBLE_NONE && is_known)
            say_well(self, now);
    } else if (self->said == CLIENT_TROUBLE_NONE
                   ? now - health.since >= NOTICE_AFTER
                   : health.trouble != self->said && now - self->said_at >= NOTICE_AGAIN) {
        say_trouble(self, &health, now);
    }
}

/* --- the loop --------------------------------------------------------------------------------- */

/* Whether to leave the peer out. */
static bool rests(const struct peer *peer)
{
    return peer->link == NULL || (peer->state == PEER_UP && peer->is_quiet);
}

void client_net_send(struct client_net *self, wire_time now)
{
    carry_out(self, newest_time(self, now));
    for (size_t i = 0; i < self->peer_count; i++) {
        if (self->peers[i]->link != NULL)
            client_link_flush(self->peers[i]->link);
    }
}

static void note_progress(struct client_net *self, wire_time now)
{
    for (size_t i = 0; i < self->peer_count; i++) {
        const struct peer *peer = self->peers[i];
        if (peer->link != NULL && client_link_is_moving(peer->link))
            client_core_note_progress(self->core, now, peer->endpoint, &self->out);
    }
}

/* A busy program may come to a timeout before it has come to the answer. Returns true if another round is due. */
static bool read_backlog(struct client_net *self, wire_time now)
{
    bool more = false;
    for (size_t i = 0; i < self->peer_count; i++) {
        struct peer *peer = self->peers[i];
        if (peer->link == NULL || peer->state != PEER_UP)
            continue;
        bool has_more = true;
        for (int taken = 0; has_more && taken <= CLIENT_CALLS_MAX; taken += DRAIN_MESSAGES)
            has_more = peer_receive(self, peer, now);
        more |= has_more || peer_look(self, peer, now);
    }
    return more;
}

/* One round over everything that may have changed. True if something did and another round is due.
 */
static bool work(struct client_net *self, wire_time now)
{
    bool more = false;
    sync_cache(self, now);
    for (size_t i = 0; i < self->peer_count; i++) {
        if (!rests(self->peers[i]))
            more |= peer_receive(self, self->peers[i], now) || peer_look(self, self->peers[i], now);
    }
    sync_cache(self, now);
    if (client_core_deadline(self->core) <= now) {
        more |= read_backlog(self, now);
        carry_out(self, now); /* a send that no link takes must not time out: it would be in doubt */
        note_progress(self, now);
        client_core_wake(self->core, now, &self->out);
    }
    client_net_send(self, now);
    say_change(self, now);
    return more;
}

void client_net_rouse(struct client_source *source)
{
    ((struct peer *)source)->is_quiet = false;
}

void client_net_work(struct client_net *self, wire_time now)
{
    while (work(self, newest_time(self, now)))
        continue;
}

wire_time client_net_deadline(const struct client_net *self)
{
    wire_time deadline = client_core_deadline(self->core);
    for (size_t i = 0; i < self->peer_count; i++) {
        const struct peer *peer = self->peers[i];
        if (peer->link != NULL)
            deadline = wire_time_min(deadline, client_link_deadline(peer->link));
        if (peer->state == PEER_OPENING)
            deadline = wire_time_min(deadline, peer->opened + OPENING_TIME);
    }
    return deadline;
}

/* Milliseconds from now to then, rounded up; -1: for ever. */
static int poll_time(wire_time now, wire_time then)
{
    if (then == WIRE_NEVER)
        return -1;
    if (then <= now)
        return 0;
    wire_time ms = (then - now + WIRE_MS - 1) / WIRE_MS;
    return ms > INT32_MAX ? INT32_MAX : (int)ms;
}

static struct pollfd poll_of(const struct peer *peer)
{
    return peer->link == NULL ? (struct pollfd){.fd = -1} : client_link_poll(peer->link);
}

/* Sleeps until something happens, for at most so long, and notes to which links. It notes all closed
 * connections before anything is sent, since a write into one would be in doubt. False: the watched
 * descriptor hung up. Peers without a socket are left out: poll takes no more entries than the
 * process may have descriptors. */
static bool sleep_for(struct client_net *self, int timeout_ms)
{
    nfds_t count = 0;
    for (size_t i = 0; i < self->peer_count; i++) {
        self->polls[count] = poll_of(self->peers[i]);
        self->polls[count].events |= POLLRDHUP;
        count += self->polls[count].fd >= 0;
    }
    if (self->eventfd >= 0)
        self->polls[count++] = (struct pollfd){.fd = self->eventfd, .events = POLLIN};
    self->polls[count] = (struct pollfd){.fd = self->config.watched};
    int ready = poll(self->polls, count + self->config.watch, timeout_ms);
    assert(ready >= 0 || errno == EINTR || errno == ENOMEM);
    count = 0;
    for (size_t i = 0; i < self->peer_count; i++) {
        struct peer *peer = self->peers[i];
        if (poll_of(peer).fd < 0)
            continue;
        short events = self->polls[count++].revents;
        peer->is_quiet &= events == 0 && ready >= 0;
        peer->has_hung_up |= ready > 0 && (events & (POLLRDHUP | POLLHUP | POLLERR)) != 0;
    }
    self->is_woken = self->eventfd >= 0 && self->polls[count++].revents != 0;
    return self->polls[count].revents == 0;
}

bool client_net_wake_by(struct client_net *self, int eventfd)
{
    if (!make_set(self))
        return false;
    client_alarm_add(self->alarm, self->eventfd = eventfd);
    return true;
}

bool client_net_take(struct client_net *self, struct client_done *done)
{
    return client_dones_take(&self->dones, done);
}

enum client_net_event client_net_wait(struct client_net *self, wire_time until,
                                      struct client_done *done)
{
    sleep_for(self, 0); /* a result that is there goes before a hang-up */
    for (;;) {
        wire_time now = client_clock();
        self->more = work(self, now);
        if (client_net_take(self, done))
            return CLIENT_NET_DONE;
        if (self->is_woken && eventfd_read(self->eventfd, &(eventfd_t){0}) == 0)
            return CLIENT_NET_WOKEN;
        if (now >= until)
            return CLIENT_NET_LATE;
        if (!self->more && !sleep_for(self, poll_time(now, wire_time_min(until, client_net_deadline(self)))))
            return CLIENT_NET_HUNG;
    }
}

/* --- an event loop of the caller -------------------------------------------------------------- */

int client_net_descriptor(struct client_net *self)
{
    self->is_looped = make_set(self);
    return self->set;
}

void client_net_arm(struct client_net *self, wire_time own)
{
    if (!self->is_looped)
        return;
    bool due = self->more || self->out.count > 0 || self->dones.count > 0;
    client_alarm_set(self->alarm, due ? 0 : wire_time_min(own, client_net_deadline(self)));
}
