/* Text for people and programs, appended to a writer. No NUL follows it. */
#ifndef MADKV_WIRE_WORDS_H
#define MADKV_WIRE_WORDS_H

#include "wire/base/pack.h"

static inline void wire_write_text(struct wire_writer *out, const char *text)
{
    wire_write_raw(out, span_text(text));
}

/* As printf, of any length. */
void wire_write_format(struct wire_writer *out, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Appends `before`, and the key in quotes with its unprintable bytes escaped. It cuts a long key, and
 * drops the bytes FF that fill the upper bound of a scan. */
void wire_write_key(struct wire_writer *out, const char *before, struct span key);

#endif
