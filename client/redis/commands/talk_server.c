/* What clients and tools ask this process about itself. */
#include "client/redis/commands/database.h"
#include "client/redis/base/glob.h"
#include "client/redis/commands/talk_inside.h"
#include "wire/base/version.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define SECONDS_A_DAY 86400

void talk_time(const struct run *run)
{
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    resp_write_time(run->answer, (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_nsec / 1000);
}

/* --- INFO ------------------------------------------------------------------------------------- */

struct info {
    const struct statement *said; /* which sections are asked for */
    struct wire_writer text;      /* so far */
    bool is_wanted;               /* the section at hand */
};

static void say(struct info *self, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void say(struct info *self, const char *format, ...)
{
    char line[256];
    va_list arguments;
    if (!self->is_wanted)
        return;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    wire_write_raw(&self->text, span_text(line));
    wire_write_raw(&self->text, span_text("\r\n"));
}

static void begin_section(struct info *self, const char *name)
{
    self->is_wanted = self->said->count == 1;
    for (size_t i = 1; i < self->said->count; i++) {
        struct span word = self->said->words[i];
        self->is_wanted |= command_word_is(word, name) || command_word_is(word, "all") ||
                           command_word_is(word, "default") || command_word_is(word, "everything");
    }
    if (self->text.size > 0)
        say(self, "%s", "");
    say(self, "# %s", name);
}

/* Bytes that this process has in memory. */
static uint64_t count_memory(void)
{
    uint64_t all = 0, resident = 0;
    FILE *file = fopen("/proc/self/statm", "re");
    if (file == NULL)
        return 0;
    if (fscanf(file, "%" SCNu64 " %" SCNu64, &all, &resident) != 2)
        resident = 0;
    fclose(file);
    return resident * (uint64_t)sysconf(_SC_PAGESIZE);
}

static void say_server(struct info *info, const struct session *session)
{
    const struct host *host = session->host;
    int64_t seconds = (session->now - host->began) / WIRE_SECOND;
    begin_section(info, "Server");
    say(info, "redis_version:" SESSION_VERSION);
    say(info, "redis_mode:standalone");
    say(info, "madkv_version:%s", wire_version);
    say(info, "process_id:%d", (int)getpid());
    say(info, "tcp_port:%u", host->port);
    say(info, "uptime_in_seconds:%" PRId64, seconds);
    say(info, "uptime_in_days:%" PRId64, seconds / SECONDS_A_DAY);
    begin_section(info, "Clients");
    say(info, "connected_clients:%" PRIu64, host->clients);
    say(info, "maxclients:%" PRIu64, host->clients_max);
    say(info, "blocked_clients:0");
}

/* Of this process: the pairs are elsewhere, and none is ever evicted. */
static void say_memory(struct info *info)
{
    uint64_t bytes = count_memory();
    begin_section(info, "Memory");
    say(info, "used_memory:%" PRIu64, bytes);
    say(info, "used_memory_human:%.2fM", (double)bytes / (1024 * 1024));
    say(info, "used_memory_rss:%" PRIu64, bytes);
    say(info, "maxmemory:0");
    say(info, "maxmemory_human:0B");
    say(info, "maxmemory_policy:noeviction");
}

static void say_work(struct info *info, const struct host *host)
{
    begin_section(info, "Persistence");
    say(info, "loading:0");
    say(info, "rdb_bgsave_in_progress:0");
    say(info, "aof_enabled:1");
    say(info, "aof_rewrite_in_progress:0");
    begin_section(info, "Stats");
    say(info, "total_connections_received:%" PRIu64, host->accepted);
    say(info, "total_commands_processed:%" PRIu64, host->commands);
    say(info, "instantaneous_ops_per_sec:%" PRIu64, host->rate);
    say(info, "evicted_keys:0");
    begin_section(info, "Replication");
    say(info, "role:master");
    say(info, "connected_slaves:0");
    begin_section(info, "Cluster");
    say(info, "cluster_enabled:0");
}

/* As of the last count. Which of the pairs with an end are of which database nobody knows; clients
 * want another field there. */
static void say_keyspace(struct info *info, const struct host *host)
{
    int64_t keys = host->pairs;
    for (unsigned i = 1; i <= DATABASE_OF_ENGINES; i++)
        keys -= cursors_count(host->cursors, i);
    begin_section(info, "Keyspace");
    if (keys > 0 && keys == host->pairs && host->expiring >= 0)
        say(info, "db0:keys=%" PRId64 ",expires=%" PRId64, keys, host->expiring);
    else if (keys > 0)
        say(info, "db0:keys=%" PRId64 ",avg_ttl=0", keys);
    for (unsigned i = 1; i < DATABASES; i++)
        if (cursors_count(host->cursors, i) > 0)
            say(info, "db%u:keys=%" PRId64 ",avg_ttl=0", i, cursors_count(host->cursors, i));
}

void talk_info(const struct run *run)
{
    const struct host *host = run->session->host;
    struct info info = {.said = run->said};
    say_server(&info, run->session);
    say_memory(&info);
    say_work(&info, host);
    say_keyspace(&info, host);
    run->session->wants_count |= info.is_wanted;
    resp_write_string(run->answer, wire_writer_span(&info.text));
    wire_writer_free(&info.text);
}

/* --- CONFIG ----------------------------------------------------------------------------------- */

/* What is so here, in the words of Redis. */
static const char *const SETTINGS[][2] = {
    {"appendfsync", "always"},
    {"appendonly", "yes"},
    {"databases", "16"},
    {"maxmemory", "0"},
    {CHANNELS_SETTING, NULL}, /* clients can change it */
    {"proto-max-bulk-len", "1048576"},
    {"replica-read-only", "no"},
    {"save", ""},
    {"slave-read-only", "no"},
    {"timeout", "0"},
};
enum { SETTINGS_COUNT = sizeof SETTINGS / sizeof SETTINGS[0] };

/* How Redis spends memory and processor time, and when it writes to its disk. Here each change is
 * on disks before it is answered, whatever these say. */
static const char *const IDLE_SETTINGS[] = {
    "active*",
    "aof-*",
    "appendfsync",
    "appendonly",
    "auto-aof-*",
    "dynamic-hz",
    "hash-max-*",
    "hz",
    "lazyfree-*",
    "lfu-*",
    "list-compress-*",
    "list-max-*",
    "maxmemory-policy",
    "maxmemory-samples",
    "no-appendfsync-*",
    "rdb*",
    "save",
    "set-max-*",
    "stop-writes-on-*",
    "stream-node-*",
    "zset-max-*",
};

static bool is_asked_for(const struct statement *said, const char *name)
{
    for (size_t i = 2; i < said->count; i++)
        if (glob_fits(said->words[i], span_text(name)))
            return true;
    return false;
}

static void get_settings(const struct run *run)
{
    size_t count = 0;
    char events[CHANNELS_EVENTS_BYTES];
    channels_write_events(run->session->host->channels->events, events);
    for (size_t i = 0; i < SETTINGS_COUNT; i++)
        count += is_asked_for(run->said, SETTINGS[i][0]);
    resp_write_map(run->answer, count);
    for (size_t i = 0; i < SETTINGS_COUNT; i++) {
        if (!is_asked_for(run->said, SETTINGS[i][0]))
            continue;
        resp_write_text(run->answer, SETTINGS[i][0]);
        resp_write_text(run->answer, SETTINGS[i][1] == NULL ? events : SETTINGS[i][1]);
    }
}

/* Whether nothing here would be other than it is. is_known: it is a setting that matters here. */
static bool changes_nothing(struct span name, struct span value, bool *is_known)
{
    char text[64];
    size_t size = name.size < sizeof text ? name.size : 0;
    for (size_t i = 0; i < size; i++)
        text[i] = (char)tolower(name.data[i]);
    for (size_t i = 0; i < sizeof IDLE_SETTINGS / sizeof IDLE_SETTINGS[0]; i++)
        if (glob_fits(span_text(IDLE_SETTINGS[i]), span_of(text, size)))
            return true;
    *is_known = command_word_is(name, "requirepass");
    for (size_t i = 0; i < SETTINGS_COUNT; i++) {
        if (!command_word_is(name, SETTINGS[i][0]))
            continue;
        *is_known = true;
        return SETTINGS[i][1] != NULL && command_word_is(value, SETTINGS[i][1]);
    }
    return false;
}

/* All or none. */
static void set_settings(const struct run *run)
{
    unsigned events = run->session->host->channels->events;
    if (run->said->count % 2 != 0) {
        resp_write_error(run->answer, SYNTAX_ERROR);
        return;
    }
    for (size_t i = 2; i < run->said->count; i += 2) {
        struct span name = run_word(run, i);
        bool is_known = false;
        bool is_events = command_word_is(name, CHANNELS_SETTING);
        if (is_events ? channels_read_events(run_word(run, i + 1), &events)
                      : changes_nothing(name, run_word(run, i + 1), &is_known))
            continue;
        if (is_events)
            resp_write_error(
                run->answer,
                "ERR CONFIG SET failed (possibly related to argument '" CHANNELS_SETTING
                "') - madkv-redis takes " CHANNELS_EVENTS_EXPECTED);
        else if (is_known)
            resp_write_error(run->answer,
                             "ERR CONFIG SET failed (possibly related to argument '%.*s') - "
                             "madkv-redis cannot change it",
                             RESP_SHOWN(name, 64));
        else
            resp_write_error(run->answer,
                             "ERR Unknown option or number of arguments for CONFIG SET - '%.*s'",
                             RESP_SHOWN(name, 64));
        return;
    }
    run->session->host->channels->events = events;
    run_answer_ok(run);
}

void talk_config(const struct run *run)
{
    static const struct branch all[] = {
        {"get", -3, " <pattern> [<pattern> ...]", "Returns settings that fit a pattern.",
         get_settings},
        {"set", -4, " <name> <value> [<name> <value> ...]",
         "Sets " CHANNELS_SETTING ", and takes settings that change nothing here.", set_settings},
    };
    talk_branch(run, all, sizeof all / sizeof all[0]);
}

/* --- COMMAND ---------------------------------------------------------------------------------- */

static void write_command(const struct command *command, const struct resp_answer *answer)
{
    if (command == NULL) {
        resp_write_no_array(answer);
        return;
    }
    resp_write_array(answer, 6);
    resp_write_text(answer, command->name);
    resp_write_number(answer, command->arity);
    resp_write_array(answer, command->first > 0);
    if (command->first > 0)
        resp_write_simple(answer, (command->flags & COMMAND_WRITES) != 0 ? "write" : "readonly");
    resp_write_number(answer, command->first);
    resp_write_number(answer, command->last);
    resp_write_number(answer, command->step);
}

static void write_docs(const struct command *command, const struct resp_answer *answer)
{
    resp_write_text(answer, command->name);
    resp_write_map(answer, 2);
    resp_write_text(answer, "summary");
    resp_write_text(answer, command->summary);
    resp_write_text(answer, "group");
    resp_write_text(answer, command->group);
}

static size_t count_commands(void)
{
    size_t count = 0;
    while (command_at(count) != NULL)
        count++;
    return count;
}

static void write_all_commands(const struct resp_answer *answer)
{
    resp_write_array(answer, count_commands());
    for (size_t i = 0; i < count_commands(); i++)
        write_command(command_at(i), answer);
}

static void say_command_info(const struct run *run)
{
    if (run->said->count == 2) {
        write_all_commands(run->answer);
        return;
    }
    resp_write_array(run->answer, run->said->count - 2);
    for (size_t i = 2; i < run->said->count; i++)
        write_command(command_find(run_word(run, i)), run->answer);
}

static void say_command_count(const struct run *run)
{
    resp_write_number(run->answer, (int64_t)count_commands());
}

static void say_command_docs(const struct run *run)
{
    const struct statement *said = run->said;
    size_t known = 0;
    for (size_t i = 2; i < said->count; i++)
        known += command_find(said->words[i]) != NULL;
    resp_write_map(run->answer, said->count == 2 ? count_commands() : known);
    for (size_t i = 0; said->count == 2 && i < count_commands(); i++)
        write_docs(command_at(i), run->answer);
    for (size_t i = 2; i < said->count; i++)
        if (command_find(said->words[i]) != NULL)
            write_docs(command_find(said->words[i]), run->answer);
}

/* By pattern, or those of a module, of which there is none. */
static void list_commands(const struct run *run)
{
    struct span pattern = span_text("*");
    size_t count = 0;
    if (run->said->count > 2) {
        bool has_filter = run->said->count == 5 && command_word_is(run_word(run, 2), "FILTERBY");
        bool is_pattern = has_filter && command_word_is(run_word(run, 3), "PATTERN");
        if (has_filter && command_word_is(run_word(run, 3), "ACLCAT")) {
            resp_write_error(run->answer, "ERR madkv-redis has no categories of commands");
            return;
        }
        if (!is_pattern && !(has_filter && command_word_is(run_word(run, 3), "MODULE"))) {
            resp_write_error(run->answer, SYNTAX_ERROR);
            return;
        }
        pattern = is_pattern ? run_word(run, 4) : span_text("");
    }
    for (size_t i = 0; i < count_commands(); i++)
        count += glob_fits(pattern, span_text(command_at(i)->name));
    resp_write_array(run->answer, count);
    for (size_t i = 0; i < count_commands(); i++)
        if (glob_fits(pattern, span_text(command_at(i)->name)))
            resp_write_text(run->answer, command_at(i)->name);
}

static void say_keys(const struct run *run)
{
    const struct statement inner = {.command = command_find(run_word(run, 2)),
                                    .words = run->said->words + 2,
                                    .count = run->said->count - 2};
    if (inner.command == NULL) {
        resp_write_error(run->answer, "ERR Invalid command specified");
    } else if (inner.command->first == 0) {
        resp_write_error(run->answer, "ERR The command has no key arguments");
    } else if (!command_takes(inner.command, inner.count)) {
        resp_write_error(run->answer, "ERR Invalid number of arguments specified for command");
    } else {
        resp_write_array(run->answer, statement_key_count(&inner));
        for (size_t i = 0; i < statement_key_count(&inner); i++)
            resp_write_string(run->answer, statement_key(&inner, i));
    }
}

void talk_command(const struct run *run)
{
    static const struct branch all[] = {
        {"count", 2, "", "Returns how many commands there are.", say_command_count},
        {"list", -2, " [FILTERBY (MODULE <name>|PATTERN <pattern>)]", "Returns their names.",
         list_commands},
        {"info", -2, " [<name> ...]", "Returns what words they take.", say_command_info},
        {"docs", -2, " [<name> ...]", "Returns what they do.", say_command_docs},
        {"getkeys", -4, " <command> [<arg> ...]", "Returns which words of a command are keys.",
         say_keys},
    };
    if (run->said->count == 1)
        write_all_commands(run->answer);
    else
        talk_branch(run, all, sizeof all / sizeof all[0]);
}
