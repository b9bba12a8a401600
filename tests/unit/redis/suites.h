#ifndef MADKV_TESTS_REDIS_SUITES_H
#define MADKV_TESTS_REDIS_SUITES_H

#include <check.h>

TCase *collide_case(void);
TCase *gather_case(void);
TCase *glob_case(void);
TCase *news_case(void);
TCase *resp_case(void);
TCase *work_case(void);

#endif
