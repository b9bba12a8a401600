#include "tests/sim/sim_features.h"

#include <stddef.h>
#include <stdio.h>

#include "wire/base/hash.h"

struct sim_selection sim_selection;

enum { DENSE = 700 }; /* a dense life has each feature at least so often, per thousand */
enum { QUEPAXA = 1 << WIRE_PROTOCOL_QUEPAXA };
enum { ALL_PROTOCOLS = (1 << WIRE_PROTOCOLS) - 1 };

/* A feature is a field of struct sim that is zero without it, or else the kind of fault that has its
 * name (sim_faults.c). */
struct feature {
    const char *name;     /* on the command line */
    const char *words;    /* for people */
    size_t offset, size;  /* of the field; size 0: none */
    unsigned lives;       /* that draw it, per thousand */
    uint64_t least, most; /* of the field's value then; both 0: it keeps the value that it has */
    bool is_event;   /* it meets others only in a life in which it happens: see sim_features_note */
    bool is_setting; /* only varied lives draw it; in the others the field stays as it is */
    int unfit;       /* a bit for each protocol whose lives never have it */
};

#define AT(field) offsetof(struct sim, field), sizeof((struct sim *)0)->field
#define FROM_TO(least, most) least, most
#define EXACTLY(value) value, value
#define ON 1, 1
#define SHIPPED 0, 0

/* clang-format off */
#define KIND(name, lives, words) {name, words, 0, 0, lives, ON, .is_event = true}
#define ACTION(name, field, lives, words) {name, words, AT(admin.field), lives, ON, .is_event = true}
#define FIELD(name, field, lives, value, words) {name, words, AT(field), lives, value, .unfit = 0}
#define SETTING(name, field, lives, value, words) {name, words, AT(field), lives, value, .is_setting = true}
/* clang-format on */

static const struct feature features[] = {
    /* the operator */
    ACTION("replicas", changes_replicas, 220, "the operator changes the number of replicas"),
    ACTION("partitions", changes_partitions, 180, "it changes the number of partitions"),
    ACTION("managers", changes_managers, 100, "it changes the number of managers"),
    ACTION("rebuild", loses_managers, 50, "all managers are lost, and it rebuilds them"),
    ACTION("replace", replaces, 90, "it replaces machines"),
    ACTION("tags", wants_tags, 300, "it turns tags on"),
    ACTION("restore", restores, 50, "it restores a backup"),
    ACTION("stopped_early", stops_early, 300, "it stops servers that are still needed"),
    ACTION("left_running", leaves_running, 400, "it leaves servers running that are not"),
    ACTION("old_directories", reuses_directories, 500, "it starts servers on old directories"),
    ACTION("forgotten", forgets, 300, "it forgets to start servers"),
    ACTION("no_directory", omits_directory, 300, "it starts new servers without a directory"),
    ACTION("neighbour", has_neighbour, 150, "its second cluster takes every free address"),
    ACTION("access", changes_access, 200, "it adds and removes clients"),
    {"amid_change", "faults strike right after steps of a resize", AT(admin.strikes), 500,
     FROM_TO(50, 750), .is_event = true},

    /* the clients */
    FIELD("watches", workload.watches, 200, ON, "clients watch keys"),
    FIELD("transactions", workload.guarded, 500, EXACTLY(SIM_GUARDED_CALLS),
          "clients make guarded writes and transactions"),
    FIELD("ranges", workload.ranges, 500, EXACTLY(700), "transactions scan and guard ranges"),
    FIELD("functions", workload.functions, 500, EXACTLY(300),
          "transactions run functions, with snapshots and turns"),
    FIELD("large_values", workload.large, 10, EXACTLY(8), "values have up to half a MiB"),
    FIELD("binary_values", workload.bare, 500, EXACTLY(300), "some keys and values are no text"),
    FIELD("pipelines", workload.pipelined, 1000, EXACTLY(300), "clients have several calls open"),
    FIELD("cancels", workload.cancels, 200, FROM_TO(10, 200), "clients cancel calls"),
    FIELD("queues", workload.places, 200, FROM_TO(1, 24), "calls wait in queues for few places"),

    /* the store */
    FIELD("sorted_files", weather.has_sorted_files, 500, ON,
          "replicas keep their state in real sorted files, on a disk in memory"),

    /* limits, scaled down so that a life of seconds reaches them */
    FIELD("small_limits", weather.has_small_limits, 900, ON,
          "checkpoints, pieces of snapshots and moves are small and frequent"),
    FIELD("few_transactions", weather.transactions_max, 200, FROM_TO(1, 4),
          "coordinators take few at a time"),
    FIELD("few_calls", weather.api_calls_max, 30, FROM_TO(4, 27),
          "replicas take few calls at a time"),
    FIELD("costly_work", weather.work, 150, FROM_TO(100, 2000), "appliers take time for each call"),
    FIELD("no_inquiries", weather.refuses_inquiries, 150, ON, "clients repeat their calls in full"),
    FIELD("few_answers", weather.untaken_bytes, 100, FROM_TO(8, 400),
          "appliers wait amid a batch until their answers are taken"),
    FIELD("small_backlog", weather.checkpointing.backlog_bytes, 100, FROM_TO(300, 4000),
          "replicas store no more while a little waits for their applier"),
    FIELD("few_sessions", weather.session_count_max, 80, FROM_TO(1, 6), "groups keep few sessions"),

    /* settings that real clusters have; a varied life may lack them, or have other values */
    SETTING("pings", weather.timing.ping, 300, SHIPPED,
            "replicas find out whether they are slow, and give way"),
    SETTING("own_vote", weather.timing.own_vote, 500, FROM_TO(WIRE_MS, 50 * WIRE_MS),
            "leaders hold their own vote back"),
    SETTING("gather", weather.timing.gather, 500, FROM_TO(WIRE_MS, 20 * WIRE_MS),
            "calls wait to share a round"),
    SETTING("company", weather.timing.company, 500, FROM_TO(WIRE_MS, 20 * WIRE_MS),
            "threads coalesce their messages"),
    SETTING("late_commits", weather.lazy, 500, FROM_TO(WIRE_MS, 100 * WIRE_MS),
            "commits that no answer waits for are put off"),
    SETTING("slowed_writes", weather.checkpointing.slows_writes, 300, SHIPPED,
            "writes slow down while checkpoints lag"),
    SETTING("elastic_managers", weather.has_elastic_managers, 300, SHIPPED,
            "managers are ready to change their number"),

    /* settings that only varied lives have */
    SETTING("other_reads", weather.reads, 750, FROM_TO(SMR_READS_INDEX, SMR_READS_SPREAD),
            "reads go by index, through the log, or to all replicas"),
    SETTING("other_lease", weather.varies.lease, 600, ON, "leases are shorter or longer"),
    SETTING("late_step_down", weather.varies.step_down, 500, ON,
            "deposed leaders lead on for seconds"),
    SETTING("early_resend", weather.varies.resend, 350, ON,
            "unanswered requests are soon repeated"),
    SETTING("quick_heartbeat", weather.varies.heartbeat, 100, ON,
            "heartbeats come so often that old rounds are forgotten"),
    SETTING("quick_fetch", weather.varies.fetch, 800, ON,
            "replicas that fetch a snapshot soon ask again"),
    {"own_leases", "replicas want leases of different lengths", AT(weather.own_leases), 500,
     FROM_TO(1, 900), .is_setting = true, .unfit = QUEPAXA},
    {"no_delays", "QuePaxa hedges at once", AT(weather.is_hasty), 700, ON, .is_setting = true,
     .unfit = ~QUEPAXA},

    /* the weather */
    {"old_versions", "some replicas run an older version", AT(weather.old), 300, FROM_TO(100, 1000),
     .unfit = QUEPAXA},
    {"hunted_leaders", "new leaders of QuePaxa stand still at once", AT(weather.hunts_leaders), 200,
     ON, .unfit = ~QUEPAXA},
    FIELD("late_start", workload.absent, 40, ON, "a replica starts only when faults end"),
    FIELD("bare_majority", workload.bare_majority, 900, ON, "at first only a majority is healed"),
    FIELD("amid_join", weather.amid_join, 200, FROM_TO(1, 50), "servers crash while they start"),
    FIELD("loss", weather.loss, 750, FROM_TO(1, 180), "messages are lost"),
    FIELD("duplication", weather.duplication, 750, FROM_TO(1, 300), "messages arrive twice"),
    FIELD("corruption", weather.corruption, 300, FROM_TO(1, 60), "messages are damaged"),
    FIELD("replay", weather.replay, 400, FROM_TO(5, 105), "old messages arrive again"),
    FIELD("stragglers", weather.straggle, 500, FROM_TO(1, 50),
          "some messages take up to half a second"),
    FIELD("buffering", weather.buffering, 500, EXACTLY(300),
          "cut links deliver some messages later"),
    FIELD("slow_links", weather.bandwidth, 50, FROM_TO(20000, 120000),
          "links between replicas carry few bytes"),
    FIELD("inner_loss", weather.inproc_loss, 300, FROM_TO(1, 30),
          "a replica's actors refuse each other's messages"),
    FIELD("false_lines", weather.lie_gap, 250, FROM_TO(WIRE_MS, 300 * WIRE_MS),
          "connections lie about the process at their end"),
    FIELD("forgery", weather.forgery, 200, FROM_TO(1, 300), "pieces of snapshots are forged"),
    FIELD("amid_fetch", weather.amid_fetch, 300, FROM_TO(1, 200),
          "faults strike replicas that fetch a snapshot"),
    FIELD("slow_commits", weather.stall, 300, FROM_TO(1, 20), "some commits take up to a second"),
    FIELD("long_saves", weather.long_saves, 300, EXACTLY(300),
          "some checkpoints take many seconds"),
    FIELD("hiccups", weather.hiccups, 1000, EXACTLY(20), "threads wait for a processor"),
    FIELD("drift", weather.drift, 500, FROM_TO(1, 50), "clocks drift"),
    FIELD("wipes", weather.wipes, 400, FROM_TO(200, 550), "replicas restart on empty disks"),
    FIELD("short_reigns", weather.short_reigns, 30, ON, "new leaders are cut off at once"),
    FIELD("divergence", weather.diverges, 60, ON, "in the end a replica's state goes wrong"),
    FIELD("many_put_back", weather.puts_back_many, 120, ON,
          "in the end several disks go back in time"),
    FIELD("wrong_copies", weather.spreads_wrong_state, 80, ON,
          "in the end replicas copy a wrong state"),

    /* faults that strike */
    KIND("copy_disk", 150, "disks are copied, and in the end the copies are put back"),
    KIND("monitor", 300, "an operator asks for proof of health, and verifies replicas"),
    KIND("crash", 600, "replicas crash"),
    KIND("crash_leader", 500, "leaders crash"),
    KIND("crash_group", 120, "all replicas of a group crash at once"),
    KIND("crash_amid", 350, "replicas crash between two effects"),
    KIND("crash_reborn", 350, "replicas crash while they recover from a lost disk"),
    KIND("pause_replica", 350, "replicas are paused"),
    KIND("slow_replica", 200, "replicas are slow for a while"),
    KIND("slow_disk", 200, "disks are slow for a while"),
    KIND("stall_leader", 200, "leaders' disks stall"),
    KIND("sync_error", 200, "commits fail"),
    KIND("full_disk", 200, "single disks fill up"),
    KIND("fill_disks", 80, "all disks are nearly full"),
    KIND("damage_record", 200, "records of the log are damaged"),
    KIND("damage_base", 250, "records of the base are damaged"),
    KIND("clock_jump", 250, "clocks leap ahead"),
    KIND("split", 450, "the network splits in two"),
    KIND("one_way", 350, "links are cut in one direction"),
    KIND("isolate", 450, "leaders are cut off"),
    KIND("cut_from_managers", 300, "servers lose their managers"),
    KIND("ring", 150, "replicas reach only their neighbours"),
    KIND("cut_client", 120, "clients are cut off"),
    KIND("clog_links", 250, "links hold messages back"),
    KIND("order", 350, "an operator gives orders, such as to move the leader"),
    KIND("back_up", 300, "an operator makes backups"),
    KIND("end_leader", 250, "leaders are told to end"),
    KIND("end_anybody", 100, "replicas are told to end"),
    KIND("client_crash", 200, "clients vanish"),
    KIND("client_leave", 150, "clients close their sessions and leave"),
};

enum { COUNT = sizeof features / sizeof features[0] };

static bool is_left_out[COUNT];    /* by the command line */
static bool is_required[COUNT];    /* likewise */
static bool is_forced[COUNT];      /* likewise */
static bool has_happened[COUNT];   /* in this life */
static uint64_t met[COUNT][COUNT]; /* lives in which both happened */
static int protocols_met[COUNT];   /* a bit for each protocol in whose lives it happened */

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

bool sim_features_force(const char *list, struct span *unknown)
{
    return mark(is_forced, true, list, unknown);
}

uint64_t sim_draw(const struct sim *sim, const char *name, uint64_t bound)
{
    return wire_hash_seeded(span_text(name), sim->seed) % bound;
}

/* A value of 0 takes the feature away. */
static void set(struct sim *sim, const struct feature *feature, uint64_t value)
{
    void *field = (char *)sim + feature->offset;
    assert(feature->size != sizeof(uint16_t));
    if (feature->size == sizeof(bool))
        *(bool *)field = value != 0;
    else if (feature->size == sizeof(uint32_t))
        *(uint32_t *)field = (uint32_t)value;
    else if (feature->size == sizeof(uint64_t))
        *(uint64_t *)field = value;
    else if (value != 0)
        sim->weather.kinds |= sim_kind_of(feature->name);
    else
        sim->weather.kinds &= ~sim_kind_of(feature->name);
}

static void draw(struct sim *sim, const struct feature *feature, unsigned lives)
{
    uint64_t drawn = sim_draw(sim, feature->name, UINT64_MAX);
    if (drawn % 1000 >= lives || (feature->unfit >> sim->protocol & 1) != 0)
        set(sim, feature, 0);
    else if (feature->most > 0)
        set(sim, feature, feature->least + drawn / 1000 % (feature->most - feature->least + 1));
}

void sim_features_draw(struct sim *sim)
{
    uint64_t listed = sim_kind_of("lose_disk"); /* strikes only by --fault */
    for (int i = 0; i < COUNT; i++) {
        unsigned lives = sim->is_dense && features[i].lives < DENSE ? DENSE : features[i].lives;
        if (is_forced[i])
            draw(sim, &features[i], 1000);
        else if (sim->is_varied || !features[i].is_setting)
            draw(sim, &features[i], lives);
        listed |= features[i].size == 0 ? sim_kind_of(features[i].name) : 0;
    }
    assert(listed == sim_kinds_all);
    sim_features_restrict(sim);
}

void sim_features_restrict(struct sim *sim)
{
    for (int i = 0; i < COUNT; i++) {
        if (is_left_out[i])
            set(sim, &features[i], 0);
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

void sim_features_end(const struct sim *sim)
{
    for (int i = 0; i < COUNT; i++) {
        protocols_met[i] |= has_happened[i] << sim->protocol;
        for (int k = 0; k < COUNT; k++)
            met[i][k] += has_happened[i] && has_happened[k];
    }
}

/* Returns 1 if they never met. */
static int judge_pair(const char *one, const char *other, bool has_met, int *pair_count)
{
    ++*pair_count;
    if (!has_met)
        printf("%s never met: %s\n", one, other);
    return !has_met;
}

struct sim_unmet sim_features_print_pairs(void)
{
    struct sim_unmet unmet = {0};
    int count = 0;
    for (int i = 0; i < COUNT; i++) {
        int fit = (sim_protocol == WIRE_PROTOCOLS ? ALL_PROTOCOLS : 1 << sim_protocol) &
                  ~features[i].unfit;
        for (enum wire_protocol protocol = 0; protocol < WIRE_PROTOCOLS; protocol++) {
            if ((fit >> protocol & 1) != 0)
                unmet.protocols += judge_pair(features[i].name, wire_protocol_text(protocol),
                                              (protocols_met[i] >> protocol & 1) != 0, &count);
        }
        for (int k = i + 1; k < COUNT; k++) {
            if ((fit & ~features[k].unfit) != 0)
                unmet.features +=
                    judge_pair(features[i].name, features[k].name, met[i][k] > 0, &count);
        }
    }
    printf("%d of %d pairs never happened in the same seed\n", unmet.protocols + unmet.features,
           count);
    return unmet;
}
