/* The notes for the operators' tools (wire/cluster/note.h), as part of the managers' state. Pure
 * bookkeeping. */
#ifndef MADKV_MANAGER_NOTES_H
#define MADKV_MANAGER_NOTES_H

#include "wire/cluster/note.h"

/* Runs a command at that log time. */
void notes_run(struct wire_notes *notes, const struct wire_note_call *call, uint64_t time_ms);

/* For a checkpoint; wire_notes_read reads it. Writes nothing until something was noted, so that the
 * checkpoints of other clusters keep their bytes. */
void notes_encode(const struct wire_notes *notes, struct wire_writer *out);

#endif
