/* state/data.mdb: the last checkpoint, i.e. pairs and an image, each with a hash (actors/storage/base.h).
 * Which of two tables holds the pairs a record says; in the other one a snapshot may have been on
 * its way. Runs may lie above that table (actors/storage/lmdb/runs.h). Or a list names sorted files (files.c). */
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#include "actors/storage/base.h"
#include "actors/storage/lmdb/database.h"
#include "actors/storage/tree/expiry_runs.h"
#include "actors/storage/db/state_db.h"
#include "actors/storage/lmdb/runs.h"
#include "actors/storage/records/state_record.h"
#include "client/cli/line.h"
#include "server/store/kv_value.h"
#include "smr/applier/image.h"
#include "smr/applier/session.h"
#include "tools/inspect/guard.h"
#include "tools/inspect/report.h"
#include "wire/cli/text.h"

static const char foreign_advice[] = "give it back its own state; or move only `state` away and start the "
                                     "replica: it takes its state from its log and the others";

static void note(struct inspect_report *report, const char *what)
{
    inspect_note_file(report, "state/data.mdb", what, inspect_state_advice);
}

/* The value in a record; false: its hash does not fit it or its key. */
static bool open_record(struct span key, struct span record, struct span *value)
{
    struct state_record opened = {0};
    bool is_sound = state_record_open(key, record, &opened);
    *value = opened.value;
    return is_sound;
}

static void add_plain(struct span bytes, struct wire_writer *out)
{
    wire_write_raw(out, bytes);
}

static void write_call(struct inspect_report *report, struct span key, struct span value)
{
    struct wire_writer line = {0};
    bool is_text = wire_kv_is_text(key) && wire_kv_is_text(value);
    report->left_out += !report->escaped && !is_text;
    if (!report->escaped && !is_text)
        return;
    wire_write_raw(&line, span_text("PUT "));
    (report->escaped ? wire_text_escape : add_plain)(key, &line);
    wire_write_raw(&line, span_text(" "));
    (report->escaped ? wire_text_escape : add_plain)(value, &line);
    wire_write_raw(&line, span_text("\n"));
    fwrite(line.data, 1, line.size, report->calls);
    wire_writer_free(&line);
}

/* By the log time of the checkpoint: a pair that has expired is not there for clients either. */
static bool has_expired(const struct inspect_report *report, struct span stored)
{
    uint64_t expiry = kv_value_expiry(stored);
    return expiry != 0 && expiry <= report->log_time_ms;
}

void inspect_take_pair(struct inspect_report *report, struct span key, struct span value, bool is_sound)
{
    report->pair_count++;
    report->pair_bytes += key.size + value.size;
    if (is_sound && report->calls != NULL && report->identity.group != WIRE_GROUP_MANAGERS && !has_expired(report, value))
        write_call(report, key, kv_value_of(value));
}

/* Keys are their owners' business: damage names a place, not a key. */
static void visit_pair(struct inspect_report *report, const struct inspect_tables *tables, struct span key,
                       struct span record)
{
    (void)tables;
    struct span value;
    bool is_sound = open_record(key, record, &value);
    inspect_take_pair(report, key, is_sound ? value : record, is_sound);
    if (is_sound)
        return;
    char what[INSPECT_TEXT_BYTES];
    snprintf(what, sizeof what,
             "pair %" PRIu64 " of the state, its key %zu bytes: the checksum does not fit",
             report->pair_count, key.size);
    note(report, what);
}

static void read_image(struct inspect_report *report, struct span record)
{
    struct span bytes;
    struct smr_image image;
    if (!open_record(span_text("image"), record, &bytes)) {
        note(report, "the image of the checkpoint: the checksum does not fit");
        return;
    }
    if (smr_image_decode(bytes, &image) != WIRE_OK) {
        note(report, "the image of the checkpoint is of another format");
        return;
    }
    struct smr_sessions *sessions = smr_sessions_decode(image.sessions);
    if (sessions == NULL) {
        note(report, "the sessions in the checkpoint make no sense");
        return;
    }
    report->has_checkpoint = true;
    report->applied = image.applied;
    report->log_time_ms = image.log_time_ms;
    report->session_count = smr_sessions_count(sessions);
    report->session_bytes = smr_sessions_bytes(sessions);
    smr_sessions_free(sessions);
    if (report->has_identity && report->identity.cluster != 0 &&
        (image.cluster != report->identity.cluster || image.group != report->identity.group ||
         image.incarnation != report->identity.incarnation))
        inspect_note_file(report, "state/data.mdb",
                          "the checkpoint is of another cluster or group than the directory", foreign_advice);
}

static const char *current_table(struct inspect_report *report, const struct inspect_tables *tables)
{
    struct span record, name = {0};
    if (!inspect_get(report, tables, "meta", "current", &record))
        return "kv";
    if (!open_record(span_text("current"), record, &name))
        note(report, "the record of which table is the state: the checksum does not fit");
    return span_equal(name, span_text("kv2")) ? "kv2" : "kv";
}

/* The merged walk checks the pairs that count. Only a run's list of keys is checked here. */
static void visit_for_merge(struct inspect_report *report, const struct inspect_tables *tables, struct span key,
                            struct span record)
{
    (void)tables;
    if (key.size == RUNS_NUMBER_BYTES && !base_is_sound(RUNS_NAME, key, record))
        note(report, "the list of a run's keys: the checksum does not fit");
}

static void visit_expiries(struct inspect_report *report, const struct inspect_tables *tables, struct span key,
                           struct span record)
{
    (void)tables;
    if (!base_is_sound(EXPIRY_NAME, key, record))
        note(report, "a block of the expiry index: the checksum does not fit");
}

/* A walk through the tree and its runs, to be guarded. */
struct merge {
    struct inspect_report *report;
    const struct inspect_tables *tables;
    const char *tree;          /* its name */
    struct runs_cursor cursor; /* see there */
    int code;                  /* that ended it */
};

static void merge(void *context)
{
    struct merge *self = context;
    MDB_txn *txn = self->tables->txn;
    MDB_dbi tree, meta;
    struct runs runs = {0};
    int code = mdb_dbi_open(txn, self->tree, 0, &tree);
    if (code == 0)
        code = mdb_dbi_open(txn, "meta", 0, &meta);
    if (code == 0)
        code = runs_open(&runs, txn, tree, meta);
    if (code == 0)
        code = runs_cursor_open(&self->cursor, &runs, txn, span_of(NULL, 0), false);
    for (; code == 0; code = runs_cursor_next(&self->cursor))
        visit_pair(self->report, self->tables, self->cursor.heap[0].key, database_span(self->cursor.heap[0].record));
    bool is_miscounted = code == MDB_NOTFOUND && runs_count(&runs) > 0 && self->report->pair_count != runs.pairs;
    self->code = is_miscounted ? MDB_CORRUPTED : code;
}

/* A damaged table may hide a key's newest value, so pairs are visited only if both tables are whole. */
static void walk_with_runs(struct inspect_report *report, const struct inspect_tables *tables, const char *tree)
{
    struct merge walk = {.report = report, .tables = tables, .tree = tree};
    inspect_walk(report, tables, tree, NULL);
    inspect_walk(report, tables, RUNS_NAME, visit_for_merge);
    if (!tables->size->whole)
        return;
    const char *stopped = inspect_guard(merge, &walk);
    runs_cursor_close(&walk.cursor);
    tables->size->whole = stopped == NULL && walk.code == MDB_NOTFOUND;
    if (!tables->size->whole)
        note(report, stopped != NULL ? stopped : "the runs of the state cannot be read");
}

static void read_list(struct inspect_report *report, struct span record)
{
    struct span list;
    report->state.whole = open_record(span_text(FILES_NAME), record, &list);
    if (report->state.whole)
        inspect_files(report, list);
    else
        note(report, "the list of sorted files: the checksum does not fit");
}

void inspect_state(struct inspect_report *report, const struct inspect_tables *tables)
{
    struct span record;
    char path[4200];
    struct stat status;
    snprintf(path, sizeof path, "%s/%s/data.mdb", report->path, inspect_state_folder(report));
    report->written = stat(path, &status) == 0 ? (int64_t)status.st_mtime : 0;
    if (inspect_get(report, tables, "meta", "image", &record))
        read_image(report, record);
    const char *tree = current_table(report, tables);
    if (inspect_get(report, tables, "meta", FILES_NAME, &record)) {
        read_list(report, record);
        return;
    }
    if (inspect_get(report, tables, "meta", RUNS_NAME, &record))
        walk_with_runs(report, tables, tree);
    else
        inspect_walk(report, tables, tree, visit_pair);
    inspect_walk(report, tables, EXPIRY_NAME, visit_expiries);
}

/* Alone in its group a replica has logged whatever it applied. */
static void compare_alone(struct inspect_report *report)
{
    const struct wire_identity *id = &report->identity;
    bool is_alone = (id->keepers != 0 ? id->keepers : id->replica_count) == 1 && id->replica == 0;
    if (report->has_identity && is_alone && report->has_hard_state &&
        report->has_checkpoint && report->applied > report->log_last && report->applied > report->hard_state.chosen)
        inspect_note_file(report, "data.mdb", "the log is older than the state: it ends before the last checkpoint",
                          "restore the whole directory from one copy");
}

void inspect_compare(struct inspect_report *report)
{
    compare_alone(report);
    bool unknown = report->state.there && !report->state.whole;
    if (!report->has_hard_state || report->hard_state.cut == 0 || unknown)
        return;
    if (report->has_checkpoint && report->applied >= report->hard_state.cut)
        return;
    char what[INSPECT_TEXT_BYTES];
    snprintf(what, sizeof what,
             "the state is older than the log: it is of slot %" PRIu64
             ", and the log is cut up to %" PRIu64,
             report->applied, report->hard_state.cut);
    note(report, what);
}
