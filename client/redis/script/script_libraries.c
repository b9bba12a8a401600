/* Lua's own libraries, as Redis gives them to scripts. Redis added range checks to its copy of Lua,
 * which the distribution's lacks: here they stand in front of the functions that need them. */
#include <lua.h>

#include <lua-bitop.h>
#include <lua-cjson.h>
#include <lualib.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/redis/script/script_inside.h"

enum {
    PATTERN_DEPTH_MAX = 5000, /* the matcher calls itself for each repetition and capture */
    HEX_DIGITS_MAX = 8,       /* of bit.tohex */
};

/* --- range checks ----------------------------------------------------------------------------- */

/* Each check has the library's function as its upvalue. That runs in the check's frame, so its errors
 * have the right name. */
static int call_original(lua_State *lua)
{
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* In place of `unpack`, whose count of results may overflow an int. */
static int unpack_range(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    int64_t first = luaL_optint(lua, 2, 1);
    int64_t last = lua_isnoneornil(lua, 3) ? (int)lua_objlen(lua, 1) : luaL_checkint(lua, 3);
    if (first > last)
        return 0;
    if (last - first >= LUAI_MAXCSTACK || lua_checkstack(lua, (int)(last - first + 1)) == 0)
        return luaL_error(lua, "too many results to unpack");
    for (int64_t i = first; i <= last; i++)
        lua_rawgeti(lua, 1, (int)i);
    return (int)(last - first + 1);
}

/* The library negates a negative width, which overflows for the lowest one. */
static int check_tohex(lua_State *lua)
{
    if (lua_isnumber(lua, 2) != 0) {
        lua_Number width =
            fmod(nearbyint(lua_tonumber(lua, 2)), 0x1p32); /* as `bit` reads numbers */
        int32_t digits = isnan(width) ? 0 : (int32_t)(uint32_t)(int64_t)width;
        lua_pushinteger(lua, digits < -HEX_DIGITS_MAX ? -HEX_DIGITS_MAX : digits);
        lua_replace(lua, 2);
    }
    return call_original(lua);
}

static int check_pattern(lua_State *lua)
{
    size_t size = 0, depth = 0;
    const char *pattern = lua_type(lua, 2) == LUA_TSTRING ? lua_tolstring(lua, 2, &size) : "";
    for (size_t i = 0; size > PATTERN_DEPTH_MAX && i < size; i++)
        depth += pattern[i] != '\0' && strchr("?*+-()", pattern[i]) != NULL;
    if (depth > PATTERN_DEPTH_MAX)
        return script_end(lua, "LIMIT a pattern has at most 5000 repetitions and parentheses");
    return call_original(lua);
}

/* The fourth argument of string.find says that the pattern is plain text. */
static int check_find(lua_State *lua)
{
    return lua_toboolean(lua, 4) != 0 ? call_original(lua) : check_pattern(lua);
}

/* For functions that change a setting of the interpreter, which no table shows. */
static int spoil_and_call(lua_State *lua)
{
    script_of(lua)->is_spoiled = true;
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
    return lua_gettop(lua);
}

static int check_collect(lua_State *lua)
{
    const char *option = luaL_optstring(lua, 1, "collect");
    script_of(lua)->is_spoiled |= strcmp(option, "count") != 0 && strcmp(option, "collect") != 0;
    return call_original(lua);
}

static void add_checks(lua_State *lua)
{
    static const struct {
        const char *library, *name; /* of the function */
        lua_CFunction check;        /* takes its place */
    } all[] = {
        {"_G", "unpack", unpack_range},     {"_G", "collectgarbage", check_collect},
        {"bit", "tohex", check_tohex},      {"string", "find", check_find},
        {"string", "match", check_pattern}, {"string", "gmatch", check_pattern},
        {"string", "gfind", check_pattern}, {"string", "gsub", check_pattern},
    };
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        lua_getglobal(lua, all[i].library);
        lua_getfield(lua, -1, all[i].name);
        if (lua_iscfunction(lua, -1) != 0)
            lua_pushcclosure(lua, all[i].check, 1);
        lua_setfield(lua, -2, all[i].name);
        lua_pop(lua, 1);
    }
}

/* The settings of cjson are its functions with an underscore, such as encode_max_depth. */
static void guard_settings(lua_State *lua)
{
    lua_getglobal(lua, "cjson");
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        if (lua_iscfunction(lua, -1) == 0 || strchr(lua_tostring(lua, -2), '_') == NULL)
            continue;
        lua_pushvalue(lua, -2);
        lua_pushvalue(lua, -2);
        lua_pushcclosure(lua, spoil_and_call, 1);
        lua_rawset(lua, -5);
    }
    lua_pop(lua, 1);
}

/* --- random numbers --------------------------------------------------------------------------- */

/* The generator of Redis is that of nrand48, so a script that sets a seed draws the same numbers. */
static int draw(lua_State *lua)
{
    lua_Number unit = (lua_Number)(nrand48(script_of(lua)->random) % INT32_MAX) / INT32_MAX;
    int count = lua_gettop(lua);
    if (count > 2)
        return luaL_error(lua, "wrong number of arguments");
    if (count == 0) {
        lua_pushnumber(lua, unit);
        return 1;
    }
    lua_Number low = count == 2 ? luaL_checkint(lua, 1) : 1, high = luaL_checkint(lua, count);
    luaL_argcheck(lua, low <= high, count, "interval is empty");
    lua_pushnumber(lua, floor(unit * (high - low + 1)) + low);
    return 1;
}

static int set_seed(lua_State *lua)
{
    uint32_t seed = (uint32_t)luaL_checkint(lua, 1);
    unsigned short *state = script_of(lua)->random;
    state[0] = 0x330e; /* as of srand48 */
    state[1] = (unsigned short)seed;
    state[2] = (unsigned short)(seed >> 16);
    return 0;
}

/* --- the libraries ---------------------------------------------------------------------------- */

/* As Redis has it: an error of redis.call arrives as its text. */
static int call_protected(lua_State *lua)
{
    luaL_checkany(lua, 1);
    int failed = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0);
    if (failed != 0) {
        if (script_error_text(lua, 1) != NULL)
            lua_replace(lua, 1);
        lua_settop(lua, 1);
    }
    lua_pushboolean(lua, failed == 0);
    lua_insert(lua, 1);
    return lua_gettop(lua);
}

/* What was compiled before could break out of the interpreter. */
int script_load_text(lua_State *lua, const char *text, size_t size, const char *name)
{
    if (size == 0 || text[0] != LUA_SIGNATURE[0])
        return luaL_loadbuffer(lua, text, size, name);
    lua_pushliteral(lua, "user_script:1: unexpected symbol near 'char(27)'");
    return LUA_ERRSYNTAX;
}

static int answer_loaded(lua_State *lua, int failed)
{
    if (failed == 0)
        return 1;
    lua_pushnil(lua);
    lua_insert(lua, -2);
    return 2;
}

static int load_string(lua_State *lua)
{
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    return answer_loaded(lua, script_load_text(lua, text, size, luaL_optstring(lua, 2, text)));
}

/* `load`: the text comes in pieces. */
static int load_pieces(lua_State *lua)
{
    size_t size;
    const char *name = luaL_optstring(lua, 2, "=(load)");
    luaL_checktype(lua, 1, LUA_TFUNCTION);
    lua_pushliteral(lua, "");
    for (;;) {
        lua_pushvalue(lua, 1);
        lua_call(lua, 0, 1);
        if (lua_isnil(lua, -1) || lua_objlen(lua, -1) == 0)
            break;
        luaL_checkstring(lua, -1);
        lua_concat(lua, 2);
    }
    lua_pop(lua, 1);
    const char *text = lua_tolstring(lua, -1, &size);
    return answer_loaded(lua, script_load_text(lua, text, size, name));
}

static int say_clock(lua_State *lua)
{
    lua_pushnumber(lua, (lua_Number)clock() / CLOCKS_PER_SEC);
    return 1;
}

static int refuse_read(lua_State *lua)
{
    const char *name = lua_type(lua, 2) == LUA_TSTRING ? lua_tostring(lua, 2) : "?";
    if (strcmp(name, "struct") == 0)
        return script_end(lua, "UNSUPPORTED Lua has no library 'struct' here");
    return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'", name);
}

static int refuse_write(lua_State *lua)
{
    return luaL_error(lua, "Attempt to modify a readonly table");
}

static void open_library(lua_State *lua, const char *name, lua_CFunction open)
{
    lua_pushcfunction(lua, open);
    lua_pushstring(lua, name);
    lua_call(lua, 1, 1);
    if (name[0] != '\0')
        lua_setglobal(lua, name);
    else
        lua_pop(lua, 1);
}

/* New variables have to be local, and one that is not there is a mistake. */
static void close_globals(lua_State *lua)
{
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    lua_createtable(lua, 0, 2);
    lua_pushcfunction(lua, refuse_read);
    lua_setfield(lua, -2, "__index");
    lua_pushcfunction(lua, refuse_write);
    lua_setfield(lua, -2, "__newindex");
    lua_setmetatable(lua, -2);
    lua_pop(lua, 1);
}

void script_open_libraries(lua_State *lua)
{
    static const char *const refused[] = {"dofile",  "loadfile", "print",  "getfenv",
                                          "setfenv", "newproxy", "module", "require"};
    static const luaL_Reg draws[] = {{"random", draw}, {"randomseed", set_seed}, {NULL, NULL}};
    static const luaL_Reg clocks[] = {{"clock", say_clock}, {NULL, NULL}};
    open_library(lua, "", luaopen_base);
    open_library(lua, "table", luaopen_table);
    open_library(lua, "string", luaopen_string);
    open_library(lua, "math", luaopen_math);
    open_library(lua, "cjson", luaopen_cjson);
    open_library(lua, "bit", luaopen_bit);
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        lua_pushnil(lua);
        lua_setglobal(lua, refused[i]);
    }
    lua_register(lua, "pcall", call_protected);
    lua_register(lua, "loadstring", load_string);
    lua_register(lua, "load", load_pieces);
    luaL_register(lua, "os", clocks);
    luaL_register(lua, "math", draws);
    lua_pop(lua, 2);
    add_checks(lua);
    guard_settings(lua);
    script_open_redis(lua);
    script_open_msgpack(lua);
    close_globals(lua);
}
