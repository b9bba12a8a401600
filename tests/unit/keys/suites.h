#ifndef MADKV_TESTS_KEYS_SUITES_H
#define MADKV_TESTS_KEYS_SUITES_H

#include <check.h>

TCase *handshake_case(void);
TCase *rights_case(void);
TCase *denied_case(void);
TCase *ports_case(void);
TCase *claims_case(void);

#endif
