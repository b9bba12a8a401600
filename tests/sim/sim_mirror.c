#include "tests/sim/sim_mirror.h"

#include <stdlib.h>
#include "client/core/core_watch.h"
#include "server/machine/kv_machine.h"
#include "smr/applier/applier.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_truth.h"

/* What a mirror knows of a key. */
struct copy {
    bool is_there; /* it has the pair */
    bool is_exact; /* it shows the key as of change `next` - 1; else only `is_there` is known */
    size_t next;   /* no change before this one may be told */
    size_t due;    /* while it is not exact: this one may not be left out; SIZE_MAX: any may */
};

struct mirror {
    bool is_kept;                           /* this client has one */
    struct client_watching what;            /* is watched */
    uint64_t watch;                         /* of the client's core; 0: none just now */
    struct wire_writer place;               /* where the next watch goes on; empty: at the start */
    bool is_told;                           /* a DONE came, and it has not resumed */
    bool owes_current;                      /* a CURRENT is to come ... */
    wire_time asked_at;                     /* ... for all that was answered before then, ... */
    uint64_t second_version;                /* ... such as this version of the second account */
    wire_time pause_max;                    /* before it takes events */
    uint64_t command;                       /* position of the last change that was told ... */
    uint32_t partition;                     /* ... in this partition, ... */
    bool continues;                         /* ... which said so, ... */
    bool is_unbroken;                       /* ... to the watch of now */
    struct copy copies[SIM_TRUTH_KEYS_MAX]; /* by the index of the truth's key */
};

struct sim_mirrors {
    size_t history_bytes; /* of each server */
    bool forgets;         /* a server began from a checkpoint, or took a snapshot and ended */
    struct mirror mirrors[SIM_CLIENTS_MAX]; /* by client */
};

static struct mirror *mirror_of(const struct sim *sim, const struct sim_client *client)
{
    struct mirror *mirror = sim->mirrors == NULL ? NULL : &sim->mirrors->mirrors[client->index];
    return mirror != NULL && mirror->is_kept ? mirror : NULL;
}

static void work_later(struct sim *sim, const struct sim_client *client, wire_time wait_max)
{
    sim_schedule(
        sim, sim->now + (wire_time)sim_below(sim, (uint64_t)wait_max),
        (struct sim_event){
            .kind = SIM_CLIENT_MIRROR, .node = -1, .client = client->index, .life = client->life});
}

/* --- judging events --------------------------------------------------------------------------- */

static void forget_pairs(struct mirror *mirror)
{
    for (size_t i = 0; i < SIM_TRUTH_KEYS_MAX; i++)
        mirror->copies[i] = (struct copy){.next = mirror->copies[i].next, .due = SIZE_MAX};
    mirror->is_unbroken = false;
}

static size_t index_of(const struct sim *sim, const struct mirror *mirror, struct span key)
{
    const struct sim_true_key *known;
    for (size_t i = 0; (known = sim_truth_key(sim->truth, i)) != NULL; i++)
        if (span_equal(sim_name_of(known), key) && wire_topic_has(mirror->what.topic, key))
            return i;
    sim_fail(sim, "a watcher is told of a key that it does not watch, or that never was");
}

/* Some client read that at a moment between then and now. */
static void add_read(struct sim *sim, const struct sim_true_key *key, uint32_t value,
                     wire_time since)
{
    char name[SIM_VALUE_NAME_MAX];
    struct span text = value == 0 ? span_of(NULL, 0) : sim_value_name(value, name);
    if (!sim_key_is_shared(sim_name_of(key)))
        return;
    history_append(sim->history, &(struct history_record){
                                     .client = UINT32_MAX,
                                     .invoke_ns = since == 0 ? 0 : (uint64_t)since * 1000 - 1,
                                     .return_ns = (uint64_t)sim->now * 1000,
                                     .op = HISTORY_GET,
                                     .outcome = HISTORY_OK,
                                     .key = {(const char *)key->key->data, key->key->size},
                                     .found = value != 0,
                                     .value = {(const char *)text.data, text.size}});
    sim->happenings->mirror_reads++;
}

static bool says_the_same(const struct mirror *mirror, const struct wire_event *event,
                          const struct sim_change *change)
{
    return event->version == change->version &&
           (mirror->what.keys_only || change->kind != WIRE_EVENT_PUT
                ? event->value.size == 0
                : wire_hash(event->value) == change->value_hash);
}

/* Without a value and a version one PUT looks like another. */
static void take_pair(struct sim *sim, struct mirror *mirror, const struct wire_event *event)
{
    size_t index = index_of(sim, mirror, event->key);
    const struct sim_true_key *key = sim_truth_key(sim->truth, index);
    struct copy *copy = &mirror->copies[index];
    size_t at = copy->next == 0 ? 0 : copy->next - 1;
    if (copy->is_there || copy->is_exact || mirror->what.from_now)
        sim_fail(sim, "a watcher is told a pair that it knows, or did not ask for");
    while (at < key->count && (key->changes[at].kind != WIRE_EVENT_PUT ||
                               !says_the_same(mirror, event, &key->changes[at])))
        at++;
    if (at == key->count)
        sim_fail(sim, "a watcher's list has a pair that never was, or is older than it knew");
    *copy = (struct copy){.is_there = true,
                          .is_exact = !mirror->what.keys_only || event->version != 0,
                          .next = at + 1,
                          .due = SIZE_MAX};
    sim->happenings->mirror_pairs++;
}

static void check_together(struct sim *sim, struct mirror *mirror, const struct client_event *event)
{
    bool is_same =
        mirror->partition == event->partition && mirror->command == event->told.behind.position;
    if (mirror->is_unbroken && is_same != mirror->continues)
        sim_fail(sim, "a watcher is not told the changes of one command together");
    mirror->command = event->told.behind.position;
    mirror->partition = event->partition;
    mirror->continues = event->told.continues;
    mirror->is_unbroken = true;
    sim->happenings->mirror_commands += event->told.continues;
}

/* Returns the first change from `at` on that stands where the event does; key->count if none. */
static size_t find_change(const struct sim_true_key *key, size_t at,
                          const struct client_event *event)
{
    while (at < key->count && (key->changes[at].position != event->told.behind.position ||
                               key->changes[at].partition != event->partition ||
                               key->changes[at].kind != event->told.kind ||
                               key->changes[at].version != event->told.version))
        at++;
    return at;
}

static void take_change(struct sim *sim, struct mirror *mirror, const struct client_event *event)
{
    size_t index = index_of(sim, mirror, event->told.key);
    const struct sim_true_key *key = sim_truth_key(sim->truth, index);
    struct copy *copy = &mirror->copies[index];
    size_t at = find_change(key, copy->next, event); /* each incarnation counts positions anew */
    if (at == key->count)
        at = find_change(key, 0, event);
    if (at == key->count || !says_the_same(mirror, &event->told, &key->changes[at]))
        sim_fail(sim, "a watcher is told a change that is not in the log");
    if (at < copy->next)
        sim_fail(sim, "a watcher is told a change twice, or after a later one");
    bool was_there = at > 0 && key->changes[at - 1].kind == WIRE_EVENT_PUT;
    if (copy->is_exact ? at > copy->next
                       : at > copy->due || (was_there != copy->is_there && !mirror->what.from_now))
        sim_fail(sim, "a watcher misses a change");
    check_together(sim, mirror, event);
    /* A removal has no version, so a later incarnation may have one that looks the same. */
    size_t alike = copy->is_exact ? key->count : find_change(key, at + 1, event);
    *copy = (struct copy){.is_there = event->kind == CLIENT_EVENT_PUT,
                          .is_exact = alike == key->count,
                          .next = at + 1,
                          .due = alike + 1};
    if (sim_chance(sim, 100))
        add_read(sim, key, key->changes[at].value, key->changes[at].chosen_at);
    sim->happenings->mirror_changes++;
    sim->happenings->mirror_expiries += event->kind == CLIENT_EVENT_EXPIRED;
}

static bool is_second_account(const struct sim_true_key *key)
{
    return wire_topic_has((struct wire_topic){span_text("0second"), true}, sim_name_of(key));
}

static void take_current(struct sim *sim, struct mirror *mirror)
{
    if (!mirror->owes_current)
        sim_fail(sim, "a watcher is told CURRENT without having asked");
    mirror->owes_current = false;
    for (size_t i = 0; i < SIM_TRUTH_KEYS_MAX; i++) {
        const struct sim_true_key *key = sim_truth_key(sim->truth, i);
        struct copy *copy = &mirror->copies[i];
        if (!copy->is_exact && copy->due == SIZE_MAX)
            copy->due = key == NULL ? 0 : key->count;
        if (key == NULL || !wire_topic_has(mirror->what.topic, sim_name_of(key)) ||
            (!copy->is_exact && (copy->is_there || mirror->what.from_now)))
            continue;
        struct sim_change shown =
            copy->is_exact ? key->changes[copy->next - 1] : (struct sim_change){0};
        if (is_second_account(key) && shown.version < mirror->second_version)
            sim_fail(sim, "a watcher is told CURRENT before a transfer that was answered");
        if (sim_chance(sim, 200))
            add_read(sim, key, shown.value, mirror->asked_at);
    }
    sim->happenings->mirror_currents++;
}

static bool has_taken_a_snapshot(const struct sim_node *node)
{
    return node->group != WIRE_GROUP_MANAGERS &&
           smr_applier_counters(node->roles.applier)->takeovers > 0;
}

static bool may_have_forgotten(const struct sim *sim)
{
    bool forgets = sim->mirrors->forgets ||
                   sim->mirrors->history_bytes < (size_t)WIRE_HISTORY_BYTES ||
                   sim->workload.large > 0 || sim->hand_over_count > 0;
    for (int i = 0; i < sim->node_count; i++)
        forgets = forgets || (sim->nodes[i].alive && has_taken_a_snapshot(&sim->nodes[i]));
    return forgets;
}

static void expect_current(const struct sim *sim, struct mirror *mirror)
{
    mirror->owes_current = true;
    mirror->asked_at = sim->now;
    mirror->second_version = sim->second_version;
}

static void take(struct sim *sim, struct mirror *mirror, const struct client_event *event)
{
    if (event->kind == CLIENT_EVENT_RESET) {
        if (!may_have_forgotten(sim))
            sim_fail(sim, "a watcher is told RESET, and no replica has lost a change");
        forget_pairs(mirror);
        expect_current(sim, mirror);
        sim->happenings->mirror_resets++;
    } else if (event->kind == CLIENT_EVENT_CURRENT) {
        take_current(sim, mirror);
    } else if (event->kind == CLIENT_EVENT_PAIR) {
        take_pair(sim, mirror, &event->told);
    } else {
        take_change(sim, mirror, event);
    }
}

/* --- what a client does ----------------------------------------------------------------------- */

static void end_watch(const struct sim_client *client, struct mirror *mirror)
{
    if (mirror->watch != 0) {
        wire_writer_clear(&mirror->place);
        client_core_place(client->core, mirror->watch, &mirror->place);
        client_core_unwatch(client->core, mirror->watch);
    }
    mirror->watch = 0;
    mirror->is_told = mirror->is_unbroken = false;
}

/* It fails where a message was damaged, or a server is of an older version. */
void sim_mirror_told(struct sim *sim, const struct sim_client *client,
                     const struct client_done *done)
{
    struct mirror *mirror = mirror_of(sim, client);
    if (done->call != mirror->watch || (mirror->is_told && done->outcome == CLIENT_OK))
        sim_fail(sim, "client %d: is told of a watch that it has not, or has not resumed",
                 client->index);
    mirror->is_told = true;
    if (done->outcome != CLIENT_OK)
        end_watch(client, mirror);
    bool is_healed = sim->now > sim->faults_end;
    work_later(sim, client,
               mirror->watch == 0 ? WIRE_SECOND
               : is_healed        ? WIRE_MS
                                  : mirror->pause_max);
}

void sim_mirror_work(struct sim *sim, struct sim_client *client, struct client_out *out)
{
    struct mirror *mirror = mirror_of(sim, client);
    wire_time now = sim_clock_now(&client->clock, sim->now);
    struct client_event event;
    if (mirror->watch == 0) {
        mirror->what.place = mirror->place.size == 0 ? NULL : (const char *)mirror->place.data;
        mirror->watch = client_core_watch(client->core, now, &mirror->what, out);
        expect_current(sim, mirror);
        sim->happenings->mirror_returns += mirror->what.place != NULL;
        return;
    }
    while (mirror->is_told && !sim_chance(sim, 100) &&
           client_core_next_event(client->core, mirror->watch, &event))
        take(sim, mirror, &event);
    if (sim->now < sim->faults_end && sim_chance(sim, 30)) {
        end_watch(client, mirror);
        work_later(sim, client, mirror->pause_max);
        return;
    }
    if (sim->now < sim->faults_end && sim_chance(sim, 200)) {
        client_core_sync(client->core, now, mirror->watch, out);
        expect_current(sim, mirror);
    }
    if (mirror->is_told)
        client_core_resume(client->core, now, mirror->watch, out);
    mirror->is_told = false;
}

void sim_mirror_leave(struct sim *sim, const struct sim_client *client)
{
    if (mirror_of(sim, client) != NULL)
        end_watch(client, mirror_of(sim, client));
}

void sim_mirror_return(struct sim *sim, const struct sim_client *client)
{
    if (mirror_of(sim, client) != NULL)
        work_later(sim, client, WIRE_SECOND);
}

/* --- a life ----------------------------------------------------------------------------------- */

static void draw_mirror(struct sim *sim, const struct sim_client *client)
{
    static const char *const topics[] = {"", "", "", "0", "k0", "a", "0lease3"};
    static const wire_time pauses[] = {WIRE_MS, 50 * WIRE_MS, 2 * WIRE_SECOND};
    struct mirror *mirror = &sim->mirrors->mirrors[client->index];
    uint64_t topic = sim_below(sim, sizeof topics / sizeof topics[0]);
    mirror->is_kept = true;
    mirror->what.topic = (struct wire_topic){span_text(topics[topic]), topic < 5};
    mirror->what.keys_only = sim_chance(sim, 200);
    mirror->what.from_now = sim_chance(sim, 200);
    mirror->pause_max = pauses[sim_below(sim, sizeof pauses / sizeof pauses[0])];
    forget_pairs(mirror);
    work_later(sim, client, 4 * WIRE_SECOND);
}

void sim_mirrors_new(struct sim *sim)
{
    static const size_t histories[] = {4096, 65536, (size_t)WIRE_HISTORY_BYTES};
    if (!sim->workload.watches)
        return;
    sim->mirrors = wire_calloc(1, sizeof *sim->mirrors);
    sim->mirrors->history_bytes = histories[sim_below(sim, sizeof histories / sizeof histories[0])];
    for (int i = 0; i < sim->client_count && i < 3; i++)
        draw_mirror(sim, &sim->clients[i]);
}

void sim_mirrors_free(struct sim *sim)
{
    if (sim->mirrors == NULL)
        return;
    for (int i = 0; i < SIM_CLIENTS_MAX; i++)
        wire_writer_free(&sim->mirrors->mirrors[i].place);
    free(sim->mirrors);
}

void sim_mirrors_start_node(struct sim *sim, const struct sim_node *node,
                            struct smr_machine machine)
{
    if (sim->mirrors == NULL)
        return;
    kv_machine_bound_history(machine, sim->mirrors->history_bytes);
    sim->mirrors->forgets = sim->mirrors->forgets || node->dir.saved > 0 || node->disks > 0;
}

void sim_mirrors_crash_node(struct sim *sim, const struct sim_node *node)
{
    if (sim->mirrors != NULL)
        sim->mirrors->forgets = sim->mirrors->forgets || has_taken_a_snapshot(node);
}

static bool is_current(const struct sim *sim, const struct mirror *mirror)
{
    const struct sim_true_key *key;
    for (size_t i = 0; (key = sim_truth_key(sim->truth, i)) != NULL; i++) {
        const struct copy *copy = &mirror->copies[i];
        bool is_equal = copy->is_there == (key->hash != 0) || mirror->what.from_now;
        if (wire_topic_has(mirror->what.topic, sim_name_of(key)) &&
            (!is_equal || (copy->is_exact ? copy->next : copy->due) != key->count))
            return false;
    }
    return !mirror->owes_current;
}

/* No watch works for certain while a server of an older version is there. */
bool sim_mirrors_are_current(const struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].old)
            return true;
    for (int i = 0; i < sim->client_count; i++)
        if (mirror_of(sim, &sim->clients[i]) != NULL &&
            !is_current(sim, mirror_of(sim, &sim->clients[i])))
            return false;
    return true;
}

void sim_mirrors_check(struct sim *sim)
{
    if (!sim_mirrors_are_current(sim))
        sim_fail(sim, "a mirror does not show all changes, long after healing");
}
