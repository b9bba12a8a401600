/* The *door*: an API's TCP listener for clients. It speaks ZeroMQ's wire protocol (wire/net/zmtp.h)
 * without libzmq, and looks like a ROUTER to clients.
 *
 * There are two reasons not to use libzmq here. Clients' messages are most of a server's work: a
 * ROUTER needs two threads and a dozen system calls for each, the door one read and a share of a
 * write. And no input from a stranger may end the process, as an assertion in a library could.
 *
 * It is a port (wire/net/port.h), whose one descriptor goes into the loop of the actor's thread. In
 * a round the actor takes messages until there are none or it had enough, answers some, and has all
 * answers written at the end (door_flush), those of one connection with one system call.
 *
 * Every message carries the number of its connection (struct wire_client), which is never used
 * again; an answer to a connection that is gone is refused.
 *
 * What a client may cost, and what happens then (wire/base/limits.h has the numbers):
 *   - It has not finished its greeting in time: closed.
 *   - It does not read its answers: what it sends is not read any more, and when nothing moved for
 *     long, it is closed.
 *   - Unread answers and unfinished messages of all clients take much memory: the door pushes back
 *     (door_memory.h).
 *   - Its connection leaves few descriptors for replicas and monitors: it is a guest. There are few
 *     guests; the one that is quiet for longest gives way to the next one, and a line says so.
 *   - Rubbish: counted, closed, said at a limited rate. A message whose frames make no sense is
 *     dropped, and the connection stays.
 *
 * With keys (wire/net/zmtp_keys.h) only nodes and listed clients come in, and each message carries
 * the right of its connection's key. A new list closes the connections of the keys that it lacks.
 * Handshakes run after a round's answers are written, a few at a time, so that strangers cannot
 * delay connected clients.
 *
 * A door can also be the port for peers, in place of libzmq's ROUTER. There a connection goes by the
 * identity that it brings, and a later one with that identity replaces it. Only the cluster's own
 * key comes in, and nobody is a guest.
 *
 * Thread: one, the actor's; door_open and door_close: `main`. */
#ifndef MADKV_ACTORS_DOOR_H
#define MADKV_ACTORS_DOOR_H

#include "actors/net/channel.h"
#include "actors/net/key_list.h"
#include "smr/role.h"
#include "wire/net/names.h"

#define DOOR_ADDRESS_BYTES 128

struct door;

/* The functions below, for an actor. */
extern const struct channel_ops door_channel;

/* What a client may cost; those of wire/base/limits.h unless a test sets others. */
struct door_limits {
    wire_time greeting_time;    /* WIRE_GREETING_TIME */
    wire_time unread_time;      /* WIRE_UNREAD_TIME */
    size_t unread_client_bytes; /* WIRE_UNREAD_CLIENT_BYTES */
    uint64_t kept_bytes;        /* WIRE_KEPT_BYTES_MAX */
};

/* Sees each message before the API does. */
struct door_gate {
    /* Returns true if the API must answer BUSY. connection: the descriptor that the message came
     * through. */
    bool (*holds_back)(void *self, const struct wire_message *message, int connection);
    void (*destroy)(void *self);
    void *self; /* NULL: there is no gate */
};

/* Listens on host:port, 0: any free port. NULL: `problem`, of SOCKET_PROBLEM_BYTES, holds a line
 * that begins with the flag that gave the address. */
struct door *door_open(const char *flag, const char *address, char *problem);
/* Likewise for peers. `keys` must outlive the door; NULL: connections stay plain. */
struct door *door_open_for_peers(const char *flag, const char *address,
                                 const struct wire_keys *keys, char *problem);
/* Waits up to half a second for unsent answers. *door becomes NULL; NULL is ignored. */
void door_close(struct door **door);

/* Call the setters before any client connects. */
void door_set_limits(struct door *self, const struct door_limits *limits);
/* `keys` and `key_list` must outlive the door. If `keys` is NULL, connections stay plain. */
void door_set_keys(struct door *self, const struct wire_keys *keys, struct key_list *key_list);
/* The door calls its hang_up and congestion. It must outlive the door. */
void door_set_role(struct door *self, struct smr_role role);
/* The door takes ownership of the gate. */
void door_set_gate(struct door *self, struct door_gate gate);

/* Returns a descriptor that is readable while the door has input. */
int door_descriptor(const struct door *self);
/* As host:port, with the port that was chosen. */
void door_address(const struct door *self, char address[DOOR_ADDRESS_BYTES]);

/* Takes the next message, from the clients in turn. Returns FRAMES_NOTHING if there is none; the
 * door polls for more input after the next door_flush. */
enum frames_outcome door_receive(struct door *self, struct wire_message *message);
/* Returns the IP address that the last message came from, or NULL if its connection is gone. */
const char *door_last_host(const struct door *self, char host[WIRE_NUMBER_BYTES]);
/* Queues a message for one client. Returns false if the client is gone, or was closed for its
 * unread answers. room: scratch space; it holds the message's head afterwards. */
bool door_send(struct door *self, const struct wire_client *to, const struct wire_message *message,
               struct wire_writer *room);
/* Writes the queued messages, as far as the connections take them. */
void door_flush(struct door *self);

/* Returns when door_receive must be called even without input; WIRE_NEVER if only input needs
 * it. */
wire_time door_deadline(const struct door *self);

/* Appends clients.*: connections, bytes that they have not read, and what was closed or refused. */
void door_figures(const struct door *self, struct wire_writer *out);

#endif
