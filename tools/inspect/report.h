/* What madkv-inspect finds out about a directory: a record filled by look.c, log.c and state.c,
 * printed by text.c and json.c. One thread. */
#ifndef MADKV_INSPECT_REPORT_H
#define MADKV_INSPECT_REPORT_H

#include <lmdb.h>
#include <stdio.h>

#include "wire/log/record.h"

#define INSPECT_TEXT_BYTES 320
#define INSPECT_FILE_BYTES 32
#define INSPECT_DAMAGE_MAX 100 /* more damage is counted, not described */

/* Something that is not as it was written. */
struct inspect_damage {
    char file[INSPECT_FILE_BYTES]; /* data.mdb, state/data.mdb or a sorted file */
    wire_slot slot;                /* of a log record; 0: it is no log record */
    char what[INSPECT_TEXT_BYTES]; /* what is wrong */
    const char *advice;            /* what to do */
};

/* A slot record. */
struct inspect_record {
    wire_slot slot; /* of which slot */
    uint64_t bytes; /* how large */
    bool learned;   /* from a peer */
    bool damaged;   /* its checksum does not fit */
    bool dropped;   /* it says that the slot is no longer there (wire/log/record.h) */
};

/* An LMDB environment. */
struct inspect_file {
    bool there;          /* it is there */
    bool whole;          /* all of it could be walked through */
    uint64_t bytes;      /* size of data.mdb */
    uint64_t live_bytes; /* of pages that are in use */
};

struct inspect_report {
    const char *path; /* the directory, as given */
    bool reads_aside; /* it takes the state from state.damaged (actors/storage/directory/aside.h) */
    FILE *calls;      /* gets a PUT for each sound pair of a server's state; may be NULL */
    bool escaped;     /* with escapes (client/cli/line.h); else without the pairs that need them, ... */
    uint64_t left_out; /* ... so many */
    /* Gets the records of the log: of a slot the last one counts. Without a batch: it is damaged. May be NULL. */
    void (*take_record)(void *context, const struct wire_slot_record *record);
    void *take_context; /* its first argument */

    bool has_identity;                 /* identity is read */
    struct wire_identity identity;     /* whose directory */
    struct wire_writer topology;       /* managers: in words; else empty */
    bool has_hard_state;               /* hard_state is read, or none was ever written */
    struct wire_hard_state hard_state; /* what was promised */

    wire_slot log_first;    /* lowest slot with a record; 0: none */
    wire_slot log_last;     /* highest */
    uint64_t log_count;     /* records */
    uint64_t log_bytes;     /* of them */
    uint64_t learned_count; /* of them, learned from a peer */
    uint64_t log_damaged;   /* of them, damaged or of another slot */

    uint64_t waiting_commits;       /* in the journal (wire/log/journal.h): the next start has the tables take them */
    wire_slot waiting_cut;          /* slots up to it go then */
    struct inspect_record *waiting; /* their records, by slot; counted above with those of the tables */
    size_t waiting_count;           /* how many */
    size_t waiting_next;            /* the first one that is not counted yet */

    bool has_checkpoint;    /* the next ones are read */
    wire_slot applied;      /* the checkpoint is of the state after that slot */
    uint64_t log_time_ms;   /* at it */
    int64_t written;        /* when its file was last written, seconds since 1970 */
    uint64_t session_count; /* open sessions */
    uint64_t session_bytes; /* of their answers */
    uint64_t pair_count;    /* keys with a value */
    uint64_t pair_bytes;    /* of keys and values */

    struct inspect_file log;   /* data.mdb */
    struct inspect_file state; /* state/data.mdb */
    bool is_sorted;            /* the pairs are in sorted files, ... */
    uint64_t sorted_bytes;     /* ... whose records take so many */

    struct inspect_damage damage[INSPECT_DAMAGE_MAX]; /* the first ones */
    uint64_t damage_count;                            /* all of them */
};

/* --- look.c ----------------------------------------------------------------------------------- */

/* Fills the report of a directory. WIRE_OK: damage_count says how well it is. WIRE_IN_USE,
 * WIRE_IDENTITY (not a MadKV directory, or another format) and WIRE_FAILED: `problem` says why, and
 * nothing is filled. Changes no byte of the directory. */
enum wire_error inspect_look(struct inspect_report *report, char problem[INSPECT_TEXT_BYTES]);
void inspect_report_free(struct inspect_report *report);

/* Returns the name of the folder from which the report takes the state. */
static inline const char *inspect_state_folder(const struct inspect_report *report)
{
    return report->reads_aside ? "state.damaged" : "state";
}

/* --- tables.c --------------------------------------------------------------------------------- */

/* What to do about a state that is lost or damaged. */
extern const char inspect_state_advice[];

/* Adds a damage. */
void inspect_note(struct inspect_report *report, const struct inspect_damage *damage);
/* Likewise, of a file and not of a slot. */
void inspect_note_file(struct inspect_report *report, const char *file, const char *what, const char *advice);

/* An open environment. */
struct inspect_tables {
    MDB_env *env;              /* read only */
    MDB_txn *txn;              /* the one read transaction */
    const char *file;          /* its name, for damage */
    struct inspect_file *size; /* where its sizes go */
    struct wire_writer *value; /* what inspect_get found last: a copy */
};

/* What to do about damage to that file. */
const char *inspect_advice_on(const struct inspect_report *report, const struct inspect_tables *tables);

/* Calls visit, unless it is NULL, for each pair of a table, in order; false: there is no such table. A table that
 * cannot be walked through is noted as damage. */
typedef void inspect_visit(struct inspect_report *report, const struct inspect_tables *tables, struct span key,
                           struct span value);
bool inspect_walk(struct inspect_report *report, const struct inspect_tables *tables,
                  const char *table, inspect_visit *visit);
/* One value of a table, good until the next call; false: there is none, or it cannot be read, which is noted. */
bool inspect_get(struct inspect_report *report, const struct inspect_tables *tables,
                 const char *table, const char *key, struct span *value);

/* --- log.c, state.c, files.c ------------------------------------------------------------------- */

void inspect_log(struct inspect_report *report, const struct inspect_tables *tables);
void inspect_state(struct inspect_report *report, const struct inspect_tables *tables);
/* A pair that counts; its value may be damaged. */
void inspect_take_pair(struct inspect_report *report, struct span key, struct span value, bool is_sound);
/* stored: the list of sorted files. */
void inspect_files(struct inspect_report *report, struct span stored);
/* What only both together tell. */
void inspect_compare(struct inspect_report *report);

/* --- text.c, json.c --------------------------------------------------------------------------- */

void inspect_write_text(const struct inspect_report *report, FILE *out);
void inspect_write_json(const struct inspect_report *report, struct wire_writer *out);

#endif
