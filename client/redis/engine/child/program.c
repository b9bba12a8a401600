#include "client/redis/engine/child/program.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { VERSION_MS = 30000 }; /* a program that is silent for longer is none of ours */

static bool take_path(struct program *self, const char *path)
{
    return access(path, X_OK) == 0 && realpath(path, self->path) != NULL;
}

static bool search_path(struct program *self, const char *name)
{
    const char *folders = getenv("PATH");
    char path[PATH_MAX];
    if (strchr(name, '/') != NULL)
        return take_path(self, name);
    for (folders = folders == NULL ? "/usr/local/bin:/usr/bin" : folders; *folders != '\0';) {
        size_t size = strcspn(folders, ":");
        snprintf(path, sizeof path, "%.*s/%s", (int)size, folders, name);
        if (size > 0 && take_path(self, path))
            return true;
        folders += size + (folders[size] == ':');
    }
    return false;
}

bool program_find(struct program *self, const char *given)
{
    static const char *const names[] = {PROGRAM_NAME, "valkey-server", PROGRAM_CHECKER_NAME,
                                        "valkey-check-rdb"};
    if (given != NULL)
        return search_path(self, given);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (search_path(self, names[i]))
            return true;
    return false;
}

/* "Redis server v=7.0.15 ...", "Valkey server v=8.1.1 ...", or "Server v=7.2.5 ..." of Valkey. */
static bool read_version(const char *text, struct engine_version *version)
{
    const char *number = strstr(text, "erver v=");
    version->is_valkey = strncmp(text, "Redis ", strlen("Redis ")) != 0;
    return number != NULL &&
           sscanf(number, "erver v=%" SCNu64 ".%" SCNu64, &version->major, &version->minor) == 2;
}

bool program_ask_version(struct program *self)
{
    char name[] = PROGRAM_NAME, flag[] = "--version", text[256] = "";
    char *const arguments[] = {name, flag, NULL};
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return false;
    pid_t pid = program_start(self->path, arguments, -1, ends[1]);
    close(ends[1]);
    struct pollfd wait = {.fd = ends[0], .events = POLLIN};
    bool has_said =
        pid > 0 && poll(&wait, 1, VERSION_MS) == 1 && read(ends[0], text, sizeof text - 1) > 0;
    if (pid > 0)
        program_kill(pid);
    close(ends[0]);
    return has_said && read_version(text, &self->version);
}

pid_t program_start(const char *path, char *const *arguments, int input, int output)
{
    char *const environment[] = {NULL}; /* ours may hold the password and a key */
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t none, all;
    pid_t pid;
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawn_file_actions_init(&files);
    if (input >= 0)
        posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&files, output, STDERR_FILENO);
    posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &all);
    posix_spawnattr_setflags(&attributes,
                             POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    int failed = posix_spawn(&pid, path, &files, &attributes, arguments, environment);
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
    errno = failed;
    return failed == 0 ? pid : -1;
}

void program_kill(pid_t pid)
{
    kill(-pid, SIGKILL);
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
        continue;
}
