#include "tests/unit/admin/command.h"

#include <check.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdint.h>
#include <sys/wait.h>
#include <unistd.h>

/* Up to the end, also of what does not fit. */
static void read_all(int file, char *output, size_t room)
{
    char rest[4096];
    size_t size = 0;
    ssize_t got = 1;
    while (got > 0) {
        bool fits = size + 1 < room;
        got = read(file, fits ? output + size : rest, fits ? room - size - 1 : sizeof rest);
        size += fits && got > 0 ? (size_t)got : 0;
    }
    output[size] = '\0';
}

int command_run(const char *const arguments[], char *output, size_t room)
{
    int ends[2], status = -1;
    pid_t child;
    posix_spawn_file_actions_t actions;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return -1;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDERR_FILENO);
    bool runs = posix_spawnp(&child, arguments[0], &actions, NULL,
                             (char *const *)(uintptr_t)arguments, environ) == 0;
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    read_all(ends[0], output, room);
    close(ends[0]);
    if (!runs || waitpid(child, &status, 0) != child || !WIFEXITED(status))
        return -1;
    return WEXITSTATUS(status);
}

void command_remove(const char *directory)
{
    char output[256];
    const char *const arguments[] = {"rm", "-r", directory, NULL};
    ck_assert_msg(command_run(arguments, output, sizeof output) == 0, "%s", output);
}
