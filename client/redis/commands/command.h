/* The table of commands: what each is called, which of its words are keys, and what it does. */
#ifndef MADKV_CLIENT_REDIS_COMMAND_H
#define MADKV_CLIENT_REDIS_COMMAND_H

#include "client/redis/commands/execution.h"

#define COMMAND_NAME_BYTES 16

enum command_flag {
    COMMAND_WRITES = 1,    /* it may change its keys */
    COMMAND_ONCE = 2,      /* all of its keys at once, or none */
    COMMAND_ALONE = 4,     /* nothing else of its client is under way meanwhile */
    COMMAND_NO_MULTI = 8,  /* not between MULTI and EXEC */
    COMMAND_STRANGER = 16, /* also before AUTH */
    COMMAND_NOW = 32,      /* between MULTI and EXEC it is not queued but done */
    COMMAND_CURSOR = 64,   /* SCAN and its like: the answer begins with a cursor */
    COMMAND_WALKS = 128,   /* on all keys (walk.h) */
    COMMAND_MOMENT = 256,  /* it takes or tells when a key ends, not how long that is from now */
    COMMAND_SCRIPT =
        512, /* it runs where scripts do (script_child.h); the word before its first key
                           says how many there are */
    COMMAND_SUBSCRIBED = 1024, /* also while a client of version 2 has subscriptions */
};

struct command {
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

struct command_table {
    const struct command *all; /* the commands of a table */
    size_t count;              /* how many */
};

extern const struct command_table COMMANDS_OF_STRINGS;  /* on pairs and their values */
extern const struct command_table COMMANDS_OF_KEYS;     /* on pairs, whatever they hold */
extern const struct command_table COMMANDS_OF_SCRIPTS;  /* Lua, and what knows of it */
extern const struct command_table COMMANDS_OF_CHANNELS; /* subscriptions */
extern const struct command_table COMMANDS_OF_TALK;     /* the others */

/* SCRIPT LOAD. It is in no table: unlike the rest of SCRIPT it needs the process for scripts. */
extern const struct command COMMAND_SCRIPT_LOAD;

/* NULL: there is no such command. Upper or lower case. */
const struct command *command_find(struct span name);
/* By number, from 0; NULL: there are no more. */
const struct command *command_at(size_t index);
/* Its name in upper case, as some errors have it. */
const char *command_upper(const struct command *command, char name[COMMAND_NAME_BYTES]);
/* Whether a command may have so many words. */
bool command_takes(const struct command *command, size_t words);
/* Whether it is FLUSHDB or FLUSHALL. */
bool command_removes_all(const struct command *command);
/* Whether a word is that one; upper or lower case. */
bool command_word_is(struct span word, const char *text);

/* A number as Redis takes it: no sign but a minus, no zeros in front. */
bool command_take_number(struct span word, int64_t *number);

#endif
