/* The tables of commands together, and what their functions share. */
#include "client/redis/kinds_inside.h"

#include <ctype.h>
#include <strings.h>

/* --- words ------------------------------------------------------------------------------------ */

bool kind_word_is(struct span word, const char *text)
{
    return word.size == strlen(text) && strncasecmp((const char *)word.data, text, word.size) == 0;
}

bool kind_take_number(struct span word, int64_t *number)
{
    size_t first = word.size > 1 && word.data[0] == '-';
    bool is_padded = word.size > first && word.data[first] == '0' && (word.size > 1);
    return !is_padded && wire_number_parse(word, number);
}

void run_answer_ok(const struct run *run)
{
    resp_write_simple(run->answer, "OK");
}

/* --- how long a pair lives -------------------------------------------------------------------- */

enum unit kind_unit(const struct run *run)
{
    return run->said->kind->name[0] == 'p' ? MILLISECONDS : SECONDS;
}

bool kind_take_ms(int64_t number, enum unit unit, int64_t *ms)
{
    *ms = number;
    return unit != SECONDS || !__builtin_mul_overflow(number, 1000, ms);
}

bool kind_take_life(int64_t number, enum unit unit, uint64_t *life)
{
    int64_t ms;
    bool fits = kind_take_ms(number, unit, &ms);
    *life = (uint64_t)ms;
    return fits && ms > 0 && (uint64_t)ms <= WIRE_LIFE_MS_MAX;
}

bool kind_take_end(const struct run *run, int64_t number, enum unit unit, uint64_t *life)
{
    int64_t ms, now = (int64_t)run->work->unix_ms;
    if (!kind_take_ms(number, unit, &ms))
        return false;
    *life = ms <= now ? 0 : (uint64_t)(ms - now);
    return *life <= WIRE_LIFE_MS_MAX;
}

/* --- all commands ----------------------------------------------------------------------------- */

static const struct kinds *const TABLES[] = {&KINDS_OF_STRINGS, &KINDS_OF_KEYS, &KINDS_OF_SCRIPTS,
                                             &KINDS_OF_TALK, &KINDS_OF_CHANNELS};

const struct kind *kind_at(size_t index)
{
    for (size_t i = 0; i < sizeof TABLES / sizeof TABLES[0]; i++) {
        if (index < TABLES[i]->count)
            return &TABLES[i]->all[index];
        index -= TABLES[i]->count;
    }
    return NULL;
}

const struct kind *kind_find(struct span name)
{
    const struct kind *kind;
    for (size_t i = 0; (kind = kind_at(i)) != NULL; i++)
        if (kind_word_is(name, kind->name))
            return kind;
    return NULL;
}

const char *kind_upper(const struct kind *kind, char name[KIND_NAME_BYTES])
{
    size_t size = strlen(kind->name);
    for (size_t i = 0; i <= size; i++)
        name[i] = (char)toupper((unsigned char)kind->name[i]);
    return name;
}

bool kind_removes_all(const struct kind *kind)
{
    return (kind->flags & KIND_WALKS) != 0 && (kind->flags & KIND_WRITES) != 0;
}

bool kind_takes(const struct kind *kind, size_t words)
{
    return kind->arity < 0 ? words >= (size_t)-kind->arity : words == (size_t)kind->arity;
}
