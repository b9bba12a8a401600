/* What actor.c (rounds), actor_link.c (sockets, routes) and actor_figures.c share. Nobody else
 * includes it. */
#ifndef MADKV_ACTORS_ACTOR_PRIVATE_H
#define MADKV_ACTORS_ACTOR_PRIVATE_H

#include "actors/runtime/actor.h"
#include "actors/net/frames.h"
#include "actors/net/link.h"
#include "actors/net/unsent.h"
#include "smr/events.h"
#include "wire/base/histogram.h"
#include "wire/cli/say.h"
#include "smr/clones.h"

struct actor_socket {
    void *handle;         /* the ZeroMQ socket, the channel's state, or of GROUPS the outlet; owned */
    const struct channel_ops *channel; /* of a door or a dealer; else NULL */
    enum actor_link link; /* who may be there */
    enum wire_role role;  /* of SIBLING and PEER: who is */
    wire_replica replica; /* likewise */
    bool ready;           /* there is more to take, whatever the descriptor says */
    bool sent;            /* something was sent since it was last looked at */
    struct actor *sibling;        /* who is there, if the parcels are counted, ... */
    struct actor_socket *far_end; /* ... and with which socket */
    _Atomic uint64_t posted;      /* parcels that the sibling has sent to this end */
    uint64_t taken;               /* of them, those that were received */
    struct frames_inbox inbox; /* of a SIBLING: what came and was not taken up yet; of others: the last head */
};

/* How to reach one actor of one replica. */
struct actor_route {
    void *handle;          /* through which socket, or door; NULL: not at all */
    size_t socket;         /* its place among the actor's */
    bool is_sibling;       /* the messages of a round go in one parcel ... */
    struct frames_parcel *parcel; /* ... this one; NULL: nothing is in it */
    wire_time parcel_due;  /* when it is to be posted; 0: at the end of this round */
    size_t parcel_bytes;   /* payloads in it */
    bool routed;           /* that socket is a ROUTER: `to` comes first */
    struct wire_client to; /* the identity there; size 0: the message names the client */
    struct link *link;     /* through a connection of its own to another process; else NULL; owned */
    struct unsent *unsent; /* its bytes in libzmq; NULL: it has had no large payload */
    uint64_t sent;         /* messages taken by the transport */
    uint64_t sent_bytes;   /* of those taken by a transport out of this process */
    uint64_t refused;      /* messages it would not take; lost */
};

struct actor_clone {
    struct smr_clone_check check;  /* whether a second process of the peer speaks */
    struct wire_client connection; /* of that process, at the port for peers */
    struct wire_message here;      /* its HERE, held back; no payload: none */
};

struct actor {
    struct smr_role role;                                           /* the core */
    struct wire_sender self;                                        /* who it is */
    struct bell *bell;                                              /* of its thread */
    struct actor_peer_sockets peer_sockets;                         /* as configured */
    struct door *door;                                              /* of the clients, or NULL */
    struct actor_outlet outlet;                                     /* to other groups, or ops NULL */
    uint8_t replica_count;                                          /* seats that its group may have */
    uint8_t seats;                                                  /* that it has */
    struct actor_reach reach;                                       /* as configured */
    bool wants_peers;                                               /* its port for peers is to be opened ... */
    wire_time listen_again;                                         /* ... but not tried again before */
    wire_time link_patience;                                        /* as configured */
    bool asks_peers;                                                /* likewise */
    struct wire_seat seat;                                          /* likewise */
    wire_time started;                                              /* its first round */
    wire_time links_due;                                            /* the next look at them; WIRE_NEVER: it has none */
    wire_time lines_due;                                            /* likewise, at whether peers' processes have ended */
    wire_time lines_paced;                                          /* each such check moves this time LINE_LOOK ahead */
    _Atomic(const char *) why_unready;                              /* see actor_why_unready */
    _Atomic(wire_time) round_began;                                 /* see actor_round_began */
    wire_time company;                                              /* as configured */
    struct smr_log log;                                             /* ops NULL: none */
    void (*log_figures)(const void *self, struct wire_writer *out); /* NULL: none */
    const void *log_figures_self;                                   /* its argument */

    struct actor_socket sockets[ACTOR_SOCKETS_MAX]; /* all of them */
    size_t socket_count;                            /* how many */
    size_t first_socket;                            /* where the next round begins to drain */
    struct actor_route routes[WIRE_ROLE_COUNT][WIRE_REPLICA_COUNT_MAX]; /* [to][to_replica] */

    struct actor_route *open[WIRE_ROLE_COUNT];                          /* routes with something packed */
    size_t open_count;                                                  /* how many */

    struct smr_out out;         /* what the role wanted in this round */
    struct smr_out held;        /* SEND_DURABLEs that wait for a commit */
    bool dirty;                 /* something was put and is not durable yet */
    uint64_t dirty_bytes;       /* batches among it */
    wire_time dirty_since;      /* since when */
    bool full;                  /* the last commit found no room */
    wire_time retry;            /* while full: when to try again */
    enum smr_room room;         /* as the role was told */
    wire_time room_due;         /* when to look for that again */
    wire_time compact_at;       /* when the log may give disk space back next */
    uint64_t unwatched_bytes;   /* batches made durable since the last look */
    struct wire_writer scratch; /* room to encode in */

    bool leads;                    /* of a proposer: it said so last ... */
    struct wire_ballot leads_with; /* ... of this ballot */
    wire_time birth_asked;         /* of an acceptor: when it first asked to be admitted; 0: never */
    unsigned birth_said;           /* bit per peer that people were told it waits for */
    enum wire_standing standing;   /* of an acceptor: as people were told last */

    uint64_t senseless_places;               /* HEREs that made no sense */
    uint64_t relinked;                       /* times a DEALER was connected afresh */
    uint64_t rounds;                         /* rounds that had a cause */
    uint64_t received[FRAMES_OUTCOME_COUNT]; /* messages taken off sockets, by what they were */
    uint64_t dropped_full;                   /* messages dropped because the disk is full */
    struct wire_histogram commit_us;         /* how long commits took */
    struct wire_histogram round_us;          /* how long rounds took, from the first message on */
    struct smr_events events;                /* what happened lately to the log */
    struct wire_say_gate gate;               /* for lines that outsiders cause */
    struct actor_clone clones[WIRE_REPLICA_COUNT_MAX]; /* by peer */
};

/* Whether it is one of ZeroMQ's. */
static inline bool actor_socket_is_zmq(const struct actor_socket *socket)
{
    return socket->channel == NULL && socket->link != ACTOR_LINK_GROUPS;
}

static inline bool actor_socket_has_parcel(const struct actor_socket *socket)
{
    return atomic_load(&socket->posted) != socket->taken;
}

/* As actor_add_socket, for a door or a dealer. */
void actor_add_channel(struct actor *self, void *handle, const struct channel_ops *channel, enum actor_link link,
                       enum wire_role role, wire_replica replica);

/* Puts a message on the way; a refusal is counted as a loss. */
void actor_send(struct actor *self, enum wire_role to, wire_replica to_replica,
                const struct wire_message *message);

/* Sends out of this process. to: the connection, where the socket is a ROUTER; else NULL. False: it was not taken. */
bool actor_put_on(struct actor *self, struct actor_socket *socket, const struct wire_client *to,
                  const struct wire_message *message);
/* Of a peer's DEALER, which takes messages only while it is connected. */
bool actor_socket_is_connected(struct actor_socket *socket);

/* To a sibling, soon: SEND_LAZY of smr/out.h. */
void actor_send_lazy(struct actor *self, enum wire_role to, const struct wire_message *message);

/* Writes what is queued for peers, and posts what is packed: now siblings see it. What may wait for company waits. */
void actor_flush(struct actor *self);
/* When it will not wait any longer; WIRE_NEVER: nothing waits. */
wire_time actor_flush_due(const struct actor *self);

/* At the end: destroys what is packed and was not posted. */
void actor_drop_packed(struct actor *self);

/* After sends: which sockets have something that their descriptors may no longer tell of. */
void actor_look_again(struct actor *self);

/* Takes one message off a socket and judges who sent it. Faults are counted and said here. */
enum frames_outcome actor_receive(struct actor *self, struct actor_socket *socket,
                                  struct wire_message *message);

/* A bit for each peer that it is to be connected to: the group's seats, and those that are about to join. It is, as far as
 * their addresses are known. */
unsigned actor_reach_all(struct actor *self);
/* Of a message for the role: what it says about the size of the group. */
void actor_reach_note(struct actor *self, const struct wire_message *message);
/* Opens the port for peers, if it is time. */
void actor_reach_listen(struct actor *self, wire_time now);

/* Asks peers that say nothing who they are, if it is time for that. */
void actor_look_at_links(struct actor *self, wire_time now);
/* Something happened on a connection to a peer: it may have ended. */
void actor_watch_soon(struct actor *self);
/* Tells the role of peers whose processes have ended, if it is time to look. True: there was something to tell. */
bool actor_watch_lines(struct actor *self, wire_time now);
/* Whether a message is not for the role, but about who and where replicas are: a question, an answer or a notice. */
bool actor_take_outside(struct actor *self, struct actor_socket *socket, const struct wire_message *message);

/* Takes a peer's HERE. False: it makes no sense. */
bool actor_hear_place(const struct actor *self, const struct wire_message *message);

/* Returns true if a message at the port for peers may be a clone's, so that the role must not get it. */
bool actor_holds_back(struct actor *self, const struct wire_message *message);
/* Takes a message from a peer's DEALER. Ends the process if the peer has found it to be a clone. */
void actor_hear_peer(struct actor *self, const struct wire_message *message);
/* Call it when a peer's DEALER has no more messages: its connection may have broken. */
void actor_check_connection(struct actor *self, struct actor_socket *socket);
void actor_free_clones(struct actor *self);

/* The answer to a STATUS_ASK in the name of the role; the caller clears it. */
struct wire_message actor_status(struct actor *self, const struct wire_message *ask);
/* Sends it to another actor of this replica. */
void actor_answer_status(struct actor *self, const struct wire_message *ask);
/* The API's answer to a client with this actor's own figures behind it. */
void actor_extend_status(struct actor *self, struct wire_message *status);

#endif
