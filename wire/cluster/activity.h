/* What clients do at a replica. If STATUS_ASK has the bit WIRE_STATUS_ACTIVITY, the answer has one
 * figure "activity" for each record. Its text is:
 *
 *     [kind, name, address, operation, key, is_cut, [number...], [total...]]
 *
 * No record holds a value. */
#ifndef MADKV_WIRE_ACTIVITY_H
#define MADKV_WIRE_ACTIVITY_H

#include "wire/base/figures.h"

#define WIRE_ACTIVITY_FIGURE "activity"

enum {
    WIRE_ACTIVITY_KEY_BYTES = 128,   /* a longer key is cut */
    WIRE_ACTIVITY_TEXT_BYTES = 64,   /* with the NUL */
    WIRE_ACTIVITY_PER_S = 1000,      /* a rate of one a second */
    WIRE_ACTIVITY_CALL_BYTES = 1024, /* in a ranking, a call weighs as much as so many bytes */
};

enum wire_activity_kind {
    WIRE_ACTIVITY_CLIENT,     /* a credential, or a host's connections without one */
    WIRE_ACTIVITY_CONNECTION, /* from a sample */
    WIRE_ACTIVITY_KEY,        /* likewise */
    WIRE_ACTIVITY_SLOW_CALL,
    WIRE_ACTIVITY_KINDS
};

/* The numbers of a CLIENT and a CONNECTION are these rates. */
enum {
    WIRE_ACTIVITY_CALLS,
    WIRE_ACTIVITY_BYTES_IN,
    WIRE_ACTIVITY_BYTES_OUT,
    WIRE_ACTIVITY_DELETES,
    WIRE_ACTIVITY_CONFLICTS,
    WIRE_ACTIVITY_REFUSALS,
    WIRE_ACTIVITY_NUMBERS
};

/* Those of a KEY are these rates. */
enum wire_key_use { WIRE_KEY_READS, WIRE_KEY_WRITES, WIRE_KEY_CONFLICTS, WIRE_KEY_USES };

/* Those of a SLOW_CALL are microseconds. */
enum {
    WIRE_SLOW_AGE,       /* since its answer */
    WIRE_SLOW_TOTAL,     /* the sum of the rest */
    WIRE_SLOW_QUEUE,     /* until its turn */
    WIRE_SLOW_OTHERS,    /* with a coordinator, which waits for other partitions */
    WIRE_SLOW_AGREEMENT, /* until the applier's last step for it: the log, a majority, locks */
    WIRE_SLOW_APPLY,     /* from that step on */
};

struct wire_activity_key {
    uint8_t size;
    bool is_cut;
    uint8_t bytes[WIRE_ACTIVITY_KEY_BYTES];
};

/* A field that its kind has no use for is empty. */
struct wire_activity {
    enum wire_activity_kind kind;
    char name[WIRE_ACTIVITY_TEXT_BYTES];    /* of the client's credential */
    char address[WIRE_ACTIVITY_TEXT_BYTES]; /* host:port; of a CLIENT without a name: its host */
    char operation[WIRE_ACTIVITY_TEXT_BYTES];
    struct wire_activity_key key;
    uint64_t numbers[WIRE_ACTIVITY_NUMBERS];
    uint64_t totals[WIRE_ACTIVITY_NUMBERS]; /* behind the rates */
};

struct wire_activity_key wire_activity_key_of(struct span key);
/* Appends the key as one word that a terminal may get. */
void wire_activity_key_write(const struct wire_activity_key *key, struct wire_writer *out);

/* Appends the record as a figure. */
void wire_activity_encode(const struct wire_activity *record, struct wire_writer *out);
/* Takes the text of such a figure. A decoded record's texts are printable ASCII without quotes and
 * backslashes. */
enum wire_error wire_activity_decode(struct span text, struct wire_activity *record);

#endif
