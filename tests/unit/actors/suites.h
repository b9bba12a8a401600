/* The test suites of actors/, run by main.c. */
#ifndef MADKV_TESTS_ACTORS_SUITES_H
#define MADKV_TESTS_ACTORS_SUITES_H

#include <check.h>

Suite *histogram_suite(void);
Suite *store_suite(void);
Suite *store_cut_suite(void);
Suite *store_journal_suite(void);
Suite *store_damage_suite(void);
Suite *convert_suite(void);
Suite *base_suite(void);
Suite *base_damage_suite(void);
Suite *page_suite(void);
Suite *renew_suite(void);
Suite *frames_suite(void);
Suite *socket_suite(void);
Suite *door_suite(void);
Suite *door_twin_suite(void);
Suite *door_hostile_suite(void);
Suite *notify_suite(void);
Suite *places_suite(void);
Suite *gauge_suite(void);
Suite *line_suite(void);
Suite *actor_suite(void);
Suite *speaker_suite(void);
Suite *runtime_suite(void);
Suite *replica_suite(void);

#endif
