/* madkv-redis: serves Redis clients from a MadKV cluster. */
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "actors/os/notify.h"
#include "actors/os/process.h"
#include "actors/net/socket.h"
#include "actors/os/thread.h"
#include "client/net/key.h"
#include "client/redis/engine/engine.h"
#include "client/redis/engine/child/keeper.h"
#include "wire/cli/memory.h"
#include "client/redis/engine/transfer/transfer.h"
#include "client/redis/loop/loop.h"
#include "client/redis/script/script_serve.h"
#include "client/net/service.h"
#include "wire/base/address.h"
#include "wire/cli/flags.h"
#include "wire/cli/say.h"
#include "wire/net/own_name.h"

enum {
    FILES_KEPT = 512,     /* descriptors that clients leave to the connections to the store */
    PASSWORD_BYTES = 512, /* with a NUL */
};

/* What the command line says. */
static struct settings {
    const char *manager_addrs, *server_addrs, *listen, *timeout, *password_file, *log_format;
} settings = {.listen = "127.0.0.1:6379", .timeout = "10", .log_format = "text"};

static bool keeps_all;             /* --no_flush */
static bool is_open;               /* --no_password */
static uint64_t pipeline_mb = 512; /* --pipeline_mb */
static const char *events;         /* --notify_keyspace_events */

static struct engine_flags engine_flags;       /* --engine and its like */
static struct engine_settings engine_settings; /* what they come to */

static const struct wire_flag FLAGS[] = {
    CLIENT_SERVICE_FLAGS(&settings.manager_addrs, &settings.server_addrs),
    CLIENT_KEY_FLAG,
    {.name = "listen",
     .argument = "ADDRESSES",
     .help = "where Redis clients connect, comma-separated; 127.0.0.1 stands for [::1], too",
     .text = &settings.listen},
    {.name = "timeout",
     .argument = "SECONDS",
     .help = "give up a command after so long (10, 0.5); 0: never",
     .text = &settings.timeout,
     .given = &engine_flags.has_timeout},
    {.name = "password_file",
     .argument = "PATH",
     .help = "its first line is the password that clients say with AUTH",
     .text = &settings.password_file},
    {.name = "no_password",
     .help = "serve other hosts without a password on purpose, and do not warn of it",
     .on = &is_open},
    {.name = "pipeline_mb",
     .argument = "MIB",
     .help = "memory for the pipelines of clients that write before they read, all together",
     .number = &pipeline_mb,
     .min = 1,
     .max = 1 << 20},
    {.name = "no_flush",
     .help =
         "refuse FLUSHDB and FLUSHALL, which remove what other programs keep in the cluster, too",
     .on = &keeps_all},
    {.name = "notify_keyspace_events",
     .argument = "LETTERS",
     .help = "which keyspace notifications subscribers get, as in Redis (KEA, Ex); without it none "
             "until CONFIG SET",
     .text = &events},
    ENGINE_FLAGS(engine_flags),
    {.name = "log_format",
     .variable = "MADKV_LOG_FORMAT",
     .argument = "text|time|json",
     .help = "lines on stderr: as they are, with time and level, or as JSON objects with time, "
             "level, node and message",
     .text = &settings.log_format},
};

static const struct wire_program PROGRAM = {
    .name = "madkv-redis",
    .purpose = "Serves Redis clients from a MadKV cluster. It keeps no data itself.",
    .more = "environment: MADKV_REDIS_PASSWORD, the password, if there is no --password_file\n"
            "exit status:\n"
            "  0  ended on demand\n"
            "  1  anything not named below\n"
            "  2  a flag is wrong or missing\n"
            "  4  the address to listen on is in use or not of this machine\n"
            "  6  the engine's log or the input of an import is damaged, or cannot be loaded here",
    .testing = ENGINE_TESTING,
    .flags = FLAGS,
    .flag_count = sizeof FLAGS / sizeof FLAGS[0],
};

/* --- flags ------------------------------------------------------------------------------------ */

/* Returns the first line of the file, or what the environment says, or NULL. */
static const char *take_password(void)
{
    static struct wire_writer text;
    if (settings.password_file == NULL) {
        const char *given = getenv("MADKV_REDIS_PASSWORD");
        return given == NULL || given[0] == '\0' ? NULL : given;
    }
    const struct span line =
        wire_flags_first_line(&PROGRAM, "password_file", settings.password_file, &text);
    const char *password = (const char *)line.data;
    if (line.size == 0 || line.size >= PASSWORD_BYTES || strlen(password) != line.size)
        wire_flags_fail(&PROGRAM, "password_file", settings.password_file,
                        "a file whose first line is a password of 1 to 511 bytes");
    return password;
}

static uint64_t count_clients(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return FILES_KEPT;
    return limit.rlim_cur / 2 > FILES_KEPT ? limit.rlim_cur - FILES_KEPT : limit.rlim_cur / 2;
}

/* Without a Redis beside it, connections and pipelines get three eighths of the memory each. */
static void fit_buffers(struct loop_config *config)
{
    const size_t share =
        engine_settings.buffer_bytes != 0 ? engine_settings.buffer_bytes : memory_limit() / 8 * 3;
    config->connection_bytes = share < LOOP_BYTES_MAX ? share : LOOP_BYTES_MAX;
    if (config->pipeline_bytes <= share)
        return;
    config->pipeline_bytes = share;
    wire_say("the memory of its host or container leaves %zu MiB for --pipeline_mb", share >> 20);
}

/* --- listening -------------------------------------------------------------------------------- */

static struct wire_address listens[WIRE_PORT_LISTENERS_MAX];

static bool listen_at(struct loop_config *config, const char *address, char *problem)
{
    int file = socket_listen("--listen", address, problem);
    if (file >= 0)
        config->listeners[config->listener_count++] = file;
    return file >= 0;
}

/* Clients that are given "localhost" may try only one of its two addresses. So 127.0.0.1 stands for
 * [::1], too, if this machine has it and the port is free there. `text` gets the addresses. */
static void listen_at_all(struct loop_config *config, size_t count, char *text, size_t size)
{
    char problem[SOCKET_PROBLEM_BYTES];
    size_t used = 0;
    for (size_t i = 0; i < count; i++) {
        wire_own_name_await("--listen", listens[i].text);
        if (!listen_at(config, listens[i].text, problem))
            wire_say_die(WIRE_EXIT_ADDRESS, "%s", problem);
        used +=
            (size_t)snprintf(text + used, size - used, "%s%s", i == 0 ? "" : ",", listens[i].text);
    }
    for (size_t i = 0; i < count && config->listener_count < WIRE_PORT_LISTENERS_MAX; i++) {
        char other[16];
        snprintf(other, sizeof other, "[::1]:%u", (unsigned)listens[i].port);
        bool is_loopback = strncmp(listens[i].text, "127.0.0.1:", 10) == 0 ||
                           strncmp(listens[i].text, "localhost:", 10) == 0;
        if (is_loopback && listen_at(config, other, problem))
            used += (size_t)snprintf(text + used, size - used, ",%s", other);
    }
}

/* Released command lines listen beyond loopback without a password, and have to go on working. */
static void warn_if_open(const struct loop_config *config, size_t count)
{
    for (size_t i = 0; i < count && config->host.password == NULL && !is_open; i++)
        if (!socket_is_loopback(config->listeners[i])) {
            wire_warn("open to the network: any program that reaches %s has all rights of this "
                      "madkv-redis; "
                      "give it a --password_file, or --no_password if that is meant",
                      listens[i].text);
            return;
        }
}

/* --- serving ---------------------------------------------------------------------------------- */

static void *serve(void *loop)
{
    loop_run(loop);
    return NULL;
}

static void *serve_engine(void *engine)
{
    engine_run(engine);
    return NULL;
}

/* Returns after a signal to end; the caller then stops the thread. */
static pthread_t serve_until_signal(void *(*run)(void *), void *server, const char *listening)
{
    pthread_t thread;
    process_hold_signals();
    if (thread_begin(&thread, run, server) != 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot start a thread: %s", strerror(errno));
    wire_say("serving Redis clients at %s", listening);
    notify_send(NOTIFY_READY);
    int got = process_wait();
    notify_send(NOTIFY_STOPPING);
    wire_say("ending: %s", strsignal(got));
    return thread;
}

static void run_plain(const struct loop_config *config, const char *listening)
{
    struct loop *loop = loop_new(config);
    pthread_t thread = serve_until_signal(serve, loop, listening);
    loop_stop(loop);
    pthread_join(thread, NULL);
    loop_free(&loop);
}

static void run_engine(const struct loop_config *config, const struct client_service *store,
                       const char *listening)
{
    engine_settings_listen(&engine_settings, &engine_flags, store);
    struct engine *engine = engine_new(config, &engine_settings);
    pthread_t thread = serve_until_signal(serve_engine, engine, listening);
    engine_stop(engine);
    pthread_join(thread, NULL);
    engine_free(&engine);
}

int main(int argc, char **argv)
{
    struct loop_config config = {.net.notice = client_say_notice};
    struct client_service store;
    enum wire_layout layout;
    char listening[2 * WIRE_PORT_LISTENERS_MAX * WIRE_ADDRESS_TEXT_MAX];
    if (script_serve_is_this(argc, argv))
        return script_serve(argv);
    if (keeper_is_this(argc, argv))
        keeper_run(argv);
    wire_flags_parse(&PROGRAM, argc, argv);
    client_service_take(&store, &PROGRAM, settings.manager_addrs, settings.server_addrs, "address");
    store.core.needs_all_slots &= engine_flags.name == NULL; /* an engine lies in one partition */
    config.net.core = store.core;
    client_key_take(&PROGRAM);
    size_t count =
        wire_flags_addresses(&PROGRAM, "listen", settings.listen, listens, WIRE_PORT_LISTENERS_MAX);
    config.host.password = take_password();
    if (is_open && config.host.password != NULL)
        wire_flags_fail(&PROGRAM, "no_password", "a password, too",
                        "neither --password_file nor MADKV_REDIS_PASSWORD beside it");
    config.pipeline_bytes = (size_t)pipeline_mb << 20;
    config.timeout = wire_flags_seconds(&PROGRAM, "timeout", settings.timeout, 0);
    engine_flags.events = events;
    engine_flags.keeps_all = keeps_all;
    engine_settings_take(&engine_settings, &engine_flags, &PROGRAM);
    if (events != NULL && engine_flags.name == NULL &&
        !channels_read_events(span_text(events), &config.events))
        wire_flags_fail(&PROGRAM, "notify_keyspace_events", events, CHANNELS_EVENTS_EXPECTED);
    if (!wire_layout_parse(settings.log_format, &layout))
        wire_flags_fail(&PROGRAM, "log_format", settings.log_format, "text, time or json");
    wire_say_in(layout);
    wire_say_as("madkv-redis", NULL);
    if (engine_settings.import_path != NULL || engine_settings.export_path != NULL)
        return transfer_run(&engine_settings, &config.net, config.timeout);
    process_begin();
    fit_buffers(&config);
    config.host.keeps_all = keeps_all;
    config.host.port = listens[0].port;
    config.host.clients_max = count_clients();
    listen_at_all(&config, count, listening, sizeof listening);
    warn_if_open(&config, count);
    if (engine_flags.name != NULL)
        run_engine(&config, &store, listening);
    else
        run_plain(&config, listening);
    process_end();
    return WIRE_EXIT_OK;
}
