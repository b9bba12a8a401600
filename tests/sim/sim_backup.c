/* An operator who makes backups amid all faults: it pauses every group, and lets them go on
 * (smr/applier/pause.h). A point that counts must be consistent: no call that is in it may have begun after
 * one that is not in it was answered.
 *
 * Every second one is a follower's: its pause has a limit, and it reads and holds the logs.
 *
 * Where a write is in the log is told by its value, which no other call writes. A CHECK over
 * several partitions must be in the point wholly or not at all, once the parts that are kept there
 * are settled (tools/admin/backup/settle.h). */
#include "tests/sim/sim_cluster.h"

#include <inttypes.h>
#include <stdlib.h>
#include "wire/log/batch.h"
#include "wire/log/entry.h"
#include "wire/kv/deal.h"

/* The steps of a deal in one partition. */
enum step {
    STEP_TRY,    /* of a part */
    STEP_END,    /* likewise, with yes */
    STEP_DECIDE, /* at the home */
    STEP_FORGET, /* likewise */
    STEPS
};

struct sim_placed_deal {
    struct wire_deal deal;  /* which */
    int group_index;        /* of that partition, in sim.groups */
    wire_slot slots[STEPS]; /* where each step stands first in its log; UINT64_MAX: nowhere */
};

#define AGAIN (200 * WIRE_MS)      /* what was not answered is asked again */
#define PATIENCE (3 * WIRE_SECOND) /* for all of a point */

enum { ID_BYTE = 200 }; /* first byte of the operator's connection: no client's and no courier's */

static bool follows(const struct sim *sim)
{
    return sim->backup.id % 2 == 0;
}

static void post(struct sim *sim, const struct sim_node *node, const struct wire_message *m)
{
    struct sim_letter letter = sim_letter_write(sim, m, WIRE_ROLE_API);
    letter.client = (struct wire_client){.size = 3, .bytes = {ID_BYTE}};
    /* Between the points of two groups there is time for calls. */
    uint64_t late = sim_chance(sim, 500) ? 2 * WIRE_MS : 400 * WIRE_MS;
    sim_schedule(sim, sim->now + 1 + (wire_time)sim_below(sim, late),
                 (struct sim_event){
                     .kind = SIM_ARRIVE, .node = node->index, .client = -1, .letter = letter});
}

static void ask_for_logs(struct sim *sim, int group_index, wire_slot from)
{
    const struct sim_cluster_group *group = &sim->groups[group_index];
    const struct wire_message m = {.type = WIRE_MESSAGE_LOG_ASK,
                                   .sender = {.cluster = SIM_CLUSTER,
                                              .group = group->group,
                                              .incarnation = group->founding.incarnation},
                                   .log_ask = {.from = from, .hold = from}};
    for (int i = 0; i < sim->node_count; i++) {
        if (sim->nodes[i].group_index == group_index)
            post(sim, &sim->nodes[i], &m);
    }
}

static void check_log(struct sim *sim, const struct sim_node *from, const struct wire_message *m)
{
    struct wire_reader in = wire_reader_of(buf_span(m->payload));
    struct wire_entry entry;
    for (wire_slot slot = m->log.from; wire_entry_next(&in, &entry); slot++) {
        if (entry.slot != slot)
            sim_fail(sim, "node %d leaves slot %" PRIu64 " out of a backup's log", from->index,
                     slot);
        if (sim->groups[from->group_index].agreement.chosen[slot] != 0)
            sim_check_chosen(sim, &sim->nodes[from->index], slot, wire_batch_checksum(entry.batch));
    }
}

static void ask(struct sim *sim, struct sim_node *node)
{
    const struct sim_backup *self = &sim->backup;
    struct wire_message m = {.type = WIRE_MESSAGE_REQUEST,
                             .sender = {.cluster = SIM_CLUSTER, .group = node->group}};
    m.request.kind = self->resumes ? WIRE_CALL_RESUME : WIRE_CALL_PAUSE;
    m.request.tag = self->id << 1 | self->resumes;
    m.request.session = self->id;
    m.request.number = self->resumes
                           ? self->points[self->point_count][node->group_index]
                           : sim_below(sim, (uint64_t)sim->groups[node->group_index].plan.seats);
    if (follows(sim) && !self->resumes)
        m.request.number = (1 + sim_below(sim, WIRE_PAUSE_MS)) << WIRE_PAUSE_LIMIT_SHIFT;
    m.payload = buf_copy(span_of(NULL, 0));
    post(sim, node, &m);
    buf_unref(&m.payload);
}

static bool is_awaited(const struct sim *sim, int index)
{
    const struct sim_cluster_group *group = &sim->groups[index];
    return group->group != WIRE_GROUP_MANAGERS && group->stage != WIRE_STAGE_ABSENT &&
           !sim->backup.answered[index];
}

static void ask_all(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (is_awaited(sim, node->group_index) && sim_node_leads(node))
            ask(sim, node);
    }
}

void sim_backup_begin(struct sim *sim)
{
    struct sim_backup *self = &sim->backup;
    if (self->until > sim->now || self->point_count == SIM_POINTS_MAX)
        return;
    self->until = sim->now + PATIENCE;
    self->id++;
    self->resumes = false;
    memset(self->answered, 0, sizeof self->answered);
    for (int i = 0; i < SIM_GROUPS_MAX; i++) /* all that an absent partition did is in the others */
        self->points[self->point_count][i] =
            sim->groups[i].stage == WIRE_STAGE_ABSENT ? SIM_SLOTS_MAX : 0;
    sim_note(sim, "---- ******** backup %" PRIu64 " begins", self->id);
    sim_backup_go_on(sim);
}

void sim_backup_give_up(struct sim *sim)
{
    sim->backup.until = 0;
}

void sim_backup_go_on(struct sim *sim)
{
    if (sim->backup.until <= sim->now)
        return;
    ask_all(sim);
    sim_backup_later(sim, AGAIN);
}

static bool all_answered(const struct sim *sim)
{
    bool all = true;
    for (int i = 0; i < sim->group_count; i++)
        all = all && !is_awaited(sim, i);
    return all;
}

static void end(struct sim *sim, bool counts)
{
    struct sim_backup *self = &sim->backup;
    self->until = 0;
    self->point_count += counts;
    sim->happenings->backups += counts;
    sim->happenings->backups_void += !counts;
    sim_note(sim, "---- ******** backup %" PRIu64 " %s", self->id, counts ? "counts" : "is void");
}

bool sim_backup_answer(struct sim *sim, const struct sim_node *from, const struct wire_message *m)
{
    struct sim_backup *self = &sim->backup;
    if (m->client.bytes[0] != ID_BYTE)
        return false;
    if (m->type == WIRE_MESSAGE_LOG) {
        check_log(sim, from, m);
        return true;
    }
    if (self->until <= sim->now || m->reply.status != WIRE_STATUS_OK ||
        self->answered[from->group_index] || m->reply.tag != (self->id << 1 | self->resumes))
        return true;
    if (m->reply.slot == 0) { /* another pause is in force, or this one is not any more */
        if (self->resumes)
            end(sim, false);
        return true;
    }
    self->answered[from->group_index] = true;
    self->points[self->point_count][from->group_index] = m->reply.slot;
    if (follows(sim) && !self->resumes)
        ask_for_logs(sim, from->group_index, m->reply.slot);
    if (!all_answered(sim))
        return true;
    if (self->resumes) {
        end(sim, true);
    } else if (sim_chance(sim, 200)) {
        self->until = 0; /* the operator is gone */
        sim->happenings->backups_left++;
    } else {
        self->resumes = true;
        memset(self->answered, 0, sizeof self->answered);
        ask_all(sim);
    }
    return true;
}

/* --- the verdict ------------------------------------------------------------------------------ */

static struct sim_placed_write *place_of(struct sim *sim, uint32_t value)
{
    struct sim_backup *self = &sim->backup;
    if (value >= self->write_capacity) {
        size_t old = self->write_capacity, room = 2 * (size_t)value + 64;
        self->writes = wire_realloc(self->writes, room * sizeof *self->writes);
        memset(self->writes + old, 0, (room - old) * sizeof *self->writes);
        self->write_capacity = room;
    }
    return &self->writes[value];
}

void sim_backup_note(struct sim *sim, uint32_t value, const struct history_record *record)
{
    struct sim_placed_write *write = place_of(sim, value);
    write->invoke_ns = record->invoke_ns;
    write->return_ns = record->return_ns;
}

static struct sim_placed_deal *find_deal(const struct sim_backup *self,
                                         const struct wire_deal *deal, int group_index)
{
    for (size_t i = 0; i < self->deal_count; i++)
        if (self->deals[i].group_index == group_index &&
            wire_deal_equal(&self->deals[i].deal, deal))
            return &self->deals[i];
    return NULL;
}

static void place_step(struct sim_backup *self, const struct wire_deal *deal, int group_index,
                       enum step step, wire_slot slot)
{
    struct sim_placed_deal *placed = find_deal(self, deal, group_index);
    if (placed == NULL) {
        if (self->deal_count == self->deal_capacity) {
            self->deal_capacity = 2 * self->deal_capacity + 16;
            self->deals = wire_realloc(self->deals, self->deal_capacity * sizeof *self->deals);
        }
        placed = &self->deals[self->deal_count++];
        *placed = (struct sim_placed_deal){.deal = *deal, .group_index = group_index};
        memset(placed->slots, 0xff, sizeof placed->slots);
    }
    placed->slots[step] = slot < placed->slots[step] ? slot : placed->slots[step];
}

static void note_deal(struct sim *sim, int group_index, wire_slot slot, struct span body)
{
    struct wire_kv_call call;
    struct wire_check part;
    struct wire_try try;
    struct wire_decide decide;
    struct wire_deal deal = {.home = sim->groups[group_index].group}, ended[WIRE_FORGET_DEALS_MAX];
    size_t count = 0;
    bool yes = true;
    if (wire_kv_call_decode_with(body, &call, &part) != WIRE_OK)
        return;
    if (call.op == WIRE_KV_TRY && wire_try_decode(call.value, &try, &part) == WIRE_OK) {
        place_step(&sim->backup, &try.deal, group_index, STEP_TRY, slot);
    } else if (call.op == WIRE_KV_DECIDE &&
               wire_decide_decode(call.value, &decide, &part) == WIRE_OK) {
        deal.reign = decide.reign;
        deal.number = decide.number;
        place_step(&sim->backup, &deal, group_index, STEP_DECIDE, slot);
    } else if (call.op == WIRE_KV_END && wire_end_decode(call.value, &deal, &yes) == WIRE_OK &&
               yes) {
        place_step(&sim->backup, &deal, group_index, STEP_END, slot);
    } else if (call.op == WIRE_KV_FORGET &&
               wire_forget_decode(call.value, ended, &count) == WIRE_OK) {
        for (size_t i = 0; i < count; i++) {
            ended[i].home = deal.home;
            place_step(&sim->backup, &ended[i], group_index, STEP_FORGET, slot);
        }
    }
}

void sim_backup_chosen(struct sim *sim, int group_index, wire_slot slot, struct span bytes)
{
    struct wire_batch batch = wire_batch_open(bytes);
    struct wire_command command;
    struct wire_kv_call call;
    while (wire_batch_next(&batch, &command)) {
        if (wire_kv_is_of_deals(wire_kv_op_of(command.body)) &&
            sim->groups[group_index].group != WIRE_GROUP_MANAGERS)
            note_deal(sim, group_index, slot, command.body);
        if (command.kind != WIRE_CALL_WRITE ||
            wire_kv_call_decode(command.body, &call) != WIRE_OK ||
            (call.op != WIRE_KV_PUT && call.op != WIRE_KV_SWAP))
            continue;
        struct sim_placed_write *write = place_of(sim, sim_value_read(sim, call.value));
        write->is_repeated = write->slot != 0;
        write->group_index = group_index;
        write->slot = slot;
    }
}

static bool is_in(const struct sim_placed_deal *placed, enum step step, const wire_slot *point)
{
    return placed->slots[step] <= point[placed->group_index];
}

/* Of the parts that took effect in the end: a backup has one that was ended at the point, or that
 * was kept there while its deal was open. */
static void check_deals(const struct sim *sim, const wire_slot *point)
{
    const struct sim_backup *self = &sim->backup;
    for (size_t i = 0; i < self->deal_count; i++) {
        const struct sim_placed_deal *part = &self->deals[i];
        int index = sim_group_find(sim, part->deal.home, wire_deal_incarnation(part->deal.number));
        const struct sim_placed_deal *home = find_deal(self, &part->deal, index);
        if (home == NULL || part->slots[STEP_END] == UINT64_MAX)
            continue;
        if (part->slots[STEP_TRY] ==
            UINT64_MAX) /* a repeated END has reached a later incarnation */
            continue;
        bool decided = is_in(home, STEP_DECIDE, point);
        bool open = decided && !is_in(home, STEP_FORGET, point);
        if (decided != (is_in(part, STEP_END, point) || (open && is_in(part, STEP_TRY, point))))
            sim_fail(sim, "a backup has one half of deal %" PRIu64 " of s%u", part->deal.number,
                     part->deal.home);
    }
}

void sim_backup_check(const struct sim *sim)
{
    const struct sim_backup *self = &sim->backup;
    for (int p = 0; p < self->point_count; p++) {
        check_deals(sim, self->points[p]);
        sim_shares_check_point(sim, self->points[p]);
        uint64_t missing_ns = UINT64_MAX, present_ns = 0;
        for (size_t i = 0; i < self->write_capacity; i++) {
            const struct sim_placed_write *write = &self->writes[i];
            if (write->slot == 0 || write->is_repeated || write->return_ns == 0)
                continue;
            if (write->slot > self->points[p][write->group_index])
                missing_ns = write->return_ns < missing_ns ? write->return_ns : missing_ns;
            else
                present_ns = write->invoke_ns > present_ns ? write->invoke_ns : present_ns;
        }
        if (missing_ns < present_ns)
            sim_fail(sim, "a backup lacks a write answered at %.6f, and has one begun at %.6f",
                     (double)missing_ns / 1e9, (double)present_ns / 1e9);
    }
}

void sim_backup_free(struct sim *sim)
{
    free(sim->backup.writes);
    free(sim->backup.deals);
}
