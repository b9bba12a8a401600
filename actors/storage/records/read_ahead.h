/* Tells the kernel which pages of the state's memory map will be read next.
 *
 * By default the kernel reads up to megabytes around each page that it lacks. For a get that is
 * waste, and it evicts useful pages. So the state is opened with MDB_NORDAHEAD, and only large values
 * and long scans read ahead. All of this is advice, which changes no result. Thread: any. */
#ifndef MADKV_ACTORS_READ_AHEAD_H
#define MADKV_ACTORS_READ_AHEAD_H

#include "wire/base/span.h"
#include "wire/base/types.h"

/* Call it before reading all of these bytes. */
void read_ahead_value(struct span bytes);
/* This map of a file will be read from front to back, so the kernel may read ahead by itself. */
void read_ahead_whole(struct span map);
/* Waits for the page of the first of these bytes, and asks for the other pages. */
void read_ahead_wait(struct span bytes);

/* One scan, in one thread. Zero-initialised: it has not begun. */
struct read_ahead {
    uintptr_t page;     /* of the last record */
    wire_time noted_at; /* when the scan reached that page */
    long faults;        /* how often the thread had waited for a page, at the last count */
    size_t pages;       /* that it has passed */
    bool is_long;       /* they are many, or the caller knows that they will be */
};

/* The scan has read a record at that address. If it had to wait for the disk, the pages around the
 * record are read ahead, and a long scan takes more of them. */
void read_ahead_note(struct read_ahead *self, const void *address);
/* As read_ahead_value for a large value, and else as read_ahead_note. */
void read_ahead_bytes(struct read_ahead *self, struct span bytes);

#endif
