#include "manager/electorates.h"

static struct wire_birth *registered(const struct shape *shape, uint32_t partition,
                                     wire_replica replica)
{
    const struct wire_map *map = &shape->all.map;
    return &map->servers[partition * map->server_rf + replica].birth;
}

/* --- groups that vote ------------------------------------------------------------------------- */

static bool may_begin(const struct shape *shape, const struct wire_electorate_call *call,
                      const struct wire_plan *plan)
{
    const struct wire_electorate *now = &plan->electorate, *next = &call->electorate;
    bool may = now->before == 0 && next->number == now->number + 1 && next->voters == plan->wish &&
               next->voters != now->voters;
    for (wire_replica i = 0; may && i < next->voters; i++)
        may = next->disks[i] != 0 &&
              next->disks[i] == registered(shape, call->partition, i)->generation;
    return may;
}

static void begin(struct shape *shape, uint32_t partition, const struct wire_plan *plan)
{
    struct wire_electorate next = {.number = plan->electorate.number + 1,
                                   .voters = plan->wish,
                                   .before = plan->electorate.voters};
    for (wire_replica i = 0; i < shape->all.map.server_rf; i++)
        next.disks[i] = registered(shape, partition, i)->generation;
    shape->seatings[partition].electorate = next;
}

static void settle(struct shape *shape, const struct wire_electorate_call *call)
{
    struct seating *seating = &shape->seatings[call->partition];
    uint32_t disk = registered(shape, call->partition, 0)->generation;
    if (wire_electorate_lost_only_voter(&seating->electorate, disk)) {
        if (call->electorate.disks[0] != disk)
            return;
        seating->electorate.disks[0] = disk;
    }
    seating->retiring = seating->electorate.before;
    seating->electorate.before = 0;
}

static void take_step(struct shape *shape, const struct wire_electorate_call *call)
{
    struct wire_plan plan = shape_plan(shape, call->partition);
    struct seating *seating = &shape->seatings[call->partition];
    bool is_newest = call->electorate.number == plan.electorate.number;
    if (call->op == WIRE_ELECTORATE_BEGIN && may_begin(shape, call, &plan)) {
        begin(shape, call->partition, &plan);
    } else if (call->op == WIRE_ELECTORATE_SETTLE && is_newest && plan.electorate.before != 0) {
        settle(shape, call);
    } else if (call->op == WIRE_ELECTORATE_RETIRE && is_newest) {
        seating->retiring = 0;
    }
}

struct wire_plan_answer electorates_run(struct shape *shape,
                                        const struct wire_electorate_call *call)
{
    const struct wire_map *map = &shape->all.map;
    struct wire_plan_answer answer = {.partition = call->partition};
    if (call->cluster != map->cluster || call->partition >= wire_map_partition_count(map))
        return answer;
    if (map->protocol != WIRE_PROTOCOL_CHAIN &&
        call->incarnation == shape->all.lifecycles[call->partition].incarnation)
        take_step(shape, call);
    answer.cluster = map->cluster;
    answer.plan = shape_plan(shape, call->partition);
    return answer;
}

/* --- chains ----------------------------------------------------------------------------------- */

bool electorates_chain_has(const struct wire_chain *chain, uint8_t seats)
{
    int whole = 0;
    for (int i = 0; i < chain->count; i++)
        whole += chain->members[i].replica < seats && chain->members[i].whole;
    return whole == seats && chain->count == seats;
}

static void follow_chain(struct shape *shape, uint32_t partition, const struct wire_chain *chain)
{
    struct wire_plan plan = shape_plan(shape, partition);
    struct wire_electorate *electorate = &shape->seatings[partition].electorate;
    uint8_t seats = wire_electorate_seats(&plan.electorate);
    if (plan.wish != plan.electorate.voters)
        *electorate = (struct wire_electorate){
            .number = plan.electorate.number + 1,
            .voters = plan.wish,
            .before = plan.wish < seats ? seats : wire_electorate_keepers(&plan.electorate)};
    if (electorates_chain_has(chain, plan.wish))
        electorate->before = 0;
}

void electorates_follow_chains(struct shape *shape, const struct chains *chains)
{
    for (uint32_t i = 0; i < chains->count; i++)
        follow_chain(shape, i, &chains->chains[i]);
}

/* --- new disks -------------------------------------------------------------------------------- */

/* Refuses during a reconfiguration, when a new disk could not know which seats to ask. Also refuses
 * the only voter while other seats follow it: they would continue the history that it has lost. */
bool electorates_spare(const struct shape *shape, uint32_t partition, wire_replica replica)
{
    struct wire_plan plan = shape_plan(shape, partition);
    if (shape->all.map.protocol == WIRE_PROTOCOL_CHAIN ||
        registered(shape, partition, replica)->generation <= shape->all.bygone[partition])
        return true;
    return plan.electorate.before == 0 &&
           (plan.seats == 1 || !wire_plan_is_only_voter(&plan, replica));
}

bool electorates_spare_only_voter(const struct shape *shape, const struct wire_map_call *call)
{
    struct wire_plan plan = shape_plan(shape, call->partition);
    return shape->all.map.protocol != WIRE_PROTOCOL_CHAIN && call->replica == 0 &&
           call->stamp == wire_electorate_stamp(&plan.electorate) &&
           wire_electorate_keepers(&plan.electorate) == 1 &&
           (plan.electorate.before != 0 || plan.wish == 1);
}

void electorates_note_new_disk(struct shape *shape, uint32_t partition, wire_replica replica)
{
    struct wire_plan plan = shape_plan(shape, partition);
    uint32_t bygone = shape->all.bygone[partition];
    struct wire_electorate next = {.number = plan.electorate.number + 1, .voters = 1};
    if (!wire_plan_is_only_voter(&plan, replica) || shape->all.map.server_rf == 1 ||
        registered(shape, partition, 0)->generation <= bygone + 1)
        return;
    for (wire_replica i = 1; i < shape->all.map.server_rf; i++) {
        struct wire_birth *birth = registered(shape, partition, i);
        if (birth->generation > bygone)
            *birth = (struct wire_birth){.generation = birth->generation + 1};
        next.disks[i] = birth->generation;
    }
    if (plan.seats > plan.wish) /* the retiring seats must not follow the new history */
        shape->seatings[partition].retiring = 0;
    shape->seatings[partition].electorate = next;
}
