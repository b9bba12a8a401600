/* The manifest of a backup, as bytes. */
#include "tools/admin/backup/archive.h"
#include "wire/kv/fill.h"
#include "wire/base/hash.h"
#include "wire/base/slots.h"

static const char TITLE[] = "madkv backup\n";

enum {
    FORMAT = 4,
    PART_VALUES = 9,
    HEAD_BYTES = sizeof TITLE - 1 + 8, /* with the checksum */
};

static const uint32_t VALUES[FORMAT + 1] = {[1] = 5, [2] = 9, [3] = 10, [4] = 11}; /* by format */

static void write_part(const struct archive_part *part, struct wire_writer *out)
{
    wire_write_array(out, PART_VALUES);
    wire_write_uint(out, part->slot);
    wire_write_uint(out, part->known);
    wire_write_uint(out, part->log_time_ms);
    wire_write_uint(out, part->version);
    wire_write_uint(out, part->blocks);
    wire_write_uint(out, part->bytes);
    wire_write_uint(out, part->totals.pairs);
    wire_write_uint(out, part->totals.bytes);
    wire_write_uint(out, part->totals.hash_sum);
}

static void write_lost(const struct wire_partitions *lost, struct wire_writer *out)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++)
        count += wire_partitions_has(lost, i);
    wire_write_array(out, count);
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        if (wire_partitions_has(lost, i))
            wire_write_uint(out, i);
    }
}

void archive_encode(const struct archive *archive, struct wire_writer *out)
{
    struct wire_writer rest = {0};
    uint8_t checksum[8];
    const bool has_damage = wire_partitions_count(&archive->damaged) > 0;
    const unsigned format = has_damage ? 4 : archive->has_access ? 3 : 2;
    wire_write_array(&rest, VALUES[format]);
    wire_write_uint(&rest, format);
    wire_write_uint(&rest, archive->cluster);
    wire_write_uint(&rest, archive->id);
    wire_write_uint(&rest, archive->time_s);
    wire_write_array(&rest, archive->partition_count);
    for (uint32_t i = 0; i < archive->partition_count; i++)
        write_part(&archive->parts[i], &rest);
    wire_write_uint(&rest, archive->tags);
    wire_write_uint(&rest, archive->missing_slots);
    wire_write_uint(&rest, archive->undecided);
    write_lost(&archive->lost, &rest);
    if (has_damage)
        write_lost(&archive->damaged, &rest);
    if (archive->has_access)
        wire_write_bin(&rest, span_of(archive->cluster_key.bytes, WIRE_KEYS_KEY_BYTES));
    else if (has_damage)
        wire_write_nil(&rest);
    wire_put_u64(checksum, wire_hash(wire_writer_span(&rest)));
    wire_write_raw(out, span_text(TITLE));
    wire_write_raw(out, span_of(checksum, sizeof checksum));
    wire_write_raw(out, wire_writer_span(&rest));
    wire_writer_free(&rest);
}

static void read_part(struct wire_reader *in, uint64_t format, struct archive_part *part)
{
    wire_read_array_of(in, PART_VALUES);
    part->slot = wire_read_uint(in, UINT64_MAX / 2);
    part->known = wire_read_uint(in, part->slot);
    part->log_time_ms = wire_read_uint(in, UINT64_MAX);
    part->version = format == 1 ? wire_era_begin(wire_read_uint(in, WIRE_ERA_MAX) + 1) - 1
                                : wire_read_uint(in, UINT64_MAX);
    part->blocks = wire_read_uint(in, UINT64_MAX);
    part->bytes = wire_read_uint(in, UINT64_MAX);
    part->totals.pairs = wire_read_uint(in, UINT64_MAX);
    part->totals.bytes = wire_read_uint(in, UINT64_MAX);
    part->totals.hash_sum = wire_read_uint(in, UINT64_MAX);
}

static void read_lost(struct wire_reader *in, struct wire_partitions *lost)
{
    for (uint32_t left = wire_read_array(in); left > 0; left--)
        wire_partitions_add(lost, (uint32_t)wire_read_uint(in, WIRE_PARTITION_COUNT_MAX - 1));
}

/* Reads the fields that format 2 added after the partitions. */
static void read_rest(struct wire_reader *in, struct archive *archive)
{
    archive->tags = (enum archive_tags)wire_read_uint(in, ARCHIVE_TAGS_ON);
    archive->missing_slots = (uint32_t)wire_read_uint(in, WIRE_HASH_SLOT_COUNT);
    archive->undecided = wire_read_uint(in, UINT64_MAX);
    read_lost(in, &archive->lost);
}

enum wire_error archive_decode(struct span bytes, struct archive *archive)
{
    struct archive read = {0};
    if (bytes.size < HEAD_BYTES || memcmp(bytes.data, TITLE, sizeof TITLE - 1) != 0)
        return WIRE_MALFORMED;
    struct span rest = span_of(bytes.data + HEAD_BYTES, bytes.size - HEAD_BYTES);
    if (wire_hash(rest) != wire_get_u64(bytes.data + sizeof TITLE - 1))
        return WIRE_DAMAGED;
    struct wire_reader in = wire_reader_of(rest);
    uint32_t values = wire_read_array(&in);
    uint64_t format = wire_read_uint(&in, FORMAT);
    read.cluster = wire_read_uint(&in, UINT64_MAX);
    read.id = wire_read_uint(&in, UINT64_MAX);
    read.time_s = wire_read_uint(&in, UINT64_MAX);
    read.partition_count = wire_read_array(&in);
    if (in.bad || format == 0 || values != VALUES[format] || read.id == 0 ||
        read.partition_count == 0 || read.partition_count > WIRE_PARTITION_COUNT_MAX)
        return WIRE_MALFORMED;
    for (uint32_t i = 0; i < read.partition_count; i++)
        read_part(&in, format, &read.parts[i]);
    if (format > 1)
        read_rest(&in, &read);
    if (format > 3)
        read_lost(&in, &read.damaged);
    read.has_access = format == 3 || (format > 3 && !wire_read_nil(&in));
    if (read.has_access) {
        const struct span key = wire_read_bin(&in, WIRE_KEYS_KEY_BYTES);
        if (key.size != WIRE_KEYS_KEY_BYTES)
            return WIRE_MALFORMED;
        memcpy(read.cluster_key.bytes, key.data, key.size);
    }
    if (wire_read_end(&in) != WIRE_OK)
        return WIRE_MALFORMED;
    *archive = read;
    return WIRE_OK;
}
