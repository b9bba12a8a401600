#include "tools/monitor/gather.h"

#include <assert.h>
#include <poll.h>
#include <stdlib.h>
#include <time.h>

#include "client/core/home.h"
#include "client/net/clock.h"
#include "tools/monitor/compare.h"
#include "tools/monitor/engines.h"
#include "tools/monitor/evidence.h"
#include "wire/cluster/seat.h"

enum { PAUSE_FIRST_MS = 20 }; /* between two rounds that wait for evidence; it grows */

struct gather {
    struct client_home home;                              /* the cluster that it shows */
    struct wire_address given[WIRE_REPLICA_COUNT_MAX];    /* the managers of the targets */
    size_t given_count;                                   /* how many */
    unsigned strangers;                                   /* bit per manager in whose place another cluster answered */
    struct wire_address managers[WIRE_REPLICA_COUNT_MAX]; /* by replica, once a manager has answered */
    size_t manager_count;                                 /* how many */
    char (*servers)[WIRE_ADDRESS_TEXT_MAX]; /* as the map says, else as given; owned */
    size_t server_count;                    /* how many */
    uint8_t server_rf;                      /* as the map says; 0: there is none */
    uint64_t cluster;                       /* likewise */
    uint64_t orders;                        /* likewise: changes of its shape so far */
    const char *map_problem;                /* why there is none; NULL: none wanted */
    wire_time map_deadline;                 /* ask again then; WIRE_NEVER: it is there */
    struct client_asker *asker;             /* of all; NULL: made anew each time */
};

static void set_servers(struct gather *self, size_t count)
{
    free(self->servers);
    self->servers = wire_calloc(count == 0 ? 1 : count, sizeof *self->servers);
    self->server_count = count;
    client_asker_free(&self->asker); /* it knows the old ones */
}

struct gather *gather_new(const struct gather_targets *targets)
{
    struct gather *self = wire_calloc(1, sizeof *self);
    assert(targets->manager_count <= WIRE_REPLICA_COUNT_MAX);
    assert(targets->server_count <= WIRE_SERVER_COUNT_MAX);
    client_home_init(&self->home, targets->cluster, targets->takes_any_cluster);
    self->manager_count = self->given_count = targets->manager_count;
    for (size_t i = 0; i < self->manager_count; i++)
        self->managers[i] = self->given[i] = targets->managers[i];
    set_servers(self, targets->server_count);
    for (size_t i = 0; i < self->server_count; i++)
        memcpy(self->servers[i], targets->servers[i].text, WIRE_ADDRESS_TEXT_MAX);
    self->map_deadline = self->manager_count == 0 ? WIRE_NEVER : 0;
    return self;
}

void gather_free(struct gather **gather)
{
    struct gather *self = *gather;
    *gather = NULL;
    if (self == NULL)
        return;
    client_asker_free(&self->asker);
    free(self->servers);
    free(self);
}

/* --- the cluster ------------------------------------------------------------------------------ */

/* 0: any cluster will do. */
static uint64_t home_of(const struct gather *self)
{
    return self->home.takes_any ? 0 : self->home.lineage.ids[0];
}

static void settle(struct gather *self, uint64_t cluster)
{
    if (cluster != 0 && self->home.lineage.ids[0] == 0)
        client_home_enter(&self->home, cluster);
}

static bool is_own(const struct gather *self, const struct client_status *answer)
{
    return answer->error == WIRE_OK && !picture_is_foreign(answer, home_of(self));
}

static bool is_own_manager(const struct gather *self, const struct client_status *answer)
{
    return is_own(self, answer) && answer->sender.group == WIRE_GROUP_MANAGERS;
}

/* Returns true if it has entered a restored cluster, of which these managers are. */
static bool follow_restore(struct gather *self, const struct client_status *answers, size_t count)
{
    const wire_time now = client_clock();
    self->home.epoch = client_date() - now;
    for (size_t i = 0; i < count; i++) {
        if (!picture_is_foreign(&answers[i], home_of(self)))
            continue;
        client_home_meet(&self->home, now, client_status_cluster(&answers[i]));
        if (!client_home_judge(&self->home, now, wire_origin_of_figures(wire_writer_span(&answers[i].figures))))
            continue;
        client_home_enter(&self->home, self->home.other);
        self->strangers = 0;
        self->map_deadline = 0;
        return true;
    }
    return false;
}

/* A chain's head says that it leads even if it has lost its members and the managers. */
static bool serves(const struct picture_replica *leader, uint64_t cluster)
{
    const struct picture_number managed = picture_figure(leader, "topology.managers_reachable");
    return leader->cluster == cluster && !(leader->in_chain && managed.known && managed.value == 0);
}

/* A name that has led to a stranger may be right by the next round. asked: when this round began. */
static void note_who_answered(struct gather *self, const struct picture *picture, wire_time asked)
{
    settle(self, picture->cluster);
    self->strangers = 0;
    for (size_t g = 0; g < picture->group_count; g++) {
        const struct picture_group *group = &picture->groups[g];
        if (group->has_leader && serves(&group->replicas[group->leader], picture->cluster))
            client_home_note_served(&self->home, asked);
        for (wire_replica r = 0; r < group->replica_count; r++) {
            const struct picture_replica *replica = &group->replicas[r];
            if (replica->state == PICTURE_STRANGER && self->asker != NULL)
                client_asker_hang_up(self->asker, replica->address);
            if (group->id == WIRE_GROUP_MANAGERS && replica->cluster != 0 && !client_home_admits(&self->home, replica->cluster))
                self->strangers |= 1u << r;
        }
    }
}

/* --- the map ------------------------------------------------------------------------------------
 */

static void take_map(struct gather *self, const struct wire_shape *shape)
{
    const struct wire_map *map = &shape->map;
    set_servers(self, map->server_count);
    for (size_t i = 0; i < map->server_count; i++)
        memcpy(self->servers[i], map->servers[i].address, WIRE_ADDRESS_TEXT_MAX);
    self->server_rf = map->server_rf;
    self->cluster = map->cluster;
    settle(self, map->cluster);
    self->orders = shape->orders;
    self->map_deadline = WIRE_NEVER;
    self->map_problem = NULL;
}

/* NULL: *shape is there. Else why not. */
static const char *ask_map(const struct gather *self, struct wire_shape *shape)
{
    const char *problem = NULL, *addresses[WIRE_REPLICA_COUNT_MAX];
    enum wire_map_verdict verdict = WIRE_MAP_OK;
    const bool has_no_choice = self->strangers + 1 == 1u << self->manager_count;
    size_t count = 0;
    for (size_t i = 0; i < self->manager_count; i++) {
        if (has_no_choice || (self->strangers >> i & 1) == 0)
            addresses[count++] = self->managers[i].text;
    }
    enum wire_error error = client_read_shape(addresses, count, false, GATHER_MAP_MS, &verdict, shape);
    if (error == WIRE_FAILED)
        problem = client_ask_refusal() != NULL ? "they refuse this key, or require one" : "they do not name the servers";
    else if (error != WIRE_OK)
        problem = "what they say of the servers makes no sense";
    else if (verdict == WIRE_MAP_NOT_FOUNDED)
        problem = "no cluster is founded yet";
    else if (!client_home_admits(&self->home, shape->map.cluster))
        problem = "another cluster answers";
    return problem;
}

static void learn_map(struct gather *self)
{
    struct wire_shape shape = {0};
    if (client_clock() < self->map_deadline)
        return;
    const char *problem = ask_map(self, &shape);
    if (problem == NULL)
        take_map(self, &shape);
    else
        self->map_deadline = client_clock() + GATHER_MAP_AGAIN_MS * WIRE_MS;
    self->map_problem = problem;
    wire_shape_free(&shape);
}

/* --- everybody ----------------------------------------------------------------------------------
 */

static struct client_asker *new_asker(const char *const *addresses, size_t count)
{
    struct client_asker *asker = client_asker_new(addresses, count);
    client_asker_want_proof(asker);
    return asker;
}

static void ask_status(struct gather *self, const char *const *addresses, size_t count,
                       struct client_status *answers)
{
    if (count <= GATHER_AT_ONCE) {
        if (self->asker == NULL)
            self->asker = new_asker(addresses, count);
        client_asker_round(self->asker, GATHER_STATUS_MS, answers);
        return;
    }
    for (size_t first = 0; first < count; first += GATHER_AT_ONCE) {
        size_t left = count - first;
        struct client_asker *asker = new_asker(addresses + first, left < GATHER_AT_ONCE ? left : GATHER_AT_ONCE);
        client_asker_round(asker, GATHER_STATUS_MS, answers + first);
        client_asker_free(&asker);
    }
}

/* The cluster may have another shape since the managers gave the map; and any cluster may have taken its place. */
static void doubt_map(struct gather *self, const struct picture *picture)
{
    for (wire_replica r = 0; self->cluster != 0 && r < picture->groups[0].replica_count; r++) {
        const struct picture_replica *manager = &picture->groups[0].replicas[r];
        uint64_t cluster = manager->cluster;
        uint64_t orders = picture_figure(manager, "map.orders").value;
        uint64_t seats = picture_figure(manager, "map.server_rf").value * picture_figure(manager, "map.partitions").value;
        bool is_other = orders > self->orders || (orders > 0 && orders == self->orders && seats != self->server_count);
        if (cluster != 0 && client_home_admits(&self->home, cluster) && (cluster != self->cluster || is_other))
            self->map_deadline = 0;
    }
}

/* Where the picture looks for that server; NULL: it does not know it. */
static char *address_of(struct gather *self, const struct wire_seat *seat)
{
    size_t place = (size_t)seat->group * self->server_rf + seat->replica;
    if (seat->group == WIRE_GROUP_MANAGERS)
        return NULL;
    return seat->replica < self->server_rf && place < self->server_count ? self->servers[place] : NULL;
}

/* Servers that were moved to other machines, as a manager says. True: one is elsewhere than it was looked for. */
static bool follow_moves(struct gather *self, struct span figures)
{
    struct wire_reader in = wire_reader_of(figures);
    struct wire_figure figure;
    struct wire_seat seat;
    bool moved = false;
    while (wire_figure_next(&in, &figure)) {
        char *address = wire_seat_of_figure(&figure, &seat) ? address_of(self, &seat) : NULL;
        if (address == NULL || strcmp(address, seat.api) == 0)
            continue;
        memcpy(address, seat.api, WIRE_ADDRESS_TEXT_MAX);
        moved = true;
    }
    return moved;
}

/* Servers name the managers that were moved. Returns true if one is elsewhere than it was looked for. */
static bool hear_servers(struct gather *self, const struct client_status *servers)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX], *problem;
    struct client_managers list;
    struct wire_figure reaches;
    bool moved = false;
    for (size_t i = 0; i < self->manager_count; i++)
        addresses[i] = self->managers[i].text;
    client_managers_init(&list, addresses, self->manager_count);
    for (size_t i = 0; i < self->server_count; i++) {
        const struct span figures = wire_writer_span(&servers[i].figures);
        if (is_own(self, &servers[i]) && wire_figure_find(figures, "topology.managers_reachable", &reaches) &&
            reaches.number != 0)
            client_managers_read_status(&list, figures, 0);
    }
    for (wire_replica i = 0; i < self->manager_count; i++) {
        wire_replica place = client_managers_place(&list, i);
        if (place != WIRE_NO_REPLICA && strcmp(list.places[place].address, self->managers[i].text) != 0)
            moved |= wire_address_parse(list.places[place].address, &self->managers[i], &problem) == WIRE_OK;
    }
    return moved;
}

static bool has_left_given(const struct gather *self)
{
    for (size_t i = 0; i < self->given_count; i++) {
        size_t place = 0;
        while (place < self->manager_count && strcmp(self->managers[place].text, self->given[i].text) != 0)
            place++;
        if (place == self->manager_count)
            return true;
    }
    return false;
}

/* Goes back to the given addresses, and returns true, if one of the managers answers there. */
static bool return_to_given(struct gather *self)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX];
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {{0}};
    if (!has_left_given(self))
        return false;
    for (size_t i = 0; i < self->given_count; i++)
        addresses[i] = self->given[i].text;
    client_status_many(addresses, self->given_count, GATHER_STATUS_MS, answers);
    bool returns = follow_restore(self, answers, self->given_count);
    for (size_t i = 0; i < self->given_count; i++) {
        returns |= is_own_manager(self, &answers[i]);
        wire_writer_free(&answers[i].figures);
    }
    if (returns) {
        memcpy(self->managers, self->given, sizeof self->managers);
        self->manager_count = self->given_count;
    }
    return returns;
}

static bool anybody_moved(struct gather *self, const struct client_status *answers)
{
    struct client_status own[WIRE_REPLICA_COUNT_MAX];
    bool moved = false, is_lost = self->manager_count > 0;
    for (size_t i = 0; i < self->manager_count; i++) {
        own[i] = (struct client_status){.error = WIRE_FAILED};
        if (!is_own_manager(self, &answers[i]))
            continue;
        own[i] = answers[i];
        is_lost = false;
        moved |= follow_moves(self, wire_writer_span(&answers[i].figures));
    }
    if (is_lost)
        moved = hear_servers(self, answers + self->manager_count) || return_to_given(self);
    else
        moved |= client_order_managers(self->managers, &self->manager_count, own);
    if (moved)
        client_asker_free(&self->asker);
    return moved;
}

/* Fills in the plan's addresses, and asks them. */
static void ask_all(struct gather *self, struct picture_plan *plan, struct client_status *answers)
{
    size_t count = self->manager_count + self->server_count;
    plan->manager_count = self->manager_count;
    for (size_t i = 0; i < count; i++)
        plan->addresses[i] = i < self->manager_count ? self->managers[i].text
                                                     : self->servers[i - self->manager_count];
    ask_status(self, plan->addresses, count, answers);
}

static struct picture *take_picture(struct gather *self)
{
    learn_map(self);
    const wire_time asked = client_clock();
    size_t count = WIRE_REPLICA_COUNT_MAX + self->server_count; /* more managers may turn up */
    struct client_status *answers = wire_calloc(count, sizeof *answers);
    struct picture_plan plan = {
        .addresses = wire_calloc(count, sizeof *plan.addresses),
        .server_count = self->server_count,
        .server_rf = self->server_rf,
        .cluster = self->cluster,
        .map_problem = self->map_problem,
        .time_s = (uint64_t)time(NULL),
    };
    ask_all(self, &plan, answers);
    follow_restore(self, answers, self->manager_count);
    if (anybody_moved(self, answers))
        ask_all(self, &plan, answers);
    plan.home = home_of(self);
    struct picture *picture = picture_new(&plan, answers);
    note_who_answered(self, picture, asked);
    doubt_map(self, picture);
    for (size_t i = 0; i < count; i++)
        wire_writer_free(&answers[i].figures);
    free(answers);
    free(plan.addresses);
    return picture;
}

/* The nodes do not answer at the same moment, and a small move may fit between two answers.
 * A thread that was late for one round mostly answers the next. */
struct picture *gather_picture(struct gather *self)
{
    const uint64_t home = home_of(self);
    struct picture *picture = take_picture(self);
    if ((home != 0 && home != home_of(self)) || compare_slots(picture) != 0 || picture_is_partial(picture)) {
        picture_free(&picture);
        picture = take_picture(self);
    }
    const wire_time until = client_clock() + GATHER_EVIDENCE_MS * WIRE_MS;
    for (int pause_ms = PAUSE_FIRST_MS; evidence_is_on_its_way(picture) && client_clock() < until;) {
        poll(NULL, 0, pause_ms);
        pause_ms += pause_ms / 2;
        picture_free(&picture);
        picture = take_picture(self);
    }
    engines_gather(picture);
    return picture;
}
