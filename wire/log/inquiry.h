/* An inquiry asks a server about calls that have no answer yet, so that a client need not send them
 * again. It is a REQUEST of the kind WIRE_CALL_INQUIRY, and any replica answers it at once.
 *
 *     payload of the REQUEST   tag, left_ms, announced_bytes, tag, left_ms, ...
 *     payload of the REPLY     tag, state, tag, state, ...
 *
 * The reply travels behind all earlier answers. So if a call is MISSING and the client has no answer,
 * the call or its answer was lost. That does not show whether it took effect.
 *
 * A client may *announce* a write in place of sending it. The server answers that tag with BUSY when
 * the write's turn has come, and keeps room for it a while (smr/api/api_queue.c). */
#ifndef MADKV_WIRE_INQUIRY_H
#define MADKV_WIRE_INQUIRY_H

#include "wire/base/pack.h"

#define WIRE_INQUIRY_CALLS_MAX 2048 /* a server ignores further ones */
#define WIRE_NO_TIMEOUT UINT32_MAX

struct wire_inquiry {
    uint64_t tag;             /* of the call's last send */
    uint32_t left_ms;         /* until its timeout; 0: the client has given it up */
    uint32_t announced_bytes; /* the size of a write that was not sent yet; else 0 */
};

enum wire_call_state {
    WIRE_CALL_MISSING, /* the server will not answer that tag */
    WIRE_CALL_PENDING, /* it has the call, which may wait for a lock or for a majority */
    WIRE_CALL_QUEUED,  /* the call waits behind others, and those make progress */
};

void wire_inquiry_add(const struct wire_inquiry *call, struct wire_writer *out);
void wire_inquiry_add_state(uint64_t tag, enum wire_call_state state, struct wire_writer *out);
/* Both return false at the end, and at the first malformed item. */
bool wire_inquiry_next(struct wire_reader *in, struct wire_inquiry *call);
bool wire_inquiry_next_state(struct wire_reader *in, uint64_t *tag, enum wire_call_state *state);
/* Whether a REQUEST's payload holds only whole items. */
bool wire_inquiry_is_whole(struct span payload);

#endif
