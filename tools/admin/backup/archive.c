#include "tools/admin/backup/archive.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/net/key_list.h"
#include "actors/os/small_file.h"
#include "smr/snapshot/snapshot.h"
#include "wire/base/error.h"
#include "wire/base/hash.h"
#include "wire/cli/flush.h"
#include "wire/cli/say.h"

static const char MANIFEST[] = "manifest", UNFINISHED[] = "manifest.new",
                  MARK[] = "partition-unfinished", ACCESS[] = "partition-access";

enum {
    NAME_BYTES = 32,
    HEAD_BYTES = 12, /* of a block: size and checksum */
    BLOCK_BYTES_MAX = WIRE_FRAME_BYTES_MAX,
    MANIFEST_BYTES_MAX = 64 * 1024,
    MARK_BYTES = 256, /* a sign and the name of a host */
};

static_assert(WIRE_PARTITION_COUNT_MAX * 92 + 256 < MANIFEST_BYTES_MAX,
              "a manifest of all partitions is read");

static const char *part_name(uint32_t partition, char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, "partition-%04" PRIu32, partition);
    return name;
}

static int fail(const char *path, const char *what)
{
    int error = errno;
    wire_say("'%s': %s: %s", path, what, strerror(error));
    return error == ENOENT || error == ENOTDIR ? WIRE_EXIT_IDENTITY : WIRE_EXIT_STORAGE;
}

/* --- directories ------------------------------------------------------------------------------ */

static void unlock(struct archive_place *place)
{
    if (place->directory >= 0)
        close(place->directory);
    place->directory = -1;
}

/* how: as for flock. A signal ends a wait. */
static int lock(const char *path, int how, struct archive_place *place)
{
    *place = (struct archive_place){.path = path,
                                    .directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (place->directory < 0)
        return fail(path, "cannot be opened");
    if (flock(place->directory, how | LOCK_NB) == 0)
        return WIRE_EXIT_OK;
    if (errno == EWOULDBLOCK && (how & LOCK_NB) == 0) {
        wire_say("waiting for another madkv-admin, which uses '%s'", path);
        if (flock(place->directory, how) == 0)
            return WIRE_EXIT_OK;
    }
    int error = errno;
    unlock(place);
    errno = error;
    if (error == EINTR)
        return WIRE_EXIT_IDENTITY;
    if (error != EWOULDBLOCK)
        return fail(path, "cannot be locked");
    wire_say("'%s' is in use by another madkv-admin: wait until that has ended", path);
    return WIRE_EXIT_IDENTITY;
}

/* The top of a new volume has a folder lost+found, which stays. */
static bool is_ours(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 || strcmp(name, UNFINISHED) == 0 ||
           strncmp(name, "partition-", 10) == 0 || strcmp(name, "lost+found") == 0;
}

/* Looks for a file that neither belongs to an unfinished backup nor is called `beside`. Returns
 * true and its name if there is one; true and an empty name if the directory cannot be read. */
static bool find_other(const struct archive_place *place, const char *beside,
                       char name[NAME_MAX + 1])
{
    DIR *directory = opendir(place->path);
    const struct dirent *entry = NULL;
    name[0] = '\0';
    if (directory == NULL)
        return true;
    do {
        errno = 0;
        entry = readdir(directory);
    } while (entry != NULL && (is_ours(entry->d_name) || strcmp(entry->d_name, beside) == 0));
    int error = errno;
    if (entry != NULL)
        snprintf(name, NAME_MAX + 1, "%s", entry->d_name);
    closedir(directory);
    errno = error;
    return entry != NULL || error != 0;
}

/* Removes the manifest first and the mark last, so that a kill or a power cut in between leaves a
 * directory that archive_is_leftover recognises. A failed flush must not keep the space taken. */
static void remove_files(const struct archive_place *place)
{
    DIR *directory = opendir(place->path);
    const struct dirent *entry;
    if (unlinkat(place->directory, MANIFEST, 0) == 0)
        (void)fsync(place->directory);
    while (directory != NULL && (entry = readdir(directory)) != NULL)
        if (entry->d_name[0] != '.' && is_ours(entry->d_name) && strcmp(entry->d_name, MARK) != 0)
            unlinkat(place->directory, entry->d_name, 0);
    if (directory != NULL)
        closedir(directory);
    (void)fsync(place->directory);
    unlinkat(place->directory, MARK, 0);
}

/* The mark is a sign and the host's name. A minus means that the directory is removed with its
 * files. */
static void mark_text(bool is_made, char text[MARK_BYTES])
{
    char host[MARK_BYTES - 2] = "";
    gethostname(host, sizeof host - 1);
    snprintf(text, MARK_BYTES, "%c%s", is_made ? '-' : '+', host);
}

static bool has_mark(const struct archive_place *place, bool is_made)
{
    char found[MARK_BYTES] = "", expected[MARK_BYTES];
    int file = openat(place->directory, MARK, O_RDONLY | O_CLOEXEC);
    ssize_t size = file < 0 ? -1 : read(file, found, sizeof found - 1);
    if (file >= 0)
        close(file);
    mark_text(is_made, expected);
    return size > 0 && strcmp(found, expected) == 0;
}

/* Sets errno if it returns false. */
static bool put_mark(const struct archive_place *place)
{
    char text[MARK_BYTES];
    mark_text(place->is_made, text);
    int file = openat(place->directory, MARK, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    bool written = file >= 0 && wire_write_all(file, span_text(text)) && fsync(file) == 0;
    if (file >= 0)
        written = close(file) == 0 && written;
    if (written)
        (void)fsync(place->directory); /* some network file systems refuse that */
    return written;
}

/* Removes the files of an interrupted backup. Fails if the directory holds anything else. */
static int empty(const struct archive_place *place)
{
    char other[NAME_MAX + 1];
    if (!find_other(place, "", other)) {
        remove_files(place);
        return WIRE_EXIT_OK;
    }
    if (other[0] == '\0')
        return fail(place->path, "cannot be read");
    if (strcmp(other, MANIFEST) == 0)
        wire_say("'%s' holds a backup already: give another directory", place->path);
    else
        wire_say("'%s' holds other files, such as '%s': give an empty directory", place->path,
                 other);
    return WIRE_EXIT_IDENTITY;
}

int archive_create(const char *path, struct archive_place *place)
{
    bool is_made = mkdir(path, 0700) == 0;
    if (!is_made && errno != EEXIST)
        return fail(path, "cannot be made");
    int status = lock(path, LOCK_EX | LOCK_NB, place);
    if (status != WIRE_EXIT_OK && is_made)
        rmdir(path);
    if (status != WIRE_EXIT_OK)
        return status;
    place->is_made = is_made || has_mark(place, true);
    status = empty(place);
    place->is_written = status == WIRE_EXIT_OK;
    if (status == WIRE_EXIT_OK && !put_mark(place))
        status = fail(path, "cannot be written");
    if (status == WIRE_EXIT_OK && (errno = wire_flush_path(path)) != 0)
        status = fail(path, "cannot be flushed");
    if (status != WIRE_EXIT_OK)
        archive_close(place);
    return status;
}

void archive_close(struct archive_place *place)
{
    if (place->is_written)
        remove_files(place);
    if (place->is_written && place->is_made)
        rmdir(place->path);
    place->is_written = false;
    unlock(place);
    for (uint32_t i = 0; place->replayed != NULL && i < WIRE_PARTITION_COUNT_MAX; i++)
        archive_file_close(&place->replayed[i]);
    free(place->replayed);
    place->replayed = NULL;
}

static bool is_unfinished(const struct archive_place *place)
{
    return has_mark(place, true) || has_mark(place, false);
}

bool archive_is_leftover(const char *path)
{
    struct archive_place place = {
        .path = path, .directory = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)};
    char other[NAME_MAX + 1];
    /* Lock only a directory that has the mark: other programs may lock their own directories. */
    bool found = place.directory >= 0 && is_unfinished(&place) &&
                 flock(place.directory, LOCK_EX | LOCK_NB) == 0 && is_unfinished(&place) &&
                 !find_other(&place, "", other);
    unlock(&place);
    return found;
}

/* On a full disk the manifest makes room for the mark. If that is not enough, the files go without one. */
static int mark_for_removal(const struct archive_place *place)
{
    if (put_mark(place))
        return WIRE_EXIT_OK;
    if ((errno != ENOSPC && errno != EDQUOT) ||
        (unlinkat(place->directory, MANIFEST, 0) != 0 && errno != ENOENT))
        return fail(place->path, "cannot be written");
    put_mark(place);
    return WIRE_EXIT_OK;
}

static int remove_backup(const char *path, bool minds_others, bool waits)
{
    struct archive_place place;
    char other[NAME_MAX + 1];
    int status = lock(path, waits ? LOCK_EX : LOCK_EX | LOCK_NB, &place);
    if (status != WIRE_EXIT_OK)
        return status;
    if (minds_others && find_other(&place, MANIFEST, other)) {
        wire_say("'%s' holds other files, such as '%s', and stays", path, other);
        status = WIRE_EXIT_IDENTITY;
    } else {
        place.is_made = !has_mark(&place, false);
        status = mark_for_removal(&place);
    }
    place.is_written = status == WIRE_EXIT_OK;
    archive_close(&place);
    return status;
}

int archive_remove(const char *path)
{
    return remove_backup(path, true, false);
}

int archive_remove_own_files(const char *path, bool waits)
{
    return remove_backup(path, false, waits);
}

static int read_manifest(const struct archive_place *place, struct archive *archive)
{
    static uint8_t bytes[MANIFEST_BYTES_MAX];
    int file = openat(place->directory, MANIFEST, O_RDONLY | O_CLOEXEC);
    if (file < 0 && errno == ENOENT) {
        wire_say("'%s' holds no complete backup: it has no file '%s'", place->path, MANIFEST);
        return WIRE_EXIT_IDENTITY;
    }
    ssize_t size = file < 0 ? -1 : read(file, bytes, sizeof bytes);
    if (file >= 0)
        close(file);
    if (size < 0)
        return fail(place->path, "its manifest cannot be read");
    enum wire_error error = archive_decode(span_of(bytes, (size_t)size), archive);
    if (error == WIRE_OK)
        return WIRE_EXIT_OK;
    wire_say("'%s': its manifest is %s", place->path,
             error == WIRE_DAMAGED ? "damaged: its checksum does not fit"
                                   : "cut short, or of another version of madkv-admin");
    return WIRE_EXIT_STORAGE;
}

int archive_open(const char *path, struct archive_place *place, struct archive *archive)
{
    int status = lock(path, LOCK_SH | LOCK_NB, place);
    if (status == WIRE_EXIT_OK)
        status = read_manifest(place, archive);
    if (status != WIRE_EXIT_OK)
        archive_close(place);
    return status;
}

int archive_complete(struct archive_place *place, const struct archive *archive)
{
    struct wire_writer out = {0};
    archive_encode(archive, &out);
    int file = openat(place->directory, UNFINISHED, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    bool written = file >= 0 && wire_write_all(file, wire_writer_span(&out)) && fsync(file) == 0;
    if (file >= 0)
        written = close(file) == 0 && written;
    wire_writer_free(&out);
    /* The files are durable already. Their names must be durable before the manifest's name is. */
    if (!written || fsync(place->directory) != 0 ||
        renameat(place->directory, UNFINISHED, place->directory, MANIFEST) != 0 ||
        fsync(place->directory) != 0)
        return fail(place->path, "the manifest cannot be written");
    place->is_written = false;
    /* A follower's directory takes a backup with the mark for unfinished. */
    unlinkat(place->directory, MARK, 0);
    return fsync(place->directory) == 0 ? WIRE_EXIT_OK : fail(place->path, "cannot be flushed");
}

/* --- the file of a partition ------------------------------------------------------------------ */

/* Returns a new descriptor at the start of a flushed file, or -1. */
static int read_again(FILE *file)
{
    return lseek(fileno(file), 0, SEEK_SET) == 0 ? fcntl(fileno(file), F_DUPFD_CLOEXEC, 0) : -1;
}

static int open_file(const struct archive_place *place, uint32_t partition, bool writes,
                     struct archive_file *file)
{
    char name[NAME_BYTES];
    int flags = writes ? O_WRONLY | O_CREAT | O_TRUNC : O_RDONLY;
    part_name(partition, name);
    int descriptor = place->replayed == NULL
                         ? openat(place->directory, name, flags | O_CLOEXEC, 0600)
                         : read_again(place->replayed[partition].file);
    *file = (struct archive_file){.place = place, .partition = partition};
    if (descriptor >= 0)
        file->file = fdopen(descriptor, writes ? "wb" : "rb");
    if (file->file != NULL)
        return WIRE_EXIT_OK;
    wire_say("'%s/%s' cannot be opened: %s", place->path, name, strerror(errno));
    if (descriptor >= 0)
        close(descriptor);
    return WIRE_EXIT_STORAGE;
}

static int create_scratch(const struct archive_place *place, uint32_t partition,
                          struct archive_file *file)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/madkv-XXXXXX", place->path);
    int descriptor = mkostemp(path, O_CLOEXEC);
    *file = (struct archive_file){.place = place, .partition = partition};
    if (descriptor >= 0 && unlink(path) == 0)
        file->file = fdopen(descriptor, "w+b");
    if (file->file != NULL)
        return WIRE_EXIT_OK;
    int status = fail(place->path, "takes no temporary file");
    if (descriptor >= 0)
        close(descriptor);
    return status;
}

int archive_file_create(const struct archive_place *place, uint32_t partition,
                        struct archive_file *file)
{
    return place->is_scratch ? create_scratch(place, partition, file)
                             : open_file(place, partition, true, file);
}

int archive_file_open(const struct archive_place *place, uint32_t partition,
                      struct archive_file *file)
{
    return open_file(place, partition, false, file);
}

void archive_file_close(struct archive_file *file)
{
    if (file->file != NULL)
        fclose(file->file);
    free(file->room);
    file->file = NULL;
    file->room = NULL;
}

static uint64_t checksum_of(const struct archive_file *file, struct span pairs)
{
    uint8_t place[16];
    wire_put_u64(place, file->partition);
    wire_put_u64(place + 8, file->part.blocks);
    return wire_hash_seeded(pairs, wire_hash(span_of(place, sizeof place)));
}

static void count(struct archive_file *file, struct span pairs)
{
    struct wire_reader in = wire_reader_of(pairs);
    struct span key, value;
    while (smr_snapshot_next(&in, &key, &value)) {
        smr_totals_add(&file->part.totals, key, value);
    }
    file->part.blocks++;
    file->part.bytes += HEAD_BYTES + pairs.size;
}

static int fail_file(const struct archive_file *file, const char *what)
{
    char name[NAME_BYTES];
    wire_say("'%s/%s' %s", file->place->path, part_name(file->partition, name), what);
    return WIRE_EXIT_STORAGE;
}

/* Names the cause in errno. `verb` is "read" or "written". */
static int fail_io(const struct archive_file *file, const char *verb)
{
    char name[NAME_BYTES];
    const char *cause = errno == ENOSPC ? "no room is left on the disk" : strerror(errno);
    wire_say("'%s/%s' cannot be %s: %s", file->place->path, part_name(file->partition, name), verb,
             cause);
    return WIRE_EXIT_STORAGE;
}

int archive_file_write(struct archive_file *file, struct span pairs)
{
    uint8_t head[HEAD_BYTES];
    if (pairs.size == 0)
        return WIRE_EXIT_OK;
    wire_put_u32(head, (uint32_t)pairs.size);
    wire_put_u64(head + 4, checksum_of(file, pairs));
    count(file, pairs);
    if (fwrite(head, sizeof head, 1, file->file) == 1 &&
        fwrite(pairs.data, pairs.size, 1, file->file) == 1)
        return WIRE_EXIT_OK;
    return fail_io(file, "written");
}

int archive_file_end(struct archive_file *file)
{
    if (fflush(file->file) == 0 && (file->place->is_scratch || fsync(fileno(file->file)) == 0))
        return WIRE_EXIT_OK;
    return fail_io(file, "written");
}

int archive_file_rewind(struct archive_file *file)
{
    file->part = (struct archive_part){0};
    if (fflush(file->file) == 0 && fseek(file->file, 0, SEEK_SET) == 0)
        return WIRE_EXIT_OK;
    return fail_io(file, "written");
}

static bool is_complete(const struct archive_part *read, const struct archive_part *expected)
{
    return read->blocks == expected->blocks && read->bytes == expected->bytes &&
           read->totals.pairs == expected->totals.pairs &&
           read->totals.bytes == expected->totals.bytes &&
           read->totals.hash_sum == expected->totals.hash_sum;
}

int archive_file_read(struct archive_file *file, const struct archive_part *expected,
                      struct span *pairs)
{
    uint8_t head[HEAD_BYTES];
    size_t got = fread(head, 1, sizeof head, file->file);
    *pairs = span_of(NULL, 0);
    if (ferror(file->file))
        return fail_io(file, "read");
    if (got == 0 && is_complete(&file->part, expected))
        return WIRE_EXIT_OK;
    if (got < sizeof head)
        return fail_file(file, "is cut short");
    size_t size = wire_get_u32(head);
    if (size == 0 || size > BLOCK_BYTES_MAX)
        return fail_file(file, "is damaged");
    file->room = wire_realloc(file->room, size);
    if (fread(file->room, 1, size, file->file) != size)
        return ferror(file->file) ? fail_io(file, "read") : fail_file(file, "is cut short");
    struct span read = span_of(file->room, size);
    if (checksum_of(file, read) != wire_get_u64(head + 4) ||
        smr_snapshot_check(read, span_of(NULL, 0)) != WIRE_OK)
        return fail_file(file, "is damaged");
    count(file, read);
    *pairs = read;
    return WIRE_EXIT_OK;
}

/* --- the access list -------------------------------------------------------------------------- */

int archive_write_access(const struct archive_place *place, struct archive *archive,
                         const struct wire_access *access)
{
    struct wire_writer bytes = {0};
    archive->has_access = access->version != 0;
    wire_access_encode(access, &bytes);
    const int error =
        archive->has_access ? small_file_write(place->path, ACCESS, wire_writer_span(&bytes)) : 0;
    wire_writer_free(&bytes);
    errno = error;
    return error == 0 ? WIRE_EXIT_OK : fail(place->path, "the list of clients cannot be written");
}

bool archive_has_access(const struct archive_place *place)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", place->path, ACCESS);
    return access(path, F_OK) == 0;
}

int archive_read_access(const struct archive_place *place, const struct archive *archive,
                        struct wire_access *access)
{
    const char *problem =
        archive->has_access ? key_list_read_access(place->path, ACCESS, access) : NULL;
    if (!archive->has_access || (access->version != 0 && access->cluster == archive->cluster))
        return WIRE_EXIT_OK;
    wire_say("'%s/%s' cannot be read: %s", place->path, ACCESS,
             problem != NULL ? problem : "it is missing, or of another cluster");
    return WIRE_EXIT_STORAGE;
}

int archive_check_access(const struct archive_place *place, const struct archive *archive)
{
    struct wire_access access = {0};
    const int status = archive_read_access(place, archive, &access);
    wire_access_free(&access);
    return status;
}

/* --- all of it -------------------------------------------------------------------------------- */

static int check_part(const struct archive_place *place, const struct archive *archive,
                      uint32_t partition)
{
    struct archive_file file;
    struct span pairs;
    int status = archive_file_open(place, partition, &file);
    do {
        if (status == WIRE_EXIT_OK)
            status = archive_file_read(&file, &archive->parts[partition], &pairs);
        if (file.part.blocks % 256 == 0)
            wire_say_fleeting("partition %" PRIu32 " of %" PRIu32 ": %" PRIu64 " MB", partition,
                              archive->partition_count, file.part.bytes / 1000000);
    } while (status == WIRE_EXIT_OK && pairs.size > 0);
    archive_file_close(&file);
    return status;
}

bool archive_has_files(const struct archive_place *place, const struct archive *archive)
{
    for (uint32_t i = 0; i < archive->partition_count && place->replayed == NULL; i++) {
        char name[NAME_BYTES];
        struct stat about;
        if (fstatat(place->directory, part_name(i, name), &about, 0) == 0 &&
            (uint64_t)about.st_size == archive->parts[i].bytes)
            continue;
        wire_say("'%s/%s' is missing or cut short", place->path, name);
        return false;
    }
    return true;
}

int archive_check_pairs(const struct archive_place *place, const struct archive *archive)
{
    int status = WIRE_EXIT_OK;
    for (uint32_t i = 0; i < archive->partition_count; i++) {
        int found = check_part(place, archive, i);
        status = found == WIRE_EXIT_OK ? status : found;
    }
    return status;
}

int archive_check(const struct archive_place *place, const struct archive *archive)
{
    const int of_access = archive_check_access(place, archive);
    const int of_pairs = archive_check_pairs(place, archive);
    return of_pairs == WIRE_EXIT_OK ? of_access : of_pairs;
}
