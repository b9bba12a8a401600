/* Scripts that clients may call by their SHA-1: pure. The SCRIPTS_MAX that were used last are kept,
 * and of them as many as fit into SCRIPTS_BYTES_MAX. A client whose script is forgotten gets
 * NOSCRIPT, as after a start, and sends the text again. */
#ifndef MADKV_CLIENT_REDIS_SCRIPT_TEXTS_H
#define MADKV_CLIENT_REDIS_SCRIPT_TEXTS_H

#include "client/redis/statement.h"

#define SCRIPTS_MAX 1024
#define SCRIPTS_BYTES_MAX ((size_t)32 * 1024 * 1024)
#define SCRIPT_SHA_BYTES 41 /* 40 digits and a NUL */

/* In small letters. */
void script_sha(struct span text, char sha[SCRIPT_SHA_BYTES]);

/* Whether that is SCRIPT LOAD. */
bool script_texts_loads(const struct statement *said);

struct script_texts;

struct script_texts *script_texts_new(void);
void script_texts_free(struct script_texts **self);

/* Notes the text of a command that has one; of one with a SHA-1 makes one with the text. False:
 * there is none, and the command is as it was. */
bool script_texts_take(struct script_texts *self, struct statement **said);
bool script_texts_has(struct script_texts *self, struct span sha);
void script_texts_clear(struct script_texts *self);

#endif
