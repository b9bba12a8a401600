/* An actor: one role with the sockets it speaks through and, if it has one, its log. The shell
 * around a pure core; nothing here knows a ballot, a slot or a quorum.
 *
 * A round, in this order:
 *   1. every ready socket is drained, round robin and at most ACTOR_DRAIN_MAX messages each; each
 *      message goes to the role (receive);
 *   2. the role is woken if its deadline has passed (wake), then gathers (settle);
 *   3. what the role wants is carried out in order: puts are queued to the log, SEND leaves at
 * once, SEND_DURABLE is held if any put is not durable yet;
 *   4. one commit; then what was held leaves, and the role hears of it (durable).
 * So all that arrived while a commit was on its way to the disk shares the next one.
 *
 * A ZeroMQ socket's descriptor becomes readable when its state changes, not while messages are there, and a
 * send may eat that up (zmq_getsockopt, ZMQ_FD). So a socket is drained until it is empty, or stays `ready`
 * by itself, and after a send it is asked whether something has come (ZMQ_EVENTS).
 *
 * Each such question costs system calls, and so does the next send to a socket that was found empty. So two actors
 * of a replica count the parcels on their pair (actor_pair): the receiver asks only for those that are there, and the
 * sender rings its thread's bell (actors/os/bell.h).
 *
 * Drops are counted by kind and said at a limited rate. What comes from outside and makes no sense
 * is dropped; from another actor of this replica it is a bug and ends the process. Whoever a
 * message says it is from must be at the other end of the connection, so that a role may rely on
 * sender.role and sender.replica; cluster, group, birth and start are the role's to judge.
 *
 * A connection can be up and lead nowhere: another process that takes our identity at the peer's ROUTER gets it,
 * and what we send from then on is swallowed there without a word. So a DEALER through which messages leave
 * and none comes is connected afresh after link_patience, which takes the identity back (actors/net/link.h).
 *
 * No room on the disk (WIRE_FULL): what is held stays held, the commit is tried again every
 * ACTOR_FULL_RETRY, and once a lot is held the messages that would add to it are dropped. The role is
 * told (room), as it is when the log says that little is left: so that what can wait is refused while
 * there is still room for what cannot.
 *
 * Thread: one at a time. Built by `main`, then run by one thread of the runtime; which one it does
 * not know. */
#ifndef MADKV_ACTORS_ACTOR_H
#define MADKV_ACTORS_ACTOR_H

#include <stdatomic.h>
#include <poll.h>
#include <zmq.h>

#include "wire/cluster/seat.h"
#include "actors/net/door.h"
#include "actors/os/bell.h"
#include "smr/role.h"

#define ACTOR_SOCKETS_MAX 16                    /* sockets of an actor */
#define ACTOR_DRAIN_MAX 64                      /* messages taken off one socket in a round */
#define ACTOR_SLOW_COMMIT (1 * WIRE_SECOND)     /* a commit that takes so long is an event */
#define ACTOR_FULL_RETRY (1 * WIRE_SECOND)      /* between commits while the disk is full, and between
                                                   looks at how much room is left */
#define ACTOR_BIRTH_PATIENCE (3 * WIRE_SECOND)  /* then it is said who has not admitted a new disk */
#define ACTOR_WATCH_BYTES (1024 * 1024)         /* batches made durable between two such looks, at most */
#define ACTOR_LAZY_BYTES (1024 * 1024)          /* a commit with more batches does not wait for SMR_LATE_COMMIT */
#define ACTOR_LINK_PATIENCE (3 * WIRE_SECOND)   /* a peer that is sent to and says nothing for so long is
                                                   connected to afresh */
#define ACTOR_HELD_MAX 4096                     /* held messages; more while full: see above */
#define ACTOR_HELD_BYTES_MAX (32 * 1024 * 1024) /* bytes put and not durable; likewise */

/* Who is at the other end of a socket. */
enum actor_link {
    ACTOR_LINK_SIBLING, /* PAIR over inproc: the actor `role` of this replica */
    ACTOR_LINK_PEER,    /* DEALER over TCP: the actor `role` of replica `replica` */
    ACTOR_LINK_PEERS,   /* ROUTER over TCP: proposers, learners and streamers of the other replicas */
    ACTOR_LINK_CLIENTS, /* the clients' door: anybody */
    ACTOR_LINK_MANAGER, /* DEALER over TCP: the clients' port of manager `replica` */
    ACTOR_LINK_GROUPS,  /* an outlet: the clients' ports of any group */
};

/* Connections to the clients' ports of any group, opened when they are needed: whoever makes one knows where they are. */
struct actor_outlet_ops {
    /* Readable when something may have come. */
    int (*descriptor)(const void *self);
    /* To a replica of the group that the message names as its sender's. False: not taken. */
    bool (*send)(void *self, wire_replica to, const struct wire_message *message);
    /* What was sent leaves. */
    void (*flush)(void *self);
    /* False: nothing has come. The message is the caller's; its `client` names the connection. */
    bool (*receive)(void *self, struct wire_message *message);
    void (*destroy)(void *self);
};

struct actor_outlet {
    const struct actor_outlet_ops *ops; /* NULL: there is none */
    void *self;                         /* its state */
};

/* What an actor needs to connect to peers while it runs (actors/runtime/actor_reach.c). The texts must outlive it. */
struct actor_reach {
    bool is_elastic;                            /* its group may change its size */
    struct wire_client identity;                /* of its connections; size 0: it makes none */
    enum wire_role there;                       /* who answers them */
    const char *listed[WIRE_REPLICA_COUNT_MAX]; /* by seat: the address in the flags; NULL or empty: none */
    const char *p2p_listen;                     /* its replica's port for peers, or NULL */
    bool opens_port;                            /* it is an acceptor that does not listen there yet */
};

/* Which sockets lead to peers. Both kinds speak DEALER and ROUTER, and so with each other. */
struct actor_peer_sockets {
    void *context;                /* of ZeroMQ */
    bool are_builtin;             /* a door and dealers (actors/net/dealer.h) instead of libzmq's sockets, ... */
    const struct wire_keys *keys; /* ... with these keys, which outlive the actor; NULL: plain */
};

struct actor_config {
    struct smr_role role;    /* owned by the actor from now on */
    struct wire_sender self; /* who it is; the sender of what the runtime answers in its name */
    uint8_t replica_count;   /* r of its group, at the start */
    struct actor_reach reach; /* see there */
    struct actor_peer_sockets peer_sockets; /* likewise */
    wire_time link_patience; /* how long a PEER may be silent to what is sent; usually
                                ACTOR_LINK_PATIENCE */
    bool asks_peers;         /* it asks silent peers who they are: one actor of a replica does */
    struct wire_seat seat;   /* of one that asks: where this replica is, for its peers */
    wire_time company;       /* of smr_timing: how long a SEND_LAZY may wait */
    struct smr_log log;      /* where its puts go; ops NULL: it puts nothing. Not owned */
    void (*log_figures)(const void *self, struct wire_writer *out); /* of the log; may be NULL */
    const void *log_figures_self;                                   /* handed to it */
};

struct actor;

struct actor *actor_new(const struct actor_config *config);

/* Hands a socket over, which is already bound or connected (or will be before the actor runs). role
 * and replica say who is there, for SIBLING, PEER and MANAGER. */
void actor_add_socket(struct actor *self, void *socket, enum actor_link link, enum wire_role role,
                      wire_replica replica);

/* Hands the two ends of a pair (socket_pair) to two actors of one replica, which count its parcels. */
void actor_pair(struct actor *one, struct actor *other, void *ends[2]);
/* Names the bell of the thread that runs the actor. Call it before any actor of the replica runs. */
void actor_set_bell(struct actor *self, struct bell *bell);
/* Returns true if a counted parcel waits. Then a round is due. */
bool actor_has_parcel(const struct actor *self);

/* Opens the port for peers. Returns false with a line in `problem` (SOCKET_PROBLEM_BYTES). */
bool actor_listen_to_peers(struct actor *self, const char *address, char *problem);
/* Returns that port's host:port, with the port that was chosen. */
void actor_peers_address(const struct actor *self, char address[DOOR_ADDRESS_BYTES]);
/* Makes a socket to that actor of a peer, or to a manager with identity NULL. It is not connected yet. Returns false likewise. */
bool actor_add_peer(struct actor *self, const struct wire_client *identity, enum wire_role role, wire_replica peer,
                    char *problem);

/* Connects a socket of PEER or MANAGER, which must not be connected yet, to host:port. */
void actor_connect(struct actor *self, enum wire_role role, wire_replica replica, const char *address);

/* Whether there is a route to that actor of a peer. Makes one if the group may grow and the address is known. */
bool actor_reach_peer(struct actor *self, enum wire_role role, wire_replica peer);

/* Hands over the door at which its clients come in; one at most. */
void actor_add_door(struct actor *self, struct door *door);

/* Hands over the outlet through which it calls other groups; one at most. */
void actor_add_outlet(struct actor *self, const struct actor_outlet *outlet);

/* Closes its sockets, its door and its outlet, and destroys its role; *actor becomes NULL. NULL is ignored. */
void actor_destroy(struct actor **actor);

/* Prints what a role has to say: a SMR_SAY. */
void actor_say(const struct smr_effect *effect);

const char *actor_name(const struct actor *self);
size_t actor_socket_count(const struct actor *self);
/* Fills one poll item per socket, in a fixed order. What a descriptor does not tell of, the deadline
 * does. */
void actor_poll_items(const struct actor *self, struct pollfd *items);

/* The first call of all: wakes the role. */
void actor_start(struct actor *self, wire_time now);
/* One round, if there is cause for one. items: as filled by actor_poll_items and polled. */
void actor_round(struct actor *self, const struct pollfd *items);
/* The process is about to end: the role may hand over what others can do in its stead. */
void actor_leave(struct actor *self);
/* Whether it has done so, or there was nothing to hand over. */
bool actor_left(const struct actor *self);
/* When the next round is due if nothing arrives; WIRE_NEVER: only then. */
wire_time actor_deadline(const struct actor *self);
/* Stores whether one client alone is at work, if its role knows that. */
void actor_note_lone_client(const struct actor *self, atomic_bool *lone);

/* The identity of a proposer, learner or streamer, by which an acceptor's ROUTER knows its connection: a letter, the
 * replica from 1 (an identity must not begin with a zero byte), and `process`, a random number that the three of one
 * replica have in common (actors/net/link.h). */
struct wire_client actor_peer_identity(enum wire_role role, wire_replica replica, uint64_t process);

/* Any thread may call these two. Returns the role's `why_unready` after its last round, or that the log is full. */
const char *actor_why_unready(const struct actor *self);
/* Returns WIRE_NEVER between two rounds. */
wire_time actor_round_began(const struct actor *self);

#endif
