#include "tools/admin/replay/piece.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "wire/base/hash.h"
#include "wire/base/limits.h"
#include "wire/cli/flush.h"
#include "wire/cli/say.h"

enum { HEAD_BYTES = 12 };

static void name_file(struct piece *self, const char *directory, const char *name, uint64_t owner)
{
    *self = (struct piece){.seed = wire_hash_seeded(span_text(name), owner),
                           .record_bytes_max = (size_t)WIRE_FRAME_BYTES_MAX};
    if (snprintf(self->path, sizeof self->path, "%s/%s", directory, name) >= PATH_MAX)
        self->path[0] = '\0'; /* no file has that name */
}

/* Sets errno if it returns false. */
static bool open_file(struct piece *self, int flags, const char *mode)
{
    const int descriptor = open(self->path, flags | O_CLOEXEC, 0600);
    self->file = descriptor < 0 ? NULL : fdopen(descriptor, mode);
    if (descriptor >= 0 && self->file == NULL)
        close(descriptor);
    return self->file != NULL;
}

static uint64_t checksum_of(const struct piece *self, struct span record)
{
    return wire_hash_seeded(record, self->seed + self->size);
}

void piece_close(struct piece *self)
{
    if (self->file != NULL)
        (void)fclose(self->file);
    free(self->room);
    self->file = NULL;
    self->room = NULL;
}

/* --- writing ---------------------------------------------------------------------------------- */

static int status_of(const struct piece *self, bool is_done)
{
    if (!is_done)
        wire_say("'%s' cannot be written: %s", self->path, strerror(errno));
    return is_done ? WIRE_EXIT_OK : WIRE_EXIT_STORAGE;
}

int piece_create(struct piece *self, const char *directory, const char *name, uint64_t owner)
{
    name_file(self, directory, name, owner);
    if (!open_file(self, O_WRONLY | O_CREAT | O_TRUNC | O_APPEND, "wb"))
        return status_of(self, false);
    errno = wire_flush_directory(directory);
    return status_of(self, errno == 0);
}

int piece_append(struct piece *self, struct span record)
{
    uint8_t head[HEAD_BYTES];
    wire_put_u32(head, (uint32_t)record.size);
    wire_put_u64(head + 4, checksum_of(self, record));
    self->size += sizeof head + record.size;
    return status_of(
        self, fwrite(head, sizeof head, 1, self->file) == 1 &&
                  (record.size == 0 || fwrite(record.data, record.size, 1, self->file) == 1));
}

int piece_sync(struct piece *self)
{
    return status_of(self, fflush(self->file) == 0 && fdatasync(fileno(self->file)) == 0);
}

/* The file is open for appending, so a write behind a cut does not bring the old size back. */
enum piece_fate piece_find_fate(const struct piece *self)
{
    struct stat own, named;
    if (fstat(fileno(self->file), &own) != 0 || stat(self->path, &named) != 0 ||
        own.st_dev != named.st_dev || own.st_ino != named.st_ino)
        return PIECE_UNLINKED;
    return (uint64_t)own.st_size + __fpending(self->file) == self->size ? PIECE_INTACT
                                                                        : PIECE_RESIZED;
}

int piece_seal(struct piece *self)
{
    int status = piece_append(self, span_text(""));
    if (status == WIRE_EXIT_OK)
        status = piece_sync(self);
    piece_close(self);
    return status;
}

int piece_mend(struct piece *self)
{
    piece_close(self);
    if (!open_file(self, O_WRONLY | O_CREAT | O_APPEND, "ab") ||
        ftruncate(fileno(self->file), (off_t)self->size) != 0)
        return status_of(self, false);
    return piece_seal(self);
}

/* --- reading ---------------------------------------------------------------------------------- */

static bool stop(struct piece *self, enum piece_state state)
{
    self->state = state;
    self->error = errno;
    return false;
}

void piece_open(struct piece *self, const char *directory, const char *name, uint64_t owner)
{
    name_file(self, directory, name, owner);
    if (!open_file(self, O_RDONLY, "rb"))
        stop(self, PIECE_UNREADABLE);
}

void piece_seek(struct piece *self, uint64_t offset)
{
    self->size = offset;
    if (self->state == PIECE_GOES_ON && fseeko(self->file, (off_t)offset, SEEK_SET) != 0)
        stop(self, PIECE_UNREADABLE);
}

static bool read_bytes(struct piece *self, uint8_t *to, size_t size)
{
    return fread(to, 1, size, self->file) == size ||
           stop(self, ferror(self->file) ? PIECE_UNREADABLE : PIECE_CUT);
}

bool piece_next(struct piece *self, struct span *record)
{
    uint8_t head[HEAD_BYTES];
    if (self->state != PIECE_GOES_ON || !read_bytes(self, head, sizeof head))
        return false;
    const size_t size = wire_get_u32(head);
    if (size > self->record_bytes_max)
        return stop(self, PIECE_DAMAGED);
    self->room = wire_realloc(self->room, size + 1);
    *record = span_of(self->room, size);
    if (!read_bytes(self, self->room, size))
        return false;
    if (checksum_of(self, *record) != wire_get_u64(head + 4))
        return stop(self, PIECE_DAMAGED);
    if (size == 0)
        return stop(self, PIECE_SEALED);
    self->size += sizeof head + size;
    return true;
}

uint64_t piece_look_at_end(struct piece *self)
{
    struct stat about = {0};
    struct span record;
    if (self->state == PIECE_GOES_ON && fstat(fileno(self->file), &about) != 0)
        stop(self, PIECE_UNREADABLE);
    piece_seek(self, about.st_size < HEAD_BYTES ? 0 : (uint64_t)about.st_size - HEAD_BYTES);
    self->record_bytes_max = 0;
    if (!piece_next(self, &record) && self->state == PIECE_DAMAGED)
        self->state = PIECE_CUT;
    piece_close(self);
    return (uint64_t)about.st_size;
}

void piece_blame(const struct piece *self)
{
    if (self->state == PIECE_UNREADABLE)
        wire_say("'%s' cannot be read: %s", self->path, strerror(self->error));
    else
        wire_say("'%s' is %s behind byte %" PRIu64, self->path,
                 self->state == PIECE_CUT ? "cut short" : "damaged", self->size);
}
