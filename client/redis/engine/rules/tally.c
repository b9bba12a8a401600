#include "client/redis/engine/rules/tally.h"

static const char UNCOUNTED[] =
    " subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe monitor ";

/* A plain line has no name here, so it may be any command. */
void tally_take_commands(struct tally *self, struct span bytes)
{
    while (scanner_take(&self->commands, &bytes)) {
        const char *name = self->commands.name;
        self->asked++;
        self->is_uncounted |= name[0] == '\0' || scanner_is_among(name, UNCOUNTED);
        if (!scanner_only_reads(name))
            self->needed = self->is_uncounted ? UINT64_MAX : self->asked;
    }
}

/* A push (>) answers no command. */
size_t tally_take_replies(struct tally *self, struct span bytes)
{
    struct span rest = bytes;
    size_t size = 0;
    self->replies.has_replies = true;
    while (rest.size > 0) {
        const bool is_needed = self->answered < self->needed;
        self->answered += scanner_take(&self->replies, &rest) && self->replies.sign != '>';
        if (is_needed)
            size = bytes.size - rest.size;
    }
    return size;
}
