/* What the managers note for the operators' tools: the lease that lets one `apply` run at a time,
 * and the time of the last complete backup. No node acts on either.
 *
 *     query    [ASK, "", 0]
 *     command  [TAKE, holder, file]      takes the lease, or renews it
 *              [FREE, holder, 0]
 *              [BACKUP, "", time]
 *     answer   [ANSWER, turn, holder, file, end of the lease, time of the backup]
 *
 * Every call is answered with the notes after it, so a TAKE has succeeded if they name its holder.
 * The lease runs on log time, which is never ahead of real time, and stands still while nothing is
 * logged. So a caller outwaits a dead holder by repeating its TAKE every second.
 * A late duplicate of a command can
 * make a lease end sooner or later; its holder sees by the turn whether another one came between. */
#ifndef MADKV_WIRE_NOTE_H
#define MADKV_WIRE_NOTE_H

#include "wire/base/pack.h"

enum wire_note_op {
    WIRE_NOTE_ASK = 140,
    WIRE_NOTE_TAKE,
    WIRE_NOTE_FREE,
    WIRE_NOTE_BACKUP,
    WIRE_NOTE_OPS
};

#define WIRE_NOTE_ANSWER 149       /* first value of an answer */
#define WIRE_NOTE_HOLDER_BYTES 256 /* the longest name of a holder, with its NUL */
#define WIRE_NOTE_LEASE_MS 30000   /* the time from a TAKE until its lease ends */

/* Zero-initialised: nothing was noted. */
struct wire_notes {
    uint64_t turn;                       /* counts the changes of the holder */
    char holder[WIRE_NOTE_HOLDER_BYTES]; /* the caller that has the lease, or had it last */
    uint64_t file;                       /* the holder's hash of its hosts file */
    uint64_t until_ms;                   /* log time at which the lease ends; 0: it was freed */
    uint64_t backup_time_s;              /* time of the last complete backup, since 1970; 0: none */
};

struct wire_note_call {
    enum wire_note_op op;                /* the kind of call */
    char holder[WIRE_NOTE_HOLDER_BYTES]; /* the caller; never empty in TAKE and FREE */
    uint64_t number;                     /* TAKE: the file's hash; BACKUP: the time */
};

/* Returns true if the text can name a holder: printable ASCII that fits, and not empty. */
bool wire_note_holder_ok(struct span text);

void wire_note_call_encode(const struct wire_note_call *call, struct wire_writer *out);
/* Returns WIRE_OK, or WIRE_MALFORMED and leaves *call untouched. */
enum wire_error wire_note_call_decode(struct span bytes, struct wire_note_call *call);
/* Encodes the notes as an answer. */
void wire_notes_encode(const struct wire_notes *notes, struct wire_writer *out);
/* Returns WIRE_OK, or WIRE_MALFORMED and leaves *notes untouched. */
enum wire_error wire_notes_decode(struct span bytes, struct wire_notes *notes);
/* Reads an answer if one comes next. Else leaves the reader, and returns empty notes. */
struct wire_notes wire_notes_read(struct wire_reader *in);

#endif
