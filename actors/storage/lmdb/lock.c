#include "actors/storage/lmdb/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    FILE_MODE = 0600,
    TEXT_BYTES = 64,
    SOON_S = 10, /* a process that ends sooner after its start has ended in quick succession */
    NOTES = 4,
};

static const char letters[NOTES + 1] = "lspq"; /* of the notes 1 << 0, 1 << 1, ... */

static atomic_int held = -1; /* LOCK's descriptor, for notes */
static atomic_int notes;     /* that are in it */
static unsigned sudden_ends; /* likewise */

/* What the process before left in the file. */
static struct lock_past read_past(int file)
{
    char text[TEXT_BYTES] = "", found[TEXT_BYTES] = "";
    long pid = 0;
    struct stat status;
    int noted = 0;
    ssize_t size = pread(file, text, sizeof text - 1, 0);
    sudden_ends = 0;
    if (size > 0 && sscanf(text, "%ld %u %63[a-z]", &pid, &sudden_ends, found) > 0) {
        bool soon = fstat(file, &status) == 0 && time(NULL) - status.st_mtime < SOON_S;
        for (int i = 0; i < NOTES; i++)
            noted |= strchr(found, letters[i]) != NULL ? 1 << i : 0;
        if ((noted & LOCK_LOOKING) == 0)
            sudden_ends = soon ? sudden_ends + 1 : 1;
    }
    atomic_store(&notes, noted | LOCK_LOOKING);
    return (struct lock_past){
        .in_doubt = sudden_ends >= LOCK_SUDDEN_ENDS_MAX || (noted & LOCK_PAGE_LOST) != 0,
        .log_failed = (noted & LOCK_LOG_FAILED) != 0,
        .state_failed = (noted & LOCK_STATE_FAILED) != 0,
    };
}

static long read_owner(int file)
{
    char text[TEXT_BYTES] = "";
    long owner = 0;
    if (pread(file, text, sizeof text - 1, 0) > 0)
        sscanf(text, "%ld", &owner);
    return owner;
}

/* If it cannot be written, the next process knows less; that is no reason to end this one. */
static void write_text(int file)
{
    char text[TEXT_BYTES];
    int size = snprintf(text, sizeof text, "%ld\n%u\n", (long)getpid(), sudden_ends);
    for (int i = 0; i < NOTES; i++)
        if ((atomic_load(&notes) & 1 << i) != 0)
            text[size++] = letters[i];
    if (pwrite(file, text, (size_t)size, 0) != size || ftruncate(file, size) != 0)
        return;
}

int lock_take(int directory, struct lock_past *past, long *owner)
{
    int file = openat(directory, "LOCK", O_RDWR | O_CREAT | O_CLOEXEC, FILE_MODE);
    if (file < 0)
        return -1;
    if (flock(file, LOCK_EX | LOCK_NB) != 0) {
        int code = errno;
        *owner = read_owner(file);
        close(file);
        errno = code;
        return -1;
    }
    *past = read_past(file);
    write_text(file);
    atomic_store(&held, file);
    return file;
}

void lock_note(enum lock_note note)
{
    int file = atomic_load(&held), i = 0;
    struct stat status;
    if (file < 0 || (atomic_fetch_or(&notes, (int)note) & (int)note) != 0)
        return;
    while (1 << i != (int)note)
        i++;
    /* A full disk takes it too: the file has a block. */
    if (fstat(file, &status) != 0 || pwrite(file, &letters[i], 1, status.st_size) != 1)
        return;
}

void lock_forget(enum lock_note note)
{
    if ((atomic_fetch_and(&notes, ~(int)note) & (int)note) != 0 && atomic_load(&held) >= 0)
        write_text(atomic_load(&held));
}

void lock_release(int file)
{
    int expected = file;
    atomic_compare_exchange_strong(&held, &expected, -1);
    int code = atomic_load(&notes) == 0 ? ftruncate(file, 0) : 0;
    (void)code; /* if it stays, the next process is more careful than it has to be */
    close(file);
}
