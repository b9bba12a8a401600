#include "manager/starter/start.h"

#include <errno.h>
#include <unistd.h>

#include "actors/storage/directory/marks_file.h"
#include "actors/os/random.h"
#include "actors/runtime/actor.h"
#include "manager/starter/starter.h"
#include "wire/cli/say.h"
#include "wire/net/dial.h"

enum { REFUSAL_MS = 5 }; /* a host nearby says so soon that nothing listens */

static struct starter starter; /* of this process */

static bool is_refused(const char *address)
{
    int file = wire_dial_connect(address, REFUSAL_MS);
    if (file >= 0)
        close(file);
    return file < 0 && errno == ECONNREFUSED;
}

/* Leaves out the addresses at which nothing listens, or each start would wait for them. */
static void ask(void)
{
    struct client_status answers[START_ASKED_MAX] = {0};
    const char *addresses[START_ASKED_MAX];
    uint32_t indexes[START_ASKED_MAX], count = 0;
    for (uint32_t i = 0; i < starter.address_count; i++) {
        wire_writer_free(&starter.answers[i].figures);
        starter.answers[i] = (struct client_status){.error = WIRE_FAILED};
        if (starter.addresses[i] == NULL || is_refused(starter.addresses[i]))
            continue;
        addresses[count] = starter.addresses[i];
        indexes[count++] = i;
    }
    if (count > 0)
        client_status_many(addresses, count, starter.timeout_ms, answers);
    for (uint32_t i = 0; i < count; i++)
        starter.answers[indexes[i]] = answers[i];
}

/* Takes one step of the starter, and returns the task that it has carried out. */
static enum start_task step(struct node *node)
{
    enum start_task task = starter_step(&starter);
    for (size_t i = 0; i < starter.lines.count; i++)
        actor_say(&starter.lines.effects[i]);
    smr_out_clear(&starter.lines);
    switch (task) {
    case START_ASK:
        ask();
        break;
    case START_PUT_IDENTITY:
        node_put_identity(node, &starter.identity);
        break;
    case START_PUT_STATE:
        node_put_state(node, &starter.state);
        break;
    case START_REFUSE:
        wire_say_die(starter.status, "%.*s", (int)starter.refusal->size,
                     (const char *)starter.refusal->data);
    case START_OPEN:
    case START_SERVE:
        break;
    }
    return task;
}

static void check(struct node *node, const struct wire_identity *found)
{
    node_check_ports(node);
    starter.identity = *found;
    starter.is_in_doubt =
        node->backer_path != NULL && marks_file_read(node->backer_path).doubt != WIRE_DOUBT_NONE;
    while (step(node) != START_OPEN)
        continue;
}

void start_prepare(struct node *node, const struct founding *flags, const struct wire_shape *shape)
{
    const char *path = node->backer_path == NULL ? "none" : node->backer_path;
    struct start_flags given = {.replica = node->replica,
                                .replica_count = node->replica_count,
                                .backer_path = path,
                                .awaits_bootstrap = node->awaits_bootstrap,
                                .founding = flags,
                                .shape = shape};
    for (wire_replica i = 0; i < node->replica_count; i++)
        given.peers[i] = node->peers[i].text;
    starter_init(&starter, &given, random_u64());
    node->check = check;
}

void start_finish(struct node *node, bool is_rebuilt)
{
    starter.is_rebuilt = is_rebuilt;
    do {
        starter.identity = *node_identity(node);
        starter.state = node_state(node);
    } while (step(node) != START_SERVE);
    node->has_predecessor = starter.has_predecessor;
    node->awaits_bootstrap = starter.awaits_bootstrap;
    starter_free(&starter);
}

bool start_finds_servers(void)
{
    if (!starter.awaits_bootstrap)
        return false;
    ask();
    bool has_found = starter_has_found_servers(&starter);
    starter_free(&starter);
    return has_found;
}
