#include "manager/map_machine.h"

#include <stdlib.h>
#include "manager/access.h"
#include "manager/chains.h"
#include "manager/electorates.h"
#include "manager/errands.h"
#include "manager/lifecycle.h"
#include "manager/notes.h"
#include "manager/old_calls.h"
#include "manager/order_text.h"
#include "manager/own_group.h"
#include "manager/restores.h"
#include "manager/seats.h"
#include "wire/log/feature.h"
#include "wire/base/figures.h"
#include "wire/base/hash.h"

enum {
    CHANGE_BYTES = 128 /* what a change counts towards the next checkpoint */
};

struct map_machine {
    struct shape shape;        /* the state */
    struct wire_access access; /* likewise */
    struct chains chains;      /* likewise; none for servers that need no oracle */
    struct wire_restore_lock restore; /* likewise */
    struct wire_notes notes;   /* likewise */
    struct wire_origin origin; /* likewise */
    struct old_calls old_calls; /* this process has answered; no part of the state */
    struct wire_map flags;     /* what the command line said; no part of the state */
    bool compares;             /* flags were given */
    uint8_t manager_count;     /* of the command line */
    map_conflict_fn *conflict; /* or NULL */
    map_moved_fn *moved;       /* or NULL */
    map_shaped_fn *shaped;     /* or NULL */
    void *context;             /* of those */
    struct wire_access_store store; /* for the access list */
    const struct smr_base *base; /* where checkpoints go; NULL: nowhere */
    uint64_t changes;          /* applied since the last freeze */
};

static bool is_founded(const struct map_machine *self)
{
    return self->shape.all.map.cluster != 0;
}

/* The flags say how the cluster was founded, whoever was moved since. */
static bool fits_flags(const struct map_machine *self, const struct wire_map *map)
{
    const struct wire_map *flags = &self->flags;
    if (map->server_rf != flags->server_rf || map->protocol != flags->protocol ||
        map->server_count != flags->server_count)
        return false;
    for (uint32_t i = 0; i < map->server_count; i++) {
        if (strcmp(seats_founded_at(&self->shape.all.seats, map, i), flags->servers[i].address) != 0)
            return false;
    }
    return true;
}

/* --- the calls ------------------------------------------------------------------------------- */

static void compare_with_flags(const struct map_machine *self)
{
    struct wire_map founded = shape_founded_map(&self->shape);
    if (is_founded(self) && self->conflict != NULL && self->compares && !fits_flags(self, &founded))
        self->conflict(self->context, &founded, &self->flags);
    wire_map_free(&founded);
}

static void tell_moves(const struct map_machine *self)
{
    const struct wire_seats *seats = &self->shape.all.seats;
    for (uint32_t i = 0; self->moved != NULL && i < seats->count; i++)
        self->moved(self->context, &seats->seats[i]);
}

static void tell_shape(const struct map_machine *self)
{
    struct wire_shape shown;
    if (self->shaped == NULL || !is_founded(self))
        return;
    shape_show(&self->shape, &shown);
    self->shaped(self->context, &shown);
}

static void tell_access(const struct map_machine *self)
{
    if (self->store.put != NULL)
        self->store.put(self->store.context, &self->access);
}

/* The moved seats that released programs know; wire_seats_free them. */
static struct wire_seats founded_moves(const struct map_machine *self)
{
    const struct wire_seats *seats = &self->shape.all.seats;
    struct wire_seats moves = {0};
    for (uint32_t i = 0; i < seats->count; i++) {
        bool is_retired = seats->seats[i].api[0] == '\0';
        if (!is_retired && shape_is_founded_seat(&self->shape, seats->seats[i].group, seats->seats[i].replica))
            wire_seats_put(&moves, &seats->seats[i]);
    }
    return moves;
}

static enum wire_map_verdict found(struct map_machine *self, const struct wire_map_call *call)
{
    const struct wire_map *map = &call->map;
    if (!is_founded(self)) {
        shape_found(&self->shape, map, call->has_tags);
        if (map->protocol == WIRE_PROTOCOL_CHAIN)
            chains_found(&self->chains, wire_map_partition_count(map));
    }
    compare_with_flags(self);
    return WIRE_MAP_OK;
}

static enum wire_map_verdict register_birth(struct map_machine *self,
                                            const struct wire_map_call *call)
{
    if (!is_founded(self))
        return WIRE_MAP_NOT_FOUNDED;
    const struct wire_map *map = &self->shape.all.map;
    if (call->partition >= shape_partitions(&self->shape) || call->replica >= shape_replicas(&self->shape) ||
        (call->cluster != 0 && call->cluster != map->cluster) || call->has_tags != self->shape.all.founded_tags ||
        call->is_quepaxa != (map->protocol == WIRE_PROTOCOL_QUEPAXA) ||
        call->incarnation != self->shape.all.lifecycles[call->partition].incarnation)
        return WIRE_MAP_STRANGER;
    struct wire_birth *known = &map->servers[call->partition * map->server_rf + call->replica].birth;
    self->chains.replicas = shape_replicas(&self->shape);
    if (call->birth.generation > known->generation &&
        (call->stamp != 0 ? electorates_spare_only_voter(&self->shape, call)
                          : electorates_spare(&self->shape, call->partition, call->replica)) &&
        chains_spare(&self->chains, map, call->partition, call->replica)) {
        *known = call->birth;
        electorates_note_new_disk(&self->shape, call->partition, call->replica);
    }
    return birth_equal(*known, call->birth) ? WIRE_MAP_OK : WIRE_MAP_REBORN;
}

static enum wire_map_verdict run_call(struct map_machine *self, const struct wire_map_call *call)
{
    switch (call->op) {
    case WIRE_MAP_FOUND:
        return found(self, call);
    case WIRE_MAP_REGISTER:
        return register_birth(self, call);
    default:
        return is_founded(self) ? WIRE_MAP_OK : WIRE_MAP_NOT_FOUNDED;
    }
}

/* Each new partition of a cluster of chains gets an empty chain, also one that is founded anew. */
static struct wire_shape_answer reshape(struct map_machine *self, const struct wire_shape_call *call)
{
    const struct wire_shape *all = &self->shape.all;
    uint32_t bygone[WIRE_PARTITION_COUNT_MAX];
    memcpy(bygone, all->bygone, sizeof bygone);
    struct wire_shape_answer answer = shape_order(&self->shape, call);
    if (all->map.protocol == WIRE_PROTOCOL_CHAIN)
        chains_grow(&self->chains, wire_map_partition_count(&all->map));
    for (uint32_t i = 0; i < self->chains.count; i++) {
        if (all->bygone[i] != bygone[i])
            self->chains.chains[i] = (struct wire_chain){0};
    }
    electorates_follow_chains(&self->shape, &self->chains);
    return answer;
}

static bool map_restore(void *self, struct span bytes);

static bool is_shape_query(enum wire_shape_op op)
{
    return op == WIRE_SHAPE_GET || op == WIRE_SHAPE_ERRAND;
}

static void run_shape_call(struct map_machine *self, const struct wire_shape_call *call, struct wire_writer *out)
{
    struct wire_shape_answer answer = {.verdict = WIRE_SHAPE_OK};
    struct wire_errand errand;
    struct wire_shape shown;
    if (call->op == WIRE_SHAPE_REBUILD && !is_founded(self))
        map_restore(self, call->state);
    self->changes += !is_shape_query(call->op);
    if (!is_founded(self))
        answer.verdict = WIRE_SHAPE_NOT_FOUNDED;
    else if (call->op == WIRE_SHAPE_RESHAPE && restores_exclude(&self->restore, &self->shape.all, call))
        answer.verdict = WIRE_SHAPE_RESTORING;
    else if (call->op == WIRE_SHAPE_RESHAPE)
        answer = reshape(self, call);
    else if (call->op == WIRE_SHAPE_MANAGERS)
        answer = own_group_order(&self->shape, self->manager_count, call);
    else if (call->op == WIRE_SHAPE_TAGS)
        answer.verdict = shape_take_tags(&self->shape);
    else if (wire_shape_op_has_errand(call->op))
        answer.verdict = errands_run(&self->shape, &self->chains, call, &errand);
    if (wire_shape_op_has_errand(call->op)) {
        wire_errand_answer_encode(&answer, &errand, out);
        return;
    }
    shape_show(&self->shape, &shown);
    wire_shape_answer_encode(&answer, &shown, out);
    wire_shape_free(&shown);
}

/* --- the machine ----------------------------------------------------------------------------- */

static enum smr_body map_classify(struct span body)
{
    struct wire_note_call of_note;
    struct wire_origin origin;
    struct wire_restore_call of_restore;
    struct wire_map_call call;
    struct wire_chain_call of_chain;
    struct wire_seat_call of_seat;
    struct wire_electorate_call of_electorate;
    struct wire_access_call of_access;
    enum wire_shape_op of_shape = wire_shape_op_of(body);
    if (wire_access_call_decode(body, &of_access) == WIRE_OK)
        return of_access.op == WIRE_ACCESS_GET ? SMR_BODY_QUERY : SMR_BODY_PLAIN;
    if (wire_electorate_call_decode(body, &of_electorate) == WIRE_OK)
        return of_electorate.op == WIRE_ELECTORATE_ASK ? SMR_BODY_QUERY : SMR_BODY_PLAIN;
    if (of_shape != WIRE_SHAPE_OPS)
        return is_shape_query(of_shape) ? SMR_BODY_QUERY : SMR_BODY_PLAIN;
    if (wire_restore_call_decode(body, &of_restore) == WIRE_OK)
        return of_restore.op == WIRE_RESTORE_ASK ? SMR_BODY_QUERY : SMR_BODY_PLAIN;
    if (wire_note_call_decode(body, &of_note) == WIRE_OK)
        return of_note.op == WIRE_NOTE_ASK ? SMR_BODY_QUERY : SMR_BODY_PLAIN;
    if (wire_origin_decode(body, &origin) == WIRE_OK)
        return SMR_BODY_PLAIN;
    if (wire_seat_call_decode(body, &of_seat) == WIRE_OK)
        return of_seat.op == WIRE_SEAT_LIST ? SMR_BODY_QUERY : SMR_BODY_PLAIN;
    if (wire_chain_call_decode(body, &of_chain) == WIRE_OK)
        return of_chain.op == WIRE_CHAIN_PULSE ? SMR_BODY_QUERY : SMR_BODY_PLAIN;
    if (wire_map_call_decode(body, &call) != WIRE_OK)
        return SMR_BODY_MALFORMED;
    bool asks = call.op == WIRE_MAP_GET || call.op == WIRE_MAP_SHOW;
    enum smr_body kind = asks ? SMR_BODY_QUERY : SMR_BODY_PLAIN;
    wire_map_call_free(&call);
    return kind;
}

/* The founded map, as that call wants it. A seat that was added gets the present one. */
static void answer_call(const struct map_machine *self, const struct wire_map_call *call,
                        enum wire_map_verdict verdict, struct wire_writer *answer)
{
    bool is_added = call->op == WIRE_MAP_REGISTER && !shape_is_founded_seat(&self->shape, call->partition, call->replica);
    struct wire_map shown = is_added ? shape_present_map(&self->shape) : shape_founded_map(&self->shape);
    if (shown.protocol == WIRE_PROTOCOL_QUEPAXA || (shown.protocol == WIRE_PROTOCOL_RAFT && call->op != WIRE_MAP_SHOW))
        shown.protocol = WIRE_PROTOCOL_MULTIPAXOS;
    wire_map_answer_encode(verdict, &shown, answer);
    wire_map_free(&shown);
}

static bool replaces_only_voter(struct span body)
{
    struct wire_map_call call;
    bool does = wire_map_call_decode(body, &call) == WIRE_OK && call.stamp != 0;
    wire_map_call_free(&call);
    return does;
}

/* The features without which a command in the log changes nothing. */
static uint64_t needed_to_apply(struct span body)
{
    struct wire_note_call of_note;
    struct wire_origin origin;
    struct wire_restore_call of_restore;
    struct wire_seat_call call;
    struct wire_electorate_call of_electorate;
    struct wire_access_call of_access;
    enum wire_shape_op of_shape = wire_shape_op_of(body);
    if (wire_access_call_decode(body, &of_access) == WIRE_OK)
        return of_access.op == WIRE_ACCESS_GET   ? 0
               : of_access.op == WIRE_ACCESS_PUT ? WIRE_FEATURE_ACCESS
                                                 : WIRE_FEATURE_ACCESS | WIRE_FEATURE_DATES;
    if (wire_electorate_call_decode(body, &of_electorate) == WIRE_OK)
        return of_electorate.op == WIRE_ELECTORATE_ASK ? 0 : WIRE_FEATURE_SHAPE;
    if (of_shape == WIRE_SHAPE_REBUILD)
        return 0; /* it opens the log of a group that no older program can join */
    if (of_shape == WIRE_SHAPE_MANAGERS)
        return WIRE_FEATURE_SHAPE | WIRE_FEATURE_LIFE_CYCLE | WIRE_FEATURE_MANAGERS;
    if (of_shape == WIRE_SHAPE_FENCED)
        return WIRE_FEATURE_SHAPE | WIRE_FEATURE_LIFE_CYCLE;
    if (of_shape != WIRE_SHAPE_OPS)
        return is_shape_query(of_shape) ? 0 : WIRE_FEATURE_SHAPE;
    if (wire_restore_call_decode(body, &of_restore) == WIRE_OK)
        return of_restore.op == WIRE_RESTORE_ASK ? 0 : WIRE_FEATURE_RESTORE;
    if (wire_note_call_decode(body, &of_note) == WIRE_OK)
        return of_note.op == WIRE_NOTE_ASK ? 0 : WIRE_FEATURE_NOTES;
    if (wire_origin_decode(body, &origin) == WIRE_OK)
        return WIRE_FEATURE_ORIGIN;
    if (replaces_only_voter(body))
        return WIRE_FEATURE_ONLY_VOTER;
    bool moves = wire_seat_call_decode(body, &call) == WIRE_OK && call.op == WIRE_SEAT_MOVE;
    return moves ? WIRE_FEATURE_SEATS : 0;
}

/* Logs of older managers hold orders without life cycles, but this version proposes none. */
static struct smr_traits map_describe(struct span body)
{
    uint64_t of_orders = wire_shape_op_of(body) == WIRE_SHAPE_RESHAPE ? WIRE_FEATURE_LIFE_CYCLE : 0;
    return (struct smr_traits){.kind = map_classify(body),
                               .right = wire_right_of_map(body),
                               .needs = needed_to_apply(body) | of_orders,
                               .subject = SMR_SUBJECT_ALL};
}

static void run_seat_call(struct map_machine *self, const struct wire_seat_call *call,
                          struct wire_writer *answer)
{
    enum wire_seat_verdict verdict = is_founded(self) ? WIRE_SEAT_OK : WIRE_SEAT_NOT_FOUNDED;
    if (call->op == WIRE_SEAT_MOVE) {
        verdict = shape_move_seat(&self->shape, &call->seat);
        self->changes++;
        tell_moves(self);
    }
    struct wire_seats moves = founded_moves(self);
    wire_seat_answer_encode(verdict, &moves, answer);
    wire_seats_free(&moves);
}

/* The oracle may have heard a server of the earlier incarnation in such a seat. Older managers make it a member all the
 * same, and all must apply their log alike. */
static uint64_t vacant_seats(const struct wire_shape *all, uint32_t partition)
{
    uint64_t vacant = 0;
    for (wire_replica i = 0; all->has_lifecycles && wire_map_has(&all->map, partition, i); i++)
        vacant |= (uint64_t)wire_shape_is_bygone(all, partition, all->map.servers[partition * all->map.server_rf + i].birth) << i;
    return vacant;
}

static void run_chain_call(struct map_machine *self, const struct wire_chain_call *call, struct wire_writer *answer)
{
    self->chains.replicas = shape_replicas(&self->shape);
    self->chains.wish = call->partition < self->chains.count ? shape_plan(&self->shape, call->partition).wish : 0;
    self->chains.vacant = vacant_seats(&self->shape.all, call->partition);
    struct wire_chain_answer answered = chains_run(&self->chains, &self->shape.all.map, call);
    if (call->op == WIRE_CHAIN_PULSE && call->partition < self->chains.count &&
        wire_shape_is_bygone(&self->shape.all, call->partition, call->birth))
        answered.birth = (struct wire_birth){0}; /* that server starts over; a later disk would end its process */
    if (call->op != WIRE_CHAIN_PULSE) {
        self->changes++;
        electorates_follow_chains(&self->shape, &self->chains);
    }
    wire_chain_answer_encode(&answered, answer);
}

static enum wire_status run_access_call(struct map_machine *self, const struct wire_access_call *call,
                                        struct wire_writer *answer)
{
    enum wire_status status = access_run(&self->access, self->shape.all.map.cluster, call, answer);
    if (call->op != WIRE_ACCESS_GET) {
        self->changes++;
        tell_access(self);
    }
    return status;
}

/* moment: NULL of a query. */
static enum wire_status run_body(void *self, const struct smr_moment *moment, struct span body,
                                 struct wire_writer *answer)
{
    struct map_machine *machine = self;
    struct wire_map_call call;
    struct wire_access_call of_access;
    struct wire_chain_call of_chain;
    struct wire_seat_call of_seat;
    struct wire_shape_call of_shape;
    struct wire_electorate_call of_electorate;
    struct wire_restore_call of_restore;
    struct wire_note_call of_note;
    struct wire_origin origin;
    if (moment != NULL && (needed_to_apply(body) & ~moment->features) != 0)
        return WIRE_STATUS_MALFORMED;
    if (wire_electorate_call_decode(body, &of_electorate) == WIRE_OK) {
        struct wire_plan_answer answered = of_electorate.partition == WIRE_GROUP_MANAGERS
                                               ? own_group_run(&machine->shape, &of_electorate)
                                               : electorates_run(&machine->shape, &of_electorate);
        machine->changes += of_electorate.op != WIRE_ELECTORATE_ASK;
        wire_plan_answer_encode(&answered, answer);
        return WIRE_STATUS_OK;
    }
    if (wire_shape_call_decode(body, &of_shape) == WIRE_OK) {
        if (moment != NULL && (moment->features & WIRE_FEATURE_LIFE_CYCLE) != 0 && is_founded(machine))
            lifecycle_adopt(&machine->shape);
        run_shape_call(machine, &of_shape, answer);
        if (of_shape.op == WIRE_SHAPE_MANAGERS)
            tell_moves(machine);
        wire_shape_call_free(&of_shape);
        return WIRE_STATUS_OK;
    }
    if (wire_restore_call_decode(body, &of_restore) == WIRE_OK) {
        struct wire_restore_answer answered = restores_run(&machine->restore, &machine->shape.all, &of_restore);
        machine->changes += of_restore.op != WIRE_RESTORE_ASK;
        wire_restore_answer_encode(&answered, answer);
        return WIRE_STATUS_OK;
    }
    if (wire_note_call_decode(body, &of_note) == WIRE_OK) {
        if (moment != NULL && of_note.op != WIRE_NOTE_ASK) {
            notes_run(&machine->notes, &of_note, moment->log_time_ms);
            machine->changes++;
        }
        wire_notes_encode(&machine->notes, answer);
        return WIRE_STATUS_OK;
    }
    if (wire_origin_decode(body, &origin) == WIRE_OK) {
        restores_note_origin(&machine->origin, &origin);
        machine->changes++;
        wire_origin_encode(&machine->origin, answer);
        return WIRE_STATUS_OK;
    }
    if (wire_seat_call_decode(body, &of_seat) == WIRE_OK) {
        run_seat_call(machine, &of_seat, answer);
        return WIRE_STATUS_OK;
    }
    if (wire_access_call_decode(body, &of_access) == WIRE_OK)
        return run_access_call(machine, &of_access, answer);
    if (wire_chain_call_decode(body, &of_chain) == WIRE_OK) {
        run_chain_call(machine, &of_chain, answer);
        return WIRE_STATUS_OK;
    }
    if (wire_map_call_decode(body, &call) != WIRE_OK)
        return WIRE_STATUS_MALFORMED;
    enum wire_map_verdict verdict = run_call(machine, &call);
    machine->changes += call.op == WIRE_MAP_FOUND || call.op == WIRE_MAP_REGISTER;
    answer_call(machine, &call, verdict, answer);
    wire_map_call_free(&call);
    return WIRE_STATUS_OK;
}

static enum wire_status map_apply(void *self, const struct smr_moment *moment, struct span body,
                                  struct wire_writer *answer)
{
    const struct map_machine *machine = self;
    uint64_t changes = machine->changes;
    shape_check(&machine->shape);
    enum wire_status status = run_body(self, moment, body, answer);
    shape_check(&machine->shape);
    if (machine->changes != changes)
        tell_shape(machine);
    return status;
}

static enum wire_status map_query(void *self, uint64_t time_ms, struct span body, struct wire_writer *answer)
{
    old_calls_note(&((struct map_machine *)self)->old_calls, time_ms, body);
    if (map_classify(body) != SMR_BODY_QUERY)
        return WIRE_STATUS_MALFORMED;
    return run_body(self, NULL, body, answer);
}

static uint64_t map_digest(const void *self)
{
    const struct map_machine *machine = self;
    struct wire_writer text = {0};
    struct wire_map founded = shape_founded_map(&machine->shape);
    wire_map_answer_encode(WIRE_MAP_OK, &founded, &text);
    notes_encode(&machine->notes, &text);
    restores_encode(&machine->restore, &machine->origin, &text);
    chains_encode(&machine->chains, &text);
    shape_encode(&machine->shape, &text);
    access_encode(&machine->access, &text);
    wire_map_free(&founded);
    uint64_t hash = wire_hash(wire_writer_span(&text));
    wire_writer_free(&text);
    return hash;
}

static void map_figures(const void *self, struct wire_writer *out)
{
    const struct map_machine *machine = self;
    const struct wire_shape *all = &machine->shape.all;
    struct wire_map map = shape_present_map(&machine->shape);
    struct wire_seats moves = founded_moves(machine);
    uint32_t registered = 0;
    for (uint32_t i = 0; i < map.server_count; i++)
        registered += map.servers[i].birth.generation > all->bygone[i / map.server_rf];
    wire_figure_number(out, "map.cluster", map.cluster);
    wire_figure_number(out, "map.managers",
                       all->managers.version == 0 ? machine->manager_count : wire_managers_plan(&all->managers).seats);
    if (all->managers.version != 0) {
        wire_figure_number(out, "map.managers_version", all->managers.version);
        wire_figure_number(out, "map.wished_managers", all->managers.wish);
    }
    wire_figure_number(out, "map.server_rf", map.server_rf);
    wire_figure_number(out, "map.wished_replicas", all->wished_replicas);
    wire_figure_number(out, "map.partitions", wire_map_partition_count(&map));
    wire_figure_number(out, "map.servers_registered", registered);
    wire_figure_number(out, "map.orders", all->orders);
    wire_figure_number(out, "map.moving", wire_shape_is_moving(all));
    if (machine->restore.backup != 0)
        wire_figure_number(out, "map.restoring", 1);
    wire_origin_figures(&machine->origin, out);
    wire_figure_number(out, "map.backup_time_s", machine->notes.backup_time_s);
    old_calls_figures(&machine->old_calls, out);
    lifecycle_figures(&machine->shape, out);
    if (machine->chains.count > 0)
        wire_figure_number(out, "map.chains_lost", chains_lost(&machine->chains, &all->map));
    for (uint32_t i = 0; i < moves.count; i++)
        wire_seat_figure(&moves.seats[i], out);
    wire_seats_free(&moves);
    wire_map_free(&map);
}

static void map_destroy(void *self)
{
    struct map_machine *machine = self;
    shape_free(&machine->shape);
    wire_map_free(&machine->flags);
    chains_free(&machine->chains);
    wire_access_free(&machine->access);
    free(machine);
}

/* --- checkpoints: the whole map is the part, and nothing is keys and values -------------------- */

static struct smr_summary map_summarize(const void *self)
{
    const struct map_machine *machine = self;
    return (struct smr_summary){.unsaved_bytes = machine->changes * CHANGE_BYTES, .cluster = machine->shape.all.map.cluster};
}

void map_machine_encode(const struct map_state *state, struct wire_writer *part)
{
    struct wire_writer map = {0};
    struct wire_map founded = shape_founded_map(&state->shape);
    access_encode(&state->access, part);
    wire_map_answer_encode(founded.cluster != 0 ? WIRE_MAP_OK : WIRE_MAP_NOT_FOUNDED, &founded, &map);
    notes_encode(&state->notes, part);
    restores_encode(&state->restore, &state->origin, part);
    wire_write_bin(part, wire_writer_span(&map));
    chains_encode(&state->chains, part);
    shape_encode(&state->shape, part);
    wire_map_free(&founded);
    wire_writer_free(&map);
}

static void map_freeze(void *self, struct wire_writer *part)
{
    struct map_machine *machine = self;
    const struct map_state state = {machine->shape, machine->access, machine->chains, machine->restore, machine->notes,
                                    machine->origin};
    machine->changes = 0;
    map_machine_encode(&state, part);
}

static enum wire_error map_save(void *self, struct span image)
{
    const struct smr_base *base = ((struct map_machine *)self)->base;
    base->ops->begin(base->self);
    return base->ops->commit(base->self, image);
}

static void map_thaw(void *self)
{
    (void)self; /* what was frozen stands in the image */
}

static void free_part(struct map_state *part)
{
    shape_free(&part->shape);
    chains_free(&part->chains);
    wire_access_free(&part->access);
}

/* False: it is no part of such a machine, and nothing was allocated. */
static bool read_part(struct span bytes, struct map_state *part)
{
    enum wire_map_verdict verdict;
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_access access = access_read(&in);
    struct wire_notes notes = wire_notes_read(&in);
    struct wire_origin origin;
    struct wire_restore_lock restore = restores_read(&in, &origin);
    struct span text = wire_read_bin(&in, bytes.size);
    struct wire_map founded = {0};
    *part = (struct map_state){.access = access, .restore = restore, .notes = notes, .origin = origin};
    bool sound = chains_decode(&part->chains, &in) && wire_map_answer_decode(text, &verdict, &founded) == WIRE_OK;
    shape_found(&part->shape, &founded, false);
    sound = sound && shape_decode(&part->shape, &in);
    wire_map_free(&founded);
    if (!sound)
        free_part(part);
    return sound;
}

static bool map_restore(void *self, struct span bytes)
{
    struct map_machine *machine = self;
    struct map_state part;
    if (!read_part(bytes, &part))
        return false;
    struct map_state old = {.shape = machine->shape, .access = machine->access, .chains = machine->chains};
    free_part(&old);
    machine->shape = part.shape;
    machine->access = part.access;
    machine->chains = part.chains;
    machine->restore = part.restore;
    machine->notes = part.notes;
    machine->origin = part.origin;
    machine->changes = 0;
    compare_with_flags(machine); /* a snapshot may stand in for the FOUND that would have */
    tell_moves(machine);
    tell_shape(machine);
    tell_access(machine);
    return true;
}

static bool map_fits(struct span bytes, const struct smr_totals *totals)
{
    struct map_state part;
    if (totals->pairs != 0 || !read_part(bytes, &part))
        return false;
    free_part(&part);
    return true;
}

struct smr_machine map_machine_new(const struct map_flags *flags)
{
    static const struct smr_machine_ops ops = {
        .features = WIRE_FEATURE_COMPARE | WIRE_FEATURE_DOUBT | WIRE_FEATURE_SEATS | WIRE_FEATURE_PREFER | WIRE_FEATURE_SHAPE | WIRE_FEATURE_LIFE_CYCLE |
                    WIRE_FEATURE_RESTORE | WIRE_FEATURE_ACCESS | WIRE_FEATURE_NOTES | WIRE_FEATURE_MANAGERS | WIRE_FEATURE_ORIGIN |
                    WIRE_FEATURE_DATES | WIRE_FEATURE_ONLY_VOTER,
        .describe = map_describe,
        .name_order = order_text_write,
        .summarize = map_summarize,
        .apply = map_apply,
        .query = map_query,
        .digest = map_digest,
        .figures = map_figures,
        .destroy = map_destroy,
        .freeze = map_freeze,
        .save = map_save,
        .thaw = map_thaw,
        .restore = map_restore,
        .fits = map_fits,
    };
    struct map_machine *self = wire_calloc(1, sizeof *self);
    if (flags != NULL) {
        self->compares = flags->map != NULL;
        self->manager_count = flags->manager_count;
        self->conflict = flags->conflict;
        self->moved = flags->moved;
        self->shaped = flags->shaped;
        self->context = flags->context;
        self->store = flags->access;
        self->base = flags->base;
    }
    if (self->compares)
        wire_map_copy(&self->flags, flags->map);
    return (struct smr_machine){.ops = &ops, .self = self, .base = self->base};
}

const struct wire_map *map_machine_map(struct smr_machine machine)
{
    assert(machine.ops->apply == map_apply);
    return &((const struct map_machine *)machine.self)->shape.all.map;
}

const struct shape *map_machine_shape(struct smr_machine machine)
{
    assert(machine.ops->apply == map_apply);
    return &((const struct map_machine *)machine.self)->shape;
}

const struct wire_access *map_machine_access(struct smr_machine machine)
{
    assert(machine.ops->apply == map_apply);
    return &((const struct map_machine *)machine.self)->access;
}

bool map_machine_is_restoring(struct smr_machine machine)
{
    assert(machine.ops->apply == map_apply);
    return ((const struct map_machine *)machine.self)->restore.backup != 0;
}

const struct wire_chain *map_machine_chain(struct smr_machine machine, uint32_t partition)
{
    const struct map_machine *self = machine.self;
    assert(machine.ops->apply == map_apply);
    return partition < self->chains.count ? &self->chains.chains[partition] : NULL;
}
