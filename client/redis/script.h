/* Lua scripts of Redis clients, on pairs that were read: the functions of EVAL and its like.
 *
 * Only the process for scripts calls them (script_child.h): a script may take it down. Each run has
 * an interpreter of its own, so that none can leave anything behind for others. Of Lua's libraries
 * it has what Redis gives to scripts: nothing that reaches a file, another process or the inside of
 * the interpreter.
 *
 *     script.c         an interpreter, its limits, and what a script ends with
 *     script_calls.c   the library `redis`
 *     script_values.c  answers as values of Lua, and back
 *     script_pack.c    the library `cmsgpack` */
#ifndef MADKV_CLIENT_REDIS_SCRIPT_H
#define MADKV_CLIENT_REDIS_SCRIPT_H

#include "client/redis/work.h"

#define SCRIPT_STEPS_MAX 5000000                     /* instructions of Lua */
#define SCRIPT_BYTES_MAX ((size_t)64 * 1024 * 1024)  /* that Lua takes ... */
#define SCRIPT_ANSWER_MAX ((size_t)64 * 1024 * 1024) /* ... and the answer */

/* EVAL, EVAL_RO. */
void script_run(const struct run *run);
/* SCRIPT LOAD: says whether Lua understands it. */
void script_load(const struct run *run);

#endif
