/* One TCP connection with what is to be sent and what came, never blocking. One thread; the owner's
 * epoll set says when to call what: wire_stream_fill when there is something to receive,
 * wire_stream_flush when there is room to send. */
#ifndef MADKV_WIRE_STREAM_H
#define MADKV_WIRE_STREAM_H

#include <sys/epoll.h>
#include <sys/socket.h>

#include "wire/base/pack.h"

/* Where a connection leads, and from where. */
struct wire_ends {
    struct sockaddr_storage to, from; /* the addresses ... */
    socklen_t to_size, from_size;     /* ... and their sizes; from 0: any */
};

/* The descriptor of a socket that has begun to connect and never blocks; -1 and errno: it is refused already. */
int wire_stream_connect(const struct wire_ends *ends);
/* 0: it is connected; EINPROGRESS: it is not within that time; else why there is no connection. */
int wire_stream_outcome(int descriptor, int timeout_ms);
/* Whether that errno means a lack of descriptors or memory. Others concern a single connection. */
bool wire_stream_is_shortage(int error);

struct wire_stream {
    int descriptor;  /* of the socket; -1: closed */
    int epoll;       /* the set it is in */
    void *owner;     /* what the set reports for it */
    uint32_t events; /* that the set reports */
    bool has_ended;  /* wire_stream_fill has found it broken or at its end */
    struct wire_writer
        out;               /* written and not known taken by the kernel; append to it, then flush */
    size_t out_sent;       /* bytes of it that the kernel took */
    struct wire_writer in; /* received; capacity is the room of the next receive */
    size_t in_read;        /* bytes of it that were read: the owner's word */
};

/* Starts to connect; what is written meanwhile goes out then. False: the system refuses, errno says
 * why. The stream must be zero or closed. */
bool wire_stream_open(struct wire_stream *self, int epoll, void *owner,
                      const struct wire_ends *ends);
/* Likewise of a socket that is there, which it takes over. False: the set refuses it, and it is closed. */
bool wire_stream_adopt(struct wire_stream *self, int epoll, void *owner, int descriptor, uint32_t events);
/* Of a socket's peer: the kernel asks whether it is there when nothing came for `idle_s`, and so often again, `probes`
 * times (0: as often and as many times as the system has it); and gives it up if it acknowledges nothing for `unacked_ms`. */
void wire_stream_watch(int descriptor, int idle_s, int probes, int unacked_ms);
/* Returns true if the peer is taking a backlog of bytes, or sending the rest of a message, just now. */
bool wire_stream_is_moving(const struct wire_stream *self);
/* Closes the descriptor and keeps no memory. Of a closed one: nothing. */
void wire_stream_release(struct wire_stream *self);
/* Likewise, and ends the connection even if a child process has it, too. */
void wire_stream_close(struct wire_stream *self);
/* From now on the set reports these events. Of a closed one: nothing. */
void wire_stream_await(struct wire_stream *self, uint32_t events);

static inline bool wire_stream_is_open(const struct wire_stream *self)
{
    return self->descriptor >= 0;
}

static inline bool wire_stream_wants_room(const struct wire_stream *self)
{
    return (self->events & EPOLLOUT) != 0;
}

static inline size_t wire_stream_unsent(const struct wire_stream *self)
{
    return self->out.size - self->out_sent;
}

static inline size_t wire_stream_untaken(const struct wire_stream *self)
{
    return self->in.size - self->in_read;
}

/* Hands the kernel what it takes. Once all is sent, `out` keeps at most so much room. False: the connection is broken. */
bool wire_stream_send(struct wire_stream *self, size_t kept_bytes);
/* Likewise, and has the set report input, and room while something is left. */
bool wire_stream_flush(struct wire_stream *self);
/* Drops what is not sent. */
void wire_stream_forget(struct wire_stream *self);

enum wire_intake {
    WIRE_INTAKE_ALIVE, /* something came, or nothing yet */
    WIRE_INTAKE_ENDED, /* the peer will send no more */
    WIRE_INTAKE_BROKEN,
};

/* Receives at most `bytes_max`. The room is `first_bytes` at first, and doubles when less than `free_bytes` are free. */
enum wire_intake wire_stream_receive(struct wire_stream *self, size_t first_bytes, size_t free_bytes, size_t bytes_max);
/* Receives what is there, up to the room. False: the connection is broken or at its end. */
bool wire_stream_fill(struct wire_stream *self);
/* Gives back the room beyond `kept_bytes` that a large message left, once `in` is mostly empty. */
void wire_stream_shrink(struct wire_stream *self, size_t kept_bytes);

/* What was received and not read. */
static inline struct span wire_stream_rest(const struct wire_stream *self)
{
    return span_of(self->in.data + self->in_read, wire_stream_untaken(self));
}

#endif
