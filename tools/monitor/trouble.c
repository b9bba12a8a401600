#include "tools/monitor/trouble.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "tools/monitor/words.h"

enum {
    STALL_US = 1000000, /* a leader whose own disk takes longer for a commit hands over, if others
                           can lead */
    KEPT_MS = 1000,     /* keys that wait so long for a partition without a leader are named */
};

/* Writes the sentence, and returns true. */
static bool say(char text[PICTURE_REASON_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static bool say(char text[PICTURE_REASON_BYTES], const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, PICTURE_REASON_BYTES, format, arguments);
    va_end(arguments);
    return true;
}

/* What is looked at. */
struct subject {
    const struct picture *picture;
    const struct picture_group *group;
    const struct picture_replica *replica; /* NULL: the group as a whole */
    const char *name;                      /* "s0.1"; of a group "s0" or "managers" */
};

/* Whether it is so; then the sentence for it. */
typedef bool finder(const struct subject *of, char text[PICTURE_REASON_BYTES]);

/* --- groups ------------------------------------------------------------------------------------
 */

static bool any_says(const struct picture_group *group, const char *figure)
{
    bool says = false;
    for (wire_replica r = 0; r < group->replica_count; r++)
        says |= picture_figure(&group->replicas[r], figure).value != 0;
    return says;
}

static bool group_lost_chain(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return any_says(of->group, "chain.lost") &&
           say(text, "%s: no replica that is up has all acknowledged writes", of->name);
}

/* Its leader says so, or it would have a majority if those with full disks could store. */
static bool group_refuses_writes(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    unsigned full = 0, able = 0;
    for (wire_replica r = 0; r < of->group->replica_count; r++) {
        full += of->group->replicas[r].is_full;
        able += of->group->replicas[r].is_full || of->group->replicas[r].votes;
    }
    bool stops = of->group->majority_lost && full > 0 && able > of->group->electorate.voters / 2u;
    return (stops || any_says(of->group, "proposer.full")) &&
           say(text, "%s: writes are refused, the disks are full", of->name);
}

static bool group_stopped(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->group->majority_lost && say(text, "%s: majority lost", of->name);
}

/* The leader may be where nobody was asked. */
static bool group_lacks_leader(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    for (wire_replica r = 0; r < of->group->replica_count; r++) {
        if (of->group->replicas[r].state == PICTURE_UNKNOWN)
            return false;
    }
    return !of->group->has_leader && !of->group->majority_lost &&
           say(text, "%s: no leader", of->name);
}

static bool group_gives_no_map(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->group->id == WIRE_GROUP_MANAGERS && of->picture->map_problem != NULL &&
           !of->group->majority_lost && say(text, "managers: %s", of->picture->map_problem);
}

/* For commands over several partitions that another one has to decide. */
static bool group_keeps_keys(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    const struct picture_replica *best = picture_best(of->group);
    struct picture_number home = picture_figure(best, "deals.oldest_home");
    uint64_t keys = picture_figure(best, "deals.oldest_home_keys").value;
    const struct picture_group *other =
        picture_group(of->picture, home.value); /* NULL: not asked */
    bool led = other == NULL || (other->has_leader && !other->majority_lost);
    struct span first;
    char key[32];
    if (!home.known ||
        picture_figure(best, "deals.oldest_ms").value < (led ? WIRE_DEAL_STUCK_MS : KEPT_MS) ||
        !picture_text(best, "deals.oldest_key", &first))
        return false;
    return say(text, "%s: %" PRIu64 " %s for s%" PRIu64 "%s (%s'%s')", of->name, keys,
               keys == 1 ? "key waits" : "keys wait", home.value,
               led ? "" : ", which has no leader", keys == 1 ? "" : "first ",
               words_safe(key, sizeof key, first));
}

/* --- replicas ----------------------------------------------------------------------------------
 */

static bool replica_lacks_address(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->replica->state == PICTURE_UNKNOWN &&
           say(text, "%s: its address was not given", of->name);
}

static bool replica_is_silent(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->replica->state == PICTURE_SILENT && say(text, "%s does not answer", of->name);
}

static bool replica_is_stranger(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char other[WIRE_NODE_TEXT_MAX];
    if (of->replica->state != PICTURE_STRANGER)
        return false;
    wire_node_text(of->replica->sender.group, of->replica->sender.replica, other);
    return say(text, "%s: %s%s answers at its address", of->name,
               strcmp(of->name, other) == 0 ? "another cluster's " : "", other);
}

static bool replica_is_garbled(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->replica->state == PICTURE_GARBLED &&
           say(text, "%s: its answer makes no sense", of->name);
}

static bool replica_lacks_room(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    if (of->replica->is_full)
        return say(text, "%s has no room left on its disk", of->name);
    return of->replica->is_low &&
           say(text, "%s has little room left on its disk, and refuses writes", of->name);
}

static bool replica_waits_for_disk(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char age[WORDS_BYTES];
    struct picture_number waits = picture_figure(of->replica, "proposer.commit_outstanding_us");
    return waits.value >= STALL_US && say(text, "%s has waited for its disk for %s", of->name,
                                          words_age(age, waits.value / 1000));
}

/* In its own words, if it has any. */
static bool replica_has_no_vote(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    struct span standing;
    char words[PICTURE_REASON_BYTES / 2]; /* no byte that a terminal must not get */
    if (of->replica->state != PICTURE_UP || of->replica->votes || of->replica->is_full)
        return false;
    if (!picture_text(of->replica, "acceptor.standing", &standing))
        return say(text, "%s may not vote yet", of->name);
    return say(text, "%s may not vote yet: %s", of->name,
               words_safe(words, sizeof words, standing));
}

static bool replica_lost_state(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return picture_figure(of->replica, "acceptor.stateless").value != 0 &&
           say(text, "%s lacks its state, and fetches it from another replica", of->name);
}

static bool replica_is_damaged(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    struct picture_number slot = picture_figure(of->replica, "acceptor.damaged_slot");
    return slot.value != 0 &&
           say(text, "%s: slot %" PRIu64 " of its log is damaged", of->name, slot.value);
}

static bool replica_is_outside_chain(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->replica->in_chain && !of->replica->whole && of->replica->votes &&
           say(text, "%s is catching up to rejoin its chain", of->name);
}

/* Though both are up. */
static bool replica_hears_nothing(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char other[WIRE_NODE_TEXT_MAX], figure[WIRE_FIGURE_NAME_MAX];
    for (wire_replica peer = 0; peer < of->group->replica_count && peer < of->group->needed;
         peer++) {
        snprintf(figure, sizeof figure, "peer_%u.silent_ms", peer);
        if (of->group->replicas[peer].state == PICTURE_UP &&
            picture_figure(of->replica, figure).value >= PICTURE_SILENCE_MS)
            return say(text, "%s hears nothing from %s: see its log", of->name,
                       wire_node_text(of->replica->group, peer, other));
    }
    return false;
}

/* --- all ---------------------------------------------------------------------------------------
 */

static const struct check {
    const char *word;   /* for programs */
    const char *remedy; /* for people */
    bool of_replica;    /* asked of each replica, else of each group */
    finder *find;       /* whether it is so */
} checks[] = {
#define X(name, word, scope, find, remedy) [TROUBLE_##name] = {word, remedy, scope, find},
    TROUBLES(X)
#undef X
};

const char *trouble_word(enum trouble_kind kind)
{
    return checks[kind].word;
}

const char *trouble_remedy(enum trouble_kind kind)
{
    return checks[kind].remedy;
}

const char *trouble_name(const struct picture_trouble *trouble, char text[WIRE_NODE_TEXT_MAX])
{
    return trouble->of_replica ? wire_node_text(trouble->group, trouble->replica, text)
                               : picture_group_name(trouble->group, text);
}

static void add(struct picture *picture, const struct picture_trouble *trouble)
{
    size_t count = picture->trouble_count++;
    picture->troubles = wire_realloc(picture->troubles, (count + 1) * sizeof *picture->troubles);
    picture->troubles[count] = *trouble;
}

static void check_group(struct picture *picture, enum trouble_kind kind,
                        const struct picture_group *group)
{
    const struct check *check = &checks[kind];
    struct picture_trouble trouble = {
        .kind = kind, .group = group->id, .of_replica = check->of_replica};
    wire_replica count = check->of_replica ? group->needed : 1;
    for (wire_replica r = 0; r < count && r < group->replica_count; r++) {
        char name[WIRE_NODE_TEXT_MAX];
        trouble.replica = r;
        const struct subject of = {
            .picture = picture,
            .group = group,
            .replica = check->of_replica ? &group->replicas[r] : NULL,
            .name = check->of_replica ? trouble_name(&trouble, name)
                                      : picture_group_title(group->id, name),
        };
        if (check->find(&of, trouble.text))
            add(picture, &trouble);
    }
}

void trouble_find(struct picture *picture)
{
    for (int kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
        for (size_t g = 0; g < picture->group_count; g++)
            check_group(picture, (enum trouble_kind)kind, &picture->groups[g]);
    }
    picture->healthy = picture->trouble_count == 0;
    if (!picture->healthy)
        memcpy(picture->reason, picture->troubles[0].text, sizeof picture->reason);
}
