/* madkv-watchers: many watchers of the library in one event loop, as a load for tools/bench/watchers. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>
#include "client/madkv.h"
#include "wire/base/error.h"
#include "wire/cli/flags.h"
#include "wire/base/limits.h"
#include "wire/cli/say.h"

enum { READY_MAX = 64, CLIENTS_MAX = 100000 };

static const char *server_addrs, *key;
static uint64_t clients = 1, watches = 1;
static bool apart;

static const struct wire_flag FLAGS[] = {
    {.name = "server_addrs",
     .argument = "ADDRESSES",
     .help = "the replicas of a service with one partition",
     .text = &server_addrs,
     .required = true},
    {.name = "clients",
     .argument = "N",
     .help = "handles, each with its connections",
     .number = &clients,
     .min = 1,
     .max = CLIENTS_MAX},
    {.name = "watches",
     .argument = "N",
     .help = "of each client",
     .number = &watches,
     .min = 1,
     .max = MADKV_WATCHES_MAX},
    {.name = "key",
     .argument = "K",
     .help = "the key that they watch; without it, all keys",
     .text = &key},
    {.name = "apart", .help = "each watches a key of its own: K and a number", .on = &apart},
};

static const struct wire_program PROGRAM = {
    .name = "madkv-watchers",
    .purpose = "Watches from now on. Prints 'current' once all watches are, and at the end of "
               "stdin what they were told, as JSON.",
    .more = "exit status: 0 done, 1 a watch failed, 2 usage",
    .flags = FLAGS,
    .flag_count = sizeof FLAGS / sizeof FLAGS[0],
};

static uint64_t counts[MADKV_EVENT_RESET + 1]; /* events by kind */

static void begin_client(int set, uint64_t client)
{
    struct madkv *kv;
    const char *problem;
    char own[WIRE_KEY_BYTES_MAX + 1];
    if (madkv_open(&(struct madkv_options){.server_addrs = server_addrs}, &kv, &problem) !=
        MADKV_OK)
        wire_say_die(WIRE_EXIT_USAGE, "%s", problem);
    for (uint64_t i = 0; i < watches; i++) {
        snprintf(own, sizeof own, "%s%" PRIu64, key == NULL ? "" : key, client * watches + i);
        const char *watched = apart ? own : key;
        struct madkv_watching what = {
            .key = watched, .key_size = watched == NULL ? 0 : strlen(watched), .from_now = true};
        if (madkv_watch(kv, &what, NULL) != MADKV_OK)
            wire_say_die(WIRE_EXIT_USAGE, "%s", madkv_problem(kv));
    }
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = kv};
    if (epoll_ctl(set, EPOLL_CTL_ADD, madkv_descriptor(kv), &event) != 0)
        wire_say_die(WIRE_EXIT_FAILED, "no descriptor is left for client %" PRIu64, client);
}

static void take_events(struct madkv *kv)
{
    struct madkv_result result;
    struct madkv_event event;
    while (madkv_wait(kv, 0, &result) == MADKV_OK) {
        if (result.outcome != MADKV_OK)
            wire_say_die(WIRE_EXIT_FAILED, "%s", madkv_problem(kv));
        while (madkv_next_event(kv, &event))
            if (++counts[event.kind] == clients * watches && event.kind == MADKV_EVENT_CURRENT)
                wire_print(span_text("current\n"));
    }
}

int main(int argc, char **argv)
{
    struct rlimit files;
    struct epoll_event ready[READY_MAX] = {{.events = EPOLLIN}};
    wire_say_as("madkv-watchers", NULL);
    wire_flags_parse(&PROGRAM, argc, argv);
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    int set = epoll_create1(EPOLL_CLOEXEC);
    if (epoll_ctl(set, EPOLL_CTL_ADD, STDIN_FILENO, ready) != 0)
        wire_say_die(WIRE_EXIT_USAGE, "expected a pipe or a terminal on stdin");
    for (uint64_t client = 0; client < clients; client++)
        begin_client(set, client);
    for (bool has_ended = false; !has_ended;) {
        int count = epoll_wait(set, ready, READY_MAX, -1);
        for (int i = 0; i < count; i++) {
            if (ready[i].data.ptr == NULL)
                has_ended = true;
            else
                take_events(ready[i].data.ptr);
        }
    }
    printf("{\"changes\": %" PRIu64 ", \"resets\": %" PRIu64 "}\n", counts[MADKV_EVENT_PUT],
           counts[MADKV_EVENT_RESET]);
    fflush(stdout);
    _exit(WIRE_EXIT_OK); /* closing thousands of handles one by one takes long */
}
