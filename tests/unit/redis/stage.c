#include "tests/unit/redis/stage.h"

#include <stdio.h>

struct smr_machine machine;
uint64_t slot;
uint64_t features;
struct host host;
struct session_list sessions;
struct script_texts *child_texts;
size_t taken;
const char *written;
struct session session;
struct wire_writer said;
struct wire_writer calls;
const char *meanwhile;
enum client_outcome fate;
enum client_reason fate_reason;
size_t fate_from;
size_t fate_until;
void (*on_order)(struct execution *execution, struct wire_writer *order);
struct execution *latecomer;
struct key_lines *line_of_latecomer;

void setup(void)
{
    machine = kv_machine_new(0, 1);
    slot = 0;
    features = WIRE_FEATURES_KNOWN;
    fate = CLIENT_OK;
    fate_from = 0;
    fate_until = SIZE_MAX;
    fate_reason = CLIENT_REASON_TIMEOUT;
    meanwhile = NULL;
    on_order = NULL;
    taken = 0;
    written = NULL;
    child_texts = script_texts_new(0);
    TAILQ_INIT(&sessions);
    host = (struct host){
        .cursors = cursors_new(7), .scripts = script_texts_new(1), .sessions = &sessions};
    session_begin(&session, &host, 1);
}

void teardown(void)
{
    session_end(&session);
    cursors_free(&host.cursors);
    script_texts_free(&host.scripts);
    script_texts_free(&child_texts);
    machine.ops->destroy(machine.self);
    wire_writer_free(&said);
    wire_writer_free(&calls);
}

/* What the library hands out of a page: its pairs. */
static void take_page(struct client_done *done)
{
    struct wire_writer pairs = {0};
    struct span key, value;
    struct wire_reader page = wire_kv_page_open(buf_span(done->result), &done->found);
    while (wire_kv_page_next(&page, &key, &value))
        wire_kv_page_add(&pairs, key, value);
    buf_unref(&done->result);
    done->result = wire_writer_take(&pairs);
    wire_writer_free(&pairs);
}

/* What a server answers to the call. */
static void answer_call(const struct client_call *call, struct client_done *done)
{
    static const char *const names[WIRE_KV_OPS] = {"put",  "swap",  "delete", "get",
                                                   "scan", "check", "look"};
    const struct wire_kv_call what = {.op = call->op,
                                      .key = call->key,
                                      .value = call->value,
                                      .limit = call->limit < PAGE_KEYS ? call->limit : PAGE_KEYS,
                                      .keys_only = call->keys_only};
    struct smr_moment moment = {.slot = ++slot, .index = 1, .features = features};
    struct wire_writer body = {0}, answer = {0};
    struct wire_kv_answer decoded = {0};
    wire_kv_call_encode(&what, &body);
    enum wire_status status =
        wire_kv_is_read(call->op)
            ? machine.ops->query(machine.self, 0, wire_writer_span(&body), &answer)
            : machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &answer);
    ck_assert_int_eq(status, WIRE_STATUS_OK);
    done->result = wire_writer_take(&answer);
    if (call->op == WIRE_KV_SCAN) {
        take_page(done);
    } else {
        ck_assert_int_eq(wire_kv_answer_decode(call->op, buf_span(done->result), &decoded),
                         WIRE_OK);
        done->found = decoded.found;
        done->value = decoded.value;
    }
    wire_writer_free(&body);
    wire_writer_free(&answer);
    ck_assert_ptr_nonnull(names[call->op]);
    wire_write_raw(&calls, span_text(names[call->op]));
    wire_write_raw(&calls, span_text(" "));
}

/* What the lanes make of a WATCH, and gather.h of a GET for several keys. */
void serve_call(const struct client_call *call, struct client_done *done)
{
    const struct part *part = call->context;
    if (call->op == WIRE_KV_WATCH) {
        wire_write_raw(&calls, span_text("history "));
        done->found = written != NULL && span_equal(call->key, span_text(written));
        done->value = span_text("place");
        return;
    }
    if (call->op != WIRE_KV_GET || part->count == 1) {
        answer_call(call, done);
        return;
    }
    struct wire_check look = {0};
    struct wire_writer body = {0};
    enum wire_check_outcome outcome;
    size_t which;
    const struct pair *pairs = part->execution->pairs;
    for (uint32_t i = part->first; i != EXECUTION_NO_PAIR; i = pairs[i].next)
        look.effects[look.effect_count++] = (struct wire_effect){.key = pairs[i].key};
    wire_check_encode(&look, &body);
    answer_call(&(struct client_call){.op = WIRE_KV_LOOK,
                                      .key = call->key,
                                      .value = wire_writer_span(&body)},
                done);
    struct wire_reader items = wire_checked_open(done->value, &outcome, &which);
    ck_assert(execution_take_values(part, &items));
    wire_writer_free(&body);
}

void set_key(const char *key, const char *value)
{
    struct client_done done = {0};
    answer_call(
        &(struct client_call){.op = WIRE_KV_PUT, .key = span_text(key), .value = span_text(value)},
        &done);
    buf_unref(&done.result);
}

/* As the servers' figures have it. */
static int64_t pairs_in_store(void)
{
    struct wire_writer figures = {0};
    struct wire_figure records;
    machine.ops->figures(machine.self, &figures);
    ck_assert(wire_figure_find(wire_writer_span(&figures), "kv.records", &records));
    wire_writer_free(&figures);
    return (int64_t)records.number;
}

/* What the process for scripts does, or `on_order` in its place. */
void run_script(struct execution *execution)
{
    struct wire_writer order = {0}, report = {0};
    wire_write_raw(&calls, span_text("script "));
    if (latecomer != NULL) {
        ck_assert(key_lines_add(line_of_latecomer, latecomer));
        key_lines_join(execution, 0);
    }
    latecomer = NULL;
    execution_write_order(execution, &order);
    if (on_order != NULL)
        on_order(execution, &order);
    else if (execution_run_order(child_texts, wire_writer_span(&order), &report))
        ck_assert(execution_take_report(execution, wire_writer_take(&report)));
    else
        ck_abort_msg("the order is none");
    wire_writer_free(&order);
    wire_writer_free(&report);
}

void execute(struct execution *execution)
{
    struct wire_writer room = {0};
    const struct execution_place place = {.partitions = PARTITIONS, .room = &room, .taken = taken};
    struct client_call call;
    size_t made = 0;
    if (execution->counts)
        execution_tell_count(execution, pairs_in_store());
    for (int steps = 0; !execution_step(execution, &place, &said); steps++) {
        ck_assert_msg(steps < 1000, "the work does not end");
        if (execution_is_away(execution))
            run_script(execution);
        for (; execution_next_call(execution, &place, &call); made++) {
            bool is_fated = made >= fate_from && made < fate_until;
            struct client_done done = {
                .context = call.context, .op = call.op, .outcome = is_fated ? fate : CLIENT_OK};
            if (calls.size > 0 && meanwhile != NULL) {
                set_key(meanwhile, "theirs");
                meanwhile = NULL;
            }
            if (done.outcome == CLIENT_OK)
                serve_call(&call, &done);
            else
                done.reason = fate_reason;
            ck_assert_ptr_eq(execution_of(&done), execution);
            execution_take(&done);
        }
        ck_assert(execution_is_due(execution));
    }
    session_learn(&session, execution);
    wire_writer_free(&room);
}

void say(const char *line)
{
    struct resp_reader reader = {0};
    char text[16 * 1024];
    struct span in = span_of(text, (size_t)snprintf(text, sizeof text, "%s\n", line));
    wire_writer_clear(&said);
    wire_writer_clear(&calls);
    ck_assert_int_eq(resp_read(&reader, &in), RESP_COMMAND);
    const struct resp_answer answer = {.out = &said};
    struct execution *execution =
        session_take(&session, command_find(resp_word(&reader, 0)), &reader, &answer);
    if (execution != NULL)
        execute(execution);
    execution_free(&execution);
    resp_reader_free(&reader);
}

void expect(const char *line, const char *answer_text, const char *calls_text)
{
    say(line);
    ck_assert_msg(span_equal(wire_writer_span(&said), span_text(answer_text)), "%s: answered %.*s",
                  line, (int)said.size, (const char *)said.data);
    ck_assert_msg(calls_text == NULL || span_equal(wire_writer_span(&calls), span_text(calls_text)),
                  "%s: took %.*s", line, (int)calls.size, (const char *)calls.data);
}

void queue(const char *lines)
{
    char line[64];
    expect("MULTI", "+OK\r\n", "");
    while (*lines != '\0') {
        size_t size = strcspn(lines, "|");
        snprintf(line, sizeof line, "%.*s", (int)size, lines);
        expect(line, "+QUEUED\r\n", "");
        lines += size + (lines[size] == '|');
    }
}

struct execution *begin_execution(const char *line)
{
    struct resp_reader reader = {0};
    char text[256];
    struct span in = span_of(text, (size_t)snprintf(text, sizeof text, "%s\n", line));
    struct wire_writer none = {0};
    ck_assert_int_eq(resp_read(&reader, &in), RESP_COMMAND);
    struct execution *execution = session_take(&session, command_find(resp_word(&reader, 0)),
                                               &reader, &(struct resp_answer){.out = &none});
    ck_assert_ptr_nonnull(execution);
    resp_reader_free(&reader);
    return execution;
}
