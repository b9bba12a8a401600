/* A directory of record format 3 becomes one of this format (wire/log/record.h).
 *
 * There the journal was part of data.mdb, and the table of slots named places in it. So all that
 * counts is copied into a new data.mdb, which takes the old one's place as the last step. Until
 * then nothing that the old program reads has changed: a conversion that dies begins anew with the
 * next start, or the old program goes on. What is in `state` stays as it is.
 *
 * Thread: `main`, before others begin. */
#ifndef MADKV_ACTORS_CONVERT_H
#define MADKV_ACTORS_CONVERT_H

#include "wire/base/error.h"

/* path: of the directory; directory: its descriptor. It is locked, and nobody has its data.mdb
 * open. WIRE_DAMAGED: votes may be missing, and nothing was changed. On every
 * error `problem`, of STORE_PROBLEM_BYTES, says why. */
enum wire_error convert_directory(const char *path, int directory, char *problem);

#endif
