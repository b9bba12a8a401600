#include "actors/runtime/actor.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "actors/runtime/actor_private.h"
#include "actors/os/clock.h"
#include "actors/os/crash.h"
#include "actors/os/process.h"
#include "actors/os/selector.h"
#include "actors/net/socket.h"
#include "smr/config.h"

struct actor *actor_new(const struct actor_config *config)
{
    assert(config->replica_count >= 1 && config->replica_count <= WIRE_REPLICA_COUNT_MAX);
    assert(config->self.replica < config->replica_count || config->reach.is_elastic);
    struct actor *self = wire_calloc(1, sizeof *self);
    self->role = config->role;
    self->self = config->self;
    self->seats = config->replica_count;
    self->replica_count = config->reach.is_elastic ? WIRE_REPLICA_COUNT_MAX : config->replica_count;
    self->reach = config->reach;
    self->peer_sockets = config->peer_sockets;
    self->link_patience = config->link_patience;
    self->asks_peers = config->asks_peers;
    self->seat = config->seat;
    self->links_due = config->reach.identity.size > 0 ? 0 : WIRE_NEVER;
    self->lines_due = WIRE_NEVER;
    self->round_began = WIRE_NEVER;
    self->company = config->company;
    self->log = config->log;
    self->log_figures = config->log_figures;
    self->log_figures_self = config->log_figures_self;
    return self;
}

void actor_destroy(struct actor **actor)
{
    struct actor *self = *actor;
    *actor = NULL;
    if (self == NULL)
        return;
    actor_drop_packed(self);
    actor_free_clones(self);
    for (size_t i = 0; i < self->socket_count; i++) {
        frames_inbox_free(&self->sockets[i].inbox);
        if (actor_socket_is_zmq(&self->sockets[i]))
            zmq_close(self->sockets[i].handle);
        else if (self->sockets[i].channel != NULL)
            self->sockets[i].channel->close(self->sockets[i].handle);
    }
    for (int to = 0; to < WIRE_ROLE_COUNT; to++)
        for (wire_replica r = 0; r < WIRE_REPLICA_COUNT_MAX; r++) {
            link_free(&self->routes[to][r].link);
            unsent_free(&self->routes[to][r].unsent);
        }
    if (self->outlet.ops != NULL)
        self->outlet.ops->destroy(self->outlet.self);
    self->role.ops->destroy(self->role.self);
    smr_out_free(&self->out);
    smr_out_free(&self->held);
    wire_writer_free(&self->scratch);
    free(self);
}

const char *actor_name(const struct actor *self)
{
    return self->role.ops->name;
}

size_t actor_socket_count(const struct actor *self)
{
    return self->socket_count;
}

static int descriptor_of(const struct actor *self, const struct actor_socket *socket)
{
    if (socket->sibling != NULL)
        return SELECTOR_NONE;
    if (socket->link == ACTOR_LINK_GROUPS)
        return self->outlet.ops->descriptor(self->outlet.self);
    return socket->channel != NULL ? socket->channel->descriptor(socket->handle) : socket_descriptor(socket->handle);
}

void actor_poll_items(const struct actor *self, struct pollfd *items)
{
    for (size_t i = 0; i < self->socket_count; i++)
        items[i] = (struct pollfd){.fd = descriptor_of(self, &self->sockets[i]), .events = POLLIN};
}

/* --- carrying out ----------------------------------------------------------------------------- */

/* Moves the message: the effect owns nothing afterwards. */
static void hold(struct actor *self, struct smr_effect *effect)
{
    struct wire_message *held = smr_out_send(&self->held, SMR_SEND_DURABLE, &effect->message.sender,
                                             effect->message.type, effect->to, effect->to_replica);
    *held = effect->message;
    effect->message.payload = NULL;
}

static bool is_wanted_loss(enum wire_loss why)
{
    return why == WIRE_LOSS_ORDER || why == WIRE_LOSS_ENDING || why == WIRE_LOSS_PREFERRED || why == WIRE_LOSS_ELECTORATE;
}

/* Election results are for people too: one line when it begins to lead and one when that is over.
 */
static void say_leadership(struct actor *self, const struct wire_message *message)
{
    struct wire_ballot ballot = message->leadership.ballot;
    bool leads = message->leadership.leading;
    enum wire_loss why = (enum wire_loss)message->leadership.why;
    if (leads == self->leads && (!leads || ballot_equal(ballot, self->leads_with)))
        return;
    char group[16] = "m";
    if (message->sender.group != WIRE_GROUP_MANAGERS)
        snprintf(group, sizeof group, "s%" PRIu32, message->sender.group);
    if (leads)
        wire_say("elected: group %s replica %u ballot %" PRIu64 ".%u", group,
                 message->sender.replica, ballot.round, ballot.replica);
    else
        (is_wanted_loss(why) ? wire_say : wire_warn)("stepped down: group %s replica %u ballot %" PRIu64 ".%u: %s",
                                                     group, message->sender.replica, self->leads_with.round,
                                                     self->leads_with.replica, wire_loss_text(why));
    self->leads = leads;
    self->leads_with = ballot;
}

/* A disk that may not vote yet is shown to the peers again and again: who has not answered is for people
 * to know, once the usual moment for starting them all has passed. */
static void say_birth(struct actor *self, wire_replica peer, const struct wire_message *message)
{
    wire_time now = clock_now();
    if (message->birth.admitted)
        return;
    if (self->birth_asked == 0)
        self->birth_asked = now;
    if (now - self->birth_asked < ACTOR_BIRTH_PATIENCE || (self->birth_said >> peer & 1) != 0)
        return;
    self->birth_said |= 1u << peer;
    if (message->sender.birth.generation > 1 || self->standing == WIRE_STANDING_ASKING)
        wire_warn("recovering: waiting for replica %u to report the votes that it knows of; it must be up and "
                  "able to vote",
                  peer);
    else
        wire_warn("waiting for manager %u to register this replica's new disk; start that manager "
                  "if it is down",
                  peer);
}

/* A replica without its old disk votes only once its peers have told it enough. */
static void say_standing(struct actor *self, const struct wire_message *message)
{
    enum wire_standing standing = (enum wire_standing)message->heard.standing;
    if (standing == self->standing)
        return;
    if (self->self.group == WIRE_GROUP_MANAGERS && self->self.replica >= self->seats)
        wire_say("learner: %s", standing == WIRE_STANDING_VOTES    ? "ready to become a voter"
                                : standing == WIRE_STANDING_ASKING ? "this manager joins the group"
                                                                   : "fetching the managers' state");
    else if (standing == WIRE_STANDING_ASKING)
        wire_warn("recovering: this replica lost its disk; it asks its peers which votes it may have cast, and "
                  "does not vote before %u of %u have answered",
                  self->seats / 2u + 1, self->seats - (self->self.replica < self->seats));
    else if (standing == WIRE_STANDING_CATCHING_UP)
        wire_say("recovering: bound to ballot %" PRIu64 ".%u; it votes once it has fetched all chosen slots "
                 "up to %" PRIu64 " and old leases have expired",
                 message->heard.promised.round, message->heard.promised.replica,
                 message->heard.wanted);
    else if (standing == WIRE_STANDING_VOTES && self->standing != WIRE_STANDING_FIRST)
        wire_say("votes again: it knows every vote that its lost disk may have cast");
    self->standing = standing;
}

static void carry_out_send(struct actor *self, struct smr_effect *effect)
{
    struct wire_message *message = &effect->message;
    if (message->type == WIRE_MESSAGE_LEADERSHIP && effect->to == WIRE_ROLE_API) /* which passes it on */
        say_leadership(self, message);
    if (message->type == WIRE_MESSAGE_BIRTH)
        say_birth(self, effect->to_replica, message);
    if (message->type == WIRE_MESSAGE_HEARD)
        say_standing(self, message);
    if (message->type == WIRE_MESSAGE_STATUS && effect->to == WIRE_ROLE_CLIENT)
        actor_extend_status(self, message);
    actor_send(self, effect->to, effect->to_replica, message);
}

static void mark_dirty(struct actor *self)
{
    if (!self->dirty)
        self->dirty_since = clock_now();
    self->dirty = true;
}

void actor_say(const struct smr_effect *effect)
{
    const struct buf *line = effect->say.line;
    if (effect->say.fleeting)
        wire_say_fleeting("%.*s", (int)line->size, (const char *)line->data);
    else if (effect->say.warning)
        wire_warn("%.*s", (int)line->size, (const char *)line->data);
    else
        wire_say("%.*s", (int)line->size, (const char *)line->data);
}

static void carry_out_one(struct actor *self, struct smr_effect *effect)
{
    switch (effect->kind) {
    case SMR_SEND_DURABLE:
        /* Puts of earlier steps count too: what is held must not be overtaken by the disk's answer
         * to something older. */
        if (self->dirty)
            hold(self, effect);
        else
            carry_out_send(self, effect);
        break;
    case SMR_SEND:
        carry_out_send(self, effect);
        break;
    case SMR_SEND_LAZY:
        actor_send_lazy(self, effect->to, &effect->message);
        break;
    case SMR_PUT_SLOT:
        assert(self->log.ops != NULL);
        self->log.ops->put_slot(self->log.self, &effect->entry);
        mark_dirty(self);
        self->dirty_bytes += effect->entry.batch->size;
        break;
    case SMR_CUT:
        assert(self->log.ops != NULL);
        self->log.ops->cut(self->log.self, effect->upto);
        mark_dirty(self);
        break;
    case SMR_DROP:
        assert(self->log.ops != NULL);
        self->log.ops->drop(self->log.self, effect->upto);
        mark_dirty(self);
        break;
    case SMR_SAY:
        actor_say(effect);
        break;
    case SMR_PUT_STATE:
        assert(self->log.ops != NULL);
        self->log.ops->put_state(self->log.self, &effect->state);
        mark_dirty(self);
        break;
    }
}

/* No other thread may serve meanwhile, so the process hands nothing over. */
static void start_again(const struct actor *self)
{
    wire_warn("%s: %s; it starts again", self->role.ops->name, self->out.fatal_text);
    if (self->out.fatal != WIRE_AGAIN && self->log.ops->retire != NULL)
        self->log.ops->retire(self->log.self, self->out.fatal);
    process_exec();
}

static void carry_out(struct actor *self)
{
    enum wire_error fatal = self->out.fatal;
    if (fatal == WIRE_AGAIN || fatal == WIRE_OUTDATED || fatal == WIRE_DIVERGED || fatal == WIRE_OVERRULED)
        start_again(self);
    if (self->out.fatal != WIRE_OK)
        wire_say_die(process_exit_of(self->out.fatal), "%s: %s", self->role.ops->name,
                     self->out.fatal_text);
    for (size_t i = 0; i < self->out.count; i++)
        carry_out_one(self, &self->out.effects[i]);
    smr_out_clear(&self->out);
}

static void send_held(struct actor *self)
{
    for (size_t i = 0; i < self->held.count; i++)
        carry_out_send(self, &self->held.effects[i]);
    smr_out_clear(&self->held);
}

/* --- the log ---------------------------------------------------------------------------------- */

static void note_full(struct actor *self, wire_time now)
{
    if (!self->full)
        wire_warn("%s: no room left on the disk: this replica neither votes nor stores until there is; free "
                  "some space, and it continues",
                  self->role.ops->name);
    if (!self->full)
        smr_events_add_number(&self->events, now, SMR_EVENT_NO_ROOM, 0);
    self->full = true;
    self->retry = now + ACTOR_FULL_RETRY;
    self->room_due = now;
}

static enum smr_room look_for_room(const struct actor *self)
{
    if (self->full)
        return SMR_ROOM_NONE;
    return self->log.ops->is_low(self->log.self) ? SMR_ROOM_LITTLE : SMR_ROOM_ENOUGH;
}

static void tell_people_of_room(struct actor *self, wire_time now, enum smr_room before)
{
    bool begins = before == SMR_ROOM_ENOUGH && self->room == SMR_ROOM_LITTLE, ends = self->room == SMR_ROOM_ENOUGH;
    if (ends)
        wire_say("%s: there is room on the disk again", self->role.ops->name);
    else if (before == SMR_ROOM_NONE)
        wire_say("%s: this replica votes and stores again, but has little room left, and still refuses writes",
                 self->role.ops->name);
    if (begins)
        wire_warn("%s: little room left on the disk: this replica refuses writes until there is more; free "
                  "some space, and it continues",
                  self->role.ops->name);
    if (begins || ends)
        smr_events_add_number(&self->events, now, begins ? SMR_EVENT_LOW : SMR_EVENT_ROOM, 0);
}

static void watch_room(struct actor *self, wire_time now)
{
    if (self->log.ops == NULL || now < self->room_due)
        return;
    self->room_due = now + ACTOR_FULL_RETRY;
    self->unwatched_bytes = 0;
    enum smr_room before = self->room;
    self->room = look_for_room(self);
    if (self->room == before)
        return;
    tell_people_of_room(self, now, before);
    if (self->role.ops->room != NULL)
        self->role.ops->room(self->role.self, now, self->room, &self->out);
    carry_out(self);
}

/* WIRE_NEVER: this actor has no log with a file. */
static wire_time compaction_due(const struct actor *self)
{
    return self->log.ops != NULL && self->log.ops->compact != NULL ? self->compact_at : WIRE_NEVER;
}

static void compact_log(struct actor *self, wire_time now)
{
    if (now >= compaction_due(self))
        self->compact_at = self->log.ops->compact(self->log.self, now);
}

static void note_durable(struct actor *self, wire_time now)
{
    self->unwatched_bytes += self->dirty_bytes;
    if (self->full || self->room != SMR_ROOM_ENOUGH || self->unwatched_bytes >= ACTOR_WATCH_BYTES)
        self->room_due = now;
    self->full = false;
    self->dirty = false;
    self->dirty_bytes = 0;
    send_held(self);
    if (self->role.ops->durable != NULL)
        self->role.ops->durable(self->role.self, now, &self->out);
    carry_out(self); /* puts among it make the next round due at once */
}

/* What nobody waits for may wait for company. */
static wire_time commit_due(const struct actor *self)
{
    if (self->full)
        return self->retry;
    bool lazy = self->held.count == 0 && self->dirty_bytes < ACTOR_LAZY_BYTES;
    return lazy ? self->dirty_since + SMR_LATE_COMMIT : 0;
}

static void commit(struct actor *self)
{
    wire_time begin = clock_now();
    if (!self->dirty || begin < commit_due(self))
        return;
    crash_at(CRASH_COMMIT_BEFORE);
    enum wire_error error = self->log.ops->commit(self->log.self);
    wire_time end = clock_now();
    if (error == WIRE_FULL) {
        note_full(self, end);
        return;
    }
    /* Whatever a failed write left behind, this process can no longer know; the next one reads what
     * is truly durable. The log has said why. */
    if (error != WIRE_OK)
        _exit(WIRE_EXIT_STORAGE);
    crash_at(CRASH_COMMIT_AFTER);
    wire_histogram_add(&self->commit_us, end - begin);
    if (end - begin >= ACTOR_SLOW_COMMIT)
        smr_events_add_number(&self->events, end, SMR_EVENT_SLOW_COMMIT,
                              (uint64_t)((end - begin) / WIRE_MS));
    note_durable(self, end);
}

/* --- rounds ----------------------------------------------------------------------------------- */

/* What asks for something to be stored. */
static bool is_to_store(enum wire_type type)
{
    return type == WIRE_MESSAGE_ACCEPT || type == WIRE_MESSAGE_HAND || type == WIRE_MESSAGE_PREPARE ||
           type == WIRE_MESSAGE_APPEND || type == WIRE_MESSAGE_REQUEST_VOTE || type == WIRE_MESSAGE_RECORD ||
           type == WIRE_MESSAGE_LEARNED || type == WIRE_MESSAGE_BIRTH;
}

/* Everything that is lost is sent again, so while the disk takes nothing more is not taken in. */
static bool must_drop(const struct actor *self, enum wire_type type)
{
    return self->full && is_to_store(type) &&
           (self->held.count >= ACTOR_HELD_MAX || self->dirty_bytes >= ACTOR_HELD_BYTES_MAX);
}

static void receive(struct actor *self, const struct wire_message *message)
{
    bool applies = message->type == WIRE_MESSAGE_CHOSEN;
    actor_reach_note(self, message);
    if (applies)
        crash_at(CRASH_APPLY_BEFORE);
    self->role.ops->receive(self->role.self, clock_now(), message, &self->out);
    if (applies)
        crash_at(CRASH_APPLY_AFTER);
}

static void dispatch(struct actor *self, const struct wire_message *message)
{
    if (message->type == WIRE_MESSAGE_STATUS_ASK && self->self.role != WIRE_ROLE_API)
        actor_answer_status(self, message);
    else if (must_drop(self, message->type))
        self->dropped_full++;
    else
        receive(self, message);
}

/* True if there was something. */
static bool drain(struct actor *self, struct actor_socket *socket)
{
    if (socket->link == ACTOR_LINK_PEER)
        actor_watch_soon(self);
    for (int i = 0; i < ACTOR_DRAIN_MAX; i++) {
        struct wire_message message;
        enum frames_outcome outcome = actor_receive(self, socket, &message);
        socket->ready = outcome != FRAMES_NOTHING;
        if (outcome == FRAMES_NOTHING && socket->link == ACTOR_LINK_PEER)
            actor_check_connection(self, socket);
        if (outcome == FRAMES_NOTHING)
            return i > 0;
        if (outcome != FRAMES_MESSAGE)
            continue;
        if (!actor_take_outside(self, socket, &message))
            dispatch(self, &message);
        wire_message_clear(&message);
    }
    return true;
}

/* When the socket has to be asked for messages, whatever its descriptor says. */
static wire_time socket_deadline(const struct actor_socket *socket)
{
    if (socket->ready || actor_socket_has_parcel(socket))
        return 0;
    return socket->channel != NULL ? socket->channel->deadline(socket->handle) : WIRE_NEVER;
}

/* True if any socket had something. */
static bool drain_all(struct actor *self, const struct pollfd *items, wire_time now)
{
    bool any = false;
    size_t first = self->first_socket;
    for (size_t i = 0; i < self->socket_count; i++) {
        size_t at = (first + i) % self->socket_count;
        if (items[at].revents == 0 && socket_deadline(&self->sockets[at]) > now)
            continue;
        any = drain(self, &self->sockets[at]) || any;
    }
    if (any)
        self->first_socket = (first + 1) % self->socket_count;
    return any;
}

static void publish_readiness(struct actor *self)
{
    if (self->role.ops->why_unready == NULL)
        return;
    const char *why = self->full ? "its disk has no room for votes" : self->role.ops->why_unready(self->role.self);
    atomic_store_explicit(&self->why_unready, why, memory_order_relaxed);
}

/* begun: when the first thing of this round was taken up. */
static void finish_round(struct actor *self, wire_time begun)
{
    if (self->role.ops->settle != NULL)
        self->role.ops->settle(self->role.self, clock_now(), &self->out);
    carry_out(self);
    actor_flush(self); /* nobody waits for what the commit does not hold */
    commit(self);
    wire_time now = clock_now();
    watch_room(self, now);
    actor_flush(self);
    compact_log(self, now);
    actor_look_again(self);
    publish_readiness(self);
    self->rounds++;
    wire_histogram_add(&self->round_us, clock_now() - begun);
}

void actor_start(struct actor *self, wire_time now)
{
    self->started = now;
    self->role.ops->wake(self->role.self, now, &self->out);
    finish_round(self, now);
}

void actor_leave(struct actor *self)
{
    if (self->role.ops->leave == NULL)
        return;
    wire_time now = clock_now();
    self->role.ops->leave(self->role.self, now, &self->out);
    finish_round(self, now);
}

bool actor_left(const struct actor *self)
{
    return self->role.ops->left == NULL || self->role.ops->left(self->role.self);
}

static wire_time role_deadline(const struct actor *self)
{
    return self->role.ops->deadline == NULL ? WIRE_NEVER
                                            : self->role.ops->deadline(self->role.self);
}

void actor_round(struct actor *self, const struct pollfd *items)
{
    wire_time begun = clock_now();
    atomic_store_explicit(&self->round_began, begun, memory_order_relaxed);
    bool due = drain_all(self, items, begun);
    wire_time now = clock_now();
    if (role_deadline(self) <= now) {
        self->role.ops->wake(self->role.self, now, &self->out);
        due = true;
    }
    actor_reach_listen(self, now);
    actor_look_at_links(self, now);
    due = actor_watch_lines(self, now) || due;
    if (due || self->dirty || actor_flush_due(self) <= now || compaction_due(self) <= now)
        finish_round(self, begun);
    for (size_t i = 0; i < self->socket_count; i++)
        if (self->sockets[i].channel != NULL)
            self->sockets[i].channel->flush(self->sockets[i].handle);
    atomic_store_explicit(&self->round_began, WIRE_NEVER, memory_order_relaxed);
}

const char *actor_why_unready(const struct actor *self)
{
    return atomic_load_explicit(&self->why_unready, memory_order_relaxed);
}

wire_time actor_round_began(const struct actor *self)
{
    return atomic_load_explicit(&self->round_began, memory_order_relaxed);
}

wire_time actor_deadline(const struct actor *self)
{
    wire_time deadline = role_deadline(self);
    for (size_t i = 0; i < self->socket_count; i++)
        deadline = wire_time_min(deadline, socket_deadline(&self->sockets[i]));
    wire_time flush = actor_flush_due(self);
    wire_time due = self->dirty ? commit_due(self) : WIRE_NEVER;
    if (flush < due)
        due = flush;
    if (compaction_due(self) < due)
        due = compaction_due(self);
    if (self->links_due < due)
        due = self->links_due;
    if (self->lines_due < due)
        due = self->lines_due;
    return deadline < due ? deadline : due;
}

void actor_note_lone_client(const struct actor *self, atomic_bool *lone)
{
    if (self->role.ops->has_lone_client != NULL)
        atomic_store_explicit(lone, self->role.ops->has_lone_client(self->role.self), memory_order_relaxed);
}
