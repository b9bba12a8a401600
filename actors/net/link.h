/* The connections of an actor to other processes: one DEALER to each peer, or to each manager.
 *
 * ZeroMQ reconnects by itself after a loss. A link also reconnects if the socket refuses messages
 * for long, if messages get no answer, if the socket is connected to itself, or if the host's name
 * has another IP address (wire/net/dial.h). It resolves the name only while it is down or gets no
 * answer from the right node. A link that sends nothing cannot notice that, so it goes where the
 * link that asks for STATUS has found the peer.
 *
 * ZeroMQ gives a connection up for good if the peer has other keys, or none. So a link also
 * reconnects if it stays down although a new process of that peer has sent to this one.
 *
 * An address can lead to the wrong process: to another replica, to a port for clients, or back to
 * this replica. Nothing would show that before the connection is needed. So a link asks a silent
 * peer for its STATUS now and then, which every version answers with its name. A wrong IP address
 * in the flags ends the process soon after its start. Later, or for a host name, it is only logged.
 *
 * A manager does not sign with its cluster's id. So a link asks each new process of a manager for
 * its STATUS, and drops the messages of a process that names another cluster.
 *
 * A connection has an identity at the peer's ROUTER, and a new connection with the same identity
 * displaces the old one. A node of another cluster with the same replica number would thus cut this
 * one off. So an identity is a plain name and a random part. Programs up to commit c9a539e answer
 * only to the plain name. So the link that asks for STATUS switches to the other kind of identity
 * when it gets no answer, and all other links to that peer follow.
 *
 * Thread: the actor's. */
#ifndef MADKV_ACTORS_LINK_H
#define MADKV_ACTORS_LINK_H

#include "actors/net/dealer.h"
#include "actors/net/gauge.h"
#include "actors/net/line.h"
#include "actors/net/places.h"
#include "wire/net/dial.h"
#include "wire/log/message.h"

#define LINK_LOOK (2 * WIRE_SECOND)     /* a peer that is silent for this long is probed */
#define LINK_FIRST_LOOK (200 * WIRE_MS) /* the same for a peer never heard from ... */
#define LINK_TRIAL                                                                                 \
    (10 * WIRE_SECOND) /* ... this long after the start, while wrong flags end the process */
/* A peer that has never answered within this time is probed as a client would: the address may be a
 * port for clients. */
#define LINK_SILENCE (1 * WIRE_SECOND)
/* How long a wrong address is tolerated. The flags may only be in the wrong order: then the peer,
 * or the answers at the other addresses, give the right one within this time. */
#define LINK_HOPE (3 * WIRE_SECOND)
#define LINK_LINE_BYTES (WIRE_ADDRESS_TEXT_MAX + 200)
#define LINK_NAME_BYTES                                                                            \
    2 /* of an identity: the role and the replica; the rest is this connection's own */
#define LINK_GREETING                                                                              \
    (300 * WIRE_MS) /* a peer that is silent this long at first may know plain names only */
/* ZeroMQ connects again within this after a peer's own connection has come up. */
#define LINK_RETURN (300 * WIRE_MS)

struct link {
    struct wire_dial dial;              /* where it leads */
    char listed[WIRE_ADDRESS_TEXT_MAX]; /* the address in the flags */
    void *socket;                       /* the DEALER of libzmq, ... */
    struct dealer *dealer;              /* ... or else the builtin one; the actor owns it */
    struct line line;                   /* whether the process there has ended */
    struct gauge gauge;                 /* whether large packets reach it */
    bool fell_silent;                   /* since the last link_is_narrow */
    struct wire_client identity;        /* of the DEALER; size 0: none */
    bool is_plain;                      /* the identity is the plain name */
    bool asks;                /* it finds out which kind of identity the peer answers to */
    bool greeted;             /* the peer has answered to this kind, or answers to no other */
    wire_time unanswered;     /* since when messages have had no answer; 0: all had one */
    bool heard;               /* something has come since the last look */
    wire_time heard_at;       /* the last check that found `heard` set; 0: none */
    uint32_t group;           /* of the replica that it is for */
    wire_replica replica;     /* that replica */
    enum places_port port;    /* which of its two addresses */
    bool was_up;              /* it has taken a message since this process started */
    bool tries_listed;        /* it ignores the address that overrides the flags */
    bool has_seat;            /* those three are set */
    uint64_t places;          /* the places_version that it last followed */
    wire_time misled;         /* when another node first answered there; 0: none did */
    uint64_t told_life;       /* smr_life of the peer that was sent our address; 0: none */
    uint64_t told_places;     /* the places_version at that time */
    uint64_t manager_life;    /* smr_life of the manager that spoke last; 0: none has */
    uint64_t manager_cluster; /* the cluster that this process has named; 0: none yet */
};

/* Begins to connect. socket: a DEALER that is not connected, with its identity, if it is to have
 * one. */
struct link *link_new(void *socket, const char *address, wire_time now);
struct link *link_new_builtin(struct dealer *dealer, const char *address, wire_time now);
void link_free(struct link **link);
/* Ties the link to a replica, so that it follows when that replica is moved. */
void link_seat(struct link *self, uint32_t group, wire_replica replica, enum places_port port);
/* Reconnects if the replica's address, or the kind of identity, has changed. Returns true if it
 * did. */
bool link_follow(struct link *self, wire_time now);
/* For a link that does not ask: reconnects if the link that does has found the peer at another IP
 * address of its host's name. */
void link_follow_asker(struct link *self);
/* Reports that another node answers at the address. Returns true if the link has switched to a
 * better address for its replica. */
bool link_mislead(struct link *self, wire_time now);
/* Returns true if the peer, which has just sent a message, should be sent this process's addresses:
 * once for each process of the peer, and after each change. */
bool link_should_tell(struct link *self, const struct wire_sender *peer);

/* Reports a sent message. If no answer has come for `patience`, reconnects and returns true. */
bool link_sent(struct link *self, wire_time now, wire_time patience);
/* Returns true if small packets reach the peer and large ones do not; once for each measurement,
 * which begins when the peer falls silent. Call it about once a second. */
bool link_is_narrow(struct link *self, wire_time now);
/* Reports that a replica of the group has sent a message to this process's peer port. Any
 * thread. */
void link_note_peer(const struct wire_sender *peer, wire_time now);
/* Reports that the socket refused a message. */
void link_refused(struct link *self, wire_time now);
/* Reports a message from the expected sender. */
static inline void link_heard(struct link *self)
{
    self->unanswered = 0;
    self->heard = self->greeted = true;
}
/* Connects afresh, at once. */
void link_renew(struct link *self);

/* Builds a STATUS probe from `own`. Returns true if the peer was silent since the last check. */
bool link_look(struct link *self, wire_time now, const struct wire_sender *own, wire_replica peer,
               struct wire_message *question);

/* Reports a message from a manager. Returns false if that is known to be of another cluster. */
bool link_admits_manager(struct link *self, uint64_t cluster, const struct wire_message *message);
/* Builds a STATUS probe. Returns true if the manager that spoke last has not named its cluster. */
bool link_doubts_manager(const struct link *self, struct wire_message *question);

/* Returns true if `found` may be of the same cluster. A manager and a server cannot be compared,
 * since they sign with different cluster numbers. */
bool link_is_of_cluster(const struct wire_sender *own, const struct wire_sender *found);

/* Returns true if `found` is replica `peer` of the group of `own`, at its port for peers. If not,
 * `line` says what to correct in --peer_addrs, which has `address` for that peer. */
bool link_judge(const char *address, const struct wire_sender *own, wire_replica peer,
                const struct wire_sender *found, char line[LINK_LINE_BYTES]);

#endif
