/* What the commands on strings do to pairs. Each function is exact by itself: on pairs that were
 * read, it answers what Redis would. Where one call does the same, `ask` says which. */
#include "client/redis/commands/command_inside.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define TOO_LONG "LIMIT a value has at most 1 MiB"

enum { FLOAT_BYTES = 5 * 1024 }; /* the longest one takes 4,952 */

static void answer_value(const struct run *run, const struct pair *pair)
{
    if (pair->found)
        resp_write_string(run->answer, pair->value);
    else
        resp_write_none(run->answer);
}

/* --- SET -------------------------------------------------------------------------------------- */

struct set_options {
    bool if_absent, if_present, gets, keeps; /* NX, XX, GET, KEEPTTL */
    bool persists;                           /* of GETEX: PERSIST */
    size_t expiry;                           /* which word is EX, PX, EXAT or PXAT; 0: none */
    bool is_over;                            /* EXAT or PXAT is in the past */
    uint64_t life;                           /* as of run_set */
};

static bool is_expiry(struct span word)
{
    return command_word_is(word, "EX") || command_word_is(word, "PX") ||
           command_word_is(word, "EXAT") || command_word_is(word, "PXAT");
}

/* Of two the last one counts if both are the same. */
static bool may_be_expiry(const struct run *run, size_t index, const struct set_options *options)
{
    struct span word = run_word(run, index), other = run_word(run, options->expiry);
    bool is_again = word.size == other.size &&
                    strncasecmp((const char *)word.data, (const char *)other.data, word.size) == 0;
    return is_expiry(word) && index + 1 < run->said->count && !options->keeps &&
           !options->persists && (options->expiry == 0 || is_again);
}

/* False: SET does not take that word there. */
static bool take_set_option(struct span word, struct set_options *options)
{
    if (command_word_is(word, "NX") && !options->if_present)
        options->if_absent = true;
    else if (command_word_is(word, "XX") && !options->if_absent)
        options->if_present = true;
    else if (command_word_is(word, "GET"))
        options->gets = true;
    else if (command_word_is(word, "KEEPTTL") && options->expiry == 0)
        options->keeps = true;
    else
        return false;
    return true;
}

/* Of SET and GETEX, from a word on; false: there is a strange one. */
static bool take_options(const struct run *run, size_t from, struct set_options *options)
{
    bool sets = run->said->command->name[0] == 's';
    *options = (struct set_options){.life = WIRE_LIFE_EVER};
    for (size_t i = from; i < run->said->count; i++) {
        struct span word = run_word(run, i);
        if (may_be_expiry(run, i, options))
            options->expiry = i++;
        else if (!sets && command_word_is(word, "PERSIST") && options->expiry == 0)
            options->persists = true;
        else if (!sets || !take_set_option(word, options))
            return false;
    }
    return true;
}

/* What EX and its like say. NULL, or the error. */
static const char *take_expiry(const struct run *run, struct set_options *options)
{
    int64_t number;
    if (options->keeps)
        options->life = WIRE_LIFE_KEEP;
    if (options->expiry == 0)
        return NULL;
    struct span name = run_word(run, options->expiry);
    enum unit unit = name.data[0] == 'E' || name.data[0] == 'e' ? SECONDS : MILLISECONDS;
    bool is_moment = name.size > 2;
    if (!command_take_number(run_word(run, options->expiry + 1), &number))
        return NOT_A_NUMBER;
    bool fits = number > 0 && (is_moment ? command_take_end(run, number, unit, &options->life)
                                         : command_take_life(number, unit, &options->life));
    options->is_over = fits && options->life == 0;
    return fits ? NULL : BAD_LIFE;
}

static const char *take_set_options(const struct run *run, struct set_options *options)
{
    return take_options(run, 3, options) ? take_expiry(run, options) : SYNTAX_ERROR;
}

static bool ask_set(const struct run *run)
{
    struct set_options options;
    struct pair *pair = run_pair(run, 0);
    if (take_set_options(run, &options) != NULL || options.is_over ||
        (options.if_absent && options.gets))
        return false;
    pair->ask = (struct ask){.gets = options.gets,
                             .has_guard = options.if_absent || options.if_present,
                             .guard = options.if_absent ? WIRE_GUARD_ABSENT : WIRE_GUARD_PRESENT,
                             .has_effect = true,
                             .effect = WIRE_EFFECT_PUT,
                             .value = run_word(run, 2),
                             .life = options.life};
    return true;
}

static void run_set_command(const struct run *run)
{
    struct set_options options;
    struct pair *pair = run_pair(run, 0);
    const char *problem = take_set_options(run, &options);
    if (problem != NULL) {
        resp_write_error(run->answer, problem, "set");
        return;
    }
    bool sets = pair->found ? !options.if_absent : !options.if_present;
    if (options.gets)
        answer_value(run, pair);
    else if (sets)
        run_answer_ok(run);
    else
        resp_write_none(run->answer);
    if (sets && options.is_over)
        run_remove(pair);
    else if (sets)
        run_set(pair, run_word(run, 2), options.life);
}

/* --- GETEX ------------------------------------------------------------------------------------ */

/* Without options it is a plain read. PERSIST changes nothing of a pair that has no end, and
 * whether it has one is not known before. */
static bool ask_getex(const struct run *run)
{
    struct set_options options;
    if (!take_options(run, 2, &options) || options.persists || take_expiry(run, &options) != NULL)
        return false;
    run_pair(run, 0)->ask =
        (struct ask){.gets = true,
                     .has_effect = options.expiry > 0,
                     .effect = options.is_over ? WIRE_EFFECT_DELETE : WIRE_EFFECT_LIVE,
                     .life = options.life};
    return true;
}

static void run_getex(const struct run *run)
{
    struct set_options options;
    struct pair *pair = run_pair(run, 0);
    if (!take_options(run, 2, &options)) {
        resp_write_error(run->answer, SYNTAX_ERROR);
        return;
    }
    const char *problem = pair->found ? take_expiry(run, &options) : NULL;
    if (problem != NULL) {
        resp_write_error(run->answer, problem, "getex");
        return;
    }
    answer_value(run, pair);
    if (pair->found && options.is_over)
        run_remove(pair);
    else if (pair->found &&
             (options.expiry > 0 || (options.persists && pair->life != WIRE_LIFE_EVER)))
        run_set_life(pair, options.life);
}

/* --- others that set -------------------------------------------------------------------------- */

static bool ask_put(const struct run *run)
{
    run_pair(run, 0)->ask = (struct ask){
        .gets = true, .has_effect = true, .effect = WIRE_EFFECT_PUT, .value = run_word(run, 2)};
    return true;
}

static void run_getset(const struct run *run)
{
    answer_value(run, run_pair(run, 0));
    run_set(run_pair(run, 0), run_word(run, 2), WIRE_LIFE_EVER);
}

static bool ask_setex(const struct run *run)
{
    int64_t number;
    uint64_t life;
    if (!command_take_number(run_word(run, 2), &number) ||
        !command_take_life(number, command_unit(run), &life))
        return false;
    run_pair(run, 0)->ask = (struct ask){
        .has_effect = true, .effect = WIRE_EFFECT_PUT, .value = run_word(run, 3), .life = life};
    return true;
}

static void run_setex(const struct run *run)
{
    int64_t number;
    uint64_t life;
    if (!command_take_number(run_word(run, 2), &number)) {
        resp_write_error(run->answer, NOT_A_NUMBER);
    } else if (!command_take_life(number, command_unit(run), &life)) {
        resp_write_error(run->answer, BAD_LIFE, run->said->command->name);
    } else {
        run_set(run_pair(run, 0), run_word(run, 3), life);
        run_answer_ok(run);
    }
}

static bool has_odd_pairs(const struct run *run)
{
    return run->said->count % 2 == 0;
}

/* MSET, MSETNX and SETNX: of a key that is named twice the last value stays. */
static bool ask_mset(const struct run *run)
{
    bool if_absent = (run->said->command->flags & COMMAND_ONCE) != 0;
    for (size_t i = 0; i < run_pair_count(run) && !has_odd_pairs(run); i++)
        run_pair(run, i)->ask = (struct ask){.has_guard = if_absent,
                                             .guard = WIRE_GUARD_ABSENT,
                                             .has_effect = true,
                                             .effect = WIRE_EFFECT_PUT,
                                             .value = run_word(run, 2 + 2 * i)};
    return !has_odd_pairs(run);
}

static bool sets_all(const struct run *run)
{
    if (has_odd_pairs(run)) {
        resp_write_error(run->answer, "ERR wrong number of arguments for '%s' command",
                         run->said->command->name);
        return false;
    }
    for (size_t i = 0; i < run_pair_count(run); i++)
        if ((run->said->command->flags & COMMAND_ONCE) != 0 && run_pair(run, i)->found) {
            resp_write_number(run->answer, 0);
            return false;
        }
    for (size_t i = 0; i < run_pair_count(run); i++)
        run_set(run_pair(run, i), run_word(run, 2 + 2 * i), WIRE_LIFE_EVER);
    return true;
}

static void run_mset(const struct run *run)
{
    if (sets_all(run))
        run_answer_ok(run);
}

static void run_msetnx(const struct run *run)
{
    if (sets_all(run))
        resp_write_number(run->answer, 1);
}

/* --- counters --------------------------------------------------------------------------------- */

/* By how much; NULL, or the error. */
static const char *take_amount(const struct run *run, int64_t *amount)
{
    bool is_minus = run->said->command->name[0] == 'd';
    *amount = 1;
    if (run->said->count > 2 && !command_take_number(run_word(run, 2), amount))
        return NOT_A_NUMBER;
    if (is_minus && ckd_sub(amount, 0, *amount))
        return "ERR decrement would overflow";
    return NULL;
}

static bool ask_add(const struct run *run)
{
    int64_t amount;
    if (take_amount(run, &amount) != NULL)
        return false;
    run_pair(run, 0)->ask = (struct ask){
        .has_effect = true, .effect = WIRE_EFFECT_ADD, .amount = amount, .life = WIRE_LIFE_KEEP};
    return true;
}

static void run_add(const struct run *run)
{
    enum { NUMBER_BYTES = 24 };
    struct pair *pair = run_pair(run, 0);
    int64_t number = 0, amount;
    const char *problem = take_amount(run, &amount);
    if (problem == NULL && pair->found && !command_take_number(pair->value, &number))
        problem = NOT_A_NUMBER;
    if (problem == NULL && ckd_add(&number, number, amount))
        problem = "ERR increment or decrement would overflow";
    if (problem != NULL) {
        resp_write_error(run->answer, "%s", problem);
        return;
    }
    char *text = (char *)run_bytes(run, NUMBER_BYTES);
    int size = snprintf(text, NUMBER_BYTES, "%" PRId64, number);
    run_set(pair, span_of(text, (size_t)size), WIRE_LIFE_KEEP);
    resp_write_number(run->answer, number);
}

/* As Redis reads them: whatever strtold does. */
static bool take_float(struct span word, long double *number)
{
    char text[FLOAT_BYTES], *end;
    if (word.size == 0 || word.size >= sizeof text || isspace(word.data[0]))
        return false;
    memcpy(text, word.data, word.size);
    text[word.size] = '\0';
    errno = 0;
    *number = strtold(text, &end);
    bool is_out = errno == ERANGE && (isinf(*number) || *number == 0);
    return end == text + word.size && !is_out && !isnan(*number);
}

/* Without zeros at the end. Returns the size. */
static size_t write_float(char text[FLOAT_BYTES], long double number)
{
    size_t size = (size_t)snprintf(text, FLOAT_BYTES, "%.17Lf", number);
    while (text[size - 1] == '0')
        size--;
    size -= text[size - 1] == '.';
    if (size != 2 || memcmp(text, "-0", 2) != 0)
        return size;
    text[0] = '0';
    return 1;
}

static void run_incrbyfloat(const struct run *run)
{
    struct pair *pair = run_pair(run, 0);
    long double number = 0, amount;
    if ((pair->found && !take_float(pair->value, &number)) ||
        !take_float(run_word(run, 2), &amount)) {
        resp_write_error(run->answer, "ERR value is not a valid float");
        return;
    }
    number += amount;
    if (isnan(number) || isinf(number)) {
        resp_write_error(run->answer, "ERR increment would produce NaN or Infinity");
        return;
    }
    char text[FLOAT_BYTES];
    size_t size = write_float(text, number);
    run_set(pair, span_of(memcpy(run_bytes(run, size), text, size), size), WIRE_LIFE_KEEP);
    resp_write_string(run->answer, pair->value);
}

/* --- reading ---------------------------------------------------------------------------------- */

static bool ask_get(const struct run *run)
{
    run_pair(run, 0)->ask = (struct ask){.gets = true};
    return true;
}

static void run_get(const struct run *run)
{
    answer_value(run, run_pair(run, 0));
}

/* A longer one takes a READ round, which counts the values as they come. */
static bool ask_mget(const struct run *run)
{
    if (run_pair_count(run) > WIRE_SMALL_CHECK_KEYS_MAX)
        return false;
    for (size_t i = 0; i < run_pair_count(run); i++)
        run_pair(run, i)->ask = (struct ask){.gets = true};
    return true;
}

static void run_mget(const struct run *run)
{
    resp_write_array(run->answer, run_pair_count(run));
    for (size_t i = 0; i < run_pair_count(run); i++)
        answer_value(run, run_pair(run, i));
}

static void run_strlen(const struct run *run)
{
    const struct pair *pair = run_pair(run, 0);
    resp_write_number(run->answer, pair->found ? (int64_t)pair->value.size : 0);
}

/* --- parts of a value ------------------------------------------------------------------------- */

static struct span old_value(const struct pair *pair)
{
    return pair->found ? pair->value : span_of(NULL, 0);
}

/* Puts these bytes there, behind zeros if the value is shorter, and answers its size. */
static void put_part(const struct run *run, size_t at, struct span part)
{
    struct pair *pair = run_pair(run, 0);
    struct span old = old_value(pair);
    size_t end = at + part.size, size = end > old.size ? end : old.size;
    uint8_t *bytes = run_bytes(run, size);
    if (old.size > 0)
        memcpy(bytes, old.data, old.size);
    if (at > old.size)
        memset(bytes + old.size, 0, at - old.size);
    if (part.size > 0)
        memcpy(bytes + at, part.data, part.size);
    run_set(pair, span_of(bytes, size), WIRE_LIFE_KEEP);
    resp_write_number(run->answer, (int64_t)size);
}

static void run_append(const struct run *run)
{
    size_t size = old_value(run_pair(run, 0)).size;
    if (size + run_word(run, 2).size > (size_t)WIRE_VALUE_BYTES_MAX)
        resp_write_error(run->answer, TOO_LONG);
    else
        put_part(run, size, run_word(run, 2));
}

static void run_setrange(const struct run *run)
{
    int64_t at;
    struct span part = run_word(run, 3);
    if (!command_take_number(run_word(run, 2), &at))
        resp_write_error(run->answer, NOT_A_NUMBER);
    else if (at < 0)
        resp_write_error(run->answer, "ERR offset is out of range");
    else if (part.size == 0)
        resp_write_number(run->answer, (int64_t)old_value(run_pair(run, 0)).size);
    else if (at > (int64_t)WIRE_VALUE_BYTES_MAX - (int64_t)part.size)
        resp_write_error(run->answer, TOO_LONG);
    else
        put_part(run, (size_t)at, part);
}

/* Below 0 it counts from the end. */
static int64_t place_in(int64_t index, int64_t size)
{
    index += index < 0 ? size : 0;
    return index < 0 ? 0 : index;
}

static void run_getrange(const struct run *run)
{
    struct span value = old_value(run_pair(run, 0));
    int64_t size = (int64_t)value.size, first, last;
    if (!command_take_number(run_word(run, 2), &first) ||
        !command_take_number(run_word(run, 3), &last)) {
        resp_write_error(run->answer, NOT_A_NUMBER);
        return;
    }
    bool is_empty = first < 0 && last < 0 && first > last;
    first = place_in(first, size);
    last = place_in(last, size);
    last = last < size ? last : size - 1;
    if (is_empty || first > last)
        resp_write_text(run->answer, "");
    else
        resp_write_string(run->answer, span_of(value.data + first, (size_t)(last - first + 1)));
}

/* --- removing --------------------------------------------------------------------------------- */

static bool ask_getdel(const struct run *run)
{
    run_pair(run, 0)->ask =
        (struct ask){.gets = true, .has_effect = true, .effect = WIRE_EFFECT_DELETE};
    return true;
}

static void run_getdel(const struct run *run)
{
    answer_value(run, run_pair(run, 0));
    if (run_pair(run, 0)->found)
        run_remove(run_pair(run, 0));
}

/* --- the table -------------------------------------------------------------------------------- */

static const struct command ALL[] = {
    {"get", "string", "Returns the string value of a key.", 2, ONE_KEY, .value_from = 2,
     .ask = ask_get, .run = run_get},
    {"set", "string", "Sets the string value of a key.", -3, ONE_KEY, WRITES, .value_from = 4,
     .ask = ask_set, .run = run_set_command},
    {"getset", "string", "Sets the value of a key, and returns the one before.", 3, ONE_KEY, WRITES,
     .value_from = 3, .ask = ask_put, .run = run_getset},
    {"getdel", "string", "Removes a key, and returns its value.", 2, ONE_KEY, WRITES,
     .value_from = 2, .ask = ask_getdel, .run = run_getdel},
    {"getex", "string", "Returns the value of a key, and sets how long it lives.", -2, ONE_KEY,
     WRITES, .value_from = 2, .ask = ask_getex, .run = run_getex},
    {"setnx", "string", "Sets the value of a key that does not exist.", 3, ONE_KEY,
     .flags = COMMAND_WRITES | COMMAND_ONCE, .ask = ask_mset, .run = run_msetnx},
    {"setex", "string", "Sets the value of a key that lives for so many seconds.", 4, ONE_KEY,
     WRITES, .ask = ask_setex, .run = run_setex},
    {"psetex", "string", "Sets the value of a key that lives for so many milliseconds.", 4, ONE_KEY,
     WRITES, .ask = ask_setex, .run = run_setex},
    {"append", "string", "Appends to the value of a key, and returns its size.", 3, ONE_KEY, WRITES,
     .value_from = 3, .run = run_append},
    {"setrange", "string", "Overwrites a part of the value of a key.", 4, ONE_KEY, WRITES,
     .value_from = 4, .run = run_setrange},
    {"getrange", "string", "Returns a part of the value of a key.", 4, ONE_KEY, .value_from = 4,
     .ask = ask_get, .run = run_getrange},
    {"substr", "string", "Returns a part of the value of a key, as GETRANGE does.", 4, ONE_KEY,
     .value_from = 4, .ask = ask_get, .run = run_getrange},
    {"strlen", "string", "Returns the size of the value of a key.", 2, ONE_KEY, .value_from = 2,
     .ask = ask_get, .run = run_strlen},
    {"mget", "string", "Returns the values of several keys.", -2, ALL_KEYS, .value_from = 2,
     .ask = ask_mget, .run = run_mget},
    {"mset", "string", "Sets the values of several keys.", -3, KEYS_AND_VALUES, WRITES,
     .ask = ask_mset, .run = run_mset},
    {"msetnx", "string", "Sets the values of several keys if none of them exists.", -3,
     KEYS_AND_VALUES, .flags = COMMAND_WRITES | COMMAND_ONCE, .ask = ask_mset, .run = run_msetnx},
    {"incr", "string", "Adds 1 to the number that a key holds.", 2, ONE_KEY, WRITES,
     .value_from = 2, .ask = ask_add, .run = run_add},
    {"decr", "string", "Takes 1 from the number that a key holds.", 2, ONE_KEY, WRITES,
     .value_from = 2, .ask = ask_add, .run = run_add},
    {"incrby", "string", "Adds to the number that a key holds.", 3, ONE_KEY, WRITES,
     .value_from = 3, .ask = ask_add, .run = run_add},
    {"decrby", "string", "Takes from the number that a key holds.", 3, ONE_KEY, WRITES,
     .value_from = 3, .ask = ask_add, .run = run_add},
    {"incrbyfloat", "string", "Adds to the number that a key holds, which may have a fraction.", 3,
     ONE_KEY, WRITES, .value_from = 3, .run = run_incrbyfloat},
};
const struct command_table COMMANDS_OF_STRINGS = {.all = ALL, .count = sizeof ALL / sizeof ALL[0]};
