/* `madkv-client lock NAME -- COMMAND` and `lease KEY VALUE -- COMMAND`: a command that runs only
 * while its key is held. */
#ifndef MADKV_CLIENT_LOCK_COMMAND_H
#define MADKV_CLIENT_LOCK_COMMAND_H

#include "client/madkv.h"

/* Waits for the key, runs the command (words up to a NULL), and releases the key when all processes
 * of the command have ended. It ends them before the key is lost. what->key is a string. Returns
 * the command's exit status, or one of this program after a line on stderr. */
int lock_command_run(const struct madkv_options *options, const struct madkv_leasing *what,
                     char *const *command);

#endif
