#include "server/coordinator/access_poll.h"

void access_poll_encode(const struct access_poll *self, struct wire_writer *out)
{
    const struct wire_access_call call = {WIRE_ACCESS_GET, self->seen,
                                          span_text(WIRE_ACCESS_DATES)};
    wire_access_call_encode(&call, out);
}

void access_poll_take(struct access_poll *self, struct span bytes)
{
    struct wire_access_answer answer;
    struct wire_access access;
    if (wire_access_answer_decode(bytes, &answer) != WIRE_OK ||
        wire_access_decode(answer.list, &access) != WIRE_OK)
        return;
    if (access.cluster == self->cluster && access.version > self->seen) {
        self->seen = access.version;
        self->store.put(self->store.context, &access);
    }
    wire_access_free(&access);
}

void access_poll_pump(struct access_poll *self, struct caller *caller, wire_time now)
{
    struct wire_writer body = {0};
    if (now < access_poll_deadline(self))
        return;
    access_poll_encode(self, &body);
    const struct client_ask ask = {
        .kind = WIRE_CALL_READ, .body = wire_writer_span(&body), .context = self};
    self->is_open = caller_ask(caller, now, &ask) != 0;
    self->due = now + ACCESS_POLL_EVERY;
    wire_writer_free(&body);
}

bool access_poll_hear(struct access_poll *self, wire_time now, const struct client_done *done)
{
    if (done->context != self)
        return false;
    self->is_open = false;
    self->due = now + ACCESS_POLL_EVERY;
    if (done->outcome == CLIENT_OK)
        access_poll_take(self, buf_span(done->result));
    return true;
}

wire_time access_poll_deadline(const struct access_poll *self)
{
    return self->store.put == NULL || self->is_open ? WIRE_NEVER : self->due;
}
