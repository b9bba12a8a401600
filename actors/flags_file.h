/* The file `flags` in a node's directory: the flags of its last start, so that the next one needs
 * only --backer_path (wire_flags_write, in the envelope of actors/os/small_file.h).
 *
 * A command line that has all required flags takes nothing from it. So leaving out a switch such as
 * --allow_admin turns it off, as for a node without a directory. Thread: `main`. */
#ifndef MADKV_ACTORS_FLAGS_FILE_H
#define MADKV_ACTORS_FLAGS_FILE_H

#include "wire/cli/flags.h"

/* For wire_program.recall. Returns the stored flags, valid until the process ends; empty if there
 * are none. directory: --backer_path, or NULL. Ends the process if the file cannot be read, since a
 * start without it might lose --keys. */
struct span flags_file_read(const struct wire_program *program, const char *directory);

/* Stores the flags of this start, and logs them if any came from the file. The directory must be
 * locked. Ends the process if the write fails, since the next start must not get older flags; on a
 * full disk it only warns. */
void flags_file_write(const struct wire_program *program, const char *directory);

#endif
