#include "tools/admin/backup/summary.h"

#include <inttypes.h>

#include "tools/admin/backup/lost.h"
#include "tools/admin/follow/when.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"

static void write_part(struct json *json, uint32_t partition, const struct archive_part *part)
{
    json_open(json, '{');
    json_number_member(json, "partition", partition);
    json_number_member(json, "slot", part->slot);
    json_number_member(json, "known_slot", part->known);
    json_number_member(json, "pairs", part->totals.pairs);
    json_number_member(json, "bytes", part->totals.bytes);
    json_close(json, '}');
}

static void write_partitions(struct json *json, const char *name,
                             const struct wire_partitions *partitions)
{
    json_open_member(json, name, '[');
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        if (wire_partitions_has(partitions, i))
            json_number(json, i);
    }
    json_close(json, ']');
}

static void write_state(struct json *json, const struct archive *archive)
{
    json_name(json, span_text("tags"));
    if (archive->tags == ARCHIVE_TAGS_UNKNOWN)
        json_null(json);
    else
        json_bool(json, archive->tags == ARCHIVE_TAGS_ON);
    json_bool_member(json, "partial", archive_is_partial(archive));
    json_number_member(json, "missing_slots", archive->missing_slots);
    json_number_member(json, "undecided", archive->undecided);
    write_partitions(json, "lost", &archive->lost);
    write_partitions(json, "damaged", &archive->damaged);
}

static void print_json(const char *path, const struct archive *archive, wire_time took)
{
    struct wire_writer out = {0};
    struct json json = {.out = &out};
    json_open(&json, '{');
    json_text_member(&json, "directory", path);
    json_hex_member(&json, "cluster", true, archive->cluster);
    json_hex_member(&json, "id", true, archive->id);
    json_number_member(&json, "time", archive->time_s);
    json_known_member(&json, "moment_ms", archive->moment_ms != 0, archive->moment_ms);
    json_number_member(&json, "took_ms", (uint64_t)(took / WIRE_MS));
    write_state(&json, archive);
    json_open_member(&json, "partitions", '[');
    for (uint32_t i = 0; i < archive->partition_count; i++)
        write_part(&json, i, &archive->parts[i]);
    json_close(&json, ']');
    json_close(&json, '}');
    admin_print_line(&out);
}

void summary_print(const struct admin *admin, const char *done, const char *path,
                   const struct archive *archive, wire_time took)
{
    char when[WHEN_BYTES];
    uint64_t pairs = 0, bytes = 0;
    lost_tell(archive);
    if (admin->json) {
        print_json(path, archive, took);
        return;
    }
    for (uint32_t i = 0; i < archive->partition_count; i++) {
        pairs += archive->parts[i].totals.pairs;
        bytes += archive->parts[i].totals.bytes;
    }
    printf("%s %s: %s %s of cluster %016" PRIx64 "; %" PRIu64
           " pairs, %.1f MB, in %u partitions%s%s\n",
           done, path, archive->moment_ms == 0 ? "made" : "the moment",
           when_text(archive_time_ms(archive), when), archive->cluster, pairs, (double)bytes / 1e6,
           archive->partition_count, archive->tags == ARCHIVE_TAGS_ON ? ", with tags" : "",
           archive_is_partial(archive) ? "; PARTIAL" : "");
}
