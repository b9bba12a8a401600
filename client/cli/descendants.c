#include "client/cli/descendants.h"

#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "wire/base/buf.h"

struct processes {
    int *ids;     /* process ids, parents before their children */
    size_t count; /* number of ids */
};

static void add(struct processes *self, int id)
{
    self->ids = wire_realloc(self->ids, (self->count + 1) * sizeof *self->ids);
    self->ids[self->count++] = id;
}

/* Each thread lists the children that it has started. */
static void add_children(struct processes *self, int parent)
{
    char pattern[64];
    glob_t lists = {0};
    snprintf(pattern, sizeof pattern, "/proc/%d/task/*/children", parent);
    glob(pattern, GLOB_NOSORT, NULL, &lists);
    for (size_t i = 0; i < lists.gl_pathc; i++) {
        int child;
        FILE *list = fopen(lists.gl_pathv[i], "re");
        if (list == NULL)
            continue;
        while (fscanf(list, "%d", &child) == 1)
            add(self, child);
        fclose(list);
    }
    globfree(&lists);
}

static bool has_heard(int process, int number)
{
    char line[256];
    unsigned long long ignored = 0;
    snprintf(line, sizeof line, "/proc/%d/status", process);
    FILE *status = number != 0 && getpgid(process) == getpgrp() ? fopen(line, "re") : NULL;
    if (status == NULL)
        return false;
    while (fgets(line, sizeof line, status) != NULL && sscanf(line, "SigIgn: %llx", &ignored) != 1)
        continue;
    fclose(status);
    return (ignored >> (number - 1) & 1) == 0;
}

/* Lists them all before it signals any: a process that dies hands its children over. */
static bool signal_below(int number, int heard, bool is_deep)
{
    struct processes found = {0};
    bool has_signalled = false;
    add_children(&found, getpid());
    for (size_t i = 0; is_deep && i < found.count; i++)
        add_children(&found, found.ids[i]);
    for (size_t i = 0; i < found.count; i++)
        has_signalled |= !has_heard(found.ids[i], heard) && kill(found.ids[i], number) == 0;
    free(found.ids);
    return has_signalled;
}

void descendants_signal(int number, int heard)
{
    signal_below(number, heard, true);
}

void descendants_kill(void)
{
    descendants_signal(SIGKILL, 0);
    while (signal_below(SIGKILL, 0, false))
        wait(NULL);
}
