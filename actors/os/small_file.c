#include "actors/os/small_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "wire/base/hash.h"
#include "wire/cli/flush.h"
#include "wire/cli/say.h"

enum {
    FORMAT = 1,
    CHECKSUM_BYTES = 8,
    HEAD_BYTES = CHECKSUM_BYTES + 1,
    FILE_BYTES_MAX = 16 << 20, /* several times the topology of the largest cluster */
    PIECE_BYTES = 4096,
    FILE_MODE = 0600,
};

/* False: errno is set. */
static bool make_path(const char *directory, const char *name, const char *ending,
                      char path[PATH_MAX])
{
    bool fits = snprintf(path, PATH_MAX, "%s/%s%s", directory, name, ending) < PATH_MAX;
    if (!fits)
        errno = ENAMETOOLONG;
    return fits;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Stops behind FILE_BYTES_MAX, where the checksum then fails. 0 or an errno. */
static int read_all(const char *path, struct wire_writer *bytes)
{
    uint8_t piece[PIECE_BYTES];
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return errno;
    ssize_t size = 0;
    while (bytes->size <= FILE_BYTES_MAX && (size = read(file, piece, sizeof piece)) > 0)
        wire_write_raw(bytes, span_of(piece, (size_t)size));
    int code = size < 0 ? errno : 0;
    close(file);
    return code;
}

static uint64_t checksum_of(const struct wire_writer *bytes)
{
    return wire_hash(span_of(bytes->data + CHECKSUM_BYTES, bytes->size - CHECKSUM_BYTES));
}

static enum wire_error take_content(const struct wire_writer *bytes, struct wire_writer *content)
{
    if (bytes->size < HEAD_BYTES || wire_get_u64(bytes->data) != checksum_of(bytes))
        return WIRE_DAMAGED;
    if (bytes->data[CHECKSUM_BYTES] != FORMAT)
        return WIRE_MALFORMED;
    wire_writer_clear(content);
    wire_write_raw(content, span_of(bytes->data + HEAD_BYTES, bytes->size - HEAD_BYTES));
    return WIRE_OK;
}

enum wire_error small_file_read(const char *directory, const char *name,
                                struct wire_writer *content)
{
    char path[PATH_MAX];
    struct wire_writer bytes = {0};
    int code = make_path(directory, name, "", path) ? read_all(path, &bytes) : errno;
    enum wire_error error = code == ENOENT || code == ENOTDIR ? WIRE_NOT_FOUND : WIRE_FAILED;
    if (code == 0)
        error = take_content(&bytes, content);
    wire_writer_free(&bytes);
    errno = code;
    return error;
}

const char *small_file_problem(enum wire_error error)
{
    if (error == WIRE_FAILED)
        return strerror(errno);
    return error == WIRE_DAMAGED ? "it is damaged" : "it has another format";
}

/* --- writing ---------------------------------------------------------------------------------- */

static int write_all(const char *path, struct span bytes)
{
    int file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, FILE_MODE);
    if (file < 0)
        return errno;
    int code = wire_write_all(file, bytes) ? 0 : errno;
    if (code == 0 && fsync(file) != 0)
        code = errno;
    close(file);
    return code;
}

static int replace(const char *directory, const char *name, struct span bytes)
{
    char path[PATH_MAX], next[PATH_MAX];
    if (!make_path(directory, name, "", path) || !make_path(directory, name, ".new", next))
        return errno;
    int code = write_all(next, bytes);
    if (code == 0 && rename(next, path) != 0)
        code = errno;
    if (code != 0)
        unlink(next);
    return code != 0 ? code : wire_flush_directory(directory);
}

int small_file_write(const char *directory, const char *name, struct span content)
{
    const uint8_t head[HEAD_BYTES] = {[CHECKSUM_BYTES] = FORMAT};
    struct wire_writer bytes = {0};
    int code = 0;
    if (small_file_read(directory, name, &bytes) != WIRE_OK ||
        !span_equal(wire_writer_span(&bytes), content)) {
        wire_writer_clear(&bytes);
        wire_write_raw(&bytes, span_of(head, sizeof head));
        wire_write_raw(&bytes, content);
        wire_put_u64(bytes.data, checksum_of(&bytes));
        code = replace(directory, name, wire_writer_span(&bytes));
    }
    wire_writer_free(&bytes);
    return code;
}
