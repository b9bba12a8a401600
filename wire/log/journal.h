/* The journal of a log: commits that are durable and not known to its tables yet (actors/storage/log/store.h). It is a ring: its end
 * goes on at its beginning, over commits that the tables know of.
 *
 * One commit, little-endian; commits follow each other without a gap:
 *
 *      0  u64 mark        the journal's own, plus the place of this commit: bytes since the journal was empty
 *      8  u64 checksum    over bytes 16..size, seeded with the mark
 *     16  u32 size        of all of it, bytes
 *     20  u32 state size  bytes of the hard state's record; 0: none
 *     24  u64 cut         slots up to it go; 0: none
 *     32  the hard state's record, then slot records one after the other (wire/log/record.h)
 *
 * A commit that does not check is the end: it was being written when the power went, and no answer relied on it. Behind
 * it lie commits of the lap before, whose marks are lower. If there is one with the mark that its place asks for all
 * the same, the bad one was durable once, since each is flushed before the next is written: then it is damaged, not
 * torn. So that this can be told of the last one too, an empty commit is put behind it once it is durable; no answer
 * waits for that one, and the next commit overwrites it. A commit of a later lap says that this place is not where the
 * journal begins: whoever said so knows less than it does.
 *
 * The journal's mark is a random number that nobody outside knows, so no client can write one into a value.
 *
 * In format 3 every commit had the journal's mark as it is, and there were no laps. */
#ifndef MADKV_WIRE_JOURNAL_H
#define MADKV_WIRE_JOURNAL_H

#include "wire/log/record.h"

#define WIRE_JOURNAL_HEAD 32 /* bytes of a commit before its records */

/* Commits that are still to be read. */
struct wire_journal {
    struct span bytes;  /* begins with the next one */
    uint64_t mark;      /* that this one has, if there is one */
    uint64_t lap_bytes; /* of the ring; 0: format 3 */
};

struct wire_journal_commit {
    wire_slot cut;                /* slots up to it go; 0: none */
    bool damaged;                 /* of its slots some may not check; it may have had a cut */
    bool state_lost;              /* damaged: it had a hard state that does not check */
    bool has_state;               /* there is a hard state */
    struct wire_hard_state state; /* that one */
    struct span slots;            /* slot records; points into the journal */
};

/* Writes a commit at the end of *out: begin, then wire_hard_state_encode if there is one, then records and their
 * batches, then end. begin returns where it begins; mark: of this commit; state_size: bytes of the hard
 * state's record. */
size_t wire_journal_begin(struct wire_writer *out);
void wire_journal_end(struct wire_writer *out, size_t begin, uint64_t mark, wire_slot cut, size_t state_size);

/* Takes the next commit. WIRE_OK: also of a damaged one, if it can be told which slots are in it.
 * WIRE_NOT_FOUND: here it ends. WIRE_DAMAGED: there was more. */
enum wire_error wire_journal_next(struct wire_journal *journal, struct wire_journal_commit *commit);
/* Takes the next record off its slots; false: there is none. If the commit is damaged the batch may be. */
bool wire_journal_next_slot(struct span *slots, struct wire_slot_record *record);

/* The hard state after a commit that has one. The bars before may be higher than its own: a cut that made room went
 * around the journal. */
void wire_journal_take_state(const struct wire_journal_commit *commit, struct wire_hard_state *state);

#endif
