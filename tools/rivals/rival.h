/* Other stores under the load generator of madkv-bench, so that all are measured with one clock,
 * one choice of keys and one client: a caller (tools/bench/caller.h) that makes one call at a time
 * over one connection, in the protocol of another store. It speaks to one address, that of the
 * leader, and follows nobody: what it is for is a healthy cluster.
 *
 * A protocol is pure: bytes in, bytes out. GET reads, PUT writes a record that is not there yet,
 * SWAP one that is. There are no scans. */
#ifndef MADKV_TOOLS_RIVALS_RIVAL_H
#define MADKV_TOOLS_RIVALS_RIVAL_H

#include "tools/bench/caller.h"
#include "wire/net/stream.h"
#include "wire/cli/words.h"
#include "wire/kv/check.h"

enum rival_event {
    RIVAL_NOTHING, /* the input ends before the next event does: come again with more */
    RIVAL_READY,   /* calls may be made; once */
    RIVAL_FOUND,   /* the call is done; of a read: there is a value */
    RIVAL_MISSING, /* a read is done: there is none */
    RIVAL_REFUSED, /* the store says no, or what is no answer */
};

/* What each protocol does; `self` is its state, zero at first. */
struct rival_protocol {
    const char *name;                                   /* as on the command line */
    size_t state_bytes;                                 /* of `self` */
    void (*greet)(void *self, struct wire_writer *out); /* says what comes first */
    void (*ask)(void *self, const struct client_call *call, struct wire_writer *out);
    /* Reads on: *in becomes what is left. What has to be said at once is appended to out. */
    enum rival_event (*hear)(void *self, struct span *in, struct wire_writer *out);
    void (*nudge)(void *self,
                  struct wire_writer *out); /* says something harmless; NULL: is not needed */
    void (*end)(void *self);                /* frees what the state holds; NULL: nothing */
};

extern const struct rival_protocol rival_etcd;      /* gRPC, by libnghttp2 */
extern const struct rival_protocol rival_nats;      /* a JetStream key-value bucket named "bench" */
extern const struct rival_protocol rival_redis;     /* RESP: Redis, and craft.c */
extern const struct rival_protocol rival_zookeeper; /* reads as sync and getData */

/* Whom to talk to. */
struct rival_target {
    const struct rival_protocol *protocol; /* in what language */
    struct sockaddr_storage address;       /* where */
    socklen_t address_size;                /* its size */
};

/* A bench_open_fn whose opener is a rival_target. */
struct bench_caller *rival_open(const void *opener, int epoll, bench_done_fn *done, void *argument);

/* Returns true if the call is a put with a TTL, and then fills *put, which points into the call. */
bool rival_find_ttl_put(const struct client_call *call, struct wire_effect *put);

/* Takes a line off the input, which ends with CR LF; false: it is not there yet. */
bool rival_take_line(struct span *in, struct span *line);

#endif
