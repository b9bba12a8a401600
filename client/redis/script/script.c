#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/redis/script/script_inside.h"
#include "client/redis/commands/script_texts.h"

enum { STEPS_AT_ONCE = 1000 }; /* that are counted together */

/* --- limits ----------------------------------------------------------------------------------- */

static void count_steps(lua_State *lua, lua_Debug *where)
{
    struct script *self = script_of(lua);
    (void)where;
    self->steps -= STEPS_AT_ONCE;
    if (self->end[0] != '\0' || self->steps <= 0)
        script_end(lua, "LIMIT the script was ended: it took more than 5 million steps");
}

int script_end(lua_State *lua, const char *why)
{
    struct script *self = script_of(lua);
    if (self->end[0] == '\0')
        snprintf(self->end, sizeof self->end, "%s", why);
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

const char *script_error_text(lua_State *lua, int index)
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

    lua_Debug place;
    const char *text = script_error_text(lua, 1);
    if (text == NULL) {
        bool is_text = lua_isstring(lua, 1) != 0;
        text =
            lua_pushfstring(lua, "ERR %s", is_text ? lua_tostring(lua, 1) : luaL_typename(lua, 1));
    }
    if (!find_place(lua, &place))
        return 1;

    lua_pushfstring(lua, "%s script: %s, on %s:%d.", text, self->run->said->script.sha,
                    place.source, place.currentline);
    return 1;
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

/* Pushes the script. Returns false if it does not compile: then the answer says why. */
static bool load_script(lua_State *lua, const struct run *run)
{
    struct span text = buf_span(run->said->script.text);
    if (text.size >= 2 && memcmp(text.data, "#!", 2) == 0) {
        resp_write_error(run->answer, "UNSUPPORTED a script cannot begin with #! here");
        return false;
    }
    int failed = script_push_compiled(lua, &run->said->script);
    if (failed == LUA_ERRMEM)
        lua_error(lua);
    if (failed != 0)
        resp_write_error(run->answer, "ERR Error compiling script (new function): %s",
                         lua_tostring(lua, -1));
    return failed == 0;
}

static int run_script(lua_State *lua)
{
    const struct run *run = script_of(lua)->run;
    size_t keys = run_pair_count(run);
    set_words(lua, "KEYS", 3, keys);
    set_words(lua, "ARGV", 3 + keys, run->said->count - 3 - keys);
    lua_pushcfunction(lua, explain);
    if (!load_script(lua, run))
        return 0;
    lua_sethook(lua, count_steps, LUA_MASKCOUNT, STEPS_AT_ONCE);
    int failed = lua_pcall(lua, 0, 1, -2);
    lua_sethook(lua, NULL, 0, 0);
    if (failed == LUA_ERRMEM)
        return lua_error(lua);
    if (failed != 0)
        resp_write_error(run->answer, "%s", lua_tostring(lua, -1));
    else if (!script_write_value(lua, run->answer))
        return script_end(lua, "LIMIT the answer of a script has at most 100 levels");
    return 0;
}

static int try_to_load(lua_State *lua)
{
    const struct run *run = script_of(lua)->run;
    if (load_script(lua, run))
        resp_write_text(run->answer, run->said->script.sha);
    return 0;
}

/* A script that fails by itself keeps its changes, as in Redis. One that is ended here, where Redis
 * would have gone on, must not leave half of them. */
static void run_in_lua(const struct run *run, lua_CFunction what)
{
    struct execution *execution = run->execution;
    struct pair before[WIRE_CHECK_KEYS_MAX];
    size_t begin = run->answer->out->size, pair_bytes = execution->pair_count * sizeof *before;
    assert(pair_bytes <= sizeof before);
    memcpy(before, execution->pairs, pair_bytes);
    lua_State *lua = script_take_interpreter();
    struct script *self = script_of(lua);
    self->run = run;
    self->only_reads = (run->said->command->flags & COMMAND_WRITES) == 0;
    self->is_3 = false;
    self->steps = SCRIPT_STEPS_MAX;
    self->end[0] = '\0';
    memcpy(self->random, &run->said->script.seed, sizeof self->random);
    if (lua_cpcall(lua, what, NULL) != 0 && self->end[0] == '\0')
        snprintf(self->end, sizeof self->end, "LIMIT the script was ended: Lua has at most 64 MiB");
    if (self->end[0] != '\0') {
        memcpy(execution->pairs, before, pair_bytes);
        run->answer->out->size = begin;
        resp_write_error(run->answer, "%s; the script changed nothing", self->end);
    }
    script_return_interpreter(lua);
}

void script_run(const struct run *run)
{
    int64_t keys;
    if (!command_take_number(run_word(run, 2), &keys))
        resp_write_error(run->answer, "ERR value is not an integer or out of range");
    else if (keys < 0)
        resp_write_error(run->answer, "ERR Number of keys can't be negative");
    else if ((uint64_t)keys > run->said->count - 3)
        resp_write_error(run->answer, "ERR Number of keys can't be greater than number of args");
    else if (run->said->script.text == NULL)
        resp_write_error(run->answer, SCRIPT_UNKNOWN);
    else
        run_in_lua(run, run_script);
}

void script_load(const struct run *run)
{
    run_in_lua(run, try_to_load);
}
