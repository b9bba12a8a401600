/* The suites of this program. */
#ifndef MADKV_TESTS_UNIT_MANAGER_SUITES_H
#define MADKV_TESTS_UNIT_MANAGER_SUITES_H

#include <check.h>

Suite *chains_suite(void);
Suite *shape_suite(void);
Suite *electorates_suite(void);
Suite *oracle_suite(void);
Suite *seats_suite(void);

#endif
