/* The file `journal` in a replica's directory: commits that are durable and not in the log's tables
 * yet (actors/storage/log/store.h). Each costs one write and one flush, into room that was filled with zeros
 * when the file was made: so the file system has nothing to note of its own.
 *
 *        0  size of the head (u32), the head (wire/log/record.h)
 *     4096  a ring of commits (wire/log/journal.h)
 *
 * File and tables are a pair: the tables name the journal's mark, and the place in it from which
 * they know nothing. A journal that is missing, cut short or of another mark means lost votes,
 * never an empty journal.
 *
 * Thread: one, the log's. */
#ifndef MADKV_ACTORS_JOURNAL_H
#define MADKV_ACTORS_JOURNAL_H

#include "wire/log/journal.h"

struct journal {
    int file;                      /* -1: none */
    struct wire_journal_head head; /* as it is durable */
    uint64_t mark;                 /* which of its two marks counts */
    uint64_t begin; /* place of the first commit that the tables do not know of ... */
    uint64_t end;   /* ... and of the next one to come; places only grow */
};

/* Makes the file in a directory, given by its descriptor, or one anew in its place, with that many
 * bytes for commits. It and its name are durable then. 0 or an errno. */
int journal_make(int directory, size_t bytes, uint64_t start, struct journal *self);

/* Opens the one that the tables name, to write if that is allowed; start: of the last process, as
 * the directory's identity has it. WIRE_OK: the caller reads on and sets `end`. WIRE_DAMAGED: there
 * is none, or not this one. WIRE_FAILED: errno says why. */
enum wire_error journal_open(int directory, const struct wire_mark *tables, uint64_t start,
                             struct journal *self);
void journal_close(struct journal *self);

/* The whole ring from `begin` on, to be read with wire_journal_next; NULL: it cannot be read, errno
 * says why. */
struct buf *journal_read(const struct journal *self);

/* Writes all commits that count once more, flushed, and the start that this process has. When a
 * flush failed the page cache alone may have them, and takes them for written. 0 or an errno. */
int journal_settle(struct journal *self, uint64_t start);

/* Bytes that the next commit may have. */
size_t journal_room(const struct journal *self);
/* What that commit's mark has to be. */
uint64_t journal_next_mark(const struct journal *self);
/* Makes it durable. 0 or an errno; then it may be written again. */
int journal_write(struct journal *self, struct span commit);

/* A commit that goes into the tables at once takes so many bytes here, which are no commit. So
 * older tables than the last ones, as a write that the disk lost leaves them, are seen to lack it.
 */
#define JOURNAL_GAP WIRE_JOURNAL_HEAD
/* The tables have such a commit, and begin behind its gap. */
void journal_pass(struct journal *self);

/* From now on the file belongs to tables that name this new mark as well as to those that name the
 * one before. Whoever makes such tables durable calls journal_begin_anew. 0 or an errno. */
int journal_announce(struct journal *self, uint64_t mark);
/* It is empty, under the mark that was announced last. */
void journal_begin_anew(struct journal *self);

#endif
