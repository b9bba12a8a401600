/* Named places where a process dies on purpose, for tests of real processes:
 *
 *     MADKV_CRASH_AT=commit.after:3    SIGKILL when that place is reached for the third time
 *
 * --help_testing of the programs lists the names.
 *
 * They are in every build and off unless the variable is set: what is tested is the very program
 * that is shipped, and a place that is off costs one comparison. A process that is to die says so
 * when it starts. Nothing is flushed, closed or handed over; the page cache stays, so what a power
 * loss would take away is the shim's matter (tests/shim).
 *
 * Thread: any, after crash_arm. */
#ifndef MADKV_ACTORS_CRASH_H
#define MADKV_ACTORS_CRASH_H

#define CRASH_POINTS(X)                                                                            \
    X(START_BEFORE, "start.before",                                                                \
      "the directory is about to count this start of the process")                                 \
    X(START_AFTER, "start.after", "the start is counted")                                          \
    X(IDENTITY_BEFORE, "identity.before",                                                          \
      "the identity record, with the birth, is about to become durable")                           \
    X(IDENTITY_AFTER, "identity.after", "the identity record is durable")                          \
    X(COMMIT_BEFORE, "commit.before", "records of the log are about to become durable")            \
    X(COMMIT_AFTER, "commit.after", "the records are durable; their answers have not left yet")    \
    X(SEND_BEFORE, "send.before", "a message is about to leave for another replica or a client")   \
    X(SEND_AFTER, "send.after", "the message was handed to the transport")                         \
    X(APPLY_BEFORE, "apply.before", "a chosen batch is about to be applied")                       \
    X(APPLY_AFTER, "apply.after", "the batch is applied; its answers have not left yet")           \
    X(CHECKPOINT_PART, "checkpoint.part", "a part of a large state's checkpoint is on the disk")   \
    X(CHECKPOINT_BEFORE, "checkpoint.before", "a checkpoint is about to become durable")           \
    X(CHECKPOINT_AFTER, "checkpoint.after", "the checkpoint is durable; no other thread knows yet") \
    X(MERGE_STEP, "merge.step", "a merge has moved some keys of runs or the expiry index")         \
    X(SORTED_STEP, "sorted.step", "a conversion to sorted files has copied or compared some pairs") \
    X(SORTED_BEFORE, "sorted.before", "those files are about to become the state")                 \
    X(SORTED_AFTER, "sorted.after", "they are the state; LMDB's pairs are not removed yet")        \
    X(STAGE_BEFORE, "stage.before", "a part of a snapshot is about to become durable")             \
    X(STAGE_AFTER, "stage.after", "the part is durable")                                           \
    X(INSTALL_BEFORE, "install.before", "a whole snapshot is about to become the state")           \
    X(INSTALL_AFTER, "install.after", "the snapshot is the state; the old state is not removed yet") \
    X(TABLES_BEFORE, "tables.before",                                                              \
      "the journal is about to be copied into the log's tables, and slots to be cut there")        \
    X(TABLES_AFTER, "tables.after", "the tables are up to date")                                   \
    X(CONVERT_BEFORE, "convert.before", "a directory of an older format is about to be converted") \
    X(CONVERT_COPIED, "convert.copied", "the new data.mdb is complete, and not in its place yet")  \
    X(CONVERT_AFTER, "convert.after", "the new data.mdb is in its place")                         \
    X(RENEW_COPIED, "renew.copied", "a data.mdb was written anew, and is not in its place yet")    \
    X(RENEW_PLACED, "renew.placed", "it is in its place, and no other process knows yet")      \
    X(COMPACT_STEP, "compact.step", "a compaction has copied a part of a data.mdb")                \
    X(COMPACT_COPIED, "compact.copied", "the compacted copy is complete, and not in its place yet") \
    X(COMPACT_PLACED, "compact.placed", "the copy has replaced the old file, and is not open yet")

enum crash_point {
#define X(NAME, name, text) CRASH_##NAME,
    CRASH_POINTS(X)
#undef X
        CRASH_POINT_COUNT
};

/* The names, for --help_testing. */
#define CRASH_HELP_LINE(NAME, name, text) "\n  " name ": " text
#define CRASH_HELP                                                                                 \
    "MADKV_CRASH_AT=PLACE[:N] in the environment ends the process by SIGKILL when it reaches\n"    \
    "PLACE for the Nth time" CRASH_POINTS(CRASH_HELP_LINE)

/* Reads MADKV_CRASH_AT. Once, in main, before there are threads; a value that names no place ends
 * the process with one line and WIRE_EXIT_USAGE. */
void crash_arm(void);

/* This place is reached. */
void crash_at(enum crash_point point);

#endif
