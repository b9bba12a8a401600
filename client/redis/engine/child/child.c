/* The engine's process, and the control connection to it. */
#include "client/redis/engine/child/child_inside.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/un.h>
#include <unistd.h>

#include "client/net/clock.h"
#include "client/redis/engine/child/keeper.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

#define INFO_SOON (10 * WIRE_MS)   /* between two INFO while it loads or writes a snapshot */
#define INFO_LATER (500 * WIRE_MS) /* otherwise */
#define COMPLAINT_PAUSE (60 * WIRE_SECOND) /* between two lines about full memory */

enum { SILENT_SECONDS = 60 }; /* an engine that answers nothing for so long is killed */

static const struct child_run NO_RUN = {.folder = -1,
                                        .snapshot = -1,
                                        .log.file = -1,
                                        .last_log.file = -1,
                                        .list = -1,
                                        .lifeline = -1,
                                        .statm = -1,
                                        .control.descriptor = -1};

struct child *child_new(const struct child_config *config)
{
    struct child *self = wire_calloc(1, sizeof *self);
    self->config = config;
    self->set = epoll_create1(EPOLL_CLOEXEC);
    assert(self->set >= 0);
    self->run = NO_RUN;
    self->banned = lacks_new();
    signal(SIGCHLD, SIG_DFL); /* if it is ignored, a trial's exit status is lost */
    if (config->parent[0] != '\0')
        folder_sweep(config->parent);
    return self;
}

void child_free(struct child **self)
{
    child_stop(*self);
    close((*self)->set);
    lacks_free(&(*self)->banned);
    free(*self);
    *self = NULL;
}

int child_descriptor(const struct child *self)
{
    return self->set;
}

/* --- the process ------------------------------------------------------------------------------ */

static const char *fail_to_start(struct child *self)
{
    return child_fail(self,
                      "cannot start a process: %s; free memory, or raise the limits of "
                      "processes and open files",
                      strerror(errno));
}

/* The keeper starts at once, so that it also removes a folder that is still being filled. */
const char *child_prepare(struct child *self)
{
    struct child_run *run = &self->run;
    char name[] = KEEPER_NAME, program[PATH_MAX];
    char *const arguments[] = {name, program, self->path, NULL};
    struct epoll_event event = {.events = EPOLLIN};
    int ends[2];
    const char *problem = child_make_files(self);
    if (problem != NULL)
        return problem;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return fail_to_start(self);
    memcpy(program, self->config->program.path, sizeof program);
    run->lifeline = ends[0];
    pid_t keeper = program_start("/proc/self/exe", arguments, ends[1], ends[1]);
    run->keeper = keeper < 0 ? 0 : keeper;
    if (keeper < 0 || epoll_ctl(self->set, EPOLL_CTL_ADD, run->lifeline, &event) != 0)
        problem = fail_to_start(self);
    close(ends[1]);
    return problem;
}

const char *child_start(struct child *self)
{
    const char *problem = child_finish_files(self);
    if (problem == NULL && send(self->run.lifeline, "", 1, MSG_NOSIGNAL) != 1)
        problem = fail_to_start(self);
    self->run.is_started = problem == NULL;
    return problem;
}

void child_stop(struct child *self)
{
    struct child_run *run = &self->run;
    if (run->trial != 0)
        program_kill(run->trial);
    if (run->keeper != 0)
        program_kill(run->keeper);
    if (run->lifeline >= 0) {
        epoll_ctl(self->set, EPOLL_CTL_DEL, run->lifeline, NULL);
        close(run->lifeline);
    }
    wire_stream_release(&run->control);
    child_remove_files(self);
    *run = NO_RUN;
}

/* By the folder's descriptor: its path may be too long for the address of a socket. */
int child_connect(const struct child *self)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/" FOLDER_SOCKET,
             self->run.folder);
    int file = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (file < 0 || connect(file, (const struct sockaddr *)&address, sizeof address) == 0)
        return file;
    int error = errno;
    close(file);
    errno = error;
    return -1;
}

/* --- its output ------------------------------------------------------------------------------- */

/* For a subscriber Redis has a limit of its own. */
static void tell_closing(struct child *self, wire_time now)
{
    bool subscribes = strstr(self->run.output.saying, " flags=P") != NULL;
    wire_say_gated(&self->gate, now, "engine %s: closed a client's connection: %s",
                   self->config->name,
                   subscribes ? "too many messages of its subscriptions wait for it"
                              : "too many replies wait for it in the engine (--pipeline_mb)");
}

/* Returns false once the keeper and the engine have ended. */
static bool read_output(struct child *self, wire_time now)
{
    struct child_run *run = &self->run;
    char bytes[4096];
    ssize_t size = recv(run->lifeline, bytes, sizeof bytes, MSG_DONTWAIT);
    for (ssize_t i = 0; i < size; i++) {
        if (output_take_byte(&run->output, bytes[i]))
            tell_closing(self, now);
    }
    return size > 0 || (size < 0 && (errno == EAGAIN || errno == EINTR));
}

/* self->problem says why. `role` is NULL in child_load. */
static void give_up(struct child *self, struct role *role, wire_time now, bool is_lasting)
{
    self->run.has_failed = true;
    if (role != NULL)
        role_take_death(role, now, self->problem, is_lasting);
}

static void tell_death(struct child *self, struct role *role, wire_time now)
{
    const struct child_run *run = &self->run;
    bool was_killed = strncmp(run->output.said, KEEPER_KILLED, strlen(KEEPER_KILLED)) == 0;
    if (was_killed)
        child_fail(self,
                   "the engine was %s; if memory ran out, add some or lower "
                   "--engine_memory_mb",
                   run->output.said);
    else if (run->output.lacks_room)
        child_fail(self, "the engine ended, because %s is full; " CHILD_ROOM_REMEDY,
                   self->config->parent);
    else if (run->is_loaded || role == NULL)
        child_fail(self, "the engine ended; its last line was: %s", run->output.said);
    else
        child_fail(self,
                   "%.200s does not start: %s; give --engine_program a Redis 7 or Valkey "
                   "that can load the data",
                   self->config->program.path, run->output.said);
    give_up(self, role, now, !was_killed && !run->is_loaded);
}

/* --- the control connection ------------------------------------------------------------------- */

/* Sends what the control connection has in `out`. If the engine is gone, its output tells. */
static void send_question(struct child_run *run, enum child_question question)
{
    assert(run->asked_count < CHILD_ASKED_MAX);
    run->asked[run->asked_count++] = question;
    wire_stream_flush(&run->control);
}

static void ask(struct child *self, enum child_question question, const char *command)
{
    struct child_run *run = &self->run;
    if (!wire_stream_is_open(&run->control))
        return;
    wire_write_format(&run->control.out, "%s\r\n", command);
    send_question(run, question);
}

/* MONITOR would show PING itself, and then the engine would never be quiet. */
void child_ping(struct child *self, bool rewrites)
{
    ask(self, rewrites ? CHILD_REWRITE : CHILD_PING, rewrites ? "BGREWRITEAOF" : "SLOWLOG LEN");
}

/* The settings could not name commands that only some versions have. */
static void connect_control(struct child *self)
{
    struct child_run *run = &self->run;
    char command[sizeof run->password + 16];
    int file = child_connect(self);
    if (file < 0 || !wire_stream_adopt(&run->control, self->set, self, file, EPOLLIN))
        return;
    snprintf(command, sizeof command, "AUTH " CHILD_USER " %s", run->password);
    run->asked_count = 0;
    run->awaits_info = false;
    ask(self, CHILD_AUTH, command);
    ask(self, CHILD_GRANT, "CLIENT NO-EVICT ON");
    ask(self, CHILD_GRANT, "ACL SETUSER default +commandlog|get +commandlog|len +commandlog|reset");
    ask(self, CHILD_GRANT,
        "ACL SETUSER default +hotkeys|get +hotkeys|reset +hotkeys|start +hotkeys|stop");
}

/* --- snapshots -------------------------------------------------------------------------------- */

static void end_rewrite(struct child *self, struct role *role, wire_time now, bool is_written)
{
    struct child_run *run = &self->run;
    char path[CHILD_PATH_BYTES];
    run->snapshot_bytes = is_written ? child_open_snapshot(self, path) : 0;
    run->is_rewriting = false;
    if (run->snapshot_bytes > 0 && child_begin_trial(self, path))
        return;
    wire_warn("engine %s: cannot write a snapshot, so its log grows; free memory on this host, "
              "and in %s for a second copy of the data",
              self->config->name, self->config->parent);
    child_free_snapshot(self);
    role_take_snapshot(role, now, 0);
}

static void look_at_trial(struct child *self, struct role *role, wire_time now)
{
    const enum child_trial trial = child_look_at_trial(self);
    if (trial == CHILD_TRIAL_FAILED) {
        wire_warn("engine %s: Redis cannot load its own snapshot, so the log stays and grows; "
                  "upgrade Redis, or delete the key that it names: %s",
                  self->config->name, self->problem);
        child_free_snapshot(self);
    }
    if (trial != CHILD_TRIAL_RUNS)
        role_take_snapshot(role, now, trial == CHILD_TRIAL_PASSED ? self->run.snapshot_bytes : 0);
}

/* --- answers ---------------------------------------------------------------------------------- */

static void say_if_full(struct child *self, wire_time now, uint64_t refusals)
{
    struct child_run *run = &self->run;
    if (refusals <= run->info.refusals || now < run->complain_at)
        return;
    if (run->is_full)
        wire_warn("engine %s: refuses writes, because a takeover would have no room for more "
                  "files; delete keys, or give %s and madkv-redis more memory",
                  self->config->name, self->config->parent);
    else
        wire_warn(
            "engine %s: refuses writes, because it has used its %" PRIu64
            " MiB of memory; delete keys, or raise --engine_memory_mb and the memory behind it",
            self->config->name, self->config->memory_bytes >> 20);
    run->complain_at = now + COMPLAINT_PAUSE;
}

/* Many programs ignore the error, and then miss what they asked for. */
static void say_banned(const struct child *self, const char *name)
{
    const char *remedy = "";
    if (strcmp(name, "CONFIG SET") == 0)
        remedy = "; --notify_keyspace_events, --engine_memory_mb and --password_file set "
                 "notifications, memory and a password";
    else if (strstr(name, "SAVE") != NULL || strstr(name, "SYNC") != NULL)
        remedy = "; --engine_export copies the data";
    wire_warn("engine %s: refused %s, since clients may not administer an engine%s",
              self->config->name, name, remedy);
}

/* Beyond maxmemory Redis refuses only the commands that may grow the data. */
static void set_limit(struct child *self, bool is_full)
{
    struct child_run *run = &self->run;
    char command[64];
    if (is_full == run->is_full || run->awaits_limit)
        return;
    snprintf(command, sizeof command, "CONFIG SET maxmemory %" PRIu64,
             is_full ? 1 : self->config->memory_bytes);
    run->is_full = is_full;
    run->awaits_limit = true;
    ask(self, CHILD_LIMIT, command);
}

static wire_time info_period(const struct child_run *run)
{
    return run->is_rewriting || run->trial != 0 || !run->is_loaded ? INFO_SOON : INFO_LATER;
}

/* CONFIG RESETSTAT sets the engine's counts back. */
static void take_info(struct child *self, struct role *role, wire_time now, struct span answer)
{
    struct child_run *run = &self->run;
    const size_t told = lacks_count(self->banned);
    const struct info info = info_read(answer, self->banned);
    const bool has_started = !run->is_loaded && info.is_loaded;
    const uint64_t work_us =
        info.work_us - (info.work_us < run->info.work_us ? 0 : run->info.work_us);
    say_if_full(self, now, info.refusals);
    for (size_t i = told; i < lacks_count(self->banned); i++)
        say_banned(self, lacks_at(self->banned, i));
    if (info.evictions > run->info.evictions)
        wire_say_gated(&self->gate, now,
                       "engine %s: closed a client's connection: the commands and replies of all "
                       "clients take more than %zu MiB in the engine; give madkv-redis more memory",
                       self->config->name, self->config->clients_bytes >> 20);
    run->info = info;
    run->awaits_info = false;
    run->silent_periods = 0;
    run->is_loaded |= info.is_loaded;
    run->amends.has_field_ttls |= info.has_field_ttls;
    if (role == NULL)
        return;
    if (run->is_loaded)
        role_take_figures(role, &info.figures, (wire_time)work_us * (WIRE_MS / 1000));
    if (run->is_rewriting && !info.is_rewriting)
        end_rewrite(self, role, now, info.has_rewritten);
    if (run->trial != 0)
        look_at_trial(self, role, now);
    run->info_at = now + info_period(run);
    if (has_started) {
        child_free_loaded(self);
        child_watch_memory(self);
        role_take_started(role, now, &info.version);
    } else if (run->is_loaded && !info.is_logging) {
        child_fail(self, CHILD_OTHER_FILE);
        give_up(self, role, now, false);
    }
}

static void weigh(struct child *self, struct role *role, wire_time now)
{
    if (child_must_weigh(self))
        ask(self, CHILD_WEIGH, "INFO memory");
    else
        role_take_pong(role, now);
}

static void take_weight(struct child *self, struct role *role, wire_time now, struct span answer)
{
    if (child_check_weight(self, info_read(answer, NULL).data_bytes) != NULL)
        give_up(self, role, now, false);
    else
        role_take_pong(role, now);
}

/* The role learns of the pong only behind the amends. If they change the file, it pings again. */
static void take_pong(struct child *self, struct role *role, wire_time now)
{
    struct child_run *run = &self->run;
    if (child_check_log(self) != NULL || child_scan_log(self) != NULL)
        give_up(self, role, now, false);
    else if (amends_write(&run->amends, &run->control.out))
        send_question(run, CHILD_AMEND);
    else
        weigh(self, role, now);
}

/* The engine may have begun a new file even if it then failed to fork. If it has begun two, the
 * changes in the first would be lost. */
static void take_rewrite(struct child *self, struct role *role, wire_time now, struct span answer)
{
    struct child_run *run = &self->run;
    const uint64_t before = run->log.number;
    if (child_scan_log(self) != NULL || child_follow_log(self) != NULL) {
        give_up(self, role, now, false);
        return;
    }
    if (run->log.number > before + 1) {
        child_fail(self, CHILD_OTHER_FILE);
        give_up(self, role, now, false);
        return;
    }
    role_take_new_file(role, run->log.offset);
    run->is_rewriting = true;
    if (!run->awaits_info)
        run->info_at = now + INFO_SOON;
    if (answer.data[0] != '+' || run->log.number == before)
        end_rewrite(self, role, now, false);
    take_pong(self, role, now);
}

static void take_refusal(struct child *self, struct role *role, wire_time now, struct span answer)
{
    child_fail(self, "the engine refuses its owner's commands: %.*s", (int)answer.size - 2,
               (const char *)answer.data);
    give_up(self, role, now, !self->run.is_loaded);
}

/* Takes a whole answer off the connection: a line, or a string with its head. */
static bool next_answer(struct wire_stream *control, struct span *answer)
{
    const struct span rest = wire_stream_rest(control);
    const uint8_t *end = rest.size == 0 ? NULL : memchr(rest.data, '\n', rest.size);
    if (end == NULL)
        return false;
    size_t size = (size_t)(end - rest.data) + 1;
    if (rest.data[0] == '$')
        size += (uint32_t)strtoul((const char *)rest.data + 1, NULL, 10) + (size_t)2;
    if (size > rest.size)
        return false;
    *answer = span_of(rest.data, size);
    control->in_read += size;
    return true;
}

/* Any call of the role may stop the child. Then nothing is asked any more. */
static void read_control(struct child *self, struct role *role, wire_time now)
{
    struct child_run *run = &self->run;
    struct span answer;
    if (!wire_stream_fill(&run->control) || !wire_stream_flush(&run->control)) {
        wire_stream_release(&run->control);
        return;
    }
    while (run->asked_count > 0 && next_answer(&run->control, &answer)) {
        const enum child_question question = run->asked[0];
        memmove(run->asked, run->asked + 1, --run->asked_count * sizeof run->asked[0]);
        if (question == CHILD_REWRITE)
            take_rewrite(self, role, now, answer);
        else if (answer.data[0] == '-' && question != CHILD_GRANT)
            take_refusal(self, role, now, answer);
        else if (question == CHILD_INFO)
            take_info(self, role, now, answer);
        else if (question == CHILD_PING)
            take_pong(self, role, now);
        else if (question == CHILD_AMEND)
            weigh(self, role, now);
        else if (question == CHILD_WEIGH)
            take_weight(self, role, now, answer);
        else if (question == CHILD_LIMIT)
            run->awaits_limit = false;
    }
}

/* Silence is counted in periods, so that a pause of this process is not taken for the engine's. */
static void look_after(struct child *self, struct role *role, wire_time now)
{
    struct child_run *run = &self->run;
    if (!run->is_loaded && !wire_stream_is_open(&run->control))
        connect_control(self);
    run->info_at = now + (run->is_loaded ? INFO_LATER : INFO_SOON);
    if (!run->awaits_info) {
        run->awaits_info = true;
        ask(self, CHILD_INFO, INFO_COMMAND);
    } else if (run->is_loaded &&
               ++run->silent_periods * INFO_LATER > SILENT_SECONDS * WIRE_SECOND) {
        child_fail(self,
                   "the engine answered nothing for %d seconds and was killed; look for a script "
                   "that does not end",
                   SILENT_SECONDS);
        give_up(self, role, now, false);
    }
}

void child_work(struct child *self, struct role *role, wire_time now, bool is_readable)
{
    struct child_run *run = &self->run;
    struct epoll_event events[2];
    int count = is_readable ? epoll_wait(self->set, events, 2, 0) : 0;
    for (int i = 0; i < count && run->keeper != 0; i++) {
        if (events[i].data.ptr != NULL)
            read_control(self, role, now);
        else if (!read_output(self, now))
            tell_death(self, role, now);
    }
    if (run->is_started && now >= run->info_at)
        look_after(self, role, now);
    if (run->is_loaded && role != NULL)
        set_limit(self, role_view(role)->is_full);
}

const char *child_load(struct child *self, struct info *info)
{
    struct child_run *run = &self->run;
    struct pollfd wait = {.fd = self->set, .events = POLLIN};
    const char *problem = child_start(self);
    if (problem != NULL)
        return problem;
    while (!run->is_loaded && !run->has_failed &&
           run->info.data_bytes <= self->config->memory_bytes_max) {
        const bool is_readable = poll(&wait, 1, INFO_SOON / WIRE_MS) > 0;
        child_work(self, NULL, client_clock(), is_readable);
    }
    *info = run->info;
    if (run->has_failed && run->output.cause[0] != '\0')
        child_fail(self, "%s", run->output.cause);
    return run->has_failed ? self->problem : NULL;
}

wire_time child_deadline(const struct child *self)
{
    return self->run.is_started ? self->run.info_at : WIRE_NEVER;
}
