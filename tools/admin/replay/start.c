#include "tools/admin/replay/start.h"

#include <inttypes.h>
#include <stdlib.h>

#include "smr/snapshot/snapshot.h"
#include "wire/cli/say.h"

struct record {
    enum start_kind kind;
    uint32_t partition;
    struct span bytes;
    uint64_t blocks;
};

static int add(struct piece *start, const struct record *record)
{
    struct wire_writer out = {0};
    wire_write_array(&out, 3);
    wire_write_uint(&out, record->kind);
    wire_write_uint(&out, record->partition);
    if (record->kind == START_BLOCKS)
        wire_write_uint(&out, record->blocks);
    else
        wire_write_bin(&out, record->bytes);
    const int status = piece_append(start, wire_writer_span(&out));
    wire_writer_free(&out);
    return status;
}

int start_add(struct piece *start, enum start_kind kind, uint32_t partition, struct span bytes)
{
    return bytes.size == 0 ? WIRE_EXIT_OK : add(start, &(struct record){kind, partition, bytes, 0});
}

int start_add_blocks(struct piece *start, uint32_t partition, uint64_t blocks)
{
    return add(start, &(struct record){START_BLOCKS, partition, .blocks = blocks});
}

/* --- reading ---------------------------------------------------------------------------------- */

static bool next(struct piece *start, struct record *record)
{
    struct span bytes;
    if (!piece_next(start, &bytes))
        return false;
    struct wire_reader in = wire_reader_of(bytes);
    wire_read_array_of(&in, 3);
    record->kind = (enum start_kind)wire_read_uint(&in, START_BLOCKS);
    record->partition = (uint32_t)wire_read_uint(&in, WIRE_PARTITION_COUNT_MAX - 1);
    if (record->kind == START_BLOCKS)
        record->blocks = wire_read_uint(&in, UINT64_MAX);
    else
        record->bytes = wire_read_bin(&in, bytes.size);
    if (wire_read_end(&in) != WIRE_OK)
        start->state = PIECE_DAMAGED;
    return start->state == PIECE_GOES_ON;
}

static int end(struct piece *start)
{
    piece_close(start);
    if (start->state != PIECE_SEALED)
        piece_blame(start);
    return start->state == PIECE_SEALED ? WIRE_EXIT_OK : WIRE_EXIT_STORAGE;
}

int start_check(const struct archive_place *place, const struct archive *archive)
{
    struct piece start;
    struct record record;
    piece_open(&start, place->path, START_NAME, archive->id);
    while (next(&start, &record))
        continue;
    return end(&start);
}

/* What the file says of one partition, but for its pairs. */
struct head {
    struct wire_writer image; /* empty: its replay does not begin here */
    uint64_t blocks;
};

static int read_heads(const struct archive_place *place, const struct archive *archive,
                      struct head *heads)
{
    struct piece start;
    struct record record;
    piece_open(&start, place->path, START_NAME, archive->id);
    while (next(&start, &record)) {
        if (record.kind == START_IMAGE)
            wire_write_raw(&heads[record.partition].image, record.bytes);
        else if (record.kind == START_BLOCKS)
            heads[record.partition].blocks = record.blocks;
    }
    return end(&start);
}

static void put_all(struct replay *replay, struct span pairs)
{
    struct wire_reader in = wire_reader_of(pairs);
    struct span key, value;
    while (smr_snapshot_next(&in, &key, &value))
        replay_put(replay, key, value);
}

static int load_blocks(const struct archive_place *place, const struct archive *archive,
                       uint64_t blocks, struct replay *replay)
{
    const uint32_t partition = replay->founding.partition;
    struct archive_file file;
    struct span pairs;
    int status = archive_file_open(place, partition, &file);
    replay_expect(replay, &archive->parts[partition].totals);
    for (uint64_t i = 0; i < blocks && status == WIRE_EXIT_OK; i++) {
        status = archive_file_read(&file, &archive->parts[partition], &pairs);
        put_all(replay, pairs);
        wire_say_fleeting("reading partition %" PRIu32 " of the full backup: %" PRIu64 " MB",
                          partition, file.part.bytes / 1000000);
    }
    archive_file_close(&file);
    return status;
}

static int load_rest(const struct archive_place *place, const struct archive *archive,
                     const struct head *heads, struct replay *replays)
{
    struct piece start;
    struct record record;
    piece_open(&start, place->path, START_NAME, archive->id);
    while (next(&start, &record)) {
        if (record.kind == START_PAIRS && heads[record.partition].image.size > 0)
            put_all(&replays[record.partition], record.bytes);
    }
    return end(&start);
}

static int begin(const struct archive_place *place, const struct archive *archive,
                 const struct head *head, struct replay *replay)
{
    if (replay_begin(replay, archive->cluster, wire_writer_span(&head->image)) && replay->is_whole)
        return WIRE_EXIT_OK;
    wire_say("'%s': the pairs of partition %" PRIu32 " do not fit its state, or a later version "
             "has written that",
             place->path, replay->founding.partition);
    return WIRE_EXIT_STORAGE;
}

int start_load(const struct archive_place *place, const struct archive *archive,
               struct replay replays[WIRE_PARTITION_COUNT_MAX])
{
    struct head *heads = wire_calloc(WIRE_PARTITION_COUNT_MAX, sizeof *heads);
    int status = read_heads(place, archive, heads);
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX && status == WIRE_EXIT_OK; i++) {
        struct smr_image image;
        if (replays[i].base == NULL ||
            (smr_image_decode(wire_writer_span(&heads[i].image), &image) == WIRE_OK &&
             image.incarnation != replays[i].founding.incarnation))
            wire_writer_clear(&heads[i].image);
        if (heads[i].image.size > 0)
            status = load_blocks(place, archive, heads[i].blocks, &replays[i]);
    }
    if (status == WIRE_EXIT_OK)
        status = load_rest(place, archive, heads, replays);
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        if (status == WIRE_EXIT_OK && replays[i].base != NULL)
            status = begin(place, archive, &heads[i], &replays[i]);
        wire_writer_free(&heads[i].image);
    }
    free(heads);
    return status;
}
