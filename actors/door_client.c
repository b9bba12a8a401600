#include "actors/door_client.h"

#include <errno.h>
#include <linux/sockios.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    ROOM_MIN = 2048,             /* bytes; most calls fit */
    READ_MAX = 64 * 1024,        /* read at a time, so that every client has its turn */
    READS_MAX = 16,              /* of what nobody wants any more */
    KEPT_MAX = 16 * 1024,        /* room that a buffer keeps when it is empty */
    ROOM_SLACK = READ_MAX + 1024 /* beyond the largest message */
};

/* Room for at least as many bytes as there are now, up to what a message and a read may take. */
static void make_room(struct door_client *self)
{
    size_t size = door_client_untaken(self);
    if (self->in_begin > 0)
        memmove(self->in, self->in + self->in_begin, size);
    self->in_begin = 0;
    self->in_end = size;
    if (self->in_room - size >= ROOM_MIN / 2)
        return;
    self->in_room = self->in_room == 0 ? ROOM_MIN : 2 * self->in_room;
    self->in = wire_realloc(self->in, self->in_room);
}

bool door_client_fill(struct door_client *self)
{
    make_room(self);
    size_t room = self->in_room - self->in_end;
    ssize_t size =
        recv(self->file, self->in + self->in_end, room < READ_MAX ? room : READ_MAX, MSG_DONTWAIT);
    if (size < 0)
        return errno == EAGAIN || errno == EINTR;
    self->ends = size == 0;
    self->in_end += (size_t)size;
    return self->in_end < 2 * WIRE_FRAME_BYTES_MAX + ROOM_SLACK;
}

/* What is left of a large message, or comes after one, may stay for long. */
static void give_room_back(struct door_client *self)
{
    size_t size = door_client_untaken(self);
    if (self->in_room <= KEPT_MAX || size > self->in_room / 4)
        return;
    memmove(self->in, self->in + self->in_begin, size);
    self->in_begin = 0;
    self->in_end = size;
    self->in_room = 2 * size > KEPT_MAX ? 2 * size : KEPT_MAX;
    self->in = wire_realloc(self->in, self->in_room);
}

enum zmtp_event door_client_next(struct door_client *self, struct wire_message *message)
{
    if (door_client_untaken(self) == 0)
        return ZMTP_NOTHING;
    struct span rest = span_of(self->in + self->in_begin, door_client_untaken(self));
    enum zmtp_event event = zmtp_read(&self->zmtp, &rest, &self->out, message);
    self->in_begin = self->in_end - rest.size;
    if (event == ZMTP_NOTHING || rest.size == 0)
        give_room_back(self);
    return event;
}

bool door_client_flush(struct door_client *self)
{
    size_t size;
    while ((size = door_client_unread(self)) > 0) {
        ssize_t done =
            send(self->file, self->out.data + self->out_begin, size, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (done < 0 && errno == EINTR)
            continue;
        if (done < 0 && errno != EAGAIN)
            return false;
        self->out_begin += done < 0 ? 0 : (size_t)done;
        if (done < 0 || (size_t)done < size) { /* it takes no more now */
            wire_writer_drop(&self->out, &self->out_begin, KEPT_MAX);
            return true;
        }
    }
    self->out_begin = 0;
    if (self->out.capacity > KEPT_MAX)
        wire_writer_free(&self->out);
    wire_writer_clear(&self->out);
    return true;
}

bool door_client_has_read(struct door_client *self)
{
    int before = self->held;
    return ioctl(self->file, SIOCOUTQ, &self->held) == 0 && self->held < before;
}

/* The system resets a connection that is closed with something unread in it, and the other side
 * loses what it has not read either. */
void door_client_hang_up(const struct door_client *self)
{
    char rest[READ_MAX];
    shutdown(self->file, SHUT_WR);
    for (int i = 0; i < READS_MAX && recv(self->file, rest, sizeof rest, MSG_DONTWAIT) > 0; i++)
        continue;
}

void door_client_close(struct door_client *self)
{
    if (self->file >= 0)
        close(self->file);
    self->file = -1;
    zmtp_keys_end(&self->zmtp);
    free(self->in);
    self->in = NULL;
    wire_writer_free(&self->out);
}
