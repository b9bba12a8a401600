/* The file `marks` in a replica's directory (wire/log/marks.h). One thread at a time. */
#ifndef MADKV_ACTORS_STORAGE_MARKS_FILE_H
#define MADKV_ACTORS_STORAGE_MARKS_FILE_H

#include "wire/log/marks.h"

#define MARKS_FILE "marks"

/* Returns the marks. A file that cannot be read may have held any, so it gives the worst: the
 * replica is then in doubt, and the log says why. */
struct wire_marks marks_file_read(const char *directory);
/* Replaces the marks durably. Returns 0 or an errno. */
int marks_file_write(const char *directory, const struct wire_marks *marks);

#endif
