#include "wire/cli/memory.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ROOT "/sys/fs/cgroup"

/* A file that is absent, or says "max", sets no limit. */
static void lower_to_file(uint64_t *limit, const char *root, const char *group, const char *name)
{
    char path[2 * PATH_MAX];
    uint64_t found;
    snprintf(path, sizeof path, "%s%s/%s", root, group, name);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return;
    if (fscanf(file, "%" SCNu64, &found) == 1 && found < *limit)
        *limit = found;
    fclose(file);
}

/* A container may see its own group as the root. Changes `group`. */
static void lower_to_group(uint64_t *limit, const char *root, char *group, const char *name)
{
    for (char *end = group + strcspn(group, "\n"); end != NULL; end = strrchr(group, '/')) {
        *end = '\0';
        lower_to_file(limit, root, group, name);
    }
}

/* The lines are "0::GROUP" for version 2 of cgroups, and "NUMBER:memory:GROUP" for version 1. */
uint64_t memory_of_cgroup(void)
{
    uint64_t limit = UINT64_MAX;
    char line[PATH_MAX];
    FILE *groups = fopen("/proc/self/cgroup", "re");
    if (groups == NULL)
        return limit;
    while (fgets(line, sizeof line, groups) != NULL) {
        char *old = strstr(line, ":memory:");
        if (strncmp(line, "0::", strlen("0::")) == 0)
            lower_to_group(&limit, ROOT, line + strlen("0::"), "memory.max");
        else if (old != NULL)
            lower_to_group(&limit, ROOT "/memory", old + strlen(":memory:"),
                           "memory.limit_in_bytes");
    }
    fclose(groups);
    return limit;
}

uint64_t memory_of_host(void)
{
    return (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
}

uint64_t memory_limit(void)
{
    const uint64_t cgroup = memory_of_cgroup(), host = memory_of_host();
    return cgroup < host ? cgroup : host;
}
