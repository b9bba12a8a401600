#include "tests/unit/smr/snapshot_stand.h"

#include "smr/snapshot/checkpointer.h"
#include "smr/snapshot/streamer.h"
#include "tests/unit/support/test.h"

/* --- who has which state -------------------------------------------------------------------------------- */

struct smr_base own;
uint8_t replica_count;
static struct smr_base theirs[3]; /* of the others */
struct stand *fetcher;
struct stand *servers[9];
wire_slot wanted;
uint64_t asked[9];
size_t pace_bytes;

static struct smr_config config_of(wire_replica replica)
{
    struct smr_config config = stand_config(replica_count);
    config.self = stand_sender(WIRE_ROLE_CLIENT, replica);
    config.checkpointing.piece_bytes = config.checkpointing.stage_bytes = PIECE_BYTES;
    config.checkpointing.pace_bytes = pace_bytes;
    return config;
}

void begin_fetcher(void)
{
    struct smr_config config = config_of(0);
    struct smr_machine machine = {.ops = &snapshot_machine_ops, .base = &own};
    fetcher = stand_new(&config, smr_checkpointer_new(&config, machine), (struct smr_log){0});
}

static void begin_server(wire_replica replica)
{
    struct smr_config config = config_of(replica);
    struct smr_machine machine = {.ops = &snapshot_machine_ops, .base = &theirs[replica]};
    servers[replica] = stand_new(&config, smr_streamer_new(&config, machine), (struct smr_log){0});
}

void end_server(wire_replica replica)
{
    if (servers[replica] != NULL)
        stand_free(servers[replica]);
    servers[replica] = NULL;
}

void setup(void)
{
    own = smr_memory_base_new();
    wanted = WANTED;
    pace_bytes = 0;
    replica_count = 3;
    begin_fetcher();
    struct snapshot_state state = {.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT};
    for (wire_replica i = 1; i < 3; i++) {
        theirs[i] = smr_memory_base_new();
        snapshot_fill(&theirs[i], &state);
        begin_server(i);
    }
    memset(asked, 0, sizeof asked);
}

void teardown(void)
{
    stand_free(fetcher);
    for (wire_replica i = 1; i < 3; i++) {
        end_server(i);
        smr_memory_base_free(&theirs[i]);
    }
    smr_memory_base_free(&own);
}

const struct smr_counters *counters(void)
{
    return smr_checkpointer_counters(fetcher->role);
}

void give(wire_replica replica, struct snapshot_state state)
{
    end_server(replica);
    smr_memory_base_free(&theirs[replica]);
    theirs[replica] = smr_memory_base_new();
    snapshot_fill(&theirs[replica], &state);
    begin_server(replica);
}

/* --- carrying ----------------------------------------------------------------------------------------- */

void want(wire_replica leader)
{
    stand_feed(fetcher, FROM(ACCEPTOR, 0, FETCH, .fetch = {.from = wanted, .leader = leader}));
}

void want_later(wire_slot heard, uint64_t held)
{
    stand_pass(fetcher, WIRE_SECOND / 5);
    stand_feed(
        fetcher,
        FROM(ACCEPTOR, 0, FETCH,
             .fetch = {.from = wanted, .leader = WIRE_NO_REPLICA, .heard = heard, .held = held}));
}

struct wire_message relayed(const struct wire_message *m, enum wire_role as, wire_replica from)
{
    struct wire_message copy = *m;
    copy.sender = stand_sender(as, from);
    buf_ref(copy.payload);
    if (m->type == WIRE_MESSAGE_SNAPSHOT)
        copy.snapshot.peer = m->sender.replica;
    else if (m->type == WIRE_MESSAGE_SNAPSHOT_DENIED)
        copy.snapshot_denied.peer = m->sender.replica;
    return copy;
}

void carry(const struct wire_message *ask)
{
    wire_replica peer = ask->snapshot_ask.peer;
    asked[peer] += ask->snapshot_ask.snapshot != UINT64_MAX / 2; /* a probe asks for no piece */
    if (servers[peer] == NULL)
        return;
    stand_forget(servers[peer]);
    stand_feed(servers[peer], relayed(ask, WIRE_ROLE_LEARNER, 0));
    const struct wire_message *answer = snapshot_next_message(servers[peer]);
    while (answer != NULL && answer->type == WIRE_MESSAGE_STREAMING)
        answer = snapshot_next_message(servers[peer]);
    ck_assert_ptr_nonnull(answer);
    stand_feed(fetcher, relayed(answer, WIRE_ROLE_ACCEPTOR, 0));
}

const struct wire_message *await_ask(void)
{
    for (;;) {
        const struct wire_message *m = snapshot_next_message(fetcher);
        if (m != NULL && m->snapshot_ask.snapshot != WIRE_SNAPSHOT_PROBE)
            return m;
        if (m == NULL)
            stand_pass(fetcher, WIRE_MS);
    }
}

const struct wire_message *carry_on(int most)
{
    for (int i = 0; i < most; i++) {
        const struct wire_message *m = snapshot_next_message(fetcher);
        if (m == NULL && fetcher->role.ops->deadline(fetcher->role.self) <= fetcher->now) {
            stand_pass(fetcher, 0);
            m = snapshot_next_message(fetcher);
        }
        if (m == NULL)
            return NULL;
        if (m->type != WIRE_MESSAGE_SNAPSHOT_ASK)
            return m;
        carry(m);
    }
    return NULL;
}

void assert_staged(wire_slot slot)
{
    const struct wire_message *m = carry_on(CARRIED_MAX);
    ck_assert_ptr_nonnull(m);
    ck_assert_int_eq(m->type, WIRE_MESSAGE_STAGED);
    ck_assert_uint_eq(m->staged.slot, slot);
}

void install(wire_slot slot, bool yes)
{
    stand_feed(fetcher, FROM(APPLIER, 0, INSTALL, .install = {.slot = slot, .yes = yes}));
}

void assert_installed(wire_slot slot, enum wire_error outcome)
{
    const struct wire_message *m = snapshot_next_message(fetcher);
    ck_assert_ptr_nonnull(m);
    ck_assert_int_eq(m->type, WIRE_MESSAGE_INSTALLED);
    ck_assert_uint_eq(m->installed.slot, slot);
    ck_assert_int_eq((int)m->installed.outcome, (int)outcome);
}

void assert_same(void)
{
    struct buf *image = own.ops->image(own.self), *other = theirs[1].ops->image(theirs[1].self);
    ck_assert(span_equal(buf_span(image), buf_span(other)));
    buf_unref(&image);
    buf_unref(&other);
    void *view = own.ops->view_open(own.self);
    ck_assert_uint_eq(own.ops->view_pairs(view), PAIRS);
    own.ops->view_close(view);
    struct buf *value = own.ops->get(own.self, span_text("key017"));
    ck_assert(span_equal(buf_span(value), span_text("value17")));
    buf_unref(&value);
}

void install_and_compare(void)
{
    install(SLOT, true);
    assert_installed(SLOT, WIRE_OK);
    assert_same();
}

void assert_untouched(void)
{
    struct buf *image = own.ops->image(own.self);
    ck_assert_ptr_null(image);
    ck_assert_ptr_null(own.ops->get(own.self, span_text("key017")));
}
