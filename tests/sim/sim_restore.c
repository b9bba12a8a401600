/* The operator restores a backup into the new cluster, amid faults and its own other orders. It
 * sends the calls of tools/admin/backup/restore.c, and clients wait until it is done. If its process
 * dies, the next one repeats the call.
 *
 * The history has each pair as a PUT that lasts as long as the restore. sim_truth.c checks that
 * later versions are higher, also after the pair has moved. */
#include <stdlib.h>

#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_features.h"
#include "wire/cluster/restore.h"
#include "wire/kv/fill.h"

enum { BACKUP_ID = 77, PAIRS_MAX = 16 };
#define FLOOR (UINT64_C(1) << 60) /* about a clock's nanoseconds */

struct sim_restore {
    int count;                  /* the backup has the first so many shared keys ... */
    uint32_t values[PAIRS_MAX]; /* ... with these values */
    size_t records[PAIRS_MAX];  /* in the history */
    bool shape_is_fixed;        /* sim->shape has reached the lock; it lags amid a batch */
    uint32_t partitions;        /* when the managers gave their lock; 0: they have not */
    uint32_t filled;            /* partitions that have their pairs */
    wire_time answered_at;      /* when one of its calls succeeded last */
    uint64_t caller;            /* the client's life plus one while a call is under way, else 0 */
};

struct sim_restore *sim_restore_new(struct sim *sim)
{
    struct sim_restore *self = wire_calloc(1, sizeof *self);
    self->count = sim->workload.key_count < PAIRS_MAX ? sim->workload.key_count : PAIRS_MAX;
    for (int i = 0; i < self->count; i++) {
        struct sim_key_name name;
        char value[SIM_VALUE_NAME_MAX];
        struct span key = sim_key_of(sim, i, &name);
        self->values[i] = sim_value_new(sim, i, false);
        sim_value_name(self->values[i], value);
        const struct history_record put = {.client = UINT32_MAX - 1,
                                           .op = HISTORY_PUT,
                                           .key = {(const char *)key.data, key.size},
                                           .argument = history_text(value)};
        self->records[i] = history_begin(sim->history, &put);
    }
    return self;
}

static void encode_fill(const struct sim *sim, struct wire_writer *out)
{
    const struct sim_restore *self = sim->admin.restore;
    struct wire_writer pairs = {0};
    struct wire_writer body = {0};
    for (int i = 0; i < self->count; i++) {
        struct sim_key_name name;
        struct buf *value = sim_value_bytes(sim, self->values[i]);
        const struct wire_fill_pair pair = {.key = sim_key_of(sim, i, &name),
                                            .value = buf_span(value),
                                            .version = FLOOR - 1 - (uint64_t)i};
        if (wire_shape_owner(&sim->shape, pair.key) == self->filled)
            wire_fill_add(&pair, &pairs);
        buf_unref(&value);
    }
    wire_fill_encode(&(struct wire_fill){BACKUP_ID, FLOOR, true, wire_writer_span(&pairs)}, &body);
    wire_kv_call_encode(
        &(struct wire_kv_call){.op = WIRE_KV_FILL, .value = wire_writer_span(&body)}, out);
    wire_writer_free(&pairs);
    wire_writer_free(&body);
}

void sim_restore_go_on(struct sim *sim, const struct sim_client *client, struct client_out *out)
{
    struct sim_restore *self = sim->admin.restore;
    struct client_ask ask = {.kind = WIRE_CALL_PLAIN};
    struct wire_writer body = {0};
    if (client->index != 0 || self->caller == client->life + 1)
        return;
    if (self->partitions == 0) {
        wire_restore_call_encode(&(struct wire_restore_call){WIRE_RESTORE_BEGIN, 0, BACKUP_ID},
                                 &body);
    } else if (self->filled < self->partitions) {
        encode_fill(sim, &body);
        ask = (struct client_ask){
            .kind = WIRE_CALL_WRITE, .of_partition = true, .partition = self->filled};
    } else {
        wire_restore_call_encode(&(struct wire_restore_call){WIRE_RESTORE_END, 1, 0}, &body);
    }
    ask.body = wire_writer_span(&body);
    client_core_ask(client->core, sim_clock_now(&client->clock, sim->now), &ask, out);
    self->caller = client->life + 1;
    wire_writer_free(&body);
}

static void end(struct sim *sim)
{
    struct sim_restore *self = sim->admin.restore;
    const struct history_record done = {
        .op = HISTORY_PUT, .outcome = HISTORY_OK, .return_ns = (uint64_t)sim->now * 1000};
    for (int i = 0; i < self->count; i++)
        history_end(sim->history, self->records[i], &done);
    sim_note(sim, "---- ******** the backup is restored");
    sim_features_note("restore");
    free(self);
    sim->admin.restore = NULL;
}

void sim_restore_note_lock(struct sim *sim)
{
    sim->admin.restore->shape_is_fixed = true;
}

wire_time sim_restore_wait(const struct sim *sim, wire_time since)
{
    const struct sim_restore *self = sim->admin.restore;
    return self == NULL ? 0 : sim->now - wire_time_max(self->answered_at, since);
}

void sim_restore_hear(struct sim *sim, const struct client_done *done)
{
    struct sim_restore *self = sim->admin.restore;
    struct span bytes = buf_span(done->result);
    struct wire_restore_answer answer;
    struct wire_kv_answer filled;
    self->caller = 0;
    if (done->outcome != CLIENT_OK)
        return;
    self->answered_at = sim->now;
    if (self->filled < self->partitions) {
        if (wire_kv_answer_decode(WIRE_KV_FILL, bytes, &filled) != WIRE_OK)
            return; /* the network has damaged it */
        if (filled.value.data[0] == WIRE_FILL_REFUSED)
            sim_fail(sim, "s%u is empty, and refuses a restore", self->filled);
        self->filled++;
    } else if (wire_restore_answer_decode(bytes, &answer) == WIRE_OK &&
               answer.verdict == WIRE_RESTORE_OK) {
        if (self->partitions != 0)
            end(sim);
        else if (self->shape_is_fixed)
            self->partitions = sim->shape.wished_partitions;
    }
}
