/* Watches at the API: queries that wait until they have something to tell (smr/machine.h).
 *
 *     client --REQUEST--> a seat here --PARK--> applier --WOKEN--> an ordinary read --> REPLY
 *
 * They have seats of their own, so that they take no room from other calls and count neither as
 * load nor as slow calls. They never go through the log, since each replica has its own history.
 *
 * A client numbers its watches. A question takes the seat of an earlier one that still waits under
 * the same number, so a client that asks again, or watches something else, leaves nothing behind.
 */
#include "smr/api/api_state.h"

#include <stdlib.h>

enum { SEATS_MIN = 16 };
#define NO_SEAT UINT32_MAX

struct watch_entry {
    uint32_t generation;       /* counts up; the upper half of the tag */
    uint32_t next;             /* in its bucket while it is parked, or in the list of free seats */
    bool open;                 /* a client waits for the answer */
    bool parked;               /* at the applier, and not being read yet */
    uint64_t number;           /* the client's for this watch */
    struct wire_client client; /* who asked */
    uint64_t client_tag;       /* under which name */
};

/* --- seats ------------------------------------------------------------------------------------ */

static uint32_t *bucket_of(const struct watches *self, const struct wire_client *client,
                           uint64_t number)
{
    assert(self->seat_count > 0);
    uint64_t hash = wire_hash_seeded(span_of(client->bytes, client->size), number);
    return &self->buckets[hash % self->seat_count];
}

static void link_seat(struct watches *self, uint32_t index)
{
    struct watch_entry *seat = &self->seats[index];
    uint32_t *bucket = bucket_of(self, &seat->client, seat->number);
    seat->parked = true;
    seat->next = *bucket;
    *bucket = index;
}

static void unlink_seat(struct watches *self, struct watch_entry *seat)
{
    uint32_t *link = bucket_of(self, &seat->client, seat->number);
    while (&self->seats[*link] != seat)
        link = &self->seats[*link].next;
    *link = seat->next;
    seat->parked = false;
}

static uint32_t find_parked(const struct watches *self, const struct wire_message *m)
{
    struct span client = span_of(m->client.bytes, m->client.size);
    uint32_t index = self->count == 0 ? NO_SEAT : *bucket_of(self, &m->client, m->request.number);
    for (; index != NO_SEAT; index = self->seats[index].next) {
        const struct watch_entry *seat = &self->seats[index];
        if (seat->number == m->request.number &&
            span_equal(client, span_of(seat->client.bytes, seat->client.size)))
            break;
    }
    return index;
}

/* Doubles the table. Call it only when all seats are taken. */
static void add_seats(struct watches *self)
{
    uint32_t old = self->seat_count;
    self->seat_count = old == 0 ? SEATS_MIN : 2 * old;
    self->seats = wire_realloc(self->seats, self->seat_count * sizeof *self->seats);
    self->buckets = wire_realloc(self->buckets, self->seat_count * sizeof *self->buckets);
    for (uint32_t i = 0; i < self->seat_count; i++)
        self->buckets[i] = NO_SEAT;
    for (uint32_t i = 0; i < old; i++)
        if (self->seats[i].parked)
            link_seat(self, i);
    for (uint32_t i = old; i < self->seat_count; i++)
        self->seats[i] = (struct watch_entry){.next = i + 1};
    self->first_free = old;
}

static uint32_t open_seat(struct watches *self, const struct wire_message *m)
{
    if (self->count == self->seat_count)
        add_seats(self);
    uint32_t index = self->first_free;
    struct watch_entry *seat = &self->seats[index];
    assert(index < WIRE_API_WATCHES_MAX && !seat->open);
    self->first_free = seat->next;
    self->count++;
    seat->open = true;
    seat->client = m->client;
    seat->client.is_read = true;
    seat->number = m->request.number;
    link_seat(self, index);
    return index;
}

static void answer(struct api *self, struct watch_entry *seat, const struct api_answer *said,
                   struct smr_out *out)
{
    struct watches *watches = &self->watches;
    api_reply(self, &seat->client, seat->client_tag, said, out);
    api_note_activity(self,
                      &(struct smr_ended_call){&seat->client, said->reply.status,
                                               .answer = buf_span(said->payload)},
                      out);
    if (seat->parked)
        unlink_seat(watches, seat);
    seat->open = false;
    seat->next = watches->first_free;
    watches->first_free = (uint32_t)(seat - watches->seats);
    watches->count--;
}

/* Returns the watch with that tag, or NULL if it was answered or its client has asked again. */
static struct watch_entry *seat_of(struct api *self, uint64_t tag)
{
    uint32_t index = (uint32_t)(tag - api_tag(API_OWNER_WATCH, 0, 0));
    struct watch_entry *seat =
        index < self->watches.seat_count ? &self->watches.seats[index] : NULL;
    bool is_awaited = seat != NULL && seat->open && seat->generation == (uint32_t)(tag >> 32);
    self->counters.results_unclaimed += !is_awaited;
    return is_awaited ? seat : NULL;
}

/* --- questions -------------------------------------------------------------------------------- */

static enum wire_status judge(const struct api *self, const struct wire_message *m, uint32_t index)
{
    if (!api_means_us(self, m))
        return WIRE_STATUS_WRONG_GROUP;
    const struct api_request request = {.message = m,
                                        .traits = self->machine->describe(buf_span(m->payload))};
    if (request.traits.kind != SMR_BODY_QUERY)
        return WIRE_STATUS_MALFORMED;
    if (!api_allows(self, &request))
        return WIRE_STATUS_DENIED;
    if (!self->leading && !self->reads_here)
        return WIRE_STATUS_NOT_LEADER;
    bool has_room = index != NO_SEAT || self->watches.count < WIRE_API_WATCHES_MAX;
    return has_room ? WIRE_STATUS_OK : WIRE_STATUS_BUSY;
}

bool api_take_watch(struct api *self, const struct wire_message *m, struct smr_out *out)
{
    if (m->request.kind != WIRE_CALL_READ || !smr_is_watch(self->machine, buf_span(m->payload)))
        return false;
    uint32_t index = find_parked(&self->watches, m);
    enum wire_status status = judge(self, m, index);
    if (status != WIRE_STATUS_OK) {
        api_refuse(self, m, status, out);
        return true;
    }
    if (index == NO_SEAT)
        index = open_seat(&self->watches, m);
    struct watch_entry *seat = &self->watches.seats[index];
    seat->client_tag = m->request.tag;
    struct wire_message *s = smr_out_tell(out, &self->self, WIRE_MESSAGE_PARK, WIRE_ROLE_APPLIER);
    s->park.tag = api_tag(API_OWNER_WATCH, ++seat->generation, index);
    s->park.seat = index;
    s->payload = buf_ref(m->payload);
    return true;
}

void api_receive_woken(struct api *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out)
{
    struct watch_entry *seat = seat_of(self, m->woken.tag);
    if (seat == NULL)
        return;
    assert(seat->parked && (self->leading || self->reads_here));
    unlink_seat(&self->watches, seat);
    api_read(self, now, m->woken.tag, m->payload, out);
}

void api_finish_watch(struct api *self, uint64_t tag, const struct api_answer *said,
                      struct smr_out *out)
{
    struct watch_entry *seat = seat_of(self, tag);
    if (seat != NULL)
        answer(self, seat, said, out);
}

void api_refuse_watches(struct api *self, struct smr_out *out)
{
    const struct api_answer elsewhere = {.reply.status = WIRE_STATUS_NOT_LEADER};
    for (uint32_t i = 0; self->watches.count > 0; i++)
        if (self->watches.seats[i].open)
            answer(self, &self->watches.seats[i], &elsewhere, out);
}

void api_free_watches(struct api *self)
{
    free(self->watches.seats);
    free(self->watches.buckets);
}
