/* A small file in a node's directory that is read whole and replaced whole.
 *
 *     8 bytes  checksum of the rest, little-endian
 *     1 byte   format, 1
 *              the content
 *
 * It is written under the name NAME.new, flushed and renamed, so that a crash leaves the old
 * content or the new one. Any thread, but one writer for each file. */
#ifndef MADKV_ACTORS_SMALL_FILE_H
#define MADKV_ACTORS_SMALL_FILE_H

#include "wire/base/pack.h"

/* WIRE_OK: `content` holds it. WIRE_NOT_FOUND: there is no such file. WIRE_DAMAGED: its checksum
 * does not fit. WIRE_MALFORMED: it has another format. WIRE_FAILED: errno says why. */
enum wire_error small_file_read(const char *directory, const char *name,
                                struct wire_writer *content);
/* Returns the text for an error of small_file_read. Call it before errno changes. */
const char *small_file_problem(enum wire_error error);

/* Replaces the content durably; writes nothing if it is unchanged. Returns 0 or an errno. */
int small_file_write(const char *directory, const char *name, struct span content);

#endif
