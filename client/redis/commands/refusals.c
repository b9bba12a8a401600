#include "client/redis/commands/refusals.h"

#include <stdio.h>

#include "client/redis/commands/command.h"

#define USE_ENGINE "; with --engine a real Redis serves it"
#define USE_FLAGS "; --password_file and --notify_keyspace_events set a password and notifications"

enum { ERROR_BYTES = 200, LINE_BYTES = 400 };

/* The errors that Redis would not give. The first row that fits counts. */
static const struct {
    const char *begin;  /* of the error */
    const char *remedy; /* for the end of the line; NULL: another line tells of it */
} KINDS[] = {
    {"-UNSUPPORTED unknown ", NULL},
    {"-UNSUPPORTED Unknown ", NULL},
    {"-UNSUPPORTED ", USE_ENGINE},
    {"-LIMIT ", "; --engine has other limits"},
    {"-NOPERM cannot watch ", NULL},
    {"-NOPERM ", ""}, /* it names the flag itself */
    {"-CROSSSLOT ", "; upgrade the servers, and finish that upgrade"},
    {"-ERR CONFIG SET failed ", USE_FLAGS},
    {"-ERR Unknown option or number of arguments for CONFIG SET ", ""},
    {"-ERR madkv-redis has no ", USE_ENGINE},
};

void refusals_end(struct refusals *self)
{
    lacks_free(&self->missing);
    lacks_free(&self->refused);
}

/* Returns true if the name is new, and the set has room for it. */
static bool is_first(struct lacks **set, const char *name)
{
    if (*set == NULL)
        *set = lacks_new();
    return lacks_add(*set, name);
}

static void say(const struct refusals *self, const struct lacks *set, char *line)
{
    for (char *at = line; *at != '\0'; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
    self->say(self->argument, line);
    if (lacks_count(set) == LACKS_MAX)
        self->say(self->argument, set == self->missing
                                      ? "the log names no further missing commands"
                                      : "the log names no further refused commands");
}

/* A script cannot call the commands on all keys here. */
static bool engine_helps(const char *name)
{
    const struct command *command = command_find(span_text(name));
    if (command != NULL)
        return (command->flags & (COMMAND_WALKS | COMMAND_CURSOR)) != 0;
    return lacks_is_of_redis(name) && !lacks_is_banned(name);
}

void refusals_tell_missing(struct refusals *self, const char *name, bool in_script)
{
    char line[LINE_BYTES];
    if (!is_first(&self->missing, name))
        return;
    snprintf(line, sizeof line,
             in_script ? "scripts call %s, which they cannot use here%s"
                       : "clients call %s, which is missing here%s",
             name, engine_helps(name) ? USE_ENGINE : "");
    say(self, self->missing, line);
}

static void tell_error(struct refusals *self, const char *command, size_t kind, struct span answer)
{
    char name[LACKS_NAME_BYTES], key[LACKS_NAME_BYTES], line[LINE_BYTES];
    snprintf(key, sizeof key, "%s %zu", command, kind);
    if (!is_first(&self->refused, key) || !lacks_name(span_text(command), span_text(""), name))
        return;
    const struct span error = span_of(answer.data + 1, answer.size - strlen("-\r\n"));
    snprintf(line, sizeof line, "refused %s (%.*s)%s", name, RESP_SHOWN(error, ERROR_BYTES),
             KINDS[kind].remedy);
    say(self, self->refused, line);
}

void refusals_tell_answer(struct refusals *self, const char *command, struct span answer)
{
    if (answer.size == 0 || answer.data[0] != '-')
        return;
    for (size_t kind = 0; kind < sizeof KINDS / sizeof KINDS[0]; kind++) {
        size_t size = strlen(KINDS[kind].begin);
        if (answer.size < size || memcmp(answer.data, KINDS[kind].begin, size) != 0)
            continue;
        if (KINDS[kind].remedy != NULL)
            tell_error(self, command, kind, answer);
        return;
    }
}
