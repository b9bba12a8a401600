/* Runs a command while it holds a lock, on whichever machine, as flock(1) does on one. Build and
 * run:
 *
 *     cc lock.c $(pkg-config --cflags --libs madkv) -o lock
 *     ./lock 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 nightly ./job        (the managers'
 * addresses, a name)
 *
 * The lock is renewed while the command runs, and is free again soon after its holder died. A
 * holder that loses it ends the command. A holder that was only stopped may wake up after the next
 * one began. Therefore the command finds a fencing token in MADKV_FENCE, which rises from holder to
 * holder: a system that it writes to should refuse a lower one than it has seen. */
#include <err.h>
#include <inttypes.h>
#include <madkv.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* Runs the command to its end, or until the lock is lost. Returns its exit status. */
static int run(struct madkv_lock *lock, char **command)
{
    char token[24];
    sigset_t ends, before;
    int status;
    snprintf(token, sizeof token, "%" PRIu64, madkv_lock_token(lock));
    setenv("MADKV_FENCE", token, 1);
    sigemptyset(&ends);
    sigaddset(&ends, SIGCHLD);
    sigprocmask(SIG_BLOCK, &ends, &before);
    pid_t child = fork();
    if (child < 0)
        err(1, "fork");
    if (child == 0) {
        sigprocmask(SIG_SETMASK, &before, NULL);
        execvp(command[0], command);
        err(127, "%s", command[0]);
    }
    while (waitpid(child, &status, WNOHANG) == 0) {
        int64_t next_ms;
        if (!madkv_lock_renew(lock, &next_ms)) {
            kill(child, SIGKILL);
            waitpid(child, &status, 0);
            errx(1, "the lock is lost, and the command was ended");
        }
        struct timespec pause = {.tv_sec = next_ms / 1000, .tv_nsec = next_ms % 1000 * 1000000};
        sigtimedwait(&ends, NULL, &pause);
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int main(int argc, char **argv)
{
    if (argc < 4)
        errx(2, "usage: lock ADDRESS,... NAME COMMAND...");
    struct madkv_options options = {.manager_addrs = argv[1]};
    struct madkv_locking what = {.key = argv[2], .key_size = strlen(argv[2])};
    struct madkv *kv;
    struct madkv_lock *lock;
    const char *problem;
    if (madkv_open(&options, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    if (madkv_lock_acquire(kv, &what, &lock) != MADKV_OK)
        errx(1, "%s", madkv_problem(kv));
    int status = run(lock, argv + 3);
    if (!madkv_lock_release(&lock))
        errx(1, "the lock was lost before the command ended");
    madkv_close(&kv);
    return status;
}
