#include "client/core/managers.h"

#include <assert.h>

static void set_address(struct client_manager *place, const char *address)
{
    size_t size = strlen(address);
    assert(size < WIRE_ADDRESS_TEXT_MAX);
    *place = (struct client_manager){.number = WIRE_NO_REPLICA, .heard = -1};
    memcpy(place->address, address, size + 1);
}

void client_managers_init(struct client_managers *self, const char *const *addresses, size_t count)
{
    assert(count >= 1 && count <= WIRE_REPLICA_COUNT_MAX);
    *self = (struct client_managers){
        .room = WIRE_REPLICA_COUNT_MAX, .count = (uint8_t)count, .given_count = (uint8_t)count};
    for (size_t i = 0; i < count; i++)
        set_address(&self->places[i], addresses[i]);
}

/* --- places ----------------------------------------------------------------------------------- */

/* With WIRE_NO_REPLICA: the first place that has no number. */
static wire_replica place_with_number(const struct client_managers *self, wire_replica number)
{
    for (wire_replica i = 0; i < self->count; i++) {
        if (self->places[i].number == number)
            return i;
    }
    return WIRE_NO_REPLICA;
}

static wire_replica place_with_address(const struct client_managers *self, const char *address)
{
    for (wire_replica i = 0; i < self->count; i++) {
        if (strcmp(self->places[i].address, address) == 0)
            return i;
    }
    return WIRE_NO_REPLICA;
}

static void set_number(struct client_managers *self, wire_replica place, wire_replica number)
{
    wire_replica before = place_with_number(self, number);
    if (before == place)
        return;
    if (before != WIRE_NO_REPLICA)
        self->places[before].number = WIRE_NO_REPLICA;
    self->places[place].number = number;
    self->changes++;
}

static bool is_partial(const struct client_managers *self)
{
    return self->given_count < self->total;
}

wire_replica client_managers_place(const struct client_managers *self, wire_replica number)
{
    assert(number != WIRE_NO_REPLICA);
    wire_replica place = place_with_number(self, number);
    bool may_guess = !is_partial(self) && number < self->given_count &&
                     self->places[number].number == WIRE_NO_REPLICA;
    return place == WIRE_NO_REPLICA && may_guess ? number : place;
}

/* Returns the place that a full list gives up for that manager: a learned one that is its own or
 * has no number, or else such a given one. There is one, since no two places share a number. */
static wire_replica place_to_reuse(const struct client_managers *self, wire_replica number)
{
    for (wire_replica i = self->given_count; i < self->count; i++) {
        if (self->places[i].number == number || self->places[i].number == WIRE_NO_REPLICA)
            return i;
    }
    wire_replica place = client_managers_place(self, number);
    return place != WIRE_NO_REPLICA ? place : place_with_number(self, WIRE_NO_REPLICA);
}

static wire_replica add_address(struct client_managers *self, const struct wire_seat *seat)
{
    wire_replica place =
        self->count < self->room ? self->count++ : place_to_reuse(self, seat->replica);
    set_address(&self->places[place], seat->api);
    return place;
}

/* --- learning --------------------------------------------------------------------------------- */

void client_managers_heard(struct client_managers *self, wire_replica place, wire_replica number,
                           wire_time now)
{
    if (place >= self->count || number >= WIRE_REPLICA_COUNT_MAX)
        return;
    self->places[place].heard = now;
    set_number(self, place, number);
}

void client_managers_disown(struct client_managers *self, wire_replica place)
{
    if (place >= self->count)
        return;
    self->places[place].number = WIRE_NO_REPLICA;
    self->places[place].heard = -1;
}

void client_managers_start_over(struct client_managers *self)
{
    for (wire_replica i = 0; i < self->count; i++)
        client_managers_disown(self, i);
    memset(self->moves, 0, sizeof self->moves);
    self->total = 0;
    self->version = 0;
}

static void learn_seat(struct client_managers *self, const struct wire_seat *seat,
                       wire_time silent_since)
{
    if (seat->number < self->moves[seat->replica])
        return;
    wire_replica own = place_with_number(self, seat->replica);
    wire_replica listed = place_with_address(self, seat->api);
    bool is_moved = seat->number > self->moves[seat->replica];
    bool is_silent = (own == WIRE_NO_REPLICA ? -1 : self->places[own].heard) < silent_since;
    bool is_missing = own == WIRE_NO_REPLICA && (is_partial(self) || listed != WIRE_NO_REPLICA);
    bool is_taken = listed != WIRE_NO_REPLICA && self->places[listed].number != WIRE_NO_REPLICA;
    self->moves[seat->replica] = seat->number;
    self->changes += is_moved;
    if (is_moved || (!is_taken && (is_silent || is_missing)))
        set_number(self, listed != WIRE_NO_REPLICA ? listed : add_address(self, seat),
                   seat->replica);
}

void client_managers_learn(struct client_managers *self, const struct wire_seats *seats,
                           wire_time silent_since)
{
    for (uint32_t i = 0; i < seats->count; i++) {
        const struct wire_seat *seat = &seats->seats[i];
        bool is_retired = self->version > 0 && seat->replica >= self->total;
        if (seat->group == WIRE_GROUP_MANAGERS && seat->api[0] != '\0' && !is_retired)
            learn_seat(self, seat, silent_since);
    }
}

/* Ignores a total that is older than the known one. */
static void set_total(struct client_managers *self, uint64_t total, uint64_t version)
{
    if (total == 0 || total > WIRE_REPLICA_COUNT_MAX || version < self->version)
        return;
    self->changes += total != self->total;
    self->total = (uint8_t)total;
    self->version = version;
}

void client_managers_follow(struct client_managers *self, const struct wire_shape *shape)
{
    self->version = shape->managers.version; /* a lower one is that of another cluster */
    set_total(self, wire_managers_plan(&shape->managers).seats, shape->managers.version);
    client_managers_learn(self, &shape->seats, -1);
}

void client_managers_count(struct client_managers *self, uint8_t total)
{
    while (self->count < total)
        set_address(&self->places[self->count++], "");
    for (wire_replica i = 0; i < total; i++)
        set_number(self, i, i);
    set_total(self, total, self->version);
}

void client_managers_read_status(struct client_managers *self, struct span figures,
                                 wire_time silent_since)
{
    struct wire_figure total, version;
    struct wire_seats seats = wire_topology_managers(figures);
    if (wire_figure_find(figures, "map.managers", &total) && !total.is_text)
        set_total(self, total.number,
                  wire_figure_find(figures, "map.managers_version", &version) ? version.number : 0);
    client_managers_learn(self, &seats, silent_since);
    wire_seats_free(&seats);
}

void client_managers_take_summary(struct client_managers *self, const struct wire_summary *summary,
                                  wire_time silent_since)
{
    set_total(self, summary->manager_count, summary->version);
    client_managers_learn(self, &summary->managers, silent_since);
}

void client_managers_restore(struct client_managers *self, const struct wire_topology *stored,
                             wire_time silent_since)
{
    set_total(self, stored->manager_count, stored->shape.managers.version);
    client_managers_learn(self, &stored->managers, silent_since);
    client_managers_follow(self, &stored->shape);
}

/* --- what is known ---------------------------------------------------------------------------- */

bool client_managers_are_known(const struct client_managers *self)
{
    for (wire_replica number = 0; number < self->total; number++) {
        if (place_with_number(self, number) == WIRE_NO_REPLICA)
            return false;
    }
    return self->total > 0;
}

struct wire_seats client_managers_seats(const struct client_managers *self)
{
    struct wire_seats seats = {0};
    for (wire_replica i = 0; i < self->count; i++) {
        struct wire_seat seat = {.group = WIRE_GROUP_MANAGERS, .replica = self->places[i].number};
        if (seat.replica == WIRE_NO_REPLICA || (self->version > 0 && seat.replica >= self->total))
            continue;
        seat.number = self->moves[seat.replica];
        memcpy(seat.api, self->places[i].address, sizeof seat.api);
        wire_seats_put(&seats, &seat);
    }
    return seats;
}

/* False: a manager is left without an address. */
static bool fill_gaps(const struct client_managers *self, const char **ordered)
{
    wire_replica spare = 0;
    for (wire_replica number = 0; number < self->total; number++) {
        while (ordered[number] == NULL && spare < self->given_count) {
            bool is_guessed = spare < self->total && client_managers_place(self, spare) == spare;
            if (self->places[spare].number == WIRE_NO_REPLICA && !is_guessed)
                ordered[number] = self->places[spare].address;
            spare++;
        }
        if (ordered[number] == NULL)
            return false;
    }
    return self->total > 0;
}

size_t client_managers_order(const struct client_managers *self,
                             const char *ordered[WIRE_REPLICA_COUNT_MAX])
{
    for (wire_replica number = 0; number < self->total; number++) {
        wire_replica place = client_managers_place(self, number);
        ordered[number] = place == WIRE_NO_REPLICA ? NULL : self->places[place].address;
    }
    if (fill_gaps(self, ordered))
        return self->total;
    for (wire_replica i = 0; i < self->given_count; i++)
        ordered[i] = self->places[i].address;
    return self->given_count;
}
