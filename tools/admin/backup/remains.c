#include "tools/admin/backup/remains.h"

#include <stdlib.h>

#include "actors/storage/directory/aside.h"
#include "tools/admin/replay/wreck.h"
#include "tools/inspect/report.h"
#include "wire/log/batch.h"
#include "wire/base/error.h"
#include "wire/log/message.h"
#include "wire/log/register.h"
#include "wire/cli/say.h"

static void take_record(void *context, const struct wire_slot_record *record)
{
    struct remains *self = context;
    if (self->record_count == self->capacity) {
        self->capacity = self->capacity == 0 ? 1024 : 2 * self->capacity;
        self->records = wire_realloc(self->records, self->capacity * sizeof *self->records);
    }
    bool was_dropped =
        ballot_is_none(record->ballot); /* the slot is empty again (wire/log/record.h) */
    self->records[self->record_count++] =
        (struct remains_record){.slot = record->slot,
                                .ballot = record->ballot,
                                .known = record->learned,
                                .order = self->record_count + 1,
                                .batch = buf_copy(was_dropped ? span_of(NULL, 0) : record->batch)};
}

/* These come before all other records of their slots, since the journal may have newer ones. */
static bool take_stranded(void *context, struct span key, struct span bytes)
{
    struct remains *self = context;
    struct wire_slot_record record;
    wire_slot slot = 0;
    for (size_t i = 0; i < key.size; i++)
        slot = slot << 8 | key.data[i];
    if (key.size != sizeof slot || wire_slot_record_decode(bytes, slot, &record) != WIRE_OK)
        return false;
    take_record(self, &record);
    self->records[self->record_count - 1].order = 0;
    return true;
}

static uint8_t seats_of(const struct inspect_report *report)
{
    const struct wire_electorate *electorate = &report->hard_state.electorate;
    return electorate->voters == 0 ? report->identity.replica_count
                                   : wire_electorate_seats(electorate);
}

static int fail(const char *path, const char *what)
{
    wire_say("'%s' %s", path, what);
    return WIRE_EXIT_IDENTITY;
}

static int compare_order(const void *one, const void *other)
{
    const struct remains_record *a = one, *b = other;
    if (a->slot != b->slot)
        return a->slot < b->slot ? -1 : 1;
    return (a->order > b->order) - (a->order < b->order);
}

/* Keeps only the last record of each slot in one directory: the directory's `chosen` applies to
 * that record alone. */
static void keep_last(struct remains *self, size_t first, const struct remains_directory *directory)
{
    size_t left = first;
    if (self->record_count > first)
        qsort(self->records + first, self->record_count - first, sizeof *self->records,
              compare_order);
    for (size_t i = first; i < self->record_count; i++) {
        struct remains_record record = self->records[i];
        bool is_last = i + 1 == self->record_count || self->records[i + 1].slot != record.slot;
        record.known = record.known || record.slot <= directory->chosen;
        if (directory->identity.protocol == WIRE_PROTOCOL_QUEPAXA)
            record.ballot.round = wire_register_rank(wire_register_unpack(record.ballot.round));
        if (is_last && record.batch->size > 0 && record.slot > directory->cut)
            self->records[left++] = record;
        else
            buf_unref(&record.batch);
    }
    self->record_count = left;
}

/* A replica that has set its damaged state aside has no other until a peer sends one. */
static void take_state_from_aside(struct inspect_report *report)
{
    static struct inspect_report aside; /* too large for a stack */
    char problem[INSPECT_TEXT_BYTES];
    aside = (struct inspect_report){.path = report->path, .reads_aside = true};
    report->reads_aside = true;
    if (inspect_look(&aside, problem) == WIRE_OK) {
        report->has_checkpoint = aside.has_checkpoint;
        report->applied = aside.applied;
    }
    inspect_report_free(&aside);
}

int remains_add(struct remains *self, const char *path)
{
    static struct inspect_report report; /* too large for a stack */
    char problem[INSPECT_TEXT_BYTES];
    size_t first = self->record_count;
    report =
        (struct inspect_report){.path = path, .take_record = take_record, .take_context = self};
    if (self->directory_count == REMAINS_MAX)
        return fail(path, "is one directory too many");
    enum wire_error error = inspect_look(&report, problem);
    if (error != WIRE_OK)
        return fail(path, problem);
    inspect_report_free(&report);
    if (!report.has_checkpoint && aside_is_there(path))
        take_state_from_aside(&report);
    if (report.identity.partitions == 0 && self->record_count == first && !report.has_checkpoint &&
        report.damage_count == 0) {
        wire_say("'%s' holds nothing yet, and is left out", path);
        return WIRE_EXIT_OK;
    }
    if (!report.has_identity || report.identity.group == WIRE_GROUP_MANAGERS ||
        report.identity.partitions == 0)
        return fail(path, report.has_identity && report.identity.group == WIRE_GROUP_MANAGERS
                              ? "is a manager's: give directories of servers"
                              : "does not tell which partition it belongs to: see madkv-inspect");
    struct remains_directory *directory = &self->directories[self->directory_count++];
    *directory =
        (struct remains_directory){.path = path,
                                   .identity = report.identity,
                                   .chosen = report.has_hard_state ? report.hard_state.chosen : 0,
                                   .seats = seats_of(&report),
                                   .is_intact = report.damage_count == 0 && report.has_hard_state &&
                                                report.hard_state.admitted,
                                   .state_folder = inspect_state_folder(&report),
                                   .has_state = report.has_checkpoint,
                                   .applied = report.applied};
    directory->written = directory->chosen;
    directory->cut = report.has_hard_state ? report.hard_state.cut : 0;
    if ((report.log_damaged > 0 || !report.has_hard_state) && report.log_last > directory->chosen)
        directory->written = report.log_last;
    if (report.has_checkpoint && report.applied > directory->written)
        directory->written = report.applied;
    if (report.log.there && !report.log.whole)
        wreck_walk(path, "log", take_stranded, self);
    keep_last(self, first, directory);
    return WIRE_EXIT_OK;
}

/* Orders by slot. Within a slot a known record comes first, then the highest ballot, or QuePaxa's rank. */
static int compare(const void *one, const void *other)
{
    const struct remains_record *a = one, *b = other;
    if (a->slot != b->slot)
        return a->slot < b->slot ? -1 : 1;
    if (a->known != b->known)
        return a->known ? -1 : 1;
    return -ballot_compare(a->ballot, b->ballot);
}

void remains_sort(struct remains *self, wire_slot above)
{
    size_t left = 0;
    for (size_t i = 0; i < self->record_count; i++) {
        if (self->records[i].slot > above)
            self->records[left++] = self->records[i];
        else
            buf_unref(&self->records[i].batch);
    }
    self->record_count = left;
    if (left > 0)
        qsort(self->records, left, sizeof *self->records, compare);
}

void remains_join(struct remains *self, struct remains *from)
{
    for (size_t i = 0; i < from->directory_count && self->directory_count < REMAINS_MAX; i++)
        self->directories[self->directory_count++] = from->directories[i];
    self->capacity = self->record_count + from->record_count;
    self->records = wire_realloc(self->records, (self->capacity + 1) * sizeof *self->records);
    if (from->record_count > 0)
        memcpy(self->records + self->record_count, from->records,
               from->record_count * sizeof *self->records);
    self->record_count += from->record_count;
    from->record_count = 0;
}

wire_slot remains_conflict(const struct remains *self)
{
    for (size_t i = 1; i < self->record_count; i++) {
        const struct remains_record *one = &self->records[i - 1], *other = &self->records[i];
        if (one->slot == other->slot && one->known && other->known &&
            wire_batch_checksum(buf_span(one->batch)) !=
                wire_batch_checksum(buf_span(other->batch)))
            return one->slot;
    }
    return 0;
}

bool remains_are_complete(const struct remains *self, wire_slot last)
{
    unsigned needed = 0, given = 0; /* a bit for each replica */
    for (size_t i = 0; i < self->directory_count; i++) {
        const struct remains_directory *directory = &self->directories[i];
        if (directory->seats > WIRE_REPLICA_COUNT_MAX ||
            directory->identity.replica >= WIRE_REPLICA_COUNT_MAX || directory->chosen > last)
            return false;
        needed |= (1u << directory->seats) - 1;
        given |= (unsigned)directory->is_intact << directory->identity.replica;
    }
    return needed != 0 && (needed & ~given) == 0 &&
           (self->record_count == 0 || self->records[self->record_count - 1].slot <= last);
}

void remains_free(struct remains *self)
{
    for (size_t i = 0; i < self->record_count; i++)
        buf_unref(&self->records[i].batch);
    free(self->records);
    *self = (struct remains){0};
}
