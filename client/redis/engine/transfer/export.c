/* Writes the snapshot and the log of an engine as the append-only files of a Redis, as they are at
 * one moment. It only reads the store, so the engine may serve meanwhile, or have no owner.
 *
 * If the owner of that moment goes, or deletes a pair behind a new snapshot, the export begins
 * anew: the next owner may overwrite a round that was undone. */
#include "client/redis/engine/transfer/transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/redis/engine/child/folder.h"
#include "wire/cli/flush.h"
#include "wire/cli/say.h"

enum { TRIES_MAX = 5 };

struct exporter {
    struct transfer *transfer;       /* makes the calls; not owned */
    int folder;                      /* gets the files, and in the end the name TRANSFER_FILES */
    struct engine_manifest manifest; /* the manifest at the exported moment */
    struct engine_head head;         /* the head at that moment */
    struct engine_value owner;       /* the owner's pair at that moment; empty: there was none */
    uint64_t bytes;                  /* bytes written so far */
};

static bool fail_to_write(struct transfer *transfer, int status)
{
    return transfer_fail(
        transfer, status,
        "--engine_export: given '%s', expected a folder with room for a new " TRANSFER_FILES
        " (%s)",
        transfer->settings->export_path, strerror(errno));
}

static bool read_moment(struct exporter *self)
{
    struct transfer *transfer = self->transfer;
    struct engine_owner owner;
    calls_get(&transfer->calls, ENGINE_MANIFEST, 0);
    calls_get(&transfer->calls, ENGINE_HEAD, 0);
    calls_get(&transfer->calls, ENGINE_OWNER, 0);
    struct calls_answer answer = transfer_call(transfer);
    if (answer.outcome != CALLS_HELD ||
        !engine_manifest_decode(calls_next(&answer), &self->manifest) ||
        !engine_head_decode(calls_next(&answer), &self->head))
        return transfer_fail(transfer, WIRE_EXIT_USAGE,
                             "the cluster has no engine of this name that this version can read; "
                             "madkv-admin status lists its engines");
    self->owner = engine_owner_decode(calls_next(&answer), &owner) ? engine_owner_encode(&owner)
                                                                   : (struct engine_value){0};
    return true;
}

/* Returns false if a pair is missing, or on a failure. */
static bool copy_batch(struct exporter *self, struct calls_fetch *fetch, int file)
{
    struct transfer *transfer = self->transfer;
    if (self->owner.size > 0)
        calls_require(&transfer->calls, ENGINE_OWNER, 0, engine_value_span(&self->owner));
    calls_fetch_more(&transfer->calls, fetch);
    struct calls_answer answer = transfer_call(transfer);
    for (size_t count = calls_fetch_take(fetch, &answer); count > 0; count--, fetch->next++) {
        struct span bytes = calls_next(&answer);
        if (bytes.size == 0 ||
            (fetch->kind == ENGINE_RECORD && engine_record_open(bytes, &bytes).bad))
            return false;
        if (!wire_write_all(file, bytes))
            return fail_to_write(transfer, WIRE_EXIT_STORAGE);
        self->bytes += bytes.size;
    }
    return answer.outcome == CALLS_HELD || answer.outcome == CALLS_TOO_LARGE;
}

/* The file gets the text, and then those pairs. */
static bool write_file(struct exporter *self, const char *name, const char *text,
                       struct calls_fetch fetch)
{
    unlinkat(self->folder, name, 0);
    int file = folder_create(self->folder, name);
    if (file < 0)
        return fail_to_write(self->transfer, WIRE_EXIT_STORAGE);
    bool is_whole =
        wire_write_all(file, span_text(text)) || fail_to_write(self->transfer, WIRE_EXIT_STORAGE);
    while (is_whole && fetch.next < fetch.end)
        is_whole = copy_batch(self, &fetch, file);
    is_whole = is_whole && (fsync(file) == 0 || fail_to_write(self->transfer, WIRE_EXIT_STORAGE));
    close(file);
    return is_whole;
}

static bool write_list(struct exporter *self)
{
    char text[256];
    snprintf(text, sizeof text, TRANSFER_LOG_SIZE "%" PRIu64 "\n%s",
             self->bytes - self->manifest.snapshot_bytes,
             folder_first_list(self->manifest.snapshot_bytes > 0));
    return write_file(self, FOLDER_LIST, text, (struct calls_fetch){0});
}

static bool write_files(struct exporter *self)
{
    const struct engine_manifest *manifest = &self->manifest;
    const bool has_snapshot = manifest->snapshot_bytes > 0;
    const struct calls_fetch pieces = {.kind = ENGINE_PIECE,
                                       .next = manifest->first_piece,
                                       .end = manifest->first_piece +
                                              engine_piece_count(manifest->snapshot_bytes)};
    const struct calls_fetch records = {
        .kind = ENGINE_RECORD, .next = manifest->first_record, .end = self->head.end};
    self->bytes = 0;
    return (!has_snapshot || write_file(self, FOLDER_FIRST_SNAPSHOT, "", pieces)) &&
           self->bytes == manifest->snapshot_bytes &&
           write_file(self, FOLDER_FIRST_LOG, "", records) && write_list(self);
}

static bool write_moment(struct exporter *self)
{
    for (int i = 0; i < TRIES_MAX && self->transfer->status == WIRE_EXIT_OK; i++)
        if ((i == 0 || read_moment(self)) && write_files(self))
            return true;
    return transfer_fail(self->transfer, WIRE_EXIT_STORAGE,
                         "its log has a gap, or changed %d times during the export; repeat the "
                         "command when fewer clients write, or restore a backup",
                         TRIES_MAX);
}

/* `parent` is the folder that the flag names. */
static bool write_folder(struct exporter *self, int parent)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" TRANSFER_FILES ".XXXXXX",
             self->transfer->settings->export_path);
    errno = EEXIST;
    if (faccessat(parent, TRANSFER_FILES, F_OK, AT_SYMLINK_NOFOLLOW) == 0 || mkdtemp(path) == NULL)
        return fail_to_write(self->transfer, WIRE_EXIT_USAGE);
    self->folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool is_written = self->folder >= 0 && write_moment(self) && fsync(self->folder) == 0 &&
                            renameat(AT_FDCWD, path, parent, TRANSFER_FILES) == 0 &&
                            fsync(parent) == 0 &&
                            (errno = wire_flush_path(self->transfer->settings->export_path)) == 0;
    if (!is_written) {
        fail_to_write(self->transfer, WIRE_EXIT_STORAGE);
        folder_remove(path);
    }
    if (self->folder >= 0)
        close(self->folder);
    return is_written;
}

void transfer_export(struct transfer *transfer)
{
    const char *path = transfer->settings->export_path;
    struct exporter self = {.transfer = transfer};
    if (!read_moment(&self))
        return;
    const bool is_new = mkdir(path, 0700) == 0;
    int parent = is_new || errno == EEXIST ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (parent < 0) {
        fail_to_write(transfer, WIRE_EXIT_USAGE);
        return;
    }
    const struct engine_version *version = &self.manifest.version;
    if (write_folder(&self, parent))
        wire_say("engine %s: exported %" PRIu64 " bytes; %s %" PRIu64 ".%" PRIu64
                 " or later loads them with --appendonly yes --dir %s",
                 transfer->settings->name, self.bytes, engine_version_name(version), version->major,
                 version->minor, path);
    else if (is_new)
        rmdir(path);
    close(parent);
}
