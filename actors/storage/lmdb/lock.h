/* The file LOCK in a replica's directory. It is held with flock for as long as a process serves the
 * directory, and its text tells the next process how this one ended:
 *
 *     <pid>            empty after an orderly end
 *     <sudden ends>    of processes that lived for less than ten seconds, one after the other, this
 *                      one not counted
 *     <letters>        what went wrong with the disk and was not seen to yet, and whether the
 * process only looked (enum lock_note)
 *
 * The text is never flushed: it tells of processes, and of what the page cache may show that the
 * disk does not have. Both are over once the power was gone.
 *
 * Thread: `main`; lock_note: any, also in the handler of a signal. */
#ifndef MADKV_ACTORS_LOCK_H
#define MADKV_ACTORS_LOCK_H

/* After so many sudden ends in quick succession the files may be why. */
#define LOCK_SUDDEN_ENDS_MAX 3

enum lock_note {
    LOCK_LOG_FAILED = 1,   /* l: a flush of the log's data.mdb failed */
    LOCK_STATE_FAILED = 2, /* s: likewise of the state's */
    LOCK_PAGE_LOST = 4,    /* p: a page of one of them could not be read */
    LOCK_LOOKING = 8, /* q: the process has changed nothing yet; if it ends, that is a refusal and
                         no sudden end */
};

/* How the process before this one ended. */
struct lock_past {
    bool in_doubt;     /* its files may be damaged: have them read before they are used */
    bool log_failed;   /* the log's data.mdb has to be written anew */
    bool state_failed; /* the state's has to be */
};

/* Takes the lock of a directory, given by its descriptor, and notes LOCK_LOOKING. Returns LOCK's
 * descriptor, or -1 and errno; EWOULDBLOCK: process *owner has it. */
int lock_take(int directory, struct lock_past *past, long *owner);

/* For the next process. Nothing happens while no lock is held. */
void lock_note(enum lock_note note);
/* It was seen to. */
void lock_forget(enum lock_note note);

/* An orderly end: only notes are left to tell. Closes the descriptor. */
void lock_release(int file);

#endif
