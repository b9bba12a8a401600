/* The suites of this program, one a file. */
#ifndef MADKV_TESTS_ADMIN_SUITES_H
#define MADKV_TESTS_ADMIN_SUITES_H

#include <check.h>

Suite *archive_suite(void);
Suite *shelf_suite(void);
Suite *weather_suite(void);

#endif
