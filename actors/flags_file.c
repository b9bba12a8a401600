#include "actors/flags_file.h"

#include <errno.h>

#include "actors/os/small_file.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

#define NAME "flags"

static struct wire_writer stored; /* the program's settings point into it */

struct span flags_file_read(const struct wire_program *program, const char *directory)
{
    if (directory == NULL || strcmp(directory, "none") == 0)
        return span_of(NULL, 0);
    enum wire_error error = small_file_read(directory, NAME, &stored);
    if (error != WIRE_OK && error != WIRE_NOT_FOUND) {
        const char *problem = small_file_problem(error);
        wire_say_as(program->name, NULL);
        wire_say_die(WIRE_EXIT_STORAGE,
                     "backer_path '%s': the file 'flags' cannot be read (%s); start the node "
                     "once with all its flags",
                     directory, problem);
    }
    return wire_writer_span(&stored);
}

static void say_flags(struct span flags)
{
    struct wire_writer line = {0};
    const char *name, *value;
    while (wire_flags_next(&flags, &name, &value))
        wire_write_format(&line, " --%s%s%s", name, value[0] == '\0' ? "" : " ", value);
    wire_say("starting with the flags of its directory:%.*s", (int)line.size,
             (const char *)line.data);
    wire_writer_free(&line);
}

void flags_file_write(const struct wire_program *program, const char *directory)
{
    struct wire_writer flags = {0};
    wire_flags_write(program, &flags);
    int code = small_file_write(directory, NAME, wire_writer_span(&flags));
    if (code == ENOSPC || code == EDQUOT) /* a full node must start, so that deletes can free it */
        wire_warn("backer_path '%s': the file 'flags' cannot be written: %s; give all flags at the "
                  "next start, too",
                  directory, strerror(code));
    else if (code != 0)
        wire_say_die(WIRE_EXIT_STORAGE, "backer_path '%s': the file 'flags' cannot be written: %s",
                     directory, strerror(code));
    if (stored.size > 0)
        say_flags(wire_writer_span(&flags));
    wire_writer_free(&flags);
}
