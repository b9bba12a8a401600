/* Takes one of the steps by which a replica sets files aside or removes them, so that a test can
 * cut the power amid it (tests/cluster/power_tests.py). A real replica takes them only after
 * damage, and only in a group.
 *
 *     madkv-storage-step STEP DIRECTORY
 */
#include <stdio.h>
#include <string.h>

#include "actors/storage/directory/aside.h"
#include "actors/storage/directory/marks_file.h"
#include "actors/storage/directory/retired.h"

static int order_retirement(const char *directory)
{
    return retired_order(directory, WIRE_OUTDATED);
}

static int set_mark(const char *directory)
{
    return marks_file_write(directory, &(struct wire_marks){.is_copy = true});
}

static int clear_marks(const char *directory)
{
    return marks_file_write(directory, &(struct wire_marks){0});
}

static const struct {
    const char *name;
    int (*take)(const char *directory); /* returns 0 or an errno */
} steps[] = {
    {"put_aside", aside_put},     {"remove_aside", aside_remove}, {"wipe", aside_wipe},
    {"drop_log", aside_drop_log}, {"order", order_retirement},    {"retire", retired_finish},
    {"set_mark", set_mark},       {"clear_marks", clear_marks},
};

int main(int count, char **words)
{
    for (size_t i = 0; count == 3 && i < sizeof steps / sizeof steps[0]; i++) {
        if (strcmp(words[1], steps[i].name) == 0)
            return steps[i].take(words[2]);
    }
    (void)fputs("usage: madkv-storage-step STEP DIRECTORY\n", stderr);
    return 2;
}
