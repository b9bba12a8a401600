/* Lua scripts of Redis clients, on pairs that were read: the functions of EVAL and its like.
 *
 * Only the process for scripts calls them (script_child.h): a script may take it down. Of Lua's
 * libraries a script has what Redis gives it: nothing that reaches a file, another process or the
 * inside of the interpreter. A script that meets a limit or a missing command changes nothing.
 *
 *     script.c              a run: its limits and errors
 *     script_interpreter.c  the interpreter that the runs share, with the compiled scripts
 *     script_libraries.c    Lua's own libraries, and the checks that they lack
 *     script_calls.c        the library `redis`
 *     script_values.c       answers as values of Lua, and back
 *     script_pack.c         the library `cmsgpack` */
#ifndef MADKV_CLIENT_REDIS_SCRIPT_H
#define MADKV_CLIENT_REDIS_SCRIPT_H

#include "client/redis/commands/execution.h"

#define SCRIPT_STEPS_MAX 5000000                    /* instructions of Lua */
#define SCRIPT_BYTES_MAX ((size_t)64 * 1024 * 1024) /* that Lua takes for one run */

/* EVAL, EVAL_RO. */
void script_run(const struct run *run);
/* SCRIPT LOAD: says whether Lua understands it. */
void script_load(const struct run *run);

#endif
