/* madkv-sim: many lives, one per seed. Prints how often everything happened, and fails if something
 * that ought to happen never did: seeds must not pass because nothing went wrong. */
#include "tests/sim/sim_features.h"
#include "tests/sim/sim_scripts.h"

#include <errno.h>
#include <inttypes.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>
#include "wire/cli/flags.h"

enum { REPLAY_BYTES = 2048 }; /* of the command that replays a seed */

/* In so many seeds all pairs of faults and features must meet but a few. By chance some of the rarest do not, and
 * each change of the code makes them other ones. tests/sim/nightly allows none. */
enum { PAIRS_SEEDS = 1000, UNMET_PAIRS_MAX = 10 };

static volatile uint64_t current_seed;
static const char *commit; /* of the sources, if given */

/* A failed assertion in a role: say which seed it was, then die as asked. */
static void on_abort(int signal_number)
{
    char text[REPLAY_BYTES + 512];
    int size = snprintf(text, sizeof text,
                        "%s%.100s%sseed %" PRIu64 " FAILED: an assertion\n"
                        "see it again with: %.2048s --seed %" PRIu64 " --verbose\n",
                        commit == NULL ? "" : "commit ", commit == NULL ? "" : commit,
                        commit == NULL ? "" : " ", current_seed, sim_replay_command, current_seed);
    ssize_t written = write(STDERR_FILENO, text, (size_t)size);
    (void)written;
    signal(signal_number, SIG_DFL);
    raise(signal_number);
}

struct missing {
    int count; /* counters that are zero */
};

enum rarity {
    COMMON,
    RARE,      /* in fewer than one life of 200, so 1,200 may lack it; tests/sim/nightly requires it */
    VERY_RARE, /* in fewer than one life of 30,000, so no search requires it */
};

static enum rarity rarity_of(const char *event)
{
    static const struct {
        const char *event;
        enum rarity rarity;
    } events[] = {
        {"snapshots_dropped", RARE},       /* the log was quicker than a whole snapshot */
        {"bases_discarded", RARE},         /* a snapshot finds no room beside the old state */
        {"withheld_passes", RARE},         /* megabytes are on their way to a chain's successor */
        {"lost_decisions", RARE},          /* QuePaxa: all messages with a decision get lost */
        {"losses_accepted", RARE},         /* a lone replica with managers goes on without its disk */
        {"move_renewals", RARE},           /* a move of hash slots outlasts the source's hold */
        {"reads_overtaken", RARE},         /* a later leader's slots come before a read that was on its way */
        {"stops_for_removal", RARE},       /* sim_stops.c */
        {"stops_for_upgrade", RARE},       /* likewise */
        {"lost_disks_found", RARE},        /* likewise */
        {"stops_for_transfer", VERY_RARE}, /* the scene long_fetch forces it */
        {"stops_for_sessions", VERY_RARE}, /* it needs a setting that only the simulator has */
        {"stops_for_haste", VERY_RARE},    /* likewise */
    };
    for (size_t i = 0; i < sizeof events / sizeof events[0]; i++) {
        if (strcmp(events[i].event, event) == 0)
            return events[i].rarity;
    }
    return COMMON;
}

static void visit(void *context, const char *name, uint64_t value)
{
    struct missing *missing = context;
    bool excused = rarity_of(name) != COMMON;
    printf("  %-22s %12" PRIu64 "%s\n", name, value,
           value > 0 ? "" : excused ? "  (rare)" : "  NEVER HAPPENED");
    missing->count += value == 0 && !excused;
}

static int report(const struct smr_counters *counters, const struct sim_happenings *happenings)
{
    struct missing missing = {0};
    printf("what happened to the clusters:\n");
#define X(name) visit(&missing, #name, happenings->name);
    SIM_HAPPENINGS(X)
#undef X
    printf("what the replicas did:\n");
    smr_counters_each(counters, visit, &missing);
    return missing.count;
}

static void print_if_zero(void *context, const char *name, uint64_t value)
{
    (void)context;
    if (value == 0 && rarity_of(name) != VERY_RARE)
        printf("%s never happened\n", name);
}

/* For tests/sim/nightly, whose many seeds must reach the rare events, too. */
static void print_missing(const struct smr_counters *counters, const struct sim_happenings *happenings)
{
#define X(name) print_if_zero(NULL, #name, happenings->name);
    SIM_HAPPENINGS(X)
#undef X
    smr_counters_each(counters, print_if_zero, NULL);
}

/* One line for people, and for those who watch how fast this is. */
static void print_speed(uint64_t seeds, uint64_t first, double took, uint64_t simulated_ms)
{
    printf("%" PRIu64 " seeds from %" PRIu64 " on passed in %.1f s: %.0f seeds a second, %.0f simulated "
           "seconds a second",
           seeds, first, took, (double)seeds / took, (double)simulated_ms / 1e3 / took);
}

/* Each life needs what the last one freed. The kernel would have to clear every page that it gets back. */
static void keep_freed_memory(void)
{
    mallopt(M_MMAP_THRESHOLD, 32 << 20); /* the most that glibc takes */
    mallopt(M_TRIM_THRESHOLD, 1 << 30);
}

static void take_names(const struct wire_program *program, const char *flag, const char *list,
                       bool (*take)(const char *list, struct span *unknown))
{
    struct span unknown;
    if (list != NULL && !take(list, &unknown))
        wire_flags_fail(program, flag, strndup((const char *)unknown.data, unknown.size),
                        "none, or names that --features prints, between commas");
}

static void add_flag(char replay[REPLAY_BYTES], const char *flag, const char *value)
{
    size_t used = strlen(replay);
    if (value != NULL)
        snprintf(replay + used, REPLAY_BYTES - used, " --%s %s", flag, value);
}

static void set_replay_command(const char *path, const char *protocol, const char *only, const char *always)
{
    static char replay[REPLAY_BYTES];
    char variant[24];
    snprintf(replay, sizeof replay, "%.200s", path);
    snprintf(variant, sizeof variant, "%" PRIu64, sim_selection.variant);
    add_flag(replay, "protocol", protocol);
    add_flag(replay, "fault", sim_only_fault);
    add_flag(replay, "scenario", sim_only_scenario);
    add_flag(replay, "always", always);
    add_flag(replay, "only", only);
    add_flag(replay, "variant", sim_selection.variant != 0 ? variant : NULL);
    sim_replay_command = replay;
}

/* Of a run that no flag has narrowed. Returns how many demands on its coverage it misses. */
static int judge_coverage(struct sim_unmet unmet, uint64_t shipped, uint64_t lives)
{
    printf("%" PRIu64 " of %" PRIu64 " seeds ran with the shipped settings; at least half must\n", shipped, lives);
    return unmet.protocols + (unmet.features > UNMET_PAIRS_MAX) + (2 * shipped < lives);
}

int main(int argc, char **argv)
{
    uint64_t seed = 1, seeds = 300, lives = 0;
    const char *protocol = NULL, *events = NULL, *only = NULL, *with = NULL, *always = NULL;
    bool verbose = false, pairs = false, quiet = false, seeds_given = false, seed_given = false;
    const struct wire_flag flags[] = {
        {.name = "seed", .argument = "N", .help = "the first seed", .number = &seed,
         .max = UINT64_MAX, .given = &seed_given},
        {.name = "seeds", .argument = "N", .help = "how many, one after the other",
         .number = &seeds, .min = 1, .max = 1000000000, .given = &seeds_given},
        {.name = "protocol", .argument = "multipaxos|chain|raft|quepaxa",
         .help = "of the servers in every life (default: a quarter of the lives is for each)",
         .text = &protocol},
        {.name = "fault", .argument = "KIND",
         .help = "a quiet life in which that goes wrong once, after 3 s: crash, crash_leader, isolate, lose_disk, grow, shrink, "
                 "more_partitions, fewer_partitions, and others of tests/sim/sim_faults.c; or a scene of sim_scene_steps.c or sim_scripts.c",
         .text = &sim_only_fault},
        {.name = "only", .argument = "NAME,...|none",
         .help = "leave out all other faults and features that a seed has (tests/sim/sim_features.c)", .text = &only},
        {.name = "with", .argument = "NAME,...", .help = "skip the seeds that lack one of these", .text = &with},
        {.name = "scenario", .argument = "NAME", .help = "of every life (tests/sim/sim_scenarios.c; default: by the seed)",
         .text = &sim_only_scenario},
        {.name = "always", .argument = "NAME,...", .help = "let every seed draw these", .text = &always},
        {.name = "variant", .argument = "N", .help = "begin as the seed says, and then draw other numbers",
         .number = &sim_selection.variant, .max = UINT64_MAX},
        {.name = "features", .help = "print the faults and features of each seed", .on = &sim_selection.prints},
        {.name = "pairs", .help = "print the pairs of them that met in no seed, and the events that never happened", .on = &pairs},
        {.name = "verbose", .help = "print who said what", .on = &verbose},
        {.name = "events", .argument = "FILE", .help = "write the events of one seed there, as JSON lines",
         .text = &events},
        {.name = "commit", .argument = "TEXT", .help = "of the sources, to be said with a failing seed",
         .text = &commit},
        {.name = "quiet", .help = "no counters, and do not ask that everything happened",
         .on = &quiet},
    };
    const struct wire_program program = {
        .name = "madkv-sim",
        .purpose = "Runs whole clusters under a made-up network, disk and clock, each from a seed.",
        .more = "Exit status: 0 all well; 1 a violation, or something never happened; 2 usage.",
        .flags = flags,
        .flag_count = sizeof flags / sizeof flags[0],
    };
    wire_flags_parse(&program, argc, argv);
    if (seed_given && !seeds_given)
        seeds = 1;
    if (protocol != NULL && !wire_protocol_parse(protocol, &sim_protocol))
        wire_flags_fail(&program, "protocol", protocol, "multipaxos, chain, raft or quepaxa");
    sim_scene = sim_scene_find(sim_only_fault);
    if (sim_scene != NULL && protocol == NULL)
        sim_protocol = sim_scene->protocol;
    sim_script = sim_script_find(sim_only_fault);
    if (sim_script != NULL && protocol != NULL && (sim_script->protocols >> sim_protocol & 1) == 0)
        wire_flags_fail(&program, "protocol", protocol, "one that tests/sim/sim_scripts.c lists for this scene");
    if (sim_only_fault != NULL && sim_scene == NULL && sim_script == NULL && sim_kind_of(sim_only_fault) == 0 &&
        !sim_operator_has_lesson(sim_only_fault))
        wire_flags_fail(&program, "fault", sim_only_fault, "a kind that tests/sim/sim_faults.c lists");
    if (sim_only_scenario != NULL && !sim_scenario_exists(sim_only_scenario))
        wire_flags_fail(&program, "scenario", sim_only_scenario, "a name that tests/sim/sim_scenarios.c lists");
    if (sim_only_fault != NULL && (sim_only_scenario != NULL || always != NULL))
        wire_flags_fail(&program, "fault", sim_only_fault, "it without --scenario and --always");
    take_names(&program, "only", only, sim_features_keep_only);
    take_names(&program, "with", with, sim_features_require);
    take_names(&program, "always", always, sim_features_force);
    if (events != NULL && seeds != 1)
        wire_flags_fail(&program, "events", events, "it together with one --seed");
    struct sim_outputs outputs = {.transcript = verbose ? stdout : NULL};
    if (events != NULL && (outputs.events = fopen(events, "w")) == NULL)
        wire_flags_fail(&program, "events", events, "a file that can be written (%s)", strerror(errno));
    sim_set_commit(commit);
    set_replay_command(argv[0], protocol, only, always);
    signal(SIGABRT, on_abort);
    keep_freed_memory();
    struct smr_counters counters = {0};
    struct sim_happenings happenings = {0};
    struct timespec begin, end;
    clock_gettime(CLOCK_MONOTONIC, &begin);
    for (uint64_t i = 0; i < seeds; i++) {
        current_seed = seed + i;
        lives += sim_run(seed + i, &counters, &happenings, outputs);
    }
    if (outputs.events != NULL)
        fclose(outputs.events); /* every line was flushed, and checked then */
    clock_gettime(CLOCK_MONOTONIC, &end);
    double took = (double)(end.tv_sec - begin.tv_sec) + (double)(end.tv_nsec - begin.tv_nsec) / 1e9;
    bool is_narrowed = with != NULL || always != NULL || sim_only_scenario != NULL;
    int missing = quiet || lives < 100 || is_narrowed ? 0 : report(&counters, &happenings);
    bool is_whole = !quiet && lives >= PAIRS_SEEDS && !is_narrowed && only == NULL && sim_only_fault == NULL && protocol == NULL;
    struct sim_unmet unmet = pairs || is_whole ? sim_features_print_pairs() : (struct sim_unmet){0};
    if (pairs)
        print_missing(&counters, &happenings);
    if (is_whole)
        missing += judge_coverage(unmet, happenings.shipped_lives, lives);
    print_speed(lives, seed, took, happenings.simulated_ms);
    printf("%s\n", missing > 0 ? "; but not everything happened that should" : "");
    return missing > 0 ? 1 : 0;
}
