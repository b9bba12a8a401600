#include "smr/applier/image.h"

#include <assert.h>
#include "wire/log/feature.h"

enum {
    IMAGE_FORMAT = 1,
    IMAGE_VALUES = 7,
    IMAGE_FORMAT_FEATURES = 2, /* one value more, ... */
    PAUSE_VALUES = 4,          /* ... and these of a paused group, ... */
    PREFERRED_VALUES = 1,      /* ... and this of one with a preferred leader */
    IMAGE_FORMAT_AUTHOR = 2,   /* added to either format, if it begins with ... */
    AUTHOR_VALUES = 2,         /* ... these */
};

static void write_pause(const struct smr_pause *pause, struct wire_writer *out)
{
    wire_write_uint(out, pause->id);
    wire_write_uint(out, pause->slot);
    wire_write_uint(out, pause->since_ms);
    wire_write_uint(out, pause->giver);
}

static void read_pause(struct wire_reader *in, struct smr_pause *pause)
{
    pause->id = wire_read_uint(in, UINT64_MAX);
    pause->slot = wire_read_uint(in, UINT64_MAX / 2);
    pause->since_ms = wire_read_uint(in, UINT64_MAX);
    pause->giver = (wire_replica)wire_read_uint(in, UINT8_MAX);
    in->bad = in->bad || pause->id == 0;
}

/* How many values an image of that format has; 0: there is no such format. */
static uint32_t image_values(uint64_t format, bool paused, bool prefers)
{
    if (format == IMAGE_FORMAT)
        return IMAGE_VALUES;
    if (format != IMAGE_FORMAT_FEATURES)
        return 0;
    return IMAGE_VALUES + 1 + (paused ? PAUSE_VALUES : 0) + (prefers ? PREFERRED_VALUES : 0);
}

void smr_image_encode(const struct smr_image *image, struct wire_writer *out)
{
    bool plain = image->features == 0;
    bool paused = image->pause.id != 0;
    bool prefers = image->preferred != 0;
    uint64_t format = plain ? IMAGE_FORMAT : IMAGE_FORMAT_FEATURES;
    assert(!plain || (!paused && !prefers));
    bool has_author = image->last.author != 0;
    wire_write_array(out, image_values(format, paused, prefers) + (has_author ? AUTHOR_VALUES : 0));
    wire_write_uint(out, format + (has_author ? IMAGE_FORMAT_AUTHOR : 0));
    if (has_author) {
        wire_write_uint(out, image->last.author);
        wire_write_uint(out, image->last.batches);
    }
    wire_write_uint(out, image->cluster);
    wire_write_uint(out, wire_owner(image->group, image->incarnation));
    wire_write_uint(out, image->applied);
    wire_write_uint(out, image->log_time_ms);
    wire_write_bin(out, image->sessions);
    wire_write_bin(out, image->part);
    if (!plain)
        wire_write_uint(out, image->features);
    if (paused)
        write_pause(&image->pause, out);
    if (prefers)
        wire_write_uint(out, image->preferred);
}

enum wire_error smr_image_decode(struct span bytes, struct smr_image *image)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct smr_image read = {0};
    uint32_t values = wire_read_array(&in);
    uint64_t format = wire_read_uint(&in, UINT8_MAX);
    if (format > IMAGE_FORMAT_FEATURES && values >= AUTHOR_VALUES) {
        read.last.author = wire_read_uint(&in, UINT64_MAX);
        read.last.batches = (uint32_t)wire_read_uint(&in, WIRE_QUEPAXA_SLOTS);
        in.bad = in.bad || read.last.author == 0;
        format -= IMAGE_FORMAT_AUTHOR;
        values -= AUTHOR_VALUES;
    }
    bool plain = format == IMAGE_FORMAT;
    bool paused = !plain && values >= IMAGE_VALUES + 1 + PAUSE_VALUES;
    bool prefers = !plain && values == image_values(format, paused, true);
    if (values == 0 || values != image_values(format, paused, prefers))
        return WIRE_MALFORMED;
    read.cluster = wire_read_uint(&in, UINT64_MAX);
    uint64_t owner = wire_read_uint(&in, WIRE_OWNER_MAX);
    read.group = (uint32_t)owner;
    read.incarnation = (wire_incarnation)(owner >> 32);
    read.applied = wire_read_uint(&in, UINT64_MAX / 2);
    read.log_time_ms = wire_read_uint(&in, UINT64_MAX);
    read.sessions = wire_read_bin(&in, WIRE_IMAGE_BYTES_MAX);
    read.part = wire_read_bin(&in, WIRE_IMAGE_BYTES_MAX);
    if (!plain)
        read.features = wire_read_uint(&in, UINT64_MAX);
    if (paused)
        read_pause(&in, &read.pause);
    if (prefers)
        read.preferred = (uint8_t)wire_read_uint(&in, WIRE_REPLICA_COUNT_MAX);
    in.bad = in.bad || (prefers && read.preferred == 0);
    bool known = plain || (read.features != 0 && (read.features & ~(uint64_t)WIRE_FEATURES_KNOWN) == 0);
    if (wire_read_end(&in) != WIRE_OK || !known)
        return WIRE_MALFORMED;
    *image = read;
    return WIRE_OK;
}
