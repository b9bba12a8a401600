#include "client/redis/engine/settings.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "actors/net/socket.h"
#include "client/redis/engine/child/keeper.h"
#include "wire/cli/memory.h"
#include "client/redis/engine/rules/role.h"
#include "wire/cli/say.h"
#include "wire/net/port.h"
#include "wire/net/own_name.h"

#define EVENT_LETTERS "KEg$lshzxetmdnA"

#define STRING_LEAST ((uint64_t)1 << 20)  /* Redis takes no lower proto-max-bulk-len */
#define STRING_MOST ((uint64_t)512 << 20) /* Redis' own */

enum { OLDEST_MAJOR = 7 }; /* the first Redis that begins a new append-only file with a snapshot */

static void refuse_without_engine(const struct engine_flags *flags,
                                  const struct wire_program *program)
{
    if (flags->listen != NULL || flags->program != NULL || flags->folder != NULL ||
        flags->lease != NULL || flags->memory_mb != 0 || flags->only_forwards ||
        flags->import_path != NULL || flags->export_path != NULL)
        wire_flags_fail(program, "engine", NULL, "a NAME, since another --engine flag is given");
}

static void take_program(struct program *self, const char *given,
                         const struct wire_program *program)
{
    if (!program_find(self, given))
        wire_flags_fail(program, "engine_program", given,
                        "a redis-server or valkey-server%s; install the package redis-tools or "
                        "valkey-tools",
                        given == NULL ? ", and PATH has none" : "");
    if (!program_ask_version(self))
        wire_flags_fail(program, "engine_program", self->path,
                        "a redis-server or valkey-server, which prints its version for --version");
    if (self->version.major < OLDEST_MAJOR)
        wire_flags_fail(program, "engine_program", self->path,
                        "Redis 7 or later, or Valkey; this is version %" PRIu64 ".%" PRIu64,
                        self->version.major, self->version.minor);
}

static uint64_t number_for_tests(const char *variable, uint64_t usual)
{
    const char *given = getenv(variable);
    return given == NULL ? usual : strtoull(given, NULL, 10);
}

static void take_folder(struct engine_settings *self, const char *given,
                        const struct wire_program *program)
{
    char inside[PATH_MAX];
    struct statvfs system = {0};
    snprintf(inside, sizeof inside, "%s/.", given);
    if (given[0] == '\0' || access(inside, W_OK | X_OK) != 0 ||
        realpath(given, self->folder) == NULL || statvfs(self->folder, &system) != 0)
        wire_flags_fail(program, "engine_dir", given, "a folder that this user can write");
    self->folder_bytes =
        system.f_blocks == 0 ? UINT64_MAX : (uint64_t)system.f_blocks * system.f_frsize;
}

static uint64_t least(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

static uint64_t most(uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

/* The system can drop the pages of files on a disk, so only others count for a limit of memory. */
static bool is_in_memory(const char *folder)
{
    struct statfs system;
    return statfs(folder, &system) != 0 || system.f_type == TMPFS_MAGIC ||
           (uint32_t)system.f_type == RAMFS_MAGIC;
}

static uint64_t cgroup_share(void)
{
    return memory_of_cgroup() / 8 * 3;
}

/* The one budget of an engine. In parts of a cgroup's limit, and without flags:
 *
 *     serving    data 1/4    a new snapshot 1/4    buffers here 1/6, and in Redis 5/24
 *     takeover   data 1/4, at most 3/8    snapshot and log 3/8
 *
 * The rest is for the programs, and the pages that change while Redis writes a snapshot. A host
 * without such a limit gives the data a third, and the files a half. */
static void fit_limits(struct engine_settings *self, uint64_t memory_mb)
{
    const uint64_t share = least(cgroup_share(), memory_of_host() / 2), all = memory_limit();
    const uint64_t files = least(self->folder_bytes, share);
    if (is_in_memory(self->folder))
        self->folder_bytes = files;
    self->memory_bytes = memory_mb != 0 ? memory_mb << 20 : files / 3 * 2;
    self->memory_bytes_max = most(share, self->memory_bytes + self->memory_bytes / 4);
    self->buffer_bytes = (all - least(2 * self->memory_bytes, all / 4 * 3)) / 3;
    self->string_bytes = least(most(self->buffer_bytes / 16 * 15, STRING_LEAST), STRING_MOST);
    self->command_bytes = least(self->buffer_bytes, self->folder_bytes) / 4;
}

static void take_task(struct engine_settings *self, const struct engine_flags *flags,
                      const struct wire_program *program)
{
    self->import_path = flags->import_path;
    self->export_path = flags->export_path;
    self->only_forwards = flags->only_forwards;
    if ((self->import_path != NULL) + (self->export_path != NULL) + self->only_forwards > 1)
        wire_flags_fail(program, self->only_forwards ? "engine_forward_only" : "engine_import",
                        self->export_path != NULL ? "--engine_export, too" : "--engine_import, too",
                        "only one of them");
}

void engine_settings_take(struct engine_settings *self, const struct engine_flags *flags,
                          const struct wire_program *program)
{
    struct wire_address address;
    self->name = flags->name;
    if (flags->name == NULL) {
        refuse_without_engine(flags, program);
        return;
    }
    if (!engine_name_ok(span_text(flags->name)))
        wire_flags_fail(program, "engine", flags->name,
                        "a name of 1 to 24 letters, digits, '-', '_' and '.'");
    if (flags->keeps_all)
        wire_flags_fail(program, "no_flush", "--engine, too",
                        "only one of them: FLUSHALL in an engine removes only its own keys");
    self->events = flags->events == NULL ? "" : flags->events;
    if (self->events[strspn(self->events, EVENT_LETTERS)] != '\0')
        wire_flags_fail(program, "notify_keyspace_events", self->events, "letters of %s",
                        EVENT_LETTERS);
    wire_flags_addresses(program, "engine_listen", flags->listen, &address, 1);
    self->lease =
        wire_flags_seconds(program, "engine_lease", flags->lease == NULL ? "2" : flags->lease, 0.5);
    self->keep_time =
        (wire_time)number_for_tests("MADKV_ENGINE_KEEP_MS", ROLE_KEEP_TIME / WIRE_MS) * WIRE_MS;
    self->snapshot_bytes = number_for_tests("MADKV_ENGINE_SNAPSHOT_BYTES", ROLE_SNAPSHOT_BYTES);
    self->waits_for_store = !flags->has_timeout;
    take_task(self, flags, program);
    if (self->only_forwards || self->export_path != NULL)
        return;
    take_folder(self, flags->folder == NULL ? "/dev/shm" : flags->folder, program);
    fit_limits(self, flags->memory_mb);
    take_program(&self->program, flags->program, program);
}

/* --- the address ------------------------------------------------------------------------------ */

/* Finds the own IP address on the route to `address`, without sending anything. */
static bool find_route(const char *address, char host[WIRE_ADDRESS_TEXT_MAX])
{
    const struct addrinfo hints = {.ai_family = address[0] == '[' ? AF_INET6 : AF_INET,
                                   .ai_socktype = SOCK_DGRAM};
    const char *port = strrchr(address, ':');
    const int brackets = address[0] == '[';
    struct addrinfo *found;
    snprintf(host, WIRE_ADDRESS_TEXT_MAX, "%.*s", (int)(port - address) - 2 * brackets,
             address + brackets);
    if (getaddrinfo(host, port + 1, &hints, &found) != 0)
        return false;
    int file = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool has_route = file >= 0 && connect(file, found->ai_addr, found->ai_addrlen) == 0;
    if (has_route) {
        wire_port_name(file, getsockname, host, WIRE_ADDRESS_TEXT_MAX);
        *strrchr(host, ':') = '\0';
    }
    if (file >= 0)
        close(file);
    freeaddrinfo(found);
    return has_route;
}

/* Returns false if no route leads to the cluster. Loopback counts only if no node is elsewhere. */
static bool find_host(const struct client_service *service, char host[WIRE_ADDRESS_TEXT_MAX])
{
    char found[WIRE_ADDRESS_TEXT_MAX];
    host[0] = '\0';
    for (size_t i = 0; i < service->count; i++) {
        if (!find_route(service->texts[i], found))
            continue;
        memcpy(host, found, sizeof found);
        if (strncmp(host, "127.", strlen("127.")) != 0 && strcmp(host, "[::1]") != 0)
            break;
    }
    return host[0] != '\0';
}

static void await_host(const struct client_service *service, char host[WIRE_ADDRESS_TEXT_MAX])
{
    int tries = 0;
    while (!find_host(service, host) && wire_own_name_pause("--engine", service->texts[0], tries))
        tries++;
    if (host[0] == '\0')
        wire_say_die(WIRE_EXIT_ADDRESS,
                     "--engine_listen: no route leads to %s, so this host's address is not known; "
                     "check that address, or give --engine_listen",
                     service->texts[0]);
}

void engine_settings_listen(struct engine_settings *self, const struct engine_flags *flags,
                            const struct client_service *service)
{
    char host[WIRE_ADDRESS_TEXT_MAX] = "", problem[SOCKET_PROBLEM_BYTES];
    char bound[WIRE_ADDRESS_TEXT_MAX];
    if (flags->listen == NULL || wire_address_is_any(flags->listen))
        await_host(service, host);
    else
        wire_own_name_await("--engine_listen", flags->listen);
    snprintf(self->address, sizeof self->address, "%.200s:0", host);
    self->listener = socket_listen("--engine_listen",
                                   flags->listen == NULL ? self->address : flags->listen, problem);
    if (self->listener < 0)
        wire_say_die(WIRE_EXIT_ADDRESS, "%s", problem);
    wire_port_name(self->listener, getsockname, bound, sizeof bound);
    if (host[0] == '\0')
        memcpy(self->address, bound, sizeof bound);
    else
        snprintf(self->address, sizeof self->address, "%.200s%.8s", host, strrchr(bound, ':'));
    if (self->only_forwards)
        return;
    if (self->memory_bytes > cgroup_share())
        wire_warn(
            "engine %s: --engine_memory_mb exceeds the %" PRIu64 " MiB that are safe in its "
            "container, so the system may kill the engine; raise the container's memory limit",
            self->name, cgroup_share() >> 20);
    if (self->memory_bytes > self->folder_bytes)
        wire_warn(
            "engine %s: a snapshot of --engine_memory_mb may not fit; %s and this host's memory "
            "have room for %" PRIu64 " MiB of files, and beyond that the engine refuses writes",
            self->name, self->folder, self->folder_bytes >> 20);
    if (!keeper_hides_files() && wire_keys_default() != NULL)
        wire_warn("engine %s: this kernel has no Landlock, so the engine could open the key file; "
                  "use Linux 5.19 or later",
                  self->name);
}
