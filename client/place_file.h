/* The file of `madkv-client watch --place`: the place behind the last line that was printed.
 *
 * It is overwritten after each line, and not flushed: after a power failure it may hold an older
 * place, so that lines come again. One process has it at a time. One thread. */
#ifndef MADKV_CLIENT_PLACE_FILE_H
#define MADKV_CLIENT_PLACE_FILE_H

#include <stdbool.h>

struct place_file;

/* Opens or makes it. *place: what it holds, good until the next call; NULL: nothing. Ends the
 * process with one line if the file cannot be had. */
struct place_file *place_file_open(const char *path, const char **place);
/* *file becomes NULL; NULL is ignored. */
void place_file_close(struct place_file **file);
/* False: it could not be written, which was said. */
bool place_file_save(struct place_file *self, const char *place);

/* Between these two the first SIGINT, SIGTERM or SIGHUP waits, so that a line is never printed
 * without its place. NULL is ignored. */
void place_file_defer_signals(const struct place_file *self);
void place_file_take_signals(const struct place_file *self);

#endif
