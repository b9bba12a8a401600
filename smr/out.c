#include "smr/out.h"

#include <stdarg.h>
#include <stdlib.h>
#include "wire/cli/say.h"

static struct smr_effect *append(struct smr_out *out, enum smr_effect_kind kind)
{
    if (out->count == out->capacity) {
        out->capacity = out->capacity == 0 ? 16 : out->capacity * 2;
        out->effects = wire_realloc(out->effects, out->capacity * sizeof *out->effects);
    }
    struct smr_effect *effect = &out->effects[out->count++];
    memset(effect, 0, sizeof *effect);
    effect->kind = kind;
    return effect;
}

struct wire_message *smr_out_send(struct smr_out *out, enum smr_effect_kind kind,
                                  const struct wire_sender *sender, enum wire_type type,
                                  enum wire_role to, wire_replica to_replica)
{
    assert(smr_is_send(kind));
    struct smr_effect *effect = append(out, kind);
    effect->to = to;
    effect->to_replica = to_replica;
    effect->message.type = type;
    effect->message.sender = *sender;
    return &effect->message;
}

void smr_out_put_slot(struct smr_out *out, const struct smr_log_entry *entry)
{
    struct smr_effect *effect = append(out, SMR_PUT_SLOT);
    effect->entry = *entry;
    buf_ref(effect->entry.batch);
}

void smr_out_put_state(struct smr_out *out, const struct wire_hard_state *state)
{
    append(out, SMR_PUT_STATE)->state = *state;
}

void smr_out_cut(struct smr_out *out, wire_slot upto)
{
    append(out, SMR_CUT)->upto = upto;
}

void smr_out_drop(struct smr_out *out, wire_slot last)
{
    append(out, SMR_DROP)->upto = last;
}

static struct smr_effect *append_line(struct smr_out *out, const char *format, va_list arguments)
    __attribute__((format(printf, 2, 0)));

static struct smr_effect *append_line(struct smr_out *out, const char *format, va_list arguments)
{
    struct smr_effect *effect = append(out, SMR_SAY);
    effect->say.line = wire_say_format(format, arguments);
    return effect;
}

void smr_out_say(struct smr_out *out, bool fleeting, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    append_line(out, format, arguments)->say.fleeting = fleeting;
    va_end(arguments);
}

void smr_out_warn(struct smr_out *out, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    append_line(out, format, arguments)->say.warning = true;
    va_end(arguments);
}

void smr_out_die(struct smr_out *out, enum wire_error why, const char *text)
{
    assert(why != WIRE_OK);
    if (out->fatal != WIRE_OK)
        return;
    out->fatal = why;
    out->fatal_text = text;
}

void smr_out_clear(struct smr_out *out)
{
    for (size_t i = 0; i < out->count; i++) {
        struct smr_effect *effect = &out->effects[i];
        if (smr_is_send(effect->kind))
            wire_message_clear(&effect->message);
        else if (effect->kind == SMR_PUT_SLOT)
            buf_unref(&effect->entry.batch);
        else if (effect->kind == SMR_SAY)
            buf_unref(&effect->say.line);
    }
    out->count = 0;
}

void smr_out_free(struct smr_out *out)
{
    smr_out_clear(out);
    free(out->effects);
    *out = (struct smr_out){0};
}
