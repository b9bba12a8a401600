/* Keeps a clone from displacing a living peer. A *clone* is a process on a copy of a directory
 * whose original still runs. It has the same birth and mostly a higher start, so the roles would
 * take it for the peer's next process (smr/peers.h), and the original for a disk that went back.
 *
 * A clone connects to its peers, but they connect to the original. So when another start of the
 * same disk speaks, this replica holds its messages back, and asks over its own connection:
 *
 *     the known process answers     both run at once: the other one is a clone, and is told to end
 *     another process answers       the peer has restarted or moved
 *     no answer in SMR_CLONE_WAIT   its machine is gone
 *
 * A restart costs no question, because it breaks the connection. Two copies with the same start
 * look alike here; smr/keeper/history.c finds those.
 *
 * Pure. Thread: the one that reads the port for peers. */
#ifndef MADKV_SMR_CLONES_H
#define MADKV_SMR_CLONES_H

#include "wire/log/message.h"

#define SMR_CLONE_WAIT (3 * WIRE_SECOND)

/* About one peer. Zero-initialised: no process is known at its address. */
struct smr_clone_check {
    struct wire_birth birth; /* of the process that answers at the peer's address */
    uint64_t start;          /* of that process; 0: none is known */
    uint64_t tag;            /* of the last question */
    uint64_t suspect;        /* the start that caused the open question; 0: none is open */
    wire_time asked_at;      /* when that question left */
    bool was_heard; /* the known process has sent something else since, so it is asked again */
};

enum smr_clone_verdict {
    SMR_CLONE_PASS, /* the roles get the message */
    SMR_CLONE_HOLD, /* drop it; the sender repeats it */
    SMR_CLONE_ASK,  /* drop it, and send STATUS_ASK with `tag` to the peer's address */
};

/* Judges the sender of a message that came to the port for peers. */
enum smr_clone_verdict smr_clone_judge(struct smr_clone_check *self, wire_time now,
                                       const struct wire_sender *sender);
/* Takes a message from the peer's address. Returns the suspect's start if the message proves that
 * it is a clone, else 0. A proof counts once: the peer's own next process may have that start. */
uint64_t smr_clone_hear(struct smr_clone_check *self, const struct wire_message *message);
/* Call it when the connection to the peer's address has broken. */
void smr_clone_forget(struct smr_clone_check *self);

#endif
