/* The handle of the library, which madkv.c and madkv_watch.c share. No other file includes it. */
#ifndef MADKV_CLIENT_MADKV_INSIDE_H
#define MADKV_CLIENT_MADKV_INSIDE_H

#include "client/madkv.h"
#include "client/net.h"
#include "client/service.h"

enum { HANDLE_PROBLEM_BYTES = WIRE_KEYS_PROBLEM_BYTES + 128 }; /* longest text of a problem */

struct madkv {
    struct client_net *net;             /* does the work */
    unsigned forks;                     /* what `forks` was when that was made */
    struct client_service service;      /* where that connects */
    struct client_net_config config;    /* of that, with these addresses */
    struct wire_keys *keys;             /* read for this handle, and in `config`; NULL: none were */
    wire_time timeout;                  /* of each call; 0: none */
    struct buf *result;                 /* what the last call handed out points into it */
    struct wire_reader unread;          /* pairs of the last scan not taken yet */
    bool more;                          /* it ended early, with pairs left */
    struct wire_reader items;           /* what the last check came to, likewise */
    struct wire_writer body;            /* scratch: of a check */
    enum client_reason reason;          /* why the last call did not end well */
    char problem[HANDLE_PROBLEM_BYTES]; /* likewise, in words */
    size_t in_flight;          /* calls begun by madkv_start and not handed out by madkv_wait */
    struct client_done *ended; /* of them and of watches, results that wait; in order; owned */
    size_t ended_count;        /* how many */
    size_t ended_room;         /* room at ended */
    bool is_looped;            /* an event loop waits on the handle's descriptor */
    size_t open_watches;       /* neither ended, nor reported as failed by madkv_wait */
    uint64_t watch;            /* of the last result, whose events are being taken; 0: none */
    struct wire_writer place;  /* the last one that madkv_place gave */
};

/* Each function that uses more of the handle than its addresses calls this first. */
void handle_part_from_parent(struct madkv *kv);
/* Notes what is wrong, and returns MADKV_INVALID. */
enum madkv_outcome handle_invalid(struct madkv *kv, const char *what);
/* Moves all results that the connections' side has to `ended`, without any work. */
void handle_gather(struct madkv *kv);
/* Tells an event loop when to come back. */
void handle_arm(struct madkv *kv);

static inline struct madkv_bytes handle_bytes(struct span span)
{
    return (struct madkv_bytes){.data = (const char *)span.data, .size = span.size};
}

#endif
