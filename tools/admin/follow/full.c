#include "tools/admin/follow/full.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/net/key.h"
#include "tools/admin/cluster/seats.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

/* The managers may have moved since the follower's start. The result ends with a NUL. */
static bool list_managers(const struct admin *admin, struct wire_writer *list)
{
    struct cluster cluster;
    if (!cluster_learn(admin, &cluster))
        return false;
    for (wire_replica i = 0; i < cluster.manager_count; i++) {
        if (cluster.managers[i][0] != '\0')
            wire_write_format(list, "%s%s", list->size == 0 ? "" : ",", cluster.managers[i]);
    }
    if (list->size == 0)
        wire_write_text(list, admin->manager_addrs);
    wire_write_raw(list, span_of("", 1));
    cluster_free(&cluster);
    return true;
}

pid_t full_start(const struct admin *admin, const char *path, uint64_t rate_mb)
{
    struct wire_writer managers = {0};
    char cluster[24], rate[24], directory[PATH_MAX];
    const pid_t parent = getpid();
    if (!list_managers(admin, &managers))
        return 0;
    (void)snprintf(cluster, sizeof cluster, "%016" PRIx64, client_cluster_id(admin->cluster));
    (void)snprintf(rate, sizeof rate, "%" PRIu64, rate_mb);
    (void)snprintf(directory, sizeof directory, "%s%s", path[0] == '-' ? "./" : "", path);
    client_key_export();
    const pid_t process = fork();
    if (process == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent)
            execl("/proc/self/exe", "madkv-admin", "backup", "--manager_addrs", managers.data,
                  "--cluster", cluster, "--rate_mb", rate, "--replayable", directory,
                  admin->json ? "--json" : NULL, (char *)NULL);
        _exit(WIRE_EXIT_FAILED);
    }
    if (process < 0)
        wire_say("a full backup cannot be started: %s", strerror(errno));
    wire_writer_free(&managers);
    return process < 0 ? 0 : process;
}

bool full_has_ended(pid_t *process)
{
    if (*process == 0 || waitpid(*process, NULL, WNOHANG) == 0)
        return false;
    *process = 0;
    return true;
}

void full_stop(pid_t *process)
{
    if (*process != 0 && kill(*process, SIGKILL) == 0)
        waitpid(*process, NULL, 0);
    *process = 0;
}
