#include "actors/net/places.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "wire/base/address.h"
#include "wire/cli/say.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct wire_seats places; /* guarded by the mutex */
static uint32_t own_group;       /* likewise: this replica's group, set with `misled` */
static unsigned misled;          /* bit per peer that the flags do not lead to */
static unsigned said_where;      /* bit per such peer whose real address was logged */
static atomic_uint_fast64_t version;
static atomic_uint heard_peers;
static void (*watcher)(void *context);
static void *watcher_context;

uint64_t places_version(void)
{
    return atomic_load_explicit(&version, memory_order_acquire);
}

static bool is_news(const struct wire_seat *known, const struct wire_seat *seat)
{
    if (known == NULL || known->number != seat->number)
        return known == NULL || known->number < seat->number;
    return strcmp(known->api, seat->api) != 0 || strcmp(known->p2p, seat->p2p) != 0;
}

/* Logs once that the peer was found in spite of a wrong flag. */
static void say_found(uint32_t group, wire_replica peer)
{
    char node[WIRE_NODE_TEXT_MAX];
    const struct wire_seat *seat = wire_seats_find(&places, group, peer);
    if (group != own_group || seat == NULL || seat->p2p[0] == '\0' ||
        ((misled & ~said_where) >> peer & 1) == 0)
        return;
    said_where |= 1u << peer;
    wire_say("found %s at '%s' all the same", wire_node_text(group, peer, node), seat->p2p);
}

void places_put(const struct wire_seat *seat)
{
    struct wire_seat next = *seat;
    pthread_mutex_lock(&mutex);
    const struct wire_seat *known = wire_seats_find(&places, seat->group, seat->replica);
    if (known != NULL && next.api[0] == '\0')
        memcpy(next.api, known->api, sizeof next.api);
    bool changes = is_news(known, &next);
    if (changes) {
        wire_seats_put(&places, &next);
        atomic_fetch_add_explicit(&version, 1, memory_order_release);
        say_found(seat->group, seat->replica);
    }
    pthread_mutex_unlock(&mutex);
    if (changes && watcher != NULL)
        watcher(watcher_context);
}

void places_watch(void (*changed)(void *context), void *context)
{
    watcher = changed;
    watcher_context = context;
}

struct wire_seats places_managers(void)
{
    struct wire_seats managers = {0};
    pthread_mutex_lock(&mutex);
    for (uint32_t i = 0; i < places.count; i++) {
        if (places.seats[i].group == WIRE_GROUP_MANAGERS && places.seats[i].api[0] != '\0')
            wire_seats_put(&managers, &places.seats[i]);
    }
    pthread_mutex_unlock(&mutex);
    return managers;
}

bool places_mislead(uint32_t group, wire_replica peer)
{
    pthread_mutex_lock(&mutex);
    bool is_news = (misled >> peer & 1) == 0;
    if (is_news)
        atomic_fetch_add_explicit(&version, 1, memory_order_release);
    own_group = group;
    misled |= 1u << peer;
    say_found(group, peer);
    pthread_mutex_unlock(&mutex);
    return is_news;
}

void places_forget(uint32_t group, wire_replica peer, const char *p2p)
{
    pthread_mutex_lock(&mutex);
    const struct wire_seat *seat = wire_seats_find(&places, group, peer);
    if (seat != NULL && seat->number == 0 && strcmp(seat->p2p, p2p) == 0) {
        struct wire_seat nowhere = *seat;
        nowhere.p2p[0] = '\0';
        wire_seats_put(&places, &nowhere);
        atomic_fetch_add_explicit(&version, 1, memory_order_release);
    }
    pthread_mutex_unlock(&mutex);
}

bool places_find(uint32_t group, wire_replica replica, enum places_port port,
                 char address[WIRE_ADDRESS_TEXT_MAX])
{
    pthread_mutex_lock(&mutex);
    const struct wire_seat *seat = wire_seats_find(&places, group, replica);
    bool is_misled = port == PLACES_P2P && group == own_group && (misled >> replica & 1) != 0;
    bool counts = seat != NULL && (seat->number > 0 || is_misled);
    const char *found = !counts ? "" : port == PLACES_API ? seat->api : seat->p2p;
    bool is_there = found[0] != '\0';
    if (is_there)
        memcpy(address, found, WIRE_ADDRESS_TEXT_MAX);
    pthread_mutex_unlock(&mutex);
    return is_there;
}

unsigned places_heard_peers(void)
{
    return atomic_load(&heard_peers);
}

void places_tell(const struct wire_seat *self, struct wire_writer *out)
{
    struct wire_seats told = {0};
    wire_seats_put(&told, self);
    pthread_mutex_lock(&mutex);
    for (uint32_t i = 0; i < places.count; i++) {
        if (places.seats[i].number > 0)
            wire_seats_put(&told, &places.seats[i]);
    }
    pthread_mutex_unlock(&mutex);
    wire_seats_encode(&told, out);
    wire_seats_free(&told);
}

/* Gives an address like 0.0.0.0:3666 the host of `p2p`, or empties it. */
static void name_host(char api[WIRE_ADDRESS_TEXT_MAX], const char *p2p)
{
    char named[WIRE_ADDRESS_TEXT_MAX] = "";
    if (api[0] == '\0' || !wire_address_is_any(api))
        return;
    if (p2p != NULL && snprintf(named, sizeof named, "%.*s%s", (int)(strrchr(p2p, ':') - p2p), p2p,
                                strrchr(api, ':')) >= (int)sizeof named)
        named[0] = '\0';
    memcpy(api, named, sizeof named);
}

bool places_hear(struct span told, const struct wire_sender *from, const char *p2p)
{
    struct wire_seats seats;
    struct wire_reader in = wire_reader_of(told);
    if (!wire_seats_read(&in, &seats))
        return false;
    for (uint32_t i = 0; i < seats.count; i++) {
        struct wire_seat *seat = &seats.seats[i];
        bool is_sender = seat->group == from->group && seat->replica == from->replica;
        if (is_sender)
            name_host(seat->api, p2p);
        if (seat->number > 0 || is_sender)
            places_put(seat);
    }
    wire_seats_free(&seats);
    atomic_fetch_or(&heard_peers, 1u << from->replica);
    return wire_read_end(&in) == WIRE_OK;
}
