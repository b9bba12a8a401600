/* Inside script.h: what its files offer each other. Nobody else includes it. */
#ifndef MADKV_CLIENT_REDIS_SCRIPT_INSIDE_H
#define MADKV_CLIENT_REDIS_SCRIPT_INSIDE_H

#include <lauxlib.h>
#include <lua.h>
#include <msgpack.h>

#include "client/redis/commands/command.h"
#include "client/redis/script/script.h"

#define SCRIPT_END_BYTES 192

/* The interpreter and its present run. What a function of ours holds while Lua may raise an error belongs here, as such an error
 * does not come back to it. */
struct script {
    const struct run *run;      /* of EVAL */
    bool only_reads;            /* it may not change a pair */
    bool is_3;                  /* it wants answers as version 3 of the protocol has them */
    int64_t steps;              /* that it has left */
    size_t bytes;               /* that Lua has */
    size_t bytes_max;           /* that it may have */
    bool is_spoiled;            /* no other run may use this interpreter */
    unsigned short random[3];   /* of math.random, for nrand48 */
    char end[SCRIPT_END_BYTES]; /* the error that it has to end with; "": it may go on */
    struct wire_writer answer;  /* scratch: of redis.call */
    struct wire_writer packed;  /* scratch: of cmsgpack.pack */
    msgpack_unpacked unpacked;  /* scratch: of cmsgpack.unpack */
};

struct script *script_of(lua_State *lua);
/* Ends the script, whatever it wants to catch: raises an error now, and again at each next step. */
int script_end(lua_State *lua, const char *why);
/* Raises an error as redis.call does: one with a code in front. */
int script_raise(lua_State *lua, const char *text);
/* {err = text} */
void script_push_error(lua_State *lua, const char *text, size_t size);

/* The value on top of the stack as an answer. Returns false if it has too many levels, or the answer's budget is spent. */
bool script_write_value(lua_State *lua, const struct resp_answer *answer);
/* An answer as a value of Lua. True: it is an error. */
bool script_push_answer(lua_State *lua, struct span answer);

/* Returns the interpreter, as no script has left it: ready for one run. */
lua_State *script_take_interpreter(void);
/* That run is over. */
void script_return_interpreter(lua_State *lua);
/* Pushes the compiled script, and returns 0; or pushes the error, and returns its code. */
int script_push_compiled(lua_State *lua, const struct statement_script *script);
/* As luaL_loadbuffer, but only for source text. */
int script_load_text(lua_State *lua, const char *text, size_t size, const char *name);
/* The text of an error that is a table, as those of redis.call are; NULL if it is none. */
const char *script_error_text(lua_State *lua, int index);

void script_open_libraries(lua_State *lua);
void script_open_redis(lua_State *lua);
void script_open_msgpack(lua_State *lua);

#endif
