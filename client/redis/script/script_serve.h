/* The inside of the process for scripts (script_child.h). */
#ifndef MADKV_CLIENT_REDIS_SCRIPT_SERVE_H
#define MADKV_CLIENT_REDIS_SCRIPT_SERVE_H

#define SCRIPT_PROCESS_NAME "madkv-redis-scripts" /* as its first word */
#define SCRIPT_EXIT_UNCONFINED 3 /* its exit status if it cannot install its filter */

/* Whether this process was started to run scripts. */
bool script_serve_is_this(int count, char *const *arguments);
/* Runs them until the process that started it ends. */
int script_serve(char *const *arguments);

#endif
