#include "tests/sim/sim_features.h"

#include <stddef.h>
#include <stdio.h>

struct sim_selection sim_selection;

/* A feature is a field of struct sim that is zero without it, or else the kind of fault that has its
 * name (sim_faults.c). */
struct feature {
    const char *name;    /* on the command line */
    const char *words;   /* for people */
    size_t offset, size; /* of the field; size 0: none */
    bool is_event; /* it meets others only in a life in which it happens: see sim_features_note */
};

#define AT(field) offsetof(struct sim, field), sizeof((struct sim *)0)->field
#define KIND(name, words)                                                                          \
    {                                                                                              \
        name, words, 0, 0, true                                                                    \
    }
#define FIELD(name, field, words)                                                                  \
    {                                                                                              \
        name, words, AT(field), false                                                              \
    }
#define ACTION(name, field, words)                                                                 \
    {                                                                                              \
        name, words, AT(admin.field), true                                                         \
    }

static const struct feature features[] = {
    ACTION("replicas", changes_replicas, "the operator changes the number of replicas"),
    ACTION("partitions", changes_partitions, "it changes the number of partitions"),
    ACTION("managers", changes_managers, "it changes the number of managers"),
    ACTION("rebuild", loses_managers, "all managers are lost, and it tries to rebuild them"),
    ACTION("replace", replaces, "it replaces machines"),
    ACTION("tags", wants_tags, "it turns tags on"),
    ACTION("restore", restores, "it restores a backup"),
    ACTION("stopped_early", stops_early, "it stops servers that are still needed"),
    ACTION("left_running", leaves_running, "it leaves servers running that are not"),
    ACTION("old_directories", reuses_directories, "it starts servers on old directories"),
    ACTION("forgotten", forgets, "it forgets to start servers"),
    ACTION("no_directory", omits_directory, "it starts new servers without a directory"),
    ACTION("amid_change", strikes, "faults strike right after steps of a resize"),
    FIELD("amid_join", weather.amid_join, "servers crash while they start"),
    FIELD("watches", workload.watches, "clients watch keys"),
    FIELD("few_transactions", weather.transactions_max, "coordinators take few at a time"),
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
    FIELD("pings", weather.timing.ping, "replicas find out whether they are slow, and give way"),
    FIELD("drift", weather.drift, "clocks drift"),
    FIELD("wipes", weather.wipes, "replicas restart on empty disks"),
    FIELD("short_reigns", weather.short_reigns, "new leaders are cut off at once"),
    FIELD("divergence", weather.diverges, "in the end a replica's state goes wrong"),
    KIND("copy_disk", "a disk is copied, and in the end the copy is put back"),
    KIND("monitor", "an operator asks for proof of health, and verifies replicas"),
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
    KIND("cut_from_managers", "servers lose their managers"),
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

static bool is_left_out[COUNT];    /* by the command line */
static bool is_required[COUNT];    /* likewise */
static bool has_happened[COUNT];   /* in this life */
static uint64_t met[COUNT][COUNT]; /* lives in which both happened */

/* Returns COUNT if there is none of that name. */
static int index_of(struct span name)
{
    int index = 0;
    while (index < COUNT && !span_equal(name, span_text(features[index].name)))
        index++;
    return index;
}

static bool mark(bool marks[COUNT], bool value, const char *list, struct span *unknown)
{
    if (strcmp(list, "none") == 0)
        return true;
    for (const char *at = list;; at++) {
        *unknown = span_of(at, strcspn(at, ","));
        int index = index_of(*unknown);
        if (index == COUNT)
            return false;
        marks[index] = value;
        at += unknown->size;
        if (*at == '\0')
            return true;
    }
}

bool sim_features_keep_only(const char *list, struct span *unknown)
{
    memset(is_left_out, true, sizeof is_left_out);
    return mark(is_left_out, false, list, unknown);
}

bool sim_features_require(const char *list, struct span *unknown)
{
    return mark(is_required, true, list, unknown);
}

void sim_features_restrict(struct sim *sim)
{
    for (int i = 0; i < COUNT; i++) {
        if (is_left_out[i] && features[i].size > 0)
            memset((char *)sim + features[i].offset, 0, features[i].size);
        else if (is_left_out[i])
            sim->weather.kinds &= ~sim_kind_of(features[i].name);
    }
}

static bool has(const struct sim *sim, const struct feature *feature)
{
    static const uint64_t zero;
    assert(feature->size <= sizeof zero);
    if (feature->size > 0)
        return memcmp((const char *)sim + feature->offset, &zero, feature->size) != 0;
    return (sim->weather.kinds & sim_kind_of(feature->name)) != 0;
}

bool sim_features_suffice(const struct sim *sim)
{
    for (int i = 0; i < COUNT; i++) {
        if (is_required[i] && !has(sim, &features[i]))
            return false;
    }
    return true;
}

void sim_features_begin(struct sim *sim)
{
    for (int i = 0; i < COUNT; i++) {
        has_happened[i] = !features[i].is_event && has(sim, &features[i]);
        if (sim_selection.prints && has(sim, &features[i]))
            printf("has %s: %s\n", features[i].name, features[i].words);
    }
    if (sim_selection.prints)
        fflush(stdout); /* an assertion may end the process */
    if (sim_selection.variant != 0)
        sim->random.state ^= wire_random_next(&(struct wire_random){sim_selection.variant});
}

void sim_features_note(const char *name)
{
    int index = index_of(span_text(name));
    assert(index < COUNT);
    has_happened[index] = true;
}

void sim_features_end(void)
{
    for (int i = 0; i < COUNT; i++) {
        for (int k = 0; k < COUNT; k++)
            met[i][k] += has_happened[i] && has_happened[k];
    }
}

int sim_features_print_pairs(void)
{
    int count = 0;
    for (int i = 0; i < COUNT; i++) {
        int before = count;
        for (int k = i + 1; k < COUNT; k++) {
            if (met[i][k] != 0)
                continue;
            if (count++ == before)
                printf("%s never met:", features[i].name);
            printf(" %s", features[k].name);
        }
        if (count > before)
            printf("\n");
    }
    printf("%d of %d pairs never happened in the same seed\n", count, COUNT * (COUNT - 1) / 2);
    return count;
}
