/* Carries out smr/clones.h in the acceptor's actor, which has both the port for peers and a link to
 * each peer. It tells a clone to end by a STATUS that has only the figure ORIGINAL, and the clone's
 * start as its tag. Releases up to 744dade ignore that, and run on without being heard. */
#include "actors/runtime/actor_private.h"

#include "actors/os/clock.h"
#include "wire/base/figures.h"

#define ORIGINAL "peers.original" /* the address at which the original answers */

/* An older process is the original for some peer, whatever another one has found at its name. */
#define OBEYS_FOR (60 * WIRE_SECOND)

/* A peer sends its HERE once, so a suspect's one waits until that process is heard. */
static void keep_place(struct actor *self, const struct wire_message *message, bool is_held)
{
    struct wire_message *here = &self->clones[message->sender.replica].here;
    if (is_held && message->type == WIRE_MESSAGE_HERE) {
        wire_message_clear(here);
        *here = *message;
        buf_ref(here->payload);
    } else if (!is_held && here->payload != NULL && here->sender.start == message->sender.start) {
        self->senseless_places += !actor_hear_place(self, here);
        wire_message_clear(here);
    }
}

bool actor_holds_back(struct actor *self, const struct wire_message *message)
{
    const struct wire_sender *sender = &message->sender;
    if (sender->role == WIRE_ROLE_CLIENT || !wire_sender_same_group(sender, &self->self))
        return false;
    struct actor_clone *clone = &self->clones[sender->replica];
    struct wire_sender judged = *sender;
    if (sender->group == WIRE_GROUP_MANAGERS &&
        (message->type == WIRE_MESSAGE_HERE || message->type == WIRE_MESSAGE_STATUS_ASK))
        judged.birth = clone->check.birth; /* a reborn manager signs these with its first birth */
    enum smr_clone_verdict verdict = smr_clone_judge(&clone->check, clock_now(), &judged);
    if (verdict == SMR_CLONE_ASK) {
        const struct wire_message question = {.type = WIRE_MESSAGE_STATUS_ASK,
                                              .sender.role = WIRE_ROLE_CLIENT,
                                              .status_ask.tag = clone->check.tag};
        clone->connection = message->client;
        actor_send(self, WIRE_ROLE_ACCEPTOR, sender->replica, &question);
    }
    keep_place(self, message, verdict != SMR_CLONE_PASS);
    return verdict != SMR_CLONE_PASS;
}

void actor_free_clones(struct actor *self)
{
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        wire_message_clear(&self->clones[i].here);
}

static void tell_clone(struct actor *self, wire_replica peer, uint64_t start)
{
    const char *address = self->routes[WIRE_ROLE_ACCEPTOR][peer].link->dial.address;
    struct actor_socket *port = &self->sockets[self->routes[WIRE_ROLE_PROPOSER][peer].socket];
    struct wire_message notice = {
        .type = WIRE_MESSAGE_STATUS, .sender = self->self, .status.tag = start};
    struct wire_writer figures = {0};
    char name[WIRE_NODE_TEXT_MAX];
    wire_figure_text(&figures, ORIGINAL, address);
    notice.payload = wire_writer_take(&figures);
    actor_put_on(self, port, &self->clones[peer].connection, &notice);
    wire_message_clear(&notice);
    wire_message_clear(&self->clones[peer].here);
    wire_writer_free(&figures);
    wire_say_gated(&self->gate, clock_now(),
                   "ignoring a second process of %s: the first one still answers at %s",
                   wire_node_text(self->self.group, peer, name), address);
}

static void end_if_clone(const struct actor *self, const struct wire_message *message)
{
    struct wire_figure original;
    if (message->type == WIRE_MESSAGE_STATUS && message->status.tag == self->self.start &&
        clock_now() - self->started < OBEYS_FOR &&
        wire_figure_find(buf_span(message->payload), ORIGINAL, &original))
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "this replica is running already, at %.*s, with another copy of this "
                     "directory; stop that process first",
                     (int)original.text.size, (const char *)original.text.data);
}

void actor_hear_peer(struct actor *self, const struct wire_message *message)
{
    wire_replica peer = message->sender.replica;
    if (!wire_sender_same_group(&message->sender, &self->self))
        return;
    end_if_clone(self, message);
    uint64_t start = smr_clone_hear(&self->clones[peer].check, message);
    if (start != 0)
        tell_clone(self, peer, start);
}

void actor_check_connection(struct actor *self, struct actor_socket *socket)
{
    if (self->self.role == WIRE_ROLE_ACCEPTOR && !actor_socket_is_connected(socket))
        smr_clone_forget(&self->clones[socket->replica].check);
}
