#include "tools/admin/backup/merge.h"

#include <inttypes.h>
#include <stdlib.h>

#include "server/store/kv_value.h"
#include "smr/snapshot/snapshot.h"
#include "tools/admin/backup/lost.h"
#include "wire/cli/say.h"

/* Pairs of one partition, keys ascending. Each partition has two sources: first the pairs of unfinished
 * transactions, then those in its file. */
struct source {
    struct archive_file *file;       /* NULL: all are in `settled` */
    uint64_t skipped_blocks;         /* end the file; the other source has their pairs */
    const struct archive_part *part; /* of the partition */
    struct wire_writer settled;      /* written by smr_snapshot_put */
    struct wire_reader rest;         /* the unread part of the current block */
    struct span key, stored;         /* the next pair; an empty key marks the end */
};

static int step(struct source *self)
{
    struct span block = span_of(NULL, 0);
    int status = WIRE_EXIT_OK;
    if (!wire_read_more(&self->rest) && self->file != NULL &&
        self->file->part.blocks + self->skipped_blocks < self->part->blocks) {
        status = archive_file_read(self->file, self->part, &block);
        self->rest = wire_reader_of(block);
    }
    if (!smr_snapshot_next(&self->rest, &self->key, &self->stored))
        self->key = span_of(NULL, 0);
    return status;
}

/* Returns the source with the lowest key, or NULL if all have ended. */
static struct source *lowest(struct source *sources, size_t count)
{
    struct source *found = NULL;
    for (size_t i = 0; i < count; i++) {
        if (sources[i].key.size > 0 &&
            (found == NULL || span_compare(sources[i].key, found->key) < 0))
            found = &sources[i];
    }
    return found;
}

static bool visit(const struct source *from, struct merge_visitor visitor)
{
    struct kv_head head;
    const struct span value = kv_value_read(from->stored, &head);
    const uint64_t now_ms = from->part->log_time_ms;
    return (head.expiry != 0 && head.expiry <= now_ms) ||
           visitor.visit(visitor.context, from->key, value,
                         head.expiry == 0 ? 0 : head.expiry - now_ms);
}

/* Frees the sources. status: of their preparation. */
static int walk(const struct archive *archive, struct source *sources, struct merge_visitor visitor,
                int status)
{
    const size_t count = 2 * (size_t)archive->partition_count;
    for (size_t i = 0; i < count && status == WIRE_EXIT_OK; i++) {
        sources[i].part = &archive->parts[i / 2];
        sources[i].rest = wire_reader_of(wire_writer_span(&sources[i].settled));
        if (sources[i].file != NULL)
            status = archive_file_rewind(sources[i].file);
        if (status == WIRE_EXIT_OK)
            status = step(&sources[i]);
    }
    while (status == WIRE_EXIT_OK) {
        struct source *next = lowest(sources, count);
        if (next == NULL || !visit(next, visitor))
            break;
        status = step(next);
    }
    for (size_t i = 0; i < count; i++)
        wire_writer_free(&sources[i].settled);
    free(sources);
    return status;
}

/* --- a cut ------------------------------------------------------------------------------------ */

static bool collect(void *pairs, struct span key, struct span stored)
{
    smr_snapshot_put(pairs, key, stored);
    return true;
}

int merge_cut(struct consistent_cut *cut, struct merge_visitor visitor)
{
    struct source *sources = wire_calloc(cut->archive.partition_count, 2 * sizeof *sources);
    for (size_t i = 0; i < cut->archive.partition_count; i++) {
        settle_visit(cut->settle, (uint32_t)i, collect, &sources[2 * i].settled);
        sources[2 * i + 1].file = &cut->files[i];
    }
    lost_tell(&cut->archive);
    return walk(&cut->archive, sources, visitor, WIRE_EXIT_OK);
}

/* --- a backup --------------------------------------------------------------------------------- */

/* Reads and checks a whole file. The first source gets the last blocks, whose keys ascend anew. */
static int find_settled(const struct archive *archive, struct source two[2])
{
    struct archive_file *file = two[1].file;
    struct wire_writer last = {0};
    struct span block, key, stored;
    int status;
    while ((status = archive_file_read(file, &archive->parts[file->partition], &block)) ==
               WIRE_EXIT_OK &&
           block.size > 0) {
        struct wire_reader in = wire_reader_of(block);
        if (two[1].skipped_blocks > 0 ||
            smr_snapshot_check(block, wire_writer_span(&last)) != WIRE_OK) {
            wire_write_raw(&two[0].settled, block);
            two[1].skipped_blocks++;
        }
        while (smr_snapshot_next(&in, &key, &stored)) {
            wire_writer_clear(&last);
            wire_write_raw(&last, key);
        }
        if (file->part.blocks % 256 == 0)
            wire_say_fleeting("checking partition %" PRIu32 " of %" PRIu32 ": %" PRIu64 " MB",
                              file->partition, archive->partition_count,
                              file->part.bytes / 1000000);
    }
    wire_writer_free(&last);
    return status;
}

int merge_backup(const struct archive_place *place, const struct archive *archive,
                 struct merge_visitor visitor)
{
    lost_tell(archive);
    struct source *sources = wire_calloc(archive->partition_count, 2 * sizeof *sources);
    struct archive_file *files = wire_calloc(archive->partition_count, sizeof *files);
    int status = archive_has_files(place, archive) ? WIRE_EXIT_OK : WIRE_EXIT_STORAGE;
    for (size_t i = 0; i < archive->partition_count && status == WIRE_EXIT_OK; i++) {
        sources[2 * i + 1].file = &files[i];
        status = archive_file_open(place, (uint32_t)i, &files[i]);
        if (status == WIRE_EXIT_OK)
            status = find_settled(archive, &sources[2 * i]);
    }
    status = walk(archive, sources, visitor, status);
    for (size_t i = 0; i < archive->partition_count; i++)
        archive_file_close(&files[i]);
    free(files);
    return status;
}
