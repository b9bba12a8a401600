#include "tools/admin/home.h"

#include <inttypes.h>

#include "tools/admin/retry.h"
#include "tools/admin/survey.h"

enum { AGAIN_MS = 100, DETOUR_MS = 2000 };

static struct {
    uint64_t cluster;                /* see admin_home_cluster */
    struct client_managers managers; /* the given ones, and those that the cluster has named */
} home;

/* What one round of STATUS has shown. */
struct sight {
    struct admin_home_managers own; /* the cluster's managers that answered */
    bool has_leader;                /* one of them leads */
    uint64_t other;                 /* another cluster that answered; 0: none did */
    const char *refusal;            /* why a node turned the key down; NULL: none did */
};

void admin_home_begin(const struct admin *admin)
{
    const struct client_service *managers = &admin->managers;
    home.cluster = managers->core.cluster;
    if (managers->count > 0)
        client_managers_init(&home.managers, managers->texts, managers->count);
}

uint64_t admin_home_cluster(void)
{
    return home.cluster;
}

bool admin_home_takes(const struct wire_shape *shape)
{
    if (home.cluster != 0 && home.cluster != shape->map.cluster)
        return false;
    home.cluster = shape->map.cluster;
    client_managers_follow(&home.managers, shape);
    return true;
}

const char *admin_home_explain(uint64_t other)
{
    return admin_problem("this command is for cluster %016" PRIx64
                         ", but the managers' addresses lead to cluster %016" PRIx64,
                         home.cluster, other);
}

struct gather_targets admin_home_targets(const struct admin *admin)
{
    return (struct gather_targets){.managers = admin->managers.addresses,
                                   .manager_count = admin->managers.count,
                                   .cluster = home.cluster};
}

static bool is_own(const struct client_status *answer)
{
    return client_status_cluster(answer) == home.cluster &&
           answer->sender.group == WIRE_GROUP_MANAGERS;
}

static struct sight look(void)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX];
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {{0}};
    struct sight sight = {0};
    const uint8_t count = home.managers.count;
    const wire_time now = client_clock();
    for (wire_replica i = 0; i < count; i++)
        addresses[i] = home.managers.places[i].address;
    client_status_many(addresses, count, STATUS_MS, answers);
    for (wire_replica i = 0; i < count; i++) {
        if (answers[i].refusal != NULL)
            sight.refusal = answers[i].refusal;
        if (picture_is_foreign(&answers[i], home.cluster)) {
            sight.other = client_status_cluster(&answers[i]);
            client_managers_disown(&home.managers, i);
        }
        if (!is_own(&answers[i]))
            continue;
        client_managers_heard(&home.managers, i, answers[i].sender.replica, now);
        sight.own.addresses[sight.own.count++] = addresses[i];
        sight.has_leader |= status_leads(&answers[i]);
    }
    for (wire_replica i = 0; i < count; i++) {
        if (is_own(&answers[i]) && !sight.has_leader)
            client_managers_read_status(&home.managers, wire_writer_span(&answers[i].figures), now);
        wire_writer_free(&answers[i].figures);
    }
    return sight;
}

/* Returns true if the leader is among the silent managers, but answers through another one. */
static bool forwards_to_leader(const struct sight *sight)
{
    enum wire_map_verdict verdict;
    struct wire_shape shape;
    if (sight->other != 0 || sight->own.count == 0 || sight->own.count == home.managers.count ||
        client_read_shape(sight->own.addresses, sight->own.count, false, DETOUR_MS, &verdict,
                          &shape) != WIRE_OK)
        return false;
    bool is_home = shape.map.cluster == home.cluster;
    wire_shape_free(&shape);
    return is_home;
}

const char *admin_home_find_managers(const struct admin *admin, struct admin_home_managers *found)
{
    *found = (struct admin_home_managers){.count = admin->managers.count};
    memcpy(found->addresses, admin->managers.texts, sizeof found->addresses);
    if (home.cluster == 0)
        return NULL;
    const wire_time begun = client_clock();
    struct retry retry = {.pause_ms = AGAIN_MS, .deadline = begun + ADMIN_MANAGERS_MS * WIRE_MS};
    struct sight sight;
    do {
        sight = look();
        *found = sight.own;
        if (sight.has_leader || forwards_to_leader(&sight))
            return NULL;
        if (sight.other != 0 && sight.own.count == 0 &&
            client_clock() >= begun + CLIENT_ASTRAY_AFTER)
            return admin_home_explain(sight.other);
    } while (retry_wait(&retry));
    return sight.refusal != NULL ? admin_problem("a manager %s", sight.refusal)
                                 : "the managers did not answer; repeat the command";
}
