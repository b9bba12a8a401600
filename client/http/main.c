/* madkv-http: serves HTTP clients from a MadKV cluster. */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/signalfd.h>

#include "actors/net/socket.h"
#include "actors/os/notify.h"
#include "client/http/change.h"
#include "client/http/consul/record.h"
#include "client/http/server.h"
#include "client/http/tls.h"
#include "client/net/key.h"
#include "client/net/net.h"
#include "client/net/service.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"
#include "wire/net/own_name.h"

enum {
    FILES_KEPT = 1024, /* descriptors that clients leave to the connections to the store */
    TOKEN_BYTES_MIN = 16,
    TOKEN_BYTES_MAX = 512,
};

static struct {
    const char *manager_addrs, *server_addrs, *listen, *timeout, *token_file, *log_format;
    const char *tls_cert_file, *tls_key_file, *consul_listen;
    uint64_t idempotency_s, buffer_mb;
} given = {.listen = "127.0.0.1:3680",
           .timeout = "10",
           .log_format = "text",
           .idempotency_s = 3600,
           .buffer_mb = 256};

static struct settings settings = {
    .own_prefix = "~http/", .consul_prefix = "~consul/", .connections = 10000};

static const struct wire_flag FLAGS[] = {
    CLIENT_SERVICE_FLAGS(&given.manager_addrs, &given.server_addrs),
    CLIENT_KEY_FLAG,
    {.name = "listen",
     .argument = "ADDRESS",
     .help = "where HTTP clients connect; any address but loopback needs a token",
     .text = &given.listen},
    {.name = "consul_listen",
     .variable = "MADKV_CONSUL_LISTEN",
     .argument = "ADDRESS",
     .help = "also serve Consul's keys and sessions there, such as 127.0.0.1:8500; with the same "
             "token and certificate",
     .text = &given.consul_listen},
    {.name = "consul_prefix",
     .argument = "PREFIX",
     .help = "of the keys of Consul's clients; it must begin with the prefix of the credential",
     .text = &settings.consul_prefix},
    {.name = "token_file",
     .argument = "PATH",
     .help = "its first line is the token that clients send as Authorization: Bearer",
     .text = &given.token_file},
    {.name = "tls_cert_file",
     .argument = "PATH",
     .help = "serve HTTPS with this certificate and its chain, in PEM; a renewal needs no restart",
     .text = &given.tls_cert_file},
    {.name = "tls_key_file",
     .argument = "PATH",
     .help = "the key of that certificate, in PEM",
     .text = &given.tls_key_file},
    {.name = "allow_origin",
     .argument = "ORIGINS",
     .help = "web pages that may call, comma-separated, such as https://shop.example",
     .text = &settings.origins},
    {.name = "timeout",
     .argument = "SECONDS",
     .help = "give up a call after so long (10, 0.5); 0: never",
     .text = &given.timeout},
    {.name = "own_prefix",
     .argument = "PREFIX",
     .help = "of the keys for Idempotency-Key and /ready; it must begin with the prefix of the "
             "credential",
     .text = &settings.own_prefix},
    {.name = "idempotency_seconds",
     .argument = "N",
     .help = "remember an Idempotency-Key for so long",
     .number = &given.idempotency_s,
     .min = 1,
     .max = TTL_MS_MAX / 1000},
    {.name = "connections",
     .argument = "N",
     .help = "serve so many connections, and refuse further ones",
     .number = &settings.connections,
     .min = 1,
     .max = 1000000},
    {.name = "buffer_mb",
     .argument = "MIB",
     .help = "memory for large bodies, replies and events, all together; and as much for the calls "
             "that wait for the cluster",
     .number = &given.buffer_mb,
     .min = 16,
     .max = 1 << 20},
    {.name = "log_format",
     .variable = "MADKV_LOG_FORMAT",
     .argument = "text|time|json",
     .help = "lines on stderr: as they are, with time and level, or as JSON objects",
     .text = &given.log_format},
};

static const struct wire_program PROGRAM = {
    .name = "madkv-http",
    .purpose = "Serves HTTP clients from a MadKV cluster. It keeps no data itself.",
    .more = "environment: MADKV_HTTP_TOKEN, the token, if there is no --token_file\n"
            "exit status:\n"
            "  0  ended on demand\n"
            "  1  anything not named below\n"
            "  2  a flag is wrong or missing\n"
            "  4  the address to listen on is in use or not of this machine",
    .flags = FLAGS,
    .flag_count = sizeof FLAGS / sizeof FLAGS[0],
};

/* Returns the first line of the file, or what the environment says, or NULL. */
static const char *take_token(void)
{
    static struct wire_writer line;
    const char *token = getenv("MADKV_HTTP_TOKEN");
    if (given.token_file != NULL) {
        wire_flags_first_line(&PROGRAM, "token_file", given.token_file, &line);
        token = (const char *)line.data;
    } else if (token == NULL || token[0] == '\0') {
        return NULL;
    }
    size_t size = 0;
    while (token[size] > ' ' && token[size] <= '~')
        size++;
    if (token[size] == '\0' && size >= TOKEN_BYTES_MIN && size <= TOKEN_BYTES_MAX)
        return token;
    char odd[WIRE_TEXT_NAME_BYTES] = "";
    if (token[size] != '\0' && !wire_text_find_strange(span_text(token), odd))
        snprintf(odd, sizeof odd, "%s",
                 isblank((uint8_t)token[size]) ? "a blank" : "a character outside ASCII");
    wire_say_die(WIRE_EXIT_USAGE,
                 "%s: given a token of %zu bytes%s%s, expected 16 to 512 characters of ASCII "
                 "without blanks",
                 given.token_file != NULL ? "--token_file" : "MADKV_HTTP_TOKEN", strlen(token),
                 odd[0] == '\0' ? "" : " with ", odd);
}

/* A browser sends an origin without a path. Any page can make its origin "null". */
static void check_origins(void)
{
    for (const char *at = settings.origins; at != NULL;) {
        int size = 0;
        sscanf(at, "%*[a-z-]://%*[^,/* ]%n", &size);
        if (size == 0 || (at[size] != ',' && at[size] != '\0'))
            wire_flags_fail(&PROGRAM, "allow_origin", settings.origins,
                            "origins such as https://shop.example or http://localhost:8080");
        at = at[size] == ',' ? at + size + 1 : NULL;
    }
}

static void fit_connections(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return;
    if (setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit.rlim_max, limit.rlim_max}) == 0)
        limit.rlim_cur = limit.rlim_max;
    const uint64_t room =
        limit.rlim_cur / 2 > FILES_KEPT ? limit.rlim_cur - FILES_KEPT : limit.rlim_cur / 2;
    if (settings.connections <= room)
        return;
    settings.connections = room;
    wire_say("the limit of open files leaves %" PRIu64 " for --connections", room);
}

static void take_settings(void)
{
    enum wire_layout layout;
    if (!wire_layout_parse(given.log_format, &layout))
        wire_flags_fail(&PROGRAM, "log_format", given.log_format, "text, time or json");
    if (strlen(settings.own_prefix) > CHANGE_OWN_PREFIX_BYTES_MAX)
        wire_flags_fail(&PROGRAM, "own_prefix", settings.own_prefix, "at most 250 bytes");
    if (strlen(settings.consul_prefix) > RECORD_PREFIX_BYTES_MAX)
        wire_flags_fail(&PROGRAM, "consul_prefix", settings.consul_prefix, "1 to 64 bytes");
    check_origins();
    settings.timeout_ms =
        (wire_flags_seconds(&PROGRAM, "timeout", given.timeout, 0) + WIRE_MS - 1) / WIRE_MS;
    settings.idempotency_ms = given.idempotency_s * 1000;
    settings.buffer_bytes = given.buffer_mb << 20;
    wire_say_as(PROGRAM.name, NULL);
    settings.token = take_token();
    settings.has_tls = given.tls_cert_file != NULL;
    if (settings.has_tls != (given.tls_key_file != NULL))
        wire_say_die(WIRE_EXIT_USAGE,
                     "given only one of --tls_cert_file and --tls_key_file, expected both");
    if (settings.has_tls)
        tls_open(given.tls_cert_file, given.tls_key_file);
    wire_say_in(layout);
}

/* flag: with its dashes. */
static int listen_safely(const char *flag, const char *text, const char *address)
{
    char problem[SOCKET_PROBLEM_BYTES];
    wire_own_name_await(flag, address);
    const int listener = socket_listen(flag, address, problem);
    if (listener < 0)
        wire_say_die(WIRE_EXIT_ADDRESS, "%s", problem);
    if (settings.token == NULL && !socket_is_loopback(listener))
        wire_flags_fail(&PROGRAM, flag + 2, text,
                        "a loopback address, since there is no --token_file");
    return listener;
}

/* Returns a descriptor that is readable once the program is told to end. */
static int take_signals(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigprocmask(SIG_BLOCK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);
    return signalfd(-1, &set, SFD_CLOEXEC);
}

int main(int argc, char **argv)
{
    struct client_service service;
    struct wire_address address, consul_address;
    struct madkv *kv;
    const char *problem;
    wire_flags_parse(&PROGRAM, argc, argv);
    client_service_take(&service, &PROGRAM, given.manager_addrs, given.server_addrs, "address");
    client_key_take(&PROGRAM);
    wire_flags_addresses(&PROGRAM, "listen", given.listen, &address, 1);
    if (given.consul_listen != NULL) {
        wire_flags_addresses(&PROGRAM, "consul_listen", given.consul_listen, &consul_address, 1);
        settings.consul_address = consul_address.text;
    }
    take_settings();
    const struct madkv_options options = {.manager_addrs = given.manager_addrs,
                                          .server_addrs = given.server_addrs,
                                          .notice = client_say_notice};
    if (madkv_open(&options, &kv, &problem) != MADKV_OK)
        wire_say_die(WIRE_EXIT_USAGE, "%s", problem);
    if (sodium_init() < 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot initialise libsodium");
    json_prepare();
    const int listener = listen_safely("--listen", given.listen, address.text);
    const int consul_listener =
        given.consul_listen == NULL
            ? -1
            : listen_safely("--consul_listen", given.consul_listen, consul_address.text);
    const int signals = take_signals();
    fit_connections();
    struct server *server = server_new(&settings, kv, listener, consul_listener);
    if (consul_listener >= 0)
        wire_say("serving Consul's keys and sessions at %s", consul_address.text);
    wire_say("serving %s clients at %s", settings.has_tls ? "HTTPS" : "HTTP", address.text);
    notify_send(NOTIFY_READY);
    server_run(server, signals);
    notify_send(NOTIFY_STOPPING);
    wire_say("ending");
    server_end(&server);
    return WIRE_EXIT_OK;
}
