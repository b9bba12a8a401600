/* The suites of server/'s unit tests, one per file here. */
#ifndef MADKV_TESTS_SERVER_SUITES_H
#define MADKV_TESTS_SERVER_SUITES_H

#include <check.h>

Suite *kv_tree_suite(void);
Suite *kv_room_suite(void);
Suite *kv_store_suite(void);
Suite *kv_machine_suite(void);
Suite *kv_check_suite(void);
Suite *kv_checkpoint_suite(void);
Suite *kv_deals_suite(void);
Suite *kv_expiry_suite(void);
Suite *kv_fill_suite(void);
Suite *kv_watch_suite(void);
Suite *kv_frees_suite(void);
Suite *kv_move_suite(void);
Suite *mover_suite(void);
Suite *kv_threads_suite(void);
Suite *conductor_suite(void);
Suite *courier_suite(void);

#endif
