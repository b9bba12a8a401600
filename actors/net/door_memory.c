#include "actors/net/door_memory.h"

#define STALLED_AFTER WIRE_SECOND

enum {
    PERMITS_MAX = 16,
    SMALL_MESSAGE_BYTES = 4096, /* needs no permit */
    SMALL_ANSWER_BYTES = 1024,  /* is never replaced */
    BEHIND_BYTES = 256 * 1024,  /* unread by one client */
    PROGRESS_BYTES = 16 * 1024, /* a message that grows by less in STALLED_AFTER has stalled */
};

void door_memory_init(struct door_memory *self, struct wire_port *port, uint64_t limit)
{
    *self = (struct door_memory){.port = port, .limit = limit};
    TAILQ_INIT(&self->waiting);
}

void door_memory_charge(struct door_memory *self, struct door_client *client)
{
    struct door_charge *charge = &client->charge;
    const size_t unread = door_client_unread(client), untaken = door_client_untaken(client);
    wire_port_charge(self->port, &client->tcp, unread + untaken);
    charge->has_stalled &= unread + untaken > 0;
    self->unread -= charge->unread;
    self->untaken -= charge->untaken;
    charge->unread = charge->has_stalled ? 0 : unread;
    charge->untaken = charge->has_stalled ? 0 : untaken;
    self->unread += charge->unread;
    self->untaken += charge->untaken;
}

void door_memory_judge(struct door_memory *self, struct door_client *client, wire_time now)
{
    struct door_charge *charge = &client->charge;
    const size_t untaken = door_client_untaken(client);
    const bool sends_no_more = charge->judged > 0 && untaken < charge->judged + PROGRESS_BYTES;
    const bool reads_no_more =
        door_client_unread(client) > 0 && now - client->tcp.moved_at >= STALLED_AFTER;
    charge->has_stalled =
        !charge->waits && (reads_no_more || (sends_no_more && !client->is_paused));
    if (charge->has_stalled)
        door_memory_release(self, client);
    charge->judged = charge->waits ? 0 : untaken;
    door_memory_charge(self, client);
}

/* --- unfinished messages ---------------------------------------------------------------------- */

static bool needs_permits(const struct door_memory *self)
{
    return self->untaken > self->limit / 8;
}

/* The kernel reports a broken connection whether or not the door asks, so that one cannot wait. */
size_t door_memory_allow(struct door_memory *self, struct door_client *client)
{
    struct door_charge *charge = &client->charge;
    if (charge->has_permit || client->is_named || client->is_deaf ||
        (!needs_permits(self) && !charge->waits))
        return SIZE_MAX;
    if (door_client_untaken(client) < SMALL_MESSAGE_BYTES)
        return SMALL_MESSAGE_BYTES;
    if (!charge->waits)
        TAILQ_INSERT_TAIL(&self->waiting, client, charge.link);
    charge->waits = true;
    return 0;
}

struct door_client *door_memory_resume(struct door_memory *self)
{
    struct door_client *client = TAILQ_FIRST(&self->waiting);
    if (client == NULL || (self->permits == PERMITS_MAX && needs_permits(self)))
        return NULL;
    door_memory_release(self, client);
    client->charge.has_permit = self->permits < PERMITS_MAX;
    self->permits += client->charge.has_permit;
    return client;
}

void door_memory_release(struct door_memory *self, struct door_client *client)
{
    struct door_charge *charge = &client->charge;
    if (charge->waits)
        TAILQ_REMOVE(&self->waiting, client, charge.link);
    self->permits -= charge->has_permit;
    charge->waits = charge->has_permit = false;
    charge->judged = 0;
}

/* --- unread answers --------------------------------------------------------------------------- */

bool door_memory_is_congested(const struct door_memory *self)
{
    return self->unread > self->limit / 2;
}

/* A client may ask for gigabytes with a few calls, before any answer shows their size. A read has
 * no effect, so its client can ask again. That keeps the rest of the memory for answers to writes. */
bool door_memory_takes_answer(const struct door_memory *self, const struct door_client *client,
                              size_t bytes)
{
    if (bytes <= SMALL_ANSWER_BYTES || self->port->bytes <= self->limit / 4)
        return true;
    return door_client_unread(client) <= BEHIND_BYTES &&
           (bytes < WIRE_LARGE_BYTES || self->unread + self->untaken <= self->limit / 4 * 3);
}

struct door_client *door_memory_find_surplus(const struct door_memory *self)
{
    struct door_client *largest = wire_port_find_surplus(self->port, self->limit);
    const struct wire_port_client *at = largest == NULL ? NULL : TAILQ_FIRST(&self->port->clients);
    for (; at != NULL; at = TAILQ_NEXT(at, link)) {
        struct door_client *client = at->stream.owner;
        if (client->charge.has_stalled && at->bytes >= SMALL_MESSAGE_BYTES &&
            (!largest->charge.has_stalled || at->bytes > largest->tcp.bytes))
            largest = client;
    }
    return largest;
}
