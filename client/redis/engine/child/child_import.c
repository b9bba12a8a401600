/* The engine of an import. It loads files of any form that Redis knows, and saves their data as one
 * snapshot. So the store gets only bytes that this Redis has written and checked. */
#include "client/redis/engine/child/child_inside.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define SAVED "dump.rdb" /* the file in the folder that SAVE writes */

int child_begin_import(struct child *self)
{
    self->run.is_import = true;
    unlinkat(self->run.folder, FOLDER_FILES "/" FOLDER_FIRST_LOG, 0);
    return openat(self->run.folder, FOLDER_FILES, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Makes room for the snapshot. The engine keeps a file open, so a removal would not free it. */
static void empty_loaded_files(const struct child *self)
{
    char path[PATH_MAX + sizeof FOLDER_FILES];
    snprintf(path, sizeof path, "%s/" FOLDER_FILES, self->path);
    DIR *files = opendir(path);
    if (files == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(files)) != NULL;) {
        int file = openat(dirfd(files), entry->d_name, O_WRONLY | O_TRUNC | O_NOFOLLOW | O_CLOEXEC);
        if (file >= 0)
            close(file);
    }
    closedir(files);
}

/* SAVE needs no fork, but blocks the engine, which the control connection would take for a hang. */
static bool save(const struct child *self)
{
    static const char expected[] = "+OK\r\n+OK\r\n+OK\r\n";
    char commands[sizeof self->run.password + 32], answers[sizeof expected] = "";
    const int size = snprintf(commands, sizeof commands,
                              "AUTH " CHILD_USER " %s\r\nSAVE\r\nQUIT\r\n", self->run.password);
    int link = child_connect(self);
    if (link < 0)
        return false;
    const bool is_saved =
        fcntl(link, F_SETFL, 0) == 0 && send(link, commands, (size_t)size, MSG_NOSIGNAL) == size &&
        recv(link, answers, sizeof answers - 1, MSG_WAITALL) > 0 && strcmp(answers, expected) == 0;
    close(link);
    return is_saved;
}

static const char *try_snapshot(struct child *self)
{
    char file[] = SAVED, words[ROLE_LINE_BYTES];
    enum child_trial trial = CHILD_TRIAL_RUNS;
    siginfo_t ended;
    if (!child_begin_trial(self, file))
        return child_fail(self, "cannot start Redis' checker: %s", strerror(errno));
    while (trial == CHILD_TRIAL_RUNS) {
        waitid(P_PID, (id_t)self->run.trial, &ended, WEXITED | WNOWAIT);
        trial = child_look_at_trial(self);
    }
    if (trial == CHILD_TRIAL_PASSED)
        return NULL;
    memcpy(words, self->problem, sizeof words);
    return child_fail(self, "Redis cannot load its own snapshot of the data: %.400s", words);
}

const char *child_save(struct child *self, uint64_t *size)
{
    struct child_run *run = &self->run;
    struct stat status;
    empty_loaded_files(self);
    if (save(self))
        run->snapshot = openat(run->folder, SAVED, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
    if (run->snapshot < 0 || fstat(run->snapshot, &status) != 0)
        return child_fail(self, "Redis cannot write a snapshot in %s; " CHILD_ROOM_REMEDY,
                          self->config->parent);
    *size = (uint64_t)status.st_size;
    const char *problem = try_snapshot(self);
    shutdown(run->lifeline, SHUT_WR);
    return problem;
}
