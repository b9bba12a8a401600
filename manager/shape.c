#include "manager/shape.h"

#include <stdlib.h>

#include "manager/lifecycle.h"
#include "manager/seats.h"

void shape_found(struct shape *self, const struct wire_map *map, bool has_tags)
{
    struct wire_map copy = {0};
    wire_map_copy(&copy, map);
    wire_shape_of_map(&self->all, &copy);
    self->all.founded_tags = self->all.has_tags = has_tags;
}

void shape_free(struct shape *self)
{
    wire_shape_free(&self->all);
    *self = (struct shape){0};
}

static uint32_t larger(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* --- seats in use ----------------------------------------------------------------------------- */

/* A partition that is not in use stays as it is. */
static struct wire_plan plan_of(const struct shape *self, uint32_t partition, bool is_in_use)
{
    const struct wire_shape *all = &self->all;
    const struct seating *seating = &self->seatings[partition];
    struct wire_plan plan = {.electorate = seating->electorate};
    if (plan.electorate.voters == 0)
        plan.electorate.voters = all->founded_replicas;
    plan.wish = is_in_use ? all->wished_replicas : plan.electorate.voters;
    plan.seats = (uint8_t)larger(larger(plan.wish, seating->retiring),
                                 wire_electorate_seats(&plan.electorate));
    plan.founders =
        partition < all->founded_partitions ? all->founded_replicas : WIRE_REPLICA_COUNT_MAX;
    return plan;
}

struct wire_plan shape_plan(const struct shape *self, uint32_t partition)
{
    return plan_of(self, partition, partition < shape_partitions(self));
}

uint8_t shape_replicas(const struct shape *self)
{
    uint32_t seats = 0;
    for (uint32_t i = 0, count = shape_partitions(self); i < count; i++)
        seats = larger(seats, plan_of(self, i, true).seats);
    return (uint8_t)seats;
}

/* Partitions that stay in use if the operator wishes so many. */
static uint32_t count_needed(const struct shape *self, uint32_t wish)
{
    const struct wire_shape *all = &self->all;
    uint32_t count = larger(wish, wire_table_reach(&all->table));
    for (uint32_t i = 0; i < all->claim_count; i++)
        count = larger(count, all->claims[i].target + 1);
    return count;
}

/* A partition that the wish gives up before it has got any slots does not hold the order up. */
static bool replicas_are_changing(const struct shape *self, uint32_t wish)
{
    uint32_t count = shape_partitions(self);
    if (self->all.has_lifecycles && count_needed(self, wish) < count)
        count = count_needed(self, wish);
    for (uint32_t i = 0; i < count; i++) {
        struct wire_plan plan = shape_plan(self, i);
        if (plan.electorate.before != 0 || plan.seats != plan.electorate.voters ||
            plan.seats != plan.wish)
            return true;
    }
    return false;
}

uint32_t shape_partitions(const struct shape *self)
{
    return self->all.map.cluster == 0 ? 0 : count_needed(self, self->all.wished_partitions);
}

bool shape_is_founded_seat(const struct shape *self, uint32_t group, wire_replica replica)
{
    return group == WIRE_GROUP_MANAGERS ||
           (group < self->all.founded_partitions && replica < self->all.founded_replicas);
}

/* --- invariants ------------------------------------------------------------------------------- */

/* Returns true if the moves have ascending ids that were given out, no partition takes part in two,
 * and each source still owns its slots in the table. */
static bool moves_are_sound(const struct shape *self)
{
    const struct wire_shape *all = &self->all;
    uint64_t last_id = 0;
    for (uint32_t i = 0; i < all->claim_count; i++) {
        const struct wire_migration *move = &all->claims[i];
        struct wire_slots owned;
        wire_table_slots(&all->table, move->source, &owned);
        if (move->id <= last_id || move->source == move->target ||
            wire_shape_claim(all, move->source) != move ||
            wire_shape_claim(all, move->target) != move || !wire_slots_cover(&owned, &move->slots))
            return false;
        last_id = move->id;
    }
    return last_id <= self->last_claim;
}

void shape_check(const struct shape *self)
{
    const struct wire_shape *all = &self->all;
    uint32_t known = wire_map_partition_count(&all->map);
    if (all->map.cluster == 0) {
        assert(all->claim_count == 0 && !all->has_lifecycles);
        return;
    }
    /* Each partition that is wished, owns slots or is to own some has seats. */
    assert(shape_partitions(self) <= known && wire_table_reach(&all->goal) <= known);
    assert(all->wished_partitions > 0 && all->wished_replicas <= all->map.server_rf);
    assert(moves_are_sound(self));
    assert(!all->has_lifecycles || lifecycle_is_sound(self));
}

/* --- maps ------------------------------------------------------------------------------------- */

static struct wire_map_server *server_in(const struct wire_map *map, uint32_t partition,
                                         wire_replica replica)
{
    assert(wire_map_has(map, partition, replica));
    return &map->servers[partition * map->server_rf + replica];
}

/* Copies the seats that both maps have. */
static void copy_seats(struct wire_map *to, const struct wire_map *from)
{
    for (uint32_t i = 0; i < from->server_count; i++) {
        uint32_t partition = i / from->server_rf;
        wire_replica replica = (wire_replica)(i % from->server_rf);
        if (wire_map_has(to, partition, replica))
            *server_in(to, partition, replica) = from->servers[i];
    }
}

/* A map of that size, with the seats that `from` has of it. */
static struct wire_map resized(const struct wire_map *from, uint32_t replicas, uint32_t partitions)
{
    struct wire_map map = {.cluster = from->cluster,
                           .protocol = from->protocol,
                           .server_rf = (uint8_t)replicas,
                           .server_count = replicas * partitions};
    if (map.server_count > 0)
        map.servers = wire_calloc(map.server_count, sizeof *map.servers);
    copy_seats(&map, from);
    return map;
}

/* Takes the seats of a map, which may be larger or smaller, into that of all seats. */
static void take_seats(struct shape *self, const struct wire_map *from)
{
    struct wire_map *all = &self->all.map;
    struct wire_map next =
        resized(all, larger(all->server_rf, from->server_rf),
                larger(wire_map_partition_count(all), wire_map_partition_count(from)));
    copy_seats(&next, from);
    wire_map_free(all);
    *all = next;
}

struct wire_map shape_founded_map(const struct shape *self)
{
    return resized(&self->all.map, self->all.founded_replicas, self->all.founded_partitions);
}

struct wire_map shape_present_map(const struct shape *self)
{
    return resized(&self->all.map, shape_replicas(self), shape_partitions(self));
}

static struct wire_seats copy_of_seats(const struct wire_seats *from)
{
    struct wire_seats seats = {.count = from->count};
    if (from->count > 0) {
        seats.seats = wire_calloc(from->count, sizeof *seats.seats);
        memcpy(seats.seats, from->seats, from->count * sizeof *seats.seats);
    }
    return seats;
}

/* Founded seats that were never moved have no entry of their own. */
static void add_idle_seats(const struct wire_map *all, struct wire_shape *shown)
{
    for (uint32_t i = 0; i < all->server_count; i++) {
        struct wire_seat seat = {.group = i / all->server_rf,
                                 .replica = (wire_replica)(i % all->server_rf)};
        if (all->servers[i].address[0] == '\0' ||
            wire_shape_address(shown, seat.group, seat.replica) != NULL)
            continue;
        memcpy(seat.api, all->servers[i].address, sizeof seat.api);
        wire_seats_put(&shown->seats, &seat);
    }
}

/* All but the seats that are idle. */
static void copy_present(const struct shape *self, struct wire_shape *to)
{
    const struct wire_shape *all = &self->all;
    *to = *all;
    to->map = shape_present_map(self);
    to->seats = copy_of_seats(&all->seats);
    to->claims = NULL;
    if (all->claim_count > 0) {
        to->claims = wire_calloc(all->claim_count, sizeof *to->claims);
        memcpy(to->claims, all->claims, all->claim_count * sizeof *to->claims);
    }
}

void shape_show(const struct shape *self, struct wire_shape *shown)
{
    copy_present(self, shown);
    add_idle_seats(&self->all.map, shown);
    lifecycle_show(self, shown);
}

static void copy_shape(const struct shape *self, struct shape *to)
{
    *to = *self;
    copy_present(self, &to->all);
    wire_map_copy(&to->all.map, &self->all.map);
}

/* Returns true if clients can decode the answer to SHAPE, and managers their checkpoint. */
static bool is_readable(const struct shape *self)
{
    struct wire_writer bytes = {0};
    struct wire_shape shown, read = {0};
    struct wire_shape_answer answer = {.verdict = WIRE_SHAPE_OK};
    shape_show(self, &shown);
    wire_shape_answer_encode(&answer, &shown, &bytes);
    bool is_sound = bytes.size <= WIRE_RESULT_BYTES_MAX &&
                    wire_shape_answer_decode(wire_writer_span(&bytes), &answer, &read) == WIRE_OK;
    wire_shape_free(&shown);
    wire_shape_free(&read);

    struct shape restored = {0};
    struct wire_map founded = shape_founded_map(self);
    wire_writer_clear(&bytes);
    shape_encode(self, &bytes);
    struct wire_reader in = wire_reader_of(wire_writer_span(&bytes));
    shape_found(&restored, &founded, false);
    is_sound = is_sound && shape_decode(&restored, &in);
    shape_free(&restored);
    wire_map_free(&founded);
    wire_writer_free(&bytes);
    return is_sound;
}

/* A retiring partition has left the map, but its servers must still run. Returns true if one of
 * them has an address of that seat. Older managers do not ask this, and all must apply their log
 * alike. */
static bool is_at_retiring_server(const struct shape *self, const struct wire_seat *seat)
{
    const struct wire_shape *all = &self->all;
    for (uint32_t i = 0; i < all->map.server_count && all->has_lifecycles; i++) {
        uint32_t partition = i / all->map.server_rf;
        wire_replica replica = (wire_replica)(i % all->map.server_rf);
        if (all->lifecycles[partition].stage != WIRE_STAGE_RETIRING || partition == seat->group ||
            replica >= plan_of(self, partition, false).seats)
            continue;
        const struct wire_seat *known = wire_seats_find(&all->seats, partition, replica);
        if (seats_is_address_of(all->map.servers[i].address, seat) ||
            (known != NULL && seats_is_address_of(known->p2p, seat)))
            return true;
    }
    return false;
}

enum wire_seat_verdict shape_move_seat(struct shape *self, const struct wire_seat *to)
{
    if (is_at_retiring_server(self, to))
        return WIRE_SEAT_TAKEN;
    struct wire_map map = shape_present_map(self);
    enum wire_seat_verdict verdict = seats_move(&self->all.seats, &map, to);
    copy_seats(&self->all.map, &map);
    if (verdict == WIRE_SEAT_OK && !shape_is_founded_seat(self, to->group, to->replica))
        self->all.orders++; /* no figure names that seat, so this tells monitors of the move */
    wire_map_free(&map);
    return verdict;
}

/* --- orders ----------------------------------------------------------------------------------- */

/* A RESHAPE that is being tried out on copies. */
struct draft {
    uint8_t replicas;        /* the wish */
    uint32_t partitions;     /* likewise */
    struct wire_map map;     /* the seats that are in use afterwards */
    struct wire_seats seats; /* those that were moved or added */
    bool moves_seats;        /* it gives a seat an address that it did not have */
};

static struct wire_shape_answer blame(enum wire_shape_verdict verdict, const struct wire_seat *seat)
{
    return (struct wire_shape_answer){verdict, seat->group, seat->replica};
}

static bool is_in_use(const struct shape *self, const struct wire_seat *seat)
{
    return seat->replica < shape_replicas(self) && seat->group < shape_partitions(self);
}

/* A seat in use stays where it is. It may get an address for peers if the managers know none, or
 * while it has no peers. */
static enum wire_shape_verdict place_seat(const struct shape *self, struct draft *draft,
                                          const struct wire_seat *seat)
{
    if (seat->group >= draft->partitions || seat->replica >= draft->replicas)
        return WIRE_SHAPE_SURPLUS;
    if (seat->api[0] == '\0' || (seat->p2p[0] == '\0' && draft->map.server_rf > 1))
        return WIRE_SHAPE_MISSING;
    const struct wire_seat *known = wire_seats_find(&draft->seats, seat->group, seat->replica);
    const char *p2p = known == NULL ? "" : known->p2p;
    assert(draft->map.servers != NULL);
    bool has_api =
        strcmp(server_in(&draft->map, seat->group, seat->replica)->address, seat->api) == 0;
    if (has_api && strcmp(p2p, seat->p2p) == 0)
        return WIRE_SHAPE_OK;
    if (is_in_use(self, seat) && (!has_api || (p2p[0] != '\0' && shape_replicas(self) > 1)))
        return WIRE_SHAPE_ELSEWHERE;
    seats_put(&draft->seats, &draft->map, seat);
    draft->moves_seats = true;
    return WIRE_SHAPE_OK;
}

/* The peers of a founded seat have its address in their flags. */
static bool lacks_p2p(const struct shape *self, const struct draft *draft,
                      const struct wire_seat *seat)
{
    bool is_in_flags =
        self->all.founded_replicas > 1 && shape_is_founded_seat(self, seat->group, seat->replica);
    return self->all.has_lifecycles && seat->group >= shape_partitions(self) &&
           draft->replicas > 1 && seat->p2p[0] == '\0' && !is_in_flags;
}

/* Each seat that the order names, or that comes into use, needs addresses of its own. */
static struct wire_shape_answer check_seats(const struct shape *self, const struct draft *draft,
                                            const struct wire_seats *named)
{
    const struct wire_map *map = &draft->map;
    for (uint32_t i = 0; i < map->server_count; i++) {
        struct wire_seat seat = {.group = i / map->server_rf,
                                 .replica = (wire_replica)(i % map->server_rf)};
        const struct wire_seat *known = wire_seats_find(&draft->seats, seat.group, seat.replica);
        if (is_in_use(self, &seat) && wire_seats_find(named, seat.group, seat.replica) == NULL)
            continue;
        memcpy(seat.api, map->servers[i].address, sizeof seat.api);
        if (known != NULL)
            memcpy(seat.p2p, known->p2p, sizeof seat.p2p);
        if (seat.api[0] == '\0' || lacks_p2p(self, draft, &seat))
            return blame(WIRE_SHAPE_MISSING, &seat);
        if (strcmp(seat.api, seat.p2p) == 0 || seats_are_taken(&draft->seats, map, &seat) ||
            is_at_retiring_server(self, &seat))
            return blame(WIRE_SHAPE_TAKEN, &seat);
    }
    return (struct wire_shape_answer){.verdict = WIRE_SHAPE_OK};
}

static struct wire_shape_answer try_order(const struct shape *self, struct draft *draft,
                                          const struct wire_shape_call *call)
{
    draft->map = resized(&self->all.map, larger(shape_replicas(self), draft->replicas),
                         larger(shape_partitions(self), draft->partitions));
    draft->seats = copy_of_seats(&self->all.seats);
    for (uint32_t i = 0; i < call->seats.count; i++) {
        enum wire_shape_verdict verdict = place_seat(self, draft, &call->seats.seats[i]);
        if (verdict != WIRE_SHAPE_OK)
            return blame(verdict, &call->seats.seats[i]);
    }
    return check_seats(self, draft, &call->seats);
}

/* Puts all disks of an emptied partition out of date. */
static void found_anew(struct shape *self, uint32_t partition)
{
    const struct wire_map *map = &self->all.map;
    uint32_t newest = 0;
    for (wire_replica i = 0; i < map->server_rf; i++)
        newest = larger(newest, server_in(map, partition, i)->birth.generation);
    if (newest != 0)
        self->all.bygone[partition] = newest + 1;
}

/* In each seat the first disk is the one after `bygone`, also in a seat that is added later. Only
 * that disk may vote without asking its peers. */
static void skip_bygone(struct shape *self)
{
    const struct wire_map *map = &self->all.map;
    for (uint32_t i = 0; i < map->server_count; i++) {
        uint32_t bygone = self->all.bygone[i / map->server_rf];
        if (map->servers[i].birth.generation < bygone)
            map->servers[i].birth = (struct wire_birth){.generation = bygone};
    }
}

static bool has_disks(const struct shape *self, uint32_t partition)
{
    const struct wire_map *map = &self->all.map;
    for (wire_replica i = 0; i < map->server_rf; i++) {
        if (server_in(map, partition, i)->birth.generation > self->all.bygone[partition])
            return true;
    }
    return false;
}

static void take_order(struct shape *self, struct draft *draft, const struct wire_shape_call *call)
{
    struct wire_shape *all = &self->all;
    const struct wire_seats old = all->seats;
    uint32_t in_use = shape_partitions(self);
    take_seats(self, &draft->map);
    all->seats = draft->seats;
    draft->seats = old;
    for (uint32_t i = in_use; i < draft->partitions; i++) {
        if (all->has_lifecycles)
            lifecycle_start(self, i);
        if (all->has_lifecycles || (call->is_fresh && wire_seats_find(&call->seats, i, 0) != NULL))
            found_anew(self, i);
    }
    skip_bygone(self);
    for (uint32_t i = in_use; i < draft->partitions; i++) {
        if (!has_disks(self, i))
            self->seatings[i] = (struct seating){.electorate = {.voters = draft->replicas}};
    }
    if (draft->partitions != all->wished_partitions)
        wire_table_fair(&all->goal, &all->table, draft->partitions);
    if (call->partitions != 0)
        all->rate_mb = call->rate_mb;
    all->wished_replicas = draft->replicas;
    all->wished_partitions = draft->partitions;
    all->orders++;
    lifecycle_advance(self);
}

/* Takes the order on a copy, which replaces the shape only if it is readable. Older managers take
 * any order, and all must apply their log alike. */
static enum wire_shape_verdict take_if_readable(struct shape *self, struct draft *draft,
                                                const struct wire_shape_call *call)
{
    struct shape next;
    copy_shape(self, &next);
    take_order(&next, draft, call);
    if (self->all.has_lifecycles && !is_readable(&next)) {
        shape_free(&next);
        return WIRE_SHAPE_ILLEGAL;
    }
    shape_free(self);
    *self = next;
    return WIRE_SHAPE_OK;
}

static enum wire_shape_verdict judge_numbers(const struct shape *self, const struct draft *draft)
{
    bool of_replicas = draft->replicas != self->all.wished_replicas;
    bool of_partitions = draft->partitions != self->all.wished_partitions;
    if (draft->replicas % 2 == 0 || draft->replicas > WIRE_REPLICA_COUNT_MAX ||
        draft->partitions > WIRE_PARTITION_COUNT_MAX || (of_replicas && of_partitions))
        return WIRE_SHAPE_ILLEGAL;
    if ((of_replicas && wire_shape_is_moving(&self->all)) ||
        (of_partitions && replicas_are_changing(self, draft->partitions)))
        return WIRE_SHAPE_UNDER_WAY;
    return WIRE_SHAPE_OK;
}

static bool changes_anything(const struct shape *self, const struct draft *draft,
                             const struct wire_shape_call *call)
{
    const struct wire_shape *all = &self->all;
    return draft->replicas != all->wished_replicas || draft->partitions != all->wished_partitions ||
           draft->moves_seats || (call->partitions != 0 && call->rate_mb != all->rate_mb);
}

struct wire_shape_answer shape_order(struct shape *self, const struct wire_shape_call *call)
{
    const struct wire_shape *all = &self->all;
    struct draft draft = {
        .replicas = call->replicas != 0 ? call->replicas : all->wished_replicas,
        .partitions = call->partitions != 0 ? call->partitions : all->wished_partitions,
    };
    struct wire_shape_answer answer = {.verdict = judge_numbers(self, &draft)};
    if (answer.verdict == WIRE_SHAPE_OK)
        answer = lifecycle_judge_growth(self, draft.partitions);
    if (answer.verdict == WIRE_SHAPE_OK)
        answer = try_order(self, &draft, call);
    if (answer.verdict == WIRE_SHAPE_OK && changes_anything(self, &draft, call)) {
        if (call->orders == all->orders)
            answer.verdict = take_if_readable(self, &draft, call);
        else
            answer.verdict = WIRE_SHAPE_STALE; /* a copy that comes late must undo nothing */
    }
    wire_map_free(&draft.map);
    wire_seats_free(&draft.seats);
    return answer;
}

enum wire_shape_verdict shape_take_tags(struct shape *self)
{
    if (self->all.has_tags)
        return WIRE_SHAPE_OK;
    if (shape_partitions(self) > 1)
        return WIRE_SHAPE_SEVERAL;
    self->all.has_tags = true;
    self->all.orders++;
    return WIRE_SHAPE_OK;
}

/* --- checkpoints ------------------------------------------------------------------------------ */

/*     seats that were moved or added
 *     the present shape, the id of the last move, replicas, partitions, (generation, nonce) ...,
 *         (electorate, retiring) ..., and with life cycles the reports that are awaited
 *
 * The first line is missing until a seat is moved, and the second until the shape is another one
 * than released programs can found. They take no image with a feature that they do not know. */
void shape_encode(const struct shape *self, struct wire_writer *out)
{
    const struct wire_map *map = &self->all.map;
    struct wire_shape present;
    bool is_plain = self->all.orders == 0 && !self->all.founded_tags && !self->all.has_lifecycles;
    if (self->all.seats.count > 0 || !is_plain)
        wire_seats_encode(&self->all.seats, out);
    if (is_plain)
        return;
    copy_present(self, &present);
    wire_seats_free(&present.seats);
    wire_shape_encode(&present, out);
    wire_shape_free(&present);
    wire_write_uint(out, self->last_claim);
    wire_write_uint(out, map->server_rf);
    wire_write_uint(out, wire_map_partition_count(map));
    for (uint32_t i = 0; i < map->server_count; i++) {
        wire_write_uint(out, map->servers[i].birth.generation);
        wire_write_uint(out, map->servers[i].birth.nonce);
    }
    for (uint32_t i = 0; i < wire_map_partition_count(map); i++) {
        wire_electorate_write(out, &self->seatings[i].electorate);
        wire_write_uint(out, self->seatings[i].retiring);
    }
    lifecycle_encode(self, out);
}

/* The map of all seats, from the founded one and the seats that were added. */
static struct wire_map read_all_seats(const struct wire_shape *founded, struct wire_reader *in)
{
    uint32_t replicas = (uint32_t)wire_read_uint(in, WIRE_REPLICA_COUNT_MAX);
    uint32_t partitions = (uint32_t)wire_read_uint(in, WIRE_PARTITION_COUNT_MAX);
    struct wire_map map = resized(&founded->map, replicas, partitions);
    for (uint32_t i = 0; i < map.server_count; i++) {
        map.servers[i].birth.generation = (uint32_t)wire_read_uint(in, UINT32_MAX);
        map.servers[i].birth.nonce = wire_read_uint(in, UINT64_MAX);
    }
    for (uint32_t i = 0; i < founded->seats.count; i++) {
        const struct wire_seat *seat = &founded->seats.seats[i];
        if (wire_map_has(&map, seat->group, seat->replica))
            memcpy(server_in(&map, seat->group, seat->replica)->address, seat->api,
                   sizeof seat->api);
    }
    return map;
}

bool shape_decode(struct shape *self, struct wire_reader *in)
{
    struct wire_shape read;
    if (wire_read_more(in))
        wire_seats_read(in, &self->all.seats);
    if (!wire_read_more(in) || !wire_shape_read(in, &read))
        return wire_read_end(in) == WIRE_OK;
    self->last_claim = wire_read_uint(in, UINT64_MAX);
    struct wire_map map = read_all_seats(&self->all, in);
    for (uint32_t i = 0; i < wire_map_partition_count(&map); i++) {
        self->seatings[i].electorate = wire_electorate_read(in);
        self->seatings[i].retiring = (uint8_t)wire_read_uint(in, map.server_rf);
        in->bad |= wire_electorate_seats(&self->seatings[i].electorate) > map.server_rf;
    }
    bool fits = self->all.map.cluster != 0 && map.server_rf >= read.map.server_rf &&
                wire_map_partition_count(&map) >= wire_map_partition_count(&read.map);
    wire_map_free(&read.map);
    wire_seats_free(&read.seats);
    wire_map_free(&self->all.map);
    read.map = map;
    read.seats = self->all.seats;
    self->all = read;
    if (read.has_lifecycles)
        lifecycle_decode(self, in);
    return fits && moves_are_sound(self) && wire_read_end(in) == WIRE_OK;
}
