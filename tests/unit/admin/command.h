/* Programs that tests run to their end. */
#ifndef MADKV_TESTS_ADMIN_COMMAND_H
#define MADKV_TESTS_ADMIN_COMMAND_H

#include <stddef.h>

/* arguments: up to a NULL; the first one is a path or a name in PATH. output: what it printed to
 * stdout and stderr, as far as that fits. Returns its exit status; below 0: it ended otherwise, or
 * never ran. */
int command_run(const char *const arguments[], char *output, size_t room);

/* Removes a directory with all that is in it. */
void command_remove(const char *directory);

#endif
