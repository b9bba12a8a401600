/* Answers of commands become values of Lua, and what a script returns becomes an answer:
 *
 *     number, text, list      the same; of a number only the whole part, of a list what is before
 *                             the first nil
 *     +OK, -ERR text          {ok = "OK"}, {err = "ERR text"}
 *     none                    false; in version 3 of the protocol nil
 *     true, other values      1, none */
#include "client/redis/script_inside.h"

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

/* {err = ...} and {ok = ...}. False: it is neither. */
static bool write_status(lua_State *lua, int table, const struct resp_answer *answer)
{
    static const char *const names[] = {"err", "ok"};
    for (int i = 0; i < 2; i++) {
        lua_pushstring(lua, names[i]);
        lua_rawget(lua, table);
        bool is_text = lua_type(lua, -1) == LUA_TSTRING;
        if (is_text)
            resp_write_line(answer, "-+"[i], top_text(lua));
        lua_pop(lua, 1);
        if (is_text)
            return true;
    }
    return false;
}

/* NOLINTBEGIN(misc-no-recursion): `levels` ends it */
static bool write_value(lua_State *lua, const struct resp_answer *answer, int levels);

static bool write_list(lua_State *lua, const struct resp_answer *answer, int levels)
{
    int table = lua_gettop(lua), count = 0;
    if (levels == 0 || lua_checkstack(lua, 4) == 0)
        return false;
    if (write_status(lua, table, answer))
        return true;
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

/* That on top of the stack. */
static bool write_value(lua_State *lua, const struct resp_answer *answer, int levels)
{
    int type = lua_type(lua, -1);
    if (type == LUA_TTABLE)
        return write_list(lua, answer, levels);
    if (type == LUA_TSTRING)
        resp_write_string(answer, top_text(lua));
    else if (type == LUA_TNUMBER)
        resp_write_number(answer, whole_part(lua_tonumber(lua, -1)));
    else if (type != LUA_TBOOLEAN || (lua_toboolean(lua, -1) == 0 && !script_of(lua)->is_3))
        resp_write_none(answer);
    else if (script_of(lua)->is_3 && answer->is_3)
        wire_write_raw(answer->out, span_text(lua_toboolean(lua, -1) != 0 ? "#t\r\n" : "#f\r\n"));
    else
        resp_write_number(answer, lua_toboolean(lua, -1));
    return answer->out->size <= SCRIPT_ANSWER_MAX;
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
