/* What the tests of the base begin with: a directory of their own, and short words for what a base does. */
#ifndef MADKV_TESTS_ACTORS_BASE_STAND_H
#define MADKV_TESTS_ACTORS_BASE_STAND_H

#include <check.h>

#include "actors/storage/base.h"
#include "smr/machine.h"

extern char base_directory[64]; /* a fresh one per test, removed afterwards */
extern char base_problem[STORE_PROBLEM_BYTES];

/* The fixture. */
void base_setup(void);
void base_teardown(void);

struct base *base_open_good(void);
void base_put_text(const struct smr_base *base, const char *key, const char *value);
/* Visits pairs; context: a wire_writer that "key=value " is appended to. */
bool base_add_pair(void *context, struct span key, struct span value);
/* NULL: there is none. */
void base_assert_value(const struct smr_base *base, const char *key, const char *expected);
void base_assert_image(const struct smr_base *base, const char *expected);
void base_assert_scan(const struct smr_base *base, const char *from, bool after,
                      const char *expected);
/* As base_put_text, and adds the pair to *totals. */
void base_put_counted(const struct smr_base *base, const char *key, const char *value, struct smr_totals *totals);
/* A commit with an image that can be decoded. */
void base_commit_whole(const struct smr_base *base);
/* Compares the base with what its pairs should be, as the streamer does now and then (smr/snapshot/scrub.h). Returns if they
 * are those. */
void base_compare(const struct smr_base *base, const struct smr_totals *totals);
/* Bytes of files that are mapped and present in this process; proc(5). */
size_t base_mapped_bytes(void);

#endif
