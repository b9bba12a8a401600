/* The steps stand in the order in which they run. Each one ends with `then`, which names a task and
 * the step that takes its result. */
#include "server/joiner/joiner.h"

#include <inttypes.h>

#include "server/joiner/refusals.h"
#include "server/store/kv_founding.h"
#include "smr/applier/image.h"
#include "smr/config.h"
#include "wire/log/feature.h"

enum {
    NO_TIMEOUT = -1,
    SILENT_ROUNDS_MAX = 20, /* of JOIN_STATUS_MS and JOIN_PAUSE_MS */
};

typedef enum join_task step_fn(struct joiner *self);

static step_fn hear_managers, check_directory, check_left_over, open_directory, begin_joining;
static step_fn read_shape, check_flags, look_for_remains, judge_remains;
static step_fn choose_birth, judge_seat, count_peers, await_peers, catch_up, end_catching_up;
static step_fn hear_format, look_again, hear_shape_again;
static step_fn take_birth, register_birth, hear_verdict, note_voters, note_cluster, serve;

static enum join_task then(struct joiner *self, enum join_task task, step_fn *next)
{
    self->next = next;
    return task;
}

static enum join_task ask(struct joiner *self, enum join_task task, int64_t timeout_ms,
                          step_fn *next)
{
    self->timeout_ms = timeout_ms;
    return then(self, task, next);
}

static bool is_in_chain(const struct joiner *self)
{
    return self->flags.protocol == WIRE_PROTOCOL_CHAIN;
}

static wire_incarnation incarnation_of(const struct joiner *self)
{
    return self->shape.lifecycles[self->flags.partition].incarnation;
}

/* Returns true if the group changes from or to one replica, and this is that one. */
static bool is_needed_for_change(const struct joiner *self)
{
    return self->flags.replica == 0 && !is_in_chain(self) &&
           wire_electorate_needs_only_voter(&self->plan.electorate);
}

static void take_shape(struct joiner *self)
{
    const struct join_flags *flags = &self->flags;
    wire_shape_free(&self->shape);
    self->shape = self->result.shape;
    self->result.shape = (struct wire_shape){0};
    self->listed = wire_map_has(&self->shape.map, flags->partition, flags->replica)
                       ? wire_shape_address(&self->shape, flags->partition, flags->replica)
                       : NULL;
}

/* Returns false if it refuses the answer. Older managers know no plans: then the flags are right. */
static bool take_plan(struct joiner *self)
{
    const struct wire_electorate *electorate = &self->plan.electorate;
    uint8_t count = self->flags.replica_count;
    if (self->result.error == WIRE_MALFORMED && self->shape.orders == 0)
        self->plan = (struct wire_plan){.electorate = {.voters = count}, .seats = count};
    else if (join_refuses_answer(self))
        return false;
    else
        self->plan = self->result.plan;
    assert(electorate->voters != 0);
    bool asks_before = electorate->before != 0 && !is_in_chain(self) && !is_needed_for_change(self);
    self->seats = asks_before ? electorate->before : wire_electorate_seats(electorate);
    return true;
}

static enum join_task refuse_stranger(struct joiner *self, uint64_t cluster)
{
    join_refuse(self, WIRE_EXIT_TOPOLOGY,
                "the managers know no replica %u of partition %" PRIu32 " in cluster %016" PRIx64,
                self->flags.replica, self->flags.partition, cluster);
    return JOIN_REFUSE;
}

/* --- a directory that knows its cluster ------------------------------------------------------- */

static enum join_task begin(struct joiner *self)
{
    if (self->identity.cluster == 0)
        return open_directory(self);
    return ask(self, JOIN_FIND_MANAGERS, JOIN_MANAGERS_MS, hear_managers);
}

static enum join_task hear_managers(struct joiner *self)
{
    if (self->result.error != WIRE_FAILED || !self->result.is_left_over)
        return check_directory(self);
    /* If it served, slow managers would make it start again without end. */
    smr_out_say(&self->lines, false, "this partition has begun anew; waiting for the managers");
    return ask(self, JOIN_READ_SHAPE, NO_TIMEOUT, check_directory);
}

/* A directory that has seen no change of its group goes by the number in the flags. If they name the
 * size that the operator has ordered since, the replica starts with its founding size, and learns of
 * the change from its peers. Returns false if it refuses the flags. */
static bool take_founding_size(struct joiner *self)
{
    const uint8_t founded = self->identity.replica_count, given = self->flags.replica_count;
    if (self->identity.keepers != 0 || given == founded)
        return true;
    if (self->shape.orders == 0 || given != self->shape.wished_replicas || given == 1)
        return !join_refuse(self, WIRE_EXIT_TOPOLOGY,
                            "backer_path '%s' was founded with %u replicas; the flags say %u; give "
                            "the same flags or another directory",
                            join_path(self), founded, given);
    self->seats = self->flags.replica_count = founded;
    return true;
}

static enum join_task check_directory(struct joiner *self)
{
    if (join_refuses_answer(self))
        return JOIN_REFUSE;
    self->is_unmanaged = self->result.error == WIRE_FAILED;
    take_shape(self);
    if (!take_founding_size(self))
        return JOIN_REFUSE;
    if (self->shape.map.cluster != 0 && join_refuses_flags(self, self->identity.cluster))
        return JOIN_REFUSE;
    if (self->listed == NULL)
        return then(self, JOIN_CHECK_ADDRESS, open_directory);
    self->starts_over =
        wire_shape_is_bygone(&self->shape, self->flags.partition, self->identity.birth);
    if (join_refuses_old_disk(self))
        return JOIN_REFUSE;
    if (self->starts_over && !self->flags.accept_data_loss)
        return then(self, JOIN_FIND_SELF, check_left_over);
    return then(self, JOIN_CHECK_ADDRESS, open_directory);
}

/* A server that was left running must not take the seat of a new machine. */
static enum join_task check_left_over(struct joiner *self)
{
    if (self->result.is_here)
        return then(self, JOIN_CHECK_ADDRESS, open_directory);
    join_refuse(self, WIRE_EXIT_IDENTITY,
                "backer_path '%s' is out of date: partition s%" PRIu32
                " has begun anew, with this replica at '%s'; this server is not needed, unless "
                "that address leads here: then give it an empty directory",
                join_path(self), self->flags.partition, self->listed);
    return JOIN_REFUSE;
}

static enum join_task open_directory(struct joiner *self)
{
    if (self->shape.map.cluster != 0 && self->listed == NULL)
        smr_out_warn(&self->lines, "this replica is not in use any more; it can be stopped");
    return then(self, JOIN_OPEN, begin_joining);
}

static enum join_task start_over(struct joiner *self, step_fn *next)
{
    smr_out_say(&self->lines, false,
                "partition s%" PRIu32 " has begun anew; backer_path '%s' is of its earlier "
                "incarnation, which gave all its keys away, and is emptied",
                self->flags.partition, join_path(self));
    self->has_caught_up = false;
    return then(self, JOIN_WIPE, next);
}

static enum join_task begin_joining(struct joiner *self)
{
    bool may_ask_peers = self->identity.birth.generation > 1;
    if (self->starts_over)
        return start_over(self, read_shape);
    if (self->identity.cluster == 0 || !(self->state.admitted || may_ask_peers))
        return read_shape(self);
    if (self->is_unmanaged)
        smr_out_warn(&self->lines,
                     "the managers do not answer; starting without them, in cluster %016" PRIx64,
                     self->identity.cluster);
    return JOIN_SERVE;
}

/* --- a new directory -------------------------------------------------------------------------- */

static enum join_task read_shape(struct joiner *self)
{
    return ask(self, JOIN_READ_SHAPE, NO_TIMEOUT, check_flags);
}

static enum join_task check_flags(struct joiner *self)
{
    if (join_refuses_answer(self))
        return JOIN_REFUSE;
    take_shape(self);
    if (self->shape.map.cluster == 0)
        return then(self, JOIN_PAUSE, read_shape);
    if (join_refuses_flags(self, self->identity.cluster) || join_refuses_flags(self, 0) ||
        join_refuses_memory(self))
        return JOIN_REFUSE;
    return then(self, JOIN_CHECK_ADDRESS, look_for_remains);
}

/* A server may have died while it joined an earlier incarnation, and left a birth or a state. */
static enum join_task look_for_remains(struct joiner *self)
{
    if (wire_shape_is_bygone(&self->shape, self->flags.partition, self->identity.birth))
        return start_over(self, choose_birth);
    if (incarnation_of(self) == 0 || self->flags.backer_path == NULL ||
        self->identity.birth.generation != 0)
        return choose_birth(self);
    return then(self, JOIN_READ_IMAGE, judge_remains);
}

static enum join_task judge_remains(struct joiner *self)
{
    struct smr_image image;
    bool is_earlier = self->result.image != NULL &&
                      smr_image_decode(buf_span(self->result.image), &image) == WIRE_OK &&
                      image.cluster == self->shape.map.cluster &&
                      image.group == self->flags.partition &&
                      image.incarnation < incarnation_of(self);
    buf_unref(&self->result.image);
    return is_earlier ? start_over(self, choose_birth) : choose_birth(self);
}

static enum join_task choose_birth(struct joiner *self)
{
    struct wire_birth own = self->identity.birth;
    if (own.generation > 0 && birth_equal(own, join_registered(self)))
        return register_birth(self);
    return ask(self, JOIN_READ_PLAN, NO_TIMEOUT, judge_seat);
}

/* --- a seat's first disk ---------------------------------------------------------------------- */

static bool is_founding_seat(const struct joiner *self)
{
    return self->plan.electorate.number == 0 && self->flags.replica < self->plan.electorate.voters;
}

/* A replica that starts late may have a vote already. An added one gets it once it has caught up. */
static bool may_be_needed(const struct joiner *self)
{
    const uint8_t voters = wire_electorate_seats(&self->plan.electorate);
    return is_in_chain(self) ? is_founding_seat(self) : self->flags.replica < voters;
}

static uint64_t features_of_peers(const struct joiner *self)
{
    uint64_t features = 0;
    for (wire_replica i = 0; i < self->seats; i++)
        features |= joiner_peer_figure(self, i, "applier.features");
    return features;
}

/* It needs no peer, but takes their format. Only a seat with a disk can answer. */
static enum join_task ask_for_format(struct joiner *self)
{
    self->asked = 0;
    for (wire_replica i = 0; i < self->seats && i < self->shape.map.server_rf; i++)
        self->asked |= (unsigned)join_has_disk_in(self, i) << i;
    return self->asked == 0 ? take_birth(self) : then(self, JOIN_ASK_PEERS, hear_format);
}

/* Peers may be busy for a while, or out of reach at their ports for clients. A voter does not
 * wait, since its group may need it for a majority. */
static enum join_task hear_format(struct joiner *self)
{
    if (features_of_peers(self) == 0 && !may_be_needed(self) &&
        ++self->silent_rounds < SILENT_ROUNDS_MAX)
        return then(self, JOIN_PAUSE, ask_for_format);
    return catch_up(self);
}

/* --- a seat that had another disk ------------------------------------------------------------- */

static enum join_task accept_loss(struct joiner *self)
{
    if (join_refuses_loss(self))
        return JOIN_REFUSE;
    if (self->flags.backer_path == NULL)
        smr_out_warn(&self->lines, "started before; its data were in memory only and are lost");
    else
        smr_out_warn(&self->lines, "started before from another directory; its data are lost, as "
                                   "--accept_data_loss allows");
    return take_birth(self);
}

static enum join_task judge_seat(struct joiner *self)
{
    const struct wire_electorate *electorate = &self->plan.electorate;
    if (!take_plan(self))
        return JOIN_REFUSE;
    if (!join_had_disk(self))
        return ask_for_format(self);
    if (wire_plan_is_only_voter(&self->plan, self->flags.replica))
        return accept_loss(self);
    if (self->seats > self->shape.map.server_rf) /* the group has grown since the shape was read */
        return look_again(self);
    if (electorate->before != 0 && !is_in_chain(self) && !is_needed_for_change(self) &&
        !self->said_changing) {
        smr_out_warn(&self->lines,
                     "recovering: this replica lost its disk, and returns once its group has "
                     "changed from %u to %u replicas; if that needs the lost disk, save the data "
                     "with madkv-admin backup or salvage",
                     electorate->before, electorate->voters);
        self->said_changing = true;
    }
    self->asked = (1U << self->seats) - 1;
    return then(self, JOIN_ASK_PEERS, count_peers);
}

/* So many must remember: a majority that votes, or one member of a chain that answers reads. */
static unsigned peers_needed(const struct joiner *self)
{
    return is_in_chain(self) ? 1 : smr_quorum(self->seats);
}

static bool is_up(const struct joiner *self, wire_replica replica)
{
    const struct client_status *peer = &self->result.peers[replica];
    return peer->error == WIRE_OK && peer->sender.cluster == self->shape.map.cluster &&
           peer->sender.group == self->flags.partition && peer->sender.replica == replica &&
           peer->sender.incarnation == incarnation_of(self);
}

uint64_t joiner_peer_figure(const struct joiner *self, wire_replica replica, const char *name)
{
    struct wire_figure figure;
    struct span figures = wire_writer_span(&self->result.peers[replica].figures);
    return is_up(self, replica) && wire_figure_find(figures, name, &figure) ? figure.number : 0;
}

static bool remembers(const struct joiner *self, wire_replica replica)
{
    const char *name = is_in_chain(self) ? "chain.serves_reads" : "acceptor.admitted";
    bool waits_for_all = joiner_peer_figure(self, replica, "chain.old_disk") != 0;
    return joiner_peer_figure(self, replica, name) != 0 ||
           (waits_for_all && self->flags.accept_data_loss);
}

static void say_waiting(struct joiner *self)
{
    wire_replica silent = 0;
    while (silent + 1 < self->seats && (silent == self->flags.replica || remembers(self, silent)))
        silent++;
    if (is_in_chain(self))
        smr_out_warn(&self->lines,
                     "recovering: this replica lost its disk, and returns once another replica of "
                     "its chain is up with all acknowledged writes; waiting for replica %u first",
                     silent);
    else
        smr_out_warn(&self->lines,
                     "recovering: this replica lost its disk, and returns once %u of the %u others "
                     "are up and vote; waiting for replica %u first",
                     peers_needed(self), self->seats - (self->flags.replica < self->seats), silent);
    self->said_waiting = true;
}

static void say_loss(struct joiner *self)
{
    const struct wire_electorate *electorate = &self->plan.electorate;
    smr_out_warn(&self->lines,
                 "recovering: this replica lost its disk while its group changes from %u to %u "
                 "replicas, and only that disk may hold the newest writes; %s",
                 electorate->before, electorate->voters,
                 self->flags.accept_data_loss
                     ? "they are lost, as --accept_data_loss allows"
                     : "start it on that disk, or give --accept_data_loss to go on with the "
                       "others' data");
    self->said_loss = true;
}

/* Returns true if the keeper will find its witnesses (smr/keeper/only_voter.c). */
static bool find_witnesses(struct joiner *self)
{
    const struct wire_electorate *electorate = &self->plan.electorate;
    unsigned unpromised = 0;
    wire_replica missing = 0;
    for (wire_replica i = self->seats - 1; i > 0; i--) {
        uint64_t known = joiner_peer_figure(self, i, "api.features_known");
        uint64_t round = joiner_peer_figure(self, i, "acceptor.promised_round");
        if (remembers(self, i) && (known & WIRE_FEATURE_ONLY_VOTER) != 0)
            unpromised += wire_electorate_is_after(electorate, round);
        else
            missing = i;
    }
    if (wire_electorate_rules_out_loss(electorate, unpromised))
        return true;
    if (missing != 0 && !self->said_waiting)
        smr_out_warn(&self->lines,
                     "recovering: this replica lost its disk while its group changes, and needs "
                     "the others to be up, vote and run this version; waiting for replica %u first",
                     missing);
    self->said_waiting |= missing != 0;
    if (missing == 0 && !self->said_loss)
        say_loss(self);
    return missing == 0 && self->flags.accept_data_loss;
}

/* A registration puts the earlier disk out of date for good, so it waits until the group does not
 * miss that disk. If all replicas were started on wrong directories, the right ones stay good.
 *
 * But if this seat went back in time, and so did all the others, they resume only once it has
 * answered them (smr/keeper/doubt.c). So it registers at once. */
static enum join_task count_peers(struct joiner *self)
{
    unsigned count = 0;
    unsigned outdated = 0;
    unsigned refilled = 0;
    self->up = 0;
    for (wire_replica i = 0; i < self->seats; i++) {
        self->up |= (unsigned)is_up(self, i) << i;
        count += remembers(self, i);
        refilled +=
            remembers(self, i) && joiner_peer_figure(self, i, "acceptor.has_gone_back") != 0;
        outdated += joiner_peer_figure(self, i, "acceptor.doubt") == WIRE_DOUBT_OUTDATED;
    }
    if ((self->up >> self->flags.replica & 1) != 0) {
        join_refuse(self, WIRE_EXIT_IDENTITY, JOIN_RUNS_ALREADY, self->listed, join_path(self));
        return JOIN_REFUSE;
    }
    bool is_awaited = self->marks.has_gone_back && count < peers_needed(self) &&
                      count == refilled && outdated + refilled >= smr_quorum(self->seats);
    self->are_peers_ready = count >= peers_needed(self) || is_awaited;
    if (is_needed_for_change(self))
        self->are_peers_ready = find_witnesses(self);
    else if (!self->are_peers_ready && !self->said_waiting)
        say_waiting(self);
    return self->flags.accept_data_loss ? await_peers(self)
                                        : then(self, JOIN_FIND_SELF, await_peers);
}

/* The servers of a second cluster, given these managers, must not take the first one's seats. */
static enum join_task await_peers(struct joiner *self)
{
    bool is_found = self->flags.accept_data_loss || self->result.is_here;
    if (self->are_peers_ready && is_found)
        return then(self, JOIN_CHECK_PEERS, catch_up);
    if (!is_found && !self->said_not_found)
        smr_out_warn(
            &self->lines,
            "recovering: this replica lost its disk, and returns once it is found at '%s', where "
            "the managers send its clients; if it has moved, run 'madkv-admin replace'; if that "
            "address leads here for clients only, give --accept_data_loss",
            self->listed);
    self->said_not_found |= !is_found;
    return then(self, JOIN_PAUSE, look_again);
}

/* Meanwhile the replica may have moved, other seats may vote, or the partition may have begun anew. */
static enum join_task look_again(struct joiner *self)
{
    return ask(self, JOIN_READ_SHAPE, NO_TIMEOUT, hear_shape_again);
}

static enum join_task hear_shape_again(struct joiner *self)
{
    uint64_t cluster = self->shape.map.cluster;
    if (join_refuses_answer(self))
        return JOIN_REFUSE;
    if (self->result.shape.map.cluster == 0)
        return then(self, JOIN_PAUSE, look_again);
    take_shape(self);
    if (self->shape.map.cluster != cluster || self->listed == NULL)
        return refuse_stranger(self, cluster);
    return join_refuses_memory(self) ? JOIN_REFUSE : look_for_remains(self);
}

/* The directory first gets its group's format, so that the snapshot needs no conversion.
 * A first disk catches up later, since it replaces none. So does a disk that went back: as a guest
 * it could not answer peers that go back next. */
static enum join_task catch_up(struct joiner *self)
{
    if (self->identity.format < WIRE_RECORD_FORMAT_SORTED &&
        (features_of_peers(self) & WIRE_FEATURE_SORTED) != 0) {
        wire_identity_raise_format(&self->identity, WIRE_RECORD_FORMAT_SORTED);
        return then(self, JOIN_PUT_IDENTITY, catch_up);
    }
    return self->has_caught_up || self->marks.has_gone_back || !join_had_disk(self)
               ? take_birth(self)
               : then(self, JOIN_CATCH_UP, end_catching_up);
}

/* A fetch takes a while, and the group may have changed. */
static enum join_task end_catching_up(struct joiner *self)
{
    self->has_caught_up = true;
    return self->result.has_fetched ? look_again(self) : take_birth(self);
}

/* --- the registration ------------------------------------------------------------------------- */

/* An earlier process may have ended after its admission, and other disks may have voted since. So
 * the admission goes before the birth changes. */
static enum join_task take_birth(struct joiner *self)
{
    uint32_t known = join_registered(self).generation;
    if (self->identity.birth.generation > known)
        return register_birth(self);
    if (self->state.admitted) {
        self->state.admitted = false;
        return then(self, JOIN_PUT_STATE, take_birth);
    }
    self->identity.birth =
        (struct wire_birth){.generation = known + 1, .nonce = wire_random_next(&self->random)};
    self->identity.is_founder = false;
    return then(self, JOIN_PUT_IDENTITY, register_birth);
}

static enum join_task register_birth(struct joiner *self)
{
    self->call = (struct wire_map_call){.op = WIRE_MAP_REGISTER,
                                        .cluster = self->shape.map.cluster,
                                        .partition = self->flags.partition,
                                        .replica = self->flags.replica,
                                        .birth = self->identity.birth,
                                        .incarnation = incarnation_of(self),
                                        .is_quepaxa = self->flags.protocol == WIRE_PROTOCOL_QUEPAXA,
                                        .has_tags = self->shape.founded_tags};
    bool has_followers = !is_in_chain(self) && self->plan.seats > self->plan.wish &&
                         wire_plan_is_only_voter(&self->plan, self->flags.replica);
    if (join_had_disk(self) && (is_needed_for_change(self) || has_followers))
        self->call.stamp = wire_electorate_stamp(&self->plan.electorate);
    return ask(self, JOIN_REGISTER, NO_TIMEOUT, hear_verdict);
}

static enum join_task await_upgrade(struct joiner *self)
{
    if (!self->said_old_managers)
        smr_out_warn(&self->lines,
                     "recovering: this replica lost its disk while its group changes, "
                     "and returns once the managers' upgrade is finished");
    self->said_old_managers = true;
    return then(self, JOIN_PAUSE, look_again);
}

static enum join_task hear_verdict(struct joiner *self)
{
    if (self->result.error == WIRE_MALFORMED && self->call.stamp != 0)
        return await_upgrade(self);
    if (join_refuses_answer(self))
        return JOIN_REFUSE;
    self->has_caught_up = false; /* a refusal may last long */
    if (self->result.verdict == WIRE_MAP_REBORN)
        return then(self, JOIN_PAUSE, look_again);
    if (self->result.verdict != WIRE_MAP_OK)
        return refuse_stranger(self, self->shape.map.cluster);
    return ask(self, JOIN_READ_PLAN, NO_TIMEOUT, note_voters);
}

static bool is_first_disk(const struct joiner *self)
{
    return self->identity.birth.generation <= self->shape.bygone[self->flags.partition] + 1;
}

/* A first disk may vote at once, and so may an only voter. In a chain the managers name the members.
 * This comes before the cluster: a first disk that knew its cluster and could not vote would wait
 * for ever. */
static enum join_task note_voters(struct joiner *self)
{
    const struct wire_electorate *electorate = &self->plan.electorate;
    if (!take_plan(self))
        return JOIN_REFUSE;
    bool is_implied = electorate->number == 0 && electorate->voters == self->flags.replica_count;
    if (!is_implied &&
        wire_electorate_stamp(electorate) >= wire_electorate_stamp(&self->state.electorate))
        self->state.electorate = *electorate;
    self->state.admitted |= is_first_disk(self) || is_in_chain(self) ||
                            wire_plan_is_only_voter(&self->plan, self->flags.replica);
    return then(self, JOIN_PUT_STATE, note_cluster);
}

static enum join_task note_cluster(struct joiner *self)
{
    const struct kv_founding founding = kv_founding_in(&self->shape, self->flags.partition);
    struct wire_identity *identity = &self->identity;
    identity->cluster = self->shape.map.cluster;
    identity->partitions = founding.partitions;
    identity->has_tags = founding.tags;
    identity->incarnation = founding.incarnation;
    identity->is_founder = is_first_disk(self) && is_founding_seat(self);
    if (founding.partition >= founding.partitions) /* programs of format 4 would give it slots */
        wire_identity_raise_format(identity, WIRE_RECORD_FORMAT_NOTED);
    return then(self, JOIN_PUT_IDENTITY, serve);
}

static enum join_task serve(struct joiner *self)
{
    assert(birth_equal(self->identity.birth, self->call.birth));
    return JOIN_SERVE;
}

/* --- the role --------------------------------------------------------------------------------- */

void joiner_init(struct joiner *self, const struct join_flags *flags, uint64_t seed)
{
    *self = (struct joiner){
        .flags = *flags, .seats = flags->replica_count, .next = begin, .random = {seed}};
}

void joiner_free(struct joiner *self)
{
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        wire_writer_free(&self->result.peers[i].figures);
    wire_shape_free(&self->result.shape);
    buf_unref(&self->result.image);
    wire_shape_free(&self->shape);
    buf_unref(&self->refusal);
    smr_out_free(&self->lines);
}

enum join_task joiner_step(struct joiner *self)
{
    step_fn *step = self->next;
    self->next = NULL;
    enum join_task task = step(self);
    assert((task == JOIN_REFUSE) == (self->refusal != NULL));
    assert((task >= JOIN_SERVE) == (self->next == NULL));
    return task;
}
