/* Two processes do the work. The first only reports signals to the second, the supervisor, which
 * holds the key and runs the command. If either is killed, the other ends all processes of the
 * command: none may work on when the next holder begins.
 *
 * The command stays in their process group, so it keeps the terminal. A signal that both of them get
 * was sent to the whole job, as by Ctrl-C, `kill %1` or systemd, so the command has it already. The
 * supervisor has another name, so that `pkill madkv-client` reaches only the first. */
#include "client/cli/lock_command.h"

#include <bsd/unistd.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/descendants.h"
#include "client/net/clock.h"
#include "client/net/key.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"
#include "wire/cli/signals.h"

/* As shells have them. */
enum { EXIT_CANNOT_RUN = 126, EXIT_NOT_FOUND = 127, EXIT_SIGNALLED = 128 };

#define GRACE_MAX (5 * WIRE_SECOND) /* from SIGTERM to SIGKILL, or a tenth of the TTL */
#define REPORT SIGRTMIN /* from the first process; its value is the signal that came there */
#define SPREAD_TIME (100 * WIRE_MS) /* in which a sender signals all processes of a job */
#define LEAVE_TIME WIRE_SECOND      /* that a release waits for the service after a signal */

/* A signal that is yet to be passed on. */
struct arrival {
    bool at_first;      /* the first process got it */
    bool at_supervisor; /* the supervisor got it */
    wire_time due;      /* when it is passed on; 0: it has not come */
};

struct supervisor {
    const struct madkv_leasing *what; /* it holds */
    const char *noun;                 /* for that, in messages */
    struct madkv *kv;                 /* has the lease */
    uint64_t lease;                   /* its number */
    struct madkv_lease_status status; /* after the last wait */
    wire_time valid_until;            /* by the last status in which it was held */
    int signals;                      /* a signalfd */
    pid_t first;                      /* the process that started this one */
    pid_t command;                    /* 0: it does not run */
    int command_status;               /* as waitpid gave it */
    struct arrival arrivals[NSIG];    /* by the signal's number */
    int ending;          /* the last signal that this process does not ignore; 0: none came */
    int owed;            /* the last signal, until the command's other processes have it; or 0 */
    bool is_owed_to_job; /* that signal was sent to the whole job */
    wire_time kill_at;   /* the command got SIGTERM, and gets SIGKILL then; else WIRE_NEVER */
    wire_time say_at;    /* it says then that the command left processes behind; or WIRE_NEVER */
};

static bool is_ignored(int number)
{
    struct sigaction action;
    return sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN;
}

/* The first process has reported all signals that it had when the supervisor asked. */
static void note_echo(struct supervisor *self)
{
    for (int number = 1; number < NSIG; number++) {
        if (self->arrivals[number].due == WIRE_NEVER)
            self->arrivals[number].due = client_clock() + SPREAD_TIME;
    }
}

static void note_signal(struct supervisor *self, const struct signalfd_siginfo *came)
{
    const bool is_report = (int)came->ssi_signo == REPORT;
    const int number = is_report ? came->ssi_int : (int)came->ssi_signo;
    if (number == REPORT)
        note_echo(self);
    if (number <= 0 || number >= REPORT || number == SIGCHLD)
        return;
    struct arrival *arrival = &self->arrivals[number];
    if (is_report && !arrival->at_first) {
        arrival->due = client_clock() + SPREAD_TIME;
    } else if (arrival->due == 0 && getppid() == self->first) {
        arrival->due = WIRE_NEVER;
        kill(self->first, REPORT); /* which it reports after any signal with a lower number */
    }
    *(is_report ? &arrival->at_first : &arrival->at_supervisor) = true;
    self->ending = is_ignored(number) ? self->ending : number;
}

/* --- the key ---------------------------------------------------------------------------------- */

/* Sleeps until the lease changes or a signal comes, or until that moment. */
static void wait_until(struct supervisor *self, wire_time moment)
{
    struct pollfd ready[] = {{.fd = self->signals, .events = POLLIN},
                             {.fd = madkv_descriptor(self->kv), .events = POLLIN}};
    struct madkv_result result;
    const wire_time left = wire_time_min(moment, client_clock() + WIRE_SECOND) - client_clock();
    poll(ready, 2, left < 0 ? 0 : (int)(left / WIRE_MS) + 1);
    while (madkv_wait(self->kv, 0, &result) == MADKV_OK)
        continue;
    const wire_time asked = client_clock();
    if (!madkv_lease_status(self->kv, self->lease, &self->status))
        self->status = (struct madkv_lease_status){MADKV_LEASE_FAILED, .outcome = MADKV_HUNG_UP};
    if (self->status.state == MADKV_LEASE_HELD)
        self->valid_until = asked + self->status.valid_ms * WIRE_MS;
    for (struct signalfd_siginfo came; read(self->signals, &came, sizeof came) > 0;)
        note_signal(self, &came);
}

/* Returns true if the key was held until now. A signal shortens the wait for the service. */
static bool release(struct supervisor *self)
{
    madkv_lease_release(self->kv, self->lease);
    wire_time end = WIRE_NEVER;
    while (self->status.state < MADKV_LEASE_RELEASED && client_clock() < end) {
        if (self->ending != 0 && end == WIRE_NEVER)
            end = client_clock() + LEAVE_TIME;
        wait_until(self, end);
    }
    if (self->status.state < MADKV_LEASE_RELEASED && self->status.was_held)
        wire_say(
            "the service has not confirmed the release of '%s', which may stay until its TTL ends",
            (const char *)self->what->key);
    return self->status.was_held;
}

/* A signal ends the wait and the program, after it has left the queue. */
static enum madkv_outcome acquire(struct supervisor *self)
{
    const enum madkv_outcome outcome = madkv_lease_start(self->kv, self->what, &self->lease);
    while (outcome == MADKV_OK && (self->status.state == MADKV_LEASE_WAITING ||
                                   self->status.state == MADKV_LEASE_ENDING)) {
        wait_until(self, WIRE_NEVER);
        const int number = getppid() != self->first ? SIGTERM : self->ending;
        if (number == 0)
            continue;
        release(self);
        madkv_close(&self->kv);
        wire_signals_die_of(number);
    }
    return outcome == MADKV_OK ? self->status.outcome : outcome;
}

/* --- the command ------------------------------------------------------------------------------ */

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

/* In the child. If the parent is killed, nothing renews the key, so the command dies too. */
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

/* A shell's background jobs ignore Ctrl-C and Ctrl-\, so they get SIGTERM in their place. */
static int for_others(int number)
{
    return number == SIGINT || number == SIGQUIT ? SIGTERM : number;
}

/* Reaps the processes that have ended. Returns false if none is left. */
static bool reap(struct supervisor *self)
{
    pid_t ended;
    int status;
    while ((ended = waitpid(-1, &status, WNOHANG)) > 0) {
        if (ended == self->command) {
            self->command = 0;
            self->command_status = status;
            self->say_at = client_clock() + WIRE_SECOND;
            if (WIFEXITED(status) && for_others(self->ending) != SIGTERM)
                self->owed = self->ending =
                    0; /* the command has handled it, as a reload or the like */
        }
    }
    return ended == 0;
}

/* The command alone gets a signal, so that it can end its processes in order. Those that it leaves
 * behind get the signal afterwards. Returns when it has to be called next. */
static wire_time pass_on(struct supervisor *self)
{
    wire_time due = WIRE_NEVER;
    for (int number = 1; number < NSIG; number++) {
        const struct arrival arrival = self->arrivals[number];
        if (arrival.due == 0)
            continue;
        if (client_clock() < arrival.due) {
            due = wire_time_min(due, arrival.due);
            continue;
        }
        self->arrivals[number] = (struct arrival){0};
        self->owed = number;
        self->is_owed_to_job = arrival.at_first && arrival.at_supervisor;
        if (self->command != 0 && !(self->is_owed_to_job && getpgid(self->command) == getpgrp()))
            kill(self->command, number);
    }
    if (self->command == 0 && self->owed != 0) {
        descendants_signal(for_others(self->owed), self->is_owed_to_job ? self->owed : 0);
        self->owed = 0;
    }
    return due;
}

/* Sends SIGTERM so early that SIGKILL comes before the key can expire. Returns when it has to be
 * called next. */
static wire_time end_in_time(struct supervisor *self)
{
    const uint64_t ttl_ms = self->what->ttl_ms == 0 ? MADKV_LOCK_TTL_MS : self->what->ttl_ms;
    const wire_time grace = wire_time_min((wire_time)ttl_ms * WIRE_MS / 10, GRACE_MAX);
    const wire_time now = client_clock();
    if (self->kill_at == WIRE_NEVER && self->status.state == MADKV_LEASE_HELD &&
        now < self->valid_until - grace && getppid() == self->first)
        return self->valid_until - grace;
    if (self->kill_at == WIRE_NEVER) {
        descendants_signal(SIGTERM, 0);
        self->kill_at = wire_time_min(now + grace, self->valid_until);
    }
    return self->kill_at;
}

static void supervise(struct supervisor *self)
{
    while (reap(self) && client_clock() < self->kill_at) {
        const wire_time due = pass_on(self);
        if (client_clock() >= self->say_at) {
            wire_say("waiting for processes that the command left behind, with the %s '%s'",
                     self->noun, (const char *)self->what->key);
            self->say_at = WIRE_NEVER;
        }
        wait_until(self, wire_time_min(wire_time_min(end_in_time(self), due), self->say_at));
    }
    descendants_kill();
}

/* Releases the key in the end. Returns the exit status. */
static int run_under(struct supervisor *self, char *const *command, const sigset_t *mask)
{
    const pid_t parent = getpid();
    self->command = fork();
    if (self->command == 0)
        become_command(command, parent, mask);
    if (self->command < 0) {
        wire_say("cannot start '%s': %s", command[0], strerror(errno));
        release(self);
        return WIRE_EXIT_FAILED;
    }
    supervise(self);
    const int status = self->command_status;
    if (release(self) && self->kill_at == WIRE_NEVER)
        return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_SIGNALLED + WTERMSIG(status);
    if (getppid() == self->first)
        wire_say("lost the %s '%s'; %s", self->noun, (const char *)self->what->key,
                 self->kill_at == WIRE_NEVER ? "the command may have run without it"
                                             : "killed the command");
    return WIRE_EXIT_UNKNOWN;
}

static int run_supervisor(struct supervisor *self, struct madkv_options options,
                          char *const *command, const sigset_t *mask)
{
    const char *problem;
    int status;
    options.watch = false; /* stdout is the command's: the key stays when its reader leaves */
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    prctl(PR_SET_PDEATHSIG, SIGCHLD);
    prctl(PR_SET_NAME, "supervisor");
    setproctitle("-supervisor of process %d", (int)self->first);
    if (madkv_open(&options, &self->kv, &problem) != MADKV_OK)
        wire_say_die(WIRE_EXIT_USAGE, "%s", problem);
    const enum madkv_outcome outcome = acquire(self);
    if (outcome == MADKV_OK && self->status.state == MADKV_LEASE_HELD) {
        export_settings(&options, self->status.token);
        status = run_under(self, command, mask);
    } else {
        wire_say("the command did not run: %s",
                 outcome == MADKV_OK ? "its key was lost at once" : madkv_problem(self->kv));
        status = outcome == MADKV_LATE      ? WIRE_EXIT_ABSENT
                 : outcome == MADKV_INVALID ? WIRE_EXIT_USAGE
                                            : WIRE_EXIT_FAILED;
    }
    madkv_close(&self->kv);
    return status;
}

/* --- the first process ------------------------------------------------------------------------ */

/* Reports signals, and ends as the supervisor does. */
static int follow(pid_t supervisor, const sigset_t *signals)
{
    int status;
    while (waitpid(supervisor, &status, WNOHANG) != supervisor) {
        const int number = sigwaitinfo(signals, NULL);
        if (number > 0)
            sigqueue(supervisor, REPORT, (union sigval){.sival_int = number});
    }
    if (WIFEXITED(status))
        return WEXITSTATUS(status);
    if (!sigismember(signals, WTERMSIG(status)))
        descendants_kill();
    wire_signals_die_of(WTERMSIG(status));
}

int lock_command_run(const struct madkv_options *options, const struct madkv_leasing *what,
                     char *const *command)
{
    static const int numbers[] = {SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
    sigset_t signals, before;
    sigemptyset(&signals);
    sigaddset(&signals, REPORT);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        sigaddset(&signals, numbers[i]);
    signal(SIGCHLD, SIG_DFL); /* if it is ignored, the kernel drops the command's status */
    sigprocmask(SIG_BLOCK, &signals, &before);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    struct supervisor self = {.what = what,
                              .noun = what->is_lock ? "lock" : "lease of",
                              .signals = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK),
                              .first = getpid(),
                              .kill_at = WIRE_NEVER,
                              .say_at = WIRE_NEVER};
    const pid_t supervisor = self.signals < 0 ? -1 : fork();
    if (supervisor < 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot start '%s': %s", command[0], strerror(errno));
    return supervisor == 0 ? run_supervisor(&self, *options, command, &before)
                           : follow(supervisor, &signals);
}
