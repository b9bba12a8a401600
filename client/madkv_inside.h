/* The handle of the library, which the files madkv*.c share. No other file includes it. */
#ifndef MADKV_CLIENT_MADKV_INSIDE_H
#define MADKV_CLIENT_MADKV_INSIDE_H

#include "client/madkv.h"
#include "client/net/net.h"
#include "client/net/service.h"

enum { HANDLE_PROBLEM_BYTES = WIRE_KEYS_PROBLEM_BYTES + 128 }; /* longest text of a problem */

struct madkv {
    struct client_net *net; /* the connections and the client core */
    unsigned forks;         /* the process's count of forks when `net` was made */
    struct madkv_options
        options;     /* it was opened with them; their list of addresses is `addresses` */
    char *addresses; /* the managers or the servers, as they were given; owned */
    struct client_service service;   /* the parsed addresses */
    struct client_net_config config; /* of `net` */
    struct wire_keys *keys;          /* read for this handle, and in `config`; NULL: none were */
    wire_time timeout;               /* of each call; 0: none */
    struct buf *result;        /* the last call's result; bytes given to the caller point into it */
    struct wire_reader unread; /* pairs of the last scan not taken yet */
    bool more;                 /* the last scan ended early, with pairs left */
    struct wire_reader items;  /* items of the last check not taken yet */
    struct wire_writer body;   /* scratch: of a check */
    enum client_reason reason; /* why the last call did not end well */
    char problem[HANDLE_PROBLEM_BYTES]; /* likewise, in words */
    size_t in_flight;          /* calls begun by madkv_start and not handed out by madkv_wait */
    struct client_done *ended; /* results of calls and watches that wait, in order; owned */
    size_t ended_count;        /* how many */
    size_t ended_room;         /* capacity of `ended` */
    bool is_looped;            /* an event loop waits on the handle's descriptor */
    size_t open_watches;       /* neither ended, nor reported as failed by madkv_wait */
    uint64_t watch;            /* of the last result, whose events are being taken; 0: none */
    struct wire_writer place;  /* the last one that madkv_place gave */
};

/* Separates the handle from the parent's connections after a fork. Each function that uses more of
 * the handle than its addresses calls this first. */
void handle_part_from_parent(struct madkv *kv);
/* Notes what is wrong, and returns MADKV_INVALID. */
enum madkv_outcome handle_invalid(struct madkv *kv, const char *what);
/* Moves all finished results from `net` to `ended`, without any network I/O. */
void handle_gather(struct madkv *kv);
/* Tells an event loop when to come back. */
void handle_arm(struct madkv *kv);

static inline struct madkv_bytes handle_bytes(struct span span)
{
    return (struct madkv_bytes){.data = (const char *)span.data, .size = span.size};
}

#endif
