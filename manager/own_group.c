#include "manager/own_group.h"

#include "manager/seats.h"

void own_group_forget_idle(struct shape *shape)
{
    const uint8_t in_use = wire_managers_plan(&shape->all.managers).seats;
    for (wire_replica i = in_use; i < WIRE_REPLICA_COUNT_MAX; i++) {
        struct wire_seat *seat = wire_seats_find(&shape->all.seats, WIRE_GROUP_MANAGERS, i);
        if (seat != NULL && seat->api[0] != '\0')
            *seat =
                (struct wire_seat){.group = seat->group, .replica = i, .number = seat->number + 1};
    }
}

static void take_record(struct shape *shape, const struct wire_managers *next)
{
    shape->all.managers = *next;
    shape->all.managers.version++;
    own_group_forget_idle(shape);
}

/* --- the operator's order --------------------------------------------------------------------- */

/* A manager in use stays where it is. The only one may be named: no peer can tell its addresses. */
static enum wire_shape_verdict place_seat(struct wire_seats *seats, struct wire_map *map,
                                          uint8_t in_use, const struct wire_seat *seat)
{
    const struct wire_seat *known = wire_seats_find(seats, seat->group, seat->replica);
    if (seat->api[0] == '\0' || seat->p2p[0] == '\0')
        return WIRE_SHAPE_MISSING;
    if (known != NULL && strcmp(known->api, seat->api) == 0 && strcmp(known->p2p, seat->p2p) == 0)
        return WIRE_SHAPE_OK;
    if (seat->replica < in_use && in_use > 1)
        return WIRE_SHAPE_ELSEWHERE;
    if (strcmp(seat->api, seat->p2p) == 0 || seats_are_taken(seats, map, seat))
        return WIRE_SHAPE_TAKEN;
    seats_put(seats, map, seat);
    return WIRE_SHAPE_OK;
}

/* Adds the order's seats to `seats`, a copy of the shape's. */
static struct wire_shape_answer place_seats(const struct shape *shape, uint8_t in_use,
                                            const struct wire_shape_call *call,
                                            struct wire_seats *seats)
{
    struct wire_shape_answer answer = {.verdict = WIRE_SHAPE_OK};
    struct wire_map map = shape_present_map(shape);
    for (uint32_t i = 0; i < call->seats.count && answer.verdict == WIRE_SHAPE_OK; i++) {
        const struct wire_seat *seat = &call->seats.seats[i];
        bool is_wished = seat->group == WIRE_GROUP_MANAGERS && seat->replica < call->replicas;
        answer = (struct wire_shape_answer){is_wished ? place_seat(seats, &map, in_use, seat)
                                                      : WIRE_SHAPE_SURPLUS,
                                            seat->group, seat->replica};
    }
    wire_map_free(&map);
    for (wire_replica i = in_use; i < call->replicas && answer.verdict == WIRE_SHAPE_OK; i++) {
        if (wire_seats_find(&call->seats, WIRE_GROUP_MANAGERS, i) == NULL)
            answer = (struct wire_shape_answer){WIRE_SHAPE_MISSING, WIRE_GROUP_MANAGERS, i};
    }
    return answer;
}

struct wire_shape_answer own_group_order(struct shape *shape, uint8_t founders,
                                         const struct wire_shape_call *call)
{
    struct wire_managers next = shape->all.managers;
    struct wire_seats seats = {0};
    if (next.version == 0)
        next = (struct wire_managers){
            .founders = founders, .wish = founders, .electorate.voters = founders};
    if (call->replicas % 2 == 0 || call->replicas > WIRE_REPLICA_COUNT_MAX || next.founders == 0)
        return (struct wire_shape_answer){.verdict = WIRE_SHAPE_ILLEGAL};
    for (uint32_t i = 0; i < shape->all.seats.count; i++)
        wire_seats_put(&seats, &shape->all.seats.seats[i]);
    struct wire_shape_answer answer =
        place_seats(shape, wire_managers_plan(&next).seats, call, &seats);
    bool is_news = answer.verdict == WIRE_SHAPE_OK && call->replicas != next.wish;
    if (is_news && call->orders != next.version) {
        answer.verdict = WIRE_SHAPE_STALE; /* a copy that comes late must undo nothing */
    } else if (is_news) {
        const struct wire_seats old = shape->all.seats;
        shape->all.seats = seats;
        seats = old;
        next.wish = call->replicas;
        take_record(shape, &next);
    }
    wire_seats_free(&seats);
    return answer;
}

/* --- the leader's steps ----------------------------------------------------------------------- */

static void name_disks(struct wire_electorate *now, const struct wire_electorate *about)
{
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        if (about->disks[i] > now->disks[i])
            now->disks[i] = about->disks[i];
    }
}

/* Returns false if the step is not due: it came late, or twice. */
static bool take_step(struct wire_managers *next, const struct wire_electorate_call *call)
{
    struct wire_electorate *now = &next->electorate;
    const struct wire_electorate *about = &call->electorate;
    bool is_newest = about->number == now->number;
    if (call->op == WIRE_ELECTORATE_BEGIN && now->before == 0 && about->number == now->number + 1 &&
        about->voters == next->wish && about->voters != now->voters) {
        now->number = about->number;
        now->before = now->voters;
        now->voters = about->voters;
    } else if (call->op == WIRE_ELECTORATE_SETTLE && is_newest && now->before != 0) {
        next->retiring = now->before;
        now->before = 0;
        name_disks(now, about);
    } else if (call->op == WIRE_ELECTORATE_RETIRE && is_newest && next->retiring != 0) {
        next->retiring = 0;
    } else {
        return false;
    }
    return true;
}

struct wire_plan_answer own_group_run(struct shape *shape, const struct wire_electorate_call *call)
{
    struct wire_managers next = shape->all.managers;
    if (next.version == 0)
        return (struct wire_plan_answer){.partition = call->partition};
    if (take_step(&next, call))
        take_record(shape, &next);
    return (struct wire_plan_answer){.cluster = shape->all.map.cluster,
                                     .partition = call->partition,
                                     .plan = wire_managers_plan(&shape->all.managers)};
}
