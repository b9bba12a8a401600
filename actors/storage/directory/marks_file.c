#include "actors/storage/directory/marks_file.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "actors/os/small_file.h"
#include "wire/cli/flush.h"
#include "wire/cli/say.h"

struct wire_marks marks_file_read(const char *directory)
{
    struct wire_marks marks = {0};
    struct wire_writer content = {0};
    enum wire_error error = small_file_read(directory, MARKS_FILE, &content);
    if (error == WIRE_OK)
        error = wire_marks_decode(wire_writer_span(&content), &marks);
    if (error != WIRE_OK && error != WIRE_NOT_FOUND) {
        wire_warn("'%s/" MARKS_FILE "' cannot be read (%s): this replica counts as outdated",
                  directory, small_file_problem(error));
        marks = (struct wire_marks){.doubt = WIRE_DOUBT_OUTDATED, .is_copy = true};
    }
    wire_writer_free(&content);
    return marks;
}

static int remove_file(const char *directory)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof path, "%s/" MARKS_FILE, directory) >= (int)sizeof path)
        return ENAMETOOLONG;
    return unlink(path) != 0 && errno != ENOENT ? errno : wire_flush_directory(directory);
}

int marks_file_write(const char *directory, const struct wire_marks *marks)
{
    if (marks->doubt == WIRE_DOUBT_NONE && !marks->is_copy && !marks->has_gone_back &&
        marks->opponents == 0)
        return remove_file(directory);
    struct wire_writer content = {0};
    wire_marks_encode(marks, &content);
    int code = small_file_write(directory, MARKS_FILE, wire_writer_span(&content));
    wire_writer_free(&content);
    return code;
}
