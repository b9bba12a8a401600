/* Metrics in Prometheus's text exposition format: what the picture judges, chosen figures of every
 * replica, and its latencies as histograms. A metric's samples stand together behind its HELP and
 * TYPE, as the format wants; what a replica does not say has no sample. */
#include "tools/monitor/view/render.h"

#include <inttypes.h>
#include <stdio.h>

#include "tools/monitor/followers.h"
#include "tools/monitor/top.h"
#include "tools/monitor/trouble.h"
#include "tools/monitor/words.h"
#include "wire/auth/keys.h"
#include "wire/cli/words.h"

static void add_head(struct wire_writer *out, const char *name, const char *type, const char *help)
{
    wire_write_format(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* labels: without braces; empty: none. */
static void add_sample(struct wire_writer *out, const char *name, const char *labels, double value)
{
    bool any = labels[0] != '\0';
    bool whole = value < 1e15 && (double)(uint64_t)value == value; /* never negative */
    wire_write_format(out, whole ? "%s%s%s%s %.0f\n" : "%s%s%s%s %.12g\n", name,
                      any ? "{" : "", labels, any ? "}" : "", value);
}

/* group="s0",node="s0.1" */
static char *label_node(const struct picture_replica *replica, char text[64])
{
    char group[WIRE_NODE_TEXT_MAX], node[WIRE_NODE_TEXT_MAX];
    snprintf(text, 64, "group=\"%s\",node=\"%s\"", picture_group_name(replica->group, group),
             wire_node_text(replica->group, replica->id, node));
    return text;
}

/* --- groups -------------------------------------------------------------------------------------
 */

struct group_metric {
    const char *name; /* of the metric; NULL: the end of the list */
    const char *help; /* its meaning */
    double value;     /* of one group */
};

static struct group_metric group_metric(const struct picture_group *group, size_t index)
{
    const struct group_metric metrics[] = {
        {"madkv_group_has_leader", "1: the group has a leader.",
         group->has_leader || group->has_unseen_leader},
        {"madkv_group_can_lose_replicas", "Replicas that may still fail before the group stops.",
         group->can_lose},
        {"madkv_group_stopped", "1: too few replicas are up to go on.", group->majority_lost},
        {"madkv_group_up_replicas", "Replicas that are up.", group->up_count},
        {"madkv_group_replicas", "Replicas of the group.", group->replica_count},
        {"madkv_group_voters", "Replicas that vote; the others are joining or leaving.",
         group->electorate.voters},
        {"madkv_group_wished_voters", "Voters that the group will have after a resize.", group->wish},
        {"madkv_group_lag_slots", "Log slots by which the slowest replica is behind.",
         (double)group->lag.value},
        {NULL, NULL, 0},
    };
    return metrics[index];
}

static void add_groups(const struct picture *picture, struct wire_writer *out)
{
    static const struct picture_group any;
    struct group_metric metric;
    for (size_t i = 0; (metric = group_metric(&any, i)).name != NULL; i++) {
        add_head(out, metric.name, "gauge", metric.help);
        for (size_t g = 0; g < picture->group_count; g++) {
            char label[64], name[WIRE_NODE_TEXT_MAX];
            snprintf(label, sizeof label, "group=\"%s\"",
                     picture_group_name(picture->groups[g].id, name));
            if (!picture->groups[g].is_unseen) /* madkv_problem says why */
                add_sample(out, metric.name, label, group_metric(&picture->groups[g], i).value);
        }
    }
}

/* --- replicas -----------------------------------------------------------------------------------
 */

static struct picture_number replica_up(const struct picture_replica *replica)
{
    return (struct picture_number){.known = replica->state != PICTURE_REFUSED,
                                   .value = replica->state == PICTURE_UP};
}

static struct picture_number replica_leads(const struct picture_replica *replica)
{
    return (struct picture_number){.known = replica->state == PICTURE_UP,
                                   .value = replica->role == PICTURE_ROLE_LEADER};
}

static struct picture_number replica_votes(const struct picture_replica *replica)
{
    return (struct picture_number){.known = replica->state == PICTURE_UP && !replica->is_vote_unknown,
                                   .value = replica->votes};
}

static struct picture_number replica_disk_full(const struct picture_replica *replica)
{
    return (struct picture_number){.known = picture_figure(replica, "log.full").known,
                                   .value = replica->is_full || replica->is_low};
}

static struct picture_number replica_chosen(const struct picture_replica *replica)
{
    return replica->chosen;
}

static struct picture_number replica_applied(const struct picture_replica *replica)
{
    return replica->applied;
}

static struct picture_number replica_lag(const struct picture_replica *replica)
{
    return replica->lag;
}

#define MS 1e-3
#define US 1e-6

static const struct replica_metric {
    const char *name;                                                      /* of the metric */
    const char *type;                                                      /* gauge or counter */
    const char *help;                                                      /* its meaning */
    struct picture_number (*value)(const struct picture_replica *replica); /* NULL: the figure */
    const char *figure;                                                    /* of that name */
    double scale; /* what it is multiplied with; 0: not at all */
} replica_metrics[] = {
    {"madkv_up", "gauge", "1: the replica answers at its address.", replica_up, NULL, 0},
    {"madkv_leader", "gauge", "1: the replica says that it leads its group.", replica_leads, NULL,
     0},
    {"madkv_votes", "gauge", "1: its disk may vote, and has room.", replica_votes, NULL, 0},
    {"madkv_chosen_slot", "gauge", "Last log slot that it knows to be chosen.", replica_chosen, NULL, 0},
    {"madkv_applied_slot", "gauge", "Last log slot that it has applied.", replica_applied, NULL, 0},
    {"madkv_lag_slots", "gauge", "Chosen log slots that it has not applied.", replica_lag, NULL,
     0},
    {"madkv_ballot_round", "gauge", "Round of the newest leader's ballot it knows.", NULL,
     "proposer.leader_round", 0},
    {"madkv_lease_left_seconds", "gauge", "How long the leader may still answer reads alone.", NULL,
     "proposer.lease_left_us", US},
    {"madkv_threads_wait_seconds", "gauge", "Length of the recurring pauses of its threads.", NULL,
     "wait_us.threads", US},
    {"madkv_disk_wait_seconds", "gauge", "Length of its recurring waits for a flush.", NULL, "wait_us.disk", US},
    {"madkv_network_wait_seconds", "gauge", "Its round trip to a majority, beyond --far_ms.", NULL, "wait_us.network", US},
    {"madkv_slow_total", "counter", "Times that it became far slower than its peers.", NULL, "slow.count", 0},
    {"madkv_queued_commands", "gauge", "Commands waiting for a batch.", NULL,
     "proposer.queued_commands", 0},
    {"madkv_queued_reads", "gauge", "Reads waiting to be confirmed.", NULL, "proposer.queued_reads",
     0},
    {"madkv_open_calls", "gauge", "Calls in progress.", NULL, "api.open_calls", 0},
    {"madkv_queued_calls", "gauge", "Calls that wait for their turn.", NULL, "api.queued_calls", 0},
    {"madkv_clients", "gauge", "Clients connected.", NULL, "clients.connected", 0},
    {"madkv_clients_unread_bytes", "gauge", "Answers that clients have not read.", NULL,
     "clients.unread_bytes", 0},
    {"madkv_clients_refused_total", "counter", "Clients that waited at the limit of open files.", NULL,
     "clients.refused_for_files", 0},
    {"madkv_requests_total", "counter", "Calls accepted.", NULL, "api.requests", 0},
    {"madkv_requests_refused_total", "counter", "Calls refused.", NULL, "api.requests_refused", 0},
    {"madkv_calls_in_doubt_total", "counter", "Calls open when leadership was lost.", NULL,
     "api.calls_in_doubt", 0},
    {"madkv_elections_total", "counter", "Elections won.", NULL, "proposer.elections", 0},
    {"madkv_hedged_calls_total", "counter", "QuePaxa: calls taken as a follower.", NULL, "proposer.hedged_calls", 0},
    {"madkv_bids_total", "counter", "QuePaxa: attempts to become the leader.", NULL, "proposer.bids", 0},
    {"madkv_slow_slots_total", "counter", "QuePaxa: slots that took several round trips.", NULL, "proposer.slow_slots", 0},
    {"madkv_sessions", "gauge", "Sessions of clients.", NULL, "applier.sessions", 0},
    {"madkv_kept_parts", "gauge", "Prepared transactions that hold locks in its partition.", NULL,
     "deals.kept", 0},
    {"madkv_kept_oldest_seconds", "gauge", "Age of the oldest prepared transaction.", NULL,
     "deals.oldest_ms", MS},
    {"madkv_locked_reads_total", "counter", "Attempts of reads over partitions that needed locks.", NULL, "deals.locked_reads", 0},
    {"madkv_old_value_bytes", "gauge", "Memory for old values that transactions may read.", NULL, "kv.undo_bytes", 0},
    {"madkv_contenders", "gauge", "Transactions that have a turn, or wait for one.", NULL, "kv.contenders", 0},
    {"madkv_records", "gauge", "Keys stored.", NULL, "kv.records", 0},
    {"madkv_stored_bytes", "gauge", "Bytes of keys and values.", NULL, "kv.bytes", 0},
    {"madkv_disk_used_bytes", "gauge", "Bytes the directory takes.", NULL, "disk.used_bytes", 0},
    {"madkv_disk_free_bytes", "gauge", "Bytes free on its file system.", NULL, "disk.free_bytes",
     0},
    {"madkv_disk_free_inodes", "gauge", "Inodes free on its file system.", NULL, "disk.free_inodes", 0},
    {"madkv_disk_size_bytes", "gauge", "Bytes of its file system.", NULL, "disk.size_bytes", 0},
    {"madkv_room_bytes", "gauge", "Bytes by which its data can grow, on its disk and in its files.", NULL,
     "state.room_bytes", 0},
    {"madkv_disk_full", "gauge", "1: it refuses writes: its disk is full.", replica_disk_full, NULL,
     0},
    {"madkv_log_bytes_written_total", "counter", "Bytes of records made durable.", NULL,
     "log.bytes_written", 0},
    {"madkv_damaged_records_total", "counter", "Reads that found a damaged record.", NULL,
     "log.damaged_reads", 0},
    {"madkv_checkpoint_age_seconds", "gauge", "Time since this process last wrote a checkpoint.", NULL,
     "checkpoint.age_ms", MS},
    {"madkv_unsaved_bytes", "gauge", "Changes that no checkpoint holds yet.", NULL, "applier.unsaved_bytes", 0},
    {"madkv_write_gap_seconds", "gauge", "Time between two writes that lagging checkpoints demand.", NULL,
     "applier.write_gap_us", US},
    {"madkv_runs", "gauge", "Sorted runs of the state.", NULL, "state.runs", 0},
    {"madkv_merged_bytes_total", "counter", "Bytes that merges of those runs have written.", NULL, "state.merged_bytes", 0},
    {"madkv_converted_percent", "gauge", "How far the conversion of its state to sorted files is, while one is under way.", NULL,
     "state.converted_percent", 0},
    {"madkv_disk_waits_total", "counter", "Times that reads and writes of clients have waited for the disk to find a pair.", NULL,
     "state.disk_waits", 0},
    {"madkv_memory_bytes", "gauge", "Resident memory.", NULL, "process.rss_bytes", 0},
    {"madkv_cpu_seconds_total", "counter", "Processor time.", NULL, "process.cpu_ms", MS},
    {"madkv_uptime_seconds", "gauge", "Time since the process started.", NULL, "process.uptime_ms", MS},
};

/* STATUS leaves out what was never counted. Prometheus has to see that 0, or it would miss the first increase. */
static struct picture_number count_of(const struct replica_metric *metric, const struct picture_replica *replica)
{
    struct picture_number number = picture_figure(replica, metric->figure);
    if (replica->state == PICTURE_UP && strcmp(metric->type, "counter") == 0)
        number.known = true;
    return number;
}

static void add_replica(const struct replica_metric *metric, const struct picture_replica *replica,
                        struct wire_writer *out)
{
    char labels[64];
    struct picture_number number = metric->value != NULL ? metric->value(replica) : count_of(metric, replica);
    double scale = metric->scale > 0 ? metric->scale : 1;
    if (number.known)
        add_sample(out, metric->name, label_node(replica, labels), (double)number.value * scale);
}

static void add_replicas(const struct picture *picture, struct wire_writer *out)
{
    for (size_t i = 0; i < sizeof replica_metrics / sizeof replica_metrics[0]; i++) {
        const struct replica_metric *metric = &replica_metrics[i];
        add_head(out, metric->name, metric->type, metric->help);
        for (size_t g = 0; g < picture->group_count; g++) {
            for (wire_replica r = 0; r < picture->groups[g].replica_count; r++)
                add_replica(metric, &picture->groups[g].replicas[r], out);
        }
    }
}

/* --- latencies ----------------------------------------------------------------------------------
 */

enum {
    BIT_FIRST = 4, /* buckets end at powers of two: 16 us ... */
    BIT_LAST = 24  /* ... 17 s; then infinity */
};

/* The figures prefix + * + "_us" become one histogram with * as a label. */
static const struct family {
    const char *name;   /* of the metric */
    const char *help;   /* its meaning */
    const char *prefix; /* of the figures */
    const char *label;  /* what * becomes */
} families[] = {
    {"madkv_call_seconds", "Time from the arrival of a call to its answer.", "op.", "op"},
    {"madkv_stage_seconds", "Time that calls spend in each stage of a replica.", "stage.", "stage"},
    {"madkv_commit_seconds", "Time to write and flush the log.", "log.commit", NULL},
};

static void add_histogram(const struct family *family, const char *labels,
                          const struct buckets *buckets, uint64_t sum_us, struct wire_writer *out)
{
    char name[64], full[160];
    snprintf(name, sizeof name, "%s_bucket", family->name);
    for (int bit = BIT_FIRST; bit <= BIT_LAST; bit++) {
        uint64_t end = UINT64_C(1) << bit;
        snprintf(full, sizeof full, "%s,le=\"%.6g\"", labels, (double)end * US);
        add_sample(out, name, full, (double)buckets_between(buckets, 0, end));
    }
    snprintf(full, sizeof full, "%s,le=\"+Inf\"", labels);
    add_sample(out, name, full, (double)buckets_total(buckets));
    snprintf(name, sizeof name, "%s_sum", family->name);
    add_sample(out, name, labels, (double)sum_us * US);
    snprintf(name, sizeof name, "%s_count", family->name);
    add_sample(out, name, labels, (double)buckets_total(buckets));
}

/* Whether the figure's name is prefix + * + "_us_buckets"; then what * is. */
static bool is_of_family(const struct family *family, struct span name, char middle[32])
{
    char text[WIRE_FIGURE_NAME_MAX + 1];
    words_safe(text, sizeof text, name);
    size_t size = strlen(text), prefix = strlen(family->prefix), suffix = strlen("_us_buckets");
    if (size < prefix + suffix || strncmp(text, family->prefix, prefix) != 0 ||
        strcmp(text + size - suffix, "_us_buckets") != 0)
        return false;
    text[size - suffix] = '\0';
    snprintf(middle, 32, "%.31s", text + prefix);
    for (char *c = middle; *c != '\0'; c++) {
        if ((*c < 'a' || *c > 'z') && (*c < '0' || *c > '9'))
            *c = '_';
    }
    return true;
}

static void add_family_of(const struct family *family, const struct picture_replica *replica,
                          struct wire_writer *out)
{
    struct wire_reader in = wire_reader_of(wire_writer_span(&replica->figures));
    struct wire_figure figure;
    while (wire_figure_next(&in, &figure)) {
        struct buckets buckets = {0};
        char middle[32], labels[128], node[64], sum[WIRE_FIGURE_NAME_MAX + 8];
        if (!figure.is_text || !is_of_family(family, figure.name, middle) ||
            !buckets_add(&buckets, figure.text, 1))
            continue;
        snprintf(sum, sizeof sum, "%s%s_us_sum", family->prefix, middle);
        if (family->label != NULL)
            snprintf(labels, sizeof labels, "%s,%s=\"%s\"", label_node(replica, node),
                     family->label, middle);
        else
            snprintf(labels, sizeof labels, "%s", label_node(replica, node));
        add_histogram(family, labels, &buckets, picture_figure(replica, sum).value, out);
    }
}

static void add_latencies(const struct picture *picture, struct wire_writer *out)
{
    for (size_t i = 0; i < sizeof families / sizeof families[0]; i++) {
        add_head(out, families[i].name, "histogram", families[i].help);
        for (size_t g = 0; g < picture->group_count; g++) {
            for (wire_replica r = 0; r < picture->groups[g].replica_count; r++)
                add_family_of(&families[i], &picture->groups[g].replicas[r], out);
        }
    }
}

/* A sample of madkv_<kind> for each entry of the list; none where all is well. */
static void add_troubles(const char *kind, const struct picture_trouble *list, size_t count, struct wire_writer *out)
{
    for (size_t i = 0; i < count; i++) {
        char metric[32], labels[96], group[WIRE_NODE_TEXT_MAX], name[WIRE_NODE_TEXT_MAX];
        snprintf(metric, sizeof metric, "madkv_%s", kind);
        snprintf(labels, sizeof labels, "group=\"%s\",node=\"%s\",%s=\"%s\"", picture_group_name(list[i].group, group),
                 list[i].of_replica ? trouble_name(&list[i], name) : "", kind, trouble_word(list[i].kind));
        add_sample(out, metric, labels, 1);
    }
}

/* --- engines ---------------------------------------------------------------------------------- */

static struct group_metric engine_metric(const struct picture_engine *engine, size_t index)
{
    const struct group_metric metrics[] = {
        {"madkv_engine_has_owner", "1: a madkv-redis owns the engine.", engine->owner[0] != '\0'},
        {"madkv_engine_memory_bytes", "Memory that the engine uses.", (double)engine->memory_bytes},
        {"madkv_engine_keys", "Keys in the engine.", (double)engine->keys},
        {"madkv_engine_snapshot_bytes", "Size of the engine's snapshot.",
         (double)engine->snapshot_bytes},
        {"madkv_engine_log_bytes", "Size of the engine's log behind its snapshot.",
         (double)engine->log_bytes},
        {"madkv_engine_log_records", "Records in the engine's log.", (double)engine->log_records},
        {NULL, NULL, 0},
    };
    return metrics[index];
}

static void add_engines(const struct picture *picture, struct wire_writer *out)
{
    const struct picture_engine *engines = picture->engines;
    char labels[ENGINE_NAME_BYTES + WIRE_ADDRESS_TEXT_MAX + 32];
    const struct picture_engine none = {0};
    add_head(out, "madkv_engine_owner", "gauge", "1: the madkv-redis at this address is the owner.");
    for (size_t i = 0; i < picture->engine_count; i++) {
        snprintf(labels, sizeof labels, "engine=\"%s\",owner=\"%s\"", engines[i].name,
                 engines[i].owner);
        if (engines[i].owner[0] != '\0')
            add_sample(out, "madkv_engine_owner", labels, 1);
    }
    for (size_t m = 0; engine_metric(&none, m).name != NULL; m++) {
        add_head(out, engine_metric(&none, m).name, "gauge", engine_metric(&none, m).help);
        for (size_t i = 0; i < picture->engine_count; i++) {
            const struct group_metric metric = engine_metric(&engines[i], m);
            snprintf(labels, sizeof labels, "engine=\"%s\"", engines[i].name);
            add_sample(out, metric.name, labels, metric.value);
        }
    }
}

/* --- clients ---------------------------------------------------------------------------------- */

/* Only listed credentials get a label, since addresses have no bound. */
static void add_clients_of(const struct picture_replica *replica, const char *name, int index, struct wire_writer *out)
{
    struct wire_reader in = wire_reader_of(wire_writer_span(&replica->activity));
    struct wire_activity record;
    char labels[160], node[64];
    while (top_next_record(&in, &record)) {
        if (record.kind != WIRE_ACTIVITY_CLIENT || !wire_list_name_ok(span_text(record.name)))
            continue;
        snprintf(labels, sizeof labels, "%s,client=\"%s\"", label_node(replica, node), record.name);
        add_sample(out, name, labels, (double)record.totals[index]);
    }
}

static void add_clients(const struct picture *picture, struct wire_writer *out)
{
    static const char *const metrics[WIRE_ACTIVITY_NUMBERS][2] = {
        {"madkv_client_calls_total", "Calls of the credential that the label names."},
        {"madkv_client_received_bytes_total", "Bytes of that credential's calls."},
        {"madkv_client_sent_bytes_total", "Bytes of the answers to that credential."},
        {"madkv_client_deletes_total", "Keys that the credential has deleted."},
        {"madkv_client_conflicts_total", "The credential's calls whose condition did not hold."},
        {"madkv_client_refusals_total", "The credential's calls that lacked a right, or met a full disk or a busy server."},
    };
    for (int i = 0; i < WIRE_ACTIVITY_NUMBERS; i++) {
        add_head(out, metrics[i][0], "counter", metrics[i][1]);
        for (size_t g = 0; g < picture->group_count; g++) {
            for (wire_replica r = 0; r < picture->groups[g].replica_count; r++)
                add_clients_of(&picture->groups[g].replicas[r], metrics[i][0], i, out);
        }
    }
}

void render_metrics(const struct picture *picture, struct wire_writer *out)
{
    add_head(out, "madkv_healthy", "gauge", "1: there is no madkv_problem.");
    add_sample(out, "madkv_healthy", "", picture->healthy);
    add_head(out, "madkv_problem", "gauge", "1: the cluster has the problem that the label names.");
    add_troubles("problem", picture->troubles, picture->trouble_count, out);
    add_head(out, "madkv_notice", "gauge", "1: the cluster has the notice that the label names.");
    add_troubles("notice", picture->notices, picture->notice_count, out);
    add_head(out, "madkv_backup_age_seconds", "gauge", "Age of the last complete backup; no sample without one.");
    if (picture->backup_age_s.known)
        add_sample(out, "madkv_backup_age_seconds", "", (double)picture->backup_age_s.value);
    add_head(out, "madkv_backup_lag_seconds", "gauge", "Age of the newest restorable moment of the follower that lags most; no sample without one.");
    if (picture->backup_lag_ms.known)
        add_sample(out, "madkv_backup_lag_seconds", "", (double)picture->backup_lag_ms.value / 1000);
    add_head(out, "madkv_backup_problem", "gauge", "1: a backup that follows the cluster has the problem that the label names.");
    for (size_t i = 0; i < FOLLOWERS_PROBLEMS && picture->follower_count > 0; i++) {
        char label[48];
        snprintf(label, sizeof label, "problem=\"%s\"", followers_problems[i].word);
        add_sample(out, "madkv_backup_problem", label, (picture->backup_problems & followers_problems[i].bit) != 0);
    }
    add_groups(picture, out);
    add_replicas(picture, out);
    add_latencies(picture, out);
    add_clients(picture, out);
    add_engines(picture, out);
}
