#include "client/redis/engine/child/keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/landlock.h>
#include <poll.h>
#include <seccomp.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/redis/engine/child/folder.h"
#include "client/redis/engine/child/program.h"

#define READS_FILE (LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_EXECUTE)
#define READS_FOLDER (READS_FILE | LANDLOCK_ACCESS_FS_READ_DIR)
#define ALL_RIGHTS (2 * LANDLOCK_ACCESS_FS_MAKE_SYM - 1) /* of Landlock's first version */
#define MOVES (1ULL << 13) /* LANDLOCK_ACCESS_FS_REFER, of its second */

enum { SOCKET_TYPE_MASK = 0xf };

bool keeper_is_this(int count, char *const *arguments)
{
    return (count == 3 && strcmp(arguments[0], KEEPER_NAME) == 0) ||
           (count == 4 && strcmp(arguments[0], KEEPER_TRIAL_NAME) == 0);
}

/* --- confinement ------------------------------------------------------------------------------ */

/* Landlock's first version would deny the engine to move a snapshot into place. */
bool keeper_hides_files(void)
{
    return syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION) >= 2;
}

/* A path that this system lacks needs no rule. */
static void allow(int rules, const char *path, uint64_t rights)
{
    struct landlock_path_beneath_attr rule = {.allowed_access = rights,
                                              .parent_fd = open(path, O_PATH | O_CLOEXEC)};
    if (rule.parent_fd < 0)
        return;
    syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
    close(rule.parent_fd);
}

static bool hide_files(const char *program)
{
    static const char *const folders[] = {"/lib",  "/lib64", "/usr/lib",      "/usr/lib64",
                                          "/proc", "/sys",   "/usr/local/lib"};
    const struct landlock_ruleset_attr all = {.handled_access_fs = ALL_RIGHTS | MOVES};
    char libraries[PATH_MAX + 16];
    int rules = (int)syscall(SYS_landlock_create_ruleset, &all, sizeof all, 0);
    if (rules < 0)
        return false;
    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++)
        allow(rules, folders[i], READS_FOLDER);
    snprintf(libraries, sizeof libraries, "%.*s/../lib", (int)(strrchr(program, '/') - program),
             program);
    allow(rules, libraries, READS_FOLDER);
    allow(rules, program, READS_FILE);
    allow(rules, "/etc/ld.so.cache", READS_FILE);
    allow(rules, "/dev/urandom", READS_FILE);
    allow(rules, ".", (ALL_RIGHTS | MOVES) & ~LANDLOCK_ACCESS_FS_EXECUTE);
    bool is_hidden = syscall(SYS_landlock_restrict_self, rules, 0) == 0;
    close(rules);
    return is_hidden;
}

/* Leaves only Unix sockets that listen. */
static bool deny_network(void)
{
    const int denied[] = {SCMP_SYS(connect),          SCMP_SYS(ptrace),
                          SCMP_SYS(process_vm_readv), SCMP_SYS(process_vm_writev),
                          SCMP_SYS(io_uring_setup),   SCMP_SYS(pidfd_getfd),
                          SCMP_SYS(setsid),           SCMP_SYS(setpgid)};
    const struct scmp_arg_cmp sockets[] = {
        {.arg = 0, .op = SCMP_CMP_NE, .datum_a = AF_UNIX},
        {.arg = 1, .op = SCMP_CMP_MASKED_EQ, .datum_a = SOCKET_TYPE_MASK, .datum_b = SOCK_DGRAM}};
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    bool is_right = filter != NULL;
    for (size_t i = 0; is_right && i < sizeof denied / sizeof denied[0]; i++)
        is_right = seccomp_rule_add_array(filter, SCMP_ACT_ERRNO(EPERM), denied[i], 0, NULL) == 0;
    for (size_t i = 0; is_right && i < sizeof sockets / sizeof sockets[0]; i++)
        is_right = seccomp_rule_add_array(filter, SCMP_ACT_ERRNO(EPERM), SCMP_SYS(socket), 1,
                                          &sockets[i]) == 0;
    is_right = is_right && seccomp_load(filter) == 0;
    seccomp_release(filter);
    return is_right;
}

/* It inherits the keeper's blocked signals: a SIGTERM to all processes of a service must leave it
 * running until madkv-redis has ended its last round. */
static void become(const char *program, char *const *arguments, const char *folder, pid_t parent)
{
    const struct rlimit none = {0};
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setrlimit(RLIMIT_CORE, &none);
    if (getppid() != parent || chdir(folder) != 0 || dup2(STDOUT_FILENO, STDIN_FILENO) < 0)
        dprintf(STDOUT_FILENO, "cannot enter its folder: %s\n", strerror(errno));
    else if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
             (keeper_hides_files() && !hide_files(program)) || !deny_network())
        dprintf(STDOUT_FILENO, "the system refuses a seccomp filter or Landlock rules\n");
    else if (execv(program, arguments) != 0)
        dprintf(STDOUT_FILENO, "cannot run %s: %s\n", program, strerror(errno));
    _exit(1);
}

/* --- keeping ---------------------------------------------------------------------------------- */

/* Returns when the engine has ended, by itself or because madkv-redis has. */
static void run_engine(const char *program, const char *folder, int deaths)
{
    struct pollfd waits[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                             {.fd = deaths, .events = POLLIN}};
    char name[] = PROGRAM_NAME, config[] = "./" FOLDER_CONFIG;
    char *const arguments[] = {name, config, NULL};
    pid_t keeper = getpid(), engine = fork();
    int status = 0;
    if (engine == 0)
        become(program, arguments, folder, keeper);
    if (engine < 0) {
        dprintf(STDOUT_FILENO, "cannot start a process: %s\n", strerror(errno));
        return;
    }
    while (poll(waits, 2, -1) < 0 && errno == EINTR)
        continue;
    kill(engine, SIGKILL);
    if (waitpid(engine, &status, 0) == engine && WIFSIGNALED(status))
        dprintf(STDOUT_FILENO, "\n" KEEPER_KILLED "%d\n", WTERMSIG(status));
}

void keeper_run(char *const *arguments)
{
    const struct sigaction only_deaths = {.sa_handler = SIG_DFL, .sa_flags = SA_NOCLDSTOP};
    sigset_t blocked;
    char go, checker[] = PROGRAM_CHECKER_NAME;
    prctl(PR_SET_NAME, KEEPER_NAME);
    sigaction(SIGCHLD, &only_deaths, NULL);
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGCHLD);
    int deaths = signalfd(-1, &blocked, SFD_CLOEXEC);
    sigaddset(&blocked, SIGTERM);
    sigaddset(&blocked, SIGINT);
    sigaddset(&blocked, SIGHUP);
    sigaddset(&blocked, SIGPIPE);
    sigprocmask(SIG_BLOCK, &blocked, NULL);
    if (strcmp(arguments[0], KEEPER_TRIAL_NAME) == 0)
        become(arguments[1], (char *const[]){checker, arguments[3], NULL}, arguments[2], getppid());
    if (deaths >= 0 && read(STDIN_FILENO, &go, 1) == 1)
        run_engine(arguments[1], arguments[2], deaths);
    folder_remove(arguments[2]);
    if (getsid(0) == getpid())
        kill(0, SIGKILL);
    _exit(1);
}
