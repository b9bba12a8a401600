#include <lua.h>

#include <lua-bitop.h>
#include <lua-cjson.h>
#include <lualib.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/redis/script_inside.h"
#include "client/redis/script_texts.h"

enum { STEPS_AT_ONCE = 1000 }; /* that are counted together */

#define NAME "@user_script" /* of every script, in errors */

/* --- limits ----------------------------------------------------------------------------------- */

struct script *script_of(lua_State *lua)
{
    void *script;
    lua_getallocf(lua, &script);
    return script;
}

static void *allocate(void *argument, void *old, size_t old_size, size_t size)
{
    struct script *self = argument;
    if (size > old_size && self->bytes + (size - old_size) > SCRIPT_BYTES_MAX)
        return NULL;
    void *new = size == 0 ? NULL : realloc(old, size);
    if (size == 0)
        free(old);
    if (size == 0 || new != NULL)
        self->bytes += size - old_size;
    return new;
}

static void count_steps(lua_State *lua, lua_Debug *where)
{
    struct script *self = script_of(lua);
    (void)where;
    self->steps -= STEPS_AT_ONCE;
    if (self->end != NULL || self->steps <= 0)
        script_end(lua, "ERR the script was ended: it took more than 5 million steps");
}

int script_end(lua_State *lua, const char *why)
{
    struct script *self = script_of(lua);
    if (self->end == NULL)
        self->end = why;
    lua_sethook(lua, count_steps, LUA_MASKCOUNT, 1);
    return luaL_error(lua, "%s", self->end);
}

/* --- errors ----------------------------------------------------------------------------------- */

void script_push_error(lua_State *lua, const char *text, size_t size)
{
    lua_createtable(lua, 0, 1);
    lua_pushlstring(lua, text, size);
    lua_setfield(lua, -2, "err");
}

int script_raise(lua_State *lua, const char *text)
{
    script_push_error(lua, text, strlen(text));
    return lua_error(lua);
}

/* The text of an error that is a table, as those of redis.call are; NULL: it is none. */
static const char *text_of_table(lua_State *lua, int index)
{
    if (!lua_istable(lua, index))
        return NULL;
    lua_pushliteral(lua, "err");
    lua_rawget(lua, index < 0 ? index - 1 : index);
    return lua_type(lua, -1) == LUA_TSTRING ? lua_tostring(lua, -1) : NULL;
}

/* Where the script was when the error came. */
static bool find_place(lua_State *lua, lua_Debug *place)
{
    for (int level = 1; level <= 2; level++) {
        if (lua_getstack(lua, level, place) == 0)
            return false;
        lua_getinfo(lua, "Sl", place);
        if (place->what[0] != 'C')
            return true;
    }
    return true;
}

/* Makes the error that the client gets of what was raised. */
static int explain(lua_State *lua)
{
    const struct script *self = script_of(lua);
    char sha[SCRIPT_SHA_BYTES];
    lua_Debug place;
    const char *text = text_of_table(lua, 1);
    if (text == NULL) {
        bool is_text = lua_isstring(lua, 1) != 0;
        text =
            lua_pushfstring(lua, "ERR %s", is_text ? lua_tostring(lua, 1) : luaL_typename(lua, 1));
    }
    if (!find_place(lua, &place))
        return 1;
    script_sha(run_word(self->run, 1), sha);
    lua_pushfstring(lua, "%s script: %s, on %s:%d.", text, sha, place.source, place.currentline);
    return 1;
}

/* As Redis has it: an error of redis.call arrives as its text. */
static int call_protected(lua_State *lua)
{
    luaL_checkany(lua, 1);
    int failed = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0);
    if (failed != 0) {
        if (text_of_table(lua, 1) != NULL)
            lua_replace(lua, 1);
        lua_settop(lua, 1);
    }
    lua_pushboolean(lua, failed == 0);
    lua_insert(lua, 1);
    return lua_gettop(lua);
}

/* --- libraries -------------------------------------------------------------------------------- */

/* What was compiled before could break out of the interpreter. */
static int load_text(lua_State *lua, const char *text, size_t size, const char *name)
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
    return answer_loaded(lua, load_text(lua, text, size, luaL_optstring(lua, 2, text)));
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
    return answer_loaded(lua, load_text(lua, text, size, name));
}

static int say_clock(lua_State *lua)
{
    lua_pushnumber(lua, (lua_Number)clock() / CLOCKS_PER_SEC);
    return 1;
}

static int refuse_read(lua_State *lua)
{
    const char *name = lua_type(lua, 2) == LUA_TSTRING ? lua_tostring(lua, 2) : "?";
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

static void open_libraries(lua_State *lua)
{
    static const char *const refused[] = {"dofile",  "loadfile", "print",  "getfenv",
                                          "setfenv", "newproxy", "module", "require"};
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
    lua_pop(lua, 1);
    script_open_redis(lua);
    script_open_msgpack(lua);
}

/* Each script gets the same numbers from math.random, as Redis has it. */
static void begin_numbers(lua_State *lua)
{
    lua_getglobal(lua, "math");
    lua_getfield(lua, -1, "randomseed");
    lua_pushinteger(lua, 0);
    lua_call(lua, 1, 0);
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

/* --- a run ------------------------------------------------------------------------------------ */

static void set_words(lua_State *lua, const char *name, size_t first, size_t count)
{
    const struct run *run = script_of(lua)->run;
    lua_createtable(lua, (int)count, 0);
    for (size_t i = 0; i < count; i++) {
        struct span word = run_word(run, first + i);
        lua_pushlstring(lua, (const char *)word.data, word.size);
        lua_rawseti(lua, -2, (int)i + 1);
    }
    lua_setglobal(lua, name);
}

/* False: the answer says what is wrong. */
static bool load_script(lua_State *lua, struct span text, const struct resp_answer *answer)
{
    bool fits = load_text(lua, (const char *)text.data, text.size, NAME) == 0;
    if (!fits)
        resp_write_error(answer, "ERR Error compiling script (new function): %s",
                         lua_tostring(lua, -1));
    return fits;
}

static int run_script(lua_State *lua)
{
    const struct run *run = script_of(lua)->run;
    size_t keys = run_pair_count(run);
    open_libraries(lua);
    set_words(lua, "KEYS", 3, keys);
    set_words(lua, "ARGV", 3 + keys, run->said->count - 3 - keys);
    begin_numbers(lua);
    close_globals(lua);
    lua_pushcfunction(lua, explain);
    if (!load_script(lua, run_word(run, 1), run->answer))
        return 0;
    lua_sethook(lua, count_steps, LUA_MASKCOUNT, STEPS_AT_ONCE);
    int failed = lua_pcall(lua, 0, 1, -2);
    lua_sethook(lua, NULL, 0, 0);
    if (failed == LUA_ERRMEM)
        return lua_error(lua);
    if (failed != 0)
        resp_write_error(run->answer, "%s", lua_tostring(lua, -1));
    else if (!script_write_value(lua, run->answer))
        script_of(lua)->end = "ERR the answer of a script has at most 64 MiB and 100 levels";
    return 0;
}

static int try_to_load(lua_State *lua)
{
    const struct run *run = script_of(lua)->run;
    struct span text = run_word(run, 2);
    char sha[SCRIPT_SHA_BYTES];
    script_sha(text, sha);
    if (load_script(lua, text, run->answer))
        resp_write_text(run->answer, sha);
    return 0;
}

/* Does that in an interpreter of its own. */
static void run_alone(const struct run *run, lua_CFunction what)
{
    struct script self = {.run = run, .steps = SCRIPT_STEPS_MAX};
    size_t begin = run->answer->out->size;
    self.only_reads = (run->said->kind->flags & KIND_WRITES) == 0;
    msgpack_unpacked_init(&self.unpacked);
    lua_State *lua = lua_newstate(allocate, &self);
    if (lua == NULL)
        abort();
    if (lua_cpcall(lua, what, NULL) != 0 && self.end == NULL)
        self.end = "ERR the script was ended: Lua has at most 64 MiB";
    if (self.end != NULL) {
        run->answer->out->size = begin;
        resp_write_error(run->answer, "%s", self.end);
    }
    lua_close(lua);
    msgpack_unpacked_destroy(&self.unpacked);
    wire_writer_free(&self.answer);
    wire_writer_free(&self.packed);
}

void script_run(const struct run *run)
{
    int64_t keys;
    if (!kind_take_number(run_word(run, 2), &keys))
        resp_write_error(run->answer, "ERR value is not an integer or out of range");
    else if (keys < 0)
        resp_write_error(run->answer, "ERR Number of keys can't be negative");
    else if ((uint64_t)keys > run->said->count - 3)
        resp_write_error(run->answer, "ERR Number of keys can't be greater than number of args");
    else
        run_alone(run, run_script);
}

void script_load(const struct run *run)
{
    run_alone(run, try_to_load);
}
