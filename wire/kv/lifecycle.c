#include "wire/kv/lifecycle.h"

#include "wire/base/codec.h"

const char *wire_stage_text(enum wire_stage stage)
{
    static const char *const texts[] = {
#define X(name, text) [WIRE_STAGE_##name] = (text),
        WIRE_STAGES(X)
#undef X
    };
    assert(stage < WIRE_STAGE_COUNT);
    return texts[stage];
}

/* Begins an array with a value for each of the first partitions. Returns how many it has. */
static uint32_t code_count(struct wire_codec codec, uint32_t count)
{
    count = wire_code_any_array(codec, count);
    WIRE_EXPECT(codec, count <= WIRE_PARTITION_COUNT_MAX);
    return count <= WIRE_PARTITION_COUNT_MAX ? count : 0;
}

static void code_lifecycles(struct wire_codec codec, struct wire_lifecycle *all)
{
    uint32_t count = WIRE_PARTITION_COUNT_MAX;
    while (count > 0 && all[count - 1].stage == WIRE_STAGE_UNUSED)
        count--;
    count = code_count(codec, count);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t later = wire_code_open_array(codec, 3);
        WIRE_CODE_UINT(codec, all[i].incarnation, WIRE_INCARNATION_MAX);
        WIRE_CODE_UINT(codec, all[i].stage, WIRE_STAGE_COUNT - 1);
        WIRE_CODE_UINT(codec, all[i].awaited, WIRE_PARTITION_COUNT_MAX - 1);
        WIRE_EXPECT(codec, all[i].stage != WIRE_STAGE_UNUSED);
        wire_code_skip(codec, later);
    }
}

void wire_lifecycles_write(const struct wire_lifecycle all[WIRE_PARTITION_COUNT_MAX],
                           struct wire_writer *out)
{
    code_lifecycles(wire_writing(out), (struct wire_lifecycle *)all);
}

void wire_lifecycles_read(struct wire_reader *in,
                          struct wire_lifecycle all[WIRE_PARTITION_COUNT_MAX])
{
    code_lifecycles(wire_reading(in), all);
}

/* --- fences ----------------------------------------------------------------------------------- */

bool wire_fences_cover(const struct wire_fences *self, const struct wire_fences *other)
{
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        if (self->below[i] < other->below[i])
            return false;
    }
    return true;
}

bool wire_fences_are_none(const struct wire_fences *self)
{
    static const struct wire_fences none;
    return memcmp(self, &none, sizeof none) == 0;
}

static void code_fences(struct wire_codec codec, struct wire_fences *fences)
{
    uint32_t count = WIRE_PARTITION_COUNT_MAX;
    while (count > 0 && fences->below[count - 1] == 0)
        count--;
    count = code_count(codec, count);
    for (uint32_t i = 0; i < count; i++)
        WIRE_CODE_UINT(codec, fences->below[i], WIRE_INCARNATION_MAX + 1);
}

void wire_fences_write(const struct wire_fences *self, struct wire_writer *out)
{
    code_fences(wire_writing(out), (struct wire_fences *)self);
}

void wire_fences_read(struct wire_reader *in, struct wire_fences *self)
{
    *self = (struct wire_fences){0};
    code_fences(wire_reading(in), self);
}

WIRE_DECODER(wire_fences_decode, wire_fences, code_fences)
