#include "client/redis/engine/links/password.h"

#include <stdio.h>

#include "client/redis/commands/command.h"
#include "client/redis/commands/session.h"

#define WRONG "WRONGPASS invalid username-password pair or user is disabled."
#define NO_AUTH "NOAUTH Authentication required."
#define NO_HELLO                                                                                   \
    "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "      \
    "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "     \
    "RESP protocol version at the same time"

enum { LINE_BYTES = 320 };

void password_free(struct password *self)
{
    resp_reader_free(&self->reader);
    wire_writer_free(&self->commands);
}

static bool is_named(const struct password *self, size_t index, const char *name)
{
    return command_word_is(resp_word(&self->reader, index), name);
}

/* `line` is a whole answer: a sign, and a text without quotes. */
static void answer(struct password *self, struct wire_writer *answers, const char *line)
{
    const struct resp_answer own = {.out = answers}, command = {.out = &self->commands};
    char script[LINE_BYTES];
    if (!self->is_forwarded) {
        resp_write_line(&own, line[0], span_text(line + 1));
        return;
    }
    snprintf(script, sizeof script, "return {%s=[[%s]]}", line[0] == '+' ? "ok" : "err", line + 1);
    resp_write_array(&command, 3);
    resp_write_text(&command, "EVAL_RO");
    resp_write_text(&command, script);
    resp_write_text(&command, "0");
}

/* `index` is that of the password. The user's name stands before it, unless the command does. */
static bool is_right(const struct password *self, size_t index)
{
    struct host host = {.password = self->password};
    struct session session = {.host = &host};
    return session_unlock(&session,
                          index == 1 ? span_text("default") : resp_word(&self->reader, index - 1),
                          resp_word(&self->reader, index));
}

/* Forwards the command. The words from `begin` to `end` become a user and a password: the engine
 * accepts any password for "default". */
static void forward_accepted(struct password *self, size_t begin, size_t end)
{
    const struct resp_answer command = {.out = &self->commands};
    resp_write_array(&command, self->reader.count - (end - begin) + 2);
    for (size_t i = 0; i < self->reader.count; i++) {
        if (i == begin) {
            resp_write_text(&command, "default");
            resp_write_text(&command, "-");
        }
        if (i < begin || i >= end)
            resp_write_string(&command, resp_word(&self->reader, i));
    }
    self->is_forwarded = true;
}

static void take_auth(struct password *self, struct wire_writer *answers)
{
    const size_t count = self->reader.count;
    const bool is_accepted = is_right(self, count - 1);
    if (is_accepted && self->is_forwarded)
        forward_accepted(self, 1, count);
    else
        answer(self, answers, is_accepted ? "+OK" : "-" WRONG);
    self->is_known |= is_accepted;
}

/* HELLO [version [AUTH user password] [SETNAME name]]. Returns NULL, or the answer if that is
 * malformed. *auth becomes the index of the last AUTH. */
static const char *read_hello(const struct password *self, size_t *auth)
{
    const size_t count = self->reader.count;
    if (count > 1 && !is_named(self, 1, "2") && !is_named(self, 1, "3"))
        return "-NOPROTO unsupported protocol version";
    for (size_t i = 2; i < count; i += *auth == i ? 3 : 2) {
        if (is_named(self, i, "AUTH") && i + 2 < count)
            *auth = i;
        else if (!is_named(self, i, "SETNAME") || i + 1 == count)
            return "-ERR Syntax error in HELLO option";
    }
    return NULL;
}

/* Returns false if the command goes to the engine as it is. */
static bool take_hello(struct password *self, struct wire_writer *answers)
{
    size_t auth = 0;
    const char *fault = read_hello(self, &auth);
    if (fault != NULL || auth == 0) {
        if (!self->is_known)
            answer(self, answers, fault != NULL ? fault : "-" NO_HELLO);
        return !self->is_known;
    }
    const bool is_accepted = is_right(self, auth + 2);
    if (is_accepted)
        forward_accepted(self, auth + 1, auth + 3);
    else
        answer(self, answers, "-" WRONG);
    self->is_known |= is_accepted;
    return true;
}

static const char *answer_for_stranger(const struct password *self)
{
    if (is_named(self, 0, "AUTH"))
        return self->reader.count == 1 ? "-ERR wrong number of arguments for 'auth' command"
                                       : "-ERR syntax error";
    if (is_named(self, 0, "RESET"))
        return self->reader.count == 1 ? "+RESET"
                                       : "-ERR wrong number of arguments for 'reset' command";
    if (is_named(self, 0, "EXEC"))
        return "-EXECABORT Transaction discarded because of: " NO_AUTH;
    return is_named(self, 0, "QUIT") ? "+OK" : "-" NO_AUTH;
}

/* `bytes` are those of the command. Returns false if the connection has to close. */
static bool take_command(struct password *self, struct span bytes, struct wire_writer *answers)
{
    const size_t count = self->reader.count;
    const bool quits = is_named(self, 0, "QUIT");
    if (is_named(self, 0, "AUTH") && (count == 2 || count == 3)) {
        take_auth(self, answers);
    } else if (is_named(self, 0, "HELLO") && take_hello(self, answers)) {
        return true;
    } else if (self->is_known || (quits && self->is_forwarded)) {
        wire_write_raw(&self->commands, bytes);
        self->is_forwarded = true;
        self->is_known &= !is_named(self, 0, "RESET") || count > 1;
    } else {
        answer(self, answers, answer_for_stranger(self));
        return !quits;
    }
    return true;
}

/* Passes on a command that the reader does not take. Returns false if more of it is to come. */
static bool pass_on(struct password *self, struct span *in)
{
    const uint8_t *begin = in->data;
    const bool has_ended = scanner_take(&self->scanner, in);
    wire_write_raw(&self->commands, span_of(begin, (size_t)(in->data - begin)));
    self->is_forwarded = true;
    return has_ended;
}

/* The engine closes the connection after such bytes, behind the replies that it still owes. */
static bool refuse_bytes(struct password *self, struct span *in, struct wire_writer *answers)
{
    if (self->is_forwarded)
        wire_write_raw(&self->commands, span_text("*?\r\n"));
    else
        resp_write_error(&(struct resp_answer){.out = answers}, "ERR Protocol error: %s",
                         self->reader.problem);
    resp_reader_free(&self->reader);
    *in = span_of(in->data + in->size, 0);
    return self->is_forwarded;
}

bool password_check(struct password *self, struct span *in, struct wire_writer *answers)
{
    while (in->size > 0) {
        const uint8_t *begin = in->data;
        if (self->scanner.values_left > 0) {
            pass_on(self, in);
            continue;
        }
        self->reader.is_stranger = true;
        const enum resp_event event = resp_read(&self->reader, in);
        if (event == RESP_NOTHING)
            break;
        if (event == RESP_BAD && !self->is_known)
            return refuse_bytes(self, in, answers);
        if (event == RESP_BAD) {
            resp_reader_free(&self->reader);
            pass_on(self, in);
        } else if (!take_command(self, span_of(begin, (size_t)(in->data - begin)), answers)) {
            return false;
        }
    }
    return true;
}
