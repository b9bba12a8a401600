#include "client/core/sends.h"

void sends_add(struct sends *self, struct send send)
{
    const bool changes = send.kind != WIRE_CALL_READ && send.kind != WIRE_CALL_OPEN &&
                         send.kind != WIRE_CALL_INQUIRY;
    assert(send.serial > self->newest);
    self->newest = send.serial;
    if (self->first == 0)
        self->first = send.serial;
    if (send.is_forwarded)
        self->forwarded = send.serial;
    if (send.is_copy) {
        self->others_may_apply |= changes;
        return;
    }
    self->others_may_apply |= self->last_may_apply;
    self->last_may_apply = changes;
    self->last = send.serial;
}

bool sends_have(const struct sends *self, uint64_t serial)
{
    return self->first != 0 && serial >= self->first && serial <= self->newest;
}

void sends_note_unsent(struct sends *self, uint64_t serial)
{
    if (serial == self->last)
        self->last_may_apply = false;
}

void sends_note_answer(struct sends *self, uint64_t serial, enum wire_status status)
{
    if (status == WIRE_STATUS_NOT_LEADER || status == WIRE_STATUS_BUSY ||
        status == WIRE_STATUS_FULL || status == WIRE_STATUS_GONE ||
        status == WIRE_STATUS_MALFORMED || status == WIRE_STATUS_WRONG_GROUP ||
        status == WIRE_STATUS_DENIED)
        sends_note_unsent(self, serial);
}

void sends_note_moved(struct sends *self)
{
    self->last_may_apply = self->others_may_apply = false;
}

void sends_forget(struct sends *self)
{
    assert(!sends_may_apply(self));
    if (self->first != 0)
        self->first = self->newest + 1;
}

bool sends_may_apply(const struct sends *self)
{
    return self->last_may_apply || self->others_may_apply;
}

bool sends_others_may_apply(const struct sends *self)
{
    return self->others_may_apply;
}
