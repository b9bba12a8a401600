#include "client/redis/engine/child/output.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define CUT_SHORT "the data are cut short"
#define DAMAGED "the data are damaged"
#define DAMAGED_OR_NEW DAMAGED ", or need a later Redis or a module"

/* Redis names the cause first, and then prints advice or a report. */
static const struct {
    const char *words; /* in a line of Redis */
    const char *cause; /* for the user */
} CAUSES[] = {
    {"Short read or OOM", CUT_SHORT " or damaged"},
    {"Unexpected end of file", CUT_SHORT},
    {"Wrong RDB checksum", DAMAGED},
    {"crashed by signal", DAMAGED},
    {"Out Of Memory", DAMAGED ", or too large for this host"},
    {"RDB format version", "the data need a later Redis"},
    {"module data", "the data need a module"},
    {" databases", "the data have more databases than an engine"},
    {"Bad file format", DAMAGED ", or of another program"},
    {"in RDB reading", DAMAGED_OR_NEW},
    {"Unknown command", DAMAGED_OR_NEW},
    {"unknown command", DAMAGED_OR_NEW}, /* Valkey 9 */
    {"AOF-loading-client", "a command fails; to pass over it, let a Redis load and SAVE the data"},
};

static void note_cause(struct output *self)
{
    const char *advice = strstr(self->said, ": make a backup");
    advice = advice != NULL ? advice : strstr(self->said, ". ");
    const int size = advice == NULL ? OUTPUT_LINE_BYTES : (int)(advice - self->said);
    for (size_t i = 0; self->cause[0] == '\0' && i < sizeof CAUSES / sizeof CAUSES[0]; i++)
        if (strstr(self->said, CAUSES[i].words) != NULL)
            snprintf(self->cause, sizeof self->cause, "%s; Redis says: %.*s", CAUSES[i].cause, size,
                     self->said);
}

/* Returns true if the byte completes Redis' reason for closing a client. That ends a line which is
 * too long to keep. */
static bool ends_closing(struct output *self, char byte)
{
    static const char reason[] = "buffer limits";
    self->matched = byte == reason[self->matched] ? self->matched + 1 : byte == reason[0];
    if (self->matched < strlen(reason))
        return false;
    self->matched = 0;
    return true;
}

/* Redis begins a line with its process, the time, and " # ". */
bool output_take_byte(struct output *self, char byte)
{
    size_t size = strlen(self->saying);
    bool has_closed = ends_closing(self, byte);
    if (byte != '\n') {
        if (size + 1 < sizeof self->saying && byte >= ' ' && byte <= '~')
            self->saying[size] = byte;
        return has_closed;
    }
    const char *text = strstr(self->saying, " # ");
    self->lacks_room |= strstr(self->saying, strerror(ENOSPC)) != NULL ||
                        strstr(self->saying, "Short write while writing to the AOF") != NULL;
    if (size > 0)
        snprintf(self->said, sizeof self->said, "%s", text == NULL ? self->saying : text + 3);
    note_cause(self);
    memset(self->saying, 0, sizeof self->saying);
    return false;
}
