#include "server/outlet.h"

#include <assert.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "client/alarm.h"
#include "client/link.h"
#include "server/conductor.h"

enum { HELD_MAX = 64 }; /* messages for a connection that is being opened; more: lost */

struct line {
    TAILQ_ENTRY(line) link_of_all;       /* in outlet->lines */
    struct client_endpoint to;           /* where it leads */
    char address[WIRE_ADDRESS_TEXT_MAX]; /* as it was when it was opened */
    struct client_link *link;            /* NULL: the process was out of descriptors */
    bool awake;                          /* something may have come, or changed */
    bool was_up;                         /* what is held has left */
    struct wire_message held[HELD_MAX];  /* until it is up for the first time; owned */
    size_t held_count;                   /* how many */
};

struct outlet {
    struct smr_role conductor;  /* knows the addresses */
    struct client_alarm *alarm; /* rings when any of them has news */
    TAILQ_HEAD(, line) lines;   /* in the order in which they were opened */
    size_t count;               /* how many */
    struct pollfd *polls;       /* room for one each */
};

/* --- lines ------------------------------------------------------------------------------------ */

static void drop_held(struct line *line)
{
    for (size_t i = 0; i < line->held_count; i++)
        wire_message_clear(&line->held[i]);
    line->held_count = 0;
}

static void close_line(struct outlet *self, struct line *line)
{
    drop_held(line);
    if (line->link != NULL)
        client_alarm_remove(self->alarm, client_link_poll(line->link).fd);
    client_link_close(&line->link, 0);
}

static void open_line(struct outlet *self, struct line *line, const char *address)
{
    snprintf(line->address, sizeof line->address, "%s", address);
    line->link = client_link_open(address);
    line->awake = true;
    line->was_up = false;
    if (line->link != NULL)
        client_alarm_add(self->alarm, client_link_poll(line->link).fd);
}

static struct line *find(struct outlet *self, struct client_endpoint to)
{
    struct line *line;
    TAILQ_FOREACH(line, &self->lines, link_of_all)
    {
        if (line->to.group == to.group && line->to.replica == to.replica)
            return line;
    }
    self->polls = wire_realloc(self->polls, ++self->count * sizeof *self->polls);
    line = wire_calloc(1, sizeof *line);
    line->to = to;
    TAILQ_INSERT_TAIL(&self->lines, line, link_of_all);
    return line;
}

static void send_held(struct line *line)
{
    for (size_t i = 0; i < line->held_count; i++)
        client_link_write(line->link, &line->held[i]);
    drop_held(line);
    client_link_flush(line->link);
    line->was_up = true;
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
    struct line *line = find(self, endpoint);
    if (line->link != NULL && strcmp(line->address, address) != 0)
        close_line(self, line); /* the replica was moved */
    if (line->link == NULL)
        open_line(self, line, address);
    line->awake = true;
    if (line->link == NULL || line->was_up)
        return line->link != NULL && client_link_write(line->link, message);
    if (line->held_count == HELD_MAX)
        return false;
    line->held[line->held_count] = *message;
    buf_ref(line->held[line->held_count++].payload);
    return true;
}

static void outlet_flush(void *outlet)
{
    struct outlet *self = outlet;
    struct line *line;
    TAILQ_FOREACH(line, &self->lines, link_of_all)
    {
        if (line->awake && line->link != NULL)
            client_link_flush(line->link);
    }
}

/* One question to the system for all, if they are asleep. */
static void wake_lines(struct outlet *self)
{
    struct line *line;
    nfds_t count = 0;
    TAILQ_FOREACH(line, &self->lines, link_of_all)
    {
        if (line->awake && line->link != NULL)
            return;
        self->polls[count++] =
            line->link == NULL ? (struct pollfd){.fd = -1} : client_link_poll(line->link);
    }
    if (count == 0 || poll(self->polls, count, 0) <= 0)
        return;
    count = 0;
    TAILQ_FOREACH(line, &self->lines, link_of_all)
    {
        line->awake |= self->polls[count++].revents != 0;
    }
}

/* False: nothing has come, and its descriptor tells of what will. */
static bool look(struct line *line, struct wire_message *message)
{
    if (client_link_next(line->link, message))
        return true;
    if (client_link_is_up(line->link) && !line->was_up) {
        send_held(line);
        return false; /* still awake */
    }
    line->awake = false;
    return false;
}

static bool outlet_receive(void *outlet, struct wire_message *message)
{
    struct outlet *self = outlet;
    struct line *line;
    wake_lines(self);
    TAILQ_FOREACH(line, &self->lines, link_of_all)
    {
        while (line->awake && line->link != NULL) {
            if (!look(line, message))
                continue;
            message->client = conductor_connection(line->to);
            return true;
        }
    }
    return false;
}

static void outlet_destroy(void *outlet)
{
    struct outlet *self = outlet;
    struct line *line = TAILQ_FIRST(&self->lines);
    while (line != NULL) {
        struct line *next = TAILQ_NEXT(line, link_of_all);
        close_line(self, line);
        free(line);
        line = next;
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
    TAILQ_INIT(&self->lines);
    self->alarm = client_alarm_new();
    assert(self->alarm != NULL);
    return (struct actor_outlet){.ops = &ops, .self = self};
}
