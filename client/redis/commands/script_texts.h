/* The scripts that clients may call by their SHA-1. Pure. It keeps SCRIPTS_MAX of them, of
 * SCRIPTS_BYTES_MAX together. It forgets those of EVAL before those of SCRIPT LOAD, and the least
 * recently used first. A client whose script is forgotten gets NOSCRIPT, as after a start.
 *
 * The process for scripts has such a set, too, so that an order need not carry the text. */
#ifndef MADKV_CLIENT_REDIS_SCRIPT_TEXTS_H
#define MADKV_CLIENT_REDIS_SCRIPT_TEXTS_H

#include "client/redis/commands/statement.h"

#define SCRIPTS_MAX 1024
#define SCRIPTS_BYTES_MAX ((size_t)32 * 1024 * 1024)

#define SCRIPT_UNKNOWN "NOSCRIPT No matching script. Please use EVAL."

/* In small letters. */
void script_sha(struct span text, char sha[SCRIPT_SHA_BYTES]);

/* Gives a SCRIPT LOAD its own command, COMMAND_SCRIPT_LOAD. */
void script_texts_resolve(struct statement *said);
/* Returns which word of a COMMAND_SCRIPT is the text or its SHA-1. */
size_t script_texts_word(const struct statement *said);

struct script_texts;

/* seed: of the seeds that scripts get for math.random. */
struct script_texts *script_texts_new(uint64_t seed);
void script_texts_free(struct script_texts **self);

/* Fills in said->script, and keeps a new text. Returns false if EVALSHA names an unknown script. */
bool script_texts_take(struct script_texts *self, struct statement *said);
/* Keeps the text of a statement whose `script` is filled in. */
void script_texts_keep(struct script_texts *self, const struct statement *said);
/* Returns the text with that SHA-1, without a reference; NULL if it is unknown. */
struct buf *script_texts_find(struct script_texts *self, struct span sha);
void script_texts_clear(struct script_texts *self);

#endif
