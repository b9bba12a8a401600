#include "tests/sim/sim_function.h"

#include <inttypes.h>
#include <stdlib.h>
#include "client/transaction/tx.h"
#include "tests/sim/sim_serial.h"
#include "wire/kv/snapshot.h"

enum { READS_MAX = 4, READER_RUNS_MAX = READS_MAX + 1 };
enum stage { BEGINS, READS, COMMITS, ENDS };

/* The keys from `first` to `last`, in that order. */
struct query {
    int first, last;
    bool is_range;
    uint64_t limit; /* of a range */
};

struct sim_function {
    struct tx *tx;
    int place;
    enum stage stage;
    enum tx_status status; /* of the stage */
    bool has_paused;       /* for the pending step */
    struct query queries[READS_MAX];
    int query_count, read_count;
    bool writes;
    bool may_meet_damage; /* the network damaged messages when it began */
    unsigned runs;
    uint64_t reader, writer; /* the run's numbers in sim_serial.h; 0: none */
};

static wire_time time_at(const struct sim *sim, const struct sim_client *client)
{
    return sim_clock_now(&client->clock, sim->now);
}

static void work_later(struct sim *sim, const struct sim_client *client, wire_time pause)
{
    const struct sim_event event = {
        .kind = SIM_CLIENT_STEP, .node = -1, .client = client->index, .life = client->life};
    sim_schedule(sim, sim->now + pause, event);
}

void sim_function_begin(struct sim *sim, struct sim_client *client, int place)
{
    struct sim_function *self = client->function = wire_calloc(1, sizeof *self);
    struct tx_config config = {.seed = wire_random_next(&sim->random), .deadline = WIRE_NEVER};
    config.is_eager = sim_chance(sim, 600);
    if (client->timeout != 0)
        config.deadline = time_at(sim, client) + client->timeout;
    self->tx = tx_new(&config);
    self->place = place;
    self->may_meet_damage = sim->weather.corruption > 0;
    self->writes = sim_chance(sim, 300);
    self->query_count = 1 + (int)sim_below(sim, READS_MAX);
    for (struct query *query = self->queries; query < self->queries + self->query_count; query++) {
        query->first = (int)sim_below(sim, SIM_SERIAL_KEYS);
        query->last = sim_chance(sim, 500) ? query->first : (int)sim_below(sim, SIM_SERIAL_KEYS);
        query->is_range = sim_chance(sim, sim->workload.ranges / 2);
        query->limit = query->is_range ? sim_below(sim, 4) : 0;
    }
    self->status = tx_begin(self->tx, time_at(sim, client));
    work_later(sim, client, 0);
}

void sim_function_free(struct sim_client *client)
{
    if (client->function != NULL)
        tx_free(client->function->tx);
    free(client->function);
    client->function = NULL;
}

/* --- the function ----------------------------------------------------------------------------- */

static int key_at(const struct query *query, int index)
{
    return query->first > query->last ? query->first - index : query->first + index;
}

static enum tx_status read_query(struct tx *tx, const struct query *query)
{
    const int count = abs(query->last - query->first) + 1;
    const bool reverse = query->first > query->last;
    struct span keys[SIM_SERIAL_KEYS] = {0};
    for (int i = 0; i < count; i++)
        keys[i] = sim_serial_key(key_at(query, i));
    const struct wire_range range = {
        .bounds = {keys[reverse ? count - 1 : 0], keys[reverse ? 0 : count - 1], reverse, false},
        .limit = query->limit};
    return query->is_range ? tx_scan(tx, &range) : tx_get(tx, keys, (size_t)count);
}

static void take_pairs(struct sim *sim, const struct sim_function *self, const struct query *query)
{
    struct wire_range_page page = {.pairs = wire_reader_of(tx_report(self->tx).pairs)};
    struct wire_range_pair pair;
    bool has_pair = wire_range_page_next(&page, &pair);
    uint64_t left = query->limit == 0 ? UINT64_MAX : query->limit;
    for (int i = 0; left > 0 && i <= abs(query->last - query->first); i++) {
        const bool found = has_pair && span_equal(pair.key, sim_serial_key(key_at(query, i)));
        sim_serial_read(sim, self->reader, key_at(query, i), found ? pair.value : span_of(NULL, 0));
        left -= found;
        has_pair = found ? wire_range_page_next(&page, &pair) : has_pair;
    }
    if (has_pair)
        sim_fail(sim, "transaction %" PRIu64 " reads a wrong key", self->reader);
}

static enum tx_status commit(struct sim *sim, struct sim_function *self, wire_time now)
{
    struct wire_check check;
    check.effect_count = 0;
    self->stage = COMMITS;
    if (self->writes)
        self->writer = sim_serial_begin_writer(sim, self->reader, &check);
    for (size_t i = 0; i < check.effect_count; i++)
        tx_write(self->tx, &check.effects[i]);
    return tx_commit(self->tx, now);
}

/* Each run of a reader gets at least one query further, unless its answers are too large. */
static enum tx_status end_run(struct sim *sim, struct sim_client *client,
                              enum client_outcome outcome)
{
    struct sim_function *self = client->function;
    const bool goes_on = self->status == TX_CONFLICT;
    if (self->reader != 0)
        sim_serial_settle(sim, self->reader, CLIENT_OK);
    if (self->writer != 0)
        sim_serial_settle(sim, self->writer, outcome);
    self->reader = self->writer = 0;
    if (++self->runs > READER_RUNS_MAX && !self->writes && sim->workload.large == 0)
        sim_fail(sim, "client %d: a function that only reads runs again and again", client->index);
    sim->happenings->functions_rerun += goes_on;
    sim->happenings->functions_ended += outcome == CLIENT_OK;
    if (outcome == CLIENT_OK)
        sim->served_at = sim->now;
    self->stage = goes_on ? BEGINS : ENDS;
    return goes_on ? tx_begin(self->tx, time_at(sim, client)) : tx_end(self->tx);
}

static enum tx_status go_on(struct sim *sim, struct sim_client *client)
{
    struct sim_function *self = client->function;
    const bool is_damaged = self->status == TX_FAILED && self->may_meet_damage;
    if (self->status > TX_CONFLICT && self->status != TX_TIMEOUT && !is_damaged)
        sim_fail(sim, "client %d: %s", client->index, tx_report(self->tx).problem);
    if (self->status != TX_OK || self->stage == COMMITS)
        return end_run(sim, client, self->status == TX_OK ? CLIENT_OK : CLIENT_FAILED);
    if (self->stage == BEGINS) {
        self->reader = sim_serial_begin_reader(sim);
        self->read_count = 0;
        self->stage = READS;
        sim_note(sim, "c%-3d runs a function as transaction %" PRIu64, client->index, self->reader);
    } else {
        take_pairs(sim, self, &self->queries[self->read_count++]);
    }
    if (self->read_count == self->query_count)
        return commit(sim, self, time_at(sim, client));
    tx_note_time(self->tx, time_at(sim, client));
    return read_query(self->tx, &self->queries[self->read_count]);
}

/* --- its steps -------------------------------------------------------------------------------- */

static void count_answer(struct sim *sim, const struct client_call *call, struct span answer)
{
    struct wire_read_answer said;
    sim->happenings->turns_answered += call->op == WIRE_KV_TURN && answer.size > 0;
    if (call->op != WIRE_KV_READ || wire_read_of(call->value).mode != WIRE_READ_AT ||
        wire_read_answer_decode(answer, &said) != WIRE_OK)
        return;
    sim->happenings->view_reads += said.state == WIRE_READ_DONE;
    sim->happenings->views_outdated += said.is_outdated;
    sim->happenings->views_renewed += call->is_advice;
    sim->happenings->views_uncertain +=
        said.state == WIRE_READ_UNCERTAIN || said.state == WIRE_READ_UNDECIDED;
    sim->happenings->views_lost += said.state == WIRE_READ_LOST;
}

void sim_function_hear(struct sim *sim, struct sim_client *client, const struct client_done *done)
{
    struct sim_function *self = client->function;
    count_answer(sim, &tx_step(self->tx)->call, done->value);
    self->status = done->outcome == CLIENT_OK || tx_can_spare(done)
                       ? tx_resume(self->tx, time_at(sim, client), done->value)
                       : end_run(sim, client, done->outcome);
    const uint64_t most = sim_chance(sim, 100) ? 2 * WIRE_SECOND : 100 * WIRE_MS;
    work_later(sim, client, sim_chance(sim, 300) ? (wire_time)sim_below(sim, most) : 0);
}

int sim_function_work(struct sim *sim, struct sim_client *client, struct client_out *out)
{
    struct sim_function *self = client->function;
    const int place = self->place;
    if (self->has_paused)
        self->status = tx_resume(self->tx, time_at(sim, client), span_of(NULL, 0));
    while (self->status != TX_PENDING && self->stage != ENDS)
        self->status = go_on(sim, client);
    if (self->status != TX_PENDING) {
        sim_function_free(client);
        return place;
    }
    struct tx_step step = *tx_step(self->tx);
    step.call.context = self;
    step.call.timeout = step.call.timeout != 0 ? step.call.timeout : client->timeout;
    step.call.queue_bytes = sim->workload.places == 0 ? 0 : SIZE_MAX;
    client->calls[place].since = sim->now;
    self->has_paused = !step.has_call;
    if (self->has_paused)
        work_later(sim, client, step.pause);
    else if (client_core_submit(client->core, time_at(sim, client), &step.call, out) == 0)
        sim_fail(sim, "client %d: a call is not taken", client->index);
    return -1;
}
