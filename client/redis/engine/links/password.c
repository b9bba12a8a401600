#include "client/redis/engine/links/password.h"

#include "client/redis/commands/command.h"
#include "client/redis/commands/session.h"

#define WRONG "WRONGPASS invalid username-password pair or user is disabled."

static bool is_named(const struct resp_reader *reader, size_t index, const char *name)
{
    return command_word_is(resp_word(reader, index), name);
}

/* `index` is that of the password. The user's name stands before it, unless the command does. */
static bool is_right(const char *password, const struct resp_reader *reader, size_t index)
{
    struct host host = {.password = password};
    struct session session = {.host = &host};
    return session_unlock(&session,
                          index == 1 ? span_text("default") : resp_word(reader, index - 1),
                          resp_word(reader, index));
}

/* HELLO version [AUTH user password] [SETNAME name]. Returns the index of AUTH, or 0. */
static size_t find_auth(const struct resp_reader *reader)
{
    for (size_t i = 2; i + 2 < reader->count; i += 2)
        if (is_named(reader, i, "AUTH"))
            return i;
    return 0;
}

static void write_hello(const struct resp_reader *reader, size_t auth, struct wire_writer *commands)
{
    const struct resp_answer command = {.out = commands};
    resp_write_array(&command, reader->count - 3);
    for (size_t i = 0; i < reader->count; i++)
        if (i < auth || i > auth + 2)
            resp_write_string(&command, resp_word(reader, i));
}

static enum password_verdict take_command(const char *password, const struct resp_reader *reader,
                                          const struct resp_answer *answer,
                                          struct wire_writer *commands)
{
    const bool is_auth = is_named(reader, 0, "AUTH") && (reader->count == 2 || reader->count == 3);
    const size_t auth = is_named(reader, 0, "HELLO") ? find_auth(reader) : 0;
    if (is_named(reader, 0, "QUIT")) {
        resp_write_simple(answer, "OK");
        return PASSWORD_QUIT;
    }
    if (is_auth && is_right(password, reader, reader->count - 1)) {
        resp_write_simple(answer, "OK");
        return PASSWORD_RIGHT;
    }
    if (auth != 0 && is_right(password, reader, auth + 2)) {
        write_hello(reader, auth, commands);
        return PASSWORD_RIGHT;
    }
    resp_write_error(answer, "%s",
                     is_auth || auth != 0 ? WRONG : "NOAUTH Authentication required.");
    return PASSWORD_MISSING;
}

enum password_verdict password_check(const char *password, struct resp_reader *reader,
                                     struct span *in, struct wire_writer *answers,
                                     struct wire_writer *commands)
{
    const struct resp_answer answer = {.out = answers};
    enum password_verdict verdict = PASSWORD_MISSING;
    enum resp_event event = RESP_NOTHING;
    reader->is_stranger = true;
    while (verdict == PASSWORD_MISSING && (event = resp_read(reader, in)) == RESP_COMMAND)
        verdict = take_command(password, reader, &answer, commands);
    if (event != RESP_BAD)
        return verdict;
    resp_write_error(&answer, "ERR Protocol error: %s", reader->problem);
    return PASSWORD_QUIT;
}
