/* What the commands on keys do to pairs, whatever these hold; as in command_strings.c. */
#include "client/redis/commands/database.h"
#include "client/redis/commands/command_inside.h"

/* --- which there are -------------------------------------------------------------------------- */

static void run_exists(const struct run *run)
{
    int64_t count = 0;
    for (size_t i = 0; i < run_pair_count(run); i++)
        count += run_pair(run, i)->found;
    resp_write_number(run->answer, count);
}

static void run_type(const struct run *run)
{
    resp_write_simple(run->answer, run_pair(run, 0)->found ? "string" : "none");
}

/* SSCAN, HSCAN and ZSCAN. No key holds a set or a hash here, so these answers are those of Redis. A
 * refusal would be worse: phpredis reads only its first byte, and is one answer behind from then on. */
static void run_scan_members(const struct run *run)
{
    int64_t cursor;
    if (!wire_number_parse(run_word(run, 2), &cursor)) {
        resp_write_error(run->answer, "ERR invalid cursor");
    } else if (run_pair(run, 0)->found) {
        resp_write_error(run->answer,
                         "WRONGTYPE Operation against a key holding the wrong kind of value");
    } else {
        resp_write_array(run->answer, 2);
        resp_write_text(run->answer, "0");
        resp_write_array(run->answer, 0);
    }
}

/* --- removing --------------------------------------------------------------------------------- */

static bool ask_del(const struct run *run)
{
    for (size_t i = 0; i < run_pair_count(run); i++)
        run_pair(run, i)->ask = (struct ask){.has_effect = true, .effect = WIRE_EFFECT_DELETE};
    return true;
}

static void run_del(const struct run *run)
{
    int64_t count = 0;
    for (size_t i = 0; i < run_pair_count(run); i++) {
        struct pair *pair = run_pair(run, i);
        count += pair->found;
        if (pair->found)
            run_remove(pair);
    }
    resp_write_number(run->answer, count);
}

/* --- two keys --------------------------------------------------------------------------------- */

/* The value goes to the second key, and with it the time that it has left. */
static void copy_pair(const struct run *run)
{
    const struct pair *from = run_pair(run, 0);
    run_set(run_pair(run, 1), from->value, from->life);
}

static bool has_one_key(const struct run *run)
{
    return run_pair(run, 0) == run_pair(run, 1);
}

/* RENAME and RENAMENX. */
static void run_rename(const struct run *run)
{
    bool if_absent = strcmp(run->said->command->name, "renamenx") == 0;
    bool does = !if_absent || !run_pair(run, 1)->found;
    if (!run_pair(run, 0)->found) {
        resp_write_error(run->answer, "ERR no such key");
        return;
    }
    if (does && !has_one_key(run)) {
        copy_pair(run);
        run_remove(run_pair(run, 0));
    }
    if (if_absent)
        resp_write_number(run->answer, does);
    else
        run_answer_ok(run);
}

/* NULL, or the error. */
static const char *take_copy_options(const struct run *run, bool *replaces)
{
    unsigned database; /* statement_enter has seen it */
    const char *problem;
    *replaces = false;
    for (size_t i = 3; i < run->said->count; i++) {
        if (command_word_is(run_word(run, i), "REPLACE"))
            *replaces = true;
        else if (!command_word_is(run_word(run, i), "DB") || i + 1 == run->said->count)
            return SYNTAX_ERROR;
        else if ((problem = database_read(run_word(run, ++i), &database)) != NULL)
            return problem;
    }
    return NULL;
}

static void run_copy(const struct run *run)
{
    bool replaces;
    const char *problem = take_copy_options(run, &replaces);
    if (problem == NULL && has_one_key(run))
        problem = "ERR source and destination objects are the same";
    if (problem != NULL) {
        resp_write_error(run->answer, "%s", problem);
        return;
    }
    bool does = run_pair(run, 0)->found && (replaces || !run_pair(run, 1)->found);
    if (does)
        copy_pair(run);
    resp_write_number(run->answer, does);
}

/* --- lives ------------------------------------------------------------------------------------ */

struct expire_options {
    bool if_none, if_some, if_longer, if_shorter; /* NX, XX, GT, LT */
    bool is_over;                                 /* the life is none */
    uint64_t life;                                /* milliseconds */
};

static bool is_of_moments(const struct run *run)
{
    return (run->said->command->flags & COMMAND_MOMENT) != 0;
}

/* False: there is no such life. */
static bool take_life(const struct run *run, int64_t number, struct expire_options *options)
{
    enum unit unit = command_unit(run);
    int64_t ms;
    bool fits = is_of_moments(run) ? command_take_end(run, number, unit, &options->life)
                : number > 0       ? command_take_life(number, unit, &options->life)
                                   : command_take_ms(number, unit, &ms);
    options->is_over = options->life == 0;
    return fits;
}

static void take_expire_flags(const struct run *run, struct expire_options *options,
                              struct span *strange)
{
    for (size_t i = 3; i < run->said->count; i++) {
        struct span word = run_word(run, i);
        bool *flag = command_word_is(word, "NX")   ? &options->if_none
                     : command_word_is(word, "XX") ? &options->if_some
                     : command_word_is(word, "GT") ? &options->if_longer
                     : command_word_is(word, "LT") ? &options->if_shorter
                                                   : NULL;
        if (flag != NULL)
            *flag = true;
        else if (strange->data == NULL)
            *strange = word;
    }
}

/* False: an error was written, if there is an answer to write it to. */
static bool take_expire_options(const struct run *run, struct expire_options *options)
{
    struct span strange = {0};
    int64_t number = 0;
    *options = (struct expire_options){0};
    take_expire_flags(run, options, &strange);
    const char *problem = NULL;
    if (strange.data != NULL)
        problem = "ERR Unsupported option %.*s";
    else if (options->if_none && (options->if_some || options->if_longer || options->if_shorter))
        problem = "ERR NX and XX, GT or LT options at the same time are not compatible";
    else if (options->if_longer && options->if_shorter)
        problem = "ERR GT and LT options at the same time are not compatible";
    else if (!command_take_number(run_word(run, 2), &number))
        problem = NOT_A_NUMBER;
    if (problem == NULL && !take_life(run, number, options)) {
        if (run->answer != NULL)
            resp_write_error(run->answer, BAD_LIFE, run->said->command->name);
        return false;
    }
    if (problem != NULL && run->answer != NULL)
        resp_write_error(run->answer, problem, RESP_SHOWN(strange, 64));
    return problem == NULL;
}

static bool ask_expire(const struct run *run)
{
    struct expire_options options;
    const struct run silent = {.execution = run->execution, .said = run->said};
    if (run->said->count > 3 || !take_expire_options(&silent, &options))
        return false;
    run_pair(run, 0)->ask =
        (struct ask){.has_effect = true,
                     .effect = options.is_over ? WIRE_EFFECT_DELETE : WIRE_EFFECT_LIVE,
                     .life = options.life};
    return true;
}

static bool may_expire(const struct pair *pair, const struct expire_options *options)
{
    bool lives_ever = pair->life == WIRE_LIFE_EVER;
    if (!pair->found || (options->if_none && !lives_ever) || (options->if_some && lives_ever))
        return false;
    if (options->if_longer)
        return !lives_ever && options->life > pair->life;
    return !options->if_shorter || lives_ever || options->life < pair->life;
}

static void run_expire(const struct run *run)
{
    struct expire_options options;
    struct pair *pair = run_pair(run, 0);
    if (!take_expire_options(run, &options))
        return;
    bool does = may_expire(pair, &options);
    if (does && options.is_over)
        run_remove(pair);
    else if (does)
        run_set_life(pair, options.life);
    resp_write_number(run->answer, does);
}

static void run_ttl(const struct run *run)
{
    enum { NO_KEY = -2, NO_END = -1 };
    const struct pair *pair = run_pair(run, 0);
    int64_t life = (int64_t)pair->life;
    if (!pair->found)
        life = NO_KEY;
    else if (pair->life == WIRE_LIFE_EVER)
        life = NO_END;
    else if (is_of_moments(run))
        life += (int64_t)run->execution->unix_ms;
    if (life > 0 && command_unit(run) == SECONDS)
        life = (life + 500) / 1000;
    resp_write_number(run->answer, life);
}

static void run_persist(const struct run *run)
{
    struct pair *pair = run_pair(run, 0);
    bool does = pair->found && pair->life != WIRE_LIFE_EVER;
    if (does)
        run_set_life(pair, WIRE_LIFE_EVER);
    resp_write_number(run->answer, does);
}

/* --- the table -------------------------------------------------------------------------------- */

static const struct command ALL[] = {
    {"del", "generic", "Removes keys, and returns how many there were.", -2, ALL_KEYS, WRITES,
     .ask = ask_del, .run = run_del},
    {"unlink", "generic", "Removes keys, as DEL does.", -2, ALL_KEYS, WRITES, .ask = ask_del,
     .run = run_del},
    {"exists", "generic", "Returns how many of the keys exist.", -2, ALL_KEYS, .run = run_exists},
    {"touch", "generic", "Returns how many of the keys exist, as EXISTS does.", -2, ALL_KEYS,
     .run = run_exists},
    {"type", "generic", "Returns string, or none if there is no such key.", 2, ONE_KEY,
     .run = run_type},
    {"rename", "generic", "Gives what a key holds to another key.", 3, TWO_KEYS,
     .flags = COMMAND_WRITES | COMMAND_ONCE, .value_from = 3, .run = run_rename},
    {"renamenx", "generic", "Gives what a key holds to another key that does not exist.", 3,
     TWO_KEYS, .flags = COMMAND_WRITES | COMMAND_ONCE, .value_from = 3, .run = run_rename},
    {"copy", "generic", "Copies what a key holds to another key.", -3, TWO_KEYS,
     .flags = COMMAND_WRITES | COMMAND_ONCE, .value_from = 3, .run = run_copy},
    {"expire", "generic", "Sets how many seconds a key lives.", -3, ONE_KEY, WRITES,
     .ask = ask_expire, .run = run_expire},
    {"pexpire", "generic", "Sets how many milliseconds a key lives.", -3, ONE_KEY, WRITES,
     .ask = ask_expire, .run = run_expire},
    {"expireat", "generic", "Sets at which second a key ends.", -3, ONE_KEY,
     .flags = COMMAND_WRITES | COMMAND_MOMENT, .ask = ask_expire, .run = run_expire},
    {"pexpireat", "generic", "Sets at which millisecond a key ends.", -3, ONE_KEY,
     .flags = COMMAND_WRITES | COMMAND_MOMENT, .ask = ask_expire, .run = run_expire},
    {"expiretime", "generic", "Returns the second at which a key ends.", 2, ONE_KEY,
     .flags = COMMAND_MOMENT, .run = run_ttl},
    {"pexpiretime", "generic", "Returns the millisecond at which a key ends.", 2, ONE_KEY,
     .flags = COMMAND_MOMENT, .run = run_ttl},
    {"ttl", "generic", "Returns how many seconds a key has left.", 2, ONE_KEY, .run = run_ttl},
    {"pttl", "generic", "Returns how many milliseconds a key has left.", 2, ONE_KEY,
     .run = run_ttl},
    {"persist", "generic", "Lets a key live until it is removed.", 2, ONE_KEY, WRITES,
     .run = run_persist},
    {"sscan", "set", "Returns nothing: no key holds a set.", -3, ONE_KEY,
     .flags = COMMAND_ALONE | COMMAND_CURSOR, .run = run_scan_members},
    {"hscan", "hash", "Returns nothing: no key holds a hash.", -3, ONE_KEY,
     .flags = COMMAND_ALONE | COMMAND_CURSOR, .run = run_scan_members},
    {"zscan", "sorted-set", "Returns nothing: no key holds a sorted set.", -3, ONE_KEY,
     .flags = COMMAND_ALONE | COMMAND_CURSOR, .run = run_scan_members},
    {"watch", "transactions", "Lets EXEC do nothing if one of the keys has changed by then.", -2,
     ALL_KEYS, .flags = COMMAND_ONCE | COMMAND_ALONE | COMMAND_NO_MULTI, .run = run_answer_ok},
};
const struct command_table COMMANDS_OF_KEYS = {.all = ALL, .count = sizeof ALL / sizeof ALL[0]};
