/* Effects: what a role wants done, in order. A role itself neither sends nor stores anything.
 *
 * The shell, an actor or the simulator, carries effects out under these rules (compare the contract on
 * `Ready` in etcd's raft):
 *   1. PUT_SLOT, PUT_STATE, CUT and DROP are queued to the log in the order given and committed together.
 *   2. SEND may leave at once.
 *   3. SEND_LAZY goes to actors of the same replica only, and may be delayed so that several messages travel
 *      together. It leaves when a SEND to the same actor does, when WIRE_COMPANY_SLOTS messages or
 *      WIRE_COMPANY_BYTES are waiting, or when smr_timing.company has passed and its sender is not in a
 *      commit. No later message to the same actor overtakes it.
 *   4. SEND_DURABLE leaves only after a commit that covers every put before it, of this and of all earlier
 *      steps. While commits fail because the disk is full, it waits.
 *   5. A send that the transport refuses is lost, like a message on the network. Roles send again from their
 *      state. */
#ifndef MADKV_SMR_OUT_H
#define MADKV_SMR_OUT_H

#include "smr/log.h"
#include "wire/log/message.h"

enum smr_effect_kind {
    SMR_SEND,         /* message may leave at once */
    SMR_SEND_LAZY,    /* message may be delayed: no call waits for it */
    SMR_SEND_DURABLE, /* message may leave once all puts so far are durable */
    SMR_PUT_SLOT,     /* make entry durable */
    SMR_PUT_STATE,    /* make state durable */
    SMR_CUT,          /* remove slots from the log, with the same commit */
    SMR_DROP,         /* remove the slots behind one from the log, with the same commit */
    SMR_SAY,          /* print a line for people */
};

struct smr_effect {
    enum smr_effect_kind kind; /* decides which fields below are used */
    enum wire_role to;         /* of sends: which actor ... */
    wire_replica to_replica;   /* ... of which replica; CLIENT: see message.client */
    union {
        struct wire_message message;  /* of sends; owned, its sender filled in by the role */
        struct smr_log_entry entry;   /* of PUT_SLOT; owned */
        struct wire_hard_state state; /* of PUT_STATE */
        wire_slot upto;               /* of CUT: the last slot that goes; of DROP: the last one that stays */
        struct {
            struct buf *line; /* of SAY: owned, without an end of line */
            bool fleeting;    /* of SAY: progress, for terminals only */
            bool warning;     /* of SAY: a person may have to mend something */
        } say;
    };
};

/* A list of effects. Zero-initialised is empty. */
struct smr_out {
    struct smr_effect *effects; /* in order */
    size_t count;               /* how many */
    size_t capacity;            /* room at effects */
    enum wire_error fatal;      /* not OK: carry out nothing, end the process ... */
    const char *fatal_text;     /* ... saying this */
};

static inline bool smr_is_send(enum smr_effect_kind kind)
{
    return kind <= SMR_SEND_DURABLE;
}

/* Appends a send of an otherwise zero message of the given type and returns it, to be filled in. The
 * pointer is good until the next append. */
struct wire_message *smr_out_send(struct smr_out *out, enum smr_effect_kind kind,
                                  const struct wire_sender *sender, enum wire_type type,
                                  enum wire_role to, wire_replica to_replica);
/* Likewise a SEND to a sibling: another actor of the sender's replica. It never crosses the network. */
static inline struct wire_message *smr_out_tell(struct smr_out *out, const struct wire_sender *sender,
                                                enum wire_type type, enum wire_role to)
{
    return smr_out_send(out, SMR_SEND, sender, type, to, sender->replica);
}
/* Takes its own reference to the batch. */
void smr_out_put_slot(struct smr_out *out, const struct smr_log_entry *entry);
void smr_out_put_state(struct smr_out *out, const struct wire_hard_state *state);
void smr_out_cut(struct smr_out *out, wire_slot upto);
void smr_out_drop(struct smr_out *out, wire_slot last);

/* A line for people. The role limits lines that outsiders can cause. fleeting: progress for a terminal,
 * which the next line may replace; left out of logs. */
void smr_out_say(struct smr_out *out, bool fleeting, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* A line about something that a person may have to mend. */
void smr_out_warn(struct smr_out *out, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The role cannot go on, because its disk is damaged or it must not vote: the process ends with this text,
 * which is static. With WIRE_AGAIN, and with the reasons for `retire` (smr/log.h), it starts again. The first call
 * counts. */
void smr_out_die(struct smr_out *out, enum wire_error why, const char *text);

/* Drops all effects and what they own; keeps the memory of the list. */
void smr_out_clear(struct smr_out *out);
void smr_out_free(struct smr_out *out);

#endif
