/* Commands that need no key: what clients say before they come to the point, and MULTI. */
#include "client/redis/commands/database.h"
#include "client/redis/commands/talk_inside.h"

#include <inttypes.h>
#include <stdio.h>

#define BAD_NAME "ERR Client names cannot contain spaces, newlines or special characters."

/* --- subcommands ------------------------------------------------------------------------------ */

static void refuse_subcommand(const struct run *run)
{
    char name[COMMAND_NAME_BYTES];
    struct span word = run_word(run, 1);
    bool is_of_redis = session_lacks(run->session, run_word(run, 0), word);
    resp_write_error(run->answer, "%s unknown subcommand '%.*s'. Try %s HELP.",
                     is_of_redis ? "UNSUPPORTED" : "ERR", RESP_SHOWN(word, 128),
                     command_upper(run->said->command, name));
}

static void write_help_line(const struct resp_answer *answer, const char *begin, const char *end)
{
    char line[160];
    snprintf(line, sizeof line, "%s%s", begin, end);
    resp_write_simple(answer, line);
}

static void write_help(const struct run *run, const struct branch *branches, size_t count)
{
    const struct resp_answer *answer = run->answer;
    char name[COMMAND_NAME_BYTES];
    resp_write_array(answer, 2 * count + 3);
    write_help_line(answer, command_upper(run->said->command, name),
                    " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
    for (size_t i = 0; i < count; i++) {
        command_upper(&(struct command){.name = branches[i].name}, name);
        write_help_line(answer, name, branches[i].arguments);
        write_help_line(answer, "    ", branches[i].help);
    }
    resp_write_simple(answer, "HELP");
    resp_write_simple(answer, "    Prints this help.");
}

static const struct branch *find_branch(const struct branch *branches, size_t count,
                                        struct span name)
{
    static const struct branch help = {.name = "help", .arity = 2};
    for (size_t i = 0; i < count; i++)
        if (command_word_is(name, branches[i].name))
            return &branches[i];
    return command_word_is(name, help.name) ? &help : NULL;
}

void talk_branch(const struct run *run, const struct branch *branches, size_t count)
{
    const struct branch *branch = find_branch(branches, count, run_word(run, 1));
    if (branch == NULL)
        refuse_subcommand(run);
    else if (!command_takes(&(struct command){.arity = branch->arity}, run->said->count))
        resp_write_error(run->answer, "ERR wrong number of arguments for '%s|%s' command",
                         run->said->command->name, branch->name);
    else if (branch->talk == NULL)
        write_help(run, branches, count);
    else
        branch->talk(run);
}

/* --- who is there ----------------------------------------------------------------------------- */

/* A script has no session. */
static void talk_ping(const struct run *run)
{
    if (run->said->count > 2) {
        resp_write_error(run->answer, "ERR wrong number of arguments for 'ping' command");
    } else if (run->session != NULL && session_only_listens(run->session)) {
        resp_write_array(run->answer, 2);
        resp_write_text(run->answer, "pong");
        resp_write_string(run->answer, run->said->count == 2 ? run_word(run, 1) : span_text(""));
    } else if (run->said->count == 2) {
        resp_write_string(run->answer, run_word(run, 1));
    } else {
        resp_write_simple(run->answer, "PONG");
    }
}

static void talk_echo(const struct run *run)
{
    resp_write_string(run->answer, run_word(run, 1));
}

static void talk_quit(const struct run *run)
{
    run->session->ends = true;
    run_answer_ok(run);
}

/* These choose which replica of a Redis Cluster answers. Here each read is current anyway. */
static void talk_replica_reads(const struct run *run)
{
    run_answer_ok(run);
}

static void talk_reset(const struct run *run)
{
    session_reset(run->session);
    resp_write_simple(&(struct resp_answer){.out = run->answer->out}, "RESET");
}

static void talk_select(const struct run *run)
{
    const char *problem = database_read(run_word(run, 1), &run->session->chosen.database);
    if (problem != NULL)
        resp_write_error(run->answer, "%s", problem);
    else
        run_answer_ok(run);
}

static void talk_auth(const struct run *run)
{
    struct span name = run->said->count == 3 ? run_word(run, 1) : span_text("default");
    if (run->said->count > 3)
        resp_write_error(run->answer, SYNTAX_ERROR);
    else if (run->said->count == 2 && run->session->host->password == NULL)
        resp_write_error(
            run->answer,
            "ERR AUTH <password> called without any password configured for the default user. "
            "Are you sure your configuration is correct?");
    else if (session_unlock(run->session, name, run_word(run, run->said->count - 1)))
        run_answer_ok(run);
    else
        resp_write_error(run->answer,
                         "WRONGPASS invalid username-password pair or user is disabled.");
}

/* --- CLIENT and HELLO ------------------------------------------------------------------------- */

static bool take_name(struct session *session, struct span name)
{
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] < '!' || name.data[i] > '~')
            return false;
    if (name.size >= SESSION_NAME_BYTES)
        return false;
    snprintf(session->chosen.name, sizeof session->chosen.name, "%.*s", (int)name.size,
             (const char *)name.data);
    return true;
}

static void say_id(const struct run *run)
{
    resp_write_number(run->answer, (int64_t)run->session->number);
}

static void say_name(const struct run *run)
{
    if (run->session->chosen.name[0] == '\0')
        resp_write_none(run->answer);
    else
        resp_write_text(run->answer, run->session->chosen.name);
}

static void set_name(const struct run *run)
{
    if (take_name(run->session, run_word(run, 2)))
        run_answer_ok(run);
    else
        resp_write_error(run->answer, BAD_NAME);
}

static bool subscribes(const struct session *session)
{
    return subscriber_count(&session->subscriber) > 0;
}

/* What `self` sees of a client. */
static void describe(const struct session *self, const struct session *other,
                     struct wire_writer *text)
{
    char line[SESSION_NAME_BYTES + 2 * SESSION_ADDRESS_BYTES + 512];
    const struct session_memory *memory = &other->memory;
    char flags[8];
    snprintf(flags, sizeof flags, "%s%s%s%s", subscribes(other) ? "P" : "",
             other->in_multi ? "x" : "", other->tracker.mode != TRACKING_OFF ? "t" : "",
             other->tracker.mode == TRACKING_BCAST ? "B" : "");
    int size = snprintf(
        line, sizeof line,
        "id=%" PRIu64 " addr=%s laddr=%s name=%s age=%" PRId64 " idle=%" PRId64
        " flags=%s db=%u sub=%zu psub=%zu ssub=0 multi=%d qbuf=%zu qbuf-free=%zu argv-mem=0 "
        "multi-mem=%zu obl=0 oll=0 omem=%zu tot-mem=%zu cmd=%s user=default redir=%" PRId64
        " resp=%d\n",
        other->number, other->address, other->own_address, other->chosen.name,
        (self->now - other->began) / WIRE_SECOND, (self->now - other->now) / WIRE_SECOND,
        flags[0] == '\0' ? "N" : flags, other->chosen.database, other->subscriber.channels.count,
        other->subscriber.patterns.count, other->in_multi ? (int)other->kept_count : -1, memory->in,
        memory->room, other->kept_bytes, memory->out, memory->all,
        other->last == NULL ? "NULL" : other->last->name, talk_redirect_of(other),
        other->chosen.is_3 ? 3 : 2);
    wire_write_raw(text, span_of(line, (size_t)size));
}

static void say_client(const struct run *run)
{
    struct wire_writer text = {0};
    describe(run->session, run->session, &text);
    resp_write_string(run->answer, wire_writer_span(&text));
    wire_writer_free(&text);
}

/* Checks the options of CLIENT LIST. False: an error was written. */
static bool take_list_options(const struct statement *said, const struct resp_answer *answer)
{
    static const char *const others[] = {"master", "replica", "slave", "pubsub"};
    int64_t number;
    bool has_ids = said->count > 3 && command_word_is(said->words[2], "ID");
    if (said->count == 2)
        return true;
    if (!has_ids && (said->count != 4 || !command_word_is(said->words[2], "TYPE"))) {
        resp_write_error(answer, SYNTAX_ERROR);
        return false;
    }
    for (size_t i = 3; has_ids && i < said->count; i++)
        if (!wire_number_parse(said->words[i], &number) || number <= 0) {
            resp_write_error(answer, "ERR Invalid client ID");
            return false;
        }
    struct span type = said->words[3];
    if (has_ids || command_word_is(type, "normal"))
        return true;
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (command_word_is(type, others[i]))
            return true;
    resp_write_error(answer, "ERR Unknown client type '%.*s'", RESP_SHOWN(type, 128));
    return false;
}

static bool is_listed(const struct session *session, const struct statement *said)
{
    int64_t number;
    for (size_t i = 3; i < said->count; i++)
        if (wire_number_parse(said->words[i], &number) && (uint64_t)number == session->number)
            return true;
    return said->count == 2 ||
           command_word_is(said->words[3], subscribes(session) ? "pubsub" : "normal");
}

static void list_clients(const struct run *run)
{
    struct wire_writer text = {0};
    const struct session *other;
    if (!take_list_options(run->said, run->answer))
        return;
    TAILQ_FOREACH(other, run->session->host->sessions, link)
    if (is_listed(other, run->said))
        describe(run->session, other, &text);
    resp_write_string(run->answer, wire_writer_span(&text));
    wire_writer_free(&text);
}

static void talk_client(const struct run *run)
{
    static const struct branch all[] = {
        {"id", 2, "", "Returns the number of this connection.", say_id},
        {"getname", 2, "", "Returns the name of this connection.", say_name},
        {"setname", 3, " <name>", "Gives this connection a name.", set_name},
        {"setinfo", 4, " <option> <value>", "Takes what the client's library says of itself.",
         run_answer_ok},
        {"info", 2, "", "Returns what is known of this connection.", say_client},
        {"list", -2, " [TYPE <type>|ID <id> [<id> ...]]", "Returns what is known of connections.",
         list_clients},
        {"tracking", -3,
         " (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> ...] [OPTIN] [OPTOUT] [NOLOOP]",
         "Tells this connection when keys in its cache change.", talk_tracking},
        {"caching", 3, " (YES|NO)", "Says whether to track the keys of the next command.",
         talk_caching},
        {"getredir", 2, "", "Returns the connection that gets the invalidations.", talk_getredir},
        {"trackinginfo", 2, "", "Returns how this connection tracks keys.", talk_trackinginfo},
    };
    talk_branch(run, all, sizeof all / sizeof all[0]);
}

static void write_hello(const struct session *session, const struct resp_answer *answer)
{
    resp_write_map(answer, 7);
    resp_write_text(answer, "server");
    resp_write_text(answer, "redis");
    resp_write_text(answer, "version");
    resp_write_text(answer, SESSION_VERSION);
    resp_write_text(answer, "proto");
    resp_write_number(answer, session->chosen.is_3 ? 3 : 2);
    resp_write_text(answer, "id");
    resp_write_number(answer, (int64_t)session->number);
    resp_write_text(answer, "mode");
    resp_write_text(answer, "standalone");
    resp_write_text(answer, "role");
    resp_write_text(answer, "master");
    resp_write_text(answer, "modules");
    resp_write_array(answer, 0);
}

/* The words behind the version. False: an error was written. */
static bool take_hello_options(struct session *session, const struct statement *said,
                               struct span *name, const struct resp_answer *answer)
{
    for (size_t i = 2; i < said->count; i++) {
        struct span word = said->words[i];
        if (command_word_is(word, "AUTH") && i + 2 < said->count) {
            if (!session_unlock(session, said->words[i + 1], said->words[i + 2])) {
                resp_write_error(answer,
                                 "WRONGPASS invalid username-password pair or user is disabled.");
                return false;
            }
            i += 2;
        } else if (command_word_is(word, "SETNAME") && i + 1 < said->count) {
            *name = said->words[++i];
        } else {
            resp_write_error(answer, "ERR Syntax error in HELLO option '%.*s'",
                             RESP_SHOWN(word, 128));
            return false;
        }
    }
    return true;
}

static void talk_hello(const struct run *run)
{
    struct session *session = run->session;
    int64_t version = session->chosen.is_3 ? 3 : 2;
    struct span name = {0};
    if (run->said->count > 1 && !command_take_number(run_word(run, 1), &version)) {
        resp_write_error(run->answer, "ERR Protocol version is not an integer or out of range");
    } else if (version != 2 && version != 3) {
        resp_write_error(run->answer, "NOPROTO unsupported protocol version");
    } else if (!take_hello_options(session, run->said, &name, run->answer)) {
        return;
    } else if (!session->chosen.is_known) {
        resp_write_error(
            run->answer,
            "NOAUTH HELLO must be called with the client already authenticated, otherwise the "
            "HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and "
            "select the RESP protocol version at the same time");
    } else if (name.data != NULL && !take_name(session, name)) {
        resp_write_error(run->answer, BAD_NAME);
    } else {
        session->chosen.is_3 = version == 3;
        write_hello(session,
                    &(struct resp_answer){.out = run->answer->out, .is_3 = session->chosen.is_3});
    }
}

/* --- MULTI ------------------------------------------------------------------------------------ */

static void talk_multi(const struct run *run)
{
    struct session *session = run->session;
    if (session->in_multi) {
        resp_write_error(run->answer, "ERR MULTI calls can not be nested");
        return;
    }
    session->in_multi = true;
    session->kept_database = session->chosen.database;
    run_answer_ok(run);
}

static void talk_discard(const struct run *run)
{
    if (!run->session->in_multi) {
        resp_write_error(run->answer, "ERR DISCARD without MULTI");
        return;
    }
    session_forget(run->session);
    run_answer_ok(run);
}

static void talk_unwatch(const struct run *run)
{
    session_forget(run->session);
    run_answer_ok(run);
}

/* --- the table -------------------------------------------------------------------------------- */

static const struct command ALL[] = {
    {"ping", "connection", "Answers PONG, or what it is given.", -1, .flags = COMMAND_SUBSCRIBED,
     .talk = talk_ping},
    {"echo", "connection", "Answers what it is given.", 2, .talk = talk_echo},
    {"hello", "connection", "Chooses the version of the protocol.", -1, .flags = COMMAND_STRANGER,
     .talk = talk_hello},
    {"auth", "connection", "Says the password.", -2, .flags = COMMAND_STRANGER, .talk = talk_auth},
    {"select", "connection", "Chooses database 0 to 15 for the commands that follow.", 2,
     .talk = talk_select},
    {"client", "connection", "Returns what is known of connections, and names them.", -2,
     .talk = talk_client},
    {"readonly", "cluster", "Changes nothing.", 1, .talk = talk_replica_reads},
    {"readwrite", "cluster", "Changes nothing.", 1, .talk = talk_replica_reads},
    {"time", "server", "Returns the time of day: seconds and microseconds.", 1, .talk = talk_time},
    {"info", "server", "Returns figures of this process.", -1, .talk = talk_info},
    {"config", "server", "Returns settings, and changes some.", -2, .talk = talk_config},
    {"command", "server", "Returns what commands there are.", -1, .talk = talk_command},
    {"quit", "connection", "Ends the connection.", -1,
     .flags = COMMAND_STRANGER | COMMAND_NOW | COMMAND_SUBSCRIBED, .talk = talk_quit},
    {"reset", "connection", "Makes the connection as it was when it began.", 1,
     .flags = COMMAND_STRANGER | COMMAND_NOW | COMMAND_ALONE | COMMAND_SUBSCRIBED,
     .talk = talk_reset},
    {"scan", "generic", "Returns some keys, and a number to go on with.", -2,
     .flags = COMMAND_ALONE | COMMAND_WALKS | COMMAND_CURSOR},
    {"keys", "generic", "Returns all keys that fit a pattern.", 2,
     .flags = COMMAND_ALONE | COMMAND_WALKS},
    {"randomkey", "generic", "Returns any key.", 1, .flags = COMMAND_ALONE | COMMAND_WALKS},
    {"flushdb", "server", "Removes all keys of the database, one after the other.", -1,
     .flags = COMMAND_ALONE | COMMAND_WALKS | COMMAND_WRITES},
    {"flushall", "server", "Removes the keys of all databases, as FLUSHDB does.", -1,
     .flags = COMMAND_ALONE | COMMAND_WALKS | COMMAND_WRITES},
    {"dbsize", "server", "Returns how many keys there are.", 1,
     .flags = COMMAND_ALONE | COMMAND_WALKS},
    {"multi", "transactions", "Keeps the following commands for EXEC.", 1, .flags = COMMAND_NOW,
     .talk = talk_multi},
    {"exec", "transactions", "Does all commands since MULTI at once.", 1,
     .flags = COMMAND_NOW | COMMAND_ALONE},
    {"discard", "transactions", "Forgets the commands since MULTI.", 1,
     .flags = COMMAND_NOW | COMMAND_ALONE, .talk = talk_discard},
    {"unwatch", "transactions", "Forgets what WATCH saw.", 1, .flags = COMMAND_ALONE,
     .talk = talk_unwatch},
};
const struct command_table COMMANDS_OF_TALK = {.all = ALL, .count = sizeof ALL / sizeof ALL[0]};
