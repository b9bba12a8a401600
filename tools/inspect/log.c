/* data.mdb and journal: the log, the hard state and the identity. Their checksums, and what they say of each
 * other. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "actors/storage/log/journal.h"
#include "tools/inspect/report.h"
#include "wire/log/batch.h"
#include "wire/base/hash.h"

enum {
    SLOT_KEY_BYTES = 8,
    RECORD_SLOT = 8, /* where a slot record says its slot */
};

static const char slot_advice[] =
    "start the replica: it takes the slot from its peers if any of them has it, and votes on it "
    "only "
    "then; with no peer that has it, keep the directory for `madkv-admin salvage`";
static const char promise_advice[] = "start the replica as it is: it comes back as reborn, and votes once the "
                                     "others of its group have told it what it may have promised";
static const char identity_advice[] =
    "restore the directory from a copy, or move it away and start the replica on a new one";

static void note_slot(struct inspect_report *report, wire_slot slot, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static void note_slot(struct inspect_report *report, wire_slot slot, const char *format, ...)
{
    struct inspect_damage damage = {.file = "data.mdb", .slot = slot, .advice = slot_advice};
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(damage.what, sizeof damage.what, format, arguments);
    va_end(arguments);
    inspect_note(report, &damage);
}

static void note_meta(struct inspect_report *report, const char *what, const char *advice)
{
    inspect_note_file(report, "data.mdb", what, advice);
}

/* A good record in the wrong place: the disk misdirected a write, or somebody moved it. */
static bool belongs_elsewhere(struct span value, wire_slot slot, wire_slot *other)
{
    struct wire_slot_record record;
    if (value.size < WIRE_SLOT_RECORD_PREFIX)
        return false;
    *other = wire_get_u64(value.data + RECORD_SLOT);
    return *other != slot && wire_slot_record_decode(value, *other, &record) == WIRE_OK;
}

/* Slots that are chosen and not cut must be there, all of them. */
static void note_gap(struct inspect_report *report, wire_slot from, wire_slot upto)
{
    wire_slot chosen = report->has_hard_state ? report->hard_state.chosen : 0;
    wire_slot first = from > report->hard_state.cut ? from : report->hard_state.cut + 1;
    wire_slot last = upto < chosen ? upto : chosen;
    if (!report->has_hard_state || first > last)
        return;
    report->log_damaged += last - first + 1;
    if (first == last)
        note_slot(report, first, "the slot is chosen and has no record");
    else
        note_slot(report, first, "the slots up to %" PRIu64 " are chosen and have no record", last);
}

static void count_record(struct inspect_report *report, wire_slot slot, uint64_t bytes)
{
    note_gap(report, report->log_last + 1, slot - 1);
    if (report->log_count == 0)
        report->log_first = slot;
    report->log_last = slot;
    report->log_count++;
    report->log_bytes += bytes;
}

/* Those of the journal that come before the next slot of the tables. */
static void count_waiting(struct inspect_report *report, wire_slot before)
{
    for (; report->waiting_next < report->waiting_count; report->waiting_next++) {
        const struct inspect_record *record = &report->waiting[report->waiting_next];
        if (record->slot >= before)
            return;
        if (record->dropped)
            continue;
        count_record(report, record->slot, record->bytes);
        report->learned_count += record->learned;
        if (record->damaged) {
            report->log_damaged++;
            note_slot(report, record->slot, "the record's checksum does not fit, in the journal");
        }
    }
}

static void judge_slot(struct inspect_report *report, wire_slot slot, struct span value)
{
    wire_slot other = 0;
    struct wire_slot_record record;
    if (wire_slot_record_decode(value, slot, &record) == WIRE_OK) {
        report->learned_count += record.learned;
        if (report->take_record != NULL)
            report->take_record(report->take_context, &record);
        return;
    }
    report->log_damaged++;
    if (belongs_elsewhere(value, slot, &other))
        note_slot(report, slot, "the record is whole and belongs to slot %" PRIu64, other);
    else
        note_slot(report, slot, "the record's checksum does not fit");
}

/* The slot lost its place in a log of Raft: nobody misses it. */
static bool is_dropped(wire_slot slot, struct span value)
{
    struct wire_slot_record record;
    return wire_slot_record_decode(value, slot, &record) == WIRE_OK && ballot_is_none(record.ballot);
}

static void visit_slot(struct inspect_report *report, const struct inspect_tables *tables, struct span key,
                       struct span value)
{
    (void)tables;
    wire_slot slot = 0;
    if (key.size != SLOT_KEY_BYTES) {
        note_meta(report, "a record of the log has a key that is no slot", identity_advice);
        return;
    }
    for (size_t i = 0; i < SLOT_KEY_BYTES; i++)
        slot = slot << 8 | key.data[i];
    if (slot <= report->waiting_cut)
        return;
    count_waiting(report, slot);
    if (report->waiting_next < report->waiting_count && report->waiting[report->waiting_next].slot == slot) {
        count_waiting(report, slot + 1); /* the journal has a newer one */
        return;
    }
    if (is_dropped(slot, value))
        return;
    count_record(report, slot, value.size);
    judge_slot(report, slot, value);
}

static void read_identity(struct inspect_report *report, const struct inspect_tables *tables)
{
    struct span value;
    if (!inspect_get(report, tables, "meta", "identity", &value))
        return;
    report->has_identity = wire_identity_decode(value, &report->identity) == WIRE_OK;
    if (!report->has_identity)
        note_meta(report, "identity: the checksum does not fit", identity_advice);
    if (inspect_get(report, tables, "meta", "topology", &value))
        wire_write_raw(&report->topology, value);
}

static void read_hard_state(struct inspect_report *report, const struct inspect_tables *tables)
{
    struct span value;
    uint64_t noted = report->damage_count;
    bool found = inspect_get(report, tables, "meta", "hard_state", &value);
    report->has_hard_state = !found && report->damage_count == noted;
    if (!found)
        return;
    report->has_hard_state = wire_hard_state_decode(value, &report->hard_state) == WIRE_OK;
    if (!report->has_hard_state)
        note_meta(report, "hard state: the checksum does not fit; what was promised is not known",
                  promise_advice);
}

/* --- the journal ------------------------------------------------------------------------------- */

/* Of several records of a slot the last one counts. */
static void add_waiting(struct inspect_report *report, const struct inspect_record *record)
{
    size_t at = report->waiting_count;
    while (at > 0 && report->waiting[at - 1].slot > record->slot)
        at--;
    if (at > 0 && report->waiting[at - 1].slot == record->slot) {
        report->waiting[at - 1] = *record;
        return;
    }
    report->waiting = wire_realloc(report->waiting, (report->waiting_count + 1) * sizeof *record);
    memmove(report->waiting + at + 1, report->waiting + at, (report->waiting_count - at) * sizeof *record);
    report->waiting[at] = *record;
    report->waiting_count++;
}

/* As the next start will. */
static void take_commit(struct inspect_report *report, const struct wire_journal_commit *commit)
{
    struct wire_slot_record record;
    struct span slots = commit->slots;
    report->waiting_commits += commit->slots.size > 0 || commit->has_state || commit->cut > 0;
    while (wire_journal_next_slot(&slots, &record)) {
        bool damaged = commit->damaged && wire_batch_check(record.batch) != WIRE_OK;
        add_waiting(report, &(struct inspect_record){.slot = record.slot,
                                                     .bytes = WIRE_SLOT_RECORD_PREFIX + record.batch.size,
                                                     .learned = record.learned,
                                                     .damaged = damaged,
                                                     .dropped = ballot_is_none(record.ballot)});
        if (damaged)
            record.batch = span_of(NULL, 0);
        if (report->take_record != NULL)
            report->take_record(report->take_context, &record);
    }
    if (commit->cut > report->waiting_cut)
        report->waiting_cut = commit->cut;
    if (commit->has_state)
        wire_journal_take_state(commit, &report->hard_state);
}

/* What was promised last is not known. */
static void note_journal(struct inspect_report *report, const char *what)
{
    report->has_hard_state = false;
    inspect_note_file(report, "journal", what, promise_advice);
}

static void take_commits(struct inspect_report *report, struct wire_journal journal)
{
    struct wire_journal_commit commit;
    enum wire_error error;
    bool state_lost = false;
    while ((error = wire_journal_next(&journal, &commit)) == WIRE_OK) {
        take_commit(report, &commit);
        state_lost = commit.state_lost || (state_lost && !commit.has_state);
    }
    if (error == WIRE_DAMAGED || state_lost)
        note_journal(report, "a commit is damaged");
    while (report->waiting_next < report->waiting_count &&
           report->waiting[report->waiting_next].slot <= report->waiting_cut)
        report->waiting_next++;
}

static void read_journal(struct inspect_report *report, const struct inspect_tables *tables)
{
    struct span value;
    struct wire_mark mark;
    struct journal journal;
    if (!inspect_get(report, tables, "meta", "journal", &value))
        return;
    if (wire_mark_decode(value, &mark) != WIRE_OK) {
        note_meta(report, "the record of which journal belongs to it is damaged", promise_advice);
        return;
    }
    int directory = open(report->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum wire_error error = journal_open(directory, &mark, report->identity.start, &journal);
    struct buf *ring = error == WIRE_OK ? journal_read(&journal) : NULL;
    if (ring != NULL)
        take_commits(report, (struct wire_journal){.bytes = buf_span(ring),
                                                   .mark = journal_next_mark(&journal),
                                                   .lap_bytes = journal.head.bytes});
    else
        note_journal(report, error == WIRE_DAMAGED ? "it is missing, cut short, or not the one that data.mdb names"
                                                   : "it cannot be read");
    buf_unref(&ring);
    journal_close(&journal);
    if (directory >= 0)
        close(directory);
}

void inspect_log(struct inspect_report *report, const struct inspect_tables *tables)
{
    read_identity(report, tables);
    read_hard_state(report, tables);
    read_journal(report, tables);
    bool walked = inspect_walk(report, tables, "log", visit_slot);
    count_waiting(report, UINT64_MAX);
    if (walked && report->log.whole)
        note_gap(report, report->log_last + 1, UINT64_MAX);
    free(report->waiting);
    report->waiting = NULL;
}
