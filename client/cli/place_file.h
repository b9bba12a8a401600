/* The file of `madkv-client watch --place`: the watch's resume token after the last printed line.
 *
 * It is overwritten after each line, and not flushed: after a power failure it may hold an older
 * place, so that lines come again. One process has it at a time. One thread. */
#ifndef MADKV_CLIENT_PLACE_FILE_H
#define MADKV_CLIENT_PLACE_FILE_H

struct place_file;

/* Opens or creates the file. *place: its content, valid until the next call; NULL if it is empty.
 * Ends the process with one line if the file cannot be used. */
struct place_file *place_file_open(const char *path, const char **place);
/* *file becomes NULL; NULL is ignored. */
void place_file_close(struct place_file **file);
/* Returns false, after a line on stderr, if the file cannot be written. */
bool place_file_save(struct place_file *self, const char *place);

/* Between these two the first SIGINT, SIGTERM or SIGHUP waits, so that a line is never printed
 * without its place. NULL is ignored. */
void place_file_defer_signals(const struct place_file *self);
void place_file_take_signals(const struct place_file *self);

#endif
