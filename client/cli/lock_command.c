#include "client/cli/lock_command.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/net/key.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"

/* As shells have them. */
enum { EXIT_CANNOT_RUN = 126, EXIT_NOT_FOUND = 127, EXIT_SIGNALLED = 128 };

/* The command gets the token, and can call the same cluster with the same key. */
static void export_settings(const struct madkv_options *options, uint64_t token)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, token);
    setenv("MADKV_FENCE", text, 1);
    if (options->manager_addrs != NULL)
        setenv("MADKV_MANAGER_ADDRS", options->manager_addrs, 1);
    client_key_export();
}

/* In the child. If the parent is killed, nothing renews the lock, so the command dies too. */
static void become_command(char *const *command, pid_t parent, const sigset_t *mask)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
        _exit(EXIT_CANNOT_RUN);
    signal(SIGPIPE, SIG_DFL);
    sigprocmask(SIG_SETMASK, mask, NULL);
    execvp(command[0], command);
    wire_say_die(errno == ENOENT ? EXIT_NOT_FOUND : EXIT_CANNOT_RUN, "cannot run '%s': %s",
                 command[0], strerror(errno));
}

/* Kills the children that /proc lists. False: it lists none. */
static bool kill_children(void)
{
    int child;
    bool has_killed = false;
    FILE *list = fopen("/proc/thread-self/children", "re");
    if (list == NULL)
        return false;
    while (fscanf(list, "%d", &child) == 1)
        has_killed = kill(child, SIGKILL) == 0 || has_killed;
    fclose(list);
    return has_killed;
}

/* This process is a subreaper: the children of each process that dies become its own. */
static void kill_descendants(pid_t command)
{
    kill(command, SIGKILL);
    waitpid(command, NULL, 0);
    while (kill_children())
        wait(NULL);
}

/* Reaps the children that have ended. True: the command is among them. */
static bool has_ended(pid_t command, int *status)
{
    pid_t ended;
    while ((ended = waitpid(-1, status, WNOHANG)) > 0)
        if (ended == command)
            return true;
    return false;
}

/* Renews the lock and passes signals on until the command ends. False: the lock was lost first. */
static bool supervise(struct madkv_lock *lock, pid_t command, const sigset_t *signals, int *status)
{
    int64_t next_ms;
    while (!has_ended(command, status)) {
        siginfo_t came;
        if (!madkv_lock_renew(lock, &next_ms))
            return false;
        struct timespec pause = {.tv_sec = next_ms / 1000, .tv_nsec = next_ms % 1000 * 1000000};
        int number = sigtimedwait(signals, &came, &pause);
        /* The terminal sends Ctrl-C to the command by itself. */
        if (number > 0 && number != SIGCHLD && !(number == SIGINT && came.si_code == SI_KERNEL))
            kill(command, number);
    }
    return true;
}

/* Releases the lock in the end. Returns the exit status. */
static int run_under(struct madkv_lock *lock, const char *name, char *const *command)
{
    static const int numbers[] = {SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM};
    const pid_t parent = getpid();
    sigset_t signals, before;
    int status = 0;
    sigemptyset(&signals);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        sigaddset(&signals, numbers[i]);
    signal(SIGCHLD, SIG_DFL); /* if it is ignored, the kernel drops the command's status */
    sigprocmask(SIG_BLOCK, &signals, &before);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t child = fork();
    if (child == 0)
        become_command(command, parent, &before);
    if (child < 0) {
        wire_say("cannot start '%s': %s", command[0], strerror(errno));
        madkv_lock_release(&lock);
        return WIRE_EXIT_FAILED;
    }
    bool has_finished = supervise(lock, child, &signals, &status);
    if (!has_finished)
        kill_descendants(child);
    if (madkv_lock_release(&lock))
        return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_SIGNALLED + WTERMSIG(status);
    wire_say("lost the lock '%s'; %s", name,
             has_finished ? "the command may have run without it" : "killed the command");
    return WIRE_EXIT_UNKNOWN;
}

/* Says on a terminal why nothing happens. */
static enum madkv_outcome acquire(struct madkv *kv, const char *name, uint64_t ttl_ms,
                                  int64_t timeout_ms, struct madkv_lock **lock)
{
    struct madkv_locking what = {.key = name,
                                 .key_size = strlen(name),
                                 .ttl_ms = ttl_ms,
                                 .has_limit = timeout_ms > 0,
                                 .wait_ms = timeout_ms};
    bool is_taken = false;
    struct madkv_bytes holder;
    if (isatty(STDERR_FILENO) &&
        madkv_get(kv, name, what.key_size, &is_taken, &holder) == MADKV_OK && is_taken)
        wire_say("waiting for the lock '%s': another holder has it", name);
    return madkv_lock_acquire(kv, &what, lock);
}

int lock_command_run(const struct madkv_options *options, const char *name, uint64_t ttl_ms,
                     char *const *command)
{
    struct madkv_options own = *options;
    struct madkv *kv;
    struct madkv_lock *lock;
    const char *problem;
    int status;
    own.watch = false; /* stdout is the command's: the lock stays when its reader leaves */
    if (madkv_open(&own, &kv, &problem) != MADKV_OK)
        wire_say_die(WIRE_EXIT_USAGE, "%s", problem);
    enum madkv_outcome outcome = acquire(kv, name, ttl_ms, options->timeout_ms, &lock);
    if (outcome == MADKV_OK) {
        export_settings(options, madkv_lock_token(lock));
        status = run_under(lock, name, command);
    } else {
        wire_say("the command did not run: %s", madkv_problem(kv));
        status = outcome == MADKV_LATE      ? WIRE_EXIT_ABSENT
                 : outcome == MADKV_INVALID ? WIRE_EXIT_USAGE
                                            : WIRE_EXIT_FAILED;
    }
    madkv_close(&kv);
    return status;
}
