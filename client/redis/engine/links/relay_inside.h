/* The state of a relay, which relay.c and relay_connections.c share. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_RELAY_INSIDE_H
#define MADKV_CLIENT_REDIS_ENGINE_RELAY_INSIDE_H

#include "client/redis/engine/links/link.h"
#include "client/redis/engine/links/relay.h"
#include "client/redis/engine/rules/tally.h"
#include "wire/cli/say.h"
#include "wire/net/port.h"

enum { RELAY_EVENTS_MAX = 256 }; /* taken from the system at a time */

/* One client's connection to the engine. */
struct relayed {
    uint64_t id;                   /* of the client, on its link; first, for link_compare_ids */
    struct peer *peer;             /* that link */
    struct wire_stream stream;     /* `out` holds the commands that wait */
    TAILQ_ENTRY(relayed) of_peer;  /* among those of the link */
    TAILQ_ENTRY(relayed) in_queue; /* among those with commands or an end to relay */
    bool is_queued;                /* it is there */
    bool ends;                     /* the client sends no more */
    bool is_drained;               /* the engine had read all its commands before the last ping */
    size_t surplus;                /* bytes of its replies since the outboxes passed their limit */
    struct tally tally;            /* tells which of its replies the log needs */
    struct outbox_ranges spared;   /* its other replies */
    uint64_t change_end;           /* in the outbox, behind its last reply that the log needs */
};

/* A madkv-redis at the other end of a link. */
struct peer {
    TAILQ_ENTRY(peer) of_relay;        /* among all */
    struct link link;                  /* its stream is closed if the link broke */
    struct outbox outbox;              /* the role has it once the peer is admitted */
    bool is_own;                       /* it is this process */
    bool is_admitted;                  /* its ticket was found */
    bool is_lost;                      /* it sends no more: its connections are being closed */
    uint64_t ticket_call;              /* checks its ticket; 0: none */
    wire_time due_at;                  /* its handshake times out, or its next check is due */
    bool is_marked;                    /* it was sent a MARK ... */
    uint64_t renewals;                 /* ... after so many renewals of the lease */
    uint64_t last_id;                  /* of its newest client */
    void *by_id;                       /* its connections, for tsearch */
    TAILQ_HEAD(, relayed) connections; /* the same; owned */
    TAILQ_HEAD(, relayed) queue;       /* those with commands or an end to relay */
    size_t waiting_bytes;              /* of its commands that are not relayed yet */
    size_t relayed_bytes;              /* of those relayed since the last ping */
    uint64_t change_end;               /* the highest of its connections */
    uint64_t left_end;                 /* likewise of those that end */
};

struct relay {
    struct relay_config config;   /* as given */
    const struct role_view *view; /* of config.role */
    struct wire_port port;        /* accepts links; its set also has their connections */
    int engine_set;               /* epoll, of the connections to the engine */
    TAILQ_HEAD(, peer) peers;     /* oldest first; owned */
    uint64_t connection_count;    /* of all peers */
    uint64_t held_bytes;          /* of the unsent replies in all outboxes */
    size_t pause_bytes;           /* one link's share of config.command_bytes */
    size_t share_bytes;           /* one link's share of config.reply_bytes */
    uint64_t new_writers,
        cut_writers; /* clients whose changes are answered, since the last ping, and before */
    uint64_t awaited_writers;  /* of those of the last round, so many have sent nothing since */
    uint64_t rounds;           /* that were released when those were counted */
    wire_time now;             /* of the last event */
    wire_time listen_at;       /* after a lack of descriptors the port listens again then */
    struct wire_say_gate gate; /* of lines about refusals */
    uint8_t bytes[LINK_FRAME_BYTES]; /* scratch: replies */
};

/* Takes a frame of a client's. */
void relay_take_frame(struct relay *self, struct peer *peer, uint64_t id, struct span bytes);
/* Relays the commands that wait, as far as the role and the limits allow. */
void relay_commands(struct relay *self, struct peer *peer);
/* Drops the commands that wait: the engine never sees them. */
void relay_drop_commands(struct peer *peer);
/* Closes all connections of the peer at once. */
void relay_close_all(struct relay *self, struct peer *peer);

#endif
