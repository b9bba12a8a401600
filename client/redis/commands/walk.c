#include "client/redis/commands/walk.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/redis/commands/database.h"
#include "client/redis/base/glob.h"
#include "client/redis/commands/command.h"
#include "wire/base/random.h"

enum {
    COUNT_DEFAULT = 10,
    COUNT_MAX = 10000, /* keys of an answer that one page of the store's does not have */
    PAGE_KEYS = 128,   /* asked for at least: many scans count on less, and look through all */
};

#define CURSOR_MASK                                                                                \
    ((UINT64_C(1) << 52) - 1) /* clients in JavaScript take cursors for their numbers */

/* --- cursors ---------------------------------------------------------------------------------- */

struct cursor {
    uint64_t number; /* as the client says it; 0: free */
    size_t size;     /* of the key */
    uint8_t *key;    /* to go on with; owned */
};

/* What RANDOMKEY goes on with. */
struct around {
    uint8_t bytes[WIRE_KEY_BYTES_MAX]; /* of a key in the store */
    size_t size;                       /* 0: at the beginning */
};

struct cursors {
    uint64_t last;                     /* number given out */
    struct wire_random random;         /* for RANDOMKEY */
    struct around around[DATABASES];   /* by database */
    int64_t counted[DATABASES + 1];    /* keys of databases 1 to 16 at the last count */
    struct cursor places[CURSORS_MAX]; /* by number */
};

struct cursors *cursors_new(uint64_t seed)
{
    struct cursors *self = wire_calloc(1, sizeof *self);
    self->last = seed & CURSOR_MASK;
    self->random.state = seed;
    return self;
}

void cursors_free(struct cursors **self)
{
    for (size_t i = 0; i < CURSORS_MAX; i++)
        free((*self)->places[i].key);
    free(*self);
    *self = NULL;
}

static uint64_t add_cursor(struct cursors *self, struct span key)
{
    self->last = (self->last + 1) & CURSOR_MASK;
    self->last += self->last == 0; /* 0 is the beginning, and the end */
    struct cursor *cursor = &self->places[self->last % CURSORS_MAX];
    cursor->number = self->last;
    cursor->size = key.size;
    cursor->key = wire_realloc(cursor->key, key.size);
    memcpy(cursor->key, key.data, key.size);
    return self->last;
}

static bool find_cursor(const struct cursors *self, uint64_t number, struct span *key)
{
    const struct cursor *cursor = &self->places[number % CURSORS_MAX];
    *key = span_of(cursor->key, cursor->size);
    return cursor->number == number;
}

int64_t cursors_count(const struct cursors *self, unsigned database)
{
    return self->counted[database];
}

/* --- a walk ----------------------------------------------------------------------------------- */

enum aim { SCAN, KEYS, RANDOM, FLUSH, COUNT };

struct walk {
    enum aim aim;                     /* which command it is */
    unsigned database;                /* whose keys it is about ... */
    bool is_of_all;                   /* ... or those of all, and COUNT of all but 0 */
    bool is_of_exec;                  /* its answer is one of EXEC's */
    bool is_of_other_type;            /* SCAN wants what there is none of */
    bool is_from_begin;               /* of RANDOM: it has not passed any key over */
    const char *problem;              /* the error that it answers; NULL: none */
    struct cursors *cursors;          /* where the answer's is from */
    struct span pattern;              /* of MATCH */
    size_t wanted;                    /* keys */
    size_t count;                     /* of those looked at */
    size_t fitting;                   /* of those in `keys` */
    struct wire_writer keys;          /* as the store has them */
    int64_t counts[DATABASES + 1];    /* of COUNT */
    bool has_more;                    /* there may be some from `from` on */
    uint8_t from[WIRE_KEY_BYTES_MAX]; /* the next ones begin there ... */
    size_t from_size;                 /* likewise */
    uint8_t to[WIRE_KEY_BYTES_MAX];   /* ... and end here */
};

/* Whether there is anything left from self->from on. */
static bool has_range(const struct walk *self)
{
    return self->from_size > 0 && span_compare(span_of(self->from, self->from_size),
                                               span_of(self->to, sizeof self->to)) <= 0;
}

/* Goes on with the first key behind all that begin with this. False: there is none. */
static bool go_behind_all(struct walk *self, struct span prefix)
{
    size_t size = prefix.size;
    memcpy(self->from, prefix.data, size);
    while (size > 0 && self->from[size - 1] == UINT8_MAX)
        size--;
    if (size > 0)
        self->from[size - 1]++;
    self->from_size = size;
    return has_range(self);
}

/* Likewise behind this key alone. */
static bool go_behind(struct walk *self, struct span key)
{
    if (key.size == WIRE_KEY_BYTES_MAX)
        return go_behind_all(self, key);
    memcpy(self->from, key.data, key.size);
    self->from[key.size] = 0;
    self->from_size = key.size + 1;
    return has_range(self);
}

/* From there on, but only keys that begin with `first` or are between that and `last`. */
static void set_range(struct walk *self, struct span from, struct span first, struct span last)
{
    memset(self->to, UINT8_MAX, sizeof self->to);
    if (last.size > 0)
        memcpy(self->to, last.data, last.size);
    if (span_compare(from, first) < 0)
        from = first;
    self->from[0] = 0;
    self->from_size = from.size == 0 ? 1 : from.size;
    if (from.size > 0)
        memcpy(self->from, from.data, from.size);
    self->has_more = has_range(self);
}

/* Those of its database that may fit the pattern, from there on. */
static void set_range_of_pattern(struct walk *self, struct span from)
{
    uint8_t bytes[WIRE_KEY_BYTES_MAX];
    struct span prefix = glob_prefix(self->pattern);
    size_t mark = self->is_of_all ? 0 : database_mark_size(self->database);
    if (prefix.size > sizeof bytes - mark)
        prefix.size = sizeof bytes - mark;
    if (mark > 0)
        database_write_mark(bytes, self->database);
    if (prefix.size > 0)
        memcpy(bytes + mark, prefix.data, prefix.size);
    struct span begin = span_of(bytes, mark + prefix.size);
    set_range(self, from, begin, begin);
}

/* NULL, or the error. */
static const char *take_options(struct walk *self, const struct statement *said)
{
    for (size_t i = 2; i < said->count; i += 2) {
        struct span word = said->words[i];
        int64_t count;
        if (i + 1 == said->count)
            return "ERR syntax error";
        if (command_word_is(word, "MATCH")) {
            self->pattern = said->words[i + 1];
        } else if (command_word_is(word, "TYPE")) {
            self->is_of_other_type = !command_word_is(said->words[i + 1], "string");
        } else if (command_word_is(word, "COUNT")) {
            if (!wire_number_parse(said->words[i + 1], &count))
                return "ERR value is not an integer or out of range";
            if (count < 1)
                return "ERR syntax error";
            self->wanted = count < COUNT_MAX ? (size_t)count : COUNT_MAX;
        } else {
            return "ERR syntax error";
        }
    }
    return NULL;
}

static void begin_scan(struct walk *self, const struct statement *said)
{
    struct span from = {0};
    int64_t cursor;
    self->wanted = COUNT_DEFAULT;
    self->problem = take_options(self, said);
    if (!wire_number_parse(said->words[1], &cursor) || cursor < 0)
        self->problem = "ERR invalid cursor";
    else if (self->problem == NULL && cursor != 0 &&
             !find_cursor(self->cursors, (uint64_t)cursor, &from))
        self->problem = "LIMIT this cursor is none of the last 16384 that this madkv-redis gave "
                        "out: begin the scan again, with 0";
    set_range_of_pattern(self, from);
    self->has_more &= !self->is_of_other_type;
}

static void begin_flush(struct walk *self, const struct statement *said)
{
    self->is_of_all = strcmp(said->command->name, "flushall") == 0;
    set_range_of_pattern(self, span_text(""));
    if (said->count > 2 || (said->count == 2 && !command_word_is(said->words[1], "ASYNC") &&
                            !command_word_is(said->words[1], "SYNC")))
        self->problem = "ERR syntax error";
}

/* EXEC may remove what is drawn: so it has more than it can remove, or all. */
static void begin_random(struct walk *self)
{
    const struct around *around = &self->cursors->around[self->database];
    self->wanted = self->is_of_exec ? WIRE_CHECK_KEYS_MAX + 1 : 1;
    self->is_from_begin = self->is_of_exec || around->size == 0;
    set_range_of_pattern(self, span_of(around->bytes, self->is_from_begin ? 0 : around->size));
}

/* DBSIZE, and INFO: the servers know how many pairs they have, but not of which database. */
static void begin_count(struct walk *self, const struct statement *said)
{
    uint8_t first[DATABASE_MARK_BYTES], last[DATABASE_MARK_BYTES];
    self->is_of_all = self->database == 0 || strcmp(said->command->name, "dbsize") != 0;
    database_write_mark(first, self->is_of_all ? 1 : self->database);
    database_write_mark(last, self->is_of_all ? DATABASE_OF_ENGINES : self->database);
    set_range(self, span_text(""), span_of(first, sizeof first), span_of(last, sizeof last));
}

struct walk *walk_new(const struct statement *said, struct cursors *cursors, bool is_of_exec)
{
    struct walk *self = wire_calloc(1, sizeof *self);
    const char *name = said->command->name;
    self->aim = name[0] == 's'   ? SCAN
                : name[0] == 'k' ? KEYS
                : name[0] == 'r' ? RANDOM
                : name[0] == 'f' ? FLUSH
                                 : COUNT;
    self->database = said->database;
    self->is_of_exec = is_of_exec;
    self->cursors = cursors;
    self->pattern = span_text("*");
    self->wanted = SIZE_MAX;
    if (self->aim == SCAN)
        begin_scan(self, said);
    else if (self->aim == FLUSH)
        begin_flush(self, said);
    else if (self->aim == RANDOM)
        begin_random(self);
    else if (self->aim == COUNT)
        begin_count(self, said);
    if (self->aim == KEYS) {
        self->pattern = said->words[1];
        set_range_of_pattern(self, span_text(""));
    }
    return self;
}

void walk_free(struct walk **self)
{
    if (*self != NULL)
        wire_writer_free(&(*self)->keys);
    free(*self);
    *self = NULL;
}

bool walk_needs_total(const struct walk *self)
{
    return self->aim == COUNT && self->is_of_all;
}

void walk_next_call(const struct walk *self, struct client_call *call)
{
    call->op = WIRE_KV_SCAN;
    call->key = span_of(self->from, self->from_size);
    call->value = span_of(self->to, sizeof self->to);
    call->one_page = call->keys_only = true;
    call->limit = self->wanted > PAGE_KEYS ? self->wanted : PAGE_KEYS;
}

/* Each key that fits takes the place of the one before with a chance that makes all of them equal.
 */
static bool is_drawn(struct walk *self)
{
    if (self->aim != RANDOM || self->is_of_exec)
        return true;
    if (wire_random_below(&self->cursors->random, self->fitting) > 0)
        return false;
    wire_writer_clear(&self->keys);
    return true;
}

/* From the beginning once more, if the last page was empty. */
static void go_around(struct walk *self)
{
    struct around *around = &self->cursors->around[self->database];
    around->size = self->has_more ? self->from_size : 0;
    memcpy(around->bytes, self->from, around->size);
    if (self->count > 0 || self->has_more || self->is_from_begin)
        return;
    self->is_from_begin = true;
    set_range_of_pattern(self, span_text(""));
}

bool walk_owns(const struct walk *self, struct span stored)
{
    unsigned database = database_of(stored);
    if (database == DATABASE_OF_ENGINES)
        return self->aim == COUNT; /* DBSIZE subtracts them from the servers' total */
    return self->is_of_all || database == self->database;
}

static bool fits(const struct walk *self, struct span stored)
{
    return walk_owns(self, stored) && !self->is_of_other_type &&
           glob_fits(self->pattern, database_strip(stored));
}

static void take_key(struct walk *self, struct span stored)
{
    self->count++;
    self->counts[database_of(stored)]++;
    if (self->aim == COUNT || (self->aim == FLUSH && !self->is_of_exec) || !fits(self, stored))
        return;
    self->fitting++;
    if (is_drawn(self))
        wire_write_bin(&self->keys, stored);
}

static void note_counts(const struct walk *self)
{
    for (unsigned i = 1; i <= DATABASE_OF_ENGINES; i++)
        if (self->is_of_all || i == self->database)
            self->cursors->counted[i] = self->counts[i];
}

/* Keys of another database stand between those of database 0: it goes on behind them. */
void walk_take(struct walk *self, const struct client_done *done)
{
    struct wire_reader pairs = wire_reader_of(buf_span(done->result));
    struct span key, value, last = {0};
    bool is_own = true;
    while (is_own && wire_kv_page_next(&pairs, &key, &value)) {
        is_own = walk_owns(self, key);
        if (is_own)
            take_key(self, key);
        last = key;
    }
    size_t mark = DATABASE_MARK_BYTES + (database_of(last) == DATABASE_OF_ENGINES);
    if (!is_own)
        self->has_more = go_behind_all(self, span_of(last.data, mark));
    else
        self->has_more = done->found && last.size > 0 && go_behind(self, last);
    if (self->aim == RANDOM && !self->is_of_exec)
        go_around(self);
    if (self->aim == COUNT && !self->has_more)
        note_counts(self);
}

bool walk_removes(const struct walk *self)
{
    return self->aim == FLUSH && self->problem == NULL;
}

bool walk_is_over(const struct walk *self)
{
    bool is_too_much = self->aim == FLUSH && self->fitting > WIRE_CHECK_KEYS_MAX;
    return self->problem != NULL || !self->has_more || self->count >= self->wanted ||
           self->keys.size > WALK_BYTES_MAX || is_too_much;
}

struct span walk_keys(const struct walk *self)
{
    return wire_writer_span(&self->keys);
}

/* --- its answer ------------------------------------------------------------------------------- */

/* Writes the keys, or only the one of that number; `answer` NULL: none. Returns how many there are.
 * execution: of EXEC, whose commands before this one may have removed some and made others; else NULL.
 */
static size_t write_keys(const struct walk *self, const struct execution *execution, size_t only,
                         const struct resp_answer *answer)
{
    struct wire_reader keys = wire_reader_of(wire_writer_span(&self->keys));
    bool seen[WIRE_CHECK_KEYS_MAX] = {0}; /* by pair of the EXEC */
    size_t count = 0;
    while (keys.at < keys.end) {
        struct span key = wire_read_bin(&keys, WIRE_KEY_BYTES_MAX);
        uint32_t at = execution == NULL ? 0 : execution_find_key(execution, key);
        bool is_pair = execution != NULL && at < execution->pair_count;
        if (is_pair)
            seen[at] = true;
        if (is_pair && !execution->pairs[at].found)
            continue;
        if (answer != NULL && (only == SIZE_MAX || only == count))
            resp_write_string(answer, database_strip(key));
        count++;
    }
    for (uint32_t i = 0; execution != NULL && i < execution->pair_count; i++) {
        const struct pair *pair = &execution->pairs[i];
        if (!pair->found || seen[i] || !fits(self, pair->key))
            continue;
        if (answer != NULL && (only == SIZE_MAX || only == count))
            resp_write_string(answer, database_strip(pair->key));
        count++;
    }
    return count;
}

static void write_cursor(struct walk *self, const struct resp_answer *answer)
{
    char text[24];
    uint64_t cursor =
        self->has_more ? add_cursor(self->cursors, span_of(self->from, self->from_size)) : 0;
    snprintf(text, sizeof text, "%" PRIu64, cursor);
    resp_write_array(answer, 2);
    resp_write_text(answer, text);
}

static void write_count(const struct walk *self, const struct execution *execution,
                        const struct resp_answer *answer)
{
    int64_t count = self->database == 0 ? execution->pair_total : self->counts[self->database];
    for (unsigned i = 1; self->database == 0 && i <= DATABASE_OF_ENGINES; i++)
        count -= self->counts[i];
    for (uint32_t i = 0; i < execution->pair_count; i++) {
        const struct pair *pair = &execution->pairs[i];
        if (database_of(pair->key) == self->database)
            count += (int64_t)pair->found - (int64_t)pair->was_found;
    }
    if (walk_needs_total(self) && execution->pair_total < 0)
        resp_write_error(answer, "TRYAGAIN no replica of a partition says how many pairs it has");
    else
        resp_write_number(answer, count < 0 ? 0 : count);
}

static void remove_pairs(const struct walk *self, struct execution *execution)
{
    for (uint32_t i = 0; i < execution->pair_count; i++)
        if (execution->pairs[i].found && walk_owns(self, execution->pairs[i].key))
            run_remove(&execution->pairs[i]);
}

void walk_write(struct walk *self, struct execution *execution, const struct resp_answer *answer)
{
    const struct execution *exec = self->is_of_exec ? execution : NULL;
    if (self->problem != NULL) {
        resp_write_error(answer, "%s", self->problem);
    } else if (self->aim == COUNT) {
        write_count(self, execution, answer);
    } else if (self->aim == FLUSH) {
        if (self->is_of_exec)
            remove_pairs(self, execution);
        resp_write_simple(answer, "OK");
    } else if (self->keys.size > WALK_BYTES_MAX) {
        resp_write_error(answer,
                         "LIMIT these keys have more than 64 MiB together: SCAN returns them "
                         "some at a time");
    } else {
        size_t count = write_keys(self, exec, 0, NULL), only = SIZE_MAX;
        if (self->aim == SCAN)
            write_cursor(self, answer);
        if (self->aim != RANDOM)
            resp_write_array(answer, count);
        else if (count > 0)
            only = (size_t)wire_random_below(&self->cursors->random, count);
        else
            resp_write_none(answer);
        write_keys(self, exec, only, answer);
    }
}

size_t walk_bytes(const struct walk *self)
{
    return sizeof *self + self->keys.capacity;
}
