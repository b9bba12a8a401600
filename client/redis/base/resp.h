/* RESP, the protocol of Redis (version 2, and what version 3 adds to answers): pure, bytes in,
 * words out.
 *
 *     command    *2 CRLF $3 CRLF GET CRLF $5 CRLF fruit CRLF      or a line: GET fruit CRLF
 *     answer     +OK  -ERR text  :1  $5 CRLF apple  $-1 (none)  *2 ...      version 3: _ (none)  %1
 * ... (pairs)
 *
 * A command that arrives in pieces is read on where the reader stopped, whatever its size. */
#ifndef MADKV_CLIENT_REDIS_RESP_H
#define MADKV_CLIENT_REDIS_RESP_H

#include "wire/base/pack.h"

#define RESP_LINE_BYTES_MAX ((size_t)64 * 1024)   /* of a command that is a line */
#define RESP_WORDS_MAX (64 * 1024)                /* of a command */
#define RESP_COMMAND_BYTES_MAX (16 * 1024 * 1024) /* of its words together */
#define RESP_STRANGER_WORDS_MAX 10          /* of a client that has not said the password yet */
#define RESP_STRANGER_BYTES_MAX (16 * 1024) /* likewise */

enum resp_event {
    RESP_NOTHING, /* the command has not arrived in full yet */
    RESP_COMMAND, /* it has: its words can be taken */
    RESP_BAD,     /* what was sent is no command, nor can anything be made of what follows */
};

/* Where a word stands, counted from the beginning of its command: the bytes may move until that is
 * whole. */
struct resp_place {
    size_t begin; /* its first byte */
    size_t size;  /* bytes */
};

struct resp_reader {
    bool is_stranger; /* the smaller limits hold */
    size_t at;        /* bytes of the command that were read; the next call goes on there */
    size_t left;      /* words to come */
    size_t bytes;     /* of its words so far */
    struct resp_place *places; /* of its words so far */
    size_t count;              /* how many */
    size_t room;               /* at places */
    struct wire_writer
        line;             /* a line with quotes: its words without them, instead of those there */
    const uint8_t *whole; /* of COMMAND: its first byte */
    const char *problem;  /* of RESP_BAD: why */
    bool is_too_large;    /* of RESP_BAD: the command is past a limit */
};

void resp_reader_free(struct resp_reader *self);

/* Reads on. *in begins with the command that is being read, and ends anywhere. COMMAND: it has
 * self->count words, one at least, and *in is what follows. Empty commands are passed over. */
enum resp_event resp_read(struct resp_reader *self, struct span *in);
/* A word of the command that was read last; it points into what was read. */
static inline struct span resp_word(const struct resp_reader *self, size_t index)
{
    return span_of(self->whole + self->places[index].begin, self->places[index].size);
}

/* --- answers ---------------------------------------------------------------------------------- */

/* The bytes that answers and new values may still take. Once it is spent nothing more is written,
 * and the caller must discard the answer. */
struct resp_budget {
    size_t left;   /* bytes */
    bool is_spent; /* more than that were needed */
};

/* Returns false, now and from now on, if the budget lacks these bytes. NULL has no limit. */
bool resp_spend(struct resp_budget *budget, size_t bytes);

/* An answer as it grows, in the version that its client speaks. */
struct resp_answer {
    struct wire_writer *out;    /* where it goes */
    bool is_3;                  /* version 3 */
    struct resp_budget *budget; /* pays for each byte before it is written; NULL: no limit */
};

/* Bytes that are in the protocol's form already. */
void resp_write_raw(const struct resp_answer *answer, struct span bytes);

void resp_write_simple(const struct resp_answer *answer, const char *text); /* such as OK */
/* "ERR text"; ends of lines in it become blanks. */
void resp_write_error(const struct resp_answer *answer, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The arguments of a "%.*s" that shows at most `max` bytes of a word. */
#define RESP_SHOWN(word, max)                                                                      \
    (word).size < (max) ? (int)(word).size : (max), (const char *)(word).data
/* A sign, + or -, and one line; ends of lines in the text become blanks. */
void resp_write_line(const struct resp_answer *answer, char sign, struct span text);
/* The answer of TIME. */
void resp_write_time(const struct resp_answer *answer, uint64_t unix_us);
void resp_write_number(const struct resp_answer *answer, int64_t number);
void resp_write_string(const struct resp_answer *answer, struct span bytes);
void resp_write_text(const struct resp_answer *answer, const char *text);
void resp_write_none(const struct resp_answer *answer);
void resp_write_no_array(
    const struct resp_answer *answer); /* version 2 has a none of its own for it */
void resp_write_array(const struct resp_answer *answer, size_t count);
/* `count` names, each with its value behind it. Version 2: an array of twice as many. */
void resp_write_map(const struct resp_answer *answer, size_t count);
/* Version 2 has an array for each of these two. A push is a message that no command asked for. */
void resp_write_set(const struct resp_answer *answer, size_t count);
void resp_write_push(const struct resp_answer *answer, size_t count);

#endif
