#include "tests/unit/server/two_machines.h"

#include <check.h>
#include <stdio.h>
#include "smr/memory/memory_base.h"
#include "wire/log/feature.h"
#include "wire/base/figures.h"

struct side sides[SIDES];

static struct smr_machine machine_of(int side)
{
    return kv_machine_found(&sides[side].base,
                            &(struct kv_founding){.partition = (uint32_t)side, .partitions = 1});
}

static void reach(const struct side *self)
{
    self->machine.ops->watches->reach(self->machine.self, self->moment.slot);
}

static void begin_side(int side, uint64_t log_time_ms)
{
    struct side *self = &sides[side];
    self->base = smr_memory_base_new();
    self->machine = machine_of(side);
    self->moment = (struct smr_moment){.log_time_ms = log_time_ms, .features = WIRE_FEATURES_KNOWN};
    reach(self);
}

void two_setup(void)
{
    begin_side(SOURCE, 70000);
    begin_side(TARGET, 500);
}

void two_teardown(void)
{
    for (int i = 0; i < SIDES; i++) {
        sides[i].machine.ops->destroy(sides[i].machine.self);
        smr_memory_base_free(&sides[i].base);
        wire_writer_free(&sides[i].answer);
    }
}

void two_restart(int side)
{
    struct side *self = &sides[side];
    const struct smr_machine_ops *ops = self->machine.ops;
    struct wire_writer part = {0};
    uint64_t digest = ops->digest(self->machine.self);
    ops->freeze(self->machine.self, &part);
    ck_assert_int_eq(ops->save(self->machine.self, wire_writer_span(&part)), WIRE_OK);
    ops->destroy(self->machine.self);
    self->machine = machine_of(side);
    ck_assert(ops->restore(self->machine.self, wire_writer_span(&part)));
    ck_assert_uint_eq(ops->digest(self->machine.self), digest);
    reach(self);
    wire_writer_free(&part);
}

void two_restart_without_index(int side)
{
    const struct smr_base *base = &sides[side].base;
    two_restart(side);
    base->ops->begin(base->self);
    ck_assert_int_eq(base->ops->commit(base->self, span_text("no expiries were announced")),
                     WIRE_OK);
}

struct wire_slots two_moving(void)
{
    struct wire_table table;
    struct wire_slots slots;
    wire_table_found(&table, 2);
    wire_table_slots(&table, TARGET, &slots);
    return slots;
}

struct span two_key(bool moves, int nth)
{
    static char keys[16][24];
    static size_t next;
    char *text = keys[next++ % 16];
    for (int i = 0;; i++) {
        snprintf(text, sizeof keys[0], "k%06d.%d", nth, i);
        if ((wire_key_slot(span_text(text), false) >= WIRE_HASH_SLOT_COUNT / 2) == moves)
            return span_text(text);
    }
}

/* --- calls ------------------------------------------------------------------------------------ */

enum wire_status two_send(int side, struct span body)
{
    struct side *self = &sides[side];
    const struct smr_machine machine = self->machine;
    wire_writer_clear(&self->answer);
    if (wire_kv_is_read(wire_kv_op_of(body)))
        return machine.ops->query(machine.self, 0, body, &self->answer);
    self->moment.slot++;
    enum wire_status status = machine.ops->apply(machine.self, &self->moment, body, &self->answer);
    reach(self);
    return status;
}

enum wire_status two_call(int side, enum wire_kv_op op, struct span key, struct span value)
{
    struct wire_writer body = {0};
    wire_kv_call_encode(&(struct wire_kv_call){.op = op, .key = key, .value = value}, &body);
    enum wire_status status = two_send(side, wire_writer_span(&body));
    wire_writer_free(&body);
    return status;
}

static void call_with(int side, enum wire_kv_op op, struct wire_writer *body)
{
    enum wire_status status = two_call(side, op, span_of(NULL, 0), wire_writer_span(body));
    ck_assert_int_eq(status, WIRE_STATUS_OK);
    wire_writer_free(body);
}

enum wire_status two_put(int side, struct span key, const char *value)
{
    return two_call(side, WIRE_KV_PUT, key, span_text(value));
}

struct wire_item two_effect(int side, struct wire_effect effect)
{
    struct wire_writer body = {0};
    struct wire_item item;
    enum wire_check_outcome outcome;
    size_t which;
    wire_check_encode(&(struct wire_check){.effect_count = 1, .effects = {effect}}, &body);
    call_with(side, wire_effect_changes(effect.kind) ? WIRE_KV_CHECK : WIRE_KV_LOOK, &body);
    struct wire_reader items =
        wire_checked_open(wire_writer_span(&sides[side].answer), &outcome, &which);
    ck_assert(wire_checked_next(&items, &item));
    return item;
}

const char *two_get(int side, struct span key)
{
    static char text[64];
    struct wire_kv_answer answer = {0};
    if (two_call(side, WIRE_KV_GET, key, span_of(NULL, 0)) == WIRE_STATUS_WRONG_GROUP)
        return "refused";
    ck_assert(wire_kv_answer_decode(WIRE_KV_GET, wire_writer_span(&sides[side].answer), &answer) ==
              WIRE_OK);
    if (!answer.found)
        return "absent";
    snprintf(text, sizeof text, "%.*s", (int)answer.value.size, (const char *)answer.value.data);
    return text;
}

enum wire_tried two_try(uint64_t number, struct span key)
{
    const struct wire_effect put = {.kind = WIRE_EFFECT_PUT, .key = key, span_text("dealt")};
    struct wire_writer part = {0};
    struct wire_writer body = {0};
    enum wire_tried said = WIRE_TRIED_NO;
    enum wire_check_outcome outcome;
    size_t which;
    const struct wire_effect get = {.kind = WIRE_EFFECT_GET, .key = two_key(false, 999)};
    wire_check_encode(&(struct wire_check){.effect_count = 3, .effects = {get, put, get}}, &part);
    wire_try_encode(&(struct wire_try){{2, 1, number}, false, wire_writer_span(&part), 0}, &body);
    call_with(SOURCE, WIRE_KV_TRY, &body);
    wire_tried_open(wire_writer_span(&sides[SOURCE].answer), &said, &outcome, &which);
    wire_writer_free(&part);
    return said;
}

void two_end(uint64_t number)
{
    struct wire_writer body = {0};
    wire_end_encode(&(struct wire_deal){2, 1, number}, true, &body);
    call_with(SOURCE, WIRE_KV_END, &body);
}

void two_chore(int side)
{
    struct wire_writer body = {0};
    if (smr_summarize(&sides[side].machine).has_index_work)
        sides[side].machine.ops->index(sides[side].machine.self);
    sides[side].machine.ops->chore(sides[side].machine.self, false, &body);
    ck_assert_int_eq(two_send(side, wire_writer_span(&body)), WIRE_STATUS_OK);
    wire_writer_free(&body);
}

const struct kv_store *two_store(int side)
{
    return kv_machine_store(sides[side].machine);
}

uint64_t two_figure(int side, const char *name)
{
    struct wire_writer figures = {0};
    struct wire_figure figure;
    sides[side].machine.ops->figures(sides[side].machine.self, &figures);
    ck_assert_msg(wire_figure_find(wire_writer_span(&figures), name, &figure), "no %s", name);
    wire_writer_free(&figures);
    return figure.number;
}
