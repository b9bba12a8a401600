#include "wire/auth/key_files.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/magic.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "wire/cli/flush.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"

enum { LIST_BYTES_MAX = 1024 * 1024 }; /* some ten thousand clients */

static bool fail(char *problem, const char *path, const char *what, const char *why)
{
    snprintf(problem, WIRE_KEYS_PROBLEM_BYTES, "'%.*s' %s%s", WIRE_KEYS_PATH_BYTES, path, what,
             why);
    return false;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* The descriptor of a regular file, or -1. */
static int open_file(const char *path, struct stat *about, char *problem)
{
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (file < 0 && errno == ENOENT)
        fail(problem, path, "does not exist; ",
             "copy it from the directory that `madkv-admin keys` made");
    else if (file < 0 || fstat(file, about) != 0)
        fail(problem, path, "cannot be read: ", strerror(errno));
    else if (!S_ISREG(about->st_mode))
        fail(problem, path, "is not a file; ", "give a file that `madkv-admin keys` made");
    else
        return file;
    if (file >= 0)
        close(file);
    return -1;
}

/* Reads until the buffer is full or the file ends. Returns the size, or -1. */
static ssize_t read_up_to(int file, char *room, size_t size)
{
    size_t done = 0;
    while (done < size) {
        ssize_t got = read(file, room + done, size - done);
        if (got == 0)
            break;
        if (got < 0 && errno != EINTR)
            return -1;
        done += got < 0 ? 0 : (size_t)got;
    }
    return (ssize_t)done;
}

/* systemd grants a service its credentials by an access list, which shows as the group's bits. */
static bool is_private(const char *path, mode_t mode)
{
    const char *credentials = secure_getenv("CREDENTIALS_DIRECTORY");
    size_t size = credentials == NULL ? 0 : strlen(credentials);
    bool is_credential = size > 0 && strncmp(path, credentials, size) == 0 && path[size] == '/';
    return (mode & (is_credential ? S_IRWXO : S_IRWXG | S_IRWXO)) == 0;
}

/* Linux tells that from 5.8 on. */
static bool is_mount_point(const char *path)
{
    struct statx about;
    return statx(AT_FDCWD, path, 0, 0, &about) == 0 &&
           (about.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

/* A container cannot change the mode of a mounted secret; its host guards it. Compose mounts the file
 * itself read-only, and Kubernetes a folder in memory. That a file system is read-only proves
 * nothing: systemd shows /etc so to a service, while all users of the host can read it. */
static bool is_mounted_secret(int file, const char *path, mode_t mode)
{
    char copy[PATH_MAX];
    struct statfs system;
    snprintf(copy, sizeof copy, "%s", path);
    if ((mode & S_IWOTH) != 0 || fstatfs(file, &system) != 0 || (system.f_flags & ST_RDONLY) == 0)
        return false;
    return is_mount_point(path) || (system.f_type == TMPFS_MAGIC && is_mount_point(dirname(copy)));
}

/* Checks the content before the mode: advice to chmod would not help with the wrong file. */
static bool read_keys(int file, mode_t mode, const char *path, struct wire_keys *keys,
                      char *problem)
{
    char text[WIRE_KEYS_FILE_BYTES], remedy[WIRE_KEYS_PATH_BYTES + 64];
    ssize_t size = read_up_to(file, text, sizeof text);
    /* With this room the writer never moves, so it leaves no copy of the secret behind. */
    struct wire_writer plain = {.data = wire_alloc(2 * sizeof text), .capacity = 2 * sizeof text};
    wire_text_convert(span_of(text, size < 0 ? 0 : (size_t)size), &plain);
    const char *wrong =
        size < 0 ? "cannot be read" : wire_keys_parse(wire_writer_span(&plain), keys);
    sodium_memzero(text, sizeof text);
    sodium_memzero(plain.data, plain.size);
    wire_writer_free(&plain);
    if (wrong != NULL)
        return fail(problem, path, wrong, "");
    snprintf(remedy, sizeof remedy, "(mode %04o); run: chmod 600 '%s'", (unsigned)(mode & 07777),
             keys->path);
    return is_private(path, mode) || is_mounted_secret(file, path, mode) ||
           fail(problem, path, "holds a secret, and others have access to it ", remedy);
}

struct wire_keys *key_files_read(const char *path, bool is_node,
                                 char problem[WIRE_KEYS_PROBLEM_BYTES])
{
    struct stat about;
    int file = open_file(path, &about, problem);
    if (file < 0)
        return NULL;
    struct wire_keys *keys = wire_keys_new();
    keys->is_node = is_node;
    snprintf(keys->path, sizeof keys->path, "%s", path);
    if (!read_keys(file, about.st_mode, path, keys, problem))
        wire_keys_free(&keys);
    close(file);
    return keys;
}

bool key_files_read_text(const char *path, struct wire_writer *text,
                         char problem[WIRE_KEYS_PROBLEM_BYTES])
{
    struct stat about;
    struct wire_text form = {0};
    char piece[4096];
    ssize_t size;
    int file = open_file(path, &about, problem);
    if (file < 0)
        return false;
    while ((size = read_up_to(file, piece, sizeof piece)) > 0 && text->size <= LIST_BYTES_MAX)
        wire_text_take(&form, span_of(piece, (size_t)size), text);
    int error = errno;
    wire_text_end(&form, text);
    close(file);
    if (size < 0)
        return fail(problem, path, "cannot be read: ", strerror(error));
    if ((about.st_mode & S_IWOTH) != 0)
        return fail(problem, path, "can be changed by every user; ", "run chmod 644 on it");
    return text->size <= LIST_BYTES_MAX ||
           fail(problem, path, "is larger than 1 MiB; ", "remove clients");
}

bool key_files_parse_list(const char *path, struct span text, struct wire_list *list,
                          char problem[WIRE_KEYS_PROBLEM_BYTES])
{
    char place[32];
    size_t line;
    const char *wrong = wire_list_parse(text, list, &line);
    snprintf(place, sizeof place, "line %zu ", line);
    return wrong == NULL || fail(problem, path, place, wrong);
}

/* --- writing ---------------------------------------------------------------------------------- */

/* mkostemp makes the file with mode 0600, whatever the umask is. */
static bool replace(const char *path, struct span text, mode_t mode, char *problem)
{
    char draft[PATH_MAX + 8];
    snprintf(draft, sizeof draft, "%s.XXXXXX", path);
    int file = mkostemp(draft, O_CLOEXEC);
    if (file < 0)
        return fail(problem, path, "cannot be written: ", strerror(errno));
    bool is_done = wire_write_all(file, text) && fchmod(file, mode) == 0 && fsync(file) == 0 &&
                   rename(draft, path) == 0 && (errno = wire_flush_path(path)) == 0;
    if (!is_done) {
        fail(problem, path, "cannot be written: ", strerror(errno));
        unlink(draft);
    }
    close(file);
    return is_done;
}

bool key_files_write(const char *path, const struct wire_keys *keys,
                     char problem[WIRE_KEYS_PROBLEM_BYTES])
{
    char text[WIRE_KEYS_FILE_BYTES];
    bool is_done = replace(path, span_of(text, wire_keys_print(keys, text)), 0600, problem);
    sodium_memzero(text, sizeof text);
    return is_done;
}

/* The short form lets a client be removed from any list that a reader accepts. */
bool key_files_write_list(const char *path, const struct wire_list *list,
                          char problem[WIRE_KEYS_PROBLEM_BYTES])
{
    struct wire_writer text = {0};
    wire_list_print(list, &text);
    if (text.size > LIST_BYTES_MAX) {
        wire_writer_clear(&text);
        wire_list_print_short(list, &text);
    }
    bool is_done = text.size <= LIST_BYTES_MAX
                       ? replace(path, wire_writer_span(&text), 0644, problem)
                       : fail(problem, path, "would be larger than 1 MiB, which no node reads; ",
                              "remove clients, or let several share a key");
    wire_writer_free(&text);
    return is_done;
}

/* --- the process ------------------------------------------------------------------------------ */

bool key_files_credential(const char *name, char path[PATH_MAX])
{
    const char *directory = secure_getenv("CREDENTIALS_DIRECTORY");
    if (directory == NULL || directory[0] == '\0')
        return false;
    snprintf(path, PATH_MAX, "%s/%s", directory, name);
    return access(path, F_OK) == 0;
}

bool key_files_find(char path[PATH_MAX])
{
    const char *named = secure_getenv("MADKV_KEY_FILE");
    if (named == NULL || named[0] == '\0')
        return key_files_credential("madkv.key", path);
    snprintf(path, PATH_MAX, "%s", named);
    return true;
}

/* A limit of 0 does not stop a dump into a pipe; an empty filter leaves all memory out of it
 * (core(5)). PR_SET_DUMPABLE is the last resort: it also hides /proc/PID/exe, by which our scripts
 * find their processes. */
void key_files_forbid_dumps(void)
{
    const struct rlimit none = {0};
    int filter = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);
    if (setrlimit(RLIMIT_CORE, &none) != 0 || filter < 0 || !wire_write_all(filter, span_text("0")))
        prctl(PR_SET_DUMPABLE, 0);
    if (filter >= 0)
        close(filter);
}
