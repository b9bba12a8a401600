/* The tables of commands together, and what their functions share. */
#include "client/redis/commands/command_inside.h"

#include <ctype.h>
#include <stdckdint.h>
#include <strings.h>

/* --- words ------------------------------------------------------------------------------------ */

bool command_word_is(struct span word, const char *text)
{
    return word.size == strlen(text) && strncasecmp((const char *)word.data, text, word.size) == 0;
}

bool command_take_number(struct span word, int64_t *number)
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

enum unit command_unit(const struct run *run)
{
    return run->said->command->name[0] == 'p' ? MILLISECONDS : SECONDS;
}

bool command_take_ms(int64_t number, enum unit unit, int64_t *ms)
{
    *ms = number;
    return unit != SECONDS || !ckd_mul(ms, number, 1000);
}

bool command_take_life(int64_t number, enum unit unit, uint64_t *life)
{
    int64_t ms;
    bool fits = command_take_ms(number, unit, &ms);
    *life = (uint64_t)ms;
    return fits && ms > 0 && (uint64_t)ms <= WIRE_LIFE_MS_MAX;
}

bool command_take_end(const struct run *run, int64_t number, enum unit unit, uint64_t *life)
{
    int64_t ms, now = (int64_t)run->execution->unix_ms;
    if (!command_take_ms(number, unit, &ms))
        return false;
    *life = ms <= now ? 0 : (uint64_t)(ms - now);
    return *life <= WIRE_LIFE_MS_MAX;
}

/* --- all commands ----------------------------------------------------------------------------- */

static const struct command_table *const TABLES[] = {&COMMANDS_OF_STRINGS, &COMMANDS_OF_KEYS,
                                                     &COMMANDS_OF_SCRIPTS, &COMMANDS_OF_TALK,
                                                     &COMMANDS_OF_CHANNELS};

const struct command *command_at(size_t index)
{
    for (size_t i = 0; i < sizeof TABLES / sizeof TABLES[0]; i++) {
        if (index < TABLES[i]->count)
            return &TABLES[i]->all[index];
        index -= TABLES[i]->count;
    }
    return NULL;
}

const struct command *command_find(struct span name)
{
    const struct command *command;
    for (size_t i = 0; (command = command_at(i)) != NULL; i++)
        if (command_word_is(name, command->name))
            return command;
    return NULL;
}

const char *command_upper(const struct command *command, char name[COMMAND_NAME_BYTES])
{
    size_t size = strlen(command->name);
    for (size_t i = 0; i <= size; i++)
        name[i] = (char)toupper((unsigned char)command->name[i]);
    return name;
}

bool command_removes_all(const struct command *command)
{
    return (command->flags & COMMAND_WALKS) != 0 && (command->flags & COMMAND_WRITES) != 0;
}

bool command_takes(const struct command *command, size_t words)
{
    return command->arity < 0 ? words >= (size_t)-command->arity : words == (size_t)command->arity;
}
