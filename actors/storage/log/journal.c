#include "actors/storage/log/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/os/random.h"
#include "wire/base/hash.h"

enum {
    HEAD_BYTES = 4096, /* before the ring */
    SIZE_BYTES = 4,
    FILE_MODE = 0600,
    FILL_BYTES = 256 * 1024, /* zeros written at a time */
};

static const char file_name[] = "journal";

/* 0 or an errno. */
static int write_at(int file, uint64_t at, struct span bytes)
{
    for (size_t done = 0; done < bytes.size;) {
        ssize_t more = pwrite(file, bytes.data + done, bytes.size - done, (off_t)(at + done));
        if (more < 0 && errno != EINTR)
            return errno;
        done += more > 0 ? (size_t)more : 0;
    }
    return 0;
}

/* Likewise; bytes that the file does not have are EIO. */
static int read_at(int file, uint64_t at, uint8_t *bytes, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t more = pread(file, bytes + done, size - done, (off_t)(at + done));
        if (more == 0 || (more < 0 && errno != EINTR))
            return more == 0 ? EIO : errno;
        done += more > 0 ? (size_t)more : 0;
    }
    return 0;
}

/* How much from a place on lies in one piece. */
static size_t piece_at(const struct journal *self, uint64_t place, size_t size)
{
    uint64_t left = self->head.bytes - place % self->head.bytes;
    return left < size ? (size_t)left : size;
}

static uint64_t offset_of(const struct journal *self, uint64_t place)
{
    return HEAD_BYTES + place % self->head.bytes;
}

/* At the end of the ring it goes on at its beginning. */
static int write_ring(const struct journal *self, uint64_t place, struct span bytes)
{
    size_t first = piece_at(self, place, bytes.size);
    int code = write_at(self->file, offset_of(self, place), span_of(bytes.data, first));
    if (code != 0 || first == bytes.size)
        return code;
    return write_at(self->file, HEAD_BYTES, span_of(bytes.data + first, bytes.size - first));
}

static int read_ring(const struct journal *self, uint64_t place, uint8_t *bytes, size_t size)
{
    size_t first = piece_at(self, place, size);
    int code = read_at(self->file, offset_of(self, place), bytes, first);
    return code != 0 || first == size
               ? code
               : read_at(self->file, HEAD_BYTES, bytes + first, size - first);
}

/* It fits into one sector, which a disk writes whole or not at all. */
static int write_head(struct journal *self, const struct wire_journal_head *head)
{
    static const uint8_t room[SIZE_BYTES];
    struct wire_writer out = {0};
    wire_write_raw(&out, span_of(room, sizeof room));
    wire_journal_head_encode(head, &out);
    wire_put_u32(out.data, (uint32_t)(out.size - SIZE_BYTES));
    int code = write_at(self->file, 0, wire_writer_span(&out));
    if (code == 0 && fdatasync(self->file) != 0)
        code = errno;
    if (code == 0)
        self->head = *head;
    wire_writer_free(&out);
    return code;
}

static int fill(int file, uint64_t size)
{
    uint8_t *zeros = wire_calloc(1, FILL_BYTES);
    int code = 0;
    for (uint64_t at = 0; at < size && code == 0; at += FILL_BYTES)
        code = write_at(file, at,
                        span_of(zeros, size - at < FILL_BYTES ? (size_t)(size - at) : FILL_BYTES));
    free(zeros);
    return code == 0 && fsync(file) != 0 ? errno : code;
}

int journal_make(int directory, size_t bytes, uint64_t start, struct journal *self)
{
    uint64_t mark = random_u64();
    *self = (struct journal){.mark = mark};
    self->file = openat(directory, file_name, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, FILE_MODE);
    int code = self->file < 0 ? errno : fill(self->file, HEAD_BYTES + bytes);
    if (code == 0)
        code = write_head(self, &(struct wire_journal_head){
                                    .marks = {mark, mark}, .bytes = bytes, .start = start});
    return code == 0 && fsync(directory) != 0 ? errno : code;
}

void journal_close(struct journal *self)
{
    if (self->file >= 0)
        close(self->file);
    self->file = -1;
}

/* 0 or an errno. */
static int read_head(int file, struct wire_journal_head *head, uint64_t *file_bytes)
{
    uint8_t bytes[HEAD_BYTES];
    struct stat status;
    int code = fstat(file, &status) != 0 ? errno : read_at(file, 0, bytes, sizeof bytes);
    if (code != 0)
        return code;
    *file_bytes = (uint64_t)status.st_size;
    uint32_t size = wire_get_u32(bytes);
    bool sound = size <= HEAD_BYTES - SIZE_BYTES &&
                 wire_journal_head_decode(span_of(bytes + SIZE_BYTES, size), head) == WIRE_OK &&
                 head->bytes > 0;
    return sound ? 0 : EIO;
}

/* A journal that saw fewer starts than the tables is an older copy. One that saw more is well: the
 * tables' notes of these starts were not durable. */
static bool belongs(const struct wire_journal_head *head, const struct wire_mark *tables,
                    uint64_t start)
{
    return (head->marks[0] == tables->mark || head->marks[1] == tables->mark) &&
           head->start >= start;
}

enum wire_error journal_open(int directory, const struct wire_mark *tables, uint64_t start,
                             struct journal *self)
{
    uint64_t file_bytes = 0;
    *self = (struct journal){.mark = tables->mark, .begin = tables->begin, .end = tables->begin};
    self->file = openat(directory, file_name, O_RDWR | O_CLOEXEC);
    if (self->file < 0 && (errno == EACCES || errno == EROFS))
        self->file = openat(directory, file_name, O_RDONLY | O_CLOEXEC);
    if (self->file < 0)
        return errno == ENOENT ? WIRE_DAMAGED : WIRE_FAILED;
    int code = read_head(self->file, &self->head, &file_bytes);
    if (code != 0 && code != EIO) {
        errno = code;
        return WIRE_FAILED;
    }
    bool whole = code == 0 && belongs(&self->head, tables, start) &&
                 file_bytes >= HEAD_BYTES + self->head.bytes;
    return whole ? WIRE_OK : WIRE_DAMAGED;
}

struct buf *journal_read(const struct journal *self)
{
    uint8_t *bytes;
    struct buf *ring = buf_new(self->head.bytes, &bytes);
    int code = read_ring(self, self->begin, bytes, ring->size);
    if (code != 0) {
        buf_unref(&ring);
        errno = code;
    }
    return ring;
}

int journal_settle(struct journal *self, uint64_t start)
{
    struct wire_journal_head head = self->head; /* the tables' new mark may not be durable yet */
    size_t size = (size_t)(self->end - self->begin);
    uint8_t *bytes = wire_alloc(size + 1);
    head.start = start;
    int code = read_ring(self, self->begin, bytes, size);
    if (code == 0)
        code = write_ring(self, self->begin, span_of(bytes, size));
    free(bytes);
    return code == 0 ? write_head(self, &head) : code;
}

size_t journal_room(const struct journal *self)
{
    uint64_t taken =
        self->end - self->begin + WIRE_JOURNAL_HEAD; /* an empty commit goes behind it */
    return taken < self->head.bytes ? (size_t)(self->head.bytes - taken) : 0;
}

uint64_t journal_next_mark(const struct journal *self)
{
    return self->mark + self->end;
}

/* Tells the next process that the commit before it was durable. If it does not get there, less can
 * be told. */
static void write_end(const struct journal *self)
{
    struct wire_writer out = {0};
    wire_journal_end(&out, wire_journal_begin(&out), journal_next_mark(self), 0, 0);
    write_ring(self, self->end, wire_writer_span(&out));
    wire_writer_free(&out);
}

int journal_write(struct journal *self, struct span commit)
{
    int code = write_ring(self, self->end, commit);
    if (code != 0)
        return code;
    if (fdatasync(self->file) != 0)
        return EIO;
    self->end += commit.size;
    write_end(self);
    return 0;
}

void journal_pass(struct journal *self)
{
    uint8_t gap[JOURNAL_GAP];
    memset(gap, 0xff, sizeof gap);
    write_ring(self, self->end, span_of(gap, sizeof gap));
    self->end += sizeof gap;
    write_end(self);
}

int journal_announce(struct journal *self, uint64_t mark)
{
    struct wire_journal_head head = self->head;
    head.marks[0] = self->mark;
    head.marks[1] = mark;
    return write_head(self, &head);
}

void journal_begin_anew(struct journal *self)
{
    self->mark = self->head.marks[1];
    self->begin = self->end = 0;
}
