/* A process that is short of descriptors. */
#ifndef MADKV_TESTS_SUPPORT_FILES_H
#define MADKV_TESTS_SUPPORT_FILES_H

#include <check.h>
#include <sys/resource.h>
#include <unistd.h>

/* Lowers the limit of descriptors until so many are left. Returns what it was. */
static inline struct rlimit files_leave(int count)
{
    struct rlimit before;
    int lowest = dup(STDERR_FILENO);
    close(lowest);
    ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &before), 0);
    struct rlimit few = {.rlim_cur = (rlim_t)lowest + (rlim_t)count, .rlim_max = before.rlim_max};
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &few), 0);
    return before;
}

#endif
