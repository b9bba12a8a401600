/* Answers of commands become values of Lua, and what a script returns becomes an answer:
 *
 *     number, text, list      the same; of a number only the whole part, of a list what is before
 *                             the first nil
 *     +OK, -ERR text          {ok = "OK"}, {err = "ERR text"}
 *     other types of answer   {double = 1.5}, {big_number = "12"}, {map = {...}}, {set = {...}},
 *                             {verbatim_string = {format = "txt", string = "..."}}
 *     none                    false; in version 3 of the protocol nil
 *     true, other values      1, none */
#include <stdio.h>

#include "client/redis/script/script_inside.h"

enum { LEVELS_MAX = 100 }; /* of lists in lists */

/* --- to clients ------------------------------------------------------------------------------- */

static int64_t whole_part(lua_Number number)
{
    static const lua_Number limit = 9223372036854775808.0;
    return number >= -limit && number < limit ? (int64_t)number
                                              : INT64_MIN; /* as on Redis' hosts */
}

static struct span top_text(lua_State *lua)
{
    size_t size;
    const char *text = lua_tolstring(lua, -1, &size);
    return span_of(text, size);
}

/* Pushes that field of the table if it has this type. Otherwise returns false, and pushes nothing. */
static bool push_field(lua_State *lua, int table, const char *name, int type)
{
    lua_pushstring(lua, name);
    lua_rawget(lua, table);
    if (lua_type(lua, -1) == type)
        return true;
    lua_pop(lua, 1);
    return false;
}

/* A number of version 3 behind its sign; version 2 has a string for it. */
static void write_numeral(const struct resp_answer *answer, char sign, struct span text)
{
    char head[32];
    if (!answer->is_3) { /* the line's sign is the last byte of the string's head */
        resp_write_raw(answer,
                       span_of(head, (size_t)snprintf(head, sizeof head, "$%zu\r", text.size)));
        sign = '\n';
    }
    resp_write_line(answer, sign, text);
}

/* The table with `format` and `string` is on top of the stack. Returns false if it lacks one. */
static bool write_verbatim(lua_State *lua, const struct resp_answer *answer)
{
    int table = lua_gettop(lua);
    char head[40];
    if (!push_field(lua, table, "format", LUA_TSTRING) ||
        !push_field(lua, table, "string", LUA_TSTRING))
        return false;
    struct span text = top_text(lua);
    if (!answer->is_3) {
        resp_write_string(answer, text);
        return true;
    }
    int size = snprintf(head, sizeof head, "=%zu\r\n%-3.3s:", text.size + 4, lua_tostring(lua, -2));
    resp_write_raw(answer, span_of(head, (size_t)size));
    resp_write_raw(answer, text);
    resp_write_raw(answer, span_text("\r\n"));
    return true;
}

/* Returns true if the table stands for a single value, which it has written. It may leave values on
 * the stack. */
static bool write_single(lua_State *lua, int table, const struct resp_answer *answer)
{
    char text[32];
    if (push_field(lua, table, "err", LUA_TSTRING))
        resp_write_line(answer, '-', top_text(lua));
    else if (push_field(lua, table, "ok", LUA_TSTRING))
        resp_write_line(answer, '+', top_text(lua));
    else if (push_field(lua, table, "double", LUA_TNUMBER))
        write_numeral(
            answer, ',',
            span_of(text, (size_t)snprintf(text, sizeof text, "%.17g", lua_tonumber(lua, -1))));
    else if (push_field(lua, table, "big_number", LUA_TSTRING))
        write_numeral(answer, '(', top_text(lua));
    else
        return push_field(lua, table, "verbatim_string", LUA_TTABLE) && write_verbatim(lua, answer);
    return true;
}

/* NOLINTBEGIN(misc-no-recursion): `levels` ends it */
static bool write_value(lua_State *lua, const struct resp_answer *answer, int levels);

static bool write_list(lua_State *lua, const struct resp_answer *answer, int levels)
{
    int table = lua_gettop(lua), count = 0;

    for (bool is_over = false; !is_over; count += !is_over) {
        lua_rawgeti(lua, table, count + 1);
        is_over = lua_isnil(lua, -1);
        lua_pop(lua, 1);
    }
    resp_write_array(answer, (size_t)count);
    for (int i = 1; i <= count; i++) {
        lua_rawgeti(lua, table, i);
        if (!write_value(lua, answer, levels - 1))
            return false;
        lua_pop(lua, 1);
    }
    return true;
}

/* The keys of the table on top of the stack, each with its value if it is a map. */
static bool write_members(lua_State *lua, bool is_map, const struct resp_answer *answer, int levels)
{
    int table = lua_gettop(lua);
    size_t count = 0;
    for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_pop(lua, 1))
        count++;
    if (is_map)
        resp_write_map(answer, count);
    else
        resp_write_set(answer, count);
    for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_pop(lua, 1)) {
        lua_pushvalue(lua, -2);
        if (!write_value(lua, answer, levels - 1))
            return false;
        lua_pop(lua, 1);
        if (is_map && !write_value(lua, answer, levels - 1))
            return false;
    }
    return true;
}

static bool write_table(lua_State *lua, const struct resp_answer *answer, int levels)
{
    int table = lua_gettop(lua);
    if (levels == 0 || lua_checkstack(lua, 8) == 0)
        return false;
    bool fits = write_single(lua, table, answer);
    lua_settop(lua, table);
    if (fits)
        return true;
    if (push_field(lua, table, "map", LUA_TTABLE))
        fits = write_members(lua, true, answer, levels);
    else if (push_field(lua, table, "set", LUA_TTABLE))
        fits = write_members(lua, false, answer, levels);
    else
        fits = write_list(lua, answer, levels);
    lua_settop(lua, table);
    return fits;
}

/* That on top of the stack. */
static bool write_value(lua_State *lua, const struct resp_answer *answer, int levels)
{
    int type = lua_type(lua, -1);
    if (answer->budget->is_spent)
        return false;
    if (type == LUA_TTABLE)
        return write_table(lua, answer, levels);
    if (type == LUA_TSTRING)
        resp_write_string(answer, top_text(lua));
    else if (type == LUA_TNUMBER)
        resp_write_number(answer, whole_part(lua_tonumber(lua, -1)));
    else if (type != LUA_TBOOLEAN || (lua_toboolean(lua, -1) == 0 && !script_of(lua)->is_3))
        resp_write_none(answer);
    else if (script_of(lua)->is_3 && answer->is_3)
        resp_write_raw(answer, span_text(lua_toboolean(lua, -1) != 0 ? "#t\r\n" : "#f\r\n"));
    else
        resp_write_number(answer, lua_toboolean(lua, -1));
    return true;
}

/* NOLINTEND(misc-no-recursion) */

bool script_write_value(lua_State *lua, const struct resp_answer *answer)
{
    return write_value(lua, answer, LEVELS_MAX);
}

/* --- to scripts ------------------------------------------------------------------------------- */

/* What is before the end of the line. */
static struct span take_line(struct span *answer)
{
    const uint8_t *end = memchr(answer->data, '\r', answer->size);
    struct span line = span_of(answer->data, (size_t)(end - answer->data));
    *answer = span_of(end + 2, answer->size - line.size - 2);
    return line;
}

/* NOLINTBEGIN(misc-no-recursion): lists in our own answers are one deep */
static void push_list(lua_State *lua, struct span *answer, int64_t count);

/* Our own answers are always right. */
static void push_next(lua_State *lua, struct span *answer)
{
    struct span line = take_line(answer);
    char sign = (char)line.data[0];
    int64_t number = 0;
    line = span_of(line.data + 1, line.size - 1);
    bool is_text = sign == '+' || sign == '-';
    if (!is_text)
        wire_number_parse(line, &number);
    if (is_text) {
        lua_createtable(lua, 0, 1);
        lua_pushlstring(lua, (const char *)line.data, line.size);
        lua_setfield(lua, -2, sign == '+' ? "ok" : "err");
    } else if (sign == ':') {
        lua_pushnumber(lua, (lua_Number)number);
    } else if (sign == '_') {
        lua_pushnil(lua);
    } else if (number < 0) {
        lua_pushboolean(lua, 0);
    } else if (sign == '$') {
        lua_pushlstring(lua, (const char *)answer->data, (size_t)number);
        *answer = span_of(answer->data + number + 2, answer->size - (size_t)number - 2);
    } else {
        push_list(lua, answer, number);
    }
}

static void push_list(lua_State *lua, struct span *answer, int64_t count)
{
    lua_createtable(lua, (int)count, 0);
    for (int i = 1; i <= (int)count; i++) {
        push_next(lua, answer);
        lua_rawseti(lua, -2, i);
    }
}

/* NOLINTEND(misc-no-recursion) */

bool script_push_answer(lua_State *lua, struct span answer)
{
    bool is_error = answer.data[0] == '-';
    push_next(lua, &answer);
    return is_error;
}
