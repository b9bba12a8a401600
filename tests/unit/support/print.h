/* Prints a message, for traces and for the complaints of tests. */
#ifndef MADKV_TESTS_PRINT_H
#define MADKV_TESTS_PRINT_H

#include "wire/log/message.h"

/* One line for people, at most `size` bytes with its NUL. Returns `out`. */
char *wire_message_print(const struct wire_message *message, char *out, size_t size);

#endif
