#include "client/redis/engine/transfer/source.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/redis/base/resp.h"
#include "client/redis/engine/child/folder.h"
#include "client/redis/engine/rules/role.h"
#include "wire/cli/say.h"

#define MANIFESTS "*.manifest"
#define BASES "*.[0-9]*.base.[ar][od][fb]" /* Redis' names for the files in a manifest */
#define LOGS "*.[0-9]*.incr.aof"
#define SINGLE "input" /* the copy of a single file; Redis' lines name it */

enum {
    MARK_BYTES = 40,        /* hex digits, which `redis-cli --rdb -` leaves behind the data */
    RDB_END_BYTES = 9,      /* 0xff and the checksum */
    LIST_LINE_BYTES = 1024, /* Redis reads no longer line of a manifest */
    COPY_BYTES = 64 * 1024,
};

/* A file that a manifest names. */
struct part {
    char name[NAME_MAX + 1]; /* within the manifest's folder */
    bool is_history;         /* a later base has replaced it, so Redis does not load it */
};

struct source {
    struct transfer *transfer;   /* gets the failure; not owned */
    int copies;                  /* the folder that gets the files; not owned */
    char folder[PATH_MAX];       /* has the manifest, or the single file */
    char manifest[NAME_MAX + 1]; /* within that folder */
    struct wire_writer parts;    /* struct part, as that manifest lists them */
    size_t loaded_count;         /* of those that are no history */
    uint64_t exported_bytes;     /* see TRANSFER_LOG_SIZE; 0: the manifest has no such line */
    uint64_t copied_bytes;       /* so far, of all files */
};

bool source_refuse(struct transfer *transfer, int status, const char *format, ...)
{
    const struct engine_version *version = &transfer->settings->program.version;
    char cause[2 * ROLE_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(cause, sizeof cause, format, arguments);
    va_end(arguments);
    return transfer_fail(transfer, status,
                         "--engine_import: given '%s', expected an RDB file or an append-only "
                         "file or folder that %s %" PRIu64 ".%" PRIu64 " can load (%s)",
                         transfer->settings->import_path, engine_version_name(version),
                         version->major, version->minor, cause);
}

static bool matches(const char *name, const char *pattern)
{
    return fnmatch(pattern, name, 0) == 0;
}

/* A path that is too long becomes empty, and names no file. */
static const char *path_of(const struct source *self, const char *name, char path[PATH_MAX])
{
    if (snprintf(path, PATH_MAX, "%s/%s", self->folder, name) >= PATH_MAX)
        path[0] = '\0';
    return path;
}

/* --- copies ----------------------------------------------------------------------------------- */

static bool fail_to_copy(struct source *self)
{
    return transfer_fail(self->transfer, WIRE_EXIT_STORAGE,
                         "cannot copy '%s' into %s: %s; make room there, or give --engine_dir "
                         "another folder",
                         self->transfer->settings->import_path, self->transfer->settings->folder,
                         strerror(errno));
}

/* A folder in memory may have room for more than the container allows. */
static bool append(struct source *self, int copy, struct span bytes)
{
    const struct engine_settings *settings = self->transfer->settings;
    self->copied_bytes += bytes.size;
    if (self->copied_bytes > settings->folder_bytes)
        return transfer_fail(self->transfer, WIRE_EXIT_STORAGE,
                             "cannot copy '%s' into %s: it exceeds the %" PRIu64 " MiB for the "
                             "engine's files; give --engine_dir a larger folder, or one on a disk",
                             settings->import_path, settings->folder, settings->folder_bytes >> 20);
    return wire_write_all(copy, bytes) || fail_to_copy(self);
}

/* Appends the rest of `in` to the copy. */
static bool copy_rest(struct source *self, FILE *in, const char *name, int copy)
{
    uint8_t bytes[COPY_BYTES];
    for (size_t size; (size = fread(bytes, 1, sizeof bytes, in)) > 0;)
        if (!append(self, copy, span_of(bytes, size)))
            return false;
    return !ferror(in) ||
           source_refuse(self->transfer, WIRE_EXIT_STORAGE, "%s: %s", name, strerror(errno));
}

/* Redis would take the mark for a command. Neither a whole RDB file nor a whole command ends so. */
static bool drop_mark(int copy)
{
    uint8_t end[RDB_END_BYTES + MARK_BYTES];
    const off_t size = lseek(copy, 0, SEEK_END);
    if (pread(copy, end, sizeof end, size - (off_t)sizeof end) != sizeof end || end[0] != UINT8_MAX)
        return true;
    for (size_t i = RDB_END_BYTES; i < sizeof end; i++)
        if (!isxdigit(end[i]))
            return true;
    return ftruncate(copy, size - MARK_BYTES) == 0;
}

static bool copy_data(struct source *self, FILE *in, int copy)
{
    char first[sizeof "VALKEY"] = "";
    const size_t size = fread(first, 1, sizeof first - 1, in);
    const bool is_rdb = matches(first, "REDIS*") || matches(first, "VALKEY");
    if (!is_rdb && !matches(first, "[*#]*"))
        return source_refuse(self->transfer, WIRE_EXIT_STORAGE, "%s",
                             ferror(in)  ? strerror(errno)
                             : size == 0 ? "it is empty"
                                         : "it does not begin as one");
    return append(self, copy, span_of(first, size)) && copy_rest(self, in, "it", copy) &&
           (!is_rdb || drop_mark(copy) || fail_to_copy(self));
}

static bool copy_single(struct source *self, const char *path)
{
    FILE *in = fopen(path, "re");
    if (in == NULL)
        return source_refuse(self->transfer, WIRE_EXIT_USAGE, "%s", strerror(errno));
    const bool is_listed =
        folder_write(self->copies, FOLDER_LIST, span_text("file " SINGLE " seq 1 type b\n"));
    int copy = is_listed ? folder_create(self->copies, SINGLE) : -1;
    const bool is_copied = copy < 0 ? fail_to_copy(self) : copy_data(self, in, copy);
    if (copy >= 0)
        close(copy);
    fclose(in);
    return is_copied;
}

/* Redis takes an empty base, and a log that ends behind any command. */
static bool is_long_enough(struct source *self, const char *name, uint64_t size)
{
    const uint64_t least =
        strcmp(name, FOLDER_FIRST_LOG) == 0 ? self->exported_bytes : matches(name, "*.rdb");
    return size >= least || source_refuse(self->transfer, WIRE_EXIT_STORAGE,
                                          "%s is cut short at %" PRIu64 " bytes", name, size);
}

static bool copy_part(struct source *self, const char *name)
{
    char path[PATH_MAX];
    FILE *in = fopen(path_of(self, name, path), "re");
    if (in == NULL)
        return source_refuse(self->transfer, WIRE_EXIT_STORAGE, "%s names %s: %s", self->manifest,
                             name, strerror(errno));
    int copy = folder_create(self->copies, name);
    const bool is_copied = copy < 0 ? fail_to_copy(self)
                                    : copy_rest(self, in, name, copy) &&
                                          is_long_enough(self, name, (uint64_t)ftello(in));
    if (copy >= 0)
        close(copy);
    fclose(in);
    return is_copied;
}

/* --- manifests -------------------------------------------------------------------------------- */

/* Returns NULL behind the last one. */
static const struct part *part_at(const struct source *self, size_t index)
{
    return index < self->parts.size / sizeof(struct part)
               ? (const struct part *)self->parts.data + index
               : NULL;
}

static bool lists(const struct source *self, const char *name)
{
    for (size_t i = 0; part_at(self, i) != NULL; i++)
        if (strcmp(part_at(self, i)->name, name) == 0)
            return true;
    return false;
}

/* The line has pairs of a key and a value, which Redis quotes as in a command. */
static bool take_line(struct source *self, struct span line)
{
    struct resp_reader words = {0};
    struct part part = {0};
    const size_t count = resp_read(&words, &line) == RESP_COMMAND ? words.count : 0;
    for (size_t i = 0; i + 1 < count; i += 2) {
        const struct span key = resp_word(&words, i), value = resp_word(&words, i + 1);
        if (span_equal(key, span_text("file")))
            snprintf(part.name, sizeof part.name, "%.*s", RESP_SHOWN(value, NAME_MAX));
        if (span_equal(key, span_text("type")))
            part.is_history = span_equal(value, span_text("h"));
    }
    resp_reader_free(&words);
    if (part.name[0] == '\0' || strchr(part.name, '/') != NULL || lists(self, part.name))
        return false;
    wire_write_raw(&self->parts, span_of(&part, sizeof part));
    self->loaded_count += !part.is_history;
    return true;
}

/* `text` gets the bytes that were read: a running Redis may replace the manifest at any time. */
static bool read_manifest(struct source *self, struct wire_writer *text)
{
    char path[PATH_MAX], line[LIST_LINE_BYTES + 1];
    bool is_right = true;
    size_t number = 0;
    FILE *in = fopen(path_of(self, self->manifest, path), "re");
    if (in == NULL)
        return source_refuse(self->transfer, WIRE_EXIT_USAGE, "%s: %s", path, strerror(errno));
    self->parts.size = self->loaded_count = self->exported_bytes = text->size = 0;
    for (; is_right && fgets(line, sizeof line, in) != NULL; number++) {
        wire_write_raw(text, span_text(line));
        if (matches(line, TRANSFER_LOG_SIZE "*"))
            self->exported_bytes = strtoull(line + strlen(TRANSFER_LOG_SIZE), NULL, 10);
        is_right = line[0] == '#' || take_line(self, span_text(line));
    }
    is_right = is_right && !ferror(in);
    fclose(in);
    return is_right || source_refuse(self->transfer, WIRE_EXIT_STORAGE, "line %zu of %s is damaged",
                                     number, self->manifest);
}

static int is_manifest(const struct dirent *entry)
{
    return matches(entry->d_name, MANIFESTS) && !matches(entry->d_name, "temp-*");
}

static int is_log(const struct dirent *entry)
{
    return matches(entry->d_name, LOGS);
}

/* Entries of the source's folder, by name. */
struct entries {
    struct dirent **list; /* owned */
    int count;            /* -1: the folder cannot be read */
};

static struct entries find(const struct source *self, int (*is_wanted)(const struct dirent *))
{
    struct entries found = {0};
    found.count = scandir(self->folder, &found.list, is_wanted, alphasort);
    return found;
}

static void free_entries(struct entries entries)
{
    for (int i = 0; i < entries.count; i++)
        free(entries.list[i]);
    free((void *)entries.list);
}

/* Several Redis may share a folder. Each begins the names of its files with its appendfilename. */
static bool has_prefix(const struct source *self, const char *name)
{
    return strncmp(name, self->manifest, strlen(self->manifest) - strlen(".manifest")) == 0;
}

/* A manifest that has lost its last lines still looks whole. A log that Redis has just begun is
 * empty until the manifest names it. */
static bool lists_all_logs(struct source *self)
{
    const struct entries logs = find(self, is_log);
    char path[PATH_MAX];
    struct stat status;
    bool lists_all = true;
    for (int i = 0; lists_all && i < logs.count; i++) {
        const char *name = logs.list[i]->d_name;
        if (has_prefix(self, name) && !lists(self, name) &&
            stat(path_of(self, name, path), &status) == 0 && status.st_size > 0)
            lists_all =
                source_refuse(self->transfer, WIRE_EXIT_STORAGE,
                              "%s does not name %s, which lies beside it", self->manifest, name);
    }
    free_entries(logs);
    return lists_all;
}

static bool copy_listed(struct source *self)
{
    struct wire_writer text = {0};
    bool is_copied =
        read_manifest(self, &text) && lists_all_logs(self) &&
        (self->loaded_count > 0 ||
         source_refuse(self->transfer, WIRE_EXIT_STORAGE, "%s names no file", self->manifest)) &&
        (folder_write(self->copies, FOLDER_LIST, wire_writer_span(&text)) || fail_to_copy(self));
    for (size_t i = 0; is_copied && part_at(self, i) != NULL; i++)
        is_copied = part_at(self, i)->is_history || copy_part(self, part_at(self, i)->name);
    wire_writer_free(&text);
    return is_copied;
}

/* --- the path that was given ------------------------------------------------------------------ */

/* Sets self->manifest. As Redis with appendonly yes, it does not look at a dump.rdb. */
static bool choose_manifest(struct source *self)
{
    char inner[PATH_MAX];
    if (access(path_of(self, TRANSFER_FILES, inner), F_OK) == 0)
        memcpy(self->folder, inner, sizeof inner);
    const struct entries manifests = find(self, is_manifest);
    if (manifests.count < 0)
        source_refuse(self->transfer, WIRE_EXIT_USAGE, "%s: %s", self->folder, strerror(errno));
    else if (manifests.count == 0)
        source_refuse(self->transfer, WIRE_EXIT_USAGE,
                      "%s has no manifest; if one file has all data, give that file", self->folder);
    else if (manifests.count > 1)
        source_refuse(self->transfer, WIRE_EXIT_USAGE, "it has both %s and %s; give one of them",
                      manifests.list[0]->d_name, manifests.list[1]->d_name);
    else
        snprintf(self->manifest, sizeof self->manifest, "%s", manifests.list[0]->d_name);
    free_entries(manifests);
    return manifests.count == 1;
}

/* Sets self->manifest if one in the folder names the file. Returns false after a refusal. The base
 * that Redis makes of a single append-only file keeps its name, so the name alone does not tell. */
static bool find_manifest_of(struct source *self, const char *name)
{
    const struct entries manifests = find(self, is_manifest);
    struct wire_writer text = {0};
    bool is_read = true;
    for (int i = 0; is_read && i < manifests.count && !lists(self, name); i++) {
        snprintf(self->manifest, sizeof self->manifest, "%s", manifests.list[i]->d_name);
        is_read = !has_prefix(self, name) || read_manifest(self, &text);
    }
    wire_writer_free(&text);
    free_entries(manifests);
    if (!is_read)
        return false;
    if (lists(self, name))
        return part_at(self, 1) == NULL ||
               source_refuse(self->transfer, WIRE_EXIT_USAGE,
                             "it is only a part: %s names further files; give the folder %s",
                             self->manifest, self->folder);
    self->manifest[0] = '\0';
    return !(matches(name, BASES) || matches(name, LOGS)) ||
           source_refuse(self->transfer, WIRE_EXIT_USAGE,
                         "it is named as a part of an append-only folder; give the folder with "
                         "its manifest, or rename the file if it has all data");
}

/* Sets self->folder and self->manifest; the latter stays empty for a single file. */
static bool locate(struct source *self, const char *given)
{
    struct stat status;
    if (stat(given, &status) != 0)
        return source_refuse(self->transfer, WIRE_EXIT_USAGE, "%s", strerror(errno));
    if (realpath(given, self->folder) == NULL) /* a pipe */
        return true;
    if (S_ISDIR(status.st_mode))
        return choose_manifest(self);
    char *name = strrchr(self->folder, '/');
    *name++ = '\0';
    if (!matches(name, MANIFESTS))
        return find_manifest_of(self, name);
    snprintf(self->manifest, sizeof self->manifest, "%s", name);
    return true;
}

bool source_copy(struct transfer *transfer, int copies, char found[PATH_MAX])
{
    const char *given = transfer->settings->import_path;
    struct source self = {.transfer = transfer, .copies = copies};
    bool is_copied = copies < 0 ? fail_to_copy(&self) : locate(&self, given);
    if (self.manifest[0] == '\0') {
        snprintf(found, PATH_MAX, "%s", given);
        is_copied = is_copied && copy_single(&self, given);
    } else {
        path_of(&self, self.manifest, found);
        is_copied = is_copied && copy_listed(&self);
    }
    wire_writer_free(&self.parts);
    return is_copied;
}
