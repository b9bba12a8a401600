/* Rights by prefix, at the API of the servers' machine. */
#include "server/machine/kv_machine.h"
#include "smr/api/api.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/seeds.h"
#include "tests/unit/support/test.h"
#include "wire/auth/keys.h"
#include "wire/auth/prefix.h"
#include "wire/base/figures.h"
#include "wire/cli/words.h"
#include "wire/kv/check.h"
#include "wire/kv/kv.h"
#include "wire/kv/watch.h"
#include "wire/log/batch.h"

#define INSIDE "app/k"
#define DB "\377\377db"

static struct smr_machine machine;
static struct wire_client client; /* sends all calls */
static struct wire_writer body;   /* the body of the next call */
static struct span said;          /* the text of the last reply */

/* A group of one that leads. */
static void setup(void)
{
    struct smr_config config = stand_config(1);
    machine = kv_machine_new(0, 1);
    client = (struct wire_client){.size = 1, .right = WIRE_RIGHT_WRITE, .prefix = "app/"};
    stand = stand_new(&config, smr_api_new(&config, machine.ops), (struct smr_log){0});
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.leading = true, .ballot = BALLOT(3, 0)}));
}

static void teardown(void)
{
    teardown_stand();
    machine.ops->destroy(machine.self);
    wire_writer_free(&body);
}

static void feed(struct wire_message m)
{
    stand_forget(stand);
    m.sender = (struct wire_sender){.cluster = 7, .role = WIRE_ROLE_CLIENT};
    m.client = client;
    stand_feed(stand, m);
}

/* Sends the body. A denied call must have no effect but its reply. */
static bool is_denied(void)
{
    enum wire_kv_op op = wire_kv_op_of(wire_writer_span(&body));
    uint8_t kind = wire_kv_is_read(op)    ? WIRE_CALL_READ
                   : wire_kv_is_plain(op) ? WIRE_CALL_PLAIN
                                          : WIRE_CALL_WRITE;
    ck_assert_int_ne(machine.ops->describe(wire_writer_span(&body)).kind, SMR_BODY_MALFORMED);
    feed((struct wire_message){
        .type = WIRE_MESSAGE_REQUEST, .request.kind = kind, .payload = wire_writer_take(&body)});
    if (stand_count(stand, WIRE_MESSAGE_REPLY) != 1 || stand->out.count - stand->seen != 1)
        return false;
    const struct wire_message *reply = stand_find(stand, WIRE_MESSAGE_REPLY);
    said = buf_span(reply->payload);
    return reply->reply.status == WIRE_STATUS_DENIED;
}

static bool denies_call(enum wire_kv_op op, const char *key, struct span value)
{
    wire_kv_call_encode(&(struct wire_kv_call){.op = op, .key = span_text(key), .value = value},
                        &body);
    return is_denied();
}

static bool denies_check(enum wire_kv_op op, const char *guarded, const char *last)
{
    struct wire_writer bytes = {0};
    const struct wire_check check = {
        .guard_count = 1,
        .guards = {{.key = span_text(guarded)}},
        .effect_count = 2,
        .effects = {{.kind = op == WIRE_KV_CHECK ? WIRE_EFFECT_DELETE : WIRE_EFFECT_GET,
                     .key = span_text(INSIDE)},
                    {.kind = WIRE_EFFECT_GET, .key = span_text(last)}}};
    wire_check_encode(&check, &bytes);
    bool denies = denies_call(op, "", wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    return denies;
}

static bool denies_watch(const char *key, bool is_prefix)
{
    wire_question_encode(&(struct wire_question){.topic = {span_text(key), is_prefix}}, &body);
    return is_denied();
}

static void assert_says(const char *sentence)
{
    ck_assert_msg(span_equal(said, span_text(sentence)), "%.*s", (int)said.size, said.data);
}

static const struct {
    const char *key;
    bool is_inside;
} keys[] = {
    {"app/", true},
    {"app/\377", true},
    {"app", false},
    {"app0", false},
    {"other/app/k", false},
    {"~queue/app/lock/0123", true},
    {"~queue/app/0123", false}, /* waits for the lock `app` */
    {"~queue/other/app/k/0123", false},
    {DB "01:app/k", true},
    {DB "15:app/k", true},
    {DB "15:other", false},
    {DB "00:app/k", false},
    {DB "16:app/k", false},
    {DB "16:{app}r01", true},
    {DB "16:{apple}r01", false},
    {DB "16:{ap}p/", false},
    {DB "16:{app", false},
};

TEST_CASE("keys", "prefix", .setup = setup, .teardown = teardown, .timeout_s = 120);

TEST_LOOP(test_calls_with_keys_pass_only_inside_the_prefix, 0, sizeof keys / sizeof keys[0])
{
    const char *key = keys[_i].key;
    const bool is_outside = !keys[_i].is_inside;
    for (enum wire_kv_op op = WIRE_KV_PUT; op <= WIRE_KV_SCAN; op++)
        ck_assert_msg(denies_call(op, key, span_text(key)) == is_outside, "op %d", op);
    for (enum wire_kv_op op = WIRE_KV_CHECK; op <= WIRE_KV_LOOK; op++) {
        ck_assert(denies_check(op, key, INSIDE) == is_outside);
        ck_assert(denies_check(op, INSIDE, key) == is_outside);
    }
    ck_assert(denies_watch(key, false) == is_outside);
    ck_assert(denies_watch(key, true) == is_outside);
}

/* With the right of a node, so that the prefix alone decides. No seed has a key inside it. */
TEST(test_prefix_denies_each_operation_but_share)
{
    struct wire_random random = {.state = 1};
    bool was_tried[WIRE_KV_OPS] = {0};
    client.right = WIRE_RIGHT_NODE;
    for (int i = 0; i < 40 * WIRE_KV_OPS; i++) {
        seed_kv_call(&random, &body);
        enum wire_kv_op op = wire_kv_op_of(wire_writer_span(&body));
        ck_assert_msg(is_denied() == (op != WIRE_KV_SHARE), "op %d", op);
        was_tried[op] = true;
    }
    for (int op = 0; op < WIRE_KV_OPS; op++)
        ck_assert_msg(was_tried[op], "op %d", op);
}

TEST(test_scan_needs_all_keys_between_its_bounds)
{
    ck_assert(!denies_call(WIRE_KV_SCAN, "app/", span_text("app/\377\377")));
    ck_assert(!denies_call(WIRE_KV_SCAN, "~queue/app/l/", span_text("~queue/app/l/fff")));
    ck_assert(denies_call(WIRE_KV_SCAN, "app", span_text("app/z")));
    ck_assert(denies_call(WIRE_KV_SCAN, "app/a", span_text("~queue/app/l/0")));
    ck_assert(denies_call(WIRE_KV_SCAN, DB "01:app/", span_text(DB "02:app/")));
    ck_assert(denies_call(WIRE_KV_SCAN, "app/a", span_text("app0")));
    assert_says("this client has the right write for the prefix 'app/', not for the keys from "
                "'app/a' to 'app0'");
}

TEST(test_watch_cannot_list_from_a_cursor_before_the_prefix)
{
    wire_question_encode(&(struct wire_question){.topic = {span_text("app/"), true},
                                                 .progress.place.position = 1,
                                                 .progress.cursor = span_text("a")},
                         &body);
    ck_assert(!wire_prefix_covers_kv(&client, wire_writer_span(&body), NULL));
}

TEST(test_denial_names_the_key_and_the_right)
{
    client.right = WIRE_RIGHT_READ;
    ck_assert(denies_check(WIRE_KV_LOOK, INSIDE, "b\n"));
    assert_says("this client has the right read for the prefix 'app/', not for the key 'b\\x0a'");
    ck_assert(denies_watch("", true));
    assert_says("this client has the right read for the prefix 'app/', not for the whole store");
    ck_assert(denies_call(WIRE_KV_DELETE, INSIDE, span_text("")));
    assert_says("");
}

/* Returns the number from which the applier makes the id of a new session. */
static uint64_t open_with(uint64_t salt)
{
    struct wire_command command;
    client.salt = salt;
    feed((struct wire_message){
        .type = WIRE_MESSAGE_REQUEST, .request.kind = WIRE_CALL_OPEN, .payload = no_bytes()});
    struct buf *bytes = wire_batch_build(&(struct wire_batch){0},
                                         &stand_find(stand, WIRE_MESSAGE_SUBMIT)->payload, 1);
    struct wire_batch batch = wire_batch_open(buf_span(bytes));
    ck_assert(wire_batch_next(&batch, &command));
    buf_unref(&bytes);
    return command.session;
}

TEST(test_session_id_depends_on_the_salt_of_its_connection)
{
    uint64_t first = open_with(1);
    ck_assert_uint_ne(open_with(2), first);
}

TEST_LOOP(test_status_names_no_key_to_a_client_with_a_prefix, 0, 2)
{
    struct wire_figure figure;
    client.prefix[0] = _i == 0 ? '\0' : 'a';
    feed((struct wire_message){.type = WIRE_MESSAGE_STATUS_ASK});
    wire_figure_text(&body, "deals.oldest_key", "other");
    wire_figure_number(&body, "deals.kept", 1);
    stand_feed(stand,
               FROM(APPLIER, 0, STATUS, .status = {.tag = 1}, .payload = wire_writer_take(&body)));
    stand_pass(stand, WIRE_SECOND);
    struct span figures = buf_span(stand_find(stand, WIRE_MESSAGE_STATUS)->payload);
    ck_assert(wire_figure_find(figures, "deals.kept", &figure));
    ck_assert(wire_figure_find(figures, "deals.oldest_key", &figure) == (_i == 0));
}

TEST(test_list_refuses_a_line_with_a_bad_prefix)
{
    static const char *const begins[] = {"#!prefix a/ app write", "#!prefix a/ app admin",
                                         "#!prefix ~ app write",  "#!prefix app write",
                                         "a/ app write",          "#!prefix \377 app write"};
    for (size_t i = 0; i < sizeof begins / sizeof begins[0]; i++) {
        struct wire_list list = {0};
        char key[WIRE_KEYS_TEXT_BYTES];
        size_t line;
        wire_writer_clear(&body);
        wire_write_format(&body, "%s %s\nend\n", begins[i],
                          wire_key_text(&(struct wire_key){0}, key));
        ck_assert_msg((wire_list_parse(wire_writer_span(&body), &list, &line) == NULL) == (i == 0),
                      "%s", begins[i]);
        wire_list_free(&list);
    }
}
