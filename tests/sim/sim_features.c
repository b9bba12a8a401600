#include "tests/sim/sim_features.h"

#include <stddef.h>
#include <stdio.h>

#include "tests/sim/sim_grow.h"
#include "tests/sim/sim_move.h"

struct sim_selection sim_selection;

/* A feature is a field of struct sim that is zero without it, or is found by a function. With
 * neither it is the kind of fault that has its name (sim_faults.c). */
struct feature {
    const char *name;                  /* on the command line */
    const char *words;                 /* for people */
    size_t offset, size;               /* of the field; size 0: none */
    bool (*is_in)(const struct sim *); /* the code that draws it asks sim_features_allow */
};

#define KIND(name, words)                                                                          \
    {                                                                                              \
        name, words, 0, 0, NULL                                                                    \
    }
#define FIELD(name, field, words)                                                                  \
    {                                                                                              \
        name, words, offsetof(struct sim, field), sizeof((struct sim *)0)->field, NULL             \
    }
#define DRAWN(name, is_in, words)                                                                  \
    {                                                                                              \
        name, words, 0, 0, is_in                                                                   \
    }

static bool changes_replicas(const struct sim *sim)
{
    return sim->grow != NULL;
}

static bool changes_partitions(const struct sim *sim)
{
    return sim->moves != NULL;
}

static bool strikes_changes(const struct sim *sim)
{
    return (sim->grow != NULL && sim->grow->strikes > 0) ||
           (sim->moves != NULL && sim->moves->strikes > 0);
}

static bool has_watches(const struct sim *sim)
{
    return sim->mirrors != NULL && sim_features_allow("watches");
}

static const struct feature features[] = {
    DRAWN("replicas", changes_replicas, "an operator changes the number of replicas"),
    DRAWN("partitions", changes_partitions, "an operator changes the number of partitions"),
    DRAWN("amid_change", strikes_changes, "faults strike right after steps of such a change"),
    DRAWN("watches", has_watches, "clients watch keys"),
    FIELD("transactions", workload.guarded, "clients make guarded writes and transactions"),
    FIELD("large_values", workload.large, "values have up to half a MiB"),
    FIELD("binary_values", workload.bare, "some keys and values are no text"),
    FIELD("pipelines", workload.pipelined, "clients have several calls open"),
    FIELD("late_start", workload.absent, "a replica starts only when faults end"),
    FIELD("bare_majority", workload.bare_majority, "only a majority goes on when faults end"),
    FIELD("few_calls", weather.api_calls_max, "replicas take few calls at a time"),
    FIELD("few_sessions", weather.session_count_max, "groups keep few sessions"),
    FIELD("old_versions", weather.old, "some replicas run an older version"),
    FIELD("own_leases", weather.own_leases, "replicas want leases of different lengths"),
    FIELD("loss", weather.loss, "messages are lost"),
    FIELD("duplication", weather.duplication, "messages arrive twice"),
    FIELD("corruption", weather.corruption, "messages are damaged"),
    FIELD("replay", weather.replay, "old messages arrive again"),
    FIELD("stragglers", weather.straggle, "some messages take up to half a second"),
    FIELD("buffering", weather.buffering, "cut links deliver some messages later"),
    FIELD("slow_links", weather.bandwidth, "links between replicas carry few bytes"),
    FIELD("inner_loss", weather.inproc_loss, "a replica's actors refuse each other's messages"),
    FIELD("false_lines", weather.lie_gap, "connections lie about the process at their end"),
    FIELD("forgery", weather.forgery, "pieces of snapshots are forged"),
    FIELD("amid_fetch", weather.amid_fetch, "faults strike replicas that fetch a snapshot"),
    FIELD("slow_commits", weather.stall, "some commits take up to a second"),
    FIELD("long_saves", weather.long_saves, "some checkpoints take many seconds"),
    FIELD("hiccups", weather.hiccups, "threads wait for a processor"),
    FIELD("drift", weather.drift, "clocks drift"),
    FIELD("wipes", weather.wipes, "replicas restart on empty disks"),
    FIELD("short_reigns", weather.short_reigns, "new leaders are cut off at once"),
    KIND("crash", "replicas crash"),
    KIND("crash_leader", "leaders crash"),
    KIND("crash_group", "all replicas of a group crash at once"),
    KIND("crash_amid", "replicas crash between two effects"),
    KIND("crash_reborn", "replicas crash while they recover from a lost disk"),
    KIND("pause_replica", "replicas are paused"),
    KIND("slow_replica", "replicas are slow for a while"),
    KIND("slow_disk", "disks are slow for a while"),
    KIND("stall_leader", "leaders' disks stall"),
    KIND("sync_error", "commits fail"),
    KIND("full_disk", "single disks fill up"),
    KIND("fill_disks", "all disks are nearly full"),
    KIND("damage_record", "records of the log are damaged"),
    KIND("damage_base", "records of the base are damaged"),
    KIND("clock_jump", "clocks leap ahead"),
    KIND("split", "the network splits in two"),
    KIND("one_way", "links are cut in one direction"),
    KIND("isolate", "leaders are cut off"),
    KIND("cut_from_managers", "servers of chains lose their managers"),
    KIND("ring", "replicas reach only their neighbours"),
    KIND("cut_client", "clients are cut off"),
    KIND("clog_links", "links hold messages back"),
    KIND("order", "an operator gives orders, such as to move the leader"),
    KIND("back_up", "an operator makes backups"),
    KIND("end_leader", "leaders are told to end"),
    KIND("end_anybody", "replicas are told to end"),
    KIND("client_crash", "clients vanish"),
    KIND("client_leave", "clients close their sessions and leave"),
};

enum { COUNT = sizeof features / sizeof features[0] };
static_assert(COUNT <= 64, "a bit each");

static uint64_t met[COUNT]; /* by feature: the features of all lives that had it */

static uint64_t bit(int index)
{
    return UINT64_C(1) << index;
}

/* Returns 0 if there is none of that name. */
static uint64_t bit_of(struct span name)
{
    for (int i = 0; i < COUNT; i++) {
        if (span_equal(name, span_text(features[i].name)))
            return bit(i);
    }
    return 0;
}

bool sim_features_keep_only(const char *list, struct span *unknown)
{
    sim_selection.left_out = UINT64_MAX;
    if (strcmp(list, "none") == 0)
        return true;
    for (const char *at = list;; at++) {
        *unknown = span_of(at, strcspn(at, ","));
        if (bit_of(*unknown) == 0)
            return false;
        sim_selection.left_out &= ~bit_of(*unknown);
        at += unknown->size;
        if (*at == '\0')
            return true;
    }
}

bool sim_features_allow(const char *name)
{
    uint64_t its_bit = bit_of(span_text(name));
    assert(its_bit != 0);
    return (sim_selection.left_out & its_bit) == 0;
}

void sim_features_restrict(struct sim *sim)
{
    for (int i = 0; i < COUNT; i++) {
        const struct feature *feature = &features[i];
        if ((sim_selection.left_out & bit(i)) == 0)
            continue;
        if (feature->size > 0)
            memset((char *)sim + feature->offset, 0, feature->size);
        else if (feature->is_in == NULL)
            sim->weather.kinds &= ~sim_kind_of(feature->name);
    }
    if (sim->grow != NULL && !sim_features_allow("amid_change"))
        sim->grow->strikes = 0;
    if (sim->moves != NULL && !sim_features_allow("amid_change"))
        sim->moves->strikes = 0;
}

static bool has(const struct sim *sim, const struct feature *feature)
{
    static const uint64_t zero;
    assert(feature->size <= sizeof zero);
    if (feature->size > 0)
        return memcmp((const char *)sim + feature->offset, &zero, feature->size) != 0;
    if (feature->is_in != NULL)
        return feature->is_in(sim);
    return (sim->weather.kinds & sim_kind_of(feature->name)) != 0;
}

void sim_features_begin(struct sim *sim)
{
    uint64_t present = 0;
    uint64_t named_kinds = 0;
    for (int i = 0; i < COUNT; i++) {
        present |= has(sim, &features[i]) ? bit(i) : 0;
        named_kinds |= sim_kind_of(features[i].name);
    }
    /* Each kind of fault that a seed can draw has a row. */
    assert(sim_only_fault != NULL || (sim->weather.kinds & ~named_kinds) == 0);
    for (int i = 0; i < COUNT; i++) {
        if ((present & bit(i)) == 0)
            continue;
        met[i] |= present;
        if (sim_selection.prints)
            printf("has %s: %s\n", features[i].name, features[i].words);
    }
    if (sim_selection.prints)
        fflush(stdout); /* an assertion may end the process */
    if (sim_selection.variant != 0)
        sim->random.state ^= wire_random_next(&(struct wire_random){sim_selection.variant});
}

void sim_features_print_pairs(void)
{
    int count = 0;
    for (int i = 0; i < COUNT; i++) {
        int before = count;
        for (int k = i + 1; k < COUNT; k++) {
            if ((met[i] & bit(k)) != 0)
                continue;
            if (count++ == before)
                printf("%s never met:", features[i].name);
            printf(" %s", features[k].name);
        }
        if (count > before)
            printf("\n");
    }
    printf("%d of %d pairs were never drawn for the same seed\n", count, COUNT * (COUNT - 1) / 2);
}
