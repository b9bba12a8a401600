/* The library `redis` of scripts. */
#include <stdio.h>
#include <string.h>

#include "client/redis/commands/database.h"
#include "client/redis/script/script_inside.h"
#include "client/redis/commands/script_texts.h"
#include "client/redis/commands/session.h"
#include "client/redis/commands/execution_script.h"

#define BAD_ARGUMENTS "ERR wrong number or type of arguments"

/* --- commands --------------------------------------------------------------------------------- */

/* The arguments as words; numbers have all their digits. Their memory is Lua's, and stays until the
 * function returns. NULL: one is neither text nor number. */
static struct span *take_words(lua_State *lua, int count)
{
    enum { NUMBER_BYTES = 32 };
    struct span *words = lua_newuserdata(lua, (size_t)count * sizeof *words);
    for (int i = 0; i < count; i++) {
        char text[NUMBER_BYTES];
        size_t size;
        int type = lua_type(lua, i + 1);
        if (type != LUA_TNUMBER && type != LUA_TSTRING)
            return NULL;
        if (type == LUA_TNUMBER) {
            snprintf(text, sizeof text, "%.17g", lua_tonumber(lua, i + 1));
            lua_pushstring(lua, text);
            lua_replace(lua, i + 1);
        }
        const char *bytes = lua_tolstring(lua, i + 1, &size);
        words[i] = span_of(bytes, size);
    }
    return words;
}

/* Without keys there are few that mean anything inside a script. */
static bool is_allowed(const struct command *command)
{
    static const char *const plain[] = {"ping", "echo", "time"};
    for (size_t i = 0; i < sizeof plain / sizeof plain[0]; i++)
        if (strcmp(command->name, plain[i]) == 0)
            return true;
    return command->run != NULL &&
           (command->flags & (COMMAND_SCRIPT | COMMAND_ALONE | COMMAND_NO_MULTI)) == 0;
}

/* Returns true if scripts in Redis can call it, and these cannot. */
static bool is_missing(const struct statement *said, char name[LACKS_NAME_BYTES])
{
    static const char *const plain[] = {"select", "info", "command", "pubsub"};
    const struct command *command = said->command;
    if (!lacks_name(said->words[0], span_text(""), name))
        return false;
    if (command == NULL)
        return lacks_is_of_redis(name);
    for (size_t i = 0; i < sizeof plain / sizeof plain[0]; i++)
        if (strcmp(command->name, plain[i]) == 0)
            return true;
    return (command->flags & (COMMAND_WALKS | COMMAND_CURSOR)) != 0;
}

/* Logs a command that scripts cannot use. Ends the script if it would have worked in Redis. */
static void meet_unusable(lua_State *lua, const struct statement *said)
{
    char name[LACKS_NAME_BYTES];
    execution_lack_command(script_of(lua)->run->execution, said->words[0]);
    if (is_missing(said, name))
        script_end(lua, lua_pushfstring(lua,
                                        "UNSUPPORTED Unknown Redis command called from script: "
                                        "Redis has %s, but scripts of madkv-redis do not",
                                        name));
}

/* NULL, or why that command cannot be. */
static const char *find_problem(const struct script *self, const struct statement *said)
{
    if (said->command == NULL)
        return "ERR Unknown Redis command called from script";
    if (!command_takes(said->command, said->count))
        return "ERR Wrong number of args calling Redis command from script";
    if (!is_allowed(said->command))
        return "ERR This Redis command is not allowed from script";
    if (self->only_reads && (said->command->flags & COMMAND_WRITES) != 0)
        return "ERR Write commands are not allowed from read-only scripts.";
    return NULL;
}

/* Copies the words to where a key has room for the mark of its database. Pairs point to new values
 * until all is over, when those of Lua are long gone. */
static void move_words(lua_State *lua, const struct statement *said)
{
    size_t bytes = 0;
    for (size_t i = 0; i < said->count; i++)
        bytes += DATABASE_MARK_BYTES + said->words[i].size;
    if (bytes > (size_t)RESP_COMMAND_BYTES_MAX)
        script_end(lua, "LIMIT a command has at most 16 MiB");
    uint8_t *at = (said->command->flags & COMMAND_WRITES) != 0
                      ? run_bytes(script_of(lua)->run, bytes)
                      : lua_newuserdata(lua, bytes);
    for (size_t i = 0; i < said->count; i++) {
        struct span *word = &said->words[i];
        at += DATABASE_MARK_BYTES;
        if (word->size > 0)
            memcpy(at, word->data, word->size);
        word->data = at;
        at += word->size;
    }
}

/* False: the script has to come again with keys that nobody named. */
static bool find_pairs(struct execution *execution, const struct statement *said)
{
    bool has_all = true;
    for (size_t i = 0; i < statement_key_count(said); i++) {
        struct span key = statement_stored_key(said, i);
        said->pairs[i] = execution_find_key(execution, key);
        if (said->pairs[i] == EXECUTION_NO_PAIR)
            execution_want_key(execution, key);
        has_all &= said->pairs[i] != EXECUTION_NO_PAIR;
    }
    return has_all;
}

/* Ends the script if the command meets a limit: Redis would have gone on. */
static void run_command(lua_State *lua, const struct statement *said)
{
    static const char limit[] = "-LIMIT ";
    struct script *self = script_of(lua);
    struct resp_budget budget = {.left = SCRIPT_BYTES_MAX};
    const struct resp_answer answer = {.out = &self->answer, .is_3 = self->is_3, .budget = &budget};
    const struct run run = {.execution = self->run->execution, .said = said, .answer = &answer};
    char error[SCRIPT_END_BYTES];
    wire_writer_clear(&self->answer);
    if (strcmp(said->command->name, "time") == 0) /* it stands still during a script */
        resp_write_time(&answer, run.execution->unix_ms * 1000);
    else if (said->command->run != NULL)
        said->command->run(&run);
    else
        said->command->talk(&run);
    if (budget.is_spent || run.execution->budget.is_spent)
        script_end(lua, "LIMIT an answer has at most 64 MiB");
    if (self->answer.size > strlen(limit) && memcmp(self->answer.data, limit, strlen(limit)) == 0) {
        snprintf(error, sizeof error, "%.*s", (int)self->answer.size - 3,
                 (const char *)self->answer.data + 1);
        script_end(lua, error);
    }
}

/* Leaves the answer on the stack. True: it is an error. */
static bool call_command(lua_State *lua)
{
    struct script *self = script_of(lua);
    int count = lua_gettop(lua);
    const char *problem = NULL;
    struct statement said = {.count = (size_t)count};
    if (count == 0)
        problem = "ERR Please specify at least one argument for this redis lib call";
    else if ((said.words = take_words(lua, count)) == NULL)
        problem = "ERR Lua redis lib command arguments must be strings or integers";
    else
        said.command = command_find(said.words[0]);
    if (problem == NULL && (said.command == NULL || !is_allowed(said.command)))
        meet_unusable(lua, &said);
    if (problem == NULL)
        problem = find_problem(self, &said);
    if (problem != NULL) {
        script_push_error(lua, problem, strlen(problem));
        return true;
    }
    said.pairs = lua_newuserdata(lua, said.count * sizeof *said.pairs);
    move_words(lua, &said);
    statement_enter(&said, self->run->said->database);
    const char *fault = statement_fault(&said);
    if (fault != NULL)
        script_end(lua, lua_pushfstring(lua, "LIMIT %s", fault));
    if (!find_pairs(self->run->execution, &said))
        script_end(lua, "TRYAGAIN the script uses keys that it does not name");
    run_command(lua, &said);
    return script_push_answer(lua, wire_writer_span(&self->answer));
}

static int redis_call(lua_State *lua)
{
    return call_command(lua) ? lua_error(lua) : 1;
}

static int redis_pcall(lua_State *lua)
{
    call_command(lua);
    return 1;
}

/* --- answers and others ----------------------------------------------------------------------- */

static int status_reply(lua_State *lua)
{
    if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
        script_push_error(lua, BAD_ARGUMENTS, strlen(BAD_ARGUMENTS));
        return 1;
    }
    lua_createtable(lua, 0, 1);
    lua_insert(lua, 1);
    lua_setfield(lua, 1, "ok");
    return 1;
}

/* A single word is no code. */
static int error_reply(lua_State *lua)
{
    if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
        script_push_error(lua, BAD_ARGUMENTS, strlen(BAD_ARGUMENTS));
        return 1;
    }
    const char *text = lua_tostring(lua, 1);
    text += text[0] == '-';
    text = lua_pushfstring(lua, "%s%s", strchr(text, ' ') == NULL ? "ERR " : "", text);
    script_push_error(lua, text, strlen(text));
    return 1;
}

static int sha1hex(lua_State *lua)
{
    char sha[SCRIPT_SHA_BYTES];
    size_t size;
    if (lua_gettop(lua) != 1)
        return script_raise(lua, "ERR wrong number of arguments");
    const char *text = lua_tolstring(lua, 1, &size);
    script_sha(span_of(text, text == NULL ? 0 : size), sha);
    lua_pushstring(lua, sha);
    return 1;
}

/* Nobody reads what scripts say. */
static int log_line(lua_State *lua)
{
    if (lua_gettop(lua) < 2)
        return script_raise(lua, "ERR redis.log() requires two arguments or more.");
    if (lua_isnumber(lua, 1) == 0)
        return script_raise(lua, "ERR First argument must be a number (log level).");
    if (lua_tonumber(lua, 1) < 0 || lua_tonumber(lua, 1) > 3)
        return script_raise(lua, "ERR Invalid debug level.");
    return 0;
}

static int set_version(lua_State *lua)
{
    if (lua_gettop(lua) != 1)
        return script_raise(lua, "ERR redis.setresp() requires one argument.");
    lua_Number version = lua_tonumber(lua, 1);
    if (version != 2 && version != 3)
        return script_raise(lua, "ERR RESP version must be 2 or 3.");
    script_of(lua)->is_3 = version == 3;
    return 0;
}

/* What a script changes is kept as values, always and everywhere. */
static int replicate_commands(lua_State *lua)
{
    lua_pushboolean(lua, 1);
    return 1;
}

static int set_replication(lua_State *lua)
{
    if (lua_gettop(lua) != 1)
        return script_raise(lua, "ERR redis.set_repl() requires two arguments.");
    lua_Number flags = lua_tonumber(lua, 1);
    if (flags < 0 || flags > 3)
        return script_raise(lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, "
                                 "REPL_ALL or REPL_NONE.");
    return 0;
}

/* There is no debugger. */
static int debug_nothing(lua_State *lua)
{
    lua_pushboolean(lua, 0);
    return 1;
}

static int check_command(lua_State *lua)
{
    size_t size;
    const char *name = lua_gettop(lua) == 0 ? NULL : lua_tolstring(lua, 1, &size);
    if (name == NULL || command_find(span_of(name, size)) == NULL)
        return script_raise(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
    lua_pushboolean(lua, 1);
    return 1;
}

void script_open_redis(lua_State *lua)
{
    static const luaL_Reg functions[] = {
        {"call", redis_call},
        {"pcall", redis_pcall},
        {"status_reply", status_reply},
        {"error_reply", error_reply},
        {"sha1hex", sha1hex},
        {"log", log_line},
        {"setresp", set_version},
        {"replicate_commands", replicate_commands},
        {"set_repl", set_replication},
        {"breakpoint", debug_nothing},
        {"debug", debug_nothing},
        {"acl_check_cmd", check_command},
        {NULL, NULL},
    };
    static const struct {
        const char *name; /* in the library */
        int value;        /* as Redis has it */
    } numbers[] = {
        {"LOG_DEBUG", 0},   {"LOG_VERBOSE", 1},  {"LOG_NOTICE", 2},
        {"LOG_WARNING", 3}, {"REPL_NONE", 0},    {"REPL_AOF", 1},
        {"REPL_SLAVE", 2},  {"REPL_REPLICA", 2}, {"REPL_ALL", 3},
    };
    int version[3] = {0};
    luaL_register(lua, "redis", functions);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        lua_pushinteger(lua, numbers[i].value);
        lua_setfield(lua, -2, numbers[i].name);
    }
    sscanf(SESSION_VERSION, "%d.%d.%d", &version[0], &version[1], &version[2]);
    lua_pushliteral(lua, SESSION_VERSION);
    lua_setfield(lua, -2, "REDIS_VERSION");
    lua_pushinteger(lua, version[0] << 16 | version[1] << 8 | version[2]);
    lua_setfield(lua, -2, "REDIS_VERSION_NUM");
    lua_pop(lua, 1);
}
