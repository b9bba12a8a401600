/* madkv-admin dump: the states of one moment (tools/admin/moment.h) become text (client/dump.h).
 * `madkv-client dump --at_once` runs this command.
 *
 * The states wait in files without a name, so that a slow reader of the text holds up no replica
 * and a command that is killed leaves nothing. */
#include <stdlib.h>

#include "client/dump_text.h"
#include "server/kv_value.h"
#include "smr/snapshot.h"
#include "tools/admin/admin.h"
#include "tools/admin/moment.h"
#include "wire/error.h"

static const char *prefix = "";
static bool lives;

/* Pairs of one partition, keys ascending: those of its file, or those that deals kept. */
struct source {
    struct archive_file *file;       /* NULL: all are in `settled` */
    const struct archive_part *part; /* of the partition */
    struct wire_writer settled;      /* as of smr_snapshot_put */
    struct wire_reader rest;         /* of the block at hand */
    struct span key, stored;         /* the next pair; a key of no bytes: there is none */
};

/* Returns an exit status. */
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
static int begin(struct moment *moment, uint32_t partition, struct source two[2])
{
    two[0].part = two[1].part = &moment->archive.parts[partition];
    settle_visit(moment->settle, partition, collect, &two[0].settled);
    two[0].rest = wire_reader_of(wire_writer_span(&two[0].settled));
    step(&two[0]);
    two[1].file = &moment->files[partition];
    int status = archive_file_rewind(two[1].file);
    return status == WIRE_EXIT_OK ? step(&two[1]) : status;
}

/* The source with the lowest key; NULL: all are at their end. */
static struct source *lowest(struct source *sources, size_t count)
{
    struct source *found = NULL;
    for (size_t i = 0; i < count; i++)
        if (sources[i].key.size > 0 &&
            (found == NULL || span_compare(sources[i].key, found->key) < 0))
            found = &sources[i];
    return found;
}

/* False: the text cannot be written. */
static bool add_pair(struct dump_text *text, const struct source *from)
{
    struct kv_head head;
    struct span value = kv_value_read(from->stored, &head), wanted = span_text(prefix);
    uint64_t now_ms = from->part->log_time_ms;
    if (from->key.size < wanted.size || memcmp(from->key.data, wanted.data, wanted.size) != 0 ||
        (head.expiry != 0 && head.expiry <= now_ms))
        return true;
    return dump_text_add(text, from->key, value,
                         lives && head.expiry != 0 ? head.expiry - now_ms : 0);
}

/* Returns an exit status; the text itself knows whether it could be written. */
static int add_all(struct moment *moment, struct dump_text *text)
{
    size_t count = 2 * (size_t)moment->archive.partition_count;
    struct source *sources = wire_calloc(count, sizeof *sources);
    int status = WIRE_EXIT_OK;
    for (size_t i = 0; i < count && status == WIRE_EXIT_OK; i += 2)
        status = begin(moment, (uint32_t)(i / 2), &sources[i]);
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

static int dump(const struct admin *admin, struct dump_text *text)
{
    const char *directory = getenv("TMPDIR");
    const struct archive_place place = {
        .path = directory == NULL || directory[0] == '\0' ? "/var/tmp" : directory,
        .directory = -1,
        .is_scratch = true};
    struct wire_shape shape = {0};
    if (!admin_learn_shape(admin, &shape))
        return WIRE_EXIT_FAILED;
    struct moment *moment = wire_calloc(1, sizeof *moment);
    int status = moment_take(moment, admin, &shape, &place, MOMENT_RATE_MB);
    if (status == WIRE_EXIT_OK)
        status = add_all(moment, text);
    moment_clear(moment);
    free(moment);
    wire_shape_free(&shape);
    return status;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    if (admin->json)
        wire_flags_fail(admin->program, "json", "dump", "a command that prints JSON");
    struct dump_text text =
        dump_text_open(count == 0 || strcmp(arguments[0], "-") == 0 ? NULL : arguments[0]);
    bool has_all = dump(admin, &text) == WIRE_EXIT_OK;
    return dump_text_close(&text, has_all ? NULL : "the pairs of one moment could not be read");
}

static const struct wire_flag flags[] = {
    {.name = "prefix",
     .argument = "P",
     .help = "of dump: only keys that begin so",
     .text = &prefix},
    {.name = "lives",
     .help = "of dump: with the milliseconds that each key has left, if it expires",
     .on = &lives},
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
