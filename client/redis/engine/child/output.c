#include "client/redis/engine/child/output.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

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
    memset(self->saying, 0, sizeof self->saying);
    return false;
}
