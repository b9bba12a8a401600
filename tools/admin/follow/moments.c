#include "tools/admin/follow/moments.h"

#include <inttypes.h>
#include <unistd.h>

#include "actors/os/small_file.h"
#include "wire/cli/say.h"
#include "wire/kv/lifecycle.h"

static const char HEAD[] = "follow";

enum {
    FORMAT = 1, /* of the whole directory */
    HEAD_VALUES = 6,
    RECORD_VALUES = 10,
    COVER_MS = 10000, /* a moment stands for so long at least, which allows for an election */
};

#define TIME_MS_MAX (UINT64_C(1) << 48)

char *moments_name(uint64_t number, const char *kind, char name[MOMENTS_NAME_BYTES])
{
    (void)snprintf(name, MOMENTS_NAME_BYTES, "%0*" PRIu64 "-%s", LISTING_DIGITS, number, kind);
    return name;
}

char *moments_full_path(const char *path, uint64_t number, char full[PATH_MAX])
{
    char name[MOMENTS_NAME_BYTES];
    (void)snprintf(full, PATH_MAX, "%s/%s", path, moments_name(number, "full", name));
    return full;
}

/* A damaged length must not pass for a record that a crash has cut. */
enum { LIST_RECORD_BYTES_MAX = 128 + 24 * WIRE_PARTITION_COUNT_MAX };

void moments_open_piece(const struct moments *self, uint64_t number, const char *kind,
                        struct piece *piece)
{
    char name[MOMENTS_NAME_BYTES];
    piece_open(piece, self->path, moments_name(number, kind, name), self->head.cluster);
    if (strcmp(kind, "moments") == 0)
        piece->record_bytes_max = LIST_RECORD_BYTES_MAX;
}

bool moments_are_in(const char *path)
{
    char head[PATH_MAX];
    struct listing listing;
    if (snprintf(head, sizeof head, "%s/%s", path, HEAD) < PATH_MAX && access(head, F_OK) == 0)
        return true;
    bool has_moments = false;
    listing_read(&listing, path);
    for (size_t i = 0; i < listing.count; i++)
        has_moments |= listing.items[i].states[LISTING_MOMENTS] != LISTING_ABSENT;
    listing_free(&listing);
    return has_moments;
}

/* --- the head --------------------------------------------------------------------------------- */

static void write_numbers(const uint64_t *numbers, size_t count, struct wire_writer *out)
{
    for (size_t i = 0; i < count; i++)
        wire_write_uint(out, numbers[i]);
}

static struct moment_quiet read_quiet(struct wire_reader *in)
{
    const uint64_t id = wire_read_uint(in, UINT64_MAX);
    return (struct moment_quiet){id, wire_read_uint(in, TIME_MS_MAX)};
}

int moments_write_head(const char *path, const struct moments_head *head)
{
    const uint64_t values[HEAD_VALUES] = {FORMAT,    head->cluster,  head->began_ms,
                                          head->run, head->quiet.id, head->quiet.time_ms};
    struct wire_writer out = {0};
    wire_write_array(&out, HEAD_VALUES);
    write_numbers(values, HEAD_VALUES, &out);
    const int error = small_file_write(path, HEAD, wire_writer_span(&out));
    wire_writer_free(&out);
    if (error != 0)
        wire_say("'%s/%s' cannot be written: %s", path, HEAD, strerror(error));
    return error == 0 ? WIRE_EXIT_OK : WIRE_EXIT_STORAGE;
}

enum wire_error moments_read_head(const char *path, struct moments_head *head)
{
    struct wire_writer bytes = {0};
    enum wire_error error = small_file_read(path, HEAD, &bytes);
    struct wire_reader in = wire_reader_of(wire_writer_span(&bytes));
    wire_read_array_of(&in, HEAD_VALUES);
    const bool is_known = wire_read_uint(&in, FORMAT) == FORMAT;
    head->cluster = wire_read_uint(&in, UINT64_MAX);
    head->began_ms = wire_read_uint(&in, TIME_MS_MAX);
    head->run = wire_read_uint(&in, UINT64_MAX);
    head->quiet = read_quiet(&in);
    if (error == WIRE_OK && (!is_known || wire_read_end(&in) != WIRE_OK))
        error = WIRE_MALFORMED;
    if (error != WIRE_OK) {
        wire_say("'%s/%s' cannot be read: %s", path, HEAD,
                 error == WIRE_NOT_FOUND ? "it is missing" : small_file_problem(error));
        *head = (struct moments_head){0};
    }
    wire_writer_free(&bytes);
    return error;
}

/* --- records ---------------------------------------------------------------------------------- */

int moments_write_record(struct piece *piece, const struct moment_record *record)
{
    const struct moment *moment = &record->moment;
    const uint64_t values[] = {
        moment->id,          moment->time_ms,  moment->every_ms,      moment->run,
        moment->log_bytes,   record->quiet.id, record->quiet.time_ms, record->has_tags,
        record->founded_tags};
    struct wire_writer out = {0};
    wire_write_array(&out, RECORD_VALUES);
    write_numbers(values, RECORD_VALUES - 1, &out);
    wire_write_array(&out, record->partition_count);
    for (uint32_t i = 0; i < record->partition_count; i++) {
        const struct moment_part *part = &record->parts[i];
        wire_write_array(&out, 3);
        write_numbers((const uint64_t[]){part->slot, part->incarnation, part->partitions}, 3, &out);
    }
    const int status = piece_append(piece, wire_writer_span(&out));
    wire_writer_free(&out);
    return status;
}

bool moments_next_record(struct piece *piece, struct moment_record *record)
{
    struct moment *moment = &record->moment;
    struct span bytes;
    *moment = (struct moment){.offset = piece->size};
    if (!piece_next(piece, &bytes))
        return false;
    struct wire_reader in = wire_reader_of(bytes);
    wire_read_array_of(&in, RECORD_VALUES);
    moment->id = wire_read_uint(&in, UINT64_MAX);
    moment->until_ms = moment->time_ms = wire_read_uint(&in, TIME_MS_MAX);
    moment->every_ms = wire_read_uint(&in, TIME_MS_MAX);
    moment->run = wire_read_uint(&in, UINT64_MAX);
    moment->log_bytes = wire_read_uint(&in, UINT64_MAX);
    record->quiet = read_quiet(&in);
    record->has_tags = wire_read_uint(&in, 1) != 0;
    record->founded_tags = wire_read_uint(&in, 1) != 0;
    record->partition_count = wire_read_array(&in);
    in.bad |= record->partition_count == 0 || record->partition_count > WIRE_PARTITION_COUNT_MAX;
    for (uint32_t i = 0; i < record->partition_count && !in.bad; i++) {
        wire_read_array_of(&in, 3);
        record->parts[i].slot = wire_read_uint(&in, UINT64_MAX / 2);
        record->parts[i].incarnation = (wire_incarnation)wire_read_uint(&in, WIRE_INCARNATION_MAX);
        record->parts[i].partitions = (uint32_t)wire_read_uint(&in, WIRE_PARTITION_COUNT_MAX);
    }
    if (wire_read_end(&in) != WIRE_OK)
        piece->state = PIECE_DAMAGED;
    return piece->state == PIECE_GOES_ON;
}

int moments_read_record(const struct moments *self, const struct moment *moment,
                        struct moment_record *record)
{
    struct piece piece;
    *record = (struct moment_record){0};
    moments_open_piece(self, moment->number, "moments", &piece);
    piece_seek(&piece, moment->offset);
    const bool is_read = moments_next_record(&piece, record);
    if (!is_read)
        piece_blame(&piece);
    piece_close(&piece);
    record->moment = *moment;
    return is_read ? WIRE_EXIT_OK : WIRE_EXIT_STORAGE;
}

int moments_write_slots(struct piece *log, const struct moments_slots *slots)
{
    struct wire_writer out = {0};
    write_numbers((const uint64_t[]){slots->partition, slots->incarnation}, 2, &out);
    wire_write_raw(&out, slots->entries);
    const int status = piece_append(log, wire_writer_span(&out));
    wire_writer_free(&out);
    return status;
}

bool moments_next_slots(struct piece *log, struct moments_slots *slots)
{
    struct span bytes;
    if (!piece_next(log, &bytes))
        return false;
    struct wire_reader in = wire_reader_of(bytes);
    slots->partition = (uint32_t)wire_read_uint(&in, WIRE_PARTITION_COUNT_MAX - 1);
    slots->incarnation = (wire_incarnation)wire_read_uint(&in, WIRE_INCARNATION_MAX);
    slots->entries = span_of(in.at, (size_t)(in.end - in.at));
    if (in.bad)
        log->state = PIECE_DAMAGED;
    return !in.bad;
}

/* --- the list --------------------------------------------------------------------------------- */

const struct moments_full *moments_full_for(const struct moments *self, const struct moment *moment,
                                            uint64_t below)
{
    for (size_t i = self->full_count; i > 0 && self->fulls[i - 1].number >= moment->run; i--) {
        const struct moments_full *full = &self->fulls[i - 1];
        if (full->number < below && full->number <= moment->number &&
            full->number >= moment->whole_from && full->first_slot <= moment->first_slot)
            return full;
    }
    return NULL;
}

void moments_break_log(struct moments *self, uint64_t number, uint64_t sound_bytes)
{
    self->whole_from = self->whole_from > number ? self->whole_from : number + 1;
    for (size_t i = self->count; i > 0 && self->list[i - 1].number >= number; i--) {
        struct moment *moment = &self->list[i - 1];
        if (moment->number == number && moment->log_bytes > sound_bytes)
            moment->whole_from = UINT64_MAX;
        else if (moment->number > number && moment->whole_from <= number)
            moment->whole_from = number + 1;
    }
}

void moments_keep_restorable(struct moments *self)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++) {
        struct moment *last = kept == 0 ? NULL : &self->list[kept - 1];
        if (moments_full_for(self, &self->list[i], UINT64_MAX) != NULL)
            self->list[kept++] = self->list[i];
        else if (last != NULL && last->run == self->list[i].run && last->hole_ms == 0)
            last->hole_ms = self->list[i].time_ms;
    }
    self->count = kept;
}

bool moment_covers(const struct moment *moment, uint64_t time_ms)
{
    const uint64_t cover_ms = 2 * moment->every_ms > COVER_MS ? 2 * moment->every_ms : COVER_MS;
    if (moment->hole_ms != 0 && time_ms >= moment->hole_ms && time_ms > moment->until_ms)
        return false;
    return time_ms >= moment->time_ms && time_ms <= moment->until_ms + cover_ms;
}

static bool is_last_up_to(const struct moments *self, size_t index, uint64_t time_ms)
{
    const struct moment *moment = &self->list[index];
    return moment_covers(moment, time_ms) &&
           (index + 1 == self->count || moment[1].time_ms > time_ms ||
            moment[1].time_ms <= moment->until_ms);
}

struct moments_choice moments_choose(const struct moments *self, uint64_t time_ms)
{
    const struct moment *first = NULL, *last = NULL, *before = NULL, *after = NULL;
    for (size_t i = 0; i < self->count; i++) {
        const struct moment *moment = &self->list[i];
        if (moment->time_ms == time_ms)
            return (struct moments_choice){.found = moment};
        if (is_last_up_to(self, i, time_ms)) {
            first = first == NULL ? moment : first;
            last = moment;
        }
        if (moment->time_ms < time_ms && (before == NULL || moment->until_ms > before->until_ms))
            before = moment;
        if (moment->time_ms > time_ms && (after == NULL || moment->time_ms < after->time_ms))
            after = moment;
    }
    if (first != last)
        return (struct moments_choice){.one = first, .other = last, .is_ambiguous = true};
    return (struct moments_choice){.found = first, .one = before, .other = after};
}

uint64_t moments_oldest_needed(const struct moments *self, uint64_t keep_ms)
{
    uint64_t covered_ms = 0, needed = 0;
    for (size_t i = self->count; i > 0 && covered_ms < keep_ms; i--) {
        const struct moment *moment = &self->list[i - 1];
        const bool adjoins = i < self->count && moment_covers(moment, moment[1].time_ms);
        covered_ms += (adjoins ? moment[1].time_ms : moment->until_ms) - moment->time_ms;
        needed = moments_full_for(self, moment, UINT64_MAX)->number;
    }
    /* Older files that lead to no moment may do so again, once lost ones are brought back. */
    return covered_ms < keep_ms ? 0 : needed;
}

uint64_t moments_oldest_of_fulls(const struct moments *self, uint64_t count)
{
    uint64_t needed = UINT64_MAX;
    for (size_t i = self->count; i > 0 && count > 0; i--) {
        const uint64_t number = moments_full_for(self, &self->list[i - 1], UINT64_MAX)->number;
        count -= number != needed;
        needed = number;
    }
    return count > 0 ? 0 : needed;
}

const char *moments_why_none(const struct moments *self)
{
    if (self->full_count > 0)
        return "no moment was marked since a full backup, or its log or list is lost";
    for (size_t i = 0; i < self->listing.count; i++) {
        if (self->listing.items[i].states[LISTING_FULL] == LISTING_UNFINISHED)
            return "its full backup is not complete: it is under way, was stopped, or was copied "
                   "too early";
    }
    return "it has no sound full backup: none was made yet, or they are lost, damaged or not "
           "copied";
}
