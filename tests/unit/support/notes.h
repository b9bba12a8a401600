/* The managers' notes (wire/cluster/note.h) among the decoders of decoders.h. */
#ifndef MADKV_TESTS_NOTES_H
#define MADKV_TESTS_NOTES_H

#include "wire/base/pack.h"

/* Decodes the bytes and checks the result, as decoder_run does. */
enum wire_error run_note_call(struct span input);
enum wire_error run_notes(struct span input);

#endif
