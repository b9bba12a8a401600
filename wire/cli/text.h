/* Converts a text file to UTF-8, piece by piece. A byte-order mark is dropped, and selects the
 * encoding: UTF-8, or UTF-16 of either byte order. Without a mark, a zero in one of the first two
 * bytes means UTF-16. Any other text is passed on unchanged. */
#ifndef MADKV_WIRE_TEXT_H
#define MADKV_WIRE_TEXT_H

#include "wire/base/pack.h"

enum wire_text_form {
    WIRE_TEXT_UNKNOWN,
    WIRE_TEXT_AS_IT_IS,
    WIRE_TEXT_UTF16_LITTLE,
    WIRE_TEXT_UTF16_BIG
};

/* Zero-initialised is the beginning of a text. */
struct wire_text {
    enum wire_text_form form;
    uint8_t held[3];    /* bytes of an incomplete mark or code unit */
    unsigned held_size; /* how many */
    uint32_t high;      /* a high surrogate that waits for its low one; 0: none */
};

/* Converts the next piece and appends it. Up to three of its bytes may be held for the next
 * call. */
void wire_text_take(struct wire_text *self, struct span piece, struct wire_writer *out);
/* Appends the held bytes at the end of the text. */
void wire_text_end(struct wire_text *self, struct wire_writer *out);
/* Converts a whole text and appends it. The result is at most twice as large. */
void wire_text_convert(struct span saved, struct wire_writer *out);

/* Returns the size of the first UTF-8 character of `bytes`, which is not empty. Returns 0 if that
 * is a control character or is not UTF-8. */
size_t wire_text_printable(struct span bytes);
/* Appends any bytes as one printable word, with the escapes \\, \xNN, and \e for none. */
void wire_text_escape(struct span bytes, struct wire_writer *out);
/* Puts a question mark in place of each byte that a terminal must not get. */
void wire_text_hide_controls(char *text, size_t size);

enum {
    WIRE_TEXT_NAME_BYTES = 48 /* room for a character's name */
};

/* Names the text's first invisible or look-alike character for an error message, such as "U+200B
 * (zero-width space)". Returns false if there is none. */
bool wire_text_find_strange(struct span text, char name[WIRE_TEXT_NAME_BYTES]);

#endif
