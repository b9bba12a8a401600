#include "tests/sim/sim_truth.h"

#include <stdlib.h>
#include "server/machine/kv_machine.h"
#include "server/store/kv_store.h"
#include "smr/applier/applier.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_serial.h"

struct partition {
    struct smr_machine machine;      /* in memory; the applier's */
    struct smr_role applier;         /* ops NULL: this group is the managers */
    struct buf **early;              /* by slot: batches that came before their turn */
    struct sim_cluster_group *group; /* whose log it applies */
};

struct sim_truth {
    struct sim *sim;                              /* whose it is */
    struct partition partitions[SIM_GROUPS_MAX];  /* by the index of the group */
    struct partition *applying;                   /* the one at work */
    struct sim_true_key keys[SIM_TRUTH_KEYS_MAX]; /* see sim_truth_key */
    size_t key_count;                             /* how many */
};

static struct smr_machine_ops real_ops; /* of the servers' machine */
static struct sim_truth *truth;         /* of the life at hand */

static struct sim_change *add_change(struct sim_true_key *key, const struct smr_moment *moment,
                                     enum wire_event_kind kind)
{
    key->changes = wire_realloc(key->changes, ++key->count * sizeof *key->changes);
    struct sim_change *change = &key->changes[key->count - 1];
    *change =
        (struct sim_change){.partition = key->owner->group,
                            .position = moment->slot * WIRE_BATCH_COMMANDS_MAX + moment->index,
                            .kind = kind,
                            .chosen_at = truth->sim->now};
    return change;
}

/* A renewal changes only the expiry of a pair that is still there, so watchers must not hear of it. */
static bool is_renewed(const struct sim_true_key *key, const struct kv_record *record,
                       const struct smr_moment *moment)
{
    struct kv_head head;
    if (record == NULL || key->expiry <= moment->log_time_ms)
        return false;
    const struct span value = kv_value_read(record->value, &head);
    return head.version == key->version && head.expiry != 0 &&
           wire_hash(value) == key->changes[key->count - 1].value_hash;
}

/* record: the key's pair after the command, or NULL. */
static void compare(struct sim_true_key *key, const struct kv_record *record,
                    const struct smr_moment *moment)
{
    if (key->hash == (record == NULL ? 0 : record->hash))
        return;
    if (is_renewed(key, record, moment)) {
        key->hash = record->hash;
        key->expiry = kv_value_expiry(record->value);
        key->renewed_at = truth->sim->now;
        return;
    }
    if (key->expiry != 0 && key->expiry <= moment->log_time_ms)
        add_change(key, moment, WIRE_EVENT_EXPIRED);
    else if (record == NULL)
        add_change(key, moment, WIRE_EVENT_REMOVED);
    key->hash = key->expiry = 0;
    struct kv_head head;
    struct span value = kv_value_read(record == NULL ? span_of(NULL, 0) : record->value, &head);
    sim_serial_see(truth->sim, sim_name_of(key), value);
    if (record == NULL)
        return;
    struct sim_change *change = add_change(key, moment, WIRE_EVENT_PUT);
    if (head.version != 0 && head.version <= key->version)
        sim_fail(truth->sim, "the version of a key does not rise");
    key->version = change->version = head.version;
    change->value_hash = wire_hash(value);
    change->value = sim_key_is_shared(record->key) ? sim_value_read(truth->sim, value) : 0;
    key->hash = record->hash;
    key->expiry = head.expiry;
}

static bool is_known(struct span key)
{
    for (size_t i = 0; i < truth->key_count; i++)
        if (span_equal(sim_name_of(&truth->keys[i]), key))
            return true;
    return false;
}

static void compare_all(const struct kv_store *store, const struct smr_moment *moment)
{
    const struct kv_tree *pairs = &store->active;
    uint64_t found = 0;
    for (size_t i = 0; i < truth->key_count; i++) {
        struct sim_true_key *key = &truth->keys[i];
        if (!kv_share_owns(&store->share, sim_name_of(key)))
            continue;
        compare(key, kv_tree_find(pairs, sim_name_of(key)), moment);
        found += key->hash != 0;
    }
    const struct kv_record *record = kv_tree_seek(pairs, span_of(NULL, 0), false);
    for (; found < pairs->count && record != NULL; record = kv_tree_next(record)) {
        if (!kv_share_owns(&store->share, record->key) || is_known(record->key))
            continue;
        assert(truth->key_count < SIM_TRUTH_KEYS_MAX);
        struct sim_true_key *key = &truth->keys[truth->key_count++];
        *key = (struct sim_true_key){.key = buf_copy(record->key), .owner = truth->applying->group};
        compare(key, record, moment);
        found++;
    }
}

/* The target has the pair that the source had. If a client may have found it gone, it is gone. */
static void take_over(struct sim_true_key *key, const struct kv_store *store)
{
    const struct kv_record *record = kv_tree_find(&store->active, sim_name_of(key));
    const struct sim_change *last = &key->changes[key->count - 1];
    uint64_t given_ms = key->owner->store->share.now.time_ms;
    struct kv_head head;
    struct span value = kv_value_read(record == NULL ? span_of(NULL, 0) : record->value, &head);
    if ((record != NULL) != (key->hash != 0) || (head.expiry != 0) != (key->expiry != 0) ||
        (record != NULL && (head.version != last->version || wire_hash(value) != last->value_hash)))
        sim_fail(truth->sim, "a target takes over another pair than its source had");
    if (key->expiry != 0 && key->expiry <= given_ms && head.expiry > store->now_ms)
        sim_fail(truth->sim, "a pair that had expired at its source is there again");
    key->owner = truth->applying->group;
    key->hash = record == NULL ? 0 : record->hash;
    key->expiry = head.expiry;
    truth->sim->happenings->pairs_moved += record != NULL;
    truth->sim->happenings->lives_moved += head.expiry != 0;
}

static void take_over_all(const struct kv_store *store)
{
    for (size_t i = 0; i < truth->key_count; i++) {
        struct sim_true_key *key = &truth->keys[i];
        if (key->owner != truth->applying->group && kv_share_owns(&store->share, sim_name_of(key)))
            take_over(key, store);
    }
}

/* That DECIDE has committed a transaction. Its prepared parts are written later. */
static void foresee_parts(struct span body)
{
    struct wire_kv_call call;
    struct wire_check part;
    struct wire_decide decide;
    if (wire_kv_call_decode_with(body, &call, &part) != WIRE_OK ||
        wire_decide_decode(call.value, &decide, &part) != WIRE_OK)
        sim_fail(truth->sim, "a transaction commits without a DECIDE");
    const struct wire_deal deal = {
        .home = truth->applying->group->group, .reign = decide.reign, .number = decide.number};
    for (int i = 1; i < truth->sim->group_count; i++) {
        const struct kv_prepared *kept;
        TAILQ_FOREACH(kept, &truth->sim->groups[i].store->deals.kept, link)
        {
            struct wire_reader keys = wire_reader_of(kept->keys);
            struct kv_prepared_key key;
            while (wire_deal_equal(&kept->deal, &deal) && kv_prepared_next(&keys, &key)) {
                if (key.use == KV_USE_WRITES)
                    sim_serial_foresee(truth->sim, key.key, key.value);
            }
        }
    }
}

/* One END may commit several members that write a key. This ends the earlier ones singly, at the same
 * place in the log, so that each write shows as a change. */
static void end_earlier_members(void *machine, const struct smr_moment *moment, struct span body)
{
    const struct kv_store *store = kv_machine_store(truth->applying->machine);
    const struct kv_prepared *part, *first;
    struct wire_kv_call call;
    struct wire_deal deal;
    bool yes = false;
    if (wire_kv_op_of(body) == WIRE_KV_END && wire_kv_call_decode(body, &call) == WIRE_OK)
        wire_end_decode(call.value, &deal, &yes);
    while (yes && (part = kv_deals_find(&store->deals, &deal)) != NULL &&
           (first = kv_deals_first_to_commit(&store->deals, part)) != NULL) {
        struct wire_writer bytes = {0};
        wire_end_encode(&first->deal, true, &bytes);
        call.value = wire_writer_span(&bytes);
        struct buf *end = wire_kv_call_to_buf(&call);
        real_ops.apply(machine, moment, buf_span(end), &bytes);
        compare_all(store, moment);
        buf_unref(&end);
        wire_writer_free(&bytes);
    }
}

static enum wire_status apply(void *self, const struct smr_moment *moment, struct span body,
                              struct wire_writer *answer)
{
    const struct kv_store *store = kv_machine_store(truth->applying->machine);
    end_earlier_members(self, moment, body);
    uint64_t before = store->active.hash_sum;
    uint64_t revision = store->share.revision;
    size_t committed = store->deals.open_count;
    enum wire_status status = real_ops.apply(self, moment, body, answer);
    if (store->deals.open_count > committed)
        foresee_parts(body);
    sim_shares_applied(truth->sim, truth->applying->group, moment, body);
    if (store->share.revision != revision)
        take_over_all(store);
    if (store->active.hash_sum != before)
        compare_all(store, moment);
    return status;
}

void sim_truth_add_group(struct sim_truth *self, struct sim_cluster_group *group)
{
    struct partition *partition = &self->partitions[group->index];
    static struct smr_machine_ops ops;
    const struct smr_config config = {.self = {.group = group->group},
                                      .replica_count = 1,
                                      .timing = smr_timing_default(),
                                      .session_count_max = self->sim->weather.session_count_max};
    partition->group = group;
    partition->machine = kv_machine_found(NULL, &group->founding);
    group->store = kv_machine_store(partition->machine);
    kv_machine_bound_history(partition->machine, 0);
    ops = real_ops = *partition->machine.ops;
    ops.apply = apply;
    partition->machine.ops = &ops;
    partition->applier = smr_applier_new(&config, partition->machine);
    partition->early = wire_calloc(SIM_SLOTS_MAX, sizeof(struct buf *));
}

struct sim_truth *sim_truth_new(struct sim *sim)
{
    truth = wire_calloc(1, sizeof *truth);
    truth->sim = sim;
    return truth;
}

void sim_truth_free(struct sim_truth *self)
{
    if (self == NULL)
        return;
    for (int i = 0; i < SIM_GROUPS_MAX; i++) {
        struct partition *partition = &self->partitions[i];
        if (partition->applier.ops == NULL)
            continue;
        for (size_t slot = smr_applier_applied(partition->applier); slot < SIM_SLOTS_MAX; slot++)
            if (partition->early[slot] != NULL)
                buf_unref(&partition->early[slot]);
        free(partition->early);
        partition->applier.ops->destroy(partition->applier.self);
    }
    for (size_t i = 0; i < self->key_count; i++) {
        buf_unref(&self->keys[i].key);
        free(self->keys[i].changes);
    }
    free(self);
}

void sim_truth_chosen(struct sim_truth *self, int group_index, wire_slot slot, struct buf *batch)
{
    struct partition *partition = self->applying = &self->partitions[group_index];
    struct smr_out out = {0};
    partition->early[slot] = buf_ref(batch);
    for (slot = smr_applier_applied(partition->applier) + 1;
         slot < SIM_SLOTS_MAX && partition->early[slot] != NULL; slot++) {
        const struct wire_message chosen = {
            .type = WIRE_MESSAGE_CHOSEN, .chosen.slot = slot, .payload = partition->early[slot]};
        partition->applier.ops->receive(partition->applier.self, self->sim->now, &chosen, &out);
        buf_unref(&partition->early[slot]);
    }
    smr_out_free(&out);
}

const struct sim_true_key *sim_truth_key(const struct sim_truth *self, size_t index)
{
    return index < self->key_count ? &self->keys[index] : NULL;
}
