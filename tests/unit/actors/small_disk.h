/* A small file system of its own for a test, in a child process. */
#ifndef MADKV_TESTS_ACTORS_SMALL_DISK_H
#define MADKV_TESTS_ACTORS_SMALL_DISK_H

#include <stddef.h>

/* Runs test(context) in a child, which mounts one, and requires that it passes. If the child may not mount, the test is
 * skipped. */
void small_disk_run(void (*test)(void *context), void *context);

/* Mounts one of that many bytes over the directory; only this process sees it. It ends if it may not. */
void small_disk_mount(const char *directory, size_t bytes);

#endif
