#include "client/redis/script/script_serve.h"

#include <errno.h>
#include <seccomp.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/uio.h>
#include <unistd.h>

#include "client/redis/commands/execution_script.h"
#include "wire/cli/say.h"

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define HAS_SHADOW true /* a sanitizer takes terabytes of addresses, and opens files */
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define HAS_SHADOW true
#endif
#endif
#ifndef HAS_SHADOW
#define HAS_SHADOW false
#endif

/* Beside the memory that Lua counts: libraries take some of their own, and orders and reports do.
 */
#define DATA_MAX ((rlim_t)512 * 1024 * 1024)
#define KEPT_BYTES ((size_t)1024 * 1024)

bool script_serve_is_this(int count, char *const *arguments)
{
    return count == 2 && strcmp(arguments[0], SCRIPT_PROCESS_NAME) == 0;
}

static void set_limit(int which, rlim_t most)
{
    struct rlimit limit = {.rlim_cur = most, .rlim_max = most};
    setrlimit(which, &limit); /* one that is lower already stays */
}

/* From now on the process can use its socket, take memory that is not executable, and end. Every other
 * system call fails. Returns false if the system refuses the filter. */
static bool confine(void)
{
    const int harmless[] = {SCMP_SYS(brk),     SCMP_SYS(munmap),        SCMP_SYS(mremap),
                            SCMP_SYS(madvise), SCMP_SYS(clock_gettime), SCMP_SYS(rt_sigreturn),
                            SCMP_SYS(exit),    SCMP_SYS(exit_group)};
    const int on_socket[] = {SCMP_SYS(read), SCMP_SYS(write), SCMP_SYS(writev)};
    const int mapping[] = {SCMP_SYS(mmap), SCMP_SYS(mmap2)};
    const struct scmp_arg_cmp is_socket = {.arg = 0, .op = SCMP_CMP_EQ, .datum_a = STDIN_FILENO};
    const struct scmp_arg_cmp is_data = {.arg = 2, .op = SCMP_CMP_MASKED_EQ, .datum_a = PROT_EXEC};
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM));
    bool is_right = filter != NULL;
    for (size_t i = 0; is_right && i < sizeof harmless / sizeof harmless[0]; i++)
        is_right = seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, harmless[i], 0, NULL) == 0;
    for (size_t i = 0; is_right && i < sizeof on_socket / sizeof on_socket[0]; i++)
        is_right = seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, on_socket[i], 1, &is_socket) == 0;
    for (size_t i = 0; is_right && i < sizeof mapping / sizeof mapping[0]; i++)
        is_right = seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, mapping[i], 1, &is_data) == 0;
    is_right = is_right && seccomp_load(filter) == 0;
    seccomp_release(filter);
    return is_right;
}

/* False: the other side is gone. */
static bool read_all(void *bytes, size_t size)
{
    for (size_t have = 0; have < size;) {
        ssize_t more = read(STDIN_FILENO, (char *)bytes + have, size - have);
        if (more == 0 || (more < 0 && errno != EINTR))
            return false;
        have += more < 0 ? 0 : (size_t)more;
    }
    return true;
}

/* With one call, if the socket takes it all: each call may wake the other process. */
static bool write_report(const struct wire_writer *report)
{
    uint32_t size = (uint32_t)report->size;
    const struct iovec parts[] = {{&size, sizeof size}, {report->data, report->size}};
    ssize_t sent = writev(STDIN_FILENO, parts, 2);
    if (sent < (ssize_t)sizeof size) /* no signal has a handler here, and the socket blocks */
        return false;
    size_t done = (size_t)sent - sizeof size;
    return wire_write_all(STDIN_FILENO, span_of(report->data + done, report->size - done));
}

/* False: there will be no other. */
static bool take_order(struct script_texts *texts, struct wire_writer *report)
{
    uint32_t size;
    if (!read_all(&size, sizeof size) || size > EXECUTION_ORDER_BYTES_MAX)
        return false;
    uint8_t *order = wire_alloc(size);
    bool is_right =
        read_all(order, size) && execution_run_order(texts, span_of(order, size), report);
    free(order);
    is_right = is_right && write_report(report);
    if (report->capacity > KEPT_BYTES)
        wire_writer_free(report);
    return is_right;
}

/* It ends with the other process, not by a signal that both get: that one may have scripts to
 * finish. */
int script_serve(char *const *arguments)
{
    struct wire_writer report = {0};
    signal(SIGTERM, SIG_IGN);
    signal(SIGINT, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    prctl(PR_SET_NAME, "madkv-scripts");
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != (pid_t)strtol(arguments[1], NULL, 10))
        return 0;
    set_limit(RLIMIT_CORE, 0);
    if (!HAS_SHADOW) {
        set_limit(RLIMIT_DATA, DATA_MAX);
        set_limit(RLIMIT_NOFILE, STDIN_FILENO + 1);
        if (!confine())
            return SCRIPT_EXIT_UNCONFINED;
    }
    struct script_texts *texts = script_texts_new(0);
    while (take_order(texts, &report))
        continue;
    script_texts_free(&texts);
    wire_writer_free(&report);
    return 0;
}
