/* Inside script.h: what its files offer each other. Nobody else includes it. */
#ifndef MADKV_CLIENT_REDIS_SCRIPT_INSIDE_H
#define MADKV_CLIENT_REDIS_SCRIPT_INSIDE_H

#include <lauxlib.h>
#include <lua.h>
#include <msgpack.h>

#include "client/redis/kinds.h"
#include "client/redis/script.h"

/* A run. What a function of ours holds while Lua may raise an error belongs here, as such an error
 * does not come back to it. */
struct script {
    const struct run *run;     /* of EVAL */
    bool only_reads;           /* it may not change a pair */
    bool is_3;                 /* it wants answers as version 3 of the protocol has them */
    int64_t steps;             /* that it has left */
    size_t bytes;              /* that Lua has */
    const char *end;           /* why it has to end; NULL: it may go on */
    struct wire_writer answer; /* scratch: of redis.call */
    struct wire_writer packed; /* scratch: of cmsgpack.pack */
    msgpack_unpacked unpacked; /* scratch: of cmsgpack.unpack */
};

struct script *script_of(lua_State *lua);
/* Ends the script, whatever it wants to catch: raises an error now, and again at each next step. */
int script_end(lua_State *lua, const char *why);
/* Raises an error as redis.call does: one with a code in front. */
int script_raise(lua_State *lua, const char *text);
/* {err = text} */
void script_push_error(lua_State *lua, const char *text, size_t size);

/* The value on top of the stack as an answer. False: it is too large, or holds itself. */
bool script_write_value(lua_State *lua, const struct resp_answer *answer);
/* An answer as a value of Lua. True: it is an error. */
bool script_push_answer(lua_State *lua, struct span answer);

void script_open_redis(lua_State *lua);
void script_open_msgpack(lua_State *lua);

#endif
