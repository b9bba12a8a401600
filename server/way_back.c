#include "server/way_back.h"

#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "actors/os/small_file.h"
#include "server/joiner/joiner.h"
#include "wire/cli/say.h"

static const char NAME[] = "inherited";

static struct client_way_back ask_managers(const struct node *node)
{
    struct client_node nodes[WIRE_REPLICA_COUNT_MAX];
    for (size_t i = 0; i < node->manager_count; i++)
        nodes[i] = (struct client_node){node->managers[i], node_identity(node)->cluster,
                                        WIRE_GROUP_MANAGERS, WIRE_NO_REPLICA, 0};
    return client_ask_way_back(nodes, node->manager_count, JOIN_STATUS_MS);
}

/* release: NULL removes the file. One that comes back after a crash only keeps the way open. */
static void store(const struct node *node, const char *release)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", node->backer_path, NAME);
    if (release == NULL) {
        unlink(path);
        return;
    }
    const int error =
        small_file_write(node->backer_path, NAME, span_of(release, strlen(release) + 1));
    if (error != 0)
        wire_say_die(WIRE_EXIT_STORAGE, "'%s' cannot be written: %s", path, strerror(error));
}

void way_back_prepare(const struct node *node)
{
    if (node->backer_path != NULL && node->compatible_with == NULL &&
        node_identity(node)->cluster == 0)
        store(node, "");
}

void way_back_inherit(struct node *node, bool is_new)
{
    struct wire_writer stored = {0};
    const char *release = NULL;
    if (node->backer_path == NULL || node->compatible_with != NULL)
        return;
    const enum wire_error error = small_file_read(node->backer_path, NAME, &stored);
    const bool is_stored = error == WIRE_OK && stored.size > 1 && stored.data[stored.size - 1] == 0;
    if (error != WIRE_NOT_FOUND || is_new) {
        struct client_way_back said = ask_managers(node);
        if (said.answered == 0 && !is_stored)
            wire_say("waiting for a manager to say whether the way back is open");
        while (said.answered == 0 && !is_stored) {
            poll(NULL, 0, JOIN_PAUSE_MS);
            said = ask_managers(node);
        }
        release = said.release;
        if (release == NULL && is_stored && 2 * said.alike <= node->manager_count)
            release = (const char *)stored.data;
        store(node, release);
    }
    if (release != NULL) {
        node_take_release(node, release);
        wire_say("inherits --compatible_with %s from the managers", release);
    }
    wire_writer_free(&stored);
}
