/* madkv-redis: serves Redis clients from a MadKV cluster. */
#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "actors/notify.h"
#include "actors/process.h"
#include "actors/socket.h"
#include "actors/thread.h"
#include "client/key.h"
#include "client/redis/loop.h"
#include "client/redis/script_serve.h"
#include "client/service.h"
#include "wire/address.h"
#include "wire/flags.h"
#include "wire/say.h"

enum {
    FILES_KEPT = 512,     /* descriptors that clients leave to the connections to the store */
    PASSWORD_BYTES = 512, /* with its end of line and NUL */
};

/* What the command line says. */
static struct settings {
    const char *manager_addrs, *server_addrs, *listen, *timeout, *password_file, *log_format;
} settings = {.listen = "127.0.0.1:6379", .timeout = "10", .log_format = "text"};

static bool keeps_all;     /* --no_flush */
static const char *events; /* --notify_keyspace_events */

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
     .text = &settings.timeout},
    {.name = "password_file",
     .argument = "PATH",
     .help = "its first line is the password that clients say with AUTH",
     .text = &settings.password_file},
    {.name = "no_flush",
     .help =
         "refuse FLUSHDB and FLUSHALL, which remove what other programs keep in the cluster, too",
     .on = &keeps_all},
    {.name = "notify_keyspace_events",
     .argument = "LETTERS",
     .help = "which keyspace notifications subscribers get, as in Redis (KEA, Ex); without it none "
             "until CONFIG SET",
     .text = &events},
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
            "  4  the address to listen on is in use or not of this machine",
    .flags = FLAGS,
    .flag_count = sizeof FLAGS / sizeof FLAGS[0],
};

/* --- flags ------------------------------------------------------------------------------------ */

/* The first line of the file, or what the environment says. NULL: there is none. */
static const char *take_password(void)
{
    static char password[PASSWORD_BYTES];
    if (settings.password_file == NULL) {
        const char *given = getenv("MADKV_REDIS_PASSWORD");
        return given == NULL || given[0] == '\0' ? NULL : given;
    }
    FILE *file = fopen(settings.password_file, "re");
    if (file == NULL)
        wire_flags_fail(&PROGRAM, "password_file", settings.password_file,
                        "a file that can be read (%s)", strerror(errno));
    size_t size = fgets(password, sizeof password, file) == NULL ? 0 : strcspn(password, "\r\n");
    fclose(file);
    if (size == 0 || password[size] == '\0')
        wire_flags_fail(&PROGRAM, "password_file", settings.password_file,
                        "a file whose first line is a password of up to 510 bytes");
    password[size] = '\0';
    return password;
}

static uint64_t count_clients(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return FILES_KEPT;
    return limit.rlim_cur / 2 > FILES_KEPT ? limit.rlim_cur - FILES_KEPT : limit.rlim_cur / 2;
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

/* --- serving ---------------------------------------------------------------------------------- */

static void *serve(void *loop)
{
    loop_run(loop);
    return NULL;
}

int main(int argc, char **argv)
{
    struct loop_config config = {.net.notice = client_say_notice};
    struct client_service store;
    enum wire_layout layout;
    char listening[2 * WIRE_PORT_LISTENERS_MAX * WIRE_ADDRESS_TEXT_MAX];
    pthread_t thread;
    if (script_serve_is_this(argc, argv))
        return script_serve(argv);
    wire_flags_parse(&PROGRAM, argc, argv);
    client_service_take(&store, &PROGRAM, settings.manager_addrs, settings.server_addrs, "address");
    config.net.core = store.core;
    client_key_take(&PROGRAM);
    size_t count =
        wire_flags_addresses(&PROGRAM, "listen", settings.listen, listens, WIRE_PORT_LISTENERS_MAX);
    config.host.password = take_password();
    config.timeout = wire_flags_seconds(&PROGRAM, "timeout", settings.timeout, 0);
    if (events != NULL && !channels_read_events(span_text(events), &config.events))
        wire_flags_fail(&PROGRAM, "notify_keyspace_events", events, CHANNELS_EVENTS_EXPECTED);
    if (!wire_layout_parse(settings.log_format, &layout))
        wire_flags_fail(&PROGRAM, "log_format", settings.log_format, "text, time or json");
    wire_say_in(layout);
    wire_say_as("madkv-redis", NULL);
    process_begin();
    config.host.keeps_all = keeps_all;
    config.host.port = listens[0].port;
    config.host.clients_max = count_clients();
    listen_at_all(&config, count, listening, sizeof listening);
    struct loop *loop = loop_new(&config);
    process_hold_signals();
    if (thread_begin(&thread, serve, loop) != 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot start a thread: %s", strerror(errno));
    wire_say("serving Redis clients at %s", listening);
    notify_send(NOTIFY_READY);
    int got = process_wait();
    notify_send(NOTIFY_STOPPING);
    wire_say("ending: %s", strsignal(got));
    loop_stop(loop);
    pthread_join(thread, NULL);
    loop_free(&loop);
    process_end();
    return WIRE_EXIT_OK;
}
