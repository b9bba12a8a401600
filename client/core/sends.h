/* The sends of one request, and whether one of them may take effect. That decides whether a call
 * without a result ends as FAILED or as UNKNOWN. Pure.
 *
 * Each send of a change may take effect until evidence shows that it cannot. No function puts a
 * request in doubt, so a timeout or a lost connection needs no handling here, and a case that the
 * caller forgets ends as UNKNOWN. There are three kinds of evidence:
 *
 *   - The transport has not taken the last send.
 *   - A server has refused the last send. This relies on the transport delivering it at most once.
 *   - The key's partition has logged that the key has moved. That holds for all sends.
 *
 * Each send has a serial number, which rises over all requests of a client. */
#ifndef MADKV_CLIENT_SENDS_H
#define MADKV_CLIENT_SENDS_H

#include "wire/log/message.h"

/* The owner may read the serial numbers, which are 0 before the first such send. */
struct sends {
    uint64_t first;        /* answers to earlier sends are not for this request */
    uint64_t last;         /* the last send that was no copy */
    uint64_t newest;       /* the last send or copy */
    uint64_t forwarded;    /* the last one that went through a relay */
    bool last_may_apply;   /* the send `last` may take effect */
    bool others_may_apply; /* an earlier send or a copy may */
};

struct send {
    uint64_t serial;          /* higher than all before */
    enum wire_call_kind kind; /* of the request; INQUIRY for an announcement */
    bool is_copy;             /* the client still waits for the send before it */
    bool is_forwarded;        /* it goes through a relay */
};

void sends_add(struct sends *self, struct send send);
/* Returns true if an answer to that send is for this request. */
bool sends_have(const struct sends *self, uint64_t serial);

/* The transport has not taken that send. */
void sends_note_unsent(struct sends *self, uint64_t serial);
/* That send was answered with that status. */
void sends_note_answer(struct sends *self, uint64_t serial, enum wire_status status);
/* The partition has applied no send, and never will. */
void sends_note_moved(struct sends *self);
/* The write gets another number, so answers to its sends mean nothing. None of them may apply. */
void sends_forget(struct sends *self);

/* Returns true if a send has taken effect, or may yet, for all that the client knows. */
bool sends_may_apply(const struct sends *self);
/* Returns true if that stays so even if the last send is refused. */
bool sends_others_may_apply(const struct sends *self);

#endif
