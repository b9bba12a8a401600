/* Removes a test's directory. Only a header, so that programs without the support library have it. */
#ifndef MADKV_TESTS_SUPPORT_REMOVE_H
#define MADKV_TESTS_SUPPORT_REMOVE_H

#include <ftw.h>
#include <stdio.h>

static inline int remove_one(const char *name, const struct stat *stat, int type, struct FTW *walk)
{
    (void)stat, (void)type, (void)walk;
    return remove(name);
}

static inline void remove_all(const char *directory)
{
    nftw(directory, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

#endif
