#include "client/redis/script_serve.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "client/redis/work_script.h"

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

static bool write_all(const void *bytes, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t more = write(STDIN_FILENO, (const char *)bytes + done, size - done);
        if (more < 0 && errno != EINTR)
            return false;
        done += more < 0 ? 0 : (size_t)more;
    }
    return true;
}

/* False: there will be no other. */
static bool take_order(struct wire_writer *report)
{
    uint32_t size;
    if (!read_all(&size, sizeof size) || size > WORK_ERRAND_BYTES_MAX)
        return false;
    uint8_t *order = wire_alloc(size);
    bool is_right = read_all(order, size) && work_run_order(span_of(order, size), report);
    free(order);
    size = (uint32_t)report->size;
    is_right = is_right && write_all(&size, sizeof size) && write_all(report->data, report->size);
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
    }
    while (take_order(&report))
        continue;
    wire_writer_free(&report);
    return 0;
}
