#include "wire/cluster/note.h"

#include "wire/base/codec.h"

bool wire_note_holder_ok(struct span text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < ' ' || text.data[i] > '~')
            return false;
    }
    return text.size > 0 && text.size < WIRE_NOTE_HOLDER_BYTES;
}

static void code_holder(struct wire_codec codec, char holder[WIRE_NOTE_HOLDER_BYTES])
{
    struct span text = span_text(holder);
    wire_code_bin(codec, &text, WIRE_NOTE_HOLDER_BYTES - 1);
    WIRE_EXPECT(codec, text.size == 0 || wire_note_holder_ok(text));
    if (codec.reads && text.size > 0)
        memcpy(holder, text.data, text.size);
}

static void code_call(struct wire_codec codec, struct wire_note_call *call)
{
    wire_code_array(codec, 3);
    WIRE_CODE_UINT(codec, call->op, WIRE_NOTE_OPS - 1);
    code_holder(codec, call->holder);
    wire_code_u64(codec, &call->number);
    bool is_of_lease = call->op == WIRE_NOTE_TAKE || call->op == WIRE_NOTE_FREE;
    WIRE_EXPECT(codec, call->op >= WIRE_NOTE_ASK && is_of_lease == (call->holder[0] != '\0'));
}

WIRE_ENCODER(wire_note_call_encode, wire_note_call, code_call)
WIRE_DECODER(wire_note_call_decode, wire_note_call, code_call)

static void code_notes(struct wire_codec codec, struct wire_notes *notes)
{
    wire_code_array(codec, 6);
    wire_code_tag(codec, WIRE_NOTE_ANSWER);
    wire_code_u64(codec, &notes->turn);
    code_holder(codec, notes->holder);
    wire_code_u64(codec, &notes->file);
    wire_code_u64(codec, &notes->until_ms);
    wire_code_u64(codec, &notes->backup_time_s);
}

WIRE_ENCODER(wire_notes_encode, wire_notes, code_notes)
WIRE_DECODER(wire_notes_decode, wire_notes, code_notes)

struct wire_notes wire_notes_read(struct wire_reader *in)
{
    struct wire_notes notes = {0};
    struct wire_reader ahead = *in;
    code_notes(wire_reading(&ahead), &notes);
    if (ahead.bad)
        return (struct wire_notes){0};
    *in = ahead;
    return notes;
}
