#include "actors/net/door.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "actors/os/clock.h"
#include "actors/net/door_client.h"
#include "actors/net/door_keys.h"
#include "actors/net/door_memory.h"
#include "actors/net/socket.h"
#include "wire/base/figures.h"
#include "wire/base/hash.h"
#include "wire/cli/say.h"

enum {
    FLUSH_BYTES = 64 * 1024, /* queued for one client: written before the round ends */
    EVENTS_MAX = 256,        /* taken from the system in a round */
    EVENTS_BEHIND = 32, /* ... while turns are left: it reports those clients again and again */
    TURN_MESSAGES = 16, /* taken from one client before the next one has its turn */
    HANDSHAKES_MAX = 2, /* steps of handshakes with keys in a round */
    UNACKED_MS = 10000, /* sent and not acknowledged by the kernel there: the client is gone */
    IDLE_S = 5,         /* keepalive: idle time, and time between the PROBES */
    PROBES = 2,
    ID_BYTES =
        WIRE_CONNECTION_ID_BYTES, /* of a client: its place and the number of its connection */
};

#define SWEEP_EVERY (1 * WIRE_SECOND) /* between two checks of the clients' timeouts */
#define LINGER (500 * WIRE_MS)        /* for answers on their way when the process ends */
#define REST (1 * WIRE_SECOND)        /* before the next attempt when no descriptor is left */

struct door {
    struct wire_port port; /* charges each client its unread answers and its untaken input */
    wire_time listen_at;   /* while the port does not listen: when it resumes */
    int files_max;         /* a client with a higher descriptor is a guest */
    struct door_limits limits;
    struct door_keys keys;
    struct door_gate gate;
    struct door_memory memory;
    struct smr_role role; /* ops NULL: none is told of connections */
    bool is_congested;    /* as it was told */
    bool is_for_peers;

    struct door_client **clients;                       /* by place; NULL: free */
    uint32_t place_count;                               /* size of `clients` */
    uint32_t free_hint;                                 /* no place below it is free */
    uint64_t number;                                    /* of the last connection */
    struct door_client *guests[WIRE_BRIEF_CLIENTS_MAX]; /* may be closed for newer clients */
    unsigned guest_count;

    bool looked;                         /* epoll was polled in this round */
    struct door_client *turn, **turns;   /* queue of clients with input: head, and tail link */
    struct door_client *shake, **shakes; /* the same for clients amid a handshake with keys */
    struct wire_client last;             /* whose message was taken last, at a door for peers */
    unsigned taken;                      /* messages taken in the current turn */
    struct door_client *dirty;           /* list of clients with new output */
    struct door_client *closed;          /* freed when no event can name them any more */
    wire_time sweep_at;                  /* the next check of timeouts; WIRE_NEVER: none is due */

    uint64_t accepted;          /* connections */
    uint64_t refused;           /* for want of descriptors; includes closed guests */
    uint64_t closed_slow;       /* for not greeting, or not reading, in time */
    uint64_t closed_unread;     /* for taking too much memory */
    uint64_t closed_bad;        /* for speaking another protocol */
    struct wire_say_gate lines; /* about clients */
};

/* --- clients -------------------------------------------------------------------------------- */

static struct wire_client id_of(const struct door_client *client)
{
    if (client->is_named)
        return client->zmtp.identity;
    struct wire_client id = {.size = ID_BYTES, .right = (uint8_t)client->right};
    memcpy(id.prefix, client->prefix, sizeof id.prefix);
    id.salt = client->salt;
    id.address = client->address;
    wire_put_u32(id.bytes, client->place + 1); /* as all ids: the first bytes are not all zero */
    wire_put_u64(id.bytes + 4, client->number);
    if (client->right != WIRE_RIGHT_KEYLESS) {
        memcpy(id.bytes + ID_BYTES, zmtp_keys_client(&client->zmtp), WIRE_KEY_ID_BYTES);
        id.size += WIRE_KEY_ID_BYTES;
    }
    return id;
}

static struct door_client *find_named(const struct door *self, const struct wire_client *name)
{
    for (uint32_t i = 0; i < self->place_count; i++) {
        struct door_client *client = self->clients[i];
        if (client != NULL && client->is_named && client->zmtp.identity.size == name->size &&
            memcmp(client->zmtp.identity.bytes, name->bytes, name->size) == 0)
            return client;
    }
    return NULL;
}

static struct door_client *find(const struct door *self, const struct wire_client *id)
{
    if (id->size < ID_BYTES)
        return find_named(self, id);
    uint32_t place = wire_get_u32(id->bytes) - 1;
    struct door_client *client = place < self->place_count ? self->clients[place] : NULL;
    return client != NULL && client->number == wire_get_u64(id->bytes + 4) ? client : NULL;
}

static uint32_t take_place(struct door *self)
{
    uint32_t place = self->free_hint;
    while (place < self->place_count && self->clients[place] != NULL)
        place++;
    if (place == self->place_count) {
        self->place_count = place == 0 ? 64 : 2 * place;
        self->clients =
            wire_realloc(self->clients, self->place_count * sizeof(struct door_client *));
        memset(self->clients + place, 0,
               (self->place_count - place) * sizeof(struct door_client *));
    }
    self->free_hint = place + 1;
    return place;
}

/* The struct is freed later, since this round's events and the lists may still point to it. */
static void close_client(struct door *self, struct door_client *client)
{
    if (!door_client_is_open(client))
        return;
    client->next_closed = self->closed;
    self->closed = client;
    if (self->role.ops != NULL && client->zmtp.stage == ZMTP_OPEN) {
        const struct wire_client id = id_of(client);
        self->role.ops->hang_up(self->role.self, &id);
    }
    wire_port_remove(&self->port, &client->tcp);
    door_memory_release(&self->memory, client);
    door_memory_charge(&self->memory, client);
    zmtp_keys_end(&client->zmtp);
    for (unsigned i = 0; i < self->guest_count; i++)
        if (self->guests[i] == client)
            self->guests[i] = self->guests[--self->guest_count];
    self->clients[client->place] = NULL;
    self->listen_at = 0; /* a descriptor is free, so the port may listen again */
    if (client->place < self->free_hint)
        self->free_hint = client->place;
}

/* Bytes of answers that wait for all clients together. */
static uint64_t count_unread(const struct door *self)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < self->place_count; i++)
        bytes += self->clients[i] == NULL ? 0 : door_client_unread(self->clients[i]);
    return bytes;
}

static void sweep_soon(struct door *self, wire_time now)
{
    if (self->sweep_at == WIRE_NEVER)
        self->sweep_at = now + SWEEP_EVERY;
}

static void mark_dirty(struct door *self, struct door_client *client)
{
    if (client->is_dirty)
        return;
    client->is_dirty = true;
    client->next_dirty = self->dirty;
    self->dirty = client;
}

static void give_turn(struct door *self, struct door_client *client)
{
    if (client->has_turn)
        return;
    client->has_turn = true;
    client->next_turn = NULL;
    struct door_client ***last = door_keys_shakes_hands(client) ? &self->shakes : &self->turns;
    **last = client;
    *last = &client->next_turn;
}

/* Removes the first client from the queue of turns. */
static void end_turn(struct door *self)
{
    struct door_client *client = self->turn;
    self->turn = client->next_turn;
    if (self->turn == NULL)
        self->turns = &self->turn;
    client->has_turn = false;
    self->taken = 0;
}

/* --- connections ------------------------------------------------------------------------------ */

/* Returns NULL, and closes the file, if epoll refuses it. */
static struct door_client *add_client(struct door *self, int file, wire_time now)
{
    struct door_client *client = wire_alloc(sizeof *client);
    *client = (struct door_client){
        .number = ++self->number, .zmtp = {.side = ZMTP_ROUTER}, .came_at = now, .heard_at = now};
    self->accepted++;
    if (!wire_port_add(&self->port, &client->tcp, client, file, now)) {
        free(client);
        return NULL;
    }
    if (self->is_for_peers)
        wire_stream_watch(file, SOCKET_PEER_IDLE_S, SOCKET_PROBES, SOCKET_PEER_UNACKED_MS);
    else
        wire_stream_watch(file, IDLE_S, PROBES, UNACKED_MS);
    client->address = socket_far_address(file);
    client->place = take_place(self);
    self->clients[client->place] = client;
    door_keys_greet(&self->keys, client);
    door_memory_charge(&self->memory, client);
    mark_dirty(self, client);
    sweep_soon(self, now);
    return client;
}

/* Stops accepting until then. New connections wait in the kernel. */
static void rest_until(struct door *self, wire_time then)
{
    wire_port_listen(&self->port, false);
    self->listen_at = then;
}

/* Clients may not take the last descriptors: replicas need some to hear each other, and so does a
 * monitor that wants to know what is wrong. */
static void say_full(struct door *self, wire_time now)
{
    wire_say_gated(&self->lines, now,
                   "few open files are left with %" PRIu32 " clients connected: new clients "
                   "wait, or replace an idle one; raise the limit (ulimit -n)",
                   self->port.count);
}

/* Returns the guest that has been silent for longest. There must be a guest. */
static struct door_client *quietest_guest(const struct door *self)
{
    struct door_client *quietest = self->guests[0];
    for (unsigned i = 1; i < self->guest_count; i++)
        if (self->guests[i]->heard_at < quietest->heard_at)
            quietest = self->guests[i];
    return quietest;
}

/* Adds a client as a guest. If there are too many, closes the quietest one first. */
static void add_guest(struct door *self, int file, wire_time now)
{
    say_full(self, now);
    if (self->guest_count == WIRE_BRIEF_CLIENTS_MAX) {
        self->refused++;
        close_client(self, quietest_guest(self));
    }
    struct door_client *guest = add_client(self, file, now);
    if (guest != NULL)
        self->guests[self->guest_count++] = guest;
}

/* Pauses accepting while the next client would displace a guest that was active a moment ago. */
static void pace_guests(struct door *self, wire_time now)
{
    if (self->guest_count < WIRE_BRIEF_CLIENTS_MAX)
        return;
    wire_time next = quietest_guest(self)->heard_at + WIRE_BRIEF_TIME;
    if (next > now)
        rest_until(self, next);
}

static void admit(void *door, int file, wire_time now)
{
    struct door *self = door;
    if (file < self->files_max)
        add_client(self, file, now);
    else
        add_guest(self, file, now);
    pace_guests(self, now);
}

static void accept_clients(struct door *self, wire_time now)
{
    if (wire_port_accept(&self->port, admit, self, now))
        return;
    say_full(self, now);
    self->refused++;
    rest_until(self, now + REST);
}

/* --- in --------------------------------------------------------------------------------------- */

/* Closes clients while all together take too much memory. */
static void make_room(struct door *self)
{
    struct door_client *most;
    while ((most = door_memory_find_surplus(&self->memory)) != NULL) {
        self->closed_unread++;
        close_client(self, most);
    }
}

/* Drops the answers for a client whose connection is broken. Its earlier input is still read, as a
 * ROUTER does. */
static void forget_answers(struct door *self, struct door_client *client)
{
    wire_stream_forget(&client->tcp.stream);
    door_memory_charge(&self->memory, client);
    client->is_deaf = true;
    wire_stream_await(&client->tcp.stream, EPOLLIN);
    if (client->is_paused)
        give_turn(self, client);
}

static void take_event(struct door *self, const struct epoll_event *event, wire_time now)
{
    if (event->data.ptr == &self->port) {
        accept_clients(self, now);
        return;
    }
    struct door_client *client = event->data.ptr;
    if (!door_client_is_open(client))
        return;
    if ((event->events & (EPOLLERR | EPOLLHUP)) != 0)
        forget_answers(self, client);
    else if ((event->events & EPOLLOUT) != 0)
        mark_dirty(self, client);
    if ((event->events & ~(uint32_t)EPOLLOUT) == 0 || client->has_turn)
        return; /* more input is read only after its turn */
    client->heard_at = now;
    size_t allowed = door_memory_allow(&self->memory, client);
    if (allowed == 0) {
        mark_dirty(self, client); /* the flush stops listening to it */
        return;
    }
    bool alive = door_client_fill(client, allowed);
    door_memory_charge(&self->memory, client);
    if (alive)
        give_turn(self, client);
    else
        close_client(self, client);
    make_room(self);
}

/* Frees closed clients, but for those that are still queued for a turn. */
static void free_closed(struct door *self)
{
    struct door_client **at = &self->closed;
    while (*at != NULL) {
        struct door_client *client = *at;
        if (client->has_turn) {
            at = &client->next_closed;
            continue;
        }
        *at = client->next_closed;
        free(client);
    }
}

/* Returns true if the client has not greeted, or has not read its answers, in time. */
static bool has_taken_too_long(const struct door *self, struct door_client *client, wire_time now)
{
    if (client->zmtp.stage != ZMTP_OPEN)
        return now - client->came_at > self->limits.greeting_time;
    return wire_port_is_stalled(&client->tcp, now, self->limits.unread_time);
}

static void sweep(struct door *self, wire_time now)
{
    /* If this process was stalled, it missed what clients did meanwhile: restart their timeouts. */
    bool is_late = now - self->sweep_at > SWEEP_EVERY;
    self->sweep_at = WIRE_NEVER;
    for (uint32_t i = 0; i < self->place_count; i++) {
        struct door_client *client = self->clients[i];
        if (client == NULL)
            continue;
        if (is_late)
            client->came_at = client->tcp.moved_at = now;
        if (has_taken_too_long(self, client, now)) {
            self->closed_slow++;
            close_client(self, client);
        } else if (client->zmtp.stage != ZMTP_OPEN || client->tcp.bytes > 0) {
            door_memory_judge(&self->memory, client, now);
            sweep_soon(self, now);
        }
    }
}

static void follow_list(struct door *self)
{
    for (uint32_t i = 0; i < self->place_count; i++) {
        struct door_client *client = self->clients[i];
        if (client != NULL && !door_keys_judge(&self->keys, client))
            close_client(self, client);
    }
}

static void look(struct door *self)
{
    struct epoll_event events[EVENTS_MAX];
    wire_time now = clock_now();
    self->looked = true;
    if (door_keys_have_changed(&self->keys, now))
        follow_list(self);
    if (now >= self->sweep_at)
        sweep(self, now);
    if (now >= self->listen_at)
        wire_port_listen(&self->port, true);
    int count =
        epoll_wait(self->port.set, events, self->turn == NULL ? EVENTS_MAX : EVENTS_BEHIND, 0);
    for (int i = 0; i < count; i++)
        take_event(self, &events[i], now);
}

/* Tells the client why it is refused, if the connection takes that without waiting. */
static void refuse(struct door *self, struct door_client *client)
{
    wire_time now = clock_now();
    door_keys_note_refusal(&self->keys, client, now);
    wire_port_flush(&client->tcp, now);
}

/* Lets a peer go by its identity once its handshake has ended. Only identities that are shorter than
 * the door's own ids count, so that the two kinds never meet. Of two connections the later one stays. */
static void name_peer(struct door *self, struct door_client *client)
{
    const struct wire_client *name = &client->zmtp.identity;
    if (!self->is_for_peers || client->is_named || client->zmtp.stage != ZMTP_OPEN ||
        name->size == 0 || name->size >= ID_BYTES)
        return;
    struct door_client *other = find_named(self, name);
    client->is_named = true;
    if (other != NULL)
        close_client(self, other->number < client->number ? other : client);
}

/* A peer's input is read on in the same turn, so that one flush covers all that it has sent. */
static enum zmtp_event next_of(struct door_client *client, struct wire_message *message)
{
    enum zmtp_event event = door_client_next(client, message);
    while (event == ZMTP_NOTHING && client->may_have_more) {
        if (!door_client_fill(client, SIZE_MAX)) {
            client->ends = true;
            break;
        }
        event = door_client_next(client, message);
    }
    return event;
}

/* Reads the client's next whole message. */
static enum zmtp_event read_client(struct door *self, struct door_client *client,
                                   struct wire_message *message)
{
    if (!door_client_is_open(client))
        return ZMTP_NOTHING;
    size_t unread = door_client_unread(client);
    client->is_paused = unread > self->limits.unread_client_bytes;
    if (client->is_paused)
        return ZMTP_NOTHING;
    enum zmtp_event event = next_of(client, message);
    if (door_client_unread(client) > unread) /* the answer to a PING, or a handshake's */
        mark_dirty(self, client);
    if (event != ZMTP_NOTHING)
        door_memory_release(&self->memory, client);
    else if (door_client_untaken(client) > 0)
        sweep_soon(self, client->heard_at);
    if (client->zmtp.refusal != ZMTP_NOT_REFUSED)
        refuse(self, client);
    door_memory_charge(&self->memory, client);
    if (event == ZMTP_BAD || (event == ZMTP_NOTHING && client->ends))
        close_client(self, client);
    else
        name_peer(self, client);
    self->closed_bad += event == ZMTP_BAD;
    return event;
}

enum frames_outcome door_receive(struct door *self, struct wire_message *message)
{
    if (!self->looked)
        look(self);
    while (self->turn != NULL) {
        struct door_client *client = self->turn;
        enum zmtp_event event = read_client(self, client, message);
        bool more = event == ZMTP_MESSAGE || event == ZMTP_MALFORMED;
        if (!more || ++self->taken == TURN_MESSAGES) {
            end_turn(self);
            if (more)
                give_turn(self, client);
        }
        if (event == ZMTP_MESSAGE)
            message->client = id_of(client);
        if (more && self->is_for_peers)
            self->last = id_of(client);
        if (event == ZMTP_MESSAGE && self->gate.self != NULL)
            message->client.is_held_back =
                self->gate.holds_back(self->gate.self, message, client->tcp.stream.descriptor);
        if (event != ZMTP_NOTHING)
            return event == ZMTP_MESSAGE ? FRAMES_MESSAGE : FRAMES_BAD_HEAD;
    }
    return FRAMES_NOTHING;
}

const char *door_last_host(const struct door *self, char host[WIRE_NUMBER_BYTES])
{
    const struct door_client *client = find(self, &self->last);
    if (client == NULL)
        return NULL;
    socket_far_number(client->tcp.stream.descriptor, host);
    return host;
}

/* --- out -------------------------------------------------------------------------------------- */

static void flush_client(struct door *self, struct door_client *client, wire_time now)
{
    if (!wire_port_flush(&client->tcp, now)) {
        forget_answers(self, client);
        return;
    }
    door_memory_charge(&self->memory, client);
    size_t left = door_client_unread(client);
    if (left > 0)
        sweep_soon(self, now);
    /* A client that does not read its answers is not listened to. */
    bool listens = left <= self->limits.unread_client_bytes && !client->charge.waits;
    wire_stream_await(&client->tcp.stream, (left > 0 ? EPOLLOUT : 0u) | (listens ? EPOLLIN : 0u));
    if (listens && client->is_paused)
        give_turn(self, client);
}

static void send_busy(struct door_client *client, const struct wire_message *answer,
                      struct wire_writer *room)
{
    struct wire_message busy = *answer;
    busy.reply = (struct wire_reply_body){.tag = answer->reply.tag,
                                          .ballot = answer->reply.ballot,
                                          .status = WIRE_STATUS_BUSY,
                                          .leader = answer->reply.leader,
                                          .is_forwarded = answer->reply.is_forwarded};
    busy.payload = buf_copy(span_of(NULL, 0));
    zmtp_send(&client->zmtp, &busy, room, &client->tcp.stream.out);
    buf_unref(&busy.payload);
}

bool door_send(struct door *self, const struct wire_client *to, const struct wire_message *message,
               struct wire_writer *room)
{
    struct door_client *client = find(self, to);
    if (client == NULL || client->is_deaf)
        return false;
    if (to->is_read && message->type == WIRE_MESSAGE_REPLY &&
        !door_memory_takes_answer(&self->memory, client, message->payload->size))
        send_busy(client, message, room);
    else
        zmtp_send(&client->zmtp, message, room, &client->tcp.stream.out);
    door_memory_charge(&self->memory, client);
    mark_dirty(self, client);
    make_room(self);
    /* Write early, so that the client reads these answers while the next ones are made. */
    if (door_client_unread(client) >= FLUSH_BYTES && !wire_stream_wants_room(&client->tcp.stream))
        flush_client(self, client, clock_now());
    return door_client_is_open(client);
}

static void flush_dirty(struct door *self)
{
    wire_time now = self->dirty == NULL ? 0 : clock_now();
    while (self->dirty != NULL) {
        struct door_client *client = self->dirty;
        self->dirty = client->next_dirty;
        client->is_dirty = false;
        if (door_client_is_open(client))
            flush_client(self, client, now);
    }
}

static struct door_client *next_shake(struct door *self)
{
    struct door_client *client = self->shake;
    self->shake = client->next_turn;
    if (self->shake == NULL)
        self->shakes = &self->shake;
    client->has_turn = false;
    return client;
}

/* A step of a handshake yields no message. The client has its right before its first one is read.
 */
static void shake_hands(struct door *self, struct door_client *client)
{
    struct wire_message none;
    read_client(self, client, &none);
    if (!door_client_is_open(client) || door_keys_shakes_hands(client))
        return;
    if (door_keys_judge(&self->keys, client))
        give_turn(self, client);
    else
        close_client(self, client);
}

void door_flush(struct door *self)
{
    flush_dirty(self);
    for (int i = 0; i < HANDSHAKES_MAX && self->shake != NULL; i++)
        shake_hands(self, next_shake(self));
    for (struct door_client *next; (next = door_memory_resume(&self->memory)) != NULL;)
        mark_dirty(self, next);
    flush_dirty(self);
    if (self->role.ops != NULL && self->is_congested != door_memory_is_congested(&self->memory))
        self->role.ops->congestion(self->role.self, self->is_congested = !self->is_congested);
    self->looked = false;
    free_closed(self);
}

wire_time door_deadline(const struct door *self)
{
    if (self->turn != NULL || self->shake != NULL)
        return 0;
    wire_time due =
        self->port.listens || self->sweep_at < self->listen_at ? self->sweep_at : self->listen_at;
    bool watches_list = self->keys.key_list != NULL && self->port.count > 0;
    return watches_list && self->keys.look_at < due ? self->keys.look_at : due;
}

/* --- the port --------------------------------------------------------------------------------- */

/* Returns the lowest descriptor that makes a client a guest. The system hands out the lowest free
 * descriptor, so its number shows how many are in use. */
static int count_files(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur > INT32_MAX)
        return INT32_MAX - WIRE_BRIEF_CLIENTS_MAX;
    int files = (int)limit.rlim_cur;
    int kept = files / 4 < WIRE_KEPT_FILES ? files / 4 : WIRE_KEPT_FILES;
    return files - kept - WIRE_BRIEF_CLIENTS_MAX;
}

struct door *door_open(const char *flag, const char *address, char *problem)
{
    int listener = socket_listen(flag, address, problem);
    if (listener < 0)
        return NULL;
    struct door *self = wire_calloc(1, sizeof *self);
    if (!wire_port_open(&self->port, &listener, 1)) {
        snprintf(problem, SOCKET_PROBLEM_BYTES, "%s: cannot wait for clients: %s", flag,
                 strerror(errno));
        free(self);
        return NULL;
    }
    self->files_max = count_files();
    self->turns = &self->turn;
    self->shakes = &self->shake;
    self->sweep_at = WIRE_NEVER;
    self->limits = (struct door_limits){.greeting_time = WIRE_GREETING_TIME,
                                        .unread_time = WIRE_UNREAD_TIME,
                                        .unread_client_bytes = (size_t)WIRE_UNREAD_CLIENT_BYTES,
                                        .kept_bytes = (uint64_t)WIRE_KEPT_BYTES_MAX};
    door_memory_init(&self->memory, &self->port, self->limits.kept_bytes);
    return self;
}

struct door *door_open_for_peers(const char *flag, const char *address,
                                 const struct wire_keys *keys, char *problem)
{
    struct door *self = door_open(flag, address, problem);
    if (self == NULL)
        return NULL;
    self->is_for_peers = true;
    self->files_max = INT32_MAX;
    self->keys = (struct door_keys){.own = keys, .is_for_peers = true};
    return self;
}

void door_set_limits(struct door *self, const struct door_limits *limits)
{
    self->limits = *limits;
    self->memory.limit = limits->kept_bytes;
}

void door_set_role(struct door *self, struct smr_role role)
{
    self->role = role;
}

void door_set_keys(struct door *self, const struct wire_keys *keys, struct key_list *key_list)
{
    self->keys = (struct door_keys){.own = keys, .key_list = key_list};
}

void door_set_gate(struct door *self, struct door_gate gate)
{
    self->gate = gate;
}

/* Writes unsent answers until all are sent, or LINGER is over. */
static void linger(struct door *self)
{
    wire_time end = clock_now() + LINGER, now;
    wire_port_listen(&self->port, false);
    door_flush(self);
    while (count_unread(self) > 0 && (now = clock_now()) < end) {
        struct pollfd item = {.fd = self->port.set, .events = POLLIN};
        struct epoll_event events[EVENTS_MAX];
        poll(&item, 1, (int)((end - now) / WIRE_MS) + 1);
        int count = epoll_wait(self->port.set, events, EVENTS_MAX, 0);
        for (int i = 0; i < count; i++) {
            struct door_client *client = events[i].data.ptr;
            if ((events[i].events & (EPOLLERR | EPOLLHUP)) != 0)
                close_client(self, client);
            else if (door_client_is_open(client))
                flush_client(self, client, now);
            /* Its input is of no use now. */
            wire_stream_await(&client->tcp.stream, door_client_unread(client) > 0 ? EPOLLOUT : 0);
        }
    }
}

void door_close(struct door **door)
{
    struct door *self = *door;
    *door = NULL;
    if (self == NULL)
        return;
    if (!self->is_for_peers) /* they send again what gets no answer */
        linger(self);
    for (uint32_t i = 0; i < self->place_count; i++)
        if (self->clients[i] != NULL) {
            door_client_hang_up(self->clients[i]);
            close_client(self, self->clients[i]);
        }
    while (self->turn != NULL)
        end_turn(self);
    while (self->shake != NULL)
        next_shake(self);
    free_closed(self);
    if (self->gate.self != NULL)
        self->gate.destroy(self->gate.self);
    free(self->clients);
    wire_port_close(&self->port);
    free(self);
}

int door_descriptor(const struct door *self)
{
    return self->port.set;
}

void door_address(const struct door *self, char address[DOOR_ADDRESS_BYTES])
{
    wire_port_name(self->port.listeners[0], getsockname, address, DOOR_ADDRESS_BYTES);
}

void door_figures(const struct door *self, struct wire_writer *out)
{
    uint64_t unread = count_unread(self);
    wire_figure_number(out, "clients.connected", self->port.count);
    wire_figure_number(out, "clients.accepted", self->accepted);
    wire_figure_number(out, "clients.unread_bytes", unread);
    wire_figure_number(out, "clients.unfinished_bytes", self->port.bytes - unread);
    wire_figure_number(out, "clients.refused_for_files", self->refused);
    wire_figure_number(out, "clients.closed_as_slow", self->closed_slow);
    wire_figure_number(out, "clients.closed_for_bytes", self->closed_unread);
    wire_figure_number(out, "clients.closed_for_other_protocols", self->closed_bad);
    door_keys_figures(&self->keys, self->clients, self->place_count, out);
}
