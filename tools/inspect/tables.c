/* Reading the tables of a file that may be damaged in any way, and noting the damage. */
#include <inttypes.h>

#include "tools/inspect/guard.h"
#include "tools/inspect/report.h"

const char inspect_state_advice[] = "start the replica: it takes its state from its log and the "
                                    "others; if no other replica has one, keep the directory for "
                                    "`madkv-admin salvage`";

static const char restore_advice[] =
    "move the directory away and start the replica again: it comes back on a new one by itself "
    "once "
    "the others of its group are up; keep the old one until it has";

void inspect_note(struct inspect_report *report, const struct inspect_damage *damage)
{
    if (report->damage_count < INSPECT_DAMAGE_MAX)
        report->damage[report->damage_count] = *damage;
    report->damage_count++;
}

/* The next start sets a damaged state aside by itself; votes and log are well, and moved away they would be lost. */
const char *inspect_advice_on(const struct inspect_report *report,
                              const struct inspect_tables *tables)
{
    return tables->size == &report->state ? inspect_state_advice : restore_advice;
}

void inspect_note_file(struct inspect_report *report, const char *file, const char *what,
                       const char *advice)
{
    struct inspect_damage damage = {.advice = advice};
    snprintf(damage.file, sizeof damage.file, "%s", file);
    snprintf(damage.what, sizeof damage.what, "%s", what);
    inspect_note(report, &damage);
}

/* --- tables ----------------------------------------------------------------------------------- */

/* A walk through one table, to be guarded. */
struct walk {
    struct inspect_report *report;       /* for visit */
    const struct inspect_tables *tables; /* where */
    MDB_dbi table;                       /* which */
    inspect_visit *visit;                /* for each pair */
    uint64_t count;                      /* pairs visited */
    MDB_stat size;                       /* of the table, as it says itself */
    bool ordered;                        /* each key was above the one before */
    int code;                            /* that ended it */
    MDB_cursor *cursor;                  /* open, or NULL */
};

static struct span span_of_val(MDB_val val)
{
    return span_of(val.mv_data, val.mv_size);
}

/* A damaged tree may have cycles: no table is walked past what it says it holds. */
static void walk(void *context)
{
    struct walk *self = context;
    MDB_val key, value;
    uint8_t last[WIRE_KEY_BYTES_MAX + 1];
    size_t last_size = 0;
    self->ordered = true;
    self->code = mdb_stat(self->tables->txn, self->table, &self->size);
    if (self->code == 0)
        self->code = mdb_cursor_open(self->tables->txn, self->table, &self->cursor);
    if (self->code != 0)
        return;
    while (self->count <= self->size.ms_entries &&
           (self->code = mdb_cursor_get(self->cursor, &key, &value, MDB_NEXT)) == 0) {
        struct span name = span_of_val(key);
        self->ordered = self->ordered && name.size > 0 && name.size < sizeof last &&
                        (self->count == 0 || span_compare(span_of(last, last_size), name) < 0);
        last_size = name.size < sizeof last ? name.size : 0;
        memcpy(last, name.data, last_size);
        self->count++;
        if (self->visit != NULL)
            self->visit(self->report, self->tables, name, span_of_val(value));
    }
}

static void note_walk(const struct walk *self, const char *table, const char *stopped)
{
    char what[INSPECT_TEXT_BYTES];
    self->tables->size->whole = false;
    if (stopped != NULL)
        snprintf(what, sizeof what, "table %s: after %" PRIu64 " of %zu entries %s", table,
                 self->count, self->size.ms_entries, stopped);
    else if (self->code != MDB_NOTFOUND && self->code != 0)
        snprintf(what, sizeof what, "table %s: after %" PRIu64 " of %zu entries: %s", table,
                 self->count, self->size.ms_entries, mdb_strerror(self->code));
    else if (!self->ordered)
        snprintf(what, sizeof what, "table %s: its keys are not in order", table);
    else
        snprintf(what, sizeof what, "table %s: it says it has %zu entries, found %" PRIu64, table,
                 self->size.ms_entries, self->count);
    inspect_note_file(self->report, self->tables->file, what,
                      inspect_advice_on(self->report, self->tables));
}

bool inspect_walk(struct inspect_report *report, const struct inspect_tables *tables,
                  const char *table, inspect_visit *visit)
{
    struct walk self = {.report = report, .tables = tables, .visit = visit};
    if (!tables->size->whole)
        return false;
    int code = mdb_dbi_open(tables->txn, table, 0, &self.table);
    if (code == MDB_NOTFOUND)
        return false;
    const char *stopped = NULL;
    if (code == 0)
        stopped = inspect_guard(walk, &self);
    else
        self.code = code;
    if (self.cursor != NULL)
        mdb_cursor_close(self.cursor);
    if (code != 0 || stopped != NULL || self.code != MDB_NOTFOUND || !self.ordered ||
        self.count != self.size.ms_entries)
        note_walk(&self, table, stopped);
    return true;
}

/* What inspect_get looks for and finds. */
struct search {
    const struct inspect_tables *tables; /* where */
    const char *table;                   /* in which table */
    MDB_val key;                         /* what */
    MDB_val value;                       /* found */
    int code;                            /* 0: it was found */
};

static void search(void *context)
{
    struct search *self = context;
    MDB_dbi table;
    self->code = mdb_dbi_open(self->tables->txn, self->table, 0, &table);
    if (self->code == 0)
        self->code = mdb_get(self->tables->txn, table, &self->key, &self->value);
    /* Copied in here: a page that makes no sense says that the value is anywhere, and of any size. */
    wire_writer_clear(self->tables->value);
    if (self->code == 0 && self->value.mv_size > self->tables->size->bytes)
        self->code = MDB_CORRUPTED;
    if (self->code == 0)
        wire_write_raw(self->tables->value, span_of(self->value.mv_data, self->value.mv_size));
}

bool inspect_get(struct inspect_report *report, const struct inspect_tables *tables,
                 const char *table, const char *key, struct span *value)
{
    struct search self = {.tables = tables,
                          .table = table,
                          .key = {.mv_size = strlen(key), .mv_data = (void *)(uintptr_t)key}};
    if (!tables->size->whole)
        return false;
    const char *stopped = inspect_guard(search, &self);
    if (stopped == NULL && self.code == 0) {
        *value = wire_writer_span(tables->value);
        return true;
    }
    if (stopped != NULL || self.code != MDB_NOTFOUND) {
        char what[INSPECT_TEXT_BYTES];
        tables->size->whole = stopped == NULL;
        snprintf(what, sizeof what, "%s in table %s cannot be read: %s", key, table,
                 stopped != NULL ? stopped : mdb_strerror(self.code));
        inspect_note_file(report, tables->file, what, inspect_advice_on(report, tables));
    }
    return false;
}
