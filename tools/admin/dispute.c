/* madkv-admin diff and keep: an operator sees how replicas differ, and names the right one
 * (smr/keeper/keep.c). Both commands go by the nodes' own answers, since the managers may be the
 * group that has stopped. */
#include "tools/admin/dispute.h"

#include <stdio.h>
#include <strings.h>

#include "tools/admin/differences.h"
#include "tools/monitor/gather.h"
#include "tools/admin/retry.h"
#include "tools/admin/survey.h"
#include "tools/monitor/evidence.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"
#include "wire/log/marks.h"

#define STATUS_PATIENCE (5 * WIRE_SECOND) /* for all keys that `status` shows */
#define KEEP_PATIENCE (30 * WIRE_SECOND)  /* while no replica fetches anything */

enum { STATUS_KEYS = 10, ANSWER_MS = 3000, LOOK_AGAIN_MS = 500 };

static const char *name_of(const struct picture_replica *replica, char text[WIRE_NODE_TEXT_MAX])
{
    return wire_node_text(replica->group, replica->id, text);
}

/* A busy node may miss one question. */
static struct picture *look(struct gather *gather)
{
    struct picture *picture = gather_picture(gather);
    for (int i = 1; i < SURVEY_ROUNDS && picture->up_count < picture->replica_count; i++) {
        picture_free(&picture);
        picture = gather_picture(gather);
    }
    return picture;
}

/* Returns the node, which is up. Else it says why not, and returns NULL or ends the program. */
static const struct picture_replica *take_node(const struct admin *admin,
                                               const struct picture *picture, const char *given)
{
    char name[WIRE_NODE_TEXT_MAX];
    for (size_t g = 0; g < picture->group_count; g++) {
        for (wire_replica r = 0; r < picture->groups[g].replica_count; r++) {
            const struct picture_replica *replica = &picture->groups[g].replicas[r];
            if (strcasecmp(given, name_of(replica, name)) != 0)
                continue;
            if (replica->state == PICTURE_UP)
                return replica;
            wire_say("%s does not answer: start it", name);
            return NULL;
        }
    }
    if (picture->servers_known)
        wire_flags_fail(admin->program, NULL, given, "a node of this cluster, such as s0.1 or m.2");
    wire_say("'%s' cannot be found: %s", given, picture->reason);
    return NULL;
}

static uint64_t doubt_of(const struct picture_replica *replica)
{
    return picture_figure(replica, "acceptor.doubt").value;
}

/* Returns NULL, or why the replica sends no state. */
static const char *find_withheld(const struct picture_replica *replica)
{
    if (doubt_of(replica) == WIRE_DOUBT_DIVERGED)
        return "is outvoted, and sends its state to nobody";
    return picture_figure(replica, "checkpoint.under_way").known ? NULL : "has no state on a disk";
}

/* --- showing ---------------------------------------------------------------------------------- */

static void describe_group(const struct picture_group *group, wire_time deadline,
                           struct wire_writer *out)
{
    char one[WIRE_NODE_TEXT_MAX];
    char other[WIRE_NODE_TEXT_MAX];
    for (wire_replica r = 0; r < group->replica_count; r++) {
        wire_replica peer;
        if (evidence_difference(group, &group->replicas[r], &peer) == 0 ||
            find_withheld(&group->replicas[r]) != NULL ||
            find_withheld(&group->replicas[peer]) != NULL)
            continue;
        name_of(&group->replicas[r], one);
        name_of(&group->replicas[peer], other);
        wire_write_format(out, "Keys that differ between %s and %s:\n", one, other);
        if (!differences_describe(&group->replicas[r], &group->replicas[peer], STATUS_KEYS,
                                  deadline, out))
            wire_write_format(out,
                              "  They cannot be read at once: run 'madkv-admin diff %s %s' with an "
                              "admin key.\n",
                              one, other);
        return;
    }
}

void dispute_describe(const struct picture *picture, struct wire_writer *out)
{
    wire_time deadline = client_clock() + STATUS_PATIENCE;
    for (size_t g = 0; g < picture->group_count; g++) {
        if (picture->groups[g].id != WIRE_GROUP_MANAGERS)
            describe_group(&picture->groups[g], deadline, out);
    }
}

static int diff(const struct admin *admin, const struct picture *picture, char **arguments)
{
    struct wire_writer out = {0};
    const struct picture_replica *one = take_node(admin, picture, arguments[0]);
    const struct picture_replica *other = take_node(admin, picture, arguments[1]);
    if (one == NULL || other == NULL)
        return WIRE_EXIT_FAILED;
    if (one->group != other->group || one == other || one->group == WIRE_GROUP_MANAGERS)
        wire_flags_fail(admin->program, NULL, arguments[1], "another replica of one partition");
    const struct picture_replica *unread = find_withheld(one) != NULL ? one : other;
    if (find_withheld(unread) != NULL) {
        wire_say("%s %s", arguments[unread == other], find_withheld(unread));
        return WIRE_EXIT_FAILED;
    }
    bool is_read = differences_describe(one, other, SIZE_MAX, WIRE_NEVER, &out);
    if (!is_read)
        wire_say("a replica has stopped sending its state: check its log, and that this is an "
                 "admin key");
    bool is_shown = is_read && wire_print(wire_writer_span(&out));
    wire_writer_free(&out);
    return is_shown ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

static int run_diff(const struct admin *admin, int count, char **arguments)
{
    (void)count;
    if (admin->json)
        wire_flags_fail(admin->program, NULL, "--json", "no such flag: diff prints text only");
    struct gather *gather = gather_of(admin->cluster);
    struct picture *picture = look(gather);
    int status = diff(admin, picture, arguments);
    picture_free(&picture);
    gather_free(&gather);
    return status;
}

const struct admin_command admin_diff = {
    .name = "diff",
    .arguments = "NODE NODE",
    .argument_min = 2,
    .argument_max = 2,
    .purpose = "list the keys whose values differ between two replicas of a partition",
    .more = "It reads all pairs of both replicas, once or twice, while they serve. That needs an\n"
            "admin key if the cluster has keys. `status` shows the first ten such keys.",
    .run = run_diff,
};

/* --- keeping ---------------------------------------------------------------------------------- */

static bool lacks_state(const struct picture_replica *replica)
{
    return picture_figure(replica, "acceptor.stateless").value != 0;
}

static bool is_stranded(const struct picture_replica *replica)
{
    return picture_figure(replica, "acceptor.is_stranded").value != 0;
}

/* Returns NULL, or why the replica does not obey. */
static const char *order(const struct picture_replica *replica, const struct picture_replica *kept)
{
    char name[WIRE_NODE_TEXT_MAX];
    const struct client_order order = {.address = replica->address,
                                       .cluster = replica->sender.cluster,
                                       .group = replica->group,
                                       .action = WIRE_ADMIN_KEEP,
                                       .replica = kept->id};
    enum wire_admin_outcome outcome;
    if (client_give_order(&order, ANSWER_MS, &outcome) != WIRE_OK || outcome == WIRE_ADMIN_DONE ||
        outcome == WIRE_ADMIN_BUSY)
        return NULL; /* the next look shows what became of it */
    return admin_problem("%s answers: %s", name_of(replica, name),
                         outcome == WIRE_ADMIN_MALFORMED ? "it is of an older version; upgrade it"
                         : outcome == WIRE_ADMIN_FAILED
                             ? "it keeps its data in memory only; restart it instead"
                             : wire_admin_outcome_text(outcome));
}

static bool ignores_down;

static const struct wire_flag keep_flags[] = {
    {.name = "ignore_down",
     .help = "keep: let outdated replicas go on although another replica does not answer",
     .on = &ignores_down},
};

/* A replica that is down may hold newer data than all others. Returns NULL, or that problem. */
static const char *find_missed(const struct picture_group *group)
{
    char name[WIRE_NODE_TEXT_MAX];
    const struct picture_replica *down = NULL;
    bool has_outdated = false;
    for (wire_replica r = 0; r < group->needed && r < group->replica_count; r++) {
        has_outdated |= doubt_of(&group->replicas[r]) == WIRE_DOUBT_OUTDATED;
        if (group->replicas[r].state != PICTURE_UP)
            down = &group->replicas[r];
    }
    if (ignores_down || !has_outdated || down == NULL)
        return NULL;
    return admin_problem("%s does not answer, and may hold newer data: start it; if its disk is "
                         "lost, give --ignore_down",
                         name_of(down, name));
}

struct keeping {
    unsigned ordered; /* a bit for each replica that got the order */
    bool is_done;     /* all replicas that are up have the kept one's data */
    bool is_fetching; /* one of them is on its way there */
};

/* Orders each replica that needs it. Returns NULL, or why the command cannot succeed. */
static const char *advance(struct keeping *self, const struct picture_group *group,
                           const struct picture_replica *kept)
{
    if (doubt_of(kept) == WIRE_DOUBT_DIVERGED || lacks_state(kept) || is_stranded(kept))
        return "it is outvoted, too far behind, or has no state; to save what it has, salvage its "
               "directory";
    const char *missed = self->ordered == 0 ? find_missed(group) : NULL;
    if (missed != NULL)
        return missed;
    self->is_done = kept->state == PICTURE_UP;
    self->is_fetching = false;
    for (wire_replica r = 0; r < group->needed && r < group->replica_count; r++) {
        const struct picture_replica *replica = &group->replicas[r];
        if (picture_figure(replica, "acceptor.is_ahead").known)
            return "a replica is ahead of its chain: 'madkv-admin status' says what to do";
        bool needs_order =
            doubt_of(replica) != WIRE_DOUBT_NONE ||
            (replica != kept && (is_stranded(replica) || evidence_differs(replica, kept)));
        const char *problem = needs_order ? order(replica, kept) : NULL;
        if (problem != NULL)
            return problem;
        self->ordered |= (unsigned)needs_order << r;
        self->is_fetching |= picture_figure(replica, "fetch.from_replica").known;
        bool is_awaited = (self->ordered >> r & 1U) != 0;
        self->is_done &= !is_awaited || (!needs_order && replica->state == PICTURE_UP &&
                                         replica->is_current == PICTURE_PROVED);
    }
    return NULL;
}

static const char *keep(struct gather *gather, uint32_t group, wire_replica id,
                        struct keeping *keeping)
{
    struct retry retry = {.pause_ms = LOOK_AGAIN_MS, .deadline = client_clock() + KEEP_PATIENCE};
    const char *problem = NULL;
    do {
        struct picture *picture = look(gather);
        const struct picture_replica *kept = picture_replica(picture, group, id);
        if (kept != NULL)
            problem = advance(keeping, picture_group(picture, group), kept);
        picture_free(&picture);
        if (keeping->is_fetching)
            retry.deadline = client_clock() + KEEP_PATIENCE;
        wire_say_fleeting("waiting until the others have its data");
    } while (problem == NULL && !keeping->is_done && retry_wait(&retry));
    return problem != NULL || keeping->is_done
               ? problem
               : "its group does not catch up: see 'madkv-admin status'";
}

/* `kept` is the replica as it was before the orders. */
static void print_kept(const struct picture_replica *kept, const struct keeping *keeping)
{
    char name[WIRE_NODE_TEXT_MAX];
    name_of(kept, name);
    if (keeping->ordered == 0)
        printf("no replica differs from %s: nothing was changed\n", name);
    else if (doubt_of(kept) == WIRE_DOUBT_OUTDATED)
        printf("%s was outdated, so its group serves the newest data that it found\n", name);
    else
        printf("the group of %s has its data, and serves\n", name);
}

static int run_keep(const struct admin *admin, int count, char **arguments)
{
    struct gather *gather = gather_of(admin->cluster);
    struct picture *picture = look(gather);
    const struct picture_replica *kept = take_node(admin, picture, arguments[0]);
    struct keeping keeping = {0};
    char name[WIRE_NODE_TEXT_MAX];
    const char *problem = "it does not answer";
    (void)count;
    if (kept != NULL) {
        problem = keep(gather, kept->group, kept->id, &keeping);
        name_of(kept, name);
        if (problem != NULL)
            wire_say("%s is not kept yet: %s", name, problem);
        else if (!admin->json)
            print_kept(kept, &keeping);
    }
    if (admin->json)
        admin_print_texts("kept", kept == NULL ? NULL : name, "problem", problem, NULL);
    picture_free(&picture);
    gather_free(&gather);
    return problem == NULL ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

const struct admin_command admin_keep = {
    .name = "keep",
    .arguments = "NODE",
    .argument_min = 1,
    .argument_max = 1,
    .purpose = "name the replica with the right data, where its group cannot decide",
    .more = "Each replica whose data differ from NODE's moves its last checkpoint to the folder\n"
            "`diverged`, and fetches NODE's state. Replicas whose disks went back in time go on\n"
            "with the newest data in the group; writes that only their newer disks had are lost.\n"
            "This needs an admin key, or nodes that were started with --allow_admin.",
    .flags = keep_flags,
    .flag_count = sizeof keep_flags / sizeof keep_flags[0],
    .run = run_keep,
};
