/* Random transactions over a few keys, and the check that they are strictly serializable.
 *
 * A transaction reads, writes and deletes some of the keys, and may have a guard. One that changes
 * anything puts its own number into its first key. By that number the truth
 * (sim_truth.h) sees each commit, answered or not. The commits give each key a list of versions.
 *
 *   - A committed transaction's guard held, and its answer has the versions before its commit.
 *   - A scan reads each key of its range, absent ones too. A commit under its guard finds them all
 *     unchanged.
 *   - A transaction that was refused never commits, and none commits twice.
 *   - No cycle leads through dependencies (Adya: write-write, write-read, read-write) and real time.
 *   - In the end each key has its last version: no transaction is half done. */
#ifndef MADKV_TESTS_SIM_SIM_SERIAL_H
#define MADKV_TESTS_SIM_SIM_SERIAL_H

#include "tests/sim/sim.h"
#include "wire/kv/check.h"

enum { SIM_SERIAL_KEYS = 6 };

/* Draws a transaction, and returns its number. *check is good until the next call. */
uint64_t sim_serial_begin(struct sim *sim, struct wire_check *check);
/* Its call has ended. */
void sim_serial_end(struct sim *sim, uint64_t number, const struct client_done *done);

/* For a run of a function (sim_function.h). It reads as one transaction, and writes as another one. */
struct span sim_serial_key(int key);
uint64_t sim_serial_begin_reader(struct sim *sim);
/* value: no bytes if the key was absent. */
void sim_serial_read(struct sim *sim, uint64_t reader, int key, struct span value);
/* Draws the effects of *check. They are good until the next call. */
uint64_t sim_serial_begin_writer(struct sim *sim, uint64_t reader, struct wire_check *check);
void sim_serial_settle(struct sim *sim, uint64_t number, enum client_outcome outcome);

/* The truth has that value for a key now; no bytes: none. Other keys than these are ignored. */
void sim_serial_see(struct sim *sim, struct span key, struct span value);
/* A transaction has committed that will write that value. */
void sim_serial_foresee(struct sim *sim, struct span key, struct span value);
/* is_settled: no transaction is under way. */
void sim_serial_check(const struct sim *sim, bool is_settled);
void sim_serial_free(struct sim *sim);

#endif
