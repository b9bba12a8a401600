#include "tools/monitor/view/columns.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tools/monitor/words.h"

static_assert(WORDS_BYTES <= TABLE_FIELD_BYTES, "a word fits a field");

/* --- fields ---------------------------------------------------------------------------------- */

static void put_count(struct table_field *field, int width, struct picture_number number)
{
    words_count(field->text, width, number);
    field->key = (double)number.value;
}

static void put_bytes(struct table_field *field, struct picture_number bytes)
{
    words_bytes(field->text, bytes);
    field->key = (double)bytes.value;
}

static void put_us(struct table_field *field, struct picture_number us)
{
    words_us(field->text, us);
    field->key = (double)us.value;
}

static void put_rate(struct table_field *field, struct watch_rate rate)
{
    if (rate.known)
        words_rate(field->text, rate.value);
    field->key = rate.value;
}

static void put_age_ms(struct table_field *field, struct picture_number ms)
{
    if (ms.known)
        words_age(field->text, ms.value);
    field->key = (double)ms.value;
}

static struct picture_number difference(struct picture_number large, struct picture_number small)
{
    bool known = large.known && small.known;
    uint64_t value = known && large.value > small.value ? large.value - small.value : 0;
    return (struct picture_number){.known = known, .value = value};
}

static struct picture_number sum(struct picture_number a, struct picture_number b)
{
    return (struct picture_number){.known = a.known || b.known, .value = a.value + b.value};
}

static struct picture_number figure(const struct table_cell *cell, const char *name)
{
    const struct picture_replica *replica = cell->replica;
    return picture_figure(replica != NULL ? replica : picture_best(cell->group), name);
}

/* --- what several views want ----------------------------------------------------------------- */

static bool find_text(const struct picture_replica *replica, const char *name,
                      char text[TABLE_FIELD_BYTES])
{
    struct span found;
    if (!picture_text(replica, name, &found))
        return false;
    words_safe(text, TABLE_FIELD_BYTES, found);
    return true;
}

/* By its number, else by the word for it, which does not tell those in the middle apart. */
struct picture_number columns_chain_place(const struct picture_replica *replica)
{
    static const char *const roles[] = {"head", "middle", "tail", "outside"};
    struct picture_number place = picture_figure(replica, "chain.position");
    char role[TABLE_FIELD_BYTES];
    if (place.known || !replica->in_chain || !find_text(replica, "chain.role", role))
        return place;
    for (unsigned i = 0; i < sizeof roles / sizeof roles[0]; i++) {
        if (strcmp(role, roles[i]) == 0)
            place.value = i;
    }
    place.known = true; /* "alone" is at the head, too */
    return place;
}

enum grid_mood columns_state(const struct watch *watch, const struct picture_replica *replica,
                             char text[TABLE_FIELD_BYTES])
{
    static const char *const words[] = {
        [PICTURE_UNKNOWN] = "?", [PICTURE_REFUSED] = "REFUSES", [PICTURE_STRANGER] = "OTHER", [PICTURE_GARBLED] = "GARBLED"};
    char age[WORDS_BYTES];
    struct picture_number catch_up = picture_figure(replica, "acceptor.catch_up_percent");
    struct picture_number snapshot = picture_figure(replica, "fetch.percent");
    if (replica->state == PICTURE_SILENT && watch_is_suspect(watch, replica)) {
        snprintf(text, TABLE_FIELD_BYTES, "suspect");
        return GRID_WARN;
    }
    if (replica->state == PICTURE_SILENT) {
        snprintf(text, TABLE_FIELD_BYTES, "DOWN %s",
                 words_age(age, watch_since_ms(watch, replica)));
        return GRID_BAD;
    }
    if (replica->state != PICTURE_UP) {
        snprintf(text, TABLE_FIELD_BYTES, "%s", words[replica->state]);
        return GRID_BAD;
    }
    if (snapshot.known || catch_up.known) {
        snprintf(text, TABLE_FIELD_BYTES, "%s %" PRIu64 "%%",
                 snapshot.known ? "snapshot" : "catch-up",
                 snapshot.known ? snapshot.value : catch_up.value);
        return GRID_WARN;
    }
    snprintf(text, TABLE_FIELD_BYTES, "%s", picture_up_text(replica));
    return picture_is_fit(replica) ? GRID_GOOD : GRID_BAD;
}

/* These four show the column's figure. */
static void fill_count(const struct table_cell *cell, struct table_field *field)
{
    put_count(field, cell->column->width, figure(cell, cell->column->figure));
}

static void fill_bytes(const struct table_cell *cell, struct table_field *field)
{
    put_bytes(field, figure(cell, cell->column->figure));
}

static void fill_age(const struct table_cell *cell, struct table_field *field)
{
    put_age_ms(field, figure(cell, cell->column->figure));
}

static void fill_rate(const struct table_cell *cell, struct table_field *field)
{
    put_rate(field, watch_rate_of(cell->watch, cell->replica, cell->column->figure));
}

static void fill_node(const struct table_cell *cell, struct table_field *field)
{
    wire_node_text(cell->replica->group, cell->replica->id, field->text);
}

static void fill_state(const struct table_cell *cell, struct table_field *field)
{
    field->mood = columns_state(cell->watch, cell->replica, field->text);
    field->key = field->mood; /* the worst has the largest */
}

/* --- groups ---------------------------------------------------------------------------------- */

static void fill_group(const struct table_cell *cell, struct table_field *field)
{
    char name[WIRE_NODE_TEXT_MAX];
    snprintf(field->text, sizeof field->text, "%s", picture_group_title(cell->group->id, name));
}

static void fill_leader(const struct table_cell *cell, struct table_field *field)
{
    char name[WIRE_NODE_TEXT_MAX];
    snprintf(field->text, sizeof field->text, "%s", picture_leader_name(cell->group, name));
    field->mood = cell->group->has_leader ? GRID_PLAIN : GRID_BAD;
    field->key = !cell->group->has_leader;
}

static void fill_ballot(const struct table_cell *cell, struct table_field *field)
{
    struct picture_number epoch = figure(cell, "chain.epoch");
    struct picture_number round = {.known = cell->group->leader_round != 0,
                                   .value = cell->group->leader_round % WIRE_ELECTORATE_ROUNDS};
    put_count(field, 6, epoch.known ? epoch : round);
}

static void fill_up(const struct table_cell *cell, struct table_field *field)
{
    const struct picture_group *group = cell->group;
    snprintf(field->text, sizeof field->text, "%u/%u", group->up_count, group->replica_count);
    field->mood = group->up_count == group->replica_count ? GRID_PLAIN : GRID_BAD;
    field->key = (double)group->replica_count - group->up_count;
}

static void fill_lose(const struct table_cell *cell, struct table_field *field)
{
    const struct picture_group *group = cell->group;
    if (group->majority_lost)
        snprintf(field->text, sizeof field->text, "stopped");
    else if (group->is_unseen)
        snprintf(field->text, sizeof field->text, "?");
    else
        snprintf(field->text, sizeof field->text, "%u more", group->can_lose);
    bool full = group->can_lose == (group->needed - 1u) / 2u;
    field->mood = group->majority_lost                               ? GRID_BAD
                  : group->can_lose == 0 && group->needed > 1 ? GRID_BAD
                  : full                                             ? GRID_GOOD
                                                                     : GRID_WARN;
    field->key = -(double)group->can_lose + group->majority_lost;
}

static void fill_throughput(const struct table_cell *cell, struct table_field *field)
{
    put_rate(field, watch_throughput(cell->watch, cell->group));
}

static void put_percentile(const struct table_cell *cell, double share, struct table_field *field)
{
    struct buckets buckets = {0};
    watch_calls(cell->watch, cell->group, &buckets);
    put_us(field, buckets_percentile(&buckets, share));
}

static void fill_p50(const struct table_cell *cell, struct table_field *field)
{
    put_percentile(cell, 0.50, field);
}

static void fill_p99(const struct table_cell *cell, struct table_field *field)
{
    put_percentile(cell, 0.99, field);
}

static void fill_chosen(const struct table_cell *cell, struct table_field *field)
{
    put_count(field, cell->column->width,
              cell->replica == NULL ? cell->group->chosen : cell->replica->chosen);
}

static void fill_applied(const struct table_cell *cell, struct table_field *field)
{
    put_count(field, 9, cell->replica == NULL ? cell->group->applied : cell->replica->applied);
}

static void fill_lag(const struct table_cell *cell, struct table_field *field)
{
    put_count(field, cell->column->width,
              cell->replica == NULL ? cell->group->lag : cell->replica->lag);
}

static void fill_checkpoint(const struct table_cell *cell, struct table_field *field)
{
    put_age_ms(field, figure(cell, "checkpoint.age_ms"));
    if (figure(cell, "checkpoint.under_way").value != 0)
        snprintf(field->text, sizeof field->text, "now");
}

static void fill_protocol(const struct table_cell *cell, struct table_field *field)
{
    const struct picture_replica *best = picture_best(cell->group);
    if (!find_text(best, "replica.protocol", field->text))
        snprintf(field->text, sizeof field->text, "%s",
                 columns_chain_place(best).known                       ? "chain"
                 : picture_figure(best, "proposer.leader_round").known ? "multipaxos"
                                                                       : "-");
}

static const struct table_column group_columns[] = {
    {"GROUP", 8, true, 0, fill_group, NULL},
    {"PROTOCOL", 10, true, 9, fill_protocol, NULL},
    {"LEADER", 6, true, 0, fill_leader, NULL},
    {"BALLOT", 6, false, 6, fill_ballot, NULL},
    {"UP", 3, false, 0, fill_up, NULL},
    {"CAN LOSE", 8, false, 0, fill_lose, NULL},
    {"OP/S", 6, false, 0, fill_throughput, NULL},
    {"P50", 6, false, 1, fill_p50, NULL},
    {"P99", 6, false, 1, fill_p99, NULL},
    {"CHOSEN", 8, false, 4, fill_chosen, NULL},
    {"APPLIED", 9, false, 7, fill_applied, NULL},
    {"LAG", 5, false, 2, fill_lag, NULL},
    {"STORED", 6, false, 3, fill_bytes, "kv.bytes"},
    {"DISK", 6, false, 5, fill_bytes, "disk.used_bytes"},
    {"CKPT", 6, false, 8, fill_checkpoint, NULL},
};
const struct columns columns_of_groups = {group_columns,
                                          sizeof group_columns / sizeof group_columns[0]};

/* --- replicas -------------------------------------------------------------------------------- */

static void fill_role(const struct table_cell *cell, struct table_field *field)
{
    const char *word = picture_role_text(cell->replica->role);
    struct picture_number place = columns_chain_place(cell->replica);
    bool leads = cell->replica->role == PICTURE_ROLE_LEADER;
    if (leads && cell->replica->id != cell->group->leader)
        word = "deposed"; /* it has not noticed yet */
    if (place.known && find_text(cell->replica, "chain.role", field->text))
        return;
    snprintf(field->text, sizeof field->text, "%s", word == NULL ? "-" : leads ? "LEADER" : word);
    field->key = leads;
}

/* Of a leader what its lease has left; of others what they promised it. */
static void fill_lease(const struct table_cell *cell, struct table_field *field)
{
    put_us(field, figure(cell, cell->replica->role == PICTURE_ROLE_LEADER
                                   ? "proposer.lease_left_us"
                                   : "acceptor.lease_granted_left_us"));
}

static void fill_queue(const struct table_cell *cell, struct table_field *field)
{
    struct picture_number queued =
        sum(figure(cell, "proposer.queued_commands"), figure(cell, "proposer.queued_reads"));
    queued = sum(queued, figure(cell, "acceptor.applying_slots"));
    put_count(field, 6, sum(queued, figure(cell, "applier.waiting_reads")));
}

static void fill_commit_p99(const struct table_cell *cell, struct table_field *field)
{
    struct buckets buckets = {0};
    watch_latency(cell->watch, cell->replica, "log.commit_us", &buckets);
    put_us(field, buckets_percentile(&buckets, 0.99));
    field->mood = field->key >= 100000 ? GRID_WARN : GRID_PLAIN;
}

static void fill_cpu(const struct table_cell *cell, struct table_field *field)
{
    struct watch_rate rate = watch_rate_of(cell->watch, cell->replica, "process.cpu_ms");
    if (rate.known)
        snprintf(field->text, sizeof field->text, "%.0f%%", rate.value / 10);
    field->key = rate.value;
}

/* Of 0.1.0+20261222.062544.c9a539e the commit, which tells two builds apart in a narrow column. */
static void fill_version(const struct table_cell *cell, struct table_field *field)
{
    find_text(cell->replica, "replica.version", field->text);
    const char *last = strrchr(field->text, '.');
    if (last != NULL && strchr(field->text, '+') != NULL)
        memmove(field->text, last + 1, strlen(last));
}

static void fill_address(const struct table_cell *cell, struct table_field *field)
{
    words_address(field->text, 22, cell->replica->address);
}

static const struct table_column replica_columns[] = {
    {"NODE", 6, true, 0, fill_node, NULL},
    {"STATE", 12, true, 0, fill_state, NULL},
    {"ROLE", 9, true, 0, fill_role, NULL},
    {"LEASE", 6, false, 6, fill_lease, NULL},
    {"LAG", 6, false, 1, fill_lag, NULL},
    {"SLOT/S", 6, false, 9, fill_rate, "applier.applied_slot"},
    {"QUEUE", 6, false, 2, fill_queue, NULL},
    {"FSYNC99", 7, false, 1, fill_commit_p99, NULL},
    {"MEMORY", 6, false, 3, fill_bytes, "process.rss_bytes"},
    {"CPU", 5, false, 4, fill_cpu, NULL},
    {"UPTIME", 7, false, 5, fill_age, "process.uptime_ms"},
    {"VERSION", 8, true, 8, fill_version, NULL},
    {"APPLIED", 9, false, 10, fill_applied, NULL},
    {"ADDRESS", 22, true, 7, fill_address, NULL},
};
const struct columns columns_of_replicas = {replica_columns,
                                            sizeof replica_columns / sizeof replica_columns[0]};

/* --- storage --------------------------------------------------------------------------------- */

static void fill_full(const struct table_cell *cell, struct table_field *field)
{
    struct picture_number size = figure(cell, "disk.size_bytes");
    if (!size.known || size.value == 0)
        return;
    double used = 1 - (double)figure(cell, "disk.free_bytes").value / (double)size.value;
    snprintf(field->text, sizeof field->text, "%.0f%%", used * 100);
    field->mood = used > 0.95 ? GRID_BAD : used > 0.85 ? GRID_WARN : GRID_PLAIN;
    field->key = used;
}

static void fill_log_slots(const struct table_cell *cell, struct table_field *field)
{
    put_count(field, 9,
              difference(figure(cell, "log.highest_slot"), figure(cell, "acceptor.cut_slot")));
}

static void fill_written(const struct table_cell *cell, struct table_field *field)
{
    struct watch_rate rate = watch_rate_of(cell->watch, cell->replica, "log.bytes_written");
    put_bytes(field, (struct picture_number){.known = rate.known, .value = (uint64_t)rate.value});
}

static void fill_damaged(const struct table_cell *cell, struct table_field *field)
{
    put_count(field, 7, figure(cell, "log.damaged_reads"));
    field->mood = field->key > 0 ? GRID_BAD : GRID_PLAIN;
}

static const struct table_column storage_columns[] = {
    {"NODE", 6, true, 0, fill_node, NULL},
    {"RECORDS", 7, false, 1, fill_count, "kv.records"},
    {"STORED", 6, false, 1, fill_bytes, "kv.bytes"},
    {"DISK", 6, false, 1, fill_bytes, "disk.used_bytes"},
    {"FREE", 6, false, 2, fill_bytes, "disk.free_bytes"},
    {"FULL", 4, false, 0, fill_full, NULL},
    {"LOG", 6, false, 3, fill_bytes, "log.file_bytes"},
    {"LOGSLOTS", 9, false, 6, fill_log_slots, NULL},
    {"CKPT", 6, false, 2, fill_checkpoint, NULL},
    {"UNSAVED", 8, false, 5, fill_count, "checkpoint.unsaved_slots"},
    {"COMMIT/S", 8, false, 7, fill_rate, "log.commits"},
    {"WRITE/S", 7, false, 4, fill_written, NULL},
    {"FSYNC99", 7, false, 3, fill_commit_p99, NULL},
    {"DAMAGED", 7, false, 8, fill_damaged, NULL},
};
const struct columns columns_of_storage = {storage_columns,
                                           sizeof storage_columns / sizeof storage_columns[0]};

/* --- clients --------------------------------------------------------------------------------- */

static const struct table_column client_columns[] = {
    {"NODE", 6, true, 0, fill_node, NULL},
    {"ROLE", 9, true, 0, fill_role, NULL},
    {"OPEN", 6, false, 0, fill_count, "api.open_calls"},
    {"CALL/S", 6, false, 0, fill_rate, "api.requests"},
    {"REFUSE/S", 8, false, 0, fill_rate, "api.requests_refused"},
    {"INDOUBT", 7, false, 2, fill_count, "api.calls_in_doubt"},
    {"SESSIONS", 8, false, 1, fill_count, "applier.sessions"},
    {"KEPT", 6, false, 1, fill_bytes, "applier.session_bytes"},
    {"REPEATS", 7, false, 3, fill_count, "applier.repeats_answered"},
    {"EXPIRED", 7, false, 5, fill_count, "applier.sessions_expired"},
    {"GARBAGE", 7, false, 4, fill_count, "api.dropped_malformed_messages"},
    {"CLIENTS", 7, false, 1, fill_count, "clients.connected"},
    {"UNREAD", 6, false, 2, fill_bytes, "clients.unread_bytes"},
};
const struct columns columns_of_clients = {client_columns,
                                           sizeof client_columns / sizeof client_columns[0]};

/* --- chains ---------------------------------------------------------------------------------- */

static void fill_place(const struct table_cell *cell, struct table_field *field)
{
    put_count(field, 5, columns_chain_place(cell->replica));
}

static void fill_serves(const struct table_cell *cell, struct table_field *field)
{
    struct picture_number serves = figure(cell, "chain.serves_reads");
    if (serves.known)
        snprintf(field->text, sizeof field->text, "%s", serves.value != 0 ? "yes" : "no");
    field->key = (double)serves.value;
}

static const struct table_column chain_columns[] = {
    {"PLACE", 5, false, 2, fill_place, NULL},
    {"NODE", 6, true, 0, fill_node, NULL},
    {"STATE", 12, true, 0, fill_state, NULL},
    {"ROLE", 9, true, 0, fill_role, NULL},
    {"EPOCH", 5, false, 0, fill_count, "chain.epoch"},
    {"LAST", 8, false, 1, fill_count, "chain.last_slot"},
    {"INFLIGHT", 8, false, 0, fill_count, "chain.unpassed_slots"},
    {"UNACKED", 7, false, 0, fill_count, "chain.unacknowledged_slots"},
    {"READS", 5, true, 1, fill_serves, NULL},
    {"FSYNC99", 7, false, 3, fill_commit_p99, NULL},
    {"APPLIED", 9, false, 4, fill_applied, NULL},
};
const struct columns columns_of_chain = {chain_columns,
                                         sizeof chain_columns / sizeof chain_columns[0]};
