/* A watch's place, its resume token, as text for programs that store it: the hex digits of
 *
 *     format, hash of the topic, count, the progress of each part, route, checksum of all before
 *
 * The route is left out while the keys lie where the cluster was founded with them.
 *
 * A place that was cut short or belongs to other keys must not pass for a good one: the watcher
 * would miss changes and never hear of it. */
#include "client/core/core_watch_inside.h"

#include "wire/base/hash.h"

enum { PLACE_FORMAT = 1, CHECKSUM_BYTES = 8 };

static const char DIGITS[] = "0123456789abcdef";
static const char BLANKS[] = " \t\r\n";

static uint64_t hash_of(struct wire_topic topic)
{
    return wire_hash_seeded(topic.key, topic.is_prefix);
}

bool client_core_place(const struct client_core *core, uint64_t id, struct wire_writer *text)
{
    const struct watch *watch = watch_find(core, id);
    struct wire_writer bytes = {0};
    uint8_t checksum[CHECKSUM_BYTES];
    if (watch == NULL)
        return false;
    wire_write_uint(&bytes, PLACE_FORMAT);
    wire_write_uint(&bytes, hash_of(watch->topic));
    wire_write_uint(&bytes, watch->part_count);
    for (uint32_t i = 0; i < watch->part_count; i++) {
        struct wire_progress progress = watch_progress(&watch->parts[i]);
        wire_progress_encode(&progress, &bytes);
    }
    if (watch->part_count > 0 && watch->route != 0)
        wire_write_uint(&bytes, watch->route);
    wire_put_u64(checksum, wire_hash(wire_writer_span(&bytes)));
    wire_write_raw(&bytes, span_of(checksum, sizeof checksum));
    for (size_t i = 0; i < bytes.size; i++) {
        const char pair[] = {DIGITS[bytes.data[i] >> 4], DIGITS[bytes.data[i] & 15]};
        wire_write_raw(text, span_of(pair, sizeof pair));
    }
    wire_write_raw(text, span_of("", 1));
    wire_writer_free(&bytes);
    return true;
}

/* Returns the value of a hex digit in upper or lower case; -1 for any other letter. */
static int digit_of(char letter)
{
    const char *at = strchr(DIGITS, letter >= 'A' && letter <= 'F' ? letter - 'A' + 'a' : letter);
    return at == NULL || letter == '\0' ? -1 : (int)(at - DIGITS);
}

/* Decodes the hex digits into `bytes`. Returns a reader over the bytes before the checksum, which
 * is bad if the text is damaged. */
static struct wire_reader open_text(const char *text, struct wire_writer *bytes)
{
    text += strspn(text, BLANKS);
    for (; digit_of(text[0]) >= 0 && digit_of(text[1]) >= 0; text += 2) {
        uint8_t byte = (uint8_t)(digit_of(text[0]) * 16 + digit_of(text[1]));
        wire_write_raw(bytes, span_of(&byte, 1));
    }
    if (text[strspn(text, BLANKS)] != '\0' || bytes->size < CHECKSUM_BYTES)
        return (struct wire_reader){.bad = true};
    struct span body = span_of(bytes->data, bytes->size - CHECKSUM_BYTES);
    struct wire_reader in = wire_reader_of(body);
    in.bad = wire_get_u64(body.data + body.size) != wire_hash(body);
    return in;
}

/* watch: NULL, or gets the parts. */
static const char *read_place(struct wire_topic topic, const char *text, struct watch *watch)
{
    struct wire_writer bytes = {0};
    struct wire_reader in = open_text(text, &bytes);
    bool is_known = wire_read_uint(&in, UINT64_MAX) == PLACE_FORMAT;
    bool fits = wire_read_uint(&in, UINT64_MAX) == hash_of(topic);
    uint32_t count = (uint32_t)wire_read_uint(&in, WIRE_PARTITION_COUNT_MAX);
    if (watch != NULL)
        watch_make_parts(watch, count);
    for (uint32_t i = 0; i < count; i++) {
        struct wire_progress progress = wire_progress_read(&in);
        fits = fits && (progress.cursor.size == 0 || wire_topic_has(topic, progress.cursor));
        if (watch != NULL)
            watch_set_progress(&watch->parts[i], &progress);
    }
    uint64_t route = wire_read_more(&in) ? wire_read_uint(&in, UINT64_MAX) : 0;
    if (watch != NULL)
        watch->route = route;
    is_known = is_known && wire_read_end(&in) == WIRE_OK;
    wire_writer_free(&bytes);
    if (!is_known)
        return "the place is damaged; expected the whole text that a watch gave";
    return fits ? NULL : "the place is that of another key or prefix";
}

const char *client_place_fault(struct wire_topic topic, const char *text)
{
    return read_place(topic, text, NULL);
}

void place_restore(struct watch *watch, const char *text)
{
    const char *fault = read_place(watch->topic, text, watch);
    assert(fault == NULL);
}
