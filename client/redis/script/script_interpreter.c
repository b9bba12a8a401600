/* The interpreter that all runs share. It keeps the compiled scripts, by their SHA-1.
 *
 * No script may leave anything behind for the next one, and this Lua has no read-only tables. So a
 * snapshot records every table that a script can reach from the globals. If one differs after a run,
 * or the script changed a setting, the next run gets a new interpreter. */
#include <stdlib.h>

#include "client/redis/script/script_inside.h"

#define NAME "@user_script" /* of every script, in errors */
#define GARBAGE_BYTES                                                                              \
    ((size_t)4 * 1024 * 1024) /* a run that leaves more is followed by a collection */
#define KEPT_BYTES_MAX ((size_t)48 * 1024 * 1024) /* of compiled scripts; more: a new interpreter */

static struct {
    lua_State *lua;       /* NULL: there is none */
    struct script script; /* its allocator's argument */
    int compiled;         /* in the registry: a table of functions by SHA-1 */
    int snapshot; /* likewise: a list of table, metatable, count, and so many keys with their values */
    size_t kept_bytes; /* that Lua had after the last collection */
} shared;

struct script *script_of(lua_State *lua)
{
    void *script;
    lua_getallocf(lua, &script);
    return script;
}

/* After a failure the libraries may hold large buffers of their own, which only lua_close frees. */
static void *allocate(void *argument, void *old, size_t old_size, size_t size)
{
    struct script *self = argument;
    if (size > old_size && self->bytes + (size - old_size) > self->bytes_max) {
        self->is_spoiled = true;
        return NULL;
    }
    void *new = size == 0 ? NULL : realloc(old, size);
    if (size == 0)
        free(old);
    if (size == 0 || new != NULL)
        self->bytes += size - old_size;
    return new;
}

/* --- the snapshot ----------------------------------------------------------------------------- */

/* KEYS and ARGV are globals that each run sets. */
static void clear_words(lua_State *lua)
{
    static const char *const names[] = {"KEYS", "ARGV"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        lua_pushstring(lua, names[i]);
        lua_pushboolean(lua, 0);
        lua_rawset(lua, LUA_GLOBALSINDEX);
    }
}

static void push_metatable(lua_State *lua, int index)
{
    if (lua_getmetatable(lua, index) == 0)
        lua_pushboolean(lua, 0);
}

/* Appends the table on top of the stack to the list at index 1, which has *length values. Pops it. */
static void record_table(lua_State *lua, int *length)
{
    int table = lua_gettop(lua), count = 0, count_at = *length + 3;
    lua_pushvalue(lua, table);
    lua_rawseti(lua, 1, *length + 1);
    push_metatable(lua, table);
    lua_rawseti(lua, 1, *length + 2);
    *length = count_at;
    for (lua_pushnil(lua); lua_next(lua, table) != 0; count++) {
        lua_pushvalue(lua, -2);
        lua_rawseti(lua, 1, ++*length);
        lua_rawseti(lua, 1, ++*length);
    }
    lua_pushinteger(lua, count);
    lua_rawseti(lua, 1, count_at);
    lua_pop(lua, 1);
}

/* The libraries hold no further tables, and `_G` is among the globals. */
static void take_snapshot(lua_State *lua)
{
    int length = 0;
    lua_settop(lua, 0);
    lua_newtable(lua);
    for (lua_pushnil(lua); lua_next(lua, LUA_GLOBALSINDEX) != 0;) {
        if (lua_istable(lua, -1))
            record_table(lua, &length);
        else
            lua_pop(lua, 1);
    }
    push_metatable(lua, LUA_GLOBALSINDEX);
    record_table(lua, &length);
    lua_pushliteral(lua, "");
    push_metatable(lua, -1);
    record_table(lua, &length);
    lua_settop(lua, 1);
    shared.snapshot = luaL_ref(lua, LUA_REGISTRYINDEX);
}

/* Compares the table at index 2 with its record in the list at index 1, from *at on. An unchanged
 * table gives its keys in the same order. */
static bool is_as_recorded(lua_State *lua, int *at)
{
    lua_rawgeti(lua, 1, ++*at);
    push_metatable(lua, 2);
    lua_rawgeti(lua, 1, ++*at);
    lua_Integer count = lua_tointeger(lua, 5);
    bool is_same = lua_rawequal(lua, 3, 4) != 0;
    lua_settop(lua, 2);
    for (lua_pushnil(lua); is_same && lua_next(lua, 2) != 0; lua_settop(lua, 3)) {
        lua_rawgeti(lua, 1, ++*at);
        lua_rawgeti(lua, 1, ++*at);
        is_same = count-- > 0 && lua_rawequal(lua, 3, 5) != 0 && lua_rawequal(lua, 4, 6) != 0;
    }
    return is_same && count == 0;
}

static int tidy_up(lua_State *lua)
{
    struct script *self = script_of(lua);
    clear_words(lua);
    lua_settop(lua, 0);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, shared.snapshot);
    for (int at = 0; !self->is_spoiled; lua_settop(lua, 1)) {
        lua_rawgeti(lua, 1, ++at);
        if (lua_isnil(lua, 2))
            break;
        self->is_spoiled = !is_as_recorded(lua, &at);
    }
    if (self->bytes > shared.kept_bytes + GARBAGE_BYTES) {
        lua_gc(lua, LUA_GCCOLLECT, 0);
        shared.kept_bytes = self->bytes;
    }
    return 0;
}

/* --- lifetime --------------------------------------------------------------------------------- */

static int set_up(lua_State *lua)
{
    script_open_libraries(lua);
    clear_words(lua);
    lua_newtable(lua);
    shared.compiled = luaL_ref(lua, LUA_REGISTRYINDEX);
    take_snapshot(lua);
    return 0;
}

lua_State *script_take_interpreter(void)
{
    struct script *self = &shared.script;
    if (shared.lua == NULL) {
        *self = (struct script){.bytes_max = SIZE_MAX};
        shared.lua = lua_newstate(allocate, self);
        if (shared.lua == NULL || lua_cpcall(shared.lua, set_up, NULL) != 0)
            abort();
        shared.kept_bytes = self->bytes;
    }
    self->bytes_max = self->bytes + SCRIPT_BYTES_MAX;
    msgpack_unpacked_init(&self->unpacked);
    return shared.lua;
}

void script_return_interpreter(lua_State *lua)
{
    struct script *self = script_of(lua);
    lua_sethook(lua, NULL, 0, 0);
    lua_settop(lua, 0);
    msgpack_unpacked_destroy(&self->unpacked);
    wire_writer_free(&self->answer);
    wire_writer_free(&self->packed);
    self->bytes_max = SIZE_MAX;
    if (self->is_spoiled || lua_cpcall(lua, tidy_up, NULL) != 0 || self->is_spoiled ||
        shared.kept_bytes > KEPT_BYTES_MAX) {
        lua_close(lua);
        shared.lua = NULL;
    }
}

int script_push_compiled(lua_State *lua, const struct statement_script *script)
{
    struct span text = buf_span(script->text);
    int failed = 0;
    lua_rawgeti(lua, LUA_REGISTRYINDEX, shared.compiled);
    lua_getfield(lua, -1, script->sha);
    if (lua_isnil(lua, -1)) {
        lua_pop(lua, 1);
        failed = script_load_text(lua, (const char *)text.data, text.size, NAME);
        if (failed == 0) {
            lua_pushvalue(lua, -1);
            lua_setfield(lua, -3, script->sha);
        }
    }
    lua_remove(lua, -2);
    return failed;
}
