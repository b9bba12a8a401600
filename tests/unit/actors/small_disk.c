#include "tests/unit/actors/small_disk.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "tests/unit/support/capture.h"
#include "tests/unit/support/test.h"

void small_disk_run(void (*test)(void *context), void *context)
{
    struct capture capture = capture_run(test, context);
    if (capture.status == TEST_SKIPPED)
        test_skip("mounting a small disk needs root, or a user namespace");
    else
        ck_assert_msg(capture.status == 0, "status %d: %s%s", capture.status, capture.out, capture.err);
}

static bool write_text(const char *path, const char *text)
{
    int file = open(path, O_WRONLY);
    return file >= 0 && write(file, text, strlen(text)) > 0 && close(file) == 0;
}

/* In a user namespace of its own, any user may mount a tmpfs. */
static bool enter_user_namespace(void)
{
    char user[32], group[32];
    snprintf(user, sizeof user, "%u %u 1", geteuid(), geteuid());
    snprintf(group, sizeof group, "%u %u 1", getegid(), getegid());
    return unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0 && write_text("/proc/self/setgroups", "deny") &&
           write_text("/proc/self/uid_map", user) && write_text("/proc/self/gid_map", group);
}

void small_disk_mount(const char *directory, size_t bytes)
{
    char options[64];
    snprintf(options, sizeof options, "size=%zu", bytes);
    if ((unshare(CLONE_NEWNS) != 0 && !enter_user_namespace()) ||
        mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 || mount("tmpfs", directory, "tmpfs", 0, options) != 0)
        _exit(TEST_SKIPPED);
}
