/* Two toy actors on two threads, and on one; sleeping at once, and looking for the next event first. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "actors/os/clock.h"
#include "actors/os/selector.h"
#include "actors/runtime/runtime.h"
#include "actors/net/socket.h"
#include "tests/unit/actors/toy.h"
#include "tests/unit/support/files.h"
#include "tests/unit/support/test.h"

static void *context;
static struct runtime *runtime;
static struct actor *actors[2]; /* that host_two made */
static struct tally tally = TALLY_INIT;

static void setup(void)
{
    context = zmq_ctx_new();
    runtime = runtime_new(context);
}

static void teardown(void)
{
    runtime_destroy(&runtime);
    zmq_ctx_term(context);
}

/* API and proposer with a pair between them. */
static void host_two(struct toy *api, struct toy *proposer, unsigned thread, unsigned other_thread)
{
    struct toy *toys[2] = {api, proposer};
    const enum wire_role roles[2] = {WIRE_ROLE_API, WIRE_ROLE_PROPOSER};
    const unsigned threads[2] = {thread, other_thread};
    char problem[SOCKET_PROBLEM_BYTES];
    void *ends[2];
    ck_assert(socket_pair(context, "two", ends, problem));
    for (int i = 0; i < 2; i++) {
        toys[i]->sender = toy_sender(roles[i], 0);
        toys[i]->tally = &tally;
        struct actor_config config = {
            .role = toy_role(toys[i]), .self = toys[i]->sender, .replica_count = 1};
        actors[i] = actor_new(&config);
        runtime_host(runtime, actors[i], threads[i]);
    }
    actor_pair(actors[0], actors[1], ends);
}

/* The tests' loop variable: one thread or two, with and without spinning. */
static void host_variant(struct toy *api, struct toy *proposer, int variant)
{
    host_two(api, proposer, 0, (unsigned)(variant & 1));
    runtime_spin(runtime, (variant & 2) != 0 ? WIRE_MS : 0);
}

enum { ROUND_TRIPS = 2000, VARIANTS = 4, LEAVE_PATIENCE_MS = 60000, SHORT_PATIENCE_MS = 20 };

static void submit(struct toy *self, struct smr_out *out, uint64_t tag)
{
    uint8_t *fill;
    struct wire_message *m =
        toy_send(self, out, SMR_SEND, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    m->submit.tag = tag;
    m->payload = buf_new(tag % 1000, &fill);
    memset(fill, (int)(tag & 0xff), tag % 1000);
}

static void serve(struct toy *self, wire_time now, struct smr_out *out)
{
    (void)now;
    submit(self, out, 1);
}

static void return_ball(struct toy *self, wire_time now, const struct wire_message *message,
                        struct smr_out *out)
{
    (void)now;
    size_t right = 0; /* counted, because each ck_assert writes to a file */
    for (size_t i = 0; i < message->payload->size; i++)
        right += message->payload->data[i] == (message->submit.tag & 0xff);
    ck_assert_uint_eq(right, message->payload->size);
    toy_send(self, out, SMR_SEND, WIRE_MESSAGE_REFUSED, WIRE_ROLE_API, 0)->refused.tag =
        message->submit.tag;
}

static void play_on(struct toy *self, wire_time now, const struct wire_message *message,
                    struct smr_out *out)
{
    (void)now;
    tally_add(self->tally, 1);
    if (message->refused.tag < ROUND_TRIPS)
        submit(self, out, message->refused.tag + 1);
}

TEST_CASE("runtime", "all", .setup = setup, .teardown = teardown, .timeout_s = 60);

TEST_LOOP(test_runtime_carries_a_ball_to_and_fro, 0, VARIANTS)
{
    struct toy api = {.wake = serve, .receive = play_on}, proposer = {.receive = return_ball};
    host_variant(&api, &proposer, _i);
    ck_assert(runtime_start(runtime));
    tally_wait(&tally, ROUND_TRIPS);
    runtime_stop(runtime);
    ck_assert_uint_eq(tally_get(&tally), ROUND_TRIPS);
}

/* What it hands over takes a message to and fro. */
static void hand_over(struct toy *self, wire_time now, struct smr_out *out)
{
    (void)now;
    tally_add(self->tally, 1);
    submit(self, out, 1);
}

static void go_when_told(struct toy *self, wire_time now, const struct wire_message *message,
                         struct smr_out *out)
{
    (void)now;
    (void)message;
    (void)out;
    self->stays = false;
}

TEST_LOOP(test_runtime_waits_until_roles_have_handed_over, 0, VARIANTS)
{
    struct toy api = {.leave = hand_over, .receive = go_when_told, .stays = true};
    struct toy proposer = {.receive = return_ball};
    host_variant(&api, &proposer, _i);
    ck_assert(runtime_start(runtime));
    runtime_leave(runtime, LEAVE_PATIENCE_MS);
    ck_assert(!api.stays);
    ck_assert_uint_eq(tally_get(&tally), 1);
    runtime_stop(runtime);
}

TEST_LOOP(test_runtime_waits_no_longer_than_it_is_told, 0, VARIANTS)
{
    struct toy api = {.stays = true}, proposer = {0};
    host_variant(&api, &proposer, _i);
    ck_assert(runtime_start(runtime));
    wire_time begun = clock_now();
    runtime_leave(runtime, SHORT_PATIENCE_MS);
    ck_assert_int_ge(clock_now() - begun, SHORT_PATIENCE_MS * WIRE_MS);
    runtime_stop(runtime);
}

/* Each message makes another for ever; many are on their way at any time. */
static void play_for_ever(struct toy *self, wire_time now, const struct wire_message *message,
                          struct smr_out *out)
{
    (void)now;
    tally_add(self->tally, 1);
    submit(self, out, message->refused.tag + 1);
}

static void serve_many(struct toy *self, wire_time now, struct smr_out *out)
{
    (void)now;
    for (int i = 0; i < 500; i++)
        submit(self, out, 1);
}

/* The processor time of all threads. Unlike the clock, it stands still while the machine stalls. */
static wire_time time_used(void)
{
    struct rusage usage;
    getrusage(RUSAGE_SELF, &usage);
    return (usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * WIRE_SECOND + usage.ru_utime.tv_usec +
           usage.ru_stime.tv_usec;
}

TEST_LOOP(test_runtime_stops_within_a_second_while_busy, 0, VARIANTS)
{
    struct toy api = {.wake = serve_many, .receive = play_for_ever};
    struct toy proposer = {.receive = return_ball};
    host_variant(&api, &proposer, _i);
    ck_assert(runtime_start(runtime));
    tally_wait(&tally, 1000);
    wire_time before = time_used();
    runtime_stop(runtime);
    ck_assert_int_lt(time_used() - before, WIRE_SECOND);
}

static void tick(struct toy *self, wire_time now, struct smr_out *out)
{
    (void)out;
    tally_add(self->tally, 1);
    self->deadline = now + 5 * WIRE_MS;
}

TEST_LOOP(test_runtime_wakes_roles_by_deadline_without_spinning, 0, VARIANTS)
{
    struct toy api = {.wake = tick}, proposer = {0};
    host_variant(&api, &proposer, _i);
    wire_time before = time_used(), begin = clock_now();
    ck_assert(runtime_start(runtime));
    tally_wait(&tally, 100);
    runtime_stop(runtime);
    wire_time took = clock_now() - begin, used = time_used() - before;
    ck_assert_int_ge(took, 99 * 5 * WIRE_MS);
    ck_assert_uint_le(tally_get(&tally), (uint64_t)(took / (5 * WIRE_MS)) + 1);
    /* A thread that spins would have used all of it. */
    ck_assert_int_lt(used, took / 2);
}

TEST(test_runtime_stops_when_nothing_ever_happens)
{
    struct toy api = {0}, proposer = {0};
    host_two(&api, &proposer, 3, 5);
    ck_assert(runtime_start(runtime));
    runtime_stop(runtime);
    runtime_stop(runtime);
}

/* Each thread needs three: its selector and the two ends of its control pair. */
TEST_LOOP(test_runtime_does_not_start_without_descriptors, 0, 6)
{
    struct toy api = {0}, proposer = {0};
    host_two(&api, &proposer, 0, 1);
    struct rlimit before = files_leave(_i);
    bool started = runtime_start(runtime);
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &before), 0);
    ck_assert(!started);
}

static int no_descriptor(const void *outlet)
{
    (void)outlet;
    return -1;
}

/* It would never hear of that socket. */
TEST_EXIT(test_runtime_ends_the_process_when_it_cannot_wait_for_a_socket, WIRE_EXIT_FAILED)
{
    static const struct actor_outlet_ops refused = {.descriptor = no_descriptor};
    struct toy conductor = {.sender = toy_sender(WIRE_ROLE_CONDUCTOR, 0)};
    struct actor_config config = {.role = toy_role(&conductor), .self = conductor.sender, .replica_count = 1};
    struct actor *actor = actor_new(&config);
    actor_add_outlet(actor, &(struct actor_outlet){.ops = &refused});
    runtime_host(runtime, actor, 0);
    runtime_start(runtime);
    pause(); /* a failed assertion would end with the same status */
}

/* The linker's --wrap leads the runtime's calls here. */
typeof(bell_arm) __real_bell_arm, __wrap_bell_arm;
typeof(selector_wait) __real_selector_wait, __wrap_selector_wait;

static struct toy *late_sender;        /* sends just before the next bell is armed; may be NULL */
static thread_local bool has_sent;    /* it did, and this thread has not waited since */
static wire_time timeout_after_sending; /* of that wait */

void __wrap_bell_arm(struct bell *bell)
{
    if (late_sender != NULL) {
        late_sender->wake = serve;
        late_sender->deadline = 1;
        actor_round(actors[0], (struct pollfd[ACTOR_SOCKETS_MAX]){0});
        late_sender = NULL;
        has_sent = true;
    }
    __real_bell_arm(bell);
}

bool __wrap_selector_wait(const struct selector *self, struct pollfd *items, size_t count, wire_time timeout)
{
    if (has_sent) {
        timeout_after_sending = timeout;
        tally_add(&tally, 1);
    }
    has_sent = false;
    return __real_selector_wait(self, items, count, timeout);
}

TEST_CASE("runtime", "sleep", .setup = setup, .teardown = teardown, .timeout_s = 60);

/* No bell rings for that message. */
TEST(test_thread_does_not_sleep_on_a_message_from_just_before_it_armed_its_bell)
{
    struct toy api = {0}, proposer = {0};
    host_two(&api, &proposer, 0, 0);
    late_sender = &api;
    ck_assert(runtime_start(runtime));
    tally_wait(&tally, 1);
    runtime_stop(runtime);
    ck_assert_int_eq(timeout_after_sending, 0);
}
