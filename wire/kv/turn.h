/* TURN: transactions that contend for a key queue in the memory of its leader, so that one runs at a
 * time. A range goes by its lowest key. A turn is only advice: it blocks no call, and the guards keep
 * each commit safe. So a new leader begins without queues, and an older one just refuses the call.
 *
 *     query    [key, ticket, hold]
 *     answer   [is granted, pause, is bypassed]    the last one only if it is true
 *
 * The answer comes within about half a second. A client that has to wait longer asks again, which
 * shows that it lives. */
#ifndef MADKV_WIRE_TURN_H
#define MADKV_WIRE_TURN_H

#include "wire/base/pack.h"

struct wire_turn {
    struct span key;
    uint64_t ticket;  /* a random number that names the transaction */
    uint64_t hold_ms; /* the turn ends by itself after so long; 0: it leaves the queue now */
};

struct wire_turn_answer {
    bool is_granted;
    uint64_t pause_ms; /* else: ask again after so long */
    bool is_bypassed;  /* in this turn, a write of the key has come that no turn holds up */
};

void wire_turn_encode(const struct wire_turn *turn, struct wire_writer *out);
enum wire_error wire_turn_decode(struct span bytes, struct wire_turn *turn);
void wire_turn_answer_encode(const struct wire_turn_answer *answer, struct wire_writer *out);
enum wire_error wire_turn_answer_decode(struct span bytes, struct wire_turn_answer *answer);

#endif
