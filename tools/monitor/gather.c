#include "tools/monitor/gather.h"

#include <assert.h>
#include <poll.h>
#include <stdlib.h>
#include <time.h>

#include "client/net/clock.h"
#include "tools/monitor/compare.h"
#include "tools/monitor/engines.h"
#include "tools/monitor/evidence.h"
#include "wire/cluster/seat.h"

enum { PAUSE_FIRST_MS = 20 }; /* between two rounds that wait for evidence; it grows */

struct gather {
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
    self->manager_count = targets->manager_count;
    for (size_t i = 0; i < self->manager_count; i++)
        self->managers[i] = targets->managers[i];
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
    self->orders = shape->orders;
    self->map_deadline = WIRE_NEVER;
    self->map_problem = NULL;
}

/* NULL: *shape is there. Else why not. */
static const char *ask_map(const struct gather *self, struct wire_shape *shape)
{
    const char *problem = NULL, *addresses[WIRE_REPLICA_COUNT_MAX];
    enum wire_map_verdict verdict = WIRE_MAP_OK;
    for (size_t i = 0; i < self->manager_count; i++)
        addresses[i] = self->managers[i].text;
    enum wire_error error =
        client_read_shape(addresses, self->manager_count, false, GATHER_MAP_MS, &verdict, shape);
    if (error == WIRE_FAILED)
        problem = client_ask_refusal() != NULL ? "they refuse this key, or require one" : "they do not name the servers";
    else if (error != WIRE_OK)
        problem = "what they say of the servers makes no sense";
    else if (verdict == WIRE_MAP_NOT_FOUNDED)
        problem = "no cluster is founded yet";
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

/* The managers may have founded another cluster since they gave the map, or this one has another shape. */
static void doubt_map(struct gather *self, const struct picture *picture)
{
    for (wire_replica r = 0; self->cluster != 0 && r < picture->groups[0].replica_count; r++) {
        const struct picture_replica *manager = &picture->groups[0].replicas[r];
        uint64_t cluster = picture_figure(manager, "map.cluster").value;
        uint64_t orders = picture_figure(manager, "map.orders").value;
        uint64_t seats = picture_figure(manager, "map.server_rf").value * picture_figure(manager, "map.partitions").value;
        bool is_other = orders > self->orders || (orders > 0 && orders == self->orders && seats != self->server_count);
        if (cluster != 0 && (cluster != self->cluster || is_other))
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

static bool anybody_moved(struct gather *self, const struct client_status *answers)
{
    bool moved = false;
    for (size_t i = 0; i < self->manager_count; i++) {
        if (answers[i].error == WIRE_OK && answers[i].sender.group == WIRE_GROUP_MANAGERS)
            moved |= follow_moves(self, wire_writer_span(&answers[i].figures));
    }
    moved |= client_order_managers(self->managers, &self->manager_count, answers);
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
    if (anybody_moved(self, answers))
        ask_all(self, &plan, answers);
    struct picture *picture = picture_new(&plan, answers);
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
    struct picture *picture = take_picture(self);
    if (compare_slots(picture) != 0 || picture_is_partial(picture)) {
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
