/* What is typed, read or given becomes calls: the line protocol (CONTRACT, section 3), the same with
 * escapes, and words in quotes. No input or output. Pure; one thread.
 *
 * Escapes say all that a field of a line cannot hold:
 *
 *     \\    a backslash          \xNN  the byte with these two hex digits
 *     \e    (the whole field)    no bytes at all
 */
#ifndef MADKV_CLIENT_LINE_H
#define MADKV_CLIENT_LINE_H

#include "wire/kv/kv.h"

/* No call has a longer line, white space squeezed. */
#define LINE_BYTES_MAX (WIRE_CHECK_BYTES_MAX + 16)

/* One more than any call has, to know that there are too many. */
enum { LINE_WORDS_MAX = 10 };
/* What line_parse_ttl takes, for messages. */
#define LINE_TTL_RANGE "seconds from 0 (no expiry) to 100 years"

/* What a call does. */
enum line_verb {
    VERB_PUT,    /* set; was there a value */
    VERB_SWAP,   /* set; the value before */
    VERB_GET,    /* the value */
    VERB_DELETE, /* remove; was there a value */
    VERB_SCAN,   /* the pairs of a range */
    VERB_CAS,    /* set if the value is a given one */
    VERB_CREATE, /* set if there is no such key */
    VERB_INCR,   /* add to the number that the value is; the sum */
    VERB_WHERE,  /* the partition that owns the key, and its leader */
    VERBS
};

struct line_call {
    enum line_verb verb; /* which */
    struct span key;     /* the key; of SCAN: from; no bytes: from the first on */
    struct span value;   /* of PUT, SWAP, CAS and CREATE: to set; of SCAN: to; no bytes: to the last */
    struct span old;     /* of CAS: the value that the key must have */
    int64_t amount;      /* of INCR */
    struct span prefix;  /* of SCAN: only keys that begin so; of DELETE, in place of a key: all of them */
    uint64_t limit;      /* of SCAN: at most so many; 0: any number */
    bool keys_only;      /* of SCAN: without the values */
    bool reverse;        /* of SCAN: from the highest key down */
    uint64_t life_ms;    /* of PUT, CREATE and CAS: the TTL; 0: no expiry */
};

enum line_kind {
    LINE_EMPTY, /* nothing but white space: no answer */
    LINE_CALL,  /* call is filled in */
    LINE_WATCH, /* likewise, with a key or a prefix, a limit and keys_only; of line_parse_quoted alone */
    LINE_STOP,  /* the end */
    LINE_ERROR, /* no call: problem says why */
};

struct line {
    enum line_kind kind;   /* which of these */
    struct line_call call; /* of CALL; its spans point into the bytes parsed */
    const char *problem;   /* of ERROR: static text */
    bool unknown;          /* of ERROR: the first word is no call's name */
};

/* "PUT", "GET" and so on. */
const char *line_word(enum line_verb verb);
/* Makes the first word of a line upper case, in place: for people, who type as they like. */
void line_raise_word(uint8_t *bytes, size_t size);
/* What a line without its end means. WHERE is an unknown word there, as programs may expect. */
struct line line_parse(struct span bytes);
/* The same where keys and values are written with escapes, which are undone in place. */
struct line line_parse_escaped(uint8_t *bytes, size_t size);
/* The same in a dump, where PUT may have one more field: the milliseconds that the pair lives. */
struct line line_parse_dumped(uint8_t *bytes, size_t size);
/* The same where words are quoted as in a shell: '...', "..." and a backslash. In place, likewise. Calls may have flags,
 * as in line_of_typed_words. */
struct line line_parse_quoted(uint8_t *bytes, size_t size);
/* What words mean; keys and values are any bytes. */
struct line line_of_words(const struct span *words, size_t count);
/* The same with the flags of a command line: those of SCAN, which then needs no keys, and of WATCH; --ttl of PUT, CREATE
 * and CAS; --prefix of DELETE. It may reorder the words. */
struct line line_of_typed_words(struct span *words, size_t count);
/* Split a line into words and undo their escapes, or their quotes, in place. NULL, or what is wrong. */
const char *line_split_escaped(uint8_t *bytes, size_t size, struct span fields[LINE_WORDS_MAX], size_t *count);
const char *line_split_quoted(uint8_t *bytes, size_t size, struct span fields[LINE_WORDS_MAX], size_t *count);
/* Whether the word is that text, in upper or lower case. */
bool line_is_word(struct span word, const char *text);
/* Seconds such as 30 or 0.5, as milliseconds. False: they are not in LINE_TTL_RANGE. */
bool line_parse_ttl(struct span seconds, uint64_t *ttl_ms);

/* Gathers bytes into lines, however they arrive. A run of white space is kept as one blank, so that
 * any number of blanks fits; of a line over LINE_BYTES_MAX only that is kept. Zero-initialised is
 * ready; line_reader_free gives the memory back. */
struct line_reader {
    bool escaped;             /* lines have escapes, and may be longer for that; set by the owner */
    bool dumped;              /* likewise, and they are those of a dump; set by the owner */
    struct wire_writer bytes; /* the line so far */
    bool too_long;            /* it is over the limit */
    bool started;             /* at least one byte of it was seen */
    bool blank;               /* the last one was white space */
};

/* Takes bytes up to and with the next end of line from *input. True: a line is complete; then
 * line_reader_parse, then line_reader_next. False: all of *input was taken, and more is needed. */
bool line_reader_feed(struct line_reader *self, struct span *input);
/* What the gathered line means; good until line_reader_next. */
struct line line_reader_parse(const struct line_reader *self);
void line_reader_next(struct line_reader *self);
/* At the end of the input: whether there is a last line that has no end. */
static inline bool line_reader_has_rest(const struct line_reader *self)
{
    return self->started;
}
void line_reader_free(struct line_reader *self);

#endif
