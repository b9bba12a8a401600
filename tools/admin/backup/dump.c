/* madkv-admin dump: writes a consistent cut (tools/admin/backup/consistent_cut.h) as text
 * (client/cli/dump.h). `madkv-client dump --at_once` runs this command.
 *
 * The states go into unnamed files first, so that a slow reader of the text holds up no replica,
 * and a killed command leaves nothing behind. */
#include <stdlib.h>

#include "client/cli/dump_text.h"
#include "server/store/kv_value.h"
#include "smr/snapshot/snapshot.h"
#include "tools/admin/admin.h"
#include "tools/admin/backup/lost.h"
#include "tools/admin/backup/consistent_cut.h"
#include "wire/base/error.h"

static const char *prefix = "";
static bool lives;

/* Pairs of one partition, keys ascending: either those in its file, or those of unfinished
 * transactions. */
struct source {
    struct archive_file *file;       /* NULL: all are in `settled` */
    const struct archive_part *part; /* of the partition */
    struct wire_writer settled;      /* written by smr_snapshot_put */
    struct wire_reader rest;         /* the unread part of the current block */
    struct span key, stored;         /* the next pair; an empty key marks the end */
};

/* Moves on to the next pair. Returns an exit status. */
static int step(struct source *self)
{
    struct span block = span_of(NULL, 0);
    int status = WIRE_EXIT_OK;
    if (!wire_read_more(&self->rest) && self->file != NULL) {
        status = archive_file_read(self->file, self->part, &block);
        self->rest = wire_reader_of(block);
    }
    if (!smr_snapshot_next(&self->rest, &self->key, &self->stored))
        self->key = span_of(NULL, 0);
    return status;
}

static bool collect(void *pairs, struct span key, struct span stored)
{
    smr_snapshot_put(pairs, key, stored);
    return true;
}

/* Fills in the two sources of a partition. Returns an exit status. */
static int begin(struct consistent_cut *cut, uint32_t partition, struct source two[2])
{
    two[0].part = two[1].part = &cut->archive.parts[partition];
    settle_visit(cut->settle, partition, collect, &two[0].settled);
    two[0].rest = wire_reader_of(wire_writer_span(&two[0].settled));
    step(&two[0]);
    two[1].file = &cut->files[partition];
    int status = archive_file_rewind(two[1].file);
    return status == WIRE_EXIT_OK ? step(&two[1]) : status;
}

/* Returns the source with the lowest key, or NULL if all have ended. */
static struct source *lowest(struct source *sources, size_t count)
{
    struct source *found = NULL;
    for (size_t i = 0; i < count; i++)
        if (sources[i].key.size > 0 &&
            (found == NULL || span_compare(sources[i].key, found->key) < 0))
            found = &sources[i];
    return found;
}

/* Returns false if the text cannot be written. */
static bool add_pair(struct dump_text *text, const struct source *from)
{
    struct kv_head head;
    struct span value = kv_value_read(from->stored, &head), wanted = span_text(prefix);
    uint64_t now_ms = from->part->log_time_ms;
    if (from->key.size < wanted.size || memcmp(from->key.data, wanted.data, wanted.size) != 0 ||
        (head.expiry != 0 && head.expiry <= now_ms))
        return true;
    text->dropped_ttls += !lives && head.expiry != 0;
    return dump_text_add(text, from->key, value,
                         lives && head.expiry != 0 ? head.expiry - now_ms : 0);
}

/* Merges all sources into the text. Returns an exit status; dump_text_close reports write
 * errors. */
static int add_all(struct consistent_cut *cut, struct dump_text *text)
{
    size_t count = 2 * (size_t)cut->archive.partition_count;
    struct source *sources = wire_calloc(count, sizeof *sources);
    int status = WIRE_EXIT_OK;
    for (size_t i = 0; i < count && status == WIRE_EXIT_OK; i += 2)
        status = begin(cut, (uint32_t)(i / 2), &sources[i]);
    while (status == WIRE_EXIT_OK) {
        struct source *next = lowest(sources, count);
        if (next == NULL || !add_pair(text, next))
            break;
        status = step(next);
    }
    for (size_t i = 0; i < count; i++)
        wire_writer_free(&sources[i].settled);
    free(sources);
    return status;
}

static int dump(const struct admin *admin, const struct wire_partitions *lost,
                struct dump_text *text)
{
    const char *directory = getenv("TMPDIR");
    const struct archive_place place = {
        .path = directory == NULL || directory[0] == '\0' ? "/var/tmp" : directory,
        .directory = -1,
        .is_scratch = true};
    struct wire_shape shape = {0};
    if (!admin_learn_shape(admin, &shape))
        return WIRE_EXIT_FAILED;
    struct consistent_cut *cut = wire_calloc(1, sizeof *cut);
    cut->lost = *lost;
    int status = consistent_cut_take(cut, admin, &shape, &place, CONSISTENT_CUT_RATE_MB);
    if (status == WIRE_EXIT_OK) {
        lost_tell(&cut->archive);
        text->missing_slots = cut->archive.missing_slots;
        status = add_all(cut, text);
    }
    consistent_cut_clear(cut);
    free(cut);
    wire_shape_free(&shape);
    return status;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    if (admin->json)
        wire_flags_fail(admin->program, "json", "dump", "a command that prints JSON");
    const struct wire_partitions lost = lost_take(admin);
    struct dump_text text =
        dump_text_open(count == 0 || strcmp(arguments[0], "-") == 0 ? NULL : arguments[0]);
    bool has_all = dump(admin, &lost, &text) == WIRE_EXIT_OK;
    return dump_text_close(&text, has_all ? NULL : "the pairs of one moment could not be read");
}

static const struct wire_flag flags[] = {
    {.name = "prefix",
     .argument = "P",
     .help = "of dump: only keys that begin so",
     .text = &prefix},
    {.name = "lives",
     .help = "of dump: with each key's remaining TTL, in milliseconds",
     .on = &lives},
    LOST_FLAG,
};

const struct admin_command admin_dump = {
    .name = "dump",
    .arguments = "[FILE]",
    .argument_max = 1,
    .purpose = "write all pairs, as they are at one moment, as text for `madkv-client load`",
    .more = "The text goes into a new file, or to stdout. Meanwhile all pairs take room in "
            "$TMPDIR, or\n"
            "in /var/tmp. `madkv-client dump --at_once` runs this command.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
