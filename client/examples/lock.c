/* Runs a command while it holds a lock, on whichever machine, as flock(1) does on one. Build and
 * run:
 *
 *     cc lock.c $(pkg-config --cflags --libs madkv) -o lock
 *     ./lock 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 nightly ./job        (the managers'
 * addresses, a name)
 *
 * The lock is a key that lives for LIFE_MS and is renewed while the command runs. So it is free
 * again soon after its holder died; and a holder that cannot renew it ends the command. A holder
 * that was only asleep may wake up after the next one began. Therefore the command finds a number
 * in MADKV_FENCE that rises from holder to holder: what it writes to should refuse whoever comes
 * with a lower one than it has seen. A program that waits for the lock watches its key. */
#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <madkv.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { LIFE_MS = 10000, RENEW_MS = LIFE_MS / 4, RETRY_MS = 50 };

struct lock {
    struct madkv *kv;
    const char *name;
    char holder[17]; /* who we are: a random number */
};

static struct madkv_guard guard_of(const struct lock *lock, enum madkv_guard_kind kind)
{
    return (struct madkv_guard){.kind = kind,
                                .key = lock->name,
                                .key_size = strlen(lock->name),
                                .value = lock->holder,
                                .value_size = strlen(lock->holder)};
}

/* Does that to the lock if the guard holds. What is there of it then is *item. */
static enum madkv_outcome change(struct lock *lock, enum madkv_guard_kind if_kind,
                                 enum madkv_effect_kind kind, bool *held, struct madkv_item *item)
{
    struct madkv_guard guard = guard_of(lock, if_kind);
    struct madkv_effect effect = {.kind = kind,
                                  .key = guard.key,
                                  .key_size = guard.key_size,
                                  .value = guard.value,
                                  .value_size = guard.value_size,
                                  .life_ms = LIFE_MS};
    struct madkv_checked checked;
    enum madkv_outcome outcome = madkv_check(lock->kv, &guard, 1, &effect, 1, &checked);
    *held = outcome == MADKV_OK && checked.end == MADKV_HELD;
    if (outcome == MADKV_OK)
        madkv_next_item(lock->kv, item);
    return outcome;
}

/* Returns once the lock may be free: its key is gone, or what was left of its life has passed. */
static void wait_for_release(struct lock *lock, uint64_t life_ms)
{
    struct madkv_watching what = {.key = lock->name, .key_size = strlen(lock->name)};
    struct madkv_result result;
    struct madkv_event event;
    uint64_t watch;
    bool is_there = false, is_free = false;
    if (madkv_watch(lock->kv, &what, &watch) != MADKV_OK)
        errx(2, "%s", madkv_problem(lock->kv));
    while (!is_free && madkv_wait(lock->kv, (int64_t)life_ms, &result) == MADKV_OK) {
        if (result.outcome != MADKV_OK) { /* an older service cannot watch */
            nanosleep(&(struct timespec){.tv_nsec = RETRY_MS * 1000000L}, NULL);
            break;
        }
        while (madkv_next_event(lock->kv, &event)) {
            if (event.kind != MADKV_EVENT_CURRENT)
                is_there = event.kind == MADKV_EVENT_PAIR || event.kind == MADKV_EVENT_PUT;
            is_free = !is_there;
        }
    }
    madkv_unwatch(lock->kv, watch);
}

/* Waits for the lock and returns its number. */
static uint64_t take(struct lock *lock)
{
    for (;;) {
        struct madkv_item item = {0};
        bool held;
        enum madkv_outcome outcome = change(lock, MADKV_ABSENT, MADKV_DO_PUT, &held, &item);
        /* A call whose outcome is unknown may have taken it, and then we find ourselves there. */
        bool ours = outcome == MADKV_OK && !held && item.value.size == strlen(lock->holder) &&
                    memcmp(item.value.data, lock->holder, item.value.size) == 0;
        if (held || ours)
            return item.version;
        if (outcome != MADKV_OK)
            warnx("%s", madkv_problem(lock->kv));
        wait_for_release(lock, item.life_ms == MADKV_EVER ? LIFE_MS : item.life_ms);
    }
}

/* Runs it to its end, or until the lock is lost. Returns its exit status. */
static int run(struct lock *lock, char **command, uint64_t fence)
{
    char text[24];
    sigset_t ends, before;
    int status;
    snprintf(text, sizeof text, "%" PRIu64, fence);
    setenv("MADKV_FENCE", text, 1);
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
        struct timespec pause = {.tv_sec = RENEW_MS / 1000, .tv_nsec = RENEW_MS % 1000 * 1000000L};
        struct madkv_item item;
        bool held = true;
        if (sigtimedwait(&ends, NULL, &pause) < 0 && errno == EAGAIN)
            change(lock, MADKV_HAS_VALUE, MADKV_DO_LIVE, &held, &item);
        if (!held) {
            kill(child, SIGKILL);
            waitpid(child, &status, 0);
            errx(1, "the lock is lost, and the command was ended");
        }
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int main(int argc, char **argv)
{
    struct madkv_options options = {.manager_addrs = argc > 1 ? argv[1] : "",
                                    .timeout_ms = RENEW_MS};
    struct lock lock = {.name = argc > 2 ? argv[2] : ""};
    struct madkv_item item;
    const char *problem;
    uint64_t random;
    bool held;
    if (argc < 4)
        errx(2, "given %d arguments, expected the managers' addresses, a name and a command",
             argc - 1);
    if (getrandom(&random, sizeof random, 0) != sizeof random)
        err(1, "getrandom");
    snprintf(lock.holder, sizeof lock.holder, "%016" PRIx64, random);
    if (madkv_open(&options, &lock.kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    int status = run(&lock, argv + 3, take(&lock));
    change(&lock, MADKV_HAS_VALUE, MADKV_DO_DELETE, &held,
           &item); /* if that fails, its life ends soon */
    madkv_close(&lock.kv);
    return status;
}
