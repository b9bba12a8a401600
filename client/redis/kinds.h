/* The table of commands: what each is called, which of its words are keys, and what it does. */
#ifndef MADKV_CLIENT_REDIS_KINDS_H
#define MADKV_CLIENT_REDIS_KINDS_H

#include "client/redis/work.h"

#define KIND_NAME_BYTES 16

enum kind_flag {
    KIND_WRITES = 1,    /* it may change its keys */
    KIND_ONCE = 2,      /* all of its keys at once, or none */
    KIND_ALONE = 4,     /* nothing else of its client is under way meanwhile */
    KIND_NO_MULTI = 8,  /* not between MULTI and EXEC */
    KIND_STRANGER = 16, /* also before AUTH */
    KIND_NOW = 32,      /* between MULTI and EXEC it is not queued but done */
    KIND_BULK = 64,     /* its answer may take many megabytes */
    KIND_WALKS = 128,   /* on all keys (walk.h) */
    KIND_MOMENT = 256,  /* it takes or tells when a key ends, not how long that is from now */
    KIND_SCRIPT = 512,  /* it runs where scripts do (script_child.h); the word before its first key
                           says how many there are */
    KIND_SUBSCRIBED = 1024, /* also while a client of version 2 has subscriptions */
};

struct kind {
    const char *name;    /* in lower case */
    const char *group;   /* as Redis sorts them */
    const char *summary; /* a line for people */
    int arity;           /* words with the name; below 0: at least so many */
    int first, last,
        step;       /* which words are keys; last counts from the end if below 0; first 0: none */
    unsigned flags; /* see above */
    size_t value_from; /* it needs the values of its keys if it has so many words; 0: never */
    /* On pairs: sets what the store is to be asked (run_pair()->ask), if one call does it all.
     * False: none does. */
    bool (*ask)(const struct run *run);
    void (*run)(const struct run *run);  /* on pairs: what it does to them, and its answer */
    void (*talk)(const struct run *run); /* without keys: what it answers at once */
};

struct kinds {
    const struct kind *all; /* the commands of a table */
    size_t count;           /* how many */
};

extern const struct kinds KINDS_OF_STRINGS;  /* on pairs and their values */
extern const struct kinds KINDS_OF_KEYS;     /* on pairs, whatever they hold */
extern const struct kinds KINDS_OF_SCRIPTS;  /* Lua, and what knows of it */
extern const struct kinds KINDS_OF_CHANNELS; /* subscriptions */
extern const struct kinds KINDS_OF_TALK;     /* the others */

/* NULL: there is no such command. Upper or lower case. */
const struct kind *kind_find(struct span name);
/* By number, from 0; NULL: there are no more. */
const struct kind *kind_at(size_t index);
/* Its name in upper case, as some errors have it. */
const char *kind_upper(const struct kind *kind, char name[KIND_NAME_BYTES]);
/* Whether a command may have so many words. */
bool kind_takes(const struct kind *kind, size_t words);
/* Whether it is FLUSHDB or FLUSHALL. */
bool kind_removes_all(const struct kind *kind);
/* Whether a word is that one; upper or lower case. */
bool kind_word_is(struct span word, const char *text);

/* A number as Redis takes it: no sign but a minus, no zeros in front. */
bool kind_take_number(struct span word, int64_t *number);

#endif
