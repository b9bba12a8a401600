#include "server/coordinator/outlet.h"

#include <assert.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "client/net/alarm.h"
#include "client/net/link.h"
#include "server/coordinator/conductor.h"

enum { HELD_MAX = 64 }; /* messages for a connection that is being opened; more: lost */

struct connection {
    TAILQ_ENTRY(connection) link_of_all; /* in outlet->connections */
    struct client_endpoint to;           /* where it leads */
    char address[WIRE_ADDRESS_TEXT_MAX]; /* as it was when it was opened */
    struct client_link *link;            /* NULL: the process was out of descriptors */
    bool awake;                          /* it may have input or a new state */
    bool was_up;                         /* it was up once, and has sent the held messages */
    struct wire_message held[HELD_MAX];  /* queued until it is first up; owned */
    size_t held_count;                   /* how many */
};

struct outlet {
    struct smr_role conductor;            /* knows the addresses */
    struct client_alarm *alarm;           /* rings when any of them has news */
    TAILQ_HEAD(, connection) connections; /* in the order in which they were opened */
    size_t count;                         /* how many */
    struct pollfd *polls;                 /* room for one each */
};

/* --- connections ------------------------------------------------------------------------------ */

static void drop_held(struct connection *connection)
{
    for (size_t i = 0; i < connection->held_count; i++)
        wire_message_clear(&connection->held[i]);
    connection->held_count = 0;
}

static void close_connection(struct outlet *self, struct connection *connection)
{
    drop_held(connection);
    if (connection->link != NULL)
        client_alarm_remove(self->alarm, client_link_poll(connection->link).fd);
    client_link_close(&connection->link, 0);
}

static void open_connection(struct outlet *self, struct connection *connection, const char *address)
{
    snprintf(connection->address, sizeof connection->address, "%s", address);
    connection->link = client_link_open(address);
    connection->awake = true;
    connection->was_up = false;
    if (connection->link != NULL)
        client_alarm_add(self->alarm, client_link_poll(connection->link).fd);
}

static struct connection *find(struct outlet *self, struct client_endpoint to)
{
    struct connection *connection;
    TAILQ_FOREACH(connection, &self->connections, link_of_all)
    {
        if (connection->to.group == to.group && connection->to.replica == to.replica)
            return connection;
    }
    self->polls = wire_realloc(self->polls, ++self->count * sizeof *self->polls);
    connection = wire_calloc(1, sizeof *connection);
    connection->to = to;
    TAILQ_INSERT_TAIL(&self->connections, connection, link_of_all);
    return connection;
}

static void send_held(struct connection *connection)
{
    for (size_t i = 0; i < connection->held_count; i++)
        client_link_write(connection->link, &connection->held[i]);
    drop_held(connection);
    client_link_flush(connection->link);
    connection->was_up = true;
}

/* --- what the actor does ---------------------------------------------------------------------- */

static int outlet_descriptor(const void *outlet)
{
    return client_alarm_descriptor(((const struct outlet *)outlet)->alarm);
}

static bool outlet_send(void *outlet, wire_replica to, const struct wire_message *message)
{
    struct outlet *self = outlet;
    struct client_endpoint endpoint = {message->sender.group, to};
    const char *address = conductor_address(self->conductor, endpoint);
    if (address == NULL)
        return false;
    struct connection *connection = find(self, endpoint);
    if (connection->link != NULL && strcmp(connection->address, address) != 0)
        close_connection(self, connection); /* the replica was moved */
    if (connection->link == NULL)
        open_connection(self, connection, address);
    connection->awake = true;
    if (connection->link == NULL || connection->was_up)
        return connection->link != NULL && client_link_write(connection->link, message);
    if (connection->held_count == HELD_MAX)
        return false;
    connection->held[connection->held_count] = *message;
    buf_ref(connection->held[connection->held_count++].payload);
    return true;
}

static void outlet_flush(void *outlet)
{
    struct outlet *self = outlet;
    struct connection *connection;
    TAILQ_FOREACH(connection, &self->connections, link_of_all)
    {
        if (connection->awake && connection->link != NULL)
            client_link_flush(connection->link);
    }
}

/* If no connection is awake, polls all of them in one system call. */
static void wake_connections(struct outlet *self)
{
    struct connection *connection;
    nfds_t count = 0;
    TAILQ_FOREACH(connection, &self->connections, link_of_all)
    {
        if (connection->awake && connection->link != NULL)
            return;
        self->polls[count++] = connection->link == NULL ? (struct pollfd){.fd = -1}
                                                        : client_link_poll(connection->link);
    }
    if (count == 0 || poll(self->polls, count, 0) <= 0)
        return;
    count = 0;
    TAILQ_FOREACH(connection, &self->connections, link_of_all)
    {
        connection->awake |= self->polls[count++].revents != 0;
    }
}

/* Returns true with the next message. Otherwise the descriptor will signal further input. */
static bool look(struct connection *connection, struct wire_message *message)
{
    if (client_link_next(connection->link, message))
        return true;
    if (client_link_is_up(connection->link) && !connection->was_up) {
        send_held(connection);
        return false; /* still awake */
    }
    connection->awake = false;
    return false;
}

static bool outlet_receive(void *outlet, struct wire_message *message)
{
    struct outlet *self = outlet;
    struct connection *connection;
    wake_connections(self);
    TAILQ_FOREACH(connection, &self->connections, link_of_all)
    {
        while (connection->awake && connection->link != NULL) {
            if (!look(connection, message))
                continue;
            if (conductor_is_wrong_node(self->conductor, connection->to, message))
                client_link_redial(connection->link);
            message->client = conductor_connection(connection->to);
            return true;
        }
    }
    return false;
}

static void outlet_destroy(void *outlet)
{
    struct outlet *self = outlet;
    struct connection *connection = TAILQ_FIRST(&self->connections);
    while (connection != NULL) {
        struct connection *next = TAILQ_NEXT(connection, link_of_all);
        close_connection(self, connection);
        free(connection);
        connection = next;
    }
    client_alarm_destroy(&self->alarm);
    free(self->polls);
    free(self);
}

struct actor_outlet outlet_new(struct smr_role conductor)
{
    static const struct actor_outlet_ops ops = {
        .descriptor = outlet_descriptor,
        .send = outlet_send,
        .flush = outlet_flush,
        .receive = outlet_receive,
        .destroy = outlet_destroy,
    };
    struct outlet *self = wire_calloc(1, sizeof *self);
    self->conductor = conductor;
    TAILQ_INIT(&self->connections);
    self->alarm = client_alarm_new();
    assert(self->alarm != NULL);
    return (struct actor_outlet){.ops = &ops, .self = self};
}
