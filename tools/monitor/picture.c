#include "tools/monitor/picture.h"

#include <assert.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "tools/monitor/compare.h"
#include "tools/monitor/evidence.h"
#include "tools/monitor/followers.h"
#include "tools/monitor/trouble.h"
#include "wire/cluster/activity.h"

/* --- words --------------------------------------------------------------------------------- */

const char *picture_state_text(enum picture_state state)
{
    static const char *const texts[] = {
#define X(name, text) [PICTURE_##name] = text,
        PICTURE_STATES(X)
#undef X
    };
    return texts[state];
}

const char *picture_role_text(enum picture_role role)
{
    static const char *const texts[] = {
#define X(name, text) [PICTURE_ROLE_##name] = text,
        PICTURE_ROLES(X)
#undef X
    };
    return texts[role];
}

bool picture_is_partial(const struct picture *self)
{
    for (size_t g = 0; g < self->group_count; g++) {
        for (wire_replica r = 0; r < self->groups[g].replica_count; r++) {
            const struct picture_replica *replica = &self->groups[g].replicas[r];
            if (replica->state == PICTURE_UP &&
                (replica->role == PICTURE_ROLE_NONE || replica->is_vote_unknown || !replica->applied.known))
                return true;
        }
    }
    return false;
}

bool picture_is_fit(const struct picture_replica *replica)
{
    return replica->votes && !replica->is_vote_unknown && !replica->is_low;
}

const char *picture_up_text(const struct picture_replica *replica)
{
    if (replica->is_full || replica->is_low)
        return "FULL";
    if (replica->is_too_old)
        return "TOO OLD";
    if (replica->is_vote_unknown)
        return "BUSY";
    return replica->votes ? "up" : "NO VOTE";
}

const char *picture_group_name(uint32_t group, char text[WIRE_NODE_TEXT_MAX])
{
    if (group == WIRE_GROUP_MANAGERS)
        snprintf(text, WIRE_NODE_TEXT_MAX, "m");
    else
        snprintf(text, WIRE_NODE_TEXT_MAX, "s%" PRIu32, group);
    return text;
}

const char *picture_group_title(uint32_t group, char text[WIRE_NODE_TEXT_MAX])
{
    return group == WIRE_GROUP_MANAGERS ? "managers" : picture_group_name(group, text);
}

const char *picture_leader_name(const struct picture_group *group, char text[WIRE_NODE_TEXT_MAX])
{
    bool is_known = group->has_leader || group->has_unseen_leader;
    return is_known ? wire_node_text(group->id, group->leader, text) : "none";
}

/* --- figures ------------------------------------------------------------------------------- */

static struct picture_number find_number(struct span figures, const char *name)
{
    struct wire_figure figure;
    if (!wire_figure_find(figures, name, &figure) || figure.is_text)
        return (struct picture_number){0};
    return (struct picture_number){.known = true, .value = figure.number};
}

struct picture_number picture_figure(const struct picture_replica *replica, const char *name)
{
    return find_number(wire_writer_span(&replica->figures), name);
}

bool picture_text(const struct picture_replica *replica, const char *name, struct span *text)
{
    struct wire_figure figure;
    if (!wire_figure_find(wire_writer_span(&replica->figures), name, &figure) || !figure.is_text)
        return false;
    *text = figure.text;
    return true;
}

static struct picture_number higher(struct picture_number a, struct picture_number b)
{
    return !a.known || (b.known && b.value > a.value) ? b : a;
}

static bool figures_are_sound(struct span figures)
{
    struct wire_figure figure;
    struct wire_reader in = wire_reader_of(figures);
    while (wire_figure_next(&in, &figure))
        continue;
    return wire_read_end(&in) == WIRE_OK;
}

/* --- a replica ----------------------------------------------------------------------------- */

static enum picture_state judge(const struct picture_replica *replica, uint64_t cluster,
                                const struct client_status *answer)
{
    const struct wire_sender *sender = &answer->sender;
    if (answer->error != WIRE_OK)
        return answer->refusal != NULL ? PICTURE_REFUSED : PICTURE_SILENT;
    /* stages.c judges the incarnation, by the managers' figures. */
    if (!client_status_is_of(answer, (struct client_node){NULL, cluster, replica->group, replica->id, sender->incarnation}))
        return PICTURE_STRANGER;
    return figures_are_sound(wire_writer_span(&answer->figures)) ? PICTURE_UP : PICTURE_GARBLED;
}

static enum picture_role role_of(struct span figures)
{
    struct wire_figure state;
    if (!wire_figure_find(figures, "proposer.state", &state) || !state.is_text)
        return PICTURE_ROLE_NONE;
    if (span_equal(state.text, span_text("leading")))
        return PICTURE_ROLE_LEADER;
    /* Asking, claiming and preparing are steps of one campaign. */
    return span_equal(state.text, span_text("following")) ? PICTURE_ROLE_FOLLOWER
                                                          : PICTURE_ROLE_CANDIDATE;
}

static struct wire_ballot ballot_of(struct span figures)
{
    struct picture_number round = find_number(figures, "proposer.leader_round");
    struct picture_number leader = find_number(figures, "proposer.leader_replica");
    if (!leader.known || leader.value >= WIRE_REPLICA_COUNT_MAX)
        return (struct wire_ballot){.round = round.value};
    return (struct wire_ballot){.round = round.value, .replica = (wire_replica)leader.value};
}

static void sort_figures(struct picture_replica *replica, struct span figures)
{
    struct wire_reader in = wire_reader_of(figures);
    struct wire_figure figure;
    for (const uint8_t *begin = in.at; wire_figure_next(&in, &figure); begin = in.at) {
        const bool is_activity = span_equal(figure.name, span_text(WIRE_ACTIVITY_FIGURE));
        wire_write_raw(is_activity ? &replica->activity : &replica->figures, span_of(begin, (size_t)(in.at - begin)));
    }
}

static void take_figures(struct picture_replica *replica, struct span figures)
{
    struct picture_number admitted = find_number(figures, "acceptor.admitted");
    sort_figures(replica, figures);
    replica->role = role_of(figures);
    replica->is_full = find_number(figures, "log.full").value != 0;
    replica->is_low = find_number(figures, "log.low").value != 0 ||
                      find_number(figures, "acceptor.full").value != 0;
    replica->votes = (!admitted.known || admitted.value != 0) && !replica->is_full;
    replica->is_vote_unknown = !find_number(figures, "acceptor.chosen_slot").known;
    replica->in_chain = find_number(figures, "chain.epoch").known;
    replica->whole = find_number(figures, "chain.whole").value != 0;
    replica->ballot = ballot_of(figures);
    replica->pid = find_number(figures, "process.pid");
    replica->applied = find_number(figures, "applier.applied_slot");
    /* A leader's proposer is ahead of its disk, a follower's acceptor of its proposer. */
    replica->chosen = higher(find_number(figures, "proposer.chosen_slot"),
                             find_number(figures, "acceptor.chosen_slot"));
}

static void take_answer(struct picture_replica *replica, uint64_t cluster,
                        const struct client_status *answer)
{
    replica->state = judge(replica, cluster, answer);
    replica->refusal = replica->state == PICTURE_REFUSED ? answer->refusal : NULL;
    if (replica->state == PICTURE_UP || replica->state == PICTURE_STRANGER)
        replica->sender = answer->sender;
    replica->cluster = client_status_cluster(answer);
    if (replica->state == PICTURE_UP)
        take_figures(replica, wire_writer_span(&answer->figures));
}

/* --- a group ------------------------------------------------------------------------------- */

/* Such a replica applies nothing more, whatever it says of itself: the group cannot count on it. */
static void find_too_old(struct picture_group *group)
{
    for (wire_replica r = 0; r < group->replica_count; r++) {
        struct picture_replica *replica = &group->replicas[r];
        replica->is_too_old = compare_is_too_old(group, replica);
        if (replica->is_too_old)
            replica->votes = replica->whole = false;
    }
}

static void find_leader(struct picture_group *group)
{
    struct wire_ballot highest = {0};
    for (wire_replica r = 0; r < group->replica_count; r++) {
        const struct picture_replica *replica = &group->replicas[r];
        if (replica->ballot.round > group->leader_round)
            group->leader_round = replica->ballot.round;
        if (replica->role != PICTURE_ROLE_LEADER ||
            (group->has_leader && ballot_compare(replica->ballot, highest) <= 0))
            continue;
        /* Two at once: the lower ballot was deposed and has not noticed yet. */
        group->has_leader = true;
        group->leader = r;
        highest = replica->ballot;
    }
}

/* A replica may name a dead leader for long, so it must also have heard from that leader lately. */
static void find_unseen_leader(struct picture_group *group)
{
    char figure[WIRE_FIGURE_NAME_MAX];
    for (wire_replica r = 0; r < group->replica_count && !group->has_leader; r++) {
        const struct picture_replica *replica = &group->replicas[r];
        const struct wire_ballot ballot = replica->ballot;
        if (replica->role != PICTURE_ROLE_FOLLOWER || ballot.round != group->leader_round ||
            !picture_figure(replica, "proposer.leader_replica").known ||
            ballot.replica >= group->replica_count ||
            group->replicas[ballot.replica].state != PICTURE_SILENT)
            continue;
        snprintf(figure, sizeof figure, "peer_%u.silent_ms", ballot.replica);
        struct picture_number silence = picture_figure(replica, figure);
        if (silence.known && silence.value < PICTURE_SILENCE_MS / 2) {
            group->has_unseen_leader = true;
            group->leader = ballot.replica;
        }
    }
}

static void find_bars(struct picture_group *group)
{
    for (wire_replica r = 0; r < group->replica_count; r++) {
        const struct picture_replica *replica = &group->replicas[r];
        group->chosen = higher(group->chosen, higher(replica->chosen, replica->applied));
        group->applied = higher(group->applied, replica->applied);
    }
    for (wire_replica r = 0; r < group->replica_count; r++) {
        struct picture_replica *replica = &group->replicas[r];
        if (!replica->applied.known)
            continue;
        replica->lag.known = true;
        replica->lag.value = group->chosen.value - replica->applied.value;
        group->lag = higher(group->lag, replica->lag);
    }
    if (group->has_leader && group->replicas[group->leader].applied.known)
        group->applied = group->replicas[group->leader].applied;
}

/* Returns true if the replica may be up, for all that this program knows. */
static bool is_hidden(const struct picture_replica *replica)
{
    return replica->state == PICTURE_UNKNOWN || replica->state == PICTURE_REFUSED;
}

/* Of a chain every member that has all it passed on may go on alone: the managers cut the others
 * out. Whoever knows an older epoch than somebody else may have been. */
static void count_members(struct picture_group *group)
{
    unsigned whole = 0, current = 0, unknown = 0;
    for (wire_replica r = 0; r < group->replica_count; r++) {
        const struct picture_replica *replica = &group->replicas[r];
        bool is_whole = replica->state == PICTURE_UP && replica->in_chain && replica->whole &&
                        replica->ballot.round == group->leader_round;
        whole += is_whole;
        current += is_whole && replica->is_current != PICTURE_UNPROVED;
        unknown += is_hidden(replica) || (replica->state == PICTURE_UP && replica->role == PICTURE_ROLE_NONE);
    }
    group->can_lose = current > 1 ? current - 1 : 0;
    group->majority_lost = whole + unknown == 0;
}

static bool is_chain(const struct picture_group *group)
{
    bool chain = false;
    for (wire_replica r = 0; r < group->replica_count; r++)
        chain |= group->replicas[r].state == PICTURE_UP && group->replicas[r].in_chain;
    return chain;
}

static void find_electorate(struct picture_group *group)
{
    struct wire_electorate newest = {0};
    for (wire_replica r = 0; r < group->replica_count; r++) {
        const struct picture_replica *replica = &group->replicas[r];
        struct wire_electorate known = {.number = (uint32_t)picture_figure(replica, "acceptor.electorate").value,
                                        .voters = (uint8_t)picture_figure(replica, "acceptor.voters").value,
                                        .before = (uint8_t)picture_figure(replica, "acceptor.voters_before").value};
        bool is_newer = newest.voters == 0 || wire_electorate_stamp(&known) > wire_electorate_stamp(&newest);
        if (known.voters != 0 && wire_electorate_seats(&known) <= WIRE_REPLICA_COUNT_MAX && is_newer)
            newest = known;
    }
    group->electorate = newest.voters != 0 ? newest : (struct wire_electorate){.voters = group->replica_count};
    if (group->wish == 0 || newest.voters == 0)
        group->wish = group->electorate.voters;
    group->needed = is_chain(group) ? wire_electorate_keepers(&group->electorate) : wire_electorate_seats(&group->electorate);
}

/* Among the first `count` seats. */
static void count_voters(struct picture_group *group, uint8_t count)
{
    unsigned majority = count / 2u + 1;
    unsigned voters = 0, current = 0, unknown = 0;
    for (wire_replica r = 0; r < count && r < group->replica_count; r++) {
        const struct picture_replica *replica = &group->replicas[r];
        bool may_vote = replica->state == PICTURE_UP && replica->votes;
        voters += may_vote && !replica->is_vote_unknown;
        current += may_vote && !replica->is_vote_unknown && replica->is_current != PICTURE_UNPROVED;
        unknown += is_hidden(replica) || (may_vote && replica->is_vote_unknown);
    }
    group->can_lose = current > majority ? current - majority : 0;
    group->majority_lost = voters + unknown < majority;
}

/* Until a change is settled, an election needs a majority of the voters before, too. */
static void count_spares(struct picture_group *group)
{
    unsigned before = UINT_MAX;
    for (wire_replica r = 0; r < group->replica_count; r++)
        group->up_count += group->replicas[r].state == PICTURE_UP;
    if (group->electorate.before != 0) {
        count_voters(group, group->electorate.before);
        before = group->can_lose;
    }
    count_voters(group, group->electorate.voters);
    if (before < group->can_lose)
        group->can_lose = before;
    if (is_chain(group))
        count_members(group);
    for (wire_replica r = 0; r < group->replica_count; r++)
        group->is_unseen |= group->replicas[r].state == PICTURE_REFUSED && !group->majority_lost;
}

/* addresses, answers: of this group, `given` of them, by replica. */
static void fill_group(struct picture_group *group, const char **addresses,
                       const struct client_status *answers, size_t given, uint64_t cluster)
{
    for (wire_replica r = 0; r < group->replica_count; r++) {
        struct picture_replica *replica = &group->replicas[r];
        replica->group = group->id;
        replica->id = r;
        if (r >= given)
            continue;
        snprintf(replica->address, sizeof replica->address, "%s", addresses[r]);
        take_answer(replica, cluster, &answers[r]);
    }
    find_too_old(group);
    find_leader(group);
    find_bars(group);
    find_electorate(group);
    evidence_judge(group);
    count_spares(group);
    if (!group->majority_lost)
        find_unseen_leader(group);
}

/* --- the whole ----------------------------------------------------------------------------- */

/* r as the first of them says by that figure that makes sense; 0: none does. */
static uint8_t said_replica_count(const struct client_status *answers, size_t count, const char *figure)
{
    for (size_t i = 0; i < count; i++) {
        struct picture_number said = {0};
        if (answers[i].error == WIRE_OK)
            said = find_number(wire_writer_span(&answers[i].figures), figure);
        if (said.value >= 1 && said.value <= WIRE_REPLICA_COUNT_MAX)
            return (uint8_t)said.value;
    }
    return 0;
}

/* Returns the answer of the manager that knows the latest change of their number; NULL if none knows one. */
static const struct client_status *knows_managers_best(const struct client_status *answers, size_t count)
{
    const struct client_status *best = NULL;
    uint64_t newest = 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t version =
            answers[i].error != WIRE_OK ? 0 : find_number(wire_writer_span(&answers[i].figures), "map.managers_version").value;
        best = version > newest ? &answers[i] : best;
        newest = version > newest ? version : newest;
    }
    return best;
}

/* own: the same answers, without those of other clusters. */
static void add_managers(struct picture *self, const struct picture_plan *plan,
                         const struct client_status *answers, const struct client_status *own)
{
    struct picture_group *group = &self->groups[self->group_count++];
    const struct client_status *best = knows_managers_best(own, plan->manager_count);
    uint8_t said = best != NULL ? said_replica_count(best, 1, "map.managers")
                                : said_replica_count(own, plan->manager_count, "proposer.replica_count");
    group->id = WIRE_GROUP_MANAGERS;
    group->wish = said_replica_count(best, best != NULL, "map.wished_managers");
    group->replica_count = said > plan->manager_count ? said : (uint8_t)plan->manager_count;
    fill_group(group, plan->addresses, answers, plan->manager_count, self->cluster);
}

/* The cluster's number where there is no map: the first server's word, else the managers'. */
static uint64_t said_cluster(const struct picture *self, const struct picture_plan *plan,
                             const struct client_status *servers)
{
    for (size_t i = 0; i < plan->server_count; i++) {
        if (servers[i].error == WIRE_OK)
            return servers[i].sender.cluster;
    }
    for (wire_replica r = 0; self->group_count > 0 && r < self->groups[0].replica_count; r++) {
        struct picture_number said = picture_figure(&self->groups[0].replicas[r], "map.cluster");
        if (said.value != 0)
            return said.value;
    }
    return 0;
}

static void add_servers(struct picture *self, const struct picture_plan *plan,
                        const struct client_status *answers, uint8_t rf, uint8_t wish)
{
    for (size_t first = 0; first < plan->server_count; first += rf) {
        struct picture_group *group = &self->groups[self->group_count++];
        size_t left = plan->server_count - first;
        group->id = (uint32_t)(first / rf);
        group->replica_count = rf;
        group->wish = wish;
        fill_group(group, plan->addresses + plan->manager_count + first, answers + first,
                   left < rf ? left : rf, self->cluster);
    }
}

const struct picture_group *picture_group(const struct picture *self, uint64_t group)
{
    for (size_t g = 0; g < self->group_count; g++) {
        if (self->groups[g].id == group)
            return &self->groups[g];
    }
    return NULL;
}

const struct picture_replica *picture_replica(const struct picture *self, uint32_t group,
                                              wire_replica id)
{
    const struct picture_group *found = picture_group(self, group);
    return found != NULL && id < found->replica_count ? &found->replicas[id] : NULL;
}

const struct picture_replica *picture_best(const struct picture_group *group)
{
    const struct picture_replica *best = &group->replicas[group->has_leader ? group->leader : 0];
    for (wire_replica r = 0; r < group->replica_count && !group->has_leader; r++) {
        if (group->replicas[r].applied.value > best->applied.value)
            best = &group->replicas[r];
    }
    return best;
}

/* Wrong addresses look like a cluster in which every node is down. Once the managers have given a
 * map, the addresses were right. */
static void find_unseen(struct picture *self, const struct picture_plan *plan)
{
    self->is_unseen = plan->manager_count > 0 && plan->cluster == 0 && self->up_count == 0;
    for (size_t g = 0; g < self->group_count && self->is_unseen; g++) {
        self->groups[g].is_unseen = true;
        self->groups[g].majority_lost = false;
    }
}

/* --- lifetime ------------------------------------------------------------------------------ */

/* The host that made the backup has another clock, which may be ahead. */
static void find_backup(struct picture *self, uint64_t now_s)
{
    const struct picture_group *managers = picture_group(self, WIRE_GROUP_MANAGERS);
    if (managers == NULL)
        return;
    struct picture_number made = picture_figure(picture_best(managers), "map.backup_time_s");
    self->notes_backups = made.known;
    if (made.value != 0)
        self->backup_age_s = (struct picture_number){.known = true, .value = now_s > made.value ? now_s - made.value : 0};
}

struct picture *picture_new(const struct picture_plan *plan, const struct client_status *answers)
{
    assert(plan->manager_count <= WIRE_REPLICA_COUNT_MAX);
    assert(plan->server_rf <= WIRE_REPLICA_COUNT_MAX);
    const struct client_status *servers = answers + plan->manager_count;
    const uint64_t cluster = plan->home != 0 ? plan->home : plan->cluster;
    struct client_status own[WIRE_REPLICA_COUNT_MAX];
    for (size_t i = 0; i < plan->manager_count; i++)
        own[i] = client_status_is_of(&answers[i], (struct client_node){NULL, cluster, WIRE_GROUP_MANAGERS, WIRE_NO_REPLICA, 0})
                     ? answers[i] : (struct client_status){.error = WIRE_FAILED};
    uint8_t rf = plan->server_rf;
    if (rf == 0)
        rf = said_replica_count(own, plan->manager_count, "map.server_rf");
    if (rf == 0)
        rf = said_replica_count(servers, plan->server_count, "proposer.replica_count");
    if (rf == 0)
        rf = 1; /* nobody answers: any division will do */
    struct picture *self = wire_calloc(1, sizeof *self);
    size_t groups = 1 + (plan->server_count + rf - 1) / rf;
    self->groups = wire_calloc(groups, sizeof *self->groups);
    self->cluster = cluster;
    if (plan->manager_count > 0)
        add_managers(self, plan, answers, own);
    if (cluster == 0)
        self->cluster = said_cluster(self, plan, servers);
    self->servers_known = plan->map_problem == NULL;
    self->map_problem = plan->map_problem;
    add_servers(self, plan, servers, rf, said_replica_count(own, plan->manager_count, "map.wished_replicas"));
    assert(self->group_count <= groups);
    for (size_t g = 0; g < self->group_count; g++) {
        self->partition_count += self->groups[g].id != WIRE_GROUP_MANAGERS;
        self->replica_count += self->groups[g].replica_count;
        self->up_count += self->groups[g].up_count;
    }
    find_unseen(self, plan);
    find_backup(self, plan->time_s);
    followers_find(self);
    trouble_find(self);
    return self;
}

void picture_free(struct picture **picture)
{
    struct picture *self = *picture;
    *picture = NULL;
    if (self == NULL)
        return;
    for (size_t g = 0; g < self->group_count; g++) {
        for (wire_replica r = 0; r < self->groups[g].replica_count; r++) {
            wire_writer_free(&self->groups[g].replicas[r].figures);
            wire_writer_free(&self->groups[g].replicas[r].activity);
        }
    }
    free(self->groups);
    free(self->troubles);
    free(self->notices);
    free(self->engines);
    free(self);
}
