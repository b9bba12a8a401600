/* Loads a new snapshot on trial. Redis has written snapshots that it could not load.
 *
 * The engine's program does that under the name of its checker. It then builds each value with the
 * code of a real start, but frees it at once, so the trial needs no second copy of the data. */
#include "client/redis/engine/child/child_inside.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/redis/engine/child/folder.h"
#include "client/redis/engine/child/keeper.h"

#define OUTPUT "trial" /* the file in the folder that gets the checker's output */
#define ERROR_LINE "--- RDB ERROR DETECTED ---\n"

bool child_begin_trial(struct child *self, char *file)
{
    char name[] = KEEPER_TRIAL_NAME, program[PATH_MAX];
    char *const arguments[] = {name, program, self->path, file, NULL};
    memcpy(program, self->config->program.path, sizeof program);
    unlinkat(self->run.folder, OUTPUT, 0);
    int output = folder_create(self->run.folder, OUTPUT);
    if (output < 0)
        return false;
    pid_t trial = program_start("/proc/self/exe", arguments, -1, output);
    close(output);
    self->run.trial = trial < 0 ? 0 : trial;
    return trial > 0;
}

/* Puts the checker's lines about the error into self->problem, as one. */
static void read_error(struct child *self)
{
    char text[4096] = "";
    int output = openat(self->run.folder, OUTPUT, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    ssize_t size = output < 0 ? 0 : read(output, text, sizeof text - 1);
    if (output >= 0)
        close(output);
    char *error = strstr(text, ERROR_LINE);
    error = error == NULL ? text : error + strlen(ERROR_LINE);
    char *end = strstr(error, "\n[info]");
    if (end != NULL)
        *end = '\0';
    for (char *at = error; *at != '\0'; at++)
        if (*at < ' ' || *at > '~')
            *at = ' ';
    child_fail(self, "%.400s", size > 0 ? error : "its checker said nothing");
}

enum child_trial child_look_at_trial(struct child *self)
{
    int status = 0;
    pid_t ended = waitpid(self->run.trial, &status, WNOHANG);
    if (ended == 0 || (ended < 0 && errno == EINTR))
        return CHILD_TRIAL_RUNS;
    self->run.trial = 0;
    if (ended > 0 && WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return CHILD_TRIAL_PASSED;
    read_error(self);
    return CHILD_TRIAL_FAILED;
}
