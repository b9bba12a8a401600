/* The library `cmsgpack` of scripts. */
#include <float.h>
#include <math.h>

#include "client/redis/script/script_inside.h"

#define TOO_MUCH "LIMIT cmsgpack.pack makes at most 64 MiB"

enum {
    LEVELS_MAX = 16, /* of tables in tables that are written; below are nils, as Redis has it */
    READ_MAX = 100,  /* that are read */
};

/* --- packing ---------------------------------------------------------------------------------- */

static int append(void *out, const char *bytes, size_t size)
{
    wire_write_raw(out, span_of(bytes, size));
    return 0;
}

static void pack_number(msgpack_packer *packer, lua_Number number)
{
    bool is_whole = floor(number) == number && number >= -9223372036854775808.0 &&
                    number < 9223372036854775808.0;
    if (is_whole)
        msgpack_pack_int64(packer, (int64_t)number);
    else if (fabs(number) <= (lua_Number)FLT_MAX && (lua_Number)(float)number == number)
        msgpack_pack_float(packer, (float)number);
    else
        msgpack_pack_double(packer, number);
}

/* How many pairs a table has. is_list: their keys are 1, 2, 3 and so on. */
static size_t count_pairs(lua_State *lua, int table, bool *is_list)
{
    size_t count = 0;
    lua_Number most = 0;
    *is_list = true;
    for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_pop(lua, 1)) {
        lua_Number key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        *is_list &= key >= 1 && floor(key) == key;
        most = key > most ? key : most;
        count++;
    }
    *is_list &= most == (lua_Number)count;
    return count;
}

/* NOLINTBEGIN(misc-no-recursion): `levels` ends it */
/* That on top of the stack, which it takes off. */
static void pack_value(lua_State *lua, msgpack_packer *packer, int levels);

static void pack_table(lua_State *lua, msgpack_packer *packer, int levels)
{
    bool is_list;
    int table = lua_gettop(lua);
    luaL_checkstack(lua, 4, "in function table_to_msgpack");
    size_t count = count_pairs(lua, table, &is_list);
    if (is_list) {
        msgpack_pack_array(packer, count);
        for (size_t i = 1; i <= count; i++) {
            lua_rawgeti(lua, table, (int)i);
            pack_value(lua, packer, levels - 1);
        }
        return;
    }
    msgpack_pack_map(packer, count);
    for (lua_pushnil(lua); lua_next(lua, table) != 0;) {
        lua_pushvalue(lua, -2);
        pack_value(lua, packer, levels - 1);
        pack_value(lua, packer, levels - 1);
    }
}

static void pack_value(lua_State *lua, msgpack_packer *packer, int levels)
{
    size_t size;
    int type = lua_type(lua, -1);
    if (type == LUA_TSTRING) {
        const char *text = lua_tolstring(lua, -1, &size);
        if (script_of(lua)->packed.size + size > SCRIPT_BYTES_MAX)
            script_end(lua, TOO_MUCH);
        msgpack_pack_str(packer, size);
        msgpack_pack_str_body(packer, text, size);
    } else if (type == LUA_TNUMBER) {
        pack_number(packer, lua_tonumber(lua, -1));
    } else if (type == LUA_TBOOLEAN && lua_toboolean(lua, -1) != 0) {
        msgpack_pack_true(packer);
    } else if (type == LUA_TBOOLEAN) {
        msgpack_pack_false(packer);
    } else if (type == LUA_TTABLE && levels > 0) {
        pack_table(lua, packer, levels);
    } else {
        msgpack_pack_nil(packer);
    }
    lua_pop(lua, 1);
    if (script_of(lua)->packed.size > SCRIPT_BYTES_MAX)
        script_end(lua, TOO_MUCH);
}

/* NOLINTEND(misc-no-recursion) */

static int pack(lua_State *lua)
{
    struct wire_writer *out = &script_of(lua)->packed;
    msgpack_packer packer;
    int count = lua_gettop(lua);
    if (count == 0)
        return luaL_argerror(lua, 0, "MessagePack pack needs input.");
    wire_writer_clear(out);
    msgpack_packer_init(&packer, out, append);
    for (int i = 1; i <= count; i++) {
        lua_pushvalue(lua, i);
        pack_value(lua, &packer, LEVELS_MAX);
    }
    lua_pushlstring(lua, (const char *)out->data, out->size);
    return 1;
}

/* --- unpacking -------------------------------------------------------------------------------- */

/* NOLINTBEGIN(misc-no-recursion): `levels` ends it */
static void push_object(lua_State *lua, const msgpack_object *object, int levels);

static void push_list(lua_State *lua, const msgpack_object_array *list, int levels)
{
    lua_createtable(lua, (int)list->size, 0);
    for (uint32_t i = 0; i < list->size; i++) {
        push_object(lua, &list->ptr[i], levels - 1);
        lua_rawseti(lua, -2, (int)i + 1);
    }
}

static void push_map(lua_State *lua, const msgpack_object_map *map, int levels)
{
    lua_createtable(lua, 0, (int)map->size);
    for (uint32_t i = 0; i < map->size; i++) {
        push_object(lua, &map->ptr[i].key, levels - 1);
        push_object(lua, &map->ptr[i].val, levels - 1);
        lua_settable(lua, -3);
    }
}

static void push_object(lua_State *lua, const msgpack_object *object, int levels)
{
    if (levels == 0)
        luaL_error(lua, "Bad data format in input.");
    luaL_checkstack(lua, 4, "in function mp_decode_to_lua_type");
    switch (object->type) {
    case MSGPACK_OBJECT_NIL:
        lua_pushnil(lua);
        break;
    case MSGPACK_OBJECT_BOOLEAN:
        lua_pushboolean(lua, object->via.boolean);
        break;
    case MSGPACK_OBJECT_POSITIVE_INTEGER:
        lua_pushnumber(lua, (lua_Number)object->via.u64);
        break;
    case MSGPACK_OBJECT_NEGATIVE_INTEGER:
        lua_pushnumber(lua, (lua_Number)object->via.i64);
        break;
    case MSGPACK_OBJECT_FLOAT32:
    case MSGPACK_OBJECT_FLOAT64:
        lua_pushnumber(lua, object->via.f64);
        break;
    case MSGPACK_OBJECT_STR:
    case MSGPACK_OBJECT_BIN: /* both have their bytes at the same place */
        lua_pushlstring(lua, object->via.str.ptr, object->via.str.size);
        break;
    case MSGPACK_OBJECT_ARRAY:
        push_list(lua, &object->via.array, levels);
        break;
    case MSGPACK_OBJECT_MAP:
        push_map(lua, &object->via.map, levels);
        break;
    default:
        luaL_error(lua, "Bad data format in input.");
    }
}

/* NOLINTEND(misc-no-recursion) */

/* Pushes up to `limit` objects from a byte on, 0: all. Returns how many; *at is behind them. */
static int push_objects(lua_State *lua, size_t *at, lua_Integer limit)
{
    msgpack_unpacked *unpacked = &script_of(lua)->unpacked;
    size_t size;
    int count = 0;
    const char *bytes = luaL_checklstring(lua, 1, &size);
    while (*at < size && (limit == 0 || count < limit)) {
        msgpack_unpack_return got = msgpack_unpack_next(unpacked, bytes, size, at);
        if (got == MSGPACK_UNPACK_CONTINUE)
            luaL_error(lua, "Missing bytes in input.");
        if (got != MSGPACK_UNPACK_SUCCESS && got != MSGPACK_UNPACK_EXTRA_BYTES)
            luaL_error(lua, "Bad data format in input.");
        push_object(lua, &unpacked->data, READ_MAX);
        count++;
    }
    return count;
}

static int unpack(lua_State *lua)
{
    size_t at = 0;
    return push_objects(lua, &at, 0);
}

/* Some, behind the place where the next one begins, or -1. */
static int unpack_some(lua_State *lua, lua_Integer limit, lua_Integer begin)
{
    size_t size, at = (size_t)begin;
    luaL_checklstring(lua, 1, &size);
    if (begin < 0 || limit < 0 || at > size)
        return luaL_error(lua, "Start offset %d greater than input length %d.", (int)begin,
                          (int)size);
    lua_settop(lua, 1);
    int count = push_objects(lua, &at, limit);
    lua_pushinteger(lua, at == size ? -1 : (lua_Integer)at);
    lua_insert(lua, 2);
    return count + 1;
}

static int unpack_one(lua_State *lua)
{
    return unpack_some(lua, 1, luaL_optinteger(lua, 2, 0));
}

static int unpack_limit(lua_State *lua)
{
    return unpack_some(lua, luaL_checkinteger(lua, 2), luaL_optinteger(lua, 3, 0));
}

void script_open_msgpack(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        {"pack", pack},
        {"unpack", unpack},
        {"unpack_one", unpack_one},
        {"unpack_limit", unpack_limit},
        {NULL, NULL},
    };
    luaL_register(lua, "cmsgpack", functions);
    lua_pop(lua, 1);
}
